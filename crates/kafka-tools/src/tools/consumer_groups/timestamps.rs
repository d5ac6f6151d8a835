//! The ISO 8601 values of `--to-datetime` and `--by-duration`.

use regex::Regex;
use time::{OffsetDateTime, format_description::well_known::Iso8601};

use crate::error::{Error, Result};

/// Milliseconds since the Unix epoch. A time without a zone is in UTC.
pub(super) fn datetime_ms(text: &str) -> Result<i64> {
    let parse = |text: &str| OffsetDateTime::parse(text, &Iso8601::DEFAULT);
    let time = parse(text).or_else(|_| parse(&format!("{text}Z")));
    let invalid = |_| Error::Usage(format!("invalid --to-datetime '{text}': expected YYYY-MM-DDThh:mm:ss.sss"));
    Ok((time.map_err(invalid)?.unix_timestamp_nanos() / 1_000_000) as i64)
}

pub(super) fn duration_ms(text: &str) -> Result<i64> {
    let syntax = Regex::new(r"^P(?:([0-9]+)D)?(?:T(?:([0-9]+)H)?(?:([0-9]+)M)?(?:([0-9]+(?:\.[0-9]*)?)S)?)?$");
    let upper = text.to_uppercase();
    let parts = syntax.ok().and_then(|syntax| syntax.captures(&upper)).filter(|_| !upper.ends_with(['P', 'T']));
    let parts = parts.ok_or_else(|| Error::Usage(format!("invalid --by-duration '{text}': expected PnDTnHnMnS")))?;
    let amounts = parts.iter().skip(1).map(|part| part.and_then(|part| part.as_str().parse().ok()).unwrap_or(0.0));
    let seconds: f64 = amounts.zip([86_400.0, 3600.0, 60.0, 1.0]).map(|(amount, unit)| amount * unit).sum();
    Ok((seconds * 1000.0).round() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_times_with_and_without_a_zone() {
        for text in ["2023-11-14T22:00:00.250", "2023-11-14T22:00:00.250Z", "2023-11-14T23:30:00.250+01:30"] {
            assert_eq!(datetime_ms(text).unwrap(), 1_699_999_200_250, "{text}");
        }
        assert!(datetime_ms("2023-11-14").is_err());
    }

    #[test]
    fn parses_durations() {
        assert_eq!(duration_ms("P1DT2H3M4.5S").unwrap(), 93_784_500);
        assert_eq!(duration_ms("pt5m").unwrap(), 300_000);
        for invalid in ["P", "PT", "P1DT", "5m", "P1M"] {
            assert!(duration_ms(invalid).is_err(), "{invalid}");
        }
    }
}
