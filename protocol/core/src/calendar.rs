//! Times as people read them.

use std::ops::Range;

use crate::types::Timestamp;

pub const DAY_MILLIS: u64 = 86_400_000;
/// These were meant as seconds, of 2001 and later. As milliseconds they are before 1973, and so
/// before any ledger.
const SECONDS: Range<u64> = 1_000_000_000..100_000_000_000;

/// RFC 3339 in UTC, such as `2026-03-01T12:00:00.250Z`.
pub fn rfc3339(time: Timestamp) -> String {
    let days = time.millis() / DAY_MILLIS;
    let millis = time.millis() % DAY_MILLIS;
    let (year, month, day) = civil(days);
    let hours = millis / 3_600_000;
    let minutes = millis / 60_000 % 60;
    let seconds = millis / 1000 % 60;
    format!(
        "{year:04}-{month:02}-{day:02}T{hours:02}:{minutes:02}:{seconds:02}.{:03}Z",
        millis % 1000
    )
}

/// Parses a time in one of these forms: RFC 3339; a date alone, which is its midnight UTC;
/// milliseconds since 1970.
pub fn parse_time(text: &str) -> Result<Timestamp, String> {
    let Ok(millis) = text.parse() else {
        return read_rfc3339(text).map(Timestamp::from_millis).ok_or_else(|| {
            "expected a date such as 2026-12-22, or a time with its zone such as \
             2026-12-22T10:00:00Z"
                .into()
        });
    };
    let time = Timestamp::from_millis(millis);
    if !SECONDS.contains(&millis) {
        return check_millis(time).map(|()| time);
    }
    let meant = rfc3339(time);
    Err(format!(
        "as milliseconds since 1970, this is {meant}; if it is in seconds, add 000, or write a \
         date such as 2026-12-22"
    ))
}

/// Parses a time as [`parse_time`] does, but a date alone means its last millisecond.
pub fn parse_end(text: &str) -> Result<Timestamp, String> {
    Ok(parse_time(text)?.plus_millis(if is_date(text) { DAY_MILLIS - 1 } else { 0 }))
}

/// Whether a text has the form of a date without a time.
pub fn is_date(text: &str) -> bool {
    numbers(text, "0000-00-00").is_some()
}

/// Refuses a number in a query that was not meant as milliseconds: a year, a date without dashes, a
/// workbook's day, or seconds.
pub fn check_millis(time: Timestamp) -> Result<(), String> {
    const QUARTER_HOUR: u64 = 900_000;
    let millis = time.millis();
    // Programs say "from the beginning" with the first day of 1970, in any time zone.
    let is_first_day =
        millis < 2 * DAY_MILLIS && [0, QUARTER_HOUR - 1].contains(&(millis % QUARTER_HOUR));
    let is_too_small = (1_000..10_000_000_000).contains(&millis) && !is_first_day;
    // Such as 202612312359, with or without seconds.
    let is_compact = [millis / 10_000, millis / 1_000_000].into_iter().any(|date| {
        (2000..2100).contains(&(date / 10_000))
            && days(date / 10_000, date / 100 % 100, date % 100).is_some()
    });
    if is_too_small || is_compact {
        return Err(format!(
            "a number means milliseconds since 1970, so this is {}; 2026-12-22 is 1797897600000",
            rfc3339(time)
        ));
    }
    Ok(())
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
    let time = match time.split_once('.') {
        Some((_, fraction))
            if fraction.is_empty() || fraction.contains(|sign: char| !sign.is_ascii_digit()) =>
        {
            return None;
        }
        Some((whole, fraction)) => numbers(&format!("{whole}.{fraction:0<3.3}"), "00:00:00.000")?,
        None => numbers(time, "00:00").or_else(|| numbers(time, "00:00:00"))?,
    };
    let local = midnight + clock(&time)?;
    match numbers(zone, "+00:00") {
        Some(ahead) => local.checked_sub(clock(&ahead)?),
        None => Some(local + clock(&numbers(zone, "-00:00")?)?),
    }
}

/// The milliseconds of hours, minutes and, where they are given, seconds and milliseconds.
fn clock(parts: &[u64]) -> Option<u64> {
    let units = [(24, 3_600_000), (60, 60_000), (60, 1_000), (1_000, 1)];
    parts
        .iter()
        .zip(units)
        .map(|(part, (below, unit))| (*part < below).then_some(part * unit))
        .sum()
}

