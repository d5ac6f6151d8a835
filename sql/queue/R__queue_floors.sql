-- Lets the scans of a queue skip the deleted rows that an old snapshot keeps (queues.md section 5). No waiting row or key is below
-- the queue's floor.

-- step: the floor of a queue
-- Always one row.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_floor_of(queue_id bigint)
RETURNS TABLE (number bigint, first_seq bigint, due_at timestamptz, delivery_id bigint)
LANGUAGE sql STABLE AS $$
    SELECT f.number, coalesce(f.first_seq, 0), coalesce(f.due_at, '-infinity'), coalesce(f.delivery_id, 0)
      FROM (SELECT) one LEFT JOIN LATERAL (SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = $1 ORDER BY f.number DESC LIMIT 1) f ON true
$$;

-- step: the first waiting record of a queue
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_first_waiting(queue_id bigint)
RETURNS TABLE (first_seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1 AND w.first_seq >= coalesce((
           SELECT f.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = $1 ORDER BY f.number DESC LIMIT 1), 0) ORDER BY w.first_seq LIMIT 1
$$;

-- step: the waiting records of one priority that are due
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_due(queue_id bigint, priority int, at timestamptz)
RETURNS SETOF __SCHEMA__.__PREFIX___kafka_queue_waiting
LANGUAGE sql STABLE AS $$
    SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_waiting w WHERE w.queue_id = $1 AND w.priority = $2 AND w.due_at <= $3 AND w.due_at >= coalesce((
           SELECT f.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = $1 ORDER BY f.number DESC LIMIT 1), '-infinity') ORDER BY w.due_at, w.first_seq
$$;

-- step: the keys in flight
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_keys(queue_id bigint)
RETURNS TABLE (location tid, delivery_id bigint, seqs bigint[], key_hashes bigint[])
LANGUAGE sql STABLE AS $$
    SELECT k.ctid, k.delivery_id, k.seqs, k.key_hashes FROM __SCHEMA__.__PREFIX___kafka_queue_key k WHERE k.queue_id = $1 AND k.delivery_id >= coalesce((
           SELECT f.delivery_id FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = $1 ORDER BY f.number DESC LIMIT 1), 0) ORDER BY k.delivery_id
$$;

-- step: raising the floor
-- Only while an old snapshot exists. The caller holds the queue's lock, and its backlog starts after finished_seq. Settling takes no
-- such lock, so the floor stays below the rows that the open deliveries may insert.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_raise_floor(state __SCHEMA__.__PREFIX___kafka_queue_state, finished_seq bigint)
RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    at  CONSTANT timestamptz := clock_timestamp();
    old record;
    new record;
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed'
       OR greatest(__SCHEMA__.__PREFIX___kafka_oldest_snapshot_age(false), age(pg_snapshot_xmin(pg_current_snapshot())::xid)) < 500 THEN
        RETURN;
    END IF;
    SELECT * INTO old FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of(state.queue_id);
    SELECT least(finished_seq + 1, min(lower(d.seqs)), (SELECT w.first_seq FROM __SCHEMA__.__PREFIX___kafka_queue_first_waiting(state.queue_id) w)) AS first_seq,
           least(at, to_timestamp(min(d.id) / 1e6), (
               SELECT min(w.due_at) FROM generate_series(0, 9) p, LATERAL (
                      SELECT w.due_at FROM __SCHEMA__.__PREFIX___kafka_queue_due(state.queue_id, p, at) w LIMIT 1) w)) AS due_at,
           least(state.last_delivery + 1, (SELECT k.delivery_id FROM __SCHEMA__.__PREFIX___kafka_queue_keys(state.queue_id) k LIMIT 1)) AS delivery_id
      INTO new FROM unnest(state.deliveries) listed(id), LATERAL (
           SELECT * FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d WHERE d.queue_id = state.queue_id AND d.id = listed.id LIMIT 1) d;
    -- A transaction with an older snapshot cannot lower this floor, so it must fail to lock the state row.
    UPDATE __SCHEMA__.__PREFIX___kafka_queue_state s SET is_dirty = s.is_dirty WHERE s.queue_id = state.queue_id AND s.generation = state.generation;
    WITH replaced AS (DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_floor f WHERE f.queue_id = state.queue_id AND f.number = old.number)
    INSERT INTO __SCHEMA__.__PREFIX___kafka_queue_floor VALUES (state.queue_id, coalesce(old.number, 0) + 1, new.first_seq, new.due_at, new.delivery_id);
END
$$;

-- step: lowering the floor (brief SHARE ROW EXCLUSIVE on kafka_queue_waiting)
-- For redriven and retained records, delays that have passed, and a clock that was set back.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_lower_floor()
RETURNS trigger
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET enable_seqscan = off
SET enable_bitmapscan = off
AS $$
DECLARE
    below record;
BEGIN
    FOR below IN SELECT r.*, f.number FROM (SELECT c.queue_id, min(c.first_seq) AS first_seq, min(c.due_at) AS due_at FROM changed c GROUP BY 1) r,
                        __SCHEMA__.__PREFIX___kafka_queue_floor_of(r.queue_id) f WHERE r.first_seq < f.first_seq OR r.due_at < f.due_at LOOP
        -- Under READ COMMITTED, the row may have been replaced while this statement waited for it.
        WHILE below.number IS NOT NULL LOOP
            UPDATE __SCHEMA__.__PREFIX___kafka_queue_floor f SET number = f.number + 1, first_seq = least(f.first_seq, below.first_seq), due_at = least(f.due_at, below.due_at)
             WHERE f.queue_id = below.queue_id AND f.number = below.number;
            EXIT WHEN FOUND;
            below.number := (SELECT f.number FROM __SCHEMA__.__PREFIX___kafka_queue_floor_of(below.queue_id) f);
        END LOOP;
    END LOOP;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_floor_inserted AFTER INSERT ON __SCHEMA__.__PREFIX___kafka_queue_waiting
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_lower_floor();
CREATE OR REPLACE TRIGGER __PREFIX___kafka_floor_updated AFTER UPDATE ON __SCHEMA__.__PREFIX___kafka_queue_waiting
    REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_queue_lower_floor();
