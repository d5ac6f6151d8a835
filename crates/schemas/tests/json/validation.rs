//! Payload validation.

use schemas::limits::MAX_PAYLOAD_NESTING;
use serde_json::json;

use crate::support::*;

#[test]
fn errors_name_the_path_and_the_keyword_but_not_the_value() {
    for (schema, value, expected) in [
        (json!({"type": "null"}), json!("secret"), "#/card/0 violates \"type\""),
        (json!({"enum": ["a"]}), json!("secret"), "#/card/0 violates \"enum\""),
        (json!({"pattern": "^a"}), json!("secret"), "#/card/0 violates \"pattern\""),
        (json!({"oneOf": [{}, {}]}), json!("secret"), "#/card/0 violates \"oneOf\""),
        (json!({"uniqueItems": true}), json!(["secret", "secret"]), "#/card/0 violates \"uniqueItems\""),
        (json!({"contains": {"type": "null"}}), json!(["secret"]), "#/card/0 violates \"contains\""),
        (json!({"required": ["id"]}), json!({"a": "secret"}), "#/card/0 violates \"required\": \"id\" is missing"),
        (json!({"additionalProperties": false}), json!({"a": "secret"}), "violates \"additionalProperties\""),
        (json!(false), json!("secret"), "#/card/0"),
    ] {
        let error = rejection(&parse(&json!({"properties": {"card": {"items": schema}}})), &json!({"card": [value]}));
        assert!(error.contains(expected) && !error.contains("secret"), "{error}");
    }
    let schema = parse(&json!({"additionalProperties": {"type": "null"}}));
    assert!(rejection(&schema, &json!({"k".repeat(10_000): 1})).len() < 300);
}

#[test]
fn a_payload_is_exactly_one_value() {
    let schema = parse(&json!({}));
    assert_eq!(schema.validate(b" {}\n"), Ok(()));
    for payload in [&b""[..], b"{} {}", b"{", b"\"\xff\"", b"1e999", b"secret"] {
        let error = schema.validate(payload).unwrap_err().to_string();
        assert!(error.starts_with("invalid JSON") && !error.contains("secret"), "{error}");
    }
}

#[test]
fn no_property_name_is_special() {
    let payload = br#"{"$serde_json::private::RawValue": "1"}"#;
    assert!(parse(&json!({"type": "integer"})).validate(payload).is_err());
}

#[test]
fn nesting_is_limited() {
    let schema = parse(&json!({}));
    let nested = |depth: usize| ("[".repeat(depth) + &"]".repeat(depth)).into_bytes();
    assert_eq!(schema.validate(&nested(MAX_PAYLOAD_NESTING)), Ok(()));
    assert!(schema.validate(&nested(MAX_PAYLOAD_NESTING + 1)).unwrap_err().to_string().contains("nested"));
}

#[test]
fn formats_and_content_keywords_are_annotations() {
    let schema = json!({"format": "email", "contentEncoding": "base64", "contentMediaType": "application/json"});
    assert!(accepts(&parse(&schema), &json!("?")));
}

#[test]
fn leading_lookaheads_are_supported() {
    let schema = parse(&json!({"pattern": r"^(?!\.)(?!.*[.)]\.)(?=.*\d)(\w|\.)+$"}));
    for (text, is_valid) in [("a.1", true), (".a1", false), ("a..1", false), ("a.b", false), ("a 1", false)] {
        assert_eq!(accepts(&schema, &json!(text)), is_valid, "{text}");
    }
}

