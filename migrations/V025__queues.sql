-- The delivery state of share groups and SQL workers (docs/design/queues.md). Every step may run twice.

-- step: the delivery time of a record (brief ACCESS EXCLUSIVE on message and its time partitions; no rewrite)
ALTER TABLE __SCHEMA__.__PREFIX___message ADD COLUMN IF NOT EXISTS kafka_deliver_at timestamptz;

-- step: priority, delivery time and binary key of a sent record (brief ACCESS EXCLUSIVE on kafka_outbox)
-- A NULL priority is the default, 5. binary_key replaces key for a dead letter whose key is not text.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox
    ADD COLUMN IF NOT EXISTS priority   smallint,
    ADD COLUMN IF NOT EXISTS deliver_at timestamptz,
    ADD COLUMN IF NOT EXISTS binary_key bytea;

-- step: the queue tables (brief SHARE ROW EXCLUSIVE on topic)
-- One row per group and partition, never updated. A row with partition_id -1 records that the group uses the topic. The
-- other tables have no foreign key, which would lock this row in every acknowledgment; a trigger deletes their rows.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue (
    id             bigint PRIMARY KEY,
    consumer_group text   NOT NULL,
    topic_id       bigint NOT NULL REFERENCES __SCHEMA__.__PREFIX___topic (id) ON DELETE CASCADE,
    partition_id   int    NOT NULL CHECK (partition_id >= -1),
    UNIQUE (consumer_group, topic_id, partition_id)
);

-- One row per queue. generation changes with every 16th version, so a backward index scan finds the current version
-- after at most 16 others, however many dead versions an old snapshot retains.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_state (
    queue_id       bigint      NOT NULL,
    generation     bigint      NOT NULL DEFAULT 0,
    version        bigint      NOT NULL DEFAULT 0,
    -- The ID of the latest delivery, which is its time in Unix microseconds.
    last_delivery  bigint      NOT NULL DEFAULT 0,
    -- The value that was last copied to consumer_offset, and when.
    published_seq  bigint      NOT NULL,
    published_at   timestamptz NOT NULL DEFAULT now(),
    -- published_seq may be out of date.
    is_dirty       boolean     NOT NULL DEFAULT false,
    -- pgQueue workers have taken over; the other columns are obsolete.
    is_handed_over boolean     NOT NULL DEFAULT false,
    -- cursors[p + 1] is the enqueue_seq up to which the records of priority p have left the backlog.
    cursors        bigint[]    NOT NULL,
    -- Includes the ID of every row that the queue has in kafka_queue_delivery.
    deliveries     bigint[]    NOT NULL DEFAULT '{}',
    -- Virtual finish times of the priority bands; NULL if the topic had no priorities at the latest acquisition.
    band_times     float8[],
    PRIMARY KEY (queue_id, generation)
) WITH (fillfactor = 50, autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

-- Records that one call acquired. member_id is NULL for a SQL worker. Never updated.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_delivery (
    queue_id       bigint         NOT NULL,
    id             bigint         NOT NULL,
    locked_until   timestamptz    NOT NULL,
    records        int            NOT NULL,
    delivery_count int            NOT NULL,
    priority       smallint       NOT NULL,
    member_id      text,
    seqs           int8multirange NOT NULL,
    PRIMARY KEY (queue_id, id)
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

-- A record of a delivery that was settled, or whose lock was extended, separately from the other records. An extension
-- of seq 0 marks a delivery that expired while an open transaction was using some of its records.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_receipt (
    queue_id     bigint  NOT NULL,
    delivery_id  bigint  NOT NULL,
    seq          bigint  NOT NULL,
    is_extension boolean NOT NULL,
    -- Of an extension. -infinity rejects further extensions.
    locked_until timestamptz,
    PRIMARY KEY (queue_id, delivery_id, is_extension, seq)
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

-- Released and delayed records. first_seq is the lowest of seqs.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_waiting (
    queue_id       bigint         NOT NULL,
    first_seq      bigint         NOT NULL,
    due_at         timestamptz    NOT NULL,
    delivery_count int            NOT NULL,
    priority       smallint       NOT NULL,
    -- A pgQueue worker had leased the record, and may still acknowledge it.
    is_imported    boolean        NOT NULL DEFAULT false,
    seqs           int8multirange NOT NULL,
    PRIMARY KEY (queue_id, first_seq)
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_waiting_due
    ON __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id, priority, due_at, first_seq);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_waiting_imported
    ON __SCHEMA__.__PREFIX___kafka_queue_waiting (queue_id) WHERE is_imported;

-- Records that were rejected or reached the delivery limit. dead_letter_topic_id is NULL if no dead letter was written.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_dead (
    queue_id             bigint      NOT NULL,
    seq                  bigint      NOT NULL,
    dead_at              timestamptz NOT NULL,
    dead_letter_topic_id bigint,
    delivery_count       int         NOT NULL,
    priority             smallint    NOT NULL,
    -- The dead letter needs a copy of a record that only a gateway can decompress.
    is_pending           boolean     NOT NULL DEFAULT false,
    reason               text        NOT NULL,
    PRIMARY KEY (queue_id, seq)
);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_dead_pending
    ON __SCHEMA__.__PREFIX___kafka_queue_dead (queue_id, seq) WHERE is_pending;

-- step: the privileges of kafka_group
-- A restricted role that runs gateways needs no new grant.
DO $$
DECLARE
    granted record;
BEGIN
    FOR granted IN
        SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee, suffix
          FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a,
               unnest(ARRAY['', '_state', '_delivery', '_receipt', '_waiting', '_dead']) suffix
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_group'::regclass
           AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    LOOP
        EXECUTE format('GRANT %s ON __SCHEMA__.__PREFIX___kafka_queue%s TO %s', granted.privilege_type, granted.suffix, granted.grantee);
    END LOOP;
END
$$;
