//! Checks a batch against the schema registry (docs/schema-registry.md).

use std::collections::{HashMap, HashSet};

use registry::{Error, Registry, name::quoted};
use store::{SchemaCheck, SchemaKey, SchemaRef, StoreError, SubjectStrategy};
use wire::batch::ProducedBatch;

use super::{
    failure::MAX_RECORD_ERRORS,
    schema_decoder::{Candidates, Decoder},
};
use crate::operations::schema_id::{Framing, Part, framing};

pub(super) enum Invalid {
    /// The index of each rejected record, with the reason.
    Records(Vec<(i32, String)>),
    /// The result is unknown.
    Store(StoreError),
}

impl From<Error> for Invalid {
    fn from(error: Error) -> Self {
        match error {
            Error::Store(error) => Self::Store(error),
            error => Self::Records(vec![(0, error.to_string())]),
        }
    }
}

pub(super) struct Validation<'v> {
    pub(super) registry: &'v Registry,
    pub(super) topic: &'v str,
    pub(super) part: Part,
    pub(super) check: SchemaCheck,
    pub(super) batch: &'v ProducedBatch,
}

impl Validation<'_> {
    pub(super) async fn run(&self) -> Result<(), Invalid> {
        let schemas = self.distinct_schemas()?;
        if self.check.strategy == SubjectStrategy::Topic && !self.check.decodes_payload {
            for schema in schemas {
                self.require(schema, self.subject(None).as_deref(), true).await?;
            }
            return Ok(());
        }
        match self.decode(&schemas, true).await {
            // The cache may lack another context's schema with the same ID.
            Err(Invalid::Records(_)) => self.decode(&schemas, false).await,
            result => result,
        }
    }

    /// `None` if the strategy needs the record name and there is none yet.
    fn subject(&self, record_name: Option<&str>) -> Option<String> {
        match self.check.strategy {
            SubjectStrategy::Topic => Some(format!("{}-{}", self.topic, self.part.name())),
            SubjectStrategy::Record => record_name.map(str::to_owned),
            SubjectStrategy::TopicRecord => Some(format!("{}-{}", self.topic, record_name?)),
        }
    }

    async fn decode(&self, schemas: &HashSet<SchemaRef>, may_use_cache: bool) -> Result<(), Invalid> {
        let mut candidates = HashMap::new();
        for &schema in schemas {
            candidates.insert(schema, self.candidates(schema, may_use_cache).await?);
        }
        let mut decoder = Decoder::new(self.batch.clone(), self.part, self.check, candidates);
        while !decoder.is_finished() {
            decoder = self.registry.run_for_records(move || decoder.advance()).await?;
        }
        if !decoder.rejected.is_empty() {
            let with_part = |(index, reason): (i32, String)| (index, message(self.part, &reason));
            return Err(Invalid::Records(decoder.rejected.into_iter().map(with_part).collect()));
        }
        for (schema, readings) in decoder.names {
            self.require_any(schema, &readings).await?;
        }
        Ok(())
    }

    /// Fails only if no candidate can be parsed.
    async fn candidates(&self, schema: SchemaRef, may_use_cache: bool) -> Result<Candidates, Invalid> {
        let (mut candidates, mut failure) = (Vec::new(), None);
        for key in self.require(schema, self.subject(None).as_deref(), may_use_cache).await? {
            match self.registry.parsed_for_records(&key).await {
                Ok(parsed) => candidates.push((key, parsed)),
                Err(Error::Store(error)) => return Err(Invalid::Store(error)),
                Err(error) => failure = Some(error),
            }
        }
        match failure.filter(|_| candidates.is_empty()) {
            Some(error) => Err(self.reject_schema(schema, &format!("cannot be decoded. {error}"))),
            None => Ok(candidates),
        }
    }

    /// One of the schemas must be registered under the subject of its record name.
    async fn require_any(&self, schema: SchemaRef, readings: &[(SchemaKey, String)]) -> Result<(), Invalid> {
        for may_use_cache in [true, false] {
            for (key, name) in readings {
                let subject = self.subject(Some(name));
                if self.registry.registered_under(schema, subject.as_deref(), may_use_cache).await?.contains(key) {
                    return Ok(());
                }
            }
        }
        Err(self.not_registered(schema, self.subject(readings.first().map(|(_, name)| name.as_str())).as_deref()))
    }

    fn distinct_schemas(&self) -> Result<HashSet<SchemaRef>, Invalid> {
        let (mut distinct, mut last) = (HashSet::new(), None);
        for record in self.batch.records() {
            match framing(&record, self.part) {
                Framing::Found(schema, _) if last != Some(schema) => {
                    distinct.insert(schema);
                    last = Some(schema);
                }
                Framing::Found(..) | Framing::Null => {}
                Framing::Missing => {
                    let reason = "has no schema ID; use a serializer for the schema registry";
                    return Err(self.reject(reason, |framing| matches!(framing, Framing::Missing)));
                }
            }
        }
        Ok(distinct)
    }

    async fn require(
        &self,
        schema: SchemaRef,
        subject: Option<&str>,
        may_use_cache: bool,
    ) -> Result<Vec<SchemaKey>, Invalid> {
        let keys = self.registry.registered_under(schema, subject, may_use_cache).await?;
        if keys.is_empty() { Err(self.not_registered(schema, subject)) } else { Ok(keys) }
    }

    fn not_registered(&self, schema: SchemaRef, subject: Option<&str>) -> Invalid {
        let place = subject.map(|subject| format!(" under subject {}", quoted(subject))).unwrap_or_default();
        self.reject_schema(schema, &format!("has schema {schema}, which is not registered{place}"))
    }

    fn reject_schema(&self, schema: SchemaRef, reason: &str) -> Invalid {
        self.reject(reason, |framing| matches!(framing, Framing::Found(found, _) if *found == schema))
    }

    fn reject(&self, reason: &str, is_rejected: impl Fn(&Framing<'_>) -> bool) -> Invalid {
        let rejected =
            self.batch.records().filter(|record| is_rejected(&framing(record, self.part))).take(MAX_RECORD_ERRORS);
        Invalid::Records(rejected.map(|record| (record.offset_delta, message(self.part, reason))).collect())
    }
}

fn message(part: Part, reason: &str) -> String {
    format!("The record's {} {reason}", part.name())
}
