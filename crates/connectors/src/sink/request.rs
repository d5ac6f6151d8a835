//! Groups row changes into the statements of `kafka_write_rows`.

use std::collections::{HashMap, HashSet};

use serde::Serialize;
use serde_json::{Value, json};

use super::{
    row::{Cell, RowChange},
    table::Table,
};
use crate::layout::{ColumnDefault, Kind};

#[derive(Serialize)]
struct Request<'r> {
    key: Vec<&'r str>,
    spelled_key: &'r [String],
    steps: Vec<Step<'r>>,
    can_split: bool,
}

#[derive(Serialize)]
struct Step<'r> {
    action: &'static str,
    columns: Vec<&'r str>,
    updates: Vec<&'r str>,
    rows: Vec<Vec<Option<&'r str>>>,
    #[serde(skip)]
    first: &'r RowChange,
}

/// `None` if there is no change. A batch that `can_split` fails instead of waiting for a lock.
pub(super) fn build(table: &Table, changes: &[&RowChange], can_split: bool) -> Option<Vec<u8>> {
    // Triggers and foreign keys see every change in its order, and a change with unchanged values needs its predecessor.
    let is_ordered = table.has_triggers
        || changes.iter().any(|change| change.cells.contains(&Cell::Unchanged) || key_of(table, change).is_none());
    let steps = if is_ordered { in_order(table, changes) } else { last_of_each_key(table, changes) };
    (!steps.is_empty()).then(|| serde_json::to_vec(&Request::new(table, steps, can_split)).ok()).flatten()
}

/// The request for `kafka_compare_rows`, with the rows in their order.
pub(super) fn comparison(table: &Table, changes: &[&RowChange]) -> Value {
    json!(Request::new(table, in_order(table, changes), false))
}

impl<'r> Request<'r> {
    fn new(table: &'r Table, steps: Vec<Step<'r>>, can_split: bool) -> Self {
        Self {
            key: table.key.iter().map(|position| table.name(*position)).collect(),
            spelled_key: &table.spelled_key,
            steps,
            can_split,
        }
    }
}

pub(super) fn key_of<'r>(table: &Table, change: &'r RowChange) -> Option<Vec<&'r str>> {
    let value =
        |position: &usize| if let Cell::Value(value) = &change.cells[*position] { value.as_deref() } else { None };
    table.key.iter().map(value).collect::<Option<_>>().filter(|_| !table.key.is_empty())
}

/// Whether any other text is another key, which is not so for `2.5` and `2.50`, or under a case-insensitive collation.
fn has_canonical_key(table: &Table, change: &RowChange) -> bool {
    table.key.iter().all(|position| match (table.layout.columns[*position].data_type.kind, &change.cells[*position]) {
        (Kind::Int16 | Kind::Int32 | Kind::Int64, Cell::Value(Some(text))) => {
            text.starts_with(|c| matches!(c, '1'..='9')) && text.bytes().all(|byte| byte.is_ascii_digit())
        }
        (Kind::Uuid, Cell::Value(Some(text))) => {
            text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && !text.contains(|c: char| c.is_ascii_uppercase())
        }
        _ => false,
    })
}

/// One statement cannot update a row twice.
fn in_order<'r>(table: &'r Table, changes: &[&'r RowChange]) -> Vec<Step<'r>> {
    let (mut steps, mut keys) = (Vec::<Step<'r>>::new(), HashSet::new());
    for change in changes {
        let key = key_of(table, change).filter(|_| !change.is_delete);
        let is_repeated = key.as_ref().is_some_and(|key| keys.contains(key));
        match steps.last_mut().filter(|step| !is_repeated && step.accepts(change)) {
            Some(step) => step.push(change),
            None => {
                steps.push(Step::new(table, change));
                keys.clear();
            }
        }
        keys.extend(key);
    }
    steps
}

fn last_of_each_key<'r>(table: &'r Table, changes: &[&'r RowChange]) -> Vec<Step<'r>> {
    let last: HashMap<_, _> =
        changes.iter().enumerate().map(|(index, change)| (key_of(table, change), index)).collect();
    let mut indexes = Vec::from_iter(last.into_values());
    indexes.sort_unstable();
    let changes = Vec::from_iter(indexes.into_iter().map(|index| changes[index]));
    if !changes.iter().all(|change| has_canonical_key(table, change)) {
        return in_order(table, &changes);
    }
    let mut steps = Vec::<Step<'r>>::new();
    for change in changes {
        match steps.iter_mut().find(|step| step.accepts(change)) {
            Some(step) => step.push(change),
            None => steps.push(Step::new(table, change)),
        }
    }
    // Deleted rows may hold unique values that other rows take over.
    steps.sort_by_key(|step| !step.first.is_delete);
    steps
}

impl<'r> Step<'r> {
    fn new(table: &'r Table, first: &'r RowChange) -> Self {
        let cells = || table.layout.columns.iter().zip(&first.cells).enumerate();
        // An insert would fail on such a column before it finds the existing row.
        let needs_existing_row = !table.is_log
            && cells().any(|(position, (column, cell))| {
                matches!(cell, Cell::Omitted | Cell::Unchanged)
                    && column.required
                    && column.default == ColumnDefault::None
                    && !table.key.contains(&position)
            })
            && key_of(table, first).is_some();
        let updates = cells().filter(|(position, (column, cell))| {
            (!table.key.contains(position) || table.spelled_key.contains(&column.name))
                && match cell {
                    Cell::Value(_) => column.default != ColumnDefault::Identity,
                    Cell::Reset => true,
                    Cell::Omitted | Cell::Unchanged => false,
                }
        });
        let columns = cells().filter(|(_, (_, cell))| matches!(cell, Cell::Value(_)));
        let mut step = Self {
            action: if first.is_delete {
                "delete"
            } else if needs_existing_row {
                "update"
            } else {
                "upsert"
            },
            columns: columns.map(|(_, (column, _))| column.name.as_str()).collect(),
            updates: updates.map(|(_, (column, _))| column.name.as_str()).collect(),
            rows: Vec::new(),
            first,
        };
        step.push(first);
        step
    }

    fn accepts(&self, change: &RowChange) -> bool {
        let kinds = |change: &'r RowChange| change.cells.iter().map(std::mem::discriminant);
        self.first.is_delete == change.is_delete
            && kinds(self.first).eq(change.cells.iter().map(std::mem::discriminant))
    }

    fn push(&mut self, change: &'r RowChange) {
        let value = |cell: &'r Cell| if let Cell::Value(value) = cell { Some(value.as_deref()) } else { None };
        self.rows.push(change.cells.iter().filter_map(value).collect());
    }
}
