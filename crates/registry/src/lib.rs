//! The schema registry's rules: subjects, versions, references, settings and caches (docs/design/schema-registry.md).
//!
//! The `schemas` crate handles the formats, `store` the tables, and `gateway` HTTP and authorization. Every operation
//! fails with an [`Error`] that has Confluent's error code.

pub mod limits;
pub mod name;
pub mod schema_id;

mod archive;
mod cache;
mod candidate;
mod compatibility;
mod configure;
mod contract;
mod definition;
mod delete;
mod dependencies;
mod error;
mod export;
mod handle;
mod import;
mod lookup;
mod records;
mod register;
mod restore;
mod settings;
mod workers;

pub use archive::{Archive, ArchivedContext, ArchivedSetting, VersionEntity};
pub use cache::Registered;
pub use compatibility::Against;
pub use definition::{Definition, Reference};
pub use error::{Code, Error, Result};
pub use handle::Registry;
pub use import::ImportReport;
pub use lookup::VersionId;
pub use register::Registration;
pub use schemas::{Format, Schema};
pub use settings::{Config, Mode};
