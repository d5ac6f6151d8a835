//! Property tests. The oracle is the `jsonschema` library, applied to the original text of each schema.
//!
//! The seed is fixed. Set `JSON_SCHEMA_CASES` to run more cases.

use std::cell::Cell;

use proptest::{
    prelude::*,
    test_runner::{Config, RngSeed, TestRunner},
};
use schemas::{Schema, limits::Budget};
use serde_json::Value;

use crate::{
    generators::{Generator, NAMES},
    support::{accepts, parse, parse_with},
};

const INSTANCES: usize = 60;

/// How often a condition held.
#[derive(Default)]
struct Share(Cell<(u32, u32)>);

impl Share {
    fn count(&self, holds: bool) -> bool {
        let (hits, total) = self.0.get();
        self.0.set((hits + u32::from(holds), total + 1));
        holds
    }

    #[track_caller]
    fn assert_healthy(&self) {
        let (hits, total) = self.0.get();
        assert!((20..=80).contains(&(u64::from(hits) * 100 / u64::from(total))), "{hits} of {total}");
    }
}

fn run(cases: u32, property: impl Fn(&mut Generator) -> Result<(), TestCaseError>) {
    let cases = std::env::var("JSON_SCHEMA_CASES").map_or(cases, |cases| cases.parse().unwrap());
    let config = Config { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() };
    let rngs = Just(()).prop_perturb(|(), rng| rng);
    TestRunner::new(config).run(&rngs, |rng| property(&mut Generator::new(rng))).unwrap();
}

/// `None` for a schema with a cycle that consumes no input.
fn parse_unless_cyclic(document: &Value) -> Option<Schema> {
    parse_with(document, &[]).inspect_err(|error| assert!(error.to_string().contains("cycle"), "{error}")).ok()
}

fn oracle(document: &Value) -> jsonschema::Validator {
    jsonschema::options().offline().build(document).unwrap()
}

/// The document with `anyOf` in place of each `oneOf`.
fn with_any_of(document: &Value) -> Value {
    match document {
        Value::Array(items) => items.iter().map(with_any_of).collect(),
        Value::Object(members) => {
            let mut schema: Value = members.iter().map(|(name, value)| (name.clone(), with_any_of(value))).collect();
            if let Some(branches) = schema.as_object_mut().unwrap().remove("oneOf") {
                let all = schema["allOf"].as_array().cloned().unwrap_or_default();
                schema["allOf"] = all.into_iter().chain([serde_json::json!({"anyOf": branches})]).collect();
            }
            schema
        }
        other => other.clone(),
    }
}

/// Every result of adding `default` as missing properties of the objects in `value`.
fn completions(value: &Value, default: &Value) -> Vec<Value> {
    let mut results = vec![value.clone()];
    let mut vary = |options: Vec<Value>, set: &dyn Fn(&mut Value, Value), keep: bool| {
        let varied = results.iter().flat_map(|result| {
            options.iter().map(|option| {
                let mut result = result.clone();
                set(&mut result, option.clone());
                result
            })
        });
        results = varied.chain(results.iter().filter(|_| keep).cloned()).collect();
    };
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        vary(completions(item, default), &|result, item| result[index] = item, false);
    }
    for (name, member) in value.as_object().into_iter().flatten() {
        vary(completions(member, default), &|result, member| result[name] = member, false);
    }
    for name in NAMES.into_iter().filter(|name| value.is_object() && value.get(name).is_none()) {
        vary(vec![default.clone()], &|result, member| result[name] = member, true);
    }
    results
}

#[test]
fn a_compatible_reader_accepts_the_instances_of_the_writer() {
    let (compatible, valid) = (Share::default(), Share::default());
    run(2_000, |generator| {
        let old = generator.document();
        let mut new = old.clone();
        (0..=generator.below(2)).for_each(|_| generator.change(&mut new));
        let (Some(old_schema), Some(new_schema)) = (parse_unless_cyclic(&old), parse_unless_cyclic(&new)) else {
            return Ok(());
        };
        let instances: Vec<Value> = (0..INSTANCES).map(|_| generator.instance(2)).collect();
        let versions = [(&old, old_schema, oracle(&old)), (&new, new_schema, oracle(&new))];
        for (writer, reader) in [(&versions[0], &versions[1]), (&versions[1], &versions[0])] {
            if !compatible.count(reader.1.incompatibilities(&writer.1, &mut Budget::default())?.is_empty()) {
                continue;
            }
            for instance in instances.iter().filter(|instance| valid.count(writer.2.is_valid(instance))) {
                // An object can match several record types of a `oneOf`, which the check assumes the reader to tell apart.
                let is_valid = |value: &Value| {
                    reader.2.is_valid(value)
                        || (value.to_string().contains('{') && oracle(&with_any_of(reader.0)).is_valid(value))
                };
                let is_completed = |default| completions(instance, default).iter().any(is_valid);
                let is_readable = is_valid(instance) || generator.default.as_ref().is_some_and(is_completed);
                prop_assert!(is_readable, "writer {} reader {} instance {instance}", writer.0, reader.0);
            }
        }
        Ok(())
    });
    compatible.assert_healthy();
    valid.assert_healthy();
}

#[test]
fn every_schema_is_compatible_with_itself() {
    run(500, |generator| {
        let document = generator.document();
        if let Some(schema) = parse_unless_cyclic(&document) {
            prop_assert_eq!(
                schema.incompatibilities(&parse(&document), &mut Budget::default())?,
                vec![],
                "{}",
                document
            );
        }
        Ok(())
    });
}

#[test]
fn validation_agrees_with_the_oracle() {
    let valid = Share::default();
    run(500, |generator| {
        let document = generator.document();
        let Some(schema) = parse_unless_cyclic(&document) else { return Ok(()) };
        let oracle = oracle(&document);
        for instance in (0..INSTANCES / 2).map(|_| generator.instance(2)) {
            let expected = valid.count(oracle.is_valid(&instance));
            prop_assert_eq!(accepts(&schema, &instance), expected, "schema {} instance {}", document, instance);
        }
        Ok(())
    });
    valid.assert_healthy();
}
