//! What supervisors are told: systemd by a datagram, the health check of a container by an exit code.

use std::{
    os::unix::net::UnixDatagram,
    process::{Command, Output},
};

use testkit::{PATIENCE, TestDatabase, wait_until_blocking};

use crate::process::GatewayProcess;

/// A socket as systemd makes it, with a path or an abstract name, and the assignment of the variable that names it.
fn service_manager(is_abstract: bool) -> (UnixDatagram, String) {
    let name = format!("{}/pgqueue-gateway-notify-{}", std::env::temp_dir().display(), std::process::id());
    let (socket, variable) = match is_abstract {
        #[cfg(target_os = "linux")]
        true => {
            use std::os::{linux::net::SocketAddrExt, unix::net::SocketAddr};
            (UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()), format!("NOTIFY_SOCKET=@{name}"))
        }
        _ => {
            let name = format!("{name}-{is_abstract}");
            let _ = std::fs::remove_file(&name);
            (UnixDatagram::bind(&name), format!("NOTIFY_SOCKET={name}"))
        }
    };
    let socket = socket.unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    (socket, variable)
}

fn next(socket: &UnixDatagram) -> String {
    let mut datagram = [0; 256];
    let length = socket.recv(&mut datagram).expect("a datagram");
    String::from_utf8(datagram[..length].to_vec()).unwrap()
}

pub fn health(address: impl ToString) -> Output {
    let asks = ["health", "--http-listen", &address.to_string()];
    Command::new(env!("CARGO_BIN_EXE_pgqueue-gateway")).args(asks).output().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_manager_is_told_of_start_and_end_and_health_succeeds_in_between() {
    let database = TestDatabase::new().await;
    let (socket, variable) = service_manager(false);
    let mut gateway = GatewayProcess::start_under(&["env", &variable], database.url(), &[]);
    assert_eq!(next(&socket), "READY=1");
    wait_until_blocking("health", || health(gateway.http_address()).status.success());
    assert!(gateway.terminate().success());
    assert_eq!(next(&socket), "STOPPING=1");
    let gone = health(gateway.http_address());
    assert_eq!(gone.status.code(), Some(1), "{gone:?}");
    assert!(String::from_utf8_lossy(&gone.stderr).contains("no response from"), "{gone:?}");
}

/// It serves, so a restart would help nobody; it is not ready, so that others get its clients.
#[test]
fn without_postgres_a_gateway_has_started_and_is_not_healthy() {
    let (socket, variable) = service_manager(true);
    let gateway = GatewayProcess::start_under(&["env", &variable], "postgres://127.0.0.1:1/x", &[]);
    assert_eq!(next(&socket), "READY=1");
    // On all addresses of the machine stands for loopback.
    let output = health(format!("0.0.0.0:{}", gateway.http_address().port()));
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("PostgreSQL is unavailable"), "{output:?}");
}

/// Something else on the port, which takes the question and says nothing.
#[test]
fn health_does_not_wait_for_ever() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut limited = Command::new("timeout");
    limited.args([&PATIENCE.as_secs().to_string(), env!("CARGO_BIN_EXE_pgqueue-gateway"), "health", "--http-listen"]);
    let output = limited.arg(silent.local_addr().unwrap().to_string()).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
}
