-- Indexes for the foreign keys to topic. Without them, deleting a topic or listing its consumers reads the rows of all groups.
-- Every step may run twice.

-- step: offsets by topic (SHARE on consumer_offset while the index is built)
CREATE INDEX IF NOT EXISTS __PREFIX___kafka_offset_topic
    ON __SCHEMA__.__PREFIX___consumer_offset (topic_id, partition_id, consumer_group);

-- step: registrations by topic (SHARE on consumer_registration while the index is built)
CREATE INDEX IF NOT EXISTS __PREFIX___kafka_registration_topic
    ON __SCHEMA__.__PREFIX___consumer_registration (topic_id, consumer_group);
