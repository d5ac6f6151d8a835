-- Starts a new leader epoch whenever the database may have lost its latest transactions (storage.md D20).

-- step: the OID of the current database
-- Constant for a session. IMMUTABLE makes PostgreSQL evaluate it once for a cached plan instead of in every append.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_database_oid()
RETURNS oid
LANGUAGE sql IMMUTABLE AS $$
    -- Some installations revoke SELECT on pg_database.
    SELECT objid FROM pg_catalog.pg_get_object_address('database', ARRAY[pg_catalog.current_database()::text], '{}')
$$;

-- step: detection
-- Returns the leader epoch of the last recovery, or NULL if a recovery is due. A restart or a cold snapshot changes the start
-- time, a copied database has another OID, a restored row has another xmin, and logical replication overwrites recovery_id.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_recovery_epoch()
RETURNS int
LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    RETURN (SELECT c.recovery_epoch FROM __SCHEMA__.__PREFIX___kafka_cluster c
             WHERE c.recovery_id = (
                   SELECT m.recovery_id FROM __SCHEMA__.__PREFIX___kafka_server_marker m
                    WHERE m.server_started_at = pg_postmaster_start_time() AND m.xmin = m.written_by
                      AND m.database_oid = __SCHEMA__.__PREFIX___kafka_database_oid()));
END
$$;

-- step: the log end offset of every partition
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_end_offsets()
RETURNS TABLE (topic_id bigint, partition_id int, key text, end_offset bigint)
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT t.id, p.id, t.id || ':' || p.id, e.next_seq - 1
      FROM __SCHEMA__.__PREFIX___topic t
     CROSS JOIN LATERAL generate_series(0, t.partition_count - 1) AS p(id)
     CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_end(t.id, p.id) e
$$;

-- step: save the log end offsets before the first insert (brief SHARE ROW EXCLUSIVE on message)
-- pgQueue clients may write long before a gateway runs. The trigger only inserts a row, so a long application transaction
-- blocks neither other writers nor the recovery. Gateways check the marker in their own statements and skip the trigger.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_save_ends()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___message'::regclass, TG_NAME, TG_RELID);
    IF __SCHEMA__.__PREFIX___kafka_recovery_epoch() IS NOT NULL THEN
        RETURN NULL;
    END IF;
    -- Checked again in the snapshot that reads recovery_id: a gateway may just have completed the recovery.
    INSERT INTO __SCHEMA__.__PREFIX___kafka_saved_ends (recovery_id, end_offsets)
    SELECT c.recovery_id,
           (SELECT coalesce(jsonb_object_agg(e.key, e.end_offset), '{}') FROM __SCHEMA__.__PREFIX___kafka_end_offsets() e)
      FROM __SCHEMA__.__PREFIX___kafka_cluster c
     WHERE c.recovery_id IS NOT NULL AND __SCHEMA__.__PREFIX___kafka_recovery_epoch() IS NULL
       AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_saved_ends s WHERE s.recovery_id = c.recovery_id)
     LIMIT 1;
    IF FOUND THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_check_sequences(true);
    END IF;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_save_ends BEFORE INSERT ON __SCHEMA__.__PREFIX___message
    FOR EACH STATEMENT WHEN (current_setting('pgqueue.is_gateway', true) IS DISTINCT FROM 'on')
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_save_ends();

-- step: reading the epoch history
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_epoch_start_offset(topic_id bigint, partition_id int, leader_epoch int)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT coalesce((SELECT s.start_offset FROM __SCHEMA__.__PREFIX___kafka_epoch_start s
                      WHERE s.topic_id = $1 AND s.partition_id = $2 AND s.leader_epoch <= $3
                      ORDER BY s.leader_epoch DESC LIMIT 1), 0)
$$;

-- The offset below which the log is the same as it was in a leader epoch; NULL if no recovery followed that epoch.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_epoch_end_offset(topic_id bigint, partition_id int, leader_epoch int)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT min(__SCHEMA__.__PREFIX___kafka_epoch_start_offset($1, $2, e.leader_epoch))
      FROM __SCHEMA__.__PREFIX___kafka_epoch e WHERE e.leader_epoch > $3
$$;

