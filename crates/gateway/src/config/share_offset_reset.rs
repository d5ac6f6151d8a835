//! The group configuration `share.auto.offset.reset`.

use std::time::Duration;

/// Where share consumers start in a topic that their group has not used before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShareOffsetReset {
    Earliest,
    Latest,
    /// At the first record that is no older than this.
    ByDuration(Duration),
}

impl ShareOffsetReset {
    pub(crate) fn parse(text: &str) -> Option<ShareOffsetReset> {
        match text {
            "earliest" => Some(ShareOffsetReset::Earliest),
            "latest" => Some(ShareOffsetReset::Latest),
            _ => parse_duration(text.strip_prefix("by_duration:")?).map(ShareOffsetReset::ByDuration),
        }
    }
}

/// Parses an ISO 8601 duration of the form `PnDTnHnMn.nS`, in either case.
fn parse_duration(text: &str) -> Option<Duration> {
    let text = text.to_ascii_uppercase();
    let text = text.strip_prefix('P').filter(|rest| !rest.is_empty() && !rest.ends_with('T'))?;
    let (mut date, mut time) = text.split_once('T').unwrap_or((text, ""));
    let minutes = [(take(&mut date, 'D')?, 1_440), (take(&mut time, 'H')?, 60), (take(&mut time, 'M')?, 1)];
    let minutes = minutes.iter().try_fold(0_u64, |sum, (count, unit)| sum.checked_add(count.checked_mul(*unit)?))?;
    let seconds = if time.is_empty() { Duration::ZERO } else { parse_seconds(time.strip_suffix('S')?)? };
    Duration::from_secs(minutes.checked_mul(60)?).checked_add(seconds).filter(|_| date.is_empty())
}

/// Removes a leading number with the given unit. An absent unit counts as 0.
fn take(text: &mut &str, unit: char) -> Option<u64> {
    let Some((number, rest)) = text.split_once(unit) else { return Some(0) };
    *text = rest;
    number.parse().ok()
}

fn parse_seconds(text: &str) -> Option<Duration> {
    let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, ""));
    if fraction.len() > 9 || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    Some(Duration::new(whole.parse().ok()?, format!("{fraction:0<9}").parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_iso_8601_durations() {
        for (text, millis) in
            [("PT0S", 0), ("P2D", 172_800_000), ("pt1h30m", 5_400_000), ("P1DT1H1M1.5S", 90_061_500), ("PT0,25S", 250)]
        {
            let expected = ShareOffsetReset::ByDuration(Duration::from_millis(millis));
            assert_eq!(ShareOffsetReset::parse(&format!("by_duration:{text}")), Some(expected), "{text}");
        }
    }

    #[test]
    fn rejects_malformed_negative_and_overflowing_durations() {
        let overflow = "P18446744073709551615D";
        for text in ["", "P", "PT", "P1DT", "1H", "P1H", "P1M", "PT1M1H", "PT1", "PT-1H", "-PT1H", "PT.5S", overflow] {
            assert_eq!(parse_duration(text), None, "{text}");
        }
    }
}
