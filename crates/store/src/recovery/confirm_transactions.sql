-- Confirms the transactions that still have every write that this gateway acknowledged, and fails the others. After
-- what looked like a restart, it also fails transactions that were not waiting for this gateway.
--
-- $1 to $5 the writes, $6 the gateway's instance, $7 its former recovery epoch, $8 its former leader epoch, $9 whether it has
-- evicted older writes.
WITH written AS (
    SELECT w.*, 'epoch'::timestamptz + w.at_us * interval '1 microsecond' AS at
      FROM unnest($1::bigint[], $2::bigint[], $3::int[], $4::bigint[], $5::bigint[])
        AS w(producer_id, topic_id, partition_id, end_offset, at_us)
), lost AS MATERIALIZED (
    SELECT w.producer_id FROM written w LEFT JOIN {kafka_transaction} t USING (producer_id)
     -- A later state change that survived proves that the write did.
     WHERE w.at > coalesce(t.changed_at, (SELECT max(changed_at) FROM {kafka_transaction}))
       AND CASE WHEN w.topic_id IS NULL
                THEN NOT EXISTS (SELECT FROM {kafka_transaction_offset} o WHERE o.producer_id = w.producer_id AND o.kept_at >= w.at)
                ELSE {kafka_epoch_end_offset}(w.topic_id, w.partition_id, $7) < w.end_offset END
), verdict AS (
    SELECT t.transactional_id,
           t.producer_id NOT IN (SELECT producer_id FROM lost)
           AND NOT ($9 AND EXISTS (SELECT FROM lost))
           -- If leader epochs were lost, gateways that the database does not list may have acknowledged writes.
           AND coalesce($8, 0) <= (SELECT previous_epoch FROM {kafka_epoch} WHERE leader_epoch > $7 ORDER BY leader_epoch LIMIT 1) AS is_intact
      FROM {kafka_transaction} t WHERE $6 = ANY (t.unconfirmed_by) OR t.is_presumed_intact
     ORDER BY t.transactional_id FOR NO KEY UPDATE
)
UPDATE {kafka_transaction} t
   SET unconfirmed_by = CASE WHEN v.is_intact THEN array_remove(t.unconfirmed_by, $6)
                             ELSE array_append(array_remove(t.unconfirmed_by, $6), $6) END,
       confirm_before = CASE WHEN v.is_intact THEN t.confirm_before ELSE '-infinity' END
  FROM verdict v
 WHERE t.transactional_id = v.transactional_id
   AND (t.confirm_before > clock_timestamp() OR t.is_presumed_intact AND NOT v.is_intact)
