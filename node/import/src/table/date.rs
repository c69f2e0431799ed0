//! Converts dates and times as people write them to RFC 3339, for fields that accept only that
//! form.

use std::str::FromStr;

use jiff::{
    civil::DateTime,
    tz::{AmbiguousOffset, TimeZone},
};

use crate::schema::Moment;

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
/// What stands between the numbers of a date. A column may mix the habits of several people, so
/// each has its own order.
const SIGNS: [char; 3] = ['.', '/', '-'];
/// Years of two digits from this one on are of the 20th century, as in POSIX.
const FIRST_SHORT_YEAR: u32 = 69;

/// The order of day, month and year.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DateOrder {
    Dmy,
    Mdy,
    Ymd,
}

impl FromStr for DateOrder {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.to_ascii_lowercase().as_str() {
            "dmy" => Ok(Self::Dmy),
            "mdy" => Ok(Self::Mdy),
            "ymd" => Ok(Self::Ymd),
            _ => Err(format!("{text:?} is not a date order; use dmy, mdy or ymd")),
        }
    }
}

/// How local times differ from UTC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Offset {
    /// `Z` or `+01:00`.
    Fixed(String),
    /// A zone of the IANA database that the program holds, so that all machines agree.
    Zone(TimeZone),
}

impl FromStr for Offset {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let zone = || TimeZone::get(text).ok().filter(|zone| !zone.is_unknown());
        fixed_offset(text).map(Self::Fixed).or_else(|| zone().map(Self::Zone)).ok_or_else(|| {
            format!(
                "{text:?} is neither a UTC offset nor a time zone; use one such as +01:00, Z or \
                 Europe/Berlin"
            )
        })
    }
}

impl Offset {
    /// The offset on a day such as `2026-03-02`, at a time such as `09:30:00`. The error completes
    /// the sentence "the cell is not …".
    fn at(&self, day: &str, time: &str) -> Result<String, &'static str> {
        let zone = match self {
            Self::Fixed(offset) => return Ok(offset.clone()),
            Self::Zone(zone) => zone,
        };

        let local: DateTime = format!("{day}T{time}")
            .parse()
            .map_err(|_| "a time on a day, as a zone needs it; use --utc-offset such as +01:00")?;
        let AmbiguousOffset::Unambiguous { offset } = zone.to_ambiguous_timestamp(local).offset()
        else {
            return Err("a time that occurs once in its zone, as the clocks change then; add its \
                        offset to the cell");
        };
        if offset.seconds() % 60 != 0 {
            return Err("a time with an offset of whole minutes; add one to the cell");
        }

        let sign = if offset.seconds() < 0 { '-' } else { '+' };
        let minutes = offset.seconds().unsigned_abs() / 60;
        Ok(format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60))
    }
}

/// Converts an offset to the form `Z` or `+01:00`.
fn fixed_offset(text: &str) -> Option<String> {
    if ["Z", "UTC", "GMT"].iter().any(|name| text.eq_ignore_ascii_case(name)) {
        return Some("Z".into());
    }

    let rest = text.strip_prefix(['+', '-'])?;
    let compact = || rest.split_at_checked(2).filter(|_| rest.len() == 4);
    let (hours, minutes) = rest.split_once(':').or_else(compact).unwrap_or((rest, "00"));
    let hours = number(hours, 1, 2)?;
    let minutes = number(minutes, 2, 2)?;
    (hours < 24 && minutes < 60).then(|| format!("{}{hours:02}:{minutes:02}", &text[..1]))
}

/// A day of the calendar.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Day {
    year: u32,
    month: u32,
    day: u32,
}

impl Day {
    fn new(year: u32, month: u32, day: u32) -> Option<Self> {
        ((1..=12).contains(&month) && (1..=days_of(year, month)).contains(&day)).then_some(Self {
            year,
            month,
            day,
        })
    }

    /// The number that a workbook has for a text such as `2024-01-31`. Programs agree on it from
    /// March 1900 on.
    pub fn serial(text: &str) -> Option<u32> {
        let (written, _) = Written::of(text)?;
        let Self { year, month, day } =
            written.read(None).filter(|day| day.text() == text && day.year > 1900)?;
        let before = year - 1;
        let years = 365 * before + before / 4 - before / 100 + before / 400;
        // 1899-12-30 is day 0.
        Some(years + (1..month).map(|month| days_of(year, month)).sum::<u32>() + day - 693_594)
    }

    fn text(self) -> String {
        format!("{:04}-{:02}-{:02}", self.year, self.month, self.day)
    }
}

fn days_of(year: u32, month: u32) -> u32 {
    match month {
        2 => {
            28 + u32::from(
                year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400)),
            )
        }
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// The three parts of a date as they stand in a cell.
struct Written<'a> {
    parts: [&'a str; 3],
    /// The place of the sign between them in [`SIGNS`].
    sign: usize,
}

