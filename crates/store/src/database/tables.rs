//! The qualified names, made once from schema and prefix.

use crate::error::StoreError;

macro_rules! tables {
    ($($(#[$doc:meta])* $name:ident,)+) => {
        /// Quoted, schema-qualified names, ready for SQL text.
        #[derive(Debug, Clone)]
        pub struct Tables {
            /// Quoted schema name.
            pub schema: String,
            /// As configured, unquoted; only characters that need no quoting.
            pub prefix: String,
            /// Unqualified name of the index of idempotent producers' batches on message.
            pub kafka_producer_index: String,
            /// The same of the index that finds a message by its id, where there is no primary key.
            pub message_id_index: String,
            /// Unqualified name of the index of delayed records.
            pub delayed_index: String,
            $($(#[$doc])* pub $name: String,)+
        }

        impl Tables {
            fn with_names(schema: &str, prefix: &str) -> Tables {
                Tables {
                    schema: format!("\"{schema}\""),
                    prefix: prefix.to_owned(),
                    kafka_producer_index: format!("idx_{prefix}_message_kafka_producer"),
                    message_id_index: format!("idx_{prefix}_message_id"),
                    delayed_index: format!("idx_{prefix}_message_kafka_delayed"),
                    $($name: format!("\"{schema}\".{prefix}_{}", stringify!($name)),)+
                }
            }

            /// The name for `{token}` in the text of a statement.
            pub(crate) fn by_token(&self, token: &str) -> Option<&str> {
                match token {
                    $(stringify!($name) => Some(&self.$name),)+
                    _ => None,
                }
            }
        }
    };
}

tables! {
    // The six tables of pgQueue.
    content_type,
    topic,
    message,
    consumer_offset,
    message_group_lease,
    consumer_registration,
    /// Sequence behind `message.id`, as its identity column names it.
    message_id_seq,
    // The gateway's own.
    kafka_partition,
    kafka_cluster,
    kafka_migration,
    kafka_group,
    kafka_group_member,
    kafka_coordinator_slot,
    kafka_node,
    kafka_partition_lease,
    kafka_deleted_topic,
    kafka_config,
    kafka_client_quota,
    kafka_retention,
    kafka_scram_credential,
    kafka_acl,
    kafka_delegation_token,
    kafka_transaction,
    kafka_transaction_partition,
    kafka_transaction_offset,
    kafka_epoch,
    kafka_epoch_start,
    kafka_origin,
    kafka_queue,
    kafka_queue_state,
    kafka_queue_delivery,
    kafka_queue_receipt,
    kafka_queue_waiting,
    kafka_queue_dead,
    kafka_queue_count,
    kafka_queue_count_slot,
    kafka_queue_committed,
    kafka_queue_retained,
    kafka_unique_key,
    kafka_schedule,
    kafka_offsets_topic,
    kafka_schema_context,
    kafka_schema,
    kafka_schema_version,
    kafka_schema_reference,
    kafka_schema_setting,
    /// Sequence that counts the rows written with an `enqueued_at` far from the current time.
    kafka_backdate_seq,
    // Functions of R__kafka_recovery.sql and R__kafka_sequences.sql.
    kafka_recovery_epoch,
    kafka_recover,
    kafka_epoch_end_offset,
    kafka_skip_offsets,
    kafka_check_sequences,
    // Functions of R__queue_*.sql that administer a group's offsets.
    kafka_share_offsets,
    kafka_queue_reset,
    kafka_queue_delete,
    /// Function: () → the id of a new producer.
    kafka_new_producer_id,
    /// Function: (topic id, partition id) → key of the partition's advisory lock.
    kafka_lock_key,
    /// Functions of the append path.
    kafka_try_locks,
    kafka_skipped_partitions,
    kafka_backdate_version,
    kafka_backdate_token,
    kafka_message_tables,
    kafka_require,
    kafka_wait_for_lock,
    /// Function: (milliseconds) → true; shortens the lock timeout of the current transaction.
    kafka_limit_lock_wait,
    /// Function: (producer id, whether it commits); locks the rows needed to end the producer's transaction.
    kafka_lock_transaction,
    /// Function: (flags, batch records) → how many records a row of message is.
    kafka_row_records,
    /// Function: (topic id, partition id) → where that log starts and ends.
    kafka_log_end,
    /// Function: (topic id, partition id) → the seq of the first record of an open transaction.
    kafka_first_open,
    /// Function: (topic name, partition, first offset, row limit) → the records, for users.
    records,
    /// Function: (table) → nothing; names what tells its rows apart.
    kafka_identify_rows,
    /// Function: () → the dynamic defaults of topic configurations.
    kafka_topic_defaults,
    /// Function: () → the interval after which the state of an idempotent producer expires.
    kafka_producer_expiration,
    /// Function: (lock key) → the bounds of `__consumer_offsets`, after appending what has changed.
    kafka_refresh_offsets_topic,
    /// Function: () → the time partitions of message and their bounds.
    /// Function: () → the same bounds, and those of the gaps that a default partition fills.
    kafka_time_ranges,
    /// Function: (topics, key hashes, windows) → the duplicates, or the key that another transaction is claiming.
    kafka_claim_record_keys,
    /// Function: () → how many offsets of pgQueue's workers it has moved.
    kafka_advance_workers,
    /// Function: (now, where to go on) → where to go on, how many; writes ends of logs to the ledger.
    kafka_note_ends,
    // Functions of R__kafka_retention.sql.
    kafka_retention_steps,
    kafka_retained,
    kafka_move_log_starts,
    kafka_delete_expired,
    kafka_delete_orphans,
    kafka_partly_deleted_batch,
    kafka_ended_time_partitions,
    kafka_is_expired,
    kafka_drop_expired,
    kafka_shrink_candidates,
    kafka_is_sparse,
    kafka_shrink_time_partition,
    kafka_retention_policies,
    apply_retention,
    // Functions of R__kafka_retention_columns.sql.
    kafka_age_seconds,
    kafka_sync_effective_ages,
    // Functions for ShareFetch and ShareAcknowledge.
    kafka_queue_is_started,
    kafka_queue_start,
    kafka_share_acquire,
    kafka_share_acknowledge,
    kafka_share_release,
    // Views and functions for the upkeep of queues.
    kafka_queue_lag,
    kafka_queue_depth,
    kafka_queue_sum_of_ends,
    kafka_queue_stale_layouts,
    kafka_queue_refresh_layouts,
    kafka_queue_merge_counts,
    kafka_send_due_jobs,
    kafka_advance_schedule,
    kafka_cron_has_changed,
    kafka_zone_offsets,
    kafka_queue_unswept,
    kafka_queue_sweep,
    kafka_queue_rows,
    kafka_queue_complete_dead_letters,
    kafka_queue_has_ready,
    kafka_list_jobs,
    kafka_move_job,
    kafka_set_paused,
    kafka_redrive_targets,
    kafka_redrive_batch,
    kafka_redrive_count,
    kafka_redrive_count_copies,
    // Functions of R__kafka_partman.sql.
    kafka_partman_config,
    kafka_partman_premake,
    // Functions of R__kafka_compaction.sql.
    kafka_compacted_topics,
    kafka_compact,
    kafka_forget_compaction,
    /// Function: (how many records) → partitions; appends what SQL has sent.
    kafka_empty_outbox,
    kafka_outbox_commit,
    /// Function: (name, from, to) → nothing; makes a time partition of message.
    kafka_add_time_partition,
    /// Function: () → the end of the current suspension of DDL, or NULL.
    kafka_ddl_suspended_until,
    // The tables, views and functions of captures and sinks.
    kafka_connector,
    kafka_connector_access,
    kafka_capture_function,
    kafka_staged_bytes,
    kafka_job,
    connectors,
    kafka_change,
    kafka_change_id_seq,
    kafka_table_layout,
    kafka_table_state,
    kafka_sink_table,
    kafka_resync_key,
    kafka_convertible_row,
    kafka_layout_hash,
    kafka_layout_of_table,
    kafka_run_as_creator,
    kafka_outbox,
    kafka_stage,
    kafka_log_tail,
    kafka_log_span,
    kafka_queue_token,
    kafka_queue_layout,
    kafka_outbox_rotate,
    kafka_outbox_state,
    kafka_leaf_tables,
    kafka_can_divide,
    kafka_divide_time_partition,
    kafka_release_pinned_rows,
    kafka_mergeable_tables,
    kafka_copy_tables,
    kafka_attach_copy,
    pause_connector,
    resume_connector,
    remove_connector,
    resync,
}

impl Tables {
    /// The longest name that is made of a prefix is pgQueue's
    /// `idx_{prefix}_message_group_lease_group_unlocked`, and Postgres cuts names at 63 bytes.
    pub const LONGEST_PREFIX: usize = 63 - "idx__message_group_lease_group_unlocked".len();

    /// # Errors
    /// [`StoreError::InvalidConfig`] for names that are not `[a-z_][a-z0-9_]*` or too long.
    pub fn new(schema: &str, prefix: &str) -> Result<Tables, StoreError> {
        check_name("schema", schema, 63)?;
        check_name("table prefix", prefix, Self::LONGEST_PREFIX)?;
        if schema.starts_with("pg_") {
            let reason = format!(
                "invalid schema {schema:?}: the prefix pg_ is reserved by PostgreSQL; choose a different --schema"
            );
            return Err(StoreError::InvalidConfig(reason));
        }
        Ok(Tables::with_names(schema, prefix))
    }

    /// The six tables without which there is no pgQueue: unqualified name and qualified name.
    pub(crate) fn pgqueue(&self) -> [(&'static str, &str); 6] {
        [
            ("content_type", &self.content_type),
            ("topic", &self.topic),
            ("message", &self.message),
            ("consumer_offset", &self.consumer_offset),
            ("message_group_lease", &self.message_group_lease),
            ("consumer_registration", &self.consumer_registration),
        ]
    }

    /// Schema name without quotes, for comparison with the system catalog.
    pub(crate) fn bare_schema(&self) -> &str {
        self.schema.trim_matches('"')
    }

    /// Puts the names into the text of a migration script.
    pub(crate) fn fill_tokens(&self, script: &str) -> String {
        script.replace("__SCHEMA__", &self.schema).replace("__PREFIX__", &self.prefix)
    }
}

fn check_name(what: &str, name: &str, longest: usize) -> Result<(), StoreError> {
    let starts_well = name.starts_with(|c: char| c.is_ascii_lowercase() || c == '_');
    let rest_is_good = name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    if starts_well && rest_is_good && name.len() <= longest {
        return Ok(());
    }
    Err(StoreError::InvalidConfig(format!(
        "invalid {what} {name:?}: must be 1 to {longest} characters of a-z, 0-9 and _, not starting with a digit"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_qualified_and_quoted() {
        let tables = Tables::new("order", "mq").unwrap();
        assert_eq!(tables.message, "\"order\".mq_message");
        assert_eq!(tables.fill_tokens("__SCHEMA__.__PREFIX___topic"), "\"order\".mq_topic");
        assert_eq!(tables.bare_schema(), "order");
    }

    #[test]
    fn unsafe_and_overlong_names_are_refused() {
        for bad in ["", "Queue", "a-b", "1a", "a\"b", "a b", "ä", "pg_queue"] {
            assert!(Tables::new(bad, "mq").is_err(), "{bad}");
        }
        let longest = "p".repeat(Tables::LONGEST_PREFIX);
        assert_eq!(Tables::LONGEST_PREFIX, 24);
        assert!(Tables::new("q", &longest).is_ok());
        assert!(Tables::new("q", &format!("{longest}p")).is_err());
        assert!(Tables::new("q", "x;drop").is_err());
    }
}
