-- Restricts roles to named topics and groups in the SQL functions (docs/jobs.md).

-- step: the role of the connector that this transaction is running, if any
-- Only a gateway runs one, in READ COMMITTED, so other sessions take no predicate lock. Functions of 0.40 set running_as instead.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_running_as()
RETURNS name
LANGUAGE plpgsql STABLE {INDEX_SCANS} AS $$
BEGIN
    RETURN CASE WHEN has_table_privilege(session_user, '__SCHEMA__.__PREFIX___kafka_connector'::regclass, 'UPDATE') AND current_setting('transaction_isolation') <> 'serializable' THEN
        coalesce((SELECT pg_get_userbyid(c.slot::oid) FROM __SCHEMA__.__PREFIX___kafka_queue_count c WHERE c.owner_id = pg_current_xact_id_if_assigned()::text::bigint AND c.kind = 'running'),
                 (SELECT c.running_as FROM __SCHEMA__.__PREFIX___kafka_connector c WHERE c.running_as IS NOT NULL LIMIT 1)) END;
END
$$;

-- step: rejecting commands from a sink's triggers, whose session user is the gateway's
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_reject_nested_command()
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF __SCHEMA__.__PREFIX___kafka_running_as() IS NOT NULL THEN
        RAISE EXCEPTION 'a trigger that a sink has fired cannot change connectors' USING ERRCODE = 'insufficient_privilege';
    END IF;
END
$$;

-- step: checking the caller's restrictions
-- For SECURITY DEFINER functions, in which current_user is the owner. Both the session user and the role of SET ROLE must pass, so
-- that SET ROLE lifts no restriction. A role passes if it inherits no restriction, or one that allows both names. A NULL name is not
-- checked. In the triggers that a sink fires, the sink's role must pass as well.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_authorize(consumer_group text, topic text)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
DECLARE
    denied name;
BEGIN
    IF NOT EXISTS (SELECT FROM __SCHEMA__.__PREFIX___kafka_role_restriction) THEN
        RETURN;
    END IF;
    SELECT caller INTO denied FROM unnest(ARRAY[session_user, nullif(current_setting('role'), 'none')::name, __SCHEMA__.__PREFIX___kafka_running_as()]) caller, __SCHEMA__.__PREFIX___kafka_role_restriction r
     WHERE pg_has_role(caller, r.role::oid, 'USAGE') AND NOT pg_has_role(caller, current_user, 'USAGE')
     GROUP BY caller
    HAVING NOT bool_or(($1 IS NULL OR $1 = ANY (r.consumer_groups) IS NOT FALSE) AND ($2 IS NULL OR $2 = ANY (r.topics) IS NOT FALSE)) LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION 'role "%" is not allowed to use %', denied, concat_ws(' with ', 'topic "' || topic || '"', 'group "' || consumer_group || '"')
            USING ERRCODE = 'insufficient_privilege', HINT = 'The owner can change the topics and groups of a role with __PREFIX___restrict_role.';
    END IF;
END
$$;

-- step: the same for the group and the topic of a queue
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_authorize_queue(queue_id bigint)
RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_authorize(q.consumer_group, (SELECT t.topic_name FROM __SCHEMA__.__PREFIX___topic t WHERE t.id = q.topic_id)) FROM __SCHEMA__.__PREFIX___kafka_queue q WHERE q.id = $1;
END
$$;

-- step: restrict_role
-- Runs with the caller's privileges, so only a role that may write the table can use it.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___restrict_role(role text, topics text[] DEFAULT NULL, consumer_groups text[] DEFAULT NULL)
RETURNS boolean
LANGUAGE plpgsql VOLATILE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    restricted CONSTANT regrole := (SELECT r.oid FROM pg_roles r WHERE r.rolname = $1);
BEGIN
    IF restricted IS NULL THEN
        RAISE EXCEPTION 'role "%" does not exist', role USING ERRCODE = 'undefined_object';
    ELSIF EXISTS (SELECT FROM unnest(topics) t WHERE coalesce(t, '') = '') THEN
        RAISE EXCEPTION 'topics must not contain NULL or an empty name' USING ERRCODE = 'invalid_parameter_value';
    ELSIF EXISTS (SELECT FROM unnest(consumer_groups) g WHERE coalesce(g, '') = '') THEN
        RAISE EXCEPTION 'consumer_groups must not contain NULL or an empty name' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    DELETE FROM __SCHEMA__.__PREFIX___kafka_role_restriction r WHERE r.role = restricted OR NOT EXISTS (SELECT FROM pg_roles e WHERE e.oid = r.role::oid);
    IF topics IS NULL AND consumer_groups IS NULL THEN
        RETURN false;
    ELSIF pg_has_role(restricted::oid, (SELECT c.relowner FROM pg_class c WHERE c.oid = '__SCHEMA__.__PREFIX___kafka_role_restriction'::regclass), 'USAGE') THEN
        RAISE EXCEPTION 'role "%" cannot be restricted because it has the privileges of the owner', role USING ERRCODE = 'invalid_parameter_value';
    END IF;
    INSERT INTO __SCHEMA__.__PREFIX___kafka_role_restriction VALUES (restricted, $2, $3);
    RETURN true;
END
$$;
