//! The list of APIs. Dispatch, the ApiVersions answer, the manual's table and the test that calls
//! every API at every version are derived from it. CONTRIBUTING.md says how to add one.
//!
//! A **one-phase** handler is
//! `async fn handle(ctx: &RequestContext, version: i16, request: &XRequest) -> Result<XResponse, ApiError>`
//! and starts when all earlier requests of its connection have been answered. Beside it stands
//! `fn error_response(version: i16, request: &XRequest, code: ErrorCode) -> XResponse`,
//! the same answer with this error everywhere, so that any failure has the shape of the request's
//! own version.
//!
//! A handler that may change the **session** is the same; its request is answered before the next one is read.
//!
//! A **two-phase** handler is
//! `async fn accept(ctx: RequestContext, version: i16, request: XRequest) -> BoxFuture<'static, Reply>`:
//! the read half of the connection awaits the call itself, so requests are accepted in the order of
//! their arrival; the future it returns is awaited when the answer's turn has come. Dropping that
//! future must not undo what was accepted.

mod acl_binding;
mod broker;
mod context;
mod delegation_token;
mod group_fields;
mod leader_epoch;
mod share_request;
mod side_by_side;
mod subject;
mod told_error;
mod topic_ref;
mod transaction_code;

use std::time::Duration;

use futures::future::BoxFuture;
use kafka_protocol::messages::ApiKey;
use tracing::{debug, field, warn};
use wire::ErrorCode;
use wire::messages::{RequestKind, ResponseKind};

pub(crate) use self::{
    context::{ApiSessions, RequestContext},
    subject::Subject,
};
use crate::error::ApiError;
pub(crate) use crate::net::request::Reply;
pub use crate::net::request::{Api, Kind};

/// The API with this key, if it is served.
pub(crate) fn find(key: i16) -> Option<&'static Api> {
    APIS.iter().find(|api| api.key == key)
}

macro_rules! apis {
    ($(
        $name:ident: $module:ident, $kind:ident, $min:literal..=$max:literal $(served from $served_min:literal)?,
        $unavailable:ident;
    )*) => {
        /// Every API that is served, by key.
        pub const APIS: &[Api] = &[$(Api {
            key: ApiKey::$name as i16,
            name: stringify!($name),
            min: $min,
            max: $max,
            served_min: apis!(@last $min $($served_min)?),
            kind: Kind::$kind,
            unavailable: ErrorCode::$unavailable,
        }),*];

        /// Starts a request. `None` if its API is not in the list.
        pub(crate) async fn dispatch(
            ctx: RequestContext,
            version: i16,
            request: RequestKind,
        ) -> Option<BoxFuture<'static, Reply>> {
            match request {
                $(RequestKind::$name(request) => Some(apis!(@$kind $name, $module, ctx, version, request)),)*
                _ => None,
            }
        }

        impl Reply {
            /// Tells the client how long it has to wait before its next request, where the answer has a place for it.
            pub(crate) fn tell_throttle_time(&mut self, wait: Duration) {
                let ms = i32::try_from(wait.as_millis()).unwrap_or(i32::MAX);
                match self {
                    $(Self::Respond(ResponseKind::$name(response)) => apis!(@throttle $name, response, ms),)*
                    _ => {}
                }
            }
        }
    };
    (@throttle SaslHandshake, $response:ident, $ms:ident) => {{ let _ = $response; }};
    (@throttle SaslAuthenticate, $response:ident, $ms:ident) => {{ let _ = $response; }};
    (@throttle DescribeQuorum, $response:ident, $ms:ident) => {{ let _ = $response; }};
    (@throttle WriteTxnMarkers, $response:ident, $ms:ident) => {{ let _ = $response; }};
    (@throttle $name:ident, $response:ident, $ms:ident) => {
        $response.throttle_time_ms = $response.throttle_time_ms.max($ms)
    };
    (@last $first:literal) => { $first };
    (@last $first:literal $second:literal) => { $second };
    (@OnePhase $name:ident, $module:ident, $ctx:ident, $version:ident, $request:ident) => {
        Box::pin(async move {
            $ctx.wait_for_startup().await;
            let response = match $module::handle(&$ctx, $version, &$request).await {
                Ok(response) => response,
                Err(error) => {
                    let code = $ctx.code(&error);
                    report(&$ctx, code, &error);
                    $module::error_response($version, &$request, code)
                }
            };
            Reply::Respond(ResponseKind::$name(response))
        })
    };
    (@Session $($request:tt)*) => { apis!(@OnePhase $($request)*) };
    (@TwoPhase $name:ident, $module:ident, $ctx:ident, $version:ident, $request:ident) => {
        $module::accept($ctx, $version, $request).await
    };
}

