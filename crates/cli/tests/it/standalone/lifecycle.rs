//! The built-in PostgreSQL server: shutdown, crashes, its directory and access by psql.

use std::{fs, net::TcpStream, os::unix::fs::MetadataExt, process::Command};

use testkit::{free_port, wait_until_blocking};

use super::broker::{Broker, psql, signal, succeeded};

#[test]
fn records_survive_a_shutdown_and_every_kind_of_kill() {
    let mut broker = Broker::new();
    // The built-in server's connections ignore variables that are meant for another server.
    broker.set("PGSERVICE", "other");
    broker.set("PGOPTIONS", "-c default_transaction_read_only=on");
    broker.start();
    assert_eq!(succeeded(psql(&broker.url(), "SHOW fsync")), "on\n");
    broker.produce("1");
    assert_eq!(broker.stop("-TERM"), Some(0));
    assert!(broker.output().contains("database system is shut down"), "{}", broker.output());

    // Only the gateway is killed, so its PostgreSQL server keeps running.
    broker.start();
    broker.produce("2");
    assert_eq!(broker.stop("-KILL"), None);

    broker.start();
    broker.produce("3");
    signal("-KILL", broker.postmaster());
    assert_eq!(broker.exit_code(), Some(1));
    assert!(broker.output().contains("PostgreSQL exited unexpectedly"), "{}", broker.output());

    // In a restarted container, the stale process ID belongs to another process of the same user.
    let status = broker.postgres_dir().join("data/postmaster.pid");
    let mut sleep = Command::new("sleep");
    std::os::unix::process::CommandExt::uid(&mut sleep, fs::metadata(&status).unwrap().uid());
    let mut bystander = sleep.arg("300").spawn().unwrap();
    let process_lock = fs::File::open(broker.postgres_dir().join("postgres.lock")).unwrap();
    process_lock.lock().and_then(|()| process_lock.unlock()).unwrap();
    let stale = fs::read_to_string(&status).unwrap();
    fs::write(&status, stale.replacen(&broker.postmaster().to_string(), &bystander.id().to_string(), 1)).unwrap();
    broker.start();
    let bystander_status = bystander.try_wait().unwrap();
    bystander.kill().and_then(|()| bystander.wait()).unwrap();
    assert_eq!(bystander_status, None);
    assert_eq!(broker.consume(), "1\n2\n3\n");
}

#[test]
fn an_interrupted_first_start_is_repeated() {
    let mut broker = Broker::new();
    for (stage, name) in [("data.unfinished", "-KILL"), ("data.unfinished/local.conf", "-KILL"), ("password", "-TERM")]
    {
        broker.spawn(&["standalone"]);
        let dir = broker.postgres_dir();
        wait_until_blocking(stage, || dir.join(stage).exists() || dir.join("data").exists());
        broker.stop(name);
    }
    broker.start();
    broker.produce("1");
    assert_eq!(broker.consume(), "1\n");
}

#[test]
fn copies_of_a_template_are_different_kafka_clusters() {
    let mut brokers = [Broker::new(), Broker::new(), Broker::new()];
    let template = brokers[0].dir.join("template").to_str().unwrap().to_owned();
    for expected in [0, 1] {
        brokers[0].spawn(&["create-template", &template]);
        assert_eq!(brokers[0].exit_code(), Some(expected), "{}", brokers[0].output());
    }
    let mut renamed = Broker::new();
    renamed.set("PGQUEUE_GATEWAY_POSTGRES_TEMPLATE", &template);
    renamed.set("PGQUEUE_GATEWAY_SCHEMA", "other");
    renamed.start();
    let schemas = "SELECT string_agg(nspname, ' ') FROM pg_namespace WHERE nspname IN ('queue', 'other')";
    assert_eq!(succeeded(psql(&renamed.url(), schemas)).trim(), "other");
    let mut identifiers = Vec::new();
    for broker in &mut brokers {
        if identifiers.len() == 2 {
            fs::write(format!("{template}/data/PG_VERSION"), "13\n").unwrap();
        }
        broker.set("PGQUEUE_GATEWAY_POSTGRES_TEMPLATE", &template);
        broker.start();
        let queries = ["SELECT system_identifier FROM pg_control_system()", "TABLE queue.metadata_queue_kafka_cluster"];
        let [system, cluster] = queries.map(|query| succeeded(psql(&broker.url(), query)));
        identifiers.push((system, cluster.split('|').nth(1).unwrap().to_owned()));
    }
    assert_eq!(identifiers[0].0, identifiers[1].0);
    assert_ne!(identifiers[0].1, identifiers[1].1);
    assert_ne!(identifiers[0].0, identifiers[2].0, "a template of another version must not be copied");
}

