//! Maps a record to the changes of a table's rows (connectors.md section 4).

use std::sync::Arc;

use registry::schema_id::Part;
use serde_json::Value;

use super::{
    cell::{Conversion, Problem},
    memory::Memory,
    options::{KeyFormat, ValueFormat},
    table::{RecordPart, Table},
};
use crate::{
    differences::{FORMER_KEY, MOVED, RESYNC_HEADER},
    layout::{Kind, MILLIS, avro_name},
    record::{Dialect, Document, Members, Record, Schemas, SourceTypes, Unfit, members},
    temporal,
};

/// Debezium's placeholder for an unchanged TOAST value as text, Base64, hexadecimal, integers, a UUID and an hstore.
const UNAVAILABLE: [&str; 7] = [
    r#""__debezium_unavailable_value""#,
    r#""X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==""#,
    r#""5f5f646562657a69756d5f756e617661696c61626c655f76616c7565""#,
    "95,95,100,101,98,101,122,105,117,109,95,117,110,97,118,97,105,108,97,98,108,101,95,118,97,108,117,101",
    r#""b68a35a7-17ad-35b3-af2a-ae46edb4545a""#,
    r#""{\"__debezium_unavailable_value\":\"__debezium_unavailable_value\"}""#,
    r#"{"__debezium_unavailable_value":"__debezium_unavailable_value"}"#,
];
const ENVELOPE_FIELDS: [&str; 9] =
    ["before", "after", "source", "transaction", "op", "ts_ms", "ts_us", "ts_ns", "message"];
/// The field with which Debezium's `ExtractNewRecordState` marks a delete.
const DELETED: &str = "__deleted";

/// The partition of a record that a resync has built from a row of the captured table.
pub(super) const NO_PARTITION: i32 = -1;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Cell {
    /// No record has a value for the column.
    #[default]
    Omitted,
    /// The value of an earlier record is kept.
    Unchanged,
    /// The column gets its default.
    Reset,
    Value(Option<String>),
}

/// A change of one row, with a cell for each column.
#[derive(Debug, PartialEq)]
pub(super) struct RowChange {
    pub(super) is_delete: bool,
    pub(super) cells: Vec<Cell>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Capture,
    /// Debezium's envelope.
    Envelope,
    /// Debezium's row without the envelope.
    Flattened,
    Other,
}

/// How to read the fields of a record.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) dialect: Dialect,
    pub(super) origin: Origin,
    pub(super) types: Option<Arc<SourceTypes>>,
    /// The columns of the captured table, whose names Avro may have changed.
    pub(super) captured: Option<Arc<SourceTypes>>,
}

pub(super) struct Mapper<'m> {
    pub(super) table: &'m Table,
    pub(super) memory: &'m mut Memory,
    pub(super) schemas: &'m mut Schemas,
    /// False for a record that the sink has already written, and reads only to learn from it.
    pub(super) is_new: bool,
}

/// The zero value of a number, a text, a time, a UUID or bytes.
fn is_zero(text: &str) -> bool {
    text == "false"
        || text
            .trim_start_matches("1970-01-01")
            .trim_start_matches("\\x")
            .bytes()
            .all(|byte| b"0-.:+ TZ".contains(&byte))
}

impl Source {
    pub(super) fn omits_nulls(&self) -> bool {
        self.dialect == Dialect::Protobuf
    }

    /// The name of the column from which a field comes.
    fn original<'s>(&'s self, field: &'s str) -> &'s str {
        let names =
            self.captured.as_ref().filter(|names| self.dialect == Dialect::Avro && !names.fields.contains_key(field));
        names.and_then(|names| names.fields.keys().find(|name| avro_name(name) == field)).map_or(field, String::as_str)
    }
}

