//! Decodes the keys and values of records through the schema registry.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use registry::{Code, Format, Schema};
use serde::de::IgnoredAny;
use store::{ScannedRecord, SchemaRef};

use super::{
    caller::Caller,
    schema_id::{Framing, Part, framing_of},
    schemas::{subject_of, topic_of},
};

/// Binary data can resemble a schema ID, and each unknown ID costs a query.
const MAX_UNKNOWN_IDS: usize = 16;
/// A few bytes can decode to megabytes of JSON.
const MAX_OUTPUT_BYTES: usize = 32 * 1024 * 1024;
const MAX_TIME: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct Decoded {
    pub(crate) schema: SchemaRef,
    /// JSON text, or the reason why there is none.
    pub(crate) result: Result<(Format, String), String>,
}

/// Decodes the keys or the values of one page.
pub(crate) struct PageDecoder<'d> {
    caller: Caller<'d>,
    topic: &'d str,
    part: Part,
    /// `None` if the ID is not registered.
    schemas: HashMap<SchemaRef, Option<Result<Arc<Schema>, String>>>,
    unknown_ids: usize,
    output_bytes: usize,
    started: Instant,
}

impl<'d> PageDecoder<'d> {
    pub(crate) fn new(caller: Caller<'d>, topic: &'d str, part: Part) -> Self {
        Self { caller, topic, part, schemas: HashMap::new(), unknown_ids: 0, output_bytes: 0, started: Instant::now() }
    }

    /// `None` if the data names no registered schema. Needs DESCRIBE on the topic of one of the schema's subjects.
    pub(crate) async fn decode(&mut self, record: &ScannedRecord) -> Option<Decoded> {
        let data = match self.part {
            Part::Key => record.key.as_deref(),
            Part::Value => record.value.as_deref(),
        };
        let headers = record.headers.iter().map(|(name, value)| (&name[..], value.as_deref()));
        let Framing::Found(id, payload) = framing_of(data, headers, self.part) else { return None };
        let result = match self.schema(id).await? {
            Ok(_) if self.output_bytes > MAX_OUTPUT_BYTES || self.started.elapsed() > MAX_TIME => {
                Err("the page is too large to decode; request fewer records".to_owned())
            }
            Ok(schema) => {
                let (format, payload) = (schema.format(), payload.bytes().into_owned());
                match self.caller.shared.registry.run_for_api(move || Ok(schema.decode(&payload))).await {
                    Ok(Ok(json)) => {
                        self.output_bytes += json.len();
                        Ok((format, json))
                    }
                    Ok(Err(error)) => Err(error.to_string()),
                    Err(error) => Err(error.to_string()),
                }
            }
            Err(reason) => Err(reason),
        };
        Some(Decoded { schema: id, result })
    }

    /// Whether a limit may keep the next record from being decoded. Unknown IDs alone mean that the data is binary.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.output_bytes > MAX_OUTPUT_BYTES
            || (self.unknown_ids == MAX_UNKNOWN_IDS && self.schemas.len() > self.unknown_ids)
    }

    async fn schema(&mut self, id: SchemaRef) -> Option<Result<Arc<Schema>, String>> {
        if let Some(known) = self.schemas.get(&id) {
            return known.clone();
        }
        if self.unknown_ids == MAX_UNKNOWN_IDS {
            return None;
        }
        let (caller, hint) = (self.caller, subject_of(self.topic, self.part));
        let registry = &caller.shared.registry;
        let parsed = match registry.schema(id, &hint, |subject| caller.may_describe_topic(&topic_of(subject))).await {
            Ok(registered) => registry.parsed_for_records(&registered.key).await,
            Err(error) => Err(error),
        };
        let found = match parsed {
            Err(error) if error.code() == Code::SchemaNotFound => None,
            parsed => Some(parsed.map_err(|error| error.to_string())),
        };
        self.unknown_ids += usize::from(!matches!(found, Some(Ok(_))));
        self.schemas.insert(id, found.clone());
        found
    }
}

/// The text that stands for data without a schema. `None` for binary data, which is displayed in hexadecimal.
pub(crate) fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_control = |byte: &u8| byte.is_ascii_control() && !b"\t\n\r".contains(byte);
    str::from_utf8(bytes).ok().filter(|_| !bytes.iter().any(is_control))
}

pub(crate) fn is_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '[']) && serde_json::from_str::<IgnoredAny>(text).is_ok()
}
