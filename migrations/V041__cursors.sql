-- The append-only order of the outbox (storage.md D19), and other positions from which scans skip deleted rows.

-- step: the log start in the layout of a log (storage.md D15; brief ACCESS EXCLUSIVE on kafka_queue_layout)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_queue_layout ADD COLUMN IF NOT EXISTS start_seq bigint;

-- step: the record whose trigger writes the commit marker (brief ACCESS EXCLUSIVE on kafka_outbox)
-- One record of each statement is enough. The default serves the gateways that insert records themselves.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox ADD COLUMN IF NOT EXISTS is_first boolean DEFAULT true;

-- step: the order and its cursor (no lock on existing tables)
-- Selects the partition that receives new rows. Reading a sequence takes no predicate lock and ignores the snapshot.
CREATE SEQUENCE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_outbox_slot_seq;

-- A row with a position up to 0 is a marker, written by the sender. The others are entries, written by a gateway.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_outbox_order (
    transaction_id xid8     NOT NULL,
    "position"     bigint   NOT NULL,
    slot           smallint NOT NULL DEFAULT coalesce(pg_sequence_last_value('__SCHEMA__.__PREFIX___kafka_outbox_slot_seq'), 0) % 2,
    -- Of an entry: the least urgent priority of the transaction's records in this partition.
    priority       smallint,
    partition_id   int,
    topic_id       bigint,
    -- Of a marker, as in V022.
    commit_order   bigint,
    is_requeued    boolean,
    is_prepared    boolean,
    precedes       xid8[],
    -- How often rotation has copied the row. A subscriber misses the TRUNCATE, so each copy needs a new key.
    copies         int      NOT NULL DEFAULT 0,
    PRIMARY KEY (transaction_id, "position", slot, copies)
) PARTITION BY LIST (slot);

CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_outbox_order_0 PARTITION OF __SCHEMA__.__PREFIX___kafka_outbox_order FOR VALUES IN (0);
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_outbox_order_1 PARTITION OF __SCHEMA__.__PREFIX___kafka_outbox_order FOR VALUES IN (1);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_outbox_order_entry
    ON __SCHEMA__.__PREFIX___kafka_outbox_order (topic_id, partition_id, "position") WHERE topic_id IS NOT NULL;

-- One row, which each drain replaces with the next number. It may be deleted at any time.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_outbox_cursor (
    number        bigint PRIMARY KEY,
    -- The row is valid while these three match the server.
    written_by    xid            NOT NULL,
    started_at    timestamptz    NOT NULL,
    old_prepared  bigint         NOT NULL,
    -- The transactions whose records have entries.
    ended         int8multirange NOT NULL,
    last_position bigint         NOT NULL,
    -- Each partition with waiting records: its next entry, that entry's next record, and a bit for each waiting priority.
    topic_ids     bigint[]       NOT NULL,
    partition_ids int[]          NOT NULL,
    positions     bigint[]       NOT NULL,
    first_ids     bigint[]       NOT NULL,
    priorities    int[]          NOT NULL
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02, vacuum_truncate = false);

-- step: where the scans of a queue start while an old snapshot keeps its deleted rows (queues.md section 5)
-- Each update takes the next number, so that a backward scan finds the current version first.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_floor (
    queue_id    bigint      NOT NULL,
    number      bigint      NOT NULL,
    first_seq   bigint      NOT NULL,
    due_at      timestamptz NOT NULL,
    delivery_id bigint      NOT NULL,
    PRIMARY KEY (queue_id, number)
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

-- step: the jobs that have become due since a time (SHARE lock on kafka_job while it is read once)
CREATE INDEX IF NOT EXISTS __PREFIX___kafka_job_run_at ON __SCHEMA__.__PREFIX___kafka_job (run_at);

-- step: the privileges of kafka_outbox
-- A restricted role that runs gateways needs no new grant.
DO $$
DECLARE
    grantee regrole;
BEGIN
    FOR grantee IN
        SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_outbox'::regclass AND a.privilege_type = 'DELETE' AND a.grantee NOT IN (0, c.relowner)
    LOOP
        EXECUTE format('GRANT SELECT, INSERT ON __SCHEMA__.__PREFIX___kafka_outbox_order TO %s', grantee);
        EXECUTE format('GRANT SELECT, INSERT, DELETE ON __SCHEMA__.__PREFIX___kafka_outbox_cursor TO %s', grantee);
        EXECUTE format('GRANT SELECT, INSERT, UPDATE, DELETE ON __SCHEMA__.__PREFIX___kafka_queue_floor TO %s', grantee);
        EXECUTE format('GRANT SELECT ON SEQUENCE __SCHEMA__.__PREFIX___kafka_outbox_slot_seq TO %s', grantee);
    END LOOP;
END
$$;
