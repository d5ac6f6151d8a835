use std::{collections::BTreeMap, ops::RangeInclusive};

use wire::batch::Compression;

use super::schema_check::SchemaCheck;
use crate::record::{MAX_UNIQUE_WINDOW_MS, SCHEDULING_HEADERS, STORAGE_FORMAT, StorageFormat, UNIQUE_WINDOW_MS};

/// The configurations of a topic that writing and reading go by: its own over the dynamic defaults of the brokers over
/// Kafka's (`LogConfig.java`). Parsed when the topic is read from its row, not for each batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TopicConfig {
    /// `max.message.bytes`: of the largest record batch, as the producer sent it; `None`: the broker's option holds.
    pub max_message_bytes: Option<usize>,
    /// `message.timestamp.type=LogAppendTime`: records get the time of their append.
    pub log_append_time: bool,
    /// `cleanup.policy` contains `compact`: records need keys.
    pub compacted: bool,
    /// It is `compact` alone: the newest record of each key stays.
    pub only_compacted: bool,
    /// `compression.type`; `None`: as the producer sends them. Of the record batches that are stored, and of those that
    /// readers get where rows hold records as they are.
    pub compression: Option<Compression>,
    /// What is appended now is stored so. Compaction needs rows.
    pub storage_format: StorageFormat,
    /// `pgqueue.scheduling.headers`: record headers set priorities and delays. It has no broker-level default.
    pub scheduling_headers: bool,
    /// `pgqueue.unique.window.ms`; `None` if the topic ignores unique keys.
    pub unique_window_ms: Option<i64>,
    /// Schema validation of keys and values; `None` if it is off.
    pub key_check: Option<SchemaCheck>,
    pub value_check: Option<SchemaCheck>,
    timestamp_before_max_ms: i64,
    timestamp_after_max_ms: i64,
}

impl TopicConfig {
    /// A value that somebody wrote into the table by SQL and that does not parse counts as absent.
    #[must_use]
    pub fn parse(own: &BTreeMap<String, String>, defaults: &BTreeMap<String, String>) -> Self {
        let value = |name: &str| own.get(name).or_else(|| defaults.get(name)).map(String::as_str);
        let number = |name: &str| value(name)?.parse::<i64>().ok();
        let cleans_by =
            |policy: &str| value("cleanup.policy").is_some_and(|all| all.split(',').any(|one| one.trim() == policy));
        let compacted = cleans_by("compact");
        let codec = |name: &str| Compression::ALL.into_iter().find(|codec| codec.name() == name);
        Self {
            max_message_bytes: number("max.message.bytes").map(|bytes| usize::try_from(bytes).unwrap_or(0)),
            log_append_time: value("message.timestamp.type") == Some("LogAppendTime"),
            compacted,
            only_compacted: compacted && !cleans_by("delete"),
            compression: match value("compression.type") {
                Some("uncompressed") => Some(Compression::None),
                name => name.and_then(codec),
            },
            storage_format: match value(STORAGE_FORMAT) {
                Some(name) if name == StorageFormat::Batches.name() && !compacted => StorageFormat::Batches,
                _ => StorageFormat::Rows,
            },
            scheduling_headers: own.get(SCHEDULING_HEADERS).is_some_and(|value| value.eq_ignore_ascii_case("true")),
            unique_window_ms: number(UNIQUE_WINDOW_MS).filter(|ms| *ms > 0).map(|ms| ms.min(MAX_UNIQUE_WINDOW_MS)),
            key_check: SchemaCheck::parse(own, "key"),
            value_check: SchemaCheck::parse(own, "value"),
            timestamp_before_max_ms: number("message.timestamp.before.max.ms").unwrap_or(i64::MAX),
            timestamp_after_max_ms: number("message.timestamp.after.max.ms").unwrap_or(3_600_000),
        }
    }

    #[must_use]
    pub fn validates_schemas(&self) -> bool {
        self.key_check.is_some() || self.value_check.is_some()
    }

    /// CreateTimes that are accepted at `now_ms`; all in milliseconds since 1970 (Kafka:
    /// `LogValidator.validateTimestamp`).
    #[must_use]
    pub fn timestamp_range(&self, now_ms: i64) -> RangeInclusive<i64> {
        now_ms.saturating_sub(self.timestamp_before_max_ms)..=now_ms.saturating_add(self.timestamp_after_max_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs(configs: &[(&str, &str)]) -> BTreeMap<String, String> {
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn parse(own: &[(&str, &str)]) -> TopicConfig {
        TopicConfig::parse(&configs(own), &BTreeMap::new())
    }

    #[test]
    fn what_is_set_holds_and_what_makes_no_sense_does_not() {
        let set = parse(&[
            ("max.message.bytes", "100"),
            ("message.timestamp.type", "LogAppendTime"),
            ("cleanup.policy", "delete, compact"),
            ("compression.type", "zstd"),
            ("message.timestamp.before.max.ms", "10"),
            ("message.timestamp.after.max.ms", "20"),
        ]);
        assert_eq!((set.max_message_bytes, set.log_append_time), (Some(100), true));
        assert_eq!((set.compacted, set.only_compacted), (true, false));
        assert!(parse(&[("cleanup.policy", "compact")]).only_compacted);
        assert_eq!((set.compression, set.timestamp_range(1_000)), (Some(Compression::Zstd), 990..=1_020));
        let senseless = parse(&[
            ("max.message.bytes", "many"),
            ("message.timestamp.type", "Never"),
            ("cleanup.policy", "compacted"),
            ("compression.type", "rar"),
            ("message.timestamp.before.max.ms", ""),
        ]);
        assert_eq!(senseless, parse(&[]));
        assert_eq!(senseless.timestamp_range(0), -i64::MAX..=3_600_000);
        assert_eq!(parse(&[("max.message.bytes", "-1")]).max_message_bytes, Some(0));
        assert_eq!(parse(&[("compression.type", "producer")]), parse(&[]));
        assert_eq!(parse(&[("compression.type", "uncompressed")]).compression, Some(Compression::None));
    }

    #[test]
    fn a_default_holds_where_the_topic_says_nothing() {
        let defaults = configs(&[("compression.type", "gzip"), ("max.message.bytes", "5")]);
        let config = TopicConfig::parse(&configs(&[("max.message.bytes", "9")]), &defaults);
        assert_eq!((config.compression, config.max_message_bytes), (Some(Compression::Gzip), Some(9)));
    }

    #[test]
    fn a_compacted_topic_is_stored_as_rows() {
        let batches = (STORAGE_FORMAT, "batches");
        for (own, expected) in [
            (vec![], StorageFormat::Rows),
            (vec![batches], StorageFormat::Batches),
            (vec![(STORAGE_FORMAT, "Batches")], StorageFormat::Rows),
            (vec![batches, ("cleanup.policy", "compact")], StorageFormat::Rows),
        ] {
            assert_eq!(parse(&own).storage_format, expected, "{own:?}");
        }
    }
}
