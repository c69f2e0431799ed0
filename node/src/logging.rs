//! The log of a node: one line for each event, on standard error.
//!
//! A message says all by itself. Its named fields (`info!(peer:%; "…")`) repeat what a program
//! filters by, and appear only in JSON. Use these names, and give them nothing that a message may
//! not have: no key, no private content.
//!
//! | field | is |
//! |---|---|
//! | `height`, `round`, `transactions` | numbers; the last is that of a block's transactions |
//! | `block`, `transaction` | a whole hash or id |
//! | `peer`, `caller` | the other node; the member who called the API |
//! | `organisation`, `contract` | names |
//! | `address`, `path` | of a socket; of a file or directory |
//! | `reason` | a fixed word, as in the labels of metrics |
//! | `error` | the cause, as text |
//! | `held_back` | how many such events before this one were not logged |

use std::{
    env,
    fmt::Display,
    fs::File,
    io::{self, Write},
    os::{fd::AsFd, unix::fs::MetadataExt},
};

use log::{
    Level, LevelFilter, Record,
    kv::{self, Key, VisitSource, VisitValue},
};
use minidlt_actors::log_limit::OneLine;
use minidlt_client::time;
use minidlt_config::LogFormat;
use serde::Serialize;
use serde_json::{Map, Value};

use crate::say::escaped_lines;

/// The longest message, and the longest field, in JSON. Even if all their bytes need escapes, a
/// line stays below the 48 KiB at which the journal divides it (LineMax= in journald.conf(5)).
const MESSAGE_BYTES: usize = 4 << 10;
const FIELD_BYTES: usize = 512;

/// Starts the logger. It prints everything that passes the `log` crate's own limit, because this
/// limit can change while the node runs.
pub fn to_stderr(level: LevelFilter, format: LogFormat) {
    let is_journal = journal_reads_stderr();
    env_logger::Builder::new()
        .format(move |out, record| writeln!(out, "{}", line(record, format, is_journal)))
        .filter_level(LevelFilter::Trace)
        .filter_module("arc_malachitebft", LevelFilter::Warn)
        // This module warns about bad signatures when the node replays its own votes that are not
        // signed yet. Votes of other validators are checked before they reach it.
        .filter_module("arc_malachitebft_core_consensus::handle::vote", LevelFilter::Error)
        .filter_module("informalsystems_malachitebft", LevelFilter::Warn)
        .filter_module("actix_server", LevelFilter::Warn)
        .filter_module("actix_http", LevelFilter::Warn)
        .filter_module("mio", LevelFilter::Warn)
        .init();
    log::set_max_level(level);
}

/// Whether systemd's journal reads the standard error of this process (JOURNAL_STREAM in
/// systemd.exec(5)). The variable alone does not prove this: a service may have started this
/// process with its output redirected.
#[expect(clippy::disallowed_methods, reason = "nothing is written")]
fn journal_reads_stderr() -> bool {
    let Ok(journal) = env::var("JOURNAL_STREAM") else { return false };
    let own = io::stderr()
        .as_fd()
        .try_clone_to_owned()
        .map(File::from)
        .and_then(|stream| stream.metadata());
    own.is_ok_and(|own| journal == format!("{}:{}", own.dev(), own.ino()))
}

fn line(record: &Record<'_>, format: LogFormat, is_journal: bool) -> String {
    let level = record.level();
    let now = || time::rfc3339(time::now());
    // The journal adds the time itself, and reads the level from the beginning of a line
    // (SyslogLevelPrefix= in systemd.exec(5)). These are the priorities of syslog(3).
    let priority = match level {
        Level::Error => 3,
        Level::Warn => 4,
        Level::Info => 6,
        Level::Debug | Level::Trace => 7,
    };
    match (format, is_journal) {
        (LogFormat::Text, false) => dated(&now(), level, &record.args().to_string()),
        (LogFormat::Text, true) => levelled(priority, &record.args().to_string()),
        (LogFormat::Json, false) => json(&now(), record),
        (LogFormat::Json, true) => levelled(priority, &json(&now(), record)),
    }
}

