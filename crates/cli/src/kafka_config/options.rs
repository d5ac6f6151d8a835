//! Maps Kafka settings to gateway options. An option names its setting in its help text, as in (Kafka: `node.id`).

use std::{collections::BTreeMap, error::Error};

use clap::{Arg, ArgMatches, Args, Command, parser::ValueSource};
use gateway::config::Config;

use super::settings::{Setting, Settings};

/// Default values by option ID.
pub(crate) type Defaults = BTreeMap<String, String>;

/// Settings for which Kafka accepts a wider range, with the gateway's minimum and maximum.
const RANGES: [(&str, i64, i64); 4] = [
    ("connections.max.idle.ms", 1_000, 10 * 365 * 86_400_000),
    ("group.min.session.timeout.ms", 1, i64::MAX),
    ("max.connections", 1, 1_000_000),
    ("socket.request.max.bytes", 1_024, 1 << 30),
];

pub(crate) struct Options {
    by_setting: BTreeMap<String, Arg>,
    /// The values of the options that a flag or one of our variables sets, by option ID.
    own: BTreeMap<String, String>,
    /// The defaults from DataHub's variables.
    datahub: Defaults,
}

impl Options {
    /// `matches` are those of the subcommand.
    pub(crate) fn new(matches: &ArgMatches, datahub: Defaults) -> Self {
        let command = Config::augment_args(Command::new("options"));
        let (mut by_setting, mut own) = (BTreeMap::new(), BTreeMap::new());
        for option in command.get_arguments() {
            let id = option.get_id().as_str();
            if matches.value_source(id).is_some_and(|source| source != ValueSource::DefaultValue) {
                let values = matches.get_raw(id).into_iter().flatten().map(|value| value.to_string_lossy());
                own.insert(id.to_owned(), values.collect::<Vec<_>>().join(","));
            }
            by_setting.extend(setting_name(option).map(|name| (name, option.clone())));
        }
        Self { by_setting, own, datahub }
    }

    pub(super) fn own_value(&self, id: &str) -> Option<&str> {
        self.own.get(id).map(String::as_str)
    }

    /// Whether a flag or one of our variables takes precedence over the setting.
    pub(super) fn overrides(&self, setting: &str) -> bool {
        self.by_setting.get(setting).is_some_and(|option| self.own.contains_key(option.get_id().as_str()))
    }

    /// Whether a flag or one of our variables supplies SASL users.
    pub(super) fn defines_users(&self) -> bool {
        self.own.contains_key("add_scram") || self.own.contains_key("sasl_plain_passwords")
    }

    /// Kafka's defaults, where the gateway's differ in a way that applications notice.
    pub(super) fn kafka_defaults(&self) -> Defaults {
        let mut defaults = Defaults::from([("num_partitions".to_owned(), "1".to_owned())]);
        defaults.extend(self.datahub.clone());
        defaults
    }

    /// Takes every setting that has an option.
    pub(super) fn take_all(&self, settings: &mut Settings) -> Result<Defaults, String> {
        self.take(settings, self.by_setting.keys().map(String::as_str))
    }

    /// Takes the named settings that have an option, and validates their values.
    pub(super) fn take<'n>(
        &self,
        settings: &mut Settings,
        names: impl IntoIterator<Item = &'n str>,
    ) -> Result<Defaults, String> {
        let mut defaults = Defaults::new();
        for name in names {
            if let Some(option) = self.by_setting.get(name)
                && let Some(setting) = settings.take(name)
                && !self.overrides(name)
            {
                defaults.insert(option.get_id().to_string(), option_value(option, &setting)?);
            }
        }
        Ok(defaults)
    }

    /// Brings limits into the gateway's range, and adjusts the option that must agree with the request size.
    pub(super) fn fit_limits(&self, settings: &mut Settings, defaults: &mut Defaults, warnings: &mut Vec<String>) {
        for (name, minimum, maximum) in RANGES {
            let Some(setting) = settings.get(name).filter(|_| !self.overrides(name)) else { continue };
            let Ok(value) = setting.value.parse::<i64>() else { continue };
            let fitted = match (name, value) {
                ("connections.max.idle.ms", ..0) => maximum,
                (_, ..0) => continue,
                _ => value.clamp(minimum, maximum),
            };
            if fitted != value {
                warnings.push(format!("{} is outside the supported range; using {fitted}", setting.origin));
                settings.set(name, setting.with(fitted.to_string()));
            }
            if name == "socket.request.max.bytes" {
                let other = fitted.min(Config::defaults().server.limits.max_other_request_bytes.into());
                defaults.insert("max_other_request_bytes".to_owned(), other.to_string());
            }
        }
    }

    /// Adds the Kafka names of the flags that an error message mentions.
    pub(super) fn explain(&self, message: &str, settings: &Settings) -> String {
        let words: Vec<&str> = message.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').collect();
        let translation = |(name, option): (&String, &Arg)| {
            let flag = format!("--{}", option.get_long()?);
            let origin = settings.get(name).map_or(name, |setting| &setting.origin);
            (words.contains(&flag.as_str()) && !self.overrides(name)).then(|| format!("{flag} is {origin}"))
        };
        let translations: Vec<String> = self.by_setting.iter().filter_map(translation).collect();
        if translations.is_empty() { message.to_owned() } else { format!("{message} ({})", translations.join("; ")) }
    }
}

fn setting_name(option: &Arg) -> Option<String> {
    let help = option.get_help()?.to_string();
    Some(help.split_once("(Kafka: `")?.1.split_once('`')?.0.to_owned())
}

/// Kafka trims the items of a list and ignores the case of keywords.
fn option_value(option: &Arg, setting: &Setting) -> Result<String, String> {
    let keywords: Vec<String> = option.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect();
    let spelled = |item: &str| {
        keywords.iter().find(|keyword| keyword.eq_ignore_ascii_case(item)).map_or(item, String::as_str).to_owned()
    };
    let value = match option.get_value_delimiter() {
        Some(delimiter) => {
            let items = setting.value.split(delimiter).map(str::trim).filter(|item| !item.is_empty());
            items.map(spelled).collect::<Vec<_>>().join(&delimiter.to_string())
        }
        None => spelled(&setting.value),
    };
    let argument = format!("--{}={value}", option.get_long().unwrap_or_default());
    match Command::new("option").no_binary_name(true).arg(option.clone()).try_get_matches_from([argument]) {
        Ok(_) => Ok(value),
        Err(_) if !keywords.is_empty() => Err(setting.invalid(format_args!("supported: {}", keywords.join(", ")))),
        Err(error) => {
            Err(setting.invalid(error.source().map_or_else(|| error.kind().to_string(), ToString::to_string)))
        }
    }
}
