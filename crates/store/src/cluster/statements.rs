//! The statements about gateways, their leadership, coordinator slots, and what is given out once for all.

use crate::database::statements;

/// Fragment for statements with the lease in seconds as $1: the gateway of a row of `kafka_node` lives.
///
/// For a quarter of the lease longer than the lease. Its node id can be had as soon as the lease is over, so
/// a gateway that was killed and started again takes it before the others leave the node out of Metadata.
/// librdkafka gives up a broker that Metadata does not list, with all that it has asked there, and does not
/// ask again for five minutes.
const IS_LIVE: &str = "heartbeat_at > now() - $1 * 1.25 * interval '1 second'";

/// Fragment: the fields of a `Node`. A gateway before 0.32 that takes over a node ID leaves its predecessor's version in the row.
const NODE_COLUMNS: &str = "node_id, host, port, rack, instance, listeners, \
     CASE WHEN version_instance = instance THEN gateway_version END AS version";

/// Fragment: live gateways and leaders.
const LIVE_OR_LEADING: &str = "SELECT {node_columns}, {is_live} AS is_live \
     FROM {kafka_node}, {kafka_cluster} c WHERE ({is_live} OR node_id = ANY (c.leaders))";

/// Fragment: epoch and leaders, with each of `nodes` beside them, or alone.
const CLUSTER_AND_NODES: &str = "SELECT c.leader_epoch, c.leaders, c.leader_slots, \
       (SELECT {kafka_recovery_epoch}()) AS recovery_epoch, nodes.* \
     FROM {kafka_cluster} c LEFT JOIN nodes ON true ORDER BY nodes.node_id";

/// For statements with a slot as $1 and its fencing as $2: no row if the slot has changed hands; else
/// it cannot until the commit. Shortens the lock timeout: run such statements with `retry_locked!`.
/// The descending scan finds the newest row version first, as in `keep_slots.sql`.
pub(crate) const FENCE: &str = "fence AS MATERIALIZED (SELECT slot FROM {kafka_coordinator_slot} \
     WHERE slot BETWEEN $1 AND $1 AND fencing = $2 AND (SELECT {kafka_limit_lock_wait}()) \
     ORDER BY slot DESC LIMIT 1 FOR KEY SHARE)";

