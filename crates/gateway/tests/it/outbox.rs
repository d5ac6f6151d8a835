//! Records that SQL sends within transactions of its own.

use testkit::{LONG_WAIT, LONG_WAIT_MS, TestGateway};

use crate::{
    metrics,
    samples::{fetch, metadata},
};

#[tokio::test(flavor = "multi_thread")]
async fn a_sent_record_wakes_consumers_without_the_poll() {
    let gateway = TestGateway::start_with(|config| config.store.poll_interval = LONG_WAIT).await;
    let mut client = gateway.client().await;
    assert_eq!(client.call(12, metadata("orders")).await.topics[0].error_code, 0);
    let mut sql = gateway.database().connection().await;

    for offset in 0..10 {
        let parked = client.send(11, fetch("orders", offset, LONG_WAIT_MS)).await;
        metrics::until(gateway.http_address(), |found| found["kafka_parked_fetches"] == 1.0).await;
        let send = "SELECT queue.metadata_queue_send('orders', 'key', 'value', partition => 0)";
        sqlx::query(send).execute(&mut sql).await.unwrap();
        let response = client.receive(parked).await;
        let partition = &response.responses[0].partitions[0];
        assert!(partition.high_watermark == offset + 1 && partition.records.is_some(), "{partition:?}");
    }
}
