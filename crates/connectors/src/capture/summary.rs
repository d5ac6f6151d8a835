//! Reduces a record to the hashes that a resync compares, and derives a delete event from a row's last event.

use registry::schema_id::{Framing, Part, framing_of, with_id};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use store::{KeyId, KeyStatus, ResyncKey, SchemaRef};

use crate::{
    differences::{MOVED, RESYNC_HEADER},
    layout::avro_name,
    record::{Lookup, Members, Record, Schemas, if_valid, members},
};

/// A longer identity is replaced by its hash. Short ones keep the index in the order of the table.
const MAX_IDENTITY_BYTES: usize = 64;

pub(super) struct Summary {
    pub(super) id: KeyId,
    pub(super) newest: ResyncKey,
    pub(super) is_moved: bool,
}

pub(super) struct Summaries {
    /// The columns of the current and the former primary keys. Other keys are not the capture's.
    pub(super) keys: Vec<Vec<String>>,
    pub(super) has_envelopes: bool,
    pub(super) records: Vec<Record>,
    /// For each record so far.
    pub(super) results: Vec<Option<Summary>>,
}

pub(super) struct Deletions {
    pub(super) records: Vec<Option<Record>>,
    /// The members of `source` to replace.
    pub(super) source: Value,
    pub(super) results: Vec<Option<Vec<u8>>>,
}

fn hash(parts: &[&[u8]]) -> i64 {
    let hash = parts.iter().fold(Sha256::new(), |hash, part| hash.chain_update(part).chain_update([0])).finalize();
    i64::from_be_bytes(std::array::from_fn(|index| hash[index]))
}

impl Summaries {
    pub(super) fn run(&mut self, schemas: &mut Schemas) -> Result<(), Lookup> {
        while let Some(record) = self.records.get(self.results.len()) {
            self.results.push(self.summarize(record, schemas)?);
        }
        Ok(())
    }

    fn summarize(&self, record: &Record, schemas: &mut Schemas) -> Result<Option<Summary>, Lookup> {
        let decoded = if_valid(schemas.decode(record, Part::Key))?;
        let identity = decoded.and_then(|key| self.identity(&members(&key.text)?));
        let (Some(identity), Some(key)) = (identity, &record.key) else { return Ok(None) };
        let digest = match if_valid(schemas.decode(record, Part::Value))? {
            Some(value) => self.digest(&members(&value.text).unwrap_or_default()),
            None => record.value.as_ref().map(|_| 0),
        };
        let Record { partition, offset, .. } = *record;
        Ok(Some(Summary {
            id: (identity, hash(&[&partition.to_be_bytes(), key])),
            newest: ResyncKey { status: KeyStatus::Unmatched, partition, offset, digest, key: key.clone() },
            is_moved: record.has_header(RESYNC_HEADER, MOVED),
        }))
    }

    fn identity(&self, fields: &Members<'_>) -> Option<Vec<u8>> {
        let value = |name: &String| {
            Some(fields.get(&**name).or_else(|| fields.get(&*avro_name(name)))?.get().trim_matches('"'))
        };
        let mut keys = self.keys.iter().filter(|names| names.len() == fields.len());
        let identity = keys.find_map(|names| names.iter().map(value).collect::<Option<Vec<_>>>())?.join("\0");
        Some(if identity.len() > MAX_IDENTITY_BYTES { Sha256::digest(identity).to_vec() } else { identity.into() })
    }

    /// `None` for a delete event. A null equals a missing field, so that a new column without values changes nothing.
    fn digest(&self, fields: &Members<'_>) -> Option<i64> {
        let of_row = |row: &Members<'_>| {
            let present = row.iter().filter(|(_, value)| value.get() != "null");
            hash(&Vec::from_iter(present.flat_map(|(name, value)| [name.as_bytes(), value.get().as_bytes()])))
        };
        match fields.get("after") {
            _ if !self.has_envelopes => Some(of_row(fields)),
            Some(after) => members(after.get()).as_ref().map(of_row),
            None => Some(0),
        }
    }
}

impl Deletions {
    pub(super) fn run(&mut self, schemas: &mut Schemas) -> Result<(), Lookup> {
        while let Some(record) = self.records.get(self.results.len()) {
            let value = record.as_ref().and_then(|record| record.value.as_deref());
            let event = match framing_of(value, [].into_iter(), Part::Value) {
                Framing::Found(reference @ SchemaRef::Id(id), payload) => {
                    if_valid(schemas.registered(reference, Part::Value).map(Some))?.and_then(|(schema, _)| {
                        let event = self.delete_event(&schema.decode(&payload.bytes()).ok()?)?;
                        Some(with_id(id, &schema.encode(&event).ok()?))
                    })
                }
                _ => value.and_then(|value| self.delete_event(str::from_utf8(value).ok()?)).map(String::into_bytes),
            };
            self.results.push(event);
        }
        Ok(())
    }

    /// Keeps the schema and the layout of the event, so that `before` is the row as consumers know it.
    fn delete_event(&self, event: &str) -> Option<String> {
        let fields = members(event)?;
        if let (Some(schema), Some(payload)) = (fields.get("schema"), fields.get("payload")) {
            return Some(format!(r#"{{"schema":{schema},"payload":{}}}"#, self.delete_event(payload.get())?));
        }
        let mut source: serde_json::Map<_, _> = serde_json::from_str(fields.get("source")?.get()).ok()?;
        source.extend(self.source.as_object()?.clone());
        let (row, [ms, us, ns]) = (fields.get("after")?, ["ts_ms", "ts_us", "ts_ns"].map(|name| &self.source[name]));
        Some(format!(
            r#"{{"before":{row},"after":null,"source":{},"transaction":null,"op":"d","ts_ms":{ms},"ts_us":{us},"ts_ns":{ns}}}"#,
            json!(source)
        ))
    }
}
