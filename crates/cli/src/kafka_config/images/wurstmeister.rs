//! `KAFKA_CREATE_TOPICS` of wurstmeister/kafka.

use std::collections::BTreeMap;

use gateway::config::{DeclaredTopic, DeclaredTopicsConfig};

use crate::kafka_config::settings::Settings;

const SYNTAX: &str = "expected NAME:PARTITIONS:REPLICAS[:CLEANUP_POLICY] for each topic";

#[derive(Default)]
pub(in crate::kafka_config) struct Topics {
    pub(in crate::kafka_config) declared: Vec<DeclaredTopic>,
    /// Describes a topic with several replicas.
    pub(in crate::kafka_config) replicated_by: Option<String>,
}

pub(in crate::kafka_config) fn take_topics(
    settings: &mut Settings,
    variables: &BTreeMap<String, String>,
) -> Result<Topics, String> {
    let mut topics = Topics::default();
    settings.take("create.topics.separator");
    let Some(setting) = settings.take("create.topics") else { return Ok(topics) };
    // The image uses the separator as a shell's IFS, so each of its characters separates. It can be white space.
    let separators = variables.get("KAFKA_CREATE_TOPICS_SEPARATOR").filter(|text| !text.is_empty());
    let separators = separators.map_or(",", String::as_str);
    let items = setting.value.split(|c: char| separators.contains(c) || c.is_whitespace() || c == '"');
    for item in items.filter(|item| !item.is_empty()) {
        let parts: Vec<&str> = item.split(':').collect();
        let (declaration, replicas) = match parts[..] {
            [_] | [_, _] => (item.to_owned(), "1"),
            [name, partitions, replicas] | [name, partitions, replicas, ""] => {
                (format!("{name}:{partitions}"), replicas)
            }
            [name, partitions, replicas, policy] => (format!("{name}:{partitions}:cleanup.policy={policy}"), replicas),
            _ => return Err(setting.invalid(SYNTAX)),
        };
        if replicas.parse::<u16>().map_err(|_| setting.invalid(SYNTAX))? > 1 {
            topics.replicated_by = Some(format!("{} has {item}", setting.origin));
        }
        let topic: DeclaredTopic = declaration.parse().map_err(|reason| setting.invalid(reason))?;
        let alone = DeclaredTopicsConfig { topics: vec![topic], topics_file: None };
        topics.declared.extend(gateway::declared_topics::read(&alone).map_err(|error| setting.invalid(error))?);
    }
    Ok(topics)
}
