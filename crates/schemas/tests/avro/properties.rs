//! Property tests, with apache-avro as the reference implementation.
//!
//! The seed is fixed. Set `PROPTEST_CASES` for a longer run.

use std::cell::Cell;

use apache_avro::{error::Details, reader::datum::GenericDatumReader, writer::datum::GenericDatumWriter};
use proptest::{
    prelude::{Just, Strategy},
    test_runner::{Config, RngAlgorithm, TestRng, TestRunner},
};
use serde_json::Value;

use crate::{generate::Generator, incompatibilities, parse, parse_with};

/// Returns the share of cases for which `property` returns true.
fn for_all(property: impl Fn(&mut Generator) -> bool) -> f64 {
    let config = Config { failure_persistence: None, ..Config::default() };
    let (cases, counted) = (config.cases, Cell::new(0));
    let mut runner = TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let result = runner.run(&Just(()).prop_perturb(|(), rng| rng), |rng| {
        counted.set(counted.get() + u32::from(property(&mut Generator::new(rng))));
        Ok(())
    });
    result.unwrap();
    f64::from(counted.get()) / f64::from(cases)
}

fn reference(schema: &Value) -> apache_avro::Schema {
    apache_avro::Schema::parse(schema.clone()).unwrap()
}

fn encode(generator: &mut Generator, schema: &Value) -> Vec<u8> {
    let datum = generator.datum(schema, schema, 0);
    GenericDatumWriter::builder(&reference(schema)).build().unwrap().write_value_to_vec(datum).unwrap()
}

#[test]
fn a_compatible_reader_reads_all_data_of_the_writer() {
    let compatible = for_all(|generator| {
        let old = generator.schema();
        let mut new = old.clone();
        while new == old {
            (0..=generator.below(2)).for_each(|_| generator.change(&mut new));
        }
        let Ok(reader) = parse_with(&new.to_string(), &[]) else { return false };
        if reader.check_strictly().and(reader.check_defaults()).is_err()
            || !incompatibilities(&reader, &parse(&old.to_string())).is_empty()
        {
            return false;
        }
        let (writer, reader) = (reference(&old), reference(&new));
        let reader = GenericDatumReader::builder(&writer).reader_schema(&reader).build().unwrap();
        for _ in 0..8 {
            let result = reader.read_value(&mut encode(generator, &old).as_slice());
            assert!(result.is_ok(), "{new} cannot read {old}: {result:?}");
        }
        true
    });
    assert!((0.25..0.75).contains(&compatible), "the share of compatible changes is {compatible}");
}

#[test]
fn rewritten_text_is_idempotent_and_keeps_the_meaning() {
    for_all(|generator| {
        let json = generator.schema();
        let schema = parse(&json.to_string());
        let (canonical, normalized) = (schema.canonical(), schema.normalized());
        assert_eq!(parse(&canonical).canonical(), canonical);
        assert_eq!(parse(&canonical).normalized(), normalized);
        assert_eq!(parse(&normalized).normalized(), normalized);
        assert_eq!(parse(&normalized).canonical(), normalized);
        let rewritten = apache_avro::Schema::parse_str(&normalized).unwrap();
        assert_eq!(rewritten.canonical_form(), reference(&json).canonical_form());
        assert_eq!(incompatibilities(&parse(&normalized), &schema), []);
        true
    });
}

#[test]
fn validation_agrees_with_the_encoder_and_decoder() {
    for_all(|generator| {
        let json = generator.schema();
        let (schema, mut payload) = (parse(&json.to_string()), encode(generator, &json));
        assert_eq!(schema.validate(&payload), Ok(()), "{json}");
        assert!(schema.validate(&[&payload[..], &[0]].concat()).is_err(), "{json}");
        assert!((0..payload.len()).all(|end| schema.validate(&payload[..end]).is_err()), "{json}");
        let reference = reference(&json);
        let decoder = GenericDatumReader::builder(&reference).build().unwrap();
        for _ in 0..payload.len().min(16) {
            let position = generator.below(payload.len());
            let original = std::mem::replace(&mut payload[position], generator.below(256) as u8);
            if schema.validate(&payload).is_ok() {
                let mut rest = payload.as_slice();
                match decoder.read_value(&mut rest) {
                    Ok(_) => assert!(rest.is_empty(), "{json}: {payload:?}"),
                    // A valid array can have more zero-size items than the decoder allocates.
                    Err(error) => {
                        assert!(matches!(error.details(), Details::MemoryAllocation { .. }), "{json}: {error}");
                    }
                }
            }
            payload[position] = original;
        }
        true
    });
}

#[test]
fn decoded_data_can_be_encoded_again() {
    for_all(|generator| {
        let json = generator.schema();
        let schema = parse(&json.to_string());
        let payload = schema.encode(&schema.decode(&encode(generator, &json)).unwrap()).unwrap();
        assert_eq!(schema.validate(&payload), Ok(()), "{json}");
        // The first round trip can move a value to an earlier branch of its union.
        assert_eq!(schema.encode(&schema.decode(&payload).unwrap()).unwrap(), payload, "{json}");
        true
    });
}
