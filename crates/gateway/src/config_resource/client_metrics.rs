//! Subscriptions to metrics of clients (KIP-714; Kafka: `ClientMetricsConfigs.java`).
//!
//! `metrics/clients` asks by them.

use super::definition::{
    ConfigDef,
    Effect::Enforced,
    Rule::{AnyList, ClientMatch, Integer},
    configs,
};

/// All of them, by name.
pub(super) const ALL: &[ConfigDef] = configs! {
    "interval.ms", Int, "300000", None, Integer(100, 3_600_000),
        Enforced("How often clients report their metrics, in milliseconds.");
    "match", List, "", None, ClientMatch,
        Enforced("Selects clients with a list of NAME=REGEX conditions, all of which must match. An empty list \
            selects all clients.");
    "metrics", List, "", None, AnyList,
        Enforced("Name prefixes of the metrics that clients report. * selects all metrics, and an empty list selects \
            none.");
};
