//! FindCoordinator: which broker coordinates a group, a transactional id or a share group.
//!
//! A group's coordinator is the gateway that has the group's slot (storage.md D8), as this one saw it last. While the
//! slot has no known owner, the response names a running gateway, which rejects the group's requests with a retriable
//! error: librdkafka's `send_offsets_to_transaction` hangs after three COORDINATOR_NOT_AVAILABLE responses. For a
//! transactional ID, see [`transaction_gateway`]. For share groups it is this node. Needs no database. Key type 2 (share
//! groups) exists from v6 on, where a key is `group:topic-id:partition`; other types are INVALID_REQUEST (Kafka:
//! `KafkaApis.getCoordinator`).

use kafka_protocol::{
    messages::{BrokerId, FindCoordinatorRequest, FindCoordinatorResponse, find_coordinator_response::Coordinator},
    protocol::StrBytes,
};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::{
        RequestContext,
        broker::{self, Broker},
    },
    error::ApiError,
    membership::leader::transaction_coordinator,
    operations::stalled_producers::uses_librdkafka,
};

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
const SHARE: i8 = 2;

/// From this version on one request asks for many keys (KIP-699).
const BATCHED: i16 = 4;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &FindCoordinatorRequest,
) -> Result<FindCoordinatorResponse, ApiError> {
    if let Err(code) = check_type(version, request.key_type) {
        return Ok(error_response(version, request, code));
    }
    if version < BATCHED {
        let node = match coordinator(ctx, request.key_type, &request.key) {
            Ok(node) => node,
            Err(code) => return Ok(error_response(version, request, code)),
        };
        return Ok(FindCoordinatorResponse::default()
            .with_error_message(None)
            .with_node_id(node.id)
            .with_host(node.host)
            .with_port(node.port));
    }
    let coordinators = request.coordinator_keys.iter().map(|key| match coordinator(ctx, request.key_type, key) {
        Ok(node) => Coordinator::default()
            .with_key(key.clone())
            .with_node_id(node.id)
            .with_host(node.host)
            .with_port(node.port)
            .with_error_message(None),
        Err(code) => failed(key, code),
    });
    Ok(FindCoordinatorResponse::default().with_error_message(None).with_coordinators(coordinators.collect()))
}

pub(super) fn error_response(
    version: i16,
    request: &FindCoordinatorRequest,
    code: ErrorCode,
) -> FindCoordinatorResponse {
    if version < BATCHED {
        let message = (version >= 1).then(|| StrBytes::from_static_str(code.message()));
        return FindCoordinatorResponse::default()
            .with_error_code(code.code())
            .with_error_message(message)
            .with_node_id(BrokerId(-1))
            .with_port(-1);
    }
    let coordinators = request.coordinator_keys.iter().map(|key| failed(key, code)).collect();
    FindCoordinatorResponse::default().with_error_message(None).with_coordinators(coordinators)
}

fn check_type(version: i16, key_type: i8) -> Result<(), ErrorCode> {
    match key_type {
        GROUP | TRANSACTION => Ok(()),
        SHARE if version >= 6 => Ok(()),
        _ => Err(ErrorCode::InvalidRequest),
    }
}

fn coordinator(ctx: &RequestContext, key_type: i8, key: &str) -> Result<Broker, ErrorCode> {
    check_key(key_type, key)?;
    match key_type {
        GROUP => ctx.client().authorize(Operation::Describe, Resource::Group(key))?,
        TRANSACTION => ctx.client().authorize(Operation::Describe, Resource::TransactionalId(key))?,
        _ => ctx.client().authorize(Operation::ClusterAction, Resource::Cluster)?,
    }
    match key_type {
        GROUP => match ctx.shared.membership.owner_of(key) {
            Ok(node) => Broker::new(ctx, &node).ok_or(ErrorCode::CoordinatorNotAvailable),
            Err(_) => Ok(running_gateway(ctx)),
        },
        TRANSACTION => Ok(transaction_gateway(ctx, key).unwrap_or_else(|| running_gateway(ctx))),
        _ => Ok(running_gateway(ctx)),
    }
}

/// The gateway that lists the transactional ID, if that is another one. Every gateway can serve it, and a librdkafka
/// producer stays here because only the gateway that received this request can detect that it is stalled.
fn transaction_gateway(ctx: &RequestContext, transactional_id: &str) -> Option<Broker> {
    if uses_librdkafka(&ctx.session) {
        ctx.shared.stalled_producers.adopt(&ctx.session, transactional_id);
        return None;
    }
    let leadership = broker::leadership(ctx)?;
    let node = transaction_coordinator(&leadership, transactional_id)?;
    Broker::new(ctx, node).filter(|_| node.node_id != ctx.shared.config.node_id)
}

/// This gateway, or another one if this gateway is shutting down.
fn running_gateway(ctx: &RequestContext) -> Broker {
    let own = broker::own(ctx);
    if !ctx.shared.shutdown.is_leaving() {
        return own;
    }
    let brokers = broker::all(ctx, broker::leadership(ctx).as_deref());
    brokers.into_iter().find(|other| other.id != own.id).unwrap_or(own)
}

fn check_key(key_type: i8, key: &str) -> Result<(), ErrorCode> {
    if key_type == SHARE && key.split(':').count() < 3 {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(())
}

fn failed(key: &StrBytes, code: ErrorCode) -> Coordinator {
    Coordinator::default()
        .with_key(key.clone())
        .with_node_id(BrokerId(-1))
        .with_port(-1)
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}
