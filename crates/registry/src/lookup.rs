//! Finds subjects, versions and schemas.

use std::{sync::Arc, time::Duration};

use store::{Page, RegistryQueries, SchemaKey, SchemaRef, SchemaVersion, Subject, VersionFilter, Visibility};
use tokio::time::timeout;
use uuid::Uuid;

use crate::{
    cache::{Registered, Uses},
    contract::Metadata,
    definition::Definition,
    error::{Code, Error, Result},
    handle::Registry,
    name::{DEFAULT_CONTEXT, qualified, quoted},
    settings::Config,
};

/// How long a lookup waits for PostgreSQL if the cache has a usable result.
const FALLBACK_AFTER: Duration = Duration::from_millis(500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VersionId {
    Latest,
    Number(i32),
}

impl VersionId {
    pub fn parse(text: &str) -> Result<Self> {
        match text.trim().parse() {
            Ok(-1) => Ok(Self::Latest),
            Ok(number @ 1..) => Ok(Self::Number(number)),
            _ if text.trim().eq_ignore_ascii_case("latest") => Ok(Self::Latest),
            _ => Err(Code::InvalidVersion.error(format!(
                "The specified version {} is not valid. Use a number from 1 to 2147483647, -1 or 'latest'",
                quoted(text)
            ))),
        }
    }
}

pub(crate) fn subject_not_found(subject: &Subject) -> Error {
    Code::SubjectNotFound.error(format!("Subject {} not found.", quoted(&qualified(subject))))
}

pub(crate) async fn find_version(
    queries: &mut RegistryQueries<'_>,
    subject: &Subject,
    id: VersionId,
    visibility: Visibility,
) -> Result<SchemaVersion> {
    if let VersionId::Number(number) = id
        && let Some(found) = queries.version(subject, number).await?.filter(|found| visibility.includes(found.deleted))
    {
        return Ok(found);
    }
    match (queries.latest(subject, visibility).await?, id) {
        (None, _) => Err(subject_not_found(subject)),
        (Some(latest), VersionId::Latest) => Ok(latest),
        (Some(_), VersionId::Number(number)) => {
            Err(Code::VersionNotFound.error(format!("Version {number} not found.")))
        }
    }
}

/// The context in which to look up an ID, and whether more recent registrations could change that choice. As in
/// Confluent's registry, an unqualified subject is also searched for in the other contexts.
fn context_of<'u>(uses: &'u Uses, hint: &'u Subject) -> (&'u str, bool) {
    if hint.context != DEFAULT_CONTEXT || hint.name.is_empty() {
        return (&hint.context, false);
    }
    match uses.of_subject(&hint.name).next() {
        Some(found) => (&found.subject.context, found.subject.context != DEFAULT_CONTEXT),
        None => (DEFAULT_CONTEXT, true),
    }
}

impl Registry {
    /// Includes the default context, even if it is empty.
    pub async fn contexts(&self) -> Result<Vec<String>> {
        let contexts = self.tables.reader().await?.queries().contexts().await?;
        let others = contexts.into_iter().filter(|context| context.is_used && context.name != DEFAULT_CONTEXT);
        Ok([DEFAULT_CONTEXT.to_owned()].into_iter().chain(others.map(|context| context.name)).collect())
    }

    pub async fn max_id(&self, context: &str) -> Result<i32> {
        Ok(self.tables.reader().await?.queries().max_id(context).await?)
    }

    pub async fn subjects(&self, filter: &VersionFilter, page: Page) -> Result<Vec<Subject>> {
        Ok(self.tables.reader().await?.queries().list_subjects(filter, page).await?)
    }

    pub async fn list_versions(&self, filter: &VersionFilter, page: Page) -> Result<Vec<SchemaVersion>> {
        Ok(self.tables.reader().await?.queries().list_versions(filter, page).await?)
    }

    /// In ascending order.
    pub async fn versions(&self, subject: &Subject, visibility: Visibility) -> Result<Vec<SchemaVersion>> {
        let mut versions = self.tables.reader().await?.queries().versions(subject, Visibility::All, None).await?;
        if !versions.iter().any(|version| visibility != Visibility::Live || !version.deleted) {
            return Err(subject_not_found(subject));
        }
        versions.retain(|version| visibility.includes(version.deleted));
        versions.reverse();
        Ok(versions)
    }

    pub async fn version(&self, subject: &Subject, id: VersionId, visibility: Visibility) -> Result<SchemaVersion> {
        let found = find_version(&mut self.tables.reader().await?.queries(), subject, id, visibility).await?;
        self.remember([&found]);
        Ok(found)
    }

