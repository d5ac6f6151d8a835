//! The rules for `allOf`, `anyOf`, `oneOf`, `not` and `if`.

use std::{collections::HashMap, rc::Rc};

use super::{
    Checker, Goal, Result,
    case::Case,
    finding::{Detail, Findings},
    scalars,
    subschema::{Subschema, Union},
};
use crate::json::{
    graph::NodeId,
    keyword::{Condition, Keyword},
};

/// For a reader's union and a writer's union, the index of an equal writer branch for each reader branch.
pub(super) type Matchings<'a> = HashMap<(Union<'a>, Union<'a>), Rc<[Option<usize>]>>;

/// The branch of a writer's union that a case has chosen.
struct Choice<'a> {
    union: Union<'a>,
    index: usize,
    matching: Rc<[Option<usize>]>,
}

impl<'a> Checker<'a, '_> {
    pub(super) fn check_all(&mut self, goal: &Goal<'a>, members: &[NodeId]) -> Result<Findings<'a>> {
        let mut findings = Findings::default();
        for id in members {
            findings.merge(self.check(goal.reader.at(*id), &goal.case, goal.defaults)?);
        }
        Ok(findings)
    }

    /// The findings for the first branch of a writer's union that the reader does not accept.
    pub(super) fn check_each_branch(&mut self, goal: &Goal<'a>, union: Union<'a>) -> Result<Findings<'a>> {
        for index in 0..union.branches().len() {
            let branch = goal.case.choose(union, index, self.budget)?;
            let findings = self.check(goal.reader, &branch, goal.defaults)?;
            if !findings.is_empty() {
                return Ok(findings);
            }
        }
        Ok(Findings::default())
    }

    /// One branch must accept all values of a type. For `oneOf`, the other branches must reject them.
    pub(super) fn check_union(&mut self, goal: &Goal<'a>, keyword: &Keyword) -> Result<Findings<'a>> {
        let Some(union) = Union::of(goal.reader, keyword) else { return Ok(Findings::default()) };
        let mut choices = Vec::new();
        for (written, index) in &goal.case.chosen {
            choices.push(Choice { union: *written, index: *index, matching: self.matching(union, *written)? });
        }
        let whole = self.check_one_branch(goal, union, &choices)?;
        if whole.is_empty() || goal.case.types.members().count() == 1 {
            return Ok(whole);
        }
        for types in goal.case.types.members() {
            let goal = Goal { case: goal.case.only(types), ..*goal };
            let findings = self.check_one_branch(&goal, union, &choices)?;
            if !findings.is_empty() {
                return Ok(findings);
            }
        }
        Ok(Findings::default())
    }

    fn check_one_branch(&mut self, goal: &Goal<'a>, union: Union<'a>, choices: &[Choice<'a>]) -> Result<Findings<'a>> {
        self.budget.spend(union.branches().len() * (1 + choices.len()) / 16)?;
        let equal = choices.iter().find_map(|choice| choice.matching.iter().position(|own| *own == Some(choice.index)));
        let index = match equal {
            Some(index) => index,
            None => match self.find_branch(goal, union)? {
                Ok(index) => index,
                Err(findings) => return Ok(findings),
            },
        };
        for (other, branch) in union.branches().enumerate() {
            if union.exclusive
                && other != index
                && !self.is_excluded_branch(branch, other, &goal.case, choices)?
                && !self.is_other_record_type(goal, branch)?
            {
                let text = "A value of the writer may match both branch {} and another branch of the reader's oneOf";
                return Ok(Findings::one("COMBINED_TYPE_SUBSCHEMAS_CHANGED", goal.reader, text, Detail::Index(other)));
            }
        }
        Ok(Findings::default())
    }

    /// The index of a branch that accepts the case, or the reasons why none does.
    fn find_branch(&mut self, goal: &Goal<'a>, union: Union<'a>) -> Result<std::result::Result<usize, Findings<'a>>> {
        // A changed branch usually keeps its position.
        let start = goal.case.chosen.last().map_or(0, |(_, index)| *index);
        let count = union.branches().len();
        let mut similar = Vec::new();
        for index in (0..count).map(|offset| (start + offset) % count) {
            self.budget.spend(1)?;
            let Some(branch) = union.branch(index).filter(|branch| branch.node().types.intersects(goal.case.types))
            else {
                continue;
            };
            let findings = self.check(branch, &goal.case, goal.defaults)?;
            if findings.is_empty() {
                return Ok(Ok(index));
            }
            similar.push(findings);
        }
        let mut findings = if similar.is_empty() {
            let text = "The writer allows the type {}, which no branch of the reader's union accepts";
            Findings::one("SUM_TYPE_NARROWED", goal.reader, text, Detail::Types(goal.case.types))
        } else {
            let text = "No branch of the reader's union accepts all {} values of the writer";
            Findings::one("COMBINED_TYPE_SUBSCHEMAS_CHANGED", goal.reader, text, Detail::Types(goal.case.types))
        };
        findings.merge(similar.into_iter().min_by_key(|findings| findings.iter().len()).unwrap_or_default());
        Ok(Err(findings))
    }

    /// Whether branch `index` of a reader's `oneOf` rejects every value of `case`.
    fn is_excluded_branch(
        &mut self,
        branch: Subschema<'a>,
        index: usize,
        case: &Case<'a>,
        choices: &[Choice<'a>],
    ) -> Result<bool> {
        // A value of the writer's `oneOf` matches none of its other branches.
        let exclusive = || choices.iter().filter(|choice| choice.union.exclusive);
        if exclusive().any(|choice| choice.matching[index].is_some_and(|equal| equal != choice.index))
            || self.excludes(branch, case)?
        {
            return Ok(true);
        }
        for choice in exclusive().filter(|choice| choice.index != index) {
            if let Some(predecessor) = choice.union.branch(index) {
                let own = self.case([branch])?.only(case.types);
                if self.includes(predecessor, &own)? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn matching(&mut self, reader: Union<'a>, writer: Union<'a>) -> Result<Rc<[Option<usize>]>> {
        if let Some(matching) = self.matchings.get(&(reader, writer)) {
            return Ok(Rc::clone(matching));
        }
        let written: Vec<_> = writer.branches().collect();
        self.budget.spend(written.len() + reader.branches().len())?;
        let (mut matching, mut next) = (Vec::new(), 0);
        for branch in reader.branches() {
            let mut equal = None;
            for index in (next..written.len()).chain(0..next) {
                self.budget.spend(1)?;
                if self.same(branch, written[index])? {
                    (equal, next) = (Some(index), index + 1);
                    break;
                }
            }
            matching.push(equal);
        }
        Ok(Rc::clone(self.matchings.entry((reader, writer)).or_insert(matching.into())))
    }

    pub(super) fn check_not(
        &mut self,
        reader: Subschema<'a>,
        negated: Subschema<'a>,
        case: &Case<'a>,
    ) -> Result<Findings<'a>> {
        let existed = case.keywords().any(|(_, keyword)| matches!(keyword, Keyword::Not(_)));
        let findings = scalars::restricted(reader, "not", ("NOT_TYPE_ADDED", "NOT_TYPE_EXTENDED"), existed);
        Ok(findings.unless(self.excludes(negated, case)?))
    }

    pub(super) fn check_condition(
        &mut self,
        reader: Subschema<'a>,
        condition: Condition,
        case: &Case<'a>,
    ) -> Result<Findings<'a>> {
        let test = reader.at(condition.test);
        let (mut passing, mut failing, mut existed) = (vec![test], Vec::new(), false);
        for (owner, keyword) in case.keywords() {
            if let Keyword::Condition(own) = keyword {
                existed = true;
                if self.same(test, owner.at(own.test))? {
                    passing.push(owner.at(own.then));
                    failing.push(owner.at(own.otherwise));
                }
            }
        }
        let (passing, failing) = (self.narrow(case, passing)?, self.narrow(case, failing)?);
        let holds = (self.includes(reader.at(condition.then), &passing)? || self.excludes(test, case)?)
            && (self.includes(reader.at(condition.otherwise), &failing)? || self.includes(test, case)?);
        Ok(scalars::restricted(reader, "if", ("CONDITION_ADDED", "CONDITION_CHANGED"), existed).unless(holds))
    }
}
