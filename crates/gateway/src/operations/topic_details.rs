//! Describes topics with their sizes and offsets.

use std::{collections::HashMap, sync::Arc};

use store::{LogEnd, Topic, TopicRef, TopicSize};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
    records::log_ends,
};
use crate::{acl::Operation, error::Refusal};

#[derive(Debug)]
pub(crate) struct SizedTopic {
    pub(crate) topic: Arc<Topic>,
    /// Has only the groups that the caller may describe.
    pub(crate) size: TopicSize,
}

/// The topics that the caller may describe, by name. Only those on the page are measured.
pub(crate) async fn list(caller: Caller<'_>, request: &ListRequest) -> Result<Listing<SizedTopic>, Refusal> {
    let catalog = &caller.shared.store.catalog;
    let (all, _) = catalog.topic_summaries(None).await?.unwrap_or_default();
    let mut names: Vec<&str> = all.iter().map(|topic| topic.name.as_str()).collect();
    names.retain(|name| request.matches(name) && caller.may_describe_topic(name));
    names.sort_unstable();
    let Listing { total, items: names } = request.page(names);
    catalog.refresh(&Vec::from_iter(names.iter().copied().map(TopicRef::Name))).await?;
    let topics = catalog.topics(&names).await?.into_iter().flatten().collect();
    Ok(Listing { total, items: measure(caller, topics).await? })
}

/// A topic and the bounds of each partition. Needs DESCRIBE on the topic.
pub(crate) async fn describe(caller: Caller<'_>, name: &str) -> Result<(SizedTopic, Vec<(i32, LogEnd)>), Refusal> {
    let topic = caller.topic(Operation::Describe, name).await?;
    let ends = log_ends(caller, &topic, None).await?;
    Ok((measure(caller, vec![topic]).await?.pop().ok_or(ErrorCode::UnknownTopicOrPartition)?, ends))
}

/// Omits topics that have just been deleted.
async fn measure(caller: Caller<'_>, topics: Vec<Arc<Topic>>) -> Result<Vec<SizedTopic>, Refusal> {
    let ids: Vec<i64> = topics.iter().map(|topic| topic.id).collect();
    let sizes = caller.shared.store.catalog.sizes_of(Some(&ids)).await?;
    let mut sizes: HashMap<_, _> = sizes.into_iter().map(|size| (size.name.clone(), size)).collect();
    let sized = topics.into_iter().filter_map(|topic| {
        let mut size = sizes.remove(&topic.name)?;
        size.groups.retain(|group| caller.may_describe_group(group));
        Some(SizedTopic { topic, size })
    });
    Ok(sized.collect())
}
