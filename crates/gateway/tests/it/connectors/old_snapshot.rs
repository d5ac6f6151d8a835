//! The cost of a batch does not grow with the row versions that an old snapshot keeps (connectors.md section 1).

use std::collections::BTreeMap;

use testkit::{TestDatabase, TestGateway};

use super::{Fixture, options};

const STATEMENTS: &str = "jsonb_object_agg(name, buffers) FROM (SELECT (regexp_match(query, 'connectors::statements::(\\w+)'))[1] AS name, \
    (sum(shared_blks_hit + shared_blks_read) / sum(calls))::int AS buffers FROM pg_stat_statements GROUP BY 1 HAVING sum(calls) >= 10) s \
    WHERE name IS NOT NULL";

/// The buffers per call of each statement that ten batches run.
async fn buffers(test: &mut Fixture) -> BTreeMap<String, u64> {
    test.sql.run("SELECT pg_stat_statements_reset()").await;
    for _ in 0..10 {
        test.sql.run("INSERT INTO t DEFAULT VALUES").await;
        test.sql.wait("(SELECT count(*) FROM t) = (SELECT count(*) FROM copy)", "true").await;
    }
    serde_json::from_str(&test.sql.text(STATEMENTS).await).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_keep_their_cost() {
    let settings = [("shared_preload_libraries", "pg_stat_statements"), ("autovacuum", "off")];
    let gateway = TestGateway::start_on(TestDatabase::on_private_server_with(&settings).await, options).await;
    let setup = "CREATE EXTENSION pg_stat_statements; CREATE TABLE t (id serial PRIMARY KEY); CREATE TABLE copy (id int PRIMARY KEY); \
        SELECT @capture('t', 't', name => 'capture'); SELECT @sink('t', 'copy', name => 'sink')";
    let mut test = Fixture::on(gateway, setup).await;
    let mut holder = test.session().await;
    holder.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT").await;
    buffers(&mut test).await;
    let row = "ctid FROM @kafka_connector WHERE name = 'capture'";
    let (location, first) = (test.sql.text(row).await, buffers(&mut test).await);
    let versions = "DO $$BEGIN FOR i IN 1 .. 3000 LOOP UPDATE @kafka_connector SET records = records WHERE name = 'sink'; \
        UPDATE @consumer_offset SET offset_value = offset_value; END LOOP; END$$; ANALYZE @kafka_connector";
    test.sql.run(versions).await;
    // A statement's first call on each pooled connection also reads the catalog.
    let later = [buffers(&mut test).await, buffers(&mut test).await, buffers(&mut test).await];
    // The updates of the sink's row are omitted, because PostgreSQL checks its unique indexes against every version.
    for name in ["read_changes", "count_published", "sink_offsets", "sink_table", "run_as_creator", "move_offsets"] {
        assert!(later.iter().any(|last| last[name] <= 2 * first[name]), "{name}: {first:?} {later:?}");
    }
    assert_eq!(test.sql.text("array_agg(records) FROM @connectors").await, "{50,50}");
    assert_eq!(test.sql.text(row).await, location);
}
