//! Maps a record to the changes of a table's rows (connectors.md section 4).

use std::{collections::HashMap, sync::Arc};

use registry::schema_id::Part;
use serde::Deserialize;
use serde_json::Value;

use super::{
    cell::{Conversion, Dialect},
    document::{Document, Members, Schemas, Unfit, members},
    fetch::Record,
    source_types::SourceTypes,
};
use crate::{
    layout::{ColumnDefault, Kind, Layout, MILLIS, avro_name},
    temporal,
};

/// Debezium's text in place of an unchanged TOAST value, and the same in Base64.
const UNAVAILABLE: [&str; 2] = ["\"__debezium_unavailable_value\"", "\"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==\""];

#[derive(Debug, Clone, Deserialize)]
pub(super) struct Options {
    pub(super) dead_letter_topic: Option<String>,
    key_column: Option<String>,
    value_column: Option<String>,
    headers_column: Option<String>,
    partition_column: Option<String>,
    offset_column: Option<String>,
    timestamp_column: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RecordPart {
    Key,
    Value,
    Headers,
    Partition,
    Offset,
    Timestamp,
}

pub(super) struct Table {
    pub(super) layout: Layout,
    pub(super) key: Vec<usize>,
    pub(super) has_triggers: bool,
    parts: Vec<(usize, RecordPart)>,
    /// The columns that fields can fill, by their names and by their [`loose_name`].
    columns: HashMap<String, usize>,
    loose_columns: HashMap<String, usize>,
    /// Each record is a new row, because the table has no key or its key is the record's position.
    is_log: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Cell {
    #[default]
    Omitted,
    /// The stored value is kept.
    Unchanged,
    Value(Option<String>),
}

/// A change of one row, with a cell for each column.
#[derive(Debug)]
pub(super) struct RowChange {
    pub(super) is_delete: bool,
    pub(super) cells: Vec<Cell>,
}

/// How to read the fields of a record.
#[derive(Clone)]
struct Source {
    dialect: Dialect,
    types: Option<Arc<SourceTypes>>,
}

/// For fields that differ from their column in case or punctuation.
fn loose_name(name: &str) -> String {
    avro_name(name).replace('_', "").to_lowercase()
}

impl Table {
    pub(super) fn new(layout: Layout, has_triggers: bool, options: &Options) -> Result<Self, String> {
        let named = [
            (&options.key_column, RecordPart::Key),
            (&options.value_column, RecordPart::Value),
            (&options.headers_column, RecordPart::Headers),
            (&options.partition_column, RecordPart::Partition),
            (&options.offset_column, RecordPart::Offset),
            (&options.timestamp_column, RecordPart::Timestamp),
        ];
        let mut parts = Vec::new();
        for (name, part) in named.into_iter().filter_map(|(name, part)| Some((name.as_ref()?, part))) {
            parts.push((layout.position(name).ok_or_else(|| format!("the table no longer has column {name}"))?, part));
        }
        let fillable = layout.columns.iter().enumerate().filter(|(position, column)| {
            !matches!(column.default, ColumnDefault::Generated | ColumnDefault::Virtual)
                && parts.iter().all(|(taken, _)| taken != position)
        });
        let key = layout.key();
        Ok(Self {
            columns: fillable.clone().map(|(position, column)| (column.name.clone(), position)).collect(),
            loose_columns: fillable
                .map(|(position, column)| (loose_name(&column.name), position))
                .filter(|(name, _)| !name.is_empty())
                .collect(),
            is_log: key.is_empty() || key.iter().any(|position| parts.contains(&(*position, RecordPart::Offset))),
            layout,
            key,
            has_triggers,
            parts,
        })
    }