#[test]
fn kafkas_data_is_untouched_and_a_second_process_is_rejected() {
    let mut broker = Broker::new();
    fs::create_dir(broker.dir.join("logs/events-0")).unwrap();
    let files = ["logs/meta.properties", "logs/.lock", "logs/events-0/00000000000000000000.log"];
    let paths = files.map(|name| broker.write(name, name));
    let log_dir = broker.dir.join("logs");
    let state = || {
        let of_files = paths.each_ref().map(|path| (fs::read(path).unwrap(), fs::metadata(path).unwrap().ctime_nsec()));
        (of_files, fs::metadata(&log_dir).map(|dir| (dir.uid(), dir.mode())).unwrap())
    };
    let before = state();
    broker.start();
    broker.produce("1");
    assert!(broker.output().contains("contains Apache Kafka's data"), "{}", broker.output());

    let mut second = Broker::new();
    second.set("KAFKA_LOG_DIRS", &format!("{},{}", second.dir.display(), log_dir.display()));
    second.spawn(&["standalone"]);
    assert_eq!(second.exit_code(), Some(1));
    assert!(second.output().contains("in use by another process"), "{}", second.output());
    assert_eq!(broker.consume(), "1\n");
    assert_eq!((state(), fs::read_dir(&log_dir).unwrap().count()), (before, 4));
}

#[test]
fn another_major_version_is_rejected_with_upgrade_steps_that_work() {
    let mut broker = Broker::new();
    broker.start();
    broker.produce("1");
    broker.stop("-TERM");
    let version_file = broker.postgres_dir().join("data/PG_VERSION");
    let version = fs::read(&version_file).unwrap();
    fs::write(&version_file, "13\n").unwrap();
    broker.spawn(&["standalone"]);
    assert_eq!(broker.exit_code(), Some(2));
    for expected in ["data of PostgreSQL 13", "PGQUEUE_GATEWAY_POSTGRES_ONLY=true", "pg_dump -Fc", "pg_restore -d"] {
        assert!(broker.output().contains(expected), "{}", broker.output());
    }
    fs::write(&version_file, version).unwrap();

    let dump = broker.write("queue.dump", "");
    broker.set("PGQUEUE_GATEWAY_POSTGRES_ONLY", "true");
    for (program, arguments) in [("pg_dump", &["-Fc", "-f", &dump][..]), ("pg_restore", &[&dump])] {
        broker.spawn(&["standalone"]);
        broker.wait_for_output("not accepting Kafka connections");
        succeeded(Command::new(program).args(["-d", &broker.url()]).args(arguments).output().unwrap());
        assert_eq!(broker.stop("-TERM"), Some(0));
        if program == "pg_dump" {
            fs::rename(broker.postgres_dir(), broker.dir.join("old")).unwrap();
        }
    }
    broker.unset("PGQUEUE_GATEWAY_POSTGRES_ONLY");
    broker.start();
    broker.produce("2");
    assert_eq!(broker.consume(), "1\n2\n");
}

#[test]
fn postgres_accepts_tcp_connections_only_on_request() {
    let (mut broker, port) = (Broker::new(), free_port());
    // Too long for a Unix socket.
    let log_dir = broker.dir.join("a long, odd name ".repeat(8));
    broker.set("PGQUEUE_GATEWAY_DATA_DIR", log_dir.to_str().unwrap());
    broker.set("PGQUEUE_GATEWAY_POSTGRES_LISTEN", &format!("localhost:{port}"));
    broker.spawn(&["standalone"]);
    assert_eq!(broker.exit_code(), Some(2));

    broker.set("PGQUEUE_GATEWAY_POSTGRES_PASSWORD", "it's");
    broker.start();
    broker.produce("1");
    let count = |password| {
        let url = format!("postgres://postgres:{password}@127.0.0.1:{port}/postgres");
        psql(&url, "SELECT count(*) FROM queue.metadata_queue_message")
    };
    assert_eq!(succeeded(count("it%27s")), "1\n");
    assert!(String::from_utf8_lossy(&count("wrong").stderr).contains("password authentication failed"));
    broker.stop("-TERM");

    broker.unset("PGQUEUE_GATEWAY_POSTGRES_LISTEN");
    broker.start();
    assert!(TcpStream::connect(("127.0.0.1", port)).is_err());
    let url = fs::read_to_string(log_dir.join("pgqueue-gateway/url")).unwrap();
    assert_eq!(succeeded(psql(url.trim(), "SHOW listen_addresses")), "\n");
}
