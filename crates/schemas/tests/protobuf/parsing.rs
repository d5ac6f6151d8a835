//! Input forms, imports, leniency and error messages.

use prost::Message;
use prost_types::FileDescriptorProto;

use crate::support::{base64, descriptor, error, parse, proto3, try_parse};

#[test]
fn errors_have_a_position() {
    for (body, expected) in [
        ("message M {\n  string a = ;\n}", "line 3, column 14: expected an integer, but found ';'"),
        ("message M {\n  /* c */ Other a = 1;\n}", "line 3, column 11: name 'Other' is not defined"),
        ("message M { bool a = 1;\nbool b = 1; }", "line 3, column 10: field number '1' is already used"),
        ("import \"x.proto\";", "line 2, column 1: import 'x.proto' is not among the schema's references"),
        ("option a = \"x;", "line 2, column 12: unterminated string"),
        ("/* x", "line 2, column 1: unterminated comment"),
    ] {
        assert_eq!(error(&proto3(body)), expected);
    }
}

#[test]
fn invalid_schemas_are_rejected() {
    for (text, expected) in [
        (" ", "empty"),
        ("word", "neither .proto text nor"),
        ("// c\nedition = \"2022\";", "line 2, column 11: unknown edition"),
        ("edition = '2023'; message M { optional bool a = 1; }", "features.field_presence"),
        ("enum E {}", "has no values"),
        ("enum E { A = 0; A = 1; }", "twice"),
        ("enum E { A = 0; } message M { optional E e = 1 [default = B]; }", "invalid default"),
        ("message M { reserved 5 to 2; }", "invalid range"),
        ("message M { option map_entry = true; }", "map entry"),
        ("option (a) = { 1: };", "malformed"),
    ] {
        assert!(error(text).contains(expected), "{text}: {}", error(text));
    }
    let edition = FileDescriptorProto { syntax: Some("editions".into()), ..FileDescriptorProto::default() };
    assert!(error(&base64(&edition.encode_to_vec())).contains("unknown edition"));
}

#[test]
fn a_descriptor_cannot_have_text_in_a_name() {
    let mut file = descriptor(&parse("message M {}"));
    file.message_type[0].name = Some("A {} message B".into());
    assert!(error(&base64(&file.encode_to_vec())).contains("not a valid name"));
}

#[test]
fn schemas_that_confluent_accepts_are_accepted() {
    for body in [
        "enum A { UNKNOWN = 0; } enum B { UNKNOWN = 0; }",
        "message M { string user_id = 1; string userId = 2; }",
        "message M { string a = 1 [(undefined.option) = { b: 1 }]; }",
        "import \"google/type/date.proto\"; import \"google/type/date.proto\";",
        "/* a /* b */ message M { reserved \"_id\", \"Rate\"; }",
    ] {
        let schema = parse(&proto3(body));
        schema.check_strictly().unwrap();
        assert_eq!(parse(&schema.canonical()).canonical(), schema.canonical());
    }
    assert!(parse("message M { reserved '_id', 'Rate'; }").canonical().contains(r#"reserved "_id", "Rate";"#));
}

#[test]
fn a_single_extension_number_can_have_options() {
    let text = parse("message M { extensions 1 to 2, 5[a = 1]; }").canonical();
    assert!(text.contains("extensions 1 to 2 [a = 1];\n  extensions 5 [a = 1];"), "{text}");
    assert_eq!(parse(&text).canonical(), text);
}

#[test]
fn some_rules_apply_only_to_new_schemas() {
    for (body, expected) in [
        ("enum E { A = 1; }", "must be 0"),
        ("enum E { A = 0; B = 0; }", "allow_alias"),
        ("enum E { reserved 1 to 2; A = 0; B = 2; }", "reserved number 2"),
        ("message M { reserved 1 to 9, 2; bool a = 9; }", "reserved number 9"),
        ("message M { reserved \"a\"; bool a = 1; }", "reserved name"),
    ] {
        assert!(parse(&proto3(body)).check_strictly().unwrap_err().to_string().contains(expected), "{body}");
    }
    parse(&proto3("message M { reserved 1 to 9; bool a = 10; }")).check_strictly().unwrap();
}

#[test]
fn built_in_files_need_no_reference() {
    let google_types =
        "Date TimeOfDay DayOfWeek Month Money LatLng Color Decimal Fraction Quaternion DateTime Expr Interval";
    let google_types = google_types
        .split(' ')
        .map(|name| (format!("google/type/{}", name.to_lowercase()), format!("google.type.{name}")));
    let others = [
        ("google/type/postal_address", "google.type.PostalAddress"),
        ("google/type/calendar_period", "google.type.CalendarPeriod"),
        ("google/type/phone_number", "google.type.PhoneNumber"),
        ("google/type/localized_text", "google.type.LocalizedText"),
        ("google/protobuf/struct", "google.protobuf.Struct"),
        ("google/protobuf/api", "google.protobuf.Api"),
        ("confluent/meta", "confluent.Meta"),
        ("confluent/type/decimal", "confluent.type.Decimal"),
        ("confluent/types/decimal", "confluent.type.Decimal"),
        ("confluent/type/variant", "confluent.type.Variant"),
    ];
    for (path, name) in google_types.chain(others.map(|(path, name)| (path.to_owned(), name.to_owned()))) {
        parse(&proto3(&format!("import \"{path}.proto\"; message M {{ {name} value = 1; }}")));
    }
}

#[test]
fn a_dependency_replaces_a_built_in_file() {
    let text = proto3("import \"google/type/date.proto\"; message M { Day day = 1; }");
    try_parse(&text, &[("google/type/date.proto", "message Day {}")]).unwrap();
}

#[test]
fn dependencies_can_be_descriptors() {
    let dependency = parse("package p; message A {}").formatted("serialized").unwrap();
    let schema = try_parse(&proto3("import 'a.proto'; message M { p.A a = 1; }"), &[("a.proto", &dependency)]).unwrap();
    assert_eq!(descriptor(&schema).message_type[0].field[0].type_name(), ".p.A");
}

#[test]
fn only_public_imports_are_transitive() {
    let parse_with = |c| {
        let dependencies = [("a", "message A {}"), ("b", "import public 'a';"), ("c", c)];
        try_parse(&proto3("import 'c'; message M { A a = 1; }"), &dependencies)
    };
    parse_with("import public 'b';").unwrap();
    assert!(parse_with("import 'b';").unwrap_err().to_string().contains("'A' is not defined"));
    assert_eq!(
        parse_with("import public 'c';").unwrap_err().to_string(),
        "in import 'c': line 1, column 1: import 'c' is circular"
    );
}
