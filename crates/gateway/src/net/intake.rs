//! Limits the memory of partly received requests, and takes it back from slow senders (api.md 3.1).
//!
//! A request first grows within a small share of its budget, so that announcing a large size costs nothing. When that
//! share is full, it waits for a place in a lane, which covers its whole size. A request in a lane never waits here
//! again, so only its own client can keep it from completing. Such slow requests are evicted when others wait for their
//! lane. Lanes are divided by request size, so that large requests cannot delay small ones.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{
    sync::Notify,
    time::{Instant, timeout},
};

/// The share for requests without a lane, as a divisor of the budget.
const GROWING_DIVISOR: usize = 8;
/// The largest request and the capacity of each lane, as divisors of the budget. The last lane takes any size.
const LANES: [(usize, usize); 3] = [(1024, 16), (64, 4), (1, 2)];

/// A request is slow once the gateway has waited this long, in total, for its bytes.
const SLOW: Duration = Duration::from_millis(500);
/// Its rate is measured from this much waiting on, which excludes an initial burst.
const RATE_START: Duration = Duration::from_millis(250);
/// A slow request is progressing if it averages this many bytes per second.
const MIN_RATE: f64 = 4096.0;
/// It has stalled if it pauses for twice as long as it ever did before, but at least for `SLOW` and at most for this long.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// How often a lane with waiting requests is searched for slow ones.
const EVICTION_INTERVAL: Duration = Duration::from_millis(25);
/// How often a waiting request starts that search: at first, and after a long wait, when thousands may be waiting.
const WAIT_INTERVAL: Duration = Duration::from_millis(50);
const MAX_WAIT_INTERVAL: Duration = Duration::from_millis(500);

/// The partly received requests of one budget.
#[derive(Debug)]
pub(super) struct Intake(Arc<Mutex<State>>);

/// One partly received request. Dropping it frees its place.
#[derive(Debug)]
pub(super) struct Ticket {
    state: Arc<Mutex<State>>,
    id: u64,
    /// Notified when the request is admitted to a lane or evicted.
    changed: Arc<Notify>,
}

/// The request's memory is needed by other clients, and its connection must be closed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Evicted;

#[derive(Debug)]
struct State {
    next_id: u64,
    /// Without the evicted requests.
    requests: HashMap<u64, Request>,
    free_for_growing: usize,
    lanes: [Lane; LANES.len()],
}

#[derive(Debug)]
struct Lane {
    max_request: usize,
    capacity: usize,
    free: usize,
    /// In order of arrival.
    waiting: BTreeSet<u64>,
    next_eviction: Instant,
}

#[derive(Debug)]
struct Request {
    size: usize,
    lane: Option<usize>,
    /// Of its lane, or else of the share for growing requests.
    held: usize,
    changed: Arc<Notify>,
    /// For the client, without the current read.
    waited: Duration,
    reading_since: Option<Instant>,
    longest_pause: Duration,
    /// Bytes received since `RATE_START`.
    measured: usize,
}

impl Intake {
    pub(super) fn new(budget: usize) -> Self {
        let lanes = LANES.map(|(request, lane)| Lane {
            max_request: budget / request,
            capacity: budget / lane,
            free: budget / lane,
            waiting: BTreeSet::new(),
            next_eviction: Instant::now(),
        });
        let state = State { next_id: 0, requests: HashMap::new(), free_for_growing: budget / GROWING_DIVISOR, lanes };
        Self(Arc::new(Mutex::new(state)))
    }

    /// The most that one request holds of the budget. The rest of a larger request must come from elsewhere.
    pub(super) fn max_held(budget: usize) -> usize {
        budget / LANES[LANES.len() - 1].1
    }

    pub(super) fn begin(&self, size: usize) -> Ticket {
        let (mut state, changed) = (lock(&self.0), Arc::new(Notify::new()));
        state.next_id += 1;
        let id = state.next_id;
        let request = Request {
            size,
            lane: None,
            held: 0,
            changed: changed.clone(),
            waited: Duration::ZERO,
            reading_since: None,
            longest_pause: Duration::ZERO,
            measured: 0,
        };
        state.requests.insert(id, request);
        Ticket { state: self.0.clone(), id, changed }
    }
}

impl Ticket {
    /// Waits until the request may hold `more` further bytes.
    pub(super) async fn grow(&self, more: usize) -> Result<(), Evicted> {
        let started = Instant::now();
        while !lock(&self.state).try_grow(self.id, more)? {
            let interval = (started.elapsed() / 10).clamp(WAIT_INTERVAL, MAX_WAIT_INTERVAL);
            let _ = timeout(interval, self.changed.notified()).await;
        }
        Ok(())
    }

    pub(super) fn has_lane(&self) -> bool {
        lock(&self.state).requests.get(&self.id).is_some_and(|request| request.lane.is_some())
    }

