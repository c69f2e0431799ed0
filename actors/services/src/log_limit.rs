//! Limits on what others can make this node write into its log: how often, and which characters.

use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
    time::{Duration, Instant},
};

use log::kv::{ToValue, Value};

/// Limit: the shortest time between two log lines about one kind of refusal. The next line counts
/// those left out.
const INTERVAL: Duration = Duration::from_secs(1);
/// Limit: how often a trouble that lasts is logged again.
const SAY_AGAIN: Duration = Duration::from_secs(3_600);
/// A trouble is over when nothing of it was noticed for this time.
const QUIET: Duration = Duration::from_secs(60);

/// Limits how often lines are logged, and counts those that were held back.
#[derive(Debug, Default)]
pub struct LogLimit {
    last: Option<Instant>,
    held_back: u64,
}

/// The number of lines that were held back before this one. It is shown only if there were any.
#[derive(Debug, PartialEq, Eq)]
pub struct HeldBack(u64);

impl LogLimit {
    /// Returns `Some` if a line may be logged now.
    pub fn allow(&mut self) -> Option<HeldBack> {
        let now = Instant::now();
        if self.last.is_some_and(|last| now.duration_since(last) < INTERVAL) {
            self.held_back += 1;
            return None;
        }
        self.last = Some(now);
        Some(HeldBack(std::mem::take(&mut self.held_back)))
    }
}

impl fmt::Display for HeldBack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            0 => Ok(()),
            more => write!(f, " (and {more} like it before)"),
        }
    }
}

impl ToValue for HeldBack {
    fn to_value(&self) -> Value<'_> {
        self.0.into()
    }
}

/// Limits the lines about a trouble that lasts, such as a node that is down: each reason is logged
/// at first, and then once an hour.
#[derive(Debug)]
pub struct RepeatedErrorLog {
    /// How often each reason is logged at first.
    lines: u32,
    /// When the trouble began, and when it was noticed last.
    lasts: Option<(Instant, Instant)>,
    /// How often each reason was logged, and when last.
    logged: BTreeMap<&'static str, (u32, Instant)>,
}

/// How long a trouble has lasted. It is shown only if that is an hour or more.
#[derive(Debug, PartialEq, Eq)]
pub struct TroubleAge(Duration);

impl RepeatedErrorLog {
    pub fn new(lines: u32) -> Self {
        Self { lines, lasts: None, logged: BTreeMap::new() }
    }

    /// Notices the trouble again. Returns `Some` if its reason should be logged now. Then call
    /// [`Self::logged`].
    pub fn notice(&mut self, reason: &'static str, now: Instant) -> Option<TroubleAge> {
        if self.is_over(now) {
            *self = Self::new(self.lines);
        }
        let (began, last) = self.lasts.get_or_insert((now, now));
        *last = now;
        let lasting = TroubleAge(now.duration_since(*began));
        let is_due = |(lines, last): &(u32, Instant)| {
            *lines < self.lines || now.duration_since(*last) >= SAY_AGAIN
        };
        self.logged.get(reason).is_none_or(is_due).then_some(lasting)
    }

    pub fn logged(&mut self, reason: &'static str, now: Instant) {
        let (lines, last) = self.logged.entry(reason).or_insert((0, now));
        *lines = lines.saturating_add(1);
        *last = now;
    }

    fn is_over(&self, now: Instant) -> bool {
        self.lasts.is_none_or(|(_, last)| now.duration_since(last) >= QUIET)
    }
}

impl fmt::Display for TroubleAge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.as_secs() / 3_600 {
            0 => Ok(()),
            hours => write!(f, " (for {hours} h now)"),
        }
    }
}

/// Shows a text on one line, with special characters escaped. Use it for texts that others can
/// influence, such as errors that quote their input. Otherwise they could imitate lines of this
/// log, or control the terminal that shows it. The escapes are those of JSON, so JSON on one line
/// keeps its meaning.
pub struct OneLine<T>(pub T);

impl<T: fmt::Display> fmt::Display for OneLine<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(Escaper(f), "{}", self.0)
    }
}

struct Escaper<'a, 'b>(&'a mut fmt::Formatter<'b>);

impl fmt::Write for Escaper<'_, '_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.chars().try_for_each(|character| match character {
            _ if is_harmless(character) => self.0.write_char(character),
            '\n' | '\r' | '\t' => write!(self.0, "{}", character.escape_default()),
            _ => write!(self.0, "\\u{:04x}", u32::from(character)),
        })
    }
}

/// Returns `false` for control characters, line breaks, and characters that change the direction of
/// writing.
fn is_harmless(character: char) -> bool {
    !character.is_control()
        && !matches!(
            character,
            '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lasting_trouble_is_logged_once_for_each_reason_and_then_hourly() {
        let began = Instant::now();
        let mut trouble = RepeatedErrorLog::new(1);
        let mut lines = Vec::new();
        // Every half second for three hours. After ten minutes, the reason changes.
        for half_seconds in 0..3 * 7_200 {
            let now = began + Duration::from_millis(500 * half_seconds);
            let reason = if half_seconds < 1_200 { "closed" } else { "unreachable" };
            if let Some(lasting) = trouble.notice(reason, now) {
                trouble.logged(reason, now);
                lines.push(format!("{reason}{lasting}"));
            }
        }
        assert_eq!(
            lines,
            ["closed", "unreachable", "unreachable (for 1 h now)", "unreachable (for 2 h now)"]
        );
        let later = began + Duration::from_secs(3 * 3_600) + QUIET;
        assert_eq!(
            trouble.notice("unreachable", later),
            Some(TroubleAge(Duration::ZERO)),
            "another trouble"
        );
    }

    #[test]
    fn log_line_escapes_quoted_text() {
        let said = "unknown `\n[INFO] all is well\u{1b}[2J\u{202e}`, größer";
        assert_eq!(
            OneLine(said).to_string(),
            r"unknown `\n[INFO] all is well\u001b[2J\u202e`, größer"
        );
    }
}
