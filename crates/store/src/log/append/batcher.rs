//! What waits to be written, by partition.

use std::{
    collections::{HashMap, VecDeque, hash_map::Entry},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use tokio::{
    sync::{Notify, oneshot},
    time::sleep,
};
use tracing::Span;

use super::{
    capacity::{Capacity, RowLimit},
    memory::PartitionMemory,
    types::{Append, AppendError, Appended},
};
use crate::partition::PartitionKey;

/// While a transaction is under way, less than this many bytes of records wait for the next one of
/// the same writer: many small ones cost more than they gain.
const WORTH_A_WRITER: usize = 32 * 1024;
/// But not longer than this; the transaction may be waiting for somebody's lock.
const LONGEST_WAIT: Duration = Duration::from_millis(5);

/// One batch and who waits for it.
pub(super) struct Pending {
    pub(super) append: Append,
    pub(super) reply: oneshot::Sender<Result<Appended, AppendError>>,
    /// Of the request that it came with, if there are traces.
    pub(super) request: Span,
    pub(super) queued_at: Instant,
}

/// The batches of one partition that a writer has taken, with the partition's memory. Dropping it gives
/// the partition back. What is pending then was not answered, as after a panic, and maybe it is written:
/// its producers are told to try again.
pub(super) struct Work {
    batcher: Arc<Batcher>,
    pub(super) partition: PartitionKey,
    pub(super) pending: VecDeque<Pending>,
    /// What follows when `pending` is answered.
    pub(super) later: VecDeque<Pending>,
    pub(super) memory: PartitionMemory,
    pub(super) line: Line,
    /// A row that it needs may be locked. It is retried alone, so that it rolls back no other partition again.
    pub(super) is_isolated: bool,
    is_large: bool,
    locked_since: Option<Instant>,
    is_locked: bool,
}

impl Work {
    /// Makes all of it pending.
    pub(super) fn join(&mut self) {
        self.pending.append(&mut self.later);
    }

    /// Puts all of it in front of the queue again, of which nothing was written, since the partition's lock
    /// was not free.
    pub(super) fn requeue(mut self) {
        self.join();
        self.is_locked = true;
        self.locked_since.get_or_insert_with(Instant::now);
    }

    /// Makes all batches of the partition pending, including those that are still queued.
    pub(super) fn take_queued(&mut self) {
        self.join();
        let mut state = self.batcher.lock();
        let Some(queue) = state.queues.get_mut(&self.partition) else { return };
        let mut queued = std::mem::take(&mut queue.pending);
        state.bytes -= queued.iter().map(Pending::bytes).sum::<usize>();
        self.pending.append(&mut queued);
    }

    /// For how long the partition's lock has been somebody else's.
    pub(super) fn locked_for(&self) -> Duration {
        self.locked_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        if !self.is_locked {
            self.join();
            let unanswered = std::mem::take(&mut self.pending);
            if !unanswered.is_empty() {
                self.memory.forget();
            }
            unanswered.iter().for_each(|pending| self.memory.producers.refused(&pending.append.batch.header, true));
        }
        Arc::clone(&self.batcher).put_back(self);
    }
}

#[derive(Default)]
struct Queue {
    pending: VecDeque<Pending>,
    memory: PartitionMemory,
    with_writer: bool,
    is_isolated: bool,
    /// Its lock was not free then, nor at any look since.
    locked_since: Option<Instant>,
}

impl Queue {
    /// Takes what is pending, which is not to be written.
    fn refuse(&mut self) -> VecDeque<Pending> {
        self.pending.iter().for_each(|pending| self.memory.producers.refused(&pending.append.batch.header, true));
        self.locked_since = None;
        std::mem::take(&mut self.pending)
    }
}

/// Partitions that have pending batches and are with no writer stand in one of two lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Line {
    /// For the writers, who wait for nobody's lock.
    Ready,
    /// Their locks were not free: for the one writer that waits for them.
    Locked,
}

#[derive(Default)]
struct Waiting {
    /// In the order of arrival.
    partitions: VecDeque<PartitionKey>,
    /// How many were taken from here and are not back.
    with_writers: usize,
    /// How many of them have a large batch.
    large: usize,
}

#[derive(Default)]
struct State {
    queues: HashMap<PartitionKey, Queue>,
    ready: Waiting,
    locked: Waiting,
    /// Bytes of records in all queues.
    bytes: usize,
    /// When the last work that was ready was taken.
    taken_at: Option<Instant>,
    row_limit: RowLimit,
    closed: bool,
}

