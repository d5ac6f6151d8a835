//! The features of an edition that affect the encoding. An element inherits those that it does not set from its file.

use super::{
    descriptor::{Enum, Field, File, Options},
    editions,
    options::{self, Value},
    wire::{self, Reader},
};

/// A field of `google.protobuf.FeatureSet`.
pub(super) struct Feature {
    name: &'static str,
    number: u32,
    /// The names of the values, from number 1. The first is the default in editions 2023 and 2024.
    values: &'static [&'static str],
}

pub(super) const FIELD_PRESENCE: Feature =
    Feature { name: "field_presence", number: 1, values: &["EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED"] };
const ENUM_TYPE: Feature = Feature { name: "enum_type", number: 2, values: &["OPEN", "CLOSED"] };
pub(super) const REPEATED_FIELD_ENCODING: Feature =
    Feature { name: "repeated_field_encoding", number: 3, values: &["PACKED", "EXPANDED"] };
pub(super) const MESSAGE_ENCODING: Feature =
    Feature { name: "message_encoding", number: 5, values: &["LENGTH_PREFIXED", "DELIMITED"] };

/// The numbers of `features` in the options messages.
const IN_FILE: u32 = 50;
const IN_FIELD: u32 = 21;
const IN_ENUM: u32 = 7;

/// The values of a file's features, in the order of their numbers.
pub(super) struct Features([&'static str; 5]);

impl Features {
    /// `None` for proto2 and proto3.
    pub(super) fn of(file: &File) -> Option<Self> {
        editions::name(file)?;
        let mut values = [""; 5];
        for feature in [FIELD_PRESENCE, ENUM_TYPE, REPEATED_FIELD_ENCODING, MESSAGE_ENCODING] {
            values[feature.number as usize - 1] = feature.read(&file.options, IN_FILE).unwrap_or(feature.values[0]);
        }
        Some(Self(values))
    }

    pub(super) fn of_field(&self, field: &Field, feature: &Feature) -> &'static str {
        feature.read(&field.options, IN_FIELD).unwrap_or(self.0[feature.number as usize - 1])
    }

    pub(super) fn is_open(&self, definition: &Enum) -> bool {
        ENUM_TYPE.read(&definition.options, IN_ENUM).unwrap_or(self.0[ENUM_TYPE.number as usize - 1]) == "OPEN"
    }
}

impl Feature {
    /// The option is in its written form in a text, and encoded in a descriptor.
    fn read(&self, options: &Options, features_number: u32) -> Option<&'static str> {
        self.written(options).or_else(|| self.encoded(options.as_deref()?, features_number))
    }

    fn written(&self, options: &Options) -> Option<&'static str> {
        options::uninterpreted(options).iter().find_map(|entry| {
            let value = match (options::name(&entry.name).strip_prefix("features")?, Value::of(entry).ok()?) {
                ("", Value::Message(fields)) => fields.into_iter().find(|(name, _)| name == self.name)?.1,
                (path, value) => (path.strip_prefix('.') == Some(self.name)).then_some(value)?,
            };
            self.values.iter().copied().find(|name| matches!(&value, Value::Word(word) if word == name))
        })
    }

    fn encoded(&self, options: &[u8], features_number: u32) -> Option<&'static str> {
        let sets = occurrences(options, features_number).filter_map(|value| match value {
            wire::Value::Bytes(set) => Some(set),
            _ => None,
        });
        let wire::Value::Varint(value) = sets.flat_map(|set| occurrences(set, self.number)).last()? else {
            return None;
        };
        self.values.get(usize::try_from(value).ok()?.checked_sub(1)?).copied()
    }
}

fn occurrences(message: &[u8], wanted: u32) -> impl Iterator<Item = wire::Value<'_>> {
    let mut reader = Reader::new(message);
    let fields = std::iter::from_fn(move || reader.next_field().ok().flatten());
    fields.filter(move |(number, _)| *number == wanted).map(|(_, value)| value)
}
