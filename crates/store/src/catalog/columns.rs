//! Settings of a topic that are columns of pgQueue's: one fact each, under the names that Kafka's clients have for them.

use std::collections::BTreeMap;

use sqlx::{Row, postgres::PgRow};

use crate::error::StoreError;

const RETENTION_MS: &str = "retention.ms";

const AGGRESSIVE_RETENTION: &str = "pgqueue.aggressive_retention";
const MAX_ROWS_PER_TOPIC: &str = "pgqueue.max_rows_per_topic";
const MAX_TOTAL_PAYLOAD_BYTES: &str = "pgqueue.max_total_payload_bytes";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Columns {
    /// 0: no limit; so with the next two.
    pub(super) retention_max_age_seconds: i32,
    pub(super) max_rows_per_topic: i64,
    pub(super) max_total_payload_bytes: i64,
    pub(super) aggressive_retention: bool,
}

impl Columns {
    pub(super) fn read(row: &PgRow) -> Result<Columns, StoreError> {
        Ok(Columns {
            retention_max_age_seconds: row.try_get("retention_max_age_seconds")?,
            max_rows_per_topic: row.try_get("max_rows_per_topic")?,
            max_total_payload_bytes: row.try_get("max_total_payload_bytes")?,
            aggressive_retention: row.try_get("aggressive_retention")?,
        })
    }

    /// Those of a topic with these configurations.
    pub(super) fn of(own: &BTreeMap<String, String>, defaults: &BTreeMap<String, String>) -> Columns {
        let limit = |name: &str| own.get(name).and_then(|value| value.parse().ok()).unwrap_or(0);
        Columns {
            retention_max_age_seconds: retention_seconds(own, defaults),
            max_rows_per_topic: limit(MAX_ROWS_PER_TOPIC),
            max_total_payload_bytes: limit(MAX_TOTAL_PAYLOAD_BYTES),
            aggressive_retention: own.get(AGGRESSIVE_RETENTION).is_some_and(|value| value.eq_ignore_ascii_case("true")),
        }
    }

    /// Puts them into the configurations that were stored. The column counts where SQL has changed it since; while both
    /// agree, `retention.ms` is the more exact.
    pub(super) fn tell(self, own: &mut BTreeMap<String, String>, defaults: &BTreeMap<String, String>) {
        let told = Columns::of(own, defaults);
        if told.retention_max_age_seconds != self.retention_max_age_seconds {
            let ms = match self.retention_max_age_seconds {
                0 => -1,
                seconds => i64::from(seconds) * 1_000,
            };
            own.insert(RETENTION_MS.to_owned(), ms.to_string());
        }
        for (name, limit) in
            [(MAX_ROWS_PER_TOPIC, self.max_rows_per_topic), (MAX_TOTAL_PAYLOAD_BYTES, self.max_total_payload_bytes)]
        {
            if limit > 0 {
                own.insert(name.to_owned(), limit.to_string());
            }
        }
        if self.aggressive_retention {
            own.insert(AGGRESSIVE_RETENTION.to_owned(), "true".to_owned());
        }
    }
}

/// What stands beside the columns.
pub(super) fn without_columns(own: &BTreeMap<String, String>) -> BTreeMap<&str, &str> {
    let only_columns = [AGGRESSIVE_RETENTION, MAX_ROWS_PER_TOPIC, MAX_TOTAL_PAYLOAD_BYTES];
    let configs = own.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    configs.filter(|(name, _)| !only_columns.contains(name)).collect()
}

/// `retention.ms` of a topic with these configurations, in the unit of pgQueue's column, whose 0 means no limit.
#[must_use]
pub fn retention_seconds(own: &BTreeMap<String, String>, defaults: &BTreeMap<String, String>) -> i32 {
    let ms = own.get(RETENTION_MS).or_else(|| defaults.get(RETENTION_MS));
    match ms.map_or(super::defaults::RETENTION_MS, String::as_str).parse::<i64>() {
        Err(_) | Ok(..0) => 0,
        // Never 0, which would keep everything.
        Ok(ms) => i32::try_from((ms / 1_000).max(1)).unwrap_or(i32::MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(configs: &[(&str, &str)]) -> BTreeMap<String, String> {
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn retention_is_rounded_to_seconds_and_never_to_none() {
        let none = BTreeMap::new();
        for (ms, seconds) in
            [("-1", 0), ("0", 1), ("1", 1), ("5000", 5), ("5999", 5), ("9223372036854775807", i32::MAX)]
        {
            assert_eq!(retention_seconds(&map(&[("retention.ms", ms)]), &none), seconds, "{ms}");
        }
        assert_eq!(retention_seconds(&none, &none), 604_800);
    }

    #[test]
    fn the_column_counts_where_it_says_something_else() {
        let inherited = map(&[("retention.ms", "90500")]);
        let told = |seconds, own: &[(&str, &str)], defaults: &BTreeMap<String, String>| {
            let mut own = map(own);
            let columns = Columns { retention_max_age_seconds: seconds, ..Columns::of(&own, defaults) };
            columns.tell(&mut own, defaults);
            own
        };
        let none = BTreeMap::new();
        assert_eq!(told(60, &[("retention.ms", "60500")], &none), map(&[("retention.ms", "60500")]));
        assert_eq!(told(60, &[("retention.ms", "1000")], &none), map(&[("retention.ms", "60000")]));
        assert_eq!(told(0, &[], &none), map(&[("retention.ms", "-1")]));
        assert_eq!(told(604_800, &[], &none), none);
        assert_eq!(told(90, &[], &inherited), none);
        assert_eq!(told(604_800, &[], &inherited), map(&[("retention.ms", "604800000")]));
    }

    #[test]
    fn pgqueues_own_settings_come_back_as_they_went_in() {
        let own = map(&[
            ("cleanup.policy", "compact"),
            ("pgqueue.aggressive_retention", "true"),
            ("pgqueue.max_rows_per_topic", "5"),
            ("pgqueue.max_total_payload_bytes", "6"),
        ]);
        let columns = Columns::of(&own, &BTreeMap::new());
        let mut stored: BTreeMap<String, String> =
            without_columns(&own).into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        assert_eq!(stored, map(&[("cleanup.policy", "compact")]));
        columns.tell(&mut stored, &BTreeMap::new());
        assert_eq!(stored, own);
    }
}
