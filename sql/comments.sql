-- The comments of the public functions and views, which psql shows and from which `make docs` generates docs/reference/sql.md.
-- Each text is plain ASCII that is also valid Markdown. The gateway reads this file and sets the comments after a migration.

-- section: Topics
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___create_topic IS
'Creates a topic and returns true. If the topic exists, it returns false and changes nothing.

- `partitions`: From 1 to 4,096. The default is the gateway''s `--num-partitions`.
- `configs`: An object of topic settings. Numbers and booleans need no quotes.

Errors: 22023 if the name, the partition count or a setting is invalid.

Privileges: `EXECUTE`.';

-- section: Publishing
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___send IS
'Publishes one record when the calling transaction commits. Use `send_text` or `send_json` for
text, because `bytea` input treats backslashes as escapes.

- `key`: Selects the partition. A transaction''s records without a key share a partition.
- `value`: NULL sends a tombstone.
- `headers`: An object of text values. For binary values, repeated keys or a fixed order, pass an
  array of objects with the members `key` and `v`. `v` is Base64, and is omitted for a null value.
- `partition`: Overrides the partitioner.
- `priority`: From 0 (most urgent) to 9. The default is 5.
- `delay`: How long after the call the record is hidden from `receive` and share consumers.

The size limit is the topic''s `max.message.bytes`, or else a `message.max.bytes` that was set
with `kafka-configs`, or else 99,000,000 bytes. `--message-max-bytes` does not apply.

Errors: 42704 if the topic or partition does not exist. 22004 if the key is NULL and the topic is
compacted. 22023 for an invalid argument. 54000 if the record is too large. 53100 if the storage
budget is almost used up.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___send_text IS
'Like `send`, with a text value, which is sent in UTF-8.

Privileges: `EXECUTE` on `__PREFIX___send`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___send_json IS
'Like `send`, with a JSON value, which is sent in UTF-8 with the key order and spacing of `jsonb`.
SQL NULL sends a tombstone, but JSON `null` does not.

Privileges: `EXECUTE` on `__PREFIX___send`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___send_batch IS
'Like `send`, but publishes one record per array element, in order, and returns their number. It is
much faster than separate calls.

- `keys`: One key per value, or NULL for records without keys.
- `values`: A NULL element sends a tombstone. In named notation, write `"values" =>`.

Errors: Those of `send`, and 22023 if the arrays differ in length. One invalid record fails the
whole call.

Privileges: `EXECUTE`. The grant for `send` does not cover it.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___send_batch_text IS
'Like `send_batch`, with text values.

Privileges: `EXECUTE` on `__PREFIX___send_batch`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___send_batch_json IS
'Like `send_batch`, with JSON values.

Privileges: `EXECUTE` on `__PREFIX___send_batch`.';

-- section: Reading
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___records IS
'Returns up to `max` records of one partition in offset order, and keeps no position. Like a
`read_committed` consumer, it skips aborted records and stops at an open Kafka transaction.
`headers` has the array form that `send` accepts.

A compressed batch appears as one row with only its first offset, largest timestamp and `codec`. A
damaged value is NULL and has a `codec`. A row is a tombstone if both `value` and `codec` are
NULL.

Errors: 42704 if the topic or partition does not exist.

Privileges: `SELECT` on the tables `__PREFIX___topic`, `__PREFIX___message`,
`__PREFIX___kafka_partition` and `__PREFIX___kafka_transaction_partition`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___consume IS
'Returns the group''s next records, in offset order within each partition, and advances the
group''s offsets in the calling transaction. Rows that your `WHERE` or `LIMIT` discards are
consumed too.

A new group starts at the earliest record. Concurrent callers read different partitions, and skip
the partitions that a Kafka consumer of the group owns. Priorities and delays do not apply.

Errors: Those of `receive`, and 55000 if the group reads the topic as a queue.

Privileges: `EXECUTE`.';

-- section: Jobs
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___enqueue IS
'Adds a job when the calling transaction commits, and returns its ID. The record has the ID in the
header `pgqueue.job.id`.

- `key`: Selects the partition. Jobs without a key are spread over all partitions.
- `run_at`: The job enters its topic at this time, at most 100 years ahead.
- `priority`: From 0 (most urgent) to 9. The default is 5.
- `unique_key`: While another job of the topic holds this key, the function adds nothing and
  returns that job''s ID, or 0 for a Kafka producer''s record. It waits for an open transaction
  that has used the key.
- `unique_for`: How long after the call the job holds `unique_key`. The default is until 24 hours
  after its run time.

