//! Listeners with TLS, and several at a time.

use std::{
    fs::{self, Permissions},
    net::SocketAddr,
    os::unix::fs::{MetadataExt, PermissionsExt, chown},
    path::PathBuf,
    sync::Arc,
};

use bytes::Buf;
use gateway::config::{Authorizer, ClientAuth, SecurityProtocol};
use kafka_protocol::messages::{ApiKey, MetadataRequest, MetadataResponse};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DistinguishedName, DnType,
    IsCa, KeyIdMethod, KeyPair, RevokedCertParams, SerialNumber, date_time_ymd,
};
use rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
};
use testkit::{TestDatabase, TestGateway, Wait};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use tokio_rustls::{TlsConnector, client::TlsStream};
use uuid::Uuid;
use wire::messages::ResponseKind;

use crate::{lifecycle::ask, samples::metadata};

/// An authority with a folder for what it signs.
pub(crate) struct Authority {
    pub(crate) issuer: CertifiedIssuer<'static, KeyPair>,
    directory: PathBuf,
}

impl Authority {
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::new(Vec::new()).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let directory = std::env::temp_dir().join(format!("pgqueue-tls-{}", Uuid::new_v4()));
        fs::create_dir(&directory).unwrap();
        Self { issuer: CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap(), directory }
    }

    /// Certificate and key in PEM.
    pub(crate) fn sign(&self, common_name: &str) -> String {
        let mut params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "Example, Inc.");
        params.distinguished_name.push(DnType::CommonName, common_name);
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.issuer).unwrap();
        format!("{}{}", certificate.pem(), key.serialize_pem())
    }

    /// The list of certificates that do not count any more.
    fn revoke(&self, certificates: &[&str]) -> String {
        let serial_number = |pem: &&str| {
            let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
            SerialNumber::from(x509_parser::parse_x509_certificate(&certificate).unwrap().1.raw_serial().to_vec())
        };
        let revoked = |pem| RevokedCertParams {
            serial_number: serial_number(pem),
            revocation_time: date_time_ymd(2026, 1, 1),
            reason_code: None,
            invalidity_date: None,
        };
        let list = CertificateRevocationListParams {
            this_update: date_time_ymd(2026, 1, 1),
            next_update: date_time_ymd(2046, 1, 1),
            crl_number: SerialNumber::from(1),
            issuing_distribution_point: None,
            revoked_certs: certificates.iter().map(revoked).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        list.signed_by(&self.issuer).unwrap().pem().unwrap()
    }

    pub(crate) fn write(&self, name: &str, pem: &str) -> Vec<PathBuf> {
        let path = self.directory.join(name);
        fs::write(&path, pem).unwrap();
        vec![path]
    }

    pub(crate) async fn connect(
        &self,
        address: SocketAddr,
        certificate: Option<&str>,
    ) -> std::io::Result<TlsStream<TcpStream>> {
        let mut roots = RootCertStore::empty();
        roots.add(self.issuer.der().clone()).unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let builder = builder.with_root_certificates(roots);
        let config = match certificate {
            None => builder.with_no_client_auth(),
            Some(pem) => {
                let chain = vec![CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()];
                builder.with_client_auth_cert(chain, PrivateKeyDer::from_pem_slice(pem.as_bytes()).unwrap()).unwrap()
            }
        };
        let stream = TcpStream::connect(address).await?;
        TlsConnector::from(Arc::new(config)).connect(ServerName::try_from("localhost").unwrap(), stream).await
    }
}

impl Drop for Authority {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.directory); // a test that has failed says why itself
    }
}

