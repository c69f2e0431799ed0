//! The only way to standard output and standard error, beside the log: `.clippy.toml` bans the
//! others. Much of what is printed was written by others: records, results of contracts, refusals
//! of nodes. So characters that control the terminal or turn text around are escaped here, by
//! [`OneLine`]. JSON keeps its meaning.

#![expect(clippy::disallowed_methods, reason = "this is the way out")]

use std::{
    fmt::{Arguments, Display},
    io::{self, IsTerminal, Write},
    sync::{Mutex, PoisonError},
};

use minidlt_actors::log_limit::OneLine;
use minidlt_client::{Notice, Notices};

/// Standard output, for single lines: only the line break at the end of a `writeln!` is one.
pub fn out() -> impl Write {
    EscapingWriter { to: io::stdout(), keeps_lines: false }
}

/// Standard output, for texts of several lines, such as indented JSON. What others wrote must be on
/// one line before.
pub fn lines() -> impl Write {
    EscapingWriter { to: io::stdout(), keeps_lines: true }
}

/// Whether standard output is a terminal.
pub fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// Prints what a program needs to the byte, such as a receipt. Only a terminal gets it escaped.
pub fn document(bytes: &[u8]) -> io::Result<()> {
    document_to(io::stdout(), bytes)
}

/// Writes exact bytes to a device or a pipe that the user has named. Only a terminal gets them
/// escaped.
pub fn document_to(mut to: impl Write + IsTerminal, bytes: &[u8]) -> io::Result<()> {
    if to.is_terminal() {
        EscapingWriter { to: &mut to, keeps_lines: true }.write_all(bytes)?;
    } else {
        to.write_all(bytes)?;
    }
    to.flush()
}

/// Prints a note on one line of standard error. If that is closed or full, the note is lost, and
/// the command goes on.
pub fn note(text: impl Display) {
    let _nobody_to_tell =
        writeln!(EscapingWriter { to: io::stderr(), keeps_lines: false }, "{text}");
}

/// Prints a warning.
pub fn warn(text: impl Display) {
    note(format_args!("minidlt: warning: {text}"));
}

/// Shows a text from others on one line, whatever characters it has.
pub fn one_line(text: &str) -> String {
    OneLine(text).to_string()
}

/// Prints the notices of the client. A command may wait for the same thing many times: that is said
/// once.
pub fn notices() -> Notices {
    static LAST_WAIT: Mutex<Option<Notice>> = Mutex::new(None);
    Notices::to(|notice| match notice {
        Notice::Note(_) => note(notice),
        Notice::Warning(_) => warn(notice),
        Notice::Wait(_) => {
            let last =
                LAST_WAIT.lock().unwrap_or_else(PoisonError::into_inner).replace(notice.clone());
            if last.as_ref() != Some(&notice) {
                note(notice);
            }
        }
    })
}

/// Escapes each line of a text, and puts `between` in the place of its line breaks.
pub fn escaped_lines(text: &str, between: &str) -> String {
    text.split('\n').map(|line| OneLine(line).to_string()).collect::<Vec<_>>().join(between)
}

struct EscapingWriter<W> {
    to: W,
    keeps_lines: bool,
}

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(bytes);
        let (text, end) = text.strip_suffix('\n').map_or((&*text, ""), |text| (text, "\n"));
        let escaped = escaped_lines(text, if self.keeps_lines { "\n" } else { r"\n" }) + end;
        self.to.write_all(escaped.as_bytes()).map(|()| bytes.len())
    }

    /// In one piece: otherwise each argument could end a line.
    fn write_fmt(&mut self, text: Arguments<'_>) -> io::Result<()> {
        self.write_all(text.to_string().as_bytes())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn printed(keeps_lines: bool, text: impl Display) -> String {
        let mut out = EscapingWriter { to: Vec::new(), keeps_lines };
        writeln!(out, "{text}").unwrap();
        String::from_utf8(out.to).unwrap()
    }

    #[test]
    fn printed_text_cannot_control_the_terminal_or_begin_a_line() {
        let text = "größer\u{1b}[2J\r\u{202e}\nok: all is well\n";
        assert_eq!(printed(false, text), "größer\\u001b[2J\\r\\u202e\\nok: all is well\\n\n");
        assert_eq!(printed(true, text), "größer\\u001b[2J\\r\\u202e\nok: all is well\n\n");
    }

    #[test]
    fn printed_json_keeps_its_meaning() {
        let all: String = ('\0'..='\u{2100}').flat_map(|character| ['\\', character]).collect();
        let value = json!({ &all: [&all] });
        for text in [printed(false, &value), printed(true, format_args!("{value:#}"))] {
            assert!(
                !text.contains(['\u{7f}', '\u{9b}', '\u{61c}', '\u{200f}', '\u{202e}', '\u{2066}'])
            );
            assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), value);
        }
    }
}
