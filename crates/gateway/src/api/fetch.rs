//! Fetch (key 1).
//!
//! A long poll: answered when `min_bytes` are there, when a partition has an error, or after
//! `max_wait_ms`. Waiting costs nothing but memory; appends wake it (storage.md D11).
//!
//! Every Fetch works on a [`FetchSession`]: a new one, which is kept if the client wants to go on with it, or one that
//! was kept (KIP-227). From version 13 on topics are named by id (KIP-516).
//!
//! Deliberate differences from Apache Kafka:
//! - A batch starts at the offset that was asked for, since batches are made from rows.
//! - A partition that does not exist is told at once. Kafka parks the request for the others.
//! - OFFSET_OUT_OF_RANGE comes with the real start and end of the log, where Kafka says -1.
//! - A `max_wait_ms` of 200 and more may end up to 20 ms early, see [`DEADLINE_GRID`].
//! - Two requests of one session at the same time are answered one after the other. Kafka ends the
//!   first with INVALID_FETCH_SESSION_EPOCH.
//! - A batch has the leader epoch in which it is read, not the one in which it was written.
//! - Consumers are sent on to a gateway in their rack (KIP-392) by whichever they ask, not by the leader alone.
//! - A reader of committed records is sent none of aborted transactions, so it gets no list of them. In their place comes a
//!   control batch, over which it goes on.
//!
//! Rules: `ReplicaManager.fetchMessages`, `readFromLog`, `FetchManager`; KIP-74 for the byte limits.

mod offsets_topic;
mod prefetch;

use std::{sync::LazyLock, time::Duration};

use bytes::Bytes;
use kafka_protocol::messages::{
    BrokerId, FetchRequest, FetchResponse, TopicName,
    fetch_response::{EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData},
};
use store::{
    EpochEnd, Isolation, LogEnd, Offset, OffsetsTopic, PartitionKey, ReadError, ReadLimit, Reader, StoreError, Topic,
};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;
use wire::{
    ErrorCode,
    batch::{Compression, recompress},
};

use self::prefetch::Prefetcher;
use super::leader_epoch;
use crate::{
    api::{
        RequestContext,
        broker::{self, Broker},
    },
    error::ApiError,
    fetch_session::{FINAL_EPOCH, FetchSession, INITIAL_EPOCH, NO_SESSION, SessionPartition, TopicKey},
    membership::leader::{leader, replica_in},
    net::budget::AnswerSpace,
};

const READ_COMMITTED: i8 = 1;

/// As a request names it; what Kafka does not know reads all, as there.
pub(super) fn isolation(level: i8) -> Isolation {
    if level == READ_COMMITTED { Isolation::ReadCommitted } else { Isolation::ReadUncommitted }
}

/// First version whose topics have ids instead of names.
const BY_ID: i16 = 13;
/// First version whose clients can read zstd (KIP-110).
const ZSTD: i16 = 10;
/// First version that tells where the leader is (KIP-951).
const LEADERS: i16 = 16;

/// Time that a request waits for memory for its answer at the least; then it is answered without records.
const SPACE_TIME: Duration = Duration::from_secs(1);

/// After this a request is answered with what was read: clients give up after half a minute (`request.timeout.ms`). Then the other
/// partitions have their turn, as the client has them in another order the next time.
const READ_TIME: Duration = Duration::from_secs(5);

/// Between two looks at the topics of a request that waits: nothing wakes it when another gateway, or SQL, deletes one.
const TOPIC_TIME: Duration = Duration::from_secs(1);

/// Requests without records are answered at multiples of this: a thousand idle consumers then wake the
/// gateway fifty times a second and not two thousand times.
const DEADLINE_GRID: Duration = Duration::from_millis(20);

/// There is none in the client's rack, or this is it (KIP-392).
const NO_REPLICA: BrokerId = BrokerId(-1);