impl Mapper<'_> {
    pub(super) fn changes(&mut self, record: &Record) -> Result<Vec<RowChange>, Unfit> {
        if record.has_header(RESYNC_HEADER, MOVED) {
            return Ok(Vec::new());
        }
        match self.read(record) {
            Err(Unfit::Invalid(_)) if record.has_header(RESYNC_HEADER, FORMER_KEY) => Ok(Vec::new()),
            changes => changes,
        }
    }

    fn read(&mut self, record: &Record) -> Result<Vec<RowChange>, Unfit> {
        let table = self.table;
        let value_column = table.part(RecordPart::Value).map(|(_, kind)| kind);
        let is_plain = table.options.value_format == Some(ValueFormat::Json);
        let value = match is_plain || table.has_column("schema") && table.has_column("payload") {
            true => self.schemas.decode_with_wrapper(record, Part::Value),
            false => self.schemas.decode(record, Part::Value),
        };
        let value = match value {
            Err(Unfit::Invalid(_)) if value_column == Some(Kind::Bytes) => {
                Some(Document { text: "".into(), dialect: Dialect::Json, types: None })
            }
            value => value?,
        };
        let mut cells = vec![Cell::Omitted; table.layout.columns.len()];
        let Some(value) = value else {
            if table.options.key_format == Some(KeyFormat::None) {
                return Ok(Vec::new());
            }
            return self.delete(record, cells, &self.tombstone_source());
        };
        let mut fields = members(&value.text);
        let operation =
            fields.as_ref().filter(|_| !is_plain).map(|fields| self.operation(fields)).transpose()?.flatten();
        let source = self.source(&value, fields.as_ref(), operation.is_some())?;
        self.memory.source = Some(source.clone());
        let row = |name: &str| members(fields.as_ref()?.get(name)?.get());
        let keeps_all = table.is_log && value_column.is_some();
        let mut before = None;
        match operation {
            Some(b'd' | b't' | b'm') if keeps_all => fields = row("before"),
            Some(b'm') => return Ok(Vec::new()),
            Some(b't') => return Err("the record is a truncate event, which a sink does not apply".to_owned().into()),
            Some(b'd') if table.is_log => return Ok(Vec::new()),
            Some(b'd') => return self.delete_row(record, &row("before").unwrap_or_default(), &source),
            Some(_) => (before, fields) = (row("before").filter(|_| !table.is_log), row("after")),
            None => {
                if let Some(row) = fields
                    .as_ref()
                    .filter(|row| source.origin == Origin::Flattened && self.is_deleted(row) && !keeps_all)
                {
                    return if table.is_log { Ok(Vec::new()) } else { self.delete_row(record, row, &source) };
                }
            }
        }
        let matched = fields.map(|fields| self.fill(&mut cells, &fields, &source, false)).transpose()?;
        match matched {
            _ if value_column.is_some() => {}
            None => {
                let cause = serde_json::from_str::<Members<'_>>(&value.text).err().map(|error| error.to_string());
                let problem = "the value is not a JSON object, an Avro record or a Protobuf message";
                return Err(format!("{problem}: {}", cause.unwrap_or_else(|| "the event has no row".to_owned())).into());
            }
            Some(0) if table.parts.is_empty() => {
                return Err("no field of the value matches a column".to_owned().into());
            }
            Some(_) => {}
        }
        if record.partition != NO_PARTITION {
            self.fill_parts(&mut cells, record, Some(&value), &source)?;
        }
        self.fill_key(&mut cells, record, &source, false)?;
        if self.is_new && !table.is_log && matches!(source.origin, Origin::Envelope | Origin::Flattened) {
            self.check_event(&cells, record, operation, before.is_some())?;
        }
        let mut changes =
            Vec::from_iter(before.map(|before| self.former_row(&before, &cells, &source)).transpose()?.flatten());
        if !table.is_log && record.partition != NO_PARTITION {
            self.memory.resolve_omitted(table, &mut cells, &source, record.partition, self.is_new);
        }
        changes.push(RowChange { is_delete: false, cells });
        Ok(changes)
    }

    /// Warns of the values that Debezium omits without `REPLICA IDENTITY FULL`.
    fn check_event(
        &mut self,
        cells: &[Cell],
        record: &Record,
        operation: Option<u8>,
        has_before: bool,
    ) -> Result<(), Unfit> {
        let table = self.table;
        if let Some(position) =
            cells.iter().position(|cell| *cell == Cell::Unchanged).filter(|_| operation == Some(b'c'))
        {
            let reason = || {
                format!(
                    "a new row lacks the value of column {}, which Debezium omits if a key changes",
                    table.name(position)
                )
            };
            self.memory.warnings.entry("unavailable").or_insert_with(reason);
        }
        if operation.is_none_or(|operation| operation == b'u' && !has_before)
            && self.memory.state.key_meaning.is_row_key.is_none()
            && let Some(position) = self.column_outside_key(record)?
        {
            let reason = || {
                let column = table.name(position);
                format!(
                    "an update of column {column} leaves the old row, because the events lack its old value; use the source's primary key"
                )
            };
            self.memory.warnings.entry("old_key").or_insert_with(reason);
        }
        Ok(())
    }

    /// The `op` of a Debezium envelope. A table with the envelope's own fields as columns gets those.
    fn operation(&self, fields: &Members<'_>) -> Result<Option<u8>, String> {
        let Some([b'"', operation @ (b'c' | b'r' | b'u' | b'd' | b't' | b'm'), b'"']) =
            fields.get("op").map(|op| op.get().as_bytes())
        else {
            return Ok(None);
        };
        let has = |name: &str| fields.get(name).is_some_and(|row| row.get().starts_with('{'));
        let (table, is_declared) = (self.table, self.table.options.value_format.is_some());
        if !(has("after") || has("before") || has("source"))
            || !is_declared && table.has_column("op") && table.has_column("after")
        {
            return Ok(None);
        }
        let is_own = |name: &&str| !is_declared && !ENVELOPE_FIELDS.contains(name) && table.has_column(name);
        match fields.keys().map(|name| &**name).find(is_own) {
            Some(name) => Err(format!(
                "the value has an envelope's fields and one for column {name}; set value_format to json or debezium"
            )),
            None => Ok(Some(*operation)),
        }
    }

    fn source(&self, value: &Document<'_>, fields: Option<&Members<'_>>, is_envelope: bool) -> Result<Source, Unfit> {
        let (table, dialect) = (self.table, value.dialect);
        if is_envelope {
            let captured =
                fields.and_then(|fields| fields.get("source")).map(|source| self.schemas.of_capture(source.get()));
            let captured = captured.transpose()?.flatten();
            let types = value.types.as_ref().and_then(|types| types.row.clone()).or_else(|| captured.clone());
            return Ok(Source {
                dialect,
                origin: if captured.is_some() { Origin::Capture } else { Origin::Envelope },
                types,
                captured,
            });
        }
        let origin = match table.options.value_format {
            _ if !table.captures.is_empty() && table.captured_key.is_none() => Origin::Capture,
            Some(ValueFormat::Debezium) => Origin::Flattened,
            None if fields.is_some_and(|fields| fields.contains_key(DELETED)) => Origin::Flattened,
            _ => Origin::Other,
        };
        Ok(Source { dialect, origin, types: value.types.clone(), captured: None })
    }

    fn tombstone_source(&self) -> Source {
        let (table, dialect) = (self.table, Dialect::Json);
        match &self.memory.source {
            _ if !table.captures.is_empty() => Source {
                dialect,
                origin: Origin::Capture,
                types: table.captured_key.clone(),
                captured: table.captured_key.clone(),
            },
            Some(source) => source.clone(),
            None if table.options.value_format == Some(ValueFormat::Json) => {
                Source { dialect, origin: Origin::Other, types: None, captured: None }
            }
            None => Source { dialect, origin: Origin::Envelope, types: None, captured: None },
        }
    }

    /// A table with a column for the flag keeps its deleted rows.
    fn is_deleted(&self, row: &Members<'_>) -> bool {
        let has_flag_column = self.table.columns_of(DELETED, false).into_iter().any(|position| {
            let name = self.table.name(position);
            name == DELETED || !row.contains_key(name)
        });
        !has_flag_column && row.get(DELETED).is_some_and(|flag| matches!(flag.get(), "true" | "\"true\""))
    }

    /// For a delete event. Without `REPLICA IDENTITY FULL`, Debezium fills required columns outside its key with zeros.
    fn delete_row(&mut self, record: &Record, row: &Members<'_>, source: &Source) -> Result<Vec<RowChange>, Unfit> {
        let mut cells = vec![Cell::Omitted; self.table.layout.columns.len()];
        self.fill(&mut cells, row, source, true)?;
        for cell in cells.iter_mut().filter(|_| source.origin != Origin::Capture && record.key.is_some()) {
            if matches!(cell, Cell::Value(Some(text)) if is_zero(text)) {
                *cell = Cell::Omitted;
            }
        }
        self.delete(record, cells, source)
    }

    fn delete(&mut self, record: &Record, mut cells: Vec<Cell>, source: &Source) -> Result<Vec<RowChange>, Unfit> {
        let table = self.table;
        if table.is_log {
            return Ok(Vec::new());
        }
        if table.key.iter().any(|position| table.parts.iter().any(|(taken, _)| taken == position)) {
            self.fill_parts(&mut cells, record, None, source)?;
        }
        self.fill_key(&mut cells, record, source, true)?;
        if let Some(missing) = table.key.iter().find(|position| !matches!(cells[**position], Cell::Value(Some(_)))) {
            let remedy = match record.value {
                Some(_) => "set REPLICA IDENTITY FULL on the source table",
                None => "set key_format to none to ignore tombstones",
            };
            return Err(format!(
                "the record deletes a row, but has no value for key column {}; {remedy}",
                table.name(*missing)
            )
            .into());
        }
        Ok(vec![self.deletion(cells)])
    }

    fn deletion(&self, mut cells: Vec<Cell>) -> RowChange {
        (0..cells.len())
            .filter(|position| !self.table.key.contains(position))
            .for_each(|position| cells[position] = Cell::Omitted);
        RowChange { is_delete: true, cells }
    }

    /// The deletion that an update needs if it changes this table's key, which can differ from the source table's.
    fn former_row(
        &mut self,
        before: &Members<'_>,
        after: &[Cell],
        source: &Source,
    ) -> Result<Option<RowChange>, String> {
        let (mut cells, key) = (vec![Cell::Omitted; after.len()], &self.table.key);
        self.fill(&mut cells, before, source, true)?;
        let is_complete = key.iter().all(|position| matches!(cells[*position], Cell::Value(Some(_))));
        Ok((is_complete && key.iter().any(|position| cells[*position] != after[*position]))
            .then(|| self.deletion(cells)))
    }

    /// Returns the number of fields that have a column. With `is_key`, fills only the key columns that have no value yet.
    pub(super) fn fill(
        &mut self,
        cells: &mut [Cell],
        fields: &Members<'_>,
        source: &Source,
        is_key: bool,
    ) -> Result<usize, String> {
        let (table, mut matched, mut loosely_filled) = (self.table, 0, Vec::new());
        for (field, json) in fields {
            let name = source.original(field);
            let position = match table.column(name).or_else(|| table.column(field)) {
                Some(position) => position,
                None => {
                    let mut found =
                        table.columns_of(name, source.dialect == Dialect::Avro && source.captured.is_none());
                    found.retain(|position| !fields.contains_key(table.name(*position)));
                    match found[..] {
                        [] => {
                            self.ignore(name, json.get());
                            continue;
                        }
                        [position] if !loosely_filled.contains(&position) => loosely_filled.push(position),
                        _ => {
                            let column = table.name(found[0]);
                            return Err(format!(
                                "the fields and columns that resemble column {column} are ambiguous; name the column exactly like its field"
                            ));
                        }
                    }
                    found[0]
                }
            };
            if !is_key || table.key.contains(&position) && !matches!(cells[position], Cell::Value(Some(_))) {
                let kind = source.types.as_ref().and_then(|types| types.fields.get(&**field)).map(|of| of.kind);
                cells[position] = self.cell(position, json.get(), source, kind)?;
                matched += 1;
            }
        }
        Ok(matched)
    }

    fn ignore(&mut self, field: &str, json: &str) {
        let ignored = &mut self.memory.state.ignored_fields;
        let is_captured = || self.table.captures.iter().any(|capture| capture.columns.contains_key(field));
        if self.is_new
            && json != "null"
            && !ignored.contains(field)
            && is_captured()
            && self.table.layout.position(field).is_none()
        {
            ignored.insert(field.to_owned());
        }
    }

    pub(super) fn cell(
        &mut self,
        position: usize,
        json: &str,
        source: &Source,
        kind: Option<Kind>,
    ) -> Result<Cell, String> {
        let is_debezium = matches!(source.origin, Origin::Envelope | Origin::Flattened);
        let placeholders = if is_debezium { &UNAVAILABLE[..] } else { &UNAVAILABLE[..3] };
        if source.origin != Origin::Capture && json.len() < 128 && placeholders.contains(&json.trim_matches(['[', ']']))
        {
            return Ok(Cell::Unchanged);
        }
        let (table, column) = (self.table, &self.table.layout.columns[position]);
        if json == "null"
            && column.required
            && column.data_type == Kind::Json.into()
            && source.origin == Origin::Capture
            && kind.is_none()
        {
            return Ok(Cell::Value(Some(json.to_owned())));
        }
        let conversion = Conversion {
            dialect: source.dialect,
            is_debezium,
            source: kind,
            target: column.data_type,
            format: table.formats[position],
            time_unit: table.options.time_unit,
            decimal_format: table.options.decimal_format,
        };
        let describe = |(Problem::Undecided(problem) | Problem::Invalid(problem))| {
            format!("the value for column {} {problem}", column.name)
        };
        let text = match conversion.apply(json) {
            Err(problem @ Problem::Undecided(_)) if self.memory.state.assumes_defaults => {
                let format = conversion
                    .assumed_format(json, source.origin == Origin::Envelope)
                    .ok_or_else(|| describe(problem))?;
                if self.is_new {
                    let reason = || {
                        format!("the sink assumes the source's types and default modes, although {}", describe(problem))
                    };
                    self.memory.warnings.entry("assumption").or_insert_with(reason);
                }
                Conversion { format: Some(format), ..conversion }.apply(json)
            }
            text => text,
        };
        let text = text.map_err(describe)?;
        if text.as_ref().is_some_and(|text| text.contains('\0')) {
            return Err(describe(Problem::Invalid("contains a NUL character, which PostgreSQL cannot store")));
        }
        Ok(Cell::Value(text))
    }

    fn fill_parts(
        &mut self,
        cells: &mut [Cell],
        record: &Record,
        value: Option<&Document<'_>>,
        source: &Source,
    ) -> Result<(), Unfit> {
        let hex = |bytes: &[u8]| format!("\\x{}", hex::encode(bytes));
        let readable = |bytes: &[u8]| {
            str::from_utf8(bytes).ok().filter(|text| !text.contains('\0')).map_or_else(|| hex(bytes), str::to_owned)
        };
        for (position, part) in &self.table.parts {
            cells[*position] = match (part, self.table.layout.columns[*position].data_type.kind) {
                (RecordPart::Key, Kind::Bytes) => Cell::Value(record.key.as_deref().map(hex)),
                (RecordPart::Key, _) => self.whole_key(*position, record, source)?,
                (RecordPart::Value, Kind::Bytes) => Cell::Value(record.value.as_deref().map(hex)),
                (RecordPart::Value, _) => Cell::Value(value.map(|value| value.text.to_string())),
                (RecordPart::Headers, _) => {
                    let headers =
                        record.headers.iter().map(|(name, value)| (readable(name), value.as_deref().map(readable)));
                    Cell::Value(Some(Value::from_iter(headers).to_string()))
                }
                (RecordPart::Partition, _) => Cell::Value(Some(record.partition.to_string())),
                (RecordPart::Offset, _) => Cell::Value(Some(record.offset.to_string())),
                (RecordPart::Timestamp, Kind::Int64 | Kind::Numeric | Kind::Decimal { .. }) => {
                    Cell::Value(Some(record.timestamp.to_string()))
                }
                (RecordPart::Timestamp, _) => Cell::Value(temporal::format_timestamp(record.timestamp, MILLIS)),
            };
        }
        Ok(())
    }
}
