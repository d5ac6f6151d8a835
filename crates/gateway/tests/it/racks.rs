//! Consumers read from a gateway in their rack, whoever leads the partition (KIP-392).

use testkit::{Client, LONG_WAIT_MS, TestGateway};

use crate::{
    samples::{batch, fetch, metadata, produce},
    two_gateways::{Second, any_port, create, tells_of},
};

const SOME: i32 = 8;

/// For each partition where the client is sent, and how many bytes it got.
async fn read(client: &mut Client, rack: &str) -> Vec<(i32, usize)> {
    let mut read = Vec::new();
    for partition in 0..SOME {
        let mut request = fetch("t", 0, LONG_WAIT_MS).with_rack_id(rack.to_owned().into());
        request.topics[0].partitions[0].partition = partition;
        let answer = &client.call(12, request).await.responses[0].partitions[0];
        assert_eq!(answer.error_code, 0);
        read.push((answer.preferred_read_replica.0, answer.records.as_ref().map_or(0, |records| records.len())));
    }
    read
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_is_sent_to_its_rack() {
    let first = TestGateway::start_with(|config| config.server.broker_rack = Some("a".to_owned())).await;
    let second = Second::start(&first, any_port(), |config| config.server.broker_rack = Some("b".to_owned())).await;
    let (mut one, mut two) = (first.client().await, Client::connect(second.address()).await);
    create(&mut one, "t", SOME).await;
    for partition in 0..SOME {
        let mut request = produce("t", -1, batch(b"value"));
        request.topic_data[0].partition_data[0].index = partition;
        assert_eq!(one.call(9, request).await.responses[0].partition_responses[0].error_code, 0);
    }
    tells_of(&mut one, "t", &[1, 2]).await;
    tells_of(&mut two, "t", &[1, 2]).await;
    let answer = one.call(12, metadata("t")).await;
    let racks: Vec<_> = answer.brokers.iter().map(|broker| broker.rack.as_deref()).collect();
    assert_eq!(racks, [Some("a"), Some("b")]);
    for partition in &answer.topics[0].partitions {
        assert_eq!(partition.replica_nodes[0], partition.leader_id);
        assert_eq!((partition.replica_nodes.len(), &partition.isr_nodes), (2, &partition.replica_nodes));
    }

    assert_eq!(read(&mut one, "b").await, [(2, 0); SOME as usize]);
    assert_eq!(read(&mut two, "a").await, [(1, 0); SOME as usize]);
    for (client, own) in [(&mut one, "a"), (&mut two, "b")] {
        for rack in [own, "", "where nobody is"] {
            let read = read(client, rack).await;
            assert!(read.iter().all(|(sent_to, bytes)| *sent_to == -1 && *bytes > 0), "{rack}: {read:?}");
        }
    }
    second.stop().await;
}
