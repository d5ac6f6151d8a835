//! What the clients of several gateways see while PostgreSQL fails over (storage.md section 4).

use std::time::{Duration, Instant};

use kafka_protocol::{
    messages::{FindCoordinatorRequest, GroupId, HeartbeatRequest, MetadataRequest},
    protocol::StrBytes,
};
use local_postgres::{LocalPostgres, Settings, StopMode};
use testkit::{Client, wait_until};
use tokio::time::sleep;

use crate::{
    chaos_groups::{LEASE, start},
    cut_off::{coordinators, groups_of_node_1},
    link::Link,
    process::GatewayProcess,
};

const NOT_COORDINATOR: i16 = 16;

/// A primary, two standbys and two gateways. The first gateway reaches the primary through `link`.
struct Deployment {
    gateways: [GatewayProcess; 2],
    link: Link,
    standbys: [LocalPostgres; 2],
    primary: LocalPostgres,
}

impl Deployment {
    /// Also returns a client of the first gateway, and a group that this gateway coordinates.
    async fn start(name: &str) -> (Deployment, Client, String) {
        let dir = |role: &str| std::env::temp_dir().join(format!("pgqueue-{name}-{role}-{}", std::process::id()));
        let settings = Settings { fsync: false, ephemeral: true, extra: Vec::new() };
        let primary = LocalPostgres::start(dir("primary"), settings.clone()).unwrap();
        let standbys = ["first", "second"].map(|role| primary.start_standby(dir(role), settings.clone()).unwrap());
        let link = Link::to(primary.port()).await;
        let with_standbys = |url: &str| {
            let (server, database) = url.rsplit_once('/').unwrap();
            format!("{server},127.0.0.1:{},127.0.0.1:{}/{database}", standbys[0].port(), standbys[1].port())
        };
        let url = primary.url();
        let gateways = [start(&with_standbys(&link.url(&url)), 1), start(&with_standbys(&url), 2)];
        let mut one = Client::connect(gateways[0].address()).await;
        let mut two = Client::connect(gateways[1].address()).await;
        let [group] = groups_of_node_1(&mut one, &mut two).await;
        (Deployment { gateways, link, standbys, primary }, one, group)
    }
}

/// The error code, or `None` if the gateway closed the connection.
async fn heartbeat(client: &mut Client, group: &str) -> Option<i16> {
    let request = HeartbeatRequest::default()
        .with_group_id(GroupId(StrBytes::from_string(group.to_owned())))
        .with_member_id("member".into());
    client.try_call(4, request).await.map(|response| response.error_code)
}

async fn brokers(client: &mut Client) -> usize {
    client.call(12, MetadataRequest::default().with_topics(Some(Vec::new()))).await.brokers.len()
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_stay_open_during_a_failover_that_outlasts_the_lease() {
    let _place = crate::AT_WORK.acquire().await;
    let (deployment, mut client, group) = Deployment::start("failover-open").await;
    deployment.primary.stop(StopMode::Kill).unwrap();
    let is_fenced = async |client: &mut Client| heartbeat(client, &group).await.expect("closed") == NOT_COORDINATOR;
    wait_until("the lease to expire", async || is_fenced(&mut client).await).await;

    let mut client_after_expiry = Client::connect(deployment.gateways[0].address()).await;
    let expired = Instant::now();
    while expired.elapsed() < LEASE / 2 {
        assert!(is_fenced(&mut client_after_expiry).await);
        // librdkafka's send_offsets_to_transaction hangs after three COORDINATOR_NOT_AVAILABLE responses.
        let find = FindCoordinatorRequest::default().with_key(StrBytes::from_string(group.clone()));
        assert_eq!(client.call(3, find).await.error_code, 0);
        sleep(Duration::from_millis(50)).await;
    }

    deployment.standbys[0].promote().unwrap();
    coordinators(&deployment.standbys[0].url(), 2).await;
    assert_eq!(brokers(&mut client).await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_reaches_only_the_standbys_of_a_working_primary_closes_its_connections() {
    let _place = crate::AT_WORK.acquire().await;
    let (deployment, mut client, group) = Deployment::start("failover-closed").await;
    deployment.link.cut();
    let cut = Instant::now();
    wait_until("the connection to close", async || heartbeat(&mut client, &group).await.is_none()).await;
    // A gateway that waits for a failover keeps its connections for a minute.
    assert!(cut.elapsed() < Duration::from_secs(60), "{:?}", cut.elapsed());
}
