//! Browsing and searching the committed records of a topic, on connections that no Kafka request uses.
//!
//! A scan lists the candidate rows in a bounded window of each partition, without their payloads, and then loads only
//! the rows that it needs.

mod as_sql;
mod candidates;
mod decode;
mod filter;
mod handle;
mod merge;
mod pace;
mod page;
mod parallel;
mod range;
mod request;
mod scanner;
mod search;
mod session;
mod statements;

pub use filter::{Alternatives, KEY_SCHEMA_HEADER, RecordFilter, VALUE_SCHEMA_HEADER, contains_bytes};
pub use handle::Browser;
pub use range::{Direction, ScanRange};
pub use request::{Scan, ScanRequest, ScannedRecord};
