-- The commit order of transactions that send records (storage.md D19).
--
-- Each such transaction now also has a marker row in kafka_outbox_commit, with topic_id 0, and only markers use the new
-- columns. A separate table would need a grant that running gateways do not have. "position" is assigned after the commit.

-- step: marker columns (brief ACCESS EXCLUSIVE lock on kafka_outbox_commit)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_outbox_commit
    -- Taken from the message id sequence during COMMIT or PREPARE TRANSACTION.
    ADD COLUMN IF NOT EXISTS commit_order bigint,
    -- SET CONSTRAINTS fired the trigger early, and the trigger has queued itself again.
    ADD COLUMN IF NOT EXISTS is_requeued boolean,
    -- The transaction ended with PREPARE TRANSACTION.
    ADD COLUMN IF NOT EXISTS is_prepared boolean,
    -- Transactions that were prepared but not yet committed when this one committed.
    ADD COLUMN IF NOT EXISTS precedes xid8[];

-- step: index of rows without a position (SHARE lock on kafka_outbox_commit, which is normally empty)
CREATE INDEX IF NOT EXISTS __PREFIX___kafka_outbox_commit_unordered
    ON __SCHEMA__.__PREFIX___kafka_outbox_commit (transaction_id) WHERE "position" IS NULL;
