use openssl::{
    pkcs12::{ParsedPkcs12_2, Pkcs12},
    provider::Provider,
    x509::{X509, X509VerifyResult},
};

use super::{Identity, NO_KEY, to_der};

pub(super) fn identity(bytes: &[u8], password: Option<&str>) -> Result<Identity, String> {
    let store = load(bytes, password)?;
    let (key, certificate) = store.pkey.zip(store.cert).ok_or(NO_KEY)?;
    // The other certificates are unordered and can include unrelated CAs.
    let mut others: Vec<X509> = store.ca.into_iter().flatten().collect();
    let mut chain = vec![certificate];
    while let Some(last) = chain.last()
        && let Some(issuer) = others.iter().position(|other| other.issued(last) == X509VerifyResult::OK)
    {
        let issuer = others.swap_remove(issuer);
        if !chain.contains(&issuer) {
            chain.push(issuer);
        }
    }
    Ok(Identity { key: key.private_key_to_pkcs8().map_err(|error| error.to_string())?, chain: to_der(chain)? })
}

pub(super) fn certificates(bytes: &[u8], password: Option<&str>) -> Result<Vec<Vec<u8>>, String> {
    let store = load(bytes, password)?;
    to_der(store.cert.into_iter().chain(store.ca.into_iter().flatten()))
}

fn load(bytes: &[u8], password: Option<&str>) -> Result<ParsedPkcs12_2, String> {
    let store = Pkcs12::from_der(bytes).map_err(|_| "the file is not a valid JKS, PKCS #12 or PEM store")?;
    let password = password.unwrap_or_default();
    if password.contains('\0') {
        return Err("the PKCS #12 password contains a NUL character".to_owned());
    }
    let parsed = store.parse2(password).or_else(|_| {
        // Java 8 and OpenSSL 1 encrypt certificates with RC2. The provider is unloaded again when it is dropped.
        let _legacy = Provider::try_load(None, "legacy", true);
        store.parse2(password)
    });
    parsed.map_err(|errors| {
        let reasons: Vec<_> = errors.errors().iter().filter_map(openssl::error::Error::reason).collect();
        if reasons.contains(&"mac verify failure") {
            "the PKCS #12 password is wrong or missing".to_owned()
        } else {
            format!(
                "cannot decrypt the PKCS #12 file ({}); the key must have the store's password, and RC2 requires \
                 OpenSSL's legacy provider",
                reasons.join(", ")
            )
        }
    })
}
