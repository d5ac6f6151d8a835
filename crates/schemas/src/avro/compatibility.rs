//! The rules in "Schema Resolution" of the Avro specification.
//!
//! The checker of apache-avro ignores the aliases of types and does not follow references to named types.
//!
//! A reader selects a union branch by its type and name alone, so the check never backtracks: the schemas are
//! compatible if every pair of types that it reaches is. Each pair of named types therefore needs only one visit.

mod branches;

use std::collections::{HashMap, HashSet};

use self::branches::{Branches, is_promotion};
use super::{
    AvroSchema, excerpt,
    name::lookup_steps,
    types::{Enum, Field, Kind, Record, Type, TypeId, Types},
};
use crate::{
    error::{Incompatibility, TooComplex},
    limits::{Budget, MAX_CHECK_DEPTH, MAX_INCOMPATIBILITIES},
};

type Checked = Result<(), TooComplex>;

const MAX_LISTED_SYMBOLS: usize = 10;

/// A step from a type of the reader to one of its parts.
#[derive(Clone, Copy)]
enum Step<'a> {
    Field(usize, &'a Field),
    FieldType,
    Items,
    Values,
    Branch(usize),
}

struct Checker<'a> {
    reader: &'a Types,
    writer: &'a Types,
    budget: &'a mut Budget,
    /// Pairs of named types, reader first.
    visited: HashSet<(TypeId, TypeId)>,
    reader_unions: HashMap<TypeId, Branches<'a>>,
    path: Vec<Step<'a>>,
    depth: usize,
    found: Vec<Incompatibility>,
}

pub(super) fn check(
    reader: &AvroSchema,
    writer: &AvroSchema,
    budget: &mut Budget,
) -> Result<Vec<Incompatibility>, TooComplex> {
    let mut checker = Checker {
        reader: &reader.types,
        writer: &writer.types,
        budget,
        visited: HashSet::new(),
        reader_unions: HashMap::new(),
        path: Vec::new(),
        depth: 0,
        found: Vec::new(),
    };
    checker.compare(reader.root, writer.root)?;
    Ok(checker.found)
}

impl<'a> Checker<'a> {
    fn compare(&mut self, reader: TypeId, writer: TypeId) -> Checked {
        if self.is_full() {
            return Ok(());
        }
        if self.depth >= MAX_CHECK_DEPTH {
            return Err(TooComplex);
        }
        self.budget.spend(1)?;
        self.depth += 1;
        match (&self.reader[reader].kind, &self.writer[writer].kind) {
            (_, Kind::Union(written)) => {
                for branch in written {
                    self.compare(reader, *branch)?;
                    if self.is_full() {
                        break;
                    }
                }
            }
            (Kind::Union(branches), _) => self.reader_union(reader, branches, writer)?,
            _ => self.non_unions(reader, writer)?,
        }
        self.depth -= 1;
        Ok(())
    }

    fn compare_at(&mut self, step: Step<'a>, reader: TypeId, writer: TypeId) -> Checked {
        self.path.push(step);
        self.compare(reader, writer)?;
        self.path.pop();
        Ok(())
    }

    fn reader_union(&mut self, reader: TypeId, branches: &[TypeId], writer: TypeId) -> Checked {
        if !self.reader_unions.contains_key(&reader) {
            let index = Branches::new(self.reader, branches, self.budget)?;
            self.reader_unions.insert(reader, index);
        }
        let written = &self.writer[writer];
        self.budget.spend(written.name().map_or(0, |name| name.lookup_steps()))?;
        if let Some(position) = self.reader_unions.get(&reader).and_then(|index| index.select(written)) {
            return self.compare_at(Step::Branch(position), branches[position], writer);
        }
        let problem = format!("The reader union has no branch for the writer type {}", written.describe());
        self.report("MISSING_UNION_BRANCH", "", problem);
        Ok(())
    }

    fn non_unions(&mut self, reader_id: TypeId, writer_id: TypeId) -> Checked {
        let (reader, writer) = (&self.reader[reader_id], &self.writer[writer_id]);
        if reader.named.is_some() && reader.kind.keyword() == writer.kind.keyword() {
            if !self.visited.insert((reader_id, writer_id)) {
                return Ok(());
            }
            self.names(reader, writer)?;
        }
        match (&reader.kind, &writer.kind) {
            (Kind::Primitive(to), Kind::Primitive(from)) if to == from => self.decimals(reader, writer),
            (Kind::Primitive(to), Kind::Primitive(from)) if is_promotion(*from, *to) => {}
            (Kind::Array(reader), Kind::Array(writer)) => self.compare_at(Step::Items, *reader, *writer)?,
            (Kind::Map(reader), Kind::Map(writer)) => self.compare_at(Step::Values, *reader, *writer)?,
            (Kind::Record(reader), Kind::Record(writer)) => self.records(reader, writer)?,
            (Kind::Enum(to), Kind::Enum(from)) => self.enums(reader, to, from)?,
            (Kind::Fixed(to), Kind::Fixed(from)) if to == from => self.decimals(reader, writer),
            (Kind::Fixed(to), Kind::Fixed(from)) => {
                let problem = format!("The reader type {} has size {to} and the writer type {from}", reader.describe());
                self.report("FIXED_SIZE_MISMATCH", "/size", problem);
            }
            _ => {
                let problem =
                    format!("The reader type {} cannot read the writer type {}", reader.describe(), writer.describe());
                self.report("TYPE_MISMATCH", "", problem);
            }
        }
        Ok(())
    }

