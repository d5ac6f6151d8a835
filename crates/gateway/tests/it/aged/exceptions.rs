//! Reads `exceptions.txt`, which explains its sections.

use std::{fs, sync::LazyLock};

static TEXT: LazyLock<String> =
    LazyLock::new(|| fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/aged/exceptions.txt")).unwrap());

pub(super) fn entries(section: &str) -> impl Iterator<Item = &'static str> {
    let (_, rest) = TEXT.split_once(&format!("\n[{section}]\n")).expect(section);
    let lines = rest.lines().take_while(|line| !line.starts_with('['));
    lines.filter(|line| !line.is_empty() && !line.starts_with('#'))
}

pub(super) fn matches(entry: &str, name: &str) -> bool {
    entry.strip_suffix('*').map_or(entry == name, |prefix| name.starts_with(prefix))
}

pub(super) fn lists(section: &str, name: &str) -> bool {
    entries(section).any(|entry| matches(entry, name))
}
