//! Defines `RequestKind` and `ResponseKind` from a list of APIs.

macro_rules! kinds {
    ($($api:ident: $request:ident, $response:ident;)+) => {
        kinds!(@enum "A request of any API." RequestKind $($api $request $request)+);
        kinds!(@enum "A response of any API." ResponseKind $($api $request $response)+);
    };
    (@enum $doc:literal $kind:ident $($api:ident $request:ident $message:ident)+) => {
        #[doc = $doc]
        #[derive(Debug, Clone, PartialEq)]
        pub enum $kind {
            $($api($message),)+
        }

        $(impl From<$message> for $kind {
            fn from(message: $message) -> Self {
                Self::$api(message)
            }
        })+

        impl $kind {
            /// `None` if the API is unknown.
            pub(crate) fn header_version(api_key: i16, version: i16) -> Option<i16> {
                use kafka_protocol::protocol::{HeaderVersion, Request};
                match api_key {
                    $($request::KEY => Some($message::header_version(version)),)+
                    _ => None,
                }
            }

            pub(crate) fn encode(&self, out: &mut bytes::BytesMut, version: i16) -> anyhow::Result<()> {
                use kafka_protocol::protocol::Encodable;
                match self {
                    $(Self::$api(message) => message.encode(out, version),)+
                }
            }

            pub(crate) fn decode(api_key: i16, bytes: &mut bytes::Bytes, version: i16) -> anyhow::Result<Self> {
                use kafka_protocol::protocol::{Decodable, Request};
                match api_key {
                    $($request::KEY => $message::decode(bytes, version).map(Self::$api),)+
                    _ => anyhow::bail!("unknown API key"),
                }
            }
        }
    };
}

pub(super) use kinds;
