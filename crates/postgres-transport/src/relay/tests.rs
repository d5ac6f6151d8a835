use std::path::PathBuf;

use sqlx::{Connection, Row};

use super::*;
use crate::test_server::{connect_with_settings, new_database, server};

#[tokio::test]
async fn a_relay_requires_its_token() {
    let url = new_database().await;
    let relay = server(&url).relay(None).unwrap();
    relay.options().connect().await.unwrap().ping().await.unwrap();
    assert!(matches!(relay.options().clone().username("postgres").connect().await, Err(sqlx::Error::Io(_))));
}

#[tokio::test]
async fn a_relay_rejects_another_process_even_with_the_token() {
    let url = new_database().await;
    let relay = server(&url).relay(None).unwrap();
    let options = relay.options();
    let host = options.get_socket().unwrap().to_str().unwrap().replace('\0', "@");
    let target = format!("host={host} port={} user={}", options.get_port(), options.get_username());
    let output =
        tokio::process::Command::new("psql").env("LC_ALL", "C").args(["-Xwc", "SELECT", &target]).output().await;
    let error = String::from_utf8(output.unwrap().stderr).unwrap();
    assert!(error.contains("closed the connection"), "{error}");
}

#[tokio::test]
async fn an_abort_fails_waiting_statements_and_spares_other_sockets_to_the_same_port() {
    let url = new_database().await;
    let (aborted, spared) = (server(&url), server(&url));
    let (mut waiter, mut holder) = (aborted.connect().await.unwrap(), spared.connect().await.unwrap());
    let lock = || sqlx::raw_sql("SELECT pg_advisory_lock(1)");
    lock().execute(&mut holder).await.unwrap();
    let (waited, ()) = tokio::join!(lock().execute(&mut waiter), async {
        holder.ping().await.unwrap();
        aborted.sockets().abort_all();
    });
    assert!(matches!(waited, Err(sqlx::Error::Io(_))), "{waited:?}");
    holder.ping().await.unwrap();
    aborted.connect().await.unwrap().ping().await.unwrap();
}

#[tokio::test]
async fn a_server_cannot_skip_the_scram_exchange() {
    let mock = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = server(&format!("postgres://me:secret@{}?sslmode=disable", mock.local_addr().unwrap()));
    let (connected, _socket) = tokio::join!(server.connect(), async {
        let mut output = BytesMut::new();
        for (tag, body) in [(b'R', "\0\0\0\x0aSCRAM-SHA-256\0\0"), (b'R', "\0\0\0\0"), (b'Z', "I")] {
            Message { tag, body: body.into() }.encode(&mut output);
        }
        let (mut socket, _) = mock.accept().await.unwrap();
        socket.write_all(&output).await.unwrap();
        socket
    });
    assert!(connected.unwrap_err().to_string().contains("does not follow the PostgreSQL protocol"));
}

/// PgBouncer reports a wrong password as 08P01, and LDAP authentication as 28000.
#[tokio::test]
async fn a_rejected_password_is_not_retried_with_other_encryption() {
    let mock = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = server(&format!("postgres://me:secret@{}?sslmode=allow", mock.local_addr().unwrap()));
    let (connected, _socket) = tokio::join!(server.connect(), async {
        let mut output = BytesMut::new();
        Message { tag: b'R', body: vec![0, 0, 0, 3] }.encode(&mut output);
        Message::fatal("08P01", "wrong password").encode(&mut output);
        let (mut socket, _) = mock.accept().await.unwrap();
        // A retry would fail with another error.
        drop(mock);
        socket.write_all(&output).await.unwrap();
        socket
    });
    assert!(connected.unwrap_err().to_string().contains("wrong password"));
}

#[tokio::test]
async fn settings_apply_to_prepared_statements_and_transaction_blocks() {
    let server = server(&new_database().await);
    let mut connection = connect_with_settings(&server).await;
    let show = "SELECT current_setting('test.route')";
    assert_eq!(sqlx::query(show).fetch_one(&mut connection).await.unwrap().get::<&str, _>(0), "direct");
    assert_eq!(sqlx::raw_sql(show).fetch_one(&mut connection).await.unwrap().get::<&str, _>(0), "");
    let mut transaction = connection.begin().await.unwrap();
    assert_eq!(sqlx::raw_sql(show).fetch_one(&mut *transaction).await.unwrap().get::<&str, _>(0), "direct");
    assert!(!server.is_pooled());
}

/// Operators select log events with filters such as `store=warn`.
#[test]
fn every_log_event_has_a_target_of_the_store() {
    let (mut paths, mut events) = (vec![PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("src")], 0);
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if !path.ends_with("tests.rs") {
            for event in std::fs::read_to_string(&path).unwrap().split("tracing::").skip(1) {
                let arguments = event.split_once('(').unwrap().1.trim_start();
                assert!(arguments.starts_with("target: \"store::database::"), "{}", path.display());
                events += 1;
            }
        }
    }
    assert!(events > 0);
}
