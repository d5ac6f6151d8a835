//! Defaults of topic configurations that a broker's configuration file sets.

use super::{
    definition::{ConfigDef, Effect},
    topic,
};

/// A broker setting, such as `log.cleanup.policy`, that is the default of a topic configuration.
#[derive(Debug, Clone, Copy)]
pub struct TopicDefault(&'static ConfigDef);

impl TopicDefault {
    /// Finds a setting by its broker-level name. Settings that have no effect in the gateway are not found.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        let is_it = |def: &&ConfigDef| def.broker_name == Some(name) && matches!(def.effect, Effect::Enforced(_));
        topic::ALL.iter().find(is_it).map(Self)
    }

    /// The name of the topic configuration, such as `cleanup.policy`.
    #[must_use]
    pub fn topic_config(self) -> &'static str {
        self.0.name
    }

    /// Returns the value as it is stored.
    ///
    /// # Errors
    /// The value is invalid.
    pub fn parse(self, value: &str) -> Result<String, String> {
        self.0.check(value).map(|()| self.0.told(value))
    }
}
