//! Applies subschemas and patterns to individual values during a check.

use serde_json::Value;

use super::{
    Checker, Result,
    case::Case,
    subschema::{Side, Subschema},
};
use crate::{
    error::TooComplex,
    json::{
        keyword::Keyword,
        meter::{self, Interruption},
        types::Types,
        validator::BASE_STEPS,
        values,
    },
};

/// The steps for compiling one subschema into a validator.
const STEPS_PER_NODE: usize = 20;

/// The compiled bytes of patterns that count as one step.
const PATTERN_BYTES_PER_STEP: usize = 64;

/// The steps of a validation that count as one step of a check.
const VALIDATION_STEPS_PER_STEP: usize = 4;

/// What a check has paid to compile. It pays for cached results too, so that its outcome does not depend on the cache.
#[derive(PartialEq, Eq, Hash)]
pub(super) enum Compiled {
    Patterns(Side),
    Validator(Side),
}

impl<'a> Checker<'a, '_> {
    /// Whether `case` has finitely many values and `reader` accepts each of them.
    pub(super) fn accepts_each_value(&mut self, reader: Subschema<'a>, case: &Case<'a>) -> Result<bool> {
        let Some(values) = candidates(case) else { return Ok(false) };
        for value in values {
            if self.accepts(reader, value)? != Some(true) && self.may_contain(case, value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) fn may_contain(&mut self, case: &Case<'a>, value: &Value) -> Result<bool> {
        self.budget.spend(1)?;
        if !case.types.intersects(Types::of(value)) {
            return Ok(false);
        }
        // The chosen branch stands for its union. Validating all branches for each choice would take quadratic time.
        let is_split = |schema: &Subschema<'a>| case.chosen.iter().any(|(union, _)| union.owner == *schema);
        self.budget.spend(case.chosen.len())?;
        for schema in case.schemas.iter().filter(|schema| !is_split(schema)) {
            if self.accepts(*schema, value)? == Some(false) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether the value is valid, or `None` if that depends on an unsupported pattern.
    pub(super) fn accepts(&mut self, schema: Subschema<'a>, value: &Value) -> Result<Option<bool>> {
        self.budget.spend(values::size(value))?;
        if !schema.node().types.intersects(Types::of(value)) {
            return Ok(Some(false));
        }
        // Most enumerations are decided without compiling the schema.
        let mut is_decided = true;
        for keyword in schema.keywords() {
            match keyword {
                Keyword::Values(values) if !values.contains(value) => return Ok(Some(false)),
                Keyword::Values(_) => {}
                _ => is_decided &= !keyword.constrained_types().intersects(Types::of(value)),
            }
        }
        if is_decided { Ok(Some(true)) } else { self.validate(schema, value) }
    }

    /// Whether a pattern of `owner` matches a property name, or `None` if the pattern is unsupported.
    pub(super) fn matches(&mut self, owner: Subschema<'a>, source: &str, name: &str) -> Result<Option<bool>> {
        self.pay_for_patterns(owner)?;
        self.budget.spend(values::text_size(source))?;
        let Some(pattern) = owner.schema.patterns().get(source) else { return Ok(None) };
        let (result, steps) = meter::run(BASE_STEPS, || pattern.matches(&name.into()));
        self.budget.spend(steps / VALIDATION_STEPS_PER_STEP)?;
        result.or_else(|interruption| if interruption == Interruption::OutOfSteps { Err(TooComplex) } else { Ok(None) })
    }

    fn validate(&mut self, schema: Subschema<'a>, value: &Value) -> Result<Option<bool>> {
        self.pay_for_patterns(schema)?;
        if self.compiled.insert(Compiled::Validator(schema.side)) {
            self.budget.spend(schema.schema.graph.nodes.iter().map(|node| STEPS_PER_NODE + node.size).sum())?;
        }
        let Ok(validator) = schema.schema.validator() else { return Ok(None) };
        let (result, steps) = validator.accepts(schema.id, value);
        self.budget.spend(1 + steps / VALIDATION_STEPS_PER_STEP)?;
        match result {
            Ok(is_valid) => Ok(Some(is_valid)),
            Err(Interruption::UnsupportedPattern) => Ok(None),
            Err(Interruption::OutOfSteps) => Err(TooComplex),
        }
    }

    fn pay_for_patterns(&mut self, owner: Subschema<'a>) -> Result<()> {
        if self.compiled.insert(Compiled::Patterns(owner.side)) {
            self.budget.spend(owner.schema.patterns().cost / PATTERN_BYTES_PER_STEP)?;
        }
        Ok(())
    }
}

/// A finite list that contains every value of `case`.
pub(super) fn candidates<'a>(case: &Case<'a>) -> Option<Box<dyn Iterator<Item = &'a Value> + 'a>> {
    static LITERALS: [Value; 3] = [Value::Null, Value::Bool(false), Value::Bool(true)];
    match case.values() {
        Some(values) => Some(Box::new(values.iter())),
        None if (case.types - Types::NULL - Types::BOOLEAN).is_empty() => Some(Box::new(LITERALS.iter())),
        None => None,
    }
}
