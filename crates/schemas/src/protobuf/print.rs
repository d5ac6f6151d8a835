//! Prints a file as .proto text in the layout that Confluent returns.
//!
//! The output identifies stored schemas, so any change to it gives them a second ID.

mod layout;
mod output;

use self::{
    layout::{Item, Member},
    output::Output,
};
use super::{
    descriptor::{
        Enum, Field, File, Label, MAX_FIELD_NUMBER, Message, Options, Range, Scope, Service, Type, type_keyword,
    },
    editions, literal, maps,
    options::{self, Value},
};
use crate::error::InvalidSchema;

type Printed = Result<(), InvalidSchema>;

/// Prints only the options that are in their written form.
pub(super) fn print(file: &File) -> Result<String, InvalidSchema> {
    let mut printer = Printer { output: Output::default(), is_proto3: file.is_proto3(), edition: editions::name(file) };
    printer.file(file)?;
    Ok(printer.output.finish())
}

struct Printer {
    output: Output,
    is_proto3: bool,
    edition: Option<&'static str>,
}

impl Printer {
    fn file(&mut self, file: &File) -> Printed {
        match self.edition {
            Some(edition) => self.output.line(&format!("edition = \"{edition}\";")),
            None => self.output.line(if self.is_proto3 { "syntax = \"proto3\";" } else { "syntax = \"proto2\";" }),
        }
        if !file.package.is_empty() {
            self.output.line(&format!("package {};", file.package));
        }
        self.output.section();
        self.imports(file);
        self.output.section();
        self.option_statements(&file.options)?;
        self.definitions(&file.scope())?;
        self.output.section();
        file.services.iter().try_for_each(|service| self.service(service))
    }

    fn imports(&mut self, file: &File) {
        let (public, other): (Vec<_>, Vec<_>) =
            (0..).zip(&file.imports).partition(|(index, _)| file.public_imports.contains(index));
        for (index, path) in other {
            let modifier = if file.weak_imports.contains(&index) { editions::weak_modifier(file) } else { "" };
            self.output.line(&format!("import {modifier}{};", literal::quote(path.as_bytes())));
        }
        for (_, path) in public {
            self.output.line(&format!("import public {};", literal::quote(path.as_bytes())));
        }
    }

    fn definitions(&mut self, scope: &Scope<'_>) -> Printed {
        let mut previous = None;
        for item in layout::items(scope) {
            if previous.replace(item.section()) != Some(item.section()) {
                self.output.section();
            }
            match item {
                Item::Field(member) => self.field(&scope.name, member)?,
                Item::Oneof(oneof, members) => {
                    self.block(&format!("oneof {}", oneof.name), &oneof.options, &scope.name, &members)?;
                }
                Item::Extend(extendee, members) => {
                    self.block(&format!("extend {extendee}"), &None, &scope.name, &members)?;
                }
                Item::ExtensionRange(range) => self.extension_range(range)?,
                Item::Message(message) => {
                    let visibility = editions::visibility_prefix(message.visibility);
                    self.output.write(&format!("{visibility}message {}", message.name));
                    self.message_body(&scope.name, message)?;
                }
                Item::Enum(definition) => self.enumeration(definition)?,
            }
        }
        Ok(())
    }

    /// Prints braces around the output of `contents`.
    fn body(&mut self, contents: impl FnOnce(&mut Self) -> Printed) -> Printed {
        self.output.open(" {");
        contents(self)?;
        self.output.close("}");
        self.output.line("");
        Ok(())
    }

