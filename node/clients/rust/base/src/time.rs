//! The clock, and times in the forms that people read and write.

use std::{
    ops::Range,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use awc::http::header::HttpDate;
pub use minidlt_protocol::calendar::rfc3339;
use minidlt_protocol::{
    calendar::{DAY_MILLIS, days, numbers},
    types::Timestamp,
};

/// These were meant as seconds, of 2001 and later. As milliseconds they are before 1973, and so before any ledger.
const SECONDS: Range<u64> = 1_000_000_000..100_000_000_000;

/// This machine's clock.
pub fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// How many seconds this machine's clock is ahead of the `Date` in an HTTP answer (RFC 9110, 6.6.1), which has whole
/// seconds.
pub fn seconds_ahead(date: &str) -> Option<i64> {
    let theirs: SystemTime = date.parse::<HttpDate>().ok()?.into();
    let theirs = theirs.duration_since(UNIX_EPOCH).ok()?.as_secs();
    Some((now().millis() / 1_000).cast_signed() - theirs.cast_signed())
}

/// Parses a time in one of these forms: RFC 3339; a date alone, which is its midnight UTC; milliseconds since 1970.
pub fn parse_time(text: &str) -> Result<Timestamp, String> {
    let Ok(millis) = text.parse() else {
        return read_rfc3339(text).map(Timestamp::from_millis).ok_or_else(|| {
            "expected a date such as 2026-12-22, or a time with its zone such as 2026-12-22T10:00:00Z".into()
        });
    };
    let time = Timestamp::from_millis(millis);
    if !SECONDS.contains(&millis) {
        return Ok(time);
    }
    let meant = rfc3339(time);
    Err(format!(
        "as milliseconds since 1970, this is {meant}; if it is in seconds, add 000, or write a date such as 2026-12-22"
    ))
}

fn read_rfc3339(text: &str) -> Option<u64> {
    let (date, time) = text.split_at_checked(10)?;
    let [year, month, day] = numbers(date, "0000-00-00")?[..] else { return None };
    let midnight = days(year, month, day)? * DAY_MILLIS;
    if time.is_empty() {
        return Some(midnight);
    }
    let (time, zone) = match time.strip_suffix('Z') {
        Some(time) => (time, "+00:00"),
        None => time.split_at_checked(time.len().checked_sub(6)?)?,
    };
    let time = time.strip_prefix(['T', ' '])?;
    let time = ["00:00", "00:00:00", "00:00:00.000"].iter().find_map(|form| numbers(time, form))?;
    let local = midnight + clock(&time)?;
    match numbers(zone, "+00:00") {
        Some(ahead) => local.checked_sub(clock(&ahead)?),
        None => Some(local + clock(&numbers(zone, "-00:00")?)?),
    }
}

/// The milliseconds of hours, minutes and, where they are given, seconds and milliseconds.
fn clock(parts: &[u64]) -> Option<u64> {
    let units = [(24, 3_600_000), (60, 60_000), (60, 1_000), (1_000, 1)];
    parts.iter().zip(units).map(|(part, (below, unit))| (*part < below).then_some(part * unit)).sum()
}

/// Parses `250ms`, `15s`, `5m`, `2h`, `90d`, or a number of seconds.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let number: u64 = digits.parse().map_err(|_| format!("{text:?} is not a duration such as 15s, 250ms, 5m or 2h"))?;
    let millis = match &text[digits.len()..] {
        "ms" => Some(number),
        "" | "s" => number.checked_mul(1000),
        "m" => number.checked_mul(60_000),
        "h" => number.checked_mul(3_600_000),
        "d" => number.checked_mul(24 * 3_600_000),
        unit => return Err(format!("{unit:?} is not a unit of time; use ms, s, m, h or d")),
    };
    millis.map(Duration::from_millis).ok_or_else(|| format!("{text:?} is too long"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_a_date_or_has_a_zone_or_is_in_milliseconds() {
        let read = |text| parse_time(text).map(rfc3339);
        for (text, expected) in [
            ("2026-12-22", "2026-12-22T00:00:00.000Z"),
            ("2000-02-29", "2000-02-29T00:00:00.000Z"),
            ("2026-12-22T10:00Z", "2026-12-22T10:00:00.000Z"),
            ("2026-12-22T10:00:01.250Z", "2026-12-22T10:00:01.250Z"),
            ("2026-12-22 00:30:00+01:00", "2026-12-21T23:30:00.000Z"),
            ("2026-12-22T23:30:00-05:30", "2026-12-23T05:00:00.000Z"),
            ("1798000000123", "2026-12-23T04:26:40.123Z"),
            ("0", "1970-01-01T00:00:00.000Z"),
            ("1", "1970-01-01T00:00:00.001Z"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(expected), "{text}");
        }
        let said = read("1797984000").unwrap_err();
        assert!(said.contains("this is 1970-01-21T19:26:24.000Z; if it is in seconds, add 000"), "{said}");
        let bad =
            ["", "2026-02-29", "2026-00-10", "2026-12-00", "2026-12-22T10:00:00", "2026-12-22T24:00Z", "22.12.2026"];
        for bad in bad.into_iter().chain(["2026-12-22T10:00:60Z", "2026-12-2é", "1970-01-01T00:00+01:00", "yesterday"])
        {
            assert!(read(bad).unwrap_err().starts_with("expected a date such as"), "{bad}");
        }
    }

    #[test]
    fn clock_difference_is_read_from_an_http_date() {
        let date = |ahead: u64| HttpDate::from(SystemTime::now() - Duration::from_secs(ahead)).to_string();
        assert!((3_600..3_603).contains(&seconds_ahead(&date(3_600)).unwrap()));
        assert_eq!(seconds_ahead("yesterday"), None);
    }

    #[test]
    fn durations_have_units() {
        assert_eq!(parse_duration("15s"), Ok(Duration::from_secs(15)));
        assert_eq!(parse_duration("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(parse_duration("7"), Ok(Duration::from_secs(7)));
        assert_eq!(parse_duration("2d"), Ok(Duration::from_secs(172_800)));
        for bad in ["", "s", "-1s", "1.5s", "1w", "99999999999999999999s", "18446744073709551615h"] {
            assert!(parse_duration(bad).is_err(), "{bad}");
        }
    }
}
