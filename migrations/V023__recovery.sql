-- State for detecting a restart, restore or failover, and the leader epoch history (storage.md D20).

-- step: the server marker and the epoch history (brief ACCESS EXCLUSIVE on kafka_cluster)
-- recovery_id is NULL until a gateway has written the first marker.
ALTER TABLE __SCHEMA__.__PREFIX___kafka_cluster
    ADD COLUMN IF NOT EXISTS recovery_id    uuid,
    ADD COLUMN IF NOT EXISTS recovery_epoch int NOT NULL DEFAULT 0;

-- Unlogged on purpose: crash recovery, base backups and replication all leave it empty.
CREATE UNLOGGED TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_server_marker (
    only_row          boolean     PRIMARY KEY DEFAULT true CHECK (only_row),
    recovery_id       uuid        NOT NULL,
    server_started_at timestamptz NOT NULL,
    database_oid      oid         NOT NULL,
    written_by        xid         NOT NULL
);

-- One row for each recovery. previous_epoch is the leader epoch that the database held before it.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_epoch (
    leader_epoch   int         PRIMARY KEY,
    previous_epoch int         NOT NULL,
    started_at     timestamptz NOT NULL DEFAULT now()
);

-- A partition without a row for an epoch has the start offset of its previous row, or 0.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_epoch_start (
    topic_id     bigint NOT NULL,
    partition_id int    NOT NULL,
    leader_epoch int    NOT NULL,
    start_offset bigint NOT NULL,
    PRIMARY KEY (topic_id, partition_id, leader_epoch)
);

-- Log end offsets saved by a writer that reached the database before any gateway did: {"topic id:partition": offset}.
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_saved_ends (
    id          uuid  PRIMARY KEY DEFAULT gen_random_uuid(),
    recovery_id uuid  NOT NULL,
    end_offsets jsonb NOT NULL
);

-- step: gateways that must confirm a transaction after a recovery (brief ACCESS EXCLUSIVE on kafka_transaction)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_transaction
    ADD COLUMN IF NOT EXISTS unconfirmed_by uuid[]      NOT NULL DEFAULT '{}',
    ADD COLUMN IF NOT EXISTS confirm_before timestamptz NOT NULL DEFAULT '-infinity';

-- step: the record count of an open transaction (brief ACCESS EXCLUSIVE on kafka_transaction_partition)
ALTER TABLE __SCHEMA__.__PREFIX___kafka_transaction_partition
    ADD COLUMN IF NOT EXISTS records bigint NOT NULL DEFAULT 0;
