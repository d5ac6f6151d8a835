//! Converts between PostgreSQL's ISO texts of dates, times and intervals, and numbers since 1970.
//!
//! PostgreSQL's years run from 4713 BC to 5,874,897, beyond the range of the `time` crate.

use crate::layout::MICROS;

pub(crate) const DAY: i64 = 86_400 * MICROS;
/// Debezium's month of 365.25 / 12 days.
const MONTH: i64 = DAY * 1461 / 48;
/// From 0000-03-01 to 1970-01-01.
const DAYS_TO_EPOCH: i64 = 719_468;
const DAYS_PER_400_YEARS: i64 = 146_097;

/// The infinite timestamps of pgjdbc, which Debezium passes on for some precisions.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;

/// Debezium's infinite dates, which are outside PostgreSQL's range.
pub(crate) const INFINITE_DATE: i32 = 2_146_033_979;
pub(crate) const NEGATIVE_INFINITE_DATE: i32 = -2_147_472_691;

/// The days since 1970 of a date or timestamp, and the text of its time.
pub(crate) fn parse_date(text: &str) -> Option<(i64, &str)> {
    let (is_bc, text) = text.strip_suffix(" BC").map_or((false, text), |text| (true, text));
    let (date, time) = text.split_once(' ').unwrap_or((text, ""));
    let mut parts = date.split('-').map(|part| part.parse::<i64>().ok());
    let (year, month, day) = (parts.next()??, parts.next()??, parts.next()??);
    // Years start in March, so that a leap day comes last.
    let year = if is_bc { 1 - year } else { year } - i64::from(month < 3);
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    Some((year * 365 + leap_days + ((month + 9) % 12 * 153 + 2) / 5 + day - 1 - DAYS_TO_EPOCH, time))
}

/// The microseconds since midnight UTC, which are negative or above a day if the offset crosses it.
pub(crate) fn parse_time(text: &str) -> Option<i64> {
    let sum =
        |text: &str| text.split(':').zip([3_600, 60, 1]).map(|(part, unit)| Some(parse_seconds(part)? * unit)).sum();
    let (time, offset) = text.split_at(text.find(['+', '-']).unwrap_or(text.len()));
    let time: Option<i64> = sum(time);
    match offset.split_at_checked(1) {
        None => time,
        Some(("+", offset)) => Some(time? - sum(offset)?),
        Some((_, offset)) => Some(time? + sum(offset)?),
    }
}

/// In units of `1 / per_second` seconds.
pub(crate) fn parse_timestamp(text: &str, per_second: i64) -> Option<i64> {
    match text {
        "infinity" => return Some(if per_second == MICROS { i64::MAX } else { INFINITY }),
        "-infinity" => return Some(if per_second == MICROS { i64::MIN } else { NEGATIVE_INFINITY }),
        _ => {}
    }
    let (days, time) = parse_date(text)?;
    days.checked_mul(86_400 * per_second)?.checked_add(parse_time(time)? / (MICROS / per_second))
}

/// The microseconds of a text such as `P1Y2M-3DT4H5M6.7S`.
pub(crate) fn parse_interval(text: &str) -> Option<i64> {
    match text {
        "infinity" => return Some(i64::MAX),
        "-infinity" => return Some(i64::MIN),
        _ => {}
    }
    let (mut total, mut is_time) = (0_i64, false);
    for part in text.strip_prefix('P')?.split_inclusive(|c: char| c.is_ascii_alphabetic()) {
        let (number, unit) = part.split_at_checked(part.len() - 1)?;
        let times = |micros: i64| number.parse::<i64>().ok()?.checked_mul(micros);
        is_time |= unit == "T";
        total = total.checked_add(match unit {
            "Y" => times(12 * MONTH)?,
            "M" => times(if is_time { 60 * MICROS } else { MONTH })?,
            "D" => times(DAY)?,
            "H" => times(3_600 * MICROS)?,
            "S" => parse_seconds(number)?,
            _ => 0,
        })?;
    }
    Some(total)
}

fn parse_seconds(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let fraction = fraction.parse::<i64>().ok()? * 10_i64.pow(6_u32.checked_sub(fraction.len() as u32)?);
    whole.parse::<i64>().ok()?.checked_mul(MICROS)?.checked_add(if text.starts_with('-') {
        -fraction
    } else {
        fraction
    })
}

