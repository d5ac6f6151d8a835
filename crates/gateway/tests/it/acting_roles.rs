//! Clients whose records are written and read as their role of the database, whose row security decides.

use std::time::Duration;

use gateway::config::PasswordsOf;
use kafka_protocol::messages::CreateDelegationTokenRequest;
use rdkafka::{
    ClientConfig, Message, Offset, TopicPartitionList,
    consumer::{BaseConsumer, Consumer},
    error::{KafkaError, RDKafkaErrorCode},
    producer::{FutureProducer, FutureRecord, Producer},
};
use sqlx::PgConnection;
use store::{Store, StoreConfig};
use testkit::{PATIENCE, TestDatabase, TestGateway, Wait};
use uuid::Uuid;
use wire::ErrorCode;

use crate::{
    roles::run,
    samples::fetch,
    sasl::{log_in_with, start},
};

const MESSAGE: &str = "queue.metadata_queue_message";

/// Roles that see and write records whose keys begin with their number.
pub(crate) async fn two_roles(admin: &mut PgConnection) -> [String; 2] {
    run(admin, &format!("ALTER TABLE {MESSAGE} ENABLE ROW LEVEL SECURITY")).await;
    let roles = [0, 1].map(|number| (number, format!("role_{}", Uuid::new_v4().simple())));
    for (number, role) in &roles {
        let sql = format!(
            "CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA queue TO {role}; \
             GRANT SELECT, INSERT ON {MESSAGE} TO {role}; \
             CREATE POLICY {role} ON {MESSAGE} TO {role} USING (routing_key LIKE '{number}%')"
        );
        run(admin, &sql).await;
    }
    roles.map(|(_, role)| role)
}

fn client(gateway: &TestGateway, role: &str) -> ClientConfig {
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", gateway.bootstrap())
        .set("security.protocol", "SASL_PLAINTEXT")
        .set("sasl.mechanism", "PLAIN")
        .set("sasl.username", role)
        .set("sasl.password", "secret")
        .set("group.id", "unused");
    config
}

async fn send(producer: &FutureProducer, key: &str) -> Result<i64, KafkaError> {
    let sent = producer.send(FutureRecord::to("t").partition(0).key(key).payload("value"), PATIENCE).await;
    sent.map(|delivery| delivery.offset).map_err(|(error, _)| error)
}

/// Keys from the start of the log until the consumer is at its end.
fn keys(gateway: &TestGateway, role: &str, end: i64) -> Vec<String> {
    keys_with_fetch_wait(gateway, role, end, "100")
}

fn keys_with_fetch_wait(gateway: &TestGateway, role: &str, end: i64, wait_ms: &str) -> Vec<String> {
    let mut config = client(gateway, role);
    config.set("isolation.level", "read_uncommitted");
    config.set("fetch.min.bytes", "10000").set("fetch.wait.max.ms", wait_ms);
    let consumer: BaseConsumer = config.create().unwrap();
    let mut assignment = TopicPartitionList::new();
    assignment.add_partition_offset("t", 0, Offset::Beginning).unwrap();
    consumer.assign(&assignment).unwrap();
    let (wait, mut keys) = (Wait::start(), Vec::new());
    let position = || consumer.position().unwrap().find_partition("t", 0).unwrap().offset();
    while position() != Offset::Offset(end) {
        wait.check(format!("{keys:?}, at {:?}", position()));
        if let Some(message) = consumer.poll(Duration::from_millis(50)) {
            keys.push(String::from_utf8(message.unwrap().key().unwrap().to_vec()).unwrap());
        }
    }
    keys
}

/// Until then there are whole batches, whose keys no policy sees.
async fn a_transaction_is_judged_when_it_commits(gateway: &TestGateway, role: &str) {
    let mut config = client(gateway, role);
    let producer: FutureProducer = config.set("transactional.id", "t").create().unwrap();
    producer.init_transactions(PATIENCE).unwrap();
    producer.begin_transaction().unwrap();
    assert_eq!(send(&producer, "0c").await.unwrap(), 5);
    assert_eq!(keys(gateway, role, 5), ["0a", "0b"]);
    producer.commit_transaction(PATIENCE).unwrap();
    assert_eq!(keys(gateway, role, 6), ["0a", "0b", "0c"]);
    producer.begin_transaction().unwrap();
    assert_eq!(send(&producer, "1d").await.unwrap(), 6);
    assert!(producer.commit_transaction(PATIENCE).is_err());
    assert_eq!(keys(gateway, role, 7), ["0a", "0b", "0c"]);
}

