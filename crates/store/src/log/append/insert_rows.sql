WITH part AS (
    SELECT unnest($1::bigint[]) AS topic_id, unnest($2::int[]) AS partition_id, unnest($4::bigint[]) AS next_seq
), locked AS MATERIALIZED (
    SELECT l.topic_id, l.partition_id, l.log_start_seq, l.next_seq = part.next_seq AND {is_writable} AS is_expected
      FROM {kafka_lock_partitions}($1, $2, $3) l JOIN part USING (topic_id, partition_id)
), written AS (
    INSERT INTO {message} ({row_columns})
    SELECT r.* FROM {row_arrays} JOIN locked USING (topic_id, partition_id) WHERE locked.is_expected
)
{insert_result}
