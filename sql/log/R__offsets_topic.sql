-- The __consumer_offsets topic (storage.md D23).

-- step: appending what has changed
-- Appends a record for each offset and group that differs from its latest record, and deletes that record. Returns the bounds of
-- the log, which are NULL while a recovery is due.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_refresh_offsets_topic(lock_key bigint, OUT start_offset bigint, OUT end_offset bigint)
LANGUAGE plpgsql VOLATILE {NO_JIT}
SET enable_nestloop = off
AS $$
DECLARE
    is_writer CONSTANT boolean := pg_try_advisory_xact_lock(lock_key);
BEGIN
    -- A recovery epoch counts seconds, so this exceeds every offset that a restore may have lost.
    start_offset := __SCHEMA__.__PREFIX___kafka_recovery_epoch() * 1000000::bigint;
    IF start_offset IS NULL THEN
        RETURN;
    END IF;
    end_offset := greatest((SELECT max(r.log_offset) + 1 FROM __SCHEMA__.__PREFIX___kafka_offsets_topic r), start_offset);
    IF NOT is_writer THEN
        RETURN;
    END IF;
    WITH live AS (
        SELECT o.consumer_group, t.topic_name, o.partition_id, CASE WHEN o.is_kafka THEN o.kafka_offset ELSE o.offset_value END AS committed,
               CASE WHEN o.is_kafka THEN o.kafka_leader_epoch END AS leader_epoch, CASE WHEN o.is_kafka THEN o.kafka_metadata END AS metadata,
               CASE WHEN o.is_kafka THEN o.kafka_committed_at END AS changed_at, NULL::bytea AS group_state
          FROM (SELECT *, kafka_offset IS NOT NULL AND greatest(kafka_offset, 0) = offset_value AS is_kafka FROM __SCHEMA__.__PREFIX___consumer_offset) o
          JOIN __SCHEMA__.__PREFIX___topic t ON t.id = o.topic_id AND t.kafka_deleted_at IS NULL
         UNION ALL
        SELECT g.group_id, '', -1, g.generation, NULL, NULL, g.updated_at, g.state FROM __SCHEMA__.__PREFIX___kafka_group g
    ), changed AS (
        -- The last record is never deleted without a successor, because it determines the log end offset.
        SELECT consumer_group, topic_name, partition_id, l.committed, l.leader_epoch, l.metadata, l.changed_at, l.group_state,
               r.log_offset AS replaced, l.committed IS NULL AND r.is_tombstone AND r.written_at < now() - interval '1 day' AS is_expired
          FROM live l FULL JOIN __SCHEMA__.__PREFIX___kafka_offsets_topic r USING (consumer_group, topic_name, partition_id)
         WHERE (l.committed, l.leader_epoch, l.metadata, l.changed_at) IS DISTINCT FROM (r.committed, r.leader_epoch, r.metadata, r.changed_at)
            OR r.log_offset < start_offset
            OR r.is_tombstone AND r.written_at < now() - interval '1 day' AND r.log_offset < end_offset - 1
    ), deleted AS (
        DELETE FROM __SCHEMA__.__PREFIX___kafka_offsets_topic r WHERE r.log_offset = ANY (ARRAY(SELECT c.replaced FROM changed c))
    ), appended AS (
        -- As in Kafka, the tombstone of a group follows those of its offsets.
        INSERT INTO __SCHEMA__.__PREFIX___kafka_offsets_topic
        SELECT end_offset - 1 + row_number() OVER (ORDER BY c.partition_id < 0, c.changed_at, c.consumer_group, c.topic_name, c.partition_id),
               now(), c.consumer_group, c.topic_name, c.partition_id, c.committed IS NULL, c.committed, c.leader_epoch, c.metadata,
               c.changed_at, c.group_state
          FROM changed c WHERE NOT c.is_expired
        RETURNING 1)
    SELECT end_offset + count(*) INTO end_offset FROM appended;
END
$$;
