//! The macros that define generated messages. All their versions are flexible (KIP-482).

/// A struct and its codec. Each field has a name, a setter, a type, a default and its versions.
///
/// Encoding fails if a field that the version lacks differs from its default, unless the field is ignorable.
macro_rules! structure {
    ($name:ident {$(
        $field:ident, $with:ident: $type:ty = $default:expr, $first:literal..=$last:literal
        $(, ignorable $ignorable:literal)?;
    )+}) => {
        #[derive(Debug, Clone, PartialEq)]
        pub struct $name {
            $(pub $field: $type,)+
            pub unknown_tagged_fields: std::collections::BTreeMap<i32, bytes::Bytes>,
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $default,)+ unknown_tagged_fields: Default::default() }
            }
        }

        impl $name {
            $(#[must_use]
            pub fn $with(mut self, value: $type) -> Self {
                self.$field = value;
                self
            })+
        }

        const _: () = {
            use anyhow::{Context, Result, ensure};
            use kafka_protocol::protocol::{Decodable, Encodable, buf::{ByteBuf, ByteBufMut}};
            use $crate::messages::value::{Size, Sink, Structure, Value};

            impl Structure for $name {}

            impl Value for $name {
                fn write(&self, out: &mut impl Sink, version: i16) -> Result<()> {
                    $(if ($first..=$last).contains(&version) {
                        self.$field.write(out, version)?;
                    } else {
                        let default: $type = $default;
                        let can_omit = $($ignorable ||)? self.$field == default;
                        ensure!(can_omit, "version {version} has no field {}", stringify!($field));
                    })+
                    self.unknown_tagged_fields.write(out, version)
                }

                fn read(bytes: &mut impl ByteBuf, version: i16) -> Result<Self> {
                    Ok(Self {
                        $($field: if ($first..=$last).contains(&version) {
                            Value::read(bytes, version).context(stringify!($field))?
                        } else {
                            $default
                        },)+
                        unknown_tagged_fields: Value::read(bytes, version)?,
                    })
                }
            }

            impl Encodable for $name {
                fn encode<B: ByteBufMut>(&self, out: &mut B, version: i16) -> Result<()> {
                    self.write(out, version)
                }

                fn compute_size(&self, version: i16) -> Result<usize> {
                    let mut size = Size(0);
                    self.write(&mut size, version)?;
                    Ok(size.0)
                }
            }

            impl Decodable for $name {
                fn decode<B: ByteBuf>(bytes: &mut B, version: i16) -> Result<Self> {
                    Self::read(bytes, version)
                }
            }
        };
    };
}

/// Makes two structures the request and the response of an API, given its key and its first and last version.
macro_rules! api {
    ($key:literal, $min:literal, $max:literal, $request:ident, $response:ident) => {
        impl kafka_protocol::protocol::Request for $request {
            const KEY: i16 = $key;
            type Response = $response;
        }

        api!(@message $request, $min, $max, header 2);
        api!(@message $response, $min, $max, header 1);
    };
    (@message $message:ident, $min:literal, $max:literal, header $header:literal) => {
        impl kafka_protocol::protocol::Message for $message {
            const VERSIONS: kafka_protocol::protocol::VersionRange =
                kafka_protocol::protocol::VersionRange { min: $min, max: $max };
            const DEPRECATED_VERSIONS: Option<kafka_protocol::protocol::VersionRange> = None;
        }

        impl kafka_protocol::protocol::HeaderVersion for $message {
            fn header_version(_: i16) -> i16 {
                $header
            }
        }
    };
}

pub(super) use {api, structure};
