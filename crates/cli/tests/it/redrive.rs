//! `redrive`: its selectors, output and exit codes.

use serde_json::{Value, json};
use testkit::TestDatabase;

use crate::commands::{assert_fails, gateway, text};

/// The group `workers` has rejected the three records of `jobs`.
const SETUP: &str = r#"
    INSERT INTO queue.metadata_queue_topic
        (topic_name, partition_count, retention_max_age_seconds, max_rows_per_topic, max_total_payload_bytes, kafka_config)
    VALUES ('jobs', 1, 0, 0, 0, '{}'), ('dlq.jobs', 1, 0, 0, 0, '{"errors.deadletterqueue.group.enable": "true"}');
    INSERT INTO queue.metadata_queue_kafka_config (resource_type, resource_name, configs)
    VALUES ('group', 'workers', '{"errors.deadletterqueue.topic.name": "dlq.jobs"}');
    INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload)
    SELECT id, 0, '', generate_series(1, 3), '' FROM queue.metadata_queue_topic WHERE topic_name = 'jobs';
    SELECT queue.metadata_queue_reject(array_agg(receipt)) FROM queue.metadata_queue_receive('workers', 'jobs', 3)"#;

#[tokio::test(flavor = "multi_thread")]
async fn redrive_selects_by_group_topic_or_dead_letter_topic() {
    let database = TestDatabase::new().await;
    sqlx::raw_sql(SETUP).execute(&mut database.connection().await).await.unwrap();
    let redrive = |arguments: &[&str]| {
        let mut command = gateway(&[&["redrive", "--database-url", database.url()], arguments].concat());
        // The server's topic declarations must not select records.
        command.env("PGQUEUE_GATEWAY_TOPIC", "audit").output().unwrap()
    };
    for (arguments, requeued) in [
        (&["--group", "workers", "--dry-run"][..], 3),
        (&["dlq.jobs", "--limit", "1"], 1),
        (&["--group", "workers", "--topic", "jobs"], 2),
    ] {
        let output = redrive(&[arguments, &["--json"]].concat());
        let expected =
            json!([{"group": "workers", "topic": "jobs", "requeued": requeued, "republished": 0, "unrecoverable": 0}]);
        assert_eq!(serde_json::from_slice::<Value>(&output.stdout).ok(), Some(expected), "{output:?}");
    }
    let table = text(&redrive(&["--group", "workers"]).stdout);
    let words: Vec<&str> = table.split_whitespace().collect();
    assert_eq!(words.join(" "), "GROUP TOPIC REQUEUED REPUBLISHED UNRECOVERABLE workers jobs 0 0 0");

    assert!(redrive(&["dlq.jobs"]).status.success(), "an empty selection is no failure");
    assert_fails(&redrive(&["--group", "unknown"]), 1, "has no queue");
    assert_fails(&redrive(&["unknown"]), 1, "topic unknown does not exist");
    for invalid in [&[][..], &["jobs", "--limit", "0"]] {
        assert_eq!(redrive(invalid).status.code(), Some(2), "{invalid:?}");
    }
}
