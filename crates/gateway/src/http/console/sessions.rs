//! Login sessions, which are kept in this gateway's memory.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use axum::http::{
    HeaderMap,
    header::{COOKIE, ORIGIN},
};
use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use ring::digest::{SHA256, digest};

use super::browser_guard::host;
use crate::authentication::{Credentials, Principal};

const LIFETIME: Duration = Duration::from_secs(12 * 3600);
const MAX_SESSIONS: usize = 1_000;
/// So that one user cannot evict the sessions of others.
const MAX_SESSIONS_PER_USER: usize = 20;

#[derive(Clone)]
pub(super) struct LoginSession {
    /// Verified again and again, so that a changed password, a deleted user or an expired token ends the session.
    pub(super) credentials: Credentials,
    pub(super) principal: Principal,
    pub(super) verified_at: Instant,
    started_at: Instant,
}

/// By the digest of the token, so that the time of a lookup reveals nothing about a token.
#[derive(Default)]
pub(super) struct Sessions(Mutex<HashMap<Vec<u8>, LoginSession>>);

impl Sessions {
    /// Returns the session's token.
    pub(super) fn start(&self, credentials: Credentials, principal: Principal) -> String {
        let mut sessions = self.lock();
        let own = sessions.values().filter(|session| session.principal == principal).count();
        if own >= MAX_SESSIONS_PER_USER || sessions.len() >= MAX_SESSIONS {
            let candidates =
                sessions.iter().filter(|(_, session)| own < MAX_SESSIONS_PER_USER || session.principal == principal);
            let oldest = candidates.min_by_key(|(_, session)| session.verified_at).map(|(key, _)| key.clone());
            oldest.and_then(|key| sessions.remove(&key));
        }
        let (token, now) = (BASE64_URL_SAFE_NO_PAD.encode(rand::random::<[u8; 32]>()), Instant::now());
        sessions.insert(key(&token), LoginSession { credentials, principal, verified_at: now, started_at: now });
        token
    }

    pub(super) fn find(&self, token: &str) -> Option<LoginSession> {
        self.lock().get(&key(token)).filter(|session| session.started_at.elapsed() < LIFETIME).cloned()
    }

    pub(super) fn mark_verified(&self, token: &str) {
        if let Some(session) = self.lock().get_mut(&key(token)) {
            session.verified_at = Instant::now();
        }
    }

    pub(super) fn end(&self, token: &str) {
        self.lock().remove(&key(token));
    }

    pub(super) fn remove_expired(&self) {
        self.lock().retain(|_, session| session.started_at.elapsed() < LIFETIME);
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Vec<u8>, LoginSession>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn key(token: &str) -> Vec<u8> {
    digest(&SHA256, token.as_bytes()).as_ref().to_vec()
}

/// Browsers share cookies between the ports of a host, on which several gateways may run.
fn cookie_name(headers: &HeaderMap) -> String {
    format!("pgqueue_console_{}", host(headers).and_then(|host| host.port_u16()).unwrap_or(0))
}

pub(super) fn token(headers: &HeaderMap) -> Option<&str> {
    let name = cookie_name(headers);
    let cookies =
        headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(';'));
    cookies.filter_map(|cookie| cookie.trim().split_once('=')).find(|(one, _)| *one == name).map(|(_, token)| token)
}

/// The `Set-Cookie` value that stores a token or, without one, deletes it. The path defaults to the API's directory,
/// including a reverse proxy's prefix.
pub(super) fn set_cookie(headers: &HeaderMap, token: Option<&str>, has_tls: bool) -> String {
    let is_secure = has_tls || headers.get(ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
    let (secure, expiry) = (if is_secure { "; Secure" } else { "" }, if token.is_some() { "" } else { "; Max-Age=0" });
    format!("{}={}; HttpOnly; SameSite=Strict{secure}{expiry}", cookie_name(headers), token.unwrap_or_default())
}
