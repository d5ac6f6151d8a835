//! Detects the changes of a table or its topic that give no events (connectors.md section 6).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::json;
use store::{Connector, ConnectorError, Topic};

use super::event::Options;
use crate::{
    differences::{Barrier, add_difference, parse},
    layout::{Kind, Type},
    workers::{Context, Result},
};

/// The column `state` of a capture.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) table: Option<TableState>,
    options: Option<Options>,
    placement: Option<Placement>,
    /// The sum of the log start offsets when the topic last had every row, or -1 if it never had.
    pub(super) start: i64,
    barriers: Vec<Barrier>,
    /// The columns of each key that the topic may have in a form that the capture no longer publishes.
    pub(super) former_keys: BTreeSet<Vec<String>>,
    /// The topic may have values for these names.
    pub(super) dropped_columns: BTreeSet<String>,
}

/// The result of `kafka_table_state`.
#[derive(Serialize, Deserialize)]
pub(super) struct TableState {
    id: i64,
    database: String,
    #[serde(default, skip_serializing)]
    has_events: bool,
    /// An estimate.
    #[serde(default, skip_serializing)]
    pub(super) rows: Option<i64>,
    /// Names and types.
    key: Vec<(String, String)>,
    columns: BTreeMap<String, Column>,
    /// The labels of enum types and the attributes of composite types, by OID.
    labels: BTreeMap<String, String>,
    /// The table and its partitions, by OID.
    members: BTreeMap<String, Member>,
}

#[derive(Serialize, Deserialize)]
struct Column {
    number: i32,
    version: String,
    /// It was added with a default.
    is_filled: bool,
}

#[derive(Serialize, Deserialize)]
struct Member {
    /// 0 for a partitioned table.
    file: i64,
    triggers: Option<String>,
}

/// Determines the partition of each key.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
struct Placement {
    topic_id: i64,
    partitions: i32,
    uses_murmur2: bool,
}

type Differences = BTreeMap<&'static str, String>;

/// A partition can be created, filled and dropped during a pause, which leaves no trace in the catalog.
pub(crate) async fn inspect_paused(context: &Context, capture: &mut Connector) -> Result<()> {
    let (mut state, options): (State, _) = (parse(&capture.notes.state, "state")?, parse(&capture.options, "options")?);
    state.inspect(context, capture, &options).await?;
    Ok(context.store.connectors.save_notes(capture).await?)
}

impl State {
    pub(super) fn store(&self, connector: &mut Connector) {
        connector.notes.state = json!(self);
    }

    pub(super) fn key_names(&self) -> Vec<String> {
        self.table.as_ref().map(TableState::key_names).unwrap_or_default()
    }

    /// Returns false if nothing may be published yet, because earlier records are in the outbox.
    pub(super) async fn follow_topic(
        &mut self,
        context: &Context,
        connector: &mut Connector,
        topic: &Topic,
    ) -> Result<bool> {
        let new =
            Placement { topic_id: topic.id, partitions: topic.partition_count, uses_murmur2: topic.uses_murmur2() };
        match self.placement {
            Some(old) if old == new => return Ok(true),
            Some(old) if old.topic_id != new.topic_id => {
                (self.start, self.barriers) = (0, Vec::new());
                if connector.records > 0 {
                    add_difference(connector, "topic", "the topic was deleted with its records".to_owned());
                }
            }
            Some(old)
                if connector.records > 0 && old.partitions.max(new.partitions) > 1 && !self.key_names().is_empty() =>
            {
                if !self.add_barrier(context, topic).await? {
                    return Ok(false);
                }
                let reason = "the topic has more partitions or another partitioner, so it can have old rows in other partitions than new ones";
                add_difference(connector, "placement", reason.to_owned());
            }
            _ => {}
        }
        self.placement = Some(new);
        self.store(connector);
        Ok(true)
    }

    /// Returns false without adding it while published records are in the outbox.
    pub(super) async fn add_barrier(&mut self, context: &Context, topic: &Topic) -> Result<bool> {
        let Some(ends) = context.store.connectors.ends_after_published(topic).await? else { return Ok(false) };
        self.barriers.push(Barrier { topic_id: topic.id, ends: ends.iter().map(|end| end.stable.get()).collect() });
        Ok(true)
    }

