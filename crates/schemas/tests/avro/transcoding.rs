//! Conversion between binary data and JSON.

use std::thread;

use schemas::limits::{MAX_PAYLOAD_NESTING, MAX_TRANSCODED_BYTES, STACK_BYTES};

use crate::{array, long, parse, record, with_default};

const ALL_TYPES: &str = include_str!("all_types.avsc");

/// Written by fastavro 1.14.
const ORDER_HEX: &str = "\
    feffffffffffffffff010501cdcccc3d06000000000000f83f000000000000f87f000000000000f0ff000208c3a9220a020400ff616224fe\
    95316f5200aa14cbdc866aa9176f5fc5c6fffffffb4831323365343536372d653839622d313264332d613435362d34323636313431373430\
    3030123e4567e89b12d3a45642661417400080a0abfef96206027a000261020e026d04027800";

const ORDER_JSON: &str = concat!(
    r#"{"id":9223372036854775807,"count":-3,"paid":true,"ratio":0.1,"limits":[1.5,"NaN","-Infinity"],"note":"é\"\n","#,
    r#""state":"CLOSED","salt":"\u0000ÿ","code":"ab","total":"-1234567890123456789012345678901234567890.50","#,
    r#""fee":"-0.005","token":"123e4567-e89b-12d3-a456-426614174000","trace":"123e4567-e89b-12d3-a456-426614174000","#,
    r#""time":1700000000000,"tags":{"z":null,"a":7,"m":{"name":"x"}}}"#,
);

const DECIMAL: &str = r#"{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}"#;

fn order() -> Vec<u8> {
    (0..ORDER_HEX.len()).step_by(2).map(|at| u8::from_str_radix(&ORDER_HEX[at..at + 2], 16).unwrap()).collect()
}