/// # Errors
/// [`ApiError`] if a client names a leader epoch or a topic that only Postgres can judge, and it is away; all others are
/// told per partition.
pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &FetchRequest,
) -> Result<FetchResponse, ApiError> {
    let (sessions, by_id) = (&ctx.sessions.fetch, version >= BY_ID);
    let (id, epoch) = (request.session_id, request.session_epoch);
    if matches!(epoch, INITIAL_EPOCH | FINAL_EPOCH) {
        sessions.close(id);
        let (session, response) = fetch_on_new(ctx, version, request).await?;
        let is_kept = epoch == INITIAL_EPOCH;
        return Ok(response.with_session_id(if is_kept { sessions.keep(session, by_id) } else { NO_SESSION }));
    }
    let session = match sessions.resume(id, epoch, by_id) {
        Ok(session) => session,
        Err(code) => return Ok(FetchResponse::default().with_error_code(code.code())),
    };
    let mut session = session.lock().await;
    session.go_on(by_id, request);
    let is_kept = sessions.resize(id, session.len());
    if session.len() == 0 {
        return Ok(fetch_on_new(ctx, version, request).await?.1);
    }
    let response = fetch(ctx, version, request, &mut session).await?;
    Ok(response.with_session_id(if is_kept { id } else { NO_SESSION }))
}

async fn fetch_on_new(
    ctx: &RequestContext,
    version: i16,
    request: &FetchRequest,
) -> Result<(FetchSession, FetchResponse), ApiError> {
    let mut session = FetchSession::new(ctx.shared.store.log.subscribe());
    session.update(version >= BY_ID, request);
    let response = fetch(ctx, version, request, &mut session).await?;
    Ok((session, response))
}

/// Reads what is due in the session, and waits and reads again until there is enough.
async fn fetch(
    ctx: &RequestContext,
    version: i16,
    request: &FetchRequest,
    session: &mut FetchSession,
) -> Result<FetchResponse, ApiError> {
    let epoch = leader_epoch::present(ctx, session.leader_epochs()).await?;
    session.set_leader_epoch(epoch);
    let isolation = isolation(request.isolation_level);
    let deadline = deadline(Instant::now(), request.max_wait_ms);
    // `max_bytes` came with version 3, and 0 or less still returns one batch.
    let max_bytes = usize::try_from(request.max_bytes.min(ctx.fetch_max_bytes())).unwrap_or(0);
    let min_bytes = i64::from(request.min_bytes).min(max_bytes as i64);
    loop {
        // In this order: what is appended from here on is either found by the look, or ends the wait.
        session.subscription.want(min_bytes);
        session.look(&ctx.shared.resolver, ctx.client()).await?;
        let read = read(ctx, session, isolation, &request.rack_id, max_bytes, deadline).await;
        let recovery_epoch = ctx.shared.store.recovery.known_epoch();
        if recovery_epoch > session.leader_epoch().max(0) {
            // The positions were validated against a log that may have been truncated since.
            session.set_leader_epoch(recovery_epoch.max(ctx.shared.store.cluster.leader_epoch()));
            continue;
        }
        let done = read.there as i64 >= min_bytes.min(read.limit as i64) || read.is_urgent() || session.len() == 0;
        if done || Instant::now() >= deadline || ctx.disconnected.is_cancelled() {
            return Ok(response(ctx, version, request, session, read));
        }
        session.subscription.have(read.there as i64);
        if !wait(ctx, session, deadline).await? {
            // What was read stands, there is no need to look again.
            return Ok(response(ctx, version, request, session, read));
        }
    }
}

/// Waits until there may be more to tell; `false`: time is up, or the client is gone.
async fn wait(ctx: &RequestContext, session: &mut FetchSession, deadline: Instant) -> Result<bool, StoreError> {
    loop {
        let until = deadline.min(Instant::now() + TOPIC_TIME);
        match ctx.disconnected.run_until_cancelled(timeout_at(until, session.subscription.moved())).await {
            Some(Ok(())) => return Ok(true),
            Some(Err(_)) if until < deadline => {
                if session.look(&ctx.shared.resolver, ctx.client()).await? {
                    return Ok(true);
                }
            }
            _ => return Ok(false),
        }
    }
}

/// When a request that finds too little is answered: up to [`DEADLINE_GRID`] before its `max_wait_ms` is
/// over, if that is a small part of it, with all others of that time.
fn deadline(now: Instant, max_wait_ms: i32) -> Instant {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    let wait = Duration::from_millis(u64::try_from(max_wait_ms).unwrap_or(0));
    let deadline = now + wait;
    if wait < 10 * DEADLINE_GRID {
        return deadline;
    }
    let beyond = deadline.saturating_duration_since(*START).as_nanos() % DEADLINE_GRID.as_nanos();
    deadline - Duration::from_nanos(beyond as u64)
}

