//! The facts that a sink has learned from its records (connectors.md section 4).

use std::collections::{BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    row::{Cell, Origin, Source},
    table::Table,
};
use crate::layout::ColumnDefault;

/// The column `state` of a sink.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    /// The sink is from a release that read Debezium's values without options.
    pub(super) assumes_defaults: bool,
    /// The sum of the log start offsets when it last skipped deleted records.
    pub(super) start: i64,
    /// The capture whose resync may not have reached the sink with every delete.
    pub(super) check_against: Option<i64>,
    pub(super) partitions: Option<i32>,
    /// The result of `kafka_table_state`.
    table: Option<Value>,
    pub(super) key_meaning: KeyMeaning,
    /// The columns that records have filled. The others are the table's own.
    filled_columns: BTreeSet<String>,
    /// The columns that change events no longer have.
    stale_columns: BTreeSet<String>,
    /// The captured columns whose values were dropped, because the table had no such column.
    pub(super) ignored_fields: BTreeSet<String>,
}

#[derive(Default, Clone, Copy, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct KeyMeaning {
    /// Whether record keys are the primary keys of their rows. One counterexample decides.
    pub(super) is_row_key: Option<bool>,
    /// A key has shown that the producer writes text instead of binary integers.
    pub(super) is_text: bool,
    /// Whether the plain keys of a text column are JSON strings.
    pub(super) is_quoted: Option<bool>,
}

#[derive(Default)]
pub(super) struct Memory {
    pub(super) state: State,
    /// Why the latest records may have given wrong rows, by the kind of difference.
    pub(super) warnings: HashMap<&'static str, String>,
    /// Of the latest value. A tombstone does not show its producer.
    pub(super) source: Option<Source>,
    /// The columns that each partition's records have filled since this task started.
    filled_by_partition: HashMap<i32, BTreeSet<String>>,
}

fn add(names: &mut BTreeSet<String>, name: &str) {
    if !names.contains(name) {
        names.insert(name.to_owned());
    }
}

impl State {
    /// Stores the result of `kafka_table_state`, and returns why the table may have lost values.
    pub(super) fn follow_table(&mut self, mut new: Value) -> Option<String> {
        let old = self.table.take().filter(|old| old["database"] == new["database"]).unwrap_or_else(|| new.clone());
        let mut reason =
            (old["id"] != new["id"]).then(|| "the table was replaced, for example by a restore".to_owned());
        for name in self
            .filled_columns
            .iter()
            .filter(|name| old["id"] == new["id"] && !old["columns"][name].is_null())
            .collect::<Vec<_>>()
        {
            if new["columns"][name].is_null() {
                new["columns"][name] = old["columns"][name].clone();
            } else if new["columns"][name] != old["columns"][name] {
                reason = Some(format!("column {name} was dropped and added again"));
            }
        }
        self.table = Some(new);
        reason
    }
}

impl Memory {
    /// Decides whether an update keeps or resets each column that its record omits. `is_new` is false for a record that the
    /// sink has already written.
    pub(super) fn resolve_omitted(
        &mut self,
        table: &Table,
        cells: &mut [Cell],
        source: &Source,
        partition: i32,
        is_new: bool,
    ) {
        let State { filled_columns, stale_columns, .. } = &mut self.state;
        let in_partition = self.filled_by_partition.entry(partition).or_default();
        for (column, cell) in table.layout.columns.iter().zip(cells) {
            let name = column.name.as_str();
            if *cell != Cell::Omitted {
                add(filled_columns, name);
                add(in_partition, name);
                stale_columns.remove(name);
            } else if matches!(column.default, ColumnDefault::None | ColumnDefault::Value) {
                *cell = match table.options.partial_updates {
                    Some(false) => Cell::Reset,
                    _ if !filled_columns.contains(name) => Cell::Omitted,
                    Some(true) => Cell::Unchanged,
                    None if source.origin == Origin::Other || source.omits_nulls() => Cell::Reset,
                    // A change event has every column of its source, so this one was renamed or dropped.
                    None => {
                        if !is_new {
                            in_partition.remove(name);
                        } else if in_partition.contains(name) {
                            add(stale_columns, name);
                        }
                        Cell::Unchanged
                    }
                };
            }
        }
    }
}
