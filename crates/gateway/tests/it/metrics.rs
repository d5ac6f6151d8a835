//! What the gateway tells Prometheus, and how far groups are.

use std::{collections::BTreeMap, net::SocketAddr};

use kafka_protocol::messages::{ApiVersionsRequest, ListGroupsRequest};
use testkit::{Client, LONG_WAIT_MS, TestGateway, Wait};

use crate::{
    group_requests::{commit, committed},
    lifecycle::get,
    samples::{batch, fetch, metadata, produce},
    two_gateways::{Second, any_port, create},
};

/// Each series with its labels, as it stands in the text.
pub(crate) type Series = BTreeMap<String, f64>;

/// Strict: a metric is declared once and before its series, and no series comes twice.
pub(crate) async fn scrape(address: SocketAddr) -> Series {
    let (status, text) = get(address, "/metrics").await;
    assert_eq!(status, 200, "{text}");
    let mut types: BTreeMap<&str, &str> = BTreeMap::new();
    let mut found = Series::new();
    for line in text.lines() {
        if let Some(declared) = line.strip_prefix("# TYPE ") {
            let (name, kind) = declared.split_once(' ').unwrap();
            assert_eq!(types.insert(name, kind), None, "{name} twice");
            continue;
        }
        if line.starts_with("# HELP ") {
            continue;
        }
        let (series, value) = line.rsplit_once(' ').unwrap();
        let name = series.split('{').next().unwrap();
        let base = ["_bucket", "_sum", "_count"].iter().find_map(|suffix| name.strip_suffix(suffix));
        let is_declared = types.contains_key(name) || base.is_some_and(|base| types.get(base) == Some(&"histogram"));
        assert!(is_declared, "{line}");
        assert_eq!(found.insert(series.to_owned(), value.parse().unwrap()), None, "{series} twice");
    }
    found
}

/// A scrape omits the values from PostgreSQL if the first reading is slow.
async fn scrape_with_reading(address: SocketAddr) -> Series {
    until(address, |found| found.get("pgqueue_gateway_reading_duration_seconds").is_some_and(|took| *took > 0.0)).await;
    scrape(address).await
}