async fn much_that_is_hidden_holds_nobody_up(gateway: &TestGateway, admin: &mut PgConnection, role: &str) {
    let many = format!(
        "INSERT INTO {MESSAGE} (topic_id, partition_id, routing_key, enqueue_seq, payload) \
         SELECT id, 0, CASE seq WHEN 100000 THEN '0d' ELSE '1' END, seq, \
         CASE seq WHEN 100000 THEN repeat('x', 10000) ELSE '' END::bytea \
         FROM queue.metadata_queue_topic, generate_series(8, 100000) seq WHERE topic_name = 't'"
    );
    run(admin, &many).await;
    // The last record fills fetch.min.bytes, so no Fetch has a reason to wait. The wait is librdkafka's maximum.
    assert_eq!(keys_with_fetch_wait(gateway, role, 100_000, "300000"), ["0a", "0b", "0c", "0d"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_writes_and_reads_what_its_role_may() {
    let gateway = start(&[], |config| config.server.sasl.sasl_plain_passwords = PasswordsOf::ActingRoles).await;
    let mut admin = gateway.database().connection().await;
    let roles = two_roles(&mut admin).await;
    let [zero, one] = [0, 1].map(|number| client(&gateway, &roles[number]).create::<FutureProducer>().unwrap());
    assert_eq!(send(&zero, "0a").await.unwrap(), 0);
    assert_eq!(send(&one, "1a").await.unwrap(), 1);
    let refused = send(&one, "0b").await.unwrap_err();
    assert_eq!(refused.rdkafka_error_code(), Some(RDKafkaErrorCode::InvalidRecord));
    let (right, wrong) = tokio::join!(send(&zero, "0b"), send(&one, "0c"));
    assert_eq!((right.unwrap(), wrong.is_err()), (2, true), "one client's fault is not another's");
    for key in ["1b", "1c"] {
        send(&one, key).await.unwrap();
    }
    assert_eq!(keys(&gateway, &roles[0], 5), ["0a", "0b"]);
    assert_eq!(keys(&gateway, &roles[1], 5), ["1a", "1b", "1c"]);

    a_transaction_is_judged_when_it_commits(&gateway, &roles[0]).await;
    much_that_is_hidden_holds_nobody_up(&gateway, &mut admin, &roles[0]).await;

    run(&mut admin, &format!("REVOKE ALL ON {MESSAGE} FROM {}", roles[0])).await;
    let denied = send(&zero, "0d").await.unwrap_err();
    assert_eq!(denied.rdkafka_error_code(), Some(RDKafkaErrorCode::TopicAuthorizationFailed));
    let mut connection = log_in_with(&gateway, &roles[0], "secret").await;
    let answer = connection.call(11, fetch("t", 0, 0)).await;
    assert_eq!(answer.responses[0].partitions[0].error_code, ErrorCode::TopicAuthorizationFailed.code());
    // By a token it would be let in without being the role.
    let answer = connection.call(3, CreateDelegationTokenRequest::default().with_max_lifetime_ms(-1)).await;
    assert_eq!(answer.error_code, ErrorCode::DelegationTokenRequestNotAllowed.code());
    drop((zero, one));
    let roles = roles.join(", ");
    run(&mut admin, &format!("DROP OWNED BY {roles}; DROP ROLE {roles}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_gateway_acts_only_as_roles_that_were_granted_to_it() {
    let database = TestDatabase::new().await;
    let mut admin = database.connection().await;
    let [gateway, client] = ["gateway", "client"].map(|kind| format!("{kind}_{}", Uuid::new_v4().simple()));
    run(&mut admin, &format!("CREATE ROLE {gateway} LOGIN PASSWORD 'secret'; CREATE ROLE {client}")).await;
    let store = Store::connect(StoreConfig::new(database.url_as(&gateway))).unwrap();
    assert!(!store.security.can_act_as(&client).await.unwrap());
    run(&mut admin, &format!("GRANT {client} TO {gateway}")).await;
    assert!(store.security.can_act_as(&client).await.unwrap());
    assert!(!store.security.can_act_as("nobody").await.unwrap());
    store.close().await;
    run(&mut admin, &format!("DROP ROLE {client}, {gateway}")).await;
}
