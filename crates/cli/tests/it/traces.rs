//! Traces, as a collector gets them.

use std::{
    collections::HashMap,
    io::Read,
    process::{Child, Command},
    sync::{Arc, Mutex},
};

use axum::{Router, body::Bytes, http::HeaderMap, routing::post};
use opentelemetry_proto::tonic::{
    collector::trace::v1::ExportTraceServiceRequest,
    common::v1::{KeyValue, any_value::Value},
    trace::v1::{Span, status::StatusCode},
};
use prost::Message as _;
use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{Consumer, StreamConsumer},
    message::{Header, Headers, OwnedHeaders},
    producer::{FutureProducer, FutureRecord},
};
use testkit::{PATIENCE, TestDatabase, free_port};
use tokio::{net::TcpListener, time::timeout};

use crate::commands::{assert_fails, gateway, text};

/// Receives by OTLP what is sent with the right header.
struct Collector {
    endpoint: String,
    received: Arc<Mutex<Vec<ExportTraceServiceRequest>>>,
}

impl Collector {
    async fn start() -> Self {
        let received: Arc<Mutex<Vec<ExportTraceServiceRequest>>> = Arc::default();
        let store = Arc::clone(&received);
        let take = async move |headers: HeaderMap, body: Bytes| {
            assert_eq!(headers["authorization"], "Basic eA==");
            store.lock().unwrap().push(ExportTraceServiceRequest::decode(body).unwrap());
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(axum::serve(listener, Router::new().route("/v1/traces", post(take))).into_future());
        Self { endpoint, received }
    }

    /// Of the whole process.
    fn resource(&self) -> HashMap<String, String> {
        let received = self.received.lock().unwrap();
        attributes(&received[0].resource_spans[0].resource.as_ref().unwrap().attributes)
    }

    fn spans(&self, name: &str) -> Vec<Span> {
        let received = self.received.lock().unwrap();
        let scopes = received.iter().flat_map(|request| &request.resource_spans).flat_map(|of| &of.scope_spans);
        scopes.flat_map(|scope| &scope.spans).filter(|span| span.name == name).cloned().collect()
    }
}

fn attributes(list: &[KeyValue]) -> HashMap<String, String> {
    let value = |pair: &KeyValue| match pair.value.as_ref().and_then(|value| value.value.as_ref()) {
        Some(Value::StringValue(text)) => text.clone(),
        Some(Value::IntValue(number)) => number.to_string(),
        other => format!("{other:?}"),
    };
    list.iter().map(|pair| (pair.key.clone(), value(pair))).collect()
}

/// Serves on a free port until it is told to end, and then gives its log.
struct Serving {
    child: Child,
    bootstrap: String,
}

impl Serving {
    fn start(database: &TestDatabase, endpoint: &str, variables: &[(&str, &str)]) -> Self {
        let port = free_port();
        let bootstrap = format!("127.0.0.1:{port}");
        let arguments =
            ["serve", "--database-url", database.url(), "--listen", &bootstrap, "--http-listen", "127.0.0.1:0"];
        let mut command = gateway(&arguments);
        command.env("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint).envs(variables.iter().copied());
        Self { child: command.spawn().unwrap(), bootstrap }
    }

    fn client(&self) -> ClientConfig {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.bootstrap).set("client.id", "tester").set("group.id", "g");
        config
    }

