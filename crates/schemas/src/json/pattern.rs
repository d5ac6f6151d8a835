//! Regular expressions, which compile and match within a budget.
//!
//! A pattern matches in linear time unless it has a lookaround or a backreference. Those need a backtracking engine,
//! which does not report its work, so it runs with growing limits and each attempt is charged in full.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use jsonschema::{FancyRegex, PatternOptions, Regex, Validator, error::ValidationErrorKind};
use serde_json::{Value, json};

use super::{
    excerpt,
    graph::Graph,
    keyword::Keyword,
    meter::{self, Interruption},
};
use crate::error::InvalidSchema;

const MAX_PATTERN_BYTES: usize = 4_096;

/// The limits on an expression's compiled size, in bytes. They are tried in order, because the size is not reported.
const SIZE_LIMITS: [usize; 4] = [8 << 10, 64 << 10, 512 << 10, MAX_COMPILED_BYTES];
pub(super) const MAX_COMPILED_BYTES: usize = 4 << 20;

/// The budget for all patterns of a schema, in compiled bytes or equivalent work.
const COMPILE_BUDGET: usize = 32 << 20;

/// The cache that an expression may fill while it matches, in bytes.
const MATCH_CACHE_BYTES: usize = 256 << 10;

/// The limits on backtracking steps, in the order in which they are tried.
const BACKTRACK_LIMITS: [usize; 5] = [1 << 7, 1 << 10, 1 << 13, 1 << 16, MAX_BACKTRACKS];
pub(super) const MAX_BACKTRACKS: usize = 1 << 19;

/// Each backtracking step can scan the whole text. This many bytes of a scan count as one step of a validation.
const SCANNED_BYTES_PER_STEP: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Failure {
    Syntax,
    /// It has the syntax of another dialect.
    Unsupported,
    TooLarge,
}

#[derive(Debug)]
pub(super) struct Patterns {
    compiled: BTreeMap<String, Result<Arc<Pattern>, Failure>>,
    /// The part of [`COMPILE_BUDGET`] that was used.
    pub(super) cost: usize,
}

#[derive(Debug)]
pub(super) struct Pattern {
    source: String,
    /// `None` if the pattern needs backtracking.
    linear: Option<Validator>,
    /// One expression for each of [`BACKTRACK_LIMITS`], compiled on first use.
    backtracking: [OnceLock<Option<Validator>>; BACKTRACK_LIMITS.len()],
    /// An estimate of the number of automaton states.
    states: usize,
}

impl Patterns {
    pub(super) fn compile(graph: &Graph) -> Self {
        let mut patterns = Self { compiled: BTreeMap::new(), cost: 0 };
        for source in graph.nodes.iter().flat_map(|node| &node.keywords).flat_map(Keyword::patterns) {
            if !patterns.compiled.contains_key(source) {
                let pattern = patterns.compile_pattern(source);
                patterns.compiled.insert(source.clone(), pattern.map(Arc::new));
            }
        }
        patterns
    }

    /// The compiled pattern, unless it is unsupported.
    pub(super) fn get(&self, source: &str) -> Option<&Arc<Pattern>> {
        self.compiled.get(source)?.as_ref().ok()
    }

    /// Rejects invalid and oversized patterns.
    pub(super) fn check(&self) -> Result<(), InvalidSchema> {
        for (source, pattern) in &self.compiled {
            let reason = match pattern {
                Ok(_) | Err(Failure::Unsupported) => continue,
                Err(Failure::Syntax) => "is not a valid regular expression",
                Err(Failure::TooLarge) => "exceeds the size limit for one pattern or for all patterns of a schema",
            };
            return Err(InvalidSchema(format!("the pattern \"{}\" {reason}", excerpt(source))));
        }
        Ok(())
    }

