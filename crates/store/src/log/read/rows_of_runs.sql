-- The rows that contain the runs from seq $3[n] to seq $4[n]. A run's last record can be in a batch row that ends later.
-- If that row reaches the next run, it is left to that run, so that no row is returned twice.
SELECT found.*
  FROM unnest($3::bigint[], $4::bigint[], ($3::bigint[])[2:]) r(first_seq, last_seq, next_first_seq)
 CROSS JOIN LATERAL (
       (SELECT {record_columns} FROM {log_rows} AND m.enqueue_seq >= r.first_seq AND m.enqueue_seq < r.last_seq
         ORDER BY m.enqueue_seq LIMIT r.last_seq - r.first_seq)
       UNION ALL
       SELECT {record_columns}
         FROM (SELECT * FROM {log_rows} AND m.enqueue_seq >= r.last_seq
                ORDER BY m.enqueue_seq LIMIT 1) m
        WHERE {first_seq} <= r.last_seq AND (m.enqueue_seq < r.next_first_seq) IS NOT FALSE) found
 ORDER BY found.seq