    pub(super) fn changes(&self, record: &Record, schemas: &mut Schemas) -> Result<Vec<RowChange>, Unfit> {
        let has_value_column = self.parts.iter().any(|(_, part)| *part == RecordPart::Value);
        let value = match schemas.decode(record, Part::Value) {
            Err(Unfit::Invalid(_)) if self.part_kind(RecordPart::Value) == Some(Kind::Bytes) => {
                Some(Document { text: "".into(), dialect: Dialect::Plain, types: None })
            }
            value => value?,
        };
        let mut cells = vec![Cell::Omitted; self.layout.columns.len()];
        let Some(value) = value else {
            // A tombstone does not show its producer. This dialect also accepts plain values.
            let source = Source { dialect: Dialect::Connect, types: None };
            return self.delete(record, cells, &source, schemas);
        };
        let mut source = Source { dialect: value.dialect, types: value.types.clone() };
        let mut fields = members(&value.text);
        let mut before = None;
        if let Some((operation, envelope)) = fields.as_ref().and_then(|fields| Some((self.operation(fields)?, fields)))
        {
            if source.types.is_none() {
                let types = envelope.get("source").map(|source| schemas.of_capture(source.get())).transpose()?;
                source = Source { dialect: Dialect::Connect, types: types.flatten() };
            }
            let row = |name: &str| envelope.get(name).and_then(|row| members(row.get()));
            (before, fields) = match operation {
                b'd' | b't' | b'm' if self.is_log && has_value_column => (None, row("before")),
                b'm' => return Ok(Vec::new()),
                b't' => return Err("the record is a truncate event, which a sink does not apply".to_owned().into()),
                b'd' => {
                    self.fill(&mut cells, &row("before").unwrap_or_default(), &source, true)?;
                    return self.delete(record, cells, &source, schemas);
                }
                _ => (row("before").filter(|_| !self.is_log), row("after")),
            };
        }
        let matched = fields.map(|fields| self.fill(&mut cells, &fields, &source, false)).transpose()?;
        match matched {
            _ if has_value_column => {}
            None => {
                let cause = serde_json::from_str::<Members<'_>>(&value.text).err().map(|error| error.to_string());
                let problem = "the value is not a JSON object, an Avro record or a Protobuf message";
                return Err(format!("{problem}: {}", cause.unwrap_or_else(|| "the event has no row".to_owned())).into());
            }
            Some(0) if self.parts.is_empty() => return Err("no field of the value matches a column".to_owned().into()),
            Some(_) => {}
        }
        self.fill_parts(&mut cells, record, Some(&value), schemas)?;
        self.fill_key(&mut cells, record, &source, false, schemas)?;
        let mut changes =
            Vec::from_iter(before.map(|before| self.former_row(&before, &cells, &source)).transpose()?.flatten());
        changes.push(RowChange { is_delete: false, cells });
        Ok(changes)
    }

    /// The `op` of a Debezium envelope. A table with the envelope's own fields as columns gets those.
    fn operation(&self, fields: &Members<'_>) -> Option<u8> {
        let [b'"', operation @ (b'c' | b'r' | b'u' | b'd' | b't' | b'm'), b'"'] = fields.get("op")?.get().as_bytes()
        else {
            return None;
        };
        let is_row = |name: &str| fields.get(name).is_some_and(|row| row.get().starts_with(['{', 'n']));
        let is_envelope = is_row("after") || is_row("before") || is_row("source");
        (is_envelope && !(self.columns.contains_key("op") && self.columns.contains_key("after"))).then_some(*operation)
    }

    fn delete(
        &self,
        record: &Record,
        mut cells: Vec<Cell>,
        source: &Source,
        schemas: &mut Schemas,
    ) -> Result<Vec<RowChange>, Unfit> {
        if self.is_log {
            return Ok(Vec::new());
        }
        if self.key.iter().any(|position| self.parts.iter().any(|(taken, _)| taken == position)) {
            self.fill_parts(&mut cells, record, None, schemas)?;
        }
        self.fill_key(&mut cells, record, source, true, schemas)?;
        if let Some(missing) = self.key.iter().find(|position| !matches!(cells[**position], Cell::Value(Some(_)))) {
            return Err(format!(
                "the record deletes a row, but has no value for key column {}",
                self.layout.columns[*missing].name
            )
            .into());
        }
        Ok(vec![self.deletion(cells)])
    }

    fn deletion(&self, mut cells: Vec<Cell>) -> RowChange {
        (0..cells.len())
            .filter(|position| !self.key.contains(position))
            .for_each(|position| cells[position] = Cell::Omitted);
        RowChange { is_delete: true, cells }
    }

    /// The deletion that an update needs if it changes this table's key, which can differ from the source table's.
    fn former_row(&self, before: &Members<'_>, after: &[Cell], source: &Source) -> Result<Option<RowChange>, String> {
        let mut cells = vec![Cell::Omitted; after.len()];
        self.fill(&mut cells, before, source, true)?;
        let is_complete = self.key.iter().all(|position| matches!(cells[*position], Cell::Value(Some(_))));
        Ok((is_complete && self.key.iter().any(|position| cells[*position] != after[*position]))
            .then(|| self.deletion(cells)))
    }

    /// Returns the number of fields that have a column. With `is_key`, fills only the key columns that have no value yet.
    fn fill(&self, cells: &mut [Cell], fields: &Members<'_>, source: &Source, is_key: bool) -> Result<usize, String> {
        let mut matched = 0;
        for (name, json) in fields {
            let loose = || {
                self.loose_columns
                    .get(&loose_name(name))
                    .filter(|found| !fields.contains_key(&*self.layout.columns[**found].name))
            };
            let Some(&position) = self.columns.get(&**name).or_else(loose) else { continue };
            if !is_key || self.key.contains(&position) && !matches!(cells[position], Cell::Value(Some(_))) {
                let kind = source.types.as_ref().and_then(|types| types.get(&**name)).map(|of| of.kind);
                cells[position] = self.cell(position, json.get(), source.dialect, kind)?;
                matched += 1;
            }
        }
        Ok(matched)
    }

