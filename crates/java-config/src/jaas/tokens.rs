//! The tokens of a JAAS configuration: words, quoted strings and punctuation.

use crate::Error;

pub(super) struct Tokens<'t> {
    text: &'t str,
    rest: &'t str,
}

impl<'t> Tokens<'t> {
    pub(super) fn new(text: &'t str) -> Self {
        Self { text, rest: text }
    }

    pub(super) fn is_at_end(&mut self) -> bool {
        self.skip_blanks();
        self.rest.is_empty()
    }

    /// Consumes the punctuation if it is the next token.
    pub(super) fn accept(&mut self, punctuation: char) -> bool {
        self.skip_blanks();
        self.rest.strip_prefix(punctuation).map(|rest| self.rest = rest).is_some()
    }

    pub(super) fn expect(&mut self, punctuation: char, place: &str) -> Result<(), Error> {
        if self.accept(punctuation) { Ok(()) } else { Err(self.error(format!("expected '{punctuation}' {place}"))) }
    }

    /// Consumes a word or a quoted string. `expected` describes it for the error message.
    pub(super) fn word(&mut self, expected: &str) -> Result<String, Error> {
        if let Some(quote) = ['"', '\''].into_iter().find(|quote| self.accept(*quote)) {
            return self.quoted(quote);
        }
        let end = self.rest.find(|c: char| !c.is_alphanumeric() && !"._-$*".contains(c)).unwrap_or(self.rest.len());
        if end == 0 {
            return Err(self.error(format!("expected {expected}")));
        }
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        Ok(word.to_owned())
    }

    pub(super) fn error(&self, reason: String) -> Error {
        let consumed = &self.text[..self.text.len() - self.rest.len()];
        Error::Syntax { line: consumed.matches('\n').count() + 1, reason }
    }

    fn quoted(&mut self, quote: char) -> Result<String, Error> {
        let mut value = String::new();
        loop {
            if self.rest.is_empty() || self.rest.starts_with(['\n', '\r']) {
                return Err(self.error("the closing quote is missing".to_owned()));
            }
            match self.next_character() {
                Some('\\') => value.extend(self.escaped()),
                Some(character) if character != quote => value.push(character),
                _ => return Ok(value),
            }
        }
    }

    /// The escapes of Java's `StreamTokenizer`.
    fn escaped(&mut self) -> Option<char> {
        let maximum = if self.rest.starts_with(['0', '1', '2', '3']) { 3 } else { 2 };
        let digits = self.rest.chars().take(maximum).take_while(|c| c.is_digit(8)).count();
        if let Ok(code) = u8::from_str_radix(&self.rest[..digits], 8) {
            self.rest = &self.rest[digits..];
            return Some(code.into());
        }
        let character = self.next_character()?;
        let control = "abfnrtv".find(character).and_then(|index| "\x07\x08\x0c\n\r\t\x0b".chars().nth(index));
        Some(control.unwrap_or(character))
    }

    fn next_character(&mut self) -> Option<char> {
        let mut characters = self.rest.chars();
        let next = characters.next();
        self.rest = characters.as_str();
        next
    }

    /// Skips white space, comments and backslashes. An image turns a variable into a line of a properties file, so
    /// values in Compose files contain that format's line continuations.
    fn skip_blanks(&mut self) {
        loop {
            self.rest = self.rest.trim_start_matches(|c: char| c.is_whitespace() || c == '\\');
            let after_comment = match (self.rest.strip_prefix("/*"), self.rest.strip_prefix("//")) {
                (Some(comment), _) => comment.split_once("*/"),
                (_, Some(comment)) => comment.split_once(['\n', '\r']),
                _ => return,
            };
            self.rest = after_comment.map_or("", |(_, rest)| rest);
        }
    }
}
