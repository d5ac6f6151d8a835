-- Renews and takes coordinator slots; $1 instance, $2 lease in seconds, $3 whether to take free slots.
--
-- fencing also rises for a gateway that takes up again what it has lost in between: that is another
-- tenure. A save that is under way holds its slot's row FOR KEY SHARE: nobody takes it just then
-- (FOR UPDATE), and it is renewed all the same (an UPDATE of other columns).
--
-- An old snapshot keeps the row versions of every renewal. To skip them, each slot is read from the newest end of the
-- index and renewed by ctid. An equality condition would scan from the oldest version. The updates use only ARRAY
-- subqueries, which PostgreSQL does not run again when it rechecks a concurrently updated row.
WITH live AS MATERIALIZED (
    SELECT node_id, instance FROM {kafka_node} WHERE heartbeat_at > now() - $2 * interval '1 second'
), slots AS MATERIALIZED (
    SELECT s.* FROM generate_series(0, (SELECT max(slot) FROM {kafka_coordinator_slot})) n, LATERAL (
        SELECT ctid AS version, slot, lock_owner, locked_until, fencing FROM {kafka_coordinator_slot}
        WHERE slot BETWEEN n AND n ORDER BY slot DESC LIMIT 1) s
), share AS MATERIALIZED (
    SELECT ceil(count(*)::numeric / greatest(1, (SELECT count(*) FROM live)))::bigint AS fair,
        count(*) FILTER (WHERE lock_owner = $1) AS mine
    FROM slots
), free AS MATERIALIZED (
    SELECT slot FROM {kafka_coordinator_slot}
    WHERE slot = ANY (ARRAY(SELECT slot FROM slots WHERE locked_until < now()))
        AND $3 AND lock_owner IS DISTINCT FROM $1 AND locked_until < now()
    ORDER BY slot LIMIT (SELECT greatest(0, fair - mine) FROM share)
    FOR UPDATE SKIP LOCKED
), renewed AS (
    UPDATE {kafka_coordinator_slot} SET locked_until = now() + $2 * interval '1 second'
    WHERE ctid = ANY (ARRAY(SELECT version FROM slots WHERE lock_owner = $1)) AND lock_owner = $1
    RETURNING slot, fencing
), taken AS (
    -- Also renews a slot whose ctid a concurrent update has changed.
    UPDATE {kafka_coordinator_slot} s
    SET lock_owner = $1, locked_until = now() + $2 * interval '1 second',
        fencing = s.fencing + (s.lock_owner IS DISTINCT FROM $1)::int
    WHERE s.slot = ANY (ARRAY(
            SELECT slot FROM slots WHERE lock_owner = $1 EXCEPT SELECT slot FROM renewed UNION ALL SELECT slot FROM free))
        AND (s.lock_owner = $1 OR s.slot = ANY (ARRAY(SELECT slot FROM free)))
    RETURNING s.slot, s.fencing
), owned AS (
    SELECT s.slot, coalesce(kept.fencing, s.fencing) AS fencing,
        CASE WHEN kept.slot IS NOT NULL THEN $1 WHEN s.lock_owner <> $1 AND s.locked_until > now() THEN s.lock_owner END
            AS owner,
        CASE WHEN kept.slot IS NOT NULL THEN $1 WHEN s.locked_until > now() THEN s.lock_owner END AS instance
    FROM slots s LEFT JOIN (TABLE renewed UNION ALL TABLE taken) kept USING (slot)
)
SELECT owned.slot, owned.fencing, owned.owner, share.fair AS fair_share,
    (SELECT live.node_id FROM live WHERE live.instance = owned.instance) AS node_id
FROM share, owned
ORDER BY owned.slot
