//! How summaries write names, numbers and times.

use minidlt_core::{calendar::rfc3339, types::Timestamp};

/// A name may have characters that cannot be seen, or words like those around it.
pub(super) fn legible(name: &str) -> String {
    if name.bytes().all(|byte| byte.is_ascii_graphic()) { name.into() } else { format!("{name:?}") }
}

pub(super) fn start(since: Timestamp) -> String {
    if since.millis() == 0 { "the beginning".into() } else { time(since) }
}

pub(super) fn quoted(names: &[String]) -> String {
    names.iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", ")
}

pub(super) fn counted((count, what): (u64, &str)) -> String {
    format!("{} {what}{}", number(count), if count == 1 { "" } else { "s" })
}

pub(super) fn number(count: u64) -> String {
    if count < 1_000 {
        count.to_string()
    } else {
        format!("{},{:03}", number(count / 1_000), count % 1_000)
    }
}

/// Midnight is a date alone.
pub(super) fn time(time: Timestamp) -> String {
    rfc3339(time).trim_end_matches("T00:00:00.000Z").into()
}
