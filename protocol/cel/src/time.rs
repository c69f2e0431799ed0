//! Dates, times and durations, in nanoseconds. Times count from 1970.

use std::ops::Range;

use minidlt_core::{
    calendar,
    decimal::{Decimal, Rounding},
};

pub const MILLISECOND: i128 = 1_000_000;
pub const SECOND: i128 = 1_000 * MILLISECOND;
pub const DAY: i128 = 86_400 * SECOND;
/// The years 1 to 9999.
pub const TIMES: Range<i128> = -719_162 * DAY..2_932_897 * DAY;

/// The calendar repeats after 400 years. This moves all years past 1970.
const SHIFT_YEARS: u64 = 2_000;
const SHIFT: i128 = 5 * 146_097 * DAY;

const UNITS: [(&str, i128); 7] = [
    ("ns", 1),
    ("us", 1_000),
    ("ms", MILLISECOND),
    ("s", SECOND),
    ("m", 60 * SECOND),
    ("h", 3_600 * SECOND),
    ("d", DAY),
];

fn number(digits: &[u8], end: u64) -> Option<u64> {
    let append =
        |sum, digit: &u8| digit.is_ascii_digit().then(|| 10 * sum + u64::from(digit - b'0'));
    digits.iter().try_fold(0, append).filter(|number| *number < end)
}

pub fn parse_date(text: &str) -> Option<i128> {
    let text @ [_, _, _, _, b'-', _, _, b'-', _, _] = text.as_bytes() else { return None };
    let year = number(&text[..4], 10_000)?;
    let month = number(&text[5..7], 13)?;
    let day = number(&text[8..], 32)?;
    Some(i128::from(calendar::days(year + SHIFT_YEARS, month, day)?) * DAY - SHIFT)
}

fn hours_and_minutes(text: &[u8]) -> Option<i128> {
    let [_, _, b':', _, _] = text else { return None };
    Some(i128::from(number(&text[..2], 24)? * 60 + number(&text[3..], 60)?) * 60 * SECOND)
}

/// RFC 3339. Digits after the nanoseconds are dropped.
pub fn parse_time(text: &str) -> Option<i128> {
    let (date, rest) = text.split_at_checked(10)?;
    let (local, offset) = match rest.as_bytes() {
        [local @ .., b'Z' | b'z'] => (local, 0),
        all @ [local @ .., sign @ (b'+' | b'-'), _, _, _, _, _] => (
            local,
            hours_and_minutes(&all[local.len() + 1..])? * if *sign == b'-' { -1 } else { 1 },
        ),
        _ => return None,
    };
    let [b'T' | b't', _, _, _, _, _, b':', _, _, fraction @ ..] = local else { return None };
    let digits = if fraction.is_empty() { b"0" } else { fraction.strip_prefix(b".")? };
    let nanos: [u8; 9] = std::array::from_fn(|at| digits.get(at).copied().unwrap_or(b'0'));
    let seconds =
        i128::from(number(&local[7..9], 61)?) * SECOND + i128::from(number(&nanos, u64::MAX)?);
    let time = parse_date(date)? + hours_and_minutes(&local[1..6])? + seconds - offset;
    (!digits.is_empty() && digits.iter().all(u8::is_ascii_digit)).then_some(time)
}

/// Such as `-1h30m`, with no more parts than there are units.
pub fn parse_duration(text: &str) -> Option<i128> {
    let mut rest = text.strip_prefix(['+', '-']).unwrap_or(text);
    let mut sum = 0i128;
    if rest == "0" {
        return Some(0);
    }
    for _ in UNITS {
        let (count, after) =
            rest.split_at(rest.find(|next: char| !next.is_ascii_digit() && next != '.')?);
        let (name, unit) = UNITS.into_iter().find(|(name, _)| after.starts_with(name))?;
        let part = count.parse::<Decimal>().ok()?.checked_mul((unit as i64).into()).ok()?;
        (rest, sum) =
            (&after[name.len()..], sum.checked_add(part.round(0, Rounding::Down).to_units(0)?)?);
        if rest.is_empty() {
            return Some(if text.starts_with('-') { -sum } else { sum });
        }
    }
    None
}

/// In UTC. A day that the new month lacks becomes its last one. `None` outside [`TIMES`].
pub fn add_months(time: i128, months: i128) -> Option<i128> {
    let (year, month, day) = calendar::civil(((time + SHIFT) / DAY) as u64);
    let count = i128::from(12 * (year - SHIFT_YEARS) + month - 1).checked_add(months)?;
    let count = u64::try_from(count).ok().filter(|count| (1..=9_999).contains(&(count / 12)))?;
    let days = (1..=day)
        .rev()
        .find_map(|day| calendar::days(count / 12 + SHIFT_YEARS, count % 12 + 1, day))?;
    Some(i128::from(days) * DAY - SHIFT + time.rem_euclid(DAY))
}

pub fn seconds(nanos: i128) -> Decimal {
    Decimal::from_units(nanos, 9).unwrap_or_default()
}

pub fn format_date(time: i128) -> String {
    let (year, month, day) = calendar::civil(((time + SHIFT) / DAY) as u64);
    format!("{:04}-{month:02}-{day:02}", year - SHIFT_YEARS)
}

pub fn format_time(time: i128) -> String {
    let second = time.rem_euclid(DAY) / SECOND;
    let fraction = seconds(time.rem_euclid(SECOND)).to_string();
    format!(
        "{}T{:02}:{:02}:{:02}{}Z",
        format_date(time),
        second / 3_600,
        second / 60 % 60,
        second % 60,
        &fraction[1..]
    )
}
