-- Detects and repairs differences between a table and its copy (connectors.md section 6). Every step may run twice.

-- step: the state of connectors (brief ACCESS EXCLUSIVE lock on kafka_connector)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_connector
    -- The facts that a connector remembers about its table, topic and records.
    ADD COLUMN IF NOT EXISTS state jsonb NOT NULL DEFAULT '{}',
    -- The reasons why the copy may differ, by their kind.
    ADD COLUMN IF NOT EXISTS differences jsonb NOT NULL DEFAULT '{}',
    -- The progress or result of the latest resync.
    ADD COLUMN IF NOT EXISTS resync jsonb,
    -- NULL unless a resync is in progress.
    ADD COLUMN IF NOT EXISTS resync_position jsonb;

-- step: the keys that a running resync has found in its topic
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_resync_key (
    connector_id  bigint NOT NULL,
    -- The values of the key's fields, which are equal for one row in all formats.
    identity      bytea  NOT NULL,
    -- A hash of the record key and its partition.
    place         bigint NOT NULL,
    status        "char" NOT NULL,
    partition_id  int    NOT NULL,
    record_offset bigint NOT NULL,
    -- A hash of the newest record's row; NULL for a tombstone.
    digest        bigint,
    key           bytea  NOT NULL,
    PRIMARY KEY (connector_id, identity, place)
);

-- step: the privileges of kafka_change
DO $$
DECLARE
    grantee regrole;
BEGIN
    FOR grantee IN
        SELECT a.grantee FROM pg_class c, aclexplode(c.relacl) a
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_change'::regclass AND a.privilege_type = 'DELETE' AND a.grantee NOT IN (0, c.relowner)
    LOOP
        EXECUTE format('GRANT SELECT, INSERT, UPDATE, DELETE ON __SCHEMA__.__PREFIX___kafka_resync_key TO %s', grantee);
    END LOOP;
END
$$;

-- step: existing sinks keep assuming Debezium's default modes, with a warning
UPDATE __SCHEMA__.__PREFIX___kafka_connector SET state = '{"assumes_defaults": true}' WHERE kind = 'sink' AND state = '{}';

-- step: the stored warnings that a resync clears
UPDATE __SCHEMA__.__PREFIX___kafka_connector SET differences = jsonb_build_object('earlier', warning), warning = NULL
 WHERE warning ~ '^(the table was truncated|the primary key has changed|offsets )';

-- step: the partitioner that existing connectors have used (row locks on their topics)
UPDATE __SCHEMA__.__PREFIX___topic t SET kafka_config = t.kafka_config || '{"pgqueue.partitioner": "murmur2"}'
 WHERE t.kafka_config->>'pgqueue.partitioner' IS NULL AND t.topic_name IN (
       SELECT CASE WHEN c.kind = 'capture' THEN c.topic WHEN c.dead_letters > 0 THEN c.options->>'dead_letter_topic' END FROM __SCHEMA__.__PREFIX___kafka_connector c);
