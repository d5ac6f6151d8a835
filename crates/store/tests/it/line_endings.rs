//! Databases that an earlier release migrated after it was built from a checkout with CRLF line endings.

use std::{
    fs,
    path::{Path, PathBuf},
};

use sqlx::PgConnection;
use testkit::TestDatabase;

use crate::{
    migrate::{migrate, refusal},
    number, run, texts,
};

const CHECKSUMS: &str = "SELECT script || checksum FROM queue.metadata_queue_kafka_migration ORDER BY 1";

fn files(path: PathBuf) -> Vec<PathBuf> {
    match path.read_dir() {
        Ok(entries) => entries.flat_map(|entry| files(entry.unwrap().path())).collect(),
        Err(_) => vec![path],
    }
}

/// Replaces the checksums and function bodies with those that such a build stored.
async fn convert_to_crlf(sql: &mut PgConnection) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let convert = r"UPDATE queue.metadata_queue_kafka_migration
        SET checksum = encode(sha256(convert_to(replace($1, E'\n', E'\r\n'), 'UTF8')), 'hex')
        WHERE checksum = encode(sha256(convert_to($1, 'UTF8')), 'hex') RETURNING script";
    let mut converted: Vec<String> = Vec::new();
    for path in [root.join("migrations"), root.join("sql")].into_iter().flat_map(files) {
        let text = fs::read_to_string(path).unwrap().replace("\r\n", "\n");
        converted.extend(sqlx::query_scalar::<_, String>(convert).bind(text).fetch_all(&mut *sql).await.unwrap());
    }
    for script in ["V001__pgqueue.sql", "V028__backdated_rows.sql", "R__functions.sql"] {
        assert!(converted.iter().any(|name| name == script), "{script}");
    }
    let bodies = r"DO $$DECLARE definition text; BEGIN
        FOR definition IN SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'queue'::regnamespace LOOP
            EXECUTE replace(definition, E'\n', E'\r\n');
        END LOOP; END$$";
    run(sql, bodies).await;
    assert!(number(sql, r"SELECT count(*) FROM pg_proc WHERE prosrc LIKE E'%\r\n%'").await > 200);
}

#[tokio::test]
async fn a_crlf_database_is_current_and_stays_usable_for_its_own_build() {
    let database = TestDatabase::new().await;
    let (schema, mut sql) = (&database.store().schema, database.connection().await);
    convert_to_crlf(&mut sql).await;
    let checksums = texts(&mut sql, CHECKSUMS).await;

    schema.schema_status().await.unwrap().require().unwrap();
    assert_eq!(schema.find_drift().await.unwrap(), []);
    let report = migrate(database.store()).await;
    assert!(report.applied.is_empty() && report.drift.repaired.is_empty(), "{report:?}");
    assert_eq!(texts(&mut sql, CHECKSUMS).await, checksums);
}

#[tokio::test]
async fn other_differences_in_a_crlf_database_are_still_found() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    convert_to_crlf(&mut sql).await;
    let change = "SELECT replace(pg_get_functiondef('queue.metadata_queue_kafka_lock_key'::regproc), '62', '61')";
    let changed = texts(&mut sql, change).await.remove(0);
    run(&mut sql, &changed).await;
    run(&mut sql, "UPDATE queue.metadata_queue_kafka_migration SET checksum = 'x' WHERE script = 'R__send.sql'").await;

    let report = migrate(database.store()).await;
    assert_eq!(report.applied, ["R__send.sql"]);
    assert!(matches!(&report.drift.repaired[..], [one] if one.description.contains("kafka_lock_key")), "{report:?}");

    run(&mut sql, "UPDATE queue.metadata_queue_kafka_migration SET checksum = 'x' WHERE script LIKE 'V002%'").await;
    assert!(refusal(database.store()).await.contains("checksum mismatch for migration V002"));
}
