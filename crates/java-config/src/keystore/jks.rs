use ::jks::{KeyStore, KeyStoreError};

use super::{Identity, NO_KEY};

/// Returns the first key entry in the order of the aliases.
pub(super) fn identity(bytes: &[u8], password: Option<&str>, key_password: Option<&str>) -> Result<Identity, String> {
    let store = load(bytes, password)?;
    let alias = store.aliases().into_iter().filter(|alias| store.is_private_key_entry(alias)).min().ok_or(NO_KEY)?;
    let entry = store.get_private_key_entry(&alias, &latin1(key_password)).map_err(|error| match error {
        KeyStoreError::InvalidDigest => format!("the key password of JKS entry {alias} is wrong or missing"),
        error => format!("cannot decrypt JKS entry {alias}: {error}"),
    })?;
    let chain = entry.certificate_chain.into_iter().map(|certificate| certificate.content).collect();
    Ok(Identity { key: entry.private_key, chain })
}

pub(super) fn certificates(bytes: &[u8], password: Option<&str>) -> Result<Vec<Vec<u8>>, String> {
    let store = load(bytes, password)?;
    let certificate = |alias: &String| match store.get_trusted_certificate_entry(alias) {
        Ok(entry) => Some(entry.certificate),
        Err(_) => store.get_private_key_entry_certificate_chain(alias).ok()?.into_iter().next(),
    };
    Ok(store.aliases().iter().filter_map(certificate).map(|certificate| certificate.content).collect())
}

fn load(bytes: &[u8], password: Option<&str>) -> Result<KeyStore, String> {
    let mut store = KeyStore::new();
    match store.load(bytes, &latin1(password)) {
        Ok(()) => Ok(store),
        // The password only protects the checksum, which Java skips without one. The entries are loaded by now.
        Err(KeyStoreError::InvalidDigest) if password.is_none() => Ok(store),
        Err(KeyStoreError::InvalidDigest) => Err("the JKS password is wrong, or the file is damaged".to_owned()),
        Err(error) => Err(format!("the JKS file is damaged: {error}")),
    }
}

/// The library expands each byte of a password to one UTF-16 code unit.
fn latin1(password: Option<&str>) -> Vec<u8> {
    password.unwrap_or_default().chars().map(|character| u8::try_from(character).unwrap_or(b'?')).collect()
}
