//! Bounds on the work that one schema, check or payload can cause.

use crate::error::TooComplex;

/// The maximum nesting of a schema's text: JSON objects and arrays, or Protobuf braces and brackets.
pub const MAX_NESTING: usize = 128;

/// The maximum nesting of values in a validated payload.
pub const MAX_PAYLOAD_NESTING: usize = 100;

/// The maximum estimated memory of a parsed JSON payload, not counting the text of its strings.
pub const MAX_JSON_PAYLOAD_BYTES: usize = 128 << 20;

/// The maximum size of the JSON text of a decoded payload, and of the input and the result of encoding.
pub const MAX_TRANSCODED_BYTES: usize = 16 << 20;

/// The maximum number of digits of an Avro decimal that is converted to or from text, which takes quadratic time.
pub const MAX_DECIMAL_DIGITS: usize = 1_000;

/// The maximum recursion depth of a compatibility check, which follows named types and `$ref`.
pub const MAX_CHECK_DEPTH: usize = 1_000;

/// The maximum number of steps in one registration's compatibility checks. A step compares two nodes.
///
/// Decoding or encoding a payload has the same limit. There, a step visits one field or value.
pub const MAX_CHECK_STEPS: u64 = 5_000_000;

/// The maximum number of incompatibilities reported for one pair of schemas.
pub const MAX_INCOMPATIBILITIES: usize = 100;

/// The stack size that is sufficient for any input within these limits, in a debug build too.
pub const STACK_BYTES: usize = 64 << 20;

/// The steps that remain for compatibility checks, or for the conversion of a payload.
#[derive(Debug)]
pub struct Budget(u64);

impl Default for Budget {
    fn default() -> Self {
        Self(MAX_CHECK_STEPS)
    }
}

impl Budget {
    pub(crate) fn spend(&mut self, steps: usize) -> Result<(), TooComplex> {
        self.0 = self.0.checked_sub(steps as u64).ok_or(TooComplex)?;
        Ok(())
    }
}
