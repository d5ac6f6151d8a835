"""Where the gateway answers otherwise than Apache Kafka on purpose: a pattern for "case: note path", and why."""

DELIBERATE = {
    # metadata.rs
    r"^metadata: null name v1[23]": "INVALID_REQUEST; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^metadata: ids and names v1[23]": "both names and ids are resolved; Kafka ignores the names",
    r"^auto_create: collides": "INVALID_TOPIC_EXCEPTION; Kafka lets the client wait for a topic that is never created",
    # describe_topic_partitions.rs
    r"^describe_topic_partitions: empty name": "INVALID_TOPIC_EXCEPTION for this topic; Kafka fails the whole request",
    r"^describe_topic_partitions: from b 2147483647": "the cursor is honored; it overflows in Kafka",
    # create_topics.rs, topic_config.rs
    r"^create_topics: (validate )?(factor too large|assignment unknown broker) ": "any replication factor is accepted",
    r"^create_topics: (validate )?internal ": "Kafka's internal topics do not exist and cannot be created",
    r"^create_topics: collides in the request ": "rejected; Kafka only checks existing topics",
    r"^create_topics: validate .*TopicId": "validation creates no topic, so there is no id",
    r"^create_topics: config retention.ms=' 5 '": "white space is trimmed",
    r"^create_topics: config segment.bytes='1000000'": "the setting has no effect, so Kafka 3.9's minimum applies",
    r"^create_topics: config min.cleanable.dirty.ratio='NaN'": "NaN is rejected",
    # delete_topics.rs
    r"^delete_topics: name and its id": "the response identifies the topic as the first entry did",
    # create_partitions.rs
    r"^create_partitions: assigned unknown broker ": "assignments may name any brokers",
    # delete_records.rs
    r"^delete_records: twice ": "a partition that is listed twice gets two responses",
    r"^delete_records: before the start .*(HighWatermark|LastStableOffset|LogStartOffset)$": "the error includes the log bounds",
    # end_txn.rs
    r"^transaction_(epochs: as before False True|timeouts: commit)": "PRODUCER_FENCED after an abort, as in Kafka since KAFKA-20785",
    # describe_configs.rs
    r"^describe_configs: .*\.pgqueue\.": "settings of pgQueue, which Kafka does not have",
    r"^describe_configs: .*\.confluent\.": "schema validation, which only Confluent's brokers have",
    r"^describe_configs: twice ": "INVALID_REQUEST for a duplicate resource",
    r"^describe_configs: .*(retention|segment)\.ms": "defaults in the topic's unit; the reference broker has unlimited retention",
    r"^(incremental_)?alter_configs: after .*retention\.ms": "the reference broker has unlimited retention",
    r"^describe_configs: .*min.insync.replicas": "Kafka makes it a cluster-wide dynamic default with KIP-966",
    r"^describe_configs: broker filter": "the two servers have different settings",
    r"^describe_configs: several .*num.partitions": "the two servers have different settings",
    # alter_configs.rs, alter_client_quotas.rs
    r"^other_configs: (not dynamic|bad value of a (broker|subscription)) ": "INVALID_CONFIG; Kafka returns INVALID_REQUEST",
    r"^other_configs: deleted .*min.insync.replicas": "Kafka makes it a cluster-wide dynamic default with KIP-966",
    r"^other_configs: list after": "broker loggers cannot be configured",
    # produce.rs, wire::batch
    r"^(produce|sequences).*LogStartOffset$": "-1 in an error",
    r"^sequences: .*repeat.*LogAppendTimeMs$": "-1 for CreateTime; Kafka gives the batch's last timestamp",
    r"^sequences: \d+ epoch -1": "INVALID_RECORD",
    r"^produce_versions: no partitions": "the response lists the topic without partitions",
    r"^produce_twice_in_a_request: (partition|topic and partition)": "both batches are stored; Kafka discards the first",
    r"^produce_faults: codec [567]": "UNSUPPORTED_COMPRESSION_TYPE; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^produce_faults: (gzip|snappy|lz4|zstd) (of garbage|cut)": "INVALID_RECORD; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^produce_faults: (record length too long|length huge)": "INVALID_RECORD; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^produce_faults: (a byte|many bytes) more": "bytes after the batch are rejected",
    r"^produce_faults: batch and half a batch": "rejected; Kafka silently discards the partial batch",
    r"^produce_faults: length less by one": "INVALID_RECORD for the trailing bytes",
    r"^produce_faults: append time": "INVALID_TIMESTAMP if a producer sets the LogAppendTime flag",
    r"^produce_faults: (delete horizon|id -2|id without epoch)": "header fields that no producer may set",
    r"^produce_faults: (records from delta 1|delta twice|deltas backwards|delta -1)": "offsets must be 0, 1, 2...",
    # fetch.rs
    r"^fetch.*(HighWatermark|LastStableOffset|LogStartOffset)$": "OFFSET_OUT_OF_RANGE includes the log bounds",
    r"^fetch.*AbortedTransactions$": "null unless READ_COMMITTED was requested, also in errors",
    r"^fetch: isolation (2|-1)": "treated as READ_UNCOMMITTED; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^fetch: replica 1": "a follower fetch is treated as a consumer fetch",
    r"^fetch: leader epoch -2": "only -1 means no epoch",
    r"^fetch: last epoch": "only a restore or failover causes a diverging epoch",
    r"^fetch_waits: unknown partition took": "the error is returned immediately",
    r"^fetch_waits: more than most.*Records$": "batches are rebuilt, so a different number of records fits",
    # list_offsets.rs, offset_for_leader_epoch.rs
    r"^list_offsets: isolation 2": "treated as READ_UNCOMMITTED; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^offset_for_leader_epoch: .*epoch -2": "only -1 means no epoch",
    # consumer_group_heartbeat.rs, offset_fetch.rs, update_features.rs
    r"^consumer_static_errors: .* rejoin with the own unreleased instance ID v.\.ErrorCode$":
        "a static member can repeat its join; Kafka returns UNRELEASED_INSTANCE_ID",
    r"^consumer_epochs: .* previous epoch with an unknown topic v.\.ErrorCode$": "a topic without partitions is not owned",
    r"^consumer_(member_ids: .* blank: join|invalid_requests: .* epoch -2 without member ID) v0\.ErrorCode$":
        "INVALID_REQUEST for a blank member ID; Kafka omits the check for these epochs in version 0",
    r"^consumer_regex_syntax: '(\(\?(ii|i-i|)\)a|\(\?P<(1|a\.b|\\xe4)>a\)|\\\\p\{(greek|Letter|Alpha|IsLatin|sc=Greek)\}|\\\\x\{D800\})'$":
        "redundant flags, group names, Unicode class names and surrogates follow the regex crate; topic names are ASCII",
    r"^consumer_regex_syntax: '\[\\\\Q\]\\\\E\]'$": "quoting is accepted inside a character class",
    r"^consumer_classic_member_errors: .* describe classic downgraded .*MemberAssignment":
        "after a downgrade, members have the partitions that they own; Kafka reports their target assignments",
    r"^consumer_config_(validation|changes): .*Configs\.consumer\.assignor\.offload\.enable$": "listed; it is internal in Kafka",
    r"^consumer_broker_configs: .*assignment\.interval\.ms\.ReadOnly$": "a startup option, which a group can override",
    r"^consumer_broker_configs: .*rebalance\.protocols\.Value$": "streams groups are not supported",
    r"^consumer_migration_static: only member .*(Epoch|GenerationId)$": "an upgrade always increases the group epoch",
    r"^consumer_migration_static: last consumer member, other topics #\d+ d: .*(GenerationId|(sync v5|afterward v4)\.ErrorCode)$":
        "the new member gets the current generation and REBALANCE_IN_PROGRESS; Kafka returns 0 and ILLEGAL_GENERATION",
    r"^consumer_offset_fetch: .*null member, epoch \d.*ErrorCode$": "UNKNOWN_MEMBER_ID; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^consumer_feature: (advertised v.\.SupportedFeatures|validate downgrade to 0)": "group.version is fixed at 1",
    # share_group_heartbeat.rs, share_fetch.rs, the offset APIs of share groups, R__queue_*.sql
    r"^share_membership: .* previous epoch\.Assignment$": "the assignment is repeated, because its response may have been lost",
    r"^share_assignment: .* members\.(partitions|readers)": "every member gets every partition",
    r"^share_config_validation: errors.deadletterqueue.topic.name='(no-prefix|dlq.a b)' ": "an unusable topic name is rejected",
    r"^share_dead_letter_topic_validation: configure no-prefix ": "an unusable topic name is rejected",
    r"^share_broker_configs: .*(assignment\.interval\.ms|errors\.deadletterqueue\..*)\.ReadOnly$": "startup options",
    r"^share_feature: advertised v.\.SupportedFeatures": "share.version is fixed at 2",
    r"^share_fetch_without_a_share_group: (offsets only|consumer) .* fetch v2.*\.ErrorCode$":
        "GROUP_ID_NOT_FOUND for a group of another type; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^share_fetch_without_a_share_group: .* accept v2.*\.ErrorCode$": "INVALID_RECORD_STATE; Kafka returns UNKNOWN_TOPIC_OR_PARTITION",
    r"^share_fetch_limits: .* unknown mode v2\.ErrorCode$": "INVALID_REQUEST; Kafka returns UNKNOWN_SERVER_ERROR",
    r"^share_max_record_locks: .* after later records were accepted ":
        "the limit counts records in flight; Kafka limits their distance from the start offset",
    r"^share_offset_reset: by_duration:PT1M .* first fetch ":
        "starts at the log end if every record is older; Kafka returns OFFSET_NOT_AVAILABLE until a record arrives",
    r"^share_offsets_progress: .*(a prefix|at the end|new records) v1.*\.StartOffset$":
        "the start offset is current; Kafka reports its value before the last acknowledgment",
    r"^share_offsets_alter: .* altering beyond the end .*\.Lag$": "the lag is never negative",
    r"^share_offsets_alter: .* (alter offsets|altering) to -1": "INVALID_REQUEST; Kafka removes the offset",
    r"^share_dead_letters: copy .*\.own headers$": "a copy keeps the record's headers, so that a redrive restores them",
    # frames
    r"^versions_out_of_range: ListOffsets 0$": "served for Burrow, as in Kafka 3",
    r"^odd_frames: (client id -2|Metadata 1 array of -2|Metadata 1 name no text)": "malformed: the connection closes",
    r"^odd_frames: Metadata 1 name null": "INVALID_REQUEST; Kafka closes the connection",
    r"^odd_frames: (only a key|length 1|garbage)": "too small for a header, or an unknown API key: the connection closes immediately",
}

#: The further differences between three gateways and three brokers.
DELIBERATE_IN_CLUSTER = {
    r"^cluster_replicas: .*(ReplicationFactor|ReplicaNodes|IsrNodes)$": "PostgreSQL replicates, so a partition has one replica",
    r"^cluster_other_leader: (list offsets|fetch|produce)": "every gateway serves every partition",
    r"^cluster_coordinators: OffsetFetch on another node": "every gateway returns the committed offsets",
    r"^(reassignments: (to where it is|the same factor|cancel|all|one) |alter_replica_log_dirs: where it is|describe_log_dirs: )":
        "these cases name node 1; a gateway chooses the leaders itself, and cannot reassign a partition",
}

#: The same for authorizer.py.
DELIBERATE_WITH_ACLS = {
    r"^share groups: .* alter offsets of three topics\.Responses\.(open|secret)\.TopicId$": "the ID of a denied topic is not disclosed",
}
