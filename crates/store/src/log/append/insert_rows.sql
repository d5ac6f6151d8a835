WITH part AS (
    SELECT * FROM unnest($1::bigint[], $2::int[], $4::bigint[]) AS p(topic_id, partition_id, next_seq)
), locked AS MATERIALIZED (
    SELECT l.topic_id, l.partition_id, l.log_start_seq,
           l.next_seq = part.next_seq AND l.partition_id < l.partition_count
           AND coalesce((SELECT {kafka_recovery_epoch}()) = {recovery_epoch}, false) AS is_expected
      FROM {kafka_lock_partitions}($1, $2, $3) l JOIN part USING (topic_id, partition_id)
), written AS (
    INSERT INTO {message} ({row_columns})
    SELECT r.* FROM {row_arrays} JOIN locked USING (topic_id, partition_id) WHERE locked.is_expected
)
-- One that has begun since the snapshot was taken has moved the end, so that nothing is written.
SELECT topic_id, partition_id, log_start_seq, is_expected AS is_written, EXISTS (
        SELECT FROM {kafka_transaction_partition} p
         WHERE p.topic_id = locked.topic_id AND p.partition_id = locked.partition_id AND p.first_seq IS NOT NULL) AS has_transaction
  FROM locked
