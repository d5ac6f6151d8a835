SELECT queue.metadata_queue_create_topic('texts');
CREATE TABLE results (text text NOT NULL);
