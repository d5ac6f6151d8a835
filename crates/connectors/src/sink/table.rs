//! The columns of a sink's table, and the fields and record parts that fill them.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use serde::{Deserialize, de::IgnoredAny};
use store::{ConnectorError, SinkTable};

use super::options::{Format, Options};
use crate::{
    differences::{Barrier, parse},
    layout::{ColumnDefault, Kind, Layout, avro_name},
    record::SourceTypes,
    workers,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordPart {
    Key,
    Value,
    Headers,
    Partition,
    Offset,
    Timestamp,
}

pub(super) struct Table {
    pub(super) layout: Layout,
    pub(super) options: Options,
    pub(super) key: Vec<usize>,
    pub(super) has_triggers: bool,
    pub(super) references_itself: bool,
    /// A capture deletes one spelling of these key columns and creates another, in any order.
    pub(super) spelled_key: Vec<String>,
    pub(super) parts: Vec<(usize, RecordPart)>,
    /// By position.
    pub(super) formats: Vec<Option<Format>>,
    /// Each record is a new row, because the table has no key or its key is the record's position.
    pub(super) is_log: bool,
    /// Of the topic.
    pub(super) captures: Vec<Capture>,
    /// The types in the keys of those captures, unless they are plain JSON.
    pub(super) captured_key: Option<Arc<SourceTypes>>,
    /// `None` for a column that no field can fill.
    columns: HashMap<String, Option<usize>>,
    /// The columns that fields can fill, by their [`loose_name`].
    loose_columns: HashMap<String, Vec<usize>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Capture {
    format: String,
    /// Names and types.
    pub(super) key: Vec<(String, String)>,
    pub(super) columns: BTreeMap<String, IgnoredAny>,
    pub(super) barriers: Vec<Barrier>,
}

/// For fields that differ from their column in case, separators or a prefix as in `@timestamp`.
fn loose_name(name: &str) -> String {
    name.trim_start_matches(['@', '$']).replace(['_', '-', '.', ' '], "").to_lowercase()
}

impl Table {
    pub(super) fn new(stored: SinkTable, options: &Options) -> workers::Result<Self> {
        let layout = Layout::parse(&stored.layout)?;
        let position = |name: &str| {
            layout
                .position(name)
                .ok_or_else(|| ConnectorError::Failed(format!("the table no longer has column {name}")))
        };
        let named = [
            (&options.key_column, RecordPart::Key),
            (&options.value_column, RecordPart::Value),
            (&options.headers_column, RecordPart::Headers),
            (&options.partition_column, RecordPart::Partition),
            (&options.offset_column, RecordPart::Offset),
            (&options.timestamp_column, RecordPart::Timestamp),
        ];
        let mut parts = Vec::new();
        for (name, part) in named.into_iter().filter_map(|(name, part)| Some((name.as_ref()?, part))) {
            parts.push((position(name)?, part));
        }
        let mut formats = vec![None; layout.columns.len()];
        for (name, format) in &options.column_formats {
            formats[position(name)?] = Some(*format);
        }
        let (mut columns, mut loose_columns) = (HashMap::new(), HashMap::<_, Vec<_>>::new());
        for (position, column) in layout.columns.iter().enumerate() {
            let is_fillable = !matches!(column.default, ColumnDefault::Generated | ColumnDefault::Virtual)
                && parts.iter().all(|(taken, _)| *taken != position);
            columns.insert(column.name.clone(), is_fillable.then_some(position));
            loose_columns.entry(loose_name(&column.name)).or_default().extend(is_fillable.then_some(position));
        }
        loose_columns.remove("");
        let (key, captures): (_, Vec<Capture>) = (layout.key(), parse(&stored.captures, "state of a capture")?);
        let typed_keys = captures.iter().filter(|capture| capture.format != "json").flat_map(|capture| &capture.key);
        let typed_keys = SourceTypes::of_columns(typed_keys.map(|(name, of)| (name.clone(), of.clone().into())));
        Ok(Self {
            is_log: key.is_empty() || key.iter().any(|position| parts.contains(&(*position, RecordPart::Offset))),
            captured_key: (!typed_keys.fields.is_empty()).then(|| Arc::new(typed_keys)),
            options: options.clone(),
            has_triggers: stored.has_triggers,
            spelled_key: if captures.is_empty() { Vec::new() } else { stored.spelled_key },
            references_itself: stored.references_itself,
            layout,
            key,
            parts,
            formats,
            captures,
            columns,
            loose_columns,
        })
    }

    pub(super) fn name(&self, position: usize) -> &str {
        &self.layout.columns[position].name
    }

    pub(super) fn has_column(&self, name: &str) -> bool {
        self.column(name).is_some()
    }

    /// The columns that a field can fill. `is_avro`: its name may have underscores for other characters.
    pub(super) fn columns_of(&self, field: &str, is_avro: bool) -> Vec<usize> {
        if let Some(exact) = self.columns.get(field) {
            return Vec::from_iter(*exact);
        }
        let mut found = self.loose_columns.get(&loose_name(field)).cloned().unwrap_or_default();
        if found.is_empty() && is_avro && field.contains('_') && field.contains(|c: char| c.is_ascii_alphabetic()) {
            found.extend(
                self.columns.iter().filter(|(name, _)| avro_name(name) == field).filter_map(|(_, position)| *position),
            );
        }
        found
    }

    /// The column with exactly this name.
    pub(super) fn column(&self, field: &str) -> Option<usize> {
        *self.columns.get(field)?
    }

    pub(super) fn part(&self, wanted: RecordPart) -> Option<(usize, Kind)> {
        let (position, _) = self.parts.iter().find(|(_, part)| *part == wanted)?;
        Some((*position, self.layout.columns[*position].data_type.kind))
    }
}
