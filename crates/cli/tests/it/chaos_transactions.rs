//! A bank: transactional producers move amounts between accounts, while either of two gateways is killed or cut off from
//! Postgres and Postgres itself is stopped. Whoever reads what was committed, by SQL or as a Kafka client, finds both sides
//! of each transfer or none, and what a producer was told (storage.md Invariant 7).

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use local_postgres::{LocalPostgres, Settings, StopMode};
use rand::{Rng, SeedableRng, rngs::StdRng};
use rdkafka::{
    ClientConfig,
    error::KafkaError,
    producer::{BaseRecord, DefaultProducerContext, Producer, ThreadedProducer},
};
use sqlx::{Connection, PgConnection};
use testkit::{PATIENCE, Wait, wait_until, wait_until_blocking};
use tokio::{
    runtime::Handle,
    task::{JoinHandle, spawn_blocking},
    time::sleep,
};

use crate::{
    history::{self, CLOSED, Log, Place},
    link::Link,
    load::rounds,
    process::GatewayProcess,
    supervised::health,
};

const TOPICS: [&str; 2] = ["giro", "savings"];
const PARTITIONS: i32 = 4;
const ACCOUNTS: i64 = 50;
/// The last one is always late: its transactions exceed their time-out.
const CLERKS: usize = 4;
const LATE_TIMEOUT_MS: &str = "1000";
/// Of the coordinators.
const LEASE: Duration = Duration::from_secs(3);

type Clerk = ThreadedProducer<DefaultProducerContext>;

/// By its number: whether a transfer was committed; `None`: its clerk was not told.
type Transfers = BTreeMap<i64, Option<bool>>;

/// Stops the blocking tasks of a failed test. The runtime waits for them before the failure is reported.
struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transfer_is_seen_whole_or_not_at_all() {
    let _place = crate::AT_WORK.acquire().await;
    let dir = std::env::temp_dir().join(format!("pgqueue-bank-{}", std::process::id()));
    let postgres = LocalPostgres::start(&dir, Settings { ephemeral: true, ..Settings::default() }).unwrap();
    let link = Link::to(postgres.port()).await;
    let mut gateways = start_gateways(&postgres, &link);
    // Readers fail on a topic that does not exist yet.
    wait_until("the topics", async || gateways.iter().all(|gateway| health(gateway.http_address()).status.success()))
        .await;
    let bootstrap = gateways.each_ref().map(GatewayProcess::bootstrap).join(",");
    let is_closing = Arc::new(AtomicBool::new(false));
    let stop = StopOnDrop(Arc::clone(&is_closing));
    let clerks: Vec<_> = (0..CLERKS)
        .map(|number| {
            let clerk = Desk { bootstrap: bootstrap.clone(), number, url: postgres.url() };
            let is_closing = Arc::clone(&is_closing);
            spawn_blocking(move || clerk.transfer(&is_closing))
        })
        .collect();
    let audits = tokio::spawn(audit(postgres.url(), Arc::clone(&is_closing)));
    let [committed, uncommitted] = ["read_committed", "read_uncommitted"].map(|level| reader(&bootstrap, level));
    let watches = ["read_committed", "read_uncommitted"].map(|level| {
        let (bootstrap, is_closing) = (bootstrap.clone(), Arc::clone(&is_closing));
        spawn_blocking(move || history::watch_ends(&bootstrap, level, &places(), &is_closing))
    });

    disturb(&mut gateways, &postgres, &link).await;
    for clerk in 0..CLERKS - 1 {
        wait_for_transfers(&postgres.url(), clerk, 10).await;
    }
    drop(stop);
    let mut told = Vec::new();
    for clerk in clerks {
        told.push(clerk.await.unwrap());
    }
    let audits = audits.await.unwrap();
    for watch in watches {
        assert!(watch.await.unwrap() > 20, "the ends were looked at");
    }
    close(&bootstrap);

    let afterwards = reader(&bootstrap, "read_committed").await.unwrap();
    assert_eq!(committed.await.unwrap(), afterwards, "who read all the while has read what there is now");
    let uncommitted = uncommitted.await.unwrap();
    for (place, log) in &afterwards {
        let missing = log.iter().find(|record| uncommitted[place].binary_search(record).is_err());
        assert_eq!(missing, None, "{place:?} without what is committed");
    }
    let mut book = book(&afterwards);
    let total: usize = told.iter().flat_map(|transfers| transfers.values()).filter(|told| **told == Some(true)).count();
    assert!(total > 20 && audits > 20, "{total} transfers, {audits} audits");
    for (clerk, transfers) in told.iter().enumerate() {
        for (number, told) in transfers {
            let found = book.remove(&(clerk, *number));
            assert!(
                told.is_none_or(|told| told == found.is_some()),
                "{clerk} was told {told:?} of {number}: {found:?}"
            );
            assert!(found.is_none_or(|found| found == entries(clerk, *number)), "a part of {number} by {clerk}");
        }
    }
    assert_eq!(book, BTreeMap::new(), "nobody has sent that");
    let late = told[CLERKS - 1].len();
    assert!(late > 1, "{late} transfers exceeded their time-out");
    println!("{total} committed, {late} too late, {audits} audits");
}

