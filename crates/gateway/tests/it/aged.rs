//! The cost of every statement on a request path, on databases with a history (storage.md Invariant 11).
//!
//! One workload runs on a small database, on one with ten times the rows per day, and on one with ten times the days.
//! `aged/exceptions.txt` lists the statements that may cost more on these, or need not run.

mod costs;
mod coverage;
mod exceptions;
mod old_partitions;
mod workload;

use gateway::config::Switch;
use sqlx::PgConnection;
use testkit::{Age, TestDatabase, TestGateway, with_registry};

use self::{
    costs::{Costs, Growth},
    workload::Workload,
};
use crate::{console, group_requests, roles::run};

const SMALL: Age = Age { days: 9, volume: 1 };
const LARGE: [(Growth, Age); 2] = [(Growth::Backlog, Age { volume: 10, ..SMALL }), (Growth::History, Age::STANDARD)];

/// A gateway uses time bounds only after the transactions that ran at its first query have ended, and a connection plans
/// a function's statements when it first runs them. A statement therefore has several passes to reach its cost.
const MAX_PASSES: usize = 8;

/// On a server of its own, because any open transaction delays the use of time bounds.
async fn database(age: Age) -> TestDatabase {
    let settings =
        [("shared_preload_libraries", "pg_stat_statements"), ("track_functions", "pl"), ("autovacuum", "off")];
    let database = TestDatabase::on_private_server_with(&settings).await;
    run(&mut database.connection().await, "CREATE EXTENSION pg_stat_statements").await;
    database.add_past_days(age.days).await;
    database
}

async fn start(database: TestDatabase) -> TestGateway {
    TestGateway::start_on(database, |config| {
        group_requests::fast(config);
        console::enable(config);
        with_registry(config);
        config.server.maintenance.maintenance = Switch::Off;
        // Few connections, so that the first pass reaches each.
        (config.store.append.append_writers, config.store.postgres.db_max_connections) = (1, 7);
    })
    .await
}

/// A database, its gateway and its workload.
struct Deployment {
    gateway: TestGateway,
    workload: Workload,
    sql: PgConnection,
}

impl Deployment {
    async fn filled(age: Age) -> Deployment {
        let database = database(age).await;
        database.add_history("aged", age).await;
        Self::on(start(database).await, age).await
    }

    /// The gateway keeps the plans that it created while the statistics described empty tables.
    async fn analyzed_and_then_filled(age: Age) -> Deployment {
        let database = database(age).await;
        database.add_history("empty", Age { volume: 0, ..age }).await;
        run(&mut database.connection().await, "VACUUM ANALYZE").await;
        let mut deployment = Self::on(start(database).await, age).await;
        deployment.workload.run(&deployment.gateway, "empty").await;
        deployment.gateway.database().add_history("aged", age).await;
        deployment
    }

    async fn on(gateway: TestGateway, age: Age) -> Deployment {
        Deployment { workload: Workload::new(&gateway, age).await, sql: gateway.database().connection().await, gateway }
    }

    async fn pass(&mut self) -> Costs {
        run(&mut self.sql, "SELECT pg_stat_statements_reset()").await;
        self.workload.run(&self.gateway, "aged").await;
        Costs::read(&mut self.sql).await
    }

    /// The costs of the first pass, and the highest of the next two.
    async fn baseline(&mut self) -> (Costs, Costs) {
        (self.pass().await, self.pass().await.highest(self.pass().await))
    }

    async fn violations(&mut self, growth: Growth, (first, later): &(Costs, Costs)) -> Vec<String> {
        let mut violations = self.pass().await.first_pass_violations(first, growth);
        let mut remaining = self.pass().await.violations(later, growth);
        for _ in 2..MAX_PASSES {
            if !remaining.is_empty() {
                let repeated = self.pass().await.violations(later, growth);
                remaining.retain(|name, _| repeated.contains_key(name));
            }
        }
        violations.extend(remaining);
        violations.into_iter().map(|(name, problem)| format!("{growth:?}: {name}: {problem}")).collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn costs_do_not_grow_before_or_after_analyze() {
    let mut small = Box::pin(Deployment::filled(SMALL)).await;
    let never_analyzed = small.baseline().await;
    run(&mut small.sql, "ANALYZE").await;
    let analyzed = small.baseline().await;
    let mut violations = coverage::omissions(small, [&never_analyzed.0, &never_analyzed.1]).await;
    for (growth, age) in LARGE {
        let mut large = Box::pin(Deployment::filled(age)).await;
        let found = large.violations(growth, &never_analyzed).await;
        violations.extend(found.iter().map(|violation| format!("never analyzed, {violation}")));
        run(&mut large.sql, "ANALYZE").await;
        let found = large.violations(growth, &analyzed).await;
        violations.extend(found.iter().map(|violation| format!("analyzed, {violation}")));
        large.gateway.stop().await;
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn costs_do_not_grow_in_tables_that_were_analyzed_while_empty() {
    let mut small = Box::pin(Deployment::analyzed_and_then_filled(SMALL)).await;
    let baseline = small.baseline().await;
    small.gateway.stop().await;
    let mut violations = Vec::new();
    for (growth, age) in LARGE {
        let mut large = Box::pin(Deployment::analyzed_and_then_filled(age)).await;
        violations.extend(large.violations(growth, &baseline).await);
        large.gateway.stop().await;
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn costs_do_not_grow_under_an_old_snapshot() {
    let mut deployment = Box::pin(Deployment::filled(SMALL)).await;
    let mut holder = deployment.gateway.database().connection().await;
    run(&mut holder, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT").await;
    deployment.pass().await;
    deployment.workload.churn(100).await;
    let baseline = deployment.baseline().await;
    deployment.workload.churn(1_000).await;
    let violations = deployment.violations(Growth::DeadRows, &baseline).await;
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}