async fn call(stream: &mut TlsStream<TcpStream>, request: MetadataRequest) -> std::io::Result<MetadataResponse> {
    let frame = wire::encode_request(ApiKey::Metadata as i16, 10, 1, None, &request.into()).unwrap();
    stream.write_all(&frame).await?;
    let mut length = [0; 4];
    stream.read_exact(&mut length).await?;
    let mut frame = vec![0; (&length[..]).get_u32() as usize];
    stream.read_exact(&mut frame).await?;
    match wire::decode_response(ApiKey::Metadata as i16, 10, frame.into()).unwrap().1 {
        ResponseKind::Metadata(response) => Ok(response),
        other => panic!("{other:?}"),
    }
}

/// Who a client is says its certificate, as Java writes the name.
#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_says_who_a_client_is() {
    let authority = Authority::new();
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "SSL://127.0.0.1:0".parse().unwrap();
        config.server.tls.ssl_keystore_location = authority.write("server.pem", &authority.sign("server"));
        config.server.tls.ssl_truststore_location = authority.write("ca.pem", &authority.issuer.pem());
        config.server.tls.ssl_client_auth = ClientAuth::Required;
        config.server.http_security_protocol = SecurityProtocol::Ssl;
        config.server.authorizer.authorizer = Authorizer::Standard;
        config.server.authorizer.super_users = vec![r"User:CN=admin,O=Example\, Inc.".to_owned()];
    })
    .await;
    for (name, code) in [("admin", 0), ("alice", 29)] {
        let mut stream = authority.connect(gateway.address(), Some(&authority.sign(name))).await.unwrap();
        assert_eq!(call(&mut stream, metadata("t")).await.unwrap().topics[0].error_code, code, "{name}");
    }
    // Of TLS 1.3 a client learns with the first answer that its certificate was missed.
    let mut stream = authority.connect(gateway.address(), None).await.unwrap();
    assert!(call(&mut stream, metadata("t")).await.is_err());
    let stranger = Authority::new();
    let mut stream = authority.connect(gateway.address(), Some(&stranger.sign("admin"))).await.unwrap();
    assert!(call(&mut stream, metadata("t")).await.is_err());
    // The port of HTTP asks for none.
    let stream = authority.connect(gateway.http_address(), None).await.unwrap();
    assert_eq!(ask(stream, "GET /health/live", "", "").await.0, 200);
    // Plain Kafka on the port of TLS.
    gateway.client().await.send_bytes(&[0, 0, 0, 10, 0, 3, 0, 1, 0, 0]).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_certificate_does_not_count_any_more() {
    let authority = Authority::new();
    let (alice, bob) = (authority.sign("alice"), authority.sign("bob"));
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "SSL://127.0.0.1:0".parse().unwrap();
        config.server.tls.ssl_keystore_location = authority.write("server.pem", &authority.sign("server"));
        config.server.tls.ssl_truststore_location = authority.write("ca.pem", &authority.issuer.pem());
        config.server.tls.ssl_crl_location = authority.write("revoked.pem", &authority.revoke(&[]));
        config.server.tls.ssl_client_auth = ClientAuth::Required;
    })
    .await;
    let is_served = async |certificate: &str| {
        let stream = authority.connect(gateway.address(), Some(certificate)).await;
        call(&mut stream.unwrap(), metadata("t")).await.is_ok()
    };
    assert!(is_served(&alice).await);
    authority.write("revoked.pem", &authority.revoke(&[&alice]));
    let wait = Wait::start();
    while is_served(&alice).await {
        wait.pause("the file is not read again").await;
    }
    assert!(is_served(&bob).await);
}

