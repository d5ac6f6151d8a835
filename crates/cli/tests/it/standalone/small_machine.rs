//! `standalone` under a memory limit and on a small volume (storage.md D24). These tests need root.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Output,
    thread,
    time::{Duration, Instant},
};

use testkit::wait_until_blocking;

use super::broker::{Broker, kcat, psql, succeeded};
use crate::small_disk::SmallDisk;

/// A child of this process's memory cgroup or, with cgroup v2, of the root.
struct MemoryLimit(PathBuf);

impl MemoryLimit {
    fn new(mebibytes: u64) -> Self {
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap();
        let (parent, file) = match groups.lines().find_map(|line| line.split_once(":memory:/")) {
            Some((_, group)) => (Path::new("/sys/fs/cgroup/memory").join(group), "memory.limit_in_bytes"),
            None => (PathBuf::from("/sys/fs/cgroup"), "memory.max"),
        };
        let dir = parent.join(format!("pgqueue-test-{:x}", rand::random::<u64>()));
        fs::create_dir(&dir).expect("only root can create a cgroup");
        fs::write(dir.join(file), (mebibytes << 20).to_string()).unwrap();
        Self(dir)
    }

    fn kills(&self) -> u64 {
        let events = ["memory.oom_control", "memory.events"].map(|file| fs::read_to_string(self.0.join(file)));
        let events: String = events.into_iter().flatten().collect();
        events.lines().find_map(|line| line.strip_prefix("oom_kill ")).unwrap().parse().unwrap()
    }
}

impl Drop for MemoryLimit {
    fn drop(&mut self) {
        let _ = fs::remove_dir(&self.0);
    }
}

/// Sends so many megabytes of 1 KB records.
fn send_with(properties: &[&str], broker: &Broker, topic: &str, megabytes: usize) -> Output {
    let records = format!("{}\n", "x".repeat(1_000)).repeat(megabytes * 1_000);
    kcat(broker.port, &[&["-P", "-t", topic], properties].concat(), &records)
}

fn send(broker: &Broker, topic: &str, megabytes: usize, timeout_ms: u32) {
    let timeout = format!("message.timeout.ms={timeout_ms}");
    let output = send_with(&["-X", "enable.idempotence=true", "-X", &timeout], broker, topic, megabytes);
    // kcat repeats its error for every record.
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors:.500}\n{}", broker.output());
}

fn count(broker: &Broker, topic: &str) -> usize {
    succeeded(kcat(broker.port, &["-C", "-t", topic, "-e", "-q", "-f", "."], "")).len()
}

fn sql(broker: &Broker, query: &str) -> String {
    succeeded(psql(&broker.url(), query)).trim().to_owned()
}

fn on_volume(disk: &SmallDisk) -> Broker {
    let mut broker = Broker::new();
    broker.set("KAFKA_LOG_DIRS", disk.dir.to_str().unwrap());
    // The value in Apache Kafka's server.properties.
    broker.set("KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS", "300000");
    broker
}

fn wait_for_reserve(broker: &Broker) {
    let reserve = broker.postgres_dir().join("reserve");
    wait_until_blocking("the reserve", || fs::metadata(&reserve).is_ok_and(|file| file.len() > 0));
}

#[test]
fn fast_producers_and_consumers_fit_into_256_mb() {
    let limit = MemoryLimit::new(256);
    let mut broker = Broker::new();
    broker.cgroup = Some(limit.0.clone());
    broker.set("KAFKA_NUM_PARTITIONS", "12");
    broker.start();
    thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(|| send(&broker, "events", 80, 300_000)))));
    thread::scope(|scope| (0..6).for_each(|_| drop(scope.spawn(|| assert_eq!(count(&broker, "events"), 320_000)))));
    assert_eq!((limit.kills(), broker.stop("-TERM")), (0, Some(0)), "{}", broker.output());
}