-- step: adding an epoch to the history
-- The caller has locked kafka_cluster. The database does not know the epochs that it has lost, so the new one is taken from the
-- clock: seconds since 2025.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_start_epoch(known_leader_epoch int)
RETURNS void
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    clock CONSTANT int := least(floor(extract(epoch FROM clock_timestamp())) - 1735689600, 2100000000);
    new_epoch int;
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_epoch (leader_epoch, previous_epoch)
    SELECT greatest(clock, c.leader_epoch + 1, known_leader_epoch + 1,
                    (SELECT max(e.leader_epoch) + 1 FROM __SCHEMA__.__PREFIX___kafka_epoch e)), c.leader_epoch
      FROM __SCHEMA__.__PREFIX___kafka_cluster c
    RETURNING leader_epoch INTO new_epoch;
    -- One snapshot for the saved and the current ends: a writer commits its saved ends together with its first records.
    WITH saved AS MATERIALIZED (
        -- The concatenation decompresses the value once instead of once for each partition.
        SELECT s.end_offsets || '{}' AS end_offsets
          FROM __SCHEMA__.__PREFIX___kafka_saved_ends s JOIN __SCHEMA__.__PREFIX___kafka_cluster c USING (recovery_id)
    ), starts AS (
        SELECT e.topic_id, e.partition_id,
               least(e.end_offset, (SELECT min(coalesce((s.end_offsets->>e.key)::bigint, 0)) FROM saved s)) AS start_offset
          FROM __SCHEMA__.__PREFIX___kafka_end_offsets() e
    )
    INSERT INTO __SCHEMA__.__PREFIX___kafka_epoch_start (topic_id, partition_id, leader_epoch, start_offset)
    SELECT s.topic_id, s.partition_id, new_epoch, s.start_offset FROM starts s
     WHERE s.start_offset <> __SCHEMA__.__PREFIX___kafka_epoch_start_offset(s.topic_id, s.partition_id, new_epoch);
    DELETE FROM __SCHEMA__.__PREFIX___kafka_saved_ends WHERE true;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_epoch_start s
     WHERE NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = s.topic_id);
    UPDATE __SCHEMA__.__PREFIX___kafka_cluster SET leader_epoch = new_epoch, recovery_epoch = new_epoch WHERE only_row;
    PERFORM __SCHEMA__.__PREFIX___kafka_skip_topic_ids();
END
$$;

-- step: the identity of the data directory
-- A copy of a file has another change time, and archive recovery or a promotion starts another timeline. Only a snapshot below
-- the file system keeps both. NULL if the role or the platform does not allow the calls.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_data_files()
RETURNS text
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
BEGIN
    RETURN extract(epoch FROM (pg_stat_file('PG_VERSION', false)).change)::bigint
           || ':' || left(pg_walfile_name(pg_current_wal_lsn()), 8);
EXCEPTION WHEN OTHERS THEN
    RETURN NULL;
END
$$;

CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_save_server_identity()
RETURNS void
LANGUAGE sql VOLATILE {NO_JIT} AS $$
    DELETE FROM __SCHEMA__.__PREFIX___kafka_server_identity WHERE only_row;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_server_identity (recovery_id, database_oid, written_by, written_at, major_version, data_files)
    SELECT c.recovery_id, __SCHEMA__.__PREFIX___kafka_database_oid(), pg_current_xact_id()::xid, clock_timestamp(),
           current_setting('server_version_num')::int / 10000, __SCHEMA__.__PREFIX___kafka_data_files()
      FROM __SCHEMA__.__PREFIX___kafka_cluster c
$$;

-- Whether the server runs on the files of the last recovery; NULL if that is unknown, as after pg_upgrade.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_same_files()
RETURNS boolean
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    files CONSTANT text := __SCHEMA__.__PREFIX___kafka_data_files();
    saved record;
BEGIN
    SELECT i.*, i.xmin = i.written_by AND i.database_oid = __SCHEMA__.__PREFIX___kafka_database_oid()
                AND i.recovery_id = c.recovery_id AS is_original
      INTO saved FROM __SCHEMA__.__PREFIX___kafka_server_identity i, __SCHEMA__.__PREFIX___kafka_cluster c;
    IF NOT saved.is_original THEN
        RETURN false;
    ELSIF files IS NULL OR saved.data_files IS NULL OR saved.major_version <> current_setting('server_version_num')::int / 10000 THEN
        RETURN NULL;
    END IF;
    -- rsync replaces only the files that differ, and sets their modification times back.
    RETURN files = saved.data_files AND NOT EXISTS (
        SELECT FROM (SELECT pg_relation_filepath(oid) FROM pg_class
                      WHERE relnamespace IN ('pg_catalog'::regnamespace, '__SCHEMA__'::regnamespace)
                      UNION ALL VALUES ('pg_wal'), ('pg_xact')) f(path), pg_stat_file(f.path, true) s
         WHERE s.change > s.modification AND s.change > saved.written_at);
