//! The texts of `/migrations` and `/sql`, and how they are cut into steps.

use std::{fmt, sync::OnceLock};

use clap::ValueEnum;
use sha2::{Digest, Sha256};

use crate::{database::Tables, sql_constants};

/// Which keys the pgQueue tables get when the gateway makes them (storage.md D5).
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SchemaProfile {
    /// Only the indexes and constraints that clients need, for faster writes
    Lean,
    /// The same indexes and constraints that DataHub creates
    Datahub,
}

impl SchemaProfile {
    pub(super) fn first_script(self) -> &'static Script {
        match self {
            SchemaProfile::Lean => &PGQUEUE_LEAN,
            SchemaProfile::Datahub => &PGQUEUE_DATAHUB,
        }
    }
}

impl fmt::Display for SchemaProfile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            SchemaProfile::Lean => "lean",
            SchemaProfile::Datahub => "datahub",
        })
    }
}

/// A file of `/migrations`, or of a subject's folder in `/sql`.
#[derive(Debug)]
pub(super) struct Script {
    /// File name; what the ledger calls it.
    pub(super) name: &'static str,
    source: &'static str,
    text: OnceLock<String>,
    checksum: OnceLock<String>,
}

macro_rules! script {
    ($name:literal) => {
        Script::new($name, include_str!(concat!("../../../../../migrations/", $name)))
    };
    ($subject:literal, $name:literal) => {
        Script::new($name, include_str!(concat!("../../../../../sql/", $subject, "/", $name)))
    };
}

static PGQUEUE_LEAN: Script = script!("V001__pgqueue.sql");
static PGQUEUE_DATAHUB: Script = script!("V001__pgqueue.datahub.sql");

/// Makes the pgQueue tables: one of them, and only where there are none.
pub(super) static FIRST: [&Script; 2] = [&PGQUEUE_LEAN, &PGQUEUE_DATAHUB];

/// Applied once each, in this order, after the pgQueue tables are there.
pub(super) static VERSIONED: [Script; 40] = [
    script!("V002__gateway.sql"),
    script!("V003__groups.sql"),
    script!("V004__kafka_partition_lease.sql"),
    script!("V005__leadership.sql"),
    script!("V006__deleted_topics.sql"),
    script!("V007__message_by_id.sql"),
    script!("V008__kafka_partition_deleted.sql"),
    script!("V009__retention.sql"),
    script!("V010__deleted_records.sql"),
    script!("V011__configs.sql"),
    script!("V012__compaction.sql"),
    script!("V013__compacted_keys.sql"),
    script!("V014__segments.sql"),
    script!("V015__transactions.sql"),
    script!("V016__outbox.sql"),
    script!("V017__security.sql"),
    script!("V018__content_type.sql"),
    script!("V019__delegation_tokens.sql"),
    script!("V020__waiting_offsets.sql"),
    script!("V021__retention_state.sql"),
    script!("V022__outbox_order.sql"),
    script!("V023__recovery.sql"),
    script!("V024__group_members.sql"),
    script!("V025__queues.sql"),
    script!("V026__queue_publication.sql"),
    script!("V027__schema_registry.sql"),
    script!("V028__backdated_rows.sql"),
    script!("V029__origin.sql"),
    script!("V030__restarts.sql"),
    script!("V031__offsets_by_topic.sql"),
    script!("V032__gateway_versions.sql"),
    script!("V033__jobs.sql"),
    script!("V034__schedules.sql"),
    script!("V035__blocked_jobs.sql"),
    script!("V036__cluster_view.sql"),
    script!("V037__connectors.sql"),
    script!("V038__maintenance_state.sql"),
    script!("V039__capture_safety.sql"),
    script!("V040__resync.sql"),
    script!("V041__cursors.sql"),
];