Errors: Those of `send`, and 22004 if `value` is NULL. Above READ COMMITTED, 40001 if the unique
key was taken after the snapshot.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___enqueue_many IS
'Adds one job for each element of `values`, as `enqueue` does, and returns one row for each in the
same order. `is_duplicate` is true if another job holds the unique key; `id` is then that job''s.

- `keys`, `run_times`, `priorities`, `unique_keys`: NULL, or one element for each job. A NULL element
  selects the default of `enqueue`.
- `unique_for`: Applies to all unique keys. Concurrent calls claim them in the same order, so they do
  not deadlock.

Errors: Those of `enqueue`, and 22023 if the arrays differ in length. An error adds no job.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___cancel IS
'Removes a job, frees its unique key and returns true. It returns false if the job is unknown, was
converted to the `batches` format, or has been received by a worker of any group. A share group
that started after the job counts as having received it.

If the job is already in its topic, ordinary consumers may have read it, and its partition
delivers no jobs until you commit. To avoid deadlocks, cancel the jobs of several topics in a
fixed topic order.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___reschedule IS
'Like `cancel`, but gives the job a new run time. A job that is already in its topic is published
again under the same ID.

Errors: 22023 if `run_at` is NULL or more than 100 years ahead.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___jobs IS
'Lists a group''s unfinished records without receiving them. It returns up to `max_records` rows
for each of these states, or only for `state`:

- `running`: A worker has the job until `locked_until`.
- `ready`: The job waits for a worker. As a filter, it includes blocked jobs.
- `blocked`: An earlier job with the same key is unfinished.
- `delayed`: The job waits until `run_at`.
- `outbox`: The job waits for a gateway to append it.

`id` is NULL unless the record came from `enqueue` or a schedule. `last_error` is the reason of
the latest `nack`, or reports a timeout.

Errors: 42704 if the topic does not exist. 22023 for an invalid argument.

Privileges: `EXECUTE`.';

-- section: Workers
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___receive IS
'Returns ready records and hides them from the group''s other workers for `visibility_timeout`.
`receipt` identifies the delivery, and `delivery_count` starts at 1. A group that is first used
from SQL starts at the earliest record.

Commit immediately, because other workers skip the records'' partitions until then. A rollback
returns the records without counting the delivery. Rows that your `WHERE` or `LIMIT` discards are
received too. A call can return fewer records than are ready.

Errors: 42704 if the topic does not exist. 22023 for an invalid argument. 0A000 if a record is
damaged, in a compressed batch, or in any batch while the group orders by key. Such a record is
not skipped.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___ack IS
'Finishes received records and returns their number. A failed call finishes none.

- `receipt`: One receipt as `text`, or several as `text[]`.

Errors: 55000 if a receipt is stale, because its record was settled or taken back after the
timeout. Roll back the work in that case. 22023 for an invalid argument. Above READ COMMITTED,
40001 if the delivery changed after the snapshot.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___nack IS
'Like `ack`, but the records are delivered again. A record that has reached the group''s delivery
limit becomes dead instead.

- `delay`: The default is the group''s retry backoff.
- `reason`: Appears as `last_error` in `jobs`, truncated to 10,000 characters.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___snooze IS
'Like `ack`, but the records are delivered again after `delay`, and this delivery does not count
toward the limit.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___reject IS
'Like `ack`, but the records become dead, with `reason`. It writes dead letters if the group has a
dead-letter topic.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___extend IS
'Like `ack`, but the worker keeps the records for `visibility_timeout` from now. It never shortens
a timeout.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___redrive IS
'Returns dead records to their queue with a new delivery count. Workers skip the affected
partitions until you commit.

- `consumer_group`: NULL means all groups, and requires `topic`.
- `topic`: A source topic or dead-letter topic. The default is all of the group''s topics.
- `max_records`: The default is unlimited.

The result counts three outcomes for each group and source topic:

- `requeued`: The record is still in its topic, and becomes ready for this group only.
- `republished`: The record has expired, so the copy in its dead letter is sent as a new record,
  which every group receives.
- `unrecoverable`: The record has expired without a copy, or was removed from a compacted topic.
  It remains dead.

Errors: 42704 if the topic or the queue does not exist. 22004 if both names are NULL. 22023 if
`max_records` is below 1. Above READ COMMITTED, 40001 if the queue changed after the snapshot.

Privileges: `EXECUTE`.';

-- section: Schedules
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___schedule IS
'Creates or replaces the schedule `name`, which enqueues a job at each time that matches `cron`. It
returns false if the schedule already has these arguments. Changing `cron` or `time_zone` discards
a job that is due but not yet enqueued.

