//! The contents of the keystore, the truststore and the revocation lists.

use std::{fs, path::PathBuf};

use java_config::keystore::{self, Identity};

use super::TlsError;
use crate::config::{Secret, TlsConfig};

/// Compared with a later read to detect changed files.
#[derive(PartialEq, Eq)]
pub(super) struct Stores {
    /// One binary store, or PEM texts joined.
    key_store: Vec<u8>,
    trust_stores: Vec<Vec<u8>>,
    pub(super) revocation_lists: Vec<u8>,
}

impl Stores {
    pub(super) fn read(config: &TlsConfig) -> Result<Self, TlsError> {
        let key_text = [&config.ssl_keystore_certificate_chain, &config.ssl_keystore_key];
        Ok(Self {
            key_store: contents("--ssl-keystore-location", &config.ssl_keystore_location, &key_text)?.join(&b'\n'),
            trust_stores: contents(
                "--ssl-truststore-location",
                &config.ssl_truststore_location,
                &[&config.ssl_truststore_certificates],
            )?,
            revocation_lists: contents("--ssl-crl-location", &config.ssl_crl_location, &[])?.join(&b'\n'),
        })
    }

    pub(super) fn identity(&self, config: &TlsConfig) -> Result<Identity, String> {
        let passwords = [&config.ssl_keystore_password, &config.ssl_key_password].map(expose);
        keystore::identity(&self.key_store, passwords[0], passwords[1])
            .map_err(|error| with_remedy(&error, "--ssl-keystore-password and --ssl-key-password"))
    }

    /// The trusted CA certificates, in DER.
    pub(super) fn trusted(&self, config: &TlsConfig) -> Result<Vec<Vec<u8>>, TlsError> {
        let mut trusted = Vec::new();
        for store in &self.trust_stores {
            let certificates = keystore::certificates(store, expose(&config.ssl_truststore_password));
            trusted.extend(
                certificates.map_err(|error| TlsError::TrustStore(with_remedy(&error, "--ssl-truststore-password")))?,
            );
        }
        Ok(trusted)
    }
}

fn contents(option: &'static str, paths: &[PathBuf], texts: &[&Option<Secret>]) -> Result<Vec<Vec<u8>>, TlsError> {
    let files =
        paths.iter().map(|path| fs::read(path).map_err(|error| TlsError::File { option, path: path.clone(), error }));
    files.chain(texts.iter().filter_map(|text| expose(text)).map(|text| Ok(text.into()))).collect()
}

fn expose(secret: &Option<Secret>) -> Option<&str> {
    secret.as_ref().map(Secret::expose)
}

fn with_remedy(error: &java_config::Error, password_options: &str) -> String {
    let message = error.to_string();
    if message.contains("password") { format!("{message}; check {password_options}") } else { message }
}
