-- ($1 the objects of declared.rs, $2 the qualified table prefix, $3 a role or null) -> the GRANT statements that a role needs
-- for serving: all of them for $3, which need not exist, or else those that the current role lacks
WITH role AS (
    SELECT coalesce($3::text, current_user) AS grantee, CASE WHEN $3 IS NULL THEN current_user ELSE 'public' END AS holder
), relations(privileges, names) AS (VALUES
    ('{SELECT,INSERT,UPDATE,DELETE}'::text[], '{message, topic, consumer_offset, consumer_registration, kafka_deleted_topic,
        kafka_partition, kafka_group, kafka_node, kafka_partition_lease, kafka_retention, kafka_config, kafka_client_quota,
        kafka_compaction, kafka_compacted_key, kafka_transaction, kafka_transaction_partition, kafka_transaction_offset,
        kafka_outbox, kafka_scram_credential, kafka_acl, kafka_delegation_token,
        kafka_group_member, kafka_queue, kafka_queue_state, kafka_queue_delivery, kafka_queue_receipt, kafka_queue_waiting,
        kafka_queue_dead, kafka_queue_publication, kafka_queue_key, kafka_queue_count, kafka_queue_layout,
        kafka_queue_floor, kafka_queue_retained, kafka_job, kafka_unique_key, kafka_schema_context, kafka_schema, kafka_schema_version,
        kafka_schema_reference, kafka_schema_setting, kafka_change, kafka_resync_key}'::text[]),
    ('{SELECT,UPDATE,DELETE}', '{message_group_lease, kafka_connector}'),
    ('{SELECT,INSERT}', '{kafka_table_layout, kafka_outbox_order}'),
    ('{SELECT,INSERT,DELETE}', '{kafka_offsets_topic, kafka_outbox_cursor}'),
    ('{SELECT,UPDATE}', '{kafka_cluster, kafka_coordinator_slot, kafka_origin, kafka_schedule}'),
    ('{SELECT}', '{kafka_epoch, kafka_epoch_start, kafka_queue_lag, kafka_queue_position, kafka_queue_range, kafka_queue_depth,
        kafka_role_restriction, kafka_connector_access, kafka_capture_function, kafka_sink_table, connectors, kafka_migration,
        kafka_outbox_commit, kafka_outbox_state, kafka_outbox_slot_seq}'),
    ('{SELECT,USAGE}', '{message_id_seq, kafka_change_id_seq}'),
    ('{USAGE}', '{kafka_producer_id_seq}')
)
SELECT statement FROM (
SELECT 1, format('GRANT USAGE ON SCHEMA %s TO %I', n.oid::regnamespace, grantee)
  FROM role, pg_namespace n WHERE n.oid = to_regnamespace(split_part($2, '.', 1)) AND NOT has_schema_privilege(holder, n.oid, 'USAGE')
UNION ALL
SELECT 2, format('GRANT %s ON %s TO %I', string_agg(privilege, ', '), $2::text || name, grantee)
  FROM role, relations r, unnest(r.names) name, unnest(r.privileges) privilege, to_regclass($2::text || name) relation
 WHERE NOT CASE privilege WHEN 'USAGE' THEN has_sequence_privilege(holder, relation, privilege)
                          ELSE has_table_privilege(holder, relation, privilege) END
 GROUP BY name, grantee
UNION ALL
SELECT 3, format('GRANT EXECUTE ON FUNCTION %s TO %I', f.signature, grantee)
  FROM role, jsonb_to_recordset($1::jsonb->'functions') f(signature text, allows_public boolean)
 WHERE (f.allows_public OR substr(split_part(f.signature, '(', 1), length($2::text) + 1)
            IN ('kafka_add_time_partition', 'kafka_recovery_epoch', 'kafka_recover', 'kafka_check_sequences',
                'kafka_outbox_rotate', 'kafka_run_as_creator', 'pause_connector', 'resume_connector', 'remove_connector', 'resync'))
   AND NOT has_function_privilege(holder, to_regprocedure(f.signature), 'EXECUTE')
UNION ALL
SELECT 3, format('GRANT EXECUTE ON FUNCTION %s TO %I', f, grantee)
  FROM role, unnest('{pg_advisory_xact_lock(bigint), pg_try_advisory_xact_lock(bigint)}'::regprocedure[]) f
 WHERE NOT has_function_privilege(holder, f, 'EXECUTE')
) grants(position, statement) ORDER BY position, statement
