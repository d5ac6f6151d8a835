-- Drops the leaf tables of message whose rows have all expired (storage.md D17). A row is needed if its topic exists and it is not
-- below the log start.

-- step: whether a table has a needed row of one of these topics
-- One row is enough, so the topics should be sorted by retention. NULL if another session has dropped or locked the table.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_needed_rows(relation regclass, topic_ids bigint[])
RETURNS boolean
LANGUAGE plpgsql STABLE STRICT {NO_JIT} AS $$
DECLARE
    is_needed boolean;
BEGIN
    EXECUTE format('SELECT EXISTS (
        SELECT FROM unnest($1) wanted(id) CROSS JOIN LATERAL (SELECT t.id, t.partition_count FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = wanted.id OFFSET 0) t
         CROSS JOIN LATERAL generate_series(0, t.partition_count - 1) AS p(id)
          LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = t.id AND k.partition_id = p.id
         CROSS JOIN LATERAL (SELECT FROM %s m WHERE m.topic_id = t.id AND m.partition_id = p.id
                                AND m.enqueue_seq >= coalesce(k.log_start_seq, 1)
                              ORDER BY m.enqueue_seq LIMIT 1) needed)', __SCHEMA__.__PREFIX___kafka_time_partition_name(relation)) INTO is_needed USING topic_ids;
    -- Rolling the block back releases the lock, which would keep another session from dropping the table.
    RAISE SQLSTATE 'PQ001';
EXCEPTION WHEN SQLSTATE 'PQ001' OR undefined_table OR lock_not_available OR deadlock_detected THEN
    RETURN is_needed;
END
$$;

-- step: whether a table has no needed row
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_expired(relation regclass)
RETURNS boolean
LANGUAGE sql STABLE STRICT {NO_JIT} AS $$
    SELECT NOT __SCHEMA__.__PREFIX___kafka_has_needed_rows($1, ARRAY(
        SELECT t.id FROM __SCHEMA__.__PREFIX___topic t WHERE t.kafka_deleted_at IS NULL ORDER BY nullif(t.retention_max_age_seconds, 0) DESC NULLS FIRST))
$$;

