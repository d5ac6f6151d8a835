//! Topics by id (KIP-516), and what becomes of an id whose topic is deleted and made again, whoever does it.

use kafka_protocol::messages::{DeleteTopicsRequest, FetchRequest, ProduceRequest};
use testkit::{Client, LONG_WAIT_MS, TestGateway, wait_until};
use uuid::Uuid;

use crate::{
    samples::{batch, fetch, metadata, produce, topic_name},
    two_gateways::{Second, any_port, create},
};

const PRODUCE: i16 = 13;
const FETCH: i16 = 18;

async fn id_of(client: &mut Client, topic: &str) -> Uuid {
    let found = client.call(12, metadata(topic).with_allow_auto_topic_creation(false)).await;
    assert_eq!(found.topics[0].error_code, 0);
    found.topics[0].topic_id
}

fn produce_to(id: Uuid) -> ProduceRequest {
    let mut request = produce("", -1, batch(b"value"));
    request.topic_data[0].topic_id = id;
    request
}

fn fetch_from(id: Uuid, max_wait_ms: i32) -> FetchRequest {
    let mut request = fetch("", 0, max_wait_ms);
    request.topics[0].topic_id = id;
    request
}

async fn write(client: &mut Client, id: Uuid) -> i16 {
    let response = client.call(PRODUCE, produce_to(id)).await;
    assert_eq!(response.responses[0].topic_id, id);
    response.responses[0].partition_responses[0].error_code
}

/// The error, or how far the log goes.
async fn read(client: &mut Client, id: Uuid) -> Result<i64, i16> {
    let response = client.call(FETCH, fetch_from(id, 0)).await;
    assert_eq!(response.responses[0].topic_id, id);
    let partition = &response.responses[0].partitions[0];
    if partition.error_code == 0 { Ok(partition.high_watermark) } else { Err(partition.error_code) }
}

async fn delete(client: &mut Client, topic: &str) {
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic_name(topic)]);
    assert_eq!(client.call(5, request).await.responses[0].error_code, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_stands_for_one_topic_only() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    create(&mut client, "t", 1).await;
    let first = id_of(&mut client, "t").await;
    assert_eq!((write(&mut client, first).await, read(&mut client, first).await), (0, Ok(1)));
    for unknown in [Uuid::nil(), Uuid::new_v4()] {
        assert_eq!((write(&mut client, unknown).await, read(&mut client, unknown).await), (100, Err(100)));
    }

    // A session knows its topics by now.
    let mut reader = gateway.client().await;
    let full = reader.call(FETCH, fetch_from(first, 0).with_session_epoch(0)).await;
    let mut next = fetch("", 0, 0).with_session_id(full.session_id).with_session_epoch(0).with_topics(vec![]);
    let mut told = async || {
        next.session_epoch += 1;
        reader.call(FETCH, next.clone()).await.responses[0].partitions[0].error_code
    };
    delete(&mut client, "t").await;
    assert_eq!((write(&mut client, first).await, read(&mut client, first).await), (100, Err(100)));
    assert_eq!(told().await, 3);
    create(&mut client, "t", 1).await;
    let second = id_of(&mut client, "t").await;
    assert_eq!((write(&mut client, first).await, read(&mut client, first).await), (100, Err(100)));
    assert_eq!(told().await, 103);
    assert_eq!((read(&mut client, second).await, write(&mut client, second).await), (Ok(0), 0));
}

/// Another gateway, and SQL, say nothing to this one.
#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_others_delete_and_make_again_is_noticed() {
    let gateway = TestGateway::start().await;
    let other = Second::start(&gateway, any_port(), |_| {}).await;
    let (mut client, mut deleting) = (gateway.client().await, Client::connect(other.address()).await);
    let mut sql = gateway.database().connection().await;
    create(&mut client, "t", 1).await;
    for by_sql in [true, false] {
        let old = id_of(&mut client, "t").await;
        assert_eq!((write(&mut client, old).await, read(&mut client, old).await), (0, Ok(1)));
        let mut waiting = gateway.client().await;
        let mut request = fetch_from(old, LONG_WAIT_MS);
        request.topics[0].partitions[0].fetch_offset = 1;
        let parked = waiting.send(FETCH, request).await;
        match by_sql {
            true => drop(sqlx::query("DELETE FROM queue.metadata_queue_topic").execute(&mut sql).await.unwrap()),
            false => delete(&mut deleting, "t").await,
        }
        create(&mut deleting, "t", 1).await;

        let told = waiting.receive(parked).await.responses[0].partitions[0].error_code;
        assert!([3, 103].contains(&told), "{told}");
        wait_until("the deletion", async || read(&mut client, old).await == Err(100)).await;
        assert_eq!(write(&mut client, old).await, 100);
        let new = id_of(&mut client, "t").await;
        assert!(new != old && read(&mut client, new).await == Ok(0));
        // By its name it is the new one too: nothing of the old log is remembered.
        let named = client.call(12, fetch("t", 0, 0)).await;
        assert_eq!(named.responses[0].partitions[0].high_watermark, 0);
    }
    other.stop().await;
}
