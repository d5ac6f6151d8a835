//! Chooses the branch of a union for a JSON value.

use super::{Encoder, scalar};
use crate::{
    avro::{
        name::lookup_steps,
        types::{Kind, Primitive, Type, TypeId},
    },
    json_text::Json,
    transcode::{Error, Result, float},
};

/// The steps that a rejected branch counts for, because it builds an error message.
const REJECTION_STEPS: usize = 16;

impl Encoder<'_> {
    /// The plain value has priority over the form `{"type": value}`, because a decoded map or record can look the same.
    pub(super) fn union(&mut self, branches: &[TypeId], value: &Json, depth: usize) -> Result<()> {
        let start = self.out.len();
        let candidates = self.candidates(branches, value)?;
        let mut closest: Option<Error> = None;
        for &(index, content) in &candidates {
            self.write_long(index as i64)?;
            let Err(error) = self.value(branches[index], content, depth) else { return Ok(()) };
            if error.is_limit {
                return Err(error);
            }
            self.budget.spend(REJECTION_STEPS)?;
            self.out.truncate(start);
            let is_named = !std::ptr::eq(content, value);
            if is_named || closest.as_ref().is_none_or(|closest| error.depth() > closest.depth()) {
                closest = Some(error);
            }
        }
        let closest = closest.filter(|error| error.depth() > 0 || candidates.len() == 1);
        Err(closest.unwrap_or_else(|| Error::expected(self.union_expectation(branches), value)))
    }

    /// The indexes of the branches to try, in order, each with the value that it would hold.
    fn candidates<'v>(&mut self, branches: &[TypeId], value: &'v Json) -> Result<Vec<(usize, &'v Json)>> {
        self.budget.spend(branches.len() / 4)?;
        let types = self.types;
        let indexed = || branches.iter().map(|&id| &types[id]).enumerate();
        let mut found: Vec<_> = indexed().filter(|(_, of)| can_hold(of, value)).map(|(at, _)| (at, value)).collect();
        match value {
            Json::Number(_) if found.len() > 1 && !self.in_default => {
                found.sort_by_cached_key(|&(index, _)| rounding(&types[branches[index]], value));
            }
            Json::Object(members) if !self.in_default => {
                if let [(name, content)] = &members[..] {
                    self.budget.spend(branches.len() * (lookup_steps(name) - 1))?;
                    found.extend(indexed().filter(|(_, of)| has_name(of, name)).map(|(at, _)| (at, content)));
                }
            }
            _ => {}
        }
        Ok(found)
    }

    pub(super) fn union_expectation(&self, branches: &[TypeId]) -> String {
        format!("one of [{}]", scalar::list(branches, |&id| self.types[id].describe()))
    }
}

/// Whether the type accepts any value of this JSON type.
fn can_hold(of: &Type, value: &Json) -> bool {
    use Primitive::{Boolean, Bytes, Double, Float, Int, Long, Null, String};
    match (&of.kind, value) {
        (Kind::Primitive(Null), Json::Null)
        | (Kind::Primitive(Boolean), Json::Bool(_))
        | (Kind::Primitive(Int | Long | Float | Double), Json::Number(_))
        | (Kind::Primitive(Bytes | String) | Kind::Enum(_) | Kind::Fixed(_), Json::String(_))
        | (Kind::Array(_), Json::Array(_))
        | (Kind::Map(_) | Kind::Record(_), Json::Object(_)) => true,
        (Kind::Primitive(Float | Double), Json::String(_)) => float::<f64>(value).is_some(),
        (_, Json::Number(_)) => of.decimal.is_some(),
        _ => false,
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Rounding {
    None,
    ToDouble,
    ToFloat,
}

/// How a branch would change a number. `["float", "long"]` must not round a long just because the float is first.
fn rounding(of: &Type, value: &Json) -> Rounding {
    let (printed, rounding) = match of.kind {
        Kind::Primitive(Primitive::Float) => (float::<f32>(value).map(|n| n.to_string()), Rounding::ToFloat),
        Kind::Primitive(Primitive::Double) => (float::<f64>(value).map(|n| n.to_string()), Rounding::ToDouble),
        _ => return Rounding::None,
    };
    let (Some(printed), Json::Number(text)) = (printed, value) else { return rounding };
    let is_exact = match text.parse::<i64>() {
        Ok(integer) => printed.parse() == Ok(integer),
        Err(_) => printed.parse::<f64>() == text.parse(),
    };
    if is_exact { Rounding::None } else { rounding }
}

/// Avro's JSON encoding uses the full name of a named type. The name without the namespace is accepted too.
fn has_name(of: &Type, text: &str) -> bool {
    let Some(name) = of.name() else { return of.kind.keyword() == text };
    match text.strip_suffix(&*name.simple) {
        Some(prefix) => prefix.is_empty() || prefix.strip_suffix('.') == Some(&*name.namespace),
        None => false,
    }
}
