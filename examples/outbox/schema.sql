CREATE TABLE purchase (
    id   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    item text   NOT NULL
);

-- A topic with one partition, seven days of retention and no row or size limit.
INSERT INTO queue.metadata_queue_topic
       (topic_name, partition_count, retention_max_age_seconds, max_rows_per_topic, max_total_payload_bytes)
VALUES ('purchases', 1, 604800, 0, 0);
