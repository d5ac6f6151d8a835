use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::{Contradiction, PrincipalMapping, Secret};

/// Listeners with SSL in the name of their protocol.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "TLS")]
pub struct TlsConfig {
    /// Server certificate, chain and private key: a JKS or PKCS #12 file, or comma-separated PEM files
    /// (Kafka: `ssl.keystore.location`)
    ///
    /// One PEM file can contain all three. The files are reloaded when they change.
    #[arg(long, value_delimiter = ',', value_name = "FILE")]
    pub ssl_keystore_location: Vec<PathBuf>,

    /// Password of a JKS or PKCS #12 keystore (Kafka: `ssl.keystore.password`)
    #[arg(long, value_name = "PASSWORD", hide_env_values = true)]
    pub ssl_keystore_password: Option<Secret>,

    /// Password of the private key; defaults to the keystore's password (Kafka: `ssl.key.password`)
    #[arg(long, value_name = "PASSWORD", hide_env_values = true)]
    pub ssl_key_password: Option<Secret>,

    /// Private key as PEM text, instead of a file (Kafka: `ssl.keystore.key`)
    #[arg(long, value_name = "PEM", hide_env_values = true)]
    pub ssl_keystore_key: Option<Secret>,

    /// Server certificate and chain as PEM text, instead of a file (Kafka: `ssl.keystore.certificate.chain`)
    #[arg(long, value_name = "PEM", hide_env_values = true)]
    pub ssl_keystore_certificate_chain: Option<Secret>,

    /// Comma-separated JKS, PKCS #12 or PEM files with the CA certificates for verifying clients
    /// (Kafka: `ssl.truststore.location`)
    ///
    /// The files are reloaded when they change.
    #[arg(long, value_delimiter = ',', value_name = "FILE")]
    pub ssl_truststore_location: Vec<PathBuf>,

    /// Password of a JKS or PKCS #12 truststore (Kafka: `ssl.truststore.password`)
    #[arg(long, value_name = "PASSWORD", hide_env_values = true)]
    pub ssl_truststore_password: Option<Secret>,

    /// CA certificates for verifying clients as PEM text, instead of a file (Kafka: `ssl.truststore.certificates`)
    #[arg(long, value_name = "PEM", hide_env_values = true)]
    pub ssl_truststore_certificates: Option<Secret>,

    /// Comma-separated PEM files with certificate revocation lists (CRLs) for client certificates
    ///
    /// The files are reloaded when they change.
    #[arg(long, value_delimiter = ',', value_name = "FILE")]
    pub ssl_crl_location: Vec<PathBuf>,

    /// Client certificate authentication (mutual TLS) on `SSL` listeners (Kafka: `ssl.client.auth`)
    ///
    /// Requires `--ssl-truststore-location`. It does not apply to `SASL_SSL` listeners.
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
        if let Some(need) = need.filter(|_| self.ssl_keystore_location.is_empty() && self.ssl_keystore_key.is_none()) {
            let words = format!("{need} requires a TLS certificate; add --ssl-keystore-location FILE");
            return Err(Contradiction::new(words));
        }
        let asks = self.ssl_client_auth != ClientAuth::None;
        let has_truststore = !self.ssl_truststore_location.is_empty() || self.ssl_truststore_certificates.is_some();
        Contradiction::unless(!asks || has_truststore, || {
            "--ssl-client-auth requires trusted CA certificates; add --ssl-truststore-location FILE".to_owned()
        })
    }
}