- `cron`: Five fields, or six that start with the second. Fields accept `*`, lists, ranges, steps,
  and names such as `JAN` and `MON`. The day of the month accepts `L` for the last day. `@hourly`,
  `@daily`, `@weekly`, `@monthly` and `@yearly` are whole expressions.
- `time_zone`: A name from `pg_timezone_names`, not an offset.
- `value`, `key`, `priority`: As for `enqueue`.

Errors: Those of `enqueue`, and 22023 for an invalid name, time zone or expression, including one
that never fires.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___unschedule IS
'Removes a schedule and returns whether it existed. Jobs that were already enqueued remain.

Privileges: `EXECUTE`.';

-- section: Configuration
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___configure_topic IS
'Changes the topic settings in the object `configs`, where `null` restores a default. It returns
all settings that are set on the topic. Gateways apply the change within about a second of the
commit.

Errors: 42704 if the topic does not exist. 22023 if a setting is unknown or invalid. Above READ
COMMITTED, 40001 after a concurrent change.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___configure_group IS
'Like `configure_topic`, for the settings of a group, which need not exist yet. Commit promptly,
because Kafka clients cannot create topics or change any configuration until then.

To turn off `pgqueue.order` or `pgqueue.max.in.flight`, set it to `null`. Even the default value
slows down the group.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___pause IS
'Stops deliveries to a group''s SQL workers and share consumers, and returns whether anything
changed. Records in flight can still be settled. Retention continues. Commit promptly, as for
`configure_group`.

- `topic`: The default is all current and future topics.

Errors: 42704 if the topic does not exist. 22023 if the group name is empty.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___resume IS
'Ends a group''s pause for `topic`, or all of its pauses, and returns whether anything changed.

Errors: Those of `pause`, and 22023 if `topic` is given while the whole group is paused.

