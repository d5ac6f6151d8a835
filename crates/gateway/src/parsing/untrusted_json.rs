//! Parses JSON from clients.
//!
//! With serde_json's `raw_value` feature, which sqlx enables, `Value` treats one key specially: it parses that member's
//! string as another document, with a new recursion limit. Documents nested in this way can overflow the stack.

use std::fmt;

use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error, MapAccess, SeqAccess, Visitor};

const RESERVED_PREFIX: &str = "$serde_json::private::";

pub(crate) fn from_slice<T: DeserializeOwned>(bytes: &[u8]) -> serde_json::Result<T> {
    serde_json::from_slice::<NoReservedKey>(bytes)?;
    serde_json::from_slice(bytes)
}

struct NoReservedKey;

impl<'de> Deserialize<'de> for NoReservedKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self)
    }
}

macro_rules! accept {
    ($($method:ident($($argument:ty)?),)+) => {
        $(fn $method<E>(self $(, _: $argument)?) -> Result<Self, E> {
            Ok(self)
        })+
    };
}

impl<'de> Visitor<'de> for NoReservedKey {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    accept! { visit_unit(), visit_bool(bool), visit_i64(i64), visit_u64(u64), visit_f64(f64), visit_str(&str), }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self, A::Error> {
        while let Some((key, Self)) = members.next_entry::<String, Self>()? {
            if key.starts_with(RESERVED_PREFIX) {
                return Err(A::Error::custom(format_args!("keys that start with {RESERVED_PREFIX} are not allowed")));
            }
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn documents_in_strings_are_rejected() {
        let embed = |inner: String| {
            let escaped = inner.replace('\\', "\\u005c").replace('"', "\\u0022");
            format!(r#"{}{{"\u0024serde_json::private::RawValue":"{escaped}"}}{}"#, "[".repeat(120), "]".repeat(120))
        };
        let nested = (0..150).fold("1".to_owned(), |inner, _| embed(inner));
        assert!(from_slice::<Value>(nested.as_bytes()).unwrap_err().to_string().contains("not allowed"));
        let plain = json!({"a": [null, true, -1, 1, 1.5, "$serde_json::private::RawValue"]});
        assert_eq!(from_slice::<Value>(plain.to_string().as_bytes()).unwrap(), plain);
    }
}
