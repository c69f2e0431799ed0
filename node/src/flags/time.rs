//! Flags that take a time. A date means its whole day in UTC. A flag that would take only its start
//! for the end of a period refuses it.

use minidlt_protocol::{
    calendar::{is_date, parse_time},
    day::Day,
    types::{Height, Timestamp},
};
use minidlt_wire::RecordQuery;

/// No chain is so long, and no time so early, in seconds or milliseconds.
const FIRST_TIME: u64 = 1_000_000_000;

/// A flag's value, and how it was written.
#[derive(Debug, Clone)]
pub struct Given<T> {
    pub value: T,
    pub text: String,
}

/// The end of a period of blocks.
#[derive(Debug, clap::Args)]
pub struct PeriodEnd {
    /// Last day of the period, in UTC
    #[arg(long, value_name = "DAY", conflicts_with = "until", help_heading = "Filters")]
    through: Option<Day>,
    /// End at this block time: 2026-12-22T10:00:00Z, or milliseconds since 1970
    #[arg(long, value_name = "TIME", value_parser = end, help_heading = "Filters")]
    until: Option<Timestamp>,
}

impl PeriodEnd {
    /// The last time that the period includes.
    pub fn last(&self) -> Option<Timestamp> {
        self.until.or(self.through.map(end_of))
    }
}

/// Refuses a date without a time. Scripts may rely on its meaning the start of that day, and people
/// take it for the whole day.
pub fn refuse_day(text: &str) -> Result<(), String> {
    if !is_date(text) {
        return Ok(());
    }
    Err(format!(
        "write --through {text} to include that day, or the time {text}T00:00:00Z to leave it out"
    ))
}

fn end(text: &str) -> Result<Timestamp, String> {
    refuse_day(text)?;
    time(text)
}

/// Returns the last millisecond of a day in UTC.
pub fn end_of(day: Day) -> Timestamp {
    Timestamp::from_millis(day.next().start().millis() - 1)
}

/// Parses a time. 0 and 1 stand for the beginning; another small number was meant as a day or a
/// height.
pub fn time(text: &str) -> Result<Timestamp, String> {
    match text.parse() {
        Ok(2..FIRST_TIME) => {
            Err("as milliseconds, this is in 1970; write a date such as 2026-12-22".into())
        }
        _ => parse_time(text),
    }
}

pub fn given_time(text: &str) -> Result<Given<Timestamp>, String> {
    Ok(Given { value: time(text)?, text: text.into() })
}

/// Parses a height or a time.
pub fn moment(text: &str) -> Result<Given<RecordQuery>, String> {
    let value = match text.parse() {
        Ok(height @ ..FIRST_TIME) => RecordQuery { height: Some(Height::new(height)), time: None },
        _ => RecordQuery { height: None, time: Some(parse_time(text)?) },
    };
    Ok(Given { value, text: text.into() })
}

/// Parses a height, or a time that is more than a date.
pub fn exact_moment(text: &str) -> Result<RecordQuery, String> {
    refuse_day(text)?;
    Ok(moment(text)?.value)
}
