-- State for distinguishing a PostgreSQL restart from a restore or failover (storage.md D20). Every step may run twice.

-- step: the server of the last recovery (no lock on existing tables)
-- Unlike kafka_server_marker, it survives a crash. data_files is NULL if the owner of the tables cannot examine files.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_server_identity (
    only_row      boolean     PRIMARY KEY DEFAULT true CHECK (only_row),
    recovery_id   uuid        NOT NULL,
    database_oid  oid         NOT NULL,
    written_by    xid         NOT NULL,
    written_at    timestamptz NOT NULL,
    major_version int         NOT NULL,
    data_files    text
);

-- step: the time of the last gateway shutdown (brief ACCESS EXCLUSIVE on kafka_cluster)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_cluster ADD COLUMN IF NOT EXISTS gateway_stopped_at timestamptz;

-- step: the cause of each recovery (brief ACCESS EXCLUSIVE on kafka_epoch)
-- NULL for the recoveries of earlier versions.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_epoch ADD COLUMN IF NOT EXISTS is_restart boolean;

-- step: transactions that need no confirmation after a restart (brief ACCESS EXCLUSIVE on kafka_transaction)
-- Such a transaction is intact from confirm_before on, unless a gateway has set that to -infinity.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_transaction
    ADD COLUMN IF NOT EXISTS is_presumed_intact boolean NOT NULL DEFAULT false;
