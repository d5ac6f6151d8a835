//! Sends every kind of request once. Each pass returns the same number of records on every database.

use std::{
    fs,
    time::{SystemTime, UNIX_EPOCH},
};

use gateway::api::APIS;
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, ApiKey, DeleteGroupsRequest, EndTxnRequest,
    InitProducerIdRequest, LeaveGroupRequest, ListOffsetsRequest, OffsetDeleteRequest, OffsetForLeaderEpochRequest,
    TransactionalId, TxnOffsetCommitRequest,
    add_partitions_to_txn_request::AddPartitionsToTxnTopic,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic},
    offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
    txn_offset_commit_request::TxnOffsetCommitRequestTopic,
};
use serde_json::Value;
use sqlx::PgConnection;
use store::{
    AcknowledgeType, Acknowledgements, Acl, AcquireRequest, DelegationToken, Isolation, Offset, PartitionKey,
    ReadLimit, Reader, ShareMember,
};
use testkit::{Age, Client, TestGateway, Wait};
use wire::batch::{BatchBuilder, ProducerFields, TimestampType};

use crate::{
    console::Api,
    consumer_protocol,
    group_requests::{commit, committed, group, joined, offset_fetch, sync, text},
    roles::run,
    samples::{self, Sample, Subject, errors, topic_name},
};

const FETCH_BYTES: i32 = 8 * 1024;
const DAY_MS: i64 = 24 * 60 * 60 * 1000;
const ROLE: &str = "aged_reader";

pub(super) struct Workload {
    client: Client,
    sql: PgConnection,
    age: Age,
    pass: u32,
}

impl Workload {
    pub(super) async fn new(gateway: &TestGateway, age: Age) -> Workload {
        let mut sql = gateway.database().connection().await;
        let grants =
            format!("GRANT USAGE ON SCHEMA queue TO {ROLE}; GRANT SELECT ON queue.metadata_queue_message TO {ROLE}");
        run(&mut sql, &format!("CREATE ROLE {ROLE}; {grants}")).await;
        Workload { client: gateway.client().await, sql, age, pass: 0 }
    }

    pub(super) async fn run(&mut self, gateway: &TestGateway, prefix: &str) {
        self.pass += 1;
        let topic = |name: &str| format!("{prefix}-{name}");
        self.produce(&topic("events")).await;
        self.produce(&topic("batches")).await;
        for commits in [true, false] {
            self.transaction(&topic("events"), commits).await;
        }
        for name in ["events", "compacted", "batches", "idle"] {
            self.consume(&topic(name), 0).await;
            self.read_from_store(gateway, &topic(name)).await;
        }
        self.consume(&topic("events"), 1).await;
        self.client.call(2, samples::delete_records(&topic("events"), 2, self.pass.into())).await;
        self.groups(&topic("events")).await;
        let finished = i64::from(100 * self.age.volume * self.age.days + 5 * self.pass);
        self.client.call(9, commit(&topic("workers"), &topic("jobs"), finished)).await;
        self.samples(&topic("skewed-9")).await;
        self.security(gateway).await;
        self.script(gateway, prefix).await;
        self.share_group(gateway, &topic("jobs")).await;
    }

    /// Leaves deleted rows in every table that jobs, offset commits and leases write.
    pub(super) async fn churn(&mut self, rounds: i64) {
        let script = include_str!("churn.sql").replace('@', "queue.metadata_queue_");
        run(&mut self.sql, &script.replace(":rounds", &rounds.to_string())).await;
        for round in 0..rounds {
            self.client.call(9, commit("aged-workers", "aged-jobs", 1_000 + round % 2)).await;
        }
    }