    fn compile_pattern(&mut self, source: &str) -> Result<Pattern, Failure> {
        if source.len() > MAX_PATTERN_BYTES {
            return Err(Failure::TooLarge);
        }
        match self.compile_expression(source) {
            Ok(expression) => Ok(Pattern {
                source: source.to_owned(),
                linear: (!needs_backtracking(source)).then_some(expression),
                backtracking: Default::default(),
                states: estimate_states(source),
            }),
            Err(_) if self.cost > COMPILE_BUDGET => Err(Failure::TooLarge),
            Err(_) if !is_balanced(source) => Err(Failure::Syntax),
            Err(_) if source.to_ascii_lowercase().contains(r"\ud") => Err(Failure::Unsupported),
            Err(_) if needs_backtracking(source) || !has_valid_syntax(source) => Err(Failure::Unsupported),
            Err(failure) => Err(failure),
        }
    }

    fn compile_expression(&mut self, source: &str) -> Result<Validator, Failure> {
        // Translation parses the text again for some escapes, and case folding visits every character of a class.
        let folds_case = source
            .split("(?")
            .skip(1)
            .any(|rest| rest.chars().take_while(|c| c.is_ascii_alphabetic() || *c == '-').any(|flag| flag == 'i'));
        let classes = source.matches(['[', '\\']).count();
        let parsing = source.len() * (32 + 4 * classes) + if folds_case { classes << 19 } else { 0 };
        // The backtracking engine applies the size limit to each part between two lookarounds.
        let parts = 1 + 2 * backtracking_constructs(source).count();
        for limit in SIZE_LIMITS {
            self.cost = self.cost.saturating_add(parsing + limit * parts);
            if self.cost > COMPILE_BUDGET {
                break;
            }
            let expression = match parts {
                1 => build(source, engine(limit)),
                _ => build(source, backtracking_engine(limit, 1)),
            };
            if let Some(expression) = expression {
                return Ok(expression);
            }
        }
        Err(Failure::TooLarge)
    }
}

impl Pattern {
    /// Whether the pattern matches a string. `None` if the [meter] interrupts the match.
    pub(super) fn matches(&self, value: &Value) -> Option<bool> {
        match &self.linear {
            Some(linear) => {
                meter::spend(|| Ok(self.cost(value.as_str().unwrap_or_default()))).then(|| linear.is_valid(value))
            }
            None => self.matches_by_backtracking(value),
        }
    }

    /// The same with the backtracking engine, which accepts every pattern.
    pub(super) fn matches_by_backtracking(&self, value: &Value) -> Option<bool> {
        let text = value.as_str().unwrap_or_default();
        for (limit, expression) in BACKTRACK_LIMITS.into_iter().zip(&self.backtracking) {
            let steps = limit.saturating_mul(1 + text.len() / SCANNED_BYTES_PER_STEP).saturating_add(self.cost(text));
            let compile = || build(&self.source, backtracking_engine(MAX_COMPILED_BYTES, limit));
            let Some(expression) = expression.get_or_init(compile) else {
                meter::spend(|| Err(Interruption::UnsupportedPattern));
                return None;
            };
            if !meter::spend(|| Ok(steps)) {
                return None;
            }
            match expression.validate(value) {
                Ok(()) => return Some(true),
                Err(error) if matches!(error.kind(), ValidationErrorKind::Pattern { .. }) => return Some(false),
                Err(_) => {}
            }
        }
        meter::spend(|| Err(Interruption::OutOfSteps));
        None
    }

    pub(super) fn needs_backtracking(&self) -> bool {
        self.linear.is_none()
    }

    /// The steps that a linear match takes if every state is active at every byte.
    pub(super) fn cost(&self, text: &str) -> usize {
        1 + text.len().saturating_mul(self.states) / 8
    }
}

fn build<E>(source: &str, engine: PatternOptions<E>) -> Option<Validator> {
    jsonschema::options().offline().with_pattern_options(engine).build(&json!({ "pattern": source })).ok()
}

pub(super) fn engine(size_limit: usize) -> PatternOptions<Regex> {
    PatternOptions::regex().size_limit(size_limit).dfa_size_limit(MATCH_CACHE_BYTES)
}

