//! Enqueuing many jobs in one call.

use testkit::TestDatabase;

use super::{Session, values};

#[tokio::test]
async fn each_job_gets_its_id_and_duplicates_get_the_id_of_the_holder() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    let holder = session.text("SELECT q_enqueue('log', '0', unique_key => 'a')").await;
    let call = "q_enqueue_many('log', '{1,2,3,4,5,6}', unique_keys => '{b,a,NULL,b,NULL,c}', \
        run_times => ARRAY[NULL, NULL, NULL, NULL, now() + '1 hour', now()], priorities => '{NULL,5,5,5,5,5}')";
    let rows = session.text(&format!("SELECT is_duplicate, id FROM {call}")).await;
    let (duplicates, ids): (String, Vec<&str>) = rows.split(", ").map(|row| row.split_once(' ').unwrap()).unzip();
    assert_eq!((duplicates.as_str(), ids[1], ids[3]), ("ftftff", holder.as_str(), ids[0]));
    session.drain_outbox().await;
    assert_eq!(values(&session.receive(9).await), ["0", "1", "3", "6"]);
    let stored = session.text("SELECT id FROM q_message ORDER BY enqueue_seq").await;
    assert_eq!(stored, [holder.as_str(), ids[0], ids[2], ids[5]].join(", "));
    assert_eq!(session.text(&format!("SELECT q_cancel({})", ids[4])).await, "t");
}

#[tokio::test]
async fn an_invalid_call_adds_no_job() {
    let database = TestDatabase::new().await;
    let mut session = Session::with_backlog(&database, 1, 0).await;
    for (arguments, code) in [
        ("'{1,NULL}'", "22004"),
        ("'{1,2}', keys => '{a}'", "22023"),
        ("'{1,2}', priorities => '{1}'", "22023"),
        ("'{1,2}', priorities => '{1,10}'", "22023"),
        ("'{1,2}', run_times => '{NULL,infinity}'", "22023"),
        ("'{1,2}', unique_keys => '{a,\"\"}'", "22023"),
        ("'{1,2}', unique_for => '1 hour'", "22023"),
    ] {
        assert_eq!(session.error(&format!("SELECT q_enqueue_many('log', {arguments})")).await.0, code, "{arguments}");
    }
    assert_eq!(
        session
            .text("SELECT count(*) FROM q_enqueue_many('log', NULL) a FULL JOIN q_enqueue_many('log', '{}') b ON true")
            .await,
        "0"
    );
    assert_eq!(session.text("SELECT count(*) FROM q_kafka_outbox").await, "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_with_the_same_keys_in_opposite_orders_do_not_deadlock() {
    let database = TestDatabase::new().await;
    let (mut first, mut second) = (Session::with_backlog(&database, 1, 0).await, Session::new(&database).await);
    for round in 0..5 {
        let call = |direction| {
            let keys = format!("ARRAY(SELECT '{round}-' || i FROM generate_series(1, 2000) i ORDER BY i {direction})");
            format!(
                "SELECT count(*) FROM q_enqueue_many('log', array_fill('1'::jsonb, '{{2000}}'), unique_keys => {keys}) \
                 WHERE NOT is_duplicate"
            )
        };
        let (up, down) = (call("ASC"), call("DESC"));
        let mut added: [String; 2] = tokio::join!(first.text(&up), second.text(&down)).into();
        added.sort();
        assert_eq!(added, ["0", "2000"]);
    }
}
