//! Random operations of a SQL worker and a share consumer, compared with a model that has one state per record.

use std::collections::BTreeMap;

use rand::{Rng, SeedableRng, rngs::StdRng, seq::IteratorRandom};
use store::StorageFormat;
use testkit::TestDatabase;

use super::{Job, Session};
use crate::records::{Log, plain};

const DELIVERY_LIMIT: i32 = 5;

#[derive(Debug, Clone, Copy, PartialEq)]
enum State {
    Ready,
    InFlight,
    Delayed,
    Accepted,
    Dead,
}

#[derive(Debug)]
struct Record {
    state: State,
    deliveries: i32,
    /// `None` if the share consumer holds the record.
    job: Option<Job>,
}

impl Record {
    fn deliver(&mut self, delivery_count: i32, job: Option<Job>) {
        assert_eq!((self.state, self.deliveries + 1), (State::Ready, delivery_count), "{job:?}");
        *self = Record { state: State::InFlight, deliveries: delivery_count, job };
    }

    fn release(&mut self, state: State) {
        self.state = if self.deliveries >= DELIVERY_LIMIT { State::Dead } else { state };
    }
}

struct Model {
    log: Log,
    session: Session,
    random: StdRng,
    records: BTreeMap<(i32, i64), Record>,
}

impl Model {
    fn count(&self, state: State) -> usize {
        self.records.values().filter(|record| record.state == state).count()
    }

    async fn append(&mut self, has_priorities: bool) {
        let (partition, count) = (self.random.random_range(0..2), self.random.random_range(1..12));
        let mut state = State::Ready;
        if self.random.random_bool(0.5) {
            self.log.format = if self.random.random_bool(0.5) { StorageFormat::Rows } else { StorageFormat::Batches };
            self.log.append(partition, plain(&vec!["value"; count])).await.unwrap();
        } else {
            let priority = if has_priorities { self.random.random_range(0..10) } else { 5 };
            let delay = if self.random.random_bool(0.1) { "'1 hour'" } else { "NULL" };
            state = if delay == "NULL" { state } else { State::Delayed };
            let arguments = format!(", partition => {partition}, priority => {priority}, delay => {delay}");
            self.session.send(count as i32, &arguments).await;
        }
        let end = self.records.keys().filter(|key| key.0 == partition).count() as i64;
        let new =
            (end..end + count as i64).map(|offset| ((partition, offset), Record { state, deliveries: 0, job: None }));
        self.records.extend(new);
    }

    async fn receive(&mut self, limit: usize) {
        let jobs = self.session.receive(limit as i32).await;
        let expected = limit.min(self.count(State::Ready));
        let is_throttled = self.records.values().any(|record| record.state == State::Ready && record.deliveries >= 3);
        assert!(jobs.len() == expected || is_throttled && (1..expected).contains(&jobs.len()), "{jobs:?}");
        for job in jobs {
            self.records.get_mut(&(job.partition, job.offset)).unwrap().deliver(job.delivery_count, Some(job));
        }
    }

    async fn acquire(&mut self, limit: usize) {
        let whole = self.random.random_bool(0.5);
        let call =
            format!("q_kafka_share_acquire('g', 'm', 1, '{{0,1}}', {limit}, 999999, 3600000, 9999, false, {whole})");
        let runs = sqlx::query_as(super::qualified(&format!("SELECT * FROM {call}"))).fetch_all(&mut self.session.0);
        let runs: Vec<(i32, i64, i64, i32)> = runs.await.unwrap();
        assert_eq!(runs.is_empty(), self.count(State::Ready) == 0);
        assert!(whole || runs.iter().map(|run| run.2 + 1 - run.1).sum::<i64>() <= limit as i64);
        for (partition, first, last, count) in runs {
            (first..=last).for_each(|offset| self.records.get_mut(&(partition, offset)).unwrap().deliver(count, None));
        }
    }

