//! The Rust constants that SQL text names as `{NAME}`, in the scripts of `/sql` and in `statements!` blocks.
//!
//! The values become literals, so PostgreSQL can match partial indexes and needs no function call. `{FLAG_A|FLAG_B}`
//! is the bitwise OR of two flags.

use std::{collections::HashMap, sync::LazyLock};

use serde::Deserialize;

use crate::{
    catalog::{MAX_PARTITIONS, defaults},
    record::{MAX_PRIORITY, PLAIN, SNAPPY, flags, priority},
};

// The partial indexes in /migrations and the cursor arrays of stored queues are laid out for these two values, so the
// SQL that reads them has literals. Changing either value needs a migration.
const _: () = assert!(priority::RECORD == 5 && MAX_PRIORITY == 9);

/// The characters that are kept of a captured row that is too large. They usually include its key.
const ROW_PREFIX_LENGTH: usize = 100_000;

/// The values that one call of `kafka_stage` takes from a table. An array holds at most 1 GB.
const STAGED_ARRAY_BYTES: usize = 32 * 1024 * 1024;

/// The payload bytes that one call deletes. Deleting a value writes about as much WAL as storing it, and producers' commits wait
/// until that WAL is flushed.
const MAX_DELETED_BYTES: usize = 8 * 1024 * 1024;

/// The SET clauses of a function with large statements. JIT compilation takes seconds for a plan over many time partitions.
const NO_JIT: &str = "\nSET search_path = pg_catalog, pg_temp\nSET jit = off";

/// Added to [`NO_JIT`] if cached plans must use indexes whatever the statistics are (storage.md D5).
const INDEX_SCANS: &str =
    "\nSET plan_cache_mode = force_generic_plan\nSET enable_seqscan = off\nSET enable_bitmapscan = off";

/// Added to [`INDEX_SCANS`] if statements select their index with ORDER BY.
const INDEX_ORDER: &str = "\nSET enable_indexscan = on\nSET enable_sort = off\nSET enable_incremental_sort = off";

/// The bits of a transaction's outbox key that come from the server's start time (storage.md D19).
const OUTBOX_KEY_BASE: &str =
    "((date_part('microseconds', pg_postmaster_start_time() AT TIME ZONE 'UTC')::bigint & 524287) << 44)";

/// A regular expression for the default names of the topics that DataHub's Events API reads.
const DATAHUB_EVENT_TOPICS: &str = "PlatformEvent_v1|MetadataChangeLog_(Versioned|Timeseries)_v1";

static CONSTANTS: LazyLock<HashMap<&str, String>> = LazyLock::new(|| {
    let internal_topics = Vec::from_iter(wire::INTERNAL_TOPICS.iter().map(|name| format!("'{name}'")));
    HashMap::from([
        ("FLAG_NULL_KEY", flags::NULL_KEY.to_string()),
        ("FLAG_NULL_VALUE", flags::NULL_VALUE.to_string()),
        ("FLAG_BINARY_KEY", flags::KEY_IN_BYTES.to_string()),
        ("FLAG_LOG_APPEND_TIME", flags::LOG_APPEND_TIME.to_string()),
        ("FLAG_BATCH", flags::SEGMENT.to_string()),
        ("FLAG_ABORTED", flags::ABORTED.to_string()),
        ("FLAG_SCHEDULED", flags::SCHEDULED.to_string()),
        ("FLAG_DUPLICATE", flags::DUPLICATE.to_string()),
        ("COMPRESSION_NONE", PLAIN.to_string()),
        ("COMPRESSION_SNAPPY", SNAPPY.to_string()),
        ("MAX_PARTITIONS", MAX_PARTITIONS.to_string()),
        ("MAX_PRIORITY", MAX_PRIORITY.to_string()),
        ("MAX_TOPIC_NAME_LENGTH", wire::MAX_TOPIC_NAME_LEN.to_string()),
        ("INTERNAL_TOPICS", internal_topics.join(", ")),
        ("ROW_PREFIX_LENGTH", ROW_PREFIX_LENGTH.to_string()),
        ("OUTBOX_KEY_BASE", OUTBOX_KEY_BASE.to_owned()),
        ("NO_JIT", [NO_JIT, "\n"].concat()),
        ("INDEX_SCANS", [NO_JIT, INDEX_SCANS, "\n"].concat()),
        ("INDEX_PLANS", [NO_JIT, INDEX_SCANS, INDEX_ORDER, "\n"].concat()),
        ("STAGED_ARRAY_BYTES", STAGED_ARRAY_BYTES.to_string()),
        ("MAX_DELETED_BYTES", MAX_DELETED_BYTES.to_string()),
        ("DATAHUB_EVENT_TOPICS", DATAHUB_EVENT_TOPICS.to_owned()),
        ("DEFAULT_PRIORITY", priority::RECORD.to_string()),
        ("DEFAULT_PARTITIONS", defaults::PARTITIONS.to_string()),
        ("DEFAULT_PARTITIONER", defaults::PARTITIONER.to_owned()),
        ("DEFAULT_RETENTION_MS", defaults::RETENTION_MS.to_owned()),
        ("DEFAULT_DELETE_RETENTION_MS", defaults::DELETE_RETENTION_MS.to_owned()),
        ("DEFAULT_MIN_COMPACTION_LAG_MS", defaults::MIN_COMPACTION_LAG_MS.to_owned()),
        ("DEFAULT_BAND_MASKS", default_bands(|band| (2 << band.range[1]) - (1 << band.range[0]))),
        ("DEFAULT_BAND_WEIGHTS", default_bands(|band| band.weight)),
        ("DEFAULT_DELIVERY_COUNT_LIMIT", defaults::DELIVERY_COUNT_LIMIT.to_string()),
        ("DEFAULT_RETRY_BACKOFF_MS", defaults::RETRY_BACKOFF_MS.to_string()),
        ("DEFAULT_RETRY_BACKOFF_MAX_MS", defaults::RETRY_BACKOFF_MAX_MS.to_string()),
        ("DEFAULT_DEAD_LETTER_PREFIX", defaults::DEAD_LETTER_PREFIX.to_owned()),
    ])
});

