//! Three gateways look like one Kafka cluster.

use std::collections::BTreeSet;

use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, DeleteTopicsRequest, FindCoordinatorRequest, InitProducerIdRequest,
    ListTransactionsRequest, add_partitions_to_txn_request::AddPartitionsToTxnTopic,
};
use testkit::{Client, TestGateway, wait_until};
use wire::batch::{BatchBuilder, ProducerFields, TimestampType};

use crate::{
    alter_configs,
    configs::BROKER,
    group_requests::text,
    samples::{describe_producers, metadata, produce, topic_name},
    two_gateways::{Second, any_port, create, tells_of},
};

/// Nodes 1, 2 and 3, which know each other and the topic `t`.
pub(crate) struct Cluster {
    _first: TestGateway,
    others: Vec<Second>,
    pub(crate) clients: Vec<Client>,
}

impl Cluster {
    pub(crate) async fn on(first: TestGateway) -> Self {
        let (mut others, mut clients) = (Vec::new(), vec![first.client().await]);
        for node_id in [2, 3] {
            let other = Second::start(&first, any_port(), |config| config.server.node_id = node_id).await;
            clients.push(Client::connect(other.address()).await);
            others.push(other);
        }
        create(&mut clients[0], "t", 1).await;
        for client in &mut clients {
            tells_of(client, "t", &[1, 2, 3]).await;
        }
        Self { _first: first, others, clients }
    }

    pub(crate) fn stop(self) {
        self.others.into_iter().for_each(Second::kill);
    }
}

fn init(transactional_id: Option<&str>) -> InitProducerIdRequest {
    let id = transactional_id.map(|id| text(id).into());
    InitProducerIdRequest::default().with_transactional_id(id).with_transaction_timeout_ms(600_000)
}

fn batch_of(fields: &ProducerFields) -> bytes::Bytes {
    let mut builder = BatchBuilder::new(0, -1, TimestampType::CreateTime);
    builder.push(0, 1_700_000_000_000, None, Some(b"value"), std::iter::empty()).unwrap();
    builder.finish_as(fields).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_gateway_leads_a_partition_of_each_topic_and_keeps_it_when_another_leaves() {
    let mut cluster = Cluster::on(TestGateway::start().await).await;
    let (mut before, mut first_leaders) = (Vec::new(), BTreeSet::new());
    for topic in (0..40).map(|number| format!("topic-{number}")) {
        create(&mut cluster.clients[0], &topic, 3).await;
        let leaders = tells_of(&mut cluster.clients[1], &topic, &[1, 2, 3]).await.leaders;
        assert_eq!(BTreeSet::from_iter(leaders.clone()), [1, 2, 3].into(), "{topic}");
        first_leaders.insert(leaders[0]);
        before.push((topic, leaders));
    }
    assert_eq!(first_leaders.len(), 3);

    cluster.others.remove(0).stop().await;
    for (topic, before) in before {
        let after = tells_of(&mut cluster.clients[2], &topic, &[1, 3]).await.leaders;
        assert!(
            before.iter().zip(&after).all(|(before, after)| *before == 2 || before == after),
            "{before:?} {after:?}"
        );
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_transaction_is_listed_only_by_its_coordinator() {
    let mut cluster = Cluster::on(TestGateway::start().await).await;
    let (expected, mut listed) = (Vec::from_iter((10..30).map(|number| number.to_string())), Vec::new());
    for id in &expected {
        assert_eq!(cluster.clients[0].call(4, init(Some(id))).await.error_code, 0);
    }
    for (index, node_id) in (1..=3).enumerate() {
        for state in cluster.clients[index].call(1, ListTransactionsRequest::default()).await.transaction_states {
            listed.push(state.transactional_id.to_string());
            let find = FindCoordinatorRequest::default().with_key(state.transactional_id.0).with_key_type(1);
            for client in &mut cluster.clients {
                assert_eq!(client.call(3, find.clone()).await.node_id, node_id);
            }
        }
    }
    listed.sort();
    assert_eq!(listed, expected);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_can_write_to_a_topic_that_was_just_recreated() {
    let mut cluster = Cluster::on(TestGateway::start().await).await;
    let [admin, coordinator, leader] = &mut cluster.clients[..] else { unreachable!() };
    let producer = coordinator.call(4, init(Some("id"))).await;
    let old_id = coordinator.call(12, metadata("t")).await.topics[0].topic_id;
    let delete = DeleteTopicsRequest::default().with_topic_names(vec![topic_name("t")]).with_timeout_ms(60_000);
    assert_eq!(admin.call(5, delete).await.responses[0].error_code, 0);
    create(admin, "t", 1).await;

    let topic = AddPartitionsToTxnTopic::default().with_name(topic_name("t")).with_partitions(vec![0]);
    let add = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(text("id").into())
        .with_v3_and_below_producer_id(producer.producer_id)
        .with_v3_and_below_producer_epoch(producer.producer_epoch)
        .with_v3_and_below_topics(vec![topic]);
    let added = coordinator.call(3, add).await;
    assert_eq!(added.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code, 0);
    assert_ne!(coordinator.call(12, metadata("t")).await.topics[0].topic_id, old_id);
    let (producer_id, producer_epoch) = (producer.producer_id.0, producer.producer_epoch);
    let fields =
        ProducerFields { producer_id, producer_epoch, base_sequence: 0, transactional: true, ..<_>::default() };
    let request = produce("t", -1, batch_of(&fields)).with_transactional_id(Some(text("id").into()));
    assert_eq!(leader.call(11, request).await.responses[0].partition_responses[0].error_code, 0);
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_state_of_an_idle_producer_expires_on_every_gateway() {
    let mut cluster = Cluster::on(TestGateway::start().await).await;
    let producer_id = cluster.clients[0].call(4, init(None)).await.producer_id.0;
    let fields = ProducerFields { producer_id, producer_epoch: 0, base_sequence: 0, ..<_>::default() };
    cluster.clients[0].call(9, produce("t", -1, batch_of(&fields))).await;
    let count = async |client: &mut Client| {
        client.call(0, describe_producers("t", 0)).await.topics[0].partitions[0].active_producers.len()
    };
    assert_eq!(count(&mut cluster.clients[1]).await, 1);

    alter_configs::set(&mut cluster.clients[2], BROKER, "", "producer.id.expiration.ms", "1").await;
    for client in &mut cluster.clients {
        wait_until("the producer has expired", async || count(client).await == 0).await;
    }
    cluster.stop();
}
