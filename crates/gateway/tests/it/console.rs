//! The console's API, where a browser cannot test it. `console/tests` has the browser tests.

mod access;
mod groups;
pub(crate) mod jobs;
mod records;

use std::{net::SocketAddr, time::Duration};

use base64::{Engine, prelude::BASE64_STANDARD};
use gateway::config::{Config, ConsoleMode};
use serde_json::{Value, json};
use testkit::TestGateway;
use ureq::http::{HeaderMap, Request};

pub(crate) fn enable(config: &mut Config) {
    config.server.console.console = Some(ConsoleMode::On);
}

/// Fails if a query behind a list fails, for example for lack of a privilege.
pub(crate) fn read_every_list(gateway: &TestGateway) {
    let api = Api::of(gateway);
    for list in [
        "topics",
        "groups",
        "groups?stuck=true",
        "queues",
        "connectors",
        "subjects",
        "transactions",
        "users",
        "findings",
    ] {
        api.get(&format!("/{list}"));
    }
    assert!(api.get("/overview")["postgres"]["table_bytes"].is_number());
}

/// A blocking client, so a test needs a multi-threaded runtime.
#[derive(Clone)]
pub(crate) struct Api {
    address: SocketAddr,
    headers: Vec<(&'static str, String)>,
}

pub(crate) struct Response {
    pub(crate) status: u16,
    headers: HeaderMap,
    pub(crate) body: Value,
}

impl Api {
    fn at(address: SocketAddr) -> Self {
        Self { address, headers: vec![("Content-Type", "application/json".to_owned())] }
    }

    pub(crate) fn of(gateway: &TestGateway) -> Self {
        Self::at(gateway.http_address())
    }

    fn with(&self, name: &'static str, value: &str) -> Self {
        let others = self.headers.iter().filter(|(other, _)| *other != name).cloned();
        Self { address: self.address, headers: others.chain([(name, value.to_owned())]).collect() }
    }

    fn as_user(&self, user: &str, password: &str) -> Self {
        self.with("Authorization", &format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
    }

    pub(crate) fn request(&self, method: &str, path: &str, body: &Value) -> Response {
        let config = gateway::local_client(Duration::from_secs(120)).http_status_as_error(false).max_redirects(0);
        let agent = ureq::Agent::from(config.build());
        let request = Request::builder().method(method).uri(format!("http://{}{path}", self.address));
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(*name, value));
        let mut response = match method {
            "GET" | "DELETE" => agent.run(request.body(()).unwrap()),
            _ => agent.run(request.body(body.to_string()).unwrap()),
        }
        .unwrap();
        let text = response.body_mut().read_to_string().unwrap();
        let body = serde_json::from_str(&text).unwrap_or(Value::String(text));
        Response { status: response.status().as_u16(), headers: response.headers().clone(), body }
    }

    /// `line` is a method and a path within the API.
    pub(crate) fn send(&self, line: &str, body: &Value) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        self.request(method, &format!("/console/api/v1{path}"), body)
    }

    #[track_caller]
    fn ok(&self, line: &str, body: &Value) -> Value {
        let response = self.send(line, body);
        assert!(response.status < 300, "{line}: {}", response.body);
        response.body
    }

    #[track_caller]
    fn get(&self, path: &str) -> Value {
        self.ok(&format!("GET {path}"), &Value::Null)
    }

    /// The status and the error code, such as `403 READ_ONLY`.
    fn outcome(&self, line: &str, body: &Value) -> String {
        let response = self.send(line, body);
        format!("{} {}", response.status, response.body["code"].as_str().unwrap_or("OK"))
    }

    #[track_caller]
    fn create_topic(&self, name: &str, partitions: i32) {
        self.ok("POST /topics", &json!({"name": name, "partitions": partitions}));
    }

    /// The keys of all records of a query.
    #[track_caller]
    fn keys(&self, mut query: Value) -> Vec<String> {
        let mut keys = Vec::new();
        loop {
            let page = self.ok("POST /records/query", &query);
            keys.extend(keys_of(&page));
            if page["cursor"].is_null() {
                return keys;
            }
            query["cursor"] = page["cursor"].clone();
        }
    }
}

fn keys_of(page: &Value) -> Vec<String> {
    let records = page["records"].as_array().unwrap();
    records.iter().map(|record| record["key"]["text"].as_str().unwrap().to_owned()).collect()
}

fn record(topic: &str, key: &str) -> Value {
    json!({"topic": topic, "key": {"encoding": "text", "data": key}, "value": {"encoding": "text", "data": "v"}})
}
