-- octet_length does not detoast a payload, so only the returned rows are read in full.
WITH room AS MATERIALIZED (
  SELECT count(*) FILTER (WHERE bytes <= $6) AS fitting, count(*) AS found
    FROM (SELECT sum(octet_length(m.payload)) OVER (ORDER BY m.enqueue_seq ROWS UNBOUNDED PRECEDING) AS bytes
            FROM {log_rows} AND m.enqueue_seq >= $3 AND m.enqueue_seq < $5
           ORDER BY m.enqueue_seq LIMIT $4) sizes)
SELECT {record_columns}, (SELECT fitting FROM room) AS fitting, (SELECT found FROM room) AS found
  FROM {log_rows} AND m.enqueue_seq >= $3 AND m.enqueue_seq < $5
 ORDER BY m.enqueue_seq LIMIT (SELECT greatest(fitting, 1) FROM room)