/// Returns when the clerk has committed this many further transfers, of two records each.
async fn wait_for_transfers(url: &str, clerk: usize, transfers: i64) {
    const COUNT: &str = "SELECT count(*) / 2 FROM queue.metadata_queue_message \
        WHERE CASE WHEN priority >= 0 THEN split_part(convert_from(payload, 'UTF8'), ' ', 1) = $1 END";
    let mut connection = PgConnection::connect(url).await.unwrap();
    let mut committed =
        async || sqlx::query_scalar::<_, i64>(COUNT).bind(clerk.to_string()).fetch_one(&mut connection).await.unwrap();
    let target = committed().await + transfers;
    wait_until(&format!("transfers of clerk {clerk}"), async || committed().await >= target).await;
}

fn start_gateways(postgres: &LocalPostgres, link: &Link) -> [GatewayProcess; 2] {
    [(link.url(&postgres.url()), "1"), (postgres.url(), "2")].map(|(url, node)| {
        let lease = LEASE.as_millis().to_string();
        let topics = TOPICS.map(|topic| format!("{topic}:{PARTITIONS}"));
        let options = ["--node-id", node, "--coordinator-lease-ms", &lease, "--transaction-abort-interval-ms", "200"];
        GatewayProcess::start(&url, &[&options[..], &["--topic", &topics[0], "--topic", &topics[1]]].concat())
    })
}

/// Ends a gateway, ends Postgres, and cuts a gateway off, in turns.
async fn disturb(gateways: &mut [GatewayProcess; 2], postgres: &LocalPostgres, link: &Link) {
    let seed = rand::random();
    println!("bank seed {seed}");
    let mut random = StdRng::seed_from_u64(seed);
    for round in 0..rounds(6) {
        // A gateway that is back serves when the other one knows of it, after half a lease at most.
        sleep(Duration::from_millis(random.random_range(1_000..4_000))).await;
        match round % 3 {
            0 => {
                let victim = &mut gateways[random.random_range(0..2)];
                victim.kill();
                victim.restart();
            }
            1 => {
                postgres.stop(StopMode::Immediate).unwrap();
                postgres.restart().unwrap();
            }
            _ => {
                link.cut();
                sleep(LEASE.mul_f64(random.random_range(0.2..2.0))).await;
                if random.random() { link.resume() } else { link.reset() }
            }
        }
    }
}

fn places() -> Vec<Place> {
    TOPICS.iter().flat_map(|topic| (0..PARTITIONS).map(move |partition| (*topic, partition))).collect()
}

/// Both sides of a transfer: where they stand, and the amounts.
fn entries(clerk: usize, number: i64) -> BTreeMap<i64, i64> {
    let from = (number * 7 + clerk as i64) % ACCOUNTS;
    let to = (from + 1 + number % (ACCOUNTS - 1)) % ACCOUNTS;
    BTreeMap::from([(from, -number), (to, number)])
}

fn place(account: i64) -> Place {
    places()[account as usize % places().len()]
}

/// The entries of each clerk's transfers, by account.
fn book(logs: &BTreeMap<Place, Log>) -> BTreeMap<(usize, i64), BTreeMap<i64, i64>> {
    let mut book: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for (at, log) in logs {
        let mut last = [0; CLERKS];
        for (_, payload) in log {
            let parts: Vec<i64> = payload.split(' ').map(|part| part.parse().unwrap()).collect();
            let &[clerk, number, account, amount] = parts.as_slice() else { panic!("{payload}") };
            let clerk = clerk as usize;
            assert_eq!(place(account), *at);
            let entry = book.entry((clerk, number)).or_default().insert(account, amount);
            assert_eq!(entry, None, "{payload} stands twice");
            assert!(last[clerk] <= number, "{payload} stands behind {}", last[clerk]);
            last[clerk] = number;
        }
    }
    book
}

fn reader(bootstrap: &str, isolation_level: &'static str) -> JoinHandle<BTreeMap<Place, Log>> {
    let bootstrap = bootstrap.to_owned();
    spawn_blocking(move || history::read(&bootstrap, isolation_level, &places()))
}

