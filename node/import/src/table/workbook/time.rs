//! Dates, times and durations of workbooks, as ISO 8601.

use std::ops::RangeInclusive;

use calamine::{ExcelDateTime, ExcelDateTimeType};

const DAY_MILLIS: i64 = 86_400_000;
/// From 0001-01-01 to 9999-12-31, in days since 1899-12-30.
const DAYS: RangeInclusive<i64> = -693_593..=2_958_465;
/// 1904-01-01, in days since 1899-12-30.
const FIRST_OF_1904: i64 = 1_462;
/// The days of 2,000 years, after which the calendar is the same again.
const CYCLE_DAYS: i64 = 730_485;

pub const MIDNIGHT: &str = "T00:00:00";

/// How a workbook counts days.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Epoch {
    /// Day 1 is 1900-01-01, and day 60 the 29th of February, which that year did not have. Days
    /// below 0 are counted from 1899-12-30, as by the programs that can write them.
    #[default]
    Of1900,
    /// Like [`Self::Of1900`], except that up to day 60 LibreOffice shows a day less than other
    /// programs do for the same file.
    LibreOffice,
    Of1904,
}

/// Workbooks store days, which are rounded before they are divided: otherwise, a sum of 24 hours
/// could be 23.
fn millis(days: f64) -> Option<i64> {
    #[expect(clippy::cast_possible_truncation, reason = "it fits")]
    (days.abs() < 1e9).then(|| (days * DAY_MILLIS as f64).round() as i64)
}

/// A date, with its time if it is no whole day.
pub fn date(days: f64, epoch: Epoch) -> Result<String, String> {
    let outside = || {
        format!(
            "{days} is formatted as a date, but is not a valid one; correct it, or change its \
             format"
        )
    };
    let millis = millis(days).ok_or_else(outside)?;
    let day = match (epoch, millis.div_euclid(DAY_MILLIS)) {
        (Epoch::Of1904, day) => day + FIRST_OF_1904,
        (Epoch::Of1900, day @ 1..60) => day + 1,
        (_, 0..=60) => {
            return Err(
                "programs do not agree on a date in January or February 1900; write it as text"
                    .into(),
            );
        }
        (_, day) => day,
    };
    if !DAYS.contains(&day) {
        return Err(outside());
    }
    // calamine's calendar is right from March 1900 on.
    let (later, years) = if day <= 60 { (day + CYCLE_DAYS, 2_000) } else { (day, 0) };
    let (year, month, day, ..) =
        ExcelDateTime::new(later as f64, ExcelDateTimeType::DateTime, false).to_ymd_hms_milli();
    let time = if days.fract() == 0.0 {
        String::new()
    } else {
        format!("T{}", clock(millis.rem_euclid(DAY_MILLIS)))
    };
    Ok(format!("{:04}-{month:02}-{day:02}{time}", year - years))
}

/// A date that the workbook has as text, without the time if that is midnight.
pub fn written_date(text: &str) -> Result<String, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    if text.starts_with('-')
        || text.starts_with("0000")
        || (digits > 4 && text[digits..].starts_with('-'))
    {
        return Err(format!(
            "the date {text:?} is not in the years 1 to 9999; correct it, or give it another format"
        ));
    }
    Ok(text.strip_suffix(MIDNIGHT).unwrap_or(text).into())
}

/// Hours, minutes and seconds.
pub fn duration(days: f64) -> Result<String, String> {
    let outside = || {
        format!(
            "{days} has the format of a duration, but is too large for one; give it another format"
        )
    };
    millis(days).map(clock).ok_or_else(outside)
}

fn clock(millis: i64) -> String {
    let sign = if millis < 0 { "-" } else { "" };
    let millis = millis.unsigned_abs();
    let hours = millis / 3_600_000;
    let minutes = millis / 60_000 % 60;
    let seconds = millis / 1_000 % 60;
    let fraction = if millis.is_multiple_of(1_000) {
        String::new()
    } else {
        format!(".{:03}", millis % 1_000)
    };
    format!("{sign}{hours:02}:{minutes:02}:{seconds:02}{fraction}")
}

/// Converts `PT10H30M00S` to `10:30:00`.
pub fn written_duration(duration: &str) -> Option<String> {
    let (sign, duration) =
        duration.strip_prefix('-').map_or(("", duration), |duration| ("-", duration));
    let (hours, rest) = duration.strip_prefix("PT")?.split_once('H')?;
    let (minutes, rest) = rest.split_once('M')?;
    let seconds = rest.strip_suffix('S')?;
    let seconds = seconds.split_once('.').map_or(seconds, |(whole, fraction)| {
        if fraction.bytes().all(|b| b == b'0') { whole } else { seconds }
    });
    Some(format!("{sign}{hours}:{minutes}:{seconds}"))
}
