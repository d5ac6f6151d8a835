//! PostgreSQL's text formats of rows, arrays and hstore values.

use std::borrow::Cow;

pub(crate) type Field<'t> = Option<Cow<'t, str>>;

/// An element of an array.
#[derive(Debug, PartialEq)]
pub(crate) enum Element<'t> {
    Value(Field<'t>),
    Array(Vec<Element<'t>>),
}

/// The fields of a row. If the text is cut off, the result has only the complete ones.
pub(crate) fn parse_row(text: &str) -> Vec<Field<'_>> {
    let (mut fields, mut rest) = (Vec::new(), text.strip_prefix('(').unwrap_or_default());
    while let Some((field, after)) = next_value(rest, [',', ')'], "") {
        let Some(after) = after.strip_prefix([',', ')']) else { break };
        fields.push(field);
        rest = after;
    }
    fields
}

/// Ignores the bounds in a text such as `[0:1]={1,2}`.
pub(crate) fn parse_array(text: &str) -> Option<Vec<Element<'_>>> {
    elements(&text[text.find('{')?..]).map(|(elements, _)| elements)
}

fn elements(text: &str) -> Option<(Vec<Element<'_>>, &str)> {
    let (mut found, mut rest) = (Vec::new(), text.strip_prefix('{')?);
    while !rest.starts_with('}') {
        let (element, after) = match rest.starts_with('{') {
            true => elements(rest).map(|(inner, after)| (Element::Array(inner), after))?,
            false => next_value(rest, [',', '}'], "NULL").map(|(value, after)| (Element::Value(value), after))?,
        };
        found.push(element);
        rest = after.strip_prefix(',').unwrap_or(after);
    }
    Some((found, &rest[1..]))
}

pub(crate) fn parse_hstore(mut text: &str) -> Option<Vec<(Cow<'_, str>, Field<'_>)>> {
    let mut pairs = Vec::new();
    while !text.is_empty() {
        let (key, rest) = unquote(text.strip_prefix('"')?)?;
        let rest = rest.strip_prefix("=>")?;
        let (value, rest) = match rest.strip_prefix("NULL") {
            Some(rest) => (None, rest),
            None => unquote(rest.strip_prefix('"')?).map(|(value, rest)| (Some(value), rest))?,
        };
        pairs.push((key, value));
        text = rest.trim_start_matches([',', ' ']);
    }
    Some(pairs)
}

/// Appends a value as an element of an array or an hstore.
pub(crate) fn push_quoted(out: &mut String, value: Option<&str>) {
    let Some(value) = value else { return out.push_str("NULL") };
    out.extend(["\"", &value.replace('\\', "\\\\").replace('"', "\\\""), "\""]);
}

fn next_value<'t>(text: &'t str, delimiters: [char; 2], null: &str) -> Option<(Field<'t>, &'t str)> {
    if let Some(quoted) = text.strip_prefix('"') {
        return unquote(quoted).map(|(value, rest)| (Some(value), rest));
    }
    let (value, rest) = text.split_at(text.find(delimiters)?);
    Some(((value != null).then_some(value.into()), rest))
}

/// `text` follows the opening quote. A row doubles its quotes, whereas an array escapes them with a backslash.
fn unquote(mut text: &str) -> Option<(Cow<'_, str>, &str)> {
    let mut unescaped = String::new();
    loop {
        let (plain, rest) = text.split_at(text.bytes().position(|byte| matches!(byte, b'"' | b'\\'))?);
        if rest.starts_with('"') && !rest.starts_with("\"\"") {
            let value = if unescaped.is_empty() { plain.into() } else { (unescaped + plain).into() };
            return Some((value, &rest[1..]));
        }
        unescaped.extend([plain, rest.get(1..2)?]);
        text = &rest[2..];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_that_is_cut_off_has_only_complete_fields() {
        let text = r#"(1,,"","a ""b"" \\c",x)"#;
        let fields = [Some("1"), None, Some(""), Some(r#"a "b" \c"#), Some("x")].map(|field| field.map(Cow::from));
        assert_eq!(parse_row(text), fields);
        for length in 0..text.len() {
            assert!(fields.starts_with(&parse_row(&text[..length])), "{length}");
        }
    }

    #[test]
    fn arrays_tell_null_from_its_name() {
        let value = |text: Option<&'static str>| Element::Value(text.map(Cow::from));
        let expected = [[value(None), value(Some("NULL"))], [value(Some("")), value(Some("a\"},"))]];
        let parsed = parse_array(r#"[0:1][1:2]={{NULL,"NULL"},{"","a\"},"}}"#).unwrap();
        assert_eq!(parsed, expected.map(|inner| Element::Array(inner.into())));
    }
}
