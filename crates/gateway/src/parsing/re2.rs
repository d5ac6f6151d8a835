//! Regular expressions in the RE2 syntax, in which Kafka clients send patterns.
//!
//! The `regex` crate descends from RE2, but its syntax differs in a few places. This module rewrites those, and
//! rejects the extensions that RE2 does not have.

use regex::{Regex, RegexBuilder};
use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
};

/// RE2's maximum for `{n,m}`.
const MAX_REPEAT: u32 = 1_000;
const POSIX_CLASSES: &str = "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit";
/// The longest string that Kafka accepts.
const MAX_PATTERN_BYTES: usize = i16::MAX as usize;
/// These two bound the memory and CPU time that one request can cause.
const MAX_LARGE_CLASSES: usize = 32;
const MAX_COMPILED_BYTES: usize = 2 << 20;

/// Returns for each string whether the pattern matches all of it.
///
/// A client can choose a pattern that takes a second to match, so other tasks leave this thread meanwhile.
///
/// # Errors
/// A short description of the syntax error.
pub(crate) fn matches<'a>(pattern: &str, strings: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, String> {
    let run = || compile(pattern).map(|regex| strings.into_iter().map(|string| regex.is_match(string)).collect());
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => block_in_place(run),
        _ => run(),
    }
}

/// # Errors
/// A short description of the syntax error.
pub(crate) fn validate(pattern: &str) -> Result<(), String> {
    matches(pattern, []).map(drop)
}

fn compile(pattern: &str) -> Result<Regex, String> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err(format!("it is longer than {MAX_PATTERN_BYTES} bytes"));
    }
    let pattern = translate(pattern)?;
    if large_classes(&pattern) > MAX_LARGE_CLASSES {
        return Err(format!("it has more than {MAX_LARGE_CLASSES} large Unicode classes"));
    }
    RegexBuilder::new(&format!(r"\A(?:{pattern})\z")).size_limit(MAX_COMPILED_BYTES).build().map_err(|error| {
        let description = error.to_string();
        description.lines().last().unwrap_or_default().trim_start_matches("error: ").trim_end_matches('.').to_owned()
    })
}

/// An upper bound for a translated pattern. Parsing such a class takes up to milliseconds, mostly for case folding,
/// and the size limit applies only afterward.
fn large_classes(pattern: &str) -> usize {
    let count = |parts: &[&str]| parts.iter().map(|part| pattern.matches(part).count()).sum::<usize>();
    let flag_groups = pattern.split("(?").skip(1);
    let ignores_case =
        flag_groups.flat_map(|group| group.chars().take_while(char::is_ascii_alphabetic)).any(|it| it == 'i');
    let non_ascii_ranges =
        pattern.split('-').skip(1).filter(|after| after.starts_with(|end: char| !end.is_ascii())).count();
    count(&[r"\p", r"\P"]) + if ignores_case { non_ascii_ranges + count(&[r"-\x{", "[^0-9", "[:^", r"\S"]) } else { 0 }
}

fn translate(pattern: &str) -> Result<String, String> {
    let (mut rest, mut out) = (pattern, String::with_capacity(pattern.len()));
    let (mut depth, mut after_repetition) = (0_usize, false);
    while let Some(first) = rest.chars().next() {
        if let Some(length) = repetition(rest)? {
            if after_repetition {
                return Err("invalid nested repetition operator".to_owned());
            }
            let length = length + usize::from(rest[length..].starts_with('?'));
            out.push_str(&rest[..length]);
            (rest, after_repetition) = (&rest[length..], true);
            continue;
        }
        (rest, after_repetition) = (&rest[first.len_utf8()..], false);
        match first {
            '\\' => escape(&mut rest, &mut out)?,
            '[' => class(&mut rest, &mut out)?,
            '{' | '}' => literal(first, &mut out),
            '(' => {
                depth += 1;
                out.push('(');
                group_flags(&mut rest, &mut out)?;
            }
            ')' => {
                depth = depth.checked_sub(1).ok_or("unopened group")?;
                out.push(')');
            }
            _ => out.push(first),
        }
    }
    Ok(out)
}

/// The length of the repetition operator at the start of `text`. A `{` that starts none is a literal.
fn repetition(text: &str) -> Result<Option<usize>, String> {
    if text.starts_with(['*', '+', '?']) {
        return Ok(Some(1));
    }
    let Some(inner) = text.strip_prefix('{') else { return Ok(None) };
    let (bounds, after) =
        inner.split_at(inner.find(|it: char| !it.is_ascii_digit() && it != ',').unwrap_or(inner.len()));
    let (min, max) = bounds.split_once(',').unwrap_or((bounds, ""));
    if !after.starts_with('}') || min.is_empty() || max.contains(',') {
        return Ok(None);
    }
    let is_valid = |count: &str| count.is_empty() || count.parse::<u32>().is_ok_and(|count| count <= MAX_REPEAT);
    if is_valid(min) && is_valid(max) { Ok(Some(bounds.len() + 2)) } else { Err("invalid repeat count".to_owned()) }
}

/// Copies the `?` after an opening parenthesis, and checks the flags that follow it.
fn group_flags(rest: &mut &str, out: &mut String) -> Result<(), String> {
    let Some(after) = rest.strip_prefix('?') else { return Ok(()) };
    let mut flags = after.chars().take_while(|flag| flag.is_ascii_alphabetic() || *flag == '-');
    if !after.starts_with("P<") && flags.any(|flag| !"imsU-".contains(flag)) {
        return Err("unrecognized flag".to_owned());
    }
    out.push('?');
    *rest = after;
    Ok(())
}

