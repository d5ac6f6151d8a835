//! The assumption that the object branches of a `oneOf` are record types, which a reader can tell apart.
//!
//! Generators do not require a discriminator that has a default, and most objects allow undeclared properties, so two
//! branches nearly always share some value. A serializer does not write that value. The check therefore considers only
//! complete records: objects with every property that the writer's branch declares, and no other.

use std::collections::BTreeSet;

use super::{Checker, Defaults, Goal, Result, case::Case, subschema::Subschema};
use crate::json::types::Types;

/// How many levels of unions inside a branch are searched.
const SEARCH_DEPTH: usize = 2;

impl<'a> Checker<'a, '_> {
    /// Whether `branch` of the reader's `oneOf` describes other records than those of the goal's case.
    pub(super) fn is_other_record_type(&mut self, goal: &Goal<'a>, branch: Subschema<'a>) -> Result<bool> {
        // The caller splits the writer's unions and checks each branch, which can declare further properties.
        if goal.defaults == Defaults::Exact
            || !goal.case.open_unions().is_empty()
            || !self.excludes(branch, &goal.case.only(Types::ALL - Types::OBJECT))?
        {
            return Ok(false);
        }
        let records = goal.case.only(Types::OBJECT);
        let (written, other) = (self.record_properties(&records)?, self.case([branch])?);
        if written.is_empty() {
            return Ok(false);
        }
        if self.rejects_records(&other, &records, &written, SEARCH_DEPTH)? {
            return Ok(true);
        }
        if self.record_properties(&other)?.is_subset(&written) {
            return Ok(false);
        }
        // If the writer's own branches overlap, its records were never validated, and one more type changes nothing.
        for (union, chosen) in goal.case.chosen.iter().filter(|(union, _)| union.exclusive) {
            for (_, sibling) in union.branches().enumerate().filter(|(index, _)| index != chosen) {
                let sibling = self.case([sibling])?;
                if !self.rejects_records(&sibling, &records, &written, SEARCH_DEPTH)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// The properties that `case` declares or requires, without those that allow no value.
    fn record_properties(&mut self, case: &Case<'a>) -> Result<BTreeSet<&'a String>> {
        let rules = self.property_rules(case)?;
        let mut names = BTreeSet::new();
        for name in self.declared_names(&rules)?.into_iter().chain(case.required().flatten()) {
            let values = self.property_case(&rules, name)?;
            if !self.is_empty(&values)? {
                names.insert(name);
            }
        }
        Ok(names)
    }

    /// Whether `other` rejects the values of `records` that have exactly the properties in `written`.
    fn rejects_records(
        &mut self,
        other: &Case<'a>,
        records: &Case<'a>,
        written: &BTreeSet<&'a String>,
        depth: usize,
    ) -> Result<bool> {
        self.budget.spend(1 + other.required().map(BTreeSet::len).sum::<usize>())?;
        if !other.types.intersects(Types::OBJECT) || other.required().flatten().any(|name| !written.contains(name)) {
            return Ok(true);
        }
        let both = self.narrow(records, other.schemas.iter().copied())?;
        let rules = self.property_rules(&both)?;
        for name in written {
            let values = self.property_case(&rules, name)?;
            if self.is_empty(&values)? {
                return Ok(true);
            }
        }
        'unions: for union in other.open_unions().into_iter().filter(|_| depth > 0) {
            for index in 0..union.branches().len() {
                let branch = other.choose(union, index, self.budget)?;
                if !self.rejects_records(&branch, records, written, depth - 1)? {
                    continue 'unions;
                }
            }
            return Ok(true);
        }
        Ok(false)
    }
}