    /// Names match without their namespaces, but an alias matches only a full name.
    fn names(&mut self, reader: &Type, writer: &Type) -> Checked {
        let (Some(name), Some(written)) = (reader.name(), writer.name()) else { return Ok(()) };
        self.budget.spend(written.lookup_steps())?;
        if name.simple == written.simple {
            return Ok(());
        }
        self.budget.spend(reader.aliases().len() * written.lookup_steps())?;
        if !reader.aliases().contains(written) {
            let problem = format!(
                "The reader type {} has neither the name of the writer type {} nor an alias for it",
                reader.describe(),
                writer.describe()
            );
            self.report("NAME_MISMATCH", "/name", problem);
        }
        Ok(())
    }

    /// Java ignores decimals, although a changed scale multiplies every value by a power of ten. The precision does
    /// not affect the encoding, but a reader with a lower one rejects large values.
    fn decimals(&mut self, reader: &Type, writer: &Type) {
        if let (Some(to), Some(from)) = (reader.decimal, writer.decimal)
            && (to.scale != from.scale || to.precision < from.precision)
        {
            let problem = format!(
                "The reader type decimal({},{}) has another scale or a lower precision than the writer type decimal({},{})",
                to.precision, to.scale, from.precision, from.scale
            );
            self.report("TYPE_MISMATCH", "", problem);
        }
    }

    fn records(&mut self, reader: &'a Record, writer: &Record) -> Checked {
        for (position, field) in reader.fields.items.iter().enumerate() {
            self.path.push(Step::Field(position, field));
            self.field(field, writer)?;
            self.path.pop();
            if self.is_full() {
                break;
            }
        }
        Ok(())
    }

    /// All writer fields that match the name or an alias must be readable, because implementations choose differently.
    fn field(&mut self, field: &Field, writer: &Record) -> Checked {
        let mut is_written = false;
        for name in std::iter::once(&field.name).chain(&field.aliases) {
            self.budget.spend(lookup_steps(name))?;
            if let Some(position) = writer.fields.position(name) {
                is_written = true;
                self.compare_at(Step::FieldType, field.type_id, writer.fields.items[position].type_id)?;
            }
        }
        if !is_written && !field.has_usable_default {
            let default = if field.default.is_some() { "an invalid default value" } else { "no default value" };
            let description =
                format!("The reader field {} has {default} and is missing in the writer schema", excerpt(&field.name));
            self.add("READER_FIELD_MISSING_DEFAULT_VALUE", "", description);
        }
        Ok(())
    }

    fn enums(&mut self, reader_type: &Type, reader: &Enum, writer: &Enum) -> Checked {
        if reader.has_usable_default() {
            return Ok(());
        }
        self.budget.spend(writer.symbols.items.iter().map(|symbol| lookup_steps(symbol)).sum())?;
        let mut missing = writer.symbols.items.iter().filter(|symbol| reader.symbols.position(symbol).is_none());
        let listed: Vec<_> = missing.by_ref().take(MAX_LISTED_SYMBOLS).map(|symbol| excerpt(symbol)).collect();
        if !listed.is_empty() {
            let problem = format!(
                "The reader type {} has no default and lacks the writer symbols [{}{}]",
                reader_type.describe(),
                listed.join(", "),
                if missing.next().is_some() { ", ..." } else { "" }
            );
            self.report("MISSING_ENUM_SYMBOLS", "/symbols", problem);
        }
        Ok(())
    }

    fn is_full(&self) -> bool {
        self.found.len() >= MAX_INCOMPATIBILITIES
    }

    /// Adds an incompatibility of a type, with the name of the field that has this type.
    fn report(&mut self, kind: &'static str, attribute: &str, mut problem: String) {
        if let Some(Step::Field(_, field)) = self.path.iter().rfind(|step| matches!(step, Step::Field(..))) {
            problem = format!("{problem} in field {}", excerpt(&field.name));
        }
        self.add(kind, attribute, problem);
    }

    fn add(&mut self, kind: &'static str, attribute: &str, description: String) {
        if self.is_full() {
            return;
        }
        let steps = self.path.iter().map(|step| match step {
            Step::Field(position, _) => format!("/fields/{position}"),
            Step::FieldType => "/type".to_owned(),
            Step::Items => "/items".to_owned(),
            Step::Values => "/values".to_owned(),
            Step::Branch(position) => format!("/{position}"),
        });
        let path = steps.collect::<String>() + attribute;
        self.found.push(Incompatibility {
            kind,
            path: if path.is_empty() { "/".to_owned() } else { path },
            description,
        });
    }
}
