//! Bounds the bytes of requests and of Fetch answers in memory, for the whole process.
//!
//! A request's bytes are reserved as they arrive, so that claiming a large frame costs others
//! nothing, and given back when its answer has been written. When a budget is used up, connections
//! stop reading, TCP pushes back to the clients, and nothing is refused; one connection at a time
//! may go on beyond the budget, or requests that have half arrived would wait for one another.
//! Produce has a budget of its own, so that neither kind of traffic can keep the other from being
//! served.
//!
//! Requests that have not arrived completely cannot fill a budget: see [`Intake`].
//!
//! Decompressed batches count against the Produce budget too: see [`BatchMemory`].
//!
//! A Fetch answer is held until its client has taken it. It gets a part of what is free, never all
//! of it: clients that do not read their answers make those of others smaller at first.

use std::sync::{
    Arc, Mutex, PoisonError,
    atomic::{AtomicUsize, Ordering},
};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

pub(crate) use super::intake::Evicted;
use super::{
    batch_memory::BatchMemory,
    intake::{Intake, Ticket},
};
use crate::config::LimitsConfig;

/// The budgets of the process.
#[derive(Debug, Clone)]
pub(crate) struct Budgets {
    produce: Budget,
    other: Budget,
    /// Of clients that have not logged in: they may not take what others need.
    strangers: Budget,
    pub(crate) batches: BatchMemory,
    answers: Arc<Semaphore>,
}

#[derive(Debug, Clone)]
struct Budget {
    total: usize,
    bytes: Arc<Semaphore>,
    /// One place, for the request that goes on when the bytes are used up.
    beyond: Arc<Semaphore>,
    intake: Arc<Intake>,
    /// The part of `bytes` that partly received requests hold.
    partial: Arc<AtomicUsize>,
}

/// Bytes of all requests of clients that have not logged in.
const STRANGERS_BYTES: u64 = 16 * 1024 * 1024;

/// The part of the free bytes that one Fetch answer may take.
const ANSWER_PART: usize = 8;
/// Bytes that an answer may take even if they are more than its part: it waits until they are free.
const LEAST_ANSWER: usize = 1024 * 1024;

/// The longest time that a producer is asked to wait before its next request.
const LONGEST_THROTTLE_MS: usize = 1_000;

