-- The grace period after a Kafka transaction (storage.md D17). Consumers could not read past its first record while it was
-- open, so retention waits for the same duration again, at most for the topic's age limit.
--
-- Holds are stored in the producer's kafka_transaction row, which the ending transaction has already locked.

-- step: the first record of a transaction (brief SHARE ROW EXCLUSIVE lock on kafka_transaction_partition)
-- A commit advances first_seq as it converts batches to rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_save_initial_seq()
RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    NEW.initial_seq := coalesce(OLD.initial_seq, OLD.first_seq);
    RETURN NEW;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_save_initial_seq
    BEFORE UPDATE OF first_seq ON __SCHEMA__.__PREFIX___kafka_transaction_partition
    FOR EACH ROW WHEN (NEW.first_seq > OLD.first_seq) EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_save_initial_seq();

-- step: the holds of an ending transaction (brief SHARE ROW EXCLUSIVE lock on kafka_transaction_partition)
-- Transactions shorter than a second write nothing. SECURITY DEFINER: deleting a topic cascades to this table.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_add_retention_holds()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    ended_at CONSTANT timestamptz := clock_timestamp();
    slow     record;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___kafka_transaction_partition'::regclass, TG_NAME, TG_RELID);
    FOR slow IN SELECT x.producer_id, ended_at - x.started_at AS duration FROM __SCHEMA__.__PREFIX___kafka_transaction x
                 WHERE x.producer_id = ANY (ARRAY(SELECT e.producer_id FROM ended e))
                   AND x.started_at < ended_at - interval '1 second' LOOP
        UPDATE __SCHEMA__.__PREFIX___kafka_transaction x
           SET retention_holds = added.holds || (
                   SELECT coalesce(jsonb_agg(h), '[]') FROM jsonb_array_elements(x.retention_holds) h
                    WHERE (h->>'expires_at')::timestamptz > ended_at)
          FROM (SELECT jsonb_agg(jsonb_build_object(
                           'topic_id', e.topic_id, 'partition_id', e.partition_id, 'seq', coalesce(e.initial_seq, e.first_seq),
                           'expires_at', ended_at + least(slow.duration, interval '15 minutes',
                                                          nullif(t.retention_max_age_seconds, 0) * interval '1 second'))) AS holds
                  FROM ended e JOIN __SCHEMA__.__PREFIX___topic t ON t.id = e.topic_id
                 WHERE e.producer_id = slow.producer_id AND e.first_seq IS NOT NULL) added
         WHERE x.producer_id = slow.producer_id AND added.holds IS NOT NULL;
    END LOOP;
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_add_retention_holds
    AFTER DELETE ON __SCHEMA__.__PREFIX___kafka_transaction_partition
    REFERENCING OLD TABLE AS ended
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_add_retention_holds();

-- step: the first seq of each partition that retention must not pass
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_retention_holds(topic bigint, at timestamptz)
RETURNS TABLE (partition_id int, seq bigint)
LANGUAGE sql STABLE AS $$
    SELECT hold.partition_id, min(hold.first_seq)
      FROM (SELECT p.partition_id, p.first_seq FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p WHERE p.topic_id = topic
             UNION ALL
            SELECT h.partition_id, h.seq FROM __SCHEMA__.__PREFIX___kafka_transaction x
             CROSS JOIN LATERAL jsonb_to_recordset(x.retention_holds)
                   AS h(topic_id bigint, partition_id int, seq bigint, expires_at timestamptz)
             WHERE x.retention_holds IS NOT NULL AND h.topic_id = topic AND h.expires_at > at) hold
     GROUP BY hold.partition_id
$$;
