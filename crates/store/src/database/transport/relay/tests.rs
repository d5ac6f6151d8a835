use sqlx::Connection;
use testkit::TestDatabase;

use super::*;
use crate::database::connection_string::targets;

fn server(url: &str) -> Server {
    Server::new(targets(url, true).unwrap().remove(0), &Arc::default(), &Arc::default())
}

#[tokio::test]
async fn a_relay_requires_its_token() {
    let database = TestDatabase::empty().await;
    let relay = server(database.url()).relay(None).unwrap();
    relay.options().connect().await.unwrap().ping().await.unwrap();
    assert!(matches!(relay.options().clone().username("postgres").connect().await, Err(sqlx::Error::Io(_))));
}

#[tokio::test]
async fn a_relay_rejects_another_process_even_with_the_token() {
    let database = TestDatabase::empty().await;
    let relay = server(database.url()).relay(None).unwrap();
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
    let database = TestDatabase::empty().await;
    let (aborted, spared) = (server(database.url()), server(database.url()));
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
