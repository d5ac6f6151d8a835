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
BEGIN
    RETURN coalesce((SELECT jsonb_strip_nulls(jsonb_build_object('pgqueue.priority.bands', configs->'pgqueue.priority.bands'))
                       FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'topic-static'), '{}')
        || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker-static'), '{}')
        || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker-default'), '{}')
        || coalesce((SELECT configs FROM __SCHEMA__.__PREFIX___kafka_config WHERE resource_type = 'broker'), '{}');
END
$$;
