//! Generates the scripts from which SQL functions take the valid values of topic and group configurations.

use super::{
    definition::{ConfigDef, Rule},
    group, topic,
};
use crate::config::Config;

const TOPIC_HEADER: &str = "\
-- Generated from crates/gateway/src/config_resource/topic.rs. Do not edit; see sql/README.md.

-- step: the valid values of each topic configuration
-- A NULL bound is the limit of bigint.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_topic_config_rules()
RETURNS TABLE (name text, kind text, minimum int, maximum int, words text[])
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    VALUES
";

const GROUP_HEADER: &str = "\
-- Generated from crates/gateway/src/config_resource/group.rs. Do not edit; see sql/README.md.

-- step: the valid values of each group configuration
-- A NULL bound is the limit of bigint. If option_default is not NULL, it and the bounds are the defaults of gateway options.
CREATE OR REPLACE FUNCTION __SCHEMA__.__PREFIX___kafka_group_config_rules()
RETURNS TABLE (name text, kind text, minimum int, maximum int, words text[], option_default int)
LANGUAGE sql IMMUTABLE PARALLEL SAFE AS $$
    VALUES
";

fn columns(name: &str, rule: Rule) -> String {
    let null = || "NULL".to_owned();
    let bound = |value: i64| match value {
        i64::MIN | i64::MAX => null(),
        _ => i32::try_from(value).expect("the function returns its bounds as int").to_string(),
    };
    let array = |words: &[&str]| format!("'{{{}}}'::text[]", words.join(","));
    let (kind, minimum, maximum, words) = match rule {
        Rule::Integer(minimum, maximum) => ("integer", bound(minimum), bound(maximum), null()),
        Rule::OneOf(words) | Rule::Only(words, _) => ("word", null(), null(), array(words)),
        Rule::ListOf(words) => ("list", null(), null(), array(words)),
        Rule::Boolean => ("boolean", null(), null(), null()),
        Rule::Fraction => ("fraction", null(), null(), null()),
        Rule::ThrottledReplicas => ("replicas", null(), null(), null()),
        Rule::PriorityBands => ("bands", null(), null(), null()),
        Rule::Text | Rule::AnyList => ("text", null(), null(), null()),
        Rule::OffsetReset => ("reset", null(), null(), null()),
        Rule::Topics => ("topics", null(), null(), null()),
        rule => panic!("kafka_validate_config does not implement {rule:?}, which {name} uses"),
    };
    format!("'{name}', '{kind}', {minimum}, {maximum}, {words}")
}

fn assert_current(file: &str, header: &str, rows: impl Iterator<Item = String>) {
    let path = format!("{}/../../sql/topics/{file}", env!("CARGO_MANIFEST_DIR"));
    let script = format!("{header}{}\n$$;\n", Vec::from_iter(rows.map(|row| format!("        ({row})"))).join(",\n"));
    if std::env::var_os("UPDATE_GENERATED").is_some() {
        std::fs::write(&path, &script).unwrap();
    }
    let committed = std::fs::read_to_string(&path).unwrap();
    assert!(committed.lines().eq(script.lines()), "{path} is out of date; regenerate it as sql/README.md describes");
}

#[test]
fn generated_sql_has_the_current_topic_rules() {
    let rows = topic::ALL.iter().map(|config| columns(config.name, config.rule));
    assert_current("R__topic_config_rules.sql", TOPIC_HEADER, rows);
}

#[test]
fn generated_sql_has_the_current_group_rules() {
    let options = group::overrides(&Config::defaults().server);
    let row = |config: &ConfigDef| match options.iter().find(|option| option.name == config.name) {
        Some(option) => {
            let rule = Rule::Integer((*option.range.start()).into(), (*option.range.end()).into());
            format!("{}, {}", columns(config.name, rule), option.default)
        }
        None => format!("{}, NULL", columns(config.name, config.rule)),
    };
    assert_current("R__group_config_rules.sql", GROUP_HEADER, group::ALL.iter().map(row));
}
