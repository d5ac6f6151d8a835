//! `kafka-cluster cluster-id`.

use std::process::ExitCode;

use super::shared::{CONFIG_HELP, CONTROLLER, SERVER_HELP, Tool, controller_client};
use crate::{
    args::{Args, Flag, Kind},
    error::{Error, Result},
};

const SUMMARY: &str = "Print the cluster ID: kafka-cluster cluster-id -b HOST:PORT";

pub(super) const TOOL: Tool = Tool { help_status: 0, ..Tool::new("kafka-cluster", SUMMARY, FLAGS, run) };

const FLAGS: &[Flag] = &[
    Flag("bootstrap-server|b", Kind::Value, SERVER_HELP),
    Flag("command-config|config|c", Kind::Value, CONFIG_HELP),
    Flag("id|i", Kind::Unsupported, "the only command is cluster-id"),
    CONTROLLER,
];

fn run(args: &Args) -> Result<ExitCode> {
    match args.positional.join(" ").as_str() {
        "cluster-id" => {}
        "" => return Err(Error::Usage("the command cluster-id is required".to_owned())),
        other => return Err(Error::Usage(format!("{other} is not supported: the only command is cluster-id"))),
    }
    let id = controller_client(args)?.cluster_id(args.has("bootstrap-controller"))?;
    outln!("Cluster ID: {id}");
    Ok(ExitCode::SUCCESS)
}
