WITH locked AS MATERIALIZED (
    SELECT l.topic_id, l.partition_id, l.log_start_seq, l.next_seq = ($4::bigint[])[1] AND {is_writable} AS is_expected
      FROM {kafka_lock_partitions}($1, $2, $3) l
), written AS (
    INSERT INTO {message} ({row_columns}) SELECT r.* FROM {row_arrays} WHERE (SELECT is_expected FROM locked)
)
{insert_result}
