-- Functions that only the gateways of earlier releases call. They keep those gateways working during a rolling upgrade.

-- step: whether a log has records of a transaction that has not ended (gateways with schema version 20)
-- Volatile and no plain SQL, so that the look has a snapshot of its own: one that is taken when the partition's lock is held.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_has_transaction(topic bigint, partition int)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RETURN EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p
                    WHERE p.topic_id = topic AND p.partition_id = partition AND p.first_seq IS NOT NULL);
END
$$;

-- step: how many records a partition's log has (gateways up to schema version 28)
-- Of a log that was compacted: one for each key, and what came since. A key whose record retention has taken may count for
-- a day.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_log_records(topic_id bigint, partition_id int)
RETURNS bigint
LANGUAGE sql STABLE AS $$
    SELECT least(e.next_seq - e.log_start_seq,
                 e.next_seq - 1 - (SELECT k.compacted_seq - k.compacted_keys FROM __SCHEMA__.__PREFIX___kafka_partition k
                                    WHERE k.topic_id = $1 AND k.partition_id = $2))
      FROM __SCHEMA__.__PREFIX___kafka_log_end($1, $2) e
$$;