/// Applied after those, again whenever their text changes.
pub(super) static REPEATABLE: [Script; 82] = [
    script!("log", "R__functions.sql"),
    script!("log", "R__kafka_segments.sql"),
    script!("log", "R__kafka_transactions.sql"),
    script!("log", "R__kafka_ddl_guard.sql"),
    script!("log", "R__kafka_identify_rows.sql"),
    script!("log", "R__kafka_log_end.sql"),
    script!("log", "R__kafka_new_producer_id.sql"),
    script!("log", "R__kafka_lock_partitions.sql"),
    script!("log", "R__kafka_keep_ends.sql"),
    script!("queue", "R__kafka_refuse_lease.sql"),
    script!("topics", "R__kafka_topic_defaults.sql"),
    script!("log", "R__kafka_time_ranges.sql"),
    script!("log", "R__kafka_partman.sql"),
    script!("log", "R__kafka_add_time_partition.sql"),
    script!("log", "R__queue_layout.sql"),
    script!("recovery", "R__kafka_sequences.sql"),
    script!("recovery", "R__kafka_recovery.sql"),
    script!("log", "R__offsets_topic.sql"),
    script!("api", "R__designate_primary.sql"),
    script!("api", "R__suspend_ddl.sql"),
    script!("log", "R__decoding.sql"),
    script!("api", "R__records.sql"),
    script!("security", "R__role_restrictions.sql"),
    script!("outbox", "R__outbox_order.sql"),
    script!("outbox", "R__outbox.sql"),
    script!("outbox", "R__send_arguments.sql"),
    script!("outbox", "R__storage_limit.sql"),
    script!("outbox", "R__stage.sql"),
    script!("api", "R__send.sql"),
    script!("topics", "R__topic_config_rules.sql"),
    script!("topics", "R__group_config_rules.sql"),
    script!("topics", "R__topic_configs.sql"),
    script!("api", "R__create_topic.sql"),
    script!("queue", "R__queue_floors.sql"),
    script!("queue", "R__queue_counts.sql"),
    script!("queue", "R__queue_records.sql"),
    script!("queue", "R__queue_state.sql"),
    script!("queue", "R__queue_scan.sql"),
    script!("queue", "R__queue_keys.sql"),
    script!("queue", "R__queue_waiting.sql"),
    script!("queue", "R__queue_dead_letters.sql"),
    script!("queue", "R__queue_settle.sql"),
    script!("queue", "R__queue_offsets.sql"),
    script!("queue", "R__queue_handover.sql"),
    script!("queue", "R__queue_partition.sql"),
    script!("queue", "R__queue_acquire.sql"),
    script!("queue", "R__queue_fast_path.sql"),
    script!("queue", "R__queue_fast_priorities.sql"),
    script!("queue", "R__queue_views.sql"),
    script!("queue", "R__queue_share.sql"),
    script!("retention", "R__kafka_advance_workers.sql"),
    script!("retention", "R__kafka_compaction.sql"),
    script!("retention", "R__kafka_retention_columns.sql"),
    script!("retention", "R__kafka_retention_holds.sql"),
    script!("retention", "R__kafka_retention_limits.sql"),
    script!("retention", "R__kafka_retention_queues.sql"),
    script!("retention", "R__kafka_retention_erasure.sql"),
    script!("retention", "R__kafka_retention_space.sql"),
    script!("retention", "R__kafka_drop_tables.sql"),
    script!("retention", "R__kafka_rewrite_tables.sql"),
    script!("retention", "R__kafka_retention.sql"),
    script!("api", "R__queue_workers.sql"),
    script!("api", "R__queue_consume.sql"),
    script!("api", "R__redrive.sql"),
    script!("api", "R__jobs.sql"),
    script!("api", "R__list_jobs.sql"),
    script!("api", "R__configure.sql"),
    script!("api", "R__schedule_times.sql"),
    script!("api", "R__schedules.sql"),
    script!("api", "R__views.sql"),
    script!("api", "R__schema_registry.sql"),
    script!("connectors", "R__table_layout.sql"),
    script!("connectors", "R__stage_changes.sql"),
    script!("connectors", "R__run_as_creator.sql"),
    script!("connectors", "R__connector_views.sql"),
    script!("connectors", "R__table_state.sql"),
    script!("connectors", "R__capture_triggers.sql"),
    script!("connectors", "R__register_connector.sql"),
    script!("api", "R__connectors.sql"),
    script!("older_gateways", "R__older_gateways.sql"),
    script!("older_gateways", "R__replaced_functions.sql"),
    script!("security", "R__privileges.sql"),
];

/// Of the texts of [`REPEATABLE`], raised with each change, by which gateways of two versions at one database know whose are newer.
const REVISION: u32 = 23;

/// What the ledger calls a revision. Like that of a numbered script, a name that a gateway does not know is of a newer one.
const REVISION_NAME: &str = "V_functions_";

/// The number of the last versioned script. V001 is not in [`VERSIONED`].
pub(super) const SCHEMA_VERSION: usize = VERSIONED.len() + 1;

pub(super) fn revision_name() -> String {
    format!("{REVISION_NAME}{REVISION}")
}

/// Whether a name of the ledger is of a revision that this gateway has or had.
pub(super) fn is_known_revision(name: &str) -> bool {
    name.strip_prefix(REVISION_NAME)
        .and_then(|number| number.parse().ok())
        .is_some_and(|number: u32| number <= REVISION)
}

/// A part of a script that runs in a transaction of its own.
pub(super) struct Step {
    /// Identifies the step in errors and logs by its number and the start of its SQL.
    pub(super) title: String,
    pub(super) sql: String,
}

impl Script {
    const fn new(name: &'static str, source: &'static str) -> Script {
        Script { name, source, text: OnceLock::new(), checksum: OnceLock::new() }
    }

    /// The source with LF line endings, whichever the checkout had. A repeatable script includes the values of its
    /// constants, so that a new value changes its checksum.
    fn text(&self) -> &str {
        self.text.get_or_init(|| {
            let text = self.source.replace("\r\n", "\n");
            if self.is_repeatable() { sql_constants::fill(&text) } else { text }
        })
    }

