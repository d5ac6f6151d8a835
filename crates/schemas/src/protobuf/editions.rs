//! Protobuf editions, which the parser does not know: it receives the equivalent proto2 text instead.

use super::descriptor::File;

/// The value of `syntax` in the descriptor of a file with an edition.
pub(super) const SYNTAX: &str = "editions";

/// The numbers in `google.protobuf.Edition`, with their names in the text.
const EDITIONS: [(i32, &str); 2] = [(1000, "2023"), (EDITION_2024, "2024")];
const EDITION_2024: i32 = 1001;

/// The numbers in `google.protobuf.SymbolVisibility`, with their keywords.
const VISIBILITIES: [(i32, &str); 2] = [(1, "local"), (2, "export")];

/// The parser receives a visibility keyword after this, as a suffix of the type's name.
const VISIBILITY_SEPARATOR: &str = "__visibility_";

pub(super) const UNKNOWN: &str = "unknown edition; the supported editions are 2023 and 2024";

/// The edition's name, or `None` for proto2, proto3 and unknown editions.
pub(super) fn name(file: &File) -> Option<&'static str> {
    let edition = file.edition.filter(|_| file.syntax == SYNTAX)?;
    EDITIONS.iter().find(|(number, _)| *number == edition).map(|(_, name)| *name)
}

/// The modifier of the imports that the parser reports as weak. Edition 2024 replaces `weak` with `option`.
pub(super) fn weak_modifier(file: &File) -> &'static str {
    if file.edition >= Some(EDITION_2024) { "option " } else { "weak " }
}

/// Moves the option imports of a descriptor to the weak imports.
pub(super) fn merge_option_imports(file: &mut File) {
    file.weak_imports.extend((file.imports.len() as i32..).take(file.option_imports.len()));
    file.imports.append(&mut file.option_imports);
}

/// The reverse, for a descriptor of edition 2024.
pub(super) fn separate_option_imports(file: &mut File) {
    if file.edition >= Some(EDITION_2024) {
        let (options, others): (Vec<_>, Vec<_>) =
            (0..).zip(file.imports.clone()).partition(|(index, _)| file.weak_imports.contains(index));
        file.option_imports = options.into_iter().map(|(_, name)| name).collect();
        super::source::set_imports(file, others.into_iter().map(|(_, name)| name).collect());
    }
}

/// The keyword and a space, or nothing.
pub(super) fn visibility_prefix(visibility: Option<i32>) -> String {
    let known = VISIBILITIES.iter().find(|(number, _)| Some(*number) == visibility);
    known.map(|(_, keyword)| format!("{keyword} ")).unwrap_or_default()
}

/// Completes a file that was parsed from the output of [`Rewriter`].
pub(super) fn restore(file: &mut File, edition: i32) {
    (file.syntax, file.edition) = (SYNTAX.to_owned(), Some(edition));
    file.for_each_scope_mut(&mut |scope| {
        let messages = scope.messages.iter_mut().map(|message| (&mut message.name, &mut message.visibility));
        let enums = scope.enums.iter_mut().map(|definition| (&mut definition.name, &mut definition.visibility));
        for (name, visibility) in messages.chain(enums) {
            if let Some((own, keyword)) = name.rsplit_once(VISIBILITY_SEPARATOR)
                && let Some((number, _)) = VISIBILITIES.iter().find(|(_, known)| *known == keyword)
            {
                (*name, *visibility) = (own.to_owned(), Some(*number));
            }
        }
    });
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Block {
    /// The body of a message or of `extend`, where proto2 requires labels.
    Fields,
    /// The aggregate value of an option.
    Value,
    Other,
}

/// Rewrites the tokens of a file that starts with `edition`, and leaves those of other files unchanged.
#[derive(Default)]
pub(super) struct Rewriter<'a> {
    pub edition: Option<i32>,
    blocks: Vec<Block>,
    /// The first token of the current statement, after any visibility keyword.
    keyword: Option<&'a str>,
    visibility: Option<&'a str>,
}

impl<'a> Rewriter<'a> {
    /// The replacement for `token`, if it needs one.
    pub(super) fn rewrite(
        &mut self,
        previous: &str,
        token: &'a str,
        next: impl Fn() -> &'a str,
    ) -> Result<Option<String>, &'static str> {
        let block = self.blocks.last().copied();
        match token {
            "edition" if previous.is_empty() => self.keyword = Some(token),
            "=" if self.edition.is_none() => {}
            _ if self.edition.is_none() && self.keyword.is_some() => {
                let known = EDITIONS.iter().find(|(_, name)| token.trim_matches(['"', '\'']) == *name);
                self.edition = Some(known.ok_or(UNKNOWN)?.0);
                return Ok(Some("\"proto2\"".to_owned()));
            }
            _ if self.edition.is_none() => {}
            "{" if previous == "=" || block == Some(Block::Value) => self.blocks.push(Block::Value),
            "{" if matches!(self.keyword.take(), Some("message" | "extend")) => self.blocks.push(Block::Fields),
            "{" => self.blocks.push(Block::Other),
            "}" if self.blocks.pop() == Some(Block::Value) => {}
            _ if block == Some(Block::Value) => {}
            "}" | ";" => self.keyword = None,
            _ if self.keyword.is_none() => return self.first_token(token, next(), block),
            _ => return Ok(self.later_token(previous, token)),
        }
        Ok((previous.is_empty() && token == "edition").then(|| "syntax".to_owned()))
    }

    fn first_token(
        &mut self,
        token: &'a str,
        next: &str,
        block: Option<Block>,
    ) -> Result<Option<String>, &'static str> {
        if matches!((token, next), ("export" | "local", "message" | "enum")) && self.edition >= Some(EDITION_2024) {
            self.visibility = Some(token);
            return Ok(Some(" ".repeat(token.len())));
        }
        self.keyword = Some(token);
        match token {
            _ if block != Some(Block::Fields) => Ok(None),
            "optional" | "required" => Err("editions have no such label; use the option features.field_presence"),
            "group" => Err("editions have no groups; use the option features.message_encoding"),
            "message" | "enum" | "oneof" | "extend" | "extensions" | "reserved" | "option" | "repeated" => Ok(None),
            "map" if next == "<" => Ok(None),
            _ => Ok(Some(format!("optional {token}"))),
        }
    }

    fn later_token(&mut self, previous: &str, token: &str) -> Option<String> {
        match (self.keyword?, previous) {
            ("reserved", "reserved" | ",") if is_identifier(token) => {
                Some(format!("\"{}{token}\"", super::scan::RESERVED_NAME_PREFIX))
            }
            ("import", "import") if token == "option" && self.edition >= Some(EDITION_2024) => Some("weak".to_owned()),
            ("message" | "enum", _) => {
                self.visibility.take().map(|keyword| format!("{token}{VISIBILITY_SEPARATOR}{keyword}"))
            }
            _ => None,
        }
    }
}

pub(super) fn is_identifier(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}
