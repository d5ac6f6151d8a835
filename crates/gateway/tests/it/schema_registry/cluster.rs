//! Two gateways on one database.

use std::{collections::BTreeSet, sync::Barrier, thread};

use serde_json::{Value, json};
use testkit::{RegistryClient, wait_until_blocking, with_registry};

use super::{NO_BODY, record, referrer, start};
use crate::two_gateways::{Second, any_port};

/// Sends the requests at the same time, alternating between the gateways.
fn race(registries: &[RegistryClient; 2], requests: Vec<(String, Value)>) -> Vec<Result<Value, (u64, String)>> {
    let barrier = &Barrier::new(requests.len());
    thread::scope(|scope| {
        let threads = requests.iter().zip(registries.iter().cycle()).map(|((line, body), registry)| {
            scope.spawn(move || {
                barrier.wait();
                registry.call(line, body)
            })
        });
        threads.collect::<Vec<_>>().into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_registrations_are_serializable() {
    let (first, registry) = start().await;
    let second = Second::start(&first, any_port(), with_registry).await;
    let registries = [registry, second.registry()];
    let post = |subject: String| format!("POST /subjects/{subject}/versions");
    for round in 0..5 {
        let same = (0..12).map(|n| (post(format!("same-{round}-{}", n % 3)), record(&format!("Same{round}"), &[])));
        let results = race(&registries, same.collect()).into_iter().map(Result::unwrap);
        let distinct: BTreeSet<_> = results.map(|one| (one["id"].as_i64(), one["version"].as_i64())).collect();
        assert_eq!(distinct.len(), 1, "{distinct:?}");

        // Each can follow the first version, but none can follow another.
        let subject = format!("rivals-{round}");
        let fields = ["a", "b", "c", "d", "e", "f", "g", "h"];
        registries[0].register(&subject, &record("R", &fields));
        let rivals =
            race(&registries, fields.iter().map(|field| (post(subject.clone()), record("R", &[field]))).collect());
        let rejected = rivals.iter().filter(|result| result.as_ref().is_err_and(|(code, _)| *code == 409)).count();
        assert_eq!(
            (rejected, registries[1].get(&format!("/subjects/{subject}/versions"))),
            (7, json!([1, 2])),
            "{rivals:?}"
        );

        let target = format!("Target{round}");
        registries[0].register(&target, &record(&target, &[]));
        let requests = vec![
            (post(format!("referrer-{round}")), referrer("Referrer", &target, 1)),
            (format!("DELETE /subjects/{target}"), Value::Null),
        ];
        assert_eq!(race(&registries, requests).iter().filter(|result| result.is_ok()).count(), 1);
    }
    registries[0].ok("PUT /config/free", &json!({"compatibility": "NONE"}));
    let free = race(&registries, (0..24).map(|n| (post("free".to_owned()), record(&format!("F{n}"), &[]))).collect());
    assert!(free.iter().all(Result::is_ok), "{free:?}");
    assert_eq!(registries[1].get("/subjects/free/versions"), json!((1..=24).collect::<Vec<_>>()));
    second.kill();
}

#[tokio::test(flavor = "multi_thread")]
async fn another_gateway_sees_a_new_id_immediately_and_a_deletion_soon() {
    let (first, registry) = start().await;
    let second = Second::start(&first, any_port(), with_registry).await;
    let other = second.registry();
    assert_eq!(other.code("GET /schemas/ids/1", NO_BODY), 40403);
    registry.register("a", &record("A", &[]));
    assert_eq!(other.get("/schemas/ids/1"), registry.get("/schemas/ids/1"));
    registry.delete("/subjects/a");
    registry.delete("/subjects/a?permanent=true");
    wait_until_blocking("the change to take effect", || other.code("GET /schemas/ids/1", NO_BODY) == 40403);
    second.kill();
}
