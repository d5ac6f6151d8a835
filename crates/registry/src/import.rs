//! Stores schemas under the IDs and versions that another registry gave them.

use std::collections::{HashMap, HashSet};

use store::{NewSchema, NewVersion, RegistryTransaction, SchemaVersion, StoreError, Subject, Visibility};

use crate::{
    archive::{Archive, ArchivedSetting, VersionEntity},
    error::{Code, Error, Result},
    handle::Registry,
    name::{DEFAULT_CONTEXT, parse_context, parse_scope, parse_subject, qualified, quoted},
    settings::Mode,
};

/// Versions per transaction. Registrations wait while one is open.
const BATCH_VERSIONS: usize = 50;

/// The last millisecond of the year 9999.
const MAX_TIMESTAMP_MS: i64 = 253_402_300_799_999;

#[derive(Debug, Default)]
pub struct ImportReport {
    pub created: usize,
    /// Versions that existed with the same schema.
    pub existing: usize,
    /// A message for each version that was not imported.
    pub failures: Vec<String>,
    pub warnings: Vec<String>,
}

impl ImportReport {
    /// The number of versions that have been processed.
    pub fn done(&self) -> usize {
        self.created + self.existing + self.failures.len()
    }
}

/// Returns the version and whether it is new. A conflict is found before anything is written, so the transaction remains
/// usable after a rejection.
pub(crate) async fn import_version(
    transaction: &mut RegistryTransaction<'_>,
    subject: &Subject,
    new: NewVersion,
    schema: &NewSchema,
) -> Result<(SchemaVersion, bool)> {
    let conflict = |message: String| Err(Code::OperationNotPermitted.error(message));
    let NewVersion { version, id, .. } = new;
    let stored = transaction.queries().schema(&subject.context, id).await?;
    if let Some(stored) = &stored {
        let (old, new) = (&stored.row, &schema.row);
        let has_text = stored.hashes.canonical == schema.hashes.canonical
            || (&old.schema_type, &old.text, &old.references) == (&new.schema_type, &new.text, &new.references);
        if !has_text || old.metadata != new.metadata || old.rule_set != new.rule_set {
            return conflict(format!(
                "ID {id} already belongs to a different schema, and overwriting is not permitted"
            ));
        }
    }
    if let Some(existing) = transaction.queries().version(subject, version).await? {
        if existing.schema.id != id {
            return conflict(format!(
                "Version {version} already has ID {}, and overwriting is not permitted",
                existing.schema.id
            ));
        }
        return Ok((existing, false));
    }
    if stored.is_none() {
        transaction.reserve_ids(&subject.context, id).await?;
        transaction.insert_schema(&subject.context, id, schema).await?;
    }
    Ok((transaction.insert_version(subject, new).await?, true))
}

/// A version of an archive, with its names parsed.
struct Item<'a> {
    entity: &'a VersionEntity,
    key: (Subject, i32),
    targets: Vec<(Subject, i32)>,
}

fn describe(entity: &VersionEntity, message: impl std::fmt::Display) -> String {
    format!("subject {} version {} (ID {}): {message}", quoted(&entity.subject), entity.version, entity.id)
}

impl<'a> Item<'a> {
    fn new(entity: &'a VersionEntity) -> Result<Self> {
        if entity.version < 1 || entity.id < 0 || entity.definition.text.is_empty() {
            return Err(Code::InvalidSchema.error("expected a schema, a positive version and a non-negative ID"));
        }
        let subject = parse_subject(&entity.subject, DEFAULT_CONTEXT)?;
        let targets = entity.definition.targets(&subject.context)?;
        Ok(Self { entity, key: (subject, entity.version), targets })
    }
}

