//! Registers a schema under a subject.
//!
//! Checks run without a lock or a connection. The write then takes the lock and reads their inputs again. If any input
//! has changed, the registration starts over.

use std::{
    hash::{DefaultHasher, Hash, Hasher},
    time::{Duration, Instant},
};

use serde::Deserialize;
use store::{
    NewSchema, NewVersion, RegistryQueries, RegistryTransaction, SchemaVersion, StoreError, Subject, Visibility,
};
use uuid::Uuid;

use crate::{
    candidate::Candidate,
    compatibility::history,
    contract::RuleSet,
    definition::Definition,
    error::{Code, Error, Result},
    handle::Registry,
    import::import_version,
    name::{qualified, quoted},
    settings::{Mode, Settings},
};

/// How long a registration retries after it has lost races.
const RETRY_TIME: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Deserialize)]
pub struct Registration {
    #[serde(flatten)]
    pub definition: Definition,
    /// Only for IMPORT mode. Some clients send -1 for none.
    id: Option<i32>,
    /// Outside IMPORT mode, it must be the next version. Some clients send 0 or -1 for none.
    version: Option<i32>,
    /// Only for IMPORT mode.
    guid: Option<String>,
}

impl Registration {
    pub fn id(&self) -> Option<i32> {
        self.id.filter(|id| *id >= 0)
    }

    fn version(&self) -> Option<i32> {
        self.version.filter(|version| *version > 0)
    }
}

/// The inputs of a registration's checks, apart from its references.
#[derive(Debug, PartialEq)]
struct SubjectState {
    settings: Settings,
    history: Vec<SchemaVersion>,
    /// The highest version, which may be soft-deleted.
    last: Option<SchemaVersion>,
}

impl SubjectState {
    async fn read(queries: &mut RegistryQueries<'_>, subject: &Subject) -> Result<Self> {
        let settings = Settings::read(queries, subject).await?;
        let last = queries.latest(subject, Visibility::All).await?;
        let history = if last.is_some() { history(queries, subject, &settings.config).await? } else { Vec::new() };
        Ok(Self { settings, history, last })
    }
}

pub(crate) fn next_version(last: Option<&SchemaVersion>) -> Result<i32> {
    let next = last.map_or(0, |last| last.version).checked_add(1);
    next.ok_or_else(|| Code::InvalidVersion.error("The subject has reached the highest version number"))
}

impl Registry {
    /// Returns the new version, or the live version that already has this schema.
    pub async fn register(&self, subject: &Subject, request: &Registration, normalize: bool) -> Result<SchemaVersion> {
        let (start, mut turn) = (Instant::now(), None);
        while start.elapsed() < RETRY_TIME {
            match Box::pin(self.try_register(subject, request, normalize)).await {
                Ok(Some(version)) => {
                    self.remember([&version]);
                    return Ok(version);
                }
                // A version that the check needed was deleted in the meantime.
                Err(error) if error.code() == Code::SchemaNotFound => {}
                Ok(None) | Err(Error::Store(StoreError::Contended(_))) => {}
                Err(error) => return Err(error),
            }
            if turn.is_none() {
                let mut hasher = DefaultHasher::new();
                subject.hash(&mut hasher);
                turn = Some(self.retry_locks[hasher.finish() as usize % self.retry_locks.len()].lock().await);
            }
        }
        Err(Code::OperationTimeout.error("The registration timed out because of concurrent changes or locks; retry it"))
    }

