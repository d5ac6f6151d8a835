//! The gateway over its sockets, on a real Postgres.

// Clippy knows test functions, but not the helpers they share.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod acls;
mod acting_roles;
mod alter_configs;
mod client_metrics;
mod client_quotas;
mod clock;
mod cluster_admin;
mod configs;
mod consumer_protocol;
mod coordinators;
mod declared_topics;
mod delegation_tokens;
mod every_version;
mod expiry;
mod failover;
mod fetch_sessions;
mod fifty_groups;
mod group_requests;
mod groups;
mod hostile_bytes;
mod http;
mod idle;
mod idle_sessions;
mod keep_alive;
mod librdkafka;
mod lifecycle;
mod metadata;
mod metrics;
mod notify;
mod oauth_bearer;
mod ordering;
mod outbox;
mod partitioner;
mod password;
mod racks;
mod records;
mod refused;
mod retention;
mod roles;
mod samples;
mod sasl;
mod scheduling_headers;
mod share_groups;
mod share_offsets;
mod sql_create_topic;
mod strangers;
mod stuck_ahead;
mod tls;
mod topic_administration;
mod topic_ids;
mod topics;
mod truncation;
mod two_gateways;
