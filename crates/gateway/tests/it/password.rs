//! The password of the gateway's database user is changed while it runs, and set right again.

use std::{
    fs,
    time::{Duration, Instant},
};

use sqlx::{AssertSqlSafe, PgConnection};
use testkit::{Client, TestDatabase, TestGateway, Wait};
use uuid::Uuid;

use crate::{
    every_version::everything_is_retriable,
    samples::{batch, metadata, produce},
};

async fn run(admin: &mut PgConnection, sql: &str) {
    sqlx::raw_sql(AssertSqlSafe(sql)).execute(admin).await.expect(sql);
}

/// A private server with a role for the gateway, whose password is `first`; `postgres://gateway:…@` goes before the rest.
async fn with_role() -> (TestDatabase, PgConnection, String) {
    let database = TestDatabase::on_private_server().await;
    let mut admin = database.connection().await;
    run(&mut admin, "CREATE ROLE gateway LOGIN SUPERUSER PASSWORD 'first'").await;
    let address = database.url().split_once('@').unwrap().1.to_owned();
    (database, admin, address)
}

/// New sessions of the gateway's role are refused, and it has no old ones.
async fn rotate(admin: &mut PgConnection, password: &str) {
    run(admin, &format!("ALTER ROLE gateway PASSWORD '{password}'")).await;
    run(admin, "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = 'gateway'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_are_told_to_try_again_until_the_password_is_right_again() {
    let (database, mut admin, address) = with_role().await;
    let change = |config: &mut gateway::config::Config| {
        config.store.postgres.database_url = Some(format!("postgres://gateway:first@{address}"));
        config.store.catalog_ttl = Duration::ZERO;
    };
    let gateway = TestGateway::start_on(database, change).await;
    let mut client = gateway.client().await;
    client.call(12, metadata("orders")).await;

    let rotated = Instant::now();
    rotate(&mut admin, "second").await;
    everything_is_retriable(&gateway).await;
    let refused = "SELECT count(*) FROM regexp_matches(pg_read_file(current_setting('data_directory') || \
         '/../postgres.log'), 'password authentication failed', 'g')";
    let attempts: i64 = sqlx::query_scalar(refused).fetch_one(&mut admin).await.unwrap();
    // Attempts are spaced in time, not made for each of the several hundred requests.
    let limit = 40.0 + 20.0 * rotated.elapsed().as_secs_f64();
    assert!((attempts as f64) < limit, "{attempts} attempts to connect; an account may be locked for fewer");

    rotate(&mut admin, "first").await;
    stores_again(&mut client).await;
}

async fn stores_again(client: &mut Client) {
    let wait = Wait::start();
    loop {
        let stored = client.call(9, produce("orders", -1, batch(b"x"))).await;
        match stored.responses[0].partition_responses[0].error_code {
            0 => break,
            code => wait.pause(format!("error {code}")).await,
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_password_in_a_file_is_followed() {
    let (database, mut admin, address) = with_role().await;
    let file = std::env::temp_dir().join(format!("pgqueue-password-{}", Uuid::new_v4()));
    fs::write(&file, "first\n").unwrap();
    let change = |config: &mut gateway::config::Config| {
        config.store.postgres.database_url = Some(format!("postgres://gateway@{address}"));
        config.store.postgres.database_password_file = Some(file.clone());
    };
    let gateway = TestGateway::start_on(database, change).await;
    let mut client = gateway.client().await;
    client.call(12, metadata("orders")).await;
    stores_again(&mut client).await;
    fs::write(&file, "second").unwrap();
    rotate(&mut admin, "second").await;
    stores_again(&mut client).await;
    fs::remove_file(&file).unwrap();
}
