//! Generates the script from which the SQL function `create_topic` takes the valid values of topic configurations.

use super::{
    definition::{ConfigDef, Rule},
    topic,
};

const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../sql/topics/R__topic_config_rules.sql");

const HEADER: &str = "\
-- Generated from crates/gateway/src/config_resource/topic.rs. Do not edit; see sql/README.md.

-- step: the valid values of each topic configuration
-- A NULL bound is the limit of bigint.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_topic_config_rules()
RETURNS TABLE (name text, kind text, minimum int, maximum int, words text[])
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    VALUES
";

fn row(config: &ConfigDef) -> String {
    let null = || "NULL".to_owned();
    let bound = |value: i64| match value {
        i64::MIN | i64::MAX => null(),
        _ => i32::try_from(value).expect("the function returns its bounds as int").to_string(),
    };
    let array = |words: &[&str]| format!("'{{{}}}'::text[]", words.join(","));
    let (kind, minimum, maximum, words) = match config.rule {
        Rule::Integer(minimum, maximum) => ("integer", bound(minimum), bound(maximum), null()),
        Rule::OneOf(words) | Rule::Only(words, _) => ("word", null(), null(), array(words)),
        Rule::ListOf(words) => ("list", null(), null(), array(words)),
        Rule::Boolean => ("boolean", null(), null(), null()),
        Rule::Fraction => ("fraction", null(), null(), null()),
        Rule::ThrottledReplicas => ("replicas", null(), null(), null()),
        Rule::PriorityBands => ("bands", null(), null(), null()),
        rule => panic!("kafka_validate_topic_config does not implement {rule:?}, which {} uses", config.name),
    };
    format!("        ('{}', '{kind}', {minimum}, {maximum}, {words})", config.name)
}

#[test]
fn generated_sql_has_the_current_topic_rules() {
    let script = format!("{HEADER}{}\n$$;\n", Vec::from_iter(topic::ALL.iter().map(row)).join(",\n"));
    if std::env::var_os("UPDATE_GENERATED").is_some() {
        std::fs::write(PATH, &script).unwrap();
    }
    let committed = std::fs::read_to_string(PATH).unwrap();
    assert!(committed.lines().eq(script.lines()), "{PATH} is out of date; regenerate it as sql/README.md describes");
}
