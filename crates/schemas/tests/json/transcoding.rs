//! A JSON payload needs no conversion, only checks.

use schemas::limits::MAX_TRANSCODED_BYTES;
use serde_json::json;

use crate::support::parse;

#[test]
fn decoding_returns_any_json_unchanged() {
    let schema = parse(&json!({"type": "string"}));
    for text in [r#"{ "b": 1.50, "a": 123456789012345678901234567890 }"#, &("[".repeat(100_000) + &"]".repeat(100_000))]
    {
        assert_eq!(schema.decode(text.as_bytes()).unwrap(), text);
    }
    for payload in [&b""[..], b"{", b"1 2", b"\"\xff\""] {
        assert!(schema.decode(payload).unwrap_err().to_string().starts_with("invalid JSON"));
    }
}

#[test]
fn encoding_validates() {
    let schema = parse(&json!({"properties": {"count": {"type": "integer"}}}));
    assert_eq!(schema.encode(r#"{"count": 1}"#).unwrap(), br#"{"count": 1}"#);
    let message = schema.encode(r#"{"count": "1"}"#).unwrap_err().to_string();
    assert!(message.contains(r#"#/count violates "type""#), "{message}");
}

#[test]
fn the_size_is_limited() {
    let (schema, text) = (parse(&json!({})), " ".repeat(MAX_TRANSCODED_BYTES) + "1");
    assert!(schema.decode(text.as_bytes()).unwrap_err().to_string().contains("16 MiB"));
    assert!(schema.encode(&text).unwrap_err().to_string().contains("16 MiB"));
}
