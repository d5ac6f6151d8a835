//! `kafka-acls`.

mod model;
mod requests;
mod selection;

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, IsTerminal},
    process::ExitCode,
};

use self::model::{Entry, Resource};
use super::shared::{BOOTSTRAP_CONTROLLER, BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, USE_BOOTSTRAP_SERVER, admin_client};
use crate::{
    args::{Args, Flag, Kind},
    client::Client,
    error::{Error, Result},
    output::join,
};

pub(super) const TOOL: Tool = Tool::new("kafka-acls", "Add, list or remove ACLs", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    Flag("add", Kind::Switch, "Add ACLs."),
    Flag("list", Kind::Switch, "List the ACLs of the given resources, or of all resources."),
    Flag("remove", Kind::Switch, "Remove ACLs. Without a principal, removes all ACLs of the resources."),
    Flag("force", Kind::Switch, "With --remove: do not ask for confirmation."),
    Flag("topic", Kind::List, "A topic name, or * for all topics."),
    Flag("group", Kind::List, "A group ID, or * for all groups."),
    Flag("cluster", Kind::Switch, "Select the cluster."),
    Flag("transactional-id", Kind::List, "A transactional ID, or * for all."),
    Flag("delegation-token", Kind::List, "A delegation token ID, or * for all."),
    Flag("user-principal", Kind::List, "A user as the resource of CreateTokens or DescribeTokens."),
    Flag("resource-pattern-type", Kind::Value, "literal (default) or prefixed. To list or remove, also any or match."),
    Flag("allow-principal", Kind::List, "A principal to allow, such as User:alice."),
    Flag("deny-principal", Kind::List, "A principal to deny."),
    Flag("allow-host", Kind::List, "An IP address of the allowed principals. Default: *."),
    Flag("deny-host", Kind::List, "An IP address of the denied principals. Default: *."),
    Flag("operation", Kind::List, "An operation, such as Read, Write or DescribeConfigs. Default: All."),
    Flag("producer", Kind::Switch, "Select the operations that a producer needs."),
    Flag("idempotent", Kind::Switch, "With --producer: add IdempotentWrite on the cluster."),
    Flag("consumer", Kind::Switch, "Select the operations that a consumer needs."),
    Flag("principal", Kind::List, "With --list: print only this principal's ACLs."),
    Flag("authorizer", Kind::Unsupported, USE_BOOTSTRAP_SERVER),
    Flag("authorizer-properties", Kind::Unsupported, USE_BOOTSTRAP_SERVER),
    BOOTSTRAP_CONTROLLER,
];

fn run(args: &Args) -> Result<ExitCode> {
    let action = args.exactly_one(&["list", "add", "remove"])?;
    selection::validate(args)?;
    let mut client = admin_client(args)?;
    let outcome = match action {
        "list" => list(&mut client, args),
        "add" => add(&mut client, args),
        _ => remove(&mut client, args),
    };
    if let Some(error) = outcome.as_ref().err().filter(|error| !matches!(error, Error::Usage(_))) {
        outln!("Error while executing ACL command: {}", error.with_class());
    }
    outcome.map(|()| ExitCode::SUCCESS)
}

fn list(client: &mut Client, args: &Args) -> Result<()> {
    let (filters, principals) = (selection::resources(args)?, selection::principals(args, "principal")?);
    let mut acls = if filters.is_empty() { requests::describe(client, None)? } else { BTreeMap::new() };
    for filter in &filters {
        acls.extend(requests::describe(client, Some(filter))?);
    }
    let print = |principal: Option<&str>| {
        for (resource, entries) in &acls {
            let shown: Vec<_> = entries.iter().filter(|entry| principal.is_none_or(|p| p == entry.principal)).collect();
            if !shown.is_empty() {
                outln!("Current ACLs for resource `{resource}`:\n{}\n", indented(shown));
            }
        }
    };
    if principals.is_empty() {
        print(None);
    }
    for principal in principals {
        outln!("ACLs for principal `{principal}`");
        print(Some(principal));
    }
    Ok(())
}

fn add(client: &mut Client, args: &Args) -> Result<()> {
    args.only_with("add", &["allow-principal", "deny-principal"])?;
    let acls = selection::acls(args)?;
    if acls.keys().any(|resource| !resource.is_specific()) {
        return Err(Error::Usage("--add requires --resource-pattern-type literal or prefixed".to_owned()));
    }
    for (resource, entries) in acls {
        let existing = requests::describe(client, Some(&resource))?.remove(&resource).unwrap_or_default();
        for entry in entries.intersection(&existing) {
            outln!("Acl (pattern={resource}, entry={entry}) already exists.");
        }
        let new: BTreeSet<_> = entries.difference(&existing).collect();
        if !new.is_empty() {
            outln!("Adding ACLs for resource `{resource}`: \n {}\n", indented(new.iter().copied()));
            requests::create(client, &resource, new)?;
        }
    }
    Ok(())
}

fn remove(client: &mut Client, args: &Args) -> Result<()> {
    for (filter, entries) in selection::acls(args)? {
        if args.has("force") || confirm(&filter, &entries)? {
            requests::delete(client, &filter, &entries)?;
        }
    }
    Ok(())
}

fn confirm(filter: &Resource, entries: &BTreeSet<Entry>) -> Result<bool> {
    if entries.is_empty() {
        outln!("Are you sure you want to delete all ACLs for resource filter `{filter}`? (y/n)");
    } else {
        outln!(
            "Are you sure you want to remove ACLs: \n {}\n from resource filter `{filter}`? (y/n)",
            indented(entries)
        );
    }
    let mut answer = String::new();
    if !io::stdin().is_terminal() || io::stdin().read_line(&mut answer).is_err() {
        return Err(Error::Invalid("confirmation requires a terminal: use --force".to_owned()));
    }
    Ok(answer.trim().eq_ignore_ascii_case("y"))
}

fn indented<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> String {
    join(entries.into_iter().map(|entry| format!("\t{entry}")), "\n")
}