    /// `None` if a concurrent change has invalidated the checks.
    async fn try_register(
        &self,
        subject: &Subject,
        request: &Registration,
        normalize: bool,
    ) -> Result<Option<SchemaVersion>> {
        let state = SubjectState::read(&mut self.tables.reader().await?.queries(), subject).await?;
        let (settings, config) = (&state.settings, &state.settings.config);
        let definition = self.complete(&request.definition, &state).await?;
        let references = if request.id().is_some() { Visibility::All } else { Visibility::Live };
        let normalize = normalize || config.normalize == Some(true) && request.id().is_none();
        let candidate = self.candidate(subject, definition, normalize, references).await?;

        if !state.history.is_empty() {
            let matches = self.tables.reader().await?.queries().matches(subject, candidate.hashes.normalized).await?;
            let is_requested = |found: &SchemaVersion| {
                request.id().is_none_or(|id| id == found.schema.id)
                    && request.version().is_none_or(|version| version == found.version)
            };
            if let Some(existing) = candidate.find_version(&matches, config, Visibility::Live)?.filter(is_requested) {
                return Ok(Some(existing));
            }
        }
        settings.require_writable()?;
        let new = match (settings.mode, request.id()) {
            (Mode::Import, None) => return Err(settings.wrong_mode("is in IMPORT mode, which requires an ID")),
            (Mode::Import, Some(_)) => {
                let guid = request.guid.as_deref().filter(|guid| !guid.is_empty()).map(Uuid::parse_str).transpose();
                let guid = guid.map_err(|error| Code::InvalidSchema.error(format!("Invalid GUID: {error}")))?;
                candidate.definition.clone().into_new_schema(&subject.context, candidate.hashes, guid)?
            }
            (_, Some(_)) => {
                return Err(settings.wrong_mode("is not in IMPORT mode, so the request cannot specify an ID"));
            }
            (_, None) => self.check_new_version(subject, request, &candidate, &state).await?,
        };

        let mut connection = self.tables.writer().await?;
        let mut transaction = connection.lock().await?;
        if self.known.needs_check(transaction.recovery_epoch()) {
            drop(transaction);
            drop(connection);
            self.restore_lost_versions().await?;
            return Ok(None);
        }
        let targets: Vec<_> = candidate.targets.iter().map(|target| (target.subject.clone(), target.version)).collect();
        if SubjectState::read(&mut transaction.queries(), subject).await? != state
            || transaction.queries().versions_at(&targets).await? != candidate.targets
        {
            return Ok(None);
        }
        let next = || next_version(state.last.as_ref());
        let version = match request.id() {
            Some(id) => {
                let version = request.version().map_or_else(next, Ok)?;
                let version = NewVersion { version, id, deleted: false, registered_at_ms: None };
                let (version, _) = import_version(&mut transaction, subject, version, &new).await?;
                if version.deleted {
                    return Err(
                        settings.wrong_mode("has this version, but it is soft-deleted; delete it permanently first")
                    );
                }
                version
            }
            None => {
                let id = assign_id(&mut transaction, subject, &new).await?;
                let version = NewVersion { version: next()?, id, deleted: false, registered_at_ms: None };
                transaction.insert_version(subject, version).await?
            }
        };
        let generation = self.caches.generation();
        transaction.commit().await?;
        self.caches.add_version(&version, generation);
        Ok(Some(version))
    }

    /// A request with only metadata or a rule set applies them to the latest schema.
    async fn complete(&self, requested: &Definition, state: &SubjectState) -> Result<Definition> {
        let has_contract = requested.metadata.is_some() || requested.rule_set.is_some();
        match state.history.first().filter(|_| requested.text.is_empty() && has_contract) {
            Some(latest) => Ok(Definition {
                metadata: requested.metadata.clone(),
                rule_set: requested.rule_set.clone(),
                ..self.content(&latest.schema).await?.definition.clone()
            }),
            None => Ok(requested.clone()),
        }
    }

    async fn check_new_version(
        &self,
        subject: &Subject,
        request: &Registration,
        candidate: &Candidate,
        state: &SubjectState,
    ) -> Result<NewSchema> {
        let (config, next) = (&state.settings.config, next_version(state.last.as_ref())?);
        if let Some(version) = request.version().filter(|version| *version != next) {
            return Err(Code::InvalidSchema
                .error(format!("Version {version} is not the subject's next version, which is {next}")));
        }
        let definition = self.merge_contract(candidate, config, &state.history, next).await?;
        definition.check_size()?;
        definition.rule_set.iter().filter(|_| config.validate_rules != Some(false)).try_for_each(RuleSet::check)?;
        let reasons = self.incompatibilities(candidate, definition.metadata.as_ref(), config, &state.history).await?;
        if !reasons.is_empty() {
            return Err(Code::Incompatible.error(format!(
                "Schema being registered is incompatible with an earlier schema for subject {}, details: [{}]",
                quoted(&qualified(subject)),
                reasons.join(", ")
            )));
        }
        definition.into_new_schema(&subject.context, candidate.hashes, None)
    }
}

/// Reuses the ID of an identical schema in the context, or stores the schema under a new ID.
async fn assign_id(transaction: &mut RegistryTransaction<'_>, subject: &Subject, new: &NewSchema) -> Result<i32> {
    let matches = transaction.queries().matches(subject, new.hashes.normalized).await?;
    let identical = matches.iter().find(|found| {
        found.canonical_hash == new.hashes.canonical
            && found.metadata == new.row.metadata
            && found.rule_set == new.row.rule_set
    });
    if let Some(identical) = identical {
        return Ok(identical.schema.id);
    }
    let id = transaction.next_id(&subject.context).await?;
    transaction.insert_schema(&subject.context, id, new).await?;
    Ok(id)
}