/// The answer with one error, for every partition where the version may have no place for it above them (Kafka:
/// `FetchRequest.getErrorResponse`).
pub(super) fn error_response(version: i16, request: &FetchRequest, code: ErrorCode) -> FetchResponse {
    let topics = request.topics.iter().filter(|_| version < BY_ID).map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| without_records(partition.partition, code, None));
        FetchableTopicResponse::default().with_topic(topic.topic.clone()).with_partitions(partitions.collect())
    });
    FetchResponse::default().with_error_code(code.code()).with_responses(topics.collect())
}

/// What was found for the partitions that are due, by their numbers in the session.
struct Read {
    answers: Vec<(usize, PartitionData)>,
    bytes: usize,
    /// Bytes that count for `min_bytes`: with what a partition's `max_bytes` has kept out (Kafka: `DelayedFetch`).
    there: usize,
    /// Bytes that there may be.
    limit: usize,
}

impl Read {
    fn is_full(&self) -> bool {
        self.bytes > 0 && self.bytes >= self.limit
    }

    /// There is something that the client must know at once: an error, a truncation, or that it is to read elsewhere.
    fn is_urgent(&self) -> bool {
        self.answers.iter().any(|(_, answer)| {
            answer.error_code != 0
                || answer.preferred_read_replica != NO_REPLICA
                || answer.diverging_epoch.end_offset >= 0
        })
    }
}

/// Reads what is due within the byte limits; the first partition with records returns at least one, however large, if
/// there may be any.
async fn read(
    ctx: &RequestContext,
    session: &FetchSession,
    isolation: Isolation,
    rack: &str,
    max_bytes: usize,
    deadline: Instant,
) -> Read {
    if session.due().next().is_none() {
        return Read { answers: Vec::new(), bytes: 0, there: 0, limit: max_bytes };
    }
    let space = reserve(ctx, session, max_bytes, deadline).await;
    let limit = space.as_ref().map_or(0, AnswerSpace::bytes);
    let mut read = Read { answers: Vec::new(), bytes: 0, there: 0, limit };
    let keys = session.due().flat_map(|(number, _)| session.key(number));
    let keys: Vec<PartitionKey> = keys.filter(|key| *key != OffsetsTopic::PARTITION).collect();
    let ends = ctx.shared.store.log.last_ends(&keys).await;
    let turns_away = ctx.shared.shutdown.turns_away();
    let is_elsewhere = !rack.is_empty() && ctx.shared.config.broker_rack.as_deref() != Some(rack);
    let leadership = ctx.shared.store.cluster.leadership().filter(|_| is_elsewhere);
    let late = deadline.max(Instant::now() + READ_TIME);
    let reader = Reader { isolation, role: ctx.session.principal().role().map(|role| &**role) };
    let mut prefetcher = ends.as_ref().ok().map(|ends| Prefetcher::new(&ctx.shared.store.log, session, ends, reader));
    let mut has_news = false;
    for (number, partition) in session.due() {
        let is_done = read.is_full() || has_news && Instant::now() >= late || ctx.disconnected.is_cancelled();
        let key = session.key(number).and_then(|key| {
            if turns_away {
                return Err(ErrorCode::NotLeaderOrFollower);
            }
            let ends = ends.as_ref().map_err(|error| code(ctx, error))?;
            let end = ends.get(&key).copied();
            if end.is_none() && key != OffsetsTopic::PARTITION {
                return Err(ErrorCode::UnknownTopicOrPartition);
            }
            Ok((key, end))
        });
        let left = read.limit.saturating_sub(read.bytes);
        let lacks_space = |(key, _): &(PartitionKey, _)| ctx.shared.store.log.has_rows_above(*key, left);
        let is_done = is_done || read.bytes > 0 && left < partition.max_bytes && key.as_ref().is_ok_and(lacks_space);
        let left = if is_done { 0 } else { left };
        let at_least_one = read.bytes == 0 && read.limit > 0;
        let limit = ReadLimit { max_bytes: partition.max_bytes.min(left), at_least_one };
        let (answer, is_cut) = match (key, leader_epoch::error(partition.leader_epoch, session.leader_epoch())) {
            (Err(code), _) | (_, Some(code)) => (without_records(partition.index, code, None), false),
            (Ok((_, None)), None) => (read_offsets_topic(ctx, partition, limit).await, false),
            (Ok((_, Some(end))), None) if is_done => (answered(partition.index, end, Bytes::new()), false),
            (Ok((key, Some(end))), None) => {
                let topic = session.topic(number).1;
                let nearer = leadership.as_deref().zip(topic).filter(|_| end.contains(partition.offset));
                let nearer = nearer.and_then(|(leadership, topic)| {
                    Some(Broker::new(ctx, replica_in(leadership, rack, topic, partition.index)?)?.id)
                });
                if let Some(nearer) = nearer {
                    let answer = answered(partition.index, end, Bytes::new()).with_preferred_read_replica(nearer);
                    read.answers.push((number, answer));
                    continue;
                }
                let is_compacted = topic.is_some_and(|topic| topic.config.compacted);
                if let Some(prefetcher) = &mut prefetcher {
                    prefetcher.start_after(key, left);
                }
                read_partition(ctx, partition, key, limit, end, is_compacted, reader).await
            }
        };
        let bytes = answer.records.as_ref().map_or(0, Bytes::len);
        has_news |= bytes > 0 || answer.error_code != 0;
        read.bytes += bytes;
        read.there += if is_cut { bytes.max(partition.max_bytes) } else { bytes };
        read.answers.push((number, answer));
    }
    ctx.answer_memory.set(space.map(|space| space.keep(read.bytes)));
    read
}

