//! Java properties from a file and from `key=value` options, with typed access.

use std::{collections::BTreeMap, fs::File, path::Path, str::FromStr, time::Duration};

use crate::error::{Error, Result};

/// Client properties that load Java classes. Ignoring them would change how the client authenticates or what it sends.
const PLUGINS: &[&str] = &[
    "config.providers",
    "interceptor.classes",
    "sasl.client.callback.handler.class",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "security.providers",
    "ssl.engine.factory.class",
];

#[derive(Clone, Default)]
pub(crate) struct Properties(pub(crate) BTreeMap<String, String>);

impl Properties {
    /// Reads `file`, then applies `overrides`. An override without `=` sets an empty value.
    pub(crate) fn load(file: Option<&str>, overrides: &[&str]) -> Result<Properties> {
        let read = |path| java_config::properties::read(Path::new(path));
        let from_file = file.map(read).transpose().map_err(|error| Error::Invalid(error.to_string()))?;
        Ok(Properties(from_file.unwrap_or_default()).with(overrides))
    }

    /// Like [`Properties::load`], but does not trim the file's values, so a separator can be a space or a tab.
    pub(crate) fn load_untrimmed(file: Option<&str>, overrides: &[&str]) -> Result<Properties> {
        let read = |path| {
            let file = File::open(path).map_err(|error| Error::Invalid(format!("cannot read {path}: {error}")))?;
            java_properties::read(file).map_err(|error| Error::Invalid(format!("cannot parse {path}: {error}")))
        };
        Ok(Properties(file.map(read).transpose()?.into_iter().flatten().collect()).with(overrides))
    }

    fn with(mut self, overrides: &[&str]) -> Properties {
        for pair in overrides {
            let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
            self.set(key, value);
        }
        self
    }

    pub(crate) fn set(&mut self, key: &str, value: &str) {
        self.0.insert(key.to_owned(), value.to_owned());
    }

    pub(crate) fn set_default(&mut self, key: &str, value: &str) {
        self.0.entry(key.to_owned()).or_insert_with(|| value.to_owned());
    }

    /// The value with its surrounding whitespace, which is significant in separators.
    pub(crate) fn raw(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// The trimmed value, unless it is empty.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.raw(key).map(str::trim).filter(|value| !value.is_empty())
    }

    /// A reader or formatter switch: every value other than `true` disables it.
    pub(crate) fn switch(&self, key: &str, default: bool) -> bool {
        self.raw(key).map_or(default, |value| value.trim().eq_ignore_ascii_case("true"))
    }

    pub(crate) fn boolean(&self, key: &str, default: bool) -> Result<bool> {
        Ok(self.choice(key, if default { &["true", "false"] } else { &["false", "true"] })? == "true")
    }

    /// One of `choices`, ignoring case. The first choice is the default.
    pub(crate) fn choice(&self, key: &str, choices: &[&'static str]) -> Result<&'static str> {
        let value = self.get(key);
        let choice = choices.iter().find(|choice| value.is_none_or(|value| choice.eq_ignore_ascii_case(value)));
        choice.copied().ok_or_else(|| self.unsupported(key, &format!("use one of {}", choices.join(", "))))
    }

    pub(crate) fn number<T: FromStr>(&self, key: &str, default: T) -> Result<T> {
        let invalid = |value| Error::Invalid(format!("'{value}' is not a valid number for {key}"));
        self.get(key).map_or(Ok(default), |value| value.parse().map_err(|_| invalid(value)))
    }

    /// Values above 2^31 - 1 ms (24 days) are reduced to that, so that adding them to an `Instant` cannot overflow.
    pub(crate) fn duration(&self, key: &str, default_ms: i32) -> Result<Duration> {
        let ms = self.number(key, u64::from(default_ms.unsigned_abs()))?;
        Ok(Duration::from_millis(ms.min(i32::MAX as u64)))
    }

    /// Not for secrets: the message contains the value.
    pub(crate) fn unsupported(&self, key: &str, remedy: &str) -> Error {
        Error::Invalid(format!("{key}={} is not supported: {remedy}", self.get(key).unwrap_or_default()))
    }

    pub(super) fn reject_plugins(&self) -> Result<()> {
        let plugin = PLUGINS.iter().find(|key| self.get(key).is_some());
        plugin.map_or(Ok(()), |key| Err(self.unsupported(key, "this tool cannot load Java classes")))
    }
}
