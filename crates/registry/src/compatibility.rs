//! Applies a subject's compatibility level to a new schema.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use schemas::{TooComplex, limits::Budget};
use store::{RegistryQueries, SchemaVersion, Subject, Visibility};

use crate::{
    candidate::Candidate,
    contract::Metadata,
    definition::Definition,
    error::{Code, Result},
    handle::Registry,
    lookup::VersionId,
    settings::{Config, Level},
};

/// The metadata property that lists field names which no version may use, separated by commas.
const RESERVED_PROPERTY: &str = "confluent:reserved";

/// Bounds the time for parsing earlier versions, which the budget of steps does not cover.
const MAX_CHECK_TIME: Duration = Duration::from_secs(30);

/// The versions with which a schema is compared.
#[derive(Debug, Clone, Copy)]
pub enum Against {
    Version(VersionId),
    /// The versions that a registration would check.
    Subject,
}

/// The live versions that a check may need, the latest first.
pub(crate) async fn history(
    queries: &mut RegistryQueries<'_>,
    subject: &Subject,
    config: &Config,
) -> Result<Vec<SchemaVersion>> {
    let needs_all = config.level().is_transitive() || config.compatibility_group.is_some();
    Ok(queries.versions(subject, Visibility::Live, (!needs_all).then_some(1)).await?)
}

impl Registry {
    /// The reasons why `definition` is incompatible. Empty if it is compatible.
    pub async fn test_compatibility(
        &self,
        subject: &Subject,
        definition: Definition,
        normalize: bool,
        against: Against,
    ) -> Result<Vec<String>> {
        let config = self.settings(subject).await?.config;
        let mut connection = self.tables.reader().await?;
        let versions = match against {
            Against::Subject => history(&mut connection.queries(), subject, &config).await?,
            Against::Version(VersionId::Latest) => {
                connection.queries().versions(subject, Visibility::Live, Some(1)).await?
            }
            Against::Version(VersionId::Number(number)) => {
                let version = connection.queries().version(subject, number).await?.filter(|version| !version.deleted);
                vec![version.ok_or_else(|| Code::VersionNotFound.error(format!("Version {number} not found.")))?]
            }
        };
        drop(connection);
        let normalize = normalize || config.normalize == Some(true);
        let candidate = self.candidate(subject, definition, normalize, Visibility::Live).await?;
        let merged = self.merge_contract(&candidate, &config, &versions, 0).await?;
        self.incompatibilities(&candidate, merged.metadata.as_ref(), &config, &versions).await
    }

    /// The definition to store as `version`, after the versions in `history`.
    pub(crate) async fn merge_contract(
        &self,
        candidate: &Candidate,
        config: &Config,
        history: &[SchemaVersion],
        version: i32,
    ) -> Result<Definition> {
        let previous = match history.first() {
            Some(previous) => Some(self.content(&previous.schema).await?),
            None => None,
        };
        Ok(candidate.merged(config, previous.as_ref().map(|previous| &previous.definition), version))
    }

    /// Applies the rules for new schemas, except for the violations that the subject's latest version has.
    async fn check_new_schema_rules(&self, candidate: &Candidate, latest: Option<&SchemaVersion>) -> Result<()> {
        let (new, checks_defaults) = (candidate.schema.clone(), candidate.is_normalized);
        let check_defaults =
            move |schema: &schemas::Schema| if checks_defaults { schema.check_defaults() } else { Ok(()) };
        let result = self.api_workers.run(move || Ok(new.check_strictly().and_then(|()| check_defaults(&new)))).await?;
        let Some(latest) = latest.filter(|_| result.is_err()) else { return Ok(result?) };
        let (new, old) = (candidate.schema.clone(), self.parsed(&latest.schema, &self.api_workers).await?);
        let check = move || {
            new.check_strictly_after(&old)?;
            Ok(if check_defaults(&old).is_ok() { check_defaults(&new) } else { Ok(()) }?)
        };
        self.api_workers.run(check).await
    }

    /// Reports only the latest version in `history` with which the candidate is incompatible.
    pub(crate) async fn incompatibilities(
        &self,
        candidate: &Candidate,
        metadata: Option<&Metadata>,
        config: &Config,
        history: &[SchemaVersion],
    ) -> Result<Vec<String>> {
        self.check_new_schema_rules(candidate, history.first()).await?;
        let (level, start, mut budget) = (config.level(), Instant::now(), Budget::default());
        let mut reasons = Vec::new();
        let reserved = if config.validate_fields == Some(true) { Some(reserved_fields(metadata)) } else { None };
        if let Some(reserved) = &reserved {
            let used = candidate.schema.field_names().into_iter().filter(|name| reserved.contains(name.as_str()));
            reasons.extend(
                used.map(|name| format!("The new schema has a field that conflicts with the reserved field {name}.")),
            );
        }
        let mut is_latest = true;
        for version in history {
            let old = self.content(&version.schema).await?;
            let old_metadata = old.definition.metadata.as_ref();
            let group = config.compatibility_group.as_deref();
            if group.is_some_and(|group| Metadata::property(old_metadata, group) != Metadata::property(metadata, group))
            {
                continue;
            }
            if let Some(reserved) = reserved.as_ref().filter(|_| is_latest) {
                let removed = &reserved_fields(old_metadata) - reserved;
                reasons.extend(
                    removed
                        .iter()
                        .map(|name| format!("The new schema has the reserved field {name} removed from its metadata.")),
                );
            }
            is_latest = false;
            if start.elapsed() > MAX_CHECK_TIME {
                return Err(TooComplex.into());
            }
            if level != Level::None {
                let (new, old) = (candidate.schema.clone(), self.parsed(&version.schema, &self.api_workers).await?);
                let number = version.version;
                let compare = move || Ok((compare(&new, &old, number, level, &mut budget)?, budget));
                let (found, remaining) = self.api_workers.run(compare).await?;
                reasons.extend(found);
                budget = remaining;
            }
            if !reasons.is_empty() || !level.is_transitive() {
                break;
            }
        }
        Ok(reasons)
    }
}

fn compare(
    new: &schemas::Schema,
    old: &schemas::Schema,
    version: i32,
    level: Level,
    budget: &mut Budget,
) -> Result<Vec<String>> {
    let mut reasons = Vec::new();
    for (applies, reader, writer, roles) in [
        (level.is_backward(), new, old, format!("the reader is the new schema and the writer is version {version}")),
        (level.is_forward(), old, new, format!("the reader is version {version} and the writer is the new schema")),
    ] {
        let found = if applies { reader.incompatibilities(writer, budget)? } else { Vec::new() };
        if !found.is_empty() {
            reasons.extend(found.iter().map(ToString::to_string));
            reasons
                .push(format!("{{oldSchemaVersion: {version}, compatibility: '{}', roles: '{roles}'}}", level.name()));
        }
    }
    Ok(reasons)
}

fn reserved_fields(metadata: Option<&Metadata>) -> BTreeSet<&str> {
    let names = Metadata::property(metadata, RESERVED_PROPERTY).unwrap_or_default().split(',');
    names.map(str::trim).filter(|name| !name.is_empty()).collect()
}
