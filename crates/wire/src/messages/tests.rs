//! Compares the generated responses with kafka-protocol's. The tests of `shape` cover the requests.

use bytes::{Bytes, BytesMut};
use kafka_protocol::{
    messages as older,
    protocol::{Decodable, Encodable},
};

use super::{DescribeShareGroupOffsetsResponse, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse};

fn encoded(message: &impl Encodable, version: i16) -> Bytes {
    let mut out = BytesMut::new();
    message.encode(&mut out, version).unwrap();
    assert_eq!(message.compute_size(version).unwrap(), out.len());
    out.freeze()
}

/// Decodes the bytes of the crate's message, and checks that they are encoded again unchanged.
fn converted<T: Encodable + Decodable>(message: &impl Encodable, version: i16) -> T {
    let bytes = encoded(message, version);
    let generated = T::decode(&mut bytes.clone(), version).unwrap();
    assert_eq!(encoded(&generated, version), bytes);
    generated
}

#[test]
fn share_fetch_responses_match_the_crate_in_version_1() {
    use older::share_fetch_response::{AcquiredRecords, NodeEndpoint, PartitionData, ShareFetchableTopicResponse};
    let partition = PartitionData::default()
        .with_acknowledge_error_message(Some("message".into()))
        .with_records(Some(vec![7; 20_000].into()))
        .with_acquired_records(vec![AcquiredRecords::default().with_last_offset(9).with_delivery_count(2)])
        .with_unknown_tagged_field(300, Bytes::from_static(b"tag"));
    let response = older::ShareFetchResponse::default()
        .with_responses(vec![ShareFetchableTopicResponse::default().with_partitions(vec![partition])])
        .with_node_endpoints(vec![NodeEndpoint::default().with_node_id(3.into()).with_host("host".into())]);
    let generated: ShareFetchResponse = converted(&response, 1);
    let partition = &generated.responses[0].partitions[0];
    assert_eq!((partition.records.len(), partition.acquired_records[0].last_offset), (20_000, 9));
    assert_eq!(generated.node_endpoints[0].node_id.0, 3);
}

#[test]
fn a_newer_field_has_its_default_in_an_older_version() {
    use older::describe_share_group_offsets_response::*;
    let partition = DescribeShareGroupOffsetsResponsePartition::default().with_start_offset(5);
    let topic = DescribeShareGroupOffsetsResponseTopic::default().with_partitions(vec![partition]);
    let group = DescribeShareGroupOffsetsResponseGroup::default().with_topics(vec![topic]);
    let response = older::DescribeShareGroupOffsetsResponse::default().with_groups(vec![group]);
    let generated: self::DescribeShareGroupOffsetsResponse = converted(&response, 0);
    let partition = &generated.groups[0].topics[0].partitions[0];
    assert_eq!((partition.start_offset, partition.lag), (5, -1));
}

#[test]
fn only_an_ignorable_field_can_be_left_out() {
    let response = ShareAcknowledgeResponse::default().with_acquisition_lock_timeout_ms(1);
    assert_eq!(encoded(&response, 1), encoded(&older::ShareAcknowledgeResponse::default(), 1));
    assert!(ShareFetchRequest::default().with_is_renew_ack(true).compute_size(1).is_err());
}
