use clap::Args;

/// Transactional producers.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Transactions")]
pub struct TransactionsConfig {
    /// Maximum transaction timeout that a producer can request, in milliseconds (Kafka: `transaction.max.timeout.ms`)
    #[arg(long, default_value_t = 900_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub transaction_max_timeout_ms: i32,

    /// Time after which an unused transactional ID expires, in milliseconds (Kafka: `transactional.id.expiration.ms`)
    #[arg(long, default_value_t = 604_800_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub transactional_id_expiration_ms: i32,

    /// Time after its last write to a partition at which an idempotent producer's state expires, in milliseconds
    /// (Kafka: `producer.id.expiration.ms`)
    ///
    /// A batch that is retried later can be written twice. The value is stored in the database, and applies to all
    /// gateways.
    #[arg(long, default_value_t = 86_400_000, value_name = "MS", value_parser = clap::value_parser!(i32).range(1..))]
    pub producer_id_expiration_ms: i32,

    /// Interval between checks that abort timed-out transactions, in milliseconds
    /// (Kafka: `transaction.abort.timed.out.transaction.cleanup.interval.ms`)
    #[arg(long, default_value_t = 10_000, value_name = "MS", value_parser = clap::value_parser!(u64).range(1..))]
    pub transaction_abort_interval_ms: u64,
}