END
$$;

-- step: distinguishing a restart from a restore or failover
-- The arguments are those of kafka_recover.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_restart(known_recovery_epoch int, known_leader_epoch int)
RETURNS boolean
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    stored      record;
    has_marker  boolean;
    was_stopped boolean;
    is_recent   boolean;
BEGIN
    SELECT * INTO stored FROM __SCHEMA__.__PREFIX___kafka_cluster;
    has_marker := EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_server_marker m
                           WHERE m.recovery_id = stored.recovery_id AND m.xmin = m.written_by
                             AND m.database_oid = __SCHEMA__.__PREFIX___kafka_database_oid());
    -- A crash leaves the marker's file empty. Otherwise the row was restored, or an operator has deleted it.
    IF known_recovery_epoch > stored.recovery_epoch OR known_leader_epoch > stored.leader_epoch
       OR NOT has_marker AND pg_relation_size('__SCHEMA__.__PREFIX___kafka_server_marker') > 0 THEN
        RETURN false;
    END IF;
    -- All gateways, and then PostgreSQL, were shut down cleanly.
    was_stopped := has_marker AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_node WHERE node_id = ANY (stored.leaders));
    -- A restored snapshot looks like an outage that began when the snapshot was taken.
    is_recent := greatest(stored.gateway_stopped_at, (SELECT max(heartbeat_at) FROM __SCHEMA__.__PREFIX___kafka_node),
                          (SELECT max(changed_at) FROM __SCHEMA__.__PREFIX___kafka_transaction), '-infinity')
                 > pg_postmaster_start_time() - interval '15 minutes';
    RETURN CASE __SCHEMA__.__PREFIX___kafka_has_same_files() WHEN true THEN was_stopped OR is_recent WHEN false THEN false
                -- PostgreSQL was shut down cleanly, and the caller has kept running without seeing a later epoch.
                ELSE (was_stopped OR has_marker AND known_recovery_epoch IS NOT NULL) AND is_recent END;
END
$$;

-- step: transactions wait for the gateways that may have acknowledged their writes
-- Idle producers too: the start of their current transaction may be lost. NULL in the list is a gateway that has stopped.
-- After a restart, the gateways that are still running get a few seconds to object, and the others are not needed.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_require_confirmation()
RETURNS void
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
DECLARE
    instances  uuid[];
    is_restart boolean;
BEGIN
    SELECT array_agg(n.instance), bool_and(e.is_restart) INTO instances, is_restart
      FROM __SCHEMA__.__PREFIX___kafka_cluster c
      JOIN __SCHEMA__.__PREFIX___kafka_epoch e ON e.leader_epoch = c.recovery_epoch
      LEFT JOIN LATERAL unnest(c.leaders) AS leader(node_id) ON true
      LEFT JOIN __SCHEMA__.__PREFIX___kafka_node n USING (node_id);
    UPDATE __SCHEMA__.__PREFIX___kafka_transaction t
       SET (unconfirmed_by, is_presumed_intact, confirm_before) = (
           SELECT CASE WHEN was_intact AND is_restart THEN array_remove(instances, NULL) ELSE instances END,
                  was_intact AND is_restart,
                  CASE WHEN was_intact AND is_restart THEN clock_timestamp() + interval '5 seconds'
                       WHEN was_intact AND array_position(instances, NULL) IS NULL THEN clock_timestamp() + interval '15 seconds'
                       ELSE '-infinity' END
             FROM (SELECT t.unconfirmed_by = '{}' OR t.is_presumed_intact AND t.confirm_before > '-infinity'
                                                     AND (is_restart OR t.confirm_before <= clock_timestamp())) earlier(was_intact))
     WHERE true;
END
$$;

-- step: the recovery
-- Runs it if it is due, and returns the recovery epoch. The arguments are the epochs that the calling gateway has used, or NULL.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_recover(known_recovery_epoch int, known_leader_epoch int)
RETURNS int
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    new_id CONSTANT uuid := gen_random_uuid();
    current_epoch int := __SCHEMA__.__PREFIX___kafka_recovery_epoch();
    stored record;
    restarted boolean;
