//! Decimals as Kafka Connect stores them: an unscaled integer in big-endian two's complement.

use num_bigint::BigInt;

/// PostgreSQL's limit is about 147,000 digits, and the conversion takes quadratic time.
const MAX_BYTES: usize = 64 * 1024;

/// The number of digits after the point.
pub(crate) fn scale_of(text: &str) -> i32 {
    text.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i32)
}

/// `text` has exactly `scale` digits after the point, or ends in that many zeros if the scale is negative. `None` for NaN
/// and infinity.
pub(crate) fn unscaled(text: &str, scale: i32) -> Option<Vec<u8>> {
    let number: BigInt = text.replace('.', "").parse().ok()?;
    Some((number / BigInt::from(10).pow(scale.min(0).unsigned_abs())).to_signed_bytes_be())
}

pub(crate) fn format(unscaled: &[u8], scale: i32) -> Option<String> {
    if !(1..=MAX_BYTES).contains(&unscaled.len()) || scale.unsigned_abs() as usize > MAX_BYTES {
        return None;
    }
    let number = BigInt::from_signed_bytes_be(unscaled) * BigInt::from(10).pow(scale.min(0).unsigned_abs());
    let (sign, places) = (if number < BigInt::ZERO { "-" } else { "" }, scale.max(0) as usize);
    let digits = number.magnitude().to_string();
    let digits = "0".repeat((places + 1).saturating_sub(digits.len())) + &digits;
    let (whole, fraction) = digits.split_at(digits.len() - places);
    Some([sign, whole, if places == 0 { "" } else { "." }, fraction].concat())
}
