//! Outages, restores, encodings and SQL access.

use local_postgres::StopMode;
use serde_json::json;
use store::SchemaProfile;
use testkit::{TestDatabase, TestGateway, wait_until_blocking, with_registry};

use super::{NO_BODY, record, start, with};

#[tokio::test(flavor = "multi_thread")]
async fn cached_ids_are_served_during_an_outage() {
    let gateway = TestGateway::start_on(TestDatabase::on_private_server().await, with_registry).await;
    let (registry, server) = (gateway.registry(), gateway.database().server());
    registry.register("kept", &record("Kept", &[]));
    registry.register("other", &record("Other", &[]));
    let kept = registry.get("/schemas/ids/1");

    server.stop(StopMode::Immediate).unwrap();
    for path in ["/schemas/ids/1", "/schemas/ids/1?subject=kept", "/schemas/ids/1?subject=unknown"] {
        assert_eq!(registry.get(path), kept, "{path}");
    }
    assert_eq!(registry.get("/schemas/ids/2")["schemaType"], "AVRO", "a registration fills the cache");
    for (line, body) in [("GET /schemas/ids/3", NO_BODY), ("POST /subjects/new/versions", &record("New", &[]))] {
        assert_eq!(registry.code(line, body), 50001, "{line}");
    }

    server.restart().unwrap();
    wait_until_blocking("the change to take effect", || {
        registry.code("POST /subjects/new/versions", &record("New", &[])) == 200
    });
    assert!(registry.register("new", &record("New", &[])) > 50_000_000, "at least the seconds since 2025");
}

#[tokio::test(flavor = "multi_thread")]
async fn sql_sees_schemas_and_the_ids_of_records() {
    let (gateway, registry) = start().await;
    registry.register("a", &with(record("A", &[]), json!({"metadata": {"properties": {"owner": "shop"}}})));
    let query = "SELECT concat_ws(' ', context, subject, version, schema_type, schema::json->>'name', metadata->'properties'->>'owner') \
        FROM queue.metadata_queue_schemas WHERE id = queue.metadata_queue_schema_id('\\x000000000106')";
    let mut sql = gateway.database().connection().await;
    assert_eq!(sqlx::query_scalar::<_, String>(query).fetch_one(&mut sql).await.unwrap(), ". a 1 AVRO A shop");
    let query = "SELECT queue.metadata_queue_schema_id(data) FROM unnest($1::bytea[]) data";
    let samples = vec![vec![], vec![0, 0, 0, 1], vec![1, 0, 0, 0, 1], vec![0, 127, 255, 255, 254u8]];
    let ids: Vec<Option<i32>> = sqlx::query_scalar(query).bind(samples).fetch_all(&mut sql).await.unwrap();
    assert_eq!(ids, [None, None, None, Some(i32::MAX - 1)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn any_text_is_returned_unchanged_in_any_encoding() {
    for encoding in ["UTF8", "LATIN1", "SQL_ASCII"] {
        let gateway = TestGateway::start_on(TestDatabase::with_encoding(encoding).await, with_registry).await;
        let (registry, text) = (gateway.registry(), "é 茶 🍵 \0 \\u{41}");
        let (schema, metadata) = (json!({"title": text}).to_string(), json!({"properties": {text: text}}));
        let request = json!({"schemaType": "JSON", "schema": schema, "metadata": metadata});
        assert_eq!(
            [registry.register("%E8%8C%B6", &request), registry.register("other", &request)],
            [1, 1],
            "{encoding}"
        );
        let stored = registry.get("/schemas?subjectPrefix=%E8%8C%B6");
        assert_eq!(
            [&stored[0]["subject"], &stored[0]["schema"], &stored[0]["metadata"]],
            [&json!("茶"), &json!(schema), &metadata]
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn datahubs_tables_reserve_its_ids() {
    let gateway = TestGateway::start_on(TestDatabase::with_profile(SchemaProfile::Datahub).await, with_registry).await;
    assert_eq!(gateway.registry().register("a", &record("A", &[])), 1001);
}
