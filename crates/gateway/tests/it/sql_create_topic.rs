//! The SQL function `create_topic` accepts and stores the same topics as CreateTopics.

use std::collections::BTreeSet;

use kafka_protocol::messages::{CreateTopicsRequest, create_topics_request::CreatableTopicConfig};
use serde_json::{Map, Value, json};
use sqlx::PgConnection;
use store::StorageFormat;
use testkit::{Client, TestGateway};

use crate::{
    alter_configs::set,
    configs::{BROKER, TOPIC, describe, find, request},
    roles::run,
    samples::creatable,
};

const BANDS: &str = "pgqueue.priority.bands";
const TWO_BANDS: &str = r#"[{"range":[5,9],"weight":1}, {"range":[0,4],"weight":3,"name":"high"}]"#;

type Configs<'a> = [(&'a str, &'a str)];

fn topics_request(topics: &[(String, i32, &Configs<'_>)]) -> CreateTopicsRequest {
    let config = |&(name, value): &(&str, &str)| {
        CreatableTopicConfig::default().with_name(name.to_owned().into()).with_value(Some(value.to_owned().into()))
    };
    let topics = topics.iter().map(|(name, partitions, configs)| {
        creatable(name, *partitions).with_configs(configs.iter().map(config).collect())
    });
    CreateTopicsRequest::default().with_topics(topics.collect())
}

async fn create_by_kafka(client: &mut Client, name: &str, partitions: i32, configs: &Configs<'_>) -> bool {
    client.call(7, topics_request(&[(name.to_owned(), partitions, configs)])).await.topics[0].error_code == 0
}

/// `None` if the arguments are invalid.
async fn create_by_sql(sql: &mut PgConnection, name: &str, partitions: Option<i32>, configs: Value) -> Option<bool> {
    let query = sqlx::query_scalar("SELECT queue.metadata_queue_create_topic($1, $2, $3)");
    let created = query.bind(name).bind(partitions).bind(configs).fetch_one(sql).await;
    created.inspect_err(|error| assert_eq!(error.as_database_error().unwrap().code().unwrap(), "22023", "{error}")).ok()
}

fn object(configs: &Configs<'_>) -> Value {
    configs.iter().map(|(name, value)| ((*name).to_owned(), json!(value))).collect::<Map<_, _>>().into()
}

pub(crate) async fn row(sql: &mut PgConnection, name: &str) -> Value {
    let query = "SELECT to_jsonb(t) - '{id, topic_name, created_at, kafka_topic_id}'::text[] \
        FROM queue.metadata_queue_topic t WHERE topic_name = $1";
    sqlx::query_scalar(query).bind(name).fetch_one(sql).await.unwrap()
}

/// Values on both sides of every rule's limits, with one list per line.
pub(crate) const VALUES: &str = r#"
    -9223372036854775809|-9223372036854775808|-131073|-131072|-3|-2|-1|0|1|3|4|9|10|13|14|17|18|22|23
    2147483647|2147483648|9223372036854775807|9223372036854775808|+5| 005 |1_000|0x10
    0.5|.5|1.|1.01|5e-1|NaN||TRUE|false|yes|*|0:1, 2:3|0:|compact, delete,|compact|Delete
    gzip|lz4|producer|snappy|uncompressed|zstd|CreateTime|LogAppendTime|crc32|murmur2|rows|batches
    io.confluent.kafka.serializers.subject.TopicNameStrategy|io.confluent.kafka.serializers.subject.RecordNameStrategy
    io.confluent.kafka.serializers.subject.TopicRecordNameStrategy|TopicNameStrategy
"#;

const BAND_VALUES: &str = r#"
    [{"range":[0,9],"weight":2147483647}]|[{"range":[0,9],"weight":2147483648}]|[{"range":[0,9],"weight":0}]|[]|{}|[1]|[|null
    [{"range":[0,9],"weight":1.5}]|[{"range":[0,9],"weight":"1"}]|[{"range":[0,9]}]|[{"weight":1}]|[{"range":[0,10],"weight":1}]
    [{"range":[0.0,9],"weight":1}]|[{"range":["0",9],"weight":1}]|[{"range":[0,9,9],"weight":1}]|[{"range":[0,8],"weight":1}]
    [{"range":[0,9],"weight":1},{"range":[9,9],"weight":1}]|[{"range":[0,9],"weight":1},{"range":[5,4],"weight":1}]
    [{"range":[0,9],"weight":1,"name":"\u00e9"}]|[{"range":[0,9],"weight":1,"name":"é"}]|[{"range":[0,9],"weight":1,"name":"u"}]
"#;

#[tokio::test(flavor = "multi_thread")]
async fn sql_knows_the_same_configurations_and_values() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    assert!(create_by_kafka(&mut client, "t", 1, &[]).await);
    let described = describe(&mut client, 4, request(TOPIC, "t", None)).await;
    let names: BTreeSet<String> = described.configs.iter().map(|config| config.name.to_string()).collect();
    let in_sql = sqlx::query_scalar("SELECT name FROM queue.metadata_queue_kafka_topic_config_rules()");
    assert_eq!(BTreeSet::from_iter(in_sql.fetch_all(&mut sql).await.unwrap()), names, "regenerate the rules");

    let is_valid = "CREATE FUNCTION is_valid(name text, value text) RETURNS boolean LANGUAGE plpgsql AS $$
        BEGIN RETURN NOT queue.metadata_queue_create_topic('t', 1, jsonb_build_object(name, value));
        EXCEPTION WHEN invalid_parameter_value THEN RETURN false; END $$";
    run(&mut sql, is_valid).await;
    for name in names.iter().map(String::as_str).chain(["unknown"]) {
        let lists = if name == BANDS { BAND_VALUES } else { VALUES };
        let values: Vec<&str> = lists.lines().flat_map(|line| line.trim().split('|')).collect();
        let configs: Vec<_> = values.iter().map(|value| [(name, *value)]).collect();
        let topics: Vec<_> = configs.iter().enumerate().map(|(n, one)| (format!("t{n}"), 1, &one[..])).collect();
        let by_kafka = client.call(7, topics_request(&topics).with_validate_only(true)).await.topics;
        let by_kafka = values.iter().zip(by_kafka).filter(|(_, result)| result.error_code == 0);
        let by_kafka: Vec<&str> = by_kafka.map(|(value, _)| *value).collect();
        let by_sql = sqlx::query_scalar::<_, String>("SELECT v FROM unnest($2::text[]) v WHERE is_valid($1, v)");
        assert_eq!(by_sql.bind(name).bind(&values).fetch_all(&mut sql).await.unwrap(), by_kafka, "{name}");
        assert_eq!(by_kafka.is_empty(), name == "unknown", "{name}");
    }
}

async fn compare_rows(client: &mut Client, sql: &mut PgConnection, round: &str) {
    let cases: [&Configs<'_>; 9] = [
        &[],
        &[("retention.ms", " 90500 "), ("preallocate", "TRUE"), (BANDS, TWO_BANDS)],
        &[("retention.ms", "-1"), ("cleanup.policy", "delete")],
        &[("retention.ms", "0"), ("pgqueue.storage.format", "rows")],
        &[("cleanup.policy", "compact"), ("retention.ms", "9223372036854775807")],
        &[("pgqueue.max_rows_per_topic", "5"), ("pgqueue.max_total_payload_bytes", "+6")],
        &[("pgqueue.aggressive_retention", "True"), ("pgqueue.storage.format", "batches")],
        &[("cleanup.policy", "delete,compact"), ("pgqueue.storage.format", "batches")],
        &[("min.compaction.lag.ms", "5"), ("max.compaction.lag.ms", "4")],
    ];
    for (number, configs) in cases.into_iter().enumerate() {
        let (by_kafka, by_sql) = (format!("kafka-{round}-{number}"), format!("sql-{round}-{number}"));
        let is_valid = number < 7;
        assert_eq!(create_by_kafka(client, &by_kafka, -1, configs).await, is_valid, "{configs:?}");
        assert_eq!(create_by_sql(sql, &by_sql, None, object(configs)).await, is_valid.then_some(true), "{configs:?}");
        if is_valid {
            assert_eq!(row(sql, &by_sql).await, row(sql, &by_kafka).await, "{round}: {configs:?}");
        }
    }
}

/// The default bands and their source as DescribeConfigs reports them, and the bands that SQL reads.
async fn default_bands(client: &mut Client, sql: &mut PgConnection) -> (String, i8, Option<String>) {
    let described = describe(client, 4, request(TOPIC, "sql-default-0", None)).await;
    let bands = find(&described, BANDS);
    let in_sql = sqlx::query_scalar("SELECT queue.metadata_queue_kafka_topic_defaults()->>$1").bind(BANDS);
    (bands.value.as_ref().unwrap().to_string(), bands.config_source, in_sql.fetch_one(sql).await.unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn sql_stores_the_same_row_under_the_same_defaults() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    compare_rows(&mut client, &mut sql, "default").await;
    let standard = default_bands(&mut client, &mut sql).await;
    assert!(standard.0.contains(r#"{"range":[0,3],"weight":70}"#) && standard.1 == 5, "{standard:?}");

    let gateway = TestGateway::start_on(gateway.stop().await.0, |config| {
        config.server.topics.num_partitions = 7;
        config.server.topics.priority_bands = TWO_BANDS.parse().unwrap();
        config.store.append.default_storage_format = StorageFormat::Batches;
    })
    .await;
    let mut client = gateway.client().await;
    compare_rows(&mut client, &mut sql, "options").await;
    assert_eq!(default_bands(&mut client, &mut sql).await, (TWO_BANDS.to_owned(), 4, Some(TWO_BANDS.to_owned())));
    set(&mut client, BROKER, "", "log.retention.ms", "60000").await;
    set(&mut client, BROKER, "", "log.cleanup.policy", "compact").await;
    compare_rows(&mut client, &mut sql, "broker").await;

    let gateway = TestGateway::start_on(gateway.stop().await.0, |_| {}).await;
    assert_eq!(default_bands(&mut gateway.client().await, &mut sql).await, standard);
}

#[tokio::test(flavor = "multi_thread")]
async fn sql_rejects_the_same_names_and_partition_counts() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let (longest, too_long) = ("a".repeat(249), "a".repeat(250));
    for (name, partitions) in [("a.b", 1), ("...", 4096), (longest.as_str(), 1)] {
        assert_eq!(create_by_sql(&mut sql, name, Some(partitions), Value::Null).await, Some(true));
        assert_eq!(create_by_sql(&mut sql, name, Some(2), json!({"retention.ms": 5000})).await, Some(false));
        assert_eq!(row(&mut sql, name).await["partition_count"], partitions);
    }
    let names = ["", ".", "..", "a b", "é", "a\n", "a_b", "__consumer_offsets", "__share_group_state", &too_long];
    for (name, partitions) in names.map(|name| (name, 1)).into_iter().chain([("t", 0), ("t", 4097)]) {
        assert!(!create_by_kafka(&mut client, name, partitions, &[]).await, "{name}");
        assert_eq!(create_by_sql(&mut sql, name, Some(partitions), Value::Null).await, None, "{name}");
    }
    for configs in [json!([]), json!("retention.ms=1"), json!({"cleanup.policy": null}), json!({"retention.ms": 1.5})] {
        assert_eq!(create_by_sql(&mut sql, "t", None, configs).await, None);
    }
    let unquoted = json!({"retention.ms": 5000, "preallocate": true, BANDS: [{"range": [0, 9], "weight": 1}]});
    assert_eq!(create_by_sql(&mut sql, "t", None, unquoted).await, Some(true));
    let stored = json!({"retention.ms": "5000", "preallocate": "true", BANDS: r#"[{"range": [0, 9], "weight": 1}]"#});
    assert_eq!(row(&mut sql, "t").await["kafka_config"], stored);
}

#[tokio::test(flavor = "multi_thread")]
async fn its_own_grant_is_enough_at_every_isolation_level() {
    let gateway = TestGateway::start().await;
    let (mut client, mut sql) = (gateway.client().await, gateway.database().connection().await);
    let role = format!("role_{}", uuid::Uuid::new_v4().simple());
    run(&mut sql, &format!("CREATE ROLE {role}; GRANT USAGE ON SCHEMA queue TO {role}; SET ROLE {role}")).await;
    let denied = sqlx::query("SELECT queue.metadata_queue_create_topic('t')").execute(&mut sql).await.unwrap_err();
    assert!(denied.to_string().contains("permission denied for function"), "{denied}");
    let grant = format!("GRANT EXECUTE ON FUNCTION queue.metadata_queue_create_topic TO {role}");
    run(&mut sql, &format!("RESET ROLE; {grant}; SET ROLE {role}")).await;
    for (number, level) in ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"].into_iter().enumerate() {
        run(&mut sql, &format!("BEGIN ISOLATION LEVEL {level}")).await;
        assert_eq!(create_by_sql(&mut sql, &format!("own.{number}"), None, Value::Null).await, Some(true));
        // The open transaction does not block CreateTopics, whose topic is newer than the snapshot.
        assert!(create_by_kafka(&mut client, &format!("other.{number}"), 1, &[]).await);
        assert_eq!(create_by_sql(&mut sql, &format!("other.{number}"), None, Value::Null).await, Some(false));
        run(&mut sql, "COMMIT").await;
    }
    run(&mut sql, &format!("RESET ROLE; DROP OWNED BY {role}; DROP ROLE {role}")).await;
}
