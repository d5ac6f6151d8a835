//! `pgqueue.partitioner`: SQL sends a key to the same partition as a Kafka client.

use futures::future::try_join_all;
use rdkafka::{
    ClientConfig,
    admin::{AdminClient, AdminOptions, NewTopic, TopicReplication},
    client::DefaultClientContext,
    producer::{FutureProducer, FutureRecord},
    types::RDKafkaErrorCode,
};
use testkit::{PATIENCE, TestGateway};

#[tokio::test(flavor = "multi_thread")]
async fn sql_and_librdkafka_choose_the_same_partitions() {
    let gateway = TestGateway::start().await;
    let mut sql = gateway.database().connection().await;
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", gateway.bootstrap());
    let admin: AdminClient<DefaultClientContext> = config.create().unwrap();
    let topic = |name| NewTopic::new(name, 13, TopicReplication::Fixed(1));
    let named = |name| topic(name).set("pgqueue.partitioner", name);
    let topics = [named("fnv1a"), named("crc32"), named("murmur2"), topic("default")];
    let created = admin.create_topics(&topics, &AdminOptions::new()).await.unwrap();
    let errors: Vec<_> = created.into_iter().filter_map(Result::err).collect();
    assert_eq!(errors, [("fnv1a".to_owned(), RDKafkaErrorCode::InvalidConfig)]);

    // Every length from 0, with bytes above 127 at every position of a word.
    let keys: Vec<String> = (0..100).map(|n| "aé7€\\z🔑".chars().cycle().skip(n).take(n).collect()).collect();
    for (topic, partitioner) in [("default", "consistent"), ("crc32", "consistent"), ("murmur2", "murmur2")] {
        let producer: FutureProducer = config.set("partitioner", partitioner).create().unwrap();
        let sends = keys.iter().map(|key| producer.send(FutureRecord::to(topic).key(key).payload("v"), PATIENCE));
        let expected: Vec<i32> = try_join_all(sends).await.unwrap().iter().map(|sent| sent.partition).collect();

        sqlx::query("BEGIN").execute(&mut sql).await.unwrap();
        let tombstones = sqlx::query("SELECT queue.metadata_queue_send_text($1, key, NULL) FROM unnest($2) key");
        tombstones.bind(topic).bind(&keys).execute(&mut sql).await.unwrap();
        let chosen =
            sqlx::query_scalar::<_, i32>("SELECT partition_id FROM queue.metadata_queue_kafka_outbox ORDER BY id");
        assert_eq!(chosen.fetch_all(&mut sql).await.unwrap(), expected, "{topic}");
        sqlx::query("ROLLBACK").execute(&mut sql).await.unwrap();
    }
}