/// `sslmode=verify-full`, and a role that is who its certificate says.
#[tokio::test(flavor = "multi_thread")]
async fn the_way_to_postgres_has_certificates_on_both_sides() {
    let (authority, stranger) = (Authority::new(), Authority::new());
    let database = TestDatabase::on_private_server().await;
    let mut admin = database.connection().await;
    let data: String = sqlx::query_scalar("SHOW data_directory").fetch_one(&mut admin).await.unwrap();
    let hba: String = sqlx::query_scalar("SHOW hba_file").fetch_one(&mut admin).await.unwrap();
    let rules = fs::read_to_string(&hba).unwrap();
    fs::write(&hba, format!("hostssl all gateway all cert\n{rules}")).unwrap();
    let owner = fs::metadata(&data).unwrap();
    for (name, pem) in [("server.pem", authority.sign("server")), ("ca.pem", authority.issuer.pem())] {
        let path = PathBuf::from(&data).join(name);
        fs::write(&path, pem).unwrap();
        fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
        chown(&path, Some(owner.uid()), Some(owner.gid())).unwrap();
    }
    for sql in [
        "CREATE ROLE gateway LOGIN SUPERUSER",
        "ALTER SYSTEM SET ssl_cert_file = 'server.pem'",
        "ALTER SYSTEM SET ssl_key_file = 'server.pem'",
        "ALTER SYSTEM SET ssl_ca_file = 'ca.pem'",
        "ALTER SYSTEM SET ssl = on",
        "SELECT pg_reload_conf()",
    ] {
        sqlx::raw_sql(sql).execute(&mut admin).await.unwrap();
    }
    let file = |name: &str, pem: String| authority.write(name, &pem)[0].display().to_string();
    let (certificate, ca) = (file("client.pem", authority.sign("gateway")), file("ca.pem", authority.issuer.pem()));
    let other_ca = file("other.pem", stranger.issuer.pem());
    let port = database.url().rsplit_once(':').unwrap().1.to_owned();
    let store = |ca: &str| {
        let files = format!("sslrootcert={ca}&sslcert={certificate}&sslkey={certificate}");
        let url = format!("postgres://gateway@localhost:{port}?sslmode=verify-full&{files}");
        database.store_with(|config| config.postgres.database_url = Some(url))
    };
    let wait = Wait::start();
    while let Err(error) = store(&ca).catalog.all_topics().await {
        wait.pause(error).await; // the server reads its files again when it gets to it
    }
    let refused = store(&other_ca).catalog.all_topics().await.unwrap_err().to_string();
    assert!(refused.contains("certificate"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_certificate_is_taken_without_a_restart() {
    let authority = Authority::new();
    let first = authority.sign("server");
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "SSL://127.0.0.1:0".parse().unwrap();
        config.server.tls.ssl_keystore_location = authority.write("server.pem", &first);
    })
    .await;
    let presented = async || {
        let stream = authority.connect(gateway.address(), None).await.unwrap();
        stream.get_ref().1.peer_certificates().unwrap()[0].clone()
    };
    let of = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
    let mut open = authority.connect(gateway.address(), None).await.unwrap();
    assert_eq!(presented().await, of(&first));
    let second = authority.sign("server");
    authority.write("server.pem", &second);
    let wait = Wait::start();
    while presented().await != of(&second) {
        wait.pause("the file is not read again").await;
    }
    // What does not fit together changes nothing, and who is connected stays it.
    authority.write("server.pem", "no certificate");
    assert_eq!(call(&mut open, metadata("t")).await.unwrap().topics[0].error_code, 0);
    assert_eq!(presented().await, of(&second));
}

/// Each tells its clients to come back by the same one.
#[tokio::test(flavor = "multi_thread")]
async fn clients_hear_of_the_listener_by_which_they_came() {
    let gateway = TestGateway::start_with(|config| {
        config.server.listen = "INTERNAL://127.0.0.1:0,EXTERNAL://127.0.0.1:0".parse().unwrap();
        config.server.advertise = Some("EXTERNAL://kafka.example:443".parse().unwrap());
        config.server.listener_security_protocol_map = Some("INTERNAL:PLAINTEXT,EXTERNAL:PLAINTEXT".parse().unwrap());
    })
    .await;
    let mut ports = Vec::new();
    for address in gateway.addresses() {
        let mut client = testkit::Client::connect(*address).await;
        ports.push(client.call(12, metadata("t")).await.brokers[0].port);
    }
    assert_eq!(ports, [i32::from(gateway.address().port()), 443]);
}
