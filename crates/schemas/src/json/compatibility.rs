//! Decides whether every value that is valid under the writer schema is valid under the reader schema.
//!
//! The check tries to prove that the writer implies each keyword of the reader, and reports the keywords for which it
//! finds no proof. It can therefore reject a harmless change, but it accepts no harmful one. There are two assumptions:
//! the reader fills in the [defaults] of missing required properties, and it tells the [record_types] of a `oneOf` apart.

mod arrays;
mod case;
mod combinators;
mod defaults;
mod dependencies;
mod emptiness;
mod equality;
mod evaluation;
mod finding;
mod objects;
mod record_types;
mod scalars;
mod subschema;
mod unevaluated;

use std::collections::{HashMap, HashSet};

use self::{
    case::Case,
    equality::Equality,
    finding::{Finding, Findings},
    subschema::Subschema,
};
use super::{JsonSchema, keyword::Keyword, types::Types};
use crate::{
    error::{Incompatibility, TooComplex},
    limits::{Budget, MAX_CHECK_DEPTH},
};

type Result<T> = std::result::Result<T, TooComplex>;

/// The steps for a goal that is not yet decided, which also bound the memory for decided goals.
const GOAL_STEPS: usize = 4;

pub(super) fn check(reader: &JsonSchema, writer: &JsonSchema, budget: &mut Budget) -> Result<Vec<Incompatibility>> {
    let mut checker = Checker {
        budget,
        depth: 0,
        outcomes: HashMap::new(),
        proven: Vec::new(),
        equality: Equality::default(),
        matchings: HashMap::new(),
        empty: HashMap::new(),
        compiled: HashSet::new(),
    };
    let case = checker.case([Subschema::writer(writer)])?;
    let findings = checker.check(Subschema::reader(reader), &case, Defaults::Filled)?;
    Ok(findings.iter().copied().map(Finding::to_incompatibility).collect())
}

/// Whether the reader may fill in missing properties at this position.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Defaults {
    Filled,
    Ignored,
    /// Neither assumption applies, because the result may be negated.
    Exact,
}

/// The claim that `reader` accepts every value of `case`.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Goal<'a> {
    reader: Subschema<'a>,
    case: Case<'a>,
    defaults: Defaults,
}

enum Outcome<'a> {
    /// A goal recurs only for a nested value, so it may be assumed by induction.
    InProgress {
        assumed: bool,
    },
    Decided(Findings<'a>),
}

