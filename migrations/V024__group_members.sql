-- The members of consumer protocol groups (storage.md D8), one row each. Every step may run twice.

-- step: the members (a moment's SHARE ROW EXCLUSIVE on kafka_group)
-- member_key is the first 16 bytes of the SHA-256 hash of the member ID, which can be too long for an index. state is
-- JSON in UTF-8 and includes the member ID. The fill factor keeps updates in their page (HOT).
CREATE TABLE IF NOT EXISTS __SCHEMA__.__PREFIX___kafka_group_member (
    group_id   text  NOT NULL REFERENCES __SCHEMA__.__PREFIX___kafka_group (group_id) ON DELETE CASCADE,
    member_key bytea NOT NULL,
    state      bytea NOT NULL,
    PRIMARY KEY (group_id, member_key)
) WITH (fillfactor = 50);

-- step: the privileges of kafka_group
-- A restricted role that runs gateways needs no new grant.
DO $$
DECLARE
    granted record;
BEGIN
    FOR granted IN
        SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
          FROM pg_class c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) a
         WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_group'::regclass
           AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
    LOOP
        EXECUTE format('GRANT %s ON __SCHEMA__.__PREFIX___kafka_group_member TO %s', granted.privilege_type, granted.grantee);
    END LOOP;
END
$$;