impl<'a> Written<'a> {
    /// Splits a text into the date at its start, and the rest.
    fn of(text: &'a str) -> Option<(Self, &'a str)> {
        let run = |text: &'a str| {
            let is_number = text.starts_with(|first: char| first.is_ascii_digit());
            let ends = |sign: char| {
                if is_number { !sign.is_ascii_digit() } else { !sign.is_ascii_alphabetic() }
            };
            text.split_at(text.find(ends).unwrap_or(text.len()))
        };
        let next = |text: &'a str| run(text.trim_start_matches(['.', '/', '-', ',', ' ']));

        let (first, rest) = run(text);
        if number(first, 8, 8).is_some() {
            return Some((Self { parts: [&first[..4], &first[4..6], &first[6..]], sign: 0 }, rest));
        }

        let sign = SIGNS.iter().position(|sign| rest.starts_with(*sign)).unwrap_or_default();
        let (second, rest) = next(rest);
        let (third, rest) = next(rest);
        (!first.is_empty() && !third.is_empty())
            .then_some((Self { parts: [first, second, third], sign }, rest))
    }

    fn has_short_year(&self) -> bool {
        self.parts.iter().all(|part| number(part, 4, 4).is_none())
    }

    /// Returns the day, if the parts form a valid date in this order. Without an order, the date
    /// must be unambiguous.
    fn read(&self, order: Option<DateOrder>) -> Option<Day> {
        let [first, second, third] = self.parts;
        let year = |text| {
            let short = || {
                number(text, 2, 2)
                    .map(|year| year + if year < FIRST_SHORT_YEAR { 2000 } else { 1900 })
            };
            number(text, 4, 4).or_else(|| order.and_then(|_| short()))
        };
        let day = |year_text, month: &str, day| {
            Day::new(
                year(year_text)?,
                number(month, 1, 2).or_else(|| month_named(month))?,
                number(day, 1, 2)?,
            )
        };

        let dmy = day(third, second, first);
        let mdy = day(third, first, second);
        match order {
            _ if number(first, 4, 4).is_some() => day(first, second, third),
            Some(DateOrder::Ymd) if self.has_short_year() => day(first, second, third),
            _ if month_named(first).or_else(|| month_named(second)).is_some() => dmy.or(mdy),
            Some(DateOrder::Dmy) => dmy,
            Some(DateOrder::Mdy) => mdy,
            Some(DateOrder::Ymd) => None,
            None => dmy.filter(|_| dmy == mdy),
        }
    }
}

fn month_named(name: &str) -> Option<u32> {
    let name = name.to_ascii_lowercase();
    (1..)
        .zip(MONTHS)
        .find(|(_, month)| name.len() >= 3 && month.starts_with(&name))
        .map(|(number, _)| number)
}

/// Parses a number that has from `least` to `most` digits.
fn number(text: &str, least: usize, most: usize) -> Option<u32> {
    let fits =
        (least..=most).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| fits)
}

/// A time as `09:30:00`, and its offset if it has one.
fn clock(text: &str) -> Option<(String, Option<Offset>)> {
    let end = text
        .find(|sign: char| !sign.is_ascii_digit() && sign != ':' && sign != '.')
        .unwrap_or(text.len());
    let digits = &text[..end];
    let rest = text[end..].trim().to_ascii_uppercase();
    let (hours, digits) = digits.split_once(':')?;
    let (minutes, seconds) = digits.split_once(':').unwrap_or((digits, "00"));
    let (whole, fraction) = seconds.split_once('.').unwrap_or((seconds, "0"));

    let (hours, rest) = match (number(hours, 1, 2)?, rest.split_at_checked(2)) {
        (hours @ 1..=12, Some(("AM", rest))) => (hours % 12, rest.trim()),
        (hours @ 1..=12, Some(("PM", rest))) => (hours % 12 + 12, rest.trim()),
        (hours, _) => (hours, rest.as_str()),
    };

    let is_fraction = !fraction.is_empty() && fraction.bytes().all(|byte| byte.is_ascii_digit());
    let is_time =
        hours < 24 && number(minutes, 2, 2)? < 60 && number(whole, 2, 2)? <= 60 && is_fraction;
    let offset = if rest.is_empty() { None } else { Some(Offset::Fixed(fixed_offset(rest)?)) };
    is_time.then(|| (format!("{hours:02}:{minutes}:{seconds}"), offset))
}

/// How the dates and times of a column are read.
#[derive(Debug, Clone, Default)]
pub struct Calendar {
    /// The order that the user has given.
    said: Option<DateOrder>,
    /// For each of [`SIGNS`], the order that the cells allow.
    found: [Option<DateOrder>; SIGNS.len()],
    offset: Option<Offset>,
}

impl Calendar {
    /// Converts a cell to RFC 3339. The error completes the sentence "the cell is not …", and says
    /// what to do.
    pub fn read(&self, text: &str, moment: Moment) -> Result<String, &'static str> {
        const TIME: &str = "a time such as 09:30:00+01:00";
        let (day, time) = match moment {
            Moment::Time => (String::new(), text),
            _ => self.day(text)?,
        };
        let (time, offset) = match time.trim_start_matches([' ', ',', 'T', 't']) {
            "" => ("00:00:00".into(), None),
            time => clock(time).ok_or(if moment == Moment::Time {
                TIME
            } else {
                "a date, or one with a time"
            })?,
        };

