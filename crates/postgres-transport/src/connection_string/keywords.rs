//! The connection parameters that the gateway recognizes.

/// Each parameter with the environment variable that supplies its default.
pub(super) const WITH_VARIABLE: &[(&str, &str)] = &[
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("port", "PGPORT"),
    ("dbname", "PGDATABASE"),
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("options", "PGOPTIONS"),
    ("connect_timeout", "PGCONNECT_TIMEOUT"),
    ("require_auth", "PGREQUIREAUTH"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("requirepeer", "PGREQUIREPEER"),
    ("gssencmode", "PGGSSENCMODE"),
    ("sslmode", "PGSSLMODE"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslcertmode", "PGSSLCERTMODE"),
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("sslsni", "PGSSLSNI"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION"),
    ("min_protocol_version", "PGMINPROTOCOLVERSION"),
];

const WITHOUT_VARIABLE: &[&str] = &[
    "service",
    "sslpassword",
    "keepalives",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_count",
    "tcp_user_timeout",
    "target_session_attrs",
    "statement-cache-capacity",
];

/// None of these restricts a connection that the gateway can make.
const WITHOUT_EFFECT: &[&str] = &[
    "application_name",
    "fallback_application_name",
    "client_encoding",
    "load_balance_hosts",
    "sslcompression",
    "max_protocol_version",
    "krbsrvname",
    "gsslib",
    "gssdelegation",
];

pub(super) fn is_known(name: &str) -> bool {
    WITH_VARIABLE.iter().any(|(known, _)| *known == name)
        || WITHOUT_VARIABLE.contains(&name)
        || WITHOUT_EFFECT.contains(&name)
}

/// Translates libpq's and sqlx's alternative spellings.
///
/// # Errors
/// The parameter is unknown or unsupported; the message says what to write instead.
pub(super) fn canonical(name: &str, value: &str) -> Result<(String, String), String> {
    if let Some(setting) = name.strip_prefix("options[").and_then(|rest| rest.strip_suffix(']')) {
        let escaped = value.replace('\\', r"\\").replace(' ', r"\ ");
        return Ok(("options".to_owned(), format!("-c {setting}={escaped}")));
    }
    let (name, value) = match (name, value) {
        ("ssl", "true") | ("requiressl", "1") => ("sslmode", "require"),
        ("requiressl", "0") => ("sslmode", "prefer"),
        ("ssl-mode", _) => ("sslmode", value),
        ("ssl-root-cert" | "ssl-ca", _) => ("sslrootcert", value),
        ("ssl-cert", _) => ("sslcert", value),
        ("ssl-key", _) => ("sslkey", value),
        _ if is_known(name) => (name, value),
        _ => return Err(rejection(name)),
    };
    Ok((name.to_owned(), value.to_owned()))
}

fn rejection(name: &str) -> String {
    let remedy = match name {
        "ssl" | "requiressl" => "use sslmode=require or sslmode=disable instead",
        "replication" | "sslkeylogfile" => "remove it",
        "scram_client_key" | "scram_server_key" => "use password=PASSWORD instead",
        "sslfactory" | "sslhostnameverifier" | "socketFactory" => {
            "it names a Java class; use sslmode=verify-full&sslrootcert=FILE instead"
        }
        _ if name.starts_with("oauth_") => "remove it and supply a password or token with --database-password-command",
        _ => return format!("unknown parameter {name}; correct its spelling or remove it"),
    };
    format!("the parameter {name} is not supported: {remedy}")
}
