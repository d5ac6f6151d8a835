-- The commit order of the records in kafka_outbox (storage.md D19).

-- step: the outbox key of a transaction
-- Another cluster reuses the transaction ids of restored or replicated rows, so the server's start time is mixed into bits 44 to 62.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_key(transaction_id xid8)
RETURNS xid8
LANGUAGE sql STABLE AS $$
    SELECT ($1::text::bigint # {OUTBOX_KEY_BASE})::text::xid8
$$;

-- step: the cursor
-- Always one row, whose last_position is NULL if the cursor is invalid. unordered has the keys of the committed transactions
-- that may lack entries. The keys of other server runs are among them only while no entry is waiting.
CREATE OR REPLACE VIEW __SCHEMA__.__PREFIX___kafka_outbox_state AS
SELECT newest.number, server.old_prepared, keys.ended, keys.own, c.last_position, c.topic_ids, c.partition_ids, c.positions,
       c.first_ids, c.priorities, (keys.ended - coalesce(c.ended, '{}')) + CASE WHEN c.positions <> '{}' THEN '{}' ELSE
           '{[0,9223372036854775807)}' - int8multirange(int8range(server.base, server.base + ((1::bigint << 44) - 1))) END AS unordered
  FROM (SELECT {OUTBOX_KEY_BASE} AS base,
               pg_current_snapshot() AS snapshot, pg_current_xact_id_if_assigned()::text::bigint AS id,
               (SELECT count(*) FROM pg_prepared_xact() p WHERE p.prepared < pg_postmaster_start_time()) AS old_prepared OFFSET 0) server
 CROSS JOIN LATERAL (SELECT CASE WHEN id IS NULL THEN '{}' ELSE int8multirange(int8range(base + id, base + id + 1)) END AS own) this
 CROSS JOIN LATERAL (
       SELECT this.own, int8multirange(int8range(base, base + pg_snapshot_xmax(snapshot)::text::bigint)) - this.own - coalesce((
                  SELECT range_agg(int8range(base + x::text::bigint, base + x::text::bigint + 1)) FROM pg_snapshot_xip(snapshot) x), '{}') AS ended
       OFFSET 0) keys
  LEFT JOIN (SELECT xmin = written_by AS is_original, * FROM __SCHEMA__.__PREFIX___kafka_outbox_cursor ORDER BY number DESC LIMIT 1) newest ON true
  LEFT JOIN LATERAL (SELECT newest.* WHERE newest.is_original AND newest.started_at = pg_postmaster_start_time()
                                       AND newest.old_prepared = server.old_prepared) c ON true;

-- step: giving entries to committed transactions
-- Returns the cursor with the new entries, which follow all that are waiting. A transaction that becomes visible later therefore never
-- splits one that is partly appended. The caller holds the outbox lock, and stores the cursor.
--
-- A prepared transaction took its commit_order at PREPARE. Commit timestamps place it exactly; without them it follows the last
-- transaction that saw it prepared. A transaction without a marker committed while the trigger was disabled.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_add_entries(OUT state __SCHEMA__.__PREFIX___kafka_outbox_cursor, OUT added bigint)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    stored record;
    merged record;
BEGIN
    SELECT * INTO stored FROM __SCHEMA__.__PREFIX___kafka_outbox_state;
    IF stored.last_position IS NULL THEN
        stored.last_position := (SELECT greatest(max(e."position"), 0) FROM __SCHEMA__.__PREFIX___kafka_outbox_order e);
    END IF;
    WITH found AS MATERIALIZED (
        SELECT o.transaction_id, o.topic_id, o.partition_id, max(coalesce(o.priority, {DEFAULT_PRIORITY})) AS priority
          FROM unnest(stored.unordered) keys, LATERAL (
               SELECT o.transaction_id, o.topic_id, o.partition_id, o.priority FROM __SCHEMA__.__PREFIX___kafka_outbox o
                WHERE o.transaction_id >= lower(keys)::text::xid8 AND o.transaction_id < upper(keys)::text::xid8 OFFSET 0) o
         GROUP BY 1, 2, 3
    ), known AS MATERIALIZED (
        SELECT k.* FROM (SELECT DISTINCT f.transaction_id FROM found f) t, LATERAL (
               SELECT k.xmin, k.* FROM __SCHEMA__.__PREFIX___kafka_outbox_order k WHERE k.transaction_id = t.transaction_id OFFSET 0) k
    ), ranked AS (
        -- A window instead of a join, whose plan would depend on statistics. earlier is from before the cursor became invalid.
        SELECT u.transaction_id, u.topic_id, u.partition_id, u.priority, max(u.earlier) OVER sender AS earlier,
               max(u.committed_at) OVER sender AS committed_at, max(u.rank) OVER sender AS rank, max(u.commit_order) OVER sender AS commit_order
          FROM (SELECT f.*, NULL::bigint AS earlier, NULL::timestamptz AS committed_at, NULL::bigint AS rank, NULL::bigint AS commit_order FROM found f
                UNION ALL
                SELECT k.transaction_id, NULL, NULL, NULL, CASE WHEN k."position" > 0 THEN k."position" END,
                       CASE WHEN (SELECT current_setting('track_commit_timestamp')::boolean AND EXISTS (SELECT FROM known WHERE is_prepared))
                            THEN pg_xact_commit_timestamp(k.xmin) END, 2 * k.commit_order, k.commit_order FROM known k
                UNION ALL
                SELECT unnest(k.precedes), NULL, NULL, NULL, NULL, NULL, 2 * k.commit_order + 1, NULL FROM known k) u
        WINDOW sender AS (PARTITION BY u.transaction_id)
    ), entries AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_order AS e (transaction_id, topic_id, partition_id, priority, "position")
        SELECT r.transaction_id, r.topic_id, r.partition_id, r.priority, stored.last_position + row_number() OVER (
                   ORDER BY r.earlier, r.committed_at NULLS FIRST, r.rank NULLS FIRST, r.commit_order, r.transaction_id)
          FROM ranked r WHERE r.topic_id IS NOT NULL
        RETURNING e.topic_id, e.partition_id, e."position", 0::bigint AS first_id, 1 << e.priority AS priorities
    )
    SELECT (SELECT count(*) FROM found) AS added, array_agg(p.topic_id) AS topic_ids, array_agg(p.partition_id) AS partition_ids,
           array_agg(p."position") AS positions, array_agg(p.first_id) AS first_ids, array_agg(p.priorities) AS priorities INTO merged
      FROM (SELECT u.topic_id, u.partition_id, min(u."position") AS "position", max(u.first_id) AS first_id, bit_or(u.priorities) AS priorities
              FROM (TABLE entries UNION ALL
                    SELECT * FROM unnest(stored.topic_ids, stored.partition_ids, stored.positions, stored.first_ids, stored.priorities)) u
             GROUP BY 1, 2 ORDER BY 1, 2) p;
    added := merged.added;
    state := ROW(coalesce(stored.number, 0), NULL::xid, pg_postmaster_start_time(), stored.old_prepared, stored.ended, stored.last_position + added,
        merged.topic_ids, merged.partition_ids, merged.positions, merged.first_ids, merged.priorities);
