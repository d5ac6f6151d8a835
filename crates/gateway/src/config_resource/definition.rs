//! What a configuration is, on whatever it is set: type, default, valid values, and what it does here.

use wire::TopicName;

use super::client_pattern::{ClientPattern, PROPERTIES};
use crate::config::PriorityBands;
use crate::config::ShareOffsetReset;

/// Type of a configuration, as numbered in DescribeConfigs answers
/// (Kafka: `DescribeConfigsResponse.ConfigType`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConfigType {
    Boolean = 1,
    String = 2,
    Int = 3,
    Long = 5,
    Double = 6,
    List = 7,
}

/// What a configuration does in the gateway.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// What the text says.
    Enforced(&'static str),
    /// Stored and returned only; the text says why that is enough.
    Stored(&'static str),
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Rule {
    Text,
    Boolean,
    Integer(i64, i64),
    Fraction,
    /// More than 0.
    Positive,
    OneOf(&'static [&'static str]),
    ListOf(&'static [&'static str]),
    AnyList,
    /// Valid in Kafka, but only these values are true of the gateway; the text gives the reason.
    Only(&'static [&'static str], &'static str),
    /// `*`, or pairs of a partition and a broker as in `0:1,1:1`
    /// (Kafka: `ThrottledReplicaListValidator`).
    ThrottledReplicas,
    /// Where a new share group begins (Kafka: `ShareGroupAutoOffsetResetStrategy`).
    OffsetReset,
    /// What a client must be to be asked for its metrics (Kafka: `ClientMetricsConfigs.parseMatchingPatterns`).
    ClientMatch,
    PriorityBands,
    /// A list of topic names, in which `*` stands for all topics.
    Topics,
}

/// The definition of one configuration.
#[derive(Debug)]
pub(crate) struct ConfigDef {
    /// The name that it is stored under.
    pub(crate) name: &'static str,
    pub(crate) kind: ConfigType,
    pub(crate) default: &'static str,
    /// Broker configuration that holds the default for all, if Kafka has one.
    pub(crate) broker_name: Option<&'static str>,
    pub(crate) effect: Effect,
    pub(super) rule: Rule,
}

pub(super) const INT_MAX: i64 = i32::MAX as i64;

/// `"name", type, "default", broker name, rule, effect;` for each, by name.
macro_rules! configs {
    ($($name:literal, $kind:ident, $default:expr, $broker:expr, $rule:expr, $effect:expr;)*) => {
        &[$($crate::config_resource::definition::ConfigDef {
            name: $name,
            kind: $crate::config_resource::definition::ConfigType::$kind,
            default: $default,
            broker_name: $broker,
            rule: $rule,
            effect: $effect,
        }),*]
    };
}

pub(super) use configs;

