//! The kinds of resources, and where the definitions of their configurations are.

use super::{
    broker, client_metrics,
    definition::{self, ConfigDef},
    group, topic,
};

/// What has configurations, by what it may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Topic,
    Broker,
    Group,
    ClientMetrics,
}

impl Kind {
    /// Numbers of Kafka's `ConfigResource.Type`.
    pub(crate) const TOPIC: i8 = 2;
    pub(crate) const BROKER: i8 = 4;
    pub(crate) const BROKER_LOGGER: i8 = 8;
    pub(crate) const CLIENT_METRICS: i8 = 16;
    pub(crate) const GROUP: i8 = 32;

    /// By the name that clients have for it on such a resource: brokers have defaults of topic configurations under
    /// names of their own.
    pub(super) fn find(self, name: &str) -> Option<&'static ConfigDef> {
        match self {
            Self::Topic => topic::find(name),
            Self::Broker => {
                let default_of_topics = topic::ALL.iter().find(|def| def.broker_name == Some(name));
                default_of_topics.or_else(|| definition::find(broker::DYNAMIC, name))
            }
            Self::Group => definition::find(group::ALL, name),
            Self::ClientMetrics => definition::find(client_metrics::ALL, name),
        }
    }

    /// Why a configuration cannot be set that is not found.
    pub(super) fn unknown(self, name: &str) -> String {
        match self {
            Self::Topic => format!("unknown topic config name: {name}"),
            Self::Broker => format!(
                "broker configuration {name} is unknown or cannot be changed at run time; see \
                 `pgqueue-gateway serve --help` for the startup options"
            ),
            Self::Group => format!("unknown group config name: {name}"),
            Self::ClientMetrics => format!("unknown client metrics configuration: {name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_and_defaults_are_valid() {
        for (kind, all) in [
            (Kind::Topic, topic::ALL),
            (Kind::Broker, broker::DYNAMIC),
            (Kind::Group, group::ALL),
            (Kind::ClientMetrics, client_metrics::ALL),
        ] {
            assert!(all.windows(2).all(|pair| pair[0].name < pair[1].name));
            for def in all {
                assert_eq!(def.check(def.default), Ok(()), "{}", def.name);
                assert!(kind.find(def.name).is_some_and(|found| found.name == def.name), "{}", def.name);
            }
        }
    }

    /// Both are in the same row of the store.
    #[test]
    fn no_configuration_of_brokers_has_the_name_of_another_of_topics() {
        for def in broker::DYNAMIC {
            assert!(topic::find(def.name).is_none(), "{}", def.name);
        }
    }
}
