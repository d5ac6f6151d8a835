//! Lists and aborts open transactions.

use store::{DescribedTransaction, PartitionKey, Producer, TransactionError, TransactionState};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
};
use crate::{
    acl::{Operation, Resource},
    error::Refusal,
};

/// The open transactions that the caller may describe, oldest first, without the topics that it may not.
pub(crate) async fn list_open(
    caller: Caller<'_>,
    request: &ListRequest,
) -> Result<Listing<DescribedTransaction>, Refusal> {
    let mut open = caller.shared.store.transactions.describe(None).await?;
    open.retain(|one| {
        one.state == TransactionState::Ongoing
            && request.matches(&one.transactional_id)
            && caller.client().is_allowed(Operation::Describe, Resource::TransactionalId(&one.transactional_id))
    });
    open.sort_by_key(|one| one.started_ms);
    let mut page = request.page(open);
    page.items.iter_mut().for_each(|one| one.partitions.retain(|(topic, _)| caller.may_describe_topic(topic)));
    Ok(page)
}

/// An abort needs ALTER or CLUSTER_ACTION on the cluster (KIP-664).
pub(crate) fn authorize_abort(caller: Caller<'_>) -> Result<(), ErrorCode> {
    if caller.client().is_allowed(Operation::Alter, Resource::Cluster) {
        return Ok(());
    }
    caller.client().authorize(Operation::ClusterAction, Resource::Cluster)
}

/// Aborts the transaction that `producer` has open under this ID, and fences the producer.
pub(crate) async fn abort(caller: Caller<'_>, transactional_id: &str, producer: Producer) -> Result<(), Refusal> {
    authorize_abort(caller)?;
    let store = &caller.shared.store;
    let ended = || Refusal::new(ErrorCode::InvalidTxnState, "the transaction has already ended");
    let unknown =
        || Refusal::new(ErrorCode::ResourceNotFound, format!("transactional ID {transactional_id} does not exist"));
    let open = store.transactions.describe(Some(&[transactional_id])).await?.pop().ok_or_else(unknown)?;
    if open.state != TransactionState::Ongoing {
        return Err(ended());
    }
    if open.producer != producer {
        let message = "the open transaction has another producer ID or epoch, so it is not the one that you selected";
        return Err(Refusal::new(ErrorCode::InvalidTxnState, message));
    }
    let names: Vec<&str> = open.partitions.iter().map(|(topic, _)| topic.as_str()).collect();
    let topics = store.catalog.topics(&names).await?.into_iter().zip(&open.partitions);
    let keys: Vec<_> = topics.filter_map(|(topic, (_, index))| Some(PartitionKey::new(topic?.id, *index))).collect();
    if keys.is_empty() {
        let message = "the transaction has no partitions and blocks no reader; it is aborted when it times out";
        return Err(Refusal::new(ErrorCode::InvalidTxnState, message));
    }
    store.abort_hanging(producer, &keys).await.map_err(|error| match error {
        TransactionError::Store(error) => error.into(),
        _ => ended(),
    })
}
