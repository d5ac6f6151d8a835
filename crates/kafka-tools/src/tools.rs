//! The list of tools.

mod acls;
mod broker_api_versions;
mod cluster;
mod configs;
mod console_consumer;
mod console_producer;
mod consumer_groups;
mod cub;
mod get_offsets;
mod share_groups;
mod shared;
mod topics;

pub(crate) use shared::Tool;

pub(crate) const TOOLS: &[&Tool] = &[
    &cub::TOOL,
    &acls::TOOL,
    &broker_api_versions::TOOL,
    &cluster::TOOL,
    &configs::TOOL,
    &console_consumer::TOOL,
    &console_producer::TOOL,
    &consumer_groups::TOOL,
    &get_offsets::TOOL,
    &share_groups::TOOL,
    &topics::TOOL,
];