// Outside of the list, where rustfmt would not find their files.
mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod alter_client_quotas;
mod alter_configs;
mod alter_partition_reassignments;
mod alter_replica_log_dirs;
mod alter_share_group_offsets;
mod alter_user_scram_credentials;
pub(crate) mod api_versions;
mod consumer_group_describe;
mod consumer_group_heartbeat;
mod create_acls;
mod create_delegation_token;
mod create_partitions;
mod create_topics;
mod delete_acls;
mod delete_groups;
mod delete_records;
mod delete_share_group_offsets;
mod delete_topics;
mod describe_acls;
mod describe_client_quotas;
mod describe_cluster;
mod describe_configs;
mod describe_delegation_token;
mod describe_groups;
mod describe_log_dirs;
mod describe_producers;
mod describe_quorum;
mod describe_share_group_offsets;
mod describe_topic_partitions;
mod describe_transactions;
mod describe_user_scram_credentials;
mod elect_leaders;
mod end_txn;
mod expire_delegation_token;
mod fetch;
mod find_coordinator;
mod get_telemetry_subscriptions;
mod heartbeat;
mod incremental_alter_configs;
mod init_producer_id;
mod join_group;
mod leave_group;
mod list_config_resources;
mod list_groups;
mod list_offsets;
mod list_partition_reassignments;
mod list_transactions;
mod metadata;
mod offset_commit;
mod offset_delete;
mod offset_fetch;
mod offset_for_leader_epoch;
mod produce;
mod push_telemetry;
mod renew_delegation_token;
mod sasl_authenticate;
mod sasl_handshake;
mod share_acknowledge;
mod share_fetch;
mod share_group_describe;
mod share_group_heartbeat;
mod sync_group;
mod txn_offset_commit;
mod update_features;
mod write_txn_markers;

