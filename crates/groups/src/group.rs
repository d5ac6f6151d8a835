//! A group of any type: the one place that tells them apart.
//!
//! JoinGroup, SyncGroup, Heartbeat, LeaveGroup and the offsets' APIs name a group by its id alone, so every type of
//! group answers each of them.

mod consumer;
mod share;

use std::collections::BTreeSet;

use crate::{
    absent,
    classic::{ClassicGroup, DescribedGroup},
    consumer::{ConsumerGroup, Environment},
    consumer_protocol::CONSUMER_PROTOCOL_TYPE,
    error::GroupError,
    group_type::{GroupType, SHARE_PROTOCOL_TYPE},
    listed_group::ListedGroup,
    outcome::{Outcome, Undo},
    reply::{Awaiting, JoinReply, JoinToken, LeaveReply, Reply, SyncReply, SyncToken},
    request::{CommitRequest, HeartbeatRequest, JoinRequest, LeaveRequest, SyncRequest},
    settings::Settings,
    share::ShareGroup,
    stored::StoredGroup,
    time::Millis,
};

/// A group that a coordinator has in memory.
#[derive(Debug, Clone)]
pub enum Group {
    Classic(ClassicGroup),
    Consumer(ConsumerGroup),
    Share(ShareGroup),
}

impl Group {
    /// A classic group that no member has joined yet.
    pub fn classic(id: &str, settings: &Settings, now: Millis) -> Group {
        Group::Classic(ClassicGroup::new(id, settings, now))
    }

    /// Goes on from what was saved last: same generation, members and assignment; every member has its whole
    /// session timeout to be heard of. Ask [`Group::wake_at`] for the first wake-up.
    ///
    /// A group that has member rows needs [`Group::restore_with_members`].
    pub fn restore(id: &str, settings: &Settings, stored: StoredGroup, now: Millis) -> Group {
        Group::restore_with_members(id, settings, Environment::default(), stored, &[], now)
    }

    /// The same as [`Group::restore`], with the contents of the group's member rows.
    pub fn restore_with_members(
        id: &str,
        settings: &Settings,
        environment: Environment,
        stored: StoredGroup,
        members: &[Vec<u8>],
        now: Millis,
    ) -> Group {
        match stored {
            StoredGroup::Classic(stored) => Group::Classic(ClassicGroup::restore(id, settings, stored, now)),
            StoredGroup::Consumer(stored) => {
                Group::Consumer(ConsumerGroup::restore(id, settings, environment, &stored, members, now))
            }
            StoredGroup::Share(stored) => {
                Group::Share(ShareGroup::restore(id, settings, environment, &stored, members, now))
            }
        }
    }

    pub fn group_type(&self) -> GroupType {
        match self {
            Group::Classic(_) => GroupType::Classic,
            Group::Consumer(_) => GroupType::Consumer,
            Group::Share(_) => GroupType::Share,
        }
    }

    /// JoinGroup: a member wants to be in the next generation. The reply often comes with a later event.
    pub fn join(&mut self, now: Millis, token: JoinToken, request: JoinRequest) -> Outcome {
        match self {
            Group::Classic(group) => group.join(now, token, request).into(),
            Group::Consumer(group) if group.is_empty() => match absent::join(&request) {
                Some(refusal) => reply_now(Reply::Join(token, refusal)),
                None => {
                    *self = Group::classic(group.id(), group.settings(), now);
                    self.join(now, token, request)
                }
            },
            Group::Consumer(group) => {
                let reply = Reply::Join(token, group.classic_join(now, &request));
                Outcome { replies: vec![reply], ..self.finish_consumer_event(now) }
            }
            Group::Share(_) => {
                reply_now(Reply::Join(token, JoinReply::error("", GroupError::InconsistentGroupProtocol)))
            }
        }
    }

    /// SyncGroup: the leader hands the assignment in, the other members wait for it.
    pub fn sync(&mut self, now: Millis, token: SyncToken, request: SyncRequest) -> Outcome {
        match self {
            Group::Classic(group) => group.sync(now, token, request).into(),
            Group::Consumer(group) => {
                reply_now(Reply::Sync(token, group.classic_sync(now, &request).unwrap_or_else(SyncReply::error)))
            }
            Group::Share(_) => reply_now(Reply::Sync(token, absent::sync())),
        }
    }

