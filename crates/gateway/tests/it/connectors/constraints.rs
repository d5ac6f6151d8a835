//! Sinks into tables with constraints between rows.

use super::{Fixture, header};

const ORDERS: &str = "CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE items (id int PRIMARY KEY, order_id int REFERENCES orders); \
    CREATE SCHEMA copy; CREATE TABLE copy.orders (LIKE orders INCLUDING ALL); \
    CREATE TABLE copy.items (id int PRIMARY KEY, order_id int REFERENCES copy.orders); \
    SELECT @create_topic('rejected', 1), @capture('orders', 'orders', partitions => 3), @capture('items', 'items', partitions => 3); \
    SELECT @sink('orders', 'copy.orders', 'rejected', name => 'orders'), @sink('items', 'copy.items', 'rejected', name => 'items');";

#[tokio::test(flavor = "multi_thread")]
async fn a_constraint_that_can_lose_rows_is_rejected_and_one_that_can_stall_is_reported() {
    let mut test = Fixture::start(
        "SELECT @create_topic('t', 1); CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE); \
         CREATE FUNCTION is_free(int) RETURNS boolean LANGUAGE sql STABLE AS 'SELECT true'; \
         CREATE FUNCTION verify() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'",
    )
    .await;
    let table = "CREATE TABLE t (id int PRIMARY KEY, n int, r int4range) PARTITION BY HASH (id); \
        CREATE TABLE part PARTITION OF t FOR VALUES WITH (MODULUS 1, REMAINDER 0)";
    for (constraint, message) in [
        ("ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES parent ON DELETE CASCADE", "can lose rows"),
        ("ALTER TABLE part ADD FOREIGN KEY (n) REFERENCES parent ON DELETE SET NULL", "can lose rows"),
        ("ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES parent (code) ON UPDATE CASCADE", "can lose rows"),
        ("CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE)", "can lose rows"),
        ("ALTER TABLE t ADD UNIQUE (id) DEFERRABLE", "cannot upsert"),
        ("CREATE RULE ignored AS ON INSERT TO t DO INSTEAD NOTHING", "cannot upsert"),
    ] {
        test.sql.fails(&format!("{table}; {constraint}; SELECT @sink('t', 't')"), message).await;
    }
    if test.sql.text("current_setting('server_version_num')::int >= 180000").await == "true" {
        let temporal =
            "CREATE TABLE t (id int4range, r int4range, PRIMARY KEY (id, r WITHOUT OVERLAPS)); SELECT @sink('t', 't')";
        test.sql.fails(temporal, "WITHOUT OVERLAPS").await;
    }
    test.sql
        .run(&format!("{table}; ALTER TABLE t ADD UNIQUE (id, n), ADD CHECK (n > 0); SELECT @sink('t', 't')"))
        .await;
    assert_eq!(test.sql.warnings().await, "");
    for (constraint, warning) in [
        ("ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES parent ON UPDATE CASCADE", "stall on foreign key t_n_fkey"),
        ("CREATE TABLE child (id int REFERENCES t)", "stall on foreign key child_id_fkey"),
        ("CREATE UNIQUE INDEX absolute ON part (abs(n))", "stall on unique index absolute"),
        ("ALTER TABLE part ADD EXCLUDE USING gist (r WITH &&)", "stall on exclusion constraint"),
        ("ALTER TABLE t ADD CHECK (is_free(n))", "stall on check constraint"),
        (
            "CREATE CONSTRAINT TRIGGER verify AFTER INSERT ON part FOR EACH ROW EXECUTE FUNCTION verify()",
            "stall on constraint trigger",
        ),
        (
            "ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES t ON DELETE CASCADE; SELECT @sink('t', 't')",
            "rows can be lost",
        ),
    ] {
        test.sql.run(&format!("BEGIN; {constraint}")).await;
        let found = test.sql.warnings().await;
        assert!(found.contains(warning), "{constraint}: {found}");
        test.sql.run("ROLLBACK").await;
    }
    test.sql.run("SELECT @capture('parent', 'p', partitions => 2); CREATE TABLE codes (code int PRIMARY KEY); SELECT @sink('p', 'codes')").await;
    assert!(test.sql.warnings().await.contains("lacks column id"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_record_waits_for_its_parent_and_only_an_orphan_becomes_a_dead_letter() {
    let mut test = Fixture::start(&[ORDERS, "SELECT @pause_connector('orders')"].concat()).await;
    test.sql.run("INSERT INTO orders SELECT generate_series(1, 9); INSERT INTO items SELECT id, id FROM orders").await;
    test.sql.wait_for_error("items_order_id_fkey").await;
    test.sql.run(r#"SELECT @send_json('items', 'orphan', '{"id": 20, "order_id": 20}', partition => p) FROM generate_series(0, 2) p"#).await;
    // The sink skips the records of deleted items after the grace period, which shows that it has passed.
    test.sql.run("DELETE FROM items WHERE id < 7").await;
    test.sql.wait("records > 0 FROM @connectors WHERE name = 'items'", "true").await;
    assert_eq!(test.sql.text("sum(dead_letters) FROM @connectors").await, "0");
    test.sql.run("SELECT @resume_connector('orders')").await;
    test.sql.settle().await;
    test.sql.assert_equal("items", "copy.items").await;
    assert_eq!(
        Vec::from_iter(
            test.records("rejected").iter().map(|letter| super::json(rdkafka::Message::payload(letter))["id"].clone())
        ),
        [20; 3]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_item_of_a_deleted_order_does_not_stop_its_sink() {
    let mut test = Fixture::start(&[ORDERS, "SELECT @pause_connector('items')"].concat()).await;
    test.sql.run("INSERT INTO orders VALUES (1), (2); INSERT INTO items VALUES (1, 1), (2, 2); DELETE FROM items WHERE id = 1; DELETE FROM orders WHERE id = 1").await;
    test.sql.wait("records FROM @connectors WHERE name = 'orders'", "4").await;
    test.sql.run("SELECT @resume_connector('items')").await;
    test.sql.settle().await;
    test.sql.assert_equal("items", "copy.items").await;
    assert_eq!(test.sql.text("sum(dead_letters) FROM @connectors").await, "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicates_in_several_partitions_become_dead_letters_and_a_chain_of_unique_values_does_not() {
    let mut test = Fixture::start(
        "SELECT @create_topic('t', 2), @create_topic('rejected', 1); CREATE TABLE t (id int PRIMARY KEY, v int UNIQUE); \
         INSERT INTO t SELECT i, i FROM generate_series(0, 8) i; SELECT @sink('t', 't', 'rejected'); \
         SELECT @send_json('t', NULL, jsonb_build_object('id', i, 'v', i + 1), partition => i % 2) FROM generate_series(8, 1, -1) i; \
         SELECT @send_json('t', NULL, jsonb_build_object('id', i, 'v', 0), partition => i % 2) FROM generate_series(11, 14) i",
    )
    .await;
    test.sql.settle().await;
    assert_eq!(test.sql.text("(count(*), sum(v - id)) FROM t").await, "(9,8)");
    let letters = test.records("rejected");
    assert!(
        letters.len() == 4
            && letters.iter().all(|letter| header(letter, "__dlq.errors.message").unwrap().contains("(v)=(0)"))
    );
}
