-- Drops the internal functions of earlier releases. This runs after the scripts that replace their callers, so that queues keep
-- working during a migration.

-- step: the table that kafka_outbox_order has replaced
-- It is kept if a user's object depends on it.
DO $$
BEGIN
    DROP TABLE IF EXISTS __SCHEMA__.__PREFIX___kafka_outbox_replaced;
EXCEPTION WHEN dependent_objects_still_exist THEN
    DROP TRIGGER IF EXISTS __PREFIX___kafka_outbox_position ON __SCHEMA__.__PREFIX___kafka_outbox_replaced;
    DROP TRIGGER IF EXISTS __PREFIX___kafka_advance_sequence ON __SCHEMA__.__PREFIX___kafka_outbox_replaced;
END
$$;

-- step: the replaced functions
DROP FUNCTION IF EXISTS
    __SCHEMA__.__PREFIX___kafka_append_sent(bigint, int, bigint, int, bigint),
    __SCHEMA__.__PREFIX___kafka_order_outbox(int),
    __SCHEMA__.__PREFIX___kafka_place_job(__SCHEMA__.__PREFIX___kafka_job, text, int),
    __SCHEMA__.__PREFIX___kafka_job_partition(bigint, text, text, int),
    __SCHEMA__.__PREFIX___kafka_validate_send(text, jsonb, int, int, interval, bigint, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_prioritize_outbox(bigint, int, int),
    __SCHEMA__.__PREFIX___kafka_validate_tick(__SCHEMA__.__PREFIX___kafka_schedule),
    __SCHEMA__.__PREFIX___kafka_looked_at(bigint, jsonb),
    __SCHEMA__.__PREFIX___kafka_max_deleted_bytes(),
    __SCHEMA__.__PREFIX___kafka_retention_classes(interval),
    __SCHEMA__.__PREFIX___kafka_validate_topic_configs(jsonb),
    __SCHEMA__.__PREFIX___kafka_queue_accept(anycompatible),
    __SCHEMA__.__PREFIX___kafka_queue_default_age(),
    __SCHEMA__.__PREFIX___kafka_queue_fast_take(text, bigint, int, record, bigint, interval, text),
    __SCHEMA__.__PREFIX___kafka_queue_may_create(bigint, int),
    __SCHEMA__.__PREFIX___kafka_queue_receipt_prefix(bigint, bigint, tid),
    __SCHEMA__.__PREFIX___kafka_consume_partition(text, bigint, int, int),
    __SCHEMA__.__PREFIX___kafka_queue_acquire(text, __SCHEMA__.__PREFIX___topic, boolean, int[], int, bigint, interval, text, int, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_acquire(text, __SCHEMA__.__PREFIX___topic, boolean, int[], int, bigint, interval, text, int, boolean, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_acquire_by_priority(text, __SCHEMA__.__PREFIX___topic, int[], int, bigint, interval, text, int, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_bounds(bigint, int, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_busy(text, __SCHEMA__.__PREFIX___topic, int[]),
    __SCHEMA__.__PREFIX___kafka_queue_delay(bigint, int, int8range[], timestamptz),
    __SCHEMA__.__PREFIX___kafka_queue_deliver(bigint, bigint, int8multirange, int, int, int, interval, text),
    __SCHEMA__.__PREFIX___kafka_queue_fast_state(text, bigint, int, boolean, int),
    __SCHEMA__.__PREFIX___kafka_queue_fast_take_lanes(bigint, tid, __SCHEMA__.__PREFIX___kafka_queue_state, int[], int8multirange[], int[], interval),
    __SCHEMA__.__PREFIX___kafka_queue_has_priorities(__SCHEMA__.__PREFIX___topic),
    __SCHEMA__.__PREFIX___kafka_queue_next_of_priority(bigint, int, int, bigint),
    __SCHEMA__.__PREFIX___kafka_queue_peek(text, bigint, int, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_scan(bigint, int, int, bigint, bigint, int, bigint, boolean, boolean, bigint, int),
    __SCHEMA__.__PREFIX___kafka_queue_search_priorities(bigint, int),
    __SCHEMA__.__PREFIX___kafka_queue_search_priorities(bigint, int, timestamptz, timestamptz),
    __SCHEMA__.__PREFIX___kafka_queue_take(text, bigint, int, int, bigint, bigint, int, bigint, interval, text, int, boolean, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_take_from(__SCHEMA__.__PREFIX___kafka_queue, __SCHEMA__.__PREFIX___kafka_queue_waiting, bigint, bigint, int, bigint, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_take_waiting(__SCHEMA__.__PREFIX___kafka_queue, int, bigint, bigint, int, bigint, boolean, boolean),
    __SCHEMA__.__PREFIX___kafka_queue_trim_waiting(bigint, bigint),
    __SCHEMA__.__PREFIX___kafka_queue_wait_for_turn(text, text);
