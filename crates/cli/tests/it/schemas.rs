//! `schemas import` and `schemas export`.

use std::{
    io::Write,
    net::SocketAddr,
    process::{Output, Stdio},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use axum::{Json, Router, extract::Path, http::StatusCode, routing::get};
use serde_json::{Value, json};
use testkit::{RegistryClient, TestGateway, with_registry};

use crate::commands::{assert_fails, gateway, text};

const ALL: &str = "/schemas?subjectPrefix=:*:&deleted=true";

fn record(name: &str, fields: &[&str]) -> Value {
    RegistryClient::record(name, fields)
}

fn schemas(target: &TestGateway, arguments: &[&str], input: &[u8]) -> Output {
    let mut command = gateway(&[&["schemas"], arguments].concat());
    let command = command.env("PGQUEUE_GATEWAY_DATABASE_URL", target.database().url());
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input).unwrap();
    child.wait_with_output().unwrap()
}

async fn serve(router: Router) -> SocketAddr {
    let socket = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(axum::serve(socket, router).into_future());
    address
}

#[track_caller]
fn assert_imports(output: &Output, created: usize, existing: usize) {
    assert!(output.status.success(), "{output:?}");
    assert_eq!(text(&output.stdout).trim(), format!("Imported {created} versions; {existing} already existed."));
}

/// Five versions with the IDs 1 to 3 and one in a context. ID 4 was deleted permanently.
async fn source() -> TestGateway {
    let gateway = TestGateway::start_with(with_registry).await;
    let registry = gateway.registry();
    registry.register("z%2Fbase", &record("Base", &["x"]));
    let referrer = json!({
        "schema": r#"{"type": "array", "items": "Base"}"#,
        "references": [{"name": "Base", "subject": "z/base", "version": 1}],
        "metadata": {"properties": {"owner": "shop"}},
    });
    registry.register("a-referrer", &referrer);
    registry.register("z%2Fbase", &record("Base", &[]));
    registry.register("copy", &record("Base", &[]));
    registry.register(":.x:proto", &json!({"schemaType": "PROTOBUF", "schema": "syntax = \"proto3\"; message M {}"}));
    registry.register("removed", &record("Removed", &[]));
    for path in ["/subjects/copy", "/subjects/removed", "/subjects/removed?permanent=true"] {
        registry.delete(path);
    }
    registry.ok("PUT /config", &json!({"compatibility": "FULL"}));
    registry.ok("PUT /config/a-referrer", &json!({"compatibility": "NONE", "normalize": true}));
    gateway
}

