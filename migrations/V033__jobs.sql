-- Jobs, key order, retained records and role restrictions (docs/design/queues.md). Every step may run twice.

-- step: the ID of an enqueued job (brief ACCESS EXCLUSIVE on kafka_outbox, which is normally empty)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox ADD COLUMN IF NOT EXISTS job_id bigint;

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_outbox_job ON __SCHEMA__.__PREFIX___kafka_outbox (job_id) WHERE job_id IS NOT NULL;

-- step: the priority of a transaction's first record in a partition (brief ACCESS EXCLUSIVE on kafka_outbox_commit)
-- NULL is the default, 5.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_commit ADD COLUMN IF NOT EXISTS priority smallint;

-- step: the offset of the latest DeleteRecords request (brief ACCESS EXCLUSIVE on kafka_partition)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_partition ADD COLUMN IF NOT EXISTS purged_seq bigint;

-- step: the last error of records in flight (brief ACCESS EXCLUSIVE on kafka_queue_delivery)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_queue_delivery ADD COLUMN IF NOT EXISTS last_error text;

-- step: keys and errors of waiting records (ACCESS EXCLUSIVE on kafka_queue_waiting while it is read once)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_queue_waiting
    -- The key of the records, if the group orders by key. Their due_at is infinity while an earlier record blocks them.
    ADD COLUMN IF NOT EXISTS key_hash     bigint,
    -- due_at is only a lower bound for the delays of the records.
    ADD COLUMN IF NOT EXISTS is_estimate  boolean NOT NULL DEFAULT false,
    -- The last delivery ended with an expired lock.
    ADD COLUMN IF NOT EXISTS is_timed_out boolean NOT NULL DEFAULT false,
    ADD COLUMN IF NOT EXISTS last_error   text,
    -- The records came from the backlog to wait for their key, and no worker has received them.
    ADD COLUMN IF NOT EXISTS is_untried   boolean NOT NULL DEFAULT false;

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_waiting_key
    ON __SCHEMA__.__PREFIX___kafka_queue_waiting (key_hash, queue_id, due_at, first_seq) WHERE key_hash IS NOT NULL;

-- step: the queues of a topic (brief SHARE lock on kafka_queue)
CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_topic ON __SCHEMA__.__PREFIX___kafka_queue (topic_id, partition_id);

-- step: the new tables (brief SHARE ROW EXCLUSIVE on topic)
-- The keys of a delivery, until an acquisition has seen that their records are settled. The arrays are parallel.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_key (
    queue_id    bigint   NOT NULL,
    delivery_id bigint   NOT NULL,
    seqs        bigint[] NOT NULL,
    key_hashes  bigint[] NOT NULL,
    PRIMARY KEY (queue_id, delivery_id)
) WITH (toast_tuple_target = 8160, autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

-- A number of records is the sum of its rows. Each transaction writes its own slots, and a gateway adds them to slot 0.
-- owner_id is a topic for the kind "scheduled", and a queue for "waiting", "blocked", "dead" and "expired".
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_count (
    owner_id bigint NOT NULL,
    kind     text   NOT NULL,
    slot     bigint NOT NULL,
    records  bigint NOT NULL,
    PRIMARY KEY (owner_id, kind, slot)
) WITH (fillfactor = 50, autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

-- A cache of the rows that a log has in the time partitions before recent_from. It is valid while token is the backdate token.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_layout (
    topic_id      bigint        NOT NULL REFERENCES __SCHEMA__.__PREFIX___topic (id) ON DELETE CASCADE,
    partition_id  int           NOT NULL,
    token         bigint        NOT NULL,
    recent_from   timestamptz   NOT NULL,
    created_at    timestamptz   NOT NULL,
    -- Ascending. A row whose enqueue_seq is at least end_seqs[i] has an enqueued_at of at least times[i + 1].
    -- The row before end_seqs[i] was found in a time partition that ends at upper_times[i].
    end_seqs      bigint[]      NOT NULL,
    times         timestamptz[] NOT NULL,
    upper_times   timestamptz[] NOT NULL,
    -- last_seqs[p + 1] is the last enqueue_seq of priority p, or 0. NULL if all records have priority 5.
    last_seqs     bigint[],
    -- The value of kafka_backdate_seq that is part of token.
    backdated_rows bigint       NOT NULL,
    PRIMARY KEY (topic_id, partition_id)
);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_layout_priorities ON __SCHEMA__.__PREFIX___kafka_queue_layout (topic_id, partition_id) WHERE last_seqs IS NOT NULL;

-- Records below the log start offset that queue readers can still receive. Retention keeps the row row_seq of message.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_queue_retained (
    topic_id     bigint      NOT NULL REFERENCES __SCHEMA__.__PREFIX___topic (id) ON DELETE CASCADE,
    partition_id int         NOT NULL,
    seq          bigint      NOT NULL,
    row_seq      bigint      NOT NULL,
    -- The retention period counts from this time.
    needed_at    timestamptz NOT NULL,
    -- NULL if only the groups that have the record in flight or waiting can receive it.
    deliver_at   timestamptz,
    priority     smallint    NOT NULL,
    PRIMARY KEY (topic_id, partition_id, seq)
);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_queue_retained_expiry ON __SCHEMA__.__PREFIX___kafka_queue_retained (topic_id, partition_id, needed_at);

-- Jobs that are not due yet. This table and the next have no foreign key, which would lock the topic row in the caller's
-- transaction. A gateway deletes the jobs of deleted topics.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_job (
    id       bigint      PRIMARY KEY,
    topic_id bigint      NOT NULL,
    run_at   timestamptz NOT NULL,
    priority smallint    NOT NULL,
    key      text,
    value    bytea       NOT NULL
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_job_due ON __SCHEMA__.__PREFIX___kafka_job (topic_id, priority, run_at, id);

-- key_hash is the SHA-256 of a unique key. job_id is NULL for a record of a Kafka producer.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_unique_key (
    topic_id    bigint      NOT NULL,
    expires_at  timestamptz NOT NULL,
    job_id      bigint,
    -- Rescheduling the job moves expires_at.
    follows_job boolean     NOT NULL DEFAULT false,
    key_hash    bytea       NOT NULL,
    PRIMARY KEY (topic_id, key_hash)
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.02);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_unique_key_expiry ON __SCHEMA__.__PREFIX___kafka_unique_key (expires_at);

CREATE INDEX IF NOT EXISTS __PREFIX___kafka_unique_key_job ON __SCHEMA__.__PREFIX___kafka_unique_key (job_id) WHERE job_id IS NOT NULL;

-- The topics and groups that a role may name in the SQL functions. NULL allows all.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_role_restriction (
    role            regrole PRIMARY KEY,
    topics          text[],
    consumer_groups text[]
);

-- step: the privileges of kafka_queue_state
-- A restricted role that runs gateways needs no new grant. Only the owner may change the restrictions of roles.
DO $$
DECLARE
    granted record;
BEGIN
    FOR granted IN
        SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee, name
          FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a,
               unnest(ARRAY['queue_key', 'queue_count', 'queue_layout', 'queue_retained', 'job', 'unique_key']) name
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_queue_state'::regclass AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    LOOP
        EXECUTE format('GRANT %s ON __SCHEMA__.__PREFIX___kafka_%s TO %s', granted.privilege_type, granted.name, granted.grantee);
    END LOOP;
END
$$;
