//! Splits a URL or a `keyword=value` string into parameters.

use percent_encoding::percent_decode_str;

use super::keywords;

type Pairs = Vec<(String, String)>;

const EXPECTED: &str = "must start with postgres:// or postgresql://, or consist of keyword=value pairs \
     (put values that contain spaces in single quotes)";

/// Returns the parameters in order; a later value overrides an earlier one.
pub(super) fn parse(text: &str) -> Result<Pairs, String> {
    let text = text.trim_ascii();
    match text.strip_prefix("postgres://").or_else(|| text.strip_prefix("postgresql://")) {
        Some(rest) => url(rest),
        None => keyword_values(text),
    }
}

fn url(text: &str) -> Result<Pairs, String> {
    let (credentials, rest) = split_credentials(text);
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let (location, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, database) = location.split_once('/').unwrap_or((location, ""));
    // Ports stay attached in a list of hosts, where `port` is the default for hosts without one.
    // The brackets keep a port apart from a socket directory once that is decoded.
    let hosts: Vec<String> =
        authority.split(',').map(split_port).map(|(host, port)| format!("[{host}]:{port}")).collect();
    let list = hosts.join(",");
    let (host, port) = if hosts.len() > 1 { (list.as_str(), "") } else { split_port(authority) };
    let mut pairs = Pairs::new();
    for (name, value) in [("user", user), ("password", password), ("host", host), ("port", port), ("dbname", database)]
    {
        if !value.is_empty() {
            pairs.push((name.to_owned(), decode(value)?));
        }
    }
    for parameter in query.split('&').filter(|parameter| !parameter.is_empty()) {
        let (name, value) = parameter.split_once('=').ok_or("a query parameter has no value; use name=value")?;
        // Form encoders write the spaces between server options as plus signs.
        let value = if name.starts_with("options") { decode(&value.replace('+', " ")) } else { decode(value) };
        pairs.push((decode(name)?, value?));
    }
    Ok(pairs)
}

/// A password may contain `@` and `?`, and a query that follows the host directly may contain `@`.
fn split_credentials(text: &str) -> (&str, &str) {
    let head = text.split('/').next().unwrap_or_default();
    let starts_query = |at: &usize| {
        head[at + 1..].split_once('=').is_some_and(|(name, value)| keywords::canonical(name, value).is_ok())
    };
    let end = head.match_indices('?').map(|(at, _)| at).find(starts_query).unwrap_or(head.len());
    head[..end].rfind('@').map_or(("", text), |at| (&text[..at], &text[at + 1..]))
}

/// Splits `host:port` and `[::1]:port`. Directories and bare IPv6 addresses have no port.
pub(super) fn split_port(text: &str) -> (&str, &str) {
    if let Some((address, rest)) = text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        return (address, rest.strip_prefix(':').unwrap_or(rest));
    }
    text.split_once(':').filter(|(host, port)| !host.starts_with('/') && !port.contains(':')).unwrap_or((text, ""))
}

fn decode(text: &str) -> Result<String, String> {
    match percent_decode_str(text).decode_utf8() {
        Ok(decoded) if !decoded.contains('\0') => Ok(decoded.into_owned()),
        _ => Err("a percent-encoded value is not UTF-8 or contains %00; write a percent sign as %25".to_owned()),
    }
}

fn keyword_values(mut text: &str) -> Result<Pairs, String> {
    let mut pairs = Pairs::new();
    loop {
        let (name, rest) = text.split_once('=').ok_or(EXPECTED)?;
        let name = name.trim_ascii();
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c)) {
            return Err(EXPECTED.to_owned());
        }
        let (value, rest) =
            value(rest.trim_ascii_start()).ok_or_else(|| format!("the value of {name} has no closing quote"))?;
        pairs.push((name.to_owned(), value));
        if rest.is_empty() {
            return Ok(pairs);
        }
        text = rest;
    }
}

/// Returns the unescaped value at the start of `text`, and the remaining text.
fn value(text: &str) -> Option<(String, &str)> {
    let quoted = text.starts_with('\'');
    let mut characters = text[usize::from(quoted)..].chars();
    let mut value = String::new();
    loop {
        match characters.next() {
            None if quoted => return None,
            None => break,
            Some('\'') if quoted => break,
            Some(space) if !quoted && space.is_ascii_whitespace() => break,
            Some('\\') => value.extend(characters.next()),
            Some(character) => value.push(character),
        }
    }
    Some((value, characters.as_str()))
}