END
$$;

-- step: the waiting records of a partition, in order
-- The records of the urgent transactions come first, without a position. PostgreSQL inlines this function.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_waiting(topic bigint, partition int, first_position bigint, first_id bigint, urgent xid8[])
RETURNS TABLE ("position" bigint, location tid, transaction_id xid8, id bigint, key text, binary_key bytea, value bytea, headers jsonb,
    priority smallint, deliver_at timestamptz, job_id bigint)
LANGUAGE sql STABLE AS $$
    SELECT e."position", o.*
      FROM (SELECT unnest($5) AS transaction_id, NULL::bigint AS "position"
            UNION ALL
            (SELECT e.transaction_id, e."position" FROM __SCHEMA__.__PREFIX___kafka_outbox_order e
              WHERE e.topic_id = $1 AND e.partition_id = $2 AND e."position" >= $3 AND e.transaction_id <> ALL ($5) ORDER BY e."position")) e,
           LATERAL (SELECT o.ctid, o.transaction_id, o.id, o.key, o.binary_key, o.value, o.headers, o.priority, o.deliver_at, o.job_id
                      FROM __SCHEMA__.__PREFIX___kafka_outbox o
                     WHERE o.transaction_id = e.transaction_id AND o.topic_id = $1 AND o.partition_id = $2
                       AND o.id >= CASE e."position" WHEN $3 THEN $4 ELSE -9223372036854775807 END ORDER BY o.id OFFSET 0) o
$$;

