//! What a client changes of the configurations of one resource.

use std::collections::{BTreeMap, HashSet};

use store::STORAGE_FORMAT;
use wire::ErrorCode;

use super::{
    definition::{ConfigDef, ConfigType, list},
    group::PAUSED_TOPICS,
    kind::Kind,
    topic,
};
use crate::error::Refusal;

/// Kafka: `AlterConfigOp.OpType`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Set,
    Delete,
    /// To a list; so with the next.
    Append,
    Subtract,
}

impl Operation {
    /// By its number in IncrementalAlterConfigs.
    pub(crate) fn numbered(number: i8) -> Option<Self> {
        [Self::Set, Self::Delete, Self::Append, Self::Subtract].into_iter().nth(usize::try_from(number).ok()?)
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Change<'r> {
    pub(crate) name: &'r str,
    /// `None`: one that Kafka does not know either.
    pub(crate) operation: Option<Operation>,
    pub(crate) value: Option<&'r str>,
}

/// All that a request says of a resource.
#[derive(Debug)]
pub(crate) struct Changes<'r> {
    changes: Vec<(&'r str, Operation, &'r str)>,
    /// What is not named goes back to its default.
    replaces: bool,
}

impl<'r> Changes<'r> {
    /// # Errors
    /// INVALID_REQUEST for what makes no sense whatever the resource (Kafka: `ConfigAdminManager.preprocess`).
    pub(crate) fn new(changes: impl IntoIterator<Item = Change<'r>>, replaces: bool) -> Result<Self, Refusal> {
        let refuse = |message: String| Err(Refusal::new(ErrorCode::InvalidRequest, message));
        let mut names = HashSet::new();
        let mut checked = Vec::new();
        for Change { name, operation, value } in changes {
            if !names.insert(name) {
                return refuse(format!("configuration {name} appears more than once in the request"));
            }
            let Some(operation) = operation else {
                return refuse(format!(
                    "unknown operation on configuration {name}; expected SET, DELETE, APPEND or SUBTRACT"
                ));
            };
            let value = match (operation, value) {
                (Operation::Delete, _) => "",
                (_, Some(value)) => value.trim(),
                (_, None) => return refuse(format!("null value not supported for configuration {name}")),
            };
            checked.push((name, operation, value));
        }
        Ok(Self { changes: checked, replaces })
    }

    /// The new value, if setting `name` is the only change.
    pub(crate) fn only_value_of(&self, name: &str) -> Option<&'r str> {
        match self.changes[..] {
            [(changed, Operation::Set, value)] if changed == name => Some(value),
            _ => None,
        }
    }

    /// What the resource has then, by the names under which it is stored.
    ///
    /// # Errors
    /// INVALID_CONFIG with the reason.
    pub(crate) fn apply(
        &self,
        kind: Kind,
        present: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, Refusal> {
        let refuse = |message| Refusal::new(ErrorCode::InvalidConfig, message);
        let mut configs = if self.replaces { BTreeMap::new() } else { present.clone() };
        for (name, operation, value) in &self.changes {
            let def = kind.find(name);
            if *operation == Operation::Delete {
                configs.remove(def.map_or(*name, |def| def.name));
                continue;
            }
            let def = def.ok_or_else(|| refuse(kind.unknown(name)))?;
            let value = match operation {
                Operation::Set | Operation::Delete => (*value).to_owned(),
                _ if def.kind != ConfigType::List => {
                    return Err(refuse(format!("cannot APPEND to or SUBTRACT from {name}: it is not a list; use SET")));
                }
                _ => changed_list(def, configs.get(def.name), *operation, value),
            };
            def.check(&value).map_err(refuse)?;
            configs.insert(def.name.to_owned(), value);
        }
        // Even an empty list would keep the group's queues off their fast path.
        configs.retain(|name, value| name != PAUSED_TOPICS || list(value).next().is_some());
        // What becomes compacted becomes rows, unless the client wants both.
        let wants_format = self.changes.iter().any(|(name, ..)| *name == STORAGE_FORMAT);
        if !wants_format && topic::are_compacted_batches(&configs) {
            configs.remove(STORAGE_FORMAT);
        }
        topic::check_agreement(&configs).map_err(refuse)?;
        Ok(configs)
    }
}

