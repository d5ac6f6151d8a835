//! The keystore variables of confluentinc/cp-kafka and apache/kafka.

use std::path::Path;

use gateway::config::ListenerConfig;

use super::read_secret;
use crate::kafka_config::settings::Settings;

const SECRETS: &str = "/etc/kafka/secrets";

/// Each variable names a file in [`SECRETS`].
pub(in crate::kafka_config) fn apply(settings: &mut Settings, listeners: &[ListenerConfig]) -> Result<(), String> {
    let uses_tls = listeners.iter().any(|listener| listener.protocol.has_tls());
    let verifies_clients = settings
        .names()
        .filter(|name| name.ends_with("ssl.client.auth"))
        .any(|name| settings.get(name).is_some_and(|mode| !mode.value.eq_ignore_ascii_case("none")));
    for (store, is_needed) in [("keystore", true), ("key", true), ("truststore", verifies_clients)] {
        let filename = settings.take(&format!("ssl.{store}.filename")).filter(|_| is_needed);
        if let Some(filename) = filename {
            let path = Path::new(SECRETS).join(&filename.value);
            settings.set(&format!("ssl.{store}.location"), filename.with(path.to_string_lossy()));
        }
        let credentials = settings.take(&format!("ssl.{store}.credentials")).filter(|_| is_needed && uses_tls);
        if let Some(credentials) = credentials {
            let password = read_secret(&credentials, &Path::new(SECRETS).join(&credentials.value))?;
            settings.set(&format!("ssl.{store}.password"), password);
        }
    }
    Ok(())
}
