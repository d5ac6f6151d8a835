-- What a transaction has written waits in message as whole record batches, which no client of pgQueue asks for, until it
-- ends (storage.md D7). kafka_flags has the bit 32 where it was aborted.

-- step: up to where a log is settled
-- The seq of the first record of a transaction that has not ended; NULL: there is none.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_first_open(topic_id bigint, partition_id int)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT min(p.first_seq) FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p
     WHERE p.topic_id = $1 AND p.partition_id = $2
$$;
