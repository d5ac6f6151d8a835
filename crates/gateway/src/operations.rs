//! The operations that the Kafka API and the console share.
//!
//! Each takes a [`Caller`], authorizes it once, and logs its changes. None depends on a request format, so handlers only
//! convert requests and responses.

pub(crate) mod acls;
mod advertised;
mod caller;
pub(crate) mod configs;
pub(crate) mod groups;
pub(crate) mod produce;
mod shared;
pub(crate) mod topic_creation;
pub(crate) mod topics;

pub(crate) use self::{caller::Caller, shared::Shared};
