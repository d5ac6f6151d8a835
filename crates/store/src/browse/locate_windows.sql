-- ($1 topic, $2 partitions, $3 first seqs, $4 last seqs, $5 proposed window ends, $6 rows to skip, $7 to $9 time bounds) ->
-- for each range, the seq at which its window ends in scan order, and the highest seq of a row with records in the window.
-- A window is extended to more than $6 rows, so that a gap of any size takes one step. A batch row has the seq of its last
-- record, so the row that holds the window's highest offset can lie above the window.
SELECT w.window_end, coalesce(top.seq, {window_last}) AS top_seq
  FROM unnest($2::int[], $3::bigint[], $4::bigint[], $5::bigint[], $7::timestamptz[], $8::timestamptz[], $9::timestamptz[])
       WITH ORDINALITY r(partition_id, first_seq, last_seq, proposed, lower_at, upper_at, recent_from, n)
 CROSS JOIN LATERAL (
       SELECT CASE WHEN r.proposed = {range_end} THEN r.proposed ELSE {further}(r.proposed, coalesce(
                (SELECT m.enqueue_seq FROM {message} m
                  WHERE m.topic_id = $1 AND m.partition_id = r.partition_id AND m.enqueue_seq BETWEEN r.first_seq AND r.last_seq
                    AND m.enqueued_at >= {since} AND {in_row_bounds}
                  ORDER BY m.enqueue_seq {order} OFFSET $6 LIMIT 1),
                {range_end})) END AS window_end
       -- OFFSET keeps the planner from repeating the lookup for each use of window_end.
       OFFSET 0) w
  LEFT JOIN LATERAL (
       SELECT m.enqueue_seq AS seq, {first_seq} AS first_seq FROM {message} m
        WHERE m.topic_id = $1 AND m.partition_id = r.partition_id AND m.enqueue_seq >= {window_last}
          AND m.enqueued_at >= {since} AND {in_row_bounds}
        ORDER BY m.enqueue_seq LIMIT 1) top ON (top.first_seq <= {window_last}) IS NOT FALSE
 ORDER BY r.n
