use crate::database::statements;

statements! {
    /// Of the tables of configurations and quotas.
    pub(super) struct ConfigStatements;

    /// ($1 types, $2 names) → resource_type, resource_name, configs of those that have any.
    configs: "SELECT resource_type, resource_name, configs FROM {kafka_config} \
        WHERE (resource_type, resource_name) IN (SELECT * FROM unnest($1::text[], $2::text[]))";

    /// → resource_type, resource_name, by name.
    configured_resources: "SELECT resource_type, resource_name FROM {kafka_config} ORDER BY resource_name";

    /// → resource_name, configs of each group.
    group_configs: "SELECT resource_name, configs FROM {kafka_config} WHERE resource_type = 'group'";

    /// One change at a time, because defaults of topics are in several rows and topics that are made go by them.
    lock_configs: "LOCK TABLE {kafka_config} IN SHARE ROW EXCLUSIVE MODE";

    /// ($1 type, $2 name, $3 configs).
    set_configs: "INSERT INTO {kafka_config} (resource_type, resource_name, configs) VALUES ($1, $2, $3) \
        ON CONFLICT (resource_type, resource_name) DO UPDATE SET configs = excluded.configs";

    /// ($1 type, $2 name).
    delete_configs: "DELETE FROM {kafka_config} WHERE resource_type = $1 AND resource_name = $2";

    /// → configs: dynamic defaults of topic configurations.
    topic_defaults: "SELECT {kafka_topic_defaults}() AS configs";

    /// → entity, settings: the quotas of each entity, then each client metrics subscription with a NULL entity.
    client_settings: "SELECT entity, quotas AS settings FROM {kafka_client_quota} \
        UNION ALL SELECT NULL, configs FROM {kafka_config} WHERE resource_type = 'client-metrics' ORDER BY entity";

    /// ($1 entity, $2 quotas to set, $3 names of quotas to remove).
    alter_client_quota: "INSERT INTO {kafka_client_quota} AS present (entity, quotas) VALUES ($1, $2) \
        ON CONFLICT (entity) DO UPDATE SET quotas = (present.quotas - $3::text[]) || excluded.quotas";

    /// ($1 entity): if it has no quota left.
    delete_client_quota: "DELETE FROM {kafka_client_quota} WHERE entity = $1 AND quotas = '{}'";
}
