-- State for exact size limits, effective retention columns and transaction grace periods (storage.md D17).
-- No table is rewritten, and existing grants cover the new columns.

-- step: measured log sizes (brief ACCESS EXCLUSIVE lock on kafka_partition)
-- The size of the log below measured_seq. It only decides when retention measures the log again.
-- retention_deferred: a transaction held retention back, so the next round must check this partition.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_partition
    ADD COLUMN IF NOT EXISTS measured_seq           bigint,
    ADD COLUMN IF NOT EXISTS measured_bytes         bigint,
    ADD COLUMN IF NOT EXISTS measured_payload_bytes bigint,
    ADD COLUMN IF NOT EXISTS measured_records       bigint,
    ADD COLUMN IF NOT EXISTS retention_deferred     boolean NOT NULL DEFAULT false;

-- step: suspended age limits (brief ACCESS EXCLUSIVE lock on topic)
-- The configured retention_max_age_seconds while cleanup.policy does not include delete; otherwise NULL.
ALTER TABLE __SCHEMA__.__PREFIX___topic ADD COLUMN IF NOT EXISTS kafka_suspended_age_seconds int;

-- step: grace periods of ended transactions (brief ACCESS EXCLUSIVE lock on kafka_transaction)
-- An array of {topic_id, partition_id, seq, expires_at}.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_transaction ADD COLUMN IF NOT EXISTS retention_holds jsonb;

-- step: first record of a committing transaction (brief ACCESS EXCLUSIVE lock on kafka_transaction_partition)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_transaction_partition ADD COLUMN IF NOT EXISTS initial_seq bigint;

-- step: a replica identity that pg_partman 5.1 can copy (brief ACCESS EXCLUSIVE lock on message)
-- Only the parent table changes. See R__kafka_identify_rows.sql.
DO $$
BEGIN
    IF EXISTS (SELECT FROM pg_class
                WHERE oid = '__SCHEMA__.__PREFIX___message'::regclass AND relkind = 'p' AND relreplident = 'i') THEN
        ALTER TABLE ONLY __SCHEMA__.__PREFIX___message REPLICA IDENTITY FULL;
    END IF;
END
$$;