    /// Heartbeat. Never changes anything that must be saved.
    pub fn heartbeat(&mut self, now: Millis, request: &HeartbeatRequest) -> Result<(), GroupError> {
        match self {
            Group::Classic(group) => group.heartbeat(now, request),
            Group::Consumer(group) => group.classic_heartbeat(now, request),
            Group::Share(_) => Err(absent::heartbeat()),
        }
    }

    /// LeaveGroup. In a classic group, the reply is true whether or not the outcome can be saved.
    pub fn leave(&mut self, now: Millis, request: LeaveRequest) -> (LeaveReply, Outcome) {
        match self {
            Group::Classic(group) => {
                let (reply, outcome) = group.leave(now, request);
                (reply, outcome.into())
            }
            Group::Consumer(group) => (group.classic_leave(now, request), self.finish_consumer_event(now)),
            Group::Share(_) => (absent::leave(&request), Outcome::default()),
        }
    }

    /// OffsetCommit and TxnOffsetCommit: checks the member and refreshes its session. No event may come between the
    /// check and the writing of the offsets that makes another generation.
    pub fn check_commit(&mut self, now: Millis, request: &CommitRequest) -> Result<(), GroupError> {
        match self {
            Group::Classic(group) => group.check_commit(now, request),
            Group::Consumer(group) => group.check_commit(request),
            Group::Share(_) => Err(GroupError::GroupIdNotFound),
        }
    }

    /// Does what is due, in the order of the deadlines. At most one save comes out of it; if more is due,
    /// `wake_at` is not in the future.
    pub fn tick(&mut self, now: Millis) -> Outcome {
        match self {
            Group::Classic(group) => group.tick(now).into(),
            Group::Consumer(group) => {
                group.tick(now);
                self.finish_consumer_event(now)
            }
            Group::Share(group) => {
                group.tick(now);
                share::finish(group, now)
            }
        }
    }

    /// Nobody could be heard for `length`, because the group was in use: every deadline is that much later.
    pub fn pause(&mut self, length: Millis) {
        match self {
            Group::Classic(group) => group.pause(length),
            Group::Consumer(group) => group.pause(length),
            Group::Share(group) => group.members.pause(length),
        }
    }

    /// When [`Group::tick`] is due; it may find nothing to do. `None`: nothing is waited for.
    pub fn wake_at(&self) -> Option<Millis> {
        match self {
            Group::Classic(group) => group.wake_at(),
            Group::Consumer(group) => group.wake_at(),
            Group::Share(group) => group.members.wake_at(),
        }
    }

    /// The connection of a request that waits is gone: no reply is given.
    pub fn cancel(&mut self, now: Millis, request: Awaiting) -> Outcome {
        match self {
            Group::Classic(group) => group.cancel(now, request).into(),
            Group::Consumer(_) | Group::Share(_) => Outcome::default(),
        }
    }

    /// Takes `outcome` back, whose `save` could not be persisted. No other event may have reached the group in
    /// between. `error` answers the request that cannot be kept waiting. Returns the replies that are right in this
    /// case; there is nothing to save.
    pub fn undo(&mut self, now: Millis, outcome: Outcome, error: GroupError) -> Vec<Reply> {
        let Outcome { mut replies, undo, .. } = outcome;
        match undo {
            None => return replies,
            Some(Undo::Classic(undo)) => {
                *self = Group::Classic(undo.take_back(now, &mut replies, error));
                return replies;
            }
            // The classic group's requests are still waiting.
            Some(Undo::Upgrade(group)) => {
                *self = Group::Classic(*group);
                return Vec::new();
            }
            Some(Undo::Downgrade(mut group, journal)) => {
                group.revert(now, journal);
                *self = Group::Consumer(*group);
            }
            Some(Undo::Consumer(journal)) => {
                if let Group::Consumer(group) = self {
                    group.revert(now, journal);
                }
            }
            Some(Undo::Share(journal)) => {
                if let Group::Share(group) = self {
                    group.members.revert(now, journal);
                }
            }
            Some(Undo::Replace(group)) => *self = *group,
        }
        let reject = |reply| match reply {
            Reply::Join(token, _) => Reply::Join(token, JoinReply::error("", error)),
            Reply::Sync(token, _) => Reply::Sync(token, SyncReply::error(error)),
        };
        replies.into_iter().map(reject).collect()
    }

