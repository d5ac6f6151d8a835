//! The statements of transactions.

use crate::{
    database::statements,
    partition::PARTITION_KEY,
    record::{AFTER_ROW_ARRAYS, ONLY_ROW_ARRAYS, ROW_COLUMNS},
};

/// Fragment: what [`Transaction`](super::rules::Transaction) is read from.
const COLUMNS: &str = "t.transactional_id, t.producer_id, t.producer_epoch, t.previous_producer_id, t.previous_epoch, t.state, \
    t.timeout_ms, floor(extract(epoch FROM t.started_at) * 1000)::bigint AS started_ms, \
    {is_intact} AS is_confirmed, \
    t.confirm_before > CASE WHEN t.is_presumed_intact THEN '-infinity' ELSE clock_timestamp() END AS may_be_confirmed";

/// Fragment: the transaction `t` has lost no write in a recovery (storage.md D20).
pub(super) const IS_INTACT: &str = "(t.unconfirmed_by = '{}' \
    OR t.is_presumed_intact AND t.confirm_before > '-infinity' AND t.confirm_before <= clock_timestamp())";

/// Fragment: the same and what else `Locked` is read from.
const LOCKED: &str = "{columns}, {kafka_recovery_epoch}() AS recovery_epoch, \
    (extract(epoch FROM t.changed_at) * 1000000)::bigint AS changed_us, (extract(epoch FROM now()) * 1000000)::bigint AS now_us";

const IS_LATE: &str = "t.state = 'Ongoing' AND t.started_at + t.timeout_ms * interval '1 millisecond' < now()";

/// Fragment: no recovery has yet to check the transaction `t`, and the database is in the recovery epoch $6.
const IS_CHECKED: &str =
    "(t.unconfirmed_by = '{}' OR t.confirm_before <= clock_timestamp()) AND {kafka_recovery_epoch}() = $6";

/// Fragment: the transaction of ID $1, locked so that it cannot end. `is_member`: it is ongoing, and producer $2 with epoch
/// $3 may add to it.
const SHARED: &str = "SELECT {locked}, \
      (t.producer_id = $2 AND t.producer_epoch = $3 AND t.state = 'Ongoing' AND {is_checked}) IS TRUE AS is_member \
    FROM {kafka_transaction} t WHERE t.transactional_id = $1 AND (SELECT {kafka_limit_lock_wait}())";

/// Fragment: `prepare_end` has taken effect in this PostgreSQL transaction.
pub(super) const IS_PREPARED: &str = "current_setting('pgqueue.ends_stay', true) = 'on'";