-- step: the logs that have rows in a table
-- A skip scan, which costs one lookup per log. start_seq is NULL if the topic is deleted.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_table_logs(relation regclass)
RETURNS TABLE (topic_id bigint, partition_id int, last_seq bigint, start_seq bigint)
LANGUAGE plpgsql STABLE STRICT {NO_JIT}
SET enable_seqscan = off
AS $$
BEGIN
    RETURN QUERY EXECUTE format('
        WITH RECURSIVE log(topic_id, partition_id, last_seq) AS (
            SELECT 9223372036854775807, 0, NULL::bigint
            UNION ALL
            SELECT m.* FROM log l, LATERAL (
                   SELECT m.topic_id, m.partition_id, m.enqueue_seq FROM %s m WHERE (m.topic_id, m.partition_id) < (l.topic_id, l.partition_id)
                    ORDER BY m.topic_id DESC, m.partition_id DESC, m.enqueue_seq DESC LIMIT 1) m)
        SELECT l.*, (SELECT coalesce((SELECT k.log_start_seq FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.topic_id = t.id AND k.partition_id = l.partition_id), 1)
                       FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = l.topic_id AND t.kafka_deleted_at IS NULL)
          FROM log l WHERE l.last_seq IS NOT NULL', __SCHEMA__.__PREFIX___kafka_time_partition_name(relation));
END
$$;

-- step: preparing a locked table for the loss of the rows that are not needed
-- Moves the records that queues retain to the current time partition, and returns false if more remain. A log's highest row moves there
-- too, without its content, because pgQueue clients continue from it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_vacate(relation regclass, lower_at timestamptz, upper_at timestamptz)
RETURNS boolean
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
BEGIN
    IF NOT __SCHEMA__.__PREFIX___kafka_queue_move_retained(lower_at, upper_at) THEN
        RETURN false;
    END IF;
    -- Most logs have later rows in the next time partitions, and searching all of them is slow.
    EXECUTE format('
        WITH idle AS MATERIALIZED (
            SELECT l.* FROM __SCHEMA__.__PREFIX___kafka_table_logs($1) l
             WHERE l.last_seq < l.start_seq AND NOT EXISTS (
                   SELECT FROM __SCHEMA__.__PREFIX___message later WHERE later.topic_id = l.topic_id AND later.partition_id = l.partition_id
                      AND later.enqueue_seq > l.last_seq AND later.enqueued_at >= %2$L AND later.enqueued_at < %3$L OFFSET 0)
        )
        INSERT INTO __SCHEMA__.__PREFIX___message (topic_id, partition_id, routing_key, enqueue_seq, priority, payload, content_type_id, kafka_flags,
            kafka_timestamp, kafka_max_timestamp, kafka_producer_id, kafka_producer_epoch, kafka_base_sequence, kafka_batch_records)
        SELECT m.topic_id, m.partition_id, $2, m.enqueue_seq, -1, $2::bytea, m.content_type_id, m.kafka_flags & {FLAG_LOG_APPEND_TIME},
               coalesce(m.kafka_timestamp, floor(extract(epoch FROM m.enqueued_at) * 1000)::bigint),
               m.kafka_max_timestamp, m.kafka_producer_id, m.kafka_producer_epoch, m.kafka_base_sequence, m.kafka_batch_records
          FROM idle l, LATERAL (SELECT * FROM %1$s m WHERE m.topic_id = l.topic_id AND m.partition_id = l.partition_id AND m.enqueue_seq = l.last_seq LIMIT 1) m
         WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___message later
                            WHERE later.topic_id = l.topic_id AND later.partition_id = l.partition_id AND later.enqueue_seq > l.last_seq OFFSET 0)',
        relation, upper_at, (SELECT max(n.upper_at) FROM (
            SELECT p.upper_at FROM __SCHEMA__.__PREFIX___kafka_time_partitions() p WHERE p.lower_at >= $3 ORDER BY p.lower_at LIMIT 3) n)) USING relation, text '';
    EXECUTE format('
        DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.message_enqueued_at >= %1$L AND l.message_enqueued_at < %2$L AND NOT EXISTS (
            SELECT FROM __SCHEMA__.__PREFIX___message m JOIN __SCHEMA__.__PREFIX___topic t ON t.id = m.topic_id AND t.kafka_deleted_at IS NULL
              LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition k ON k.topic_id = m.topic_id AND k.partition_id = m.partition_id
             WHERE m.id = l.message_id AND m.enqueued_at = l.message_enqueued_at AND m.enqueued_at >= %1$L AND m.enqueued_at < %2$L
               AND m.enqueue_seq >= coalesce(k.log_start_seq, 1))', lower_at, upper_at);
    RETURN true;
END
$$;

-- step: dropping an expired table
-- Returns its name; NULL if it is still needed or a long reader is in the way; or an empty string if it is skipped, because another
-- session has removed it or a user's object depends on it. Only writers of this table wait for the check, and all others for the drop.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_drop_expired(time_partition regclass)
RETURNS text
LANGUAGE plpgsql VOLATILE STRICT {NO_JIT}
SET lock_timeout = '500ms'
AS $$
DECLARE
    old record;
BEGIN
    -- The check below needs a snapshot that is taken after the lock.
    IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
        RAISE WARNING 'time partition % can be dropped only under READ COMMITTED', $1
            USING HINT = 'Start the job with SET TRANSACTION ISOLATION LEVEL READ COMMITTED.';
        RETURN NULL;
    END IF;
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('time partitions'));
    IF __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NOT NULL THEN
        RETURN NULL;
    END IF;
    -- A long transaction may have an uncommitted row in it.
    EXECUTE format('LOCK TABLE %s IN SHARE ROW EXCLUSIVE MODE', __SCHEMA__.__PREFIX___kafka_time_partition_name($1));
    SELECT l.*, c.relname, (SELECT count(*) FROM pg_inherits i WHERE i.inhparent = l.time_partition) > 1 AND l.relation <> l.time_partition AS has_siblings
      INTO old FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l JOIN pg_class c ON c.oid = l.relation WHERE l.relation = $1;
    IF NOT FOUND THEN
        RETURN '';
    ELSIF __SCHEMA__.__PREFIX___kafka_is_expired($1) IS NOT TRUE THEN
        RETURN NULL;
    ELSIF NOT __SCHEMA__.__PREFIX___kafka_vacate($1, old.lower_at, old.upper_at) THEN
        RETURN NULL;
    END IF;
    -- The parent first, in the order of its readers. Otherwise one of them would wait for this table while holding the parent.
    LOCK TABLE ONLY __SCHEMA__.__PREFIX___message IN ACCESS EXCLUSIVE MODE;
    IF old.has_siblings THEN
        -- Changes nothing, but invalidates the cached plans that omit this table and contain the backdate token.
        ALTER TABLE ONLY __SCHEMA__.__PREFIX___message RESET (fillfactor);
    -- Only a foreign key requires this. It fails for a divided time partition whose tables lack the identity column.
    ELSIF EXISTS (SELECT FROM pg_constraint k WHERE k.confrelid = '__SCHEMA__.__PREFIX___message'::regclass) THEN
        EXECUTE format('ALTER TABLE __SCHEMA__.__PREFIX___message DETACH PARTITION %s', old.time_partition);
    END IF;
    EXECUTE format('DROP TABLE %s', CASE WHEN old.has_siblings THEN $1 ELSE old.time_partition END);
    RETURN old.relname;
