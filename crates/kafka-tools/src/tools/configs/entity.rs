//! The entities that the options of `kafka-configs` select.

use crate::{
    args::Args,
    client::configs::ResourceType,
    error::{Error, Result},
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EntityType {
    Topic,
    Broker,
    Group,
    User,
    Client,
    Ip,
}

impl EntityType {
    const ALL: [EntityType; 6] = [Self::Topic, Self::Broker, Self::Group, Self::User, Self::Client, Self::Ip];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Topic => "topic",
            Self::Broker => "broker",
            Self::Group => "group",
            Self::User => "user",
            Self::Client => "client",
            Self::Ip => "ip",
        }
    }

    /// `None` for the types that have quotas instead of a configuration.
    pub(super) fn resource_type(self) -> Option<ResourceType> {
        match self {
            Self::Topic => Some(ResourceType::Topic),
            Self::Broker => Some(ResourceType::Broker),
            Self::Group => Some(ResourceType::Group),
            Self::User | Self::Client | Self::Ip => None,
        }
    }

    fn named(name: &str) -> Option<EntityType> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

#[derive(Clone, Copy)]
pub(super) struct Entity<'a> {
    pub(super) kind: EntityType,
    /// `None` selects all entities of the type, and the empty name selects the type's defaults.
    pub(super) name: Option<&'a str>,
}

/// One entity, or a user and a client. Names are paired with types in command-line order.
pub(super) fn selected(args: &Args) -> Result<(Entity<'_>, Option<Entity<'_>>)> {
    let usage = |message: &str| Error::Usage(message.to_owned());
    let (mut kinds, mut names, mut specific) = (Vec::new(), Vec::new(), Vec::new());
    for (option, value) in args.options() {
        let value = value.unwrap_or_default();
        if option == "entity-type" {
            let unsupported = || usage(&format!("--entity-type {value} is not supported"));
            kinds.push(value.strip_suffix('s').and_then(EntityType::named).ok_or_else(unsupported)?);
        } else if matches!(option, "entity-name" | "entity-default") {
            names.push(value);
        } else if let Some(kind) = EntityType::named(option.trim_end_matches("-defaults")) {
            specific.push(Entity { kind, name: Some(value) });
        }
    }
    if names.len() > kinds.len() || !(specific.is_empty() || kinds.is_empty()) {
        return Err(usage("use either --entity-type with one name for each type, or options such as --topic"));
    }
    specific.sort_by_key(|entity| entity.kind == EntityType::User);
    let mut names = names.into_iter();
    let entities: Vec<_> = kinds.into_iter().map(|kind| Entity { kind, name: names.next() }).chain(specific).collect();
    match entities[..] {
        [] => Err(usage("--entity-type or an option such as --topic is required")),
        [Entity { kind: EntityType::Topic | EntityType::Group, name: Some("") }] => {
            Err(usage("topics and groups have no default entity"))
        }
        [Entity { kind: EntityType::Broker, name: Some(id) }] if !id.is_empty() && id.parse::<i32>().is_err() => {
            Err(usage(&format!("'{id}' is not a valid broker ID")))
        }
        [only] => Ok((only, None)),
        [a, b] if [EntityType::User, EntityType::Client].iter().all(|kind| [a.kind, b.kind].contains(kind)) => {
            Ok((a, Some(b)))
        }
        _ => Err(usage("only the entity types users and clients can be combined")),
    }
}
