//! Decodes the key or the value of a record to JSON.

use std::{
    borrow::Cow,
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use registry::{
    Code, Format, Schema,
    name::DEFAULT_CONTEXT,
    schema_id::{Framing, Part, framing_of},
};
use serde_json::value::RawValue;
use store::{SchemaRef, Subject};

use super::{fetch::Record, source_types::SourceTypes};
use crate::{
    layout::Layout,
    workers::{self, Context},
};

/// Bounds each cache of [`Schemas`].
const MAX_CACHED: usize = 1_000;

pub(crate) type Members<'j> = BTreeMap<Cow<'j, str>, &'j RawValue>;

type TypedSchema = (Arc<Schema>, Arc<SourceTypes>);

/// The serialization from which a document's JSON comes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Dialect {
    Json,
    /// Bytes are in Base64, and decimals are text.
    Avro,
    /// Bytes are in Base64, 64-bit integers are strings, and null fields are omitted.
    Protobuf,
}

/// Why a record has no rows.
#[derive(Debug)]
pub(crate) enum Unfit {
    /// Load this and convert the record again.
    Needs(Lookup),
    Invalid(String),
}

#[derive(Debug, Clone)]
pub(crate) enum Lookup {
    Schema(SchemaRef, Part),
    /// The hash of a captured table's layout.
    Layout(String),
}

/// The schemas that records have named.
#[derive(Default)]
pub(crate) struct Schemas {
    registered: HashMap<SchemaRef, Result<TypedSchema, String>>,
    layouts: HashMap<String, Option<Arc<SourceTypes>>>,
    /// By the text of the schema in Kafka Connect's wrapper.
    embedded: HashMap<String, Arc<SourceTypes>>,
}

/// A key or a value without its schema ID or wrapper.
pub(crate) struct Document<'r> {
    pub(crate) text: Cow<'r, str>,
    pub(crate) dialect: Dialect,
    pub(crate) types: Option<Arc<SourceTypes>>,
}

impl From<String> for Unfit {
    fn from(reason: String) -> Self {
        Self::Invalid(reason)
    }
}

/// A key or a value that cannot be decoded has no result.
pub(crate) fn if_valid<T>(result: Result<Option<T>, Unfit>) -> Result<Option<T>, Lookup> {
    match result {
        Err(Unfit::Needs(lookup)) => Err(lookup),
        result => Ok(result.ok().flatten()),
    }
}

pub(crate) fn members(json: &str) -> Option<Members<'_>> {
    serde_json::from_str(json).ok()
}

