//! The log of a node: one line for each event, on standard error.

use std::{
    env,
    fs::File,
    io::{self, Write},
    os::{fd::AsFd, unix::fs::MetadataExt},
};

use env_logger::fmt::Formatter;
use log::{Level, LevelFilter, Record};
use minidlt_client::time;

use crate::say::escaped_lines;

/// Starts the logger. It prints everything that passes the `log` crate's own limit, because this limit can change while
/// the node runs.
pub fn to_stderr(level: LevelFilter) {
    env_logger::Builder::new()
        .format(if journal_reads_stderr() { journal_line } else { dated_line })
        .filter_level(LevelFilter::Trace)
        .filter_module("arc_malachitebft", LevelFilter::Warn)
        // This module warns about bad signatures when the node replays its own votes that are not signed yet. Votes of
        // other validators are checked before they reach it.
        .filter_module("arc_malachitebft_core_consensus::handle::vote", LevelFilter::Error)
        .filter_module("informalsystems_malachitebft", LevelFilter::Warn)
        .filter_module("actix_server", LevelFilter::Warn)
        .filter_module("actix_http", LevelFilter::Warn)
        .filter_module("mio", LevelFilter::Warn)
        .init();
    log::set_max_level(level);
}

/// Whether systemd's journal reads the standard error of this process (JOURNAL_STREAM in systemd.exec(5)). The variable
/// alone does not prove this: a service may have started this process with its output redirected.
#[expect(clippy::disallowed_methods, reason = "nothing is written")]
fn journal_reads_stderr() -> bool {
    let Ok(journal) = env::var("JOURNAL_STREAM") else { return false };
    let own = io::stderr().as_fd().try_clone_to_owned().map(File::from).and_then(|stream| stream.metadata());
    own.is_ok_and(|own| journal == format!("{}:{}", own.dev(), own.ino()))
}

/// The journal adds the time itself, and reads the level from the beginning of a line (SyslogLevelPrefix= in
/// systemd.exec(5)).
fn journal_line(out: &mut Formatter, record: &Record<'_>) -> io::Result<()> {
    // The priorities of syslog(3).
    let priority = match record.level() {
        Level::Error => 3,
        Level::Warn => 4,
        Level::Info => 6,
        Level::Debug | Level::Trace => 7,
    };
    writeln!(out, "{}", levelled(priority, &record.args().to_string()))
}

/// Begins each line of a message with the level. Otherwise the journal would give further lines a default level, or one
/// that their text happens to begin with.
fn levelled(priority: u8, message: &str) -> String {
    format!("<{priority}>{}", escaped_lines(message, &format!("\n<{priority}>    ")))
}

fn dated_line(out: &mut Formatter, record: &Record<'_>) -> io::Result<()> {
    writeln!(out, "{}", dated(&time::rfc3339(time::now()), record.level(), &record.args().to_string()))
}

/// `[2026-03-01T12:00:00.250Z INFO ] message`. Further lines of a message are indented, so that none looks like an
/// event.
fn dated(time: &str, level: Level, message: &str) -> String {
    format!("[{time} {level:<5}] {}", escaped_lines(message, "\n    "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_message_cannot_imitate_another_event() {
        let said = dated("2026-03-01T12:00:00.250Z", Level::Warn, "one\n[2026-03-01T12:00:00.250Z INFO ] two");
        assert_eq!(said, "[2026-03-01T12:00:00.250Z WARN ] one\n    [2026-03-01T12:00:00.250Z INFO ] two");
        assert_eq!(levelled(6, "one\n<0>two"), "<6>one\n<6>    <0>two");
        assert_eq!(dated("now", Level::Info, "\r\u{1b}[2K"), r"[now INFO ] \r\u001b[2K");
        assert_eq!(levelled(6, "\u{202e}"), r"<6>\u202e");
    }
}