/// Tells the readers that no more is to come.
fn close(bootstrap: &str) {
    let producer: Clerk = ClientConfig::new().set("bootstrap.servers", bootstrap).create().unwrap();
    for (topic, partition) in places() {
        producer.send(BaseRecord::<(), _>::to(topic).partition(partition).payload(CLOSED)).unwrap();
    }
    producer.flush(PATIENCE).unwrap();
}

/// Where a clerk works.
struct Desk {
    bootstrap: String,
    number: usize,
    /// Of the database.
    url: String,
}

impl Desk {
    fn is_late(&self) -> bool {
        self.number == CLERKS - 1
    }

    fn name(&self) -> String {
        format!("clerk-{}", self.number)
    }

    /// Transfers until the bank closes, each time with a new producer where one is of no use any more.
    fn transfer(&self, is_closing: &AtomicBool) -> Transfers {
        let mut transfers = Transfers::new();
        while !is_closing.load(Ordering::Relaxed) {
            let Some(producer) = self.producer() else { continue };
            while !is_closing.load(Ordering::Relaxed) && producer.client().fatal_error().is_none() {
                let number = transfers.len() as i64 + 1;
                let told = self.transfer_once(&producer, number);
                transfers.insert(number, told);
                if told.is_none() {
                    break;
                }
            }
        }
        // Whatever is open ends with this.
        wait_until_blocking(&format!("the last producer of {}", self.name()), || self.producer().is_some());
        transfers
    }

    fn producer(&self) -> Option<Clerk> {
        let mut config = ClientConfig::new();
        config.set("bootstrap.servers", &self.bootstrap).set("transactional.id", self.name());
        config.set("transaction.timeout.ms", if self.is_late() { LATE_TIMEOUT_MS } else { "30000" });
        let producer: Clerk = config.create().unwrap();
        producer.init_transactions(PATIENCE).is_ok().then_some(producer)
    }

    fn transfer_once(&self, producer: &Clerk, number: i64) -> Option<bool> {
        producer.begin_transaction().ok()?;
        for (account, amount) in entries(self.number, number) {
            let ((topic, partition), payload) =
                (place(account), format!("{} {number} {account} {amount}", self.number));
            let record = BaseRecord::to(topic).partition(partition).key("").payload(&payload);
            producer.send(record).ok()?;
        }
        if self.is_late() {
            producer.flush(PATIENCE).ok()?;
            Handle::current().block_on(self.time_out());
        }
        let mut commits = number % 5 != 0;
        let wait = Wait::start();
        loop {
            let ended = match commits {
                true => producer.commit_transaction(PATIENCE),
                false => producer.abort_transaction(PATIENCE),
            };
            wait.check(format!("transfer {number} of {}: {ended:?}", self.name()));
            match ended {
                Ok(()) => return Some(commits),
                Err(KafkaError::Transaction(error)) if error.is_retriable() => {}
                Err(KafkaError::Transaction(error)) if error.txn_requires_abort() => commits = false,
                Err(_) if self.is_late() => return Some(false),
                Err(_) => return None,
            }
        }
    }

    /// Returns when the clerk's transaction was ended for it.
    async fn time_out(&self) {
        let sql = "SELECT state <> 'Ongoing' FROM queue.metadata_queue_kafka_transaction WHERE transactional_id = $1";
        let wait = Wait::start();
        loop {
            if let Ok(mut connection) = PgConnection::connect(&self.url).await {
                while let Ok(is_over) = sqlx::query_scalar(sql).bind(self.name()).fetch_one(&mut connection).await {
                    if is_over {
                        return;
                    }
                    wait.pause("the transaction timeout").await;
                }
            }
            wait.pause("PostgreSQL").await;
        }
    }
}

/// Sums all amounts again and again, each time in one snapshot; returns how often.
async fn audit(url: String, is_closing: Arc<AtomicBool>) -> usize {
    const SUM: &str = "SELECT coalesce(sum(split_part(convert_from(payload, 'UTF8'), ' ', 4)::bigint), 0)::bigint \
        FROM queue.metadata_queue_message WHERE priority >= 0";
    let mut audits = 0;
    while !is_closing.load(Ordering::Relaxed) {
        sleep(Duration::from_millis(20)).await;
        let Ok(mut connection) = PgConnection::connect(&url).await else { continue };
        while let Ok(sum) = sqlx::query_scalar::<_, i64>(SUM).fetch_one(&mut connection).await {
            assert_eq!(sum, 0, "after {audits} audits");
            audits += 1;
            sleep(Duration::from_millis(10)).await;
            if is_closing.load(Ordering::Relaxed) {
                break;
            }
        }
    }
    audits
}
