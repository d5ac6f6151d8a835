-- An end of the log that clients were told never falls, whoever deletes the rows there (storage.md D3).
--
-- Appends do not write to the ledger. So a statement that deletes rows at the end of a partition does,
-- in its own transaction: offsets are not given out again, and the end stays where it was on every
-- gateway and across restarts. Retention, which deletes at the other end, only costs a look.

-- step: ends of what a statement deletes
-- SECURITY DEFINER: the role that deletes may have no rights on the gateway's tables. A topic that goes
-- with its rows needs no ledger.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_keep_ends()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT}
SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET jit = off
AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___message'::regclass, TG_NAME, TG_RELID);
    -- The end of a transaction writes the rows again at once; others that end there are not to wait for it.
    IF current_setting('pgqueue.ends_stay', true) = 'on' THEN
        RETURN NULL;
    END IF;
    -- A look at the end of a log opens an index of every time partition, and retention deletes what the ledger is past.
    IF NOT EXISTS (SELECT FROM deleted d LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition l
                       ON l.topic_id = d.topic_id AND l.partition_id = d.partition_id
                    WHERE d.enqueue_seq >= coalesce(l.next_seq, 1)) THEN
        RETURN NULL;
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_partition AS l (topic_id, partition_id, next_seq)
    SELECT gone.topic_id, gone.partition_id, gone.next_seq
      FROM (SELECT d.topic_id, d.partition_id, max(d.enqueue_seq) + 1 AS next_seq
              FROM deleted d GROUP BY d.topic_id, d.partition_id) gone
      JOIN __SCHEMA__.__PREFIX___topic t ON t.id = gone.topic_id
      CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_log_end(gone.topic_id, gone.partition_id) e
     WHERE gone.next_seq > e.next_seq
     ORDER BY gone.topic_id, gone.partition_id
    ON CONFLICT (topic_id, partition_id) DO UPDATE SET next_seq = excluded.next_seq
     WHERE l.next_seq < excluded.next_seq;
    RETURN NULL;
END
$$;

-- step: ends of what TRUNCATE takes away
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_keep_all_ends()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___message'::regclass, TG_NAME, TG_RELID);
    INSERT INTO __SCHEMA__.__PREFIX___kafka_partition AS l (topic_id, partition_id, next_seq)
    SELECT e.topic_id, e.partition_id, e.end_offset + 1 FROM __SCHEMA__.__PREFIX___kafka_end_offsets() e WHERE e.end_offset > 0 ORDER BY 1, 2
    ON CONFLICT (topic_id, partition_id) DO UPDATE SET next_seq = excluded.next_seq
     WHERE l.next_seq < excluded.next_seq;
    RETURN NULL;
END
$$;

-- step: ends of all partitions
-- Whoever drops a time partition by hand passes by the triggers. One range of time after the other, from `position` on
-- (NULL: from a quarter of an hour before the ledger was last complete), as many as a moment allows; position is then where
-- to go on, or NULL when the ledger is complete.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_note_ends(
    at timestamptz, INOUT "position" timestamptz, OUT noted bigint)
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET datestyle = ISO
SET jit = off
AS $$
DECLARE
    enough CONSTANT timestamptz := clock_timestamp() + interval '100 milliseconds';
    part   record;
    more   bigint;
BEGIN
    noted := 0;
    IF "position" IS NULL THEN
        "position" := (SELECT ledger_at - interval '15 minutes' FROM __SCHEMA__.__PREFIX___kafka_cluster);
    END IF;
    FOR part IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_time_ranges() r
                 WHERE r.upper_at > coalesce("position", '-infinity') AND r.lower_at <= at LOOP
        EXECUTE format('
            INSERT INTO __SCHEMA__.__PREFIX___kafka_partition AS l (topic_id, partition_id, next_seq)
            SELECT t.id, p.id, last.enqueue_seq + 1
              FROM __SCHEMA__.__PREFIX___topic t
             CROSS JOIN LATERAL generate_series(0, t.partition_count - 1) AS p(id)
             CROSS JOIN LATERAL (SELECT m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
                                  WHERE m.topic_id = t.id AND m.partition_id = p.id
                                    AND m.enqueued_at >= %L AND m.enqueued_at < %L
                                  ORDER BY m.enqueue_seq DESC LIMIT 1) last
              LEFT JOIN __SCHEMA__.__PREFIX___kafka_partition noted ON noted.topic_id = t.id AND noted.partition_id = p.id
             WHERE last.enqueue_seq >= coalesce(noted.next_seq, 1)
             ORDER BY t.id, p.id
            ON CONFLICT (topic_id, partition_id) DO UPDATE SET next_seq = excluded.next_seq
             WHERE l.next_seq < excluded.next_seq', part.lower_at, part.upper_at);
        GET DIAGNOSTICS more = ROW_COUNT;
        noted := noted + more;
        -- Not before something was done, however slow the server is.
        IF clock_timestamp() > enough THEN
            "position" := part.upper_at;
            RETURN;
        END IF;
    END LOOP;
    UPDATE __SCHEMA__.__PREFIX___kafka_cluster SET ledger_at = at;
    "position" := NULL;
END
$$;

-- step: the triggers (a moment's SHARE ROW EXCLUSIVE on message)
CREATE OR REPLACE TRIGGER __PREFIX___kafka_keep_ends
    AFTER DELETE ON __SCHEMA__.__PREFIX___message
    REFERENCING OLD TABLE AS deleted
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_keep_ends();

CREATE OR REPLACE TRIGGER __PREFIX___kafka_keep_all_ends
    BEFORE TRUNCATE ON __SCHEMA__.__PREFIX___message
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_keep_all_ends();
