//! Connections whose server is gone without a word, while what is between keeps them open.

use std::time::Duration;

use store::Store;
use testkit::{TestDatabase, Wait};
use tokio::time::timeout;

use crate::link::Link;

#[tokio::test(flavor = "multi_thread")]
async fn reads_go_on_by_themselves_when_all_connections_are_silent() {
    let database = TestDatabase::on_private_server().await;
    let link = Link::to(database.server().port()).await;
    let mut config = database.config();
    config.postgres.database_url = Some(link.url(database.url()));
    config.postgres.acquire_timeout = Duration::from_secs(4);
    config.postgres.statement_timeout = Duration::from_secs(2);
    config.catalog_ttl = Duration::ZERO;
    let store = Store::connect(config).unwrap();
    let mut all = Vec::new();
    for _ in 0..store.pools().iter().find(|pool| pool.name == "reads").unwrap().max {
        all.push(store.acquire().await.unwrap());
    }
    assert!(all.len() > 1);
    drop(all);
    link.lose();
    // Requests of clients, each of which waits for as long as it takes.
    let wait = Wait::start();
    loop {
        let store = store.clone();
        let request = tokio::spawn(async move { store.catalog.topic("other").await });
        if timeout(Duration::from_millis(200), request).await.is_ok_and(|answer| answer.unwrap().is_ok()) {
            break;
        }
        wait.check("a response");
    }
}
