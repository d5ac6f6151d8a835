//! A pass over .proto text that enforces the size limits before the parser runs.

use super::{
    editions::Rewriter,
    limits::{Allowance, MAX_NAME_BYTES},
};
use crate::{error::InvalidSchema, limits::MAX_NESTING};

/// protox rejects a reserved name that starts with an underscore, so every reserved name gets this prefix for parsing.
pub(super) const RESERVED_NAME_PREFIX: char = 'R';

/// protox rewrites a number such as `1e308` without its exponent.
const EXPANDED_FLOAT_BYTES: usize = 330;

/// Checks the limits and returns the text for the parser, with the file's edition. Spaces replace the comments, because
/// protox rejects `/*` inside a block comment.
pub(super) fn prepare(text: &str, allowance: &mut Allowance) -> Result<(String, Option<i32>), InvalidSchema> {
    let mut output = String::with_capacity(text.len());
    let (mut state, mut rewriter) = (State::default(), Rewriter::default());
    let mut rest = text;
    while !rest.is_empty() {
        let at = |problem: &str| error_at(&text[..text.len() - rest.len()], problem);
        let (is_token, length) = next_piece(rest).map_err(at)?;
        let (piece, remainder) = rest.split_at(length);
        if !is_token {
            output.extend(piece.chars().map(|character| if character == '\n' { '\n' } else { ' ' }));
        } else if let Some(text) = rewriter.rewrite(state.previous, piece, || next_token(remainder)).map_err(at)? {
            output.push_str(&text);
        } else if state.is_reserved_name(piece) {
            output.push_str(&piece[..1]);
            output.push(RESERVED_NAME_PREFIX);
            output.push_str(&piece[1..]);
        } else if state.starts_options_of_single_number(piece) {
            // protox accepts options only after a range that has an end.
            output.push_str(&format!(" to {} [", state.previous));
        } else {
            output.push_str(piece);
        }
        if is_token {
            let (tokens, bytes) = state.advance(piece).map_err(|problem| at(&problem))?;
            allowance.spend_text(tokens, bytes)?;
        }
        rest = remainder;
    }
    Ok((output, rewriter.edition))
}

/// Empty at the end of the text and at an error.
fn next_token(mut text: &str) -> &str {
    while let Ok((is_token, length)) = next_piece(text) {
        if is_token {
            return &text[..length];
        }
        text = &text[length..];
    }
    ""
}

fn error_at(preceding: &str, problem: &str) -> InvalidSchema {
    let line = preceding.matches('\n').count() + 1;
    let column = preceding.chars().rev().take_while(|&character| character != '\n').count() + 1;
    InvalidSchema(format!("line {line}, column {column}: {problem}"))
}

/// Returns whether `text` starts with a token, as opposed to whitespace or a comment, and the length of that piece.
fn next_piece(text: &str) -> Result<(bool, usize), &'static str> {
    let is_word = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.');
    let is_space = |byte: u8| byte.is_ascii_whitespace() || byte == 0x0b;
    match *text.as_bytes() {
        [b'/', b'/', ..] | [b'#', ..] => Ok((false, text.find('\n').unwrap_or(text.len()))),
        [b'/', b'*', ..] => text[2..].find("*/").map(|end| (false, end + 4)).ok_or("unterminated comment"),
        [b'"' | b'\'', ..] => string_length(text.as_bytes()).map(|length| (true, length)).ok_or("unterminated string"),
        [first, ..] if is_space(first) => Ok((false, text.bytes().take_while(|&byte| is_space(byte)).count())),
        [first, ..] if is_word(first) => Ok((true, text.bytes().take_while(|&byte| is_word(byte)).count())),
        [first, ..] if first.is_ascii_graphic() => Ok((true, 1)),
        _ => Err("invalid character"),
    }
}

/// The length of the string literal at the start of `text`, including its quotes.
pub(super) fn string_length(text: &[u8]) -> Option<usize> {
    let quote = *text.first()?;
    let mut position = 1;
    loop {
        match *text.get(position)? {
            b'\n' => return None,
            b'\\' => position += 2,
            byte if byte == quote => return Some(position + 1),
            _ => position += 1,
        }
    }
}

#[derive(Default)]
struct State<'a> {
    previous: &'a str,
    nesting: usize,
    name_length: usize,
    in_reserved_names: bool,
    extensions: Option<ExtensionsStatement>,
}

/// protox copies the options of an `extensions` statement for each range, so their cost is multiplied.
struct ExtensionsStatement {
    nesting: usize,
    ranges: usize,
    last_range_has_end: bool,
}

impl<'a> State<'a> {
    fn is_reserved_name(&self, token: &str) -> bool {
        is_string(token) && (self.previous == "reserved" || (self.in_reserved_names && self.previous == ","))
    }

    fn starts_options_of_single_number(&self, token: &str) -> bool {
        let is_single =
            |statement: &ExtensionsStatement| statement.nesting == self.nesting && !statement.last_range_has_end;
        token == "[" && starts_with_digit(self.previous) && self.extensions.as_ref().is_some_and(is_single)
    }

    /// Returns the number of tokens and bytes that `token` costs.
    fn advance(&mut self, token: &'a str) -> Result<(usize, usize), String> {
        self.check_name_length(token)?;
        self.in_reserved_names = self.is_reserved_name(token) || (self.in_reserved_names && token == ",");
        let copies = self.count_copies(token);
        match token {
            "{" | "[" | "<" => self.nesting += 1,
            "}" | "]" | ">" => self.nesting = self.nesting.saturating_sub(1),
            _ => {}
        }
        if self.nesting > MAX_NESTING {
            return Err(format!("the schema is nested more than {MAX_NESTING} levels deep"));
        }
        self.previous = token;
        let has_exponent = starts_with_digit(token.trim_start_matches('.')) && token.contains(['e', 'E']);
        let bytes = token.len() + if has_exponent { EXPANDED_FLOAT_BYTES } else { 0 };
        Ok((copies, bytes.saturating_mul(copies)))
    }

    fn check_name_length(&mut self, token: &str) -> Result<(), String> {
        // Whitespace can surround the dots of a name.
        let continues = self.previous.ends_with('.') || (token.starts_with('.') && !self.previous.is_empty());
        let length = if is_string(token) { 0 } else { token.len() };
        self.name_length = if continues { self.name_length + length } else { length };
        // The margin is for a label, which cannot be told apart from the start of a name that has a leading dot.
        if self.name_length > MAX_NAME_BYTES + "repeated.".len() {
            return Err(format!("a name is longer than {MAX_NAME_BYTES} bytes"));
        }
        Ok(())
    }

    fn count_copies(&mut self, token: &str) -> usize {
        match &mut self.extensions {
            Some(statement) if self.nesting > statement.nesting => return statement.ranges,
            Some(statement) if token == "," => {
                statement.ranges += 1;
                statement.last_range_has_end = false;
            }
            Some(statement) if token == "to" => statement.last_range_has_end = true,
            Some(_) if token == ";" => self.extensions = None,
            None if self.previous == "extensions" && starts_with_digit(token) => {
                self.extensions =
                    Some(ExtensionsStatement { nesting: self.nesting, ranges: 1, last_range_has_end: false });
            }
            _ => {}
        }
        1
    }
}

fn is_string(token: &str) -> bool {
    token.starts_with(['"', '\''])
}

fn starts_with_digit(token: &str) -> bool {
    token.starts_with(|character: char| character.is_ascii_digit())
}
