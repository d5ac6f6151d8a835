-- Returns a consumer group's unread records, up to `most` per partition, and advances the group's offsets. The offsets
-- commit or roll back with the caller's other writes, so each record is processed exactly once.
--
-- Concurrent calls for the same group and topic wait for each other's transactions. Do not use the same group for Kafka
-- consumers.
CREATE OR REPLACE FUNCTION read_records(consumer text, topic text, most int DEFAULT 1000)
RETURNS TABLE (partition_id int, "offset" bigint, key text, value text)
LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
    place  record;
    record record;
BEGIN
    INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id)
    SELECT consumer, t.id, p FROM queue.metadata_queue_topic t, generate_series(0, t.partition_count - 1) p
     WHERE t.topic_name = topic
    ON CONFLICT DO NOTHING;

    FOR place IN
        SELECT o.* FROM queue.metadata_queue_consumer_offset o
          JOIN queue.metadata_queue_topic t ON t.id = o.topic_id AND t.topic_name = topic
         WHERE o.consumer_group = consumer
         ORDER BY o.partition_id
           FOR UPDATE OF o
    LOOP
        FOR record IN
            -- Sequence numbers are assigned in commit order, so no record can appear later below the saved offset.
            -- Rows with a negative priority are whole batches or compaction placeholders. Stop at the first open Kafka
            -- transaction, as a read_committed consumer does.
            SELECT m.* FROM queue.metadata_queue_message m
             WHERE m.topic_id = place.topic_id AND m.partition_id = place.partition_id
               AND m.enqueue_seq > place.offset_value AND m.priority >= 0
               AND m.enqueue_seq < coalesce(queue.metadata_queue_kafka_first_open(place.topic_id, place.partition_id),
                   9223372036854775807)
             ORDER BY m.enqueue_seq LIMIT most
        LOOP
            partition_id := record.partition_id;
            "offset" := record.enqueue_seq - 1;
            key := record.routing_key;
            value := convert_from(record.payload, 'UTF8');
            RETURN NEXT;
            place.offset_value := record.enqueue_seq;
        END LOOP;
        UPDATE queue.metadata_queue_consumer_offset o SET offset_value = place.offset_value WHERE o.id = place.id;
    END LOOP;
END
$$;
