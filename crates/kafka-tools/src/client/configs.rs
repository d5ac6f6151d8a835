//! Topic, broker and group configuration (DescribeConfigs).

use kafka_protocol::messages::{
    DescribeConfigsRequest, describe_configs_request::DescribeConfigsResource,
    describe_configs_response::DescribeConfigsResourceResult,
};

use super::{Address, Client, text};
use crate::error::{Result, check_message, single};

pub(crate) type ConfigEntry = DescribeConfigsResourceResult;

/// Kafka: `ConfigResource.Type`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ResourceType {
    Topic = 2,
    Broker = 4,
    Group = 32,
}

/// The `config_source` of an entry that is set nowhere.
pub(crate) const DEFAULT_CONFIG: i8 = 5;

impl Client {
    /// The entries with their synonyms, sorted by name. Only `broker` knows its own static configuration.
    pub(crate) fn describe_configs(
        &mut self,
        kind: ResourceType,
        name: &str,
        broker: Option<&Address>,
    ) -> Result<Vec<ConfigEntry>> {
        let resource = DescribeConfigsResource::default()
            .with_resource_type(kind as i8)
            .with_resource_name(text(name))
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]).with_include_synonyms(true);
        self.retry(|client| {
            let response = match broker {
                Some(broker) => client.call(broker, &request)?,
                None => client.call_any(&request)?,
            };
            let mut result = single(response.results)?;
            check_message(result.error_code, &result.error_message)?;
            result.configs.sort_by(|a, b| a.name.cmp(&b.name));
            Ok(result.configs)
        })
    }
}