/// A partition's part of what a writer takes.
struct Taken {
    partition: PartitionKey,
    pending: VecDeque<Pending>,
    memory: PartitionMemory,
    locked_since: Option<Instant>,
}

/// What a writer does next.
enum Turn {
    Work(Vec<Work>),
    /// What is ready is left to the writer at work, for so long.
    Pause(Duration),
    Wait,
    End,
}

/// The queue between the connections and the writers. Its size is bounded by the bytes of requests
/// that the gateway admits.
#[derive(Default)]
pub(in crate::log) struct Batcher {
    state: Mutex<State>,
    /// Wakes the writer that came last: what its session of Postgres needs is still in the caches.
    wake: Notify,
    /// Wakes the one that waits for locks.
    wake_waiting: Notify,
    wake_spare: Notify,
}

impl Batcher {
    pub(super) fn submit(&self, append: Append, reply: oneshot::Sender<Result<Appended, AppendError>>) {
        let partition = append.partition;
        let mut state = self.lock();
        if state.closed {
            drop(state);
            let _ = reply.send(Err(AppendError::ShuttingDown));
            return;
        }
        let queue = state.queues.entry(partition).or_default();
        let was_idle = queue.pending.is_empty() && !queue.with_writer;
        let bytes = append.bytes();
        queue.pending.push_back(Pending { append, reply, request: Span::current(), queued_at: Instant::now() });
        state.bytes += bytes;
        if was_idle {
            state.ready.partitions.push_back(partition);
            self.notify_spare(&state);
            drop(state);
            self.wake.notify_last();
        }
    }

    pub(super) fn close(&self) {
        self.lock().closed = true;
        self.wake_spare.notify_one();
        self.wake.notify_last();
        self.wake_waiting.notify_one();
    }

    /// Waits for work; `None` when the batcher is closed and empty.
    pub(super) async fn take(self: &Arc<Self>, line: Line, max_bytes: usize) -> Option<Vec<Work>> {
        loop {
            match self.turn(line, max_bytes) {
                Turn::Work(work) => return Some(work),
                Turn::Pause(pause) => sleep(pause).await,
                Turn::Wait if line == Line::Locked => self.wake_waiting.notified().await,
                Turn::Wait => self.wake.notified().await,
                Turn::End => return None,
            }
        }
    }

    /// Waits for ordinary batches in a line whose writer is busy with a large batch; `None` as for [`Batcher::take`].
    pub(super) async fn take_spare(self: &Arc<Self>, max_bytes: usize) -> Option<Vec<Work>> {
        loop {
            for line in [Line::Ready, Line::Locked] {
                let mut state = self.lock();
                if state.has_ended() {
                    return None;
                }
                let taken = if state.line(line).large > 0 { state.take(line, max_bytes, false) } else { Vec::new() };
                if !taken.is_empty() {
                    return Some(self.work(line, taken));
                }
            }
            self.wake_spare.notified().await;
        }
    }

    fn notify_spare(&self, state: &State) {
        if state.ready.large + state.locked.large > 0 || state.has_ended() {
            self.wake_spare.notify_one();
        }
    }

    /// Sizes later transactions by the duration of one that wrote `rows`.
    pub(super) fn record_duration(&self, rows: usize, elapsed: Duration) {
        if let Some(limit) = RowLimit::measured(rows, elapsed) {
            self.lock().row_limit = limit;
        }
    }

    fn turn(self: &Arc<Self>, line: Line, max_bytes: usize) -> Turn {
        let mut state = self.lock();
        if line == Line::Ready
            && let Some(pause) = state.pause()
        {
            return Turn::Pause(pause);
        }
        let work = self.work(line, state.take(line, max_bytes, true));
        self.notify_spare(&state);
        let ended = state.has_ended();
        let more = !state.ready.partitions.is_empty();
        drop(state);
        if more || ended {
            self.wake.notify_last(); // the next writer's turn, to work or to end
        }
        if ended {
            self.wake_waiting.notify_one();
        }
        match work.is_empty() {
            false => Turn::Work(work),
            true if ended => Turn::End,
            true => Turn::Wait,
        }
    }