// Of an API: its module, when its requests start, the versions that are advertised and served, and the code on which
// its clients try again by themselves while Postgres is away.
apis! {
    // A producer keeps its batch and sends it again.
    Produce: produce, TwoPhase, 0..=13 served from 3, NotEnoughReplicas;
    // One of the few that Java takes for "try again" here and in ListOffsets (`FetchCollector`, `OffsetFetcherUtils`).
    Fetch: fetch, OnePhase, 4..=18, KafkaStorageError;
    ListOffsets: list_offsets, OnePhase, 1..=10, KafkaStorageError;
    // A topic without a leader makes every client refresh its metadata.
    Metadata: metadata, OnePhase, 0..=13, LeaderNotAvailable;
    // Clients look the coordinator up again, and find the same one when Postgres is back.
    OffsetCommit: offset_commit, OnePhase, 2..=10, CoordinatorNotAvailable;
    // Never "no offset", and never what Java takes for fatal here (`OffsetFetchResponseHandler`).
    OffsetFetch: offset_fetch, OnePhase, 1..=10, CoordinatorLoadInProgress;
    FindCoordinator: find_coordinator, OnePhase, 0..=6, CoordinatorNotAvailable;
    JoinGroup: join_group, OnePhase, 0..=9, CoordinatorNotAvailable;
    Heartbeat: heartbeat, OnePhase, 0..=4, CoordinatorNotAvailable;
    LeaveGroup: leave_group, OnePhase, 0..=5, CoordinatorNotAvailable;
    SyncGroup: sync_group, OnePhase, 0..=5, CoordinatorNotAvailable;
    DescribeGroups: describe_groups, OnePhase, 0..=6, CoordinatorNotAvailable;
    ListGroups: list_groups, OnePhase, 0..=5, CoordinatorNotAvailable;
    SaslHandshake: sasl_handshake, Session, 0..=1, RequestTimedOut;
    ApiVersions: api_versions, Session, 0..=4, RequestTimedOut;
    // An admin call that may or may not have been carried out has timed out.
    CreateTopics: create_topics, OnePhase, 2..=7, RequestTimedOut;
    DeleteTopics: delete_topics, OnePhase, 1..=6, RequestTimedOut;
    DeleteRecords: delete_records, OnePhase, 0..=2, RequestTimedOut;
    // Not COORDINATOR_NOT_AVAILABLE: an idempotent producer would look for the coordinator of a transactional id
    // that it does not have (Java: `TransactionManager`).
    InitProducerId: init_producer_id, OnePhase, 0..=5, CoordinatorLoadInProgress;
    OffsetForLeaderEpoch: offset_for_leader_epoch, OnePhase, 2..=4, KafkaStorageError;
    AddPartitionsToTxn: add_partitions_to_txn, OnePhase, 0..=3, CoordinatorLoadInProgress;
    AddOffsetsToTxn: add_offsets_to_txn, OnePhase, 0..=4, CoordinatorLoadInProgress;
    EndTxn: end_txn, OnePhase, 0..=5, CoordinatorLoadInProgress;
    // The leader is looked up again (Java: `AbortTransactionHandler`).
    WriteTxnMarkers: write_txn_markers, OnePhase, 1..=1, NotLeaderOrFollower;
    TxnOffsetCommit: txn_offset_commit, OnePhase, 0..=5, CoordinatorLoadInProgress;
    DescribeAcls: describe_acls, OnePhase, 1..=3, RequestTimedOut;
    CreateAcls: create_acls, OnePhase, 1..=3, RequestTimedOut;
    DeleteAcls: delete_acls, OnePhase, 1..=3, RequestTimedOut;
    DescribeConfigs: describe_configs, OnePhase, 1..=4, RequestTimedOut;
    AlterConfigs: alter_configs, OnePhase, 0..=2, RequestTimedOut;
    // As of a directory that is offline.
    AlterReplicaLogDirs: alter_replica_log_dirs, OnePhase, 1..=2, KafkaStorageError;
    DescribeLogDirs: describe_log_dirs, OnePhase, 1..=4, KafkaStorageError;
    SaslAuthenticate: sasl_authenticate, Session, 0..=2, RequestTimedOut;
    CreatePartitions: create_partitions, OnePhase, 0..=3, RequestTimedOut;
    CreateDelegationToken: create_delegation_token, OnePhase, 1..=3, RequestTimedOut;
    RenewDelegationToken: renew_delegation_token, OnePhase, 1..=2, RequestTimedOut;
    ExpireDelegationToken: expire_delegation_token, OnePhase, 1..=2, RequestTimedOut;
    DescribeDelegationToken: describe_delegation_token, OnePhase, 1..=3, RequestTimedOut;
    DeleteGroups: delete_groups, OnePhase, 0..=2, CoordinatorNotAvailable;
    ElectLeaders: elect_leaders, OnePhase, 0..=2, RequestTimedOut;
    IncrementalAlterConfigs: incremental_alter_configs, OnePhase, 0..=1, RequestTimedOut;
    AlterPartitionReassignments: alter_partition_reassignments, OnePhase, 0..=1, RequestTimedOut;
    ListPartitionReassignments: list_partition_reassignments, OnePhase, 0..=0, RequestTimedOut;
    OffsetDelete: offset_delete, OnePhase, 0..=0, CoordinatorNotAvailable;
    DescribeClientQuotas: describe_client_quotas, OnePhase, 0..=1, RequestTimedOut;
    AlterClientQuotas: alter_client_quotas, OnePhase, 0..=1, RequestTimedOut;
    DescribeUserScramCredentials: describe_user_scram_credentials, OnePhase, 0..=0, RequestTimedOut;
    AlterUserScramCredentials: alter_user_scram_credentials, OnePhase, 0..=0, RequestTimedOut;
    DescribeQuorum: describe_quorum, OnePhase, 0..=2, RequestTimedOut;
    UpdateFeatures: update_features, OnePhase, 0..=2, RequestTimedOut;
    DescribeCluster: describe_cluster, OnePhase, 0..=2, RequestTimedOut;
    // The leader is looked up again (Java: `DescribeProducersHandler`).
    DescribeProducers: describe_producers, OnePhase, 0..=0, NotLeaderOrFollower;
    DescribeTransactions: describe_transactions, OnePhase, 0..=0, CoordinatorNotAvailable;
    ListTransactions: list_transactions, OnePhase, 0..=2, CoordinatorNotAvailable;
    ConsumerGroupHeartbeat: consumer_group_heartbeat, OnePhase, 0..=1, CoordinatorNotAvailable;
    ConsumerGroupDescribe: consumer_group_describe, OnePhase, 0..=1, CoordinatorNotAvailable;
    // Clients ask for one only if there is the other, too (KIP-714).
    GetTelemetrySubscriptions: get_telemetry_subscriptions, OnePhase, 0..=0, RequestTimedOut;
    PushTelemetry: push_telemetry, OnePhase, 0..=0, RequestTimedOut;
    ListConfigResources: list_config_resources, OnePhase, 0..=1, RequestTimedOut;
    DescribeTopicPartitions: describe_topic_partitions, OnePhase, 0..=0, RequestTimedOut;
    ShareGroupHeartbeat: share_group_heartbeat, OnePhase, 1..=1, CoordinatorNotAvailable;
    ShareGroupDescribe: share_group_describe, OnePhase, 1..=1, CoordinatorNotAvailable;
    // Returned per partition; Java retries it (`ShareFetchCollector`, `ShareConsumeRequestManager`).
    ShareFetch: share_fetch, OnePhase, 1..=2, KafkaStorageError;
    ShareAcknowledge: share_acknowledge, OnePhase, 1..=2, KafkaStorageError;
    DescribeShareGroupOffsets: describe_share_group_offsets, OnePhase, 0..=1, CoordinatorNotAvailable;
    AlterShareGroupOffsets: alter_share_group_offsets, OnePhase, 0..=0, CoordinatorNotAvailable;
    DeleteShareGroupOffsets: delete_share_group_offsets, OnePhase, 0..=0, CoordinatorNotAvailable;
}

