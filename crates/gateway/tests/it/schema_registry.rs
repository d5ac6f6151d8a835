//! The schema registry over HTTP and on the produce path.

mod access;
mod cluster;
mod database;
mod limits;
mod settings;
mod subjects;
mod validation;

use serde_json::{Value, json};
use testkit::{RegistryClient, TestGateway, with_registry};

const NO_BODY: &Value = &Value::Null;

async fn start() -> (TestGateway, RegistryClient) {
    let gateway = TestGateway::start_with(with_registry).await;
    let registry = gateway.registry();
    (gateway, registry)
}

fn record(name: &str, fields: &[&str]) -> Value {
    RegistryClient::record(name, fields)
}

/// The request with further members.
fn with(mut request: Value, members: Value) -> Value {
    request.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
    request
}

/// A record whose only field has the type `target`, from version `version` of the subject with that name.
fn referrer(name: &str, target: &str, version: i32) -> Value {
    let schema = json!({"type": "record", "name": name, "fields": [{"name": "inner", "type": target}]});
    json!({"schema": schema.to_string(), "references": [{"name": target, "subject": target, "version": version}]})
}