    /// A share group that starts ten records before the end of the topic.
    async fn share_group(&mut self, gateway: &TestGateway, topic: &str) {
        let (key, store) = (self.first_partition(topic).await, gateway.database().store());
        let (group_id, queues) = ("share", &store.queues);
        let start = Offset::new((store.log.ends(&[key]).await.unwrap()[&key].high.get() - 10).max(0));
        queues.share_position(group_id, key.topic_id).await.unwrap();
        queues.start(group_id, key.topic_id, &[start]).await.unwrap();
        let member = ShareMember { group_id, owner: "member", lock_duration_ms: 60_000 };
        let request = AcquireRequest {
            topic_id: key.topic_id,
            partitions: &[0],
            max_records: 3,
            max_bytes: FETCH_BYTES as usize,
            max_record_locks: 100,
            isolation: Isolation::ReadCommitted,
            whole_batches: false,
        };
        let mut acknowledgements = Acknowledgements::new();
        for outcome in [AcknowledgeType::Accept, AcknowledgeType::Release, AcknowledgeType::Accept] {
            let acquired = queues.exchange(member, &acknowledgements, Some(request)).await.unwrap().acquired;
            let runs = acquired.into_values().map(|runs| runs.into_iter().map(|run| (run.offsets, outcome)).collect());
            acknowledgements = runs.map(|runs| (key, runs)).collect();
        }
        queues.release_all(group_id, "member").await.unwrap();
        queues.start_offsets(group_id).await.unwrap();
        queues.reset_offsets(group_id, &[(key, start.get())].into()).await.unwrap();
        queues.delete(group_id, None).await.unwrap();
    }

    async fn first_partition(&mut self, topic: &str) -> PartitionKey {
        let query = sqlx::query_scalar("SELECT id FROM queue.metadata_queue_topic WHERE topic_name = $1");
        PartitionKey::new(query.bind(topic).fetch_one(&mut self.sql).await.unwrap(), 0)
    }

    /// A new idempotent producer sends a small and a large batch, each twice.
    pub(super) async fn produce(&mut self, topic: &str) {
        let producer = self.client.call(4, InitProducerIdRequest::default().with_transactional_id(None)).await;
        let mut fields = ProducerFields {
            producer_id: producer.producer_id.0,
            producer_epoch: 0,
            base_sequence: 0,
            ..Default::default()
        };
        for records in [1, 1, 130, 130] {
            self.send(topic, None, &fields, records).await;
            fields.base_sequence += records;
        }
    }

