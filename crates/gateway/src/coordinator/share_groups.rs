//! The membership requests of share groups (KIP-932), and which group IDs a share group can take (api.md 3.13).

use std::sync::Arc;

use groups::{DescribedShareGroup, GroupType, Millis, Rejection, ShareHeartbeatReply, ShareHeartbeatRequest};

use super::{handle::Coordinator, lock::LockedGroup};
use crate::error::ApiError;

impl Coordinator {
    /// ShareGroupHeartbeat.
    pub(crate) async fn share_heartbeat(
        self: &Arc<Self>,
        group_id: &str,
        request: &ShareHeartbeatRequest,
    ) -> Result<Result<ShareHeartbeatReply, Rejection>, ApiError> {
        let received_at = self.clock.now();
        if let Err(rejection) = request.validate(group_id) {
            return Ok(Err(rejection));
        }
        self.check_owned(group_id)?;
        let locked = if request.member_epoch == ShareHeartbeatRequest::JOIN {
            // The client may have created its topics a moment ago, through any gateway.
            self.environments.refresh(&self.store.catalog).await?;
            self.lock_or_create_share_group(group_id).await?
        } else {
            self.try_refresh_environment().await;
            self.lock(group_id).await?.ok_or_else(|| Rejection::group_not_found(group_id))
        };
        let mut locked = match locked {
            Ok(locked) => locked,
            Err(rejection) => return Ok(Err(rejection)),
        };
        let environment = self.environments.get(group_id);
        let config = environment.share_config;
        let (mut reply, outcome) = match locked.state.group.share_heartbeat(self.clock.now(), environment, request) {
            Ok(accepted) => accepted,
            Err(rejection) => return Ok(Err(rejection)),
        };
        self.apply(&mut locked, outcome).await?;
        // Clients also use the interval as the request timeout, so a short one would overload a slow group.
        let is_slow = self.clock.now() - received_at > Millis::from(config.waiting_heartbeat_interval_ms / 2);
        if is_slow && reply.heartbeat_interval_ms == config.waiting_heartbeat_interval_ms {
            reply.heartbeat_interval_ms = config.heartbeat_interval_ms;
        }
        Ok(Ok(reply))
    }

    /// ShareGroupDescribe, for one group. A group that only SQL workers have used is an empty share group.
    pub(crate) async fn describe_share_group(
        self: &Arc<Self>,
        group_id: &str,
    ) -> Result<Result<DescribedShareGroup, Rejection>, ApiError> {
        let wrong_type = || Rejection::wrong_group_type(group_id, GroupType::Share);
        if let Some(locked) = self.lock(group_id).await? {
            return Ok(locked.state.group.describe_share_group().ok_or_else(wrong_type));
        }
        Ok(if self.store.groups.group_use(group_id).await?.has_queues {
            Ok(DescribedShareGroup::default())
        } else if self.has_offsets(group_id).await? {
            Err(wrong_type())
        } else {
            Err(Rejection::group_not_found(group_id))
        })
    }

    /// Whether this gateway coordinates a share group with this ID. Never waits for the group.
    pub(crate) fn is_share_group(&self, group_id: &str) -> bool {
        self.slot_of(group_id).is_ok_and(|slot| slot.is_share_group(group_id))
    }

    /// As in Kafka, the ID of another Kafka consumer's group is rejected even if that group is empty. The exception is
    /// an empty group with queues, which SQL workers use or an older gateway has stored as a classic group.
    pub(super) async fn lock_or_create_share_group(
        self: &Arc<Self>,
        group_id: &str,
    ) -> Result<Result<LockedGroup, Rejection>, ApiError> {
        let mut locked = self.lock_or_make(group_id).await?;
        if locked.state.group.group_type() == GroupType::Share {
            return Ok(Ok(locked));
        }
        let wrong_type = Rejection::wrong_group_type(group_id, GroupType::Share);
        if !locked.state.group.is_idle() {
            return Ok(Err(wrong_type));
        }
        let used = self.membership.within_lease(self.store.groups.group_use(group_id)).await?;
        if !used.has_queues && (locked.state.saved.is_some() || used.has_kafka_offsets) {
            return Ok(Err(wrong_type));
        }
        match locked.state.group.convert_to_share(self.clock.now()) {
            Ok(outcome) => self.apply(&mut locked, outcome).await?,
            Err(rejection) => return Ok(Err(rejection)),
        }
        Ok(Ok(locked))
    }
}