#[test]
fn a_topic_with_a_size_limit_takes_several_times_the_volume() {
    let disk = SmallDisk::new(320);
    let mut broker = on_volume(&disk);
    broker.set("KAFKA_LOG_RETENTION_BYTES", "15000000");
    broker.start();
    let start = Instant::now();
    for step in 1..=160 {
        send(&broker, "events", 4, 60_000);
        // The rate is part of the load: 10 MB/s.
        thread::sleep((step * Duration::from_millis(400)).saturating_sub(start.elapsed()));
    }
    assert_eq!(sql(&broker, "SELECT max(enqueue_seq) FROM queue.metadata_queue_message"), "640000");
    assert!(!broker.output().contains("No space left"), "{}", broker.output());
}

#[test]
fn a_full_volume_rejects_writes_until_a_topic_is_deleted() {
    let disk = SmallDisk::new(320);
    let mut broker = on_volume(&disk);
    broker.start();
    // Both topics have rows at the end of the table, and the remaining one is too large to be rewritten.
    let mut kept = 0;
    let rejected = loop {
        match send_with(&["-X", "retries=0"], &broker, "deleted", 4) {
            output if output.status.success() => {}
            output => break output,
        }
        match send_with(&["-X", "retries=0"], &broker, "kept", 4) {
            output if output.status.success() => kept += 4_000,
            output => break output,
        }
    };
    assert!(String::from_utf8_lossy(&rejected.stderr).contains("Disk error"), "{}", broker.output());
    assert!(broker.output().contains("the database's disk is almost full"), "{}", broker.output());
    assert!(kept >= 48_000 && count(&broker, "kept") >= kept, "{kept}");
    broker.stop("-KILL");
    broker.start();

    sql(&broker, "DELETE FROM queue.metadata_queue_topic WHERE topic_name = 'deleted'");
    let before = count(&broker, "kept");
    send(&broker, "kept", 30, 60_000);
    assert_eq!(count(&broker, "kept"), before + 30_000);
    assert!(!broker.output().contains("No space left"), "{}", broker.output());
}

#[test]
fn idle_connections_do_not_keep_the_space_of_deleted_wal_files() {
    let disk = SmallDisk::new(320);
    let mut broker = on_volume(&disk);
    broker.start();
    wait_for_reserve(&broker);
    // Otherwise, PostgreSQL deletes only the files beyond max_wal_size.
    sql(&broker, "ALTER SYSTEM SET wal_recycle = off");
    sql(&broker, "SELECT pg_reload_conf()");
    broker.produce("1");
    for _ in 0..2 {
        sql(&broker, "SELECT pg_switch_wal()");
        sql(&broker, "CHECKPOINT");
    }
    // Appends need 64 MiB, and the writer's connection holds a file of 16 MiB.
    disk.leave_free(56);
    send(&broker, "events", 1, 60_000);
}

#[test]
fn the_server_starts_on_a_volume_that_another_program_has_filled() {
    let disk = SmallDisk::new(640);
    let mut broker = on_volume(&disk);
    broker.start();
    broker.produce("1");
    wait_for_reserve(&broker);
    assert_eq!(broker.stop("-TERM"), Some(0));
    disk.fill();
    broker.start();
    assert_eq!(broker.consume(), "1\n");
    assert_eq!(sql(&broker, "SHOW max_wal_size"), "32MB");
    disk.make_room();
    broker.produce("2");
    wait_for_reserve(&broker);
    wait_until_blocking("the larger WAL", || sql(&broker, "SHOW max_wal_size") != "32MB");
    assert_eq!(broker.consume(), "1\n2\n");
}

#[test]
fn records_can_be_deleted_from_a_volume_that_another_program_has_filled() {
    for deletion in
        ["DELETE FROM queue.metadata_queue_topic", "UPDATE queue.metadata_queue_topic SET max_rows_per_topic = 1"]
    {
        let disk = SmallDisk::new(256);
        let mut broker = on_volume(&disk);
        broker.start();
        wait_for_reserve(&broker);
        send(&broker, "events", 30, 60_000);
        assert_eq!(broker.stop("-TERM"), Some(0));
        disk.fill();
        broker.start();
        sql(&broker, deletion);
        let rows = || sql(&broker, "SELECT count(*) FROM queue.metadata_queue_message").parse::<u32>().unwrap();
        wait_until_blocking("the deletion", || rows() <= 1 || broker.output().contains("No space left"));
        assert!(!broker.output().contains("No space left"), "{deletion}: {}", broker.output());
    }
}