/// Splits the items into rounds, each of which references only earlier rounds. Items in a cycle come last.
fn rounds(mut remaining: Vec<Item<'_>>) -> Vec<Vec<Item<'_>>> {
    let mut rounds = Vec::new();
    while !remaining.is_empty() {
        let pending: HashSet<_> = remaining.iter().map(|item| item.key.clone()).collect();
        let is_ready = |item: &Item<'_>| !item.targets.iter().any(|target| pending.contains(target));
        let (ready, waiting): (Vec<_>, Vec<_>) = remaining.into_iter().partition(is_ready);
        let round;
        (round, remaining) = if ready.is_empty() { (waiting, ready) } else { (ready, waiting) };
        rounds.push(round);
    }
    rounds
}

/// The state of one import.
#[derive(Default)]
struct Run {
    report: ImportReport,
    /// A version that references one of these must not use the different schema that may be stored in its place.
    failed: HashSet<(Subject, i32)>,
}

impl Run {
    /// Records a rejection. A database error ends the import.
    fn fail(&mut self, item: &Item<'_>, error: Error) -> Result<()> {
        if matches!(error, Error::Store(_)) {
            return Err(error);
        }
        self.report.failures.push(describe(item.entity, error));
        self.failed.insert(item.key.clone());
        Ok(())
    }
}

impl Registry {
    /// Adds the versions and settings of an archive, whatever the mode is. It never replaces a schema or a version, so it
    /// can be repeated. `progress` is called after each transaction.
    pub async fn import(&self, archive: &Archive, mut progress: impl FnMut(&ImportReport)) -> Result<ImportReport> {
        let (mut run, mut items) = (Run::default(), Vec::new());
        for entity in &archive.versions {
            match Item::new(entity) {
                Ok(item) => items.push(item),
                Err(error) => run.report.failures.push(describe(entity, error)),
            }
        }
        self.reserve_ids(archive, &items).await?;
        for round in rounds(items) {
            for batch in round.chunks(BATCH_VERSIONS) {
                self.import_batch(batch, &mut run).await?;
                progress(&run.report);
            }
        }
        for setting in &archive.settings {
            self.import_setting(setting, &mut run.report.warnings).await?;
        }
        Ok(run.report)
    }

    /// Comes first, so that a concurrent registration cannot take an ID that is about to be imported.
    async fn reserve_ids(&self, archive: &Archive, items: &[Item<'_>]) -> Result<()> {
        let mut highest: HashMap<String, i32> = HashMap::new();
        let of_items = items.iter().map(|item| (item.key.0.context.clone(), item.entity.id));
        let of_contexts =
            archive.contexts.iter().filter_map(|context| Some((parse_context(&context.name).ok()?, context.last_id)));
        for (context, id) in of_items.chain(of_contexts).filter(|(_, id)| *id > 0) {
            let last = highest.entry(context).or_default();
            *last = id.max(*last);
        }
        let mut connection = self.tables.writer().await?;
        let mut transaction = connection.lock().await?;
        for (context, id) in highest {
            transaction.reserve_ids(&context, id).await?;
        }
        Ok(transaction.commit().await?)
    }

    async fn import_batch(&self, batch: &[Item<'_>], run: &mut Run) -> Result<()> {
        let mut prepared = Vec::new();
        for item in batch {
            match self.prepare_import(item, run).await {
                Ok(schema) => prepared.push((item, schema)),
                Err(error) => run.fail(item, error)?,
            }
        }
        let mut connection = self.tables.writer().await?;
        let mut transaction = connection.lock().await?;
        for (item, schema) in prepared {
            let (VersionEntity { version, id, deleted, ts, .. }, subject) = (item.entity, &item.key.0);
            if transaction.queries().versions_at(&item.targets).await?.len() < item.targets.len() {
                return Err(StoreError::Contended("a referenced version was deleted".to_owned()).into());
            }
            let registered_at_ms = ts.filter(|ts| (0..=MAX_TIMESTAMP_MS).contains(ts));
            let new = NewVersion { version: *version, id: *id, deleted: *deleted, registered_at_ms };
            match import_version(&mut transaction, subject, new, &schema).await {
                Ok((_, true)) => run.report.created += 1,
                Ok((existing, false)) => {
                    if *deleted && !existing.deleted {
                        transaction.delete_versions(subject, &[*version], false).await?;
                    }
                    run.report.existing += 1;
                }
                Err(error) => run.fail(item, error)?,
            }
        }
        Ok(transaction.commit().await?)
    }

    /// The text is stored unchanged, even if it cannot be parsed: consumers need it to read existing records.
    async fn prepare_import(&self, item: &Item<'_>, run: &mut Run) -> Result<NewSchema> {
        let (subject, definition) = (&item.key.0, &item.entity.definition);
        if let Some((subject, version)) = item.targets.iter().find(|target| run.failed.contains(target)) {
            let name = quoted(&qualified(subject));
            return Err(Code::InvalidSchema
                .error(format!("it references subject {name} version {version}, which was not imported")));
        }
        self.targets(&subject.context, definition, Visibility::All).await?;
        let hashes = match self.candidate(subject, definition.clone(), false, Visibility::All).await {
            Ok(candidate) => candidate.hashes,
            Err(error @ Error::Store(_)) => return Err(error),
            Err(error) => {
                let message =
                    format!("it can be read, but not looked up by its text or checked for compatibility. {error}");
                run.report.warnings.push(describe(item.entity, message));
                definition.hashes(&subject.context, &definition.text, &definition.text)?
            }
        };
        definition.clone().into_new_schema(&subject.context, hashes, item.entity.guid)
    }

    /// The mode of a context is not copied, because a source registry is typically made read-only for the move.
    async fn import_setting(&self, setting: &ArchivedSetting, warnings: &mut Vec<String>) -> Result<()> {
        let mut skip =
            |error: Error| warnings.push(format!("skipped a setting of {}: {error}", quoted(&setting.subject)));
        let Ok(scope) = parse_scope(&setting.subject, DEFAULT_CONTEXT).map_err(&mut skip) else { return Ok(()) };
        self.change_settings(&scope, |settings| {
            for (name, value) in setting.config.iter().flatten() {
                settings.own_config.get_or_insert_default().set(&scope, name, value).unwrap_or_else(&mut skip);
            }
            if let Some(mode) = setting.mode.as_ref().filter(|_| !scope.name.is_empty()) {
                settings.own_mode = Mode::parse(mode).map_err(&mut skip).ok().or(settings.own_mode);
            }
            Ok(())
        })
        .await
    }
}
