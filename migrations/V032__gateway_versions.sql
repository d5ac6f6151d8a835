-- The version of each registered gateway (storage.md D12). The step may run twice.

-- step: gateway versions (brief ACCESS EXCLUSIVE on kafka_node, no table rewrite)
-- A gateway before 0.32 leaves both columns unchanged when it takes over a node ID, so gateway_version is valid only while
-- version_instance equals instance.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_node
    ADD COLUMN IF NOT EXISTS gateway_version text,
    ADD COLUMN IF NOT EXISTS version_instance uuid;
