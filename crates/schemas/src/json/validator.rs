//! Validates values with the `jsonschema` library, within a limit on the work.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use jsonschema::{ValidationError, ValidationOptions};
use serde_json::Value;

use super::{
    excerpt, export,
    graph::{Graph, Node, NodeId},
    keyword::Keyword,
    meter::{self, Interruption},
    pattern::{self, MAX_BACKTRACKS, MAX_COMPILED_BYTES, Pattern, Patterns},
    values::{self, Values, text_size},
};
use crate::error::{InvalidPayload, InvalidSchema};

/// The maximum number of subschemas in a validator. The library's analysis of `$ref` takes quadratic time and memory.
const MAX_SUBSCHEMAS: usize = 5_000;

/// The steps that any payload may take. A step visits one subschema, item or property.
pub(super) const BASE_STEPS: usize = 10_000_000;

/// The additional steps for each byte of the payload.
const STEPS_PER_BYTE: usize = 8;

/// The steps for entering a subschema.
const ENTRY_STEPS: usize = 4;

/// The steps for each part of a value that `enum` or `uniqueItems` compares.
const IDENTITY_STEPS: usize = 16;

#[derive(Debug)]
pub(super) struct Validator(jsonschema::Validator);

impl Validator {
    pub(super) fn build(graph: &Graph, patterns: &Patterns) -> Result<Self, InvalidSchema> {
        if graph.nodes.len() > MAX_SUBSCHEMAS {
            return Err(InvalidSchema(format!(
                "records cannot be validated against a schema with more than {MAX_SUBSCHEMAS} subschemas"
            )));
        }
        let costs: Vec<Arc<Cost>> = graph.nodes.iter().map(|node| Arc::new(Cost::of(node, patterns))).collect();
        // The library matches property names itself, with one engine for all patterns.
        let mut name_patterns = costs.iter().flat_map(|cost| cost.name_patterns.iter().flatten());
        let backtracks = name_patterns.any(|pattern| pattern.needs_backtracking());
        let options = jsonschema::options().offline().with_draft(jsonschema::Draft::Draft202012);
        let options = if backtracks {
            options.with_pattern_options(pattern::backtracking_engine(MAX_COMPILED_BYTES, MAX_BACKTRACKS))
        } else {
            options.with_pattern_options(pattern::engine(MAX_COMPILED_BYTES))
        };
        let options = options.with_keyword(export::METER, move |_, index, _| {
            let cost = index.as_u64().and_then(|index| costs.get(index as usize)).cloned();
            let cost = cost.ok_or_else(|| ValidationError::schema("unknown subschema"))?;
            Ok(custom(move |value| meter::spend(|| cost.steps(value)) && (!backtracks || cost.can_match_names(value))))
        });
        let validator = with_custom_keywords(options, graph, patterns).build(&export::export(graph, patterns));
        validator.map(Self).map_err(|error| {
            InvalidSchema(format!("the schema cannot be compiled: {}", excerpt(&error.masked().to_string())))
        })
    }

    pub(super) fn validate(&self, node: NodeId, value: Value, payload_bytes: usize) -> Result<(), InvalidPayload> {
        let steps = BASE_STEPS.saturating_add(payload_bytes.saturating_mul(STEPS_PER_BYTE));
        let instance = address(node, value);
        let message = match meter::run(steps, || self.0.validate(&instance)).0 {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => describe(&error),
            Err(Interruption::OutOfSteps) => {
                format!("validation takes more than {steps} steps; simplify the schema or send smaller records")
            }
            Err(Interruption::UnsupportedPattern) => "the value cannot be validated, because a pattern in the schema \
                is too large or does not have the syntax of ECMAScript"
                .to_owned(),
        };
        Err(InvalidPayload(message))
    }

    /// Returns whether the value is valid, and the number of steps spent.
    pub(super) fn accepts(&self, node: NodeId, value: &Value) -> (Result<bool, Interruption>, usize) {
        meter::run(BASE_STEPS, || self.0.is_valid(&address(node, value.clone())))
    }
}

/// The instance that applies `node` of the exported document to `value`.
fn address(node: NodeId, value: Value) -> Value {
    [(node.0.to_string(), value)].into_iter().collect()
}

fn describe(error: &ValidationError<'_>) -> String {
    let path = error.instance_path().as_str();
    let path = path.match_indices('/').nth(1).map_or("", |(start, _)| &path[start..]);
    let path = excerpt(path).escape_debug().to_string();
    match (error.kind(), error.kind().keyword()) {
        (jsonschema::error::ValidationErrorKind::Required { property }, _) => {
            format!("the value at #{path} violates \"required\": {} is missing", excerpt(&property.to_string()))
        }
        (_, "falseSchema") => {
            let keyword = error.evaluation_path().as_str().rsplit('/').next();
            match keyword.filter(|keyword| ["additionalProperties", "items", "propertyNames"].contains(keyword)) {
                Some(keyword) => format!("the value at #{path} violates \"{keyword}\""),
                None => format!("the schema allows no value at #{path}"),
            }
        }
        (_, keyword) => format!("the value at #{path} violates \"{}\"", keyword.trim_start_matches(export::CUSTOM)),
    }
}