/// Rewrites an RFC 3339 date and time, whose seconds may be left out, as
/// `2026-03-01T12:00:00.25+00:00`. Such texts sort like their instants, also among dates: unlike
/// `Z`, `+` comes before the point and the digits of a fraction.
pub fn in_utc(text: &str) -> Option<String> {
    /// The calendar repeats after 400 years. This moves all years past 1970.
    const SHIFT: u64 = 2_000;
    let (local, rest) = text.split_at_checked(16)?;
    let [year, month, day, hour @ 0..24, minute @ 0..60] = numbers(local, "0000-00-00T00:00")?[..]
    else {
        return None;
    };
    let (seconds, offset) = rest.split_at(rest.find(['Z', 'z', '+', '-'])?);
    let seconds = if seconds.is_empty() { ":00" } else { seconds };
    let (whole, fraction) = seconds.split_once('.').unwrap_or((seconds, "0"));
    let [second @ 0..=60] = numbers(whole, ":00")?[..] else { return None };
    let (sign, offset) =
        if offset.eq_ignore_ascii_case("Z") { ("+", "00:00") } else { offset.split_at(1) };
    let [hours @ 0..24, minutes @ 0..60] = numbers(offset, "00:00")?[..] else { return None };
    let local = (days(year + SHIFT, month, day)? * 24 + hour) * 60 + minute;
    let utc = match sign {
        _ if fraction.is_empty() || !fraction.bytes().all(|byte| byte.is_ascii_digit()) => {
            return None;
        }
        "+" => local - (hours * 60 + minutes),
        "-" => local + (hours * 60 + minutes),
        _ => return None,
    };
    let (year, month, day) = civil(utc / 60 / 24);
    let hour = utc / 60 % 24;
    let minute = utc % 60;
    let year = year.checked_sub(SHIFT).filter(|year| *year < 10_000)?;
    let fraction = fraction.trim_end_matches('0');
    let point = if fraction.is_empty() { "" } else { "." };
    Some(format!(
        "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}{point}{fraction}+00:00"
    ))
}

/// The numbers in a text of this form, where `0` stands for any digit.
pub fn numbers(text: &str, form: &str) -> Option<Vec<u64>> {
    let fits = |(found, expected): (u8, u8)| {
        if expected == b'0' {
            found.is_ascii_digit()
        } else {
            found.eq_ignore_ascii_case(&expected)
        }
    };
    let all_fit = text.len() == form.len() && text.bytes().zip(form.bytes()).all(fits);
    all_fit.then(|| {
        text.split(|sign: char| !sign.is_ascii_digit())
            .filter_map(|digits| digits.parse().ok())
            .collect()
    })
}

/// The Gregorian date that is this number of days after 1970-01-01. Years are counted in eras of
/// 400 that begin in March, so that leap days come last.
pub fn civil(days: u64) -> (u64, u64, u64) {
    let days = days + 719_468;
    let era = days / 146_097;
    let day_of_era = days % 146_097;
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    (era * 400 + year_of_era + u64::from(month <= 2), month, day)
}

/// How many days after 1970-01-01 a date is; `None` if there is no such date.
pub fn days(year: u64, month: u64, day: u64) -> Option<u64> {
    let (year_from_march, month_from_march) =
        if month > 2 { (year, month - 3) } else { (year.checked_sub(1)?, month + 9) };
    let leap_days = year_from_march / 4 - year_from_march / 100 + year_from_march / 400;
    let days = 365 * year_from_march + leap_days + (153 * month_from_march + 2) / 5 + day;
    days.checked_sub(719_469).filter(|days| civil(*days) == (year, month, day))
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
            ("2026-12-22T10:00:01.5Z", "2026-12-22T10:00:01.500Z"),
            ("2026-12-22T10:00:01.123999+00:00", "2026-12-22T10:00:01.123Z"),
            ("1798000000123", "2026-12-23T04:26:40.123Z"),
            ("0", "1970-01-01T00:00:00.000Z"),
            ("1", "1970-01-01T00:00:00.001Z"),
        ] {
            assert_eq!(read(text).as_deref(), Ok(expected), "{text}");
        }
        let ends =
            ["2026-12-22", "2026-12-22T00:00Z"].map(|text| rfc3339(parse_end(text).unwrap()));
        assert_eq!(ends, ["2026-12-22T23:59:59.999Z", "2026-12-22T00:00:00.000Z"]);
        let said = read("1797984000").unwrap_err();
        assert!(
            said.contains("this is 1970-01-21T19:26:24.000Z; if it is in seconds, add 000"),
            "{said}"
        );
        let bad = [
            "",
            "2026-02-29",
            "2026-00-10",
            "2026-12-00",
            "2026-12-22T10:00:00",
            "2026-12-22T24:00Z",
            "22.12.2026",
        ];
        for bad in bad.into_iter().chain([
            "2026-12-22T10:00:60Z",
            "2026-12-2é",
            "1970-01-01T00:00+01:00",
            "yesterday",
        ]) {
            assert!(read(bad).unwrap_err().starts_with("expected a date such as"), "{bad}");
        }
    }

    #[test]
    fn number_that_was_not_meant_as_milliseconds_is_refused() {
        for text in [
            "2026",
            "46387",
            "261231",
            "20261231",
            "31122026",
            "1797984000",
            "202612312359",
            "20261231235959",
        ] {
            assert!(parse_time(text).is_err(), "{text}");
            assert!(check_millis(Timestamp::from_millis(text.parse().unwrap())).is_err(), "{text}");
        }
        for text in
            ["0", "1970-01-01", "1970-01-01T00:00-05:00", "1971-01-01", "2000-01-01", "9999-12-31"]
        {
            assert_eq!(parse_end(text).and_then(check_millis), Ok(()), "{text}");
        }
        assert_eq!(parse_time("1797897600000"), parse_time("2026-12-22"));
    }

    #[test]
    fn rfc3339_dates_follow_the_calendar() {
        let cases = [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (951_868_800_000, "2000-03-01T00:00:00.000Z"),
            (1_767_225_599_999, "2025-12-31T23:59:59.999Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
        ];
        for (millis, expected) in cases {
            assert_eq!(rfc3339(Timestamp::from_millis(millis)), expected);
        }
    }
}
