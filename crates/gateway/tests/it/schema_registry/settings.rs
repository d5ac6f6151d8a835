//! Compatibility levels, modes, metadata and rule sets.

use serde_json::json;

use super::{NO_BODY, record, start, with};

#[tokio::test(flavor = "multi_thread")]
async fn each_level_checks_its_directions_and_versions() {
    let (_gateway, registry) = start().await;
    // A record can read the data of a record that has all its fields.
    let candidates = [&["a", "b"][..], &["b"], &["a", "b", "c"], &["a", "b", "x"], &["a"], &["z"]];
    for (level, expected) in [
        ("NONE", [true; 6]),
        ("BACKWARD", [true, true, false, false, true, false]),
        ("BACKWARD_TRANSITIVE", [false, false, false, false, true, false]),
        ("FORWARD", [true, false, true, true, false, false]),
        ("FORWARD_TRANSITIVE", [false, false, false, true, false, false]),
        ("FULL", [true, false, false, false, false, false]),
        ("FULL_TRANSITIVE", [false; 6]),
    ] {
        registry.ok(&format!("PUT /config/{level}"), &json!({"compatibility": "none"}));
        registry.register(level, &record("R", &["a", "x"]));
        registry.register(level, &record("R", &["b", "a"]));
        registry.ok(&format!("PUT /config/{level}"), &json!({"compatibility": level}));
        for (fields, expected) in candidates.into_iter().zip(expected) {
            let result = registry
                .ok(&format!("POST /compatibility/subjects/{level}/versions?verbose=true"), &record("R", fields));
            assert_eq!(
                (&result["is_compatible"], result["messages"] == json!([])),
                (&json!(expected), expected),
                "{level} {fields:?}"
            );
        }
    }
    let (code, message) =
        registry.call("POST /subjects/BACKWARD_TRANSITIVE/versions", &record("R", &["b"])).unwrap_err();
    assert!(
        code == 409
            && message.contains("READER_FIELD_MISSING_DEFAULT_VALUE")
            && message.contains("oldSchemaVersion: 1"),
        "{message}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_are_inherited_from_the_context_and_the_global_context() {
    let (_gateway, registry) = start().await;
    let level =
        |scope: &str| registry.get(&format!("/config/{scope}?defaultToGlobal=true"))["compatibilityLevel"].clone();
    registry.ok("PUT /config", &json!({"compatibility": "NONE"}));
    assert_eq!([level("a"), level(":.x:a")], ["NONE", "BACKWARD"]);
    registry.ok("PUT /config/:.__GLOBAL:", &json!({"compatibility": "FULL"}));
    registry.ok("PUT /config/:.x:a", &json!({"normalize": true}));
    assert_eq!(registry.get("/config/:.x:a"), json!({"compatibilityLevel": "FULL", "normalize": true}));
    assert_eq!(registry.delete("/config"), json!({"compatibilityLevel": "NONE"}));
    assert_eq!(level("a"), "FULL");

    registry.ok("PUT /config/short", &json!({"alias": "long"}));
    registry.register("short", &record("A", &[]));
    assert_eq!(registry.get("/subjects"), json!(["long"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn read_only_mode_still_returns_existing_ids() {
    let (_gateway, registry) = start().await;
    registry.register("a", &record("A", &[]));
    registry.ok("PUT /mode", &json!({"mode": "READONLY"}));
    assert_eq!(registry.register("a", &record("A", &[])), 1);
    for (line, body) in [
        ("POST /subjects/b/versions", &record("A", &[])),
        ("DELETE /subjects/a", NO_BODY),
        ("PUT /config/a", &json!({})),
    ] {
        assert_eq!(registry.code(line, body), 42205, "{line}");
    }
    registry.ok("PUT /mode/b", &json!({"mode": "READWRITE"}));
    registry.register("b", &record("B", &["x"]));
    registry.ok("PUT /mode", &json!({"mode": "READONLY_OVERRIDE"}));
    assert_eq!(registry.code("POST /subjects/b/versions", &record("B", &[])), 42205);
}

#[tokio::test(flavor = "multi_thread")]
async fn import_mode_keeps_ids_and_never_overwrites() {
    let (_gateway, registry) = start().await;
    let at = |name: &str, id: i32, version: i32| with(record(name, &[]), json!({"id": id, "version": version}));
    assert_eq!(registry.code("POST /subjects/a/versions", &at("A", 0, 1)), 42205);
    registry.ok("PUT /mode", &json!({"mode": "IMPORT"}));
    assert_eq!(registry.code("POST /subjects/a/versions", &record("A", &[])), 42205);
    for _ in 0..2 {
        assert_eq!([registry.register("a", &at("A", 0, 5)), registry.register("b", &at("A", 18, 1))], [0, 18]);
    }
    assert_eq!(registry.code("POST /subjects/c/versions", &at("Other", 18, 1)), 42205);
    assert_eq!(registry.code("POST /subjects/a/versions", &at("Other", 19, 5)), 42205);
    registry.ok("PUT /mode", &json!({"mode": "READWRITE"}));
    assert_eq!(registry.code("PUT /mode", &json!({"mode": "IMPORT"})), 42205);
    assert_eq!([registry.register("a", &record("A", &[])), registry.register("b", &record("A", &[]))], [0, 18]);
    assert_eq!(registry.register("c", &record("New", &[])), 1001);
}

#[tokio::test(flavor = "multi_thread")]
async fn metadata_and_rules_are_merged_inherited_and_returned_by_id() {
    let (_gateway, registry) = start().await;
    let properties = |properties| json!({"properties": properties});
    let rules =
        json!({"domainRules": [{"name": "r", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true"}]});
    let config = json!({"defaultMetadata": properties(json!({"a": "default", "b": "default"})), "overrideMetadata": properties(json!({"c": "override"}))});
    registry.ok("PUT /config/s", &config);
    let own = json!({"metadata": properties(json!({"b": "own", "c": "own"})), "ruleSet": rules});
    let first = with(record("A", &["x"]), own);
    for request in [&first, &first, &record("A", &["x"])] {
        assert_eq!(registry.register("s", request), 1);
    }
    assert_eq!(registry.register("s", &record("A", &[])), 2);
    for id in [1, 2] {
        let schema = registry.get(&format!("/schemas/ids/{id}"));
        assert_eq!(
            (&schema["metadata"], &schema["ruleSet"]),
            (&properties(json!({"a": "default", "b": "own", "c": "override"})), &rules)
        );
    }
    assert_eq!(registry.register("s", &json!({"metadata": properties(json!({"b": "new"}))})), 3);
    assert_eq!(registry.get("/subjects/s/metadata?key=b&value=own")["version"], 2);
    assert_eq!(
        registry.code("POST /subjects/s/versions", &json!({"ruleSet": {"domainRules": [{"mode": "WRITE"}]}})),
        42210
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_and_reserved_fields_come_from_metadata() {
    let (_gateway, registry) = start().await;
    let request = |fields, properties| with(record("A", fields), json!({"metadata": {"properties": properties}}));
    registry.ok("PUT /config", &json!({"compatibilityGroup": "major", "validateFields": true}));
    registry.register("s", &request(&["x"], json!({"major": "1"})));
    registry.register("s", &request(&["y"], json!({"major": "2", "confluent:reserved": "x"})));
    for (fields, properties, code) in [
        (&["y"][..], json!({"major": "1"}), 409),
        (&[], json!({"major": "2"}), 409),
        (&["x"], json!({"major": "3", "confluent:reserved": "x"}), 409),
        (&[], json!({"major": "2", "confluent:reserved": "x, y"}), 200),
    ] {
        assert_eq!(registry.code("POST /subjects/s/versions", &request(fields, properties)), code, "{fields:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_subject_keeps_its_invalid_names_in_new_versions() {
    let (_gateway, registry) = start().await;
    let name = "shop-db.public.orders.Value";
    assert_eq!(registry.code("POST /subjects/orders/versions", &record(name, &["a", "b"])), 42201);
    registry.ok("PUT /mode/orders", &json!({"mode": "IMPORT"}));
    registry.register("orders", &with(record(name, &["a", "b"]), json!({"id": 7, "version": 1})));
    registry.ok("PUT /mode/orders", &json!({"mode": "READWRITE"}));
    let test = registry.ok("POST /compatibility/subjects/orders/versions/latest", &record(name, &["a"]));
    assert_eq!(test["is_compatible"], true);
    registry.register("orders", &record(name, &["a"]));
    registry.ok("PUT /config/orders", &json!({"compatibility": "NONE"}));
    registry.register("orders", &record("shop-db.public.orders.Envelope", &["c"]));
    assert_eq!(registry.get("/subjects/orders/versions"), json!([1, 2, 3]));
    assert_eq!(registry.code("POST /subjects/orders/versions", &record(name, &["new-name"])), 42201);
}
