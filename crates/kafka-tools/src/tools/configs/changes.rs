//! The values of `--add-config`, `--add-config-file` and `--delete-config`.

use std::collections::BTreeMap;

use crate::{
    args::Args,
    client::Properties,
    error::{Error, Result},
};

/// A key without a value is deleted.
pub(super) struct Changes(pub(super) BTreeMap<String, Option<String>>);

impl Changes {
    pub(super) fn new(args: &Args) -> Result<Changes> {
        args.only_with("alter", &["add-config", "add-config-file", "delete-config"])?;
        args.at_most_one(&["add-config", "add-config-file"])?;
        let deleted = args.values("delete-config").into_iter().flat_map(|keys| keys.split(','));
        let mut changes: BTreeMap<_, _> = deleted.map(|key| (key.trim().to_owned(), None)).collect();
        let mut added = Properties::load(args.value("add-config-file"), &[])?.0;
        added.extend(args.value("add-config").map(parse_pairs).transpose()?.unwrap_or_default());
        if let Some(key) = added.keys().find(|key| changes.contains_key(*key)) {
            return Err(Error::Usage(format!("{key} cannot be both added and deleted")));
        }
        changes.extend(added.into_iter().map(|(key, value)| (key, Some(value))));
        Ok(Changes(changes))
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }
}

/// Parses `k1=v1,k2=[v2,v3]`. The error does not quote the text, which can contain a password.
fn parse_pairs(text: &str) -> Result<Vec<(String, String)>> {
    let mut in_brackets = false;
    let pairs = text.trim_end_matches(',').split(move |c| {
        in_brackets = c == '[' || (in_brackets && c != ']');
        c == ',' && !in_brackets
    });
    let invalid = || Error::Invalid("invalid --add-config: expected key=value or key=[value1,value2]".to_owned());
    pairs
        .map(|pair| {
            let (key, value) = pair.split_once('=').ok_or_else(invalid)?;
            Ok((key.trim().to_owned(), value.replace(['[', ']'], "").trim().to_owned()))
        })
        .collect()
}