impl Schemas {
    /// Runs `job` outside the runtime's threads, and again after loading each schema that it lacks.
    pub(crate) async fn run<S: Send + 'static>(
        &mut self,
        context: &Context,
        topic: &str,
        mut state: S,
        job: fn(&mut S, &mut Self) -> Result<(), Lookup>,
    ) -> workers::Result<S> {
        self.evict();
        loop {
            let mut schemas = std::mem::take(self);
            let outcome;
            (outcome, state, *self) = context.convert(move || (job(&mut state, &mut schemas), state, schemas)).await?;
            match outcome {
                Ok(()) => return Ok(state),
                Err(lookup) => Box::pin(self.load(context, topic, lookup)).await?,
            }
        }
    }

    /// `None` if the part is null. The text need not be JSON.
    pub(crate) fn decode<'r>(&mut self, record: &'r Record, part: Part) -> Result<Option<Document<'r>>, Unfit> {
        Ok(self.decode_with_wrapper(record, part)?.map(|document| self.unwrap(document)))
    }

    /// Does not look for Kafka Connect's wrapper.
    pub(crate) fn decode_with_wrapper<'r>(
        &self,
        record: &'r Record,
        part: Part,
    ) -> Result<Option<Document<'r>>, Unfit> {
        let data = if part == Part::Key { &record.key } else { &record.value }.as_deref();
        let headers = record.headers.iter().map(|(name, value)| (&name[..], value.as_deref()));
        let (id, payload) = match framing_of(data, headers, part) {
            Framing::Null => return Ok(None),
            Framing::Found(id, payload) => (id, payload),
            Framing::Missing => {
                let text = str::from_utf8(data.unwrap_or_default())
                    .map_err(|_| format!("the {} is not UTF-8 text", part.name()))?;
                return Ok(Some(Document { text: text.into(), dialect: Dialect::Json, types: None }));
            }
        };
        let (schema, types) = self.registered(id, part)?;
        let text = schema
            .decode_with_base64(&payload.bytes())
            .map_err(|error| format!("cannot decode the {} with schema {id}: {error}", part.name()))?;
        let (dialect, types) = match schema.format() {
            Format::Avro => (Dialect::Avro, Some(types)),
            Format::Protobuf => (Dialect::Protobuf, None),
            Format::Json => (Dialect::Json, None),
        };
        Ok(Some(Document { text: text.into(), dialect, types }))
    }

    pub(crate) fn registered(&self, id: SchemaRef, part: Part) -> Result<TypedSchema, Unfit> {
        Ok(self.registered.get(&id).ok_or(Unfit::Needs(Lookup::Schema(id, part)))?.clone()?)
    }

    fn unwrap<'r>(&mut self, document: Document<'r>) -> Document<'r> {
        let Cow::Borrowed(text) = document.text else { return document };
        let may_be_wrapped = text.contains("\"payload\"") && text.contains("\"schema\"");
        let wrapper = may_be_wrapped.then(|| members(text)).flatten().filter(|members| members.len() == 2);
        let parts = wrapper.and_then(|members| Some((members.get("schema")?.get(), members.get("payload")?.get())));
        let Some((schema, payload)) = parts else { return document };
        if schema != "null" && !self.embedded.contains_key(schema) {
            let parsed: serde_json::Value = serde_json::from_str(schema).unwrap_or_default();
            if !parsed["type"].is_string() {
                return document;
            }
            self.embedded.insert(schema.to_owned(), Arc::new(SourceTypes::of_connect(&parsed)));
        }
        Document { text: payload.into(), dialect: Dialect::Json, types: self.embedded.get(schema).cloned() }
    }

    /// The types of a captured table, whose events have the hash of its layout in `source.version`.
    pub(crate) fn of_capture(&self, source: &str) -> Result<Option<Arc<SourceTypes>>, Unfit> {
        #[derive(serde::Deserialize)]
        struct Source<'s> {
            version: &'s str,
        }
        let source = serde_json::from_str::<Source<'_>>(source).ok();
        let hash = source.and_then(|source| source.version.split_once('+')).map(|(_, hash)| hash);
        let Some(hash) = hash.filter(|hash| hash.bytes().all(|byte| byte.is_ascii_hexdigit())) else { return Ok(None) };
        self.layouts.get(hash).cloned().ok_or_else(|| Unfit::Needs(Lookup::Layout(hash.to_owned())))
    }

    async fn load(&mut self, context: &Context, topic: &str, lookup: Lookup) -> workers::Result<()> {
        match lookup {
            Lookup::Layout(hash) if !self.layouts.contains_key(&hash) => {
                let layout =
                    context.store.connectors.find_layout(&hash).await?.as_deref().map(Layout::parse).transpose()?;
                self.layouts.insert(
                    hash,
                    layout.map(|layout| {
                        Arc::new(SourceTypes::of_columns(
                            layout.columns.into_iter().map(|column| (column.name, column.data_type)),
                        ))
                    }),
                );
            }
            Lookup::Schema(id, part) if !self.registered.contains_key(&id) => {
                let hint = Subject { context: DEFAULT_CONTEXT.to_owned(), name: format!("{topic}-{}", part.name()) };
                let found = async {
                    let registered = context.registry.schema(id, &hint, |_| true).await?;
                    let schema = context.registry.parsed_for_records(&registered.key).await?;
                    let resolved = (schema.format() == Format::Avro).then(|| schema.formatted("resolved")).flatten();
                    let types =
                        SourceTypes::of_avro(&serde_json::from_str(&resolved.unwrap_or_default()).unwrap_or_default());
                    Ok::<_, registry::Error>((schema, Arc::new(types)))
                };
                let found =
                    match found.await {
                        Err(error) if error.code() == Code::SchemaNotFound => {
                            Err(format!("schema {id} of the {} is not registered", part.name()))
                        }
                        found => Ok(found
                            .map_err(|error| workers::registry_error(error, &format!("cannot load schema {id}")))?),
                    };
                self.registered.insert(id, found);
            }
            Lookup::Layout(_) | Lookup::Schema(..) => {}
        }
        Ok(())
    }

    /// Between batches, because a missing schema may have been registered.
    fn evict(&mut self) {
        self.registered.retain(|_, found| found.is_ok());
        if [self.registered.len(), self.layouts.len(), self.embedded.len()].iter().any(|len| *len > MAX_CACHED) {
            *self = Self::default();
        }
    }
}
