use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError, RwLock},
    time::Duration,
};

use groups::Settings;
use store::{Groups, Registration, Store, StuckAhead};
use tokio::sync::Notify;
use wire::ErrorCode;

use super::{
    active_group::ActiveGroup, clock::MonotonicClock, environment::EnvironmentCache, rebalance_log::RebalanceLog,
    slot::SlotGroups, written::Written,
};
use crate::{acl::Authorizer, config::ServerConfig, membership::Membership, runtime::shutdown::Shutdown};

/// The groups of one gateway.
#[derive(Debug)]
pub(crate) struct Coordinator {
    pub(super) store: Store,
    pub(super) membership: Arc<Membership>,
    pub(super) shutdown: Shutdown,
    pub(super) settings: Settings,
    pub(super) environments: EnvironmentCache,
    pub(super) offsets_retention: Duration,
    pub(super) clock: MonotonicClock,
    /// The slots that are served, by number.
    pub(super) slots: RwLock<BTreeMap<i32, Arc<SlotGroups>>>,
    /// Groups that committed without members since partition leases were written last.
    pub(super) to_register: Mutex<BTreeSet<Registration>>,
    /// A generation has its assignment: its partition leases are due.
    pub(super) assigned: Notify,
    pub(super) written: tokio::sync::Mutex<Written>,
    /// As of the last look.
    pub(super) stuck_ahead: Mutex<Vec<StuckAhead>>,
    pub(super) rebalance_log: RebalanceLog,
}

impl Coordinator {
    pub(crate) fn new(
        config: &ServerConfig,
        store: Store,
        membership: Arc<Membership>,
        authorizer: Arc<Authorizer>,
        shutdown: Shutdown,
    ) -> Arc<Self> {
        Arc::new(Self {
            store,
            membership,
            shutdown,
            settings: config.groups.settings(),
            environments: EnvironmentCache::new(config, authorizer),
            offsets_retention: Duration::from_secs(u64::from(config.groups.offsets_retention_minutes) * 60),
            clock: MonotonicClock::new(),
            slots: RwLock::default(),
            to_register: Mutex::default(),
            assigned: Notify::new(),
            written: tokio::sync::Mutex::default(),
            stuck_ahead: Mutex::default(),
            rebalance_log: RebalanceLog::default(),
        })
    }

    /// The slot of a group.
    ///
    /// # Errors
    /// When the slot is not this gateway's, or its groups are not loaded yet; or no table could hold the id.
    pub(super) fn slot_of(&self, group_id: &str) -> Result<Arc<SlotGroups>, ErrorCode> {
        if !Groups::can_hold(group_id) {
            return Err(ErrorCode::InvalidGroupId);
        }
        let lease = self.membership.slot_of(group_id)?;
        let slots = self.slots.read().unwrap_or_else(PoisonError::into_inner);
        let slot = slots.get(&lease.slot).filter(|slot| slot.lease == lease);
        slot.cloned().ok_or(ErrorCode::CoordinatorLoadInProgress)
    }

    /// Whether this gateway may store and forget the group's offsets now; every gateway may tell them.
    pub(crate) fn check_owned(&self, group_id: &str) -> Result<(), ErrorCode> {
        self.slot_of(group_id).map(drop)
    }

    pub(super) fn served(&self) -> Vec<Arc<SlotGroups>> {
        self.slots.read().unwrap_or_else(PoisonError::into_inner).values().cloned().collect()
    }

    pub(super) fn active_groups(&self) -> Vec<Arc<ActiveGroup>> {
        self.served().iter().flat_map(|slot| slot.active()).collect()
    }
}
