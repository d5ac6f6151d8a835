//! Asking others by HTTPS.

use std::{sync::Arc, time::Duration};

use ureq::{
    Agent,
    config::ConfigBuilder,
    tls::{Certificate, RootCerts, TlsConfig, TlsConfigBuilder},
    typestate::AgentScope,
};

/// For what listens on this machine: whoever answers there is believed.
#[must_use]
pub fn local_client(patience: Duration) -> ConfigBuilder<AgentScope> {
    client(patience, TlsConfig::builder().disable_verification(true)).proxy(None)
}

/// With the certificates of the system.
#[must_use]
pub fn https_client(patience: Duration) -> ConfigBuilder<AgentScope> {
    let certificates = rustls_native_certs::load_native_certs().certs;
    let certificates = certificates.iter().map(|certificate| Certificate::from_der(certificate).to_owned());
    client(patience, TlsConfig::builder().root_certs(RootCerts::Specific(Arc::new(certificates.collect()))))
}

fn client(patience: Duration, tls: TlsConfigBuilder) -> ConfigBuilder<AgentScope> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let tls = tls.unversioned_rustls_crypto_provider(provider).build();
    Agent::config_builder().timeout_global(Some(patience)).tls_config(tls)
}
