//! A sink takes the meaning of a record from a schema, a capture or an option, or else rejects it.

use serde_json::json;

use super::{Fixture, header};

/// A table's columns, the sink's options, the keys and values, the rows, and the start of each dead letter's message.
type Case<'c> = (&'c str, &'c str, Vec<(Vec<u8>, Vec<u8>)>, &'c str, &'c [&'c str]);

fn values(values: &[&str]) -> Vec<(Vec<u8>, Vec<u8>)> {
    keyed(&Vec::from_iter(values.iter().map(|value| ("", *value))))
}

fn keyed<K: AsRef<[u8]>>(records: &[(K, &str)]) -> Vec<(Vec<u8>, Vec<u8>)> {
    records.iter().map(|(key, value)| (key.as_ref().into(), value.as_bytes().into())).collect()
}

fn event(field: &str) -> Vec<(Vec<u8>, Vec<u8>)> {
    values(&[&format!(r#"{{"op": "c", "before": null, "after": {{"id": 1, "v": {field}}}, "source": {{}}}}"#)])
}

/// `setup` runs in the transaction that creates the sinks.
async fn check(test: &mut Fixture, cases: Vec<Case<'_>>, setup: &str) {
    let mut sinks = String::new();
    for (number, (columns, options, ..)) in cases.iter().enumerate() {
        test.sql.run(&format!("SELECT @create_topic('t{number}', 1); CREATE TABLE t{number} ({columns})")).await;
        sinks += &format!("SELECT @sink('t{number}', 't{number}', 'rejected', name => 't{number}' {options});");
    }
    let records = cases.iter().enumerate().map(|(number, case)| (format!("t{number}"), &case.2[..]));
    test.produce_all(&Vec::from_iter(records)).await;
    test.sql.run(&format!("SELECT @create_topic('rejected', 1); {sinks} {setup}")).await;
    test.sql.settle().await;
    let letters = test.records("rejected");
    let mut failures = Vec::new();
    for (number, (columns, options, _, rows, errors)) in cases.iter().enumerate() {
        let own = letters.iter().filter(|letter| header(letter, "__dlq.errors.group") == Some(format!("t{number}")));
        let messages = Vec::from_iter(own.map(|letter| header(letter, "__dlq.errors.message").unwrap()));
        let found = test.sql.text(&format!("string_agg(t::text, ' ') FROM (TABLE t{number} ORDER BY 1) t")).await;
        if found != *rows
            || messages.len() != errors.len()
            || messages.iter().zip(*errors).any(|(message, part)| !message.contains(part))
        {
            failures.push(format!("{number} ({columns}){options}: {found} {messages:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

const DECIMAL: &str = "id int PRIMARY KEY, v numeric(12,2)";
const STAMP: &str = "id int PRIMARY KEY, v timestamp";
const DATE: &str = "id int PRIMARY KEY, v date";
const BYTES: &str = "id int PRIMARY KEY, v bytea";
const TEXT: &str = "id int PRIMARY KEY, v text";
const MILLIS: &str = ", time_unit => 'milliseconds'";
const TIME: &str = r#"(1,"2023-11-14 22:13:20.123")"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_value_without_a_type_needs_an_option() {
    let plain = |field: &str| values(&[&format!(r#"{{"id": 1, "v": {field}}}"#)]);
    let needs_unit = &["column v is a number without a unit; set time_unit"];
    let cases: Vec<Case<'_>> = vec![
        (DECIMAL, "", event(r#""1500""#), "", &["column v can be Base64 of an unknown scale; set decimal_format"]),
        (DECIMAL, "", event(r#""BNI=""#), "", &["set decimal_format"]),
        (DECIMAL, "", event(r#""15.5""#), "(1,15.50)", &[]),
        (DECIMAL, "", plain(r#""1500""#), "(1,1500.00)", &[]),
        (DECIMAL, ", decimal_format => 'text'", event(r#""1500""#), "(1,1500.00)", &[]),
        (DECIMAL, ", decimal_format => 'base64'", event(r#""BNI=""#), "(1,12.34)", &[]),
        (DECIMAL, r#", column_formats => '{"v": "base64:1"}'"#, event(r#""BNI=""#), "(1,123.40)", &[]),
        ("id int PRIMARY KEY, v numeric", ", decimal_format => 'base64'", event(r#""BNI=""#), "", &["base64:SCALE"]),
        (DECIMAL, "", plain(r#"{"scale": 2, "value": "1500"}"#), "", &["invalid input syntax"]),
        (STAMP, "", event("1700000000123"), "", needs_unit),
        (STAMP, MILLIS, event("1700000000123"), TIME, &[]),
        (STAMP, MILLIS, plain("1.700000000123E12"), TIME, &[]),
        (STAMP, MILLIS, plain(r#""1700000000123""#), TIME, &[]),
        (STAMP, ", time_unit => 'seconds'", plain("1700000000.123"), TIME, &[]),
        (STAMP, ", time_unit => 'adaptive'", event("1700000000123000"), TIME, &[]),
        (STAMP, "", event(r#""+292278994-08-16T23:00:00Z""#), "(1,infinity)", &[]),
        (DATE, "", event(r#""-5877611-06-22Z""#), "(1,-infinity)", &[]),
        ("id int PRIMARY KEY, v time", "", plain("123456"), "", needs_unit),
        ("id int PRIMARY KEY, v interval", "", plain("5000000"), "", needs_unit),
        (DATE, MILLIS, event("20455"), "(1,2026-01-02)", &[]),
        (DATE, MILLIS, plain("20455"), "", &["set column_formats, or value_format"]),
        (DATE, MILLIS, plain("1767312000000"), "(1,2026-01-02)", &[]),
        (DATE, ", value_format => 'debezium'", plain("20455"), "(1,2026-01-02)", &[]),
        (DATE, "", [plain(r#""01/02/03""#), plain(r#""today""#)].concat(), "", &["ISO 8601", "ISO 8601"]),
        (
            "id int PRIMARY KEY, v bigint",
            "",
            [plain("1.0E7"), plain("1.25E1")].concat(),
            "(1,10000000)",
            &["column v is not an integer"],
        ),
        (STAMP, "", plain(r#""2026-01-02 10:00 IST""#), "", &["ISO 8601"]),
        ("id int PRIMARY KEY, v time", "", plain(r#""10:00:00+02:00""#), "", &["timetz"]),
        (BYTES, "", plain(r#""AAEC""#), r#"(1,"\\x000102")"#, &[]),
        (BYTES, "", plain(r#""deadbeef""#), "", &["set column_formats to base64, hex or text"]),
        (BYTES, r#", column_formats => '{"v": "hex"}'"#, plain(r#""deadbeef""#), r#"(1,"\\xdeadbeef")"#, &[]),
    ];
    check(&mut Fixture::start("").await, cases, "").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_sink_keeps_debeziums_defaults_unless_a_value_contradicts_them() {
    let cases: Vec<Case<'_>> = vec![
        (DECIMAL, "", [event(r#""BNI=""#), event(r#""1500""#)].concat(), "(1,12.34)", &["set decimal_format"]),
        (STAMP, "", [event("1700000000123000"), event("1700000000123")].concat(), TIME, &["set time_unit"]),
    ];
    let mut test = Fixture::start("").await;
    check(&mut test, cases, r#"UPDATE @kafka_connector SET state = '{"assumes_defaults": true}'"#).await;
    test.sql.wait_for_warning("set time_unit").await;
    test.sql
        .run("SELECT @sink('t0', 't0', decimal_format => 'base64'), @sink('t1', 't1', time_unit => 'adaptive')")
        .await;
    assert_eq!(test.sql.warnings().await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_has_one_meaning() {
    let (integer, serial) = (", key_format => 'integer'", "id serial PRIMARY KEY, v text");
    let java =
        keyed(&[(1234_i32.to_be_bytes(), r#"{"id": 1234}"#), (*b"1234", r#"{"id": 825373492}"#), (*b"1234", "")]);
    let longs = keyed(&[
        ((-5_i64).to_be_bytes(), r#"{"v": "a"}"#),
        (7_i64.to_be_bytes(), r#"{"v": "b"}"#),
        (7_i64.to_be_bytes(), ""),
    ]);
    let sevens = keyed(&[("7", r#"{"v": "a"}"#), ("7", r#"{"v": "b"}"#), ("1", "")]);
    let orders = keyed(&[("9", r#"{"id": 2}"#), ("2", r#"{"id": 3}"#), ("2", "")]);
    let other = &["the key is not the value of column id; set key_format"];
    let cases: Vec<Case<'_>> = vec![
        (TEXT, "", java.clone(), "(1234,) (825373492,)", other),
        (TEXT, integer, java, "(1234,)", &[]),
        (
            TEXT,
            "",
            keyed(&[("", r#"{"id": 1234}"#), ("1234", "")]),
            "(1234,)",
            &["text or a binary integer; set key_format"],
        ),
        (TEXT, ", key_format => 'text'", keyed(&[("", r#"{"id": 1234}"#), ("1234", "")]), "", &[]),
        (TEXT, "", keyed(&[("1234", r#"{"id": 1234}"#), ("1234", "")]), "", &[]),
        (TEXT, integer, longs.clone(), "(-5,a)", &[]),
        (TEXT, "", longs, "", &["key_format", "key_format", "key_format"]),
        (serial, "", sevens.clone(), "(1,a) (2,b)", other),
        (serial, ", key_format => 'text'", sevens, "(7,b)", &[]),
        (serial, "", keyed(&[("7", r#"{"id": 7}"#), ("8", r#"{"v": "b"}"#), ("7", "")]), "(8,b)", &[]),
        (
            "id text PRIMARY KEY, v text",
            "",
            keyed(&[("a", r#"{"v": "x"}"#), (r#""a""#, ""), ("\u{2}\u{2}\u{3}\u{4}", "{\"v\": 1}")]),
            "(a,x)",
            &["set key_format", "set key_format"],
        ),
        (TEXT, "", orders.clone(), "(2,) (3,)", other),
        (TEXT, ", key_format => 'text'", orders.clone(), "(2,) (3,)", other),
        (TEXT, ", key_format => 'none'", orders.clone(), "(2,) (3,)", &[]),
        (TEXT, ", key_column => 'v'", orders, "(2,9) (3,2)", &["no value for key column id"]),
        (TEXT, "", keyed(&[(r#"{"id": 9}"#, r#"{"id": 2}"#), (r#"{"id": 2}"#, "")]), "(2,)", other),
        (
            "v text PRIMARY KEY",
            "",
            keyed(&[("", r#"{"v": ""}"#), (r#"{"id": 1}"#, r#"{"op": "d", "before": {"id": 1, "v": ""}}"#)]),
            r#"("")"#,
            &["REPLICA IDENTITY FULL"],
        ),
        (
            "v date PRIMARY KEY, large text",
            "",
            keyed(&[
                (r#"{"id": 1}"#, r#"{"op": "c", "after": {"id": 1, "v": 0, "large": "__debezium_unavailable_value"}}"#),
                (r#"{"id": 2}"#, r#"{"op": "u", "before": null, "after": {"id": 2, "v": 1, "large": ""}}"#),
                (r#"{"id": 2}"#, r#"{"op": "d", "before": {"id": 2, "v": 0}}"#),
            ]),
            r#"(1970-01-01,) (1970-01-02,"")"#,
            &["REPLICA IDENTITY FULL"],
        ),
    ];
    let mut test = Fixture::start("").await;
    check(&mut test, cases, "").await;
    let warnings = test.sql.warnings().await;
    assert!(
        warnings.contains("lacks the value of column large") && warnings.contains("update of column v"),
        "{warnings}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_fill_only_their_own_columns() {
    let mut test = Fixture::start("").await;
    let fixed = json!({"type": "record", "name": "R", "namespace": "a.b", "fields": [
        {"name": "id", "type": "int"}, {"name": "first", "type": {"type": "fixed", "name": "Hash", "size": 2}},
        {"name": "v", "type": ["null", "Hash"]}, {"name": "day", "type": ["null", "string", {"type": "int", "logicalType": "date"}]}]});
    let id = test.gateway.registry().register("fixed", &json!({"schema": fixed.to_string()}));
    let avro = vec![(Vec::new(), [&[0][..], &id.to_be_bytes(), b"\x02ab\x02cd\x04\x02"].concat())];
    let flattened = values(&[r#"{"id": 1, "__deleted": "false"}"#, r#"{"id": 1, "__deleted": "true"}"#]);
    let audit = values(&[r#"{"id": 1, "op": "d", "before": {"id": 2}}"#]);
    let prices = "id int PRIMARY KEY, price int, note text, created int DEFAULT 0";
    let updates = values(&[r#"{"id": 1, "price": 2, "note": "a"}"#, r#"{"id": 1, "price": 3}"#]);
    let cases: Vec<Case<'_>> = vec![
        (TEXT, "", flattened.clone(), "", &[]),
        ("id int PRIMARY KEY, __deleted boolean", "", flattened, "(1,t)", &[]),
        (
            r#"id int PRIMARY KEY, "住所1" text, "größe" int"#,
            "",
            values(&[r#"{"id": 1, "名前1": "a", "Größe": 2}"#]),
            "(1,,2)",
            &[],
        ),
        ("id int PRIMARY KEY, a_b int, ab int", "", values(&[r#"{"id": 1, "aB": 1}"#]), "", &["ambiguous"]),
        ("id int PRIMARY KEY, ab int", "", values(&[r#"{"id": 1, "aB": 1, "a_b": 2}"#]), "", &["ambiguous"]),
        ("id int PRIMARY KEY, v bytea, day date", "", avro, r#"(1,"\\x6364",1970-01-02)"#, &[]),
        ("id int PRIMARY KEY, op text", "", audit.clone(), "", &["set value_format"]),
        ("id int PRIMARY KEY, op text", ", value_format => 'json'", audit, "(1,d)", &[]),
        (prices, "", updates.clone(), "(1,3,,7)", &[]),
        (prices, ", partial_updates => true", updates.clone(), "(1,3,a,7)", &[]),
        (prices, ", partial_updates => false", updates, "(1,3,,0)", &[]),
        (
            "id int PRIMARY KEY, a int NOT NULL, b int",
            ", partial_updates => true",
            values(&[r#"{"id": 1, "a": 1}"#, r#"{"id": 1, "b": 2}"#, r#"{"id": 2, "b": 2}"#]),
            "(1,1,2)",
            &["null value in column \"a\""],
        ),
    ];
    let own_rows = String::from_iter([8, 9, 10].map(|table| format!("INSERT INTO t{table} VALUES (1, 1, 'own', 7);")));
    check(&mut test, cases, &own_rows).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_renamed_source_column_keeps_the_copys_values_and_is_reported() {
    let mut test = Fixture::start(
        "CREATE TABLE t (id int PRIMARY KEY, v text, n int); INSERT INTO t VALUES (1, 'a', 1); \
         CREATE TABLE copy (LIKE t INCLUDING ALL); SELECT @capture('t', 't', name => 'c'); SELECT @sink('t', 'copy', name => 's')",
    )
    .await;
    test.sql.wait_for_rows("copy", "(1,a,1)").await;
    test.sql.run("ALTER TABLE t RENAME v TO w; SELECT @resume_connector('s')").await;
    test.sql.wait_for_warning("column w was renamed").await;
    test.sql.run("UPDATE t SET w = 'b', n = 2").await;
    test.sql.wait_for_rows("copy", "(1,a,2)").await;
    test.sql.wait_for_warning("no longer have a field for column v").await;
    test.sql.run("ALTER TABLE copy RENAME v TO w").await;
    test.sql.wait_for_warning("column w was added after").await;
    assert_eq!(
        (test.sql.resync("c", false).await, test.sql.resync("s", false).await),
        ("0 0 0 0".into(), "0 1 0 0".into())
    );
    test.sql.assert_equal("t", "copy").await;
    assert_eq!(test.sql.warnings().await, "");
}
