//! Encodes the changes of one table layout as keys and values.

use std::{collections::HashSet, io::Write, sync::Arc};

use registry::{Schema, schema_id::with_id};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::{Change, Chunk, Connector, OutgoingRecord};

use super::{
    cell::{self, Mapping},
    schema,
};
use crate::{
    layout::{ColumnDefault, Layout, avro_name},
    literal::{Field, parse_row},
    record::Record,
};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Options {
    pub(super) format: Format,
    pub(super) columns: Option<Vec<String>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Format {
    Debezium,
    DebeziumSchema,
    Avro,
    Json,
}

/// Turns the JSON of a key or a value into the bytes of the record.
#[derive(Default)]
pub(super) enum Framing {
    #[default]
    None,
    /// The start of Kafka Connect's wrapper, up to the payload.
    Wrapper(String),
    Avro(i32, Arc<Schema>),
}

pub(super) struct Encoder {
    pub(super) layout_hash: String,
    layout: Layout,
    format: Format,
    /// The position of each column, and its name as the start of a JSON member.
    key: Vec<(usize, String)>,
    value: Vec<(usize, String)>,
    /// The constant parts of the envelope's `source`.
    source: [String; 3],
    pub(super) key_framing: Framing,
    pub(super) value_framing: Framing,
    /// Chosen columns that the table does not have.
    pub(super) missing_columns: Vec<String>,
}

/// A change with its parsed rows.
pub(super) struct Event<'c> {
    pub(super) change: &'c Change,
    pub(super) old: Option<Vec<Field<'c>>>,
    pub(super) new: Option<Vec<Field<'c>>>,
    /// Debezium's `source.snapshot`.
    pub(super) snapshot: &'static str,
    pub(super) now_us: i64,
}

