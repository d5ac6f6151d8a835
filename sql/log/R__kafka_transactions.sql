-- What a transaction has written waits in message as whole record batches, which no client of pgQueue asks for, until it
-- ends (storage.md D7). kafka_flags has the bit 32 where it was aborted.

-- step: whether a log has records of a transaction that has not ended
-- Volatile and no plain SQL, so that the look has a snapshot of its own: one that is taken when the partition's lock is held.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_transaction(topic bigint, partition int)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p
                    WHERE p.topic_id = topic AND p.partition_id = partition AND p.first_seq IS NOT NULL);
END
$$;

-- step: up to where a log is settled
-- The seq of the first record of a transaction that has not ended; NULL: there is none.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_first_open(topic_id bigint, partition_id int)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT min(p.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p
     WHERE p.topic_id = $1 AND p.partition_id = $2
$$;
