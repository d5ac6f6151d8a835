//! libpq's host name verification. OpenSSL's own check rejects an IP address in a DNS name or in the common name.
//! <https://www.postgresql.org/docs/current/libpq-ssl.html#LIBQ-SSL-CERTIFICATES>

use std::net::IpAddr;

use openssl::{nid::Nid, x509::X509Ref};

/// # Errors
/// The certificate is for other hosts, which the message lists.
pub(super) fn verify(certificate: &X509Ref, host: &str) -> Result<(), String> {
    let alternatives: Vec<_> = certificate.subject_alt_names().into_iter().flatten().collect();
    let mut names: Vec<String> = alternatives.iter().filter_map(|name| Some(name.dnsname()?.to_owned())).collect();
    let addresses: Vec<IpAddr> = alternatives.iter().filter_map(|name| ip_address(name.ipaddress()?)).collect();
    let address = host.parse::<IpAddr>().ok();
    // The common name counts only if no alternative name has the host's type.
    let use_common_name = if address.is_some() { addresses.is_empty() } else { names.is_empty() };
    if use_common_name && let Some(entry) = certificate.subject_name().entries_by_nid(Nid::COMMONNAME).next() {
        names.push(String::from_utf8_lossy(entry.data().as_slice()).into_owned());
    }
    if address.is_some_and(|address| addresses.contains(&address)) || names.iter().any(|name| matches(name, host)) {
        return Ok(());
    }
    names.extend(addresses.iter().map(IpAddr::to_string));
    Err(format!(
        "the server's certificate is for {names:?}, not for {host}; use one of these names as the host, or set \
         sslmode=verify-ca and sslrootcert=FILE"
    ))
}

fn ip_address(bytes: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

/// A wildcard stands for exactly one leading label.
fn matches(pattern: &str, host: &str) -> bool {
    let (pattern, host) = (pattern.trim_end_matches('.'), host.trim_end_matches('.'));
    match (pattern.strip_prefix("*."), host.split_once('.')) {
        (Some(suffix), Some((label, domain))) => !label.is_empty() && suffix.eq_ignore_ascii_case(domain),
        _ => pattern.eq_ignore_ascii_case(host),
    }
}
