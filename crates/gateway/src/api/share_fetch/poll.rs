//! The long poll of a ShareFetch.

use std::{collections::HashMap, sync::Arc, time::Duration};

use store::{LogEnd, PartitionKey, StoreError, Topic, TopicRef};
use tokio::time::{Instant, sleep_until, timeout_at};
use wire::ErrorCode;

use super::{acquire::Acquirer, max_wait, start::start};
use crate::{
    acl::Operation,
    api::share_request::{Failure, by_topic},
    share_session::{Eagerness, INITIAL_EPOCH, POLL_INTERVAL, SharePartition},
};

/// Minimum time that a request waits for response memory, before it returns without records.
const MEMORY_WAIT: Duration = Duration::from_secs(1);

/// A request that holds records waits for `MinBytes` for at most the lock duration divided by this.
const LOCK_WAIT_DIVISOR: u32 = 4;

/// The partitions of one topic that the request may acquire from.
struct Source {
    topic: Arc<Topic>,
    partitions: Vec<PartitionKey>,
}

/// Acquires records until the request has enough, a partition fails, or its time is up.
pub(super) async fn poll(acquirer: &mut Acquirer<'_>, partitions: &[SharePartition]) {
    if let Err(error) = try_poll(acquirer, partitions).await {
        if error.is_contended() {
            // The conflict may be the deletion of a topic, which has its own error code.
            let topics: Vec<_> =
                partitions.chunk_by(|a, b| a.topic_id == b.topic_id).map(|of| of[0].topic_id).collect();
            if acquirer.ctx.refresh(topics.into_iter().map(TopicRef::Id)).await.is_ok() {
                let _ = resolve(acquirer, partitions).await;
            }
        }
        let failure = Failure::of_store(acquirer.ctx, &error);
        partitions.iter().for_each(|partition| acquirer.fail(*partition, failure));
    }
}

async fn try_poll(acquirer: &mut Acquirer<'_>, partitions: &[SharePartition]) -> Result<(), StoreError> {
    let (ctx, request, session) = (acquirer.ctx, acquirer.request, acquirer.session);
    let mut deadline = Instant::now() + max_wait(request);
    let mut sources = resolve(acquirer, partitions).await?;
    if sources.is_empty() || request.max_records <= 0 || request.max_bytes <= 0 {
        return Ok(());
    }
    if let Some(role) = acquirer.reader.role {
        // A failed read after the acquisition would use up the records' delivery attempts.
        ctx.shared.store.log.check_read_privilege(role).await?;
    }
    start_topics(acquirer, &mut sources).await?;
    let first = session.next_rotation().checked_rem(sources.len()).unwrap_or(0);
    sources.rotate_left(first);
    let keys: Vec<_> = sources.iter().flat_map(|source| source.partitions.iter().copied()).collect();
    let mut subscription = ctx.shared.store.log.subscribe();
    keys.iter().enumerate().for_each(|(number, key)| subscription.watch(number, Some(*key)));
    // A short wait may include no poll, and a new session has seen none.
    let must_query =
        max_wait(request) <= POLL_INTERVAL || request.min_bytes <= 0 || request.share_session_epoch == INITIAL_EPOCH;
    let mut eagerness = if must_query { Eagerness::Always } else { Eagerness::Arriving };
    while !keys.is_empty() && !acquirer.is_abandoned() {
        // Before the attempt, so that every later change ends the wait.
        let signaled = session.availability.signaled();
        subscription.want(acquirer.missing_bytes());
        let ends = ctx.shared.store.log.last_ends(&keys).await?;
        let has_room = attempt(acquirer, &sources, &ends, eagerness, deadline).await;
        let now = Instant::now();
        if acquirer.has_records() {
            let lock_duration = Duration::from_millis(acquirer.config.lock_duration_ms.unsigned_abs().into());
            deadline = deadline.min(now + lock_duration / LOCK_WAIT_DIVISOR);
        }
        if !has_room || acquirer.missing_bytes() <= 0 || now >= deadline {
            break;
        }
        acquirer.apply_acknowledgements().await;
        acquirer.idle.get_or_insert_with(|| session.availability.register_idle());
        tokio::select! {
            () = subscription.moved() => {}
            () = signaled => {}
            () = sleep_until(deadline.min(session.availability.next_poll(&keys, now))) => {}
            () = ctx.disconnected.cancelled() => {}
            () = session.closed.cancelled() => {}
        }
        eagerness = Eagerness::Waiting;
        if !revalidate(acquirer, &sources).await? {
            break;
        }
    }
    Ok(())
}

