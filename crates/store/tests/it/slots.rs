use std::{collections::BTreeSet, time::Duration};

use sqlx::AssertSqlSafe;
use store::{Heartbeat, Node, SlotLease, Slots, Store};
use testkit::{LONG_WAIT, PATIENCE, TestDatabase, wait_for_lock_waiters};
use uuid::Uuid;

use crate::{number, run};

const LEASE: Duration = LONG_WAIT;
const TABLE: &str = "queue.metadata_queue_kafka_coordinator_slot";

/// A gateway with a store of its own.
struct Gateway {
    store: Store,
    node: Node,
}

impl Gateway {
    fn new(database: &TestDatabase, node_id: i32) -> Self {
        let store = Store::connect(database.config()).unwrap();
        let node = Node {
            node_id,
            host: "h".to_owned(),
            port: 9092,
            listeners: Default::default(),
            rack: None,
            instance: Uuid::new_v4(),
            version: None,
        };
        Self { store, node }
    }

    async fn tick(&self) -> Slots {
        let heartbeat = self.store.cluster.heartbeat_node(&self.node, LEASE).await.unwrap();
        assert!(matches!(heartbeat, Heartbeat::Live(_)));
        self.store.cluster.keep_slots(self.node.instance, LEASE).await.unwrap()
    }

    fn of(&self, slots: &Slots) -> Vec<SlotLease> {
        slots.of(self.node.instance).collect()
    }

    /// As a gateway does that finds it has too many.
    async fn give_up(&self, slots: &Slots) {
        let mine = self.of(slots);
        let excess: Vec<i32> = mine.iter().skip(slots.fair_share).map(|lease| lease.slot).collect();
        self.store.cluster.release_slots(self.node.instance, Some(&excess)).await.unwrap();
    }
}

#[tokio::test]
async fn one_gateway_has_all_slots_and_three_share_them() {
    let database = TestDatabase::new().await;
    let (one, two, three) = (Gateway::new(&database, 1), Gateway::new(&database, 2), Gateway::new(&database, 3));
    let slots = one.tick().await;
    assert_eq!((slots.slots.len(), one.of(&slots).len(), slots.fair_share), (64, 64, 64));
    assert!(slots.slots.iter().all(|slot| slot.node_id == Some(1) && slot.fencing == 1));
    let again = one.tick().await;
    assert_eq!(again, slots, "renewing changes nothing that is seen");
    assert!(two.of(&two.tick().await).is_empty());
    three.tick().await;
    for _ in 0..2 {
        for gateway in [&one, &two, &three] {
            let slots = gateway.tick().await;
            gateway.give_up(&slots).await;
        }
    }
    let slots = one.tick().await;
    let counts: Vec<usize> = [&one, &two, &three].map(|gateway| gateway.of(&slots).len()).into();
    assert_eq!((slots.fair_share, counts.iter().sum::<usize>()), (22, 64));
    assert!(counts.iter().all(|count| (20..=22).contains(count)), "{counts:?}");
    // The others see the same, and where a group is.
    let seen = two.tick().await;
    assert_eq!(seen, slots);
    let of_group = &seen.slots[seen.of_group("some group") as usize];
    assert_eq!(of_group.slot, seen.of_group("some group"));
    assert!(of_group.node_id.is_some());
}

