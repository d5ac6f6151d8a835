//! Reads a record's key, and uses it as a row's key only if it has that meaning (connectors.md section 4).

use registry::schema_id::Part;
use serde_json::{Value, value::RawValue};

use super::{
    options::KeyFormat,
    row::{Cell, Mapper, Origin, Source},
    table::RecordPart,
};
use crate::{
    decimal,
    layout::{ColumnDefault, Kind},
    record::{Dialect, Document, Record, Unfit, if_valid, members},
};

/// The sizes of Java's Integer and Long, whose bytes can all be digits.
const INTEGER_SIZES: [usize; 2] = [4, 8];

/// Whether two texts of a key's value are equal for PostgreSQL.
fn is_same(kind: Kind, a: &Cell, b: &Cell) -> bool {
    let (Cell::Value(Some(a)), Cell::Value(Some(b))) = (a, b) else { return false };
    let number = |text: &str| decimal::shifted(text, 12);
    a == b
        || kind.is_number() && number(a).is_some() && number(a) == number(b)
        || kind == Kind::Uuid && a.eq_ignore_ascii_case(b)
}

impl Mapper<'_> {
    /// Takes the key columns that the value lacks from the record's key. If the value has them all, compares the two.
    pub(super) fn fill_key(
        &mut self,
        cells: &mut [Cell],
        record: &Record,
        source: &Source,
        is_delete: bool,
    ) -> Result<(), Unfit> {
        let table = self.table;
        let missing = Vec::from_iter(table.key.iter().copied().filter(|position| match &cells[*position] {
            Cell::Value(value) => is_delete && value.is_none(),
            _ => true,
        }));
        if record.key.is_none() || table.options.key_format == Some(KeyFormat::None) {
            return Ok(());
        }
        let Some(&first) = missing.first() else {
            let needs_evidence = !is_delete
                && !table.is_log
                && source.origin != Origin::Capture
                && table.part(RecordPart::Key).is_none();
            return if needs_evidence { self.compare_key(cells, record, source) } else { Ok(()) };
        };
        let (meaning, column) = (self.memory.state.key_meaning, table.name(first));
        let is_optional =
            !is_delete && missing.iter().all(|position| table.layout.columns[*position].default != ColumnDefault::None);
        let key = match self.decode_key(record) {
            Err(Unfit::Invalid(_)) if is_optional && table.options.key_format.is_none() => None,
            Err(Unfit::Invalid(reason)) => {
                return Err(format!("cannot read the key for column {column}: {reason}").into());
            }
            key => key?,
        };
        let fields = key.as_ref().and_then(|key| members(&key.text));
        let is_declared = table.options.key_format.is_some() || meaning.is_row_key == Some(true);
        let is_unused = missing.len() > 1 || table.part(RecordPart::Key).is_some() || is_optional && !is_declared;
        if fields.is_none() && is_unused
            || is_optional && meaning.is_row_key == Some(false) && table.options.key_format.is_none()
        {
            // The table generates the row's key, so this one means something else.
            self.memory.state.key_meaning.is_row_key = if is_optional { Some(false) } else { meaning.is_row_key };
            return Ok(());
        }
        if meaning.is_row_key == Some(false) {
            return Err(format!(
                "earlier records show that the key is not the value of column {column}; set key_format to integer if the keys are binary \
                 integers, or to none to ignore keys and tombstones"
            )
            .into());
        }
        match (&key, fields) {
            (Some(key), Some(fields)) => drop(self.fill(cells, &fields, &key_source(key, source), true)?),
            _ if table.layout.columns[first].default != ColumnDefault::None && !is_declared => {
                return Err(format!(
                    "column {column} has a default, so the key may mean something else; set key_format"
                )
                .into());
            }
            _ => cells[first] = self.whole_key(first, record, source)?,
        }
        Ok(())
    }

    /// A column of the primary key that the fields of the record's key lack.
    pub(super) fn column_outside_key(&mut self, record: &Record) -> Result<Option<usize>, Unfit> {
        let key = if_valid(self.decode_key(record)).map_err(Unfit::Needs)?;
        let Some(fields) = key.as_ref().and_then(|key| members(&key.text)) else { return Ok(None) };
        let filled = Vec::from_iter(fields.keys().flat_map(|field| self.table.columns_of(field, true)));
        Ok(self.table.key.iter().copied().find(|position| !filled.contains(position)))
    }

    /// The key as the value of one column.
    pub(super) fn whole_key(&mut self, position: usize, record: &Record, source: &Source) -> Result<Cell, Unfit> {
        let (table, size) = (self.table, record.key.as_ref().map_or(0, Vec::len));
        let (column, kind) = (table.name(position), table.layout.columns[position].data_type.kind);
        let key = match self.decode_key(record) {
            Err(Unfit::Invalid(reason)) => {
                return Err(format!("cannot read the key for column {column}: {reason}").into());
            }
            key => key?,
        };
        let Some(key) = key else { return Ok(Cell::Value(None)) };
        if table.options.key_format.is_none() && key.types.is_none() && kind.is_number() {
            let is_text = &mut self.memory.state.key_meaning.is_text;
            *is_text |= !INTEGER_SIZES.contains(&size) && super::cell::is_number(key.text.trim_matches('"'));
            if !*is_text && INTEGER_SIZES.contains(&size) {
                return Err(format!(
                    "the key for column {column} can be text or a binary integer; set key_format to text or integer"
                )
                .into());
            }
        }
        if table.options.key_format.is_none()
            && key.types.is_none()
            && kind == Kind::Text
            && table.key.contains(&position)
        {
            let is_quoted = serde_json::from_str::<String>(&key.text).is_ok();
            let is_binary = INTEGER_SIZES.contains(&size) && key.text.contains(|c: char| c.is_ascii_control());
            if is_binary || *self.memory.state.key_meaning.is_quoted.get_or_insert(is_quoted) != is_quoted {
                return Err(format!(
                    "the key for column {column} can be text, JSON or a binary integer; set key_format"
                )
                .into());
            }
        }
        Ok(self.scalar_key(position, &key, source)?)
    }

    fn scalar_key(&mut self, position: usize, key: &Document<'_>, source: &Source) -> Result<Cell, String> {
        let target = self.table.layout.columns[position].data_type.kind;
        let json = serde_json::from_str::<&RawValue>(&key.text).ok().map(RawValue::get);
        let kind = key.types.as_ref().and_then(|types| types.scalar).map(|of| of.kind);
        let quoted = Value::from(&*key.text).to_string();
        let json = json
            .filter(|json| json.starts_with('"') || target == Kind::Json || kind.is_some() && !json.starts_with('{'));
        let source = Source { dialect: key.dialect, origin: Origin::Other, ..source.clone() };
        self.cell(position, json.unwrap_or(&quoted), &source, kind.or(Some(Kind::Text)))
    }

    fn compare_key(&mut self, cells: &[Cell], record: &Record, source: &Source) -> Result<(), Unfit> {
        let (table, meaning) = (self.table, self.memory.state.key_meaning);
        if meaning.is_row_key == Some(false) {
            return Ok(());
        }
        let key = if_valid(self.decode_key(record)).map_err(Unfit::Needs)?;
        let (mut of_key, fields) = (vec![Cell::Omitted; cells.len()], key.as_ref().and_then(|key| members(&key.text)));
        match (&key, &fields, &table.key[..]) {
            (Some(key), Some(fields), _) => {
                let filled = self.fill(&mut of_key, fields, &key_source(key, source), true);
                if filled.is_err() || table.key.iter().any(|position| of_key[*position] == Cell::Omitted) {
                    return Ok(());
                }
            }
            (Some(key), None, [position]) => {
                of_key[*position] = self.scalar_key(*position, key, source).unwrap_or_default();
            }
            (None, _, [_]) => {}
            _ => return Ok(()),
        }
        let kind = |position: usize| table.layout.columns[position].data_type.kind;
        let is_equal = table.key.iter().all(|position| is_same(kind(*position), &cells[*position], &of_key[*position]));
        let meaning = &mut self.memory.state.key_meaning;
        meaning.is_row_key = Some(is_equal);
        meaning.is_text |= is_equal && fields.is_none();
        Ok(())
    }

    /// An integer or a text with a declared format becomes JSON.
    fn decode_key<'r>(&mut self, record: &'r Record) -> Result<Option<Document<'r>>, Unfit> {
        let Some(bytes) = record.key.as_deref() else { return Ok(None) };
        let document = |text: String| Ok(Some(Document { text: text.into(), dialect: Dialect::Json, types: None }));
        let invalid = |problem: &str| Err(format!("{problem}; check key_format").into());
        match (self.table.options.key_format, bytes) {
            (Some(KeyFormat::Integer), [first, rest @ ..]) if matches!(bytes.len(), 2 | 4 | 8) => document(
                rest.iter()
                    .fold(i64::from(first.cast_signed()), |number, byte| number << 8 | i64::from(*byte))
                    .to_string(),
            ),
            (Some(KeyFormat::Integer), _) => invalid("the key does not have 2, 4 or 8 bytes"),
            (Some(KeyFormat::Text), _) => match str::from_utf8(bytes) {
                Ok(text) => document(Value::from(text).to_string()),
                Err(_) => invalid("the key is not UTF-8 text"),
            },
            (format, _) => match self.schemas.decode(record, Part::Key) {
                Ok(Some(key)) if format.is_some() && serde_json::from_str::<&RawValue>(&key.text).is_err() => {
                    invalid("the key is not JSON")
                }
                Ok(Some(key)) if key.text.contains('\0') => invalid("the key is not text"),
                Err(Unfit::Invalid(reason)) => invalid(&reason),
                key => key,
            },
        }
    }
}

/// A key without a schema has the types of the value.
fn key_source(key: &Document<'_>, value: &Source) -> Source {
    match &key.types {
        Some(types) => Source { dialect: key.dialect, types: Some(types.clone()), ..value.clone() },
        None if value.dialect == Dialect::Json => Source { dialect: key.dialect, ..value.clone() },
        None => Source { dialect: key.dialect, types: None, ..value.clone() },
    }
}
