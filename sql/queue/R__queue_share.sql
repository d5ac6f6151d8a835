-- The functions that the gateway calls for share consumers (KIP-932). They take and return Kafka offsets.

-- step: ShareFetch
-- A row of NULLs reports that the group has no position in the topic, or belongs to ordinary consumers.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_share_acquire(
    grp text, member text, topic_id bigint, partitions int[], max_records int, max_bytes bigint, lock_ms int, max_locks int,
    is_read_committed boolean, whole_batches boolean)
RETURNS TABLE (partition_id int, first_offset bigint, last_offset bigint, delivery_count int)
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
#variable_conflict use_column
DECLARE
    source record;
BEGIN
    <<fast_path>>
    DECLARE
        target record;
        chosen int;
        state  record;
        taken  record;
    BEGIN
        SELECT t.partition_count, t.kafka_has_segments OR t.kafka_has_aborted AS has_hidden_rows INTO target FROM __SCHEMA__.__PREFIX___topic t
         WHERE t.id = $3 AND t.kafka_deleted_at IS NULL;
        EXIT fast_path WHEN NOT FOUND OR max_records <= 0;
        chosen := __SCHEMA__.__PREFIX___kafka_queue_free_partition(grp, topic_id, target.partition_count, partitions);
        state := __SCHEMA__.__PREFIX___kafka_queue_fast_state(grp, topic_id, target.partition_count, target.has_hidden_rows, chosen, false);
        EXIT fast_path WHEN state.queue_id IS NULL OR state.locked_records + max_records::bigint > max_locks;
        SELECT CASE WHEN whole_batches THEN max(m.seq) ELSE least(max(m.seq), state.after_seq + max_records) END AS last_seq, sum(m.bytes) AS bytes
          INTO taken
          FROM (SELECT m.enqueue_seq AS seq, greatest(m.enqueue_seq - __SCHEMA__.__PREFIX___kafka_row_records(m.kafka_flags, m.kafka_batch_records), state.after_seq) AS after_seq,
                       m.priority = 5 AND m.kafka_deliver_at IS NULL OR coalesce(m.kafka_flags & {FLAG_BATCH|FLAG_ABORTED} = {FLAG_BATCH}, false) AS is_plain,
                       __SCHEMA__.__PREFIX___kafka_queue_row_bytes(m, false) AS bytes
                  FROM __SCHEMA__.__PREFIX___message m WHERE m.topic_id = $3 AND m.partition_id = chosen AND m.enqueue_seq > state.after_seq
                   AND m.enqueued_at BETWEEN __SCHEMA__.__PREFIX___kafka_queue_recent_start() AND statement_timestamp()
                 ORDER BY m.enqueue_seq LIMIT max_records) m
         WHERE m.after_seq < state.after_seq + max_records
           AND NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_transaction_partition p WHERE p.topic_id = $3 AND p.partition_id = chosen)
        HAVING bool_and(m.is_plain) AND sum((m.seq - m.after_seq)::int) = max(m.seq) - state.after_seq
           AND (sum(m.bytes) <= max_bytes OR count(*) = 1);
        EXIT fast_path WHEN NOT FOUND;
        EXIT fast_path WHEN __SCHEMA__.__PREFIX___kafka_queue_fast_take(grp, topic_id, chosen, state, taken.last_seq, lock_ms * interval '1 millisecond', member, NULL, NULL) IS NULL;
        partition_id := chosen;
        first_offset := state.after_seq;
        last_offset := taken.last_seq - 1;
        delivery_count := 1;
        RETURN NEXT;
        partitions := array_remove(partitions, chosen);
        max_records := max_records - (taken.last_seq - state.after_seq);
        max_bytes := max_bytes - taken.bytes;
        IF partitions = '{}' OR max_records <= 0 OR max_bytes <= 0 THEN
            RETURN;
        END IF;
    END;

    SELECT t AS topic,
           EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.consumer_group = grp AND q.topic_id = t.id AND q.partition_id = -1) AS is_registered,
           EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_group g WHERE g.group_id = grp AND g.protocol_type <> 'share') AS has_other_type
      INTO source FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = $3 AND t.kafka_deleted_at IS NULL;
    IF source.has_other_type OR (CASE WHEN source.is_registered THEN false ELSE NOT __SCHEMA__.__PREFIX___kafka_queue_is_started(grp, topic_id) END) THEN
        IF first_offset IS NULL THEN
            RETURN NEXT;
        END IF;
        RETURN;
    ELSIF NOT FOUND OR max_records <= 0 THEN
        RETURN;
    ELSIF NOT source.is_registered THEN
        PERFORM __SCHEMA__.__PREFIX___kafka_queue_register(grp, topic_id);
    END IF;
    RETURN QUERY
    SELECT a.partition_id, lower(r) - 1, upper(r) - 2, a.delivery_count
      FROM __SCHEMA__.__PREFIX___kafka_queue_acquire(grp, source.topic, partitions, max_records, greatest(max_bytes, 1),
               lock_ms * interval '1 millisecond', member, max_locks, is_read_committed, whole_batches, first_offset IS NULL) a, unnest(a.seqs) r
     ORDER BY 1, 2;
