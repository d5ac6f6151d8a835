-- ($1 topic, $2 partitions, $3 first seqs, $4 last seqs, $5 row limits, $6 to $10 the filter, $11 to $13 time bounds) ->
-- the first rows of each window that may hold a matching record. octet_length does not detoast a payload.
SELECT r.n, c.*
  FROM unnest($2::int[], $3::bigint[], $4::bigint[], $5::bigint[], $11::timestamptz[], $12::timestamptz[], $13::timestamptz[])
       WITH ORDINALITY r(partition_id, first_seq, last_seq, row_limit, lower_at, upper_at, recent_from, n)
 CROSS JOIN LATERAL (
       SELECT m.enqueue_seq AS seq, m.enqueued_at, ({is_batch}) IS TRUE AS is_batch,
              coalesce(m.kafka_timestamp, {enqueued_ms}) AS timestamp, {base_timestamp} AS base_timestamp,
              octet_length(m.payload)::bigint + octet_length(m.routing_key)
                + CASE WHEN pg_column_compression(m.headers) IS NULL THEN coalesce(pg_column_size(m.headers), 0)
                       ELSE octet_length(m.headers::text) END AS bytes
         FROM {message} m
        WHERE m.topic_id = $1 AND m.partition_id = r.partition_id AND m.enqueue_seq BETWEEN r.first_seq AND r.last_seq
          AND m.enqueued_at >= {since} AND {in_row_bounds}
          -- CASE keeps the planner from evaluating the other conditions for rows that the filter rejects.
          AND CASE WHEN {may_match} THEN {has_records} AND ({is_aborted}) IS NOT TRUE END
        ORDER BY m.enqueue_seq {order} LIMIT r.row_limit) c