/// Logs a failed request. What passes by itself is the database's story, told once by the readiness
/// check; a line per request would bury it.
fn report(ctx: &RequestContext, code: ErrorCode, error: &ApiError) {
    let (peer, client) = (ctx.session.peer, ctx.client_id.as_deref().unwrap_or_default());
    let software = ctx.session.software().map(field::display);
    let (api, is_retriable, code) = (ctx.api.name, code.is_retriable(), code.name());
    if is_retriable || matches!(error, ApiError::Code(_)) {
        debug!(%peer, client, software, api, code, %error, "request failed");
    } else {
        warn!(%peer, client, software, api, code, %error, "request failed");
    }
}

/// The table of supported APIs, in Markdown.
pub fn markdown_table() -> String {
    let mut table = String::from("| Key | API | Versions | Notes |\n|---:|---|---|---|\n");
    for api in APIS {
        let note = if api.served_min > api.min {
            format!(
                " As in Apache Kafka 4, versions below {} are advertised, but using one closes the connection.",
                api.served_min
            )
        } else {
            String::new()
        };
        table.push_str(&format!("| {} | {} | {}–{} |{note} |\n", api.key, api.name, api.min, api.max));
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_is_sorted_and_its_ranges_are_sane() {
        assert!(APIS.windows(2).all(|pair| pair[0].key < pair[1].key));
        for api in APIS {
            assert!(0 <= api.min && api.min <= api.served_min && api.served_min <= api.max, "{}", api.name);
            for version in [api.served_min, api.max] {
                let decoded = wire::decode_request(api.key, version, bytes::Bytes::new());
                let is_unknown = matches!(decoded, Err(wire::DecodeError::UnknownVersion { .. }));
                assert!(!is_unknown, "{} is wider than its codec", api.name);
            }
        }
    }

    #[test]
    fn clients_try_again_while_postgres_is_away() {
        for api in APIS {
            assert!(api.unavailable.is_retriable(), "{}: {}", api.name, api.unavailable.name());
        }
    }
}
