//! The tables of the schema registry (docs/design/schema-registry.md). The rules are in the `registry` crate.

mod handle;
mod ids;
mod read;
mod rows;
mod statements;
mod write;

pub use handle::{RegistryConnection, RegistryQueries, RegistryTables, RegistryTransaction};
pub use rows::{
    ContextRow, DeletionToken, NewSchema, NewVersion, Page, SchemaHashes, SchemaKey, SchemaMatch, SchemaRef, SchemaRow,
    SchemaVersion, SettingRow, StoredSchema, Subject, VersionFilter, Visibility,
};
