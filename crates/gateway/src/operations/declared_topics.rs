//! Declared topics: made when the gateway starts, as `--topic` and `--topics-file` say.
//!
//! A declaration is what must be there, not all that may be: a topic gets partitions that it lacks and never loses any
//! (pgQueue's rule too), and configurations of a topic that is there stay as somebody has set them. Several gateways
//! may start at once, with the same declarations or others.

use std::{fs, sync::Arc};

use store::{Catalog, NewTopic, StoreError, Topic};
use tracing::{info, warn};

use crate::{
    config::{DeclaredTopic, DeclaredTopicsConfig},
    config_resource::topic as topic_config,
    operations::topic_creation,
};

/// A declaration that cannot be meant.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidDeclaration(String);

/// All declared topics, those of the file included, by the rules of CreateTopics.
///
/// # Errors
/// A file that cannot be read, a name or a configuration that no topic may have, two topics that cannot both be there.
pub fn read(config: &DeclaredTopicsConfig) -> Result<Vec<DeclaredTopic>, InvalidDeclaration> {
    let mut declared = config.topics.clone();
    if let Some(path) = &config.topics_file {
        let file = format!("--topics-file {}", path.display());
        let text =
            fs::read_to_string(path).map_err(|error| InvalidDeclaration(format!("cannot read {file}: {error}")))?;
        // Editors on Windows put a byte order mark before it.
        let text = text.trim_start_matches('\u{feff}');
        for (line, number) in text.lines().zip(1..) {
            if !line.trim().is_empty() && !line.trim_start().starts_with('#') {
                let parsed =
                    line.parse().map_err(|reason| InvalidDeclaration(format!("{file}, line {number}: {reason}")));
                declared.push(parsed?);
            }
        }
    }
    let mut names = Vec::with_capacity(declared.len());
    for topic in &mut declared {
        let invalid = |reason: String| InvalidDeclaration(format!("declared topic {:?}: {reason}", topic.name));
        let name = topic_creation::check_name(&topic.name).map_err(|refusal| invalid(refusal.message))?;
        if names.contains(&name.collision_key()) {
            return Err(invalid("the name is declared twice ('.' and '_' count as the same character)".to_owned()));
        }
        names.push(name.collision_key());
        let configs = topic.configs.iter().map(|(name, value)| (name.as_str(), Some(value.as_str())));
        topic.configs = topic_config::validate(configs).map_err(invalid)?;
    }
    Ok(declared)
}

/// Where the database is not as it was declared, in words.
///
/// # Errors
/// As every statement.
pub async fn differences(declared: &[DeclaredTopic], catalog: &Catalog) -> Result<Vec<String>, StoreError> {
    let topics = catalog.all_topics().await?;
    let of_one = |declared: &DeclaredTopic| match find(declared, &topics) {
        Some(topic) => differences_of(declared, topic),
        None => vec![format!("topic {} does not exist", declared.name)],
    };
    Ok(declared.iter().flat_map(of_one).collect())
}

/// Makes what is missing.
///
/// # Errors
/// What passes by itself. Of anything else the log tells: a topic that cannot be made is no reason to serve none.
pub(crate) async fn make(
    declared: &[DeclaredTopic],
    catalog: &Catalog,
    default_partitions: i32,
) -> Result<(), StoreError> {
    if declared.is_empty() {
        return Ok(());
    }
    let topics = catalog.all_topics().await?;
    for declared in declared {
        match make_one(declared, catalog, &topics, default_partitions).await {
            Ok(()) => {}
            Err(error) if error.passes_by_itself() => return Err(error),
            Err(error) => warn!(topic = declared.name, %error, "cannot create or expand a declared topic; skipping it"),
        }
    }
    Ok(())
}

async fn make_one(
    declared: &DeclaredTopic,
    catalog: &Catalog,
    topics: &[Arc<Topic>],
    default_partitions: i32,
) -> Result<(), StoreError> {
    let name = &declared.name;
    let found = match find(declared, topics) {
        Some(topic) => Some(Arc::clone(topic)),
        None => create(declared, catalog, default_partitions).await?,
    };
    let Some(mut topic) = found else { return Ok(()) };
    if let Some(partitions) = declared.partitions.filter(|count| *count > topic.partition_count) {
        let Some(grown) = catalog.grow_topic(name, partitions).await? else { return Ok(()) };
        info!(
            topic = name,
            before = topic.partition_count,
            partitions = grown.partition_count,
            "added partitions to a declared topic"
        );
        topic = grown;
    }
    for difference in differences_of(declared, &topic) {
        warn!(difference, "existing topic differs from its declaration; update the topic or the declaration");
    }
    Ok(())
}

/// `None` if somebody has deleted it at once.
async fn create(
    declared: &DeclaredTopic,
    catalog: &Catalog,
    default_partitions: i32,
) -> Result<Option<Arc<Topic>>, StoreError> {
    let name = &declared.name;
    let partitions = declared.partitions.unwrap_or(default_partitions);
    let new = NewTopic { name: name.clone(), partition_count: partitions, configs: declared.configs.clone() };
    match catalog.create_topic(&new).await {
        Ok(topic) => {
            info!(topic = name, partitions, "declared topic created");
            Ok(Some(topic))
        }
        // Another gateway was quicker, and may have been told of fewer partitions.
        Err(StoreError::AlreadyExists(_)) => catalog.topic(name).await,
        Err(error) => Err(error),
    }
}

fn find<'t>(declared: &DeclaredTopic, topics: &'t [Arc<Topic>]) -> Option<&'t Arc<Topic>> {
    topics.iter().find(|topic| topic.name == declared.name)
}

fn differences_of(declared: &DeclaredTopic, topic: &Topic) -> Vec<String> {
    let name = &declared.name;
    let mut differences = Vec::new();
    if let Some(partitions) = declared.partitions.filter(|count| *count != topic.partition_count) {
        differences
            .push(format!("topic {name} has partitions={} but is declared with {partitions}", topic.partition_count));
    }
    for (config, value) in &declared.configs {
        let default = topic_config::find(config).map_or("", |def| def.default);
        let found = topic.configs.get(config).map_or(default, String::as_str);
        if found != value {
            differences.push(format!("topic {name} has {config}={found} but is declared with {value}"));
        }
    }
    differences
}