statements! {
    pub(super) struct TransactionStatements where columns = COLUMNS, locked = LOCKED, is_late = IS_LATE,
        row_columns = ROW_COLUMNS, only_row_arrays = ONLY_ROW_ARRAYS.as_str(),
        enqueued_at = AFTER_ROW_ARRAYS.as_str(), is_checked = IS_CHECKED, shared = SHARED, is_prepared = IS_PREPARED,
        partition_key = PARTITION_KEY, is_intact = IS_INTACT;

    /// ($1 transactional id): makes it, if there is none, for a producer that has not begun.
    ensure: "INSERT INTO {kafka_transaction} (transactional_id, producer_id, producer_epoch, state, timeout_ms) \
        SELECT $1, {kafka_new_producer_id}(), -1, 'Empty', 0 \
        WHERE NOT EXISTS (SELECT FROM {kafka_transaction} WHERE transactional_id = $1) ON CONFLICT DO NOTHING";

    /// → producer_id, which no producer has had.
    next_producer_id: "SELECT {kafka_new_producer_id}() AS producer_id";

    /// ($1 transactional id) → the transaction, which nobody else changes until the commit.
    hold: "SELECT {locked} FROM {kafka_transaction} t WHERE t.transactional_id = $1 \
        AND (SELECT {kafka_limit_lock_wait}()) FOR UPDATE";

    /// ($1 transactional id, $2 producer id, $3 its epoch, $4 the id before, $5 its epoch, $6 state, $7 time-out in ms,
    /// $8 whether its writes are intact). Its time begins when it becomes ongoing, and is told after its end, too.
    save: "UPDATE {kafka_transaction} t SET producer_id = $2, producer_epoch = $3, previous_producer_id = $4, \
          previous_epoch = $5, state = $6, timeout_ms = $7, changed_at = now(), \
          unconfirmed_by = CASE WHEN $8 THEN '{}' ELSE t.unconfirmed_by END, confirm_before = '-infinity', is_presumed_intact = false, \
          started_at = CASE WHEN $6 = 'Empty' THEN NULL WHEN $6 = 'Ongoing' AND t.state <> 'Ongoing' THEN now() \
            ELSE t.started_at END \
        WHERE t.transactional_id = $1";

    /// ($1 transactional id, $2 producer id, $3 its epoch, $4 topic ids, $5 partition ids, $6 recovery epoch) → has_all: the
    /// transaction began now or already had these partitions. Otherwise also the `shared` transaction, if there is one, to which
    /// they were added if `is_member`. The first two cases take no lock that makes an append wait.
    add_partitions: "WITH begun AS (UPDATE {kafka_transaction} t SET state = 'Ongoing', changed_at = now(), started_at = now() \
          WHERE transactional_id = $1 AND producer_id = $2 AND producer_epoch = $3 AND state <> 'Ongoing' AND {is_checked} \
            AND (SELECT {kafka_limit_lock_wait}()) RETURNING producer_id), \
        asked AS (SELECT * FROM unnest($4::bigint[], $5::int[]) AS k(topic_id, partition_id)), \
        found AS MATERIALIZED (SELECT EXISTS (SELECT FROM begun) OR EXISTS (SELECT FROM {kafka_transaction} t \
            WHERE t.transactional_id = $1 AND t.producer_id = $2 AND t.producer_epoch = $3 AND t.state = 'Ongoing') \
          AND NOT EXISTS (SELECT FROM asked k WHERE NOT EXISTS (SELECT FROM {kafka_transaction_partition} p \
            WHERE p.topic_id = k.topic_id AND p.partition_id = k.partition_id AND p.producer_id = $2)) AS has_all), \
        shared AS MATERIALIZED ({shared} AND NOT (SELECT has_all FROM found) FOR SHARE), \
        added AS (INSERT INTO {kafka_transaction_partition} (topic_id, partition_id, producer_id) \
          SELECT k.topic_id, k.partition_id, $2 FROM asked k JOIN {topic} t ON t.id = k.topic_id \
          WHERE EXISTS (SELECT FROM begun) OR (SELECT is_member FROM shared) \
          ORDER BY k.topic_id, k.partition_id ON CONFLICT DO NOTHING) \
        SELECT found.has_all, shared.* FROM found LEFT JOIN shared ON true";

    /// ($1 producer ids) → producer_id, transactional_id, producer_epoch, is_ongoing, topic_id, partition_id: a row for each partition of
    /// a transaction, or one without. Those do not end before the commit. producer_epoch is null while somebody ends it, and
    /// transactional_id where none has the producer. The lock is one that whoever looks whether it has begun does not exclude.
    members: "SELECT k.producer_id, t.producer_epoch, t.state = 'Ongoing' AS is_ongoing, p.topic_id, p.partition_id, \
          (SELECT x.transactional_id FROM {kafka_transaction} x WHERE x.producer_id = k.producer_id) AS transactional_id \
        FROM unnest($1::bigint[]) AS k(producer_id) \
        LEFT JOIN LATERAL (SELECT * FROM {kafka_transaction} t WHERE t.producer_id = k.producer_id FOR KEY SHARE SKIP LOCKED) t ON true \
        LEFT JOIN {kafka_transaction_partition} p ON p.producer_id = k.producer_id";

    /// ($1 topic ids, $2 partition ids, $3 producer ids, $4 their epochs, $5 transactional ids or null) → topic_id, partition_id of
    /// the claims that are not valid, which it adds to the skipped partitions. Locks as `members`.
    skip_unless_members: "WITH rejected AS MATERIALIZED (SELECT k.topic_id, k.partition_id \
          FROM unnest($1::bigint[], $2::int[], $3::bigint[], $4::smallint[], $5::text[]) \
            AS k(topic_id, partition_id, producer_id, epoch, transactional_id) \
          LEFT JOIN LATERAL (SELECT * FROM {kafka_transaction} t WHERE t.producer_id = k.producer_id FOR KEY SHARE SKIP LOCKED) t ON true \
          WHERE (t.producer_epoch = k.epoch AND t.state = 'Ongoing' AND t.transactional_id = coalesce(k.transactional_id, t.transactional_id) \
            AND EXISTS (SELECT FROM {kafka_transaction_partition} p WHERE p.topic_id = k.topic_id \
              AND p.partition_id = k.partition_id AND p.producer_id = k.producer_id OFFSET 0)) IS NOT TRUE) \
        SELECT * FROM rejected WHERE (SELECT set_config('pgqueue.skipped_partitions', \
          (current_setting('pgqueue.skipped_partitions')::jsonb || coalesce(jsonb_object_agg({partition_key}, true), '{}'))::text, true) \
          FROM rejected) IS NOT NULL";

    /// ($1 topic ids, $2 partition ids, $3 producer ids, $4 first seqs, $5 last seqs, $6 record counts of what was written,
    /// $7 whether to ignore the skipped partitions). Fails if a transaction ended, and the next one began, between the snapshot
    /// and the lock of the membership check.
    extend: "WITH k AS MATERIALIZED (SELECT * FROM unnest($1::bigint[], $2::int[], $3::bigint[], $4::bigint[], $5::bigint[], $6::bigint[]) \
            AS k(topic_id, partition_id, producer_id, first_seq, last_seq, records) \
          WHERE NOT ($7 AND (SELECT current_setting('pgqueue.skipped_partitions')::jsonb) ? {partition_key})), \
        extended AS (UPDATE {kafka_transaction_partition} p SET first_seq = coalesce(p.first_seq, k.first_seq), \
            last_seq = k.last_seq, records = p.records + k.records \
          FROM k WHERE p.topic_id = k.topic_id AND p.partition_id = k.partition_id AND p.producer_id = k.producer_id \
            AND (SELECT {kafka_limit_lock_wait}()) RETURNING 1) \
        SELECT {kafka_require}((SELECT count(*) FROM extended) = (SELECT count(*) FROM k), \
          'the producer''s transaction ended while its records were being written')";

    /// ($1 transactional id, $2 producer id, $3 its epoch, $4 topic ids, $5 partition ids, $6 recovery epoch, $7 group, $8 offsets,
    /// $9 leader epochs, $10 metadata, $11 slot or null, $12 its fencing) → the `shared` transaction, has_slot and is_kept.
    /// The descending scan finds the slot's newest row version first, as in `keep_slots.sql`.
    keep_offsets: "WITH shared AS MATERIALIZED ({shared} FOR SHARE), \
        fence AS MATERIALIZED (SELECT $11::int IS NULL \
          OR (SELECT fencing = $12 FROM {kafka_coordinator_slot} WHERE slot BETWEEN $11 AND $11 ORDER BY slot DESC LIMIT 1) \
            IS TRUE AS has_slot), \
        kept AS (INSERT INTO {kafka_transaction_offset} \
            (producer_id, consumer_group, topic_id, partition_id, kafka_offset, leader_epoch, metadata) \
          SELECT $2, $7, k.* FROM unnest($4::bigint[], $5::int[], $8::bigint[], $9::int[], $10::text[]) \
            AS k(topic_id, partition_id, kafka_offset, leader_epoch, metadata) JOIN {topic} t ON t.id = k.topic_id \
          WHERE (SELECT is_member AND has_slot FROM shared, fence) ORDER BY k.topic_id, k.partition_id \
          ON CONFLICT (consumer_group, topic_id, partition_id, producer_id) DO UPDATE SET kafka_offset = excluded.kafka_offset, \
            leader_epoch = excluded.leader_epoch, metadata = excluded.metadata, kept_at = now() RETURNING 1) \
        SELECT shared.*, fence.has_slot, EXISTS (SELECT FROM kept) AS is_kept FROM shared, fence";

    /// ($1 transactional ids, $2 ages in microseconds) → position in $1 of each ongoing transaction that is at least as old as
    /// $2, and offset_age_us: the age of its newest offset, if it has one.
    offset_ages: "SELECT k.position, (SELECT (extract(epoch FROM clock_timestamp() - max(o.kept_at)) * 1e6)::bigint \
            FROM {kafka_transaction_offset} o WHERE o.producer_id = t.producer_id) AS offset_age_us \
        FROM unnest($1::text[], $2::bigint[]) WITH ORDINALITY AS k(transactional_id, begun_us, position), \
          LATERAL (SELECT t.producer_id FROM {kafka_transaction} t WHERE t.transactional_id = k.transactional_id \
            AND t.state = 'Ongoing' AND t.started_at <= clock_timestamp() - k.begun_us * interval '1 microsecond' OFFSET 0) t";

    /// ($1 producer id) → consumer_group, topic_id, partition_id, kafka_offset, leader_epoch, metadata, is_old: the group has
    /// committed there since, and has_acked: pgQueue workers of the group have acknowledged leases.
    kept_offsets: "SELECT k.*, coalesce(o.kafka_committed_at > k.kept_at, false) AS is_old, \
          (SELECT true FROM {message_group_lease} l WHERE l.consumer_group = k.consumer_group AND l.locked_until <= to_timestamp(0) \
            ORDER BY l.consumer_group, l.locked_until LIMIT 1) IS TRUE AS has_acked \
        FROM {kafka_transaction_offset} k LEFT JOIN {consumer_offset} o USING (consumer_group, topic_id, partition_id) \
        WHERE {is_prepared} AND k.producer_id = $1";

    /// ($1 producer id): they do not wait any more. Those that this transaction of Postgres has committed have the time at which
    /// they were kept.
    forget_offsets: "WITH gone AS (DELETE FROM {kafka_transaction_offset} WHERE producer_id = $1 RETURNING *) \
        UPDATE {consumer_offset} o SET kafka_committed_at = gone.kept_at FROM gone \
        WHERE o.consumer_group = gone.consumer_group AND o.topic_id = gone.topic_id AND o.partition_id = gone.partition_id \
          AND o.kafka_committed_at = now()";

    /// ($1 group) → topic_id, partition_id of offsets that wait for a commit.
    pending_offsets: "SELECT DISTINCT topic_id, partition_id FROM {kafka_transaction_offset} WHERE consumer_group = $1";

    /// Rows in COPY's binary format, each with its enqueued_at.
    copy_rows: "COPY {message} ({row_columns}, enqueued_at) FROM STDIN (FORMAT binary)";

    /// (the rows, then their enqueued_at): COPY does not work where row security applies.
    insert_rows: "INSERT INTO {message} ({row_columns}, enqueued_at) \
        SELECT r.*, {enqueued_at}::text::timestamptz FROM {only_row_arrays}";

    /// ($1 producer id): offsets of pgQueue's workers are to be moved over it.
    note_aborted: "UPDATE {topic} t SET kafka_has_aborted = true FROM (SELECT t.id FROM {topic} t \
          WHERE (SELECT {kafka_limit_lock_wait}()) \
            AND NOT t.kafka_has_aborted AND t.id IN (SELECT p.topic_id FROM {kafka_transaction_partition} p \
            WHERE p.producer_id = $1 AND p.first_seq IS NOT NULL) ORDER BY t.id FOR NO KEY UPDATE) first WHERE t.id = first.id";

    /// ($1 producer id) → topic_id, partition_id of those that it has written to. An id of message is drawn so that every gateway
    /// looks at the logs of its readers (storage.md D11).
    end_partitions: "WITH drawn AS MATERIALIZED (SELECT nextval('{message_id_seq}')), \
          gone AS (DELETE FROM {kafka_transaction_partition} p USING drawn WHERE p.producer_id = $1 \
            RETURNING p.topic_id, p.partition_id, p.first_seq) \
        SELECT topic_id, partition_id FROM gone WHERE first_seq IS NOT NULL";

    /// → transactional_id of those whose time is up.
    timed_out: "SELECT t.transactional_id FROM {kafka_transaction} t WHERE {is_late}";

    /// ($1 transactional id) → the transaction, as `hold`, if its time is up.
    hold_late: "SELECT {locked} FROM {kafka_transaction} t WHERE t.transactional_id = $1 AND {is_late} \
        AND (SELECT {kafka_limit_lock_wait}()) FOR UPDATE";

    /// ($1 producer id, $2 topic ids, $3 partition ids) → the transaction, as `hold`, if it is ongoing in one of these.
    hold_hanging: "SELECT {locked} FROM {kafka_transaction} t WHERE t.producer_id = $1 AND t.state = 'Ongoing' \
        AND EXISTS (SELECT FROM {kafka_transaction_partition} p JOIN unnest($2::bigint[], $3::int[]) AS k(topic_id, partition_id) \
          ON p.topic_id = k.topic_id AND p.partition_id = k.partition_id WHERE p.producer_id = $1) FOR UPDATE OF t";

    /// ($1 ms): forgets those that nobody has used for so long (Kafka: `transactional.id.expiration.ms`).
    forget_unused: "DELETE FROM {kafka_transaction} \
        WHERE state <> 'Ongoing' AND changed_at < now() - $1 * interval '1 millisecond'";

    /// ($1 transactional ids or null for all) → the transactions, with topics and partitions as arrays of the same length.
    describe: "SELECT {columns}, floor(extract(epoch FROM now()) * 1000)::bigint AS now_ms, \
          part.topics, part.partitions FROM (SELECT * FROM {kafka_transaction} WHERE $1::text[] IS NULL \
          UNION ALL SELECT * FROM {kafka_transaction} WHERE transactional_id = ANY ($1) OFFSET 0) t \
        CROSS JOIN LATERAL (SELECT coalesce(array_agg(topic.topic_name ORDER BY topic.topic_name, p.partition_id), '{}') AS topics, \
            coalesce(array_agg(p.partition_id ORDER BY topic.topic_name, p.partition_id), '{}') AS partitions \
          FROM {kafka_transaction_partition} p JOIN {topic} topic ON topic.id = p.topic_id WHERE p.producer_id = t.producer_id) part \
        ORDER BY t.transactional_id";
}
