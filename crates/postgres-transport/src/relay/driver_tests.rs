//! The bytes that the relay expects from sqlx. If a test fails after an upgrade of sqlx, check the code that it names.

use std::sync::Mutex;

use sqlx::Connection;
use tokio::io::{copy, split};
use uuid::Uuid;

use super::*;
use crate::test_server::{new_database, server};

/// Forwards one connection unchanged, and keeps the bytes that sqlx sends.
struct Recorder {
    sent: Arc<Mutex<Vec<u8>>>,
    _forwarding: AbortOnDropHandle<()>,
}

impl Recorder {
    async fn connect() -> (Recorder, PgConnection) {
        let Ok((upstream, greeting, _)) = server(&new_database().await).establish(None).await else {
            panic!("cannot connect to the test server");
        };
        let (listener, sent) = (Listener::bind().unwrap(), Arc::<Mutex<Vec<u8>>>::default());
        let (options, recording) = (listener.driver_options().username("token"), Arc::clone(&sent));
        let forwarding = tokio::spawn(async move {
            let (mut from_driver, mut to_driver) = listener.accept().await.into_split();
            let mut startup = vec![0; from_driver.read_u32().await.unwrap() as usize - 4];
            from_driver.read_exact(&mut startup).await.unwrap();
            recording.lock().unwrap().extend(startup);
            let mut output = BytesMut::from(&b"R\0\0\0\x08\0\0\0\0"[..]);
            greeting.iter().for_each(|message| message.encode(&mut output));
            to_driver.write_all(&output).await.unwrap();
            let (mut from_server, mut to_server) = split(upstream);
            let requests = async {
                let mut buffer = Vec::new();
                while from_driver.read_buf(&mut buffer).await.unwrap() > 0 {
                    recording.lock().unwrap().extend(&buffer);
                    to_server.write_all(&std::mem::take(&mut buffer)).await.unwrap();
                }
            };
            let _ = tokio::join!(requests, copy(&mut from_server, &mut to_driver));
        });
        (Recorder { sent, _forwarding: AbortOnDropHandle::new(forwarding) }, options.connect().await.unwrap())
    }

    /// The bytes since the previous call. A request is recorded before the server can respond to it.
    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.sent.lock().unwrap())
    }

    #[track_caller]
    fn assert_sent(&self, messages: &[(u8, &[u8])]) {
        let mut expected = BytesMut::new();
        messages.iter().for_each(|&(tag, body)| Message { tag, body: body.into() }.encode(&mut expected));
        assert_eq!(self.take().escape_ascii().to_string(), expected.escape_ascii().to_string());
    }
}

/// `Server::pair` reads one packet, finds the token in it, and discards the other parameters.
#[tokio::test]
async fn sqlx_starts_with_one_packet_whose_settings_the_relay_repeats() {
    let (recorder, _connection) = Recorder::connect().await;
    let packet = String::from_utf8(recorder.take()).unwrap();
    let parameters = packet.strip_prefix("\0\x03\0\0").and_then(|rest| rest.strip_suffix("\0\0")).expect(&packet);
    let parameters: Vec<&str> = parameters.split('\0').collect();
    // These come from the test's environment.
    let from_variables = ["database", "application_name", "options"];
    let own: Vec<_> = parameters.chunks(2).filter(|pair| !from_variables.contains(&pair[0])).collect();
    assert_eq!(
        own,
        [
            ["user", "token"],
            ["DateStyle", "ISO, MDY"],
            ["client_encoding", "UTF8"],
            ["TimeZone", "UTC"],
            // The default since PostgreSQL 12 has the same effect.
            ["extra_float_digits", "2"],
        ]
    );
}

/// `Job::for_bind` finds the key at the end of the Bind, and `forward::requests` removes the Execute after it.
#[tokio::test]
async fn sqlx_prepares_in_a_request_of_its_own_and_binds_in_binary() {
    let (recorder, mut connection) = Recorder::connect().await;
    recorder.take();
    let key = Uuid::from_bytes(*b"sixteen byte key");
    let prepare: [(u8, &[u8]); 3] =
        [(b'P', b"sqlx_s_1\0SELECT $1::uuid\0\0\x01\0\0\x0b\x86"), (b'D', b"Ssqlx_s_1\0"), (b'S', b"")];
    let execute: [(u8, &[u8]); 4] = [
        (b'B', b"\0sqlx_s_1\0\0\x01\0\x01\0\x01\0\0\0\x10sixteen byte key\0\x01\0\x01"),
        (b'E', b"\0\0\0\0\0"),
        (b'C', b"P\0"),
        (b'S', b""),
    ];
    for expected in [[&prepare[..], &execute].concat(), execute.to_vec()] {
        sqlx::query("SELECT $1::uuid").bind(key).execute(&mut connection).await.unwrap();
        recorder.assert_sent(&expected);
    }
}

/// `local_reply` and `TransactionSetup::replace_begin` match these messages.
#[tokio::test]
async fn sqlx_pings_with_sync_and_controls_transactions_with_simple_queries() {
    let (recorder, mut connection) = Recorder::connect().await;
    recorder.take();
    connection.ping().await.unwrap();
    recorder.assert_sent(&[(b'S', b"")]);
    connection.begin_with(PIPELINED_BEGIN).await.unwrap().commit().await.unwrap();
    recorder.assert_sent(&[(b'Q', b"BEGIN /* pipelined */\0"), (b'Q', b"COMMIT\0")]);
    connection.begin().await.unwrap().rollback().await.unwrap();
    recorder.assert_sent(&[(b'Q', b"BEGIN\0"), (b'Q', b"ROLLBACK\0")]);
    drop(connection.begin().await.unwrap());
    sqlx::raw_sql("SELECT 1").execute(&mut connection).await.unwrap();
    recorder.assert_sent(&[(b'Q', b"BEGIN\0"), (b'Q', b"ROLLBACK\0"), (b'Q', b"SELECT 1\0")]);
}
