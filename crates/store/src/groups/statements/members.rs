use crate::{cluster::FENCE, database::statements};

statements! {
    /// Statements for the member rows of groups.
    pub(in crate::groups) struct MemberStatements where fence = FENCE;

    /// ($1 group IDs) → group_id, state.
    load_members: "SELECT group_id, state FROM {kafka_group_member} WHERE group_id = ANY ($1)";

    /// ($1 slot, $2 fencing, $3 group ID) → one row if the caller owns the slot.
    lock_group: "WITH {fence} SELECT (SELECT true FROM {kafka_group} WHERE group_id = $3 FOR NO KEY UPDATE) FROM fence";

    /// ($1 group ID, $2 the keys of the members to keep).
    delete_other_members: "DELETE FROM {kafka_group_member} WHERE group_id = $1 AND member_key <> ALL ($2::bytea[])";

    /// ($1 group ID, $2 the keys and $3 the states of updated members, $4 the keys of removed members).
    write_members: "WITH removed AS (DELETE FROM {kafka_group_member} WHERE group_id = $1 AND member_key = ANY ($4::bytea[])) \
        INSERT INTO {kafka_group_member} (group_id, member_key, state) SELECT $1, * FROM unnest($2::bytea[], $3::bytea[]) \
        ON CONFLICT (group_id, member_key) DO UPDATE SET state = excluded.state";
}
