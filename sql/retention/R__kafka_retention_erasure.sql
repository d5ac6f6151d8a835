-- Erases the content of deleted records whose rows remain (storage.md D17).

-- step: the batch row that contains the log start
-- Returns no row unless the batch also has records below the log start. Only a gateway can remove them, because the batch may be
-- compressed.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_partly_deleted_batch(topic bigint, partition int, log_start_seq bigint)
RETURNS TABLE (seq bigint, enqueued_at timestamptz, is_retained boolean)
LANGUAGE sql STABLE AS $$
    SELECT m.enqueue_seq, m.enqueued_at, (SELECT r.is_retained FROM __SCHEMA__.__PREFIX___kafka_queue_retains_row($1, $2, m.enqueue_seq, m.kafka_flags, m.kafka_batch_records) r)
      FROM (SELECT m.enqueue_seq, m.enqueued_at, m.kafka_flags, m.kafka_batch_records FROM __SCHEMA__.__PREFIX___message m
             WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq >= $3 ORDER BY m.enqueue_seq LIMIT 1) m
     WHERE m.enqueue_seq + 1 - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records) < $3
$$;

-- step: erasing the last row below a log start
-- It becomes a row without a record, as after compaction, and keeps its offset, timestamps and producer state. Returns false if the
-- row must be erased later. DataHub decodes the last rows of some of its own topics, also when it starts, so they are not erased.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_erase_last_row(log __SCHEMA__.__PREFIX___kafka_partition)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    last record;
BEGIN
    SELECT m.id, m.enqueue_seq, m.enqueued_at, m.kafka_flags, m.kafka_batch_records,
           m.priority >= 0 OR m.payload_bytes > 0 OR m.routing_key <> '' OR m.kafka_key IS NOT NULL OR m.headers IS NOT NULL AS has_content
      INTO last FROM __SCHEMA__.__PREFIX___message m
     WHERE m.topic_id = log.topic_id AND m.partition_id = log.partition_id AND m.enqueue_seq > log.deleted_seq AND m.enqueue_seq < log.log_start_seq
     ORDER BY m.enqueue_seq DESC LIMIT 1;
    IF last.has_content IS NOT TRUE OR (SELECT t.default_content_type_id IS NOT NULL AND t.topic_name ~ '{DATAHUB_EVENT_TOPICS}|DataHubUpgradeHistory_v1'
                                          FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = log.topic_id) THEN
        RETURN true;
    ELSIF (SELECT r.is_retained FROM __SCHEMA__.__PREFIX___kafka_queue_retains_row(log.topic_id, log.partition_id, last.enqueue_seq, last.kafka_flags, last.kafka_batch_records) r) THEN
        RETURN false;
    END IF;
    BEGIN
        -- Leases before messages, as pgQueue's acknowledgment locks them.
        DELETE FROM __SCHEMA__.__PREFIX___message_group_lease l WHERE l.message_id = last.id AND l.message_enqueued_at = last.enqueued_at;
        UPDATE __SCHEMA__.__PREFIX___message m
           SET priority = -1, routing_key = '', kafka_key = NULL, payload = '', payload_compression = {COMPRESSION_NONE}, headers = NULL,
               kafka_flags = m.kafka_flags & {FLAG_LOG_APPEND_TIME}, kafka_deliver_at = NULL
         WHERE m.topic_id = log.topic_id AND m.partition_id = log.partition_id AND m.enqueue_seq = last.enqueue_seq AND m.enqueued_at = last.enqueued_at;
        RETURN FOUND;
    EXCEPTION WHEN raise_exception OR integrity_constraint_violation THEN
        RAISE WARNING 'retention could not erase the last record of partition % of the topic with ID %: %', log.partition_id, log.topic_id, SQLERRM
            USING HINT = 'Check the triggers and constraints that were added to the queue tables.';
        RETURN false;
    END;
END
$$;

-- step: erasing the last rows of the logs whose start has moved
-- Returns false if it has stopped at the deadline. It does so only after it has finished a log, so that repeated calls come to an end.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_erase_last_rows(deadline timestamptz)
RETURNS boolean
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    log __SCHEMA__.__PREFIX___kafka_partition;
BEGIN
    FOR log IN SELECT * FROM __SCHEMA__.__PREFIX___kafka_partition k WHERE k.log_start_seq > coalesce(k.erased_seq, 1) ORDER BY k.topic_id, k.partition_id LOOP
        CONTINUE WHEN NOT __SCHEMA__.__PREFIX___kafka_erase_last_row(log);
        CONTINUE WHEN EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_partly_deleted_batch(log.topic_id, log.partition_id, log.log_start_seq));
        UPDATE __SCHEMA__.__PREFIX___kafka_partition k SET erased_seq = log.log_start_seq WHERE k.topic_id = log.topic_id AND k.partition_id = log.partition_id;
        IF FOUND AND clock_timestamp() > deadline THEN
            RETURN false;
        END IF;
    END LOOP;
    RETURN true;
END
$$;
