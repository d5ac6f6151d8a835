//! Configurations as clients are told of them: the value that holds, where it comes from, and what it would be otherwise.

use std::collections::BTreeMap;

use store::{Catalog, ConfigResource, StoreError};

use super::{
    broker::{self, FixedConfig},
    client_metrics,
    definition::{ConfigDef, ConfigType},
    group, topic,
};
use crate::config::{Config, PriorityBands, ServerConfig};

type Configs = BTreeMap<String, String>;

/// Where a value comes from (Kafka: `ConfigEntry.ConfigSource`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    Topic = 1,
    /// Set on a broker.
    DynamicBroker = 2,
    /// Set on no broker in particular.
    DynamicDefaultBroker = 3,
    /// Set by an option of the gateway.
    StaticBroker = 4,
    Default = 5,
    ClientMetrics = 7,
    Group = 8,
}

/// A value that would hold if those before it were not set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Synonym {
    pub(crate) name: &'static str,
    pub(crate) value: String,
    pub(crate) source: Source,
}

#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) name: &'static str,
    pub(crate) value: String,
    pub(crate) source: Source,
    pub(crate) kind: ConfigType,
    pub(crate) documentation: String,
    pub(crate) read_only: bool,
    /// The one that holds first.
    pub(crate) synonyms: Vec<Synonym>,
}

impl Entry {
    /// Without a synonym the definition's default holds.
    fn new(name: &'static str, def: &ConfigDef, synonyms: Vec<Synonym>) -> Self {
        let (value, source) = match synonyms.first() {
            Some(first) => (first.value.clone(), first.source),
            None => (def.default.to_owned(), Source::Default),
        };
        Self { name, value, source, kind: def.kind, documentation: def.documentation(), read_only: false, synonyms }
    }
}

impl From<FixedConfig> for Entry {
    fn from(config: FixedConfig) -> Self {
        let FixedConfig { name, kind, value, is_set, documentation } = config;
        let source = if is_set { Source::StaticBroker } else { Source::Default };
        let synonyms = vec![Synonym { name, value: value.clone(), source }];
        Self { name, value, source, kind, documentation: documentation.to_owned(), read_only: true, synonyms }
    }
}

/// What brokers have: by dynamic configurations, by options, by default.
#[derive(Debug)]
pub(crate) struct BrokerConfigs<'s> {
    /// Set on a broker.
    own: Configs,
    /// Set on no broker in particular.
    cluster: Configs,
    /// From the Kafka configuration and `--priority-bands` of the gateway that started last.
    startup: Configs,
    server: &'s ServerConfig,
    defaults: ServerConfig,
}

impl<'s> BrokerConfigs<'s> {
    /// # Errors
    /// As every statement.
    pub(crate) async fn read(catalog: &Catalog, server: &'s ServerConfig) -> Result<Self, StoreError> {
        let resources = [
            ConfigResource::Broker,
            ConfigResource::BrokerDefault,
            ConfigResource::BrokerStatic,
            ConfigResource::TopicStatic,
        ];
        let found = catalog.configs(&resources).await?;
        let [own, cluster, mut startup, mut options] = <[Configs; 4]>::try_from(found).unwrap_or_default();
        startup.extend(
            [PriorityBands::CONFIG, "producer.id.expiration.ms"]
                .into_iter()
                .filter_map(|name| options.remove_entry(name)),
        );
        Ok(Self { own, cluster, startup, server, defaults: Config::defaults().server })
    }

    /// All values of a configuration, under the name that it has on brokers.
    fn synonyms(&self, name: &'static str, def: &ConfigDef) -> Vec<Synonym> {
        let stored = [
            (Source::DynamicBroker, &self.own),
            (Source::DynamicDefaultBroker, &self.cluster),
            (Source::StaticBroker, &self.startup),
        ];
        let stored = stored.into_iter().filter_map(|(source, set)| Some((source, set.get(def.name)?.clone())));
        let fixed = topic::static_default(def, self.server);
        let is_default = fixed == topic::static_default(def, &self.defaults);
        let fixed = (if is_default { Source::Default } else { Source::StaticBroker }, fixed);
        stored.chain([fixed]).map(|(source, value)| Synonym { name, value, source }).collect()
    }
}

/// What can be changed at run time, under the names that brokers have for it.
fn dynamic() -> impl Iterator<Item = (&'static str, &'static ConfigDef)> {
    let defaults_of_topics = topic::ALL.iter().filter_map(|def| Some((def.broker_name?, def)));
    defaults_of_topics.chain(broker::DYNAMIC.iter().map(|def| (def.name, def)))
}

