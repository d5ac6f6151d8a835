//! Idempotent producers and the members of one group at work, while something happens to what serves them.

use std::time::Duration;

use sqlx::{AssertSqlSafe, Connection, PgConnection};
use testkit::wait_until;

use crate::{
    audit::{self, Audit, check_group, latest_generation},
    load::{Load, check_stored, stored},
    members::{GroupConfig, Member, now},
    process::GatewayProcess,
};

const TOPIC: &str = "t";
const PARTITIONS: i32 = 2;
const GROUP: GroupConfig =
    GroupConfig { id: "g", topic: TOPIC, assignment_strategy: "range", session_timeout: Duration::from_secs(60) };

/// Of the gateways that serve [`Clients`].
pub const OPTIONS: [&str; 4] = ["--group-initial-rebalance-delay-ms", "500", "--topic", "t:2"];

pub struct Clients {
    load: Load,
    /// One for each partition.
    members: Vec<Member>,
    /// How often each had seen a rebalance when all had their partitions.
    rebalances: Vec<usize>,
}

impl Clients {
    /// Returns when all are served. `url` is a database that nobody has used before the gateways.
    pub async fn start(gateways: &[&GatewayProcess], url: &str) -> Self {
        let mut sql = PgConnection::connect(url).await.unwrap();
        let has_topic = "SELECT EXISTS (SELECT FROM queue.metadata_queue_topic)";
        wait_until("the topic", async || sqlx::query_scalar(has_topic).fetch_one(&mut sql).await.unwrap_or(false))
            .await;
        audit::install(url).await;
        let bootstrap = gateways.iter().map(|gateway| gateway.bootstrap()).collect::<Vec<_>>().join(",");
        let load = Load::start(&bootstrap, TOPIC, PARTITIONS, 4, Duration::from_millis(5));
        let member = |number| Member::start(&bootstrap, &GROUP, format!("g-{number}"), number);
        let members = (0..PARTITIONS as u64).map(member).collect();
        let mut clients = Self { load, members, rebalances: Vec::new() };
        wait_until("a partition for each member", async || {
            let generation = latest_generation(url, GROUP.id).await;
            generation.is_some_and(|generation| generation.is_stable && generation.assignment.len() == 2)
        })
        .await;
        clients.progress().await;
        clients.rebalances = clients.members.iter().map(Member::rebalances).collect();
        clients
    }

    /// Returns when each member has committed what it has processed since.
    pub async fn progress(&self) {
        let since = now();
        wait_until("a commit of every member", async || self.members.iter().all(|member| member.last_commit() > since))
            .await;
    }

    /// All that was acknowledged is in the database, once and in order; the group has processed all of it, and no
    /// member has lost its partition. The number of records.
    pub async fn finish(mut self, url: &str) -> usize {
        let acked = self.load.finish().await;
        let rows = stored(url, TOPIC).await;
        check_stored(&rows, &acked);
        let mut sql = PgConnection::connect(url).await.unwrap();
        let all = format!("SELECT sum(offset_value) = {} FROM queue.metadata_queue_consumer_offset", rows.len());
        wait_until("everything committed", async || {
            sqlx::query_scalar::<_, bool>(AssertSqlSafe(all.as_str())).fetch_one(&mut sql).await.unwrap()
        })
        .await;
        let rebalances: Vec<usize> = self.members.iter().map(Member::rebalances).collect();
        assert_eq!(rebalances, self.rebalances, "seen by each member");
        self.members.iter().for_each(Member::leave);
        let histories = self.members.into_iter().map(Member::history);
        let histories: Vec<_> = tokio::task::block_in_place(|| histories.collect());
        let repeats = check_group(GROUP.id, &Audit::of(url, GROUP.id).await, histories.iter(), &rows);
        println!("{} acknowledged, {} stored, {repeats} processed twice", acked.len(), rows.len());
        rows.len()
    }
}