/// Begins each line of a message with the level. Otherwise the journal would give further lines a
/// default level, or one that their text happens to begin with.
fn levelled(priority: u8, message: &str) -> String {
    format!("<{priority}>{}", escaped_lines(message, &format!("\n<{priority}>    ")))
}

/// `[2026-03-01T12:00:00.250Z INFO ] message`. Further lines of a message are indented, so that
/// none looks like an event.
fn dated(time: &str, level: Level, message: &str) -> String {
    format!("[{time} {level:<5}] {}", escaped_lines(message, "\n    "))
}

#[derive(Serialize)]
struct Event<'a> {
    time: &'a str,
    level: String,
    target: &'a str,
    message: String,
    #[serde(flatten)]
    fields: Fields,
}

#[derive(Default, Serialize)]
struct Fields(Map<String, Value>);

impl VisitSource<'_> for Fields {
    /// Only what was logged as a number becomes one: a name such as `17` stays text. `None` is left
    /// out.
    fn visit_pair(&mut self, key: Key<'_>, value: kv::Value<'_>) -> Result<(), kv::Error> {
        let mut field = Field(None);
        value.visit(&mut field)?;
        self.0.extend(field.0.map(|value| (key.to_string(), value)));
        Ok(())
    }
}

struct Field(Option<Value>);

impl VisitValue<'_> for Field {
    fn visit_any(&mut self, value: kv::Value<'_>) -> Result<(), kv::Error> {
        self.0 = Some(value.to_u64().map_or_else(|| cut(value, FIELD_BYTES).into(), Value::from));
        Ok(())
    }

    fn visit_null(&mut self) -> Result<(), kv::Error> {
        Ok(())
    }
}

fn json(time: &str, record: &Record<'_>) -> String {
    let mut fields = Fields::default();
    record.key_values().visit(&mut fields).expect("no field is refused");
    let level = record.level().as_str().to_lowercase();
    let message = cut(record.args(), MESSAGE_BYTES);
    let event = Event { time, level, target: record.target(), message, fields };
    OneLine(serde_json::to_string(&event).expect("texts and numbers are JSON")).to_string()
}

fn cut(text: impl Display, bytes: usize) -> String {
    let text = text.to_string();
    if text.len() <= bytes {
        text
    } else {
        format!("{}…", &text[..text.floor_char_boundary(bytes)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_message_cannot_imitate_another_event() {
        let said = dated(
            "2026-03-01T12:00:00.250Z",
            Level::Warn,
            "one\n[2026-03-01T12:00:00.250Z INFO ] two",
        );
        assert_eq!(
            said,
            "[2026-03-01T12:00:00.250Z WARN ] one\n    [2026-03-01T12:00:00.250Z INFO ] two"
        );
        assert_eq!(levelled(6, "one\n<0>two"), "<6>one\n<6>    <0>two");
        assert_eq!(dated("now", Level::Info, "\r\u{1b}[2K"), r"[now INFO ] \r\u001b[2K");
        assert_eq!(levelled(6, "\u{202e}"), r"<6>\u202e");
    }

    #[test]
    fn json_event_is_one_bounded_line_in_which_text_stays_text() {
        let hostile = "\"}\n{\"level\":\"error\u{202e}\u{9b}";
        let long = "€".repeat(9_000);
        let fields: [(&str, kv::Value<'_>); 5] = [
            ("height", 7_u64.into()),
            ("contract", kv::Value::from_display(&17)),
            ("address", kv::Value::null()),
            ("path", hostile.into()),
            ("error", long.as_str().into()),
        ];
        let message = format_args!("{hostile}{long}");
        let record = Record::builder()
            .level(Level::Warn)
            .target("here")
            .args(message)
            .key_values(&fields)
            .build();
        let text = json("now", &record);
        assert!(!text.contains(['\n', '\u{202e}', '\u{9b}']), "{text}");
        let expected = serde_json::json!({
            "time": "now", "level": "warn", "target": "here",
            "message": format!("{hostile}{}…", "€".repeat((MESSAGE_BYTES - hostile.len()) / 3)),
            "height": 7,
            "contract": "17",
            "path": hostile,
            "error": format!("{}…", "€".repeat(FIELD_BYTES / 3)),
        });
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), expected);
        assert!(line(&record, LogFormat::Json, true).starts_with("<4>{\"time\":"));
    }
}
