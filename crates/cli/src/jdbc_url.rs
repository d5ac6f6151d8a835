//! pgJDBC's connection URL, as DataHub is given it, into the one that the gateway takes.

use std::collections::BTreeMap;

/// pgJDBC's `targetServerType` where the primary will do, as the gateway takes it among several hosts.
const SERVER_TYPES: [&str; 4] = ["any", "primary", "master", "preferPrimary"];

/// pgJDBC's security parameters and their names in the gateway's URL. The store rejects the last three, which name Java
/// classes. It does so only if the URL is used, so that `--database-url` can override such a URL.
const SECURITY_PARAMETERS: &[(&str, &str)] = &[
    ("sslmode", "sslmode"),
    ("sslrootcert", "sslrootcert"),
    ("sslcert", "sslcert"),
    ("sslkey", "sslkey"),
    ("sslpassword", "sslpassword"),
    ("sslcrl", "sslcrl"),
    ("sslcrldir", "sslcrldir"),
    ("ssl_min_protocol_version", "ssl_min_protocol_version"),
    ("ssl_max_protocol_version", "ssl_max_protocol_version"),
    ("sslNegotiation", "sslnegotiation"),
    ("channelBinding", "channel_binding"),
    ("requireAuth", "require_auth"),
    ("gssEncMode", "gssencmode"),
    ("sslfactory", "sslfactory"),
    ("sslhostnameverifier", "sslhostnameverifier"),
    ("socketFactory", "socketFactory"),
];

/// Translates `jdbc:postgresql://HOST:PORT/DATABASE?PARAMETERS`. Security parameters and the user get libpq's names; the
/// rest tunes the Java driver and is dropped.
///
/// # Errors
/// A URL that is not pgJDBC's, asks for a standby, or contradicts `username` and `password`.
pub(crate) fn postgres_url(jdbc: &str, username: Option<&str>, password: Option<&str>) -> Result<String, String> {
    let rest = jdbc.strip_prefix("jdbc:postgresql:").ok_or("expected a URL that starts with jdbc:postgresql:")?;
    let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (hosts, database) = match location.strip_prefix("//") {
        Some(address) => address.split_once('/').unwrap_or((address, "")),
        None => ("", location.trim_start_matches('/')),
    };
    let parameters = parameters(query)?;
    let parameter = |name: &str| parameters.get(name).map(String::as_str);
    if let Some(server) = parameter("targetServerType").filter(|server| !SERVER_TYPES.contains(server)) {
        return Err(format!("targetServerType={server} is not supported because the gateway writes; use primary"));
    }
    let user = one_of("user", parameter("user"), "_USERNAME", username)?;
    let password = one_of("password", parameter("password"), "_PASSWORD", password)?;

    let mut url = "postgres://".to_owned();
    if user.is_some() || password.is_some() {
        url.push_str(&encode(user.unwrap_or_default()));
        if let Some(password) = password {
            url.push(':');
            url.push_str(&encode(password));
        }
        url.push('@');
    }
    url.push_str(if hosts.is_empty() { "localhost" } else { hosts });
    url.push('/');
    url.push_str(database);
    let mut separator = '?';
    for (name, value) in connection_parameters(&parameters) {
        url.push_str(&format!("{separator}{name}={}", encode(&value)));
        separator = '&';
    }
    Ok(url)
}

/// The one value that the URL and the variable give, if any.
fn one_of<'a>(
    in_url: &str,
    url_value: Option<&'a str>,
    variable: &str,
    value: Option<&'a str>,
) -> Result<Option<&'a str>, String> {
    match (url_value, value) {
        (Some(one), Some(other)) if one != other => Err(format!(
            "the {in_url} in the URL differs from DATAHUB_PGQUEUE_DATASOURCE{variable}; set only one of them"
        )),
        (one, other) => Ok(one.or(other)),
    }
}

fn parameters(query: &str) -> Result<BTreeMap<String, String>, String> {
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    pairs
        .map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            // The error includes neither: after an unescaped `&`, even the name is part of a password.
            let invalid = |reason| format!("a URL parameter {reason}");
            Ok((decode(name).map_err(invalid)?, decode(value).map_err(invalid)?))
        })
        .collect()
}