#[derive(Deserialize)]
struct Band {
    range: [u32; 2],
    weight: u32,
}

/// The text of an SQL array with one number for each default priority band.
fn default_bands(number: fn(&Band) -> u32) -> String {
    #[expect(clippy::expect_used, reason = "the JSON is a constant that every migration test parses")]
    let bands: Vec<Band> = serde_json::from_str(defaults::PRIORITY_BANDS).expect("valid default priority bands");
    format!("{{{}}}", Vec::from_iter(bands.iter().map(|band| number(band).to_string())).join(","))
}

/// Replaces the names of constants. Other text in braces, such as an array literal, is unchanged.
pub(crate) fn fill(sql: &str) -> String {
    let mut parts = sql.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once('}').and_then(|(name, rest)| Some((value(name)?, rest))) {
            Some((value, rest)) => filled.extend([value.as_str(), rest]),
            None => filled.extend(["{", part]),
        }
    }
    filled
}

fn value(name: &str) -> Option<String> {
    if !name.starts_with("FLAG_") {
        return CONSTANTS.get(name).cloned();
    }
    let mask = name.split('|').try_fold(0_i16, |mask, flag| Some(mask | CONSTANTS.get(flag)?.parse::<i16>().ok()?));
    mask.map(|mask| mask.to_string())
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;

    #[test]
    fn constants_are_replaced_and_other_braces_are_kept() {
        let sql =
            "f & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH}, '{}', '{a,b}', '{1,{MAX_PRIORITY}}', '{DEFAULT_BAND_MASKS}'";
        assert_eq!(fill(sql), "f & 48 = 16, '{}', '{a,b}', '{1,9}', '{15,112,896}'");
        assert_eq!(fill("{FLAG_BATCH|FLAG_UNKNOWN} {message} {"), "{FLAG_BATCH|FLAG_UNKNOWN} {message} {");
    }

    fn files(path: PathBuf) -> Vec<PathBuf> {
        match path.read_dir() {
            Ok(entries) => entries.flat_map(|entry| files(entry.unwrap().path())).collect(),
            Err(_) => vec![path],
        }
    }

    #[test]
    fn sql_names_every_flag_and_only_known_constants() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let paths = [root.join("src"), root.join("../../sql")].into_iter().flat_map(files);
        for path in paths.filter(|path| !path.ends_with("sql_constants.rs") && !path.ends_with("README.md")) {
            let text = std::fs::read_to_string(&path).unwrap();
            for operator in ["flags & ", "flags | ", "flags, 0) & "] {
                let number = text.split(operator).skip(1).find(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
                assert!(number.is_none(), "{}: use a FLAG_ constant after `{operator}`", path.display());
            }
            // Rust's format strings have names in braces too.
            let is_sql = path.extension().is_some_and(|extension| extension == "sql");
            for (name, _) in text.split('{').skip(1).filter_map(|part| part.split_once('}')) {
                let is_constant =
                    name.contains('_') && name.chars().all(|c| c.is_ascii_uppercase() || "_|".contains(c));
                if is_constant && (is_sql || name.starts_with("FLAG_")) {
                    assert!(value(name).is_some(), "{}: unknown constant {name}", path.display());
                }
            }
        }
    }
}
