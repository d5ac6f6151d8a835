//! SASL authentication with PLAIN or SCRAM, with credentials from a JAAS configuration.

use std::{
    env,
    time::{Duration, Instant},
};

use bytes::Bytes;
use java_config::jaas::{self, Module};
use kafka_protocol::messages::{SaslAuthenticateRequest, SaslHandshakeRequest};

use super::{
    Properties,
    connection::{Connection, Wait},
    scram::{Exchange, Mechanism},
};
use crate::{
    error::{Error, Result, check, check_message},
    output::join,
};

pub(super) struct Sasl {
    pub(super) mechanism: &'static str,
    pub(super) username: String,
    pub(super) password: String,
    /// The username and password are the ID and HMAC of a delegation token (KIP-48).
    pub(super) is_token: bool,
}

impl Sasl {
    pub(super) fn new(properties: &Properties) -> Result<Sasl> {
        if properties.get("sasl.mechanism").is_none() {
            let remedy = "set it to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";
            return Err(Error::Invalid(format!("sasl.mechanism defaults to GSSAPI, which is not supported: {remedy}")));
        }
        let mechanism = properties.choice("sasl.mechanism", &["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])?;
        let module = login_module(properties)?;
        let option = |name: &str| {
            let missing = || Error::Invalid(format!("the JAAS module {} has no {name} option", module.class));
            module.options.get(name).cloned().ok_or_else(missing)
        };
        let is_token = option("tokenauth").is_ok_and(|value| value.eq_ignore_ascii_case("true"));
        Ok(Sasl { mechanism, username: option("username")?, password: option("password")?, is_token })
    }

    pub(super) fn authenticate(&self, connection: &mut Connection, wait: Wait) -> Result<()> {
        let response = connection.call(&SaslHandshakeRequest::default().with_mechanism(self.mechanism.into()), wait)?;
        check(response.error_code).map_err(|error| {
            let enabled = join(&response.mechanisms, ", ");
            error.about(&format!("cannot use {} with {} (enabled: [{enabled}])", self.mechanism, connection.address))
        })?;
        let Some(mechanism) = Mechanism::named(self.mechanism) else {
            return exchange(connection, format!("\0{}\0{}", self.username, self.password), wait).map(drop);
        };
        let scram = Exchange::new(mechanism, &self.username, self.is_token);
        let challenge = exchange(connection, scram.first_message(), wait)?;
        let (proof, expected) = scram.respond(&String::from_utf8_lossy(&challenge), &self.password)?;
        if exchange(connection, proof, wait)?.split(|byte| *byte == b',').next() != Some(expected.as_bytes()) {
            return Err(Error::Invalid(format!("{} sent an invalid SCRAM server signature", connection.address)));
        }
        Ok(())
    }
}

fn exchange(connection: &mut Connection, message: String, wait: Wait) -> Result<Bytes> {
    let response = connection.call(&SaslAuthenticateRequest::default().with_auth_bytes(message.into()), wait)?;
    check_message(response.error_code, &response.error_message)?;
    if let Ok(lifetime_ms @ 1..) = u64::try_from(response.session_lifetime_ms) {
        connection.expires = Instant::now().checked_add(Duration::from_millis(lifetime_ms).mul_f64(0.85));
    }
    Ok(response.auth_bytes)
}

/// `sasl.jaas.config` takes precedence over the `KafkaClient` section of the JVM's JAAS file.
fn login_module(properties: &Properties) -> Result<Module> {
    let (source, modules) = if let Some(config) = properties.get("sasl.jaas.config") {
        let modules = jaas::parse_modules(config);
        ("sasl.jaas.config".to_owned(), modules.map_err(|e| Error::Invalid(format!("invalid sasl.jaas.config: {e}")))?)
    } else {
        let path = ["KAFKA_OPTS", "JAVA_TOOL_OPTIONS"].iter().find_map(|name| jaas::file_in(&env::var(name).ok()?));
        let path = path.ok_or_else(|| {
            let remedy = "set sasl.jaas.config, or -Djava.security.auth.login.config in KAFKA_OPTS";
            Error::Invalid(format!("SASL requires credentials: {remedy}"))
        })?;
        let mut sections = jaas::read(&path).map_err(|error| Error::Invalid(error.to_string()))?;
        (format!("the KafkaClient section of {}", path.display()), sections.remove("KafkaClient").unwrap_or_default())
    };
    let supported =
        |module: &Module| [".PlainLoginModule", ".ScramLoginModule"].iter().any(|c| module.class.ends_with(c));
    let module = modules.into_iter().find(supported);
    module.ok_or_else(|| Error::Invalid(format!("found no PlainLoginModule or ScramLoginModule in {source}")))
}
