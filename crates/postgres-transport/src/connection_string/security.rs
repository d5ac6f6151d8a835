//! The parameters that govern TLS and authentication.

use std::path::PathBuf;

use openssl::ssl::SslVersion;

use super::parameters::Parameters;

/// Ordered from weakest to strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SslMode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

const SSL_MODES: [(&str, SslMode); 6] = [
    ("disable", SslMode::Disable),
    ("allow", SslMode::Allow),
    ("prefer", SslMode::Prefer),
    ("require", SslMode::Require),
    ("verify-ca", SslMode::VerifyCa),
    ("verify-full", SslMode::VerifyFull),
];

/// The values of `channel_binding`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BindingPolicy {
    Disable,
    Prefer,
    Require,
}

impl BindingPolicy {
    pub(super) fn read(parameters: &Parameters) -> Result<BindingPolicy, String> {
        let choices = [
            ("disable", BindingPolicy::Disable),
            ("prefer", BindingPolicy::Prefer),
            ("require", BindingPolicy::Require),
        ];
        Ok(parameters.choice("channel_binding", &choices)?.unwrap_or(BindingPolicy::Prefer))
    }
}

#[derive(Clone)]
pub(crate) struct TlsOptions {
    pub(crate) mode: SslMode,
    /// Start the handshake without an SSLRequest (PostgreSQL 17 and later).
    pub(crate) direct: bool,
    pub(crate) sni: bool,
    pub(crate) min_version: SslVersion,
    pub(crate) max_version: SslVersion,
    pub(crate) root_certificate: Option<String>,
    pub(crate) crl: Option<String>,
    pub(crate) crl_directory: Option<String>,
    pub(crate) send_certificate: bool,
    pub(crate) certificate: Option<String>,
    pub(crate) key: Option<String>,
    pub(crate) key_password: String,
    /// `~/.postgresql`
    pub(crate) default_directory: Option<PathBuf>,
}

impl TlsOptions {
    pub(super) fn read(parameters: &Parameters) -> Result<TlsOptions, String> {
        let system_roots = parameters.get("sslrootcert") == Some("system");
        let default_mode = if system_roots { SslMode::VerifyFull } else { SslMode::Prefer };
        let mode = parameters.choice("sslmode", &SSL_MODES)?.unwrap_or(default_mode);
        if system_roots && mode != SslMode::VerifyFull {
            return Err("sslrootcert=system requires host name verification; use sslmode=verify-full".to_owned());
        }
        let direct = parameters.choice("sslnegotiation", &[("postgres", false), ("direct", true)])?.unwrap_or(false);
        if direct && mode < SslMode::Require {
            return Err("sslnegotiation=direct requires TLS; use sslmode=require or sslmode=verify-full".to_owned());
        }
        if parameters.choice("gssencmode", &[("disable", false), ("prefer", false), ("require", true)])? == Some(true) {
            return Err("gssencmode=require is not supported; use gssencmode=disable and sslmode=verify-full".into());
        }
        let (min_version, max_version) = versions(parameters)?;
        Ok(TlsOptions {
            mode,
            direct,
            sni: parameters.choice("sslsni", &[("0", false), ("1", true)])?.unwrap_or(true),
            min_version,
            max_version,
            root_certificate: parameters.owned("sslrootcert"),
            crl: parameters.owned("sslcrl"),
            crl_directory: parameters.owned("sslcrldir"),
            send_certificate: parameters.choice("sslcertmode", &[("allow", true), ("disable", false)])?.unwrap_or(true),
            certificate: parameters.owned("sslcert"),
            key: parameters.owned("sslkey"),
            key_password: parameters.owned("sslpassword").unwrap_or_default(),
            default_directory: parameters.in_home(".postgresql"),
        })
    }
}

fn versions(parameters: &Parameters) -> Result<(SslVersion, SslVersion), String> {
    let versions = [SslVersion::TLS1, SslVersion::TLS1_1, SslVersion::TLS1_2, SslVersion::TLS1_3];
    let names = [("TLSv1", 0), ("TLSv1.1", 1), ("TLSv1.2", 2), ("TLSv1.3", 3)];
    let min: usize = parameters.choice("ssl_min_protocol_version", &names)?.unwrap_or(2);
    let max = parameters.choice("ssl_max_protocol_version", &names)?.unwrap_or(3);
    if min > max {
        return Err(format!(
            "the maximum TLS version is below the minimum; use ssl_max_protocol_version={}",
            names[min].0
        ));
    }
    Ok((versions[min], versions[max]))
}

/// The authentication methods that the gateway implements.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AuthMethod {
    None,
    Password,
    Md5,
    Scram,
}

impl AuthMethod {
    const ALL: [AuthMethod; 4] = [AuthMethod::None, AuthMethod::Password, AuthMethod::Md5, AuthMethod::Scram];

    /// The spelling in `require_auth`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            AuthMethod::None => "none",
            AuthMethod::Password => "password",
            AuthMethod::Md5 => "md5",
            AuthMethod::Scram => "scram-sha-256",
        }
    }

    pub(super) fn allowed(parameters: &Parameters) -> Result<Vec<AuthMethod>, String> {
        let invalid = |reason: &str| format!("require_auth {reason}; use, for example, require_auth=scram-sha-256");
        let entries = parameters.list("require_auth");
        let negated = entries.first().is_none_or(|entry| entry.starts_with('!'));
        let mut names = Vec::new();
        for entry in entries {
            if entry.starts_with('!') != negated {
                return Err(invalid("mixes methods with and without !"));
            }
            let name = &entry[usize::from(negated)..];
            let known = Self::ALL.map(Self::name).contains(&name) || ["gss", "sspi", "oauth"].contains(&name);
            if !known || names.contains(&name) {
                return Err(invalid(&format!("has the unknown or repeated method {name:?}")));
            }
            names.push(name);
        }
        let allowed: Vec<_> =
            Self::ALL.into_iter().filter(|method| names.contains(&method.name()) != negated).collect();
        if allowed.is_empty() { Err(invalid("allows no method that the gateway supports")) } else { Ok(allowed) }
    }
}
