//! Intervals of time partitions on the UTC calendar; no time zone, so no daylight saving.

use std::{fmt, str::FromStr};

use time::{Duration, UtcDateTime};

/// Microseconds since 1970-01-01 UTC, Postgres's resolution.
pub(super) type Micros = i64;

const SECOND: Micros = 1_000_000;
const HOUR: Micros = 3_600 * SECOND;
const DAY: Micros = 24 * HOUR;

/// Length of a time partition; the choices are pgQueue's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartitionInterval {
    /// `1 hour`
    Hour,
    /// `6 hours`, from midnight
    SixHours,
    /// `12 hours`, from midnight
    TwelveHours,
    /// `1 day`
    Day,
    /// `1 week`, from Monday
    Week,
    /// `1 month`, from the first
    Month,
}

impl PartitionInterval {
    /// All, with the names that they are configured by.
    const NAMES: [(PartitionInterval, &'static str); 6] = [
        (PartitionInterval::Hour, "1 hour"),
        (PartitionInterval::SixHours, "6 hours"),
        (PartitionInterval::TwelveHours, "12 hours"),
        (PartitionInterval::Day, "1 day"),
        (PartitionInterval::Week, "1 week"),
        (PartitionInterval::Month, "1 month"),
    ];

    /// Start of the interval that holds `time`.
    pub(super) fn start_of(self, time: Micros) -> Micros {
        let aligned = |length: Micros, origin: Micros| time - (time - origin).rem_euclid(length);
        match self {
            PartitionInterval::Hour => aligned(HOUR, 0),
            PartitionInterval::SixHours => aligned(6 * HOUR, 0),
            PartitionInterval::TwelveHours => aligned(12 * HOUR, 0),
            PartitionInterval::Day => aligned(DAY, 0),
            // 1970-01-01 was a Thursday.
            PartitionInterval::Week => aligned(7 * DAY, 4 * DAY),
            PartitionInterval::Month => aligned(DAY, 0) - Micros::from(utc(time).day() - 1) * DAY,
        }
    }

    /// Start of the interval after the one that holds `time`.
    pub(super) fn next_after(self, time: Micros) -> Micros {
        let start = self.start_of(time);
        match self {
            PartitionInterval::Hour => start + HOUR,
            PartitionInterval::SixHours => start + 6 * HOUR,
            PartitionInterval::TwelveHours => start + 12 * HOUR,
            PartitionInterval::Day => start + DAY,
            PartitionInterval::Week => start + 7 * DAY,
            PartitionInterval::Month => self.start_of(start + 31 * DAY),
        }
    }
}

impl fmt::Display for PartitionInterval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = Self::NAMES.iter().find(|(interval, _)| interval == self);
        f.write_str(name.map_or("", |(_, name)| name))
    }
}

impl FromStr for PartitionInterval {
    type Err = String;

    fn from_str(text: &str) -> Result<PartitionInterval, String> {
        let found = Self::NAMES.iter().find(|(_, name)| *name == text);
        found.map(|(interval, _)| *interval).ok_or_else(|| {
            let names: Vec<&str> = Self::NAMES.iter().map(|(_, name)| *name).collect();
            format!("must be one of: {}", names.join(", "))
        })
    }
}

/// As pg_partman 5 names partitions: `YYYYMMDD`, with `_HH24MISS` if not from midnight.
pub(super) fn name_suffix(time: Micros) -> String {
    let time = utc(time);
    let date = format!("{:04}{:02}{:02}", time.year(), u8::from(time.month()), time.day());
    match time.as_hms() {
        (0, 0, 0) => date,
        (hour, minute, second) => format!("{date}_{hour:02}{minute:02}{second:02}"),
    }
}

/// A literal that Postgres reads the same in every time zone.
pub(super) fn timestamptz(time: Micros) -> String {
    let time = utc(time);
    let (hour, minute, second, microsecond) = time.as_hms_micro();
    format!("{} {hour:02}:{minute:02}:{second:02}.{microsecond:06}+00", time.date())
}

