//! What tools ask about the cluster as a whole: its quorum, features, credentials. ACLs are in `samples.rs`.

use kafka_protocol::messages::{
    DescribeQuorumRequest, DescribeUserScramCredentialsRequest, UpdateFeaturesRequest,
    describe_quorum_request::{PartitionData, TopicData},
    describe_user_scram_credentials_request::UserName,
    update_features_request::FeatureUpdateKey,
};
use testkit::{Client, TestGateway};

use crate::{
    samples::topic_name,
    two_gateways::{Second, any_port},
};

fn quorum(topic: &str, partition: i32) -> DescribeQuorumRequest {
    let partition = PartitionData::default().with_partition_index(partition);
    let topic = TopicData::default().with_topic_name(topic_name(topic)).with_partitions(vec![partition]);
    DescribeQuorumRequest::default().with_topics(vec![topic])
}

#[tokio::test(flavor = "multi_thread")]
async fn all_gateways_are_voters_and_none_is_behind() {
    let first = TestGateway::start().await;
    let second = Second::start(&first, any_port(), |_| {}).await;
    let mut client = Client::connect(second.address()).await;
    for version in 0..=2 {
        let answer = client.call(version, quorum("__cluster_metadata", 0)).await;
        let partition = &answer.topics[0].partitions[0];
        assert_eq!((answer.error_code, partition.error_code, partition.leader_id.0), (0, 0, 1), "v{version}");
        let voters: Vec<_> = partition.current_voters.iter().map(|voter| voter.replica_id.0).collect();
        assert_eq!(voters, [1, 2]);
        assert!(partition.current_voters.iter().all(|voter| voter.log_end_offset == partition.high_watermark));
        let ports: Vec<_> = answer.nodes.iter().map(|node| node.listeners[0].port).collect();
        let expected = [first.address().port(), second.address().port()];
        assert_eq!(ports, if version == 2 { &expected[..] } else { &[] });
    }
    for (topic, partition) in [("__cluster_metadata", 1), ("orders", 0)] {
        let answer = client.call(2, quorum(topic, partition)).await;
        assert_eq!((answer.error_code, answer.topics[0].partitions[0].error_code), (0, 3));
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn features_stay_and_there_are_no_credentials() {
    let gateway = TestGateway::start().await;
    let mut client = gateway.client().await;
    for (version, level, expected) in [(0, 2, (0, 1)), (1, 2, (0, 1)), (2, 2, (0, 0)), (1, 1, (95, 0)), (2, 3, (95, 0))]
    {
        let feature = FeatureUpdateKey::default().with_feature("transaction.version".into());
        let updates = vec![feature.with_max_version_level(level)];
        let answer = client.call(version, UpdateFeaturesRequest::default().with_feature_updates(updates)).await;
        assert_eq!((answer.error_code, answer.results.len()), expected, "v{version} {level}");
        assert_eq!(answer.error_message.is_some_and(|text| text.contains("transaction.version")), level != 2);
    }
    let users = ["a", "b", "b"].map(|name| UserName::default().with_name(name.into()));
    let request = DescribeUserScramCredentialsRequest::default().with_users(Some(users.to_vec()));
    let answer = client.call(0, request).await;
    let results: Vec<_> = answer.results.iter().map(|result| (result.user.as_str(), result.error_code)).collect();
    assert_eq!((answer.error_code, results), (0, vec![("a", 91), ("b", 92)]));
}
