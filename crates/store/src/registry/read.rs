//! The registry's queries. Each fails only with the errors of its statement.

use sqlx::{Row, postgres::PgRow};

use super::{
    handle::RegistryQueries,
    ids::FIRST_CLOCK_ID,
    rows::{
        ContextRow, DeletionToken, Page, SchemaMatch, SchemaRef, SchemaVersion, SettingRow, StoredSchema, Subject,
        VersionFilter, Visibility,
    },
};
use crate::{database::Statement, error::StoreError};

type Rows<T> = Result<Vec<T>, StoreError>;

impl RegistryQueries<'_> {
    pub async fn deletion_token(&mut self) -> Result<DeletionToken, StoreError> {
        let tokens = self.fetch(self.statements.deletion_token(), |row| Ok(row.try_get("deletion_token")?)).await?;
        Ok(DeletionToken(tokens.into_iter().next().flatten()))
    }

    /// Whether a recovery has happened while the registry has schemas. With `may_be_empty`, also whether a restore or
    /// failover may have emptied it.
    pub async fn may_have_lost_schemas(&mut self, may_be_empty: bool) -> Result<bool, StoreError> {
        let statement = self.statements.may_have_lost_schemas().bind(may_be_empty);
        Ok(statement.fetch_one(&mut *self.connection).await?.try_get("may_have_lost")?)
    }

    /// The highest ID of the context; 0 if it has none.
    pub async fn max_id(&mut self, context: &str) -> Result<i32, StoreError> {
        let statement = self.statements.max_id().bind(context).bind(FIRST_CLOCK_ID);
        Ok(statement.fetch_one(&mut *self.connection).await?.try_get("max_id")?)
    }

    /// The contexts that have ever had a schema, by name.
    pub async fn contexts(&mut self) -> Rows<ContextRow> {
        self.fetch(self.statements.contexts(), ContextRow::read).await
    }

    pub async fn schema(&mut self, context: &str, id: i32) -> Result<Option<StoredSchema>, StoreError> {
        Ok(self.fetch(self.statements.schema().bind(context).bind(id), StoredSchema::read).await?.pop())
    }

    /// The versions that have this schema, in all contexts and in no particular order.
    pub async fn versions_of_schema(&mut self, schema: SchemaRef) -> Rows<SchemaVersion> {
        match schema {
            SchemaRef::Id(id) => self.versions_of_ids(&[id]).await,
            SchemaRef::Guid(guid) => {
                self.fetch(self.statements.versions_of_guid().bind(guid), SchemaVersion::read).await
            }
        }
    }

    pub async fn versions_of_ids(&mut self, ids: &[i32]) -> Rows<SchemaVersion> {
        self.fetch(self.statements.versions_of_ids().bind(ids), SchemaVersion::read).await
    }

    /// The latest version first.
    pub async fn versions(
        &mut self,
        subject: &Subject,
        visibility: Visibility,
        limit: Option<u32>,
    ) -> Rows<SchemaVersion> {
        let statement = self.bind(self.statements.versions(), subject);
        self.fetch(statement.bind(visibility.deleted()).bind(limit.map(i64::from)), SchemaVersion::read).await
    }

    pub async fn latest(
        &mut self,
        subject: &Subject,
        visibility: Visibility,
    ) -> Result<Option<SchemaVersion>, StoreError> {
        Ok(self.versions(subject, visibility, Some(1)).await?.pop())
    }

    /// Also finds a soft-deleted version.
    pub async fn version(&mut self, subject: &Subject, version: i32) -> Result<Option<SchemaVersion>, StoreError> {
        Ok(self.versions_at(&[(subject.clone(), version)]).await?.pop())
    }

    /// The versions that exist, soft-deleted ones too, in the order of `wanted`.
    pub async fn versions_at(&mut self, wanted: &[(Subject, i32)]) -> Rows<SchemaVersion> {
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        self.fetch(self.bind_all(self.statements.versions_at(), wanted), SchemaVersion::read).await
    }

    /// Ordered by context, subject and version.
    pub async fn list_versions(&mut self, filter: &VersionFilter, page: Page) -> Rows<SchemaVersion> {
        let statement = self.bind_filter(self.statements.list_versions(), filter).bind(filter.latest_only);
        self.fetch(bind_page(statement, page), SchemaVersion::read).await
    }

    /// A subject counts as deleted if all its versions are.
    pub async fn list_subjects(&mut self, filter: &VersionFilter, page: Page) -> Rows<Subject> {
        let statement = self.bind_filter(self.statements.list_subjects(), filter);
        self.fetch(bind_page(statement, page), Subject::read).await
    }

    /// The schemas of the subject's context that have this hash: first the subject's live versions, the latest first,
    /// then its soft-deleted versions, and then the schemas of other subjects by ID.
    pub async fn matches(&mut self, subject: &Subject, normalized_hash: [u8; 32]) -> Rows<SchemaMatch> {
        self.fetch(self.bind(self.statements.matches(), subject).bind(normalized_hash), SchemaMatch::read).await
    }

    /// The versions whose schemas reference one of these versions, by schema ID.
    pub async fn referrers(&mut self, subject: &Subject, versions: &[i32]) -> Rows<SchemaVersion> {
        self.fetch(self.bind(self.statements.referrers(), subject).bind(versions), SchemaVersion::read).await
    }

    /// The settings of the subject, its context, the default context and the global context.
    pub async fn settings(&mut self, subject: &Subject) -> Rows<SettingRow> {
        self.fetch(self.bind(self.statements.settings(), subject), SettingRow::read).await
    }

    pub async fn all_settings(&mut self) -> Rows<SettingRow> {
        self.fetch(self.statements.all_settings(), SettingRow::read).await
    }

    fn bind_filter<'q>(&self, statement: Statement<'q>, filter: &VersionFilter) -> Statement<'q> {
        let prefix = self.encoding.stored(&filter.subject_prefix).into_owned();
        statement.bind(filter.context.clone()).bind(prefix).bind(filter.visibility.deleted())
    }

    async fn fetch<T>(&mut self, statement: Statement<'_>, read: fn(&PgRow) -> Result<T, StoreError>) -> Rows<T> {
        statement.fetch_all(&mut *self.connection).await?.iter().map(read).collect()
    }
}

fn bind_page(statement: Statement<'_>, page: Page) -> Statement<'_> {
    statement.bind(i64::from(page.offset)).bind(page.limit.map(i64::from))
}
