//! Opens the ports of a KRaft controller for health checks. The gateway has no controller, so a plaintext port only
//! describes a quorum of this node, and any other port closes its connections.

use std::{io, sync::Arc, time::Duration};

use bytes::Bytes;
use kafka_protocol::{
    messages::{
        ApiKey, ApiVersionsResponse, DescribeClusterResponse, DescribeQuorumResponse,
        api_versions_response::ApiVersion,
        describe_cluster_response::DescribeClusterBroker,
        describe_quorum_response::{PartitionData, ReplicaState, TopicData},
    },
    protocol::StrBytes,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
    time::{sleep, timeout},
};
use tracing::warn;
use wire::{ErrorCode, FrameHead, RequestHeader, messages::ResponseKind};

use crate::kafka_config::Controller;

/// Each API with its minimum and maximum version.
const APIS: [(ApiKey, i16, i16); 3] =
    [(ApiKey::ApiVersions, 0, 4), (ApiKey::DescribeCluster, 1, 2), (ApiKey::DescribeQuorum, 0, 1)];
const MAX_REQUEST_BYTES: usize = 4096;
const MAX_CONNECTIONS: usize = 32;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(30);
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(super) async fn listen(controller: &Controller) {
    for (address, is_plaintext) in &controller.listeners {
        let host = if address.starts_with(':') { "0.0.0.0" } else { "" };
        match TcpListener::bind(format!("{host}{address}")).await {
            Ok(socket) => drop(tokio::spawn(accept(socket, is_plaintext.then(|| controller.clone())))),
            Err(error) => warn!(address, %error, "cannot open the controller's port; only health checks use it"),
        }
    }
}

async fn accept(socket: TcpListener, controller: Option<Controller>) {
    let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    loop {
        match (socket.accept().await, controller.clone(), connections.clone().try_acquire_owned()) {
            (Ok((stream, _)), Some(controller), Ok(permit)) => drop(tokio::spawn(async move {
                let _ = timeout(CONNECTION_TIMEOUT, serve(stream, &controller)).await;
                drop(permit);
            })),
            (Ok(_), ..) => {}
            (Err(_), ..) => sleep(ACCEPT_PAUSE).await,
        }
    }
}

async fn serve(mut stream: TcpStream, controller: &Controller) -> io::Result<()> {
    loop {
        let mut head = [0; 8];
        stream.read_exact(&mut head).await?;
        let FrameHead { api_key, api_version, size } = FrameHead::parse(&head).map_err(io::Error::other)?;
        if size > MAX_REQUEST_BYTES {
            return Ok(());
        }
        // The size includes the API key and version.
        let mut body = vec![0; size - 4];
        stream.read_exact(&mut body).await?;
        let header = RequestHeader::decode(api_key, api_version, &mut Bytes::from(body)).map_err(io::Error::other)?;
        let is_supported =
            APIS.iter().any(|(key, min, max)| *key as i16 == api_key && (*min..=*max).contains(&api_version));
        let (version, response) = match ApiKey::try_from(api_key) {
            Ok(ApiKey::ApiVersions) if !is_supported => (0, api_versions(ErrorCode::UnsupportedVersion)),
            _ if !is_supported => return Ok(()),
            Ok(ApiKey::DescribeCluster) => (api_version, describe_cluster(controller, &stream)?),
            Ok(ApiKey::DescribeQuorum) => (api_version, describe_quorum(controller)),
            _ => (api_version, api_versions(ErrorCode::None)),
        };
        let frame =
            wire::encode_response(api_key, version, header.correlation_id, &response).map_err(io::Error::other)?;
        stream.write_all(&frame).await?;
    }
}

fn api_versions(code: ErrorCode) -> ResponseKind {
    let apis = APIS.map(|(key, min, max)| {
        ApiVersion::default().with_api_key(key as i16).with_min_version(min).with_max_version(max)
    });
    ResponseKind::ApiVersions(ApiVersionsResponse::default().with_error_code(code.code()).with_api_keys(apis.into()))
}

fn describe_cluster(controller: &Controller, stream: &TcpStream) -> io::Result<ResponseKind> {
    const CONTROLLERS: i8 = 2;
    let address = stream.local_addr()?;
    let node = DescribeClusterBroker::default()
        .with_broker_id(controller.node_id.into())
        .with_host(StrBytes::from_string(address.ip().to_string()))
        .with_port(address.port().into());
    let response = DescribeClusterResponse::default()
        .with_endpoint_type(CONTROLLERS)
        .with_cluster_id(StrBytes::from_string(controller.cluster_id.clone()))
        .with_controller_id(controller.node_id.into());
    Ok(ResponseKind::DescribeCluster(response.with_brokers(vec![node])))
}

fn describe_quorum(controller: &Controller) -> ResponseKind {
    let voter = ReplicaState::default().with_replica_id(controller.node_id.into());
    let quorum = PartitionData::default().with_leader_id(voter.replica_id).with_current_voters(vec![voter]);
    let topic = TopicData::default().with_topic_name(StrBytes::from_static_str("__cluster_metadata").into());
    ResponseKind::DescribeQuorum(
        DescribeQuorumResponse::default().with_topics(vec![topic.with_partitions(vec![quorum])]),
    )
}