/// Saturates at the end of the year 9999.
fn utc(time: Micros) -> UtcDateTime {
    UtcDateTime::UNIX_EPOCH.saturating_add(Duration::microseconds(time))
}

#[cfg(test)]
mod tests {
    use time::Date;

    use super::*;

    fn at(year: i32, month: u8, day: u8, hour: i64) -> Micros {
        let date = Date::from_calendar_date(year, month.try_into().unwrap(), day).unwrap();
        date.midnight().as_utc().unix_timestamp() * SECOND + hour * HOUR
    }

    #[test]
    fn dates_and_day_numbers_agree_over_four_centuries() {
        assert_eq!(name_suffix(0), "19700101");
        assert_eq!(name_suffix(11_017 * DAY), "20000301");
        let mut previous = "18691231".to_owned();
        for days in at(1870, 1, 1, 0) / DAY..at(2270, 1, 1, 0) / DAY {
            let date = name_suffix(days * DAY);
            assert!(date > previous);
            let month = PartitionInterval::Month.start_of((days + 1) * DAY - 1);
            assert_eq!(name_suffix(month), format!("{}01", &date[..6]));
            previous = date;
        }
    }

    #[test]
    fn literals_cover_times_before_1970_and_all_four_digit_years() {
        assert_eq!(timestamptz(-1), "1969-12-31 23:59:59.999999+00");
        assert_eq!(timestamptz(-62_135_596_800 * SECOND), "0001-01-01 00:00:00.000000+00");
        assert_eq!(timestamptz(253_402_300_800 * SECOND - 1), "9999-12-31 23:59:59.999999+00");
    }

    #[test]
    fn months_end_where_the_calendar_says() {
        let month = PartitionInterval::Month;
        assert_eq!(month.start_of(at(2024, 2, 29, 23)), at(2024, 2, 1, 0));
        assert_eq!(month.next_after(at(2024, 2, 29, 23)), at(2024, 3, 1, 0));
        assert_eq!(month.next_after(at(2023, 2, 28, 0)), at(2023, 3, 1, 0));
        assert_eq!(month.next_after(at(2023, 12, 31, 23)), at(2024, 1, 1, 0));
        assert_eq!(month.next_after(at(2024, 1, 1, 0)), at(2024, 2, 1, 0));
    }

    #[test]
    fn other_intervals_are_aligned_to_midnight_and_monday() {
        let time = at(2026, 11, 29, 14); // a Sunday
        assert_eq!(PartitionInterval::Hour.start_of(time + 1), time);
        assert_eq!(PartitionInterval::SixHours.start_of(time), at(2026, 11, 29, 12));
        assert_eq!(PartitionInterval::TwelveHours.next_after(time), at(2026, 11, 30, 0));
        assert_eq!(PartitionInterval::Day.start_of(time), at(2026, 11, 29, 0));
        assert_eq!(PartitionInterval::Week.start_of(time), at(2026, 11, 23, 0));
        assert_eq!(PartitionInterval::Week.next_after(time), at(2026, 11, 30, 0));
        assert_eq!(PartitionInterval::Day.start_of(-1), -DAY);
    }

    #[test]
    fn names_are_pg_partmans_and_literals_are_utc() {
        assert_eq!(name_suffix(at(2026, 1, 2, 0)), "20260102");
        assert_eq!(name_suffix(at(2026, 1, 2, 18)), "20260102_180000");
        assert_eq!(timestamptz(at(2026, 1, 2, 18) + 7), "2026-01-02 18:00:00.000007+00");
    }

    #[test]
    fn every_interval_is_configured_by_its_name() {
        for (interval, name) in PartitionInterval::NAMES {
            assert_eq!(name.parse(), Ok(interval));
            assert_eq!(interval.to_string(), name);
        }
        assert!("2 days".parse::<PartitionInterval>().is_err());
    }
}