    /// The latest version that has all these metadata properties.
    pub async fn version_with_metadata(
        &self,
        subject: &Subject,
        properties: &[(&str, &str)],
        visibility: Visibility,
    ) -> Result<SchemaVersion> {
        for version in self.versions(subject, visibility).await?.into_iter().rev() {
            let schema = self.content(&version.schema).await?;
            let metadata = schema.definition.metadata.as_ref();
            if properties.iter().all(|(name, value)| Metadata::property(metadata, name) == Some(value)) {
                self.remember([&version]);
                return Ok(version);
            }
        }
        Err(Code::SchemaNotFound.error("No version of the subject has these metadata properties"))
    }

    /// The version of the subject that has this schema.
    pub async fn lookup(
        &self,
        subject: &Subject,
        definition: Definition,
        normalize: bool,
        visibility: Visibility,
    ) -> Result<SchemaVersion> {
        self.version(subject, VersionId::Latest, visibility).await?;
        if definition.text.is_empty() {
            return Err(Code::SchemaNotFound.error("Schema not found: the member 'schema' is missing or empty"));
        }
        let config = self.settings(subject).await?.config;
        let normalize = normalize || config.normalize == Some(true);
        let candidate = self.candidate(subject, definition, normalize, Visibility::All).await?;
        let matches = self.tables.reader().await?.queries().matches(subject, candidate.hashes.normalized).await?;
        let found = match candidate.find_version(&matches, &config, visibility)? {
            // The version may be older than the subject's default and override metadata.
            None => candidate.find_version(&matches, &Config::default(), visibility)?,
            found => found,
        };
        self.remember(&found);
        found.ok_or_else(|| Code::SchemaNotFound.error("Schema not found"))
    }

    /// The IDs of the live schemas that reference this version.
    pub async fn referenced_by(&self, version: &SchemaVersion) -> Result<Vec<i32>> {
        let referrers = self.tables.reader().await?.queries().referrers(&version.subject, &[version.version]).await?;
        let mut ids: Vec<i32> = referrers.iter().filter(|one| !one.deleted).map(|one| one.schema.id).collect();
        ids.dedup();
        Ok(ids)
    }

    /// The current versions that have an ID, ordered by subject. `hint` selects the context.
    pub async fn versions_of_id(&self, id: i32, hint: &Subject) -> Result<Vec<SchemaVersion>> {
        let uses = self.load_uses(SchemaRef::Id(id)).await?;
        let (context, _) = context_of(&uses, hint);
        let versions: Vec<_> = uses.all().iter().filter(|one| one.subject.context == context).cloned().collect();
        if versions.is_empty() { Err(schema_not_found(SchemaRef::Id(id))) } else { Ok(versions) }
    }

    /// The current versions that have a GUID, in all contexts.
    pub async fn versions_of_guid(&self, guid: Uuid) -> Result<Vec<SchemaVersion>> {
        let uses = self.load_uses(SchemaRef::Guid(guid)).await?;
        if uses.all().is_empty() { Err(schema_not_found(SchemaRef::Guid(guid))) } else { Ok(uses.all().to_vec()) }
    }

    /// Finds a schema by ID or GUID, in the cache if possible. `hint` selects the context of an ID. `may_read` must accept
    /// one of the schema's subjects.
    pub async fn schema(
        &self,
        schema: SchemaRef,
        hint: &Subject,
        may_read: impl Fn(&Subject) -> bool,
    ) -> Result<Arc<Registered>> {
        let select = |uses: &Uses| -> Result<(SchemaKey, bool)> {
            let (context, may_change) = context_of(uses, hint);
            let is_guid = matches!(schema, SchemaRef::Guid(_));
            let mut versions = uses.all().iter().filter(|one| is_guid || one.subject.context == context).peekable();
            versions.peek().ok_or_else(|| schema_not_found(schema))?;
            let denied = || {
                Code::Forbidden
                    .error("Access denied: reading a schema requires DESCRIBE on the topic of one of its subjects")
            };
            let version = versions.find(|one| may_read(&one.subject)).ok_or_else(denied)?;
            Ok((version.schema.clone(), may_change && !is_guid))
        };
        let key = match self.caches.cached_uses(schema).and_then(|uses| select(&uses).ok()) {
            Some((key, false)) => key,
            Some((cached, true)) => match timeout(FALLBACK_AFTER, self.load_uses(schema)).await {
                Ok(Ok(uses)) => select(&uses)?.0,
                Ok(Err(_)) | Err(_) => cached,
            },
            None => select(&*self.load_uses(schema).await?)?.0,
        };
        self.content(&key).await
    }
}

fn schema_not_found(schema: SchemaRef) -> Error {
    Code::SchemaNotFound.error(format!("Schema {schema} not found"))
}
