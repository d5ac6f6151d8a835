-- Returns the space of deleted rows to the file system (storage.md D17). VACUUM only makes it reusable within its time
-- partition, and a time partition that has ended receives no more rows.

-- step: time partitions that may be mostly empty
-- By their statistics, which change when VACUUM or ANALYZE runs. A row takes at least 200 bytes with its index entries.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_shrink_candidates(ended_before timestamptz, max_bytes bigint)
RETURNS TABLE (relation regclass, estimated_rows bigint)
LANGUAGE sql STABLE {NO_JIT} AS $$
    SELECT p.relation, c.reltuples::bigint FROM __SCHEMA__.__PREFIX___kafka_leaf_tables() p JOIN pg_class c ON c.oid = p.relation
     WHERE p.upper_at <= ended_before AND c.relkind = 'r' AND pg_has_role(c.relowner, 'USAGE') AND c.reltuples <= max_bytes / 200
       AND (SELECT __SCHEMA__.__PREFIX___kafka_ddl_suspended_until()) IS NULL
       -- Unlike pg_total_relation_size, this locks nothing.
       AND (SELECT sum(part.relpages) FROM pg_class part
             WHERE part.oid = ANY (ARRAY[c.oid, c.reltoastrelid] || ARRAY(SELECT i.indexrelid FROM pg_index i WHERE i.indrelid = c.oid))
           ) * current_setting('block_size')::bigint >= 8 * 1024 * 1024
     ORDER BY p.lower_at
$$;

-- step: whether rewriting a time partition is worthwhile
-- True if its rows take at most max_bytes and at most half of its files. Reads them through the index, which skips the
-- empty pages and caches the others for the rewrite.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_is_sparse(relation regclass, max_bytes bigint)
RETURNS boolean
LANGUAGE plpgsql STABLE STRICT {NO_JIT}
SET enable_seqscan = off
SET enable_sort = off
AS $$
DECLARE
    live_bytes bigint;
BEGIN
    EXECUTE format('
        SELECT coalesce(sum(m.bytes), 0)
          FROM (SELECT 200 + payload_bytes + pg_column_size(routing_key) + coalesce(pg_column_size(headers), 0)
                           + coalesce(pg_column_size(kafka_key), 0) AS bytes
                  FROM %s ORDER BY topic_id, partition_id, enqueue_seq LIMIT $1 / 200 + 1) m', __SCHEMA__.__PREFIX___kafka_time_partition_name(relation))
       INTO live_bytes USING max_bytes;
    RETURN live_bytes <= least(max_bytes, pg_total_relation_size(relation) / 2);
EXCEPTION WHEN undefined_table THEN
    RETURN NULL;
END
$$;

-- step: rewriting a time partition
-- Returns the number of bytes freed. Blocks every query that opens the time partition, so the caller must set
-- statement_timeout. Unlike VACUUM FULL, CLUSTER can follow an index instead of reading the empty pages.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_shrink_time_partition(relation regclass)
RETURNS bigint
LANGUAGE plpgsql VOLATILE STRICT {NO_JIT}
SET lock_timeout = '500ms'
SET enable_seqscan = off
SET enable_sort = off
AS $$
DECLARE
    before bigint;
    key    record;
BEGIN
    -- No other maintenance run drops it from here on.
    PERFORM pg_advisory_xact_lock(__SCHEMA__.__PREFIX___kafka_schema_lock_key('time partitions'));
    IF __SCHEMA__.__PREFIX___kafka_ddl_suspended_until() IS NOT NULL THEN
        RETURN 0;
    END IF;
    before := pg_total_relation_size(relation);
    SELECT c.relname, i.indisclustered INTO key FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
     WHERE i.indrelid = relation AND i.indisvalid AND (i.indisclustered OR i.indisunique AND i.indpred IS NULL)
     ORDER BY i.indisclustered DESC, i.indnatts DESC LIMIT 1;
    IF NOT FOUND THEN
        RETURN 0;
    END IF;
    EXECUTE format('CLUSTER %s USING %I', relation, key.relname);
    IF NOT key.indisclustered THEN
        EXECUTE format('ALTER TABLE %s SET WITHOUT CLUSTER', relation);
    END IF;
    RETURN before - pg_total_relation_size(relation);
END
$$;
