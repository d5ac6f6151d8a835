//! Runs the binary against real gateways. `compat-tests/applications/kafka-tools/native.py` compares its output with Kafka's tools.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod admin;
mod availability;
mod certificates;
mod console;
mod consumer_protocol;
mod exit;
mod invocation;
mod process;
mod rpk;
mod security;
mod share_groups;
