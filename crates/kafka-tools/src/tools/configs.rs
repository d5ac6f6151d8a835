//! `kafka-configs`.

mod changes;
mod credentials;
mod entity;
mod quotas;
mod resources;

use std::process::ExitCode;

use self::{
    changes::Changes,
    entity::{Entity, EntityType},
};
use super::shared::{BOOTSTRAP_CONTROLLER, BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, ZOOKEEPER, admin_client};
use crate::{
    args::{Args, Flag, Kind},
    client::{Client, scram::Mechanism},
    error::{Error, Result},
};

pub(super) const TOOL: Tool =
    Tool::new("kafka-configs", "Describe or alter topics, brokers, groups, SCRAM users and quotas", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    Flag("describe", Kind::Switch, "Print the dynamic configuration."),
    Flag("all", Kind::Switch, "With --describe: include static and default values."),
    Flag("alter", Kind::Switch, "Change the configuration."),
    Flag("add-config", Kind::Value, "Values to set, as k1=v1,k2=[v2,v3] or SCRAM-SHA-256=[password=secret]."),
    Flag("add-config-file", Kind::Value, "Properties file with values to set."),
    Flag("delete-config", Kind::List, "Comma-separated keys to remove."),
    Flag("entity-type", Kind::List, "topics, brokers, groups, users, clients or ips."),
    Flag("entity-name", Kind::List, "The name of the entity. Default for --describe: all entities."),
    Flag("entity-default", Kind::Switch, "Select the defaults for brokers, users or clients."),
    Flag("topic", Kind::Value, "A topic name."),
    Flag("broker", Kind::Value, "A broker ID."),
    Flag("broker-defaults", Kind::Switch, "Select the defaults for all brokers."),
    Flag("group", Kind::Value, "A group ID."),
    Flag("user", Kind::Value, "A user name."),
    Flag("user-defaults", Kind::Switch, "Select the defaults for all users."),
    Flag("client", Kind::Value, "A client ID."),
    Flag("client-defaults", Kind::Switch, "Select the defaults for all clients."),
    Flag("force", Kind::Switch, "No effect: the tool never prompts."),
    Flag("broker-logger", Kind::Unsupported, "the gateway has no broker loggers"),
    Flag("ip", Kind::Value, "An IP address."),
    Flag("ip-defaults", Kind::Switch, "Select the defaults for all IP addresses."),
    Flag("client-metrics", Kind::Unsupported, "use Apache Kafka's kafka-client-metrics"),
    BOOTSTRAP_CONTROLLER,
    ZOOKEEPER,
];

fn run(args: &Args) -> Result<ExitCode> {
    let action = args.exactly_one(&["describe", "alter"])?;
    for name in ["add-config", "add-config-file", "delete-config"] {
        args.only_with(name, &["alter"])?;
    }
    let (entity, second) = entity::selected(args)?;
    let entities: Vec<_> = [entity].into_iter().chain(second).collect();
    let mut client = admin_client(args)?;
    if action == "alter" {
        alter(&mut client, entity, &entities, &Changes::new(args)?)?;
    } else if let Some(kind) = entity.kind.resource_type() {
        resources::describe(&mut client, kind, entity, args.has("all"))?;
    } else {
        quotas::describe(&mut client, &entities)?;
        if entity.kind == EntityType::User && second.is_none() && entity.name != Some("") {
            credentials::describe(&mut client, entity.name)?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn alter(client: &mut Client, first: Entity<'_>, entities: &[Entity<'_>], changes: &Changes) -> Result<()> {
    let Some(name) = first.name.filter(|_| entities.iter().all(|entity| entity.name.is_some())) else {
        return Err(Error::Usage("--alter requires --entity-name or --entity-default for each entity type".to_owned()));
    };
    if let Some(kind) = first.kind.resource_type() {
        resources::alter(client, kind, name, changes)?;
    } else if !changes.keys().any(|key| Mechanism::named(key).is_some()) {
        quotas::alter(client, entities, changes)?;
    } else if first.kind == EntityType::User && entities.len() == 1 && !name.is_empty() {
        credentials::alter(client, name, changes)?;
    } else {
        return Err(Error::Usage("SCRAM credentials can be altered only for one named user".to_owned()));
    }
    match name {
        "" => outln!("Completed updating default config for {}s in the cluster.", first.kind.name()),
        name => outln!("Completed updating config for {} {name}.", first.kind.name()),
    }
    Ok(())
}
