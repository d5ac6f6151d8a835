-- Balanced partition leaders and the __consumer_offsets topic (docs/design/storage.md D12, D23). Every step may run twice.

-- step: the leader slots (brief ACCESS EXCLUSIVE on kafka_cluster)
-- Node IDs, including those of gateways that have left and were not replaced.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_cluster ADD COLUMN IF NOT EXISTS leader_slots int[] NOT NULL DEFAULT '{}';

-- step: the records of __consumer_offsets
-- The latest record of each key. It is written only while a client reads the topic.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_offsets_topic (
    log_offset     bigint      PRIMARY KEY,
    written_at     timestamptz NOT NULL,
    consumer_group text        NOT NULL,
    -- '' and -1 in the record of the group itself.
    topic_name     text        NOT NULL,
    partition_id   int         NOT NULL,
    is_tombstone   boolean     NOT NULL,
    committed      bigint,
    leader_epoch   int,
    metadata       text,
    -- When a Kafka client committed the offset, or when the group was stored.
    changed_at     timestamptz,
    group_state    bytea
) WITH (autovacuum_vacuum_threshold = 500, autovacuum_vacuum_scale_factor = 0.2);

-- step: the privileges of kafka_group
-- A restricted role that runs gateways needs no new grant.
DO $$
DECLARE
    granted record;
BEGIN
    FOR granted IN
        SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
          FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_group'::regclass AND a.privilege_type IN ('SELECT', 'INSERT', 'DELETE')
    LOOP
        EXECUTE format('GRANT %s ON __SCHEMA__.__PREFIX___kafka_offsets_topic TO %s', granted.privilege_type, granted.grantee);
    END LOOP;
END
$$;
