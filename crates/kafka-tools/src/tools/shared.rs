//! The definition of a tool, and the options that several tools share.

use std::{
    process::ExitCode,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use regex::Regex;

use crate::{
    args::{Args, Flag, Kind},
    client::{Client, Properties},
    error::{Error, Result},
};

pub(crate) struct Tool {
    pub(crate) name: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) flags: &'static [Flag],
    pub(crate) run: fn(&Args) -> Result<ExitCode>,
    /// The exit code for invalid options.
    pub(crate) usage_status: u8,
    /// The exit code for `--help`.
    pub(crate) help_status: u8,
}

impl Tool {
    pub(super) const fn new(
        name: &'static str,
        summary: &'static str,
        flags: &'static [Flag],
        run: fn(&Args) -> Result<ExitCode>,
    ) -> Tool {
        Tool { name, summary, flags, run, usage_status: 1, help_status: 1 }
    }
}

pub(super) const SERVER_HELP: &str = "Comma-separated HOST:PORT addresses of brokers. Required.";
pub(super) const CONFIG_HELP: &str = "File with Java client properties, such as security.protocol.";
pub(super) const USE_BOOTSTRAP_SERVER: &str = "use --bootstrap-server with the address of a broker";

pub(super) const BOOTSTRAP_SERVER: Flag = Flag("bootstrap-server", Kind::Value, SERVER_HELP);
pub(super) const COMMAND_CONFIG: Flag = Flag("command-config", Kind::Value, CONFIG_HELP);
pub(super) const BOOTSTRAP_CONTROLLER: Flag = Flag("bootstrap-controller|C", Kind::Unsupported, USE_BOOTSTRAP_SERVER);
pub(super) const CONTROLLER: Flag =
    Flag("bootstrap-controller|C", Kind::Value, "The address of a controller, in place of --bootstrap-server.");
pub(super) const ZOOKEEPER: Flag = Flag("zookeeper", Kind::Unsupported, USE_BOOTSTRAP_SERVER);

/// The properties from `--command-config`, `--command-property` and `--bootstrap-server`, in rising precedence.
pub(super) fn client_properties(args: &Args) -> Result<Properties> {
    let servers = args.required("bootstrap-server")?;
    let mut properties = Properties::load(args.value("command-config"), &args.values("command-property"))?;
    properties.set("bootstrap.servers", servers);
    Ok(properties)
}

pub(super) fn admin_client(args: &Args) -> Result<Client> {
    Client::new(&client_properties(args)?)
}

/// Accepts `--bootstrap-controller` in place of `--bootstrap-server`.
pub(super) fn controller_client(args: &Args) -> Result<Client> {
    let servers = args.required(args.exactly_one(&["bootstrap-server", "bootstrap-controller"])?)?;
    let mut properties = Properties::load(args.value("command-config"), &[])?;
    properties.set("bootstrap.servers", servers);
    Client::new(&properties)
}

/// The body of a successful response. Every failure is retriable.
pub(super) fn http_get(url: &str, authorization: Option<&str>, timeout: Duration) -> Result<String> {
    let agent = ureq::Agent::config_builder().timeout_global(Some(timeout)).proxy(None).build().new_agent();
    let request =
        authorization.into_iter().fold(agent.get(url), |request, value| request.header("Authorization", value));
    let body = request.call().and_then(|mut response| response.body_mut().read_to_string());
    body.map_err(|error| Error::Unavailable(format!("{url}: {error}")))
}

/// Compiles an expression that must match a whole name, like Java's `String.matches`.
pub(super) fn whole_match(pattern: &str) -> Result<Regex> {
    Regex::new(pattern)
        .and_then(|_| Regex::new(&format!("^(?:{pattern})$")))
        .map_err(|error| Error::Invalid(format!("{pattern} is an invalid regex: {error}")))
}

/// A `--topic` pattern: commas separate alternatives, and spaces and surrounding quotes are ignored
/// (Kafka: `TopicFilter`).
pub(super) fn topic_pattern(pattern: &str) -> Result<Regex> {
    whole_match(pattern.replace(',', "|").replace(' ', "").trim_matches(['"', '\'']))
}

/// Milliseconds since the Unix epoch.
pub(super) fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |elapsed| elapsed.as_millis() as i64)
}

/// Formats a float like Java's `toString`: `1.0`, `0.001`, `1.0E7`.
pub(super) fn java_float<T: Into<f64> + Copy + std::fmt::Debug + std::fmt::UpperExp>(number: T) -> String {
    let magnitude = number.into().abs();
    if magnitude.is_infinite() {
        return format!("{number:?}").replace("inf", "Infinity");
    }
    if magnitude == 0.0 || magnitude.is_nan() || (1e-3..1e7).contains(&magnitude) {
        return format!("{number:?}");
    }
    let scientific = format!("{number:E}");
    if scientific.contains('.') { scientific } else { scientific.replace('E', ".0E") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn floats_are_formatted_as_in_java() {
        let formatted = [0.0, 1024.0, 0.001, 1e7, -1.25e-4, f64::NEG_INFINITY, f64::NAN].map(java_float);
        assert_eq!(formatted, ["0.0", "1024.0", "0.001", "1.0E7", "-1.25E-4", "-Infinity", "NaN"]);
        assert_eq!(java_float(0.1_f32), "0.1");
    }

    #[test]
    fn topic_patterns_match_whole_names() {
        let pattern = topic_pattern("'a, b.*'").unwrap();
        assert_eq!(["a", "ab", "bc", "cb"].map(|name| pattern.is_match(name)), [true, false, true, false]);
        assert!(topic_pattern("a)|(b").is_err());
    }
}
