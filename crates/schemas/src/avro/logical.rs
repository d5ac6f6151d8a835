//! The text of the logical types whose bytes a person cannot read: decimal and uuid.

use num_bigint::{BigInt, Sign};

use super::types::Decimal;
use crate::{
    limits::MAX_DECIMAL_DIGITS,
    transcode::{Error, Result},
};

pub(super) fn format_uuid(bytes: [u8; 16]) -> String {
    let hex = format!("{:032x}", u128::from_be_bytes(bytes));
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

pub(super) fn parse_uuid(text: &str) -> Option<[u8; 16]> {
    let bytes = u128::from_str_radix(&text.get(..36)?.replace('-', ""), 16).ok()?.to_be_bytes();
    format_uuid(bytes).eq_ignore_ascii_case(text).then_some(bytes)
}

/// `bytes` is the unscaled value in big-endian two's complement.
pub(super) fn format_decimal(bytes: &[u8], decimal: Decimal) -> Result<String> {
    let too_long = || Error::limit(format_args!("the decimal has more than {MAX_DECIMAL_DIGITS} digits"));
    let (unscaled, scale) = (BigInt::from_signed_bytes_be(bytes), decimal.scale as usize);
    // A digit has less than four bits. Checking the bits first avoids the quadratic conversion.
    if unscaled.bits() > 4 * MAX_DECIMAL_DIGITS as u64 || scale > MAX_DECIMAL_DIGITS {
        return Err(too_long());
    }
    let digits = unscaled.magnitude().to_string();
    if digits.len() > MAX_DECIMAL_DIGITS {
        return Err(too_long());
    }
    let digits = format!("{digits:0>width$}", width = scale + 1);
    let (whole, fraction) = digits.split_at(digits.len() - scale);
    let sign = if unscaled.sign() == Sign::Minus { "-" } else { "" };
    let point = if scale == 0 { "" } else { "." };
    Ok([sign, whole, point, fraction].concat())
}

/// The shortest encoding of a number such as `-12.50` or `1e3`. `None` if the type cannot hold it without rounding.
pub(super) fn parse_decimal(text: &str, decimal: Decimal) -> Option<Vec<u8>> {
    let (sign, text) = text.strip_prefix('-').map_or(("", text), |rest| ("-", rest));
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let exponent = i64::from(exponent.parse::<i32>().ok()?);
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = [whole, fraction].concat();
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let significant = digits.trim_matches('0');
    if significant.is_empty() {
        return Some(vec![0]);
    }
    let trailing_zeros = digits.len() - digits.trim_end_matches('0').len();
    let zeros = i64::from(decimal.scale) + exponent + trailing_zeros as i64 - fraction.len() as i64;
    let zeros = usize::try_from(zeros).ok()?;
    if significant.len() + zeros > MAX_DECIMAL_DIGITS.min(decimal.precision as usize) {
        return None;
    }
    Some([sign, significant, &"0".repeat(zeros)].concat().parse::<BigInt>().ok()?.to_signed_bytes_be())
}