    async fn settle(&mut self) {
        let held = self.records.iter_mut().filter(|(_, record)| record.state == State::InFlight);
        let count = self.random.random_range(1..30);
        let chosen = held.choose_multiple(&mut self.random, count);
        let choice = self.random.random_range(0..10);
        let (call, acknowledge_type) = match choice {
            0..=3 => ("ack($1)", 1),
            4..=6 => ("nack($1)", 2),
            7 => ("reject($1)", 3),
            _ => ("extend($1, '2 hours')", 4),
        };
        let jobs: Vec<Job> = chosen.iter().filter_map(|(_, record)| record.job.clone()).collect();
        assert_eq!(self.session.settle(call, &jobs).await, Ok(jobs.len() as i32));
        for ((partition, offset), record) in chosen {
            if record.job.is_none() {
                let run = format!("'{{{offset}}}', '{{{offset}}}', '{{{acknowledge_type}}}'");
                let call = format!("SELECT q_kafka_share_acknowledge('g', 'm', 1, {partition}, {run}, 7200000)");
                assert_eq!(self.session.text(&call).await, "");
            }
            match acknowledge_type {
                1 => record.state = State::Accepted,
                2 => record.release(State::Ready),
                3 => record.state = State::Dead,
                _ => {}
            }
        }
    }

    /// Lets every lock expire and every delay end.
    async fn advance_time(&mut self) {
        let statements = "UPDATE q_kafka_queue_delivery SET locked_until = now(); \
            UPDATE q_kafka_queue_receipt SET locked_until = least(locked_until, now()) WHERE is_extension; \
            UPDATE q_kafka_queue_waiting SET due_at = now(); \
            UPDATE q_message SET kafka_deliver_at = now() WHERE kafka_deliver_at IS NOT NULL";
        self.session.run(statements).await;
        self.session.start_offsets().await;
        for record in self.records.values_mut() {
            match record.state {
                State::InFlight => record.release(State::Ready),
                State::Delayed => record.state = State::Ready,
                _ => {}
            }
        }
    }

    async fn check(&mut self) {
        let counts =
            [State::Ready, State::InFlight, State::Delayed, State::Dead].map(|state| self.count(state).to_string());
        assert_eq!(self.session.counts().await, counts.join(" "));
        let expected = [0, 1].map(|partition| {
            let states = || self.records.range((partition, 0)..(partition + 1, 0)).map(|(_, record)| record.state);
            let is_finished = |state: &State| matches!(state, State::Accepted | State::Dead);
            format!(
                "{} {}",
                states().take_while(is_finished).count(),
                states().filter(|state| !is_finished(state)).count()
            )
        });
        let offsets = "SELECT start_offset, lag FROM q_kafka_share_offsets('g') ORDER BY partition_id";
        assert_eq!(self.session.text(offsets).await, expected.join(", "));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_queue_agrees_with_a_model() {
    for seed in 0..6 {
        println!("seed {seed}");
        let database = TestDatabase::new().await;
        let (log, session) = (Log::create(&database, 2).await, Session::new(&database).await);
        let mut model = Model { log, session, random: StdRng::seed_from_u64(seed), records: BTreeMap::new() };
        model.session.run("UPDATE q_topic SET kafka_has_segments = true").await;
        model.receive(1).await;
        if seed >= 2 {
            database.add_past_days(1).await;
            model.session.refresh_layouts().await;
        }
        let old_snapshot = if seed >= 4 { Some(Session::with_old_snapshot(&database).await) } else { None };
        for step in 0..300 {
            if old_snapshot.is_some() {
                model.session.run("SELECT q_kafka_queue_sweep(id) FROM q_kafka_queue WHERE partition_id >= 0").await;
            }
            let limit = model.random.random_range(1..15);
            match model.random.random_range(0..40) {
                0..=7 => model.append(seed % 2 == 1 && step > 50).await,
                8..=16 => model.receive(limit).await,
                17..=24 => model.acquire(limit).await,
                25..=37 => model.settle().await,
                38 => model.advance_time().await,
                _ => drop(model.session.start_offsets().await),
            }
            if step % 10 == 9 {
                model.check().await;
            }
        }
        assert!(model.count(State::Accepted) > 50 && model.count(State::Dead) > 5);
        if old_snapshot.is_some() {
            assert_eq!(model.session.text("SELECT count(*) FROM q_kafka_queue_floor WHERE first_seq > 1").await, "2");
        }
    }
}