struct Checker<'a, 'b> {
    budget: &'b mut Budget,
    depth: usize,
    outcomes: HashMap<Goal<'a>, Outcome<'a>>,
    /// The proven goals in order, so that those which may rest on a false assumption can be withdrawn.
    proven: Vec<Goal<'a>>,
    equality: Equality<'a>,
    matchings: combinators::Matchings<'a>,
    empty: HashMap<(Case<'a>, usize), bool>,
    compiled: HashSet<evaluation::Compiled>,
}

impl<'a> Checker<'a, '_> {
    /// The reasons why `reader` may reject a value of `case`.
    fn check(&mut self, reader: Subschema<'a>, case: &Case<'a>, defaults: Defaults) -> Result<Findings<'a>> {
        self.budget.spend(1 + case.schemas.len())?;
        if reader.keywords().is_empty() || case.types.is_empty() {
            return Ok(Findings::default());
        }
        for writer in &case.schemas {
            if self.same(reader, *writer)? {
                return Ok(Findings::default());
            }
        }
        let goal = Goal { reader, case: case.clone(), defaults };
        match self.outcomes.get_mut(&goal) {
            Some(Outcome::Decided(findings)) => self.budget.spend(findings.iter().len()).map(|()| findings.clone()),
            Some(Outcome::InProgress { assumed }) => {
                *assumed = true;
                Ok(Findings::default())
            }
            None => self.decide(goal),
        }
    }

    /// Whether `reader` accepts every value of `case` as it is.
    fn includes(&mut self, reader: Subschema<'a>, case: &Case<'a>) -> Result<bool> {
        Ok(self.check(reader, case, Defaults::Exact)?.is_empty())
    }

    fn decide(&mut self, goal: Goal<'a>) -> Result<Findings<'a>> {
        self.budget.spend(GOAL_STEPS)?;
        if self.depth == MAX_CHECK_DEPTH {
            return Err(TooComplex);
        }
        let proven_before = self.proven.len();
        self.outcomes.insert(goal.clone(), Outcome::InProgress { assumed: false });
        self.depth += 1;
        let findings = self.prove(&goal)?;
        self.depth -= 1;
        self.budget.spend(findings.iter().len())?;
        let previous = self.outcomes.insert(goal.clone(), Outcome::Decided(findings.clone()));
        if findings.is_empty() {
            self.proven.push(goal);
        } else if matches!(previous, Some(Outcome::InProgress { assumed: true })) {
            for withdrawn in self.proven.drain(proven_before..) {
                self.outcomes.remove(&withdrawn);
            }
        }
        Ok(findings)
    }

    /// Tries the keywords, then each value of an enumerated writer, then each branch of a writer's union.
    fn prove(&mut self, goal: &Goal<'a>) -> Result<Findings<'a>> {
        let findings = self.check_keywords(goal)?;
        if findings.is_empty() || self.accepts_each_value(goal.reader, &goal.case)? || self.is_empty(&goal.case)? {
            return Ok(Findings::default());
        }
        let unions = goal.case.open_unions();
        let mut by_branch = Findings::default();
        for union in &unions {
            by_branch = self.check_each_branch(goal, *union)?;
            if by_branch.is_empty() {
                return Ok(by_branch);
            }
        }
        // The findings for a branch omit the keywords that the branch implies.
        Ok(if unions.is_empty() { findings } else { by_branch })
    }

    fn check_keywords(&mut self, goal: &Goal<'a>) -> Result<Findings<'a>> {
        let Goal { reader, case, .. } = goal;
        if !case.types.intersects(reader.node().types) && reader.unions().next().is_none() {
            return Ok(scalars::check_types(*reader, reader.node().types, case));
        }
        let cannot_fill = goal.defaults == Defaults::Filled && !defaults::can_fill(*reader);
        let defaults = if cannot_fill { Defaults::Ignored } else { goal.defaults };
        let goal = Goal { defaults, ..goal.clone() };
        let mut findings = Findings::default();
        for keyword in reader.keywords() {
            self.budget.spend(case.schemas.len())?;
            if keyword.constrained_types().intersects(case.types) && !self.is_unchanged(*reader, keyword, case)? {
                findings.merge(self.check_keyword(&goal, keyword)?);
            }
        }
        Ok(findings)
    }

    fn check_keyword(&mut self, goal: &Goal<'a>, keyword: &'a Keyword) -> Result<Findings<'a>> {
        let Goal { reader, case, .. } = goal;
        if !matches!(keyword, Keyword::Values(_) | Keyword::AnyOf(_) | Keyword::OneOf(_)) {
            self.budget.spend(keyword.size().saturating_mul(case.schemas.len().max(1)))?;
        }
        match keyword {
            Keyword::Type(types) => Ok(scalars::check_types(*reader, *types, case)),
            Keyword::Values(values) => self.check_values(*reader, values, case),
            Keyword::Bound(bound) => Ok(scalars::check_bound(*reader, bound, case)),
            Keyword::MultipleOf(divisor) => Ok(scalars::check_multiple(*reader, divisor, case)),
            Keyword::MinCount(counted, min) => Ok(scalars::check_min_count(*reader, *counted, *min, case)),
            Keyword::MaxCount(counted, max) => Ok(scalars::check_max_count(*reader, *counted, *max, case)),
            Keyword::Pattern(_) => Ok(scalars::changed_pattern(*reader, case)),
            Keyword::UniqueItems => Ok(arrays::check_unique(*reader, case)),
            Keyword::Items(items) => self.check_items(goal, items),
            Keyword::Contains(contains) => self.check_contains(*reader, contains, case),
            Keyword::UnevaluatedItems(id) => self.check_unevaluated_items(goal, reader.at(*id)),
            Keyword::Properties(properties) => self.check_properties(goal, properties),
            Keyword::Required(names) => self.check_required(goal, names),
            Keyword::PropertyNames(id) => self.check_property_names(reader.at(*id), case),
            Keyword::DependentRequired(names) => self.check_dependent_required(*reader, names, case),
            Keyword::DependentSchemas(schemas) => self.check_dependent_schemas(*reader, schemas, case),
            Keyword::UnevaluatedProperties(id) => self.check_unevaluated_properties(goal, reader.at(*id)),
            Keyword::AllOf(ids) => self.check_all(goal, ids),
            Keyword::AnyOf(_) | Keyword::OneOf(_) => self.check_union(goal, keyword),
            Keyword::Not(id) => self.check_not(*reader, reader.at(*id), case),
            Keyword::Condition(condition) => self.check_condition(*reader, *condition, case),
        }
    }

    /// The values that are valid under all of `schemas`.
    fn case(&mut self, schemas: impl IntoIterator<Item = Subschema<'a>>) -> Result<Case<'a>> {
        self.narrow(&Case::of_types(Types::ALL), schemas)
    }

    /// The values of `case` that are also valid under all of `schemas`.
    fn narrow(&mut self, case: &Case<'a>, schemas: impl IntoIterator<Item = Subschema<'a>>) -> Result<Case<'a>> {
        case.and(schemas, self.budget)
    }

    fn same(&mut self, a: Subschema<'a>, b: Subschema<'a>) -> Result<bool> {
        self.equality.same(a, b, self.budget)
    }

    /// Whether the writer has the same keyword with the same subschemas.
    fn is_unchanged(&mut self, reader: Subschema<'a>, keyword: &'a Keyword, case: &Case<'a>) -> Result<bool> {
        if keyword.is_unevaluated() {
            return Ok(false);
        }
        for writer in case.keywords() {
            if self.equality.same_keyword((reader, keyword), writer, self.budget)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
