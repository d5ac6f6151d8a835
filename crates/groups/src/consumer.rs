//! Groups of the consumer protocol (KIP-848), which can also have classic members.
//!
//! The behavior follows Apache Kafka 4.4. api.md 3.12 lists the differences.

mod classic_members;
mod config;
mod describe;
mod group;
mod heartbeat;
mod member;
mod migrate;
mod offsets;
mod reconcile;
mod request;
mod restore;

pub use self::{
    config::{ConsumerConfig, Environment, MigrationPolicy},
    describe::{ConsumerGroupState, DescribedConsumer, DescribedConsumerGroup},
    group::ConsumerGroup,
    request::{ConsumerHeartbeatReply, ConsumerHeartbeatRequest},
};
pub(crate) use self::{group::ConsumerOutcome, member::ConsumerState};
