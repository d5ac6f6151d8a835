//! The state of the cluster. It needs DESCRIBE on the cluster, as the metrics do.

use std::time::Duration;

use axum::{Extension, Json};
use futures::future::BoxFuture;
use serde_json::{Value, json};
use store::{ReplicaState, ServerLoad, StoreError, Usage};
use tokio::{sync::oneshot, time::timeout};

use crate::{
    acl::{Operation, Resource},
    http::console::{access::User, extract::Reply, state::Console},
    operations::{Shared, diagnostics::Label},
};

/// The overview is most needed while PostgreSQL does not respond, so it does not wait longer.
const DATABASE_TIME: Duration = Duration::from_secs(4);
const BACKGROUND_TIME: Duration = Duration::from_secs(60);

pub(super) async fn overview(Extension(user): Extension<User>) -> Reply {
    user.caller().require(Operation::Describe, Resource::Cluster)?;
    let Console { shared, monitor, .. } = &*user.console;
    let (load, cluster_id, topics, groups, usage, _) = tokio::join!(
        query(&user, |console| Box::pin(console.monitor.server_load(&console.shared))),
        query(&user, |console| Box::pin(console.shared.cluster_id())),
        query(&user, |console| Box::pin(console.monitor.topic_counts(&console.shared))),
        query(&user, |console| Box::pin(console.monitor.group_count(&console.shared))),
        query(&user, |console| Box::pin(console.monitor.usage(&console.shared))),
        query(&user, |console| Box::pin(console.monitor.refresh_lag(&console.shared))),
    );
    let leadership = shared.store.cluster.leadership();
    let gateways = leadership.iter().flat_map(|known| &known.leaders).map(|node| {
        let (address, is_self) = (format!("{}:{}", node.host, node.port), node.node_id == shared.config.node_id);
        json!({"node_id": node.node_id, "address": address, "rack": node.rack, "version": node.version, "is_self": is_self})
    });
    Ok(Json(json!({
        "not_ready_reason": shared.why_not_ready(),
        "cluster_id": cluster_id,
        "topics": topics.map(|(topics, _)| topics),
        "partitions": topics.map(|(_, partitions)| partitions),
        "groups": groups,
        "gateways": Value::from_iter(gateways),
        "postgres": load.map(|load| postgres_json(shared, &load, usage.as_deref())),
        "samples": monitor.samples(),
    })))
}

/// `None` if the query fails or is slow. A slow one continues for a while, so that the next request finds it cached.
async fn query<T: Send + 'static>(
    user: &User,
    load: fn(&Console) -> BoxFuture<'_, Result<T, StoreError>>,
) -> Option<T> {
    let (console, (sender, loaded)) = (user.console.clone(), oneshot::channel());
    user.console.shared.shutdown.spawn(async move {
        tokio::select! {
            result = timeout(BACKGROUND_TIME, load(&console)) => drop(sender.send(result)),
            () = console.shared.shutdown.draining() => {}
        }
    });
    timeout(DATABASE_TIME, loaded).await.ok()?.ok()?.ok()?.ok()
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
