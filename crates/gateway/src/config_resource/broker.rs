//! Configurations of brokers, under Apache Kafka's names, beside the defaults of topic configurations.

use super::definition::{
    ConfigDef, ConfigType, Effect, INT_MAX,
    Rule::{Fraction, Integer, Positive},
    configs,
};
use crate::config::{ListenerConfig, ServerConfig};

const ONE_POOL: Effect = Effect::Stored("the gateway has one shared thread pool, sized by the number of CPUs");
const NO_REPLICAS: Effect = Effect::Stored("gateways do not replicate data to each other");
const NO_KERBEROS: Effect = Effect::Stored("Kerberos is not supported");

/// What tools change at run time without harm (Kafka: `DynamicBrokerConfig.ALL_DYNAMIC_CONFIGS`), by name. Left out is
/// what somebody would rely on: limits of connections, which are options here, listeners and their security.
pub(super) const DYNAMIC: &[ConfigDef] = configs! {
    "background.threads", Int, "10", None, Integer(1, INT_MAX), ONE_POOL;
    "follower.replication.throttled.rate", Long, "9223372036854775807", None, Integer(0, i64::MAX), NO_REPLICAS;
    "leader.replication.throttled.rate", Long, "9223372036854775807", None, Integer(0, i64::MAX), NO_REPLICAS;
    "log.cleaner.io.max.bytes.per.second", Double, "1.7976931348623157E308", None, Positive,
        Effect::Stored("compaction has no I/O rate limit");
    "log.cleaner.threads", Int, "1", None, Integer(0, INT_MAX), ONE_POOL;
    "num.io.threads", Int, "8", None, Integer(1, INT_MAX), ONE_POOL;
    "num.network.threads", Int, "3", None, Integer(1, INT_MAX), ONE_POOL;
    "num.recovery.threads.per.data.dir", Int, "2", None, Integer(1, INT_MAX), ONE_POOL;
    "num.replica.fetchers", Int, "1", None, Integer(1, INT_MAX), NO_REPLICAS;
    "producer.id.expiration.ms", Int, "86400000", None, Integer(1, INT_MAX),
        Effect::Enforced("Time after its last write to a partition at which an idempotent producer's state expires.");
    "replica.alter.log.dirs.io.max.bytes.per.second", Long, "9223372036854775807", None, Integer(0, i64::MAX), NO_REPLICAS;
    "sasl.kerberos.min.time.before.relogin", Long, "60000", None, Integer(0, i64::MAX), NO_KERBEROS;
    "sasl.kerberos.ticket.renew.jitter", Double, "0.05", None, Fraction, NO_KERBEROS;
    "sasl.kerberos.ticket.renew.window.factor", Double, "0.8", None, Fraction, NO_KERBEROS;
};

/// One that stays as it is while the gateway runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FixedConfig {
    pub(super) name: &'static str,
    pub(super) kind: ConfigType,
    pub(super) value: String,
    /// Different from the default: set by a flag or the environment.
    pub(super) is_set: bool,
    pub(super) documentation: &'static str,
}

/// Names that tools read on start and that no option sets: name, type, value, documentation.
const FIXED: [(&str, ConfigType, &str, &str); 8] = [
    ("default.replication.factor", ConfigType::Int, "1", "Always 1: PostgreSQL provides replication."),
    (
        "errors.deadletterqueue.auto.create.topics.enable",
        ConfigType::Boolean,
        "false",
        "Always false: create the topic.",
    ),
    ("group.share.assignors", ConfigType::List, "simple", "Server-side assignor of share groups."),
    ("group.coordinator.rebalance.protocols", ConfigType::List, "classic,consumer", "Supported group protocols."),
    ("offsets.topic.replication.factor", ConfigType::Int, "1", "Always 1: offsets are stored in PostgreSQL."),
    (
        "security.inter.broker.protocol",
        ConfigType::String,
        "PLAINTEXT",
        "Unused: gateways communicate through PostgreSQL.",
    ),
    ("transaction.state.log.min.isr", ConfigType::Int, "1", "Always 1: transactions are stored in PostgreSQL."),
    (
        "transaction.state.log.replication.factor",
        ConfigType::Int,
        "1",
        "Always 1: transactions are stored in PostgreSQL.",
    ),
];