EXCEPTION
    -- Others are in the way, a worker has just leased a message of it, or the role does not own the table.
    WHEN lock_not_available OR deadlock_detected OR foreign_key_violation OR insufficient_privilege THEN
        RETURN NULL;
    WHEN undefined_table THEN
        RETURN '';
    WHEN dependent_objects_still_exist THEN
        RAISE WARNING 'could not drop expired time partition %: %', $1, SQLERRM
            USING HINT = 'Drop the views or other objects that depend on the partition.';
        RETURN '';
END
$$;

-- step: the tables that receive no more rows
-- Oldest first; none for a role that does not own them. A transaction writes with the time of its start, so they are spared for ten
-- minutes, and the empty table of a retention class for a whole interval.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_ended_time_partitions(at timestamptz)
RETURNS SETOF regclass
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT l.relation FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() l JOIN pg_class c ON c.oid = l.relation
     WHERE l.upper_at <= at - interval '10 minutes' AND pg_has_role(c.relowner, 'USAGE')
       AND CASE WHEN l.relation <> l.time_partition AND l.upper_at > at - (SELECT __SCHEMA__.__PREFIX___kafka_partition_width()) THEN pg_relation_size(l.relation) > 0 ELSE true END
     ORDER BY l.lower_at, l.topic_ids
$$;

-- step: dropping the oldest expired table
-- For pg_cron. Returns as kafka_drop_expired. Bounds are parsed from
-- their text, in which other date styles use ambiguous names of time zones.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_drop_time_partition(at timestamptz)
RETURNS text
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET datestyle = ISO
AS $$
DECLARE
    old     regclass;
    dropped text;
BEGIN
    FOR old IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_ended_time_partitions(at) LOOP
        IF __SCHEMA__.__PREFIX___kafka_is_expired(old) THEN
            dropped := __SCHEMA__.__PREFIX___kafka_drop_expired(old);
            IF dropped IS DISTINCT FROM '' THEN
                RETURN dropped;
            END IF;
        END IF;
    END LOOP;
    RETURN NULL;
END
$$;