/// Lets go of what was read before, and waits for memory for the answer.
async fn reserve(
    ctx: &RequestContext,
    session: &FetchSession,
    max_bytes: usize,
    deadline: Instant,
) -> Option<AnswerSpace> {
    ctx.answer_memory.set(None);
    let wanted = max_bytes.max(1).min(session.due().map(|(_, partition)| partition.max_bytes.max(1)).sum());
    let until = deadline.max(Instant::now() + SPACE_TIME);
    timeout_at(until, ctx.shared.limits.budgets.answer(wanted)).await.ok()
}

/// And whether the limit has kept out more.
async fn read_partition(
    ctx: &RequestContext,
    partition: &SessionPartition,
    key: PartitionKey,
    limit: ReadLimit,
    end: LogEnd,
    is_compacted: bool,
    reader: Reader<'_>,
) -> (PartitionData, bool) {
    let fetched_in = (key, partition.last_fetched_epoch);
    match ctx.shared.store.recovery.epoch_ends([fetched_in]).await.map(|ends| ends.get(&fetched_in).copied()) {
        // KIP-595: truncation detection without an OffsetForLeaderEpoch request.
        Ok(Some(EpochEnd { offset: epoch_end, .. })) if epoch_end < partition.offset => {
            let diverging = EpochEndOffset::default().with_epoch(fetched_in.1).with_end_offset(epoch_end.get());
            return (answered(partition.index, end, Bytes::new()).with_diverging_epoch(diverging), false);
        }
        Ok(_) => {}
        Err(error) => return (without_records(partition.index, code(ctx, &error), None), false),
    }
    match ctx.shared.store.log.fetch(key, partition.offset, limit, end, is_compacted, reader).await {
        Ok(fetched) => (answered(partition.index, fetched.end, fetched.records), fetched.is_cut),
        Err(ReadError::OffsetOutOfRange(end)) => {
            (without_records(partition.index, ErrorCode::OffsetOutOfRange, Some(end)), false)
        }
        Err(ReadError::Store(error)) => {
            tracing::debug!(%error, ?key, "fetch failed");
            (without_records(partition.index, code(ctx, &error), None), false)
        }
    }
}

async fn read_offsets_topic(ctx: &RequestContext, partition: &SessionPartition, limit: ReadLimit) -> PartitionData {
    match Box::pin(offsets_topic::read(&ctx.shared.store, partition.offset, limit)).await {
        Ok((end, Some(records))) => answered(partition.index, end, records),
        Ok((end, None)) => without_records(partition.index, ErrorCode::OffsetOutOfRange, Some(end)),
        Err(error) => without_records(partition.index, code(ctx, &error), None),
    }
}