/// Translates the escape sequence after a backslash. Perl classes are ASCII-only in RE2.
fn escape(rest: &mut &str, out: &mut String) -> Result<(), String> {
    let first = rest.chars().next().ok_or("trailing backslash")?;
    let octal = rest.bytes().take(3).take_while(|digit| (b'0'..=b'7').contains(digit)).count();
    if first == '0' || octal > 1 {
        let code = rest.bytes().take(octal).fold(0, |code, digit| code * 8 + u32::from(digit - b'0'));
        out.push_str(&format!(r"\x{{{code:x}}}"));
        *rest = &rest[octal..];
        return Ok(());
    }
    *rest = &rest[first.len_utf8()..];
    match first {
        'Q' => {
            let (quoted, after) = rest.split_once(r"\E").unwrap_or((rest, ""));
            quoted.chars().for_each(|character| literal(character, out));
            *rest = after;
        }
        'd' => out.push_str("[0-9]"),
        'D' => out.push_str("[^0-9]"),
        'w' => out.push_str("[0-9A-Za-z_]"),
        'W' => out.push_str("[^0-9A-Za-z_]"),
        'u' | 'U' => return Err("unrecognized escape sequence".to_owned()),
        'p' | 'P' | 'x' if rest.starts_with('{') => {
            let (argument, after) = rest[1..].split_once('}').ok_or("unclosed escape sequence")?;
            let (letter, argument) = match (first, argument.strip_prefix('^')) {
                ('p', Some(name)) => ('P', name),
                ('P', Some(name)) => ('p', name),
                _ => (first, argument),
            };
            out.push_str(&format!(r"\{letter}{{{argument}}}"));
            *rest = after;
        }
        _ if first.is_ascii_alphanumeric() => out.extend(['\\', first]),
        _ => literal(first, out),
    }
    Ok(())
}

/// Translates a character class after its `[`. RE2 has neither nested classes nor set operations.
fn class(rest: &mut &str, out: &mut String) -> Result<(), String> {
    out.push('[');
    if let Some(after) = rest.strip_prefix('^') {
        out.push('^');
        *rest = after;
    }
    let start = out.len();
    loop {
        if let Some(after) = rest.strip_prefix(']').filter(|_| out.len() > start) {
            out.push(']');
            *rest = after;
            return Ok(());
        }
        if let Some((name, after)) = rest.strip_prefix("[:").and_then(|inner| inner.split_once(":]")) {
            if !POSIX_CLASSES.split(' ').any(|known| known == name.strip_prefix('^').unwrap_or(name)) {
                return Err("unrecognized character class name".to_owned());
            }
            out.push_str(&format!("[:{name}:]"));
            *rest = after;
            continue;
        }
        let is_set =
            rest.strip_prefix('\\').is_some_and(|inner| inner.starts_with(['d', 'D', 'w', 'W', 's', 'S', 'p', 'P']));
        class_item(rest, out)?;
        if let Some(after) = rest.strip_prefix('-').filter(|after| !is_set && !after.starts_with(']')) {
            out.push('-');
            *rest = after;
            class_item(rest, out)?;
        }
    }
}

fn class_item(rest: &mut &str, out: &mut String) -> Result<(), String> {
    let first = rest.chars().next().ok_or("unclosed character class")?;
    *rest = &rest[first.len_utf8()..];
    if first == '\\' {
        return escape(rest, out);
    }
    literal(first, out);
    Ok(())
}

fn literal(character: char, out: &mut String) {
    out.push_str(&regex::escape(character.encode_utf8(&mut [0; 4])));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_whole_names_as_in_re2() {
        for (pattern, matching, other) in [
            ("orders.*", "orders-eu", "my-orders"),
            ("a|b", "b", "ab"),
            ("(^a.*)|(^b$)", "ax", "bx"),
            (r"\Qa.b\E-\d+", "a.b-12", "axb-12"),
            (r"\Qa.b", "a.b", "axb"),
            (r"[\w-.]+?", "a-b.c", "a b"),
            ("[a&&b[]", "&", "c"),
            ("[]a-]", "-", "b"),
            ("[[:alpha:]_]{2,3}", "a_b", "abcd"),
            ("a{,2}|b{|c}", "b{", "aa"),
            (r"(?i)(?P<name>a)\<\101", "A<a", "aa"),
            (r"\w{1,249}\x{2d}\pL\p{^L}", "a-b1", "a-bb"),
        ] {
            let regex = compile(pattern).unwrap_or_else(|error| panic!("{pattern}: {error}"));
            assert!(regex.is_match(matching) && !regex.is_match(other), "{pattern}");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn matching_does_not_block_other_tasks() {
        let matching = tokio::spawn(async {
            let (sender, receiver) = std::sync::mpsc::channel();
            tokio::spawn(async move { sender.send("a") });
            matches("a", std::iter::from_fn(|| receiver.recv_timeout(std::time::Duration::from_secs(30)).ok()))
        });
        assert_eq!(matching.await.unwrap(), Ok(vec![true]));
    }

    #[test]
    fn invalid_patterns_are_rejected_with_one_line() {
        assert!(compile(&"(?:)".repeat(8_192)).is_err());
        assert!(compile(&format!("(?i){}", r"[\x{0}-\x{10FFFF}]".repeat(33))).is_err());
        let too_large = "((a{1000}){1000}){1000}";
        for pattern in [
            "[", "(", "a)(b", "*", "a**", "a++", "a{1001}", r"\", r"(a)\1", "(?=a)", "(?x)a", "[b-a]", "[[:no:]]",
            too_large,
        ] {
            let error = compile(pattern).expect_err(pattern);
            assert!(!error.is_empty() && !error.contains('\n'), "{pattern}: {error}");
        }
    }
}
