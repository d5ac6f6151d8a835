use std::{
    collections::HashSet,
    sync::{Arc, Mutex, PoisonError, RwLock},
};

use store::{Acl, Security, StoreError};
use tracing::warn;

use super::{
    resource::{Operation, Resource},
    rules::{Asker, Rules},
};
use crate::{
    authentication::Session,
    config::{self, AuthorizerConfig},
    runtime::log_limit::LogLimit,
};

/// Judges by the ACLs of the database, of which it has a copy.
#[derive(Debug)]
pub(crate) struct Authorizer {
    is_on: bool,
    super_users: HashSet<String>,
    /// Where no ACL is about a resource.
    default: bool,
    /// `None` until they have been read.
    rules: RwLock<Option<Arc<Rules>>>,
    /// The ACLs of `rules`, and how often they have changed.
    loaded: Mutex<(HashSet<Acl>, u64)>,
    log_limit: LogLimit,
}

impl Authorizer {
    pub(crate) fn new(config: &AuthorizerConfig) -> Self {
        Self {
            is_on: config.authorizer == config::Authorizer::Standard,
            super_users: config.super_users.iter().cloned().collect(),
            default: config.allow_everyone_if_no_acl_found,
            rules: RwLock::default(),
            loaded: Mutex::default(),
            log_limit: LogLimit::default(),
        }
    }

    pub(crate) fn is_on(&self) -> bool {
        self.is_on
    }

    /// Whether clients can be judged. To refuse them before would be taken for the last word.
    pub(crate) fn is_ready(&self) -> bool {
        !self.is_on || self.rules().is_some()
    }

    /// Goes by what the database says from now on.
    ///
    /// # Errors
    /// As every statement. The rules stay as they were.
    pub(crate) async fn refresh(&self, security: &Security) -> Result<(), StoreError> {
        if self.is_on {
            let acls = security.acls().await?;
            let (set, rules) = (acls.iter().cloned().collect(), Arc::new(Rules::new(acls)));
            let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
            let is_first = self.rules.write().unwrap_or_else(PoisonError::into_inner).replace(rules).is_none();
            if is_first || loaded.0 != set {
                *loaded = (set, loaded.1 + 1);
            }
        }
        Ok(())
    }

    /// Increases whenever the ACLs change.
    pub(crate) fn revision(&self) -> u64 {
        self.loaded.lock().unwrap_or_else(PoisonError::into_inner).1
    }

    /// For a client that need not be connected, such as a group member with a pattern subscription.
    pub(crate) fn may_describe_topic(&self, principal: &str, host: &str, topic: &str) -> bool {
        self.judge_principal(Asker { principal, host }, |rules, asker| {
            rules.judge(asker, Operation::Describe, Resource::Topic(topic)).unwrap_or(self.default)
        })
    }

    pub(super) fn allows(&self, session: &Session, operation: Operation, resource: Resource<'_>) -> bool {
        self.judge(session, |rules, asker| rules.judge(asker, operation, resource).unwrap_or(self.default))
    }

    pub(super) fn allows_some_topic(&self, session: &Session, operation: Operation) -> bool {
        // A name that nobody has stands for all that no ACL is about.
        let unnamed = Resource::Topic("hardcode");
        self.judge(session, |rules, asker| {
            rules.judge(asker, operation, unnamed).unwrap_or(self.default) || rules.allows_some_topic(asker, operation)
        })
    }

    fn judge(&self, session: &Session, judge: impl FnOnce(&Rules, Asker<'_>) -> bool) -> bool {
        if !self.is_on {
            return true;
        }
        let (principal, host) = (session.principal().to_string(), session.peer.ip().to_string());
        self.judge_principal(Asker { principal: &principal, host: &host }, judge)
    }

    fn judge_principal(&self, asker: Asker<'_>, judge: impl FnOnce(&Rules, Asker<'_>) -> bool) -> bool {
        !self.is_on
            || self.super_users.contains(asker.principal)
            || self.rules().is_some_and(|rules| judge(&rules, asker))
    }

    /// A line in the audit log, at most one per address and minute.
    pub(super) fn tell_refusal(&self, session: &Session, api: &str, operation: Operation, resource: Resource<'_>) {
        let (peer, principal) = (session.peer, session.principal());
        if self.log_limit.allows(peer.ip()) {
            warn!(
                target: "audit", %peer, %principal, api, ?operation, ?resource,
                "authorization denied; check the principal's ACLs (logged at most once per minute per client address)"
            );
        }
    }

    fn rules(&self) -> Option<Arc<Rules>> {
        self.rules.read().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