    /// Returns false if the table is missing or a partition is locked.
    pub(super) async fn inspect(
        &mut self,
        context: &Context,
        connector: &mut Connector,
        options: &Options,
    ) -> Result<bool> {
        let Some(new) = context.store.connectors.table_state(connector).await? else { return Ok(false) };
        let new: TableState = parse(&new, "table state")?;
        let mut found = Differences::new();
        if let Some(old) = &self.table {
            if old.database != new.database {
                if !old.columns.keys().eq(new.columns.keys()) || old.members.len() != new.members.len() {
                    found.insert("table", "the table was altered before the database was restored".to_owned());
                }
            } else if old.id != new.id {
                found.insert("table", "the table was replaced, for example by a restore".to_owned());
            } else {
                if new.has_events {
                    self.compare_columns(old, &new, options, &mut found);
                }
                if !compare_members(context, connector, old, &new, &mut found).await? {
                    return Ok(false);
                }
            }
            let previous = self.options.as_ref().unwrap_or(options);
            if new.has_events && previous.columns != options.columns {
                found.insert("options", "the capture's columns have changed".to_owned());
            }
            if new.has_events && (previous.format != options.format || old.key_types().ne(new.key_types())) {
                let subject = if previous.format == options.format { "primary key" } else { "format" };
                found.insert("key", format!("the {subject} has changed, so earlier records can have other keys"));
                self.former_keys.insert(old.key_names());
            }
            self.dropped_columns.extend(old.columns.keys().filter(|_| new.has_events).cloned());
            self.dropped_columns.retain(|name| !new.columns.contains_key(name));
        }
        (self.table, self.options) = (Some(new), Some(options.clone()));
        found.into_iter().for_each(|(kind, reason)| add_difference(connector, kind, reason));
        self.store(connector);
        Ok(true)
    }

    fn compare_columns(&self, old: &TableState, new: &TableState, options: &Options, found: &mut Differences) {
        let is_published = |name: &String| {
            options.columns.as_ref().is_none_or(|chosen| chosen.contains(name))
                || new.key.iter().any(|(key, _)| key == name)
        };
        let is_rewritten =
            new.members.iter().any(|(id, member)| old.members.get(id).is_some_and(|old| old.file != member.file));
        for (name, column) in new.columns.iter().filter(|(name, _)| is_published(name)) {
            let event = match old.columns.iter().find(|(_, old)| old.number == column.number) {
                Some((former, _)) if former != name => "was renamed",
                Some((_, old)) if is_rewritten && old.version != column.version => "was rewritten",
                None if old.columns.contains_key(name) || self.dropped_columns.contains(name) => {
                    "was dropped and added again"
                }
                None if is_rewritten || column.is_filled => "was added with a default",
                _ => continue,
            };
            found.insert("rows", format!("column {name} {event}, which publishes no events for existing rows"));
        }
        if old.labels.iter().any(|(id, label)| new.labels.get(id).is_some_and(|new| new != label)) {
            found.insert("rows", "an enum value was renamed or a composite type was altered, which publishes no events for existing rows".to_owned());
        }
    }
}

/// Returns false if a partition is locked.
async fn compare_members(
    context: &Context,
    connector: &Connector,
    old: &TableState,
    new: &TableState,
    found: &mut Differences,
) -> Result<bool> {
    if old.members.iter().any(|(id, member)| member.file != 0 && !new.members.contains_key(id)) && new.has_events {
        found.insert("partition", "a partition was dropped or detached, which publishes no deletes".to_owned());
    }
    let is_altered =
        new.columns.iter().any(|(name, new)| old.columns.get(name).is_none_or(|old| old.version != new.version));
    for (id, member) in &new.members {
        let previous = old.members.get(id);
        if previous.is_some_and(|old| old.triggers.is_some() && old.triggers != member.triggers) {
            found.insert(
                "triggers",
                "the capture's triggers were disabled or replaced, so changes may be missing".to_owned(),
            );
            continue;
        }
        // A table's first file has its OID.
        let has_new_file = previous.map_or_else(|| member.file.to_string() != *id, |old| old.file != member.file);
        let probes = [
            (true, previous.is_none(), "a partition was attached with its rows, which publishes no events"),
            (
                false,
                has_new_file && !is_altered && new.has_events,
                "a partition was truncated, which publishes no deletes",
            ),
        ];
        for (is_new, _, reason) in
            probes.into_iter().filter(|(_, applies, _)| *applies && member.file != 0 && new.is_partitioned())
        {
            let reason = match context.store.connectors.partition_differs(connector, id, is_new).await {
                Ok(false) => continue,
                Ok(true) => reason.to_owned(),
                Err(ConnectorError::Store(error)) if error.is_contended() => return Ok(false),
                Err(error @ ConnectorError::Store(_)) => return Err(error),
                Err(error) => format!("cannot check a new or rewritten partition: {error}"),
            };
            found.entry("partition").or_insert(reason);
        }
    }
    Ok(true)
}

impl TableState {
    fn is_partitioned(&self) -> bool {
        self.members.get(&self.id.to_string()).is_some_and(|table| table.file == 0)
    }

    fn key_names(&self) -> Vec<String> {
        self.key.iter().map(|(name, _)| name.clone()).collect()
    }

    /// Integers of any size give the same JSON.
    fn key_types(&self) -> impl Iterator<Item = (&str, Type)> {
        self.key.iter().map(|(name, of)| match Type::from(of.clone()) {
            Type { kind: Kind::Int16 | Kind::Int32, is_array } => (&**name, Type { kind: Kind::Int64, is_array }),
            other => (&**name, other),
        })
    }
}
