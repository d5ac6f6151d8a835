//! Conversion between payloads and JSON.

use std::thread;

use prost::Message;
use prost_types::Any;
use schemas::{
    Schema,
    limits::{MAX_PAYLOAD_NESTING, STACK_BYTES},
};

use crate::support::{ALL_CONSTRUCTS, base64, parse, proto3, serialized, try_parse};

const ALL_TYPES: &str = include_str!("all_types.proto");

/// The message index, and the bytes that Python's protobuf 7.37 writes for [`ORDER_JSON`].
const ORDER_HEX: &str = "\
    00088080808080808080800110ffffffffffffffffff0118ffffffffffffffffff012003280535ffffffff39fbffffffffffffff45cdcccc\
    3d4a18000000000000f83f000000000000f87f000000000000f0ff500050ac0258016203c3a90a6a0200ff720cffffffffffffffffff0100\
    0778008a010c0880e2cfaa061080cab5ee0192010d08ffffffffffffffffff0112009a010408001200a2010b1080b6ca91feffffffff01aa\
    01150a086f726465725f69640a096c696e65732e736b75b201250a230a0161121e321c0a0208000a0911000000000000f83f0a031a01780a\
    0220000a022a00ba0100c2012a0a23747970652e676f6f676c65617069732e636f6d2f73686f702e4f726465722e4c696e6512030a0161c2\
    01330a2d747970652e676f6f676c65617069732e636f6d2f676f6f676c652e70726f746f6275662e426f6f6c56616c756512020801c20100";

const ORDER_JSON: &str = concat!(
    r#"{"order_id":"-9223372036854775808","big":"18446744073709551615","small":-1,"delta":-2,"#,
    r#""wide_delta":"-3","crc":4294967295,"offset":"-5","ratio":0.1,"limits":[1.5,"NaN","-Infinity"],"sizes":[0,300],"#,
    r#""paid":true,"note":"é\n","salt":"AP8=","states":["LOST","OPEN",7],"rank":0,"time":"2023-11-14T22:13:20.500Z","#,
    r#""lines":{"-1":{"sku":""}},"flags":{"false":""},"wait":"-0.500s","mask":"orderId,lines.sku","#,
    r#""extra":{"a":[null,1.5,"x",false,{}]},"count":"0","#,
    r#""details":[{"@type":"type.googleapis.com/shop.Order.Line","sku":"a"},"#,
    r#"{"@type":"type.googleapis.com/google.protobuf.BoolValue","value":true},{}]}"#,
);

fn order() -> Vec<u8> {
    (0..ORDER_HEX.len()).step_by(2).map(|at| u8::from_str_radix(&ORDER_HEX[at..at + 2], 16).unwrap()).collect()
}

/// A schema whose message has the single field `f` of a well-known type.
fn well_known(file: &str, name: &str) -> Schema {
    parse(&proto3(&format!("import \"google/protobuf/{file}.proto\"; message M {{ google.protobuf.{name} f = 1; }}")))
}

#[track_caller]
fn round_trip(schema: &Schema, json: &str) -> String {
    let payload = schema.encode(json).unwrap();
    assert_eq!(schema.validate(&payload), Ok(()));
    schema.decode(&payload).unwrap()
}

#[track_caller]
fn assert_fails<T>(result: Result<T, schemas::InvalidPayload>, reason: &str) {
    let message = result.map(drop).unwrap_err().to_string();
    assert!(message.contains(reason), "{message}");
}

#[test]
fn both_directions_agree_with_python() {
    let from_text = parse(ALL_TYPES);
    for schema in [parse(&base64(&serialized(&from_text))), from_text] {
        assert_eq!(schema.decode(&order()).unwrap(), ORDER_JSON);
        assert_eq!(schema.encode(ORDER_JSON).unwrap(), order());
    }
}

#[test]
fn zero_values_are_shown_but_not_written() {
    let json = concat!(
        r#"{"order_id":"0","big":"0","small":0,"delta":0,"wide_delta":"0","crc":0,"offset":"0","ratio":0.0,"#,
        r#""limits":[],"sizes":[],"paid":false,"note":"","salt":"","states":[],"lines":{},"flags":{},"details":[]}"#,
    );
    assert_eq!(parse(ALL_TYPES).decode(&[0]).unwrap(), json);
    assert_eq!(parse(ALL_TYPES).encode(json).unwrap(), [0]);
}

