//! Buffers and temporary blocks by statement, including those of the functions and triggers that it runs.

use std::collections::BTreeMap;

use sqlx::PgConnection;

use super::exceptions::lists;

const MAX_FACTOR: f64 = 2.0;
/// Per call. A lookup reads one page of an empty index and three of a large one.
const SLACK_BUFFERS: f64 = 4.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Growth {
    Backlog,
    History,
    /// Deleted rows that an old snapshot keeps.
    DeadRows,
}

#[derive(Debug, Clone, Copy, Default)]
struct Cost {
    calls: f64,
    rows: f64,
    buffers: f64,
    temporary_blocks: f64,
}

impl Cost {
    fn per_row(self) -> Cost {
        let divisor = self.rows.max(self.calls).max(1.0);
        Cost { calls: 1.0, rows: 1.0, buffers: self.buffers / divisor, ..self }
    }

    fn problem(self, small: Cost) -> Option<String> {
        let limit = small.buffers * MAX_FACTOR + self.calls.min(small.calls.max(1.0)) * SLACK_BUFFERS;
        (self.buffers > limit || self.temporary_blocks > 0.0).then(|| format!("{self:?}, up from {small:?}"))
    }
}

pub(super) struct Costs(BTreeMap<String, Cost>);

impl Costs {
    pub(super) async fn read(sql: &mut PgConnection) -> Costs {
        let query = "SELECT query, calls::float8, rows::float8, (shared_blks_hit + shared_blks_read)::float8, \
            temp_blks_written::float8 FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'";
        let rows: Vec<(String, f64, f64, f64, f64)> = sqlx::query_as(query).fetch_all(sql).await.unwrap();
        let mut costs = BTreeMap::<String, Cost>::new();
        for (text, calls, rows, buffers, temporary_blocks) in rows {
            let cost = costs.entry(name(&text)).or_default();
            cost.calls += calls;
            cost.rows += rows;
            cost.buffers += buffers;
            cost.temporary_blocks += temporary_blocks;
        }
        Costs(costs)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(super) fn highest(mut self, other: Costs) -> Costs {
        for (name, cost) in other.0 {
            let weight = |cost: Cost| if lists("per row", &name) { cost.per_row() } else { cost }.buffers;
            if self.0.get(&name).is_none_or(|own| weight(cost) > weight(*own)) {
                self.0.insert(name, cost);
            }
        }
        self
    }

    pub(super) fn violations(&self, small: &Costs, growth: Growth) -> BTreeMap<String, String> {
        let check = |(name, cost): (&String, &Cost)| {
            let small = small.0.get(name).copied().unwrap_or_default();
            let per_row = lists("per row", name);
            let problem = if per_row { cost.per_row().problem(small.per_row()) } else { cost.problem(small) };
            Some((name.clone(), problem.filter(|_| is_checked(name, growth))?))
        };
        self.0.iter().filter_map(check).collect()
    }

    /// A gateway's first access to a log searches every time partition, but must not depend on the rows in them.
    pub(super) fn first_pass_violations(&self, small: &Costs, growth: Growth) -> BTreeMap<String, String> {
        let check = |(name, cost): (&String, &Cost)| {
            let small = small.0.get(name).filter(|_| growth == Growth::Backlog && lists("first access", name))?;
            Some((format!("{name} in the first pass"), cost.per_row().problem(small.per_row())?))
        };
        self.0.iter().filter_map(check).collect()
    }
}

fn is_checked(name: &str, growth: Growth) -> bool {
    let may_grow = growth == Growth::DeadRows && lists("grows under an old snapshot", name);
    !may_grow && !lists("not on a request path", name)
}

/// The name in the statement's closing comment, or else the start of its text.
fn name(text: &str) -> String {
    match text.trim_end().strip_suffix(" */").and_then(|text| text.rsplit_once("/* ")) {
        Some((_, name)) => name.trim_start_matches("store::").to_owned(),
        None => text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(100).collect(),
    }
}
