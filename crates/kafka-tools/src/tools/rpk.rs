//! The commands of Redpanda's `rpk` that health checks and init containers use.

mod cluster;
mod connection;
mod consume;
mod produce;
mod record_format;
mod topics;

use std::process::ExitCode;

use super::shared::Tool;
use crate::{
    args::{Args, Flag, Kind},
    error::{Error, Result},
};

const SUMMARY: &str = "Redpanda's cluster health and info, and topic create, delete, list, produce and consume";

pub(super) const TOOL: Tool = Tool { help_status: 0, ..Tool::new("rpk", SUMMARY, FLAGS, run) };

const FLAGS: &[Flag] = &[
    Flag("config-opt|X", Kind::List, "brokers, admin.hosts, user, pass, sasl.mechanism or tls.*, as key=value."),
    Flag("brokers", Kind::List, "Comma-separated broker addresses. Default: RPK_BROKERS, or 127.0.0.1:9092."),
    Flag("api-urls", Kind::List, "The gateway's HTTP address. Default: RPK_ADMIN_HOSTS, or 127.0.0.1:9644."),
    Flag("user", Kind::Value, "The SASL user."),
    Flag("password", Kind::Value, "The SASL password."),
    Flag("sasl-mechanism", Kind::Value, "SCRAM-SHA-256 (default), SCRAM-SHA-512 or PLAIN."),
    Flag("tls-enabled", Kind::Switch, "Connect to the brokers with TLS."),
    Flag("tls-truststore", Kind::Value, "File with the trusted certificates."),
    Flag("verbose|v", Kind::Switch, "No effect."),
    Flag("watch|w", Kind::Switch, "cluster health: print every change."),
    Flag("exit-when-healthy|e", Kind::Switch, "cluster health: wait until the cluster is healthy."),
    Flag("print-brokers|b", Kind::Switch, "cluster info: no effect; the brokers are always printed."),
    Flag("acks", Kind::Value, "topic produce: no effect; every record is acknowledged after its commit."),
    Flag("partitions|partition|p", Kind::Value, "topic create: the count. produce, consume: the partitions to use."),
    Flag("replicas|r", Kind::Value, "topic create: the replication factor."),
    Flag("topic-config|c", Kind::List, "topic create: a configuration as key=value."),
    Flag("if-not-exists", Kind::Switch, "topic create: succeed if the topic exists."),
    Flag("internal|i", Kind::Switch, "topic list: include internal topics."),
    Flag("key|k", Kind::Value, "topic produce: the key of every record."),
    Flag("header|H", Kind::List, "topic produce: a header as key:value."),
    Flag("compression|z", Kind::Value, "topic produce: none, gzip, snappy (default), lz4 or zstd."),
    Flag("allow-auto-topic-creation", Kind::Switch, "topic produce: create the topic if it does not exist."),
    Flag("output-format", Kind::Value, "topic produce: what to print for each record. Also -o."),
    Flag("format|f", Kind::Value, "topic produce, consume: text with %k, %v, %t, %p, %o, %d and %i, or json."),
    Flag("offset|o", Kind::Value, "topic consume: start (default), end, N, +N or -N, optionally with :end or :N."),
    Flag("num|n", Kind::Value, "topic consume: exit after this many records."),
    Flag("group|g", Kind::Value, "topic consume: the consumer group."),
    Flag("read-committed", Kind::Switch, "topic consume: omit open and aborted transactions."),
    Flag("pretty-print", Kind::OptionalValue, "topic consume: false prints each record on one line."),
];

fn run(args: &Args) -> Result<ExitCode> {
    let words = Vec::from_iter(args.positional.iter().map(String::as_str));
    match &words[..] {
        ["cluster", "health"] => cluster::health(args),
        ["cluster", "info" | "metadata" | "status", topics @ ..] => cluster::info(args, topics),
        ["topic", "create", names @ ..] if !names.is_empty() => topics::create(args, names),
        ["topic", "delete", names @ ..] if !names.is_empty() => topics::delete(args, names),
        ["topic", "list" | "ls", names @ ..] => topics::list(args, names),
        ["topic", "produce", topic] => produce::run(args, topic),
        ["topic", "consume", topics @ ..] if !topics.is_empty() => consume::run(args, topics),
        _ => Err(Error::Usage(format!(
            "'{}' is not supported, or has no topic; use cluster health, cluster info, or topic create, delete, list, \
             produce or consume",
            words.join(" ")
        ))),
    }
}