fn with_custom_keywords<'a>(
    mut options: ValidationOptions<'a>,
    graph: &Graph,
    patterns: &Patterns,
) -> ValidationOptions<'a> {
    let sources = graph.nodes.iter().flat_map(|node| &node.keywords).flat_map(Keyword::patterns);
    let compiled: HashMap<String, Arc<Pattern>> =
        sources.filter_map(|source| Some((source.clone(), Arc::clone(patterns.get(source)?)))).collect();
    for name in [export::CONTAINS, export::ANY_OF, export::ONE_OF] {
        options = options.with_keyword(name, |_, _, _| Ok(custom(|_| false)));
    }
    options
        .with_keyword(export::PATTERN, move |_, source, _| {
            let pattern = source.as_str().and_then(|source| compiled.get(source)).cloned();
            Ok(custom(move |value| match (value, &pattern) {
                (Value::String(_), Some(pattern)) => pattern.matches(value) == Some(true),
                (Value::String(_), None) => meter::spend(|| Err(Interruption::UnsupportedPattern)),
                _ => true,
            }))
        })
        .with_keyword(export::ENUM, |_, listed, _| {
            let listed: Values = listed.as_array().into_iter().flatten().collect();
            Ok(custom(move |value| meter::spend(|| Ok(IDENTITY_STEPS * values::size(value))) && listed.contains(value)))
        })
        .with_keyword(export::UNIQUE_ITEMS, |_, _, _| Ok(custom(has_unique_items)))
}

/// The library's own check takes quadratic time for items with equal hashes, such as arrays of empty arrays.
fn has_unique_items(value: &Value) -> bool {
    let Value::Array(items) = value else { return true };
    let mut seen = HashSet::new();
    meter::spend(|| Ok(IDENTITY_STEPS * values::size(value)))
        && items.iter().all(|item| seen.insert(values::identity(item)))
}

fn custom(is_valid: impl Fn(&Value) -> bool + Send + Sync + 'static) -> Box<dyn for<'i> jsonschema::Keyword<'i>> {
    Box::new(Custom(is_valid))
}

struct Custom<F>(F);

impl<'i, F: Fn(&Value) -> bool + Send + Sync> jsonschema::Keyword<'i> for Custom<F> {
    fn validate(&self, instance: &'i Value) -> Result<(), ValidationError<'i>> {
        if self.0(instance) { Ok(()) } else { Err(ValidationError::custom("invalid value")) }
    }

    fn is_valid(&self, instance: &'i Value) -> bool {
        self.0(instance)
    }
}

/// The work of applying one node to a value, without its metered subschemas.
struct Cost {
    fixed: usize,
    /// The passes over the items or properties. `unevaluated*` makes one for each subschema that applies in place.
    passes: usize,
    /// The patterns of `patternProperties`, with `None` for an unsupported pattern.
    name_patterns: Vec<Option<Arc<Pattern>>>,
}

impl Cost {
    fn of(node: &Node, patterns: &Patterns) -> Self {
        let passes = 1 + if node.keywords.iter().any(Keyword::is_unevaluated) { node.in_place } else { 0 };
        let mut cost = Self { fixed: ENTRY_STEPS + passes, passes, name_patterns: Vec::new() };
        for keyword in &node.keywords {
            cost.fixed += match keyword {
                Keyword::Values(_) => 1,
                Keyword::MultipleOf(_) => 4 * ENTRY_STEPS,
                _ => keyword.size(),
            };
            if let Keyword::Properties(properties) = keyword {
                cost.name_patterns = properties.patterns.keys().map(|source| patterns.get(source).cloned()).collect();
            }
        }
        cost
    }

    /// Makes the matches that the library will repeat by backtracking, to spend their steps.
    fn can_match_names(&self, value: &Value) -> bool {
        self.name_patterns.iter().flatten().all(|pattern| {
            let mut names = value.as_object().into_iter().flat_map(|members| members.keys());
            names.all(|name| pattern.matches_by_backtracking(&name.as_str().into()).is_some())
        })
    }

    fn steps(&self, value: &Value) -> Result<usize, Interruption> {
        let mut steps = self.fixed;
        match value {
            Value::String(text) => steps += text_size(text),
            Value::Array(items) => steps += self.passes * items.len(),
            Value::Object(members) => {
                for name in members.keys() {
                    steps = steps.saturating_add(self.passes * text_size(name));
                    for pattern in &self.name_patterns {
                        let pattern = pattern.as_ref().ok_or(Interruption::UnsupportedPattern)?;
                        steps = steps.saturating_add(pattern.cost(name));
                    }
                    // Counting must not take longer than the limit allows.
                    if !self.name_patterns.is_empty() && steps > BASE_STEPS {
                        return Err(Interruption::OutOfSteps);
                    }
                }
            }
            _ => {}
        }
        Ok(steps)
    }
}
