-- Table locks identify the installation that a session works for. Partition locks cannot: their keys are the same in
-- every schema. The holder of the migration lock, which is idle by design, has no table lock.
WITH held AS MATERIALIZED (
    SELECT l.locktype, l.mode, l.relation = ANY (ARRAY[
        '{message}', '{topic}', '{consumer_offset}', '{consumer_registration}', '{message_group_lease}',
        '{kafka_partition}', '{kafka_partition_lease}', '{kafka_group}', '{kafka_coordinator_slot}', '{kafka_node}',
        '{kafka_cluster}', '{kafka_transaction}', '{kafka_config}', '{kafka_client_quota}', '{kafka_deleted_topic}',
        '{kafka_retention}', '{kafka_scram_credential}', '{kafka_acl}', '{kafka_delegation_token}'
    ]::regclass[]::oid[]) AS is_ours
    FROM pg_locks l WHERE l.pid = $1 AND l.granted AND l.locktype IN ('relation', 'advisory')
)
SELECT pg_terminate_backend(w.pid)
FROM ({waiting}) w
WHERE w.pid = $1 AND w.progress = $2 AND EXISTS (SELECT FROM held WHERE is_ours) AND ($4 OR (
    EXISTS (SELECT FROM held WHERE mode <> 'AccessShareLock')
    -- PostgreSQL reports no progress while it sends a result, so a slow network looks like a frozen client. Require
    -- that a gateway has stopped its heartbeats during the transaction, or may have been replaced.
    AND (w.wait_event = 'ClientRead' OR EXISTS (
        SELECT FROM {kafka_node} n
        WHERE n.started_at > w.xact_start
           OR n.heartbeat_at + $3 * interval '1 second' BETWEEN w.xact_start AND statement_timestamp()))
))
