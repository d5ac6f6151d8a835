//! Requests that wait for a connection move to the new primary (storage.md D16).

use std::time::{Duration, Instant};

use local_postgres::{Settings, StopMode};
use testkit::{TestDatabase, wait_until};

const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(16);

/// After a failed attempt to connect, the store closes an idle connection of another pool and tries once more.
#[tokio::test(flavor = "multi_thread")]
async fn a_promotion_interrupts_the_second_attempt_to_connect() {
    let database = TestDatabase::on_private_server().await;
    let dir = std::env::temp_dir().join(format!("pgqueue-second-attempt-{}", std::process::id()));
    let settings = Settings { fsync: false, ephemeral: true, extra: Vec::new() };
    let standby = database.server().start_standby(dir, settings).unwrap();
    let (server, name) = database.url().rsplit_once('/').unwrap();
    let store = database.store_with(|config| {
        config.postgres.database_url = Some(format!("{server},127.0.0.1:{}/{name}", standby.port()));
        config.postgres.acquire_timeout = ACQUIRE_TIMEOUT;
    });
    let idle_readers = || store.pools().iter().find(|pool| pool.name == "reads").unwrap().idle;
    drop((store.acquire().await.unwrap(), store.acquire().await.unwrap()));
    wait_until("two idle connections", async || idle_readers() == 2).await;
    database.server().stop(StopMode::Kill).unwrap();

    let cluster = store.cluster.clone();
    let request = tokio::spawn(async move { cluster.live_nodes(Duration::from_secs(10)).await });
    wait_until("the second attempt", async || idle_readers() == 1).await;
    let second_attempt = Instant::now();
    standby.promote().unwrap();
    request.await.unwrap().unwrap();
    assert!(second_attempt.elapsed() < ACQUIRE_TIMEOUT * 3 / 4, "{:?}", second_attempt.elapsed());
}