    /// Awaits bytes from the client. `length` returns their number.
    pub(super) async fn receive<T>(
        &self,
        read: impl Future<Output = T>,
        length: impl FnOnce(&T) -> usize,
    ) -> Result<T, Evicted> {
        self.update(|request| request.reading_since = Some(Instant::now()))?;
        let evicted = async {
            while self.update(|_| ()).is_ok() {
                self.changed.notified().await;
            }
        };
        let received = tokio::select! {
            biased;
            received = read => received,
            () = evicted => return Err(Evicted),
        };
        self.update(|request| {
            let pause = request.reading_since.take().map_or(Duration::ZERO, |since| since.elapsed());
            request.waited += pause;
            request.longest_pause = request.longest_pause.max(pause);
            if request.waited >= RATE_START {
                request.measured += length(&received);
            }
        })?;
        Ok(received)
    }

    fn update(&self, change: impl FnOnce(&mut Request)) -> Result<(), Evicted> {
        lock(&self.state).requests.get_mut(&self.id).map(change).ok_or(Evicted)
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut state = lock(&self.state);
        if let Some(lane) = state.remove(self.id) {
            state.admit_in_order(lane);
        }
    }
}

impl State {
    /// Queues the request if it returns `false`.
    fn try_grow(&mut self, id: u64, more: usize) -> Result<bool, Evicted> {
        let request = self.requests.get_mut(&id).ok_or(Evicted)?;
        if request.lane.is_some() {
            return Ok(true);
        }
        let size = request.size;
        let own = self.lanes.iter().position(|lane| size <= lane.max_request).unwrap_or(LANES.len() - 1);
        if !self.lanes[own].waiting.contains(&id) {
            if more <= self.free_for_growing {
                self.free_for_growing -= more;
                request.held += more;
                return Ok(true);
            }
            let has_room = |lane: &Lane| lane.waiting.is_empty() && lane.charge(size) <= lane.free;
            if let Some(lane) = (own..LANES.len()).find(|lane| has_room(&self.lanes[*lane])) {
                self.admit(id, lane);
                return Ok(true);
            }
            self.lanes[own].waiting.insert(id);
        }
        self.evict_for_waiting(own, Instant::now());
        Ok(!self.lanes[own].waiting.contains(&id))
    }

    fn admit(&mut self, id: u64, index: usize) {
        let lane = &mut self.lanes[index];
        lane.waiting.remove(&id);
        let Some(request) = self.requests.get_mut(&id) else { return };
        self.free_for_growing += request.held;
        (request.lane, request.held) = (Some(index), lane.charge(request.size));
        lane.free -= request.held;
        request.changed.notify_one();
    }

    fn admit_in_order(&mut self, lane: usize) {
        while let Some(&id) = self.lanes[lane].waiting.first()
            && self.charge(id, lane) <= self.lanes[lane].free
        {
            self.admit(id, lane);
        }
    }

    /// Serves the newest requests first: older ones may be a long queue of further slow senders.
    fn evict_for_waiting(&mut self, lane: usize, now: Instant) {
        if now < self.lanes[lane].next_eviction {
            return;
        }
        self.lanes[lane].next_eviction = now + EVICTION_INTERVAL;
        let Some(mut evictable) = self.evictable(lane, now) else { return };
        let mut obtainable = self.lanes[lane].free + evictable.iter().map(|(_, held)| held).sum::<usize>();
        for id in Vec::from_iter(self.lanes[lane].waiting.iter().rev().copied()) {
            let needed = self.charge(id, lane);
            let Some(left) = obtainable.checked_sub(needed) else { continue };
            obtainable = left;
            while self.lanes[lane].free < needed
                && let Some((slowest, _)) = evictable.pop()
            {
                self.remove(slowest);
            }
            self.admit(id, lane);
        }
    }

    /// The IDs and memory of the slow requests that may be evicted, the slowest last; `None` if no request is slow. The
    /// fastest progressing requests are exempt: the first one, and others up to half of the lane.
    fn evictable(&self, lane: usize, now: Instant) -> Option<Vec<(u64, usize)>> {
        let in_lane = self.requests.iter().filter(|(_, request)| request.lane == Some(lane));
        let mut slow: Vec<_> =
            in_lane.filter_map(|(id, request)| Some((request.slow_rate(now)?, *id, request))).collect();
        slow.sort_by(|a, b| b.0.total_cmp(&a.0).then(b.2.reading_since.cmp(&a.2.reading_since)));
        let mut exempt = 0;
        let evictable = slow.iter().skip_while(|(rate, _, request)| {
            exempt += request.held;
            *rate >= MIN_RATE && (exempt == request.held || exempt <= self.lanes[lane].capacity / 2)
        });
        (!slow.is_empty()).then(|| evictable.map(|(_, id, request)| (*id, request.held)).collect())
    }

