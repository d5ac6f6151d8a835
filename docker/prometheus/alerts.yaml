# Prometheus alerting rules for pgqueue-gateway. See docs/monitoring.md.
#
# Use one scrape job per database, with all of its gateways as targets. GatewayDown expects the job name pgqueue-gateway.
# compat-tests/operations/metrics tests every expression.
groups:
  - name: pgqueue-gateway
    rules:
      - alert: GatewayDown
        expr: up{job="pgqueue-gateway"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.instance }} is down"
          description: >-
            Prometheus cannot scrape the gateway. If it has stopped, its clients fail over to the other gateways, if
            any. Check the scrape error, the process and the end of its log, and restart it if necessary.

      - alert: GatewayNotReady
        expr: pgqueue_gateway_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.instance }} is not ready"
          description: >-
            The gateway is running but cannot serve Kafka requests. GET /health/ready returns the reason. Usually
            PostgreSQL is unavailable, is read-only after a failover, or rejects the gateway's credentials. The gateway
            recovers without a restart once the database is fixed.

      - alert: SchemaMissing
        expr: pgqueue_gateway_missing_schemas > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Gateway {{ $labels.instance }} receives records whose schema is not registered"
          description: >-
            Consumers cannot read these records. Usually a restore or failover has lost a schema whose ID a running
            producer still uses. The gateway's log names the topic and the ID. Import the schema with that ID and
            restart the producer. See "Restores and failovers" in docs/schema-registry.md.

      - alert: ConsumerStuck
        expr: >-
          max by (job, consumergroup, topic, partition) (kafka_consumergroup_lag_seconds) > 900
          and max by (job, consumergroup, topic, partition) (changes(kafka_consumergroup_current_offset[15m])) == 0
          unless on (job, consumergroup, topic) pgqueue_gateway_queue_oldest_seconds
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is stuck on {{ $labels.topic }}/{{ $labels.partition }}"
          description: >-
            Records are waiting, and the committed offset has not changed for 15 minutes. Check that the group has
            members (kafka-consumer-groups --describe --group GROUP --members), and search their logs for errors about
            the record at the committed offset. See "Consumer lag" in docs/monitoring.md.

      - alert: GroupHoldsRecords
        expr: >-
          max by (job, consumergroup, topic, partition) (kafka_consumergroup_lag_seconds) > 86400
          and max by (job, consumergroup, topic, partition) (changes(kafka_consumergroup_current_offset[1d])) == 0
          unless on (job, consumergroup, topic) pgqueue_gateway_queue_oldest_seconds
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} has not consumed {{ $labels.topic }}/{{ $labels.partition }} for a day"
          description: >-
            Records are waiting, and the committed offset has not changed for a day. The group holds back aggressive
            retention, and time or size limits can delete the records before it reads them. Restart its consumers, or
            delete the group if it is obsolete (kafka-consumer-groups --delete --group GROUP).

      - alert: TransactionBlocksConsumers
        expr: >-
          max by (job, topic, partition) (pgqueue_gateway_open_transaction_blocked_records) > 0
          and max by (job, topic, partition) (pgqueue_gateway_open_transaction_offset)
          == max by (job, topic, partition) (pgqueue_gateway_open_transaction_offset offset 5m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "An open transaction blocks {{ $value }} records of {{ $labels.topic }}/{{ $labels.partition }}"
          description: >-
            A Kafka transaction has been open for more than five minutes. read_committed consumers and workers cannot
            read past its first record, and their lag does not show the blocked records. Find its producer and restart
            it with the same transactional.id, or wait for the transaction's timeout. See "Open transaction" in
            docs/monitoring.md.

      - alert: QueueBacklogOld
        expr: max by (job, consumergroup, topic) (pgqueue_gateway_queue_oldest_seconds) > 900
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is not keeping up with the queue {{ $labels.topic }}"
          description: >-
            The oldest ready record is {{ $value | humanizeDuration }} old. If no record is in flight
            (pgqueue_gateway_queue_records), check that workers are running and that none keeps a transaction open after
            receive. Otherwise add workers. See "Queues" in docs/monitoring.md.

      - alert: QueueRecordsDead
        expr: >-
          max by (job, consumergroup, topic) (pgqueue_gateway_queue_records{state="dead"})
          - min by (job, consumergroup, topic) (min_over_time(pgqueue_gateway_queue_records{state="dead"}[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} has {{ $value }} new dead records in {{ $labels.topic }}"
          description: >-
            In the last hour, records were rejected or reached the delivery limit. They are not delivered again. Find
            the reasons in the dead_records view, fix the cause, and run pgqueue-gateway redrive --group GROUP before
            the records expire.

      - alert: QueueRecordsExpired
        expr: >-
          max by (job, consumergroup, topic) (pgqueue_gateway_queue_expired_records_total)
          - min by (job, consumergroup, topic) (min_over_time(pgqueue_gateway_queue_expired_records_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Retention removed {{ $value }} unfinished records of {{ $labels.consumergroup }} from {{ $labels.topic }}"
          description: >-
            In the last hour, records reached a retention limit before the group had finished them. They are lost. Add
            workers, raise the topic's retention limits, or delete the group if it is unused. See "Retention" in
            docs/jobs.md.

      - alert: ConnectorFailed
        expr: max by (job, connector, kind) (pgqueue_gateway_connector_state{state="failed"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.connector }} has failed"
          description: >-
            Some or all changes do not reach their destination. Run pgqueue-gateway connectors list to see the reason.
            The connector continues when its cause is removed. See docs/connectors.md.

      - alert: ConnectorBacklogOld
        expr: max by (job, connector, kind) (pgqueue_gateway_connector_backlog_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.connector }} is {{ $value | humanizeDuration }} behind"
          description: >-
            The connector is paused, has failed or is not keeping up. A capture's backlog uses disk space, and retention
            can delete a sink's backlog. Run pgqueue-gateway connectors list. See docs/connectors.md.

      - alert: ConnectorWarning
        expr: max by (job, connector, kind) (pgqueue_gateway_connector_warning) == 1
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.kind }} {{ $labels.connector }} may differ from its source"
          description: >-
            A change gave no events, retention deleted unread records, or a constraint can stall a sink. Run pgqueue-gateway
            connectors list to see the warning and its remedy, which is usually pgqueue-gateway connectors resync.

      - alert: GroupPastTheEnd
        expr: kafka_consumergroup_ahead > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.consumergroup }} is past the log end of {{ $labels.topic }}/{{ $labels.partition }}"
          description: >-
            The committed offset exceeds the log end offset by {{ $value }}, typically after a restore or failover. The
            group can skip new records. Stop its consumers and reset the offset (kafka-consumer-groups --reset-offsets).
            See docs/backup.md.

      - alert: NoTimePartitionAhead
        expr: min by (job) (pgqueue_gateway_time_partitions_ahead) < 1
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "The message table has no future time partition"
          description: >-
            Writes will fail when the current time partition ends, unless the table has a default partition. The gateway
            tries to create partitions every minute; search the gateway logs for "time partition" to find the error. The
            usual causes are a lock on the table and missing privileges. If pg_partman manages the table, run its
            maintenance.

      - alert: SnapshotHeld
        expr: >-
          max by (job, holder) (pgqueue_gateway_oldest_snapshot_seconds) > 3600
          or max by (job, holder) (pgqueue_gateway_oldest_snapshot_transactions) > 10000000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.holder }} prevents VACUUM from removing dead rows"
          description: >-
            A snapshot is older than one hour or 10 million transactions. Tables bloat and queries slow down until it is
            released. For a session, find the oldest backend_xmin in pg_stat_activity and end that transaction or call
            pg_terminate_backend(pid). For a prepared transaction (pg_prepared_xacts), run COMMIT PREPARED or ROLLBACK
            PREPARED. For a replication slot (pg_replication_slots), restart its consumer or drop the slot.

      - alert: PoolExhausted
        expr: >-
          sum by (job, instance, pool) (pgqueue_gateway_pool_connections{state="used", pool!="appends"})
          >= sum by (job, instance, pool) (pgqueue_gateway_pool_connections_max)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.pool }} connection pool of {{ $labels.instance }} is exhausted"
          description: >-
            All PostgreSQL connections in the pool are in use. Requests wait up to five seconds for a connection and
            then fail with a retriable error. Check pg_stat_activity. If the sessions are waiting for locks, end the
            blocking transaction; otherwise increase --db-max-connections or add a gateway.

      - alert: TablesGrow
        expr: >-
          sum by (job) (max by (job, table, part) (pgqueue_gateway_table_bytes)) > 10e9
          and sum by (job) (max by (job, table, part) (pgqueue_gateway_table_bytes))
          > 2 * sum by (job) (max by (job, table, part) (pgqueue_gateway_table_bytes offset 1d))
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The queue tables have more than doubled in a day, to {{ $value | humanize1024 }}B"
          description: >-
            The disk may fill up. Check its free space, and find the growing table with pgqueue_gateway_table_bytes. If
            pgqueue_gateway_table_rows shows many dead rows, check autovacuum and long-running transactions. Otherwise
            records arrive faster than retention deletes them: reduce retention.ms or retention.bytes, or add disk
            space.