/// A list that was not set begins with its default. What is there already keeps its place.
fn changed_list(def: &ConfigDef, present: Option<&String>, operation: Operation, value: &str) -> String {
    let present: Vec<&str> = list(present.map_or(def.default, String::as_str)).collect();
    let named: Vec<&str> = list(value).collect();
    let appends = operation == Operation::Append;
    let kept = present.iter().filter(|item| appends || !named.contains(item));
    let added = named.iter().filter(|item| appends && !present.contains(item));
    kept.chain(added).copied().collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    const POLICY: &str = "cleanup.policy";

    fn change<'r>(name: &'r str, operation: Operation, value: &'r str) -> Change<'r> {
        Change { name, operation: Some(operation), value: Some(value) }
    }

    fn map(configs: &[(&str, &str)]) -> BTreeMap<String, String> {
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_list_grows_and_shrinks_from_its_default_on() {
        use Operation::{Append, Set, Subtract};
        let mut configs = BTreeMap::new();
        for (operation, value, expected) in [
            (Append, "compact", "delete,compact"),
            (Append, "delete, compact", "delete,compact"),
            (Subtract, "delete", "compact"),
            (Subtract, "delete", "compact"),
            (Set, " compact , delete ", "compact , delete"),
            (Subtract, "compact,delete", ""),
        ] {
            let changes = Changes::new([change(POLICY, operation, value)], false).unwrap();
            configs = changes.apply(Kind::Topic, &configs).unwrap();
            assert_eq!(configs[POLICY], expected, "{operation:?} {value}");
        }
    }

    #[test]
    fn what_is_not_named_stays_or_goes() {
        let present = map(&[("retention.ms", "5"), ("flush.ms", "6"), ("by.hand", "x")]);
        let set = || [change("retention.ms", Operation::Set, "7")];
        let apply = |changes: Changes<'_>| changes.apply(Kind::Topic, &present).unwrap();
        let expected = map(&[("retention.ms", "7"), ("flush.ms", "6"), ("by.hand", "x")]);
        assert_eq!(apply(Changes::new(set(), false).unwrap()), expected);
        assert_eq!(apply(Changes::new(set(), true).unwrap()), map(&[("retention.ms", "7")]));
        let delete = ["flush.ms", "by.hand", "retention.bytes"].map(|name| change(name, Operation::Delete, ""));
        assert_eq!(apply(Changes::new(delete, false).unwrap()), map(&[("retention.ms", "5")]));
    }

    #[test]
    fn defaults_of_topics_are_stored_under_the_topics_name() {
        let changes =
            [change("log.retention.ms", Operation::Set, "7"), change("background.threads", Operation::Set, "9")];
        let changed = Changes::new(changes, false).unwrap().apply(Kind::Broker, &BTreeMap::new()).unwrap();
        assert_eq!(changed, map(&[("retention.ms", "7"), ("background.threads", "9")]));
    }

    #[test]
    fn refusals_have_kafkas_codes() {
        use Operation::{Append, Set};
        for (kind, refused) in [
            (Kind::Topic, change("no.such", Set, "1")),
            (Kind::Topic, change("retention.ms", Append, "1")),
            (Kind::Topic, change("retention.ms", Set, "soon")),
            (Kind::Topic, change(POLICY, Append, "shred")),
            (Kind::Topic, change("log.retention.ms", Set, "1")),
            (Kind::Broker, change("retention.ms", Set, "1")),
            (Kind::Broker, change("num.partitions", Set, "1")),
            (Kind::Group, change("interval.ms", Set, "100")),
            (Kind::ClientMetrics, change("interval.ms", Set, "99")),
        ] {
            let changes = Changes::new([refused], false).unwrap();
            let refusal = changes.apply(kind, &BTreeMap::new()).unwrap_err();
            assert_eq!(refusal.code, ErrorCode::InvalidConfig, "{refused:?}");
            assert!(refusal.message.contains(refused.name), "{}", refusal.message);
        }
        for senseless in [
            vec![change(POLICY, Set, "delete"), change(POLICY, Append, "compact")],
            vec![Change { value: None, ..change(POLICY, Set, "") }],
            vec![Change { operation: Operation::numbered(4), ..change(POLICY, Set, "") }],
        ] {
            assert_eq!(Changes::new(senseless, false).unwrap_err().code, ErrorCode::InvalidRequest);
        }
        let lags = [change("min.compaction.lag.ms", Set, "5"), change("max.compaction.lag.ms", Set, "4")];
        assert!(Changes::new(lags, false).unwrap().apply(Kind::Topic, &BTreeMap::new()).is_err());
    }
}
