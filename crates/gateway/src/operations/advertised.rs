//! Changes `advertised.listeners` at run time, as Kafka 3 allows.
//!
//! Testcontainers modules do this once they know the published port. The change is kept in memory and other gateways do
//! not see it, so only a gateway with its own PostgreSQL server enables it.

use tracing::info;
use wire::ErrorCode;

use super::shared::Shared;
use crate::{
    config::{Addresses, ListenerConfig, ServerConfig},
    error::Refusal,
};

pub(super) const NAME: &str = "advertised.listeners";

/// Listeners that `value` omits keep their address.
pub(super) fn alter(shared: &Shared, value: &str, validate_only: bool) -> Result<(), Refusal> {
    let invalid = |reason: String| Refusal::new(ErrorCode::InvalidConfig, format!("invalid {NAME}: {reason}"));
    let advertise: Addresses<_> = value.parse().map_err(invalid)?;
    let changed = ServerConfig { advertise: Some(advertise), ..shared.config.clone() };
    let listeners = changed.listeners().map_err(|error| invalid(error.to_string()))?;
    if validate_only {
        return Ok(());
    }
    for (listener, ListenerConfig { advertised, .. }) in shared.endpoints.listeners.iter().zip(listeners) {
        if let Some(address) = advertised {
            listener.advertise(address);
        }
    }
    info!(advertised = shared.advertised_listeners(), "changed the advertised listeners until the next restart");
    shared.endpoints.advertised_changed.notify_one();
    Ok(())
}
