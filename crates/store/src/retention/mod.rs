//! What goes, and when (storage.md D17). The rules are functions in the database (`R__kafka_retention.sql`), so that
//! pg_cron can do without a gateway; here they are called, each in a short transaction of its own.

mod compact;
mod handle;
mod registrations;
mod rewrite;
mod run;
mod space;
mod statements;
mod storage_use;
mod warnings;

pub use handle::{ExpiredRecords, Retention};
pub use registrations::Abandoned;
pub use run::Removed;
pub use storage_use::StorageUse;
