//! `kafka-share-groups --reset-offsets`, `--delete-offsets` and `--delete`.

use std::collections::BTreeSet;

use wire::ErrorCode;

use crate::{
    args::Args,
    client::Client,
    error::{Error, Result},
    tools::consumer_groups::{
        delete, reset,
        table::{self, Column},
    },
};

const TARGETS: &[&str] = &["to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "from-file"];

pub(super) fn reset_offsets(client: &mut Client, args: &Args) -> Result<()> {
    let id = args.required("group")?;
    let target = reset::target(args, TARGETS, Some(id))?;
    match client.describe_share_group(id) {
        Ok(group) if !group.members.is_empty() => {
            return Err(Error::Invalid(format!("Share group '{id}' is not empty.")));
        }
        // A group that does not exist is created by the reset.
        Err(error) if error.code() != Some(ErrorCode::GroupIdNotFound) => return Err(error),
        _ => {}
    }
    let current = client.start_offsets(id)?;
    let all = current.keys().cloned().collect();
    let current = current.into_iter().filter_map(|(partition, start)| Some((partition, start.offset?))).collect();
    let offsets = reset::new_offsets(client, args, id, &target, all, &current)?;
    if args.has("execute") {
        client.alter_start_offsets(id, &offsets)?;
    }
    reset::print(args, &[(id.to_owned(), offsets)].into_iter().filter(|(_, it)| !it.is_empty()).collect(), false);
    Ok(())
}

pub(super) fn delete_offsets(client: &mut Client, args: &Args) -> Result<()> {
    let topics = BTreeSet::from_iter(args.values("topic"));
    let results = client.delete_start_offsets(args.required("group")?, &topics).unwrap_or_else(|error| {
        outln!("\nError: {error}");
        topics.iter().map(|topic| ((*topic).to_owned(), Err(error.clone()))).collect()
    });
    let status =
        |result: Result<()>| result.map_or_else(|error| format!("Error: {error}"), |()| "Successful".to_owned());
    let rows = Vec::from_iter(results.into_iter().map(|(topic, result)| [topic, status(result)]));
    outln!("\n{}", table::format([Column::Fitted("TOPIC", 15), Column::Fixed("STATUS", 0)], &rows));
    Ok(())
}

/// DeleteGroups deletes a group of any type, so the type is checked first.
pub(super) fn delete_groups(client: &mut Client, args: &Args) -> Result<()> {
    let share_groups = client.list_share_groups()?;
    let named = args.values("group").into_iter().map(str::to_owned);
    let ids: BTreeSet<String> =
        if args.has("all-groups") { share_groups.keys().cloned().collect() } else { named.collect() };
    delete::each_group("share", ids, |id| match share_groups.contains_key(id) {
        true => delete::group(client, id),
        false => Err(Error::Broker {
            code: ErrorCode::GroupIdNotFound,
            message: format!("Group '{id}' is not a share group."),
        }),
    });
    Ok(())
}
