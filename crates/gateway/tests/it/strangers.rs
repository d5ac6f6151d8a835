//! What those can do who have not said who they are.

use std::{
    panic,
    sync::atomic::{AtomicUsize, Ordering},
};

use kafka_protocol::messages::{ApiVersionsRequest, SaslAuthenticateRequest};
use rand::{Rng, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use testkit::{Client, PATIENCE, TestGateway, Wait, frame};
use tokio::{
    io::AsyncWriteExt,
    net::TcpStream,
    time::{Duration, Instant, sleep, timeout},
};

use crate::{
    samples::metadata,
    sasl::{log_in, shake_hands, start},
    tls::Authority,
};

/// They hold their places until their time is over; others are turned away meanwhile, and who is in stays in.
#[tokio::test(flavor = "multi_thread")]
async fn connections_without_a_login_do_not_disturb_others() {
    let gateway = start(&["alice"], |config| config.server.limits.max_logins_per_ip = 20).await;
    let mut client = log_in(&gateway, "alice").await;
    let mut open = Vec::new();
    for _ in 0..20 {
        open.push(TcpStream::connect(gateway.address()).await.unwrap());
    }
    let mut refused = gateway.client().await;
    refused.wait_closed().await;
    assert_eq!(client.call(12, metadata("t")).await.topics[0].error_code, 0);
    drop(open);
    let wait = Wait::start();
    loop {
        let mut client = gateway.client().await;
        if client.try_call(0, ApiVersionsRequest::default()).await.is_some() {
            return;
        }
        wait.check("places are not given back");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_may_have_fewer_connections_than_the_others() {
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "PLAINTEXT://127.0.0.1:0,OUTSIDE://127.0.0.1:0".parse().unwrap();
        config.server.listener_security_protocol_map = Some("OUTSIDE:PLAINTEXT".parse().unwrap());
        config.server.listener_max_connections = Some("OUTSIDE:1".parse().unwrap());
    })
    .await;
    let [inside, outside] = gateway.addresses() else { panic!("two listeners") };
    let mut clients = Vec::new();
    for (address, is_served) in [(outside, true), (outside, false), (inside, true), (inside, true)] {
        let mut client = Client::connect(*address).await;
        let answer = client.try_call(0, ApiVersionsRequest::default()).await;
        assert_eq!(answer.is_some(), is_served, "{address}");
        clients.push(client);
    }
}

/// So nobody waits for a client that sends its hello byte by byte.
#[tokio::test(flavor = "multi_thread")]
async fn a_tls_handshake_that_does_not_end_is_ended() {
    let authority = Authority::new();
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "SSL://127.0.0.1:0".parse().unwrap();
        config.server.tls.ssl_keystore_location = authority.write("server.pem", &authority.sign("server"));
    })
    .await;
    let mut stream = TcpStream::connect(gateway.address()).await.unwrap();
    // The head of a record of 4,096 bytes, of which one comes each second.
    stream.write_all(&[0x16, 3, 1, 0x10, 0]).await.unwrap();
    let hello = async {
        while stream.write_all(&[1]).await.is_ok() {
            sleep(Duration::from_secs(1)).await;
        }
    };
    assert!(timeout(PATIENCE, hello).await.is_ok(), "the gateway still listens");
}

#[tokio::test(flavor = "multi_thread")]
async fn who_is_not_there_waits_as_long_for_his_challenge() {
    let gateway = start(&["alice"], |_| {}).await;
    let mut times = [Vec::new(), Vec::new()];
    for round in 0..200 {
        let user = ["alice", "nobody"][round % 2];
        let mut client = gateway.client().await;
        shake_hands(&mut client, 1, "SCRAM-SHA-256").await;
        let first = format!("n,,n={user},r=nonce").into_bytes();
        let asked = Instant::now();
        let answer = client.call(2, SaslAuthenticateRequest::default().with_auth_bytes(first.into())).await;
        assert_eq!(answer.error_code, 0);
        times[round % 2].push(asked.elapsed());
    }
    // Other work only adds time, so a low percentile shows the gateway's own share.
    let [known, unknown] = times.map(|mut times| {
        times.sort();
        times[times.len() / 10].as_secs_f64()
    });
    assert!((0.6..1.6).contains(&(known / unknown)), "{known} s for who is there, {unknown} s for who is not");
}

/// Of any thread while logins with wrong bytes come in.
static PANICS: AtomicUsize = AtomicUsize::new(0);

/// For two seconds, or as many as `STRANGER_SECONDS` says.
#[tokio::test(flavor = "multi_thread")]
async fn wrong_bytes_before_the_login_disturb_nobody() {
    let told = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        PANICS.fetch_add(1, Ordering::Relaxed);
        told(info);
    }));
    let gateway = start(&["alice"], |_| {}).await;
    let mut steady = log_in(&gateway, "alice").await;
    let handshake = |version: i16, mechanism: &str| {
        let length = (mechanism.len() as u16).to_be_bytes();
        frame(17, version, &[&length, mechanism.as_bytes()].concat())
    };
    let token = |text: &[u8]| frame(36, 0, &[&(text.len() as u32).to_be_bytes(), text].concat());
    let frames = [
        frame(18, 0, &[]),
        frame(18, 3, b"\x05test\x021\0"),
        frame(3, 1, &[0; 4]),
        handshake(0, "PLAIN"),
        handshake(1, "PLAIN"),
        handshake(1, "SCRAM-SHA-256"),
        token(b"\0alice\0wrong"),
        token(b"n,,n=alice,r=nonce"),
        token(b"c=biws,r=nonce,p=AAAA"),
    ];
    let seed: u64 = rand::random();
    let mut random = StdRng::seed_from_u64(seed);
    let seconds = std::env::var("STRANGER_SECONDS").map_or(2, |seconds| seconds.parse().unwrap());
    let end = Instant::now() + Duration::from_secs(seconds);
    while Instant::now() < end {
        for _ in 0..100 {
            let count = random.random_range(1..5);
            let mut bytes = (0..count).flat_map(|_| frames.choose(&mut random).unwrap().clone()).collect::<Vec<u8>>();
            for _ in 0..random.random_range(0..6) {
                let at = random.random_range(0..bytes.len());
                bytes[at] = random.random();
            }
            let mut client = gateway.client().await;
            let _ = client.send_bytes(&bytes).await; // the gateway may close before all was sent
            let _ = timeout(Duration::from_millis(1), client.receive_frame()).await;
        }
        let answer = steady.call(12, metadata("t")).await;
        assert_eq!(answer.topics[0].error_code, 0, "seed {seed}");
    }
    assert_eq!(PANICS.load(Ordering::Relaxed), 0, "seed {seed}");
}
