//! Files that start with `edition`.

use crate::support::{descriptor, kinds, parse, proto3, serialized, try_parse};

/// In the printed layout.
const ORDER: &str = r#"edition = "2023";
package shop;

import "google/protobuf/go_features.proto";

option features.(pb.go).api_level = API_OPAQUE;

message Order {
  reserved 9;
  reserved old, _older;

  int32 count = 1 [default = 7];
  int32 plain = 2 [features.field_presence = IMPLICIT];
  int32 id = 3 [features.field_presence = LEGACY_REQUIRED];
  repeated int32 packed = 4;
  repeated int32 expanded = 5 [features.repeated_field_encoding = EXPANDED];
  Line line = 6 [features.message_encoding = DELIMITED];
  map<string, Line> lines = 7;

  oneof payment {
    string card = 8;
  }

  extensions 100 to 199;

  message Line {
    .shop.State state = 1;
  }
}
enum State {
  option features.enum_type = CLOSED;
  OPEN = 1;
}

extend Order {
  string note = 100;
}
"#;

const ORDER_JSON: &str =
    r#"{"count":0,"plain":0,"id":1,"packed":[1,2],"expanded":[1,2],"line":{"state":"OPEN"},"lines":{"a":{}}}"#;

/// The message index, and the bytes that Python's protobuf writes for [`ORDER_JSON`].
const ORDER_BYTES: &[u8] = b"\0\x08\0\x18\x01\x22\x02\x01\x02\x28\x01\x28\x02\x33\x08\x01\x34\x3a\x05\x0a\x01a\x12\0";

#[test]
fn features_decide_the_encoding_in_every_form_of_a_schema() {
    let schema = parse(ORDER);
    assert_eq!(schema.canonical(), ORDER);
    for text in [schema.canonical(), schema.normalized(), schema.formatted("serialized").unwrap()] {
        let parsed = parse(&text);
        parsed.check_strictly().unwrap();
        assert!(parsed.canonical().starts_with("edition = \"2023\";"), "{text}");
        assert_eq!(parsed.encode(ORDER_JSON).unwrap(), ORDER_BYTES, "{text}");
        assert_eq!(parsed.decode(ORDER_BYTES).unwrap(), ORDER_JSON, "{text}");
        assert!(parsed.validate(b"\0\x08\0").unwrap_err().to_string().contains("'id'"), "{text}");
        assert_eq!(kinds(&parsed, &schema), [""; 0]);
    }
}

#[test]
fn fields_inherit_the_features_of_their_file_except_in_maps() {
    let schema = parse(
        "edition = '2023'; option features = { field_presence: IMPLICIT message_encoding: DELIMITED };
        message M { int32 a = 1; int32 b = 2 [(x) = { y { z: 1 } }, features.field_presence = EXPLICIT]; M c = 3;
            map<int32, M> d = 4; }",
    );
    let payload = schema.encode(r#"{"a":0,"b":0,"c":{},"d":{"1":{}}}"#).unwrap();
    assert_eq!(payload, b"\0\x10\0\x1b\x1c\x22\x04\x08\x01\x12\0");
}

#[test]
fn a_schema_can_move_to_an_edition() {
    let edition = |field: &str| parse(&format!("edition = '2023'; message M {{ M next = 1 {field}; }}"));
    let old = parse(&proto3("message M { M next = 1; }"));
    assert_eq!([kinds(&edition(""), &old), kinds(&old, &edition(""))], [[""; 0]; 2]);
    assert_eq!(kinds(&edition("[features.message_encoding = DELIMITED]"), &old), ["FIELD_KIND_CHANGED"]);
    assert_eq!(kinds(&edition("[features.field_presence = LEGACY_REQUIRED]"), &old), ["REQUIRED_FIELD_ADDED"]);
    assert!(parse("edition = '2023'; enum E { A = 1; }").check_strictly().is_err());
    try_parse(&proto3("import 'a'; message M { A a = 1; }"), &[("a", "edition = '2023'; message A { bool b = 1; }")])
        .unwrap();
}

#[test]
fn edition_2024_keeps_visibility_and_option_imports() {
    let text = "edition = \"2024\";\n\nimport option \"confluent/meta.proto\";\n\nlocal message M {\n  local export = 1;\n\n  \
        message local {}\n  export enum E {\n    A = 0;\n  }\n}\n";
    let schema = parse(text);
    assert_eq!(schema.canonical(), text);
    assert_eq!(parse(&schema.formatted("serialized").unwrap()).normalized(), schema.normalized());
}

#[test]
fn the_descriptor_keeps_every_feature() {
    let schema = parse(
        "edition = '2024'; import option 'google/protobuf/cpp_features.proto';
        option features.enforce_naming_style = STYLE_LEGACY; option features.(pb.cpp).string_type = VIEW;
        message M { string a = 1 [features.utf8_validation = NONE]; map<string, string> b = 2; }",
    );
    // The options of the first field, as protoc encodes them.
    assert!(serialized(&schema).windows(5).any(|bytes| bytes == b"\xaa\x01\x02\x20\x03"));
    assert!(descriptor(&schema).dependency.is_empty());
    let text = parse(&schema.formatted("serialized").unwrap()).normalized();
    assert_eq!(text, schema.normalized());
    assert!(["import option", "STYLE_LEGACY", "VIEW", "NONE"].iter().all(|word| text.contains(word)), "{text}");
}