BEGIN
    -- A lower epoch than the caller's means a return to a former primary that has kept running.
    IF current_epoch >= coalesce(known_recovery_epoch, 0) THEN
        RETURN current_epoch;
    END IF;
    SELECT * INTO stored FROM __SCHEMA__.__PREFIX___kafka_cluster FOR NO KEY UPDATE;
    -- pg_restore creates triggers after it has loaded the data.
    IF NOT FOUND OR NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = '__SCHEMA__.__PREFIX___message'::regclass) THEN
        RAISE EXCEPTION 'the tables in schema __SCHEMA__ are incomplete; wait for the restore to finish'
            USING ERRCODE = 'object_not_in_prerequisite_state';
    END IF;
    current_epoch := __SCHEMA__.__PREFIX___kafka_recovery_epoch();
    IF current_epoch >= coalesce(known_recovery_epoch, 0) THEN
        RETURN current_epoch;
    END IF;

    PERFORM __SCHEMA__.__PREFIX___kafka_check_sequences(true);
    IF stored.recovery_id IS NOT NULL OR known_recovery_epoch IS NOT NULL THEN
        restarted := __SCHEMA__.__PREFIX___kafka_is_restart(known_recovery_epoch, known_leader_epoch);
        PERFORM __SCHEMA__.__PREFIX___kafka_start_epoch(greatest(known_leader_epoch, known_recovery_epoch));
        UPDATE __SCHEMA__.__PREFIX___kafka_epoch SET is_restart = restarted
         WHERE leader_epoch = (SELECT recovery_epoch FROM __SCHEMA__.__PREFIX___kafka_cluster);
        PERFORM __SCHEMA__.__PREFIX___kafka_require_confirmation();
    ELSIF (stored.leaders <> '{}' OR EXISTS (SELECT FROM __SCHEMA__.__PREFIX___topic WHERE created_at < pg_postmaster_start_time()))
          AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_node
                           WHERE heartbeat_at > greatest(pg_postmaster_start_time(), now() - interval '1 minute')) THEN
        -- Data without a marker, and no older gateway is serving it: this may be a backup from before the upgrade.
        PERFORM __SCHEMA__.__PREFIX___kafka_start_epoch(NULL);
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_server_marker WHERE only_row;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_server_marker (recovery_id, server_started_at, database_oid, written_by)
    VALUES (new_id, pg_postmaster_start_time(), __SCHEMA__.__PREFIX___kafka_database_oid(), pg_current_xact_id()::xid);
    UPDATE __SCHEMA__.__PREFIX___kafka_cluster SET recovery_id = new_id WHERE only_row RETURNING recovery_epoch INTO current_epoch;
    PERFORM __SCHEMA__.__PREFIX___kafka_save_server_identity();
    RETURN current_epoch;
END
$$;

-- step: the identity of a server whose last recovery did not save it
SELECT __SCHEMA__.__PREFIX___kafka_save_server_identity()
 WHERE __SCHEMA__.__PREFIX___kafka_recovery_epoch() IS NOT NULL
   AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_server_identity);

-- step: lost offsets are not reused
-- For clients without truncation detection. pgQueue producers continue from the highest row, so the gap ends in an empty row
-- that no reader selects. In an empty log a second one holds the log start offset. Returns false if the partition is locked or
-- the row is rejected: the epoch history does not depend on it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_skip_offsets(topic bigint, partition int, end_offset bigint)
RETURNS boolean
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET lock_timeout = '500ms'
AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_lock_key(topic, partition));
    INSERT INTO __SCHEMA__.__PREFIX___message (topic_id, partition_id, enqueue_seq, priority, routing_key, payload, kafka_max_timestamp)
    SELECT topic, partition, placeholder.seq, -1, '', '', e.max_timestamp
      FROM __SCHEMA__.__PREFIX___kafka_log_end(topic, partition) e
     CROSS JOIN LATERAL (SELECT end_offset UNION SELECT e.next_seq WHERE e.log_start_seq = e.next_seq) placeholder(seq)
     WHERE e.next_seq <= end_offset;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_partition AS p (topic_id, partition_id, next_seq) VALUES (topic, partition, end_offset + 1)
    ON CONFLICT (topic_id, partition_id) DO UPDATE SET next_seq = greatest(p.next_seq, excluded.next_seq);
    RETURN true;
EXCEPTION WHEN OTHERS THEN
    RETURN false;
END
$$;
