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

/// A number such as `-1.5E7`, multiplied by `10^shift` and rounded down, and whether that is exact.
pub(crate) fn shifted(number: &str, shift: i32) -> Option<(i128, bool)> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let mantissa = if mantissa.contains('.') { mantissa.trim_end_matches('0') } else { mantissa };
    let power = exponent.parse::<i32>().ok()?.checked_add(shift)?.checked_sub(scale_of(mantissa))?;
    let (digits, factor) =
        (mantissa.replacen('.', "", 1).parse::<i128>().ok()?, 10_i128.checked_pow(power.unsigned_abs())?);
    Some(if power < 0 {
        (digits.div_euclid(factor), digits % factor == 0)
    } else {
        (digits.checked_mul(factor)?, true)
    })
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