    async fn send(&mut self, topic: &str, id: Option<TransactionalId>, fields: &ProducerFields, records: i32) {
        let mut batch = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        for offset in 0..records {
            batch.push(offset.into(), now_ms(), Some(b"key"), Some(&[b'v'; 60]), std::iter::empty()).unwrap();
        }
        let request = samples::produce(topic, -1, batch.finish_as(fields).unwrap()).with_transactional_id(id);
        let response = self.client.call(9, request.with_timeout_ms(30_000)).await;
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0, "{response:?}");
    }

    pub(super) async fn transaction(&mut self, topic: &str, commits: bool) {
        let id = TransactionalId(text(&format!("{topic}-{}", self.pass)));
        let init = InitProducerIdRequest::default().with_transactional_id(Some(id.clone()));
        let producer = self.client.call(4, init.with_transaction_timeout_ms(600_000)).await;
        let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
        let partitions = AddPartitionsToTxnTopic::default().with_name(topic_name(topic)).with_partitions(vec![0]);
        let add = AddPartitionsToTxnRequest::default()
            .with_v3_and_below_transactional_id(id.clone())
            .with_v3_and_below_producer_id(producer_id)
            .with_v3_and_below_producer_epoch(producer_epoch);
        self.client.call(3, add.with_v3_and_below_topics(vec![partitions])).await;
        for base_sequence in [0, 5] {
            let (producer_id, transactional) = (producer_id.0, true);
            let fields =
                ProducerFields { producer_id, producer_epoch, base_sequence, transactional, ..Default::default() };
            self.send(topic, Some(id.clone()), &fields, 5).await;
        }
        let add = AddOffsetsToTxnRequest::default().with_transactional_id(id.clone()).with_group_id(group("copier"));
        self.client.call(3, add.with_producer_id(producer_id).with_producer_epoch(producer_epoch)).await;
        let offsets = TxnOffsetCommitRequestTopic::default()
            .with_name(topic_name(topic))
            .with_partitions(vec![Default::default()]);
        let offsets = TxnOffsetCommitRequest::default().with_transactional_id(id.clone()).with_topics(vec![offsets]);
        let offsets =
            offsets.with_group_id(group("copier")).with_producer_id(producer_id).with_producer_epoch(producer_epoch);
        assert_eq!(self.client.call(2, offsets).await.topics[0].partitions[0].error_code, 0);
        self.client.call(7, offset_fetch(7, "copier", topic).with_require_stable(true)).await;
        let end = EndTxnRequest::default().with_transactional_id(id).with_committed(commits);
        let end = end.with_producer_id(producer_id).with_producer_epoch(producer_epoch);
        assert_eq!(self.client.call(3, end).await.error_code, 0);
    }

    /// Looks up each kind of offset, and fetches from there.
    async fn consume(&mut self, topic: &str, partition: i32) {
        let four_days_ago = now_ms() - 4 * DAY_MS - DAY_MS / 2;
        for timestamp in [-2, -1, -3, four_days_ago] {
            let offset = self.list_offset(topic, partition, timestamp).await;
            self.fetch(topic, partition, offset.max(0), if timestamp == -1 { 150 } else { 0 }).await;
        }
        let last_epoch = self.age.days as i32 - 1;
        let partition = OffsetForLeaderPartition::default().with_partition(partition).with_leader_epoch(last_epoch);
        let topic = OffsetForLeaderTopic::default().with_topic(topic_name(topic)).with_partitions(vec![partition]);
        self.client.call(4, OffsetForLeaderEpochRequest::default().with_topics(vec![topic])).await;
    }

    pub(super) async fn list_offset(&mut self, topic: &str, partition: i32, timestamp: i64) -> i64 {
        let wanted = ListOffsetsPartition::default().with_partition_index(partition).with_timestamp(timestamp);
        let wanted = ListOffsetsTopic::default().with_name(topic_name(topic)).with_partitions(vec![wanted]);
        let request = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![wanted]);
        let found = self.client.call(7, request).await.topics.remove(0).partitions.remove(0);
        assert_eq!(found.error_code, 0);
        found.offset
    }

    /// Returns the high watermark.
    pub(super) async fn fetch(&mut self, topic: &str, partition: i32, offset: i64, max_wait_ms: i32) -> i64 {
        let mut request = samples::fetch(topic, offset, max_wait_ms).with_isolation_level(1);
        let wanted = &mut request.topics[0].partitions[0];
        (wanted.partition, wanted.partition_max_bytes) = (partition, FETCH_BYTES);
        let found = self.client.call(12, request).await.responses.remove(0).partitions.remove(0);
        assert_eq!(found.error_code, 0, "{topic} at {offset}");
        found.high_watermark
    }

    /// The reads of clients with a database role, and those of share consumers.
    async fn read_from_store(&mut self, gateway: &TestGateway, topic: &str) {
        let key = self.first_partition(topic).await;
        let log = &gateway.database().store().log;
        let end = log.ends(&[key]).await.unwrap()[&key];
        let limit = ReadLimit { max_bytes: FETCH_BYTES as usize, at_least_one: true };
        let runs = [Offset::new(3)..Offset::new(9), Offset::new(40)..Offset::new(45)];
        for role in [None, Some(ROLE)] {
            let reader = Reader { isolation: Isolation::ReadCommitted, role };
            log.fetch(key, end.start, limit, end, false, reader).await.unwrap();
            log.read_runs(key, &runs, false, reader).await.unwrap();
        }
    }

    async fn groups(&mut self, topic: &str) {
        let [classic, consumer, simple] = ["classic", "consumer", "simple"].map(|kind| format!("{kind}-{}", self.pass));
        self.client.call(12, samples::metadata("orders")).await;
        let member = joined(&mut self.client, 5, &classic).await;
        assert_eq!(self.client.call(3, sync(3, &classic, &member)).await.error_code, 0);
        let leave = LeaveGroupRequest::default().with_group_id(group(&classic)).with_member_id(member.member_id);
        assert_eq!(self.client.call(2, leave).await.error_code, 0);
        for epoch in [0, -1] {
            let heartbeat = consumer_protocol::join(&consumer, "member", topic).with_member_epoch(epoch);
            assert_eq!(self.client.call(1, heartbeat).await.error_code, 0);
        }
        for (group_id, offset) in [(&simple, 1), (&simple, 2), (&classic, 1)] {
            assert_eq!(committed(&self.client.call(9, commit(group_id, topic, offset)).await), 0);
        }
        self.client.call(8, offset_fetch(8, &simple, topic)).await;
        let offsets =
            OffsetDeleteRequestTopic::default().with_partitions(vec![OffsetDeleteRequestPartition::default()]);
        let request = OffsetDeleteRequest::default().with_topics(vec![offsets.with_name(topic_name(topic))]);
        self.client.call(0, request.with_group_id(group(&simple))).await;
        let groups = vec![group(&classic), group(&consumer)];
        let deleted = self.client.call(2, DeleteGroupsRequest::default().with_groups_names(groups)).await;
        assert!(deleted.results.iter().all(|result| result.error_code == 0), "{deleted:?}");
    }

    /// The sample request of every API, so that a new API is measured too.
    async fn samples(&mut self, topic: &str) {
        let topic_id = self.client.call(12, samples::metadata(topic)).await.topics[0].topic_id;
        // These would wait for earlier passes' members, validate an epoch before all restarts, or create empty logs.
        let skipped =
            [ApiKey::JoinGroup, ApiKey::OffsetForLeaderEpoch, ApiKey::CreatePartitions, ApiKey::DeleteRecords]
                .map(|key| key as i16);
        for api in APIS.iter().filter(|api| !skipped.contains(&api.key)) {
            let request = (Sample::of(api.key).request)(api.max, Subject { topic, topic_id, new_topic: "temporary" });
            let response = self.client.call_any(api.key, api.max, &request).await;
            assert!(!errors(&response).contains(&-1), "{}: {response:?}", api.name);
        }
    }

    async fn security(&self, gateway: &TestGateway) {
        let security = &gateway.database().store().security;
        let [resource_type, resource_name, pattern_type, principal, host, operation, permission_type] =
            ["TOPIC", "orders", "LITERAL", "User:alice", "*", "READ", "ALLOW"].map(str::to_owned);
        let acls = [Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission_type }];
        security.create_acls(&acls).await.unwrap();
        assert_eq!(security.acls().await.unwrap().len(), 1);
        security.delete_acls(&acls).await.unwrap();
        security.scram_credential("alice", &["SCRAM-SHA-256"]).await.unwrap();
        let [token_id, owner, requester] = ["token", "User:alice", "User:alice"].map(str::to_owned);
        let (issued_at_ms, expires_at_ms, max_at_ms) = (1, 2, 3);
        let token = DelegationToken {
            token_id,
            owner,
            requester,
            renewers: Vec::new(),
            issued_at_ms,
            expires_at_ms,
            max_at_ms,
        };
        security.create_delegation_token(&token).await.unwrap();
        assert_eq!(security.delegation_tokens(Some("token")).await.unwrap().len(), 1);
        for expiry in [Some(3), None] {
            security.set_delegation_token_expiry("token", expiry).await.unwrap();
        }
    }

    /// Runs `requests.txt`, which explains its format.
    async fn script(&mut self, gateway: &TestGateway, prefix: &str) {
        let text = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/aged/requests.txt")).unwrap();
        let text = text.replace("PREFIX", prefix).replace("PASS", &self.pass.to_string());
        let (api, registry, mut failures) = (Api::of(gateway), gateway.registry(), Vec::new());
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let (kind, rest) = line.split_once(' ').unwrap();
            if kind == "sql" {
                run(&mut self.sql, rest).await;
                continue;
            }
            if kind == "until" {
                self.wait_until(rest).await;
                continue;
            }
            let (request, body) = rest.split_once(" <- ").unwrap_or((rest, "null"));
            let (body, (method, path)): (Value, _) =
                (serde_json::from_str(body).unwrap(), request.split_once(' ').unwrap());
            let status = match kind {
                "registry" => registry.send(request, &body.to_string()).0,
                "console" => api.send(request, &body).status,
                _ => api.request(method, path, &body).status,
            };
            // The empty topics lack the records, groups and subjects that some lines name.
            if status >= if prefix == "empty" { 500 } else { 300 } {
                failures.push(format!("{line}: {status}"));
            }
        }
        assert!(failures.is_empty(), "{failures:#?}");
    }

    async fn wait_until(&mut self, condition: &str) {
        let query = || sqlx::query_scalar::<_, bool>(sqlx::AssertSqlSafe(format!("SELECT {condition} /* until */")));
        let wait = Wait::start();
        while !query().fetch_one(&mut self.sql).await.unwrap() {
            wait.pause(condition).await;
        }
    }
}

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as i64
}
