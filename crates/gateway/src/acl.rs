//! What a client may do.
//!
//! Handlers ask by [`Client::authorize`] and [`Resolver`], with the operation that Apache
//! Kafka asks for there (`KafkaApis`, `ControllerApis`). Without an authorizer everybody may do whatever there is to be done
//! with a resource.

mod authorizer;
mod client;
mod resolve;
mod resource;
mod rules;

pub(crate) use self::{
    authorizer::Authorizer,
    client::Client,
    resolve::{Resolved, Resolver},
    resource::{CLUSTER_NAME, OPERATIONS, Operation, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES, Resource},
};
