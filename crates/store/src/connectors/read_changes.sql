-- ($1 connector, $2 the cursor's ID, $3 open transactions, $4 their lowest IDs, $5 changes, $6 bytes, $7 bytes per change)
-- -> one row with the state, whose id is null, and the next changes in the order of their IDs
SELECT (SELECT version FROM {kafka_connector} WHERE id = $1) AS version, {kafka_recovery_epoch}() AS recovery_epoch,
       pg_current_snapshot()::text AS snapshot, coalesce(pg_sequence_last_value('{kafka_change_id_seq}'), 0) AS last_drawn,
       NULL::bigint AS id, NULL::bigint AS transaction_id, NULL::bigint AS changed_at_us, NULL::"char" AS operation,
       NULL::boolean AS is_partial, NULL::text AS layout, NULL::text AS old_row, NULL::text AS new_row, NULL::text AS error, NULL::bigint AS bytes
UNION ALL
SELECT NULL, NULL, NULL, NULL, c.id, c.transaction_id::text::bigint, (date_part('epoch', c.changed_at) * 1000000)::bigint, c.operation,
       c.is_partial OR c.is_cut, c.layout,
       CASE WHEN c.is_cut THEN {kafka_convertible_row}(substr(c.old_row, 1, {ROW_PREFIX_LENGTH})) ELSE c.old_row END,
       CASE WHEN c.is_cut THEN {kafka_convertible_row}(substr(c.new_row, 1, {ROW_PREFIX_LENGTH})) ELSE c.new_row END, c.error, c.bytes
  FROM (SELECT s.*, sum(s.bytes) OVER (ORDER BY s.id ROWS UNBOUNDED PRECEDING) AS total,
               s.bytes > $7 OR (SELECT getdatabaseencoding() <> 'UTF8')
                   AND {kafka_convertible_row}(concat(s.old_row, s.new_row)) <> concat(s.old_row, s.new_row) AS is_cut
          FROM (SELECT s.*, coalesce(octet_length(s.old_row), 0)::bigint + coalesce(octet_length(s.new_row), 0) AS bytes FROM {kafka_change} s
                 WHERE s.connector_id = $1 AND s.id > (SELECT least($2, min(t.after_id)) FROM unnest($3::bigint[], $4::bigint[]) t(id, after_id)
                                                        WHERE pg_visible_in_snapshot(t.id::text::xid8, pg_current_snapshot()))
                 ORDER BY s.id LIMIT $5) s) c
 WHERE c.total - c.bytes < $6::bigint
