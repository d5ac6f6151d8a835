//! Logs rebalances, within limits that keep unstable groups from flooding the log.

use groups::{GroupType, Rebalance};
use tracing::info;

use crate::runtime::log_limit::{LogLimit, shortened};

const PER_GROUP_AND_MINUTE: u32 = 10;
const PER_MINUTE: u32 = 1_000;

#[derive(Debug)]
pub(super) struct RebalanceLog {
    by_group: LogLimit<String>,
    total: LogLimit<()>,
}

impl Default for RebalanceLog {
    fn default() -> Self {
        Self { by_group: LogLimit::per_minute(PER_GROUP_AND_MINUTE), total: LogLimit::per_minute(PER_MINUTE) }
    }
}

impl RebalanceLog {
    pub(super) fn write(&self, group_id: &str, group_type: GroupType, rebalance: &Rebalance) {
        let group = shortened(group_id);
        if self.total.is_exhausted(&()) {
            return;
        }
        let Some(suppressed) = self.by_group.admit(group.clone()).filter(|_| self.total.allows(())) else { return };
        let Rebalance { cause, generation, members } = rebalance;
        info!(
            group,
            group_type = group_type.name(),
            reason = cause.reason.description(),
            member = cause.member_id.as_deref().map(shortened),
            generation,
            members,
            suppressed = (suppressed > 0).then_some(suppressed),
            "group rebalanced"
        );
    }
}