/// All configurations of a topic on which these are set.
pub(crate) fn topic_entries(set: &Configs, brokers: &BrokerConfigs<'_>) -> Vec<Entry> {
    let entry = |def: &'static ConfigDef| {
        let own =
            set.get(def.name).map(|value| Synonym { name: def.name, value: def.told(value), source: Source::Topic });
        let inherited_as = def.broker_name.or(brokers.startup.contains_key(def.name).then_some(def.name));
        let inherited = inherited_as.map(|name| brokers.synonyms(name, def));
        Entry::new(def.name, def, own.into_iter().chain(inherited.into_iter().flatten()).collect())
    };
    topic::ALL.iter().map(entry).collect()
}

/// All configurations of this broker.
pub(crate) fn broker_entries(brokers: &BrokerConfigs<'_>, advertised: String) -> Vec<Entry> {
    let entries = dynamic().map(|(name, def)| Entry::new(name, def, brokers.synonyms(name, def)));
    let fixed = broker::fixed(brokers.server, advertised, &brokers.defaults).into_iter().map(Entry::from);
    let mut entries: Vec<Entry> = entries.chain(fixed).collect();
    entries.sort_by_key(|entry| entry.name);
    entries
}

/// What is set on no broker in particular.
pub(crate) fn cluster_entries(brokers: &BrokerConfigs<'_>) -> Vec<Entry> {
    let entry = |(name, def): (&'static str, &'static ConfigDef)| {
        let value = brokers.cluster.get(def.name)?.clone();
        Some(Entry::new(name, def, vec![Synonym { name, value, source: Source::DynamicDefaultBroker }]))
    };
    dynamic().filter_map(entry).collect()
}

/// All configurations of a group on which these are set.
pub(crate) fn group_entries(set: &Configs, options: &ServerConfig) -> Vec<Entry> {
    let overrides = group::overrides(options);
    let entry = |def: &'static ConfigDef| {
        let own =
            set.get(def.name).map(|value| Synonym { name: def.name, value: def.told(value), source: Source::Group });
        let name = def.broker_name.unwrap_or(def.name);
        let default = Synonym { name, value: def.default.to_owned(), source: Source::Default };
        let option = overrides.iter().find(|option| option.name == def.name).map(|option| option.default.to_string());
        let option = option.filter(|value| value != def.default);
        let option = option.map(|value| Synonym { name, value, source: Source::StaticBroker });
        Entry::new(def.name, def, own.into_iter().chain(option).chain([default]).collect())
    };
    group::ALL.iter().map(entry).collect()
}

/// All configurations of a subscription on which these are set.
pub(crate) fn client_metrics_entries(set: &Configs) -> Vec<Entry> {
    let entry = |def: &'static ConfigDef| {
        let own = set.get(def.name).cloned();
        let own = own.map(|value| Synonym { name: def.name, value, source: Source::ClientMetrics });
        Entry::new(def.name, def, own.into_iter().collect())
    };
    client_metrics::ALL.iter().map(entry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(configs: &[(&str, &str)]) -> Configs {
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn values_are_told_by_precedence() {
        let mut server = Config::defaults().server;
        server.topics.message_max_bytes = 7;
        let brokers = BrokerConfigs {
            own: map(&[("max.message.bytes", "8")]),
            cluster: map(&[("max.message.bytes", "9"), ("flush.ms", "1")]),
            startup: Configs::new(),
            server: &server,
            defaults: Config::defaults().server,
        };
        let told = |entries: Vec<Entry>, name: &str| {
            let entry = entries.into_iter().find(|entry| entry.name == name).unwrap();
            assert_eq!((&entry.value, entry.source), (&entry.synonyms[0].value, entry.synonyms[0].source));
            entry.synonyms.into_iter().map(|synonym| (synonym.value, synonym.source as i8)).collect::<Vec<_>>()
        };
        let inherited = [("8".to_owned(), 2), ("9".to_owned(), 3), ("7".to_owned(), 4)];
        let own = topic_entries(&map(&[("max.message.bytes", "5")]), &brokers);
        assert_eq!(told(own, "max.message.bytes"), [&[("5".to_owned(), 1)], &inherited[..]].concat());
        assert_eq!(told(topic_entries(&Configs::new(), &brokers), "max.message.bytes"), inherited);
        assert_eq!(told(cluster_entries(&brokers), "message.max.bytes"), [("9".to_owned(), 3)]);
    }
}