    /// Ends the group here: it was deleted (`CoordinatorNotAvailable`) or another gateway coordinates it
    /// (`NotCoordinator`). The requests that wait hear `error`, later ones COORDINATOR_NOT_AVAILABLE.
    #[must_use = "the replies are to be sent"]
    pub fn close(&mut self, error: GroupError) -> Vec<Reply> {
        match self {
            Group::Classic(group) => group.close(error),
            Group::Consumer(group) => {
                *self = Group::classic(group.id(), group.settings(), 0);
                self.close(error)
            }
            Group::Share(group) => {
                *self = Group::classic(&group.id, &group.settings, 0);
                self.close(error)
            }
        }
    }

    /// Nothing is lost when the group is dropped from memory: no members, and no member id given out.
    pub fn is_idle(&self) -> bool {
        match self {
            Group::Classic(group) => group.is_idle(),
            Group::Consumer(group) => group.is_idle(),
            Group::Share(group) => group.is_idle(),
        }
    }

    /// Neither members nor a rebalance; or the group was closed here.
    pub fn is_empty(&self) -> bool {
        match self {
            Group::Classic(group) => group.is_empty(),
            Group::Consumer(group) => group.is_empty(),
            Group::Share(group) => group.members.is_empty(),
        }
    }

    /// Closed here.
    pub fn is_dead(&self) -> bool {
        match self {
            Group::Classic(group) => group.is_dead(),
            Group::Consumer(_) | Group::Share(_) => false,
        }
    }

    /// The group epoch of a consumer or share group.
    pub fn generation(&self) -> i32 {
        match self {
            Group::Classic(group) => group.generation(),
            Group::Consumer(group) => group.epoch(),
            Group::Share(group) => group.members.group_epoch(),
        }
    }

    /// DescribeGroups, which reports a group of another type than classic as `Dead`.
    pub fn describe(&self) -> DescribedGroup {
        match self {
            Group::Classic(group) => group.describe(),
            Group::Consumer(group) => absent::describe(0, group.id(), false).0,
            Group::Share(group) => absent::describe(0, &group.id, false).0,
        }
    }

    /// ListGroups.
    pub fn list(&self) -> ListedGroup {
        match self {
            Group::Classic(group) => ListedGroup {
                group_id: group.id().to_owned(),
                group_type: GroupType::Classic,
                state: group.state().name(),
                protocol_type: group.protocol_type().to_owned(),
            },
            Group::Consumer(group) => ListedGroup {
                group_id: group.id().to_owned(),
                group_type: GroupType::Consumer,
                state: group.state().name(),
                protocol_type: CONSUMER_PROTOCOL_TYPE.to_owned(),
            },
            Group::Share(group) => ListedGroup {
                group_id: group.id.clone(),
                group_type: GroupType::Share,
                state: group.state(),
                protocol_type: SHARE_PROTOCOL_TYPE.to_owned(),
            },
        }
    }

    /// DeleteGroups: only a group without members can be deleted.
    pub fn check_delete(&self) -> Result<(), GroupError> {
        match self {
            Group::Classic(group) => group.check_delete(),
            Group::Consumer(_) | Group::Share(_) if self.is_empty() => Ok(()),
            Group::Consumer(_) | Group::Share(_) => Err(GroupError::NonEmptyGroup),
        }
    }

    /// OffsetDelete, for the whole request.
    pub fn check_offset_delete(&self) -> Result<(), GroupError> {
        match self {
            Group::Classic(group) => group.check_offset_delete(),
            Group::Consumer(_) => Ok(()),
            Group::Share(_) => Err(GroupError::GroupIdNotFound),
        }
    }

    /// OffsetDelete, for one topic.
    pub fn check_offset_delete_of(&self, topic: &str) -> Result<(), GroupError> {
        match self {
            Group::Classic(group) => group.check_offset_delete_of(topic),
            Group::Consumer(group) if group.is_subscribed_to(topic) => Err(GroupError::GroupSubscribedToTopic),
            Group::Consumer(_) => Ok(()),
            Group::Share(_) => Err(GroupError::GroupIdNotFound),
        }
    }

    /// Topics whose offsets do not expire, however old, since the group has members that read them; `None`: all
    /// topics, as long as it is not known which (KIP-211). The offsets of other topics expire as those of a simple
    /// group.
    pub fn needed_topics(&self) -> Option<BTreeSet<String>> {
        match self {
            Group::Classic(group) => group.needed_topics().cloned(),
            Group::Consumer(group) => group.needed_topics(),
            Group::Share(_) => None,
        }
    }
}

fn reply_now(reply: Reply) -> Outcome {
    Outcome { replies: vec![reply], ..Outcome::default() }
}