    fn end(mut self) -> String {
        let pid = self.child.id().to_string();
        assert!(Command::new("kill").args(["-TERM", &pid]).status().unwrap().success());
        let mut log = String::new();
        self.child.stderr.take().unwrap().read_to_string(&mut log).unwrap();
        assert!(self.child.wait().unwrap().success(), "{log}");
        log
    }
}

const CONTEXT: [(&str, &[u8]); 4] = [
    ("traceparent", b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"),
    ("tracestate", b"vendor=1,other=\xff"),
    ("baggage", b"user=a%20b"),
    ("traceparent", b"a second one"),
];

async fn send_and_read_back(serving: &Serving) {
    let headers = CONTEXT
        .iter()
        .fold(OwnedHeaders::new(), |headers, &(key, value)| headers.insert(Header { key, value: Some(value) }));
    let record = FutureRecord::<str, str>::to("traced").payload("value").headers(headers);
    let producer: FutureProducer = serving.client().create().unwrap();
    producer.send(record, PATIENCE).await.unwrap();
    let consumer: StreamConsumer = serving.client().create().unwrap();
    let mut assignment = TopicPartitionList::new();
    assignment.add_partition_offset("traced", 0, Offset::Beginning).unwrap();
    consumer.assign(&assignment).unwrap();
    let message = timeout(PATIENCE, consumer.recv()).await.unwrap().unwrap();
    let read: Vec<_> = message.headers().unwrap().iter().map(|header| (header.key, header.value.unwrap())).collect();
    assert_eq!(read, CONTEXT, "the context is the clients' own");
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_and_what_follows_from_them_are_traced() {
    let (database, collector) = (TestDatabase::new().await, Collector::start().await);
    let variables = [
        ("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Basic%20eA=="),
        ("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=test"),
        // Nothing before the end: what comes was flushed there.
        ("OTEL_BSP_SCHEDULE_DELAY", "600000"),
        ("OTEL_BSP_MAX_QUEUE_SIZE", "100000"),
        ("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "100000"),
        ("PGQUEUE_GATEWAY_TOPIC", "traced:1"),
    ];
    let serving = Serving::start(&database, &collector.endpoint, &variables);
    send_and_read_back(&serving).await;
    assert!(collector.received.lock().unwrap().is_empty());
    serving.end();

    let resource = collector.resource();
    assert_eq!(resource["service.name"], "pgqueue-gateway");
    assert_eq!(resource["deployment.environment.name"], "test");

    let [produce] = &collector.spans("Produce")[..] else { panic!("one request, one span") };
    let about = attributes(&produce.attributes);
    let expected = [
        ("messaging.system", "kafka"),
        ("messaging.operation.name", "Produce"),
        ("messaging.client.id", "tester"),
        ("messaging.destination.name", "traced"),
        ("kafka.topics", "1"),
        ("network.peer.address", "127.0.0.1"),
    ];
    for (name, value) in expected {
        assert_eq!(about.get(name).map(String::as_str), Some(value), "{name}: {about:?}");
    }
    assert!(about["kafka.api.version"].parse::<i16>().unwrap() >= 7 && !about.contains_key("error.type"), "{about:?}");
    assert!(produce.end_time_unix_nano > produce.start_time_unix_nano);

    let [append] = &collector.spans("append")[..] else { panic!("one transaction") };
    let about = attributes(&append.attributes);
    assert_eq!((&*about["kafka.batches"], &*about["messaging.batch.message_count"]), ("1", "1"));
    assert_eq!(append.links.len(), 1);
    assert_eq!((&append.links[0].trace_id, &append.links[0].span_id), (&produce.trace_id, &produce.span_id));

    let reads = collector.spans("read");
    let fetches = collector.spans("Fetch");
    assert!(!reads.is_empty());
    for read in reads {
        assert!(fetches.iter().any(|fetch| fetch.span_id == read.parent_span_id), "a part of the Fetch");
    }
    assert!(!collector.spans("ensure_time_partitions").is_empty(), "maintenance");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_request_says_why() {
    let (database, collector) = (TestDatabase::new().await, Collector::start().await);
    let serving = Serving::start(
        &database,
        &collector.endpoint,
        &[("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Basic%20eA=="), ("OTEL_SERVICE_NAME", "mine")],
    );
    let consumer: StreamConsumer = serving.client().set("allow.auto.create.topics", "false").create().unwrap();
    // Until it listens.
    let metadata = tokio::task::spawn_blocking(move || consumer.fetch_metadata(Some("missing"), PATIENCE));
    assert!(metadata.await.unwrap().unwrap().topics()[0].error().is_some());
    serving.end();
    assert_eq!(collector.resource()["service.name"], "mine");
    let failed = collector.spans("Metadata").into_iter().find(|span| {
        attributes(&span.attributes).get("error.type").is_some_and(|code| code == "UNKNOWN_TOPIC_OR_PARTITION")
    });
    assert_eq!(failed.expect("its span").status.unwrap().code(), StatusCode::Error);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_collector_that_is_away_disturbs_nobody_and_is_told_of_once() {
    let database = TestDatabase::new().await;
    let variables = [("OTEL_BSP_SCHEDULE_DELAY", "20"), ("PGQUEUE_GATEWAY_TOPIC", "traced:1")];
    // Nobody listens there.
    let serving = Serving::start(&database, "http://127.0.0.1:1", &variables);
    for _ in 0..3 {
        send_and_read_back(&serving).await;
    }
    let log = serving.end();
    assert_eq!(log.lines().filter(|line| line.contains("collector")).count(), 1, "{log}");
}

#[test]
fn a_protocol_that_is_not_there_is_refused() {
    let serve = || gateway(&["serve", "--database-url", "postgres://127.0.0.1:1/x"]);
    let grpc = [("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4317"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")];
    assert_fails(&serve().envs(grpc).output().unwrap(), 2, "http/protobuf");
    let wrong = serve().env("OTEL_EXPORTER_OTLP_ENDPOINT", "no address").output().unwrap();
    assert_eq!(wrong.status.code(), Some(2), "{}", text(&wrong.stderr));
}