/// Bytes that are given back when this is dropped.
#[derive(Debug)]
pub(crate) struct Reserved(#[expect(dead_code, reason = "held for its drop")] Option<OwnedSemaphorePermit>);

impl Budgets {
    pub(crate) fn new(config: &LimitsConfig) -> Self {
        let bytes = |bytes: u64| {
            let permits = usize::try_from(bytes).unwrap_or(usize::MAX).min(Semaphore::MAX_PERMITS);
            Arc::new(Semaphore::new(permits))
        };
        let budget = |limit: u64| {
            let bytes = bytes(limit);
            let total = bytes.available_permits();
            let (beyond, intake) = (Arc::new(Semaphore::new(1)), Arc::new(Intake::new(total)));
            Budget { total, bytes, beyond, intake, partial: Arc::default() }
        };
        let produce = budget(config.produce_memory_bytes);
        Self {
            batches: BatchMemory::new(produce.bytes.clone()),
            produce,
            other: budget(config.other_memory_bytes),
            strangers: budget(STRANGERS_BYTES),
            answers: bytes(config.fetch_memory_bytes),
        }
    }

    /// For a Produce request of which nothing has arrived yet.
    pub(crate) fn produce(&self) -> Arriving {
        self.produce.arriving()
    }

    /// `throttle_time_ms` of a Produce answer: 0 while half of the memory is free, and more the less there is.
    /// Postgres takes records more slowly then than they come; producers that heed it keep them on their side, and
    /// those that do not wait in their sockets once the memory is used up. Partly received requests do not count,
    /// or slow senders would throttle other producers.
    pub(crate) fn produce_throttle_ms(&self) -> i32 {
        let half = (self.produce.total / 2).max(1);
        let free = self.produce.bytes.available_permits() + self.produce.partial.load(Ordering::Relaxed);
        let lacking = half.saturating_sub(free);
        (lacking as u64 * LONGEST_THROTTLE_MS as u64 / half as u64) as i32
    }

    /// The same for a request of any other API.
    pub(crate) fn other(&self) -> Arriving {
        self.other.arriving()
    }

    /// The same for one of a client that has not logged in.
    pub(crate) fn stranger(&self) -> Arriving {
        self.strangers.arriving()
    }

    /// Waits for memory for an answer of at most `wanted` bytes.
    pub(crate) async fn answer(&self, wanted: usize) -> AnswerSpace {
        let part = (self.answers.available_permits() / ANSWER_PART).max(LEAST_ANSWER);
        let permits = u32::try_from(wanted.min(part)).unwrap_or(u32::MAX);
        AnswerSpace(self.answers.clone().acquire_many_owned(permits).await.ok())
    }
}

impl Budget {
    fn arriving(&self) -> Arriving {
        Arriving { budget: self.clone(), bytes: None, beyond: None, partial: None }
    }
}

/// What a request that is being read holds of its budget, until its answer has been written.
#[derive(Debug)]
pub(crate) struct Arriving {
    budget: Budget,
    bytes: Option<OwnedSemaphorePermit>,
    beyond: Option<OwnedSemaphorePermit>,
    partial: Option<Partial>,
}

/// A request of which the client has yet to send some bytes.
#[derive(Debug)]
struct Partial {
    ticket: Ticket,
    size: usize,
    held: usize,
    held_by_all: Arc<AtomicUsize>,
}

impl Drop for Partial {
    fn drop(&mut self) {
        self.held_by_all.fetch_sub(self.held, Ordering::Relaxed);
    }
}

impl Arriving {
    /// Marks a request of `size` bytes as partly received, until [`Arriving::complete`].
    pub(crate) fn expect(&mut self, size: usize) {
        let Budget { intake, partial, .. } = &self.budget;
        self.partial = Some(Partial { ticket: intake.begin(size), size, held: 0, held_by_all: partial.clone() });
    }

    /// A request that has outgrown its lane now counts in full if the budget has room, so that the shortage is visible.
    pub(crate) fn complete(&mut self) {
        let Some(partial) = self.partial.take().filter(|_| self.beyond.is_some()) else { return };
        let missing = u32::try_from(partial.size.saturating_sub(partial.held)).unwrap_or(u32::MAX);
        if let Ok(rest) = self.budget.bytes.clone().try_acquire_many_owned(missing) {
            self.add(rest);
            self.beyond = None;
        }
    }

    fn add(&mut self, more: OwnedSemaphorePermit) {
        match &mut self.bytes {
            Some(bytes) => bytes.merge(more),
            None => self.bytes = Some(more),
        }
    }

    /// Awaits bytes from the client. `length` returns their number.
    pub(crate) async fn receive<T>(
        &self,
        read: impl Future<Output = T>,
        length: impl FnOnce(&T) -> usize,
    ) -> Result<T, Evicted> {
        match &self.partial {
            Some(partial) => partial.ticket.receive(read, length).await,
            None => Ok(read.await),
        }
    }

    /// Waits until `more` bytes are free, or for the one place that needs none.
    pub(crate) async fn grow(&mut self, more: usize) -> Result<(), Evicted> {
        let (mut fits, mut may_exceed) = (true, true);
        if let Some(partial) = &self.partial {
            partial.ticket.grow(more).await?;
            fits = partial.held + more <= Intake::max_held(self.budget.total);
            // Holding that place while waiting for a lane would deadlock with a request in the lane that needs the place.
            may_exceed = partial.ticket.has_lane() || partial.held + more >= partial.size;
        }
        if self.beyond.is_some() {
            return Ok(());
        }
        let permits = u32::try_from(more).unwrap_or(u32::MAX);
        tokio::select! {
            biased;
            bytes = self.budget.bytes.clone().acquire_many_owned(permits), if fits => {
                if let Ok(bytes) = bytes {
                    self.add(bytes);
                }
                if let Some(partial) = &mut self.partial {
                    partial.held += more;
                    partial.held_by_all.fetch_add(more, Ordering::Relaxed);
                }
            }
            beyond = self.budget.beyond.clone().acquire_owned(), if may_exceed || !fits => self.beyond = beyond.ok(),
        }
        Ok(())
    }
}

/// Memory for one Fetch answer.
#[derive(Debug)]
pub(crate) struct AnswerSpace(Option<OwnedSemaphorePermit>);

impl AnswerSpace {
    /// Bytes that the answer may have.
    pub(crate) fn bytes(&self) -> usize {
        self.0.as_ref().map_or(0, OwnedSemaphorePermit::num_permits)
    }

    /// Gives back what the answer does not need.
    pub(crate) fn keep(mut self, bytes: usize) -> Reserved {
        let spare = self.bytes().saturating_sub(bytes);
        drop(self.0.as_mut().and_then(|permit| permit.split(spare)));
        Reserved(self.0)
    }
}

/// What is reserved for a request's answer until it has been written; shared by the handler and the
/// connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct AnswerMemory(Arc<Mutex<Option<Reserved>>>);

impl AnswerMemory {
    /// Replaces what was reserved before.
    pub(crate) fn set(&self, reserved: Option<Reserved>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = reserved;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;
    use crate::config::Config;

    const SOON: Duration = Duration::from_millis(20);

    fn budgets(change: impl FnOnce(&mut LimitsConfig)) -> Budgets {
        let mut config = Config::defaults().server.limits;
        change(&mut config);
        Budgets::new(&config)
    }

    #[tokio::test]
    async fn a_full_budget_waits_and_leaves_the_other_one_alone() {
        let budgets = budgets(|config| (config.produce_memory_bytes, config.other_memory_bytes) = (1_000, 100));
        let (mut first, mut beyond) = (budgets.produce(), budgets.produce());
        first.grow(900).await.unwrap();
        timeout(SOON, beyond.grow(200)).await.expect("one may go beyond").unwrap();
        timeout(SOON, beyond.grow(5_000)).await.expect("and on").unwrap();
        let mut waiting = budgets.produce();
        assert!(timeout(SOON, waiting.grow(200)).await.is_err());
        timeout(SOON, waiting.grow(50)).await.expect("what is free is free").unwrap();
        timeout(SOON, budgets.other().grow(100)).await.expect("own budget").unwrap();
        drop(first);
        timeout(SOON, waiting.grow(950)).await.expect("given back").unwrap();
        drop(beyond);
        timeout(SOON, waiting.grow(1)).await.expect("the place is free again").unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_still_needs_a_lane_does_not_block_the_request_in_that_lane() {
        let budgets = budgets(|config| config.produce_memory_bytes = 1_000);
        let [mut in_lane, mut complete, mut without_lane] = [(); 3].map(|()| budgets.produce());
        in_lane.expect(700);
        in_lane.grow(400).await.unwrap();
        complete.grow(600).await.unwrap();
        without_lane.expect(700);
        let second = tokio::spawn(async move {
            without_lane.grow(100).await.unwrap();
            without_lane.grow(600).await.unwrap();
        });
        tokio::task::yield_now().await;

        let mut short = budgets.produce();
        short.expect(25);
        timeout(SOON, short.grow(25)).await.expect("a last part may exceed the budget").unwrap();
        drop((short, complete));
        timeout(SOON, in_lane.grow(300)).await.expect("the request in the lane completes").unwrap();
        drop(in_lane);
        timeout(SOON, second).await.expect("the other request follows").unwrap();
    }

    #[tokio::test]
    async fn producers_are_asked_to_wait_when_half_of_the_memory_is_used() {
        let budgets = budgets(|config| config.produce_memory_bytes = 1_000);
        let mut arriving = budgets.produce();
        let mut told = Vec::new();
        for more in [500, 50, 200, 250] {
            arriving.grow(more).await.unwrap();
            told.push(budgets.produce_throttle_ms());
        }
        assert_eq!(told, [0, 100, 500, 1_000]);
        drop(arriving);
        assert_eq!(budgets.produce_throttle_ms(), 0);
    }

    #[tokio::test]
    async fn partly_received_requests_do_not_throttle_producers() {
        let budgets = budgets(|config| config.produce_memory_bytes = 1_000);
        let mut requests = [100, 500].map(|size| (budgets.produce(), size));
        for (arriving, size) in &mut requests {
            arriving.expect(*size);
            arriving.grow(*size).await.unwrap();
        }
        assert_eq!(budgets.produce_throttle_ms(), 0);
        requests.iter_mut().for_each(|(arriving, _)| arriving.complete());
        assert_eq!(budgets.produce_throttle_ms(), 200);
    }

    #[tokio::test]
    async fn answers_share_what_is_free() {
        let mib = 1024 * 1024;
        let budgets = budgets(|config| config.fetch_memory_bytes = 16 * mib);
        let mib = mib as usize;
        let first = budgets.answer(50 * mib).await;
        assert_eq!(first.bytes(), 2 * mib);
        let kept = first.keep(mib);
        let mut answers = vec![kept];
        for _ in 0..15 {
            let answer = timeout(SOON, budgets.answer(50 * mib)).await.expect("the least answer is free");
            answers.push(answer.keep(mib));
        }
        assert!(timeout(SOON, budgets.answer(50 * mib)).await.is_err());
        timeout(SOON, budgets.answer(0)).await.expect("nothing is always free");
        answers.pop();
        assert_eq!(timeout(SOON, budgets.answer(mib)).await.expect("given back").bytes(), mib);
    }
}
