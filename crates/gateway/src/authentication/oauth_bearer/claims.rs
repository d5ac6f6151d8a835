//! Validation of a token's claims (RFC 7519, section 4.1). Errors are messages for the client.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;

use super::token::Claims;
use crate::config::OauthBearerConfig;

/// Ten years. A far later expiry would overflow the re-authentication timers of the gateway and of clients.
const MAX_LIFETIME_SECONDS: f64 = 10.0 * 365.0 * 86_400.0;

/// The time until the token expires, including the allowed clock skew.
pub(super) fn lifetime(claims: &Claims, config: &OauthBearerConfig) -> Result<Duration, String> {
    let left = seconds_until(claims, "exp")?.ok_or("the token has no exp claim")?;
    let left = left + f64::from(config.sasl_oauthbearer_clock_skew_seconds);
    Duration::try_from_secs_f64(left.min(MAX_LIFETIME_SECONDS)).map_err(|_| "the token has expired".to_owned())
}

/// The start time, issuer and audience, which only signed tokens must satisfy.
pub(super) fn check_signed(claims: &Claims, config: &OauthBearerConfig) -> Result<(), String> {
    // Kafka compares whole seconds.
    let skew = f64::from(config.sasl_oauthbearer_clock_skew_seconds);
    if seconds_until(claims, "nbf")?.is_some_and(|seconds| seconds.floor() > skew) {
        return Err("the token is not valid yet".to_owned());
    }
    for (name, meaning, expected) in [
        ("iss", "issuer", config.sasl_oauthbearer_expected_issuer.as_slice()),
        ("aud", "audience", config.sasl_oauthbearer_expected_audience.as_slice()),
    ] {
        let is_expected = |value: &str| expected.iter().any(|one| one == value || one.trim() == value);
        if !expected.is_empty() && !strings(claims, name).any(is_expected) {
            return Err(format!("the token's {name} claim does not match the expected {meaning}"));
        }
    }
    Ok(())
}

/// The scope claim is a space-separated string or an array.
pub(super) fn check_scope(claims: &Claims, config: &OauthBearerConfig) -> Result<(), String> {
    let name = &config.sasl_oauthbearer_scope_claim;
    let has_scope = |required: &str| match claims.get(name) {
        Some(Value::String(scopes)) => scopes.split(' ').any(|scope| scope == required),
        _ => strings(claims, name).any(|scope| scope.trim() == required),
    };
    if config.sasl_oauthbearer_required_scope.as_deref().is_none_or(has_scope) {
        return Ok(());
    }
    Err(format!("the token's {name} claim lacks the required scope"))
}

fn seconds_until(claims: &Claims, name: &str) -> Result<Option<f64>, String> {
    let Some(time) = claims.get(name).filter(|time| !time.is_null()) else {
        return Ok(None);
    };
    let time = time.as_f64().ok_or_else(|| format!("the token's {name} claim is not a number"))?;
    Ok(Some(time - SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64()))
}

/// The values of a claim that is a string or an array of strings.
fn strings<'c>(claims: &'c Claims, name: &str) -> impl Iterator<Item = &'c str> {
    let values = match claims.get(name) {
        Some(Value::Array(values)) => values.as_slice(),
        Some(value) => std::slice::from_ref(value),
        None => &[],
    };
    values.iter().filter_map(Value::as_str)
}