    fn block(&mut self, header: &str, options: &Options, scope: &str, members: &[Member<'_>]) -> Printed {
        self.output.write(header);
        self.body(|printer| {
            printer.option_statements(options)?;
            printer.output.section();
            members.iter().try_for_each(|&member| printer.field(scope, member))
        })
    }

    fn message_body(&mut self, parent: &str, message: &Message) -> Printed {
        self.body(|printer| {
            printer.reserved(message.reserved_ranges.iter().map(field_range), &message.reserved_names);
            printer.option_statements(&message.options)?;
            printer.definitions(&message.scope(parent))
        })
    }

    fn reserved(&mut self, ranges: impl Iterator<Item = String>, names: &[String]) {
        let is_bare = self.edition.is_some() && names.iter().all(|name| editions::is_identifier(name));
        let names =
            names.iter().map(|name| if is_bare { name.clone() } else { literal::quote(name.as_bytes()) }).collect();
        for list in [ranges.collect::<Vec<_>>(), names].into_iter().filter(|list| !list.is_empty()) {
            self.output.line(&format!("reserved {};", list.join(", ")));
        }
        self.output.section();
    }

    fn extension_range(&mut self, range: &Range) -> Printed {
        self.output.write(&format!("extensions {}", field_range(range)));
        self.option_list(&written_options(&range.options)?);
        self.output.line(";");
        Ok(())
    }

    fn field(&mut self, scope: &str, Member { field, defines }: Member<'_>) -> Printed {
        let defined = defines.map(|(_, message)| message);
        let group = defined.filter(|_| field.kind() == Type::Group);
        let declaration = match (group, defined.and_then(maps::key_and_value)) {
            (Some(group), _) => format!("{}group {}", self.label(field), group.name),
            (None, Some((key, value))) => format!("map<{}, {}> {}", type_name(key), type_name(value), field.name),
            (None, None) => format!("{}{} {}", self.label(field), type_name(field), field.name),
        };
        self.output.write(&format!("{declaration} = {}", field.number));
        let default = field.default_value.as_deref().map(|text| ("default".to_owned(), default_value(field, text)));
        let json_name = (field.json_name.as_ref().filter(|name| **name != field.default_json_name()))
            .map(|name| ("json_name".to_owned(), Value::String(name.clone().into_bytes())));
        let options: Vec<_> = default.into_iter().chain(json_name).chain(written_options(&field.options)?).collect();
        self.option_list(&options);
        match group {
            Some(group) => self.message_body(scope, group)?,
            None => self.output.line(";"),
        }
        Ok(())
    }

    fn label(&self, field: &Field) -> &'static str {
        match field.label() {
            Label::Repeated => "repeated ",
            Label::Required => "required ",
            Label::Optional if field.proto3_optional => "optional ",
            Label::Optional if self.is_proto3 || self.edition.is_some() || field.oneof_index.is_some() => "",
            Label::Optional => "optional ",
        }
    }

    fn enumeration(&mut self, definition: &Enum) -> Printed {
        self.output.write(&format!("{}enum {}", editions::visibility_prefix(definition.visibility), definition.name));
        self.body(|printer| {
            let ranges = definition.reserved_ranges.iter().map(|range| number_range(range.start, range.end, i32::MAX));
            printer.reserved(ranges, &definition.reserved_names);
            printer.option_statements(&definition.options)?;
            for value in &definition.values {
                printer.output.write(&format!("{} = {}", value.name, value.number));
                printer.option_list(&written_options(&value.options)?);
                printer.output.line(";");
            }
            Ok(())
        })
    }

    fn service(&mut self, service: &Service) -> Printed {
        let stream = |is_streaming| if is_streaming { "stream " } else { "" };
        self.output.write(&format!("service {}", service.name));
        self.body(|printer| {
            printer.option_statements(&service.options)?;
            printer.output.section();
            for method in &service.methods {
                let (input, output) = (stream(method.client_streaming), stream(method.server_streaming));
                printer.output.write(&format!(
                    "rpc {}({input}{}) returns ({output}{})",
                    method.name, method.input_type, method.output_type
                ));
                if options::uninterpreted(&method.options).is_empty() {
                    printer.output.line(";");
                } else {
                    printer.body(|printer| printer.option_statements(&method.options))?;
                }
            }
            Ok(())
        })
    }

    fn option_statements(&mut self, options: &Options) -> Printed {
        for (name, value) in written_options(options)? {
            self.output.write(&format!("option {name} = "));
            self.output.value(&value);
            self.output.line(";");
        }
        Ok(())
    }

    fn option_list(&mut self, options: &[(String, Value)]) {
        let option = |output: &mut Output, (name, value): &(String, Value)| {
            output.write(&format!("{name} = "));
            output.value(value);
        };
        match options {
            [] => {}
            [only] => {
                self.output.write(" [");
                option(&mut self.output, only);
                self.output.write("]");
            }
            _ => self.output.list(" [", options, option, "]"),
        }
    }
}

fn written_options(options: &Options) -> Result<Vec<(String, Value)>, InvalidSchema> {
    let written = |option: &prost_types::UninterpretedOption| {
        let value = match Value::of(option)? {
            // protox accepts `-inf` only as a default and inside an aggregate value.
            Value::Word(word) if word == "-inf" => Value::Word("-1e999".to_owned()),
            value => value,
        };
        Ok((options::name(&option.name), value))
    };
    options::uninterpreted(options).iter().map(written).collect()
}

fn type_name(field: &Field) -> String {
    if field.type_name.is_empty() { type_keyword(field.kind()) } else { field.type_name.clone() }
}

fn default_value(field: &Field, text: &str) -> Value {
    match field.kind() {
        Type::String => Value::String(text.into()),
        Type::Bytes => Value::String(literal::unescape(text)),
        _ => Value::Word(literal::float_default(field).unwrap_or_else(|| text.to_owned())),
    }
}

fn field_range(range: &Range) -> String {
    number_range(range.start, range.end - 1, MAX_FIELD_NUMBER)
}

fn number_range(first: i32, last: i32, maximum: i32) -> String {
    match last {
        _ if first == last => first.to_string(),
        _ if last >= maximum => format!("{first} to max"),
        _ => format!("{first} to {last}"),
    }
}
