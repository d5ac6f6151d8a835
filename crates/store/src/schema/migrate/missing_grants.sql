-- ($1 the objects of declared.rs, $2 the qualified table prefix) -> the privileges of docs/postgres.md that this role lacks
WITH relations(privileges, names) AS (VALUES
    ('{SELECT,INSERT,UPDATE,DELETE}'::text[], '{message, topic, consumer_offset, consumer_registration, kafka_deleted_topic,
        kafka_partition, kafka_group, kafka_node, kafka_partition_lease, kafka_retention, kafka_config, kafka_client_quota,
        kafka_compaction, kafka_compacted_key, kafka_transaction, kafka_transaction_partition, kafka_transaction_offset,
        kafka_outbox, kafka_outbox_commit, kafka_scram_credential, kafka_acl, kafka_delegation_token,
        kafka_group_member, kafka_queue, kafka_queue_state, kafka_queue_delivery, kafka_queue_receipt, kafka_queue_waiting,
        kafka_queue_dead, kafka_queue_publication, kafka_queue_key, kafka_queue_count, kafka_queue_layout,
        kafka_queue_retained, kafka_job, kafka_unique_key, kafka_schema_context, kafka_schema, kafka_schema_version,
        kafka_schema_reference, kafka_schema_setting, kafka_change}'::text[]),
    ('{SELECT,UPDATE,DELETE}', '{message_group_lease, kafka_connector}'),
    ('{SELECT,INSERT}', '{kafka_table_layout}'),
    ('{SELECT,INSERT,DELETE}', '{kafka_offsets_topic}'),
    ('{SELECT,UPDATE}', '{kafka_cluster, kafka_coordinator_slot, kafka_origin, kafka_schedule}'),
    ('{SELECT}', '{kafka_epoch, kafka_epoch_start, kafka_queue_lag, kafka_queue_position, kafka_queue_range, kafka_queue_depth,
        kafka_role_restriction, kafka_connector_access, connectors}'),
    ('{SELECT,USAGE}', '{message_id_seq, kafka_change_id_seq}'),
    ('{USAGE}', '{kafka_producer_id_seq}')
)
SELECT format('GRANT %s ON %s TO %I', string_agg(privilege, ', '), $2::text || name, current_user)
  FROM relations r, unnest(r.names) name, unnest(r.privileges) privilege, to_regclass($2::text || name) relation
 WHERE NOT CASE privilege WHEN 'USAGE' THEN has_sequence_privilege(relation, privilege)
                          ELSE has_table_privilege(relation, privilege) END
 GROUP BY name
UNION ALL
SELECT format('GRANT EXECUTE ON FUNCTION %s TO %I', f.signature, current_user)
  FROM jsonb_to_recordset($1::jsonb->'functions') f(signature text, allows_public boolean)
 WHERE (f.allows_public OR substr(split_part(f.signature, '(', 1), length($2::text) + 1)
            IN ('kafka_add_time_partition', 'kafka_recovery_epoch', 'kafka_recover', 'kafka_check_sequences',
                'kafka_run_as_creator', 'pause_connector', 'resume_connector', 'remove_connector'))
   AND NOT has_function_privilege(to_regprocedure(f.signature), 'EXECUTE')
UNION ALL
SELECT format('GRANT EXECUTE ON FUNCTION %s TO %I', f, current_user)
  FROM unnest('{pg_advisory_xact_lock(bigint), pg_try_advisory_xact_lock(bigint)}'::regprocedure[]) f
 WHERE NOT has_function_privilege(f, 'EXECUTE')
ORDER BY 1
