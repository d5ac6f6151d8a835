//! The Kafka listeners: accepting connections, reading requests and writing responses in order.

pub(crate) mod connection;
pub(crate) mod listener;
