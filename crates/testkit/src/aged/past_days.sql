-- A time partition for each of the last :days days that has none, and the leader epochs 1 to :days.
SET timezone = 'UTC';

SELECT queue.metadata_queue_kafka_add_time_partition('aged_' || to_char(day, 'YYYYMMDD'), day, day + interval '1 day')
  FROM generate_series(date_trunc('day', now()) - :days * interval '1 day', date_trunc('day', now()), '1 day') day
 WHERE NOT EXISTS (SELECT FROM queue.metadata_queue_kafka_time_partitions() p WHERE day >= p.lower_at AND day < p.upper_at);

INSERT INTO queue.metadata_queue_kafka_epoch (leader_epoch, previous_epoch, started_at)
SELECT epoch, epoch - 1, now() - (:days - epoch) * interval '1 day' FROM generate_series(1, :days) epoch;

UPDATE queue.metadata_queue_kafka_cluster SET leader_epoch = :days, recovery_epoch = :days;
