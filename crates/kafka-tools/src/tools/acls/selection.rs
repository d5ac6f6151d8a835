//! The resources and ACL entries that the options of `kafka-acls` describe.

use std::collections::{BTreeMap, BTreeSet};

use super::model::{Entry, OPERATIONS, PATTERN_TYPES, Resource};
use crate::{
    args::Args,
    error::{Error, Result},
};

const RESOURCE_OPTIONS: [(&str, &str); 5] = [
    ("topic", "TOPIC"),
    ("group", "GROUP"),
    ("transactional-id", "TRANSACTIONAL_ID"),
    ("delegation-token", "DELEGATION_TOKEN"),
    ("user-principal", "USER"),
];

pub(super) fn validate(args: &Args) -> Result<()> {
    for name in ["producer", "consumer", "allow-host", "allow-principal", "deny-host", "deny-principal"] {
        args.only_with(name, &["add", "remove"])?;
    }
    for role in ["producer", "consumer"] {
        args.only_with(role, &["topic"])?;
        for name in ["operation", "deny-principal", "deny-host"] {
            args.at_most_one(&[role, name])?;
        }
    }
    if !args.has("producer") {
        args.at_most_one(&["consumer", "cluster"])?;
        args.at_most_one(&["consumer", "transactional-id"])?;
    }
    args.only_with("consumer", &["group"])?;
    args.only_with("idempotent", &["producer"])?;
    args.only_with("principal", &["list"])
}

pub(super) fn resources(args: &Args) -> Result<BTreeSet<Resource>> {
    let pattern = args.value("resource-pattern-type").unwrap_or("literal");
    let pattern = PATTERN_TYPES
        .parse(pattern)
        .ok_or_else(|| Error::Usage(format!("unknown --resource-pattern-type {pattern}")))?;
    let mut resources = BTreeSet::new();
    for (option, kind) in RESOURCE_OPTIONS {
        resources.extend(args.values(option).iter().map(|name| Resource {
            kind,
            name: name.trim().to_owned(),
            pattern,
        }));
    }
    // Kafka ignores --cluster with other pattern types.
    if args.has("idempotent") || (args.has("cluster") && pattern == "LITERAL") {
        resources.insert(Resource { kind: "CLUSTER", name: "kafka-cluster".to_owned(), pattern: "LITERAL" });
    }
    Ok(resources)
}

pub(super) fn principals<'a>(args: &'a Args, option: &str) -> Result<Vec<&'a str>> {
    let check = |principal: &'a str| {
        let invalid =
            || Error::Invalid(format!("invalid --{option} '{principal}': expected TYPE:NAME, as in User:alice"));
        principal.contains(':').then_some(principal.trim()).ok_or_else(invalid)
    };
    args.values(option).into_iter().map(check).collect()
}

/// The entries to add or remove. A resource has no entries if no principal is given.
pub(super) fn acls(args: &Args) -> Result<BTreeMap<Resource, BTreeSet<Entry>>> {
    let resources = resources(args)?;
    if resources.is_empty() {
        return Err(Error::Usage("a resource is required, such as --topic, --group or --cluster".to_owned()));
    }
    let mut acls = BTreeMap::new();
    for resource in resources {
        let operations = operations(args, &resource)?;
        if !operations.is_empty() {
            acls.insert(resource, entries(args, &operations)?);
        }
    }
    Ok(acls)
}

fn operations(args: &Args, resource: &Resource) -> Result<Vec<&'static str>> {
    let (producer, consumer) = (args.has("producer"), args.has("consumer"));
    if producer || consumer {
        let roles: [(bool, &str, &[&str]); 5] = [
            (producer, "TOPIC", &["WRITE", "DESCRIBE", "CREATE"]),
            (producer, "TRANSACTIONAL_ID", &["WRITE", "DESCRIBE"]),
            (args.has("idempotent"), "CLUSTER", &["IDEMPOTENT_WRITE"]),
            (consumer, "TOPIC", &["READ", "DESCRIBE"]),
            (consumer, "GROUP", &["READ"]),
        ];
        let applicable = roles.into_iter().filter(|(selected, kind, _)| *selected && *kind == resource.kind);
        return Ok(applicable.flat_map(|(.., operations)| operations).copied().collect());
    }
    let supported = resource.operations();
    let parse = |name: &str| {
        OPERATIONS.parse(name).filter(|operation| *operation == "ALL" || supported.contains(operation)).ok_or_else(
            || {
                Error::Usage(format!(
                    "--operation {name} is invalid for {}: use ALL, {}",
                    resource.kind,
                    supported.join(", ")
                ))
            },
        )
    };
    if args.has("operation") { args.values("operation").into_iter().map(parse).collect() } else { Ok(vec!["ALL"]) }
}

fn entries(args: &Args, operations: &[&'static str]) -> Result<BTreeSet<Entry>> {
    let mut entries = BTreeSet::new();
    for (permission, principal_option, host_option) in
        [("ALLOW", "allow-principal", "allow-host"), ("DENY", "deny-principal", "deny-host")]
    {
        let hosts = if args.has(host_option) { args.values(host_option) } else { vec!["*"] };
        for principal in principals(args, principal_option)? {
            for host in &hosts {
                entries.extend(operations.iter().map(|&operation| Entry {
                    principal: principal.to_owned(),
                    host: host.trim().to_owned(),
                    operation,
                    permission,
                }));
            }
        }
    }
    Ok(entries)
}
