//! Rewrites regular expression syntax that JavaScript or Java accept and that the matching engine rejects or misreads.

use std::collections::BTreeMap;

const CLASS_ESCAPES: [&str; 6] = [r"\w", r"\d", r"\s", r"\W", r"\D", r"\S"];

/// Surrogates in the forms that schemas use. Strings consist of code points here, so a lone one matches nothing.
const SURROGATE_RANGES: [(&str, &str); 2] =
    [(r"[\uD800-\uDBFF][\uDC00-\uDFFF]", r"[\x{10000}-\x{10FFFF}]"), (r"\uD800-\uDFFF", r"\x{10FFFF}")];

pub(super) fn rewrite(source: &str) -> String {
    let (mut output, mut rest, mut in_class, mut previous) = (String::new(), source, false, "");
    // Whether the flag `s` is set, for each open group. The engine's translation of `.` ignores it.
    let mut dot_matches_all = vec![false];
    while let Some(token) = next_token(rest, in_class) {
        if let Some((length, replacement)) = longer_construct(rest, in_class) {
            output.push_str(&replacement);
            (previous, rest) = rest.split_at(length);
            continue;
        }
        rest = &rest[token.len()..];
        match (token, in_class) {
            ("(", false) => open_group(rest, &mut dot_matches_all),
            (")", false) if dot_matches_all.len() > 1 => drop(dot_matches_all.pop()),
            _ => {}
        }
        output.push_str(match (token, in_class) {
            // The engine would read these as word boundaries.
            (r"\<" | r"\>", _) => &token[1..],
            (r"\Z", false) => "$",
            ("P", false) if output.ends_with("(?") && rest.starts_with('<') => "",
            ("[^]", false) => r"[\s\S]",
            (".", false) if dot_matches_all.last() == Some(&true) => r"[\s\S]",
            ("{", false) if !is_repetition(rest) => r"\{",
            // A class escape cannot be the end of a range.
            ("-", true) if CLASS_ESCAPES.iter().any(|escape| previous == *escape || rest.starts_with(escape)) => r"\-",
            _ => token,
        });
        in_class = if in_class { token != "]" } else { token == "[" };
        previous = token;
    }
    output
}

/// `rest` follows the parenthesis. `(?s)` changes the enclosing group, and `(?s:` only the new one.
fn open_group(rest: &str, dot_matches_all: &mut Vec<bool>) {
    let after = rest.strip_prefix('?').unwrap_or_default();
    let (flags, end) = after.split_at(after.find(|c: char| !c.is_ascii_lowercase() && c != '-').unwrap_or(after.len()));
    let inherited = dot_matches_all.last() == Some(&true);
    let is_set = flags.find('s').map_or(inherited, |position| !flags[..position].contains('-'));
    if let Some(enclosing) = dot_matches_all.last_mut().filter(|_| end.starts_with(')')) {
        *enclosing = is_set;
    }
    dot_matches_all.push(is_set);
}

/// The length and the replacement of a surrogate pair, an octal escape or Python's named backreference.
fn longer_construct(text: &str, in_class: bool) -> Option<(usize, String)> {
    let starts_with = |prefix: &str| text.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix));
    if let Some((range, replacement)) = SURROGATE_RANGES.iter().find(|(range, _)| starts_with(range)) {
        return Some((range.len(), (*replacement).to_owned()));
    }
    let escape = |length: usize, code: u32| Some((length, format!(r"\x{{{code:X}}}")));
    let unit = |start: usize| u16::from_str_radix(text.get(start..start + 6)?.strip_prefix(r"\u")?, 16).ok();
    if let Some(pair @ (0xD800..0xDC00, _)) = unit(0).zip(unit(6)) {
        return escape(12, char::decode_utf16(<[u16; 2]>::from(pair)).next()?.ok()?.into());
    }
    if let Some(code) = text.strip_prefix('\\').and_then(|rest| u8::from_str_radix(rest.get(..3)?, 8).ok()) {
        return escape(4, code.into()).filter(|_| !text[1..].starts_with('+'));
    }
    let (name, _) = text.strip_prefix("(?P=").filter(|_| !in_class)?.split_once(')')?;
    Some((name.len() + "(?P=)".len(), format!(r"\k<{name}>")))
}

/// A pattern keeps its spelling if the rewritten one is taken, so that no entry is lost.
pub(super) fn rewrite_keys<V>(mut patterns: BTreeMap<String, V>) -> BTreeMap<String, V> {
    for source in patterns.keys().cloned().collect::<Vec<_>>() {
        let rewritten = rewrite(&source);
        if !patterns.contains_key(&rewritten)
            && let Some(value) = patterns.remove(&source)
        {
            patterns.insert(rewritten, value);
        }
    }
    patterns
}

/// A character, an escape with its braces, or the class of all characters.
fn next_token(text: &str, in_class: bool) -> Option<&str> {
    let mut characters = text.chars();
    let length = match (characters.next()?, characters.next(), characters.next()) {
        ('\\', Some('p' | 'P' | 'u' | 'x'), Some('{')) => text.find('}').map_or(text.len(), |end| end + 1),
        ('\\', Some(escaped), _) => 1 + escaped.len_utf8(),
        ('[', Some('^'), Some(']')) if !in_class => 3,
        (first, ..) => first.len_utf8(),
    };
    Some(&text[..length])
}

/// Whether the text after an opening brace is a count.
fn is_repetition(text: &str) -> bool {
    let after = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == ',');
    text.starts_with(|c: char| c.is_ascii_digit()) && after.starts_with('}')
}
