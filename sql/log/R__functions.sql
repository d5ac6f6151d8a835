-- Functions; this script runs again whenever it changes.

-- step: the key of a partition's advisory lock
-- storage.md section 1: the first 8 bytes, big-endian, of SHA-256('topic_id:partition_id'),
-- modulo 2^62. Whoever appends to a partition holds pg_advisory_xact_lock of it to the commit.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_lock_key(topic_id bigint, partition_id int)
RETURNS bigint
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    RETURN ('x' || encode(substr(sha256(convert_to(topic_id || ':' || partition_id, 'UTF8')), 1, 8), 'hex'))::bit(64)::bigint & ((1::bigint << 62) - 1);
END
$$;

-- step: rejecting a trigger on another table
-- A role that can execute a SECURITY DEFINER trigger function could attach it to its own table, and pass it arbitrary rows.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_check_trigger(is_expected boolean, name name, relation regclass)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF is_expected IS NOT TRUE THEN
        RAISE EXCEPTION 'trigger % on table % calls a function that is reserved for another table or event', name, relation USING ERRCODE = 'insufficient_privilege';
    END IF;
END
$$;

-- step: replacing a public function by one with more parameters
-- GRANT without an argument list fails on an overloaded name. If the old function exists, it therefore gets the suffix _v1, and the
-- new one takes over its owner and privileges. Migrations call this in the transaction that creates the new function.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_replace_function(name text, old_types text, new_types text)
RETURNS void
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    new      CONSTANT regprocedure := format('__SCHEMA__.__PREFIX___%s(%s)', name, new_types);
    replaced record;
    granted  record;
BEGIN
    SELECT p.oid::regprocedure AS old, p.proname, p.proowner::regrole AS owner, coalesce(p.proacl, acldefault('f', p.proowner)) AS acl INTO replaced
      FROM pg_proc p WHERE p.oid = to_regprocedure(format('__SCHEMA__.__PREFIX___%s(%s)', name, old_types));
    IF NOT FOUND THEN
        RETURN;
    END IF;
    EXECUTE format('ALTER FUNCTION %s OWNER TO %s', new, replaced.owner);
    FOR granted IN SELECT a.grantee FROM pg_proc p, aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) a WHERE p.oid = new LOOP
        EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s', new, CASE granted.grantee WHEN 0 THEN 'PUBLIC' ELSE granted.grantee::regrole::text END);
    END LOOP;
    FOR granted IN SELECT * FROM aclexplode(replaced.acl) LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s %s', new, CASE granted.grantee WHEN 0 THEN 'PUBLIC' ELSE granted.grantee::regrole::text END,
            CASE WHEN granted.is_grantable THEN 'WITH GRANT OPTION' END);
    END LOOP;
    EXECUTE format('ALTER FUNCTION %s RENAME TO %I', replaced.old, replaced.proname || '_v1');
END
$$;

-- step: dropping a function that was replaced
-- Returns false if it is kept, because a user's object depends on it. Locking the table that the function writes waits for running
-- calls, which would fail if it disappeared.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_drop_replaced(signature text, written regclass)
RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF to_regprocedure('__SCHEMA__.__PREFIX___' || signature) IS NOT NULL THEN
        EXECUTE concat('LOCK TABLE ' || written::text || ' IN SHARE MODE; ', 'DROP FUNCTION __SCHEMA__.__PREFIX___', signature);
    END IF;
    RETURN true;
EXCEPTION WHEN dependent_objects_still_exist THEN
    RETURN false;
END
$$;
