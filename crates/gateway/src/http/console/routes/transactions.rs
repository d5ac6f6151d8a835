//! Open transactions.

use std::collections::BTreeMap;

use axum::{Extension, http::StatusCode};
use serde::Deserialize;
use serde_json::{Value, json};
use store::{DescribedTransaction, Producer};

use crate::{
    http::console::{
        access::User,
        error::Result,
        extract::{Body, Int64, List, Reply, page_json},
    },
    operations::transactions,
};

pub(super) async fn list(Extension(user): Extension<User>, List(request): List) -> Reply {
    Ok(page_json(transactions::list_open(user.caller(), &request).await?, transaction_json))
}

fn transaction_json(transaction: &DescribedTransaction) -> Value {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in &transaction.partitions {
        topics.entry(topic).or_default().push(*partition);
    }
    json!({
        "transactional_id": transaction.transactional_id,
        "producer_id": transaction.producer.id.to_string(),
        "producer_epoch": transaction.producer.epoch,
        "started_at": transaction.started_ms,
        "timeout_ms": transaction.timeout_ms,
        "topics": Value::from_iter(topics.iter().map(|(topic, partitions)| json!({"topic": topic, "partitions": partitions}))),
    })
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Abort {
    transactional_id: String,
    producer_id: Int64,
    producer_epoch: i16,
}

pub(super) async fn abort(Extension(user): Extension<User>, Body(request): Body<Abort>) -> Result<StatusCode> {
    user.audit(format!("transactional ID {}", request.transactional_id));
    let producer = Producer { id: request.producer_id.0, epoch: request.producer_epoch };
    Box::pin(transactions::abort(user.caller(), &request.transactional_id, producer)).await?;
    Ok(StatusCode::NO_CONTENT)
}