type OfListener = fn(&ListenerConfig) -> String;

/// What is told of each listener.
const OF_LISTENERS: [(&str, ConfigType, OfListener, &str); 2] = [
    (
        "listener.security.protocol.map",
        ConfigType::String,
        |listener| format!("{}:{}", listener.name, listener.protocol.name()),
        "Security protocol of each listener.",
    ),
    (
        "listeners",
        ConfigType::List,
        |listener| format!("{}://{}", listener.name, listener.listen),
        "Addresses on which the gateway accepts Kafka connections.",
    ),
];

fn of_listeners(config: &ServerConfig, of: OfListener) -> String {
    config.listeners().unwrap_or_default().iter().map(of).collect::<Vec<_>>().join(",")
}

/// What the gateway's options set, and the few further names that tools read on start.
pub(super) fn fixed(config: &ServerConfig, advertised: String, defaults: &ServerConfig) -> Vec<FixedConfig> {
    use ConfigType::{Boolean, Int, List, Long};
    let mut list = Vec::new();
    let mut add = |name, kind, value: String, default: String, documentation| {
        let is_set = value != default;
        list.push(FixedConfig { name, kind, value, is_set, documentation });
    };
    macro_rules! option {
        ($name:literal, $kind:expr, $($field:ident).+, $documentation:literal) => {
            add($name, $kind, config.$($field).+.to_string(), defaults.$($field).+.to_string(), $documentation);
        };
    }
    option!("auto.create.topics.enable", Boolean, topics.auto_create_topics, "Whether topics are auto-created.");
    option!("connections.max.idle.ms", Long, limits.connection_idle_ms, "Timeout for idle connections.");
    option!("delete.topic.enable", Boolean, topics.delete_topics, "Whether clients can delete topics.");
    option!("fetch.max.bytes", Int, limits.fetch_max_bytes, "Maximum size of the records in a Fetch response.");
    option!(
        "group.initial.rebalance.delay.ms",
        Int,
        groups.group_initial_rebalance_delay_ms,
        "How long the first rebalance of an empty group waits for more members."
    );
    option!("group.max.session.timeout.ms", Int, groups.group_max_session_timeout_ms, "Maximum session timeout.");
    option!("group.max.size", Int, groups.group_max_size, "Maximum number of members in a group.");
    option!("group.min.session.timeout.ms", Int, groups.group_min_session_timeout_ms, "Minimum session timeout.");
    option!(
        "log.retention.check.interval.ms",
        Long,
        maintenance.log_retention_check_interval_ms,
        "Interval between retention runs."
    );
    option!("offset.metadata.max.bytes", Int, groups.offset_metadata_max_bytes, "Maximum size of offset metadata.");
    option!(
        "offsets.retention.check.interval.ms",
        Long,
        groups.offsets_retention_check_interval_ms,
        "Interval between checks for expired committed offsets."
    );
    option!(
        "offsets.retention.minutes",
        Int,
        groups.offsets_retention_minutes,
        "How long committed offsets are retained after a group becomes empty."
    );
    option!("max.connections", Int, limits.max_connections, "Maximum number of Kafka connections.");
    option!("node.id", Int, node_id, "Broker ID of this gateway.");
    option!("broker.id", Int, node_id, "Older name for node.id.");
    option!("num.partitions", Int, topics.num_partitions, "Default number of partitions for new topics.");
    option!("socket.request.max.bytes", Int, limits.max_request_bytes, "Maximum size of a Produce request.");
    option!(
        "transaction.max.timeout.ms",
        Int,
        transactions.transaction_max_timeout_ms,
        "Maximum transaction timeout that a producer can request."
    );
    option!(
        "transactional.id.expiration.ms",
        Int,
        transactions.transactional_id_expiration_ms,
        "Time after which an unused transactional ID expires."
    );
    if let Some(rack) = &config.broker_rack {
        add("broker.rack", ConfigType::String, rack.clone(), String::new(), "Rack or zone of this gateway.");
    }
    add("advertised.listeners", List, advertised, String::new(), "Addresses that clients use to connect.");
    for (name, kind, of, documentation) in OF_LISTENERS {
        add(name, kind, of_listeners(config, of), of_listeners(defaults, of), documentation);
    }
    option!(
        "group.consumer.assignment.interval.ms",
        Int,
        consumer_groups.group_consumer_assignment_interval_ms,
        "Minimum time between assignments."
    );
    option!(
        "group.consumer.heartbeat.interval.ms",
        Int,
        consumer_groups.group_consumer_heartbeat_interval_ms,
        "Heartbeat interval."
    );
    option!(
        "group.consumer.max.assignment.interval.ms",
        Int,
        consumer_groups.group_consumer_max_assignment_interval_ms,
        "Maximum assignment interval."
    );
    option!(
        "group.consumer.max.heartbeat.interval.ms",
        Int,
        consumer_groups.group_consumer_max_heartbeat_interval_ms,
        "Maximum heartbeat interval."
    );
    option!(
        "group.consumer.max.session.timeout.ms",
        Int,
        consumer_groups.group_consumer_max_session_timeout_ms,
        "Maximum session timeout."
    );
    option!(
        "group.consumer.max.size",
        Int,
        consumer_groups.group_consumer_max_size,
        "Maximum number of members in a group."
    );
    option!(
        "group.consumer.min.assignment.interval.ms",
        Int,
        consumer_groups.group_consumer_min_assignment_interval_ms,
        "Minimum assignment interval."
    );
    option!(
        "group.consumer.min.heartbeat.interval.ms",
        Int,
        consumer_groups.group_consumer_min_heartbeat_interval_ms,
        "Minimum heartbeat interval."
    );
    option!(
        "group.consumer.min.session.timeout.ms",
        Int,
        consumer_groups.group_consumer_min_session_timeout_ms,
        "Minimum session timeout."
    );
    option!(
        "group.consumer.session.timeout.ms",
        Int,
        consumer_groups.group_consumer_session_timeout_ms,
        "Session timeout."
    );
    option!(
        "group.consumer.migration.policy",
        ConfigType::String,
        consumer_groups.group_consumer_migration_policy,
        "Allowed changes of a running group's protocol."
    );
    let assignors = |config: &ServerConfig| {
        Vec::from_iter(config.consumer_groups.group_consumer_assignors.iter().map(|assignor| assignor.name())).join(",")
    };
    add("group.consumer.assignors", List, assignors(config), assignors(defaults), "Server-side assignors.");
    option!("max.connections.per.ip", Int, limits.max_connections_per_ip, "Maximum connections per IP address.");
    option!("connections.max.reauth.ms", Long, sasl.connections_max_reauth_ms, "SASL reauthentication interval.");
    for (name, kind, value, documentation) in FIXED {
        add(name, kind, value.to_owned(), value.to_owned(), documentation);
    }
    list.extend(super::broker_share::fixed(&config.share_groups, &defaults.share_groups));
    list
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Config;

    #[test]
    fn options_are_told_under_kafkas_names() {
        let mut config = Config::defaults().server;
        config.topics.num_partitions = 7;
        let fixed = fixed(&config, "PLAINTEXT://kafka:9092".to_owned(), &Config::defaults().server);
        let find = |name: &str| fixed.iter().find(|entry| entry.name == name).unwrap_or_else(|| panic!("{name}"));
        assert!(find("num.partitions").is_set && !find("fetch.max.bytes").is_set);
        assert_eq!(find("num.partitions").value, "7");
        assert!(find("advertised.listeners").value.contains("kafka:9092"));
    }
}
