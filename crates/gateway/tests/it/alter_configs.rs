//! AlterConfigs, IncrementalAlterConfigs, ListConfigResources: what is set is told, and holds at once.

use bytes::Bytes;
use kafka_protocol::{
    messages::{
        AlterConfigsRequest, IncrementalAlterConfigsRequest, ListConfigResourcesRequest, alter_configs_request,
        incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig},
    },
    protocol::StrBytes,
};
use sqlx::{AssertSqlSafe, PgConnection};
use testkit::{Client, TestGateway, Wait, wait_until};
use wire::batch::{BatchBuilder, BatchView, Compression, ProducerFields, Records, TimestampType};

use crate::{
    configs::{BROKER, CLIENT_METRICS, GROUP, TOPIC, describe, find, request},
    samples::{batch, fetch, metadata, produce},
    two_gateways::{Second, any_port},
};

pub(crate) const SET: i8 = 0;
pub(crate) const DELETE: i8 = 1;
pub(crate) const APPEND: i8 = 2;
pub(crate) const SUBTRACT: i8 = 3;

pub(crate) type Change<'a> = (i8, &'a str, Option<&'a str>);

pub(crate) fn resource(kind: i8, name: &str, changes: &[Change<'_>]) -> AlterConfigsResource {
    let text = |text: &str| StrBytes::from_string(text.to_owned());
    let configs = changes.iter().map(|(operation, name, value)| {
        AlterableConfig::default().with_config_operation(*operation).with_name(text(name)).with_value(value.map(text))
    });
    AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(text(name))
        .with_configs(configs.collect())
}

pub(crate) async fn alter(client: &mut Client, kind: i8, name: &str, changes: &[Change<'_>]) -> i16 {
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource(kind, name, changes)]);
    let response = client.call(1, request).await.responses.remove(0);
    assert_eq!((response.resource_type, response.resource_name.as_str()), (kind, name));
    assert_eq!(response.error_message.is_some(), response.error_code != 0, "{response:?}");
    response.error_code
}

pub(crate) async fn set(client: &mut Client, kind: i8, name: &str, config: &str, value: &str) {
    assert_eq!(alter(client, kind, name, &[(SET, config, Some(value))]).await, 0, "{config}={value}");
}

/// Value and source.
pub(crate) async fn told(client: &mut Client, kind: i8, name: &str, config: &str) -> (String, i8) {
    let described = describe(client, 4, request(kind, name, None)).await;
    let config = find(&described, config);
    (config.value.as_ref().unwrap().to_string(), config.config_source)
}

/// Of the produced batch: error code, offset and append time.
async fn write(client: &mut Client, records: bytes::Bytes) -> (i16, i64, i64) {
    let answer = client.call(9, produce("t", -1, records)).await;
    let partition = &answer.responses[0].partition_responses[0];
    (partition.error_code, partition.base_offset, partition.log_append_time_ms)
}

