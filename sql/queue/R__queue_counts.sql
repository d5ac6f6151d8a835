-- Counts waiting, dead and scheduled records, so that the views need not read them (queues.md section 8).

-- step: the slot that the current statement updates
-- Transactions share no slot, so they never wait for each other. A slot lasts 5 ms, which limits the versions of its row.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_count_slot()
RETURNS bigint
LANGUAGE sql VOLATILE AS $$
    SELECT hashint8extended(pg_current_xact_id()::text::bigint, (date_part('epoch', clock_timestamp()) * 200)::bigint) | 1
$$;

-- step: the number of records in a set
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_size(seqs int8multirange)
RETURNS bigint
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    IF seqs @> range_merge(seqs) THEN
        RETURN coalesce(upper(seqs) - lower(seqs), 0);
    END IF;
    RETURN (SELECT sum(upper(r) - lower(r)) FROM unnest(seqs) r);
END
$$;

-- step: counting waiting records (SHARE ROW EXCLUSIVE on kafka_queue_waiting while it is read once)
-- The argument of each trigger is the sign.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_count_waiting()
RETURNS trigger
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count AS c
    SELECT r.queue_id, CASE r.due_at WHEN 'infinity' THEN 'blocked' ELSE 'waiting' END, __SCHEMA__.__PREFIX___kafka_queue_count_slot(), TG_ARGV[0]::int * sum(__SCHEMA__.__PREFIX___kafka_queue_size(r.seqs)) FROM changed r GROUP BY 1, 2
    ON CONFLICT (owner_id, kind, slot) DO UPDATE SET records = c.records + excluded.records;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_inserted AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_queue_waiting
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_waiting('1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_deleted AFTER DELETE ON __SCHEMA__.__PREFIX___kafka_queue_waiting
    REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_waiting('-1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_old_versions AFTER UPDATE ON __SCHEMA__.__PREFIX___kafka_queue_waiting
    REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_waiting('-1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_new_versions AFTER UPDATE ON __SCHEMA__.__PREFIX___kafka_queue_waiting
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_waiting('1');

DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_count WHERE kind IN ('waiting', 'blocked');
INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count
SELECT r.queue_id, CASE r.due_at WHEN 'infinity' THEN 'blocked' ELSE 'waiting' END, 0, sum(__SCHEMA__.__PREFIX___kafka_queue_size(r.seqs)) FROM __SCHEMA__.__PREFIX___kafka_queue_waiting r GROUP BY 1, 2;

-- step: counting dead records (SHARE ROW EXCLUSIVE on kafka_queue_dead while it is read once)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_count_dead()
RETURNS trigger
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count AS c
    SELECT r.queue_id, 'dead', __SCHEMA__.__PREFIX___kafka_queue_count_slot(), TG_ARGV[0]::int * count(*) FROM changed r GROUP BY 1
    ON CONFLICT (owner_id, kind, slot) DO UPDATE SET records = c.records + excluded.records;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_inserted AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_queue_dead
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_dead('1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_deleted AFTER DELETE ON __SCHEMA__.__PREFIX___kafka_queue_dead
    REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_dead('-1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_old_versions AFTER UPDATE ON __SCHEMA__.__PREFIX___kafka_queue_dead
    REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_dead('-1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_new_versions AFTER UPDATE ON __SCHEMA__.__PREFIX___kafka_queue_dead
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_dead('1');

DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_count WHERE kind IN ('dead');
INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count
SELECT r.queue_id, 'dead', 0, count(*) FROM __SCHEMA__.__PREFIX___kafka_queue_dead r GROUP BY 1;

-- step: counting scheduled jobs (SHARE ROW EXCLUSIVE on kafka_job while it is read once)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_count_jobs()
RETURNS trigger
LANGUAGE plpgsql VOLATILE {NO_JIT} AS $$
BEGIN
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count AS c
    SELECT r.topic_id, 'scheduled', __SCHEMA__.__PREFIX___kafka_queue_count_slot(), TG_ARGV[0]::int * count(*) FROM changed r GROUP BY 1
    ON CONFLICT (owner_id, kind, slot) DO UPDATE SET records = c.records + excluded.records;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_inserted AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_job
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_jobs('1');
CREATE OR REPLACE TRIGGER __PREFIX___kafka_count_deleted AFTER DELETE ON __SCHEMA__.__PREFIX___kafka_job
    REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_count_jobs('-1');

DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_count WHERE kind IN ('scheduled');
INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count
SELECT r.topic_id, 'scheduled', 0, count(*) FROM __SCHEMA__.__PREFIX___kafka_job r GROUP BY 1;

-- step: merging the slots
-- Returns whether more remain. Also deletes the counts that have no records left, which corrects them after a TRUNCATE.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_merge_counts()
RETURNS boolean
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    max_rows CONSTANT int := 50000;
    merged   int;
BEGIN
    IF NOT pg_try_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_queue_lock_key('', 0, -1)) THEN
        RETURN false;
    END IF;
    WITH deleted AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_count c
         WHERE c.ctid = ANY (ARRAY(SELECT s.ctid FROM __SCHEMA__.__PREFIX___kafka_queue_count s WHERE s.slot <> 0 LIMIT max_rows FOR UPDATE SKIP LOCKED))
        RETURNING c.*
    ), added AS (
        INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_count AS c SELECT d.owner_id, d.kind, 0, sum(d.records) FROM deleted d GROUP BY 1, 2
        ON CONFLICT (owner_id, kind, slot) DO UPDATE SET records = c.records + excluded.records
    )
    SELECT count(*) INTO merged FROM deleted;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_count c
     WHERE c.slot = 0
       AND (SELECT s.slot FROM __SCHEMA__.__PREFIX___kafka_queue_count s WHERE s.owner_id = c.owner_id AND s.kind = c.kind AND s.slot <> 0 LIMIT 1) IS NULL
       AND CASE c.kind
           WHEN 'scheduled' THEN (SELECT j.id FROM __SCHEMA__.__PREFIX___kafka_job j WHERE j.topic_id = c.owner_id ORDER BY j.priority DESC, j.run_at DESC LIMIT 1)
           WHEN 'dead' THEN (SELECT max(d.seq) FROM __SCHEMA__.__PREFIX___kafka_queue_dead d WHERE d.queue_id = c.owner_id)
           WHEN 'published' THEN (SELECT k.id FROM __SCHEMA__.__PREFIX___kafka_connector k WHERE k.id = c.owner_id)
           WHEN 'expired' THEN (SELECT q.id FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = c.owner_id)
           ELSE (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(c.owner_id) w) END IS NULL;
    RETURN merged = max_rows;
END
$$;
