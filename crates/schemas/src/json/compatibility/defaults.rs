//! The assumption that a reader fills in a missing required property from the property's `default`.
//!
//! It applies only where the added property can violate no other keyword, in the object or in any value around it.

use super::{Checker, Defaults, Goal, Result, subschema::Subschema};
use crate::json::keyword::{Counted, Keyword};

/// Whether properties can be added to a value of `reader`, or to a nested value, with only one subschema affected.
pub(super) fn can_fill(reader: Subschema<'_>) -> bool {
    let is_alone = || reader.keywords().iter().filter(|keyword| !matches!(keyword, Keyword::Type(_))).count() == 1;
    reader.keywords().iter().all(|keyword| match keyword {
        Keyword::Properties(properties) => properties.patterns.is_empty(),
        Keyword::AllOf(ids) => ids.len() == 1 && is_alone(),
        Keyword::AnyOf(_) | Keyword::OneOf(_) => is_alone(),
        Keyword::MaxCount(counted, _) => *counted != Counted::Properties,
        Keyword::Type(_)
        | Keyword::Bound(_)
        | Keyword::MultipleOf(_)
        | Keyword::MinCount(..)
        | Keyword::Pattern(_)
        | Keyword::Items(_)
        | Keyword::Required(_) => true,
        _ => false,
    })
}

impl<'a> Checker<'a, '_> {
    /// Whether the reader has a valid default for a required property, and may use it.
    pub(super) fn fills(&mut self, goal: &Goal<'a>, name: &str) -> Result<bool> {
        let schema = goal.reader.keywords().iter().find_map(|keyword| match keyword {
            Keyword::Properties(properties) => properties.named.get(name),
            _ => None,
        });
        match (goal.defaults, schema, goal.reader.node().defaults.get(name)) {
            (Defaults::Filled, Some(id), Some(default)) => {
                Ok(self.accepts(goal.reader.at(*id), default)? == Some(true))
            }
            _ => Ok(false),
        }
    }
}
