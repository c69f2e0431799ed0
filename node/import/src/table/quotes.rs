//! Checks the quotation marks of a table before the CSV library reads it.
//!
//! The library accepts two mistakes: a quotation that is never closed swallows all rows after it,
//! and text after a closing mark is added to the cell. Both are refused here, with the line.
//!
//! The text is normalised, too. All line ends become `\n`. An empty line becomes a row with an
//! empty cell, so that line numbers are those of an editor. Spaces and tabs around a cell are
//! removed, unless they are quoted.

use std::io::{self, Read};

use thiserror::Error;

use crate::MAX_VALUE_BYTES;

/// An error in the quotation marks of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum QuoteError {
    #[error(
        "the quotation that begins here never ends; close it, or write a quotation mark within a \
         cell twice"
    )]
    Endless { line: u64 },
    #[error("text follows a closing quotation mark; within a quotation, write the mark twice")]
    Broken { line: u64 },
    #[error("longer than {MAX_VALUE_BYTES} bytes, the limit for a record")]
    Long { line: u64 },
}

impl QuoteError {
    pub fn line(self) -> u64 {
        match self {
            Self::Endless { line } | Self::Broken { line } | Self::Long { line } => line,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    /// Before the first character of a row.
    Row,
    /// Before the first character of another cell.
    Cell,
    Plain,
    Quoted,
    /// After a quotation mark inside a quotation. It closes the quotation, unless another one
    /// follows.
    Closing,
    /// After a closed quotation.
    Closed,
}

pub struct Quotes<R> {
    source: R,
    separator: u8,
    state: State,
    line: u64,
    /// The line where the current quotation began. `length` is that of the row so far.
    began: u64,
    length: usize,
    /// Spaces and tabs that are written only if more text of the cell follows.
    blanks: Vec<u8>,
    after_return: bool,
    text: Vec<u8>,
    at: usize,
}

impl<R: Read> Quotes<R> {
    pub fn new(source: R, separator: u8) -> Self {
        Self {
            source,
            separator,
            state: State::Row,
            line: 1,
            began: 1,
            length: 0,
            blanks: Vec::new(),
            after_return: false,
            text: Vec::new(),
            at: 0,
        }
    }

    fn fill(&mut self) -> io::Result<()> {
        let mut raw = [0; 8 << 10];
        self.text.clear();
        self.at = 0;
        while self.text.is_empty() {
            let length = self.source.read(&mut raw)?;
            if length == 0 {
                self.end()?;
                return Ok(());
            }
            for byte in &raw[..length] {
                self.take(*byte)
                    .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
            }
        }
        Ok(())
    }

    fn end(&mut self) -> io::Result<()> {
        if self.state == State::Quoted {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                QuoteError::Endless { line: self.began },
            ));
        }
        Ok(())
    }

    fn take(&mut self, byte: u8) -> Result<(), QuoteError> {
        if std::mem::take(&mut self.after_return) && byte == b'\n' {
            return Ok(());
        }
        // Inside a quotation, a carriage return is part of the cell.
        self.after_return = byte == b'\r' && self.state != State::Quoted;
        let byte = if self.after_return { b'\n' } else { byte };
        self.length += 1;
        if self.length > MAX_VALUE_BYTES {
            return Err(match self.state {
                State::Quoted => QuoteError::Endless { line: self.began },
                _ => QuoteError::Long { line: self.line },
            });
        }
        match (self.state, byte) {
            (State::Quoted, b'"') => self.state = State::Closing,
            (State::Quoted, b'\n') => self.line += 1,
            (State::Quoted, _) => {}
            (State::Closing, b'"') => self.state = State::Quoted,
            (_, b'\n') => self.end_row(),
            (_, byte) if byte == self.separator => self.state = State::Cell,
            (State::Closing | State::Closed, b' ' | b'\t') => {
                self.state = State::Closed;
                return Ok(());
            }
            (State::Closing | State::Closed, _) => {
                return Err(QuoteError::Broken { line: self.line });
            }
            (_, b' ' | b'\t') => {
                self.blanks.push(byte);
                return Ok(());
            }
            (State::Row | State::Cell, b'"') => {
                (self.state, self.began) = (State::Quoted, self.line)
            }
            (State::Row | State::Cell, _) => self.state = State::Plain,
            (State::Plain, _) => self.text.extend(&self.blanks),
        }
        self.blanks.clear();
        self.text.push(byte);
        Ok(())
    }

    fn end_row(&mut self) {
        // The library skips an empty line, and its line numbers are then wrong.
        if self.state == State::Row {
            self.text.extend_from_slice(b"\"\"");
        }
        self.line += 1;
        self.state = State::Row;
        self.length = 0;
    }
}

impl<R: Read> Read for Quotes<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.at == self.text.len() {
            self.fill()?;
        }
        let length = into.len().min(self.text.len() - self.at);
        into[..length].copy_from_slice(&self.text[self.at..self.at + length]);
        self.at += length;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn through(text: &str) -> Result<String, QuoteError> {
        io::read_to_string(Quotes::new(text.as_bytes(), b',')).map_err(|error| {
            *error.get_ref().and_then(|inner| inner.downcast_ref()).expect("only these")
        })
    }

    #[test]
    fn csv_line_ends_and_spaces_are_normalised() {
        for (text, passed) in [
            ("a,b\r\n\"x\r\ny\",2\r\n", "a,b\n\"x\r\ny\",2\n"),
            ("a,b\r1,2\r", "a,b\n1,2\n"),
            ("a\n\n\nb", "a\n\"\"\n\"\"\nb"),
            ("a, \"b, c\" ,5\" pipe \n  \n x", "a,\"b, c\",5\" pipe\n\"\"\nx"),
            ("\"said \"\"yes\"\"\",\"\"", "\"said \"\"yes\"\"\",\"\""),
            ("\"-1,800.00\"\t,\t7\t,a\t b", "\"-1,800.00\",7,a\t b"),
            ("", ""),
        ] {
            assert_eq!(through(text).as_deref(), Ok(passed), "{text:?}");
        }
    }

    #[test]
    fn csv_quotation_errors_name_the_line() {
        assert_eq!(
            through("name,note\nAnn,\"left open\nBob,x\n"),
            Err(QuoteError::Endless { line: 2 })
        );
        assert_eq!(
            through("name,note\nAnn,\"left open\nBob,\"x\"\n"),
            Err(QuoteError::Broken { line: 3 })
        );
        assert_eq!(through("a\n\"5\" pipe\"\n"), Err(QuoteError::Broken { line: 2 }));
        assert_eq!(through("\"said \\\"yes\\\"\"\n"), Err(QuoteError::Broken { line: 1 }));
        assert_eq!(
            through(&format!("a\n{}\n", "x".repeat(MAX_VALUE_BYTES))),
            Err(QuoteError::Long { line: 2 })
        );
    }
}