#[tokio::test]
async fn slots_of_a_gateway_that_is_gone_are_taken_with_higher_fencing() {
    let database = TestDatabase::new().await;
    let (one, two) = (Gateway::new(&database, 1), Gateway::new(&database, 2));
    let before = one.of(&one.tick().await);
    assert!(two.of(&two.tick().await).is_empty());
    let mut sql = database.connection().await;
    run(&mut sql, &format!("UPDATE {TABLE} SET locked_until = now() - interval '1 second'")).await;
    run(
        &mut sql,
        "UPDATE queue.metadata_queue_kafka_node SET heartbeat_at = now() - interval '1 hour' WHERE node_id = 1",
    )
    .await;
    let slots = two.tick().await;
    let taken = two.of(&slots);
    assert_eq!(taken.len(), 64);
    assert!(taken.iter().zip(&before).all(|(after, before)| after.fencing == before.fencing + 1));
    assert!(one.of(&one.tick().await).is_empty(), "it was only slow, and sees that it has nothing");
    // What expired without anybody taking it goes on.
    run(&mut sql, &format!("UPDATE {TABLE} SET locked_until = now() - interval '1 second'")).await;
    assert_eq!(two.of(&two.tick().await), taken);
    // At its end it gives all up.
    assert_eq!(two.store.cluster.release_slots(two.node.instance, None).await.unwrap(), 64);
    assert!(two.store.cluster.remove_node(2, two.node.instance).await.unwrap());
    let back = one.of(&one.tick().await);
    assert_eq!(back.len(), 64);
    assert!(back.iter().all(|slot| slot.fencing == 4));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slot_is_never_two_gateways() {
    let database = TestDatabase::new().await;
    let gateways: Vec<Gateway> = (0..6).map(|node_id| Gateway::new(&database, node_id)).collect();
    for gateway in &gateways {
        gateway.store.cluster.heartbeat_node(&gateway.node, LEASE).await.unwrap();
    }
    for round in 0..20 {
        let ticks = gateways.iter().map(Gateway::tick);
        let all = futures::future::join_all(ticks).await;
        let mut seen = BTreeSet::new();
        for (gateway, slots) in gateways.iter().zip(&all) {
            assert!(slots.fair_share == 11 && gateway.of(slots).len() <= 11);
            for lease in gateway.of(slots) {
                assert!(seen.insert(lease.slot), "slot {} twice in round {round}", lease.slot);
            }
        }
        let loser = &gateways[round % gateways.len()];
        loser.store.cluster.release_slots(loser.node.instance, None).await.unwrap();
    }
    let mut sql = database.connection().await;
    let owned = format!("SELECT count(*) FROM {TABLE} WHERE lock_owner IS NOT NULL");
    assert!(number(&mut sql, &owned).await >= 53);
}

#[tokio::test]
async fn the_slots_are_made_once() {
    let database = TestDatabase::new().await;
    let mut sql = database.connection().await;
    run(&mut sql, &format!("DELETE FROM {TABLE} WHERE slot >= 16")).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_migration WHERE script LIKE 'V003%'").await;
    database.store().schema.migrate().await.unwrap();
    let count: i64 =
        sqlx::query_scalar(AssertSqlSafe(format!("SELECT count(*) FROM {TABLE}"))).fetch_one(&mut sql).await.unwrap();
    assert_eq!(count, 16);
    let one = Gateway::new(&database, 1);
    assert_eq!(one.tick().await.fair_share, 16);
}

/// Under load all connections are in use for longer than a lease.
#[tokio::test]
async fn the_lease_is_renewed_while_all_connections_are_in_use() {
    let database = TestDatabase::new().await;
    let store = database.store_with(|config| {
        config.postgres.db_max_connections = 7;
    });
    let node = Node {
        node_id: 1,
        host: "h".to_owned(),
        port: 9092,
        listeners: Default::default(),
        rack: None,
        instance: Uuid::new_v4(),
        version: None,
    };
    let gateway = Gateway { store: store.clone(), node };
    let in_use = [store.acquire().await.unwrap(), store.acquire().await.unwrap()];
    assert!(store.acquire().await.is_err());
    let slots = gateway.tick().await;
    assert_eq!(gateway.of(&slots).len(), 64);
    assert_eq!(store.cluster.release_slots(gateway.node.instance, None).await.unwrap(), 64);
    assert!(store.cluster.remove_node(1, gateway.node.instance).await.unwrap());
    drop(in_use);
}

/// A commit of a group may wait for a row that somebody holds; the lease must not wait with it.
#[tokio::test]
async fn a_lease_is_renewed_though_a_save_is_under_way() {
    let database = TestDatabase::new().await;
    let (one, two) = (Gateway::new(&database, 1), Gateway::new(&database, 2));
    let before = one.tick().await;
    let mut saving = database.connection().await;
    run(&mut saving, &format!("BEGIN; SELECT FROM {TABLE} WHERE slot = 7 FOR KEY SHARE")).await;
    let after = tokio::time::timeout(PATIENCE, one.tick()).await.expect("does not wait");
    assert_eq!(one.of(&after), one.of(&before));
    // Nobody takes the slot before the save has ended, though its lease is over.
    let mut sql = database.connection().await;
    run(&mut sql, &format!("UPDATE {TABLE} SET locked_until = now() - interval '1 second'")).await;
    run(&mut sql, "DELETE FROM queue.metadata_queue_kafka_node").await;
    let taken = two.of(&two.tick().await);
    assert_eq!((taken.len(), taken.iter().any(|lease| lease.slot == 7)), (63, false));
    run(&mut saving, "COMMIT").await;
    assert_eq!(two.of(&two.tick().await).len(), 64);
}

#[tokio::test]
async fn renewals_and_fencing_skip_the_row_versions_of_an_old_snapshot() {
    let database = TestDatabase::new().await;
    let one = Gateway::new(&database, 1);
    let (mut holder, mut owner) = (database.connection().await, database.connection().await);
    // The index rules out HOT updates, so 2,000 updates leave as many index entries as hours of renewals.
    run(&mut owner, &format!("DELETE FROM {TABLE} WHERE slot >= 2; CREATE INDEX ON {TABLE} (locked_until)")).await;
    let leases = one.of(&one.tick().await);
    run(&mut holder, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
    let update = format!("UPDATE {TABLE} SET locked_until = locked_until + interval '1 second'");
    run(&mut owner, &format!("DO $$ BEGIN FOR i IN 1..2000 LOOP {update}; END LOOP; END $$")).await;
    let mut sql = one.store.acquire().await.unwrap();
    run(&mut sql, "BEGIN").await;
    let read = format!(
        "SELECT pg_stat_get_xact_tuples_returned('{TABLE}'::regclass) \
            + pg_stat_get_xact_tuples_returned('{TABLE}_pkey'::regclass)"
    );
    let at_start = number(&mut sql, &read).await;
    let slots = one.store.cluster.keep_slots_on(&mut sql, one.node.instance, LEASE).await.unwrap();
    assert_eq!(one.of(&slots), leases);
    let after_renewal = number(&mut sql, &read).await;
    // A lookup may read one whole posting list of the index, which has about 220 entries.
    assert!(after_renewal - at_start < 1_000, "a renewal read {} rows", after_renewal - at_start);
    assert!(one.store.groups.delete_group_on(&mut sql, "g", leases[1]).await.unwrap().is_some());
    let by_fencing = number(&mut sql, &read).await - after_renewal;
    assert!(by_fencing < 500, "the fencing check read {by_fencing} rows");
    run(&mut sql, "COMMIT").await;
}

/// A renewal that the gateway gave up on can still commit.
#[tokio::test]
async fn a_renewal_that_waits_for_another_update_keeps_the_slots_that_it_still_owns() {
    let database = TestDatabase::new().await;
    let one = Gateway::new(&database, 1);
    let before = one.of(&one.tick().await);
    let (mut other, mut sql) = (database.connection().await, database.connection().await);
    run(&mut other, &format!("BEGIN; UPDATE {TABLE} SET locked_until = now()")).await;
    let take = "lock_owner = gen_random_uuid(), locked_until = 'infinity', fencing = fencing + 1";
    run(&mut other, &format!("UPDATE {TABLE} SET {take} WHERE slot = 0")).await;
    let commit = async {
        wait_for_lock_waiters(&mut sql, 1).await;
        run(&mut other, "COMMIT").await;
    };
    let (after, ()) = tokio::join!(one.tick(), commit);
    assert_eq!(one.of(&after), before[1..]);
    assert_eq!(number(&mut sql, &format!("SELECT count(*) FROM {TABLE} WHERE locked_until > now()")).await, 64);
}
