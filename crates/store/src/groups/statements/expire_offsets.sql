WITH past AS MATERIALIZED (
    SELECT now() - $1 * interval '1 second' - {unchanged_for} AS limit_at
), mine AS MATERIALIZED (
    SELECT slot FROM unnest($2::int[], $3::bigint[]) AS k(slot, fencing)
    JOIN {kafka_coordinator_slot} USING (slot, fencing)
), live AS MATERIALIZED (
    SELECT * FROM unnest($4::text[], $5::int[]) AS k(group_id, generation)
), needed AS MATERIALIZED (
    SELECT k.group_id, t.id AS topic_id
    FROM unnest($6::text[], $7::text[]) AS k(group_id, topic_name) JOIN {topic} t USING (topic_name)
), unneeded AS MATERIALIZED (
    -- Topics of groups that no member needs and nobody has just used, with the time before which the
    -- retention of no offset there begins.
    SELECT p.consumer_group, p.topic_id,
        greatest(CASE WHEN NOT g.has_members THEN g.updated_at END,
            CASE WHEN r.kafka_heartbeat_at = r.last_heartbeat_at THEN NULL ELSE r.last_heartbeat_at END) AS used_at
    FROM (SELECT consumer_group, topic_id FROM {consumer_offset}
          UNION SELECT consumer_group, topic_id FROM {consumer_registration}) p
    LEFT JOIN {consumer_registration} r USING (consumer_group, topic_id)
    LEFT JOIN {kafka_group} g ON g.group_id = p.consumer_group
    LEFT JOIN live ON live.group_id = p.consumer_group
    WHERE (g.slot IS NULL OR g.slot IN (SELECT slot FROM mine))
        AND CASE WHEN live.group_id IS NULL THEN g.has_members IS NOT TRUE
            ELSE g.has_members AND g.generation = live.generation
                AND (p.consumer_group, p.topic_id) NOT IN (SELECT group_id, topic_id FROM needed) END
        -- A queue's offsets never expire, as in Kafka's share groups.
        AND NOT EXISTS (SELECT FROM {kafka_queue} q WHERE q.consumer_group = p.consumer_group AND q.topic_id = p.topic_id)
        -- Nor do a sink's, which would write its records again.
        AND NOT EXISTS (SELECT FROM {kafka_connector} c WHERE c.name = p.consumer_group AND c.topic_id = p.topic_id)
        AND (r.last_heartbeat_at IS NULL OR r.last_heartbeat_at < now() - {unchanged_for})
), gone AS (
    DELETE FROM {consumer_offset} o
    WHERE o.id IN (
        SELECT o.id FROM past, unneeded JOIN {consumer_offset} o USING (consumer_group, topic_id)
        WHERE {is_kafkas}
            -- If that is aborted, it is all that the group has.
            AND NOT EXISTS (SELECT FROM {kafka_transaction_offset} w WHERE w.consumer_group = o.consumer_group
                AND w.topic_id = o.topic_id AND w.partition_id = o.partition_id)
            AND CASE WHEN o.kafka_expire_at IS NULL THEN greatest(o.kafka_committed_at, used_at) < limit_at
                ELSE o.kafka_expire_at < now() END
        FOR UPDATE OF o SKIP LOCKED)
    RETURNING o.id, o.consumer_group, o.topic_id
), unregistered AS (
    DELETE FROM {consumer_registration} r USING past, unneeded u
    WHERE u.consumer_group = r.consumer_group AND u.topic_id = r.topic_id
        AND r.last_heartbeat_at = r.kafka_heartbeat_at AND r.last_heartbeat_at < limit_at
        AND NOT EXISTS (SELECT FROM {consumer_offset} o WHERE o.consumer_group = r.consumer_group
            AND o.topic_id = r.topic_id AND o.id NOT IN (SELECT id FROM gone))
)
SELECT count(*) AS expired FROM gone