    fn charge(&self, id: u64, lane: usize) -> usize {
        self.requests.get(&id).map_or(0, |request| self.lanes[lane].charge(request.size))
    }

    /// Returns the lane that the request was in or was waiting for.
    fn remove(&mut self, id: u64) -> Option<usize> {
        let request = self.requests.remove(&id)?;
        request.changed.notify_one();
        match request.lane {
            Some(lane) => self.lanes[lane].free += request.held,
            None => self.free_for_growing += request.held,
        }
        request.lane.or_else(|| self.lanes.iter_mut().position(|lane| lane.waiting.remove(&id)))
    }
}

impl Lane {
    fn charge(&self, size: usize) -> usize {
        size.min(self.capacity)
    }
}

impl Request {
    /// Bytes per second, or 0 if the request has stalled. `None` if it is not slow, or is waiting for the gateway.
    fn slow_rate(&self, now: Instant) -> Option<f64> {
        let pause = now.saturating_duration_since(self.reading_since?);
        let waited = Some(self.waited + pause).filter(|waited| *waited >= SLOW)?;
        let has_stalled = pause > (self.longest_pause * 2).clamp(SLOW, MAX_PAUSE);
        Some(if has_stalled { 0.0 } else { self.measured as f64 / waited.saturating_sub(RATE_START).as_secs_f64() })
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use tokio::{task::JoinHandle, time::sleep};

    use super::*;

    const KIB: usize = 1 << 10;
    const MIB: usize = 1 << 20;
    const BUDGET: usize = 256 * MIB;

    /// Sends `burst` bytes at once, then `rate` bytes per second. Returns how long the request took.
    fn send(intake: &Intake, size: usize, burst: usize, rate: usize) -> JoinHandle<Result<Duration, Evicted>> {
        let (ticket, started) = (intake.begin(size), Instant::now());
        tokio::spawn(async move {
            let (mut received, mut capacity) = (0, 0);
            while received < size {
                if received >= capacity {
                    let more = capacity.max(64 * KIB).min(size - capacity);
                    ticket.grow(more).await?;
                    capacity += more;
                }
                let read = async {
                    if received < burst {
                        tokio::task::yield_now().await;
                        return burst.min(capacity) - received;
                    }
                    sleep(Duration::from_millis(100)).await;
                    rate / 10
                };
                received += ticket.receive(read, |length| *length).await?;
            }
            Ok(started.elapsed())
        })
    }

    #[tokio::test(start_paused = true)]
    async fn slow_senders_of_any_size_delay_others_only_briefly() {
        for (size, rate) in
            [(100 * KIB, 0), (MIB, 0), (MIB, 8 * KIB), (20 * MIB, KIB), (100 * MIB, 0), (100 * MIB, 8 * KIB)]
        {
            let intake = Intake::new(BUDGET);
            let senders: Vec<_> = (0..1_000).map(|_| send(&intake, size, size / 2, rate)).collect();
            sleep(Duration::from_millis(10)).await;
            for other in [10 * KIB, MIB, 20 * MIB] {
                let took = send(&intake, other, other, 0).await.unwrap().unwrap();
                assert!(took <= SLOW + 4 * WAIT_INTERVAL, "{other} bytes took {took:?} behind {size} at {rate}");
            }
            let held: usize = lock(&intake.0).requests.values().map(|request| request.held).sum();
            assert!(held < BUDGET, "{held}");
            senders.iter().for_each(JoinHandle::abort);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_large_request_outlasts_slower_ones() {
        for size in [MIB, 20 * MIB, 100 * MIB] {
            let intake = Intake::new(BUDGET);
            let steady = send(&intake, 100 * MIB, 40 * MIB, MIB);
            sleep(Duration::from_millis(10)).await;
            let _trickling: Vec<_> = (0..300).map(|_| send(&intake, size, size / 2, 8 * KIB)).collect();
            assert!(steady.await.unwrap().is_ok(), "behind {size}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn requests_that_wait_for_the_gateway_are_not_evicted() {
        let intake = Intake::new(BUDGET);
        let blocked = intake.begin(100 * MIB);
        blocked.grow(64 * MIB).await.unwrap();
        let next = send(&intake, 100 * MIB, 100 * MIB, 0);
        sleep(Duration::from_secs(60)).await;
        assert_eq!((blocked.grow(MIB).await, next.is_finished()), (Ok(()), false));
        drop(blocked);
        assert!(next.await.unwrap().is_ok());
        let state = lock(&intake.0);
        assert!(state.free_for_growing == BUDGET / 8 && state.lanes.iter().all(|lane| lane.free == lane.capacity));
    }
}
