//! Record queries, their limits and their SQL.

use std::thread;

use serde_json::{Value, json};
use sqlx::{AssertSqlSafe, Row};
use testkit::{LONG_WAIT, TestGateway, wait_for_lock_waiters, wait_until};

use super::{Api, enable, keys_of, record};
use crate::roles::run;

#[tokio::test(flavor = "multi_thread")]
async fn the_console_and_sql_choose_the_same_partitions() {
    let gateway = TestGateway::start_with(enable).await;
    let (api, mut sql) = (Api::of(&gateway), gateway.database().connection().await);
    for name in ["crc32", "murmur2"] {
        api.ok("POST /topics", &json!({"name": name, "partitions": 13, "configs": {"pgqueue.partitioner": name}}));
        for length in 0..12 {
            let key: String = "aé7€z🔑".chars().cycle().skip(length).take(length).collect();
            let chosen = sqlx::query_scalar("SELECT queue.metadata_queue_kafka_choose_partition($1, $2, 13, '1')");
            let expected: i32 = chosen.bind(&key).bind(name).fetch_one(&mut sql).await.unwrap();
            assert_eq!(api.ok("POST /records", &record(name, &key))["partition"], expected, "{name} {key}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_statement_selects_the_records_of_its_query() {
    let gateway = TestGateway::start_with(enable).await;
    let (api, mut sql) = (Api::of(&gateway), gateway.database().connection().await);
    // Only SQL can give a topic such a name.
    let (topic, terms) = ("t'\\é\n", ["'); SELECT 1/0; --", "\\'", "é\u{202e}", "a\0b", ""]);
    api.create_topic("t", 1);
    sqlx::query("UPDATE queue.metadata_queue_topic SET topic_name = $1").bind(topic).execute(&mut sql).await.unwrap();
    let mut queries = vec![json!({}), json!({"limit": 2}), json!({"start": "offset", "value": "3"})];
    for term in terms {
        let (text, name) = (json!({"encoding": "text", "data": term}), term.replace('\0', "0"));
        api.ok(
            "POST /records",
            &json!({"topic": topic, "key": text, "value": text, "headers": [{"key": name, "value": text}]}),
        );
        queries.extend([
            json!({"key": term}),
            json!({"contains": term}),
            json!({"header_key": name, "header_value": term}),
        ]);
    }
    for mut query in queries {
        query["topic"] = topic.into();
        let page = api.ok("POST /records/query", &query);
        let expected =
            Vec::from_iter(page["records"].as_array().unwrap().iter().map(|record| record["offset"].as_str().unwrap()));
        assert!(!expected.is_empty(), "{query}");
        let statement = api.ok("POST /records/sql", &query)["sql"].as_str().unwrap().to_owned();
        for setting in ["on", "off"] {
            // PostgreSQL 19 rejects `off`.
            let set = format!("set_config('standard_conforming_strings', '{setting}', false)");
            run(&mut sql, &format!("SELECT {set} WHERE current_setting('server_version_num')::int < 190000")).await;
            let rows = sqlx::raw_sql(AssertSqlSafe(statement.as_str())).fetch_all(&mut sql).await.expect(&statement);
            assert_eq!(
                Vec::from_iter(rows.iter().map(|row| row.get::<i64, _>("offset").to_string())),
                expected,
                "{statement}"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_search_finds_a_key_in_every_partition_and_in_its_own_first() {
    let gateway = TestGateway::start_with(enable).await;
    let api = Api::of(&gateway);
    api.create_topic("t", 8);
    // Wide gaps make the ranges long enough for two connections.
    let rows = "INSERT INTO queue.metadata_queue_message (topic_id, partition_id, routing_key, enqueue_seq, payload) \
        SELECT id, p, CASE n % 10 WHEN 0 THEN 'k' ELSE 'other' END, n * 10000 + 1, '' \
        FROM queue.metadata_queue_topic, generate_series(0, 7) p, generate_series(0, 99) n";
    run(&mut gateway.database().connection().await, rows).await;
    let own = api.ok("POST /records", &record("t", "k"))["partition"].as_i64().unwrap();
    for start in ["newest", "oldest"] {
        let (mut query, mut found) = (json!({"topic": "t", "key": "k", "start": start, "limit": 7}), Vec::new());
        while found.is_empty() || !query["cursor"].is_null() {
            let page = api.ok("POST /records/query", &query);
            let records = page["records"].as_array().unwrap();
            assert!(records.len() <= 7);
            let position = |one: &Value| {
                (one["partition"].as_i64().unwrap(), one["offset"].as_str().unwrap().parse::<i64>().unwrap())
            };
            found.extend(records.iter().map(position));
            query["cursor"] = page["cursor"].clone();
        }
        assert_eq!(found[..21].iter().filter(|(partition, _)| *partition == own).count(), 11, "{found:?}");
        for partition in 0..8 {
            let mut expected =
                Vec::from_iter((0..10).map(|n| n * 100_000).chain((partition == own).then_some(990_001)));
            if start == "newest" {
                expected.reverse();
            }
            assert_eq!(Vec::from_iter(found.iter().filter(|one| one.0 == partition).map(|one| one.1)), expected);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tail_skips_a_backlog_and_follows_new_partitions() {
    let gateway = TestGateway::start_with(enable).await;
    let api = Api::of(&gateway);
    api.create_topic("t", 1);
    api.ok("POST /records", &record("t", "old"));
    let poll = |cursor: &Value| {
        api.ok("POST /records/query", &json!({"topic": "t", "start": "tail", "limit": 2, "cursor": cursor}))
    };
    let first = poll(&Value::Null);
    assert_eq!(first["records"], json!([]));
    for key in ["a", "b", "c"] {
        api.ok("POST /records", &record("t", key));
    }
    let second = poll(&first["cursor"]);
    assert_eq!((keys_of(&second).join(" "), &second["skipped"]), ("b c".to_owned(), &json!("1")));

    api.ok("PUT /topic/partitions?name=t", &json!({"count": 2}));
    let mut added = record("t", "d");
    added["partition"] = 1.into();
    api.ok("POST /records", &added);
    assert_eq!(keys_of(&poll(&second["cursor"])), ["d"]);

    let id = second["cursor"].as_str().unwrap().split(',').next().unwrap();
    let extreme = format!("{id},0:{}:{},7:0:9", i64::MIN, i64::MAX);
    assert_eq!(api.keys(json!({"topic": "t", "cursor": extreme})), ["c", "b", "a", "old"]);
    api.ok("DELETE /topic?name=t", &Value::Null);
    api.create_topic("t", 1);
    assert_eq!(
        api.outcome("POST /records/query", &json!({"topic": "t", "cursor": second["cursor"]})),
        "400 INVALID_REQUEST"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_search_holds_up_neither_producers_nor_browsing() {
    let gateway = crate::sasl::start(&[], |config| {
        enable(config);
        config.server.sasl.sasl_plain_passwords = gateway::config::PasswordsOf::ActingRoles;
        config.server.console.console_max_searches = 1;
    })
    .await;
    let mut admin = gateway.database().connection().await;
    let roles = crate::acting_roles::two_roles(&mut admin).await;
    let [slow, other] = [0, 1].map(|number| Api::of(&gateway).as_user(&roles[number], "secret"));
    other.create_topic("t", 1);
    other.ok("POST /records", &record("t", "1a"));
    let block = format!(
        "ALTER POLICY {} ON queue.metadata_queue_message USING (pg_advisory_xact_lock_shared(7)::text = ''); SELECT pg_advisory_lock(7)",
        roles[0]
    );
    run(&mut admin, &block).await;
    let search = json!({"topic": "t", "key": "1a"});
    let blocked = thread::spawn({
        let search = search.clone();
        move || slow.keys(search)
    });
    wait_for_lock_waiters(&mut admin, 1).await;
    assert_eq!(other.outcome("POST /records/query", &search), "429 TOO_MANY_SEARCHES");
    other.ok("POST /records", &record("t", "1b"));
    assert_eq!(other.keys(json!({"topic": "t"})), ["1b", "1a"]);
    run(&mut admin, "SELECT pg_advisory_unlock(7)").await;
    assert_eq!(blocked.join().unwrap(), ["1a"]);
    let roles = roles.join(", ");
    run(&mut admin, &format!("DROP OWNED BY {roles}; DROP ROLE {roles}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_read_that_waits_for_a_lock_times_out_and_succeeds_afterwards() {
    let gateway = TestGateway::start_with(|config| {
        enable(config);
        config.server.console.console_query_timeout_ms = 1_000;
        config.store.postgres.lock_timeout = LONG_WAIT;
    })
    .await;
    let (api, mut admin) = (Api::of(&gateway), gateway.database().connection().await);
    api.create_topic("t", 1);
    api.ok("POST /records", &record("t", "a"));
    run(&mut admin, "BEGIN; LOCK queue.metadata_queue_message, queue.metadata_queue_consumer_offset").await;
    let groups = thread::spawn({
        let api = api.clone();
        move || api.send("GET /groups", &json!(null))
    });
    assert_eq!(api.send("POST /records/query", &json!({"topic": "t"})).status, 503);
    let groups = groups.join().unwrap();
    assert_eq!(groups.status, 503);
    assert!(groups.body.to_string().contains("PostgreSQL is responding slowly"), "{}", groups.body);
    run(&mut admin, "ROLLBACK").await;
    // A busy machine can exceed the short timeout without any lock.
    wait_until("the record", async || {
        api.send("POST /records/query", &json!({"topic": "t"})).body["records"][0]["key"]["text"] == "a"
    })
    .await;
    wait_until("the groups", async || api.send("GET /groups", &json!(null)).body["total"] == 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_what_the_page_displays() {
    let gateway = TestGateway::start_with(|config| {
        enable(config);
        testkit::with_registry(config);
    })
    .await;
    let (api, registry) = (Api::of(&gateway), gateway.registry());
    let state = json!({"type": "enum", "name": "State", "symbols": ["PAID", "REFUNDED"]});
    let avro = |fields: Value| json!({"schema": json!({"type": "record", "name": "R", "fields": fields}).to_string()});
    let id = json!({"name": "id", "type": "long"});
    let key_id = registry.register("rows-key", &avro(json!([id])));
    let value_id = registry.register("rows-value", &avro(json!([id, {"name": "state", "type": state}])));
    let hex = |data: String| json!({"encoding": "hex", "data": data});
    let text = |data: &str| json!({"encoding": "text", "data": data});
    for topic in ["rows", "batches"] {
        api.ok("POST /topics", &json!({"name": topic, "partitions": 3, "configs": {"pgqueue.storage.format": topic}}));
        for n in 0..60 {
            let (key, value) = (format!("{:02x}", 2 * n), format!("{:02x}{:02x}", 2 * n, 2 * u8::from(n % 10 == 5)));
            let (key_prefix, value_prefix) = (format!("00{key_id:08x}"), format!("00{value_id:08x}"));
            let header = |name: &str, id: String| json!({"key": name, "value": hex(id)});
            let record = if n < 30 {
                json!({"key": hex(key_prefix + &key), "value": hex(value_prefix + &value)})
            } else {
                let headers = [header("__key_schema_id", key_prefix), header("__value_schema_id", value_prefix)];
                json!({"key": hex(key), "value": hex(value), "headers": headers})
            };
            let mut record = record;
            record["topic"] = topic.into();
            api.ok("POST /records", &record);
        }
        api.ok("POST /records", &json!({"topic": topic, "key": text("json"), "value": text(r#"{"a":{"b" :"x y"}}"#)}));
        let (bytes, header) = (hex("fffe0a".into()), json!({"key": "h", "value": hex("ff01".into())}));
        api.ok("POST /records", &json!({"topic": topic, "key": bytes, "value": bytes, "headers": [header]}));

        let refunded = [5, 15, 25, 35, 45, 55].map(|id| format!(r#"{{"id":{id}}}"#));
        let one = |key: &str| vec![key.to_owned()];
        for (terms, expected) in [
            (json!({"contains": "REFUNDED"}), refunded.to_vec()),
            (json!({"contains": "\"state\": \"REFUNDED\"\n}"}), refunded.to_vec()),
            (json!({"contains": "\"id\": 47,"}), one(r#"{"id":47}"#)),
            (json!({"key": "17"}), one(r#"{"id":17}"#)),
            (json!({"key": "{ \"id\": 45 }", "contains": "REFUNDED"}), one(r#"{"id":45}"#)),
            (json!({"key": "44", "contains": "REFUNDED"}), Vec::new()),
            (json!({"contains": "\"b\": \"x y\""}), one("json")),
            (json!({"contains": "\"b\": \"xy\""}), Vec::new()),
            (json!({"contains": "fe 0a"}), one("fffe0a")),
            (json!({"key": "fffe0a"}), one("fffe0a")),
            (json!({"header_key": "h", "header_value": "ff01"}), one("fffe0a")),
        ] {
            for start in ["newest", "oldest"] {
                let (mut query, mut found) = (terms.clone(), Vec::new());
                (query["topic"], query["start"], query["limit"]) = (topic.into(), start.into(), 2.into());
                loop {
                    let page = api.ok("POST /records/query", &query);
                    assert!(keys_of(&page).len() <= 2);
                    found.extend(keys_of(&page));
                    query["cursor"] = page["cursor"].clone();
                    if query["cursor"].is_null() {
                        break;
                    }
                }
                found.sort_by_key(|key| (key.len(), key.clone()));
                assert_eq!(found, expected, "{query}");
            }
        }
    }
}