Privileges: `EXECUTE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___restrict_role IS
'Limits a role to the named topics and groups in the SQL functions, and returns whether the role is
restricted. It replaces any previous restriction. NULL allows all names, so omitting both arrays
removes the restriction. A call with another name fails with 42501.

Roles inherit restrictions, and may use what any of their restrictions allows. Both the session
user and the role of `SET ROLE` are checked, also in your `SECURITY DEFINER` functions. To pause
or configure a whole group, a role must be allowed every topic of its queues.

Errors: 42704 if the role does not exist. 22023 if it has the owner''s privileges.

Privileges: Run it as the owner of the tables.';

-- section: Connectors
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___capture IS
'Publishes a table''s rows and later changes to a topic, and returns the capture''s name. It blocks
the table''s writers until you commit. Calling it again replaces the options. If triggers are
missing or disabled, it also restores them and takes a new snapshot.

- `topic`: Is created if needed, with `partitions`, and compacted if the table has a primary key.
  The default is the table''s qualified name.
- `format`: `debezium`, `debezium-schema`, `avro` or `json`.
- `columns`: The columns of the value. The default is all, including later ones.
- `snapshot`: Pass false to publish only later changes.
- `name`: The default has the form `public.orders-to-orders`.

Errors: 42809 for a view or a temporary, system or gateway table. 0A000 for a deferrable primary
key or inheritance children. 42703 for an unknown column. 42710 if the name is taken. 42P19 if
connectors would form a cycle. The snapshot of a table without a primary key raises 54000 above
256 MB, and 25000 above READ COMMITTED.

Privileges: Ownership of the table, and `EXECUTE` on `__PREFIX___register_capture`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___sink IS
'Writes a topic''s committed records to an existing table, from the earliest record. It returns the
sink''s name, which is also its consumer group. Calling it again replaces the options and keeps
the offsets.

- `dead_letter_topic`: Receives the records that do not fit, and is created if needed.
- `key_column`, `value_column`: Receive the whole key or value, as bytes for `bytea` and decoded
  otherwise.
- `headers_column`: Receives the headers as a JSON object.
- `partition_column`, `offset_column`, `timestamp_column`: Receive the record''s position and
  time. A `bigint` time is in Unix milliseconds.
- `name`: The default has the form `prices-to-public.prices`.
- `search_path`: Applies to the table''s triggers.
- `key_format`: `text`, `json`, or `integer` for Java''s Short, Integer and Long serializers.
  `none` ignores keys and tombstones.
- `value_format`: `debezium` for envelopes and flattened events, or `json` for plain rows.
- `time_unit`: The unit of times that are numbers without a schema: `seconds`, `milliseconds`,
  `microseconds` or `nanoseconds`. With `adaptive` and `adaptive_time_microseconds`, it follows
  each column''s precision, as in Debezium.
- `decimal_format`: `text`, or `base64` for unscaled integers with each column''s scale.
- `column_formats`: A JSON object that overrides these for single columns, with a time unit,
  `days`, `text`, `hex`, `base64`, or `base64:2` for a decimal with the scale 2.
- `partial_updates`: If true, an update keeps the columns that its record omits. If false, it
  resets them. The default resets only columns that earlier records have filled.

Errors: 42704 if the topic does not exist. 55006 if consumers use the group. 42809, 42703, 42710
and 42P19 as for `capture`. 0A000 for a key that does not allow upserts, or a foreign key with
an action.

Privileges: `EXECUTE` on `__PREFIX___register_sink`, and `INSERT` on the table. A table with a
primary key also needs `SELECT`, `UPDATE` and `DELETE`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___pause_connector IS
'Stops a connector after its current batch, and returns whether it was running. A paused capture
keeps collecting changes.

Errors: 42704 if the connector does not exist. Above READ COMMITTED, 40001 after a concurrent
batch.

Privileges: `EXECUTE`, for the connector''s role, the owner of a captured table or a gateway''s
role.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___resume_connector IS
'Resumes a connector and retries its failures. It returns whether the connector was paused. If it was
not, a call without `skip_failed` also dismisses the warnings about differences.

- `skip_failed`: Also deletes a capture''s held changes, or skips the records at which a sink has
  stopped.

Errors and privileges are those of `pause_connector`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___resync IS
'Starts to repair a copy while writers continue, and returns immediately. A capture publishes the rows
and deletes in which its topic differs from its table. A sink updates, inserts and deletes the rows
in which its table differs from the captured table. The view `connectors` shows the progress.
Calling it again starts over.

- `dry_run`: Only counts the differences.

Errors: 42704 if the connector does not exist. 22023 if it is paused, or unless its topic has
exactly one working capture of a table with a primary key.

Privileges: Those of `pause_connector`, for the connector and the capture.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___remove_connector IS
'Removes a connector with its triggers or offsets, and keeps the table and the topic. It briefly
locks a captured table. It returns false if a capture remains in the state `removing` until its
backlog is published.

- `discard_backlog`: Deletes the unpublished changes instead.

Errors and privileges are those of `pause_connector`.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___register_capture IS
'This is the privileged step of `capture`, whose callers need `EXECUTE` on it.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___register_sink IS
'This is the privileged step of `sink`, whose callers need `EXECUTE` on it.';

-- section: Schemas
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___schema_id IS
'Returns the schema ID of a key or value in the schema registry''s wire format, or NULL if it has
none.';

-- section: Maintenance
COMMENT ON FUNCTION __SCHEMA__.__PREFIX___apply_retention IS
'Applies retention and compaction once, and removes the rows of deleted topics. A call deletes at
most 250,000 rows of each kind and compacts for about 10 seconds. It drops no time partitions. If
your trigger or foreign key prevents a deletion, it skips the topic with a warning. Compaction
and aggressive retention spare the records of the last two minutes.

Privileges: Run it as the owner of the tables.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___kafka_drop_time_partition IS
'Drops the oldest time partition in which no topic retains a record, and returns its name. Call it
with `now()` after `apply_retention`, under READ COMMITTED. Commit immediately, because the drop
locks the whole message table.

It returns NULL if no partition has expired, DDL is suspended, another object depends on the
partition, or a lock is not available within 500 ms.

Privileges: Run it as the owner of the tables.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___suspend_ddl IS
'Creates the time partitions up to `until`, and suspends the DDL of all gateways, commands and SQL
functions until then. Calling it again changes the end, but creates no time partitions.

Errors: 22023 unless `until` is in the future and at most 400 partition intervals ahead.

Privileges: Run it as the owner of the tables.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___resume_ddl IS
'Ends a suspension of DDL, and returns whether DDL was suspended.

Privileges: Run it as the owner of the tables.';

COMMENT ON FUNCTION __SCHEMA__.__PREFIX___designate_primary IS
'Makes gateways use this server among the hosts of their database URL, even if they have rejected
it. Records that only the previous primary has are lost.

Errors: 55000 on a logical replication subscriber.

Privileges: Run it as the owner of the tables.';

-- section: Views
COMMENT ON VIEW __SCHEMA__.__PREFIX___topics IS
'One row per topic.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.topic IS 'The topic name.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.partitions IS 'The number of partitions.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.records IS
'Retained records, calculated from offsets. An estimate for compacted topics.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.storage_format IS
'The format of new records: `rows` or `batches`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.cleanup_policy IS 'The effective `cleanup.policy`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.retention IS
'The effective retention time, or NULL if unlimited.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.consumer_groups IS
'The groups that have committed an offset.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.configs IS
'The topic''s settings, without defaults.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___topics.created_at IS 'The creation time.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___lag IS
'One row per group and partition.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___lag.consumer_group IS 'The group.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___lag.topic IS 'The topic.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___lag."partition" IS 'The partition.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___lag.committed_offset IS
'The next offset to read, or a queue''s lowest unfinished offset.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___lag.log_end_offset IS
'The offset of the next record to be written.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___lag.lag IS
'Unfinished offsets below the last stable offset, including aborted and compacted ones.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___queues IS
'One row for each group and topic that SQL or a share consumer reads.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.consumer_group IS 'The group.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.topic IS 'The topic.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.ready IS
'Records that wait for a worker or for their key.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.in_flight IS
'Records that a worker has received and not settled.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.delayed IS
'Records that wait for a run time, delay or retry.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.dead IS 'The number of rows in `dead_records`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.oldest_age IS
'How long the oldest ready record has been due.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.outbox IS
'Records and due jobs that no gateway has appended yet.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.expired IS
'Total records that retention removed before the group finished them.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___queues.paused IS 'Whether the queue is paused.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___dead_records IS
'One row for each record that a group rejected or that reached the delivery limit. It remains until
the record is redriven, the group''s offset is deleted or reset to include it, or both the record
and its dead letter have expired.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.consumer_group IS 'The group.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.topic IS 'The record''s topic.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records."partition" IS 'The record''s partition.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records."offset" IS 'The record''s offset.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.delivery_count IS 'The number of deliveries.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.priority IS 'The record''s priority.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.reason IS 'Why the record is dead.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.dead_at IS 'When the record became dead.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___dead_records.dead_letter_topic IS
'The topic of its dead letter, or NULL.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___schedules IS
'One row per schedule.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.name IS 'The schedule''s name.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.cron IS 'The cron expression.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.time_zone IS 'The expression''s time zone.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.topic IS 'The topic of the jobs.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.priority IS 'The priority of the jobs.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.next_run_at IS
'The next run time, or NULL until a gateway has calculated it.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.last_run_at IS
'The scheduled time of the last job.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schedules.last_error IS
'Why the latest run was skipped, or NULL.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___connectors IS
'One row per capture or sink. It does not show whether a gateway is running.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.name IS 'The connector''s name.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.kind IS '`capture` or `sink`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors."table" IS 'The table.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.topic IS 'The topic.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.state IS
'`running`, `snapshot`, `resync`, `paused`, `failed` or `removing`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.backlog IS
'A capture''s unpublished changes, counted up to a million, or a sink''s lag.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.backlog_age IS
'The age of the backlog''s oldest entry.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.records IS
'Records published or written so far.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.held IS 'Changes that a capture cannot publish.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.dead_letters IS
'Dead letters that a sink has written.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.snapshot_rows IS
'Rows that the snapshot has read.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.snapshot_estimate IS
'The estimated total rows of a running snapshot.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.error IS
'Why the connector has failed. It can quote values.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.warning IS
'Why the copy may differ from its source, or the sink may stall.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.role IS 'The role whose privileges apply.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.options IS
'The options given to `capture` or `sink`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.created_at IS 'The creation time.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___connectors.resync IS
'The latest resync as JSON: its `phase`, the `checked` and `total` items of that phase, and the numbers of
`missing`, `changed`, `extra` and `moved` rows. The last phase is `done`, or `failed` with an `error`.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___held_changes IS
'One row for each change that a capture cannot publish. It shows whole rows, including columns that
the capture omits.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___held_changes.connector IS 'The capture''s name.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___held_changes.changed_at IS 'When the row was changed.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___held_changes.operation IS
'`c` (insert), `u` (update), `d` (delete) or `r` (snapshot).';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___held_changes.error IS 'Why the change is held.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___held_changes.old_row IS 'The row before the change.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___held_changes.new_row IS 'The row after the change.';

COMMENT ON VIEW __SCHEMA__.__PREFIX___schemas IS
'One row per version of a subject in the schema registry.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.context IS 'The context, by default `.`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.subject IS 'The subject.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.version IS 'The version within the subject.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.id IS 'The schema ID.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.guid IS 'The schema''s GUID.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.schema_type IS '`AVRO`, `PROTOBUF` or `JSON`.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.schema IS 'The schema''s text.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.refs IS 'References to other schemas.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.metadata IS 'The schema''s metadata.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.rule_set IS 'The schema''s rule set.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.deleted IS 'Whether the version is soft-deleted.';
COMMENT ON COLUMN __SCHEMA__.__PREFIX___schemas.registered_at IS 'The registration time.';