#[test]
fn patterns_in_the_dialects_of_javascript_and_java_are_matched() {
    for (pattern, matching, other) in [
        (r"^[\w-\.]+@[a-\d]+$", "a-b.c@a-1", "a,b@b"),
        (r"^{{.*}}$", "{{a}}", "a"),
        (r"^[a-z]{2}\p{L}\Z", "abé", "abé1"),
        (r"^[^]$", "\n", "ab"),
        (r"^\<a\>$", "<a>", "a"),
        (r"(?s)^a.b(?-s:.)$", "a\nbc", "a\nb\n"),
        (r"^(?s:.).$", "\na", "a\n"),
        (r"^\uD83D\uDE00[^\uD800-\uDFFF][\uD800-\uDBFF][\uDC00-\uDFFF]$", "😀a😁", "😀aa"),
        (r"^[\040-\176]+$", "a ~", "é"),
        (r"^(?P<q>a|b)(?P=q)$", "bb", "ab"),
        (r"^.{1,10000}$", &"a".repeat(9_000), ""),
    ] {
        let schema = parse(&json!({"pattern": pattern, "patternProperties": {pattern: false}}));
        schema.check_strictly().unwrap();
        assert!(accepts(&schema, &json!(matching)) && !accepts(&schema, &json!(other)), "{pattern}");
        assert!(!accepts(&schema, &json!({matching: 1})) && accepts(&schema, &json!({other: 1})), "{pattern}");
    }
    parse(&json!({"pattern": r"\Q*\E\p{javaLowerCase}"})).check_strictly().unwrap();
}

#[test]
fn a_payload_that_would_take_too_much_memory_is_rejected() {
    let payload = format!("[{}0]", r#"{"":0},"#.repeat(200_000));
    assert!(parse(&json!({})).validate(payload.as_bytes()).unwrap_err().to_string().contains("too many items"));
}

#[test]
fn lookarounds_and_backreferences_work_in_every_keyword() {
    let duration = r"^P(?:(\d+W)|(?!.*W)(?=\d|T\d)(\d+Y)?(\d+M)?(\d+D)?(T(?=\d)(\d+H)?(\d+M)?(\d+([.,]\d+)?S)?)?)$";
    for (pattern, matching, other) in [
        (r"^(a+)b\1$", "aabaa", "aaba"),
        (r"^(?<quote>['x]).*\k<quote>$", "'a'", "'ax"),
        ("a(?!b)", "ac", "ab"),
        ("^(?=a)a|b", "b", "ca"),
        ("^(?!x-).+", "name", "x-name"),
        (r"(?<!\.)json$", "ajson", "a.json"),
        (r"(?<=^[a-z]+-)\d", "ab-1", "a1-1"),
        (r"^((?!--)\w|-(?!-))*$", &"a-".repeat(2_000), "a--b"),
        (duration, "P1DT2H", "P1DT"),
    ] {
        let (value, name) = (parse(&json!({"pattern": pattern})), json!({"pattern": pattern}));
        value.check_strictly().unwrap();
        assert!(accepts(&value, &json!(matching)) && !accepts(&value, &json!(other)), "{pattern}");
        let patterns = json!({pattern: {"type": "integer"}, r"^\d\b": false});
        for schema in [
            json!({"propertyNames": name}),
            json!({"patternProperties": patterns, "additionalProperties": false}),
            with_draft(DRAFT_2020, json!({"allOf": [{"patternProperties": patterns}], "unevaluatedProperties": false})),
        ] {
            let parsed = parse(&schema);
            assert!(accepts(&parsed, &json!({matching: 1})), "{schema}");
            assert!(rejection(&parsed, &json!({other: 1})).contains("the value at"), "{schema}");
        }
    }
}

#[test]
fn backtracking_is_limited() {
    let (pattern, text) = (r"^(a|aa|a(?=a))+\1b", "a".repeat(100));
    let schema = parse(&json!({"not": {"type": "string", "pattern": pattern}, "patternProperties": {pattern: {}}}));
    assert!(rejection(&schema, &json!(text)).contains("validation takes more than"));
    assert!(rejection(&schema, &json!({text: 1})).contains("validation takes more than"));
}

#[test]
fn a_value_that_needs_a_pattern_of_another_dialect_is_rejected() {
    let schema = parse(&json!({"not": {"type": "string", "pattern": r"\p{javaLowerCase}"}}));
    assert!(accepts(&schema, &json!(1)));
    assert!(rejection(&schema, &json!("c")).contains("cannot be validated"));
}
