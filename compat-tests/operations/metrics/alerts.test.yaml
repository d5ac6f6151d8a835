# promtool test rules: each alert fires where it should, and none does while all is well.
rule_files: [../../../docker/prometheus/alerts.yaml]
evaluation_interval: 5m

tests:
  - name: all is well
    interval: 5m
    input_series:
      - {series: 'up{job="pgqueue-gateway", instance="a"}', values: 1x600}
      - {series: 'pgqueue_gateway_ready{job="j", instance="a"}', values: 1x600}
      - {series: 'pgqueue_gateway_missing_schemas{job="j", instance="a"}', values: 0x600}
      # It is behind, but gets on.
      - {series: 'kafka_consumergroup_lag_seconds{job="j", instance="a", consumergroup="g", topic="t", partition="0"}', values: 100000x600}
      - {series: 'kafka_consumergroup_current_offset{job="j", instance="a", consumergroup="g", topic="t", partition="0"}', values: 0+1x600}
      # It does not get on, since there is nothing to do.
      - {series: 'kafka_consumergroup_lag_seconds{job="j", instance="a", consumergroup="idle", topic="t", partition="0"}', values: 0x600}
      - {series: 'kafka_consumergroup_current_offset{job="j", instance="a", consumergroup="idle", topic="t", partition="0"}', values: 7x600}
      # A delayed record holds this queue's offset. Its dead records are old, and some have just been redriven.
      - {series: 'kafka_consumergroup_lag_seconds{job="j", instance="a", consumergroup="q", topic="t", partition="0"}', values: 0+300x600}
      - {series: 'kafka_consumergroup_current_offset{job="j", instance="a", consumergroup="q", topic="t", partition="0"}', values: 7x600}
      - {series: 'pgqueue_gateway_queue_oldest_seconds{job="j", instance="a", consumergroup="q", topic="t"}', values: 2x600}
      - {series: 'pgqueue_gateway_queue_records{job="j", instance="a", consumergroup="q", topic="t", state="dead"}', values: 0x10 9x570 4x20}
      - {series: 'pgqueue_gateway_connector_state{job="j", instance="a", connector="c", kind="sink", state="running"}', values: 1x600}
      - {series: 'pgqueue_gateway_connector_state{job="j", instance="a", connector="c", kind="sink", state="failed"}', values: 0x600}
      - {series: 'pgqueue_gateway_connector_backlog_seconds{job="j", instance="a", connector="c", kind="sink"}', values: 20x600}
      - {series: 'pgqueue_gateway_connector_warning{job="j", instance="a", connector="c", kind="sink"}', values: 0x600}
      # Some transaction is always open, but never the same one.
      - {series: 'pgqueue_gateway_open_transaction_offset{job="j", instance="a", topic="t", partition="0"}', values: 0+50x600}
      - {series: 'pgqueue_gateway_open_transaction_blocked_records{job="j", instance="a", topic="t", partition="0"}', values: 20x600}
      - {series: 'pgqueue_gateway_time_partitions_ahead{job="j", instance="a"}', values: 4x600}
      - {series: 'pgqueue_gateway_oldest_snapshot_seconds{job="j", instance="a", holder="session"}', values: 60x600}
      - {series: 'pgqueue_gateway_oldest_snapshot_transactions{job="j", instance="a", holder="session"}', values: 50x600}
      - {series: 'pgqueue_gateway_pool_connections{job="j", instance="a", pool="reads", state="used"}', values: 15x600}
      - {series: 'pgqueue_gateway_pool_connections_max{job="j", instance="a", pool="reads"}', values: 16x600}
      - {series: 'pgqueue_gateway_table_bytes{job="j", instance="a", table="message", part="rows"}', values: 50000000000+1000000x600}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 49h, exp_samples: []}

  - name: each of them
    interval: 5m
    input_series:
      - {series: 'up{job="pgqueue-gateway", instance="a"}', values: 0x600}
      - {series: 'pgqueue_gateway_ready{job="j", instance="a"}', values: 0x600}
      - {series: 'pgqueue_gateway_missing_schemas{job="j", instance="a"}', values: 1x600}
      - {series: 'kafka_consumergroup_lag_seconds{job="j", instance="a", consumergroup="g", topic="t", partition="0"}', values: 0+300x600}
      # The group has moved to another gateway in between.
      - {series: 'kafka_consumergroup_current_offset{job="j", instance="a", consumergroup="g", topic="t", partition="0"}', values: 5x300}
      - {series: 'kafka_consumergroup_current_offset{job="j", instance="b", consumergroup="g", topic="t", partition="0"}', values: _x300 5x300}
      - {series: 'pgqueue_gateway_queue_oldest_seconds{job="j", instance="a", consumergroup="q", topic="t"}', values: 0+300x600}
      # A record dies while the group moves to another gateway.
      - {series: 'pgqueue_gateway_queue_records{job="j", instance="a", consumergroup="q", topic="t", state="dead"}', values: 3x318}
      - {series: 'pgqueue_gateway_queue_records{job="j", instance="b", consumergroup="q", topic="t", state="dead"}', values: _x319 4x280}
      - {series: 'pgqueue_gateway_queue_expired_records_total{job="j", instance="a", consumergroup="q", topic="t"}', values: 0x318}
      - {series: 'pgqueue_gateway_queue_expired_records_total{job="j", instance="b", consumergroup="q", topic="t"}', values: _x319 5x280}
      # The partition moves to another gateway while a transaction is open.
      - {series: 'pgqueue_gateway_open_transaction_offset{job="j", instance="a", topic="t", partition="1"}', values: _x322 5 stale}
      - {series: 'pgqueue_gateway_open_transaction_offset{job="j", instance="b", topic="t", partition="1"}', values: _x323 5x9}
      - {series: 'pgqueue_gateway_open_transaction_blocked_records{job="j", instance="b", topic="t", partition="1"}', values: _x323 1+10x9}
      - {series: 'pgqueue_gateway_connector_state{job="j", instance="a", connector="c", kind="sink", state="failed"}', values: 1x600}
      - {series: 'pgqueue_gateway_connector_backlog_seconds{job="j", instance="a", connector="c", kind="sink"}', values: 0+300x600}
      - {series: 'pgqueue_gateway_connector_warning{job="j", instance="a", connector="c", kind="sink"}', values: 1x600}
      - {series: 'kafka_consumergroup_ahead{job="j", instance="a", consumergroup="h", topic="t", partition="0"}', values: 3x600}
      - {series: 'pgqueue_gateway_time_partitions_ahead{job="j", instance="a"}', values: 0x600}
      - {series: 'pgqueue_gateway_oldest_snapshot_seconds{job="j", instance="a", holder="session"}', values: 0+300x600}
      - {series: 'pgqueue_gateway_oldest_snapshot_transactions{job="j", instance="a", holder="replication_slot"}', values: 20000000x600}
      - {series: 'pgqueue_gateway_pool_connections{job="j", instance="a", pool="reads", state="used"}', values: 16x600}
      - {series: 'pgqueue_gateway_pool_connections_max{job="j", instance="a", pool="reads"}', values: 16x600}
      - {series: 'pgqueue_gateway_table_bytes{job="j", instance="a", table="message", part="rows"}', values: 1000000000+100000000x600}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 27h
        exp_samples:
          - {labels: '{alertname="GatewayDown"}', value: 1}
          - {labels: '{alertname="GatewayNotReady"}', value: 1}
          - {labels: '{alertname="SchemaMissing"}', value: 1}
          - {labels: '{alertname="ConsumerStuck"}', value: 1}
          - {labels: '{alertname="GroupHoldsRecords"}', value: 1}
          - {labels: '{alertname="TransactionBlocksConsumers"}', value: 1}
          - {labels: '{alertname="QueueBacklogOld"}', value: 1}
          - {labels: '{alertname="QueueRecordsDead"}', value: 1}
          - {labels: '{alertname="QueueRecordsExpired"}', value: 1}
          - {labels: '{alertname="ConnectorFailed"}', value: 1}
          - {labels: '{alertname="ConnectorBacklogOld"}', value: 1}
          - {labels: '{alertname="ConnectorWarning"}', value: 1}
          - {labels: '{alertname="GroupPastTheEnd"}', value: 1}
          - {labels: '{alertname="NoTimePartitionAhead"}', value: 1}
          - {labels: '{alertname="SnapshotHeld"}', value: 2}
          - {labels: '{alertname="PoolExhausted"}', value: 1}
          - {labels: '{alertname="TablesGrow"}', value: 1}