type Row<'r> = &'r [Field<'r>];

impl Encoder {
    pub(super) fn new(layout: Layout, hash: &str, options: &Options, connector: &Connector) -> Self {
        let Options { format, columns: chosen } = options;
        let member = |position: usize| {
            let name = &layout.columns[position].name;
            (
                position,
                format!("{}:", Value::from(if *format == Format::Avro { avro_name(name) } else { name.clone() })),
            )
        };
        let key = layout.key();
        let is_published = |position: &usize| {
            let column = &layout.columns[*position];
            column.default != ColumnDefault::Virtual && chosen.as_ref().is_none_or(|names| names.contains(&column.name))
        };
        let prefix = connector.topic.strip_suffix(&format!(".{}.{}", layout.schema, layout.table));
        let [name, database, schema, table] =
            [prefix.unwrap_or(&connector.database), &connector.database, &layout.schema, &layout.table]
                .map(Value::from);
        let version = env!("CARGO_PKG_VERSION");
        let mut encoder = Self {
            layout_hash: hash.to_owned(),
            format: *format,
            key: key.into_iter().map(member).collect(),
            value: (0..layout.columns.len()).filter(is_published).map(member).collect(),
            source: [
                format!(r#""version":"{version}+{hash}","connector":"postgresql","name":{name}"#),
                format!(r#""db":{database}"#),
                format!(r#""schema":{schema},"table":{table}"#),
            ],
            key_framing: Framing::None,
            value_framing: Framing::None,
            missing_columns: chosen.iter().flatten().filter(|name| layout.position(name).is_none()).cloned().collect(),
            layout,
        };
        if *format == Format::DebeziumSchema {
            let wrapper = |schema: Value| Framing::Wrapper(format!(r#"{{"schema":{schema},"payload":"#));
            [encoder.key_framing, encoder.value_framing] = encoder.connect_schemas(&connector.topic).map(wrapper);
        }
        encoder
    }

    pub(super) fn has_key(&self) -> bool {
        !self.key.is_empty()
    }

    /// Of the key and of the value.
    pub(super) fn avro_schemas(&self, topic: &str) -> [String; 2] {
        self.connect_schemas(topic).map(|schema| schema::to_avro(&schema, &mut HashSet::new()).to_string())
    }

    fn connect_schemas(&self, topic: &str) -> [Value; 2] {
        let key = Vec::from_iter(self.key.iter().map(|(position, _)| &self.layout.columns[*position]));
        let value = self.value.iter().map(|(position, _)| {
            let column = &self.layout.columns[*position];
            // A required Avro field would make the schema after ADD COLUMN incompatible.
            (column, !column.required || self.format == Format::Avro)
        });
        [schema::key(topic, &key), schema::envelope(topic, &Vec::from_iter(value))]
    }

    /// A text that is equal for equal keys. `None` if the row is cut off before the end of its key.
    pub(super) fn identity(&self, row: Row<'_>) -> Option<String> {
        self.key
            .iter()
            .try_fold(String::new(), |text, (position, _)| Some(text + row.get(*position)?.as_deref()? + "\0"))
    }

    /// A record for each row, without a partition. A key or a value that cannot be encoded is `None`.
    pub(super) fn records_of_chunk(&self, chunk: &Chunk, has_values: bool) -> Vec<Record> {
        let record = |change: &Change| {
            let row = parse_row(change.new_row.as_deref().unwrap_or_default());
            let key = self.identity(&row).and_then(|_| self.record_key(&row).ok().flatten());
            let event = Event { change, old: None, new: Some(row), snapshot: "true", now_us: 1 };
            let encoded = (has_values && !change.is_partial).then(|| self.encode(&event).ok()?.pop()?.value);
            Record { key, value: encoded.flatten(), ..Record::default() }
        };
        chunk.rows.iter().map(record).collect()
    }

    /// The records of an event, without their partitions.
    pub(super) fn encode(&self, event: &Event<'_>) -> Result<Vec<OutgoingRecord>, String> {
        let (old, new) = (event.old.as_deref(), event.new.as_deref());
        if [old, new].into_iter().flatten().any(|row| row.len() != self.layout.columns.len().max(1)) {
            return Err("the row does not match the table's columns".to_owned());
        }
        let mut records = Vec::with_capacity(1);
        let is_same_key =
            |old: Row<'_>, new: Row<'_>| self.key.iter().all(|(position, _)| old[*position] == new[*position]);
        match (old, new) {
            (Some(old), Some(new)) if !is_same_key(old, new) => {
                self.delete(event, old, self.key_header("__debezium.newkey", new)?, &mut records)?;
                let headers = self.key_header("__debezium.oldkey", old)?;
                records.push(OutgoingRecord { headers, ..self.write(event, b'c', None, new)? });
            }
            (old, Some(new)) => records.push(self.write(event, event.change.operation, old, new)?),
            (Some(old), None) => self.delete(event, old, Vec::new(), &mut records)?,
            (None, None) => return Err("the change has no row".to_owned()),
        }
        Ok(records)
    }

    fn write(
        &self,
        event: &Event<'_>,
        operation: u8,
        old: Option<Row<'_>>,
        new: Row<'_>,
    ) -> Result<OutgoingRecord, String> {
        let value = match self.format {
            Format::Json => self.object(&self.value, new, self.mapping(), Vec::new())?,
            _ => self.envelope(event, operation, old, Some(new))?,
        };
        Ok(OutgoingRecord { key: self.record_key(new)?, value: Some(value), ..OutgoingRecord::default() })
    }

    fn delete(
        &self,
        event: &Event<'_>,
        old: Row<'_>,
        headers: Headers,
        records: &mut Vec<OutgoingRecord>,
    ) -> Result<(), String> {
        let tombstone = OutgoingRecord { key: self.record_key(old)?, headers, ..OutgoingRecord::default() };
        if self.format != Format::Json {
            records.push(OutgoingRecord {
                value: Some(self.envelope(event, b'd', Some(old), None)?),
                ..tombstone.clone()
            });
        }
        records.extend((self.has_key() || self.format == Format::Json).then_some(tombstone));
        Ok(())
    }

    fn key_header(&self, name: &str, row: Row<'_>) -> Result<Headers, String> {
        if self.format == Format::Json {
            return Ok(Vec::new());
        }
        Ok(vec![(name.into(), Some(self.object(&self.key, row, Mapping::Debezium, Vec::new())?))])
    }

    fn record_key(&self, row: Row<'_>) -> Result<Option<Vec<u8>>, String> {
        if !self.has_key() {
            return Ok(None);
        }
        self.key_framing.finish(self.object(&self.key, row, self.mapping(), self.key_framing.start(32))?).map(Some)
    }

    fn envelope(
        &self,
        event: &Event<'_>,
        operation: u8,
        old: Option<Row<'_>>,
        new: Option<Row<'_>>,
    ) -> Result<Vec<u8>, String> {
        let mut out = self.value_framing.start(1024);
        for (label, row) in [(r#"{"before":"#, old), (r#","after":"#, new)] {
            out.extend_from_slice(label.as_bytes());
            match row {
                Some(row) => out = self.object(&self.value, row, self.mapping(), out)?,
                None => out.extend_from_slice(b"null"),
            }
        }
        let Event { change, snapshot, now_us, .. } = event;
        let ([product, database, table], operation) = (&self.source, char::from(operation));
        let (position, transaction) = (change.id.max(0), change.transaction_id);
        let at_us = if change.changed_at_us == 0 { *now_us } else { change.changed_at_us };
        let (at_ms, now_ms) = (at_us / 1_000, now_us / 1_000);
        let written = write!(
            out,
            ",\"source\":{{{product},\"ts_ms\":{at_ms},\"snapshot\":\"{snapshot}\",{database},\
             \"sequence\":\"[null,\\\"{position}\\\"]\",\"ts_us\":{at_us},\"ts_ns\":{at_us}000,{table},\"txId\":{transaction},\
             \"lsn\":{position},\"xmin\":null,\"origin\":null,\"origin_lsn\":null}},\"transaction\":null,\"op\":\"{operation}\",\
             \"ts_ms\":{now_ms},\"ts_us\":{now_us},\"ts_ns\":{now_us}000}}"
        );
        written.map_err(|error| error.to_string())?;
        self.value_framing.finish(out)
    }

    /// Appends an object to `out`.
    fn object(
        &self,
        members: &[(usize, String)],
        row: Row<'_>,
        mapping: Mapping,
        mut out: Vec<u8>,
    ) -> Result<Vec<u8>, String> {
        out.push(b'{');
        for (index, (position, label)) in members.iter().enumerate() {
            out.extend((index > 0).then_some(b','));
            out.extend_from_slice(label.as_bytes());
            let column = &self.layout.columns[*position];
            cell::write(&mut out, row[*position].as_deref(), column.data_type, mapping)
                .ok_or_else(|| format!("the value of column {} is out of range for the format", column.name))?;
        }
        out.push(b'}');
        Ok(out)
    }

    fn mapping(&self) -> Mapping {
        match self.format {
            Format::Debezium | Format::DebeziumSchema => Mapping::Debezium,
            Format::Avro => Mapping::Avro,
            Format::Json => Mapping::Plain,
        }
    }
}

type Headers = Vec<(Vec<u8>, Option<Vec<u8>>)>;

impl Framing {
    fn start(&self, capacity: usize) -> Vec<u8> {
        let prefix = if let Self::Wrapper(prefix) = self { prefix.as_bytes() } else { &[] };
        let mut out = Vec::with_capacity(prefix.len() + capacity);
        out.extend_from_slice(prefix);
        out
    }

    fn finish(&self, mut json: Vec<u8>) -> Result<Vec<u8>, String> {
        match self {
            Self::None => {}
            Self::Wrapper(_) => json.push(b'}'),
            Self::Avro(id, schema) => {
                let payload = schema.encode(&String::from_utf8_lossy(&json));
                return Ok(with_id(*id, &payload.map_err(|error| format!("cannot encode the row as Avro: {error}"))?));
            }
        }
        Ok(json)
    }
}