        let offset = || match offset.as_ref().or(self.offset.as_ref()) {
            Some(offset) => offset.at(&day, &time),
            None => Err("a time with its zone; set the zone with --utc-offset, such as \
                         Europe/Berlin, +01:00, or Z for UTC"),
        };
        let read = match moment {
            Moment::Date if time.contains(|digit| matches!(digit, '1'..='9')) => {
                return Err("a date alone, and its time would be lost; remove the time");
            }
            Moment::Date => day.clone(),
            Moment::DateTime => format!("{day}T{time}{}", offset()?),
            Moment::Time => format!("{time}{}", offset()?),
        };
        Ok(if read.eq_ignore_ascii_case(text) { text.into() } else { read })
    }

    fn day<'a>(&self, text: &'a str) -> Result<(String, &'a str), &'static str> {
        const DATE: &str = "a date such as 2024-01-31";
        let (written, rest) = Written::of(text).ok_or(DATE)?;
        if self.said.is_none() && written.has_short_year() {
            return Err(DATE);
        }
        let day = written.read(self.said.or(self.found[written.sign]));
        Ok((
            day.ok_or(if self.said.is_some() { "a date in the order of --dates" } else { DATE })?
                .text(),
            rest,
        ))
    }
}

/// A cell, with its line.
type Seen = Option<(u64, String)>;

/// What the cells of a column tell about the order of their dates: the first cell of each sort.
#[derive(Debug, Default)]
pub struct Dates {
    day_first: [Seen; SIGNS.len()],
    month_first: [Seen; SIGNS.len()],
    either: [Seen; SIGNS.len()],
    short_year: Seen,
    /// A date such as `2026-03-02`, whose day could be its month.
    swappable: Seen,
    /// Whether there is one such as `2026-03-22`, too.
    has_late_day: bool,
}

impl Dates {
    pub fn see(&mut self, text: &str, line: u64) {
        let Some((written, _)) = Written::of(text) else { return };
        if let Some(date) = written.read(None) {
            if text.starts_with(&date.text()) && date.day != date.month {
                self.has_late_day |= date.day > 12;
                self.swappable.get_or_insert_with(|| (line, text.into()));
            }
            return;
        }

        let is_in = |order| written.read(Some(order)).is_some();
        let sort = match (is_in(DateOrder::Dmy), is_in(DateOrder::Mdy)) {
            (false, false) if !is_in(DateOrder::Ymd) => return,
            _ if written.has_short_year() => &mut self.short_year,
            (true, true) => &mut self.either[written.sign],
            (true, _) => &mut self.day_first[written.sign],
            (false, _) => &mut self.month_first[written.sign],
        };
        sort.get_or_insert_with(|| (line, text.into()));
    }

    /// A spreadsheet that expects the other order keeps `13/02/2026` as text, and makes a wrong
    /// date of `03/02/2026`. Returns the first date that may have come about in this way.
    pub fn possibly_swapped(&self) -> Option<&(u64, String)> {
        let has_texts = self.day_first.iter().chain(&self.month_first).any(Option::is_some);
        self.swappable.as_ref().filter(|_| has_texts && !self.has_late_day)
    }

    /// Decides the order of the column's dates, unless the user has given it (`said`). The error
    /// has a line, its cell, and what is wrong with that cell.
    pub fn decide(
        &self,
        said: Option<DateOrder>,
        offset: Option<Offset>,
    ) -> Result<Calendar, (u64, String, String)> {
        let mut calendar = Calendar { said, offset, ..Calendar::default() };
        if said.is_some() {
            return Ok(calendar);
        }

        let refused =
            |(line, cell): &(u64, String), what: &str| Err((*line, cell.clone(), what.to_owned()));
        if let Some(seen) = &self.short_year {
            return refused(
                seen,
                "has a two-digit year; use --dates dmy, --dates mdy or --dates ymd",
            );
        }

        for (sign, found) in calendar.found.iter_mut().enumerate() {
            *found = match (&self.day_first[sign], &self.month_first[sign], &self.either[sign]) {
                (Some(seen), Some((line, cell)), _) => {
                    let what = format!(
                        "has the day first, but {cell:?} in line {line} has the month first; use \
                         one format for all dates"
                    );
                    return refused(seen, &what);
                }
                (Some(_), None, _) => Some(DateOrder::Dmy),
                (None, Some(_), _) => Some(DateOrder::Mdy),
                (None, None, Some(seen)) => {
                    let what = "can be read in two ways; use --dates dmy if the day is first, or \
                                --dates mdy";
                    return refused(seen, what);
                }
                (None, None, None) => None,
            };
        }
        Ok(calendar)
    }
}
