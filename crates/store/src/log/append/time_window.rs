//! Limits an append's search for the log end offset to the current time partitions (storage.md D15).
//!
//! A row that is written after a check of the log end has an `enqueued_at` within ten minutes of the clock, or else it
//! advances the backdate counter. While the counter is unchanged, every such row is in a window around the current time.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Instant,
};

use crate::{
    database::{Statement, Tables, named, prepared},
    offset::Seq,
    partition::PARTITION_KEY,
};

const HOUR_MS: i64 = 60 * 60 * 1000;
/// The ten minutes of the trigger in migration V028, and five for clock adjustments.
const MARGIN_MS: i64 = 15 * 60 * 1000;

/// Fragment: changes when a row may have escaped the backdate counter. A statement that does not read all time
/// partitions must name them in `listed_tables`; any other passes NULL.
const BACKDATE_VERSION: &str = "{kafka_backdate_version}('{kafka_backdate_seq}', {listed_tables})";

/// Fragment: in the first row only, the elements for an array of `listed_tables`.
const MESSAGE_TABLES: &str = "CASE WHEN row_number() OVER () = 1 THEN \
    (SELECT string_agg(format('%L::regclass', table_id), ', ' ORDER BY table_id) FROM {kafka_message_tables}()) END";

/// `is_found` is false unless the result is certain to be that of the whole table.
const RECENT_END: &str = "SELECT next_seq, noted_start_seq AS log_start_seq, max_timestamp, \
      (last_seq >= k.checked_seq - 1 AND now() BETWEEN {earliest} AND {latest}) IS TRUE AS is_found \
    FROM {kafka_log_tail}(k.topic_id, k.partition_id, {start}, {end})";

const ANY_END: &str = "SELECT next_seq, noted_start_seq AS log_start_seq, max_timestamp, true AS is_found \
    FROM {kafka_log_end}(k.topic_id, k.partition_id)";

/// The latest time that this gateway read a log's end while it held the lock.
#[derive(Debug, Clone, Copy)]
pub(super) struct EndCheck {
    pub(super) next_seq: Seq,
    pub(super) backdate_count: i64,
    pub(super) database_ms: i64,
    pub(super) at: Instant,
    /// False while backdated rows keep arriving: searching the window first would then only add a round trip.
    pub(super) is_stable: bool,
}

/// Three hours, with the current hour in the middle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Window {
    start_ms: i64,
    pub(super) backdate_count: i64,
}

impl Window {
    /// A window that contains every row written since these checks, if there is one.
    pub(super) fn covering(checks: impl Iterator<Item = Option<EndCheck>>) -> Option<Window> {
        let checks = checks.collect::<Option<Vec<EndCheck>>>()?;
        let latest = checks.iter().max_by_key(|check| check.at)?;
        let now_ms = latest.database_ms.saturating_add(latest.at.elapsed().as_millis().try_into().ok()?);
        let start_ms = (now_ms.div_euclid(HOUR_MS) - 1) * HOUR_MS;
        let is_covered = |check: &EndCheck| {
            check.is_stable
                && check.backdate_count == latest.backdate_count
                && (start_ms + MARGIN_MS..start_ms + 3 * HOUR_MS - MARGIN_MS).contains(&check.database_ms)
        };
        checks.iter().all(is_covered).then_some(Window { start_ms, backdate_count: latest.backdate_count })
    }
}

/// The statement that reads the ends of the partitions that `try_locks` has just tried to lock.
///
/// ($1 topic ids, $2 partition ids, $3 expected next seqs, $4 next seqs of their last checks, $5 recovery epoch, $6 the
/// window's backdate count) → a row for each partition. It adds those that are not `is_expected` to
/// `pgqueue.skipped_partitions`.
pub(in crate::log) struct RecentEnds {
    any_time: Arc<str>,
    /// Has placeholders for the bounds and the tables. The bounds must be constants, because a plan locks every time
    /// partition in it.
    template: Arc<str>,
    latest: Mutex<Latest>,
}

#[derive(Default)]
struct Latest {
    /// `message` and its time partitions, as the last search of all of them returned them.
    tables: String,
    /// The start of a window and its statement.
    statement: Option<(i64, Arc<str>)>,
}

impl RecentEnds {
    pub(in crate::log) fn new(tables: &Tables) -> RecentEnds {
        let sql = |name, log_end, listed_tables, message_tables| {
            let fragments = [
                ("log_end", log_end),
                ("listed_tables", listed_tables),
                ("message_tables", message_tables),
                ("backdate_version", BACKDATE_VERSION),
                ("partition_key", PARTITION_KEY),
            ];
            named(include_str!("locked_ends.sql"), module_path!(), name, tables, &fragments)
        };
        RecentEnds {
            any_time: sql("all_ends", ANY_END, "NULL", MESSAGE_TABLES),
            template: sql("recent_ends", RECENT_END, "ARRAY[{tables}]::regclass[]", "NULL::text"),
            latest: Mutex::default(),
        }
    }

    /// Without a window, the statement searches all time partitions.
    pub(super) fn statement<'q>(&self, window: Option<Window>) -> Statement<'q> {
        let Some(Window { start_ms, .. }) = window else { return prepared(&self.any_time) };
        let Latest { tables, statement } = &mut *self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        statement.take_if(|(start, _)| *start != start_ms);
        prepared(&statement.get_or_insert_with(|| (start_ms, self.for_window(start_ms, tables).into())).1)
    }

    /// Takes the column `message_tables`.
    pub(super) fn set_tables(&self, tables: &str) {
        let mut latest = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        if latest.tables != tables {
            *latest = Latest { tables: tables.to_owned(), statement: None };
        }
    }

    fn for_window(&self, start_ms: i64, tables: &str) -> String {
        let end_ms = start_ms + 3 * HOUR_MS;
        let bounds = [
            ("{start}", start_ms),
            ("{earliest}", start_ms + MARGIN_MS),
            ("{latest}", end_ms - MARGIN_MS),
            ("{end}", end_ms),
        ];
        bounds.into_iter().fold(self.template.replace("{tables}", tables), |sql, (token, ms)| {
            sql.replace(token, &format!("to_timestamp({})", ms / 1000))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: i64 = 60_000;

    #[test]
    fn a_window_covers_only_recent_checks_with_the_same_count() {
        let at = Instant::now();
        let latest = EndCheck {
            next_seq: Seq::new(1),
            backdate_count: 7,
            database_ms: 10 * HOUR_MS + MINUTE_MS,
            at,
            is_stable: true,
        };
        let with = |other: Option<EndCheck>| Window::covering([other, Some(latest)].into_iter());
        let earlier = |minutes: i64| Some(EndCheck { database_ms: latest.database_ms - minutes * MINUTE_MS, ..latest });
        assert_eq!(with(earlier(46)), Some(Window { start_ms: 9 * HOUR_MS, backdate_count: 7 }));
        assert_eq!(with(earlier(47)), None, "a row written after this check may precede the window");
        assert_eq!(with(earlier(-120)), None, "the clock was set back");
        assert_eq!(with(Some(EndCheck { backdate_count: 6, ..latest })), None);
        assert_eq!(with(Some(EndCheck { is_stable: false, ..latest })), None);
        assert_eq!(with(None), None);
    }
}
