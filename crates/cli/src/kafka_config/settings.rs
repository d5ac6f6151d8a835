//! Kafka settings by name, each with its origin for error messages.

use std::{collections::BTreeMap, fmt::Display};

#[derive(Clone)]
pub(super) struct Setting {
    /// Trimmed and not empty.
    pub(super) value: String,
    /// The setting as the user wrote it: a variable's name, or a property's name and file.
    pub(super) origin: String,
}

impl Setting {
    pub(super) fn new(value: impl Into<String>, origin: impl Into<String>) -> Self {
        Self { value: value.into(), origin: origin.into() }
    }

    /// Another value that derives from this setting.
    pub(super) fn with(&self, value: impl Into<String>) -> Self {
        Self::new(value, self.origin.clone())
    }

    /// The items of a comma-separated list.
    pub(super) fn items(&self) -> impl Iterator<Item = &str> {
        self.value.split(',').map(str::trim).filter(|item| !item.is_empty())
    }

    /// An error message that quotes the value. Not for secrets.
    pub(super) fn invalid(&self, reason: impl Display) -> String {
        format!("invalid value {:?} for {}: {reason}", self.value, self.origin)
    }

    /// An error message for a security setting.
    pub(super) fn unenforceable(&self, reason: impl Display) -> String {
        format!("cannot enforce the security setting {}: {reason}", self.origin)
    }
}

#[derive(Clone, Default)]
pub(super) struct Settings(BTreeMap<String, Setting>);

impl Settings {
    pub(super) fn get(&self, name: &str) -> Option<&Setting> {
        self.0.get(name)
    }

    pub(super) fn take(&mut self, name: &str) -> Option<Setting> {
        self.0.remove(name)
    }

    pub(super) fn take_matching(&mut self, matches: impl Fn(&str) -> bool) -> Vec<(String, Setting)> {
        self.0.extract_if(.., |name, _| matches(name)).collect()
    }

    pub(super) fn set(&mut self, name: &str, setting: Setting) {
        self.0.insert(name.to_owned(), setting);
    }

    pub(super) fn set_default(&mut self, name: &str, setting: Setting) {
        self.0.entry(name.to_owned()).or_insert(setting);
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn into_entries(self) -> impl Iterator<Item = (String, Setting)> {
        self.0.into_iter()
    }
}

/// Lower case with periods for underscores and hyphens, which a variable's name cannot reliably distinguish.
pub(super) fn fold(name: &str) -> String {
    name.to_lowercase().replace(['_', '-'], ".")
}
