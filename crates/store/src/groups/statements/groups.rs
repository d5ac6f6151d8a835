use super::offsets::ACKED;
use crate::{cluster::FENCE, database::statements};

statements! {
    /// Of the stored groups.
    pub(in crate::groups) struct GroupStatements where fence = FENCE, acked = ACKED;

    /// ($1 slots) → group_id, generation, protocol_type, has_members, state.
    load_groups: "SELECT group_id, generation, protocol_type, has_members, state FROM {kafka_group} \
        WHERE slot = ANY($1) ORDER BY group_id";

    /// ($1 slot, $2 fencing, $3 group id, $4 generation, $5 protocol type, $6 has members, $7 state).
    save_group: "WITH {fence} INSERT INTO {kafka_group} AS g \
          (group_id, slot, fencing, generation, protocol_type, has_members, state) \
        SELECT $3, $1, $2, $4, $5, $6, $7 FROM fence \
        ON CONFLICT (group_id) DO UPDATE SET slot = excluded.slot, fencing = excluded.fencing, \
          generation = excluded.generation, protocol_type = excluded.protocol_type, \
          has_members = excluded.has_members, state = excluded.state, updated_at = now()";

    /// ($1 slot, $2 fencing, $3 group id) → had_state.
    delete_group_state: "WITH {fence}, gone AS (DELETE FROM {kafka_group} USING fence WHERE group_id = $3 RETURNING 1) \
        SELECT EXISTS (SELECT FROM gone) AS had_state FROM fence";

    /// ($1 slot, $2 fencing, $3 group id) → had_state, offsets.
    delete_group: "WITH {fence}, \
          groups AS (DELETE FROM {kafka_group} USING fence WHERE group_id = $3 RETURNING 1), \
          offsets AS (DELETE FROM {consumer_offset} USING fence WHERE consumer_group = $3 RETURNING 1), \
          waiting AS (DELETE FROM {kafka_transaction_offset} USING fence WHERE consumer_group = $3 RETURNING 1), \
          registrations AS (DELETE FROM {consumer_registration} USING fence \
            WHERE consumer_group = $3 AND last_heartbeat_at = kafka_heartbeat_at) \
        SELECT EXISTS (SELECT FROM groups) AS had_state, \
          (SELECT count(*) FROM offsets) + (SELECT count(*) FROM waiting) AS offsets FROM fence";

    /// ($1 group id, $2 how many at the most): those that nobody holds. The order makes that a look-up in their index.
    delete_free_leases: "DELETE FROM {message_group_lease} WHERE id IN \
        (SELECT id FROM {message_group_lease} \
          WHERE consumer_group = $1 AND (lock_owner = {acked} OR locked_until < now()) \
          ORDER BY consumer_group, locked_until LIMIT $2 FOR UPDATE SKIP LOCKED)";
}
