-- Exact measurements of a log, and the cut that each retention limit allows (storage.md D17).
--
-- Each function reads the rows with from_seq <= enqueue_seq < until_seq. A cut is the seq after the last row that may be
-- deleted. The STRICT functions return NULL without reading anything if an argument is NULL.

-- step: the size of a field with its varint length prefix
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_prefixed_bytes(bytes bigint)
RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT bytes + 1 + width_bucket(bytes, '{64,8192,1048576,134217728}'::bigint[])
$$;

-- step: the size of each row
-- bytes is what retention.bytes counts: a batch row as stored, or a record in Kafka's v2 format with one byte each for
-- attributes, timestamp delta and offset delta. Headers that are not in pgQueue's array form count as their JSON text.
-- Payloads are not read. The function has no SET clause so that the planner can inline it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_row_sizes(topic bigint, partition int, from_seq bigint, until_seq bigint)
RETURNS TABLE (seq bigint, enqueued_at timestamptz, bytes bigint, payload_bytes bigint, records int)
LANGUAGE sql STABLE AS $$
    SELECT r.enqueue_seq, r.enqueued_at,
           CASE WHEN r.kafka_flags & {FLAG_BATCH} <> 0 THEN r.payload_bytes
                ELSE __SCHEMA__.__PREFIX___kafka_prefixed_bytes(r.body_bytes) END,
           r.payload_bytes, __SCHEMA__.__PREFIX___kafka_row_records(r.kafka_flags, r.kafka_batch_records)
      FROM (SELECT m.enqueue_seq, m.enqueued_at, m.payload_bytes, m.kafka_flags, m.kafka_batch_records,
                   3 + __SCHEMA__.__PREFIX___kafka_prefixed_bytes(coalesce(octet_length(m.kafka_key), octet_length(m.routing_key)))
                     + __SCHEMA__.__PREFIX___kafka_prefixed_bytes(m.payload_bytes)
                     + CASE WHEN m.headers IS NULL OR m.headers = 'null' THEN 1
                            WHEN jsonb_typeof(m.headers) <> 'array' THEN octet_length(m.headers::text)
                            ELSE (SELECT __SCHEMA__.__PREFIX___kafka_prefixed_bytes(count(*)) - count(*)
                                         + coalesce(sum(__SCHEMA__.__PREFIX___kafka_prefixed_bytes(f.key)
                                                        + __SCHEMA__.__PREFIX___kafka_prefixed_bytes(f.value)), 0)::bigint
                                    FROM (SELECT coalesce(octet_length(rtrim(h->>'kb', '=')) * 3 / 4, octet_length(h->>'key'), 0) AS key,
                                                 coalesce(octet_length(rtrim(h->>'v', '=')) * 3 / 4, 0) AS value
                                            FROM jsonb_array_elements(m.headers) h OFFSET 0) f) END AS body_bytes
              -- A separate level keeps the expressions above from being planned once for each time partition.
              FROM (SELECT m.* FROM __SCHEMA__.__PREFIX___message m
                     WHERE m.topic_id = topic AND m.partition_id = partition
                       AND m.enqueue_seq >= from_seq AND m.enqueue_seq < until_seq
                       -- Rows that compaction has emptied hold no record.
                       AND (m.priority >= 0 OR m.kafka_flags & {FLAG_BATCH} <> 0)
                     ORDER BY m.enqueue_seq) m
             ORDER BY m.enqueue_seq) r
$$;

-- step: the size of a range of rows
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_measure_log(topic bigint, partition int, from_seq bigint, until_seq bigint,
    OUT bytes bigint, OUT payload_bytes bigint, OUT records bigint)
LANGUAGE plpgsql STABLE STRICT {INDEX_SCANS} AS $$
BEGIN
    SELECT 0, 0, 0 INTO bytes, payload_bytes, records;
    IF from_seq < until_seq THEN
        SELECT coalesce(sum(r.bytes), 0), coalesce(sum(r.payload_bytes), 0), coalesce(sum(r.records), 0)
          INTO bytes, payload_bytes, records
          FROM __SCHEMA__.__PREFIX___kafka_row_sizes(topic, partition, from_seq, until_seq) r;
    END IF;