/// Tells what the client does not know yet: of a new session everything.
fn response(
    ctx: &RequestContext,
    version: i16,
    request: &FetchRequest,
    session: &mut FetchSession,
    read: Read,
) -> FetchResponse {
    // Null is "not asked for" (Kafka: `FetchResponse`); with READ_COMMITTED there are none.
    let aborted = || (request.isolation_level == READ_COMMITTED).then(Vec::new);
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    let mut leaders = Vec::new();
    for (number, answer) in read.answers {
        if !session.tell(number, &answer) {
            continue;
        }
        let mut answer = answer.with_aborted_transactions(aborted());
        let (key, topic) = session.topic(number);
        let codec = topic.and_then(|topic| topic.config.compression).unwrap_or(Compression::None);
        answer.records = answer.records.map(|records| compressed(records, codec, version));
        if version >= LEADERS && answer.error_code == ErrorCode::FencedLeaderEpoch.code() {
            leaders.extend(topic.and_then(|topic| name_leader(ctx, topic, &mut answer)));
        }
        let (name, id) = match key {
            TopicKey::Name(name) => (name.clone(), Uuid::nil()),
            TopicKey::Id(id) => (TopicName::default(), *id),
        };
        // One entry for those of a topic that follow each other, as in Kafka: the order is that of the reads.
        match topics.last_mut().filter(|last| last.topic_id == id && last.topic == name) {
            Some(last) => last.partitions.push(answer),
            None => topics.push(
                FetchableTopicResponse::default().with_topic(name).with_topic_id(id).with_partitions(vec![answer]),
            ),
        }
    }
    leaders.sort_by_key(|leader: &NodeEndpoint| leader.node_id.0);
    leaders.dedup_by_key(|leader| leader.node_id.0);
    FetchResponse::default().with_responses(topics).with_node_endpoints(leaders)
}

/// Saves a client with an old leader epoch the question who leads now.
fn name_leader(ctx: &RequestContext, topic: &Topic, answer: &mut PartitionData) -> Option<NodeEndpoint> {
    let leadership = ctx.shared.store.cluster.leadership()?;
    let id = leader(&leadership, topic, answer.partition_index);
    answer.current_leader = LeaderIdAndEpoch::default().with_leader_id(id).with_leader_epoch(leadership.epoch);
    let broker = broker::all(ctx, Some(&*leadership)).into_iter().find(|broker| broker.id == id)?;
    Some(NodeEndpoint::default().with_node_id(id).with_host(broker.host).with_port(broker.port))
}

fn code(ctx: &RequestContext, error: &StoreError) -> ErrorCode {
    match error {
        StoreError::Corrupt(_) => ErrorCode::CorruptMessage,
        error => ctx.store_code(error),
    }
}

/// Of a partition for clients that do not know zstd. What would be more comes as it is stored, as everything does from Apache
/// Kafka 4.
const MOST_INFLATED: usize = 16 * 1024 * 1024;

/// What was stored uncompressed gets the topic's `compression.type`, and clients that do not know zstd get none of it.
/// The limits of the request are those of the records as they were.
pub(super) fn compressed(records: Bytes, wanted: Compression, version: i16) -> Bytes {
    if wanted == Compression::None && version >= ZSTD {
        return records;
    }
    let codec = |stored| match if stored == Compression::None { wanted } else { stored } {
        Compression::Zstd if version < ZSTD => Compression::None,
        codec => codec,
    };
    recompress(records.clone(), MOST_INFLATED, codec).unwrap_or(records)
}

fn answered(index: i32, end: LogEnd, records: Bytes) -> PartitionData {
    PartitionData::default()
        .with_partition_index(index)
        .with_high_watermark(end.high.get())
        .with_last_stable_offset(end.stable.get())
        .with_log_start_offset(end.start.get())
        .with_aborted_transactions(None)
        .with_preferred_read_replica(NO_REPLICA)
        .with_records(Some(records))
}

/// Records are empty and never null: librdkafka takes null for a broken answer (KAFKA-18646).
fn without_records(index: i32, code: ErrorCode, end: Option<LogEnd>) -> PartitionData {
    const UNKNOWN: LogEnd = LogEnd::new(Offset::new(-1), Offset::new(-1));
    answered(index, end.unwrap_or(UNKNOWN), Bytes::new()).with_error_code(code.code())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_waits_end_together_and_never_late() {
        let start = Instant::now() + Duration::from_secs(60);
        let mut ends = std::collections::BTreeSet::new();
        for ms in 0..100 {
            let now = start + Duration::from_millis(ms);
            let end = deadline(now, 500);
            let last = now + Duration::from_millis(500);
            assert!(end <= last && end > last - DEADLINE_GRID, "{ms}");
            ends.insert(end);
            assert_eq!(deadline(now, 199), now + Duration::from_millis(199), "too short to be cut");
            assert_eq!(deadline(now, -1), now);
        }
        assert!((5..=6).contains(&ends.len()), "100 ms have so many multiples of the grid: {}", ends.len());
    }
}
