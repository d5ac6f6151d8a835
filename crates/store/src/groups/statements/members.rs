use crate::{cluster::FENCE, database::statements};

/// Fragment: the revision of a `kafka_group` row.
const REVISION: &str = "(extract(epoch FROM updated_at) * 1000000)::bigint";

statements! {
    /// Statements for the member rows of groups.
    pub(in crate::groups) struct MemberStatements where fence = FENCE, revision = REVISION;

    /// ($1 group IDs) → group_id, revision, states.
    load_members: "SELECT group_id, {revision} AS revision, \
          ARRAY(SELECT state FROM {kafka_group_member} m WHERE m.group_id = g.group_id) AS states \
        FROM {kafka_group} g WHERE group_id = ANY ($1)";

    /// ($1 slot, $2 fencing, $3 group ID, $4 expected revision) → is_expected, the new revision; no row if the slot has
    /// another owner.
    advance_revision: "WITH {fence}, advanced AS (UPDATE {kafka_group} SET updated_at = now() FROM fence \
          WHERE group_id = $3 AND {revision} = $4::bigint RETURNING 1) \
        SELECT EXISTS (SELECT FROM advanced) AS is_expected, {revision} AS revision FROM fence, now() AS updated_at";

    /// ($1 group ID, $2 the keys of the members to keep).
    delete_other_members: "DELETE FROM {kafka_group_member} WHERE group_id = $1 AND member_key <> ALL ($2::bytea[])";

    /// ($1 group ID, $2 the keys and $3 the states of updated members, $4 the keys of removed members).
    write_members: "WITH removed AS (DELETE FROM {kafka_group_member} WHERE group_id = $1 AND member_key = ANY ($4::bytea[])) \
        INSERT INTO {kafka_group_member} (group_id, member_key, state) SELECT $1, * FROM unnest($2::bytea[], $3::bytea[]) \
        ON CONFLICT (group_id, member_key) DO UPDATE SET state = excluded.state";
}
