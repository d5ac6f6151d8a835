//! The list of tools.

mod acls;
mod broker_api_versions;
mod cluster;
mod configs;
mod console_consumer;
mod console_producer;
mod console_share_consumer;
mod consumer_groups;
mod cub;
mod delete_records;
mod get_offsets;
mod metadata_quorum;
mod rpk;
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
    &console_share_consumer::TOOL,
    &consumer_groups::TOOL,
    &delete_records::TOOL,
    &get_offsets::TOOL,
    &metadata_quorum::TOOL,
    &share_groups::TOOL,
    &topics::TOOL,
    &rpk::TOOL,
];