pub(super) fn backtracking_engine(size_limit: usize, backtracks: usize) -> PatternOptions<FancyRegex> {
    PatternOptions::fancy_regex().backtrack_limit(backtracks).size_limit(size_limit).dfa_size_limit(MATCH_CACHE_BYTES)
}

/// Whether no text matches both patterns, judging by the literal text at their start.
pub(super) fn are_disjoint(a: &str, b: &str) -> bool {
    literal_prefix(a).bytes().zip(literal_prefix(b).bytes()).any(|(a, b)| a != b)
}

fn literal_prefix(source: &str) -> &str {
    let Some(rest) = source.strip_prefix('^').filter(|rest| !rest.contains('|')) else { return "" };
    let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && !"_-:/@".contains(c)).unwrap_or(rest.len());
    let last_is_optional = !rest[end..].is_empty() && !rest[end..].starts_with(['$', '.', '[', '\\']);
    &rest[..end.saturating_sub(last_is_optional.into())]
}

fn is_balanced(source: &str) -> bool {
    let count = |wanted: u8| tokens(source).filter(|(_, token)| *token == wanted).count();
    let ends_in_class = tokens(source).last().is_some_and(|(_, token)| token == b'[' && !source.ends_with(']'));
    count(b'(') == count(b')') && !ends_in_class
}

fn has_valid_syntax(source: &str) -> bool {
    let validator = jsonschema::options().offline().should_validate_formats(true).build(&json!({ "format": "regex" }));
    validator.is_ok_and(|validator| validator.is_valid(&source.into()))
}

fn needs_backtracking(source: &str) -> bool {
    backtracking_constructs(source).next().is_some()
}

/// The lookarounds and backreferences.
fn backtracking_constructs(source: &str) -> impl Iterator<Item = (usize, u8)> {
    tokens(source).filter(|&(start, token)| match token {
        b'(' => ["(?=", "(?!", "(?<=", "(?<!"].iter().any(|opening| source[start..].starts_with(opening)),
        b'\\' => matches!(source.as_bytes().get(start + 1), Some(b'1'..=b'9' | b'k')),
        _ => false,
    })
}

/// Counts the characters and classes of a pattern after expanding counted repetitions.
fn estimate_states(source: &str) -> usize {
    // With one repetition after an anchor, only its current position is active.
    let choices = tokens(source).filter(|(_, token)| b"{*+?|".contains(token)).count();
    if source.starts_with('^') && choices == 1 {
        return tokens(source).count();
    }
    let (mut outer, mut total, mut last) = (Vec::new(), 0usize, 0usize);
    for (start, token) in tokens(source) {
        match token {
            b'(' => outer.push(std::mem::take(&mut total)),
            b')' => (last, total) = (total, total.saturating_add(outer.pop().unwrap_or_default())),
            b'{' => {
                let counts = source[start + 1..].split('}').next().unwrap_or_default().split(',');
                let count = counts.filter_map(|count| count.trim().parse().ok()).max().unwrap_or(1usize).max(1);
                total = total.saturating_add(last.saturating_mul(count - 1));
                last = last.saturating_mul(count);
            }
            b'*' | b'+' | b'?' | b'^' | b'$' => {}
            _ => (last, total) = (1, total.saturating_add(1)),
        }
    }
    total.max(1)
}

/// The offset and the first byte of each token. An escape, a class and a repetition count are one token each.
fn tokens(source: &str) -> impl Iterator<Item = (usize, u8)> {
    let mut bytes = source.bytes().enumerate().peekable();
    std::iter::from_fn(move || {
        let (start, first) = bytes.next()?;
        match first {
            b'\\' => drop(bytes.next()),
            b'[' => {
                while bytes.find(|(_, byte)| b"\\]".contains(byte)).is_some_and(|(_, byte)| byte == b'\\') {
                    bytes.next();
                }
            }
            b'{' => {
                while bytes.next_if(|(_, byte)| byte.is_ascii_digit() || *byte == b',').is_some() {}
                bytes.next_if(|(_, byte)| *byte == b'}');
            }
            _ => {}
        }
        Some((start, first))
    })
}
