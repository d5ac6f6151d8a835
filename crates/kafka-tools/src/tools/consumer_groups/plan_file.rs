//! The CSV format of `--export` and `--from-file`: `[GROUP,]TOPIC,PARTITION,OFFSET`.

use std::{collections::BTreeMap, fs};

use crate::{
    client::{metadata::TopicPartition, offsets::Offsets},
    error::{Error, Result},
};

/// The new offsets of each group.
pub(crate) type Plan = BTreeMap<String, Offsets>;

pub(super) fn format(plan: &Plan, with_group: bool) -> String {
    let mut text = String::new();
    for (group, offsets) in plan {
        let prefix = if with_group { quote(group) + "," } else { String::new() };
        text.extend(
            offsets.iter().map(|(p, offset)| format!("{prefix}{},{},{offset}\n", quote(&p.topic), p.partition)),
        );
    }
    text
}

/// Lines without a group belong to `only_group`.
pub(super) fn read(path: &str, only_group: Option<&str>) -> Result<Plan> {
    let text = fs::read_to_string(path).map_err(|error| Error::Invalid(format!("cannot read {path}: {error}")))?;
    let mut plan = Plan::new();
    for (number, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
        let invalid = || Error::Invalid(format!("{path}, line {number}: expected [GROUP,]TOPIC,PARTITION,OFFSET"));
        let (group, partition, offset) = parse_line(line, only_group).ok_or_else(invalid)?;
        plan.entry(group).or_default().insert(partition, offset);
    }
    Ok(plan)
}

/// Only the group can contain a comma, so the line is split from the right.
fn parse_line(line: &str, only_group: Option<&str>) -> Option<(String, TopicPartition, i64)> {
    let mut fields = line.rsplitn(4, ',').map(unquote);
    let (offset, partition, topic) = (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?, fields.next()?);
    Some((fields.next().or(only_group.map(str::to_owned))?, TopicPartition { topic, partition }, offset))
}

/// Jackson, which Kafka uses, also quotes every value longer than 24 characters.
fn quote(field: &str) -> String {
    let is_plain = field.len() <= 24 && field.chars().all(|c| c > ',');
    if is_plain { field.to_owned() } else { format!("\"{}\"", field.replace('"', "\"\"")) }
}

fn unquote(field: &str) -> String {
    let field = field.trim();
    field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(field).replace("\"\"", "\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exported_line_is_read_back() {
        let (group, partition) = ("a,\"b\"".to_owned(), TopicPartition::new("t", 1));
        let text = format(&[(group.clone(), [(partition.clone(), 7)].into())].into(), true);
        assert_eq!(text, "\"a,\"\"b\"\"\",t,1,7\n");
        assert_eq!(parse_line(&text, None), Some((group, partition, 7)));
        assert_eq!(parse_line("t,1,7", None), None);
        assert_eq!(parse_line("t,one,7", Some("g")), None);
    }
}