/// Those that the gateway takes, under their names in its URL.
fn connection_parameters(parameters: &BTreeMap<String, String>) -> BTreeMap<&'static str, String> {
    let mut translated = BTreeMap::new();
    for (name, value) in parameters {
        let known = SECURITY_PARAMETERS.iter().find(|(jdbc, libpq)| name.eq_ignore_ascii_case(jdbc) || name == libpq);
        let Some(&(_, name)) = known else { continue };
        match (name, value.trim_start_matches("org.postgresql.ssl.")) {
            // pgJDBC's own classes and defaults, which sslmode covers.
            (
                "sslfactory",
                "LibPQFactory" | "jdbc4.LibPQFactory" | "NonValidatingFactory" | "DefaultJavaSSLFactory",
            )
            | ("sslhostnameverifier", "PGjdbcHostnameVerifier")
            | ("gssencmode", "allow") => {}
            _ => drop(translated.insert(name, value.clone())),
        }
    }
    // pgJDBC: ssl=true without sslmode means verify-full (`SslMode.of`).
    if parameters.get("ssl").is_some_and(|ssl| ssl.is_empty() || ssl.eq_ignore_ascii_case("true")) {
        translated.entry("sslmode").or_insert_with(|| "verify-full".to_owned());
    }
    // Java's default factory verifies the certificate in every mode.
    if parameters.get("sslfactory").is_some_and(|class| class.ends_with(".DefaultJavaSSLFactory"))
        && let Some(mode) = translated.get_mut("sslmode").filter(|mode| *mode == "require")
    {
        "verify-ca".clone_into(mode);
    }
    translated
}

/// Percent-encodes everything that could end a part of a URL.
fn encode(text: &str) -> String {
    let mut encoded = String::with_capacity(text.len());
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' => encoded.push(byte as char),
            _ => encoded.push_str(&format!("%{byte:02X}")),
        }
    }
    encoded
}

/// Undoes percent-encoding; a plus is a blank, as in Java's `URLDecoder`.
fn decode(text: &str) -> Result<String, &'static str> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let [first, tail @ ..] = rest {
        rest = tail;
        match first {
            b'+' => bytes.push(b' '),
            b'%' => {
                let hex = rest.get(..2).and_then(|hex| std::str::from_utf8(hex).ok());
                let byte = hex.and_then(|hex| u8::from_str_radix(hex, 16).ok());
                bytes.push(byte.ok_or("has invalid percent-encoding; write a literal % as %25")?);
                rest = &rest[2..];
            }
            byte => bytes.push(*byte),
        }
    }
    String::from_utf8(bytes).map_err(|_| "is not valid UTF-8 after percent-decoding")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn translate(jdbc: &str) -> Result<String, String> {
        postgres_url(jdbc, Some("data hub"), Some("p@ss/word"))
    }

    #[test]
    fn jdbc_urls_become_postgres_urls() {
        for (jdbc, url) in [
            ("jdbc:postgresql://db:5433/hub", "postgres://data%20hub:p%40ss%2Fword@db:5433/hub"),
            ("jdbc:postgresql://db/hub?ssl=true", "postgres://data%20hub:p%40ss%2Fword@db/hub?sslmode=verify-full"),
            (
                "jdbc:postgresql://db/hub?sslmode=require&ApplicationName=gms&prepareThreshold=0",
                "postgres://data%20hub:p%40ss%2Fword@db/hub?sslmode=require",
            ),
            ("jdbc:postgresql:hub", "postgres://data%20hub:p%40ss%2Fword@localhost/hub"),
            (
                "jdbc:postgresql://db1,db2:5433/hub?targetServerType=primary",
                "postgres://data%20hub:p%40ss%2Fword@db1,db2:5433/hub",
            ),
            ("jdbc:postgresql://[::1]:5432/hub", "postgres://data%20hub:p%40ss%2Fword@[::1]:5432/hub"),
        ] {
            assert_eq!(translate(jdbc).as_deref(), Ok(url), "{jdbc}");
        }
        let own = postgres_url("jdbc:postgresql://db/hub?user=me&password=a%26b", None, None);
        assert_eq!(own.as_deref(), Ok("postgres://me:a%26b@db/hub"));
    }

    #[test]
    fn decoding_errors_do_not_reveal_the_password() {
        for password in ["secret%zz", "secret%ff", "a&secret%zz", "a&secret=%zz"] {
            let error = translate(&format!("jdbc:postgresql://db/hub?password={password}")).unwrap_err();
            assert!(error.contains("percent") && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn what_cannot_be_honoured_is_refused() {
        assert!(translate("jdbc:mysql://db/hub").is_err());
        assert!(translate("jdbc:postgresql://a,b/hub?targetServerType=secondary").unwrap_err().contains("primary"));
        assert!(translate("jdbc:postgresql://db/hub?user=someone").unwrap_err().contains("_USERNAME"));
        assert!(translate("jdbc:postgresql://db/hub?user=%zz").is_err());
    }
}
