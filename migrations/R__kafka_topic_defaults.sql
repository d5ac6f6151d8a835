-- The defaults of topic configurations. A value set on a broker overrides the cluster-wide default, which overrides the
-- gateways' startup settings. `kafka_topic_defaults() || topic.kafka_config` is all that was set for a topic.

-- step: kafka_topic_defaults
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_topic_defaults()
RETURNS jsonb
LANGUAGE sql STABLE
SET search_path = pg_catalog, pg_temp
AS $$
    SELECT coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker-static'), '{}')
        || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker-default'), '{}')
        || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker'), '{}')
$$;
