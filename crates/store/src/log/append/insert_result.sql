-- One that has begun since the snapshot was taken has moved the end, so that nothing is written.
SELECT topic_id, partition_id, log_start_seq, is_expected AS is_written, EXISTS (
        SELECT FROM {kafka_transaction_partition} p
         WHERE p.topic_id = locked.topic_id AND p.partition_id = locked.partition_id AND p.first_seq IS NOT NULL) AS has_transaction
  FROM locked
