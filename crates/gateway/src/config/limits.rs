use clap::Args;

use super::Contradiction;

/// What clients may use of this process.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub struct LimitsConfig {
    /// Maximum number of Kafka connections across all listeners (Kafka: `max.connections`)
    ///
    /// The gateway lowers this value at startup if the open file limit is too low for it.
    #[arg(long, default_value_t = 10_000, value_name = "N",
          value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub max_connections: u32,

    /// Maximum number of Kafka connections from one IP address (Kafka: `max.connections.per.ip`)
    #[arg(long, default_value_t = 2_147_483_647, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub max_connections_per_ip: u32,

    /// Maximum number of new Kafka connections per second, across all listeners (Kafka: `max.connection.creation.rate`)
    ///
    /// Further connections wait to be accepted. The rate is averaged over ten seconds.
    #[arg(long, default_value_t = 2_147_483_647, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub max_connection_creation_rate: u32,

    /// Maximum number of connections from one IP address that are still authenticating
    ///
    /// Applies to listeners that require authentication. Further connections are closed, and clients reconnect.
    #[arg(long, default_value_t = 1_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub max_logins_per_ip: u32,

    /// Time without traffic after which a Kafka connection is closed, in milliseconds
    /// (Kafka: `connections.max.idle.ms`)
    #[arg(long, default_value_t = 600_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1_000..))]
    pub connection_idle_ms: u64,

    /// Maximum number of in-flight requests per connection
    ///
    /// At the limit, the gateway stops reading from the connection until it has sent a response.
    #[arg(long, default_value_t = 128, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub max_pipelined_requests: u32,

    /// Maximum size of a Produce request, in bytes (Kafka: `socket.request.max.bytes`)
    ///
    /// Also limits the decompressed size of a record batch. The default is lower under a memory limit.
    #[arg(long, default_value_t = 104_857_600, value_name = "BYTES",
          value_parser = clap::value_parser!(u32).range(1_024..=1_073_741_824))]
    pub max_request_bytes: u32,

    /// Maximum size of a request other than Produce, in bytes
    ///
    /// Must not exceed `--max-request-bytes`. The default is much lower because these requests can grow to many times
    /// their size when decoded.
    #[arg(long, default_value_t = 8_388_608, value_name = "BYTES",
          value_parser = clap::value_parser!(u32).range(1_024..=104_857_600))]
    pub max_other_request_bytes: u32,

    /// Memory for all Produce requests in progress, including their decompressed batches, in bytes
    ///
    /// One request at a time may exceed it. The default is lower under a memory limit.
    #[arg(long, default_value_t = 134_217_728, value_name = "BYTES",
          value_parser = clap::value_parser!(u64).range(1_024..=1_099_511_627_776))]
    pub produce_memory_bytes: u64,

    /// Memory for all requests in progress other than Produce, in bytes
    ///
    /// Must be at least `--max-other-request-bytes`. The default is lower under a memory limit.
    #[arg(long, default_value_t = 67_108_864, value_name = "BYTES",
          value_parser = clap::value_parser!(u64).range(1_024..=1_099_511_627_776))]
    pub other_memory_bytes: u64,

    /// Memory for all Fetch responses being built or sent, in bytes; at least 16 MiB
    ///
    /// Prefetched records take up to a quarter of this in addition, but at most 32 MiB. The default is lower under a
    /// memory limit.
    #[arg(long, default_value_t = 134_217_728, value_name = "BYTES",
          value_parser = clap::value_parser!(u64).range(16_777_216..=1_099_511_627_776))]
    pub fetch_memory_bytes: u64,

    /// Maximum size of the records in one Fetch response, in bytes (Kafka: `fetch.max.bytes`)
    #[arg(long, default_value_t = 57_671_680, value_name = "BYTES",
          value_parser = clap::value_parser!(i32).range(1_024..))]
    pub fetch_max_bytes: i32,

    /// Maximum number of incremental fetch sessions; 0 disables them
    /// (Kafka: `max.incremental.fetch.session.cache.slots`)
    ///
    /// A consumer without a session lists all its partitions in every Fetch request, which is expensive with thousands
    /// of partitions.
    #[arg(long, default_value_t = 1_000, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=1_000_000))]
    pub max_incremental_fetch_session_cache_slots: u32,
}

impl LimitsConfig {
    pub(super) fn check(&self) -> Result<(), Contradiction> {
        let (request, other) = (self.max_request_bytes, self.max_other_request_bytes);
        Contradiction::unless(other <= request, || {
            format!("--max-other-request-bytes {other} must not exceed --max-request-bytes {request}")
        })?;
        let memory = self.other_memory_bytes;
        Contradiction::unless(memory >= u64::from(other), || {
            format!("--other-memory-bytes {memory} must be at least --max-other-request-bytes {other}")
        })
    }
}
