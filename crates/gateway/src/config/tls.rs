use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::{Contradiction, PrincipalMapping};

/// Listeners with SSL in the name of their protocol.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "TLS")]
pub struct TlsConfig {
    /// Comma-separated PEM files with the server certificate, chain and private key (Kafka: `ssl.keystore.location`)
    ///
    /// One file can contain all three. The files are reloaded when they change.
    #[arg(long, value_delimiter = ',', value_name = "FILE")]
    pub ssl_keystore_location: Vec<PathBuf>,

    /// Comma-separated PEM files with the CA certificates for verifying clients (Kafka: `ssl.truststore.location`)
    ///
    /// The files are reloaded when they change.
    #[arg(long, value_delimiter = ',', value_name = "FILE")]
    pub ssl_truststore_location: Vec<PathBuf>,

    /// Comma-separated PEM files with certificate revocation lists (CRLs) for client certificates
    ///
    /// The files are reloaded when they change.
    #[arg(long, value_delimiter = ',', value_name = "FILE")]
    pub ssl_crl_location: Vec<PathBuf>,

    /// Client certificate authentication (mutual TLS) on `SSL` listeners (Kafka: `ssl.client.auth`)
    ///
    /// Requires `--ssl-truststore-location`. `SASL_SSL` listeners never request a client certificate.
    #[arg(long, default_value = "none", value_name = "MODE")]
    pub ssl_client_auth: ClientAuth,

    /// Comma-separated TLS versions to accept (Kafka: `ssl.enabled.protocols`)
    #[arg(long, value_delimiter = ',', default_value = "TLSv1.2,TLSv1.3", value_name = "VERSION")]
    pub ssl_enabled_protocols: Vec<TlsVersion>,

    /// Comma-separated rules that map a client certificate's distinguished name to a user name
    /// (Kafka: `ssl.principal.mapping.rules`)
    ///
    /// A rule is `DEFAULT`, which keeps the whole name, or `RULE:PATTERN/REPLACEMENT/`, optionally followed by `L`
    /// (lowercase) or `U` (uppercase). The first matching rule applies. If none matches, the client is rejected.
    #[arg(long, default_value = "DEFAULT", value_name = "RULES")]
    pub ssl_principal_mapping_rules: PrincipalMapping,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ClientAuth {
    /// Do not request a certificate
    None,
    /// Request a certificate; a client without one is `User:ANONYMOUS`
    Requested,
    /// Reject clients without a valid certificate
    Required,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum TlsVersion {
    #[value(name = "TLSv1.2")]
    V1_2,
    #[value(name = "TLSv1.3")]
    V1_3,
}

impl TlsConfig {
    /// `need`: which option asks for TLS, if one does.
    pub(super) fn check(&self, need: Option<String>) -> Result<(), Contradiction> {
        if let Some(need) = need.filter(|_| self.ssl_keystore_location.is_empty()) {
            let words = format!("{need} requires a TLS certificate; add --ssl-keystore-location FILE");
            return Err(Contradiction::new(words));
        }
        let asks = self.ssl_client_auth != ClientAuth::None;
        Contradiction::unless(!asks || !self.ssl_truststore_location.is_empty(), || {
            "--ssl-client-auth requires trusted CA certificates; add --ssl-truststore-location FILE".to_owned()
        })
    }
}
