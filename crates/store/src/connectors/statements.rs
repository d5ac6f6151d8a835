//! The statements of connectors.

use crate::database::statements;

/// Fragment: selects connector $1 by a backward scan, which finds its row before the versions that an old snapshot keeps.
const NEWEST: &str = "id BETWEEN $1 AND $1 ORDER BY id DESC LIMIT 1";

/// Fragment: the rows of all connectors, found in the same way.
const ALL: &str = "(WITH RECURSIVE found AS ((SELECT * FROM {kafka_connector} ORDER BY id DESC LIMIT 1) UNION ALL \
    SELECT n.* FROM found f, LATERAL (SELECT * FROM {kafka_connector} WHERE id < f.id ORDER BY id DESC LIMIT 1) n) TABLE found)";

/// Fragment: ($1 connector, $2 version, $3 recovery epoch) → the ctid of the connector's row, if it may commit a batch.
const UNCHANGED: &str = "SELECT c.ctid FROM (SELECT ctid, version FROM {kafka_connector} WHERE {newest}) c \
    WHERE c.version = $2 AND {kafka_recovery_epoch}() = $3 AND (SELECT denial IS NULL FROM {kafka_connector_access} WHERE {newest})";

/// Fragment: completes a statement whose query `advanced` has a row unless the connector has changed.
const REQUIRE_ADVANCED: &str = "SELECT pg_current_xact_id()::text::bigint AS transaction_id, \
    {kafka_require}(EXISTS (SELECT FROM advanced), 'the connector has changed')::text";

