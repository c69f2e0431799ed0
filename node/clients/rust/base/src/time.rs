//! The clock, and times in the forms that people read and write.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use awc::http::header::HttpDate;
pub use minidlt_protocol::calendar::{parse_end, parse_time, rfc3339};
use minidlt_protocol::types::Timestamp;

/// This machine's clock.
pub fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// How many seconds this machine's clock is ahead of the `Date` in an HTTP answer (RFC 9110,
/// 6.6.1), which has whole seconds.
pub fn seconds_ahead(date: &str) -> Option<i64> {
    let theirs: SystemTime = date.parse::<HttpDate>().ok()?.into();
    let theirs = theirs.duration_since(UNIX_EPOCH).ok()?.as_secs();
    Some((now().millis() / 1_000).cast_signed() - theirs.cast_signed())
}

/// Parses `250ms`, `15s`, `5m`, `2h`, `90d`, or a number of seconds.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let number: u64 = digits
        .parse()
        .map_err(|_| format!("{text:?} is not a duration such as 15s, 250ms, 5m or 2h"))?;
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
    fn clock_difference_is_read_from_an_http_date() {
        let date =
            |ahead: u64| HttpDate::from(SystemTime::now() - Duration::from_secs(ahead)).to_string();
        let second = || (now().millis() / 1_000).cast_signed();
        let began = second();
        let ahead = seconds_ahead(&date(3_600)).unwrap();
        let passed = second() - began;
        assert!((3_600..=3_600 + passed).contains(&ahead), "{ahead}");
        assert_eq!(seconds_ahead("yesterday"), None);
    }

    #[test]
    fn durations_have_units() {
        assert_eq!(parse_duration("15s"), Ok(Duration::from_secs(15)));
        assert_eq!(parse_duration("250ms"), Ok(Duration::from_millis(250)));
        assert_eq!(parse_duration("7"), Ok(Duration::from_secs(7)));
        assert_eq!(parse_duration("2d"), Ok(Duration::from_secs(172_800)));
        for bad in ["", "s", "-1s", "1.5s", "1w", "99999999999999999999s", "18446744073709551615h"]
        {
            assert!(parse_duration(bad).is_err(), "{bad}");
        }
    }
}
