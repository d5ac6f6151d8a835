//! ListPartitionReassignments: there are none, since partitions stay where they are (alter_partition_reassignments.rs).

use kafka_protocol::{
    messages::{ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse},
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    _request: &ListPartitionReassignmentsRequest,
) -> Result<ListPartitionReassignmentsResponse, ApiError> {
    ctx.client().authorize(Operation::Describe, Resource::Cluster)?;
    Ok(ListPartitionReassignmentsResponse::default().with_error_message(None))
}

pub(super) fn error_response(
    _version: i16,
    _request: &ListPartitionReassignmentsRequest,
    code: ErrorCode,
) -> ListPartitionReassignmentsResponse {
    ListPartitionReassignmentsResponse::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}