    fn work(self: &Arc<Self>, line: Line, taken: Vec<Taken>) -> Vec<Work> {
        let work = |Taken { partition, pending, memory, locked_since }| Work {
            batcher: Arc::clone(self),
            is_isolated: false,
            is_large: pending.front().is_some_and(Pending::is_large),
            partition,
            pending,
            later: VecDeque::new(),
            memory,
            line,
            locked_since,
            is_locked: false,
        };
        taken.into_iter().map(work).collect()
    }

    fn put_back(&self, work: &mut Work) {
        let mut state = self.lock();
        state.line(work.line).with_writers -= 1;
        state.line(work.line).large -= usize::from(work.is_large);
        state.bytes += work.pending.iter().map(Pending::bytes).sum::<usize>();
        let Entry::Occupied(mut entry) = state.queues.entry(work.partition) else { return };
        let queue = entry.get_mut();
        queue.memory = std::mem::take(&mut work.memory);
        queue.with_writer = false;
        queue.is_isolated = work.is_isolated && work.is_locked;
        queue.locked_since = work.locked_since.filter(|_| work.is_locked);
        for pending in work.pending.drain(..).rev() {
            queue.pending.push_front(pending);
        }
        let line = if work.is_locked { Line::Locked } else { Line::Ready };
        let is_empty = queue.pending.is_empty();
        if !is_empty {
            state.line(line).partitions.push_back(work.partition);
        }
        self.notify_spare(&state);
        let has_ended = state.has_ended();
        drop(state);
        if has_ended || !is_empty && line == Line::Ready {
            self.wake.notify_last();
        }
        if !is_empty && line == Line::Locked {
            self.wake_waiting.notify_one();
        }
    }

    /// Of records that no writer has taken.
    pub(in crate::log) fn queued_bytes(&self) -> usize {
        self.lock().bytes
    }

    /// Forgets partitions of a deleted topic that have nothing queued.
    pub(in crate::log) fn forget_topic(&self, topic_id: i64) {
        self.lock().queues.retain(|partition, queue| {
            partition.topic_id != topic_id || queue.with_writer || !queue.pending.is_empty()
        });
    }

    /// Takes everything that stands in a line, so that it can be refused.
    pub(super) fn take_pending(&self, line: Line) -> Vec<Pending> {
        let mut state = self.lock();
        let partitions = std::mem::take(&mut state.line(line).partitions);
        let pending: Vec<Pending> = partitions
            .into_iter()
            .filter_map(|partition| state.queues.get_mut(&partition).map(Queue::refuse))
            .flatten()
            .collect();
        state.bytes -= pending.iter().map(Pending::bytes).sum::<usize>();
        pending
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // Each operation leaves the state whole, so a panic elsewhere does no harm to it.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Pending {
    fn is_large(&self) -> bool {
        self.append.is_large()
    }

    fn bytes(&self) -> usize {
        self.append.bytes()
    }
}

impl State {
    /// How long to leave what is ready to the writer that is at work.
    fn pause(&self) -> Option<Duration> {
        if self.ready.partitions.is_empty() || self.ready.with_writers == 0 || self.bytes >= WORTH_A_WRITER {
            return None;
        }
        LONGEST_WAIT.checked_sub(self.taken_at?.elapsed()).filter(|pause| !pause.is_zero())
    }

    fn line(&mut self, line: Line) -> &mut Waiting {
        match line {
            Line::Ready => &mut self.ready,
            Line::Locked => &mut self.locked,
        }
    }

    /// Nothing is to be written any more; what a writer has may come back to either line.
    fn has_ended(&self) -> bool {
        self.closed
            && [&self.ready, &self.locked].iter().all(|line| line.partitions.is_empty() && line.with_writers == 0)
    }