/// Authorizes the partitions, and records the errors of those that cannot be fetched.
async fn resolve(acquirer: &mut Acquirer<'_>, partitions: &[SharePartition]) -> Result<Vec<Source>, StoreError> {
    let ctx = acquirer.ctx;
    let topics = by_topic(partitions.iter().map(|partition| (*partition, partition.index)));
    let wanted: Vec<_> = topics.iter().map(|(id, indexes)| (TopicRef::Id(*id), indexes.iter().copied())).collect();
    let resolved = ctx.resolve_partitions(Operation::Read, wanted.into_iter()).await?;
    let turns_away = !partitions.is_empty() && ctx.shared.shutdown.turns_away();
    let mut sources = Vec::with_capacity(topics.len());
    for ((topic_id, indexes), resolved) in topics.into_iter().zip(resolved) {
        let mut partitions = Vec::with_capacity(indexes.len());
        for index in indexes {
            match resolved.partition(index) {
                Ok(key) if !turns_away => partitions.push(key),
                key => {
                    let code = key.err().unwrap_or(ErrorCode::NotLeaderOrFollower);
                    acquirer.fail(SharePartition { topic_id, index }, code.into());
                }
            }
        }
        if let (Ok(topic), false) = (resolved.into_topic(), partitions.is_empty()) {
            sources.push(Source { topic, partitions });
        }
    }
    Ok(sources)
}

/// Returns false if a topic was deleted or forbidden during the wait, or the gateway is shutting down.
async fn revalidate(acquirer: &mut Acquirer<'_>, sources: &[Source]) -> Result<bool, StoreError> {
    let ctx = acquirer.ctx;
    let wanted: Vec<_> = sources.iter().map(|source| TopicRef::Id(source.topic.topic_id)).collect();
    let resolved = ctx.resolve(Operation::Read, wanted.into_iter()).await?;
    let leaving = ctx.shared.shutdown.turns_away().then_some(ErrorCode::NotLeaderOrFollower);
    let mut is_valid = true;
    for (source, resolved) in sources.iter().zip(resolved) {
        if let Some(code) = resolved.topic().err().or(leaving) {
            acquirer.fail_all(&source.topic, &source.partitions, code.into());
            is_valid = false;
        }
    }
    Ok(is_valid)
}

/// Starts the topics that are new to the session, and removes those that the group cannot read.
async fn start_topics(acquirer: &mut Acquirer<'_>, sources: &mut Vec<Source>) -> Result<(), StoreError> {
    let session = acquirer.session;
    for Source { topic, partitions } in std::mem::take(sources) {
        if !session.is_started(topic.topic_id) {
            if let Err(failure) = start(acquirer.ctx, &session.group_id, &topic).await? {
                acquirer.fail_all(&topic, &partitions, failure);
                continue;
            }
            session.set_started(topic.topic_id);
        }
        acquirer.include(&topic, &partitions);
        sources.push(Source { topic, partitions });
    }
    Ok(())
}

/// Acquires from the partitions that are due. Returns whether the response has room for more records.
async fn attempt(
    acquirer: &mut Acquirer<'_>,
    sources: &[Source],
    ends: &HashMap<PartitionKey, LogEnd>,
    eagerness: Eagerness,
    deadline: Instant,
) -> bool {
    let (ctx, availability) = (acquirer.ctx, &acquirer.session.availability);
    let memory = ctx.shared.limits.budgets.answer(acquirer.max_bytes);
    let memory = timeout_at(deadline.max(Instant::now() + MEMORY_WAIT), memory);
    let Some(Ok(space)) = ctx.disconnected.run_until_cancelled(memory).await else { return false };
    // Topics without a backlog go first, so that the others can use what they leave.
    let mut order: Vec<_> = sources.iter().map(|it| (availability.has_backlog(&it.partitions), it)).collect();
    order.sort_by_key(|(has_backlog, _)| *has_backlog);
    let mut backlogs = order.iter().filter(|(has_backlog, _)| *has_backlog).count();
    for (has_backlog, source) in order {
        backlogs -= usize::from(has_backlog);
        if !acquirer.has_room(space.bytes()) {
            break;
        }
        let candidates = source.partitions.iter().filter_map(|key| {
            // Acknowledging takes a statement anyway, and may free records or record locks.
            let eagerness = if acquirer.is_acknowledging(*key) { Eagerness::Always } else { eagerness };
            Some((*key, *ends.get(key)?, eagerness))
        });
        if let Some(claim) = availability.claim(candidates, Instant::now()) {
            acquirer.acquire(&source.topic, claim, ends, space.bytes(), backlogs + 1).await;
        }
    }
    let has_room = acquirer.has_room(space.bytes());
    ctx.answer_memory.set(Some(space.keep(acquirer.bytes())));
    has_room
}