-- step: the urgent transactions of a partition
-- Only if more than max_records are waiting. A transaction is urgent if all of its records for the partition are more urgent than the
-- first record beyond that limit, and it would pass no record that has one of its keys.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_urgent(topic bigint, partition int, first_position bigint, first_id bigint, max_records int)
RETURNS xid8[]
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    bulk_priority CONSTANT int := (
        SELECT coalesce(w.priority, {DEFAULT_PRIORITY}) FROM __SCHEMA__.__PREFIX___kafka_outbox_waiting($1, $2, $3, $4, '{}') w OFFSET max_records LIMIT 1);
    urgent        xid8[] := ARRAY(
        SELECT e.transaction_id FROM __SCHEMA__.__PREFIX___kafka_outbox_order e
         WHERE e.topic_id = topic AND e.partition_id = partition AND e."position" >= first_position AND bulk_priority IS NOT NULL
           AND CASE WHEN e.priority < bulk_priority THEN EXISTS (
               SELECT FROM __SCHEMA__.__PREFIX___kafka_outbox o WHERE o.transaction_id = e.transaction_id AND o.topic_id = topic AND o.partition_id = partition OFFSET 0) END
         ORDER BY e."position" LIMIT 1000);
    held_back     xid8[];
BEGIN
    WHILE urgent <> '{}' LOOP
        WITH keyed AS NOT MATERIALIZED (
            SELECT w.transaction_id, w."position", coalesce(convert_to(w.key, 'UTF8'), w.binary_key) AS key
              FROM __SCHEMA__.__PREFIX___kafka_outbox_waiting($1, $2, $3, $4, '{}') w WHERE num_nonnulls(w.key, w.binary_key) > 0
        ), own AS MATERIALIZED (
            SELECT * FROM keyed k WHERE k.transaction_id = ANY (urgent)
        ), others AS MATERIALIZED (
            -- IS TRUE makes this a hash lookup instead of a join.
            SELECT k.key, min(k."position") AS "position" FROM keyed k
             WHERE k."position" < (SELECT max(u."position") FROM own u) AND k.transaction_id <> ALL (urgent) AND (k.key IN (SELECT u.key FROM own u)) IS TRUE
             GROUP BY k.key
        )
        SELECT array_agg(DISTINCT u.transaction_id) INTO held_back FROM own u JOIN others o ON o.key = u.key AND o."position" < u."position";
        EXIT WHEN held_back IS NULL;
        urgent := ARRAY(SELECT u FROM unnest(urgent) u WHERE u <> ALL (held_back));
    END LOOP;
    RETURN urgent;
END
$$;

-- step: rotating the partitions of kafka_outbox_order
-- One call switches senders to the other partition, and the next truncates the idle one. It waits for no table lock.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_outbox_rotate()
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT}
SET lock_timeout = '1s'
AS $$
DECLARE
    active CONSTANT int := coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___kafka_outbox_slot_seq'), 0) % 2;
    idle   CONSTANT regclass := '__SCHEMA__.__PREFIX___kafka_outbox_order_' || 1 - active;
    kept   __SCHEMA__.__PREFIX___kafka_outbox_order[];
BEGIN
    IF pg_relation_size(idle) = 0 THEN
        PERFORM nextval('__SCHEMA__.__PREFIX___kafka_outbox_slot_seq') WHERE pg_relation_size(('__SCHEMA__.__PREFIX___kafka_outbox_order_' || active)::regclass) > 65536;
        RETURN;
    -- The lock would cancel a dump on a standby.
    ELSIF __SCHEMA__.__PREFIX___kafka_oldest_snapshot_age(true) >= (SELECT min(age(e.xmin)) FROM __SCHEMA__.__PREFIX___kafka_outbox_order e WHERE e.slot <> active) THEN
        RETURN;
    END IF;
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(0, 0));
    EXECUTE format('LOCK TABLE %s NOWAIT', idle);
    kept := ARRAY(SELECT e.e FROM (SELECT DISTINCT c.transaction_id FROM __SCHEMA__.__PREFIX___kafka_outbox_commit c) c, LATERAL (
                         SELECT e FROM __SCHEMA__.__PREFIX___kafka_outbox_order e WHERE e.transaction_id = c.transaction_id AND e.slot <> active OFFSET 0) e LIMIT 10000);
    IF cardinality(kept) < 10000 AND __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NULL THEN
        EXECUTE format('TRUNCATE %s', idle);
        INSERT INTO __SCHEMA__.__PREFIX___kafka_outbox_order (transaction_id, "position", slot, priority, partition_id, topic_id, commit_order, precedes, copies)
        SELECT k.transaction_id, k."position", active, k.priority, k.partition_id, k.topic_id, k.commit_order, k.precedes, k.copies + 1 FROM unnest(kept) k
        ON CONFLICT DO NOTHING;
    END IF;
EXCEPTION WHEN lock_not_available THEN
    NULL;
END
$$;
