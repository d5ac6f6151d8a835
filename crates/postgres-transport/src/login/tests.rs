use std::{
    fs,
    num::NonZeroU32,
    os::unix::fs::{MetadataExt, PermissionsExt, chown},
    sync::Arc,
};

use base64::{Engine, prelude::BASE64_STANDARD as BASE64};
use futures::future::BoxFuture;
use local_postgres::{LocalPostgres, StopMode};
use ring::{digest, hmac, pbkdf2};
use sqlx::AssertSqlSafe;

use super::{Login, PasswordSource};
use crate::{
    Server,
    test_server::{new_database, server, start_postgres},
};

const HBA: &str = "host all hashed all md5\nhost all cleartext all password\nhost all all all scram-sha-256\n";

/// The stored form of the password `secret`. Before version 16, PostgreSQL cannot choose the iteration count itself.
fn scram_verifier(iterations: u32) -> String {
    let mut salted = [0; 32];
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, NonZeroU32::new(iterations).unwrap(), b"salt", b"secret", &mut salted);
    let sign = |text: &str| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &salted), text.as_bytes());
    let stored_key = BASE64.encode(digest::digest(&digest::SHA256, sign("Client Key").as_ref()));
    format!("SCRAM-SHA-256${iterations}:{}${stored_key}:{}", BASE64.encode("salt"), BASE64.encode(sign("Server Key")))
}

/// A server with a self-signed certificate for `localhost`, and a role for each authentication method.
async fn with_tls_and_roles() -> LocalPostgres {
    let postgres = start_postgres();
    let mut admin = server(&postgres.url()).connect().await.unwrap();
    let roles = format!(
        "CREATE ROLE scram LOGIN PASSWORD 'secret'; CREATE ROLE cleartext LOGIN PASSWORD 'secret'; \
         CREATE ROLE normalized LOGIN PASSWORD 'a'; CREATE ROLE prohibited LOGIN PASSWORD 'ª\u{7}'; \
         CREATE ROLE costly LOGIN PASSWORD '{}'; \
         SET password_encryption = md5; CREATE ROLE hashed LOGIN PASSWORD 'secret'",
        scram_verifier(100_001)
    );
    for sql in [&roles, "ALTER SYSTEM SET ssl = on"] {
        sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut admin).await.unwrap();
    }
    let (data, identity) =
        (postgres.dir().join("data"), rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap());
    let (certificate, key) = (identity.cert.pem(), identity.signing_key.serialize_pem());
    for (name, text) in [("server.crt", certificate.as_str()), ("server.key", &key), ("pg_hba.conf", HBA)] {
        let path = data.join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        chown(&path, Some(data.metadata().unwrap().uid()), None).unwrap();
    }
    postgres.stop(StopMode::Fast).unwrap();
    postgres.restart().unwrap();
    postgres
}

/// `the_gateway_connects_where_psql_connects` compares many more cases with libpq, including variables and files.
#[tokio::test]
async fn each_authentication_method_works_with_and_without_tls() {
    let postgres = with_tls_and_roles().await;
    let base = format!("hostaddr=127.0.0.1 port={} dbname=postgres user=scram password=secret", postgres.port());
    let verified = format!("sslmode=verify-full sslrootcert='{}/data/server.crt'", postgres.dir().display());
    // Whether the connection is encrypted, or a part of the error.
    for (parameters, expected) in [
        ("sslmode=disable", Ok(false)),
        ("channel_binding=require", Ok(true)),
        ("channel_binding=disable", Ok(true)),
        ("user=hashed", Ok(true)),
        ("user=cleartext sslmode=disable", Ok(false)),
        ("user=normalized password=ª", Ok(true)),
        ("user=prohibited password=ª\u{7}", Ok(true)),
        ("user=costly", Ok(true)),
        (&format!("{verified} host=localhost"), Ok(true)),
        (&format!("{verified} host=other.test"), Err("not for other.test")),
        ("sslmode=verify-full host=localhost", Err("not trusted")),
        ("password=wrong", Err("password authentication failed")),
        ("sslmode=disable channel_binding=require", Err("needs TLS")),
        ("user=cleartext require_auth=scram-sha-256", Err("require_auth excludes")),
    ] {
        match server(&format!("{base} {parameters}")).connect().await {
            Ok(mut connection) => {
                let is_encrypted = sqlx::query_scalar("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()");
                assert_eq!(Ok(is_encrypted.fetch_one(&mut connection).await.unwrap()), expected, "{parameters}");
            }
            Err(error) => {
                assert!(expected.is_err_and(|part| error.to_string().contains(part)), "{parameters}: {error}");
            }
        }
    }
}

struct Fixed(Result<Option<String>, String>);

impl PasswordSource for Fixed {
    fn password(&self, login: Login) -> BoxFuture<'_, Result<Option<String>, String>> {
        assert_eq!((login.host.as_str(), login.user.as_str()), ("127.0.0.1", "postgres"));
        Box::pin(async { self.0.clone() })
    }
}

#[tokio::test]
async fn a_password_source_applies_unless_the_string_has_a_password() {
    let url = new_database().await;
    let (password, address) = url.strip_prefix("postgres://postgres:").unwrap().split_once('@').unwrap();
    let without_password = format!("postgres://postgres@{address}");
    let connect = async |url: &str, password| {
        Server::parse(url, false, Some(Arc::new(Fixed(password))), &Arc::default()).unwrap()[0].connect().await
    };
    connect(&without_password, Ok(Some(password.to_owned()))).await.unwrap();
    let error = connect(&without_password, Err("the vault is sealed".to_owned())).await.unwrap_err();
    assert!(error.to_string().contains("the vault is sealed"), "{error}");
    connect(&url, Ok(Some("wrong".to_owned()))).await.unwrap();
}
