//! Translates rpk's connection options to client properties.

use std::env;

use crate::{
    args::Args,
    client::Properties,
    error::{Error, Result},
};

/// The names for `-X`, each with its older flag and variable.
const OPTIONS: [(&str, &str, &str); 10] = [
    ("brokers", "brokers", "REDPANDA_BROKERS"),
    ("admin.hosts", "api-urls", "REDPANDA_API_ADMIN_ADDRS"),
    ("user", "user", "REDPANDA_SASL_USERNAME"),
    ("pass", "password", "REDPANDA_SASL_PASSWORD"),
    ("sasl.mechanism", "sasl-mechanism", "REDPANDA_SASL_MECHANISM"),
    ("tls.enabled", "", ""),
    ("tls.ca", "tls-truststore", "REDPANDA_TLS_TRUSTSTORE"),
    ("registry.hosts", "", ""),
    ("globals.dial_timeout", "", ""),
    ("globals.retry_timeout", "", ""),
];

/// The value from `-X`, the older flag, `RPK_NAME` or the older variable.
fn option(args: &Args, name: &str) -> Option<String> {
    let (_, flag, variable) = OPTIONS.into_iter().find(|(known, ..)| *known == name)?;
    let set = args.values("config-opt").into_iter().rev().find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let variables = [format!("RPK_{}", name.to_uppercase().replace('.', "_")), variable.to_owned()];
    let values = set.map(str::to_owned).into_iter().chain([args.values(flag).join(",")]);
    values.chain(variables.iter().flat_map(env::var)).find(|value| !value.is_empty())
}

fn with_port(address: &str, port: u16) -> String {
    let address = address.trim().rsplit("://").next().unwrap_or_default();
    if address.contains(':') { address.to_owned() } else { format!("{address}:{port}") }
}

pub(super) fn admin_address(args: &Args) -> String {
    with_port(
        option(args, "admin.hosts").as_deref().and_then(|hosts| hosts.split(',').next()).unwrap_or("127.0.0.1"),
        9644,
    )
}

pub(super) fn properties(args: &Args) -> Result<Properties> {
    let mut names = args.values("config-opt").into_iter().map(|pair| pair.split('=').next().unwrap_or_default());
    if let Some(name) = names.find(|name| OPTIONS.iter().all(|(known, ..)| known != name)) {
        return Err(Error::Usage(format!("-X {name} is not supported")));
    }
    let mut properties = Properties::load(None, &["client.id=rpk", "default.api.timeout.ms=10000"])?;
    let brokers = option(args, "brokers").unwrap_or_else(|| "127.0.0.1".to_owned());
    properties.set(
        "bootstrap.servers",
        &brokers.split(',').map(|broker| with_port(broker, 9092)).collect::<Vec<_>>().join(","),
    );
    let mut protocol = "PLAINTEXT".to_owned();
    let truststore = option(args, "tls.ca").inspect(|path| properties.set("ssl.truststore.location", path));
    if truststore.is_some()
        || args.has("tls-enabled")
        || option(args, "tls.enabled").is_some_and(|value| value != "false")
    {
        protocol = "SSL".to_owned();
    }
    if let Some(user) = option(args, "user") {
        let mechanism = option(args, "sasl.mechanism").map_or("SCRAM-SHA-256".to_owned(), |name| name.to_uppercase());
        let module = if mechanism == "PLAIN" { "plain.PlainLoginModule" } else { "scram.ScramLoginModule" };
        let quoted = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
        let (user, password) = (quoted(&user), quoted(&option(args, "pass").unwrap_or_default()));
        let jaas = format!("org.apache.kafka.common.security.{module} required username={user} password={password};");
        properties.set("sasl.jaas.config", &jaas);
        properties.set("sasl.mechanism", &mechanism);
        protocol.insert_str(0, "SASL_");
    }
    properties.set("security.protocol", &protocol);
    Ok(properties)
}
