-- The tables and sequences after all migrations, with the default schema and prefix and the lean profile.
-- docs/design/storage.md explains them. This file is for reading: the gateway installs the scripts in migrations/.
-- Generated from a migrated database. Do not edit; see sql/README.md.

CREATE TABLE queue.metadata_queue_consumer_offset (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    consumer_group text NOT NULL,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    offset_value bigint NOT NULL DEFAULT 0,
    epoch bigint NOT NULL DEFAULT 0,
    kafka_metadata text,
    kafka_leader_epoch integer,
    kafka_committed_at timestamptz,
    kafka_offset bigint,
    kafka_expire_at timestamptz,
    PRIMARY KEY (id),
    UNIQUE (consumer_group, topic_id, partition_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE,
    CHECK (partition_id >= 0)
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_offset_topic ON queue.metadata_queue_consumer_offset (topic_id, partition_id, consumer_group);

CREATE TABLE queue.metadata_queue_consumer_registration (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    consumer_group text NOT NULL,
    topic_id bigint NOT NULL,
    registered_at timestamptz NOT NULL DEFAULT now(),
    last_heartbeat_at timestamptz NOT NULL DEFAULT now(),
    kafka_heartbeat_at timestamptz,
    PRIMARY KEY (id),
    UNIQUE (consumer_group, topic_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE
) WITH (fillfactor=50);
CREATE INDEX metadata_queue_kafka_registration_topic ON queue.metadata_queue_consumer_registration (topic_id, consumer_group);

CREATE TABLE queue.metadata_queue_content_type (
    id smallint NOT NULL GENERATED ALWAYS AS IDENTITY,
    mime text NOT NULL,
    PRIMARY KEY (id),
    UNIQUE (mime)
);

CREATE TABLE queue.metadata_queue_kafka_acl (
    resource_type text NOT NULL,
    resource_name text NOT NULL,
    pattern_type text NOT NULL DEFAULT 'LITERAL'::text,
    principal text NOT NULL,
    host text NOT NULL DEFAULT '*'::text,
    operation text NOT NULL,
    permission_type text NOT NULL DEFAULT 'ALLOW'::text,
    PRIMARY KEY (resource_type, resource_name, pattern_type, principal, host, operation, permission_type),
    CHECK (operation = ANY (ARRAY['ALL'::text, 'READ'::text, 'WRITE'::text, 'CREATE'::text, 'DELETE'::text, 'ALTER'::text, 'DESCRIBE'::text, 'CLUSTER_ACTION'::text, 'DESCRIBE_CONFIGS'::text, 'ALTER_CONFIGS'::text, 'IDEMPOTENT_WRITE'::text, 'CREATE_TOKENS'::text, 'DESCRIBE_TOKENS'::text, 'TWO_PHASE_COMMIT'::text])),
    CHECK (pattern_type = ANY (ARRAY['LITERAL'::text, 'PREFIXED'::text])),
    CHECK (permission_type = ANY (ARRAY['ALLOW'::text, 'DENY'::text])),
    CHECK (principal ~~ '%:%'::text),
    CHECK (resource_type = ANY (ARRAY['TOPIC'::text, 'GROUP'::text, 'CLUSTER'::text, 'TRANSACTIONAL_ID'::text, 'DELEGATION_TOKEN'::text, 'USER'::text]))
);

CREATE SEQUENCE queue.metadata_queue_kafka_backdate_seq AS bigint START 1;

CREATE TABLE queue.metadata_queue_kafka_client_quota (
    entity jsonb NOT NULL,
    quotas jsonb NOT NULL,
    PRIMARY KEY (entity),
    CHECK (jsonb_typeof(entity) = 'object'::text),
    CHECK (jsonb_typeof(quotas) = 'object'::text)
);

CREATE TABLE queue.metadata_queue_kafka_cluster (
    only_row boolean NOT NULL DEFAULT true,
    cluster_id text NOT NULL,
    leader_epoch integer NOT NULL DEFAULT 0,
    leaders integer[] NOT NULL DEFAULT '{}'::integer[],
    ledger_at timestamptz,
    secret uuid NOT NULL DEFAULT gen_random_uuid(),
    recovery_id uuid,
    recovery_epoch integer NOT NULL DEFAULT 0,
    gateway_stopped_at timestamptz,
    leader_slots integer[] NOT NULL DEFAULT '{}'::integer[],
    PRIMARY KEY (only_row),
    CHECK (leader_epoch >= 0),
    CHECK (only_row)
);

CREATE TABLE queue.metadata_queue_kafka_compacted_key (
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    key_hash bigint NOT NULL,
    enqueue_seq bigint NOT NULL,
    enqueued_at timestamptz NOT NULL,
    tombstone_at timestamptz,
    PRIMARY KEY (topic_id, partition_id, key_hash)
) WITH (fillfactor=90);
CREATE INDEX metadata_queue_kafka_compacted_key_tombstone ON queue.metadata_queue_kafka_compacted_key (topic_id, tombstone_at) WHERE tombstone_at IS NOT NULL;

CREATE TABLE queue.metadata_queue_kafka_compaction (
    topic_id bigint NOT NULL,
    compacted_at timestamptz NOT NULL DEFAULT '-infinity'::timestamptz,
    swept_at timestamptz NOT NULL,
    PRIMARY KEY (topic_id)
);

CREATE TABLE queue.metadata_queue_kafka_config (
    resource_type text NOT NULL,
    resource_name text NOT NULL,
    configs jsonb NOT NULL DEFAULT '{}'::jsonb,
    PRIMARY KEY (resource_type, resource_name),
    CHECK (jsonb_typeof(configs) = 'object'::text)
);

CREATE TABLE queue.metadata_queue_kafka_coordinator_slot (
    slot integer NOT NULL,
    lock_owner uuid,
    locked_until timestamptz NOT NULL DEFAULT '-infinity'::timestamptz,
    fencing bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (slot),
    CHECK (slot >= 0)
) WITH (fillfactor=25);

CREATE TABLE queue.metadata_queue_kafka_delegation_token (
    token_id text NOT NULL,
    owner text NOT NULL,
    requester text NOT NULL,
    renewers text[] NOT NULL DEFAULT '{}'::text[],
    issued_at_ms bigint NOT NULL,
    expires_at_ms bigint NOT NULL,
    max_at_ms bigint NOT NULL,
    PRIMARY KEY (token_id),
    CHECK (owner ~~ '%:%'::text)
);

CREATE TABLE queue.metadata_queue_kafka_deleted_topic (
    topic_id bigint NOT NULL,
    deleted_at timestamptz NOT NULL DEFAULT now(),
    partition_id integer NOT NULL DEFAULT 0,
    deleted_seq bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (topic_id)
);

CREATE TABLE queue.metadata_queue_kafka_epoch (
    leader_epoch integer NOT NULL,
    previous_epoch integer NOT NULL,
    started_at timestamptz NOT NULL DEFAULT now(),
    is_restart boolean,
    PRIMARY KEY (leader_epoch)
);

CREATE TABLE queue.metadata_queue_kafka_epoch_start (
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    leader_epoch integer NOT NULL,
    start_offset bigint NOT NULL,
    PRIMARY KEY (topic_id, partition_id, leader_epoch)
);

CREATE TABLE queue.metadata_queue_kafka_group (
    group_id text NOT NULL,
    slot integer NOT NULL,
    fencing bigint NOT NULL,
    generation integer NOT NULL,
    protocol_type text NOT NULL,
    has_members boolean NOT NULL,
    state bytea NOT NULL,
    updated_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (group_id)
) WITH (fillfactor=50);
CREATE INDEX metadata_queue_kafka_group_slot ON queue.metadata_queue_kafka_group (slot);

CREATE TABLE queue.metadata_queue_kafka_group_member (
    group_id text NOT NULL,
    member_key bytea NOT NULL,
    state bytea NOT NULL,
    PRIMARY KEY (group_id, member_key),
    FOREIGN KEY (group_id) REFERENCES queue.metadata_queue_kafka_group(group_id) ON DELETE CASCADE
) WITH (fillfactor=50);

CREATE TABLE queue.metadata_queue_kafka_job (
    id bigint NOT NULL,
    topic_id bigint NOT NULL,
    run_at timestamptz NOT NULL,
    priority smallint NOT NULL,
    key text,
    value bytea NOT NULL,
    headers jsonb,
    PRIMARY KEY (id)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_job_due ON queue.metadata_queue_kafka_job (topic_id, priority, run_at, id);

CREATE TABLE queue.metadata_queue_kafka_migration (
    script text NOT NULL,
    checksum text NOT NULL,
    applied_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (script)
);

CREATE TABLE queue.metadata_queue_kafka_node (
    node_id integer NOT NULL,
    host text NOT NULL,
    port integer NOT NULL,
    rack text,
    instance uuid NOT NULL,
    started_at timestamptz NOT NULL DEFAULT now(),
    heartbeat_at timestamptz NOT NULL DEFAULT now(),
    listeners jsonb NOT NULL DEFAULT '{}'::jsonb,
    gateway_version text,
    version_instance uuid,
    PRIMARY KEY (node_id),
    CHECK (node_id >= 0),
    CHECK (port >= 1 AND port <= 65535)
) WITH (fillfactor=25);

CREATE TABLE queue.metadata_queue_kafka_offsets_topic (
    log_offset bigint NOT NULL,
    written_at timestamptz NOT NULL,
    consumer_group text NOT NULL,
    topic_name text NOT NULL,
    partition_id integer NOT NULL,
    is_tombstone boolean NOT NULL,
    committed bigint,
    leader_epoch integer,
    metadata text,
    changed_at timestamptz,
    group_state bytea,
    PRIMARY KEY (log_offset)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.2);

CREATE TABLE queue.metadata_queue_kafka_origin (
    only_row boolean NOT NULL DEFAULT true,
    id uuid NOT NULL DEFAULT gen_random_uuid(),
    system_identifier bigint,
    written_by xid NOT NULL DEFAULT '0'::xid,
    designated_at timestamptz,
    is_superseded boolean NOT NULL DEFAULT false,
    PRIMARY KEY (only_row),
    CHECK (only_row)
);

CREATE TABLE queue.metadata_queue_kafka_outbox (
    transaction_id xid8 NOT NULL,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    key text,
    value bytea,
    headers jsonb,
    priority smallint,
    deliver_at timestamptz,
    binary_key bytea,
    job_id bigint,
    PRIMARY KEY (transaction_id, topic_id, partition_id, id)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_outbox_job ON queue.metadata_queue_kafka_outbox (job_id) WHERE job_id IS NOT NULL;

CREATE TABLE queue.metadata_queue_kafka_outbox_commit (
    transaction_id xid8 NOT NULL,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    "position" bigint,
    commit_order bigint,
    is_requeued boolean,
    is_prepared boolean,
    precedes xid8[],
    priority smallint,
    PRIMARY KEY (transaction_id, topic_id, partition_id)
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_outbox_commit_position ON queue.metadata_queue_kafka_outbox_commit (topic_id, partition_id, "position") WHERE "position" IS NOT NULL;
CREATE INDEX metadata_queue_kafka_outbox_commit_unordered ON queue.metadata_queue_kafka_outbox_commit (transaction_id) WHERE "position" IS NULL;

CREATE TABLE queue.metadata_queue_kafka_partition (
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    next_seq bigint NOT NULL DEFAULT 1,
    log_start_seq bigint NOT NULL DEFAULT 1,
    leader_epoch integer NOT NULL DEFAULT 0,
    deleted_seq bigint NOT NULL DEFAULT 0,
    delete_before_seq bigint,
    asked_before_seq bigint,
    compacted_seq bigint,
    compacted_keys bigint NOT NULL DEFAULT 0,
    measured_seq bigint,
    measured_bytes bigint,
    measured_payload_bytes bigint,
    measured_records bigint,
    retention_deferred boolean NOT NULL DEFAULT false,
    purged_seq bigint,
    PRIMARY KEY (topic_id, partition_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE,
    CHECK (compacted_seq >= 0),
    CHECK (deleted_seq >= 0),
    CHECK (leader_epoch >= 0),
    CHECK (log_start_seq >= 1),
    CHECK (next_seq >= 1),
    CHECK (partition_id >= 0)
);
CREATE INDEX metadata_queue_kafka_partition_to_delete ON queue.metadata_queue_kafka_partition (topic_id, partition_id) WHERE delete_before_seq IS NOT NULL;

CREATE TABLE queue.metadata_queue_kafka_partition_lease (
    consumer_group text NOT NULL,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    lock_owner text NOT NULL,
    locked_until timestamptz NOT NULL,
    PRIMARY KEY (consumer_group, topic_id, partition_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE,
    CHECK (partition_id >= 0)
) WITH (fillfactor=50);

CREATE SEQUENCE queue.metadata_queue_kafka_producer_id_seq AS bigint START 1;

CREATE TABLE queue.metadata_queue_kafka_queue (
    id bigint NOT NULL,
    consumer_group text NOT NULL,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    PRIMARY KEY (id),
    UNIQUE (consumer_group, topic_id, partition_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE,
    CHECK (partition_id >= '-1'::integer)
);
CREATE INDEX metadata_queue_kafka_queue_topic ON queue.metadata_queue_kafka_queue (topic_id, partition_id);

CREATE TABLE queue.metadata_queue_kafka_queue_count (
    owner_id bigint NOT NULL,
    kind text NOT NULL,
    slot bigint NOT NULL,
    records bigint NOT NULL,
    PRIMARY KEY (owner_id, kind, slot)
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_queue_dead (
    queue_id bigint NOT NULL,
    seq bigint NOT NULL,
    dead_at timestamptz NOT NULL,
    dead_letter_topic_id bigint,
    delivery_count integer NOT NULL,
    priority smallint NOT NULL,
    is_pending boolean NOT NULL DEFAULT false,
    reason text NOT NULL,
    PRIMARY KEY (queue_id, seq)
);
CREATE INDEX metadata_queue_kafka_queue_dead_pending ON queue.metadata_queue_kafka_queue_dead (queue_id, seq) WHERE is_pending;

CREATE TABLE queue.metadata_queue_kafka_queue_delivery (
    queue_id bigint NOT NULL,
    id bigint NOT NULL,
    locked_until timestamptz NOT NULL,
    records integer NOT NULL,
    delivery_count integer NOT NULL,
    priority smallint NOT NULL,
    member_id text,
    seqs int8multirange NOT NULL,
    last_error text,
    PRIMARY KEY (queue_id, id)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_queue_key (
    queue_id bigint NOT NULL,
    delivery_id bigint NOT NULL,
    seqs bigint[] NOT NULL,
    key_hashes bigint[] NOT NULL,
    PRIMARY KEY (queue_id, delivery_id)
) WITH (toast_tuple_target=8160, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_queue_layout (
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    token bigint NOT NULL,
    recent_from timestamptz NOT NULL,
    created_at timestamptz NOT NULL,
    end_seqs bigint[] NOT NULL,
    times timestamptz[] NOT NULL,
    upper_times timestamptz[] NOT NULL,
    last_seqs bigint[],
    backdated_rows bigint NOT NULL,
    PRIMARY KEY (topic_id, partition_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE
);
CREATE INDEX metadata_queue_kafka_queue_layout_priorities ON queue.metadata_queue_kafka_queue_layout (topic_id, partition_id) WHERE last_seqs IS NOT NULL;

CREATE TABLE queue.metadata_queue_kafka_queue_publication (
    queue_id bigint NOT NULL,
    published_seq bigint NOT NULL,
    swept_version bigint,
    PRIMARY KEY (queue_id)
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_queue_receipt (
    queue_id bigint NOT NULL,
    delivery_id bigint NOT NULL,
    seq bigint NOT NULL,
    is_extension boolean NOT NULL,
    locked_until timestamptz,
    PRIMARY KEY (queue_id, delivery_id, is_extension, seq)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_queue_retained (
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    seq bigint NOT NULL,
    row_seq bigint NOT NULL,
    needed_at timestamptz NOT NULL,
    deliver_at timestamptz,
    priority smallint NOT NULL,
    PRIMARY KEY (topic_id, partition_id, seq),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE
);
CREATE INDEX metadata_queue_kafka_queue_retained_expiry ON queue.metadata_queue_kafka_queue_retained (topic_id, partition_id, needed_at);

CREATE TABLE queue.metadata_queue_kafka_queue_state (
    queue_id bigint NOT NULL,
    generation bigint NOT NULL DEFAULT 0,
    version bigint NOT NULL DEFAULT 0,
    last_delivery bigint NOT NULL DEFAULT 0,
    published_seq bigint NOT NULL,
    published_at timestamptz NOT NULL DEFAULT now(),
    is_dirty boolean NOT NULL DEFAULT false,
    is_handed_over boolean NOT NULL DEFAULT false,
    cursors bigint[] NOT NULL,
    deliveries bigint[] NOT NULL DEFAULT '{}'::bigint[],
    band_times double precision[],
    PRIMARY KEY (queue_id, generation)
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_queue_waiting (
    queue_id bigint NOT NULL,
    first_seq bigint NOT NULL,
    due_at timestamptz NOT NULL,
    delivery_count integer NOT NULL,
    priority smallint NOT NULL,
    is_imported boolean NOT NULL DEFAULT false,
    seqs int8multirange NOT NULL,
    key_hash bigint,
    is_estimate boolean NOT NULL DEFAULT false,
    is_timed_out boolean NOT NULL DEFAULT false,
    last_error text,
    is_untried boolean NOT NULL DEFAULT false,
    PRIMARY KEY (queue_id, first_seq)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_queue_waiting_due ON queue.metadata_queue_kafka_queue_waiting (queue_id, priority, due_at, first_seq);
CREATE INDEX metadata_queue_kafka_queue_waiting_heads ON queue.metadata_queue_kafka_queue_waiting (queue_id, priority, first_seq) WHERE key_hash IS NOT NULL AND due_at < 'infinity'::timestamp with time zone AND upper(seqs) > (first_seq + 1);
CREATE INDEX metadata_queue_kafka_queue_waiting_imported ON queue.metadata_queue_kafka_queue_waiting (queue_id) WHERE is_imported;
CREATE INDEX metadata_queue_kafka_queue_waiting_key ON queue.metadata_queue_kafka_queue_waiting (key_hash, queue_id, due_at, first_seq) WHERE key_hash IS NOT NULL;

CREATE TABLE queue.metadata_queue_kafka_retention (
    topic_id bigint NOT NULL,
    rules jsonb NOT NULL,
    looked_at timestamptz NOT NULL,
    PRIMARY KEY (topic_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE
);

CREATE TABLE queue.metadata_queue_kafka_role_restriction (
    role regrole NOT NULL,
    topics text[],
    consumer_groups text[],
    PRIMARY KEY (role)
);

CREATE TABLE queue.metadata_queue_kafka_saved_ends (
    id uuid NOT NULL DEFAULT gen_random_uuid(),
    recovery_id uuid NOT NULL,
    end_offsets jsonb NOT NULL,
    PRIMARY KEY (id)
);

CREATE TABLE queue.metadata_queue_kafka_schedule (
    name text NOT NULL,
    cron text NOT NULL,
    time_zone text NOT NULL,
    topic text NOT NULL,
    key text,
    value jsonb NOT NULL,
    priority integer NOT NULL,
    due_at timestamptz NOT NULL,
    is_tick boolean NOT NULL,
    last_run_at timestamptz,
    last_error text,
    PRIMARY KEY (name)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_schedule_due ON queue.metadata_queue_kafka_schedule (due_at);

CREATE TABLE queue.metadata_queue_kafka_schema (
    context text COLLATE "C" NOT NULL,
    id integer NOT NULL,
    guid uuid NOT NULL,
    schema_type text NOT NULL,
    schema text NOT NULL,
    refs json NOT NULL,
    metadata json,
    rule_set json,
    canonical_hash bytea NOT NULL,
    normalized_hash bytea NOT NULL,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (id, context),
    CHECK (id >= 0)
);
CREATE INDEX idx_metadata_queue_kafka_schema_guid ON queue.metadata_queue_kafka_schema (guid);
CREATE INDEX idx_metadata_queue_kafka_schema_hash ON queue.metadata_queue_kafka_schema (normalized_hash);

CREATE TABLE queue.metadata_queue_kafka_schema_context (
    context text COLLATE "C" NOT NULL,
    last_id integer NOT NULL DEFAULT 0,
    recovery_epoch integer,
    deletion_token uuid,
    PRIMARY KEY (context)
);

CREATE TABLE queue.metadata_queue_kafka_schema_reference (
    schema_id integer NOT NULL,
    context text COLLATE "C" NOT NULL,
    target_context text COLLATE "C" NOT NULL,
    target_subject text COLLATE "C" NOT NULL,
    target_version integer NOT NULL,
    PRIMARY KEY (schema_id, context, target_context, target_subject, target_version),
    FOREIGN KEY (schema_id, context) REFERENCES queue.metadata_queue_kafka_schema(id, context) ON DELETE CASCADE
);
CREATE INDEX idx_metadata_queue_kafka_schema_reference_target ON queue.metadata_queue_kafka_schema_reference (target_context, target_subject, target_version);

CREATE TABLE queue.metadata_queue_kafka_schema_setting (
    context text COLLATE "C" NOT NULL,
    subject text COLLATE "C" NOT NULL,
    config json,
    mode text,
    PRIMARY KEY (context, subject),
    CHECK (mode = ANY (ARRAY['READWRITE'::text, 'READONLY'::text, 'READONLY_OVERRIDE'::text, 'IMPORT'::text]))
);

CREATE TABLE queue.metadata_queue_kafka_schema_version (
    context text COLLATE "C" NOT NULL,
    subject text COLLATE "C" NOT NULL,
    version integer NOT NULL,
    schema_id integer NOT NULL,
    deleted boolean NOT NULL DEFAULT false,
    registered_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (context, subject, version),
    FOREIGN KEY (schema_id, context) REFERENCES queue.metadata_queue_kafka_schema(id, context),
    CHECK (version > 0)
);
CREATE INDEX idx_metadata_queue_kafka_schema_version_id ON queue.metadata_queue_kafka_schema_version (schema_id, context, subject);

CREATE TABLE queue.metadata_queue_kafka_scram_credential (
    user_name text NOT NULL,
    mechanism text NOT NULL,
    salt bytea NOT NULL,
    stored_key bytea NOT NULL,
    server_key bytea NOT NULL,
    iterations integer NOT NULL,
    PRIMARY KEY (user_name, mechanism),
    CHECK (iterations > 0),
    CHECK (mechanism = ANY (ARRAY['SCRAM-SHA-256'::text, 'SCRAM-SHA-512'::text]))
);

CREATE TABLE queue.metadata_queue_kafka_server_identity (
    only_row boolean NOT NULL DEFAULT true,
    recovery_id uuid NOT NULL,
    database_oid oid NOT NULL,
    written_by xid NOT NULL,
    written_at timestamptz NOT NULL,
    major_version integer NOT NULL,
    data_files text,
    PRIMARY KEY (only_row),
    CHECK (only_row)
);

CREATE UNLOGGED TABLE queue.metadata_queue_kafka_server_marker (
    only_row boolean NOT NULL DEFAULT true,
    recovery_id uuid NOT NULL,
    server_started_at timestamptz NOT NULL,
    database_oid oid NOT NULL,
    written_by xid NOT NULL,
    PRIMARY KEY (only_row),
    CHECK (only_row)
);

CREATE TABLE queue.metadata_queue_kafka_transaction (
    transactional_id text NOT NULL,
    producer_id bigint NOT NULL,
    producer_epoch smallint NOT NULL,
    previous_producer_id bigint,
    previous_epoch smallint,
    state text NOT NULL,
    timeout_ms integer NOT NULL,
    started_at timestamptz,
    changed_at timestamptz NOT NULL DEFAULT now(),
    retention_holds jsonb,
    unconfirmed_by uuid[] NOT NULL DEFAULT '{}'::uuid[],
    confirm_before timestamptz NOT NULL DEFAULT '-infinity'::timestamptz,
    is_presumed_intact boolean NOT NULL DEFAULT false,
    PRIMARY KEY (transactional_id),
    UNIQUE (producer_id),
    CHECK (state = ANY (ARRAY['Empty'::text, 'Ongoing'::text, 'CompleteCommit'::text, 'CompleteAbort'::text]))
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);

CREATE TABLE queue.metadata_queue_kafka_transaction_offset (
    producer_id bigint NOT NULL,
    consumer_group text NOT NULL,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    kafka_offset bigint NOT NULL,
    leader_epoch integer,
    metadata text,
    kept_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (consumer_group, topic_id, partition_id, producer_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_transaction_offset_producer ON queue.metadata_queue_kafka_transaction_offset (producer_id);

CREATE TABLE queue.metadata_queue_kafka_transaction_partition (
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    producer_id bigint NOT NULL,
    first_seq bigint,
    last_seq bigint,
    initial_seq bigint,
    records bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (topic_id, partition_id, producer_id),
    FOREIGN KEY (topic_id) REFERENCES queue.metadata_queue_topic(id) ON DELETE CASCADE
) WITH (fillfactor=50, autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_transaction_partition_producer ON queue.metadata_queue_kafka_transaction_partition (producer_id);

CREATE TABLE queue.metadata_queue_kafka_unique_key (
    topic_id bigint NOT NULL,
    expires_at timestamptz NOT NULL,
    job_id bigint,
    follows_job boolean NOT NULL DEFAULT false,
    key_hash bytea NOT NULL,
    PRIMARY KEY (topic_id, key_hash)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX metadata_queue_kafka_unique_key_expiry ON queue.metadata_queue_kafka_unique_key (expires_at);
CREATE INDEX metadata_queue_kafka_unique_key_job ON queue.metadata_queue_kafka_unique_key (job_id) WHERE job_id IS NOT NULL;

CREATE TABLE queue.metadata_queue_message (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    topic_id bigint NOT NULL,
    partition_id integer NOT NULL,
    routing_key text NOT NULL,
    enqueue_seq bigint NOT NULL,
    priority smallint NOT NULL DEFAULT 5,
    payload bytea NOT NULL,
    content_type_id smallint,
    payload_compression smallint NOT NULL DEFAULT 0,
    headers jsonb,
    payload_bytes bigint GENERATED ALWAYS AS (octet_length(payload)) STORED,
    enqueued_at timestamptz NOT NULL DEFAULT now(),
    kafka_key bytea,
    kafka_flags smallint,
    kafka_timestamp bigint,
    kafka_max_timestamp bigint,
    kafka_producer_id bigint,
    kafka_producer_epoch smallint,
    kafka_base_sequence integer,
    kafka_batch_records integer,
    kafka_deliver_at timestamptz,
    UNIQUE (topic_id, partition_id, enqueue_seq, enqueued_at),
    CHECK (payload_compression >= 0),
    CHECK (priority >= '-1'::integer AND priority <= 9)
) PARTITION BY RANGE (enqueued_at);
ALTER TABLE queue.metadata_queue_message ALTER payload SET STORAGE EXTERNAL;
CREATE INDEX idx_metadata_queue_message_dequeue ON queue.metadata_queue_message (topic_id, partition_id, priority, enqueue_seq) WHERE priority <> 5;
CREATE INDEX idx_metadata_queue_message_enqueued_brin ON queue.metadata_queue_message USING brin (enqueued_at);
CREATE INDEX idx_metadata_queue_message_id ON queue.metadata_queue_message (id);
CREATE INDEX idx_metadata_queue_message_kafka_delayed ON queue.metadata_queue_message (topic_id, partition_id, priority, enqueue_seq, kafka_deliver_at) WHERE kafka_deliver_at IS NOT NULL;
CREATE INDEX idx_metadata_queue_message_kafka_producer ON queue.metadata_queue_message (topic_id, partition_id, kafka_producer_id, enqueue_seq) WHERE kafka_producer_id IS NOT NULL;

CREATE TABLE queue.metadata_queue_message_group_lease (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    message_id bigint NOT NULL,
    message_enqueued_at timestamptz NOT NULL,
    consumer_group text NOT NULL,
    lock_owner text NOT NULL,
    locked_until timestamptz NOT NULL,
    PRIMARY KEY (id),
    UNIQUE (message_id, message_enqueued_at, consumer_group)
) WITH (autovacuum_vacuum_threshold=500, autovacuum_vacuum_scale_factor=0.02);
CREATE INDEX idx_metadata_queue_message_group_lease_group_unlocked ON queue.metadata_queue_message_group_lease (consumer_group, locked_until);

CREATE TABLE queue.metadata_queue_topic (
    id bigint NOT NULL GENERATED ALWAYS AS IDENTITY,
    topic_name text NOT NULL,
    partition_count integer NOT NULL,
    retention_max_age_seconds integer NOT NULL,
    max_rows_per_topic bigint NOT NULL,
    max_total_payload_bytes bigint NOT NULL,
    default_content_type_id smallint,
    aggressive_retention boolean NOT NULL DEFAULT false,
    created_at timestamptz NOT NULL DEFAULT now(),
    kafka_topic_id uuid NOT NULL DEFAULT gen_random_uuid(),
    kafka_config jsonb NOT NULL DEFAULT '{}'::jsonb,
    kafka_deleted_at timestamptz,
    kafka_has_segments boolean NOT NULL DEFAULT false,
    kafka_has_aborted boolean NOT NULL DEFAULT false,
    kafka_suspended_age_seconds integer,
    PRIMARY KEY (id),
    UNIQUE (topic_name),
    FOREIGN KEY (default_content_type_id) REFERENCES queue.metadata_queue_content_type(id),
    CHECK (max_rows_per_topic >= 0),
    CHECK (max_total_payload_bytes >= 0),
    CHECK (partition_count >= 1 AND partition_count <= 4096),
    CHECK (retention_max_age_seconds >= 0)
);
CREATE INDEX idx_metadata_queue_topic_kafka_name ON queue.metadata_queue_topic (replace(topic_name, '.'::text, '_'::text));
CREATE UNIQUE INDEX metadata_queue_topic_kafka_topic_id_key ON queue.metadata_queue_topic (kafka_topic_id);
