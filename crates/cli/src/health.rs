//! `health`: what `/health/ready` of a running gateway says, as an exit code.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use clap::Args;
use gateway::{
    config::{ListenAddress, SecurityProtocol},
    local_client,
};
use tokio::task::spawn_blocking;

use crate::failure::Failure;

/// Docker and Kubernetes give a probe seconds; an answer takes milliseconds.
const PATIENCE: Duration = Duration::from_secs(3);

/// Options of `serve`, so that their environment variables serve both in a container.
#[derive(Debug, Args)]
pub(crate) struct HealthOptions {
    /// HTTP address of the gateway to check; `0.0.0.0` and `[::]` mean the loopback address
    #[arg(long, default_value = "127.0.0.1:9644", value_name = "HOST:PORT", value_parser = ListenAddress::parse_resolved)]
    http_listen: SocketAddr,

    /// Security protocol of the gateway's HTTP server; its certificate is not verified
    #[arg(long, default_value = "PLAINTEXT", value_name = "PROTOCOL")]
    http_security_protocol: SecurityProtocol,
}

/// # Errors
/// The gateway is not ready, in its own words, or does not answer.
pub(crate) async fn run(options: HealthOptions) -> Result<(), Failure> {
    let address = reachable(options.http_listen);
    let scheme = if options.http_security_protocol.has_tls() { "https" } else { "http" };
    let ask = move || {
        let client = local_client(PATIENCE).http_status_as_error(false).build().new_agent();
        let mut answer = client.get(format!("{scheme}://{address}/health/ready")).call()?;
        Ok::<_, ureq::Error>((answer.status(), answer.body_mut().read_to_string()?))
    };
    let answer = spawn_blocking(ask).await.map_err(Failure::failed)?;
    let (status, body) = answer.map_err(|error| {
        Failure::failed(format!(
            "no response from {scheme}://{address}: {error}; check that the gateway is running with the same \
             --http-listen and --http-security-protocol"
        ))
    })?;
    if status.is_success() {
        Ok(())
    } else {
        Err(Failure::failed(format!("the gateway at {address} is not ready (HTTP {status}): {}", body.trim())))
    }
}

/// Where a process of the same machine finds what listens on `address`.
fn reachable(mut address: SocketAddr) -> SocketAddr {
    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    address
}
