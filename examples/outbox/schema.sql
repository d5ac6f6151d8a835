CREATE TABLE purchase (
    id   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    item text   NOT NULL
);

SELECT queue.metadata_queue_create_topic('purchases', partitions => 1) AS created;