/// The one with this name.
pub(super) fn find(sorted: &'static [ConfigDef], name: &str) -> Option<&'static ConfigDef> {
    sorted.binary_search_by(|config| config.name.cmp(name)).ok().map(|index| &sorted[index])
}

impl ConfigDef {
    /// One or two sentences for DescribeConfigs answers.
    pub(crate) fn documentation(&self) -> String {
        match self.effect {
            Effect::Enforced(what) => what.to_owned(),
            Effect::Stored(why) => format!("Accepted for compatibility, but has no effect: {why}."),
        }
    }

    /// A value as clients are told it, however it was written (Kafka: `ConfigDef.convertToString`).
    pub(super) fn told(&self, value: &str) -> String {
        let number = |text: Option<String>| text.unwrap_or_else(|| value.to_owned());
        match self.kind {
            ConfigType::Boolean => value.to_ascii_lowercase(),
            ConfigType::Int | ConfigType::Long => number(value.parse::<i64>().ok().map(|number| number.to_string())),
            // As in Java with a point, also of a whole number.
            ConfigType::Double => number(value.parse::<f64>().ok().map(|number| format!("{number:?}"))),
            ConfigType::List => list(value).collect::<Vec<_>>().join(","),
            ConfigType::String => value.to_owned(),
        }
    }

    /// # Errors
    /// What would be valid, in words.
    pub(crate) fn check(&self, value: &str) -> Result<(), String> {
        let name = self.name;
        if let Rule::Only(words, why) = self.rule
            && !words.contains(&value)
        {
            return Err(format!("{name}={value:?} is not supported ({why}); use {}", words.join(" or ")));
        }
        if let Rule::PriorityBands = self.rule {
            let invalid = |reason| format!("invalid value {value:?} for configuration {name}: {reason}");
            return value.parse::<PriorityBands>().map(drop).map_err(invalid);
        }
        match self.rule.allows(value) {
            true => Ok(()),
            false => {
                Err(format!("invalid value {value:?} for configuration {name}: expected {}", self.rule.expectation()))
            }
        }
    }
}

impl Rule {
    fn allows(self, value: &str) -> bool {
        match self {
            Self::Text | Self::AnyList => true,
            Self::Boolean => ["true", "false"].iter().any(|word| value.eq_ignore_ascii_case(word)),
            Self::Integer(min, max) => value.parse::<i64>().is_ok_and(|number| (min..=max).contains(&number)),
            Self::Fraction => value.parse::<f64>().is_ok_and(|number| (0.0..=1.0).contains(&number)),
            Self::Positive => value.parse::<f64>().is_ok_and(|number| number > 0.0),
            Self::OneOf(words) | Self::Only(words, _) => words.contains(&value),
            Self::ListOf(words) => list(value).all(|item| words.contains(&item)),
            Self::ThrottledReplicas => value == "*" || list(value).all(is_partition_and_broker),
            Self::OffsetReset => ShareOffsetReset::parse(value).is_some(),
            Self::PriorityBands => value.parse::<PriorityBands>().is_ok(),
            // The SQL function kafka_queue_rules ignores no other whitespace than spaces.
            Self::Topics => {
                let mut items = value.split(',').map(|item| item.trim_matches(' '));
                items.all(|item| ["", "*"].contains(&item) || TopicName::parse(item).is_ok())
            }
            Self::ClientMatch => list(value).all(|item| ClientPattern::parse(item).is_some()),
        }
    }

    fn expectation(self) -> String {
        match self {
            Self::Text => "a string".to_owned(),
            Self::AnyList => "a comma-separated list".to_owned(),
            Self::Boolean => "true or false".to_owned(),
            Self::Integer(i64::MIN, i64::MAX) => "an integer".to_owned(),
            Self::Integer(min, i64::MAX) => format!("an integer of at least {min}"),
            Self::Integer(min, max) => format!("an integer from {min} to {max}"),
            Self::Fraction => "a number from 0 to 1".to_owned(),
            Self::Positive => "a number greater than 0".to_owned(),
            Self::OneOf(words) | Self::Only(words, _) => format!("one of {}", words.join(", ")),
            Self::ListOf(words) => format!("a comma-separated list of {}", words.join(", ")),
            Self::ThrottledReplicas => "* or a comma-separated list of partition:broker pairs".to_owned(),
            Self::OffsetReset => "earliest, latest or by_duration:PnDTnHnMn.nS".to_owned(),
            Self::PriorityBands => "a JSON array of priority bands".to_owned(),
            Self::Topics => "* or a comma-separated list of topic names".to_owned(),
            Self::ClientMatch => {
                format!("a comma-separated list of NAME=REGEX, where NAME is one of {}", PROPERTIES.join(", "))
            }
        }
    }
}

fn is_partition_and_broker(item: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    item.split_once(':').is_some_and(|(partition, broker)| is_number(partition) && is_number(broker))
}

/// Items of a list value, in Kafka's notation: separated by commas, blanks around them ignored.
pub(crate) fn list(value: &str) -> impl Iterator<Item = &str> {
    value.split(',').map(str::trim).filter(|item| !item.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_rule_takes_what_its_expectation_says() {
        for (rule, good, bad) in [
            (Rule::Boolean, &["true", "FALSE"][..], &["yes", ""][..]),
            (Rule::Integer(0, 5), &["0", "5"], &["-1", "6", "1.0", ""]),
            (Rule::Fraction, &["0", "0.5", "1"], &["1.5", "-0.1", "NaN"]),
            (Rule::Positive, &["0.1", "1.7976931348623157E308"], &["0", "-1", "NaN"]),
            (Rule::OneOf(&["a", "b"]), &["a"], &["A", "a,b", ""]),
            (Rule::ListOf(&["a", "b"]), &["a", "b, a", ""], &["c", "a,c"]),
            (Rule::Only(&["a"], "why"), &["a"], &["b"]),
            (Rule::ThrottledReplicas, &["*", "0:1,12:3", ""], &["0:1,x", "0:", "0"]),
            (Rule::Topics, &["*", "a.b, c", ""], &["a b", "a*", "a,\tb"]),
            (Rule::OffsetReset, &["latest", "by_duration:PT1H"], &["by_duration:", "never"]),
            (Rule::ClientMatch, &["client_id=a.*, client_software_name = b", ""], &["client_id", "client_id=", "x=y"]),
        ] {
            assert!(good.iter().all(|value| rule.allows(value)), "{rule:?} takes {good:?}");
            assert!(bad.iter().all(|value| !rule.allows(value)), "{rule:?} refuses {bad:?}");
            assert!(!rule.expectation().is_empty());
        }
    }
}
