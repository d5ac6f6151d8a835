-- The defaults of topic configurations. A value set on a broker overrides the cluster-wide default, which overrides the
-- gateways' startup settings. `kafka_topic_defaults() || topic.kafka_config` is all that was set for a topic.

-- step: kafka_topic_defaults
-- PL/pgSQL caches the plan, which matters because every send calls this. Of the options in the row topic-static, only the
-- priority bands are a default of existing topics.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_topic_defaults()
RETURNS jsonb
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    types  CONSTANT text[] := '{topic-static,broker-static,broker-default,broker}';
    levels jsonb[] := '{"{}","{}","{}","{}"}';
    stored record;
BEGIN
    FOR stored IN SELECT c.resource_type, c.configs FROM __SCHEMA__.__PREFIX___kafka_config c WHERE c.resource_type = ANY ('{topic-static,broker-static,broker-default,broker}') LOOP
        levels[array_position(types, stored.resource_type)] := stored.configs;
    END LOOP;
    RETURN jsonb_strip_nulls(jsonb_build_object('pgqueue.priority.bands', levels[1]->'pgqueue.priority.bands')) || levels[2] || levels[3] || levels[4];
END
$$;

-- step: when the state of an idempotent producer expires
-- Older batches do not count (producer.id.expiration.ms). With less than the default of a day, an open transaction extends
-- the time, because its producer must remain known.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_producer_expiration()
RETURNS interval
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
DECLARE
    expiration CONSTANT interval := interval '1 millisecond' * (
        SELECT (c.configs->>'producer.id.expiration.ms')::bigint FROM __SCHEMA__.__PREFIX___kafka_config c
         WHERE c.resource_type IN ('broker', 'broker-default', 'topic-static') AND c.configs->>'producer.id.expiration.ms' ~ '^[0-9]{1,10}$'
         ORDER BY c.resource_type LIMIT 1);
BEGIN
    IF expiration < interval '24 hours' THEN
        RETURN greatest(expiration, (SELECT now() - min(t.started_at) FROM __SCHEMA__.__PREFIX___kafka_transaction t WHERE t.state = 'Ongoing'));
    END IF;
    RETURN coalesce(expiration, interval '24 hours');
END
$$;
