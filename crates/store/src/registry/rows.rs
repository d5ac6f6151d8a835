//! The registry's rows and the parameters of its queries.

use std::fmt;

use serde_json::Value;
use sqlx::{Row, postgres::PgRow};
use uuid::Uuid;

use crate::{database::original, error::StoreError};

/// A subject within a context. An empty name stands for the context itself.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Subject {
    /// ASCII, with a leading dot.
    pub context: String,
    pub name: String,
}

impl Subject {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self { context: row.try_get("context")?, name: original(row.try_get("subject")?) })
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContextRow {
    pub name: String,
    /// The highest ID that was imported or assigned sequentially.
    pub last_id: i32,
    /// It has a version, which may be soft-deleted.
    pub is_used: bool,
}

impl ContextRow {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self { name: row.try_get("context")?, last_id: row.try_get("last_id")?, is_used: row.try_get("is_used")? })
    }
}

/// Differs from every earlier value after a deletion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletionToken(pub(super) Option<Uuid>);

impl DeletionToken {
    /// The time of the last deletion, in milliseconds since 1970. `None` if there was none, or an older gateway made it.
    pub fn time_ms(self) -> Option<i64> {
        self.0.filter(|token| token.get_version_num() == 7).map(|token| (token.as_u128() >> 80) as i64)
    }
}

/// The ID or GUID by which a record names its schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SchemaRef {
    Id(i32),
    Guid(Uuid),
}

impl fmt::Display for SchemaRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => id.fmt(f),
            Self::Guid(guid) => guid.fmt(f),
        }
    }
}

/// Identifies immutable content. An ID alone does not, because it can be imported again after a permanent deletion.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SchemaKey {
    pub context: String,
    pub id: i32,
    pub created_at_us: i64,
}

impl SchemaKey {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            context: row.try_get("context")?,
            id: row.try_get("id")?,
            created_at_us: row.try_get("created_at_us")?,
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaVersion {
    pub subject: Subject,
    pub version: i32,
    pub schema: SchemaKey,
    /// Soft-deleted.
    pub deleted: bool,
    pub registered_at_ms: i64,
}

impl SchemaVersion {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            subject: Subject::read(row)?,
            version: row.try_get("version")?,
            schema: SchemaKey::read(row)?,
            deleted: row.try_get("deleted")?,
            registered_at_ms: row.try_get("registered_at_ms")?,
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaRow {
    pub guid: Uuid,
    pub schema_type: String,
    pub text: String,
    pub references: Value,
    pub metadata: Option<Value>,
    pub rule_set: Option<Value>,
}

#[derive(Debug, Clone)]
pub struct StoredSchema {
    pub key: SchemaKey,
    pub row: SchemaRow,
    pub hashes: SchemaHashes,
}

impl StoredSchema {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            key: SchemaKey::read(row)?,
            row: SchemaRow::read(row)?,
            hashes: SchemaHashes {
                canonical: row.try_get("canonical_hash")?,
                normalized: row.try_get("normalized_hash")?,
            },
        })
    }
}

impl SchemaRow {
    fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            guid: row.try_get("guid")?,
            schema_type: row.try_get("schema_type")?,
            text: original(row.try_get("schema")?),
            references: row.try_get("refs")?,
            metadata: row.try_get("metadata")?,
            rule_set: row.try_get("rule_set")?,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SchemaHashes {
    pub canonical: [u8; 32],
    pub normalized: [u8; 32],
}

#[derive(Debug, Clone)]
pub struct NewSchema {
    pub row: SchemaRow,
    pub hashes: SchemaHashes,
    /// The versions that it references.
    pub targets: Vec<(Subject, i32)>,
    /// `None` means now.
    pub created_at_us: Option<i64>,
}

#[derive(Debug, Clone, Copy)]
pub struct NewVersion {
    pub version: i32,
    pub id: i32,
    pub deleted: bool,
    /// `None` means now.
    pub registered_at_ms: Option<i64>,
}

/// A stored schema with the normalized hash that was searched for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaMatch {
    pub schema: SchemaKey,
    pub canonical_hash: Vec<u8>,
    pub metadata: Option<Value>,
    pub rule_set: Option<Value>,
    /// Its version under the subject that was searched, if it has one.
    pub version: Option<SchemaVersion>,
}

impl SchemaMatch {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self {
            schema: SchemaKey::read(row)?,
            canonical_hash: row.try_get("canonical_hash")?,
            metadata: row.try_get("metadata")?,
            rule_set: row.try_get("rule_set")?,
            version: row.try_get::<Option<i32>, _>("version")?.map(|_| SchemaVersion::read(row)).transpose()?,
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettingRow {
    pub subject: Subject,
    pub config: Option<Value>,
    pub mode: Option<String>,
}

impl SettingRow {
    pub(super) fn read(row: &PgRow) -> Result<Self, StoreError> {
        Ok(Self { subject: Subject::read(row)?, config: row.try_get("config")?, mode: row.try_get("mode")? })
    }
}

/// Which versions a query returns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Visibility {
    #[default]
    Live,
    /// Soft-deleted versions too.
    All,
    DeletedOnly,
}

impl Visibility {
    pub fn includes(self, deleted: bool) -> bool {
        self.deleted().is_none_or(|wanted| wanted == deleted)
    }

    /// The required value of the column `deleted`.
    pub(super) fn deleted(self) -> Option<bool> {
        match self {
            Self::Live => Some(false),
            Self::All => None,
            Self::DeletedOnly => Some(true),
        }
    }
}

#[derive(Debug, Clone, Default)]
pub struct VersionFilter {
    /// `None` means all contexts.
    pub context: Option<String>,
    pub subject_prefix: String,
    pub visibility: Visibility,
    pub latest_only: bool,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Page {
    pub offset: u32,
    /// `None` means no limit.
    pub limit: Option<u32>,
}

impl Page {
    /// Applies this page to a complete list.
    pub fn of<T>(self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let limit = self.limit.map_or(usize::MAX, |limit| limit as usize);
        items.into_iter().skip(self.offset as usize).take(limit).collect()
    }
}