async fn gateway() -> (TestGateway, Client) {
    let gateway = TestGateway::start_with(|config| config.server.topics.num_partitions = 1).await;
    let mut client = gateway.client().await;
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);
    (gateway, client)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_topic_takes_and_refuses_records_accordingly() {
    let (_gateway, mut client) = gateway().await;
    let without_key = || {
        let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        builder.push(0, 1_700_000_000_000, None, Some(b"x"), std::iter::empty()).unwrap();
        builder.finish()
    };
    for (change, records, refused) in [
        ((SET, "max.message.bytes", Some("50")), batch(b"x"), 10),
        ((DELETE, "max.message.bytes", None), batch(b"x"), 0),
        ((APPEND, "cleanup.policy", Some("compact")), without_key(), 87),
        ((SUBTRACT, "cleanup.policy", Some("compact")), without_key(), 0),
        ((SET, "message.timestamp.before.max.ms", Some("1000")), batch(b"x"), 32),
        ((SET, "message.timestamp.type", Some("LogAppendTime")), batch(b"x"), 0),
    ] {
        assert_eq!(alter(&mut client, TOPIC, "t", &[change]).await, 0);
        let (code, _, append_time) = write(&mut client, records).await;
        assert_eq!(code, refused, "{change:?}");
        assert_eq!(append_time > 0, change.1 == "message.timestamp.type", "{change:?}");
    }
    assert_eq!(told(&mut client, TOPIC, "t", "cleanup.policy").await, ("delete".to_owned(), 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_get_the_codec_of_the_topic() {
    let (_gateway, mut client) = gateway().await;
    write(&mut client, batch(&[b'x'; 5_000])).await;
    for codec in Compression::ALL.into_iter().skip(1) {
        set(&mut client, TOPIC, "t", "compression.type", codec.name()).await;
        let answer = client.call(11, fetch("t", 0, 0)).await;
        let records = answer.responses[0].partitions[0].records.clone().unwrap();
        let (batch, rest) = BatchView::parse(&records).unwrap();
        assert!(rest.is_empty() && batch.crc_is_valid() && records.len() < 1_000, "{codec}");
        assert_eq!(batch.header().compression().unwrap(), codec);
        let records = batch.decompress(10_000).unwrap();
        let values: Vec<_> = Records::new(&records).map(|record| record.unwrap().value.unwrap().len()).collect();
        assert_eq!(values, [5_000]);
    }
}

/// What a client of version `version` reads at an offset: one batch, with a right checksum.
async fn read(client: &mut Client, version: i16, offset: i64) -> Bytes {
    let answer = client.call(version, fetch("t", offset, 0)).await;
    let records = answer.responses[0].partitions[0].records.clone().unwrap();
    let (batch, _) = BatchView::parse(&records).unwrap();
    assert!(batch.crc_is_valid() && batch.header().base_offset == offset);
    Bytes::copy_from_slice(batch.bytes())
}

fn codec(batch: &[u8]) -> Compression {
    BatchView::parse(batch).unwrap().0.header().compression().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_are_stored_as_they_were_sent_or_as_the_topic_says() {
    let (_gateway, mut client) = gateway().await;
    set(&mut client, TOPIC, "t", "pgqueue.storage.format", "batches").await;
    let sent = |compression| {
        let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        builder.push(0, 1_700_000_000_000, Some(b"k"), Some(&[b'x'; 5_000]), std::iter::empty()).unwrap();
        builder.finish_as(&ProducerFields { compression, ..Default::default() }).unwrap()
    };
    let mut offset = 0;
    for compression in Compression::ALL {
        let batch = sent(compression);
        assert_eq!(write(&mut client, batch.clone()).await.0, 0);
        assert_eq!(read(&mut client, 11, offset).await[16..], batch[16..], "{compression}");
        offset += 1;
    }
    let zstd = Compression::ALL.iter().position(|codec| *codec == Compression::Zstd).unwrap() as i64;
    assert_eq!(codec(&read(&mut client, 9, zstd).await), Compression::None, "Fetch 9 has no zstd");
    for (name, compression) in [("gzip", Compression::Gzip), ("uncompressed", Compression::None)] {
        set(&mut client, TOPIC, "t", "compression.type", name).await;
        write(&mut client, sent(Compression::Lz4)).await;
        // What was written keeps its codec.
        set(&mut client, TOPIC, "t", "compression.type", "producer").await;
        assert_eq!(codec(&read(&mut client, 11, offset).await), compression);
        offset += 1;
    }
    set(&mut client, TOPIC, "t", "message.timestamp.type", "LogAppendTime").await;
    let (_, _, append_time) = write(&mut client, sent(Compression::Snappy)).await;
    let batch = read(&mut client, 11, offset).await;
    let header = BatchView::parse(&batch).unwrap().0.header().clone();
    assert_eq!((header.timestamp_type(), header.max_timestamp), (TimestampType::LogAppendTime, append_time));

    let (compact, batches) =
        ((SET, "cleanup.policy", Some("compact")), (SET, "pgqueue.storage.format", Some("batches")));
    assert_eq!(alter(&mut client, TOPIC, "t", &[compact, batches]).await, 40);
    assert_eq!(alter(&mut client, TOPIC, "t", &[compact]).await, 0);
    assert_eq!(told(&mut client, TOPIC, "t", "pgqueue.storage.format").await, ("rows".to_owned(), 5));
}

#[tokio::test(flavor = "multi_thread")]
async fn alter_configs_leaves_nothing_but_what_it_names() {
    let (_gateway, mut client) = gateway().await;
    for version in 0..=2 {
        set(&mut client, TOPIC, "t", "retention.ms", "60000").await;
        let config =
            alter_configs_request::AlterableConfig::default().with_name("flush.ms".into()).with_value(Some("7".into()));
        let topic = alter_configs_request::AlterConfigsResource::default()
            .with_resource_type(TOPIC)
            .with_resource_name("t".into())
            .with_configs(vec![config]);
        let response = client.call(version, AlterConfigsRequest::default().with_resources(vec![topic])).await;
        assert_eq!((response.responses[0].error_code, &response.responses[0].error_message), (0, &None));
        assert_eq!(told(&mut client, TOPIC, "t", "retention.ms").await, ("604800000".to_owned(), 5));
        assert_eq!(told(&mut client, TOPIC, "t", "flush.ms").await, ("7".to_owned(), 1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_refused_changes_nothing() {
    let (_gateway, mut client) = gateway().await;
    set(&mut client, TOPIC, "t", "retention.ms", "60000").await;
    let fine = (SET, "flush.ms", Some("9"));
    for (kind, name, changes, code) in [
        (TOPIC, "t", &[fine, (SET, "no.such.config", Some("1"))][..], 40),
        (TOPIC, "t", &[fine, (SET, "retention.ms", Some("soon"))], 40),
        (TOPIC, "t", &[fine, (APPEND, "retention.ms", Some("1"))], 40),
        (TOPIC, "t", &[fine, (SET, "remote.storage.enable", Some("true"))], 40),
        (TOPIC, "t", &[fine, (SET, "retention.ms", None)], 42),
        (TOPIC, "t", &[fine, fine], 42),
        (TOPIC, "t", &[fine, (4, "retention.ms", Some("1"))], 42),
        (TOPIC, "missing", &[fine], 3),
        (TOPIC, "missing", &[(SET, "no.such.config", Some("1"))], 40),
        (TOPIC, "bad name", &[fine], 17),
        (TOPIC, "", &[fine], 42),
        (BROKER, "2", &[(SET, "log.flush.interval.messages", Some("9"))], 42),
        (BROKER, "1", &[(SET, "num.partitions", Some("9"))], 40),
        (BROKER, "1", &[(SET, "listeners", Some("PLAINTEXT://:1"))], 40),
        (8, "1", &[(SET, "root", Some("DEBUG"))], 42),
        (GROUP, "g", &[(SET, "consumer.session.timeout.ms", Some("1"))], 40),
        (GROUP, "", &[(SET, "consumer.session.timeout.ms", Some("50000"))], 42),
        (CLIENT_METRICS, "m", &[(SET, "match", Some("color=red"))], 40),
    ] {
        assert_eq!(alter(&mut client, kind, name, changes).await, code, "{kind} {name} {changes:?}");
    }
    let twice = vec![resource(TOPIC, "t", &[fine]), resource(TOPIC, "t", &[fine])];
    let request = IncrementalAlterConfigsRequest::default().with_resources(twice);
    assert!(client.call(1, request).await.responses.iter().all(|response| response.error_code == 42));
    let only_checked = IncrementalAlterConfigsRequest::default()
        .with_validate_only(true)
        .with_resources(vec![resource(TOPIC, "t", &[fine]), resource(GROUP, "g", &[(DELETE, "share.x", None)])]);
    assert!(client.call(0, only_checked).await.responses.iter().all(|response| response.error_code == 0));
    assert_eq!(told(&mut client, TOPIC, "t", "flush.ms").await.1, 5);
    assert_eq!(told(&mut client, TOPIC, "t", "retention.ms").await, ("60000".to_owned(), 1));
    let groups = client.call(1, ListConfigResourcesRequest::default().with_resource_types(vec![GROUP])).await;
    assert!(groups.config_resources.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_and_subscriptions_keep_what_is_set() {
    let (_gateway, mut client) = gateway().await;
    let (session, interval) = ("consumer.session.timeout.ms", "interval.ms");
    set(&mut client, GROUP, "g", session, "50000").await;
    set(&mut client, CLIENT_METRICS, "m", interval, "1000").await;
    assert_eq!(told(&mut client, GROUP, "g", session).await, ("50000".to_owned(), 8));
    assert_eq!(told(&mut client, CLIENT_METRICS, "m", interval).await, ("1000".to_owned(), 7));
    assert_eq!(told(&mut client, GROUP, "another", session).await, ("45000".to_owned(), 5));
    assert_eq!(listed(&mut client, 1, &[]).await, [(GROUP, "g"), (CLIENT_METRICS, "m"), (BROKER, "1"), (TOPIC, "t")]);
    assert_eq!(listed(&mut client, 0, &[]).await, [(CLIENT_METRICS, "m")]);
    assert_eq!(listed(&mut client, 1, &[TOPIC, GROUP]).await, [(GROUP, "g"), (TOPIC, "t")]);
    assert_eq!(alter(&mut client, GROUP, "g", &[(DELETE, session, None)]).await, 0);
    assert_eq!(listed(&mut client, 1, &[GROUP]).await, []);
    let unknown = client.call(1, ListConfigResourcesRequest::default().with_resource_types(vec![3])).await;
    assert_eq!(unknown.error_code, 35);
}

async fn listed(client: &mut Client, version: i16, kinds: &[i8]) -> Vec<(i8, &'static str)> {
    let request = ListConfigResourcesRequest::default().with_resource_types(kinds.to_vec());
    let response = client.call(version, request).await;
    assert_eq!(response.error_code, 0);
    let names = ["g", "m", "1", "t"];
    let name = |name: &str| names.into_iter().find(|known| *known == name).unwrap();
    response.config_resources.iter().map(|found| (found.resource_type, name(&found.resource_name))).collect()
}

async fn column(sql: &mut PgConnection, expression: &str) -> String {
    let query = format!("SELECT ({expression})::text FROM queue.metadata_queue_topic WHERE topic_name = 't'");
    sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(sql).await.unwrap()
}

/// Waits until a gateway tells this value, as another one or SQL has set it.
async fn tells(client: &mut Client, config: &str, expected: (&str, i8)) {
    let wait = Wait::start();
    loop {
        let (value, source) = told(client, TOPIC, "t", config).await;
        if (value.as_str(), source) == expected {
            return;
        }
        wait.pause(format!("{config} is {value} by {source}, not {expected:?}")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn columns_of_pgqueue_and_configurations_are_one_fact() {
    let (gateway, mut client) = gateway().await;
    let mut sql = gateway.database().connection().await;
    for (config, value, expression, stored) in [
        ("retention.ms", "90500", "retention_max_age_seconds", "90"),
        ("retention.ms", "-1", "retention_max_age_seconds", "0"),
        ("pgqueue.max_rows_per_topic", "5", "max_rows_per_topic", "5"),
        ("pgqueue.max_total_payload_bytes", "6", "max_total_payload_bytes", "6"),
        ("pgqueue.aggressive_retention", "true", "aggressive_retention", "true"),
    ] {
        set(&mut client, TOPIC, "t", config, value).await;
        assert_eq!(column(&mut sql, expression).await, stored, "{config}");
        assert_eq!(told(&mut client, TOPIC, "t", config).await, (value.to_owned(), 1));
    }
    assert_eq!(column(&mut sql, "kafka_config").await, r#"{"retention.ms": "-1"}"#);
    let by_sql = "UPDATE queue.metadata_queue_topic SET retention_max_age_seconds = 60, aggressive_retention = false";
    sqlx::query(by_sql).execute(&mut sql).await.unwrap();
    tells(&mut client, "retention.ms", ("60000", 1)).await;
    assert_eq!(told(&mut client, TOPIC, "t", "pgqueue.aggressive_retention").await, ("false".to_owned(), 5));
}

#[tokio::test(flavor = "multi_thread")]
async fn topics_have_what_is_set_on_brokers_as_long_as_they_say_nothing_themselves() {
    let (gateway, mut client) = gateway().await;
    let mut sql = gateway.database().connection().await;
    set(&mut client, BROKER, "", "log.retention.ms", "3000").await;
    tells(&mut client, "retention.ms", ("3000", 3)).await;
    assert_eq!(column(&mut sql, "retention_max_age_seconds").await, "3", "what pgQueue goes by");
    set(&mut client, BROKER, "1", "log.retention.ms", "4000").await;
    tells(&mut client, "retention.ms", ("4000", 2)).await;
    assert_eq!(told(&mut client, BROKER, "", "log.retention.ms").await, ("3000".to_owned(), 3));
    assert_eq!(told(&mut client, BROKER, "1", "log.retention.ms").await, ("4000".to_owned(), 2));
    set(&mut client, TOPIC, "t", "retention.ms", "5000").await;
    for broker in ["", "1"] {
        assert_eq!(alter(&mut client, BROKER, broker, &[(DELETE, "log.retention.ms", None)]).await, 0);
    }
    assert_eq!(column(&mut sql, "retention_max_age_seconds").await, "5");
    assert_eq!(alter(&mut client, TOPIC, "t", &[(DELETE, "retention.ms", None)]).await, 0);
    assert_eq!(told(&mut client, TOPIC, "t", "retention.ms").await, ("604800000".to_owned(), 5));
    assert_eq!(column(&mut sql, "retention_max_age_seconds").await, "604800");
}

#[tokio::test(flavor = "multi_thread")]
async fn another_gateway_goes_by_a_change_within_a_second_or_so() {
    let (first, mut one) = gateway().await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut two = Client::connect(second.address()).await;
    assert_eq!(write(&mut two, batch(b"x")).await.0, 0);
    set(&mut one, BROKER, "1", "message.max.bytes", "50").await;
    wait_until("the new limit", async || write(&mut two, batch(b"x")).await.0 == 10).await;
    set(&mut two, TOPIC, "t", "max.message.bytes", "100").await;
    tells(&mut one, "max.message.bytes", ("100", 1)).await;
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn share_group_configurations_follow_the_options() {
    const STORED: &str =
        "SELECT configs::text FROM queue.metadata_queue_kafka_config WHERE resource_type = 'group-static'";
    let gateway = TestGateway::start_with(|config| {
        config.server.share_groups.group_share_delivery_count_limit = 3;
        config.server.share_groups.group_share_min_record_lock_duration_ms = 1_000;
    })
    .await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let stored: Vec<String> = sqlx::query_scalar(STORED).fetch_all(&mut sql).await.unwrap();
    assert_eq!(stored, [r#"{"share.delivery.count.limit": "3"}"#]);
    assert_eq!(told(&mut client, GROUP, "g", "share.delivery.count.limit").await, ("3".to_owned(), 4));
    for (name, valid, invalid) in [
        ("share.record.lock.duration.ms", "1000", &["999", "60001"][..]),
        ("share.delivery.count.limit", "10", &["1", "11"]),
        ("share.auto.offset.reset", "by_duration:PT1H", &["none", "by_duration:P1H"]),
        ("pgqueue.retry.backoff.ms", "100", &["-1"]),
        ("errors.deadletterqueue.topic.name", "dlq.jobs", &["jobs", "__dlq", "dlq.a b"]),
    ] {
        set(&mut client, GROUP, "g", name, valid).await;
        for value in invalid {
            let code = alter(&mut client, GROUP, "g", &[(SET, name, Some(value))]).await;
            assert_eq!(code, wire::ErrorCode::InvalidConfig.code(), "{name}={value}");
        }
    }

    let gateway = TestGateway::start_on(gateway.stop().await.0, |_| {}).await;
    let stored = sqlx::query(STORED).fetch_optional(&mut gateway.database().connection().await).await.unwrap();
    assert!(stored.is_none(), "a gateway with default options removes the row");
}
