//! Converts a group between the classic and the consumer protocol, through the classic group's stored form.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::{
    config::Environment,
    group::{ConsumerGroup, INITIAL_EPOCH},
    member::{ClassicState, Consumer, ConsumerState},
};
use crate::{
    consumer_protocol::{CONSUMER_PROTOCOL_TYPE, ClassicAssignment, ClassicSubscription, encode_assignment},
    error::{GroupError, Rejection},
    membership::{Membership, Subscription},
    partition::Partition,
    settings::Settings,
    stored::{CLASSIC_VERSION, StoredClassicGroup, StoredClassicMember, StoredClassicProtocol, StoredClassicState},
    time::Millis,
};

impl ConsumerGroup {
    /// Creates the consumer group that replaces a classic group. Its members keep their generation and partitions.
    pub(crate) fn from_classic(
        id: &str,
        settings: &Settings,
        environment: Environment,
        classic: StoredClassicGroup,
        now: Millis,
    ) -> Result<ConsumerGroup, Rejection> {
        if classic.members.is_empty() {
            return Ok(ConsumerGroup::with_members(id, settings, environment, Membership::new(INITIAL_EPOCH)));
        }
        let reject = |reason: &str| {
            let message = format!("Cannot convert classic group {id} to the consumer protocol: {reason}.");
            Rejection::new(GroupError::GroupIdNotFound, message)
        };
        if classic.is_placeholder() {
            return Err(reject("it was written by a newer gateway; upgrade this one"));
        }
        if !environment.config.migration_policy.allows_upgrade() {
            return Err(reject("group.consumer.migration.policy does not allow it"));
        }
        if classic.protocol_type.as_deref() != Some(CONSUMER_PROTOCOL_TYPE) {
            return Err(reject("its members are not Kafka consumers"));
        }
        if classic.members.len() > environment.config.max_size {
            return Err(reject("it has more members than group.consumer.max.size allows"));
        }
        let members = Membership::new(classic.generation.max(INITIAL_EPOCH));
        let mut group = ConsumerGroup::with_members(id, settings, environment, members);
        for member in classic.members {
            let member_id = member.member_id.clone();
            let converted = group.convert_member(member, classic.generation, classic.protocol_name.as_deref());
            group.put(converted.map_err(reject)?);
            group.restart_session(now, &member_id);
        }
        // The leader's assignment need not match the subscriptions, so the target is always computed again.
        group.members.bump_epoch();
        Ok(group)
    }

    fn convert_member(
        &self,
        member: StoredClassicMember,
        generation: i32,
        protocol: Option<&str>,
    ) -> Result<Consumer, &'static str> {
        let selected = member.protocols.iter().find(|it| Some(&*it.name) == protocol).or(member.protocols.first());
        let subscription = selected.and_then(|selected| ClassicSubscription::parse(&selected.metadata));
        let subscription = subscription.ok_or("a member's subscription is malformed")?;
        let assignment = ClassicAssignment::parse(&member.assignment).ok_or("a member's assignment is malformed")?;
        if assignment.has_user_data {
            return Err("its assignor sends user data, which would be lost; switch to a built-in assignor first");
        }
        let target = self.existing_partitions(&assignment.partitions);
        // A cooperative member keeps consuming the partitions that it reported until it has rejoined without them.
        let reported = self.existing_partitions(&subscription.owned);
        let with_epoch = |partition: &Partition| (*partition, generation);
        Ok(Consumer {
            id: member.member_id,
            instance_id: member.instance_id,
            rack_id: subscription.rack_id,
            client_id: member.client_id,
            client_host: member.client_host,
            subscription: Subscription::of_names(subscription.topics),
            topics_hash: 0,
            epoch: generation,
            previous_epoch: generation,
            state: ConsumerState {
                rebalance_timeout_ms: member.rebalance_timeout_ms,
                assigned: target.iter().map(with_epoch).collect(),
                revoking: reported.difference(&target).map(with_epoch).collect(),
                classic: Some(ClassicState {
                    session_timeout_ms: member.session_timeout_ms,
                    protocols: member.protocols,
                }),
                ..ConsumerState::default()
            },
            target,
        })
    }

    pub(super) fn can_downgrade(&self) -> bool {
        self.environment.config.migration_policy.allows_downgrade()
            && (1..=self.settings.max_size).contains(&self.members.len())
            && self.members.iter().all(Consumer::is_classic)
    }

    /// The classic group that replaces this one. All members must be classic.
    pub(super) fn to_classic(&self, now: Millis, needs_rebalance: bool) -> StoredClassicGroup {
        let classic = || self.members.iter().filter_map(|member| Some((member, member.state.classic.as_ref()?)));
        let mut candidates = classic().take(1).flat_map(|(_, state)| &state.protocols).map(|it| &it.name);
        let protocol_name = candidates.find(|name| self.is_common_protocol(name)).cloned();
        let members = classic().map(|(member, state)| {
            let protocol = state.protocols.iter().find(|it| Some(&it.name) == protocol_name.as_ref());
            StoredClassicMember {
                member_id: member.id.clone(),
                instance_id: member.instance_id.clone(),
                client_id: member.client_id.clone(),
                client_host: member.client_host.clone(),
                session_timeout_ms: state.session_timeout_ms,
                rebalance_timeout_ms: member.state.rebalance_timeout_ms,
                protocols: state.protocols.clone(),
                assignment: protocol.map(|it| self.encode_assignment(it, member.owned())).unwrap_or_default(),
            }
        });
        StoredClassicGroup {
            version: CLASSIC_VERSION,
            state: StoredClassicState::Stable,
            state_since: now,
            // Members that were up to date can still commit, and are asked to rejoin instead of being fenced.
            generation: self.members.saved_group_epoch(),
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.to_owned()),
            leader: classic().next().map(|(member, _)| member.id.clone()),
            members: members.collect(),
            protocol_name,
            needs_rebalance,
        }
    }

    /// Translates topic names to IDs, omitting unknown topics.
    pub(super) fn existing_partitions(&self, partitions: &[(String, i32)]) -> BTreeSet<Partition> {
        let topics = &self.environment.topics;
        let find = |(name, index): &(String, i32)| Some(Partition { topic_id: topics.topic(name)?.id, index: *index });
        partitions.iter().filter_map(find).collect()
    }

    pub(super) fn encode_assignment<'a>(
        &self,
        protocol: &StoredClassicProtocol,
        partitions: impl Iterator<Item = &'a Partition>,
    ) -> Bytes {
        let topics = Partition::by_topic(partitions).into_iter();
        let named: BTreeMap<&str, Vec<i32>> =
            topics.filter_map(|(id, indexes)| Some((self.environment.topics.name(id)?, indexes))).collect();
        encode_assignment(&protocol.metadata, &named)
    }
}
