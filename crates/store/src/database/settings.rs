//! The PostgreSQL settings that the gateway depends on, whatever the server, database or role specifies.

use std::time::Duration;

use postgres_transport::TransactionSettings;

use crate::config::PostgresConfig;

/// A gateway that loses its network during a transaction holds partition locks for this long.
const IDLE_IN_TRANSACTION: Duration = Duration::from_secs(30);

const FIXED: &[(&str, &str)] = &[
    // Planning over many time partitions costs more than execution (storage.md D5).
    ("plan_cache_mode", "force_generic_plan"),
    // Such a plan looks expensive, and compiling it takes a second.
    ("jit", "off"),
    // Without these, a lookup scans the whole message table.
    ("enable_indexscan", "on"),
    ("enable_nestloop", "on"),
    ("enable_partition_pruning", "on"),
    // Statistics cannot describe logs of very different sizes, and a cached plan outlives the empty table that it was
    // created for. With these, rows are read in index order whatever the statistics are (storage.md D5).
    ("enable_seqscan", "off"),
    ("enable_bitmapscan", "off"),
    ("enable_sort", "off"),
    ("max_parallel_workers_per_gather", "0"),
    // These change the meaning of the gateway's SQL or the text that it reads back.
    ("standard_conforming_strings", "on"),
    ("array_nulls", "on"),
    ("quote_all_identifiers", "off"),
    ("row_security", "on"),
    // Functions catch lock timeouts.
    ("exit_on_error", "off"),
    // A cancelled wait for a synchronous standby is reported only as a warning.
    ("client_min_messages", "notice"),
    // Committing a large Kafka transaction, maintenance and migrations take as long as their data requires.
    ("transaction_timeout", "0"),
];

/// Raises `off` and `local` to `on`. Evaluated in each transaction: a session value would hide a stronger value from a
/// later reload. The value is set even if unchanged, so that a reload before the commit cannot lower it. Setting NULL
/// yields the configured value, which another client of a pooler may have overridden in this session.
const DURABLE_COMMIT: &str = "set_config('synchronous_commit', CASE \
     WHEN current_setting('synchronous_commit') NOT IN ('off', 'local') THEN current_setting('synchronous_commit') \
     WHEN set_config('synchronous_commit', NULL, true) = 'remote_apply' THEN 'remote_apply' ELSE 'on' END, true)";

/// Skips the triggers that exist for other writers (storage.md D20). Local, so that no other client of a pooler inherits it.
const IS_GATEWAY: &str = "set_config('pgqueue.is_gateway', 'on', true)";

/// Names and values.
pub(crate) struct Settings(Vec<(&'static str, String)>);

impl Settings {
    pub(super) fn new(config: &PostgresConfig) -> Settings {
        let timeouts = [
            ("statement_timeout", config.statement_timeout),
            ("lock_timeout", config.lock_timeout),
            ("idle_in_transaction_session_timeout", IDLE_IN_TRANSACTION),
        ];
        let fixed = FIXED.iter().map(|(name, value)| (*name, (*value).to_owned()));
        Settings(fixed.chain(timeouts.map(|(name, limit)| (name, limit.as_millis().to_string()))).collect())
    }

    /// Runs once per connection, because poolers reject start-up parameters (B103). A reload does not change session
    /// values. READ COMMITTED lets a transaction that waited for a lock see the previous holder's writes.
    pub(super) fn session_sql(&self, application_name: &str) -> String {
        format!(
            "SELECT {}, {}; SET application_name = '{application_name}'; \
             SET default_transaction_isolation = 'read committed'",
            self.assignments(false),
            assignment("idle_session_timeout", "0", false),
        )
    }

    /// Runs at the start of each transaction and returns no rows. Behind a pooler it repeats the session's settings,
    /// because each transaction may run in a different session.
    pub(super) fn for_transactions(&self) -> TransactionSettings {
        TransactionSettings {
            pooled: format!("SELECT WHERE num_nulls({}, {DURABLE_COMMIT}, {IS_GATEWAY}) < 0", self.assignments(true)),
            direct: format!("SELECT WHERE {DURABLE_COMMIT} IS NULL OR {IS_GATEWAY} IS NULL"),
        }
    }

    /// Applies the settings of the session and of the transaction again, after `RESET ALL`.
    pub(super) fn restore_sql(&self) -> String {
        let session = [("application_name", "pgqueue-gateway"), ("default_transaction_isolation", "read committed")];
        let session = session.into_iter().chain([("idle_session_timeout", "0"), ("TimeZone", "UTC")]);
        let session = Vec::from_iter(session.map(|(name, value)| assignment(name, value, false))).join(", ");
        format!("SELECT WHERE num_nulls({session}, {}, {DURABLE_COMMIT}, {IS_GATEWAY}) < 0", self.assignments(false))
    }

    fn assignments(&self, local: bool) -> String {
        self.0.iter().map(|(name, value)| assignment(name, value, local)).collect::<Vec<_>>().join(", ")
    }
}

fn assignment(name: &str, value: &str, local: bool) -> String {
    let call = format!("set_config('{name}', '{value}', {local})");
    match name {
        // Added in PostgreSQL 17 and 14.
        "transaction_timeout" | "idle_session_timeout" => {
            format!("CASE WHEN current_setting('{name}', true) IS NOT NULL THEN {call} END")
        }
        _ => call,
    }
}
