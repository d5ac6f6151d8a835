//! The group configurations that the queue functions apply.

use super::*;

#[tokio::test]
async fn numbers_are_read_in_every_form_that_the_gateway_accepts() {
    let database = TestDatabase::new().await;
    let mut worker = Session::new(&database).await;
    for (stored, expected) in [("3", "3 3 3"), ("+3", "3 3 3"), ("0000000000003", "3 3 3"), ("soon", "5 0 900000")] {
        let names = ["share.delivery.count.limit", "pgqueue.retry.backoff.ms", "pgqueue.retry.backoff.max.ms"];
        worker.configure(&serde_json::Value::from_iter(names.map(|name| (name, stored))).to_string()).await;
        let settings = "SELECT delivery_limit, backoff_ms, max_backoff_ms FROM q_kafka_queue_settings('g')";
        assert_eq!(worker.text(settings).await, expected, "{stored}");
    }
}
