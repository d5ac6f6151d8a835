//! The requests of the consumer protocol (KIP-848).

use std::sync::Arc;

use groups::{
    ConsumerHeartbeatReply, ConsumerHeartbeatRequest, DescribedConsumerGroup, GroupError, GroupType, Millis, Rejection,
};

use super::handle::Coordinator;
use crate::{error::ApiError, parsing::re2};

impl Coordinator {
    /// ConsumerGroupHeartbeat.
    pub(crate) async fn consumer_heartbeat(
        self: &Arc<Self>,
        group_id: &str,
        request: &ConsumerHeartbeatRequest,
    ) -> Result<Result<ConsumerHeartbeatReply, Rejection>, ApiError> {
        let received_at = self.clock.now();
        if let Err(rejection) = self.validate_heartbeat(group_id, request) {
            return Ok(Err(rejection));
        }
        self.check_owned(group_id)?;
        let locked = if request.member_epoch == ConsumerHeartbeatRequest::JOIN {
            // The client may have created its topics a moment ago, through any gateway.
            self.environments.refresh(&self.store.catalog).await?;
            Some(self.lock_or_make(group_id).await?)
        } else {
            self.try_refresh_environment().await;
            self.lock(group_id).await?
        };
        let Some(mut locked) = locked else { return Ok(Err(self.no_consumer_group(group_id).await?)) };
        let environment = self.environments.get(group_id);
        let config = environment.config;
        match locked.state.group.consumer_heartbeat(self.clock.now(), environment, request) {
            Ok((mut reply, outcome)) => {
                self.apply(&mut locked, outcome).await?;
                // Clients also use the interval as the request timeout, so a short one would overload a slow group.
                let is_slow = self.clock.now() - received_at > Millis::from(config.waiting_heartbeat_interval_ms / 2);
                if is_slow && reply.heartbeat_interval_ms == config.waiting_heartbeat_interval_ms {
                    reply.heartbeat_interval_ms = config.heartbeat_interval_ms;
                }
                Ok(Ok(reply))
            }
            Err(rejection) => Ok(Err(rejection)),
        }
    }

    fn validate_heartbeat(&self, group_id: &str, request: &ConsumerHeartbeatRequest) -> Result<(), Rejection> {
        request.validate(group_id, &self.environments.config.group_consumer_assignors)?;
        let is_leaving = request.member_epoch < ConsumerHeartbeatRequest::JOIN;
        let Some(pattern) = request.topic_pattern.as_ref().filter(|it| !it.regex.is_empty() && !is_leaving) else {
            return Ok(());
        };
        re2::validate(&pattern.regex).map_err(|reason| {
            let message = format!("The subscription pattern `{:.200}` is not valid RE2: {reason}.", pattern.regex);
            Rejection::new(GroupError::InvalidRegularExpression, message)
        })
    }

    /// ConsumerGroupDescribe, for one group.
    pub(crate) async fn describe_consumer_group(
        self: &Arc<Self>,
        group_id: &str,
    ) -> Result<Result<DescribedConsumerGroup, Rejection>, ApiError> {
        let described = self.lock(group_id).await?.map(|locked| locked.state.group.describe_consumer_group());
        Ok(match described {
            Some(described) => described.ok_or_else(|| Rejection::wrong_group_type(group_id, GroupType::Consumer)),
            None => Err(self.no_consumer_group(group_id).await?),
        })
    }

    /// Checks the member that an OffsetFetch names. A gateway that does not coordinate the group cannot do that, and
    /// serves the offsets anyway (api.md 3.8).
    pub(crate) async fn check_offset_fetch(
        self: &Arc<Self>,
        group_id: &str,
        member_id: Option<&str>,
        member_epoch: i32,
    ) -> Result<(), GroupError> {
        match self.lock(group_id).await {
            Ok(Some(locked)) => locked.state.group.check_fetch(member_id, member_epoch),
            Ok(None) | Err(_) => Ok(()),
        }
    }

    /// The error for a group without stored state. One that has only offsets is a classic group.
    async fn no_consumer_group(&self, group_id: &str) -> Result<Rejection, ApiError> {
        Ok(match self.has_offsets(group_id).await? {
            true => Rejection::wrong_group_type(group_id, GroupType::Consumer),
            false => Rejection::group_not_found(group_id),
        })
    }
}
