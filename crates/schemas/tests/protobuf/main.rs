//! Tests of Protobuf schemas.
#![cfg(test)]

mod compatibility;
mod editions;
mod evolution;
mod limits;
mod parsing;
mod payloads;
mod printing;
mod random_schema;
mod support;
mod transcoding;