/// The year, in which 0 is 1 BC, the month and the day.
fn civil(days: i64) -> (i64, i64, i64) {
    let days = days + DAYS_TO_EPOCH;
    let (cycle, day) = (days.div_euclid(DAYS_PER_400_YEARS), days.rem_euclid(DAYS_PER_400_YEARS));
    let century = (day / 36_524).min(3);
    let (leap_cycle, day) = ((day - century * 36_524) / 1_461, (day - century * 36_524) % 1_461);
    let year = (day / 365).min(3);
    let day = day - year * 365;
    let month = (day * 5 + 2) / 153;
    let year = cycle * 400 + century * 100 + leap_cycle * 4 + year + i64::from(month >= 10);
    (year, (month + 2) % 12 + 1, day - (month * 153 + 2) / 5 + 1)
}

/// `time` is empty or starts with a space.
pub(crate) fn format_date(days: i32, time: &str) -> String {
    let (year, month, day) = civil(days.into());
    let (year, era) = if year < 1 { (1 - year, " BC") } else { (year, "") };
    format!("{year:04}-{month:02}-{day:02}{time}{era}")
}

pub(crate) fn format_time(micros: i64) -> String {
    let seconds = micros / MICROS;
    format!("{:02}:{:02}:{:02}.{:06}", seconds / 3_600, seconds / 60 % 60, seconds % 60, micros % MICROS)
}

pub(crate) fn to_micros(value: i64, per_second: i64) -> i128 {
    (i128::from(value) * i128::from(MICROS)).div_euclid(per_second.into())
}

pub(crate) fn format_timestamp(value: i64, per_second: i64) -> Option<String> {
    match value {
        INFINITY | i64::MAX => return Some("infinity".to_owned()),
        NEGATIVE_INFINITY | i64::MIN => return Some("-infinity".to_owned()),
        _ => {}
    }
    let micros = to_micros(value, per_second);
    let time = format!(" {}+00", format_time(micros.rem_euclid(DAY.into()) as i64));
    Some(format_date(micros.div_euclid(DAY.into()).try_into().ok()?, &time))
}

pub(crate) fn format_interval(micros: i64) -> String {
    match micros {
        i64::MAX => "infinity".to_owned(),
        i64::MIN => "-infinity".to_owned(),
        _ => {
            format!("{} days {}{}", micros / DAY, if micros < 0 { '-' } else { '+' }, format_time((micros % DAY).abs()))
        }
    }
}

/// Java's ISO form of a `timestamptz` in UTC.
pub(crate) fn zoned_timestamp(text: &str) -> Option<String> {
    if text.ends_with("infinity") {
        return Some(text.to_owned());
    }
    let (days, time) = parse_date(text)?;
    let (year, month, day) = civil(days);
    let sign = if year < 0 {
        "-"
    } else if year > 9_999 {
        "+"
    } else {
        ""
    };
    Some(format!("{sign}{:04}-{month:02}-{day:02}T{}Z", year.abs(), format_time(parse_time(time)?)))
}

/// The reverse, for the years that PostgreSQL writes differently. Debezium writes infinity as the years of pgjdbc's limits.
pub(crate) fn from_zoned_timestamp(text: &str) -> Option<String> {
    let (year, rest) = text.split_at(text.get(1..)?.find('-')? + 1);
    let year = year.parse::<i32>().ok().filter(|year| !(1..=9_999).contains(year))?;
    Some(match year {
        5_877_611 | 292_278_994 => "infinity".to_owned(),
        -5_877_611 | -292_275_055 => "-infinity".to_owned(),
        ..1 => format!("{:04}{rest} BC", 1 - i64::from(year)),
        _ => format!("{year}{rest}"),
    })
}

/// Java's ISO form of a `timetz`, converted to UTC.
pub(crate) fn zoned_time(text: &str) -> Option<String> {
    Some(format!("{}Z", format_time(parse_time(text)?.rem_euclid(DAY)).trim_end_matches('0').trim_end_matches('.')))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_day_of_several_cycles_is_formatted_and_parsed_again() {
        assert_eq!(
            [0, 20_455, -719_163].map(|days| format_date(days, "")),
            ["1970-01-01", "2026-01-02", "0001-12-31 BC"]
        );
        for days in (-900_000..200_000).step_by(3) {
            assert_eq!(parse_date(&format_date(days, "")), Some((days.into(), "")));
        }
    }
}