#[test]
fn the_alternative_input_forms_are_accepted() {
    let schema = parse(ALL_TYPES);
    for (from, to) in [
        (r#""order_id":"-9223372036854775808""#, r#""orderId":-9223372036854775808"#),
        (r#""note""#, r#""label":null,"remark""#),
        ("300", "3e2"),
        ("0.1", r#""0.1""#),
        ("AP8=", "AP8"),
        (r#""LOST""#, "-1"),
        ("22:13:20.500Z", "23:13:20.5+01:00"),
    ] {
        assert_eq!(schema.encode(&ORDER_JSON.replace(from, to)).unwrap(), order(), "{to}");
    }
}

#[test]
fn indexes_select_a_nested_message_with_imported_types() {
    let import = proto3("package lib; enum Unused { U = 0; } enum Unit { KG = 0; } message Mass { Unit unit = 1; }");
    let text = proto3(r#"import "lib.proto"; message A {} message B { message C { lib.Mass mass = 1; } }"#);
    let schema = try_parse(&text, &[("lib.proto", &import)]).unwrap();
    assert_eq!(schema.decode(&[4, 2, 0, 0x0a, 0]).unwrap(), r#"{"mass":{"unit":"KG"}}"#);
    assert_fails(schema.decode(&[2, 4]), "no message with the indexes [2]");
    assert_fails(parse(&proto3("enum E { A = 0; }")).encode("{}"), "the schema has no message");
}

#[test]
fn proto2_has_groups_extensions_and_required_fields() {
    let json = r#"{"sizes":[-1],"weights":{},"state":"OPEN","audit":{"id":"1"},"[shop.v1.offset]":-5}"#;
    assert_eq!(round_trip(&parse(ALL_CONSTRUCTS), json), json);
    let schema = parse("message M { required int32 id = 1; }");
    assert_eq!(schema.encode(r#"{"id":0}"#).unwrap(), [0, 8, 0]);
    assert_fails(schema.encode("{}"), "at $.id: the field is required");
    assert_fails(schema.decode(&[0]), "at $.id: the field is required");
}

#[test]
fn repeated_occurrences_are_merged_and_unknown_fields_are_skipped() {
    let schema = parse(&proto3(
        "message M { N n = 1; oneof o { int32 a = 2; int32 b = 3; } map<int32, int32> m = 4; }
         message N { int32 x = 1; repeated int32 y = 2; }",
    ));
    let messages = [0x0a, 4, 8, 1, 0x10, 1, 0x0a, 5, 8, 2, 0x12, 1, 2];
    let (oneof, map, unknown) = ([0x18, 1, 0x10, 2], [0x22, 2, 0x10, 1, 0x22, 2, 0x10, 2], [0x28, 1, 0x33, 0x34]);
    let payload = [&[0][..], &messages, &oneof, &map, &unknown].concat();
    assert_eq!(schema.decode(&payload).unwrap(), r#"{"n":{"x":2,"y":[1,2]},"a":2,"m":{"0":2}}"#);
}

#[test]
fn unusual_well_known_values_survive_a_round_trip() {
    for (file, name, json) in [
        ("timestamp", "Timestamp", r#"{"f":"0001-01-01T00:00:00Z"}"#),
        ("timestamp", "Timestamp", r#"{"f":{"seconds":"9223372036854775807","nanos":0}}"#),
        ("duration", "Duration", r#"{"f":{"seconds":"1","nanos":-1}}"#),
        ("field_mask", "FieldMask", r#"{"f":{"paths":["Upper"]}}"#),
        ("any", "Any", r#"{"f":{"@type":"x/Unknown","@bytes":"CAE="}}"#),
        ("struct", "Value", r#"{"f":null}"#),
        ("empty", "Empty", r#"{"f":{}}"#),
    ] {
        assert_eq!(round_trip(&well_known(file, name), json), json);
    }
    let redefined = parse(&proto3("package google.protobuf; message Value { string text = 1; }"));
    assert_eq!(round_trip(&redefined, "{}"), r#"{"text":""}"#);
}

#[test]
fn errors_name_the_path_and_the_expected_value() {
    let schema = parse(ALL_TYPES);
    for (json, reason) in [
        ("[]", "at $: expected an object for message shop.Order, found an array"),
        (r#"{"small":2147483648}"#, "at $.small: expected int32, found 2147483648"),
        (r#"{"sizes":[1,1.5]}"#, "at $.sizes[1]: expected uint32, found 1.5"),
        (r#"{"sizes":1}"#, "at $.sizes: expected an array"),
        (r#"{"states":["GONE"]}"#, "at $.states[0]: expected a value of enum shop.Order.State"),
        (r#"{"lines":{"1":{"skew":1}}}"#, "at $.lines.1.skew: message shop.Order.Line has no such field"),
        (r#"{"lines":{"x":{}}}"#, "at $.lines.x: expected int64"),
        (r#"{"order_id":1,"orderId":1}"#, "at $.orderId: the field is already set"),
        (r#"{"label":"","time":"2020-01-01T00:00:00Z"}"#, "at $.time: oneof due already has the field label"),
        (r#"{"time":"2020-13-01T00:00:00Z"}"#, "at $.time: expected an RFC 3339 timestamp"),
        (r#"{"wait":"-9223372036854775808s"}"#, "at $.wait: expected a duration"),
        (r#"{"details":[{"@type":"x/Unknown"}]}"#, "at $.details[0].@type: expected a message of the schema"),
    ] {
        assert_fails(schema.encode(json), reason);
    }
    assert_fails(schema.decode(&[0, 0x1a, 0]), "at $.small: the field has type int32 but was written with wire type 2");
}

#[test]
fn damaged_input_is_rejected_or_converted_to_a_valid_payload() {
    let (schema, order) = (parse(ALL_TYPES), order());
    for position in 0..order.len() {
        let changed =
            [0, 1, 0x0b, 0x7f, 0x80, 0xff].map(|byte| [&order[..position], &[byte], &order[position + 1..]].concat());
        for payload in changed.iter().map(Vec::as_slice).chain([&order[..position]]) {
            if let Ok(json) = schema.decode(payload) {
                round_trip(&schema, &json);
            }
        }
    }
    for (position, character) in ORDER_JSON.char_indices() {
        for text in ["", "9", "-", "é", "99999999999999999999"] {
            let json = [&ORDER_JSON[..position], text, &ORDER_JSON[position + character.len_utf8()..]].concat();
            if let Ok(payload) = schema.encode(&json) {
                assert_eq!(schema.validate(&payload), Ok(()), "{json}");
            }
        }
    }
}

#[test]
fn nesting_has_the_limit_of_validation() {
    let check = || {
        let schema = parse(&proto3("message M { repeated M m = 1; }"));
        let nested = |messages: usize| r#"{"m":["#.repeat(messages) + &"]}".repeat(messages);
        assert_eq!(round_trip(&schema, &nested(MAX_PAYLOAD_NESTING)), nested(MAX_PAYLOAD_NESTING));
        assert_fails(schema.encode(&nested(MAX_PAYLOAD_NESTING + 1)), "nested");
        assert_fails(schema.decode(&[vec![0], vec![0x13; 1_000_000]].concat()), "nested");

        // Validation does not read the content of an `Any`.
        let wrap = |value| Any { type_url: "/google.protobuf.Any".to_owned(), value }.encode_to_vec();
        let mut payload = vec![0];
        prost::encoding::bytes::encode(1, &(0..1_000).fold(Vec::new(), |inner, _| wrap(inner)), &mut payload);
        assert_fails(well_known("any", "Any").decode(&payload), "nested");
    };
    thread::Builder::new().stack_size(STACK_BYTES).spawn(check).unwrap().join().unwrap();
}

#[test]
fn sizes_and_steps_are_limited() {
    let schema = parse(&proto3(&format!("message M {{ repeated M m = 1; int32 {} = 2; }}", "x".repeat(400))));
    assert_fails(schema.decode(&[vec![0], [0x0a, 0].repeat(50_000)].concat()), "larger than 16 MiB");
    assert_fails(schema.decode(&[vec![0], [0x18, 0].repeat(5_000_001)].concat()), "too complex");
    assert_fails(schema.decode(&[0, 0x0a, 0xff, 0xff, 0xff, 0xff, 0x7f]), "truncated");
}
