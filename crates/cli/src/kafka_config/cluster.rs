//! Infers the shape of the Kafka cluster from one node's settings.

use super::{
    listeners,
    settings::{Setting, Settings},
};

const OFFSETS_REPLICATION: &str = "offsets.topic.replication.factor";
const REPLICA_COUNTS: [&str; 4] = [
    OFFSETS_REPLICATION,
    "default.replication.factor",
    "min.insync.replicas",
    "transaction.state.log.replication.factor",
];

/// The node as a KRaft controller.
#[derive(Debug, Clone, Default)]
pub(crate) struct Controller {
    pub(crate) node_id: i32,
    pub(crate) cluster_id: String,
    /// The `HOST:PORT` of each controller listener, and whether it is plaintext.
    pub(crate) listeners: Vec<(String, bool)>,
}

pub(super) fn controller(settings: &Settings) -> Controller {
    Controller {
        node_id: settings.get("node.id").and_then(|id| id.value.parse().ok()).unwrap_or(1),
        cluster_id: settings.get("cluster.id").map(|id| id.value.clone()).unwrap_or_default(),
        listeners: listeners::of_controller(settings),
    }
}

pub(super) fn is_controller_only(settings: &Settings) -> bool {
    has_only_role(settings, "controller")
}

pub(super) fn needs_generated_id(settings: &Settings) -> bool {
    let is_generated = settings.get("broker.id.generation.enable").is_some_and(|enable| enable.value == "true");
    (is_generated || settings.get("zookeeper.connect").is_some()) && settings.get("node.id").is_none()
}

/// Describes a setting that only makes sense if there are other nodes.
pub(super) fn multi_broker_setting(settings: &Settings) -> Option<String> {
    let number = |setting: &Setting| setting.value.parse::<i32>().ok();
    let node_id = settings.get("node.id");
    let replicated = REPLICA_COUNTS.iter().filter_map(|name| settings.get(name)).find(|count| number(count) > Some(1));
    let quorum = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"].into_iter();
    let quorum = quorum.filter_map(|name| settings.get(name)).find(|voters| {
        let is_other = |voter: &str| voter.split_once('@').zip(node_id).is_some_and(|((id, _), own)| id != own.value);
        voters.items().count() > 1 || voters.items().any(is_other) || has_only_role(settings, "broker")
    });
    // With ZooKeeper, a later broker of a small cluster may differ from a single broker only in its ID and in relying
    // on the default of three replicas.
    let later_broker = node_id.filter(|id| {
        matches!(number(id), Some(2 | 3))
            && settings.get("zookeeper.connect").is_some()
            && settings.get(OFFSETS_REPLICATION).is_none()
    });
    replicated.or(quorum).or(later_broker).map(|setting| format!("{} is {}", setting.origin, setting.value))
}

fn has_only_role(settings: &Settings, role: &str) -> bool {
    settings.get("process.roles").is_some_and(|roles| roles.items().eq([role]))
}
