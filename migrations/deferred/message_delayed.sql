-- The index that finds delayed records, for retention and the queue views (queues.md section 7).
--
-- message_kafka_producer.sql explains how it is built.
CREATE INDEX __HOW__ __NAME__
    ON __ONLY__ __TABLE__ (topic_id, partition_id, priority, enqueue_seq, kafka_deliver_at)
    WHERE kafka_deliver_at IS NOT NULL;