END
$$;

-- step: ShareAcknowledge
-- Returns NULL, or the name of the error code. As in Kafka, offsets below the start offset are ignored.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_share_acknowledge(
    grp text, member text, topic_id bigint, partition_id int, first_offsets bigint[], last_offsets bigint[], types smallint[], lock_ms int)
RETURNS text
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    -- Indexed by type + 1: gap, accept, release, reject, renew.
    by_type    int8multirange[] := array_fill('{}'::int8multirange, ARRAY[5]);
    requested  int8multirange;
    missing    int8multirange;
    stored     record;
    deliveries __SCHEMA__.__PREFIX___kafka_queue_delivery[];
    held       int8multirange[];
    delivery   __SCHEMA__.__PREFIX___kafka_queue_delivery;
    seqs       int8multirange;
    finished   bigint;
    last_taken bigint;
BEGIN
    IF -1 >= ANY (first_offsets) OR 9223372036854775805 <= ANY (last_offsets) THEN
        RETURN 'INVALID_REQUEST';
    ELSIF cardinality(types) = 1 THEN
        by_type[types[1] + 1] := int8multirange(int8range(first_offsets[1] + 1, last_offsets[1] + 2));
    ELSE
        FOR stored IN SELECT r.type, range_agg(int8range(r.first + 1, r.last + 2)) AS seqs
                        FROM unnest(first_offsets, last_offsets, types) r(first, last, type) GROUP BY r.type LOOP
            by_type[stored.type + 1] := stored.seqs;
        END LOOP;
    END IF;
    requested := by_type[1] + by_type[2] + by_type[3] + by_type[4] + by_type[5];

    -- Accepting one whole delivery only deletes it. If some of its records were settled before, the general path decides.
    IF requested = by_type[2] THEN
        BEGIN
            -- A join could start from the deliveries, and would then scan all that an old snapshot keeps.
            DELETE FROM __SCHEMA__.__PREFIX___kafka_queue_delivery d
             WHERE (d.queue_id, d.id) = (
                       SELECT o.queue_id, o.id FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s, __SCHEMA__.__PREFIX___kafka_queue_deliveries(q.id, s.deliveries) o
                        WHERE q.consumer_group = grp AND q.topic_id = $3 AND q.partition_id = $4 AND o.seqs = requested AND o.member_id = member)
               AND d.locked_until > clock_timestamp()
            RETURNING d.* INTO delivery;
            IF FOUND THEN
                IF EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_queue_receipt r WHERE r.queue_id = delivery.queue_id AND r.delivery_id = delivery.id) THEN
                    PERFORM __SCHEMA__.__PREFIX___kafka_queue_delete_receipts(delivery.queue_id, delivery.id);
                END IF;
                RETURN NULL;
            END IF;
        EXCEPTION WHEN object_not_in_prerequisite_state OR cardinality_violation THEN
            NULL;
        END;
    END IF;

    SELECT q AS queue, s AS state, open.deliveries, open.held INTO stored
      FROM __SCHEMA__.__PREFIX___kafka_queue q CROSS JOIN LATERAL __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
     CROSS JOIN LATERAL (
           SELECT array_agg(d) AS deliveries, array_agg(u.seqs * requested - __SCHEMA__.__PREFIX___kafka_queue_expired(d, clock_timestamp())) AS held
             FROM __SCHEMA__.__PREFIX___kafka_queue_deliveries(q.id, s.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u
            WHERE d.member_id = member AND d.seqs && requested) open
     WHERE q.consumer_group = grp AND q.topic_id = $3 AND q.partition_id = $4;
    IF NOT FOUND THEN
        RETURN 'INVALID_RECORD_STATE';
    END IF;
    deliveries := stored.deliveries;
    held := coalesce(stored.held, '{}');
    missing := requested;
    FOREACH seqs IN ARRAY held LOOP
        missing := missing - seqs;
    END LOOP;
    IF NOT isempty(missing) THEN
        -- The state is read again with the deliveries, in the snapshot of one statement.
        SELECT __SCHEMA__.__PREFIX___kafka_queue_finished_seq(stored.queue, s), (SELECT max(c) FROM unnest(s.cursors) c) INTO finished, last_taken
          FROM __SCHEMA__.__PREFIX___kafka_queue_current((stored.queue).id) s WHERE NOT s.is_handed_over;
        missing := missing - int8multirange(int8range(NULL, coalesce(finished, 0) + 1));
        IF finished < last_taken AND upper(missing) - 1 > last_taken THEN
            RETURN 'INVALID_REQUEST';
        ELSIF NOT isempty(missing) THEN
            RETURN 'INVALID_RECORD_STATE';
        END IF;
    END IF;

    BEGIN
        FOR i IN 1 .. cardinality(held) LOOP
            delivery := deliveries[i];
            IF held[i] && by_type[5] THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_extend(delivery.queue_id, delivery.id, NULL, held[i] * by_type[5],
                    clock_timestamp() + lock_ms * interval '1 millisecond');
            END IF;
            CONTINUE WHEN held[i] <@ by_type[5];
            delivery := __SCHEMA__.__PREFIX___kafka_queue_settle(delivery.queue_id, delivery.id, NULL, held[i] - by_type[5]);
            IF held[i] && by_type[3] THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_release(delivery, held[i] * by_type[3], NULL);
            END IF;
            IF held[i] && by_type[4] THEN
                PERFORM __SCHEMA__.__PREFIX___kafka_queue_make_dead(delivery, held[i] * by_type[4], 'The consumer rejected the record.');
            END IF;
        END LOOP;
    EXCEPTION WHEN object_not_in_prerequisite_state THEN
        RETURN 'INVALID_RECORD_STATE';
    END;
    RETURN NULL;
END
$$;

-- step: closing a share session
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_share_release(grp text, member text)
RETURNS void
LANGUAGE plpgsql VOLATILE {INDEX_PLANS} AS $$
DECLARE
    held record;
BEGIN
    FOR held IN
        SELECT d.queue_id, d.id, u.seqs
          FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s, __SCHEMA__.__PREFIX___kafka_queue_deliveries(q.id, s.deliveries) d, __SCHEMA__.__PREFIX___kafka_queue_unsettled(d) u
         WHERE q.consumer_group = grp AND d.member_id = member AND NOT isempty(u.seqs)
    LOOP
        BEGIN
            PERFORM __SCHEMA__.__PREFIX___kafka_queue_release(__SCHEMA__.__PREFIX___kafka_queue_settle(held.queue_id, held.id, NULL, held.seqs), held.seqs, interval '0');
        EXCEPTION WHEN object_not_in_prerequisite_state THEN
            -- They have just expired.
            NULL;
        END;
    END LOOP;
END
$$;

-- step: DescribeShareGroupOffsets
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_share_offsets(grp text)
RETURNS TABLE (topic_id bigint, partition_id int, start_offset bigint, lag bigint)
LANGUAGE plpgsql STABLE {INDEX_PLANS} AS $$
BEGIN
    RETURN QUERY
    SELECT p.topic_id, p.partition_id,
           coalesce((SELECT __SCHEMA__.__PREFIX___kafka_queue_finished_seq(q, s) FROM __SCHEMA__.__PREFIX___kafka_queue q, __SCHEMA__.__PREFIX___kafka_queue_current(q.id) s
                      WHERE q.id = p.queue_id AND p.is_current), greatest(p.committed, p.start_seq - 1)),
           (SELECT l.lag FROM __SCHEMA__.__PREFIX___kafka_queue_lag l
             WHERE l.consumer_group = grp AND l.topic_id = p.topic_id AND l.partition_id = p.partition_id)
      FROM __SCHEMA__.__PREFIX___kafka_queue_position p WHERE p.consumer_group = grp;
END
$$;
