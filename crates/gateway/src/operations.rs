//! The operations that the Kafka API and the console share.
//!
//! Each takes a [`Caller`], authorizes it once, and logs its changes. None depends on a request format, so handlers only
//! convert requests and responses.

pub(crate) mod acls;
mod advertised;
mod caller;
pub(crate) mod configs;
pub(crate) mod connectors;
pub mod declared_topics;
pub(crate) mod decode;
pub mod diagnostics;
pub(crate) mod group_details;
pub(crate) mod groups;
pub(crate) mod jobs;
mod listing;
pub(crate) mod offsets;
mod partitioner;
pub(crate) mod produce;
pub(crate) mod progress;
pub(crate) mod queues;
pub(crate) mod records;
pub(crate) mod schemas;
mod shared;
pub(crate) mod stalled_producers;
pub(crate) mod topic_creation;
pub(crate) mod topic_details;
pub(crate) mod topics;
pub(crate) mod transactions;
pub(crate) mod users;

use registry::schema_id;

pub(crate) use self::{
    caller::{Caller, MutationQuota},
    listing::{ListRequest, Listing},
    schema_id::Part,
    shared::Shared,
};