#[tokio::test(flavor = "multi_thread")]
async fn import_copies_a_registry_and_can_be_repeated() {
    let (source, target) = (source().await, TestGateway::start_with(with_registry).await);
    let (old, new) = (source.registry(), target.registry());
    let import = || schemas(&target, &["import", "--from", &format!("{}/", old.url)], b"");
    let first = import();
    assert_imports(&first, 5, 0);
    assert!(text(&first.stderr).contains("Importing versions: 5 of 5"), "{first:?}");
    assert_eq!(new.get("/schemas/ids/1?fetchMaxId=true")["maxId"], 4);

    old.register("later", &record("Later", &[]));
    old.delete("/subjects/z%2Fbase/versions/2");
    old.ok("PUT /mode", &json!({"mode": "READONLY"}));
    assert_imports(&import(), 1, 5);
    for path in [ALL, "/config", "/config/a-referrer", "/subjects/z%2Fbase/versions/1/referencedby"] {
        assert_eq!(new.get(path), old.get(path), "{path}");
    }
    assert_eq!([new.register("later", &record("Later", &[])), new.register("new", &record("New", &[]))], [5, 6]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aliased_subject_keeps_its_own_versions() {
    let (source, target) = (source().await, TestGateway::start_with(with_registry).await);
    source.registry().ok("PUT /config/copy", &json!({"alias": "a-referrer"}));
    assert_imports(&schemas(&target, &["import", "--from", &source.registry().url], b""), 5, 0);
    for path in [ALL, "/config/copy"] {
        assert_eq!(target.registry().get(path), source.registry().get(path), "{path}");
    }
}

/// The mock returns the default level for every subject, denies `/mode`, and limits the rate of the first requests.
#[tokio::test(flavor = "multi_thread")]
async fn unreadable_parts_of_a_source_are_reported() {
    let requests = Arc::new(AtomicUsize::new(0));
    let subjects = async move || match requests.fetch_add(1, Ordering::Relaxed) {
        0..7 => Err((StatusCode::TOO_MANY_REQUESTS, [("Retry-After", "0")])),
        _ => Ok(Json(["good", "hidden"])),
    };
    let version = json!({"subject": "good", "version": 1, "id": 5, "schema": "\"int\""});
    let api = Router::new()
        .route("/subjects", get(subjects))
        .route("/subjects/good/versions", get(async || Json([1, 2])))
        .route("/subjects/good/versions/1", get(async || Json(version)))
        .route("/subjects/good/versions/2", get(async || StatusCode::UNPROCESSABLE_ENTITY))
        .route("/config/{subject}", get(async || Json(json!({"compatibilityLevel": "FULL"}))))
        .route("/mode/{subject}", get(async || StatusCode::FORBIDDEN));
    let target = TestGateway::start_with(with_registry).await;
    let output = schemas(&target, &["import", "--from", &format!("http://{}", serve(api).await)], b"");
    assert_eq!(
        (output.status.code(), text(&output.stdout).trim()),
        (Some(1), "Imported 1 versions; 0 already existed.")
    );
    for expected in [
        "not imported: subject 'hidden'",
        "versions/2?deleted=true returned status 422",
        "/mode/good returned status 403",
    ] {
        assert!(text(&output.stderr).contains(expected), "{expected}: {output:?}");
    }
    assert_eq!(target.registry().code("GET /config/good", &Value::Null), 40408);
    assert!(!text(&schemas(&target, &["import", "--from", "user:secret@host"], b"").stderr).contains("secret"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_export_is_imported_whole_or_not_at_all() {
    let (source, target) = (source().await, TestGateway::start_with(with_registry).await);
    let exported = schemas(&source, &["export"], b"").stdout;
    let import = |input: &[u8]| schemas(&target, &["import", "--from", "-"], input);
    for incomplete in
        [&exported[..exported.len() / 2], b"", b"{}", br#"{"format": "pgqueue-gateway-schemas/2", "versions": []}"#]
    {
        assert_fails(&import(incomplete), 1, "not a complete export file");
    }
    assert_imports(&import(&exported), 5, 0);
    let utf16: Vec<u8> = format!("\u{feff}{}", text(&exported)).encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_imports(&import(&utf16), 0, 5);

    let file = std::env::temp_dir().join(format!("schemas-{:x}.json", rand::random::<u64>()));
    assert!(schemas(&target, &["export", "--output", file.to_str().unwrap()], b"").status.success());
    assert_eq!(text(&std::fs::read(&file).unwrap()), text(&exported));
    std::fs::remove_file(file).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_conflict_skips_the_version_and_its_referrers() {
    let (source, target) = (source().await, TestGateway::start_with(with_registry).await);
    target.registry().register("z%2Fbase", &record("Base", &["different"]));
    let before = target.registry().get("/schemas/ids/1");
    let output = schemas(&target, &["import", "--from", &source.registry().url], b"");
    let errors = text(&output.stderr);
    assert_eq!(output.status.code(), Some(1));
    assert!(
        errors.contains("ID 1 already belongs to a different schema") && errors.contains("which was not imported"),
        "{errors}"
    );
    assert_eq!(target.registry().get("/schemas/ids/1"), before);
    assert_eq!(target.registry().get("/subjects"), json!(["z/base", ":.x:proto"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schema_that_cannot_be_parsed_is_imported_for_reading() {
    let target = TestGateway::start_with(with_registry).await;
    let versions =
        json!([{"subject": "s", "version": 3, "id": 7, "schemaType": "PROTOBUF", "schema": "edition = \"2099\";"}]);
    let output = schemas(&target, &["import", "--from", "-"], versions.to_string().as_bytes());
    assert_imports(&output, 1, 0);
    assert!(text(&output.stderr).contains("warning: subject 's' version 3"), "{output:?}");
    assert_eq!(target.registry().get("/schemas/ids/7")["schema"], versions[0]["schema"]);
}

/// Like DataHub's registry, the mock cannot list its subjects, and only some IDs have a subject.
#[tokio::test(flavor = "multi_thread")]
async fn datahubs_fixed_ids_are_imported() {
    const SUBJECT: &str = "/subjects/MetadataChangeLog_Versioned_v1-value/versions";
    let by_id = async |Path(id): Path<i32>| {
        (0..=22).contains(&id).then(|| Json(record("Event", &[]))).ok_or(StatusCode::NOT_FOUND)
    };
    let version = json!({"subject": "ignored", "version": 1, "id": 18, "schema": record("Event", &[])["schema"]});
    let api = Router::new()
        .route("/schemas/ids/{id}", get(by_id))
        .route("/subjects", get(async || StatusCode::NOT_IMPLEMENTED))
        .route(SUBJECT, get(async || Json([1])))
        .route(&format!("{SUBJECT}/1"), get(async || Json(version)));
    let address = serve(Router::new().nest("/schema-registry/api", api)).await;
    let url = format!("http://user:secret@{address}/schema-registry/api/");

    let target = TestGateway::start_with(with_registry).await;
    assert_imports(&schemas(&target, &["import", "--from", &url], b""), 23, 0);
    let registry = target.registry();
    assert_eq!(registry.get("/schema-registry/api/schemas/ids/0/subjects"), json!(["datahub-schema-0"]));
    assert_eq!(registry.register("MetadataChangeLog_Versioned_v1-value", &record("Event", &[])), 18);
    assert_eq!(registry.register("own", &record("Own", &[])), 1001);

    let wrong_path = schemas(&target, &["import", "--from", &url.replace("/api/", "/")], b"");
    assert_fails(&wrong_path, 1, "check the path in --from");
}
