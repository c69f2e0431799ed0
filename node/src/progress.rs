//! The progress of a long command: a bar on a terminal, otherwise a line from time to time.

use std::{
    io::{IsTerminal as _, Write as _},
    time::{Duration, Instant},
};

use indicatif::{ProgressBar, ProgressStyle};
use minidlt_client::Progress;
use minidlt_wire::BlockIds;

use crate::{
    lines::ids_line,
    say::{self, one_line},
};

/// Time between two lines if there is no terminal.
const LINE_EVERY: Duration = Duration::from_secs(5);

pub enum Meter {
    Bar(ProgressBar),
    Lines { last: Instant, unit: &'static str },
}

impl Meter {
    /// Progress goes to standard error, so that standard output has only results.
    #[expect(clippy::disallowed_methods, reason = "nothing is written")]
    pub fn new(unit: &'static str) -> Self {
        if !std::io::stderr().is_terminal() {
            return Self::Lines { last: Instant::now(), unit };
        }
        let bar = ProgressBar::new(0);
        let template = format!("{{bar:30}} {{pos}}/{{len}} {unit} ({{per_sec}}) {{msg}}");
        if let Ok(style) = ProgressStyle::with_template(&template) {
            bar.set_style(style);
        }
        Self::Bar(bar)
    }

    /// Prints a result without damaging the bar. An error is ignored: the reader of the results may
    /// stop early.
    pub fn print(&self, line: &str) {
        let print = || drop(writeln!(say::out(), "{line}"));
        match self {
            Self::Bar(bar) => bar.suspend(print),
            Self::Lines { .. } => print(),
        }
    }
}

impl Progress for Meter {
    fn update(&mut self, done: u64, known: u64, message: &str) {
        match self {
            Self::Bar(bar) => {
                bar.set_length(known);
                bar.set_position(done);
                bar.set_message(one_line(message));
            }
            Self::Lines { last, unit } if last.elapsed() >= LINE_EVERY => {
                *last = Instant::now();
                say::note(format_args!("{done}/{known} {unit} {message}"));
            }
            Self::Lines { .. } => {}
        }
    }

    fn block(&self, block: &BlockIds) {
        self.print(&ids_line(block));
    }

    /// Prints a note without damaging the bar.
    fn note(&self, text: &str) {
        match self {
            Self::Bar(bar) => bar.suspend(|| say::note(text)),
            Self::Lines { .. } => say::note(text),
        }
    }

    fn finish(&self) {
        if let Self::Bar(bar) = self {
            bar.finish_and_clear();
        }
    }
}

/// Adds the time that is left.
pub struct PacedMeter {
    meter: Meter,
    /// What is being done, since when, and from which share on.
    began: Option<(String, Instant, f64)>,
}

impl PacedMeter {
    pub fn new(unit: &'static str) -> Self {
        Self { meter: Meter::new(unit), began: None }
    }
}

impl Progress for PacedMeter {
    fn update(&mut self, done: u64, known: u64, what: &str) {
        let share = done as f64 / known.max(1) as f64;
        self.began.take_if(|(before, ..)| before != what);
        let (_, since, from) =
            self.began.get_or_insert_with(|| (what.into(), Instant::now(), share));
        let left = time_left(since.elapsed(), *from, share).map(|left| format!(", {left} left"));
        self.meter.update(done, known, &format!("{what}{}", left.unwrap_or_default()));
    }

    fn note(&self, text: &str) {
        self.meter.note(text);
    }

    fn finish(&self) {
        self.meter.finish();
    }
}

/// The time that is left is told only after so long: the first moments say little about the pace.
const PACE_KNOWN_AFTER: Duration = Duration::from_secs(2);

/// How long the rest takes, if the shares from `from` to `share` took so long.
pub fn time_left(took: Duration, from: f64, share: f64) -> Option<String> {
    let is_known = took >= PACE_KNOWN_AFTER && share > from;
    is_known.then(|| match (took.as_secs_f64() * (1.0 - share) / (share - from)).ceil() as u64 {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} min", seconds / 60),
        seconds => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_left_follows_the_pace_of_this_run() {
        let left = |seconds, from, share| time_left(Duration::from_secs(seconds), from, share);
        assert_eq!(left(10, 0.0, 0.25).unwrap(), "30 s");
        assert_eq!(left(600, 0.5, 0.75).unwrap(), "10 min", "an earlier run did the first half");
        assert_eq!(left(3_000, 0.0, 0.25).unwrap(), "2 h 30 min");
        assert_eq!((left(1, 0.0, 0.25), left(10, 0.5, 0.5)), (None, None));
    }
}
