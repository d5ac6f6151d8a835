-- Generated from crates/gateway/src/config_resource/group.rs. Do not edit; see sql/README.md.

-- step: the valid values of each group configuration
-- A NULL bound is the limit of bigint. If option_default is not NULL, it and the bounds are the defaults of gateway options.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_group_config_rules()
RETURNS TABLE (name text, kind text, minimum int, maximum int, words text[], option_default int)
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    VALUES
        ('consumer.assignment.interval.ms', 'integer', 0, 15000, NULL, 1000),
        ('consumer.assignor.offload.enable', 'boolean', NULL, NULL, NULL, NULL),
        ('consumer.heartbeat.interval.ms', 'integer', 5000, 15000, NULL, 5000),
        ('consumer.session.timeout.ms', 'integer', 45000, 60000, NULL, 45000),
        ('errors.deadletterqueue.copy.record.enable', 'boolean', NULL, NULL, NULL, NULL),
        ('errors.deadletterqueue.topic.name', 'text', NULL, NULL, NULL, NULL),
        ('pgqueue.max.in.flight', 'integer', 0, 999999999, NULL, NULL),
        ('pgqueue.order', 'word', NULL, NULL, '{key,none}'::text[], NULL),
        ('pgqueue.paused.topics', 'topics', NULL, NULL, NULL, NULL),
        ('pgqueue.retry.backoff.max.ms', 'integer', 0, 2147483647, NULL, 900000),
        ('pgqueue.retry.backoff.ms', 'integer', 0, 2147483647, NULL, 0),
        ('share.assignment.interval.ms', 'integer', 0, 15000, NULL, 1000),
        ('share.assignor.offload.enable', 'boolean', NULL, NULL, NULL, NULL),
        ('share.auto.offset.reset', 'reset', NULL, NULL, NULL, NULL),
        ('share.delivery.count.limit', 'integer', 2, 10, NULL, 5),
        ('share.heartbeat.interval.ms', 'integer', 5000, 15000, NULL, 5000),
        ('share.isolation.level', 'word', NULL, NULL, '{read_committed,read_uncommitted}'::text[], NULL),
        ('share.partition.max.record.locks', 'integer', 100, 4000, NULL, 2000),
        ('share.record.lock.duration.ms', 'integer', 15000, 60000, NULL, 30000),
        ('share.renew.acknowledge.enable', 'boolean', NULL, NULL, NULL, NULL),
        ('share.session.timeout.ms', 'integer', 45000, 60000, NULL, 45000),
        ('streams.acceptable.recovery.lag', 'integer', 0, NULL, NULL, NULL),
        ('streams.assignment.interval.ms', 'integer', 0, 15000, NULL, NULL),
        ('streams.assignor.name', 'word', NULL, NULL, '{sticky}'::text[], NULL),
        ('streams.assignor.offload.enable', 'boolean', NULL, NULL, NULL, NULL),
        ('streams.heartbeat.interval.ms', 'integer', 5000, 15000, NULL, NULL),
        ('streams.initial.rebalance.delay.ms', 'integer', 0, 2147483647, NULL, NULL),
        ('streams.num.standby.replicas', 'integer', 0, 2, NULL, NULL),
        ('streams.num.warmup.replicas', 'integer', 0, 20, NULL, NULL),
        ('streams.rack.aware.assignment.tags', 'text', NULL, NULL, NULL, NULL),
        ('streams.session.timeout.ms', 'integer', 45000, 60000, NULL, NULL),
        ('streams.task.offset.interval.ms', 'integer', 15000, 2147483647, NULL, NULL)
$$;
