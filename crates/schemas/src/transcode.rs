//! The parts of the conversion between binary payloads and JSON that do not depend on the schema format.

mod error;
mod input;
mod output;

pub(crate) use self::{
    error::{Error, Result},
    input::{float, parse},
    output::Output,
};
use crate::limits::{MAX_PAYLOAD_NESTING, MAX_TRANSCODED_BYTES};

/// Checks the size of an input or a result.
pub(crate) fn check_size(bytes: usize) -> Result<()> {
    if bytes > MAX_TRANSCODED_BYTES { Err(Error::too_large()) } else { Ok(()) }
}

pub(crate) fn check_depth(depth: usize) -> Result<()> {
    if depth > MAX_PAYLOAD_NESTING {
        return Err(Error::limit(format!("the value is nested more than {MAX_PAYLOAD_NESTING} levels deep")));
    }
    Ok(())
}
