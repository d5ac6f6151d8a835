-- ($1 topic, $2 partitions, $3 seqs, $4 enqueue times) -> the rows, in this order. The time selects one time partition.
SELECT r.n, found.*
  FROM unnest($2::int[], $3::bigint[], $4::timestamptz[]) WITH ORDINALITY r(partition_id, seq, enqueued_at, n)
 CROSS JOIN LATERAL (
       SELECT {record_columns} FROM {message} m
        WHERE m.topic_id = $1 AND m.partition_id = r.partition_id AND m.enqueued_at = r.enqueued_at AND m.enqueued_at >= {since}
          -- Unlike an equality, a range with an order can use only the unique index, whatever the statistics.
          AND m.enqueue_seq BETWEEN r.seq AND r.seq
        ORDER BY m.enqueue_seq LIMIT 1) found
 ORDER BY r.n
