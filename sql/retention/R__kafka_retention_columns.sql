-- Keeps topic.retention_max_age_seconds equal to the effective age limit, because DataHub's retention function does not
-- read the Kafka configuration (storage.md D17). Triggers cover every writer: gateways, pgQueue clients and SQL.
-- They are SECURITY DEFINER because a role that writes topics may have no privileges on kafka_config.

-- step: whether cleanup.policy includes delete
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_policy_deletes(config jsonb, defaults jsonb)
RETURNS boolean
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT coalesce(config->>'cleanup.policy', defaults->>'cleanup.policy', 'delete') ~ '(^|,)[[:space:]]*delete[[:space:]]*(,|$)'
$$;

-- step: retention.ms in the unit of the column
-- 0 is unlimited; NULL means that the text is not a number. Matches retention_seconds in catalog/columns.rs.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_age_seconds(retention_ms text)
RETURNS int
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    SELECT CASE WHEN retention_ms ~ '^[+-]?[0-9]{1,19}$' THEN
        CASE WHEN retention_ms::numeric < 0 THEN 0
             ELSE least(greatest(div(retention_ms::numeric, 1000), 1), 2147483647)::int END END
$$;

-- step: the age limit of one topic (brief SHARE ROW EXCLUSIVE lock on topic)
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_set_effective_age()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    configured int;
    deletes    boolean;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___topic'::regclass, TG_NAME, TG_RELID);
    -- An assignment to the column replaces the suspended value, even an assignment of 0.
    IF TG_ARGV[0] = 'assigned' THEN
        NEW.kafka_suspended_age_seconds := NULL;
        RETURN NEW;
    END IF;
    deletes := __SCHEMA__.__PREFIX___kafka_policy_deletes(NEW.kafka_config, __SCHEMA__.__PREFIX___kafka_topic_defaults());
    IF TG_OP = 'INSERT' THEN
        IF NOT deletes OR NEW.kafka_suspended_age_seconds IS NOT NULL THEN
            UPDATE __SCHEMA__.__PREFIX___topic t SET kafka_suspended_age_seconds = t.kafka_suspended_age_seconds WHERE t.id = NEW.id;
        END IF;
        RETURN NULL;
    END IF;
    -- The column's constraints reject these values.
    IF NEW.retention_max_age_seconds IS NULL OR NEW.retention_max_age_seconds < 0 THEN
        RETURN NEW;
    END IF;
    configured := coalesce(nullif(NEW.retention_max_age_seconds, 0), NEW.kafka_suspended_age_seconds, 0);
    IF NEW.kafka_config->>'retention.ms' IS DISTINCT FROM OLD.kafka_config->>'retention.ms'
       AND configured = coalesce(nullif(OLD.retention_max_age_seconds, 0), OLD.kafka_suspended_age_seconds, 0) THEN
        configured := coalesce(__SCHEMA__.__PREFIX___kafka_age_seconds(NEW.kafka_config->>'retention.ms'), configured);
    END IF;
    NEW.retention_max_age_seconds := CASE WHEN deletes THEN configured ELSE 0 END;
    NEW.kafka_suspended_age_seconds := CASE WHEN NOT deletes THEN configured END;
    RETURN NEW;
END
$$;

-- Triggers fire in name order, and this one must be first.
CREATE OR REPLACE TRIGGER __PREFIX___kafka_age_assigned
    BEFORE UPDATE OF retention_max_age_seconds ON __SCHEMA__.__PREFIX___topic
    FOR EACH ROW WHEN (NEW.kafka_suspended_age_seconds IS NOT NULL)
    EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_set_effective_age('assigned');

CREATE OR REPLACE TRIGGER __PREFIX___kafka_age_updated
    BEFORE UPDATE OF retention_max_age_seconds, kafka_suspended_age_seconds, kafka_config ON __SCHEMA__.__PREFIX___topic
    FOR EACH ROW EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_set_effective_age();

-- A BEFORE trigger would also change EXCLUDED in an upsert, without knowing the existing topic's policy.
CREATE OR REPLACE TRIGGER __PREFIX___kafka_age_inserted
    AFTER INSERT ON __SCHEMA__.__PREFIX___topic
    FOR EACH ROW EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_set_effective_age();

-- step: the age limits of all topics
-- Fires the trigger above for each topic whose columns do not match its policy.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_sync_effective_ages()
RETURNS void
LANGUAGE sql VOLATILE {NO_JIT} AS $$
    UPDATE __SCHEMA__.__PREFIX___topic t SET kafka_suspended_age_seconds = t.kafka_suspended_age_seconds
     WHERE CASE WHEN __SCHEMA__.__PREFIX___kafka_policy_deletes(t.kafka_config, (SELECT __SCHEMA__.__PREFIX___kafka_topic_defaults()))
                THEN t.kafka_suspended_age_seconds IS NOT NULL ELSE t.retention_max_age_seconds <> 0 END
$$;

-- step: topics follow the broker defaults (brief SHARE ROW EXCLUSIVE lock on kafka_config)
-- The defaults combine several rows, so the age limit is compared before and after the whole statement.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_follow_topic_defaults()
RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER {NO_JIT} AS $$
DECLARE
    old_age int;
    new_age int;
BEGIN
    PERFORM __SCHEMA__.__PREFIX___kafka_check_trigger(TG_RELID = '__SCHEMA__.__PREFIX___kafka_config'::regclass, TG_NAME, TG_RELID);
    new_age := coalesce(__SCHEMA__.__PREFIX___kafka_age_seconds(
        coalesce(__SCHEMA__.__PREFIX___kafka_topic_defaults()->>'retention.ms', '{DEFAULT_RETENTION_MS}')), 0);
    IF TG_WHEN = 'AFTER' THEN
        old_age := current_setting('pgqueue.default_age_seconds');
        -- A topic's own limit that equals the new default would look inherited at the next change, so store it explicitly.
        UPDATE __SCHEMA__.__PREFIX___topic t
           SET kafka_config = t.kafka_config || jsonb_build_object('retention.ms', coalesce(nullif(new_age, 0) * 1000::bigint, -1)::text)
         WHERE old_age <> new_age AND t.kafka_config->>'retention.ms' IS NULL
           AND coalesce(nullif(t.retention_max_age_seconds, 0), t.kafka_suspended_age_seconds, 0) = new_age;
        UPDATE __SCHEMA__.__PREFIX___topic t SET retention_max_age_seconds = new_age
         WHERE old_age <> new_age AND t.kafka_config->>'retention.ms' IS NULL
           AND coalesce(nullif(t.retention_max_age_seconds, 0), t.kafka_suspended_age_seconds, 0) = old_age;
        PERFORM __SCHEMA__.__PREFIX___kafka_sync_effective_ages();
    END IF;
    PERFORM set_config('pgqueue.default_age_seconds', new_age::text, true);
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER __PREFIX___kafka_defaults_before
    BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON __SCHEMA__.__PREFIX___kafka_config
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_follow_topic_defaults();

CREATE OR REPLACE TRIGGER __PREFIX___kafka_defaults_after
    AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON __SCHEMA__.__PREFIX___kafka_config
    FOR EACH STATEMENT EXECUTE FUNCTION __SCHEMA__.__PREFIX___kafka_follow_topic_defaults();

-- step: existing topics (row locks on the topics that change)
SELECT __SCHEMA__.__PREFIX___kafka_sync_effective_ages();
