//! Examples for each rule of schema resolution.

use crate::{array, incompatibilities, parse, record, with_default};

/// Each of `expected` is a kind and a path.
#[track_caller]
fn check(reader: &str, writer: &str, expected: &[&str]) {
    let found = incompatibilities(&parse(reader), &parse(writer));
    let found: Vec<_> = found.iter().map(|found| format!("{} {}", found.kind, found.path)).collect();
    assert_eq!(found, expected, "{reader} reads {writer}");
}

fn fixed(name: &str, size: u32, aliases: &str) -> String {
    format!(r#"{{"type":"fixed","name":"{name}","size":{size},"aliases":[{aliases}]}}"#)
}

#[test]
fn primitives_match_by_equality_or_promotion() {
    let readers = [
        ("null", "null"),
        ("boolean", "boolean"),
        ("int", "int long float double"),
        ("long", "long float double"),
        ("float", "float double"),
        ("double", "double"),
        ("bytes", "bytes string"),
        ("string", "bytes string"),
    ];
    for (writer, allowed) in readers {
        for (reader, _) in readers {
            let expected: &[&str] = if allowed.contains(reader) { &[] } else { &["TYPE_MISMATCH /"] };
            check(&format!("{reader:?}"), &format!("{writer:?}"), expected);
        }
    }
}

#[test]
fn every_writer_branch_must_be_readable() {
    check(r#"["null","long"]"#, r#""int""#, &[]);
    check(r#""double""#, r#"["int","float"]"#, &[]);
    check(r#""int""#, r#"["null","int"]"#, &["TYPE_MISMATCH /"]);
    check(r#"["null","int"]"#, r#"["int","string"]"#, &["MISSING_UNION_BRANCH /"]);
    check(&format!(r#"["null",{}]"#, array(r#""int""#)), &array(r#""long""#), &["TYPE_MISMATCH /1/items"]);
}

#[test]
fn the_reader_selects_the_branch_with_the_full_name() {
    let reader = format!("[{},{}]", fixed("a.F", 1, ""), fixed("b.F", 2, r#""G""#));
    check(&reader, &fixed("b.F", 2, ""), &[]);
    check(&reader, &fixed("b.F", 1, ""), &["FIXED_SIZE_MISMATCH /1/size"]);
    check(&reader, &fixed("c.F", 1, ""), &[]);
    check(&reader, &fixed("b.G", 2, ""), &[]);
}

#[test]
fn types_match_by_unqualified_name_or_reader_alias() {
    check(&fixed("a.F", 1, ""), &fixed("b.F", 1, ""), &[]);
    check(&fixed("a.F", 1, r#""G""#), &fixed("a.G", 1, ""), &[]);
    check(&fixed("a.F", 1, r#""G""#), &fixed("b.G", 1, ""), &["NAME_MISMATCH /name"]);
    check(&fixed("F", 1, ""), &fixed("G", 1, r#""F""#), &["NAME_MISMATCH /name"]);
    check(&fixed("R", 1, ""), &record(""), &["TYPE_MISMATCH /"]);
}

#[test]
fn a_removed_symbol_needs_a_valid_enum_default() {
    let symbols = |rest: &str| format!(r#"{{"type":"enum","name":"E","symbols":{rest}}}"#);
    let writer = symbols(r#"["A","B"]"#);
    check(&symbols(r#"["C","B","A"]"#), &writer, &[]);
    check(&symbols(r#"["A"],"default":"A""#), &writer, &[]);
    check(&symbols(r#"["A"]"#), &writer, &["MISSING_ENUM_SYMBOLS /symbols"]);
    check(&symbols(r#"["A"],"default":"B""#), &writer, &["MISSING_ENUM_SYMBOLS /symbols"]);
}

#[test]
fn an_added_field_needs_a_valid_default() {
    let missing = ["READER_FIELD_MISSING_DEFAULT_VALUE /fields/0"];
    check(&with_default(r#""int""#, "1"), &record(""), &[]);
    check(&record(""), &with_default(r#""int""#, "1"), &[]);
    check(&record(r#"{"name":"f","type":["null","int"]}"#), &record(""), &missing);
    check(&with_default(r#""int""#, "null"), &record(""), &missing);
    check(&with_default(r#"{"type":"enum","name":"E","symbols":["A"]}"#, r#""B""#), &record(""), &missing);
    check(&with_default(&fixed("F", 2, ""), r#""\u00ff""#), &record(""), &missing);
    check(&with_default(&fixed("F", 1, ""), r#""\u00ff""#), &record(""), &[]);
}

#[test]
fn fields_match_by_reader_alias() {
    let reader = record(r#"{"name":"g","type":"long","aliases":["f"]}"#);
    check(&reader, &record(r#"{"name":"f","type":"int"}"#), &[]);
    let both = record(r#"{"name":"g","type":"long"},{"name":"f","type":"string"}"#);
    check(&reader, &both, &["TYPE_MISMATCH /fields/0/type"]);
}

#[test]
fn recursive_types_are_compared_once() {
    let list =
        |value: &str| record(&format!(r#"{{"name":"next","type":["null","R"]}},{{"name":"v","type":{value:?}}}"#));
    check(&list("long"), &list("int"), &[]);
    check(&list("int"), &list("long"), &["TYPE_MISMATCH /fields/1/type"]);
}

#[test]
fn valid_decimals_keep_their_scale_and_can_gain_precision() {
    let decimal = |precision: u32, scale: u32| {
        format!(r#"{{"type":"bytes","logicalType":"decimal","precision":{precision},"scale":{scale}}}"#)
    };
    check(&decimal(9, 2), &decimal(9, 3), &["TYPE_MISMATCH /"]);
    check(&decimal(12, 2), &decimal(10, 2), &[]);
    check(&decimal(12, 3), &decimal(10, 2), &["TYPE_MISMATCH /"]);
    check(&decimal(10, 2), &decimal(12, 2), &["TYPE_MISMATCH /"]);
    check(&decimal(9, 0), r#"{"type":"bytes","logicalType":"decimal","precision":9}"#, &[]);
    check(&decimal(9, 2), r#""bytes""#, &[]);
    check(&decimal(9, 2), &decimal(1, 2), &[]);
}

#[test]
fn descriptions_name_the_field() {
    let reader = parse(&record(r#"{"name":"total","type":"int"},{"name":"note","type":"string"}"#));
    let found = incompatibilities(&reader, &parse(&record(r#"{"name":"total","type":"long"}"#)));
    assert_eq!(found[0].description, "The reader type int cannot read the writer type long in field total");
    assert_eq!(found[1].description, "The reader field note has no default value and is missing in the writer schema");
}