    fn cell(&self, position: usize, json: &str, dialect: Dialect, source: Option<Kind>) -> Result<Cell, String> {
        if json.len() < 48 && UNAVAILABLE.contains(&json.trim_matches(['[', ']'])) {
            return Ok(Cell::Unchanged);
        }
        let column = &self.layout.columns[position];
        let text = Conversion { dialect, source, target: column.data_type }.apply(json);
        let hint = match column.data_type.kind {
            Kind::Bytes => "; bytes must be a string in Base64, or in hexadecimal after \\x",
            Kind::Date | Kind::Timestamp { .. } | Kind::TimestampTz => {
                "; a number needs a schema with its unit, so use ISO 8601"
            }
            _ => "",
        };
        let text =
            text.ok_or_else(|| format!("the value for column {} cannot be converted to its type{hint}", column.name))?;
        if text.as_ref().is_some_and(|text| text.contains('\0')) {
            return Err(format!(
                "the value for column {} contains a NUL character, which PostgreSQL cannot store",
                column.name
            ));
        }
        Ok(Cell::Value(text))
    }

    /// Takes the key columns that the value lacks from the record's key.
    fn fill_key(
        &self,
        cells: &mut [Cell],
        record: &Record,
        value: &Source,
        is_delete: bool,
        schemas: &mut Schemas,
    ) -> Result<(), Unfit> {
        let missing = Vec::from_iter(self.key.iter().filter(|position| match &cells[**position] {
            Cell::Value(value) => is_delete && value.is_none(),
            Cell::Omitted | Cell::Unchanged => true,
        }));
        if missing.is_empty() {
            return Ok(());
        }
        let needs_value =
            is_delete || missing.iter().any(|position| self.layout.columns[**position].default == ColumnDefault::None);
        let key = match schemas.decode(record, Part::Key) {
            Err(Unfit::Invalid(_)) if !needs_value => None,
            key => key?,
        };
        let Some(key) = key else { return Ok(()) };
        let source =
            if key.types.is_some() { Source { dialect: key.dialect, types: key.types.clone() } } else { value.clone() };
        match (members(&key.text), &missing[..]) {
            (Some(fields), _) => drop(self.fill(cells, &fields, &source, true)?),
            (None, [position]) if needs_value => cells[**position] = Cell::Value(Some(scalar_text(&key.text))),
            (None, _) => {}
        }
        Ok(())
    }

    fn part_kind(&self, wanted: RecordPart) -> Option<Kind> {
        self.parts
            .iter()
            .find(|(_, part)| *part == wanted)
            .map(|(position, _)| self.layout.columns[*position].data_type.kind)
    }

    fn fill_parts(
        &self,
        cells: &mut [Cell],
        record: &Record,
        value: Option<&Document<'_>>,
        schemas: &mut Schemas,
    ) -> Result<(), Unfit> {
        let hex = |bytes: &[u8]| format!("\\x{}", hex::encode(bytes));
        let readable = |bytes: &[u8]| {
            str::from_utf8(bytes).ok().filter(|text| !text.contains('\0')).map_or_else(|| hex(bytes), str::to_owned)
        };
        for (position, part) in &self.parts {
            cells[*position] =
                Cell::Value(match (part, self.layout.columns[*position].data_type.kind) {
                    (RecordPart::Key, Kind::Bytes) => record.key.as_deref().map(hex),
                    (RecordPart::Key, Kind::Json) => schemas.decode(record, Part::Key)?.map(|key| {
                        match serde_json::from_str::<&serde_json::value::RawValue>(&key.text) {
                            Ok(json) => json.get().to_owned(),
                            Err(_) => Value::from(key.text).to_string(),
                        }
                    }),
                    (RecordPart::Key, _) => schemas.decode(record, Part::Key)?.map(|key| scalar_text(&key.text)),
                    (RecordPart::Value, Kind::Bytes) => record.value.as_deref().map(hex),
                    (RecordPart::Value, _) => value.map(|value| value.text.to_string()),
                    (RecordPart::Headers, _) => {
                        let headers =
                            record.headers.iter().map(|(name, value)| (readable(name), value.as_deref().map(readable)));
                        Some(Value::from_iter(headers).to_string())
                    }
                    (RecordPart::Partition, _) => Some(record.partition.to_string()),
                    (RecordPart::Offset, _) => Some(record.offset.to_string()),
                    (RecordPart::Timestamp, Kind::Int64 | Kind::Numeric | Kind::Decimal { .. }) => {
                        Some(record.timestamp.to_string())
                    }
                    (RecordPart::Timestamp, _) => temporal::format_timestamp(record.timestamp, MILLIS),
                });
        }
        Ok(())
    }
}

/// The content of a JSON string, or any other text unchanged.
fn scalar_text(text: &str) -> String {
    serde_json::from_str(text).unwrap_or_else(|_| text.to_owned())
}
