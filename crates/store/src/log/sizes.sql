-- What the records that can be read take in the table, without indexes. No sum over rows: as if all records of a partition
-- were as long as its newest ones. pg_column_size does not fetch values that Postgres keeps apart; the rest of a row,
-- its header and its numbers, is about 100 bytes.
SELECT r.topic_id, r.partition_id, round(r.records * newest.bytes)::bigint AS bytes
FROM {logs}
CROSS JOIN LATERAL (
    SELECT coalesce(sum(100 + pg_column_size(m.payload) + pg_column_size(m.routing_key)
                        + coalesce(pg_column_size(m.kafka_key), 0) + coalesce(pg_column_size(m.headers), 0))::float8
                    / sum({kafka_row_records}(m.kafka_flags, m.kafka_batch_records)), 0) AS bytes
    FROM ({newest_rows}) m) newest