END
$$;

-- step: the cut by age
-- Stops at the first row that has not expired, even if older rows follow it. The cut does not extend over a gap before that
-- row, so a consumer in the gap stays in range. Together the two queries open each time partition about once.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cut_by_age(
    topic bigint, partition int, from_seq bigint, until_seq bigint, cutoff timestamptz)
RETURNS bigint
LANGUAGE plpgsql STABLE STRICT {INDEX_SCANS} AS $$
BEGIN
    until_seq := coalesce((SELECT m.enqueue_seq FROM __SCHEMA__.__PREFIX___message m
                            WHERE m.topic_id = topic AND m.partition_id = partition
                              AND m.enqueue_seq >= from_seq AND m.enqueue_seq < until_seq AND m.enqueued_at >= cutoff
                            ORDER BY m.enqueue_seq LIMIT 1), until_seq);
    RETURN coalesce((SELECT m.enqueue_seq + 1 FROM __SCHEMA__.__PREFIX___message m
                      WHERE m.topic_id = topic AND m.partition_id = partition
                        AND m.enqueue_seq >= from_seq AND m.enqueue_seq < until_seq AND m.enqueued_at < cutoff
                      ORDER BY m.enqueue_seq DESC LIMIT 1), from_seq);
END
$$;

-- step: the cut by retention.bytes
-- Removes at most `excess` bytes, so at least retention.bytes remain (Kafka: UnifiedLog.deleteRetentionSizeBreachedSegments).
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cut_by_bytes(
    topic bigint, partition int, from_seq bigint, until_seq bigint, excess bigint)
RETURNS bigint
LANGUAGE plpgsql STABLE STRICT {INDEX_SCANS} AS $$
DECLARE
    cut    bigint := from_seq;
    oldest record;
BEGIN
    FOR oldest IN SELECT r.seq, r.bytes FROM __SCHEMA__.__PREFIX___kafka_row_sizes(topic, partition, from_seq, until_seq) r
                   ORDER BY r.seq LOOP
        excess := excess - oldest.bytes;
        EXIT WHEN excess < 0;
        cut := oldest.seq + 1;
    END LOOP;
    RETURN cut;
END
$$;

-- step: the cuts by max_total_payload_bytes and max_rows_per_topic
-- Removes the topic's oldest rows until the excess is gone, but no batch that is partly within the limit. A row is never
-- considered older than the rows before it in its partition. A NULL excess means that the limit is not set.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_cut_by_topic_limits(topic bigint, partitions int[], from_seqs bigint[],
    until_seqs bigint[], excess_payload_bytes numeric, excess_records numeric)
RETURNS TABLE (partition_id int, seq bigint)
LANGUAGE plpgsql STABLE {INDEX_SCANS} AS $$
BEGIN
    IF excess_payload_bytes > 0 OR excess_records > 0 THEN
        RETURN QUERY
        SELECT s.id, max(s.seq) + 1
          FROM (SELECT p.id, r.seq, r.payload_bytes, r.records,
                       sum(r.payload_bytes) OVER oldest_first AS freed_bytes, sum(r.records) OVER oldest_first AS freed_records
                  FROM unnest(partitions, from_seqs, until_seqs) AS p(id, from_seq, until_seq)
                 CROSS JOIN LATERAL (
                       SELECT z.seq, z.payload_bytes, z.records,
                              max(z.enqueued_at) OVER (ORDER BY z.seq ROWS UNBOUNDED PRECEDING) AS enqueued_at
                         FROM __SCHEMA__.__PREFIX___kafka_row_sizes(topic, p.id, p.from_seq, p.until_seq) z
                        ORDER BY z.seq LIMIT CASE WHEN excess_payload_bytes > 0 THEN NULL ELSE excess_records END) r
                WINDOW oldest_first AS (ORDER BY r.enqueued_at, p.id DESC, r.seq ROWS UNBOUNDED PRECEDING)) s
         WHERE s.freed_records <= excess_records
            OR CASE WHEN s.records > 1 THEN s.freed_bytes <= excess_payload_bytes
                    ELSE s.freed_bytes - s.payload_bytes < excess_payload_bytes END
         GROUP BY s.id;
    END IF;
END
$$;