/// Scrapes until it is so.
pub(crate) async fn until(address: SocketAddr, is_so: impl Fn(&Series) -> bool) {
    let wait = Wait::start();
    loop {
        let found = scrape(address).await;
        if is_so(&found) {
            return;
        }
        wait.pause(format!("{found:#?}")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_clients_do_is_counted() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    let named = ApiVersionsRequest::default().with_client_software_name("some-client".into());
    client.call(3, named.with_client_software_version("1.0".into())).await;
    client.call(12, metadata("orders")).await;
    for _ in 0..3 {
        client.call(9, produce("orders", -1, batch(b"value"))).await;
    }
    client.call(12, fetch("orders", 0, 0)).await;
    client.call(12, fetch("orders", 99, 0)).await;
    assert_eq!(committed(&client.call(9, commit("readers \"1\"", "orders", 1)).await), 0);

    let found = scrape_with_reading(gateway.http_address()).await;
    let group = r#"{consumergroup="readers \"1\"",topic="orders",partition="0"}"#;
    let expected = [
        ("pgqueue_gateway_ready", 1.0),
        (r#"kafka_connections{software="some-client"}"#, 1.0),
        (r#"kafka_requests_total{api="Produce",error="NONE",version="9"}"#, 3.0),
        (r#"kafka_requests_total{api="Fetch",error="NONE",version="12"}"#, 1.0),
        (r#"kafka_requests_total{api="Fetch",error="OFFSET_OUT_OF_RANGE",version="12"}"#, 1.0),
        (r#"kafka_request_duration_seconds_count{api="Produce"}"#, 3.0),
        ("kafka_append_transactions_total", 3.0),
        ("kafka_append_batches_total", 3.0),
        ("kafka_append_records_total", 3.0),
        ("kafka_append_queue_bytes", 0.0),
        (r#"kafka_tail_cache_reads_total{result="miss"}"#, 1.0),
        (r#"kafka_topic_partition_current_offset{topic="orders",partition="0"}"#, 3.0),
        (r#"kafka_topic_partition_oldest_offset{topic="orders",partition="0"}"#, 0.0),
        (r#"kafka_consumergroups{state="Empty"}"#, 1.0),
        (&format!("kafka_consumergroup_current_offset{group}"), 1.0),
        (&format!("kafka_consumergroup_lag{group}"), 2.0),
        (r#"pgqueue_gateway_reading_success{part="tables"}"#, 1.0),
        (r#"pgqueue_gateway_pool_connections_max{pool="reads"}"#, 7.0),
        ("pgqueue_gateway_time_partitions_ahead", 4.0),
    ];
    for (series, value) in expected {
        assert_eq!(found.get(series), Some(&value), "{series} in {found:#?}");
    }
    let positive = [
        r#"kafka_request_bytes_total{api="Produce"}"#,
        r#"kafka_response_bytes_total{api="Fetch"}"#,
        "kafka_append_bytes_total",
        &format!("kafka_consumergroup_lag_seconds{group}"),
        r#"pgqueue_gateway_table_bytes{table="message",part="indexes"}"#,
        "pgqueue_gateway_time_partitions_ahead_seconds",
        "process_resident_memory_bytes",
        "process_cpu_seconds_total",
    ];
    for series in positive {
        assert!(found.get(series).is_some_and(|value| *value > 0.0), "{series} in {found:#?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_goes_on_now_is_told() {
    let gateway = TestGateway::start().await;
    let address = gateway.http_address();
    let mut client = gateway.client().await;
    client.call(12, metadata("orders")).await;
    let parked = client.send(12, fetch("orders", 0, LONG_WAIT_MS)).await;
    until(address, |found| found["kafka_parked_fetches"] == 1.0).await;
    gateway.client().await.call(9, produce("orders", -1, batch(b"value"))).await;
    client.receive(parked).await;
    until(address, |found| found["kafka_parked_fetches"] == 0.0).await;
    drop(client);
    until(address, |found| found[r#"kafka_connections{software="unknown"}"#] == 0.0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lag_of_groups_is_shown() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    client.call(12, metadata("orders")).await;
    client.call(9, produce("orders", -1, batch(b"value"))).await;
    for (group, offset) in [("a b", 0), ("ahead", 3)] {
        assert_eq!(committed(&client.call(9, commit(group, "orders", offset)).await), 0);
    }
    let address = gateway.http_address();
    let (status, behind) = get(address, "/groups/lag?group=a%20b").await;
    let expected = r#"[{"group":"a b","topic":"orders","partition":0,"offset":0,"log_start_offset":0,"log_end_offset":1,"records":1,"seconds":"#;
    assert!(
        status == 200 && behind.starts_with(expected) && behind.ends_with(r#","ahead_by":0,"skips_batches":false}]"#),
        "{behind}"
    );
    let (_, ahead) = get(address, "/groups/lag?group=ahead").await;
    assert!(ahead.ends_with(r#""records":0,"seconds":null,"ahead_by":2,"skips_batches":false}]"#), "{ahead}");
    let (_, all) = get(address, "/groups/lag").await;
    assert_eq!(all.matches(r#""group":"#).count(), 2, "{all}");
    assert_eq!(get(address, "/groups/lag?group=none").await, (200, "[]".to_owned()));
}

async fn groups(client: &mut Client) -> usize {
    client.call(4, ListGroupsRequest::default()).await.groups.len()
}

#[tokio::test(flavor = "multi_thread")]
async fn two_gateways_tell_each_group_and_partition_once() {
    let first = TestGateway::start().await;
    let mut client = first.client().await;
    create(&mut client, "orders", 20).await;
    let committed = "INSERT INTO queue.metadata_queue_consumer_offset (consumer_group, topic_id, partition_id) \
        SELECT 'group ' || n, id, 0 FROM queue.metadata_queue_topic, generate_series(1, 20) n";
    sqlx::raw_sql(committed).execute(&mut first.database().connection().await).await.unwrap();
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut other = Client::connect(second.address()).await;
    let wait = Wait::start();
    loop {
        let found = [groups(&mut client).await, groups(&mut other).await];
        if found.iter().sum::<usize>() == 20 && !found.contains(&0) {
            break;
        }
        wait.pause(format!("{found:?}")).await;
    }
    let told = [scrape_with_reading(first.http_address()).await, scrape_with_reading(second.http_address()).await];
    for metric in ["kafka_consumergroup_lag{", "kafka_topic_partition_current_offset{"] {
        let of = |series: &Series| series.keys().filter(|name| name.starts_with(metric)).cloned().collect::<Vec<_>>();
        let [mut all, others] = [of(&told[0]), of(&told[1])];
        assert!(!all.is_empty() && !others.is_empty(), "{metric}");
        all.extend(others);
        all.sort();
        all.dedup();
        assert_eq!(all.len(), 20, "{metric}: {all:?}");
        let total: usize = told.iter().map(|series| of(series).len()).sum();
        assert_eq!(total, 20, "{metric}");
    }
    second.stop().await;
}

/// After every API was called without Postgres: an error that is not seen would count as NONE.
pub(crate) async fn errors_are_counted(gateway: &TestGateway, apis: &[&str]) {
    let found = scrape_with_reading(gateway.http_address()).await;
    assert_eq!(found[r#"pgqueue_gateway_reading_success{part="lag"}"#], 0.0);
    for api in apis {
        let of_api = format!(r#"kafka_requests_total{{api="{api}",error=""#);
        let is_error = |name: &&String| name.strip_prefix(&of_api).is_some_and(|rest| !rest.starts_with("NONE"));
        assert!(found.keys().find(is_error).is_some(), "no error of {api} in {found:#?}");
    }
}
