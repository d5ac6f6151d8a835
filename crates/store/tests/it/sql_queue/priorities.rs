//! Priority bands and delays.

use testkit::TestDatabase;

use super::{Job, Session, offsets};
use crate::pgqueue::PROFILES;

fn by_band(jobs: &[Job]) -> [usize; 3] {
    [0..=3, 4..=6, 7..=9].map(|band| jobs.iter().filter(|job| band.contains(&job.priority)).count())
}

#[tokio::test]
async fn an_urgent_record_passes_the_backlog_of_every_partition() {
    for profile in PROFILES {
        let database = TestDatabase::with_profile(profile).await;
        let mut worker = Session::with_backlog(&database, 4, 20_000).await;
        for partition in 0..4 {
            for _ in 0..20 {
                assert_eq!(worker.receive(1).await[0].priority, 5);
            }
            worker.send(1, &format!(", partition => {partition}, priority => 0")).await;
            let jobs = worker.receive(1).await;
            assert_eq!((jobs[0].partition, jobs[0].priority), (partition, 0));
        }
    }
}

#[tokio::test]
async fn the_weights_hold_in_one_call_and_over_calls_for_one_record() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 3, 1_000).await;
    for priority in [9, 3, 1] {
        worker.send(500, &format!(", priority => {priority}")).await;
    }
    let jobs = worker.receive(100).await;
    assert_eq!(by_band(&jobs), [70, 20, 10]);
    assert!(jobs.iter().all(|job| job.priority != 3), "lower numbers go first within a band");
    let mut singles = Vec::new();
    for _ in 0..100 {
        singles.extend(worker.receive(1).await);
    }
    assert_eq!(by_band(&singles), [70, 20, 10]);
    let bands = r#"[{"range":[7,9],"weight":3},{"range":[0,6],"weight":1}]"#;
    worker
        .run(&format!("UPDATE q_topic SET kafka_config = jsonb_build_object('pgqueue.priority.bands', '{bands}')"))
        .await;
    assert_eq!(by_band(&worker.receive(400).await), [100, 0, 300]);
    assert_eq!(by_band(&worker.receive(i32::MAX).await), [760, 960, 180], "unused capacity passes on");
}

#[tokio::test]
async fn invalid_bands_are_an_error() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 0).await;
    worker.send(1, ", priority => 1").await;
    for bands in ["x", "{}", "[]", r#"[{"range":[0,8],"weight":1}]"#, r#"[{"range":[0,9],"weight":0}]"#] {
        worker
            .run(&format!("UPDATE q_topic SET kafka_config = jsonb_build_object('pgqueue.priority.bands', '{bands}')"))
            .await;
        assert_eq!(worker.error("SELECT q_receive('g', 'log')").await.0, "22023", "{bands}");
    }
}

#[tokio::test]
async fn delayed_records_hold_back_the_start_offset_but_no_other_record() {
    let database = TestDatabase::new().await;
    let mut worker = Session::with_backlog(&database, 1, 1).await;
    worker.send(3_000, ", delay => '1 hour'").await;
    worker.send(1, "").await;
    let jobs = worker.receive(2).await;
    assert_eq!(offsets(&jobs), [0, 3_001]);
    worker.ack(&jobs).await;
    worker.send(1, ", delay => '1 hour', priority => 0").await;
    assert_eq!((worker.counts().await, worker.start_offsets().await), ("0 0 3001 0".into(), "1".into()));
    worker.send(1, ", delay => '200 ms', priority => 8").await;
    let jobs = worker.wait_for_jobs().await;
    assert_eq!((offsets(&jobs), jobs[0].priority, jobs[0].delivery_count), (vec![3_003], 8, 1));
    assert_eq!(worker.text("SELECT kafka_deliver_at <= now() FROM q_message WHERE priority = 8").await, "t");
}
