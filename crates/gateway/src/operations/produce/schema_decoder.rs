//! The checks of a batch that need parsed schemas. They run on a worker thread.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
    time::{Duration, Instant},
};

use registry::Schema;
use store::{SchemaCheck, SchemaKey, SchemaRef, SubjectStrategy};
use wire::batch::ProducedBatch;

use super::failure::MAX_RECORD_ERRORS;
use crate::operations::schema_id::{Framing, Part, framing};

/// A costly batch yields its worker thread to other producers after this time.
const TIME_SLICE: Duration = Duration::from_millis(20);

/// The schemas that one ID stands for in different contexts. A record must match any of them.
pub(super) type Candidates = Vec<(SchemaKey, Arc<Schema>)>;

/// The candidates that a record matches, each with the record name that it gives.
type Readings = Vec<(SchemaKey, String)>;

pub(super) struct Decoder {
    batch: ProducedBatch,
    part: Part,
    check: SchemaCheck,
    candidates: HashMap<SchemaRef, Candidates>,
    /// The number of records that have been checked.
    position: usize,
    /// Empty unless the subject depends on the record name.
    pub(super) names: HashSet<(SchemaRef, Readings)>,
    /// The index of each rejected record, with the reason.
    pub(super) rejected: Vec<(i32, String)>,
}

impl Decoder {
    pub(super) fn new(
        batch: ProducedBatch,
        part: Part,
        check: SchemaCheck,
        candidates: HashMap<SchemaRef, Candidates>,
    ) -> Self {
        Self { batch, part, check, candidates, position: 0, names: HashSet::new(), rejected: Vec::new() }
    }

    pub(super) fn is_finished(&self) -> bool {
        self.position == self.batch.record_count() || self.rejected.len() == MAX_RECORD_ERRORS
    }

    /// Checks the next records, for about [`TIME_SLICE`].
    pub(super) fn advance(mut self) -> Self {
        let mut start = None;
        for record in self.batch.records().skip(self.position) {
            let start = *start.get_or_insert_with(Instant::now);
            if let Framing::Found(schema, payload) = framing(&record, self.part) {
                match self.decode(schema, &payload.bytes()) {
                    Ok(readings) if readings.is_empty() => {}
                    Ok(readings) => drop(self.names.insert((schema, readings))),
                    Err(reason) => self.rejected.push((record.offset_delta, reason)),
                }
            }
            self.position += 1;
            if self.is_finished() || start.elapsed() > TIME_SLICE {
                break;
            }
        }
        self
    }

    fn decode(&self, id: SchemaRef, payload: &[u8]) -> Result<Readings, String> {
        let (mut readings, mut mismatch) = (Vec::new(), None);
        for (key, schema) in self.candidates.get(&id).into_iter().flatten() {
            match self.check.decodes_payload.then(|| schema.validate(payload)) {
                Some(Err(error)) => mismatch = mismatch.or(Some(error)),
                _ if self.check.strategy == SubjectStrategy::Topic => return Ok(readings),
                _ => readings.extend(schema.record_name(payload).map(|name| (key.clone(), name))),
            }
        }
        match mismatch {
            _ if !readings.is_empty() => Ok(readings),
            Some(error) => Err(format!("does not match schema {id}: {error}")),
            None => Err(format!("has no record name in schema {id}")),
        }
    }
}
