WITH log AS MATERIALIZED (
    SELECT e.next_seq - 1 AS end_offset,
           greatest($3, (SELECT compacted_seq FROM {kafka_partition} WHERE topic_id = $1 AND partition_id = $2)) AS from_offset
      FROM {kafka_log_end}($1, $2) e
)
SELECT end_offset - $3 AS later_offsets,
       (SELECT coalesce(sum({kafka_row_records}(m.kafka_flags, m.kafka_batch_records)), 0) FROM {message} m
         WHERE m.topic_id = $1 AND m.partition_id = $2 AND m.enqueue_seq > from_offset AND ({has_records} OR m.kafka_flags & {FLAG_DUPLICATE} <> 0)
       ) < end_offset - from_offset AS has_deleted,
       EXISTS (SELECT FROM {kafka_epoch_start} WHERE topic_id = $1 AND partition_id = $2 AND start_offset >= $3) AS was_recovered
  FROM log
