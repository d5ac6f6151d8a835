//! Checks the compatibility rules, payload validation and JSON conversion against prost-reflect's codec.

use std::cell::Cell;

use proptest::{
    prelude::*,
    test_runner::{TestRng, TestRunner},
};
use prost::Message;
use prost_reflect::{Cardinality, DynamicMessage, Kind, MapKey, MessageDescriptor, ReflectMessage, Value};

use crate::{
    random_schema,
    support::{compile, config, kinds, parse},
};

fn random_message(descriptor: &MessageDescriptor, rng: &mut TestRng) -> DynamicMessage {
    let mut message = DynamicMessage::new(descriptor.clone());
    for field in descriptor.fields() {
        if field.cardinality() != Cardinality::Required && rng.next_u32().is_multiple_of(4) {
            continue;
        }
        let value = match field.kind() {
            Kind::Message(entry) if field.is_map() => {
                let value = random_value(&entry.map_entry_value_field().kind(), rng);
                Value::Map([(MapKey::String("key".to_owned()), value)].into())
            }
            kind if field.is_list() => Value::List(vec![random_value(&kind, rng), random_value(&kind, rng)]),
            kind => random_value(&kind, rng),
        };
        message.set_field(&field, value);
    }
    message
}

fn random_value(kind: &Kind, rng: &mut TestRng) -> Value {
    let bits = rng.next_u64() >> (rng.next_u32() % 64);
    match kind {
        Kind::Double => Value::F64(bits as f64),
        Kind::Float => Value::F32(bits as f32),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32(bits as i32),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64(bits.cast_signed()),
        Kind::Uint32 | Kind::Fixed32 => Value::U32(bits as u32),
        Kind::Uint64 | Kind::Fixed64 => Value::U64(bits),
        Kind::Bool => Value::Bool(bits.is_multiple_of(2)),
        Kind::String => Value::String(format!("é{bits}")),
        // The change from bytes to string is compatible on the condition that the bytes are UTF-8.
        Kind::Bytes => Value::Bytes(format!("é{bits}").into()),
        Kind::Enum(_) => Value::EnumNumber((bits % 2) as i32),
        Kind::Message(descriptor) => Value::Message(random_message(descriptor, rng)),
    }
}

fn root(text: &str) -> MessageDescriptor {
    compile(text).get_message_by_name("p.Root").unwrap()
}

fn payload(body: &[u8]) -> Vec<u8> {
    [&[0], body].concat()
}

/// A field with presence in the reader must not be displaced by another member of its oneof.
fn assert_no_field_is_lost(written: &DynamicMessage, read: &DynamicMessage) {
    for (field, _) in written.fields() {
        if let Some(field) = read.descriptor().get_field(field.number()).filter(|field| field.supports_presence()) {
            assert!(read.has_field(&field), "{} is lost", field.name());
        }
    }
}

#[test]
fn a_compatible_reader_decodes_the_writers_messages() {
    let (changed, compatible) = (Cell::new(0), Cell::new(0));
    let cases = (random_schema::change(), Just(()).prop_perturb(|(), rng| rng));
    let result = TestRunner::new(config(250)).run(&cases, |((old, new), mut rng)| {
        let (old, new) = (old.text(), new.text());
        let (writer, reader) = (parse(&old), parse(&new));
        let is_compatible = kinds(&reader, &writer).is_empty();
        prop_assert!(is_compatible || old != new);
        if old != new {
            changed.set(changed.get() + 1);
            compatible.set(compatible.get() + u32::from(is_compatible));
        }
        if is_compatible {
            let (old_root, new_root) = (root(&old), root(&new));
            for _ in 0..5 {
                let written = random_message(&old_root, &mut rng);
                let bytes = written.encode_to_vec();
                assert_no_field_is_lost(&written, &DynamicMessage::decode(new_root.clone(), &bytes[..])?);
                writer.validate(&payload(&bytes))?;
                reader.validate(&payload(&bytes))?;
            }
        }
        Ok(())
    });
    result.unwrap();
    let percent = 100 * compatible.get() / changed.get();
    assert!((15..85).contains(&percent), "{percent}% of the changes are compatible");
}

proptest! {
    #![proptest_config(config(60))]

    #[test]
    fn a_message_is_unchanged_by_a_round_trip_through_json(
        schema in random_schema::schema(),
        mut rng in Just(()).prop_perturb(|(), rng| rng),
    ) {
        let (parsed, descriptor) = (parse(&schema.text()), root(&schema.text()));
        for _ in 0..5 {
            let bytes = payload(&random_message(&descriptor, &mut rng).encode_to_vec());
            let encoded = parsed.encode(&parsed.decode(&bytes)?)?;
            parsed.validate(&encoded)?;
            // prost-reflect omits the zero value of a map entry, so its own encoding is compared.
            let rewritten = DynamicMessage::decode(descriptor.clone(), &encoded[1..])?.encode_to_vec();
            prop_assert_eq!(payload(&rewritten), bytes);
        }
    }

    #[test]
    fn a_damaged_payload_is_valid_only_if_it_decodes(
        schema in random_schema::schema(),
        mut rng in Just(()).prop_perturb(|(), rng| rng),
    ) {
        let (parsed, descriptor) = (parse(&schema.text()), root(&schema.text()));
        for _ in 0..20 {
            let mut bytes = random_message(&descriptor, &mut rng).encode_to_vec();
            let position = rng.next_u32() as usize % bytes.len().max(1);
            if let Some(byte) = bytes.get_mut(position) {
                *byte = rng.next_u32() as u8;
            }
            if parsed.validate(&payload(&bytes)).is_ok() {
                DynamicMessage::decode(descriptor.clone(), &bytes[..])?;
            }
        }
    }
}
