//! What a request is about, for its trace.

use wire::messages::RequestKind;

#[derive(Debug, Default)]
pub(crate) struct Subject<'r> {
    /// Those that it names; an id has none.
    pub(crate) topics: Vec<&'r str>,
    pub(crate) group: Option<&'r str>,
}

impl<'r> Subject<'r> {
    pub(crate) fn of(request: &'r RequestKind) -> Self {
        macro_rules! names {
            ($topics:expr, $name:ident) => {
                $topics.iter().map(|topic| topic.$name.as_str()).collect()
            };
        }
        let (topics, group): (Vec<&str>, _) = match request {
            RequestKind::Produce(request) => (names!(request.topic_data, name), None),
            RequestKind::Fetch(request) => (names!(request.topics, topic), None),
            RequestKind::ListOffsets(request) => (names!(request.topics, name), None),
            RequestKind::Metadata(request) => {
                let named = request.topics.iter().flatten().filter_map(|topic| topic.name.as_ref());
                (named.map(|name| name.as_str()).collect(), None)
            }
            RequestKind::OffsetCommit(request) => (names!(request.topics, name), Some(&request.group_id)),
            RequestKind::OffsetFetch(request) => {
                let group = request.groups.first().map_or(&request.group_id, |group| &group.group_id);
                let of_groups = request.groups.iter().flat_map(|group| group.topics.iter().flatten());
                let named = of_groups.map(|topic| &topic.name);
                let named = request.topics.iter().flatten().map(|topic| &topic.name).chain(named);
                (named.map(|name| name.as_str()).collect(), Some(group))
            }
            RequestKind::JoinGroup(request) => (Vec::new(), Some(&request.group_id)),
            RequestKind::Heartbeat(request) => (Vec::new(), Some(&request.group_id)),
            RequestKind::LeaveGroup(request) => (Vec::new(), Some(&request.group_id)),
            RequestKind::SyncGroup(request) => (Vec::new(), Some(&request.group_id)),
            RequestKind::ConsumerGroupHeartbeat(request) => {
                let topics = request.subscribed_topic_names.iter().flatten();
                (topics.map(|name| name.as_str()).collect(), Some(&request.group_id))
            }
            RequestKind::ShareGroupHeartbeat(request) => {
                let topics = request.subscribed_topic_names.iter().flatten();
                (topics.map(|name| name.as_str()).collect(), Some(&request.group_id))
            }
            RequestKind::ShareFetch(request) => (Vec::new(), request.group_id.as_ref()),
            RequestKind::ShareAcknowledge(request) => (Vec::new(), request.group_id.as_ref()),
            RequestKind::CreateTopics(request) => (names!(request.topics, name), None),
            RequestKind::OffsetForLeaderEpoch(request) => (names!(request.topics, topic), None),
            RequestKind::OffsetDelete(request) => (names!(request.topics, name), Some(&request.group_id)),
            _ => (Vec::new(), None),
        };
        Self { topics, group: group.map(|group| group.as_str()) }
    }
}