/// The records `T0` to `T40`. Each has two fields of the record before it.
fn doubling_records() -> String {
    (0..40).fold(r#"{"type":"record","name":"T0","fields":[]}"#.to_owned(), |inner, index| {
        let fields =
            format!(r#"{{"name":"a","type":{inner},"default":{{}}}},{{"name":"b","type":"T{index}","default":{{}}}}"#);
        format!(r#"{{"type":"record","name":"T{}","fields":[{fields}]}}"#, index + 1)
    })
}

#[track_caller]
fn assert_not_encoded(schema: &str, json: &str, reason: &str) {
    let message = parse(schema).encode(json).map(drop).unwrap_err().to_string();
    assert!(message.contains(reason), "{message}");
}

#[track_caller]
fn assert_not_decoded(schema: &str, payload: &[u8], reason: &str) {
    let message = parse(schema).decode(payload).map(drop).unwrap_err().to_string();
    assert!(message.contains(reason), "{message}");
}

#[test]
fn both_directions_agree_with_fastavro() {
    let schema = parse(ALL_TYPES);
    assert_eq!(schema.decode(&order()).unwrap(), ORDER_JSON);
    assert_eq!(schema.encode(ORDER_JSON).unwrap(), order());
}

#[test]
fn top_level_bytes_have_no_length() {
    assert_eq!(parse(r#""bytes""#).decode(b"raw").unwrap(), r#""raw""#);
    assert_eq!(parse(r#""bytes""#).encode(r#""raw""#).unwrap(), b"raw");
}

#[test]
fn blocks_with_sizes_are_decoded() {
    let payload = [long(-2), long(2), vec![1, 2], long(1), vec![3, 0]].concat();
    assert_eq!(parse(&array(r#""int""#)).decode(&payload).unwrap(), "[-1,1,-2]");
}

#[test]
fn a_union_takes_the_first_branch_that_fits_or_the_named_branch() {
    let records = r#"[{"type":"record","name":"n.A","fields":[{"name":"x","type":"int"}]},
        {"type":"record","name":"n.B","fields":[{"name":"x","type":"long"}]}]"#;
    for (schema, json, branch) in [
        (r#"["int","long","double"]"#, "1", 0),
        (r#"["int","long","double"]"#, "4294967296", 1),
        (r#"["int","long","double"]"#, "1.0", 2),
        (r#"["int","long"]"#, r#"{"long":1}"#, 1),
        (r#"["float","double"]"#, "0.1", 0),
        (r#"["float","double"]"#, "0.123456789012", 1),
        (r#"["float","double","long"]"#, "9007199254740993", 2),
        (r#"["null","float"]"#, "0.123456789012", 1),
        (r#"[{"type":"enum","name":"E","symbols":["A"]},"string"]"#, r#""B""#, 1),
        (r#"["string",{"type":"map","values":"string"}]"#, r#"{"string":"a"}"#, 1),
        (records, r#"{"x":1}"#, 0),
        (records, r#"{"x":4294967296}"#, 1),
        (records, r#"{"n.B":{"x":1}}"#, 1),
        (records, r#"{"B":{"x":1}}"#, 1),
    ] {
        let payload = parse(schema).encode(json).unwrap();
        assert_eq!(payload[..1], long(branch), "{schema} {json}");
        assert_eq!(parse(schema).validate(&payload), Ok(()));
    }
}

#[test]
fn omitted_fields_take_their_defaults() {
    let inner = r#"{"type":"record","name":"I","fields":[{"name":"x","type":"int","default":3}]}"#;
    for (field_type, default, expected) in [
        (r#"["null","int"]"#, "null", "null"),
        (r#"["null","int"]"#, "1", "1"),
        (r#""double""#, r#""NaN""#, r#""NaN""#),
        (DECIMAL, r#""1""#, r#""0.49""#),
        (inner, r#"{"ignored":1}"#, r#"{"x":3}"#),
    ] {
        let schema = parse(&with_default(field_type, default));
        assert_eq!(schema.decode(&schema.encode("{}").unwrap()).unwrap(), format!(r#"{{"f":{expected}}}"#));
    }
}

#[test]
fn decimals_are_never_rounded() {
    let schema = parse(DECIMAL);
    for (json, text) in
        [("12.3", "12.30"), ("-1e1", "-10.00"), (r#""0.0100""#, "0.01"), ("-0", "0.00"), ("1.28", "1.28")]
    {
        assert_eq!(schema.decode(&schema.encode(json).unwrap()).unwrap(), format!("{text:?}"));
    }
    for json in ["0.001", "100", r#""1e2000000000""#, r#""1e-2000000000""#, r#""""#, r#""1_0""#, r#""--1""#] {
        assert_not_encoded(DECIMAL, json, "expected a decimal with precision 4 and scale 2");
    }
}

#[test]
fn errors_name_the_path_and_the_expected_value() {
    for (from, to, reason) in [
        (r#""count":-3"#, r#""count":2147483648"#, "at $.count: expected int, found 2147483648"),
        (r#""count":-3,"#, "", "at $.count: the field is missing and has no default; expected int"),
        (r#""count""#, r#""cuont""#, "at $.cuont: record shop.Order has no such field"),
        ("0.1", "1e39", "at $.ratio: expected float"),
        (r#""NaN""#, "null", "at $.limits[1]: expected double, found null"),
        ("CLOSED", "LOST", r#"at $.state: expected enum shop.State (OPEN, CLOSED), found "LOST""#),
        ("ÿ", "€", "at $.salt: expected bytes"),
        (r#""ab""#, r#""a""#, "at $.code: expected fixed shop.Code (a string of 2"),
        ("123e", "123", "at $.token: expected a UUID"),
        (r#""a":7"#, r#""a":true"#, "at $.tags.a: expected one of [null, long, record shop.Tag], found true"),
        (r#""name":"x""#, r#""name":1"#, "at $.tags.m.name: expected string, found 1"),
        ("}}}", "}}", "invalid JSON"),
    ] {
        assert_not_encoded(ALL_TYPES, &ORDER_JSON.replace(from, to), reason);
    }
    assert_not_decoded(ALL_TYPES, &order()[..order().len() - 2], "at $.tags.m.name: the payload ends inside");
}

#[test]
fn a_damaged_payload_is_decoded_only_if_it_is_valid() {
    let (schema, order) = (parse(ALL_TYPES), order());
    for position in 0..order.len() {
        assert!(schema.decode(&order[..position]).is_err());
        for byte in [0, 1, 2, 0x7f, 0x80, 0xff] {
            let mut payload = order.clone();
            payload[position] = byte;
            let decoded = schema.decode(&payload);
            assert_eq!(decoded.is_ok(), schema.validate(&payload).is_ok(), "{payload:?}");
            if let Ok(encoded) = decoded.and_then(|json| schema.encode(&json)) {
                assert_eq!(schema.validate(&encoded), Ok(()));
            }
        }
    }
}

#[test]
fn nesting_has_the_limit_of_validation() {
    let check = || {
        let text = record(r#"{"name":"next","type":["null","R"]}"#);
        let (schema, payload) = (parse(&text), |records: usize| [vec![2; records - 1], vec![0]].concat());
        let deepest = schema.decode(&payload(MAX_PAYLOAD_NESTING)).unwrap();
        assert_eq!(schema.encode(&deepest).unwrap(), payload(MAX_PAYLOAD_NESTING));
        assert_not_decoded(&text, &payload(MAX_PAYLOAD_NESTING + 1), "nested");
        assert_not_encoded(&text, &format!(r#"{{"next":{deepest}}}"#), "nested");
        assert_not_encoded(&text, &"[".repeat(1_000_000), "nested");
        assert_not_decoded(&record(r#"{"name":"f","type":"R"}"#), &[], "nested");
    };
    thread::Builder::new().stack_size(STACK_BYTES).spawn(check).unwrap().join().unwrap();
}

#[test]
fn sizes_are_limited() {
    assert_not_decoded(&array(r#""null""#), &[long(2_000_000_000), long(0)].concat(), "larger than 16 MiB");
    assert_not_decoded(&doubling_records(), &[], "larger than 16 MiB");
    assert_not_decoded(r#""string""#, &long(i64::MAX), "ends inside");
    assert_not_decoded(DECIMAL, &vec![1; 1 << 20], "more than 1000 digits");
    let huge = r#"{"type":"fixed","name":"F","size":50000000,"logicalType":"decimal","precision":1}"#;
    assert_not_encoded(huge, "1", "larger than 16 MiB");
    let wide = array(r#"{"type":"bytes","logicalType":"decimal","precision":1000}"#);
    assert_not_encoded(&wide, &format!("[{}0]", r#""1e999","#.repeat(15_000)), "too complex");
    assert_not_encoded(r#""string""#, &" ".repeat(MAX_TRANSCODED_BYTES + 1), "larger than 16 MiB");
    assert_not_encoded(&array(r#""int""#), &format!("[{}0]", "0,".repeat(3_000_000)), "too many items");
}

#[test]
fn exponential_work_is_stopped() {
    assert_not_encoded(&doubling_records(), "{}", "too complex");
    // Either record fails only after its first field has been encoded.
    let fields = |next: &str| format!(r#""fields":[{{"name":"next","type":{next}}},{{"name":"x","type":"int"}}]"#);
    let inner = format!(r#"["null","A",{{"type":"record","name":"B",{}}}]"#, fields(r#"["null","A","B"]"#));
    let schema = format!(r#"{{"type":"record","name":"A",{}}}"#, fields(&inner));
    assert_not_encoded(&schema, &format!("{}null{}", r#"{"next":"#.repeat(60), "}".repeat(60)), "too complex");
}
