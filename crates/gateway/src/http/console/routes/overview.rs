//! The state of the cluster. It needs DESCRIBE on the cluster, as the metrics do.

use std::time::Duration;

use axum::{Extension, Json};
use serde_json::{Value, json};
use store::{ReplicaState, ServerLoad, Usage};
use tokio::{sync::oneshot, time::timeout};

use crate::{
    acl::{Operation, Resource},
    http::console::{access::User, extract::Reply, state::Console},
    operations::{Shared, diagnostics::Label},
};

/// The overview is most needed while PostgreSQL does not respond, so it does not wait longer.
const DATABASE_TIME: Duration = Duration::from_secs(4);

#[derive(Default)]
struct FromDatabase {
    cluster_id: Option<String>,
    topics: Option<(usize, i64)>,
    groups: Option<usize>,
    postgres: Value,
}

pub(super) async fn overview(Extension(user): Extension<User>) -> Reply {
    user.caller().require(Operation::Describe, Resource::Cluster)?;
    let Console { shared, monitor, .. } = &*user.console;
    let (sender, queried) = oneshot::channel();
    let console = user.console.clone();
    shared.shutdown.spawn(async move {
        tokio::select! {
            found = query(&console) => drop(sender.send(found)),
            () = console.shared.shutdown.draining() => {}
        }
    });
    let found = timeout(DATABASE_TIME, queried).await.ok().and_then(|found| found.ok()?).unwrap_or_default();
    let leadership = shared.store.cluster.leadership();
    let gateways = leadership.iter().flat_map(|known| &known.leaders).map(|node| {
        let (address, is_self) = (format!("{}:{}", node.host, node.port), node.node_id == shared.config.node_id);
        json!({"node_id": node.node_id, "address": address, "rack": node.rack, "is_self": is_self})
    });
    Ok(Json(json!({
        "not_ready_reason": shared.why_not_ready(),
        "cluster_id": found.cluster_id,
        "topics": found.topics.map(|(topics, _)| topics),
        "partitions": found.topics.map(|(_, partitions)| partitions),
        "groups": found.groups,
        "gateways": Value::from_iter(gateways),
        "postgres": found.postgres,
        "samples": monitor.samples(),
    })))
}

async fn query(Console { shared, monitor, requests, .. }: &Console) -> Option<FromDatabase> {
    let _permit = timeout(DATABASE_TIME, requests.acquire()).await.ok()?;
    let load = shared.store.schema.server_load().await.ok()?;
    Some(FromDatabase {
        cluster_id: shared.cluster_id().await.ok(),
        topics: monitor.topic_counts(shared).await.ok(),
        groups: monitor.lag(shared).await.ok().map(|lag| lag.groups),
        postgres: postgres_json(shared, &load, monitor.usage(shared).await.ok().as_deref()),
    })
}

fn postgres_json(shared: &Shared, load: &ServerLoad, usage: Option<&Usage>) -> Value {
    let pools =
        shared.store.pools().into_iter().map(|pool| json!({"name": pool.name, "in_use": pool.used, "max": pool.max}));
    let replicas = shared.store.replicas.statuses().into_iter().map(|replica| {
        let state = match replica.state {
            ReplicaState::Unknown => "not checked yet".to_owned(),
            ReplicaState::Available => "available".to_owned(),
            ReplicaState::Primary => "primary".to_owned(),
            ReplicaState::Unavailable(reason) => format!("unavailable: {reason}"),
        };
        json!({"address": replica.address, "state": state, "lag_seconds": replica.lag.map(|lag| lag.as_secs_f64())})
    });
    let oldest = usage.and_then(|usage| usage.oldest_snapshots.iter().filter_map(|snapshot| snapshot.held_for).max());
    json!({
        "version": load.version,
        "round_trip_ms": load.round_trip.as_secs_f64() * 1000.0,
        "connections": load.connections,
        "max_connections": load.max_connections,
        "table_bytes": usage.map(|usage| usage.tables.iter().map(|table| table.table_bytes + table.index_bytes).sum::<u64>()),
        "oldest_transaction_seconds": oldest.map(|age| age.as_secs_f64()),
        "pools": Value::from_iter(pools),
        "replicas": Value::from_iter(replicas),
    })
}

pub(super) async fn findings(Extension(user): Extension<User>) -> Reply {
    user.caller().require(Operation::Describe, Resource::Cluster)?;
    let findings = user.console.monitor.findings(&user.console.shared).await?;
    let problems = findings.iter().filter_map(|finding| {
        let severity = match finding.label {
            Label::Missing | Label::Unsafe => "error",
            Label::Warning | Label::Declared => "warning",
            Label::Note | Label::Tuning => "info",
            Label::Profile | Label::Replica => return None,
        };
        let (message, remedy) = finding.problem_and_remedy();
        Some(json!({"severity": severity, "message": message, "remedy": remedy}))
    });
    Ok(Json(problems.collect()))
}