    pub(super) fn is_repeatable(&self) -> bool {
        self.name.starts_with('R')
    }

    /// SHA-256 of the file, hexadecimal; the tokens are not filled in, so it is the same everywhere.
    pub(super) fn checksum(&self) -> String {
        self.checksum.get_or_init(|| sha256(self.text())).clone()
    }

    /// Also accepts the checksum that an earlier release stored if it was built from files with CRLF line endings. That
    /// checksum is never rewritten, because such a gateway may still be in use.
    pub(super) fn has_checksum(&self, stored: &str) -> bool {
        stored == self.checksum() || stored == sha256(&self.text().replace('\n', "\r\n"))
    }

    /// The parts that start with a line `-- step: title`, after a header; or all of it.
    pub(super) fn steps(&self, tables: &Tables) -> Vec<Step> {
        let text = tables.fill_tokens(self.text());
        if !text.contains(STEP) {
            return vec![Step::new(1, &text)];
        }
        let parts = text.split(STEP).skip(1);
        parts
            .zip(1..)
            .map(|(part, number)| Step::new(number, part.split_once('\n').map_or("", |(_, sql)| sql)))
            .collect()
    }
}

fn sha256(text: &str) -> String {
    Sha256::digest(text).iter().map(|byte| format!("{byte:02x}")).collect()
}

const STEP: &str = "-- step: ";

impl Step {
    fn new(number: usize, sql: &str) -> Step {
        let first_line = sql.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with("--"));
        let start = first_line.and_then(|line| line.split(['(', ';']).next()).unwrap_or_default().trim_end();
        Step { title: format!("step {number} ({start} ...)"), sql: sql.trim().trim_end_matches(';').to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_script_has_steps_and_no_token_is_left() {
        let tables = Tables::new("q", "mq").unwrap();
        let scripts = FIRST.into_iter().chain(&VERSIONED).chain(&REPEATABLE);
        for script in scripts {
            let steps = script.steps(&tables);
            assert!(!steps.is_empty(), "{}", script.name);
            for step in steps {
                assert!(!step.sql.is_empty() && !step.title.ends_with("( ...)"), "{}", script.name);
                assert!(!step.sql.contains("__SCHEMA__") && !step.sql.contains("__PREFIX__"));
                // Not every encoding of a database has more.
                assert!(step.sql.is_ascii(), "{}, {}", script.name, step.title);
            }
        }
    }

    #[test]
    fn a_change_of_the_functions_is_another_revision() {
        let all: String = REPEATABLE.iter().map(Script::checksum).collect();
        let now = Sha256::digest(all).iter().take(8).map(|byte| format!("{byte:02x}")).collect::<String>();
        assert_eq!((REVISION, now.as_str()), (23, "aa905960443e6dc8"), "raise REVISION, and put both here");
    }

    #[test]
    fn the_minor_version_is_the_number_of_the_newest_migration() {
        let newest: usize = VERSIONED.last().unwrap().name[1..4].parse().unwrap();
        assert_eq!(newest, SCHEMA_VERSION);
        let version = env!("CARGO_PKG_VERSION");
        assert!(version.starts_with(&format!("0.{newest}.")), "change version {version} to 0.{newest}.0 in Cargo.toml");
    }

    #[test]
    fn line_endings_change_neither_the_checksum_nor_the_steps() {
        let tables = Tables::new("q", "mq").unwrap();
        let steps = |script: &Script| Vec::from_iter(script.steps(&tables).into_iter().map(|step| step.sql));
        for script in FIRST.into_iter().chain(&VERSIONED).chain(&REPEATABLE) {
            let lines = script.source.lines().flat_map(|line| [line, "\r\n"]);
            let converted = Script::new(script.name, String::from_iter(lines).leak());
            assert_eq!(
                (converted.checksum(), steps(&converted)),
                (script.checksum(), steps(script)),
                "{}",
                script.name
            );
        }
    }

    #[test]
    fn the_first_script_is_one_step_so_that_it_is_never_half_done() {
        let tables = Tables::new("q", "mq").unwrap();
        assert!(FIRST.iter().all(|script| script.steps(&tables).len() == 1));
    }

    #[test]
    fn every_file_of_the_folder_is_listed() {
        let root = std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
        let entries = |folder: std::path::PathBuf| folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
        let history = entries(root.join("migrations")).filter(|path| !path.ends_with("deferred"));
        let program = entries(root.join("sql")).filter(|path| path.is_dir()).flat_map(entries);
        let mut files: Vec<_> = history.chain(program).map(|path| path.file_name().unwrap().to_owned()).collect();
        let mut listed: Vec<&str> =
            FIRST.into_iter().chain(&VERSIONED).chain(&REPEATABLE).map(|script| script.name).collect();
        files.sort();
        listed.sort_unstable();
        assert_eq!(files, listed);
    }
}
