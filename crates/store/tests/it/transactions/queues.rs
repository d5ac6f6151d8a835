//! What queue readers see of open and aborted transactions (docs/design/queues.md section 1).

use testkit::TestDatabase;

use super::Sender;
use crate::{
    records::{Log, plain},
    sql_queue::Session,
};

/// The new offsets of `receive`, `consume`, a `read_committed` and a `read_uncommitted` share consumer.
async fn read(session: &mut Session) -> Vec<String> {
    let share = |committed| {
        format!(
            "SELECT generate_series(first_offset, last_offset) \
             FROM q_kafka_share_acquire('{committed}', 'm', 1, '{{0}}', 99, 9999, 60000, 999, {committed}, true)"
        )
    };
    let sql = |function| format!(r#"SELECT "offset" FROM q_{function}('{function}', 'log', 99)"#);
    let mut offsets = Vec::new();
    for query in [sql("receive"), sql("consume"), share(true), share(false)] {
        offsets.push(session.text(&query).await);
    }
    offsets
}

#[tokio::test(flavor = "multi_thread")]
async fn only_read_uncommitted_share_consumers_see_open_and_aborted_records() {
    for commits in [true, false] {
        let database = TestDatabase::new().await;
        let log = Log::create(&database, 1).await;
        let mut session = Session::new(&database).await;
        session.run("SELECT q_kafka_queue_start(g, 1, '{0}') FROM unnest('{true,false}'::text[]) g").await;
        log.append(0, plain(&["before"])).await.unwrap();
        let mut sender = Sender::begin_in(&log, &[0]).await;
        sender.send(&log, 0, &["a", "b"]).await.unwrap();
        log.append(0, plain(&["after"])).await.unwrap();
        assert_eq!(read(&mut session).await, ["0", "0", "0", "0, 1, 2, 3"]);
        assert_eq!(read(&mut session).await, [""; 4]);
        sender.end(&log, commits).await;
        let rest = if commits { "1, 2, 3" } else { "3" };
        assert_eq!(read(&mut session).await, [rest, rest, rest, ""]);
    }
}