statements! {
    pub(super) struct ConnectorStatements where unchanged = UNCHANGED, newest = NEWEST, all_connectors = ALL,
        require_advanced = REQUIRE_ADVANCED;

    /// → id, name of the connectors that need a task.
    active: "SELECT id, name FROM {all_connectors} c WHERE NOT is_paused OR kind = 'capture'";

    /// → a row if there is a connector.
    any: "SELECT FROM {kafka_connector} ORDER BY id DESC LIMIT 1";

    /// → the view of connectors.
    statuses: "SELECT name, kind, \"table\", topic, state, backlog, extract(epoch FROM backlog_age)::float8 AS backlog_seconds, \
          records, held, dead_letters, snapshot_rows, snapshot_estimate, error, warning, role, options, resync \
        FROM {connectors} ORDER BY name";

    /// ($1 name, $2 command, $3 its flag) → result; no row if the connector does not exist. Dropping triggers blocks the
    /// table's users while it waits for the lock.
    command: "SELECT CASE $2 WHEN 'pause' THEN {pause_connector}(name) WHEN 'resume' THEN {resume_connector}(name, $3) \
          WHEN 'remove' THEN {remove_connector}(name, $3) WHEN 'resync' THEN {resync}(name, $3) IS NOT NULL END AS result \
        FROM {kafka_connector} WHERE name = $1 AND ($2 <> 'remove' OR {kafka_limit_lock_wait}(1000))";

    /// ($1 connector) → its row, its table's OID, denial and recovery_epoch.
    load: "SELECT c.name, c.kind, c.topic, c.options, c.version, c.is_removed, c.error, c.warning, c.snapshot_position, \
          jsonb_build_object('state', c.state, 'differences', c.differences, 'resync', c.resync, 'resync_position', c.resync_position) AS notes, \
          c.records + (SELECT coalesce(sum(n.records), 0)::bigint FROM {kafka_queue_count} n \
            WHERE n.owner_id = $1 AND n.kind = 'published') AS records, \
          c.is_paused, c.snapshot_rows, a.table_id::bigint, a.denial, current_database()::text AS database, \
          {kafka_recovery_epoch}() AS recovery_epoch \
        FROM {kafka_connector} c JOIN {kafka_connector_access} a ON a.id = c.id WHERE c.id = $1";

    /// ($1 connector).
    track_table: "UPDATE {kafka_connector} c SET (table_id, table_schema, table_name) = (t.oid, n.nspname, t.relname), \
          warning = coalesce((SELECT format('the captured table was renamed, and the new table %s is not captured', o.oid::regclass) \
            FROM pg_class o JOIN pg_namespace s ON s.oid = o.relnamespace \
            WHERE o.relname = c.table_name::name AND s.nspname = c.table_schema::name AND o.relkind IN ('r', 'p') AND o.oid <> t.oid), c.warning) \
        FROM {kafka_connector_access} a, pg_class t, pg_namespace n \
        WHERE c.id = $1 AND a.id = $1 AND t.oid = a.table_id AND n.oid = t.relnamespace \
          AND (c.table_id, c.table_schema, c.table_name) <> (t.oid, n.nspname::text, t.relname::text) \
          AND EXISTS (SELECT FROM pg_trigger g WHERE g.tgrelid = t.oid AND strpos(g.tgname, '_capture_' || c.id || '_') > 0)";

    /// ($1 connector, $2 version, $3 error, $4 the offsets of stopped partitions).
    report: "UPDATE {kafka_connector} SET error = $3, stopped_at = $4::jsonb WHERE id = $1 AND version = $2";

    /// ($1 connector, $2 version, $3 recovery epoch, $4 records, $5 new version, $6 dead letters, $7 warning or null, $8 notes
    /// or null) → transaction_id. Fails if another batch, a command or a recovery has intervened.
    advance: "WITH advanced AS (UPDATE {kafka_connector} \
          SET version = $5, records = records + $4, dead_letters = dead_letters + $6, warning = coalesce($7, warning), \
            state = coalesce($8::text::jsonb->'state', state), differences = coalesce($8::jsonb->'differences', differences), \
            resync = nullif(coalesce($8::jsonb->'resync', resync), 'null'), \
            resync_position = nullif(coalesce($8::jsonb->'resync_position', resync_position), 'null') \
          WHERE ctid = ({unchanged}) AND version = $2 RETURNING 1) {require_advanced}";

    /// ($1 to $4 as for `advance`) → transaction_id. Only locks the connector's row, so that it gets no new version.
    count_published: "WITH advanced AS (SELECT FROM {kafka_connector} WHERE id = $1 AND version = $2 \
            AND EXISTS ({unchanged}) FOR NO KEY UPDATE), \
          counted AS (INSERT INTO {kafka_queue_count} VALUES ($1, 'published', {kafka_queue_count_slot}(), $4)) {require_advanced}";

    /// ($1 topic, $2 partitions, $3 text keys, $4 binary keys, $5 values, $6 headers). Fails if the topic is deleted.
    send: "SELECT {kafka_stage}($1, $5, $3, $4, $6::text[]::jsonb[], $2) FROM {kafka_require}( \
        EXISTS (SELECT FROM {topic} WHERE id = $1 AND kafka_deleted_at IS NULL), 'the topic was deleted')";

    /// ($1 connector, $2 request) → result, error_code, error.
    run_as_creator: "SELECT result, error_code, error FROM {kafka_run_as_creator}($1, $2)";

    read_changes: include_str!("read_changes.sql");

    /// → transaction_id, assigned now.
    new_transaction_id: "SELECT pg_current_xact_id()::text::bigint AS transaction_id";

    /// ($1 hash) → layout.
    find_layout: "SELECT layout FROM {kafka_table_layout} WHERE hash = $1";

    /// ($1 layout, $2 connector) → hash, layout. An unknown key becomes the table's current one.
    store_layout: "WITH complete AS (SELECT CASE jsonb_typeof($1::text::jsonb->'key') WHEN 'array' THEN $1 \
            ELSE jsonb_set($1::jsonb, ARRAY['key'], coalesce((SELECT {kafka_layout_of_table}(table_id)->'key' \
              FROM {kafka_connector_access} WHERE id = $2), '[]'))::text END AS layout), \
          stored AS (INSERT INTO {kafka_table_layout} SELECT {kafka_layout_hash}(layout), layout FROM complete ON CONFLICT DO NOTHING) \
        SELECT {kafka_layout_hash}(layout) AS hash, layout FROM complete";

    /// ($1 connector, $2 IDs). Fails unless it deletes all of them.
    delete_changes: "WITH deleted AS (DELETE FROM {kafka_change} WHERE connector_id = $1 AND id = ANY ($2) RETURNING 1) \
        SELECT {kafka_require}(count(*) = cardinality($2), 'another session has deleted a staged change')::text FROM deleted";

    /// ($1 connector, $2 IDs, $3 errors).
    hold_changes: "UPDATE {kafka_change} SET error = ($3::text[])[array_position($2, id)] WHERE connector_id = $1 AND id = ANY ($2)";

    /// ($1 connector, $2 layout, $3 rows, $4 whether they are partial, $5 errors). The IDs are negative, because the rows
    /// precede all changes of their keys.
    hold_rows: "INSERT INTO {kafka_change} (connector_id, id, transaction_id, changed_at, operation, layout, new_row, is_partial, error) \
        SELECT $1, -nextval('{kafka_change_id_seq}'), pg_current_xact_id(), now(), 'r', $2, r.* \
        FROM unnest($3::text[], $4::bool[], $5::text[]) r";

    /// ($1 connector, $2 position or null, $3 rows).
    advance_snapshot: "UPDATE {kafka_connector} SET snapshot_position = $2::jsonb, snapshot_rows = snapshot_rows + $3 WHERE id = $1";

    /// ($1 connector, $2 version) → is_suspended: the removal waits, because DDL is suspended.
    finish_removal: "SELECT is_suspended, CASE WHEN NOT is_suspended THEN (SELECT {remove_connector}(name) \
            FROM (SELECT name FROM {kafka_connector} WHERE id = $1 AND version = $2 FOR UPDATE) c) END AS is_removed \
        FROM (SELECT until IS NOT NULL AS is_suspended FROM {kafka_ddl_suspended_until}() until) ddl";

    /// ($1 connector, $2 topic) → version, has_consumers, known_partitions, and partitions, offsets as arrays.
    sink_offsets: "SELECT c.version, CASE WHEN c.topic_id = $2 THEN c.partition_count ELSE 0 END AS known_partitions, \
          EXISTS (SELECT FROM {kafka_group} g WHERE g.group_id = c.name AND g.has_members) \
            OR EXISTS (SELECT FROM {kafka_queue} q WHERE q.consumer_group = c.name) AS has_consumers, o.* \
        FROM (SELECT * FROM {kafka_connector} WHERE {newest}) c, LATERAL (SELECT coalesce(array_agg(p), '{}') AS partitions, \
            coalesce(array_agg(o.offset_value), '{}') AS offsets \
          FROM generate_series(0, c.partition_count - 1) p, {kafka_queue_committed}(c.name, $2, p) o) o";

    /// ($1 connector, $2 version, $3 topic, $4 first partition, $5 partition count).
    create_offsets: "WITH sink AS (UPDATE {kafka_connector} SET topic_id = $3, partition_count = $5 \
          WHERE id = $1 AND version = $2 RETURNING name) \
        INSERT INTO {consumer_offset} (consumer_group, topic_id, partition_id) \
        SELECT name, $3, generate_series($4::int, $5 - 1) FROM sink ON CONFLICT DO NOTHING";

    /// ($1 connector, $2 topic) → the fields of `SinkTable`; no row if the table does not exist. Reading its key locks the table.
    sink_table: "SELECT {kafka_layout_of_table}(table_id)::text AS layout, has_triggers, \
          EXISTS (SELECT FROM pg_constraint k WHERE k.conrelid = table_id AND k.confrelid = table_id) AS references_itself, \
          (SELECT s.spelled_key FROM {kafka_sink_table} s WHERE {newest}) AS spelled_key, \
          (SELECT coalesce(jsonb_agg(jsonb_strip_nulls(jsonb_build_object('format', c.options->'format', \
              'key', c.state->'table'->'key', 'columns', c.state->'table'->'columns', 'barriers', c.state->'barriers'))), '[]') \
            FROM {all_connectors} c WHERE c.kind = 'capture' AND c.topic = $2) AS captures \
        FROM (SELECT * FROM {kafka_connector_access} WHERE {newest}) a WHERE table_id IS NOT NULL AND {kafka_limit_lock_wait}(100)";

    related_backlogs: include_str!("related_backlogs.sql");

    /// ($1 connector) → state, or null if the table does not exist.
    table_state: "SELECT {kafka_table_state}($1) AS state";

    /// ($1 topic) → a row if the outbox has committed records for it.
    unappended: "SELECT FROM {kafka_outbox_commit} WHERE topic_id = $1 LIMIT 1";

    /// ($1 connector, $2 identities) → their rows.
    find_keys: "SELECT k.* FROM unnest($2::bytea[]) i(identity), \
        LATERAL (SELECT * FROM {kafka_resync_key} k WHERE k.connector_id = $1 AND k.identity = i.identity OFFSET 0) k";

    /// ($1 connector, $2 identity, $3 place, $4 rows) → the next rows.
    list_keys: "SELECT * FROM {kafka_resync_key} WHERE connector_id = $1 AND (identity, place) > ($2, $3) ORDER BY identity, place LIMIT $4";

    /// ($1 connector, and an array for each other column). A settled row is final.
    store_keys: "INSERT INTO {kafka_resync_key} AS k (connector_id, identity, place, status, partition_id, record_offset, digest, key) \
        SELECT $1, r.* FROM unnest($2::bytea[], $3::bigint[], $4::\"char\"[], $5::int[], $6::bigint[], $7::bigint[], $8::bytea[]) r \
        ON CONFLICT (connector_id, identity, place) DO UPDATE \
          SET status = excluded.status, record_offset = excluded.record_offset, digest = excluded.digest WHERE k.status <> 's'";

    /// ($1 connector, $2 identities, $3 places, $4 whether to include settled rows).
    delete_keys: "DELETE FROM {kafka_resync_key} WHERE ctid = ANY (ARRAY(SELECT k.ctid FROM unnest($2::bytea[], $3::bigint[]) i(identity, place), \
        LATERAL (SELECT ctid FROM {kafka_resync_key} k \
          WHERE k.connector_id = $1 AND k.identity = i.identity AND k.place = i.place AND ($4 OR k.status <> 's') OFFSET 0) k))";

    complete_sinks: include_str!("complete_sinks.sql");

    /// ($1 group, $2 topic, $3 partitions in ascending order, $4 expected offsets, $5 new offsets). Fails if one differs.
    move_offsets: "WITH moved AS (UPDATE {consumer_offset} SET offset_value = ($5::bigint[])[array_position($3::int[], partition_id)] \
          WHERE ctid = ANY (ARRAY(SELECT (SELECT ctid FROM {consumer_offset} WHERE consumer_group = $1 AND topic_id = $2 \
              AND partition_id BETWEEN p AND p ORDER BY partition_id DESC LIMIT 1) FROM unnest($3) p)) \
            AND offset_value = ($4::bigint[])[array_position($3, partition_id)] RETURNING 1) \
        SELECT {kafka_require}(count(*) = cardinality($3), 'the offsets of the sink were changed')::text FROM moved";
}