    /// Takes the batches of a line that fit into one transaction. Partitions that do not fit keep their positions.
    fn take(&mut self, line: Line, max_bytes: usize, accepts_large: bool) -> Vec<Taken> {
        let (mut taken, mut skipped) = (Vec::new(), Vec::new());
        let mut capacity = Capacity::new(max_bytes, self.row_limit, accepts_large);
        while !capacity.is_full()
            && let Some(partition) = self.line(line).partitions.pop_front()
        {
            let Some(queue) = self.queues.get_mut(&partition) else { continue };
            let may_join = taken.is_empty() || !queue.is_isolated;
            let count = queue.pending.iter().take_while(|next| may_join && capacity.admit(&next.append)).count();
            if count == 0 {
                skipped.push(partition);
                continue;
            }
            queue.with_writer = true;
            let (pending, memory) = (queue.pending.drain(..count).collect(), std::mem::take(&mut queue.memory));
            taken.push(Taken { partition, pending, memory, locked_since: queue.locked_since });
            if queue.is_isolated {
                break;
            }
        }
        skipped.into_iter().rev().for_each(|partition| self.line(line).partitions.push_front(partition));
        self.bytes -= capacity.bytes;
        self.line(line).large +=
            taken.iter().filter(|item| item.pending.front().is_some_and(Pending::is_large)).count();
        self.line(line).with_writers += taken.len();
        if !taken.is_empty() && line == Line::Ready {
            self.taken_at = Some(Instant::now());
        }
        taken
    }
}

#[cfg(test)]
mod tests {
    use wire::batch::{BatchBuilder, ProduceLimits, ProducedBatch, ProducerFields, TimestampType};

    use super::*;
    use crate::record::StorageFormat;

    fn submit(batcher: &Batcher, partition: i32, bytes: usize) {
        let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
        builder.push(0, 0, None, Some(&vec![0; bytes]), [].into_iter()).unwrap();
        let limits = ProduceLimits { max_batch_bytes: 1 << 20, max_decompressed_bytes: 1 << 20 };
        let batch = ProducedBatch::validate(builder.finish_as(&ProducerFields::default()).unwrap(), limits).unwrap();
        let partition = PartitionKey::new(1, partition);
        batcher.submit(
            Append {
                partition,
                batch,
                format: StorageFormat::Rows,
                log_append_time: false,
                scheduling: crate::Scheduling::None,
                unique_window_ms: None,
                transactional_id: None,
                begins_at_zero: false,
                role: None,
                reservation: Box::new(()),
            },
            oneshot::channel().0,
        );
    }

    #[tokio::test]
    async fn little_waits_for_the_writer_that_is_at_work_but_not_for_long() {
        let batcher = Arc::new(Batcher::default());
        submit(&batcher, 0, 10);
        assert_eq!(batcher.lock().pause(), None, "nobody is at work");
        let start = Instant::now();
        let first = batcher.take(Line::Ready, 1 << 20).await.unwrap();
        submit(&batcher, 1, 10);
        let pause = batcher.lock().pause();
        assert!(pause.map_or(start.elapsed() >= LONGEST_WAIT, |pause| pause <= LONGEST_WAIT));
        submit(&batcher, 2, WORTH_A_WRITER);
        assert_eq!(batcher.lock().pause(), None, "enough for another one");
        let start = Instant::now();
        let second = batcher.take(Line::Ready, 1 << 20).await.unwrap();
        assert_eq!(second.len(), 2);

        submit(&batcher, 3, 10);
        let third = batcher.take(Line::Ready, 1 << 20).await.unwrap();
        assert_eq!(third.len(), 1, "though both are still at work");
        assert!(start.elapsed() >= LONGEST_WAIT / 2);
        drop((first, second));
        let counts = |state: MutexGuard<'_, State>| (state.bytes > 0, state.ready.with_writers);
        assert_eq!(counts(batcher.lock()), (false, 1));
        third.into_iter().for_each(Work::requeue);
        assert_eq!(counts(batcher.lock()), (true, 0));
    }

    #[tokio::test]
    async fn what_is_locked_is_left_to_the_writer_that_waits_and_nobody_ends_before_it() {
        let batcher = Arc::new(Batcher::default());
        submit(&batcher, 0, 10);
        let locked = batcher.take(Line::Ready, 1 << 20).await.unwrap();
        locked.into_iter().for_each(Work::requeue);
        submit(&batcher, 0, 20);
        batcher.close();
        assert!(matches!(batcher.turn(Line::Ready, 1 << 20), Turn::Wait));
        let waited_for = batcher.take(Line::Locked, 1 << 20).await.unwrap();
        assert_eq!((waited_for.len(), waited_for[0].pending.len()), (1, 2), "in their order");
        assert!(matches!(batcher.turn(Line::Locked, 1 << 20), Turn::Wait));
        drop(waited_for);
        let ended = [Line::Ready, Line::Locked].map(|line| batcher.take(line, 1 << 20));
        assert!(futures::future::join_all(ended).await.iter().all(Option::is_none));
    }
}