statements! {
    pub(super) struct ClusterStatements
        where is_live = IS_LIVE, node_columns = NODE_COLUMNS, live_or_leading = LIVE_OR_LEADING,
            cluster_and_nodes = CLUSTER_AND_NODES;

    /// ($1 lease, $2 node id, $3 host, $4 port, $5 rack, $6 instance, $7 listeners, $8 recovery epoch, $9 version) →
    /// leader_epoch, leaders, recovery_epoch, has_connectors, and the nodes. A recovery needs the restored nodes, so none is
    /// written while one is due.
    heartbeat_node: "WITH asynchronously AS MATERIALIZED (SELECT set_config('synchronous_commit', 'off', true)), \
          me AS (INSERT INTO {kafka_node} AS n (node_id, host, port, rack, instance, listeners, gateway_version, version_instance) \
            SELECT $2, $3, $4, $5, $6, $7, $9, $6 FROM asynchronously WHERE {kafka_recovery_epoch}() = $8 \
            ON CONFLICT (node_id) DO UPDATE SET host = excluded.host, port = excluded.port, \
              rack = excluded.rack, instance = excluded.instance, listeners = excluded.listeners, heartbeat_at = now(), \
              gateway_version = excluded.gateway_version, version_instance = excluded.version_instance, \
              started_at = CASE WHEN n.instance = excluded.instance THEN n.started_at ELSE now() END \
            WHERE n.instance = excluded.instance OR n.heartbeat_at < now() - $1 * interval '1 second' \
            RETURNING {node_columns}), \
          nodes AS (SELECT *, true AS is_live FROM me \
            UNION ALL {live_or_leading} AND node_id NOT IN (SELECT node_id FROM me)) \
        SELECT s.*, (SELECT max(id) FROM {kafka_connector}) IS NOT NULL AS has_connectors \
        FROM ({cluster_and_nodes}) s ORDER BY s.node_id";

    /// ($1 lease) → the same.
    nodes: "WITH nodes AS ({live_or_leading}) {cluster_and_nodes}";

    /// ($1 lease) → the live nodes, by node ID. Also runs before a migration, so the later columns are read as JSON.
    running_nodes: "SELECT {node_columns} FROM (SELECT node_id, host, port, rack, instance, \
            coalesce(stored->'listeners', jsonb_build_object()) AS listeners, stored->>'gateway_version' AS gateway_version, \
            (stored->>'version_instance')::uuid AS version_instance \
          FROM {kafka_node} n, to_jsonb(n) stored WHERE {is_live}) nodes ORDER BY node_id";

    /// ($1 lease). Gateways run this concurrently, so it locks the rows in a fixed order.
    extend_leaders: "UPDATE {kafka_node} SET heartbeat_at = now() - $1 / 2 * interval '1 second' \
        WHERE node_id IN (SELECT n.node_id FROM {kafka_node} n, {kafka_cluster} c \
          WHERE n.node_id = ANY (c.leaders) AND n.heartbeat_at < now() - $1 / 2 * interval '1 second' \
          ORDER BY n.node_id FOR NO KEY UPDATE OF n)";

    /// → now, in seconds since 1970.
    clock: "SELECT extract(epoch FROM clock_timestamp())::float8 AS now";

    /// ($1 instance, $2 lease, $3 seconds since 1970) → has_unaware: another one lives that has not looked
    /// since then.
    unaware_nodes: "SELECT EXISTS (SELECT FROM {kafka_node} WHERE instance <> $1 \
          AND heartbeat_at > now() - $2 * interval '1 second' AND heartbeat_at <= to_timestamp($3)) AS has_unaware";

    /// ($1 node id, $2 instance) → a row if it was there.
    remove_node: "WITH gone AS (DELETE FROM {kafka_node} WHERE node_id = $1 AND instance = $2 RETURNING node_id), \
          remaining AS (UPDATE {kafka_cluster} c SET gateway_stopped_at = now(), (leader_epoch, leaders) = ( \
              SELECT c.leader_epoch + leaves::int, CASE WHEN leaves THEN array_remove(c.leaders, gone.node_id) ELSE c.leaders END \
              FROM (SELECT gone.node_id = ANY (c.leaders) AND cardinality(c.leaders) > 1) l(leaves)) FROM gone) \
        SELECT gone.node_id FROM gone";

    /// ($1 new epoch, $2 new leaders, $3 epoch and $4 leaders as seen, $5 recovery epoch, $6 new slots): no row if another
    /// gateway has changed them since.
    write_leaders: "UPDATE {kafka_cluster} SET leader_epoch = $1, leaders = $2, leader_slots = $6 \
        WHERE leader_epoch = $3 AND leaders = $4 AND {kafka_recovery_epoch}() = $5";

    /// ($1 channel, $2 payload).
    notify: "SELECT pg_notify($1, $2)";

    /// ($1 instance, $2 lease in seconds, $3 whether to take free slots) → slot, fencing, owner, node_id, fair_share of all slots.
    keep_slots: include_str!("keep_slots.sql");

    /// ($1 instance, $2 slots or null for all).
    release_slots: "UPDATE {kafka_coordinator_slot} \
          SET lock_owner = NULL, locked_until = '-infinity', fencing = fencing + 1 \
        WHERE lock_owner = $1 AND ($2::int[] IS NULL OR slot = ANY($2))";

    /// → cluster_id.
    cluster_id: "SELECT cluster_id FROM {kafka_cluster}";

    /// ($1 cluster ID). There are no leaders until the first gateway registers; the last one to leave remains.
    initialize_cluster_id: "UPDATE {kafka_cluster} SET cluster_id = $1 WHERE leaders = '{}' AND cluster_id <> $1";

    /// → producer_id.
    next_producer_id: "SELECT {kafka_new_producer_id}() AS producer_id";
}
