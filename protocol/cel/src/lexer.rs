//! Reads the words, signs and literals of a rule.

use minidlt_core::decimal::Decimal;

use crate::{
    failure::{Compiled, refuse},
    value::Value,
};

pub struct Lexer<'a> {
    pub source: &'a str,
    /// Where the next token starts, and where the last one ended.
    pub at: usize,
    pub end: usize,
}

fn word(text: &str) -> &str {
    text.split(|next: char| !next.is_ascii_alphanumeric() && next != '_').next().unwrap_or_default()
}

impl<'a> Lexer<'a> {
    pub fn rest(&self) -> &'a str {
        &self.source[self.at..]
    }

    /// Also skips the spaces and comments that follow.
    pub fn advance(&mut self, bytes: usize) {
        let mut rest = self.rest()[bytes..].trim_ascii_start();
        while rest.starts_with("//") {
            rest = rest.split_once('\n').unwrap_or_default().1.trim_ascii_start();
        }
        self.end = self.at + bytes;
        self.at = self.source.len() - rest.len();
    }

    pub fn eat(&mut self, token: &str) -> bool {
        let is_next = self.rest().starts_with(token) && word(self.rest()) == word(token);
        is_next.then(|| self.advance(token.len())).is_some()
    }

    pub fn expect(&mut self, token: &str) -> Compiled<()> {
        if self.eat(token) { Ok(()) } else { self.expected(&format!("'{token}'")) }
    }

    pub fn expected<T>(&self, what: &str) -> Compiled<T> {
        let hint = match (self.rest().chars().next(), word(self.rest())) {
            (None, _) => ", but the rule ends",
            (Some('='), _) => "; to compare, write ==",
            (Some('&' | '|'), _) | (_, "and" | "or" | "AND" | "OR") => {
                "; to combine conditions, write && or ||"
            }
            (Some('>'), _) if self.source[..self.at].ends_with('<') => "; instead of <>, write !=",
            (Some('‘' | '’' | '“' | '”' | '„'), _) => "; use straight quotes",
            _ => "",
        };
        refuse(self.source, self.at, format!("expected {what}{hint}"))
    }

    /// An identifier, or any name in backticks.
    pub fn name(&mut self, what: &str) -> Compiled<&'a str> {
        let (name, quotes) =
            match self.rest().strip_prefix('`').and_then(|rest| rest.split_once('`')) {
                Some((name, _)) => (name, 2),
                None if self
                    .rest()
                    .starts_with(|first: char| first.is_ascii_alphabetic() || first == '_') =>
                {
                    (word(self.rest()), 0)
                }
                None => return self.expected(what),
            };
        self.advance(name.len() + quotes);
        Ok(name)
    }

    pub fn literal(&mut self) -> Compiled<Option<Value<'static>>> {
        let (found, reason) = match self.rest().as_bytes() {
            [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => {
                (number(self.rest()), "not a number of at most 38 digits")
            }
            [b'\'' | b'"', ..] | [b'r' | b'R', b'\'' | b'"', ..] => (
                text(self.rest()),
                r"the text is not closed, or has an unknown escape; write a backslash as \\",
            ),
            _ => {
                let words = [
                    ("true", Value::Bool(true)),
                    ("false", Value::Bool(false)),
                    ("null", Value::Null),
                ];
                return Ok(words
                    .into_iter()
                    .find(|(word, _)| self.eat(word))
                    .map(|(_, value)| value));
            }
        };
        let Some((value, bytes)) = found else { return refuse(self.source, self.at, reason) };
        self.advance(bytes);
        Ok(Some(value))
    }
}

fn number(source: &str) -> Option<(Value<'static>, usize)> {
    let mut end = word(source).len();
    if let Some(digits) = source[..end].strip_prefix("0x") {
        return Some((Value::Number(Decimal::from(u64::from_str_radix(digits, 16).ok()?)), end));
    }
    if matches!(source.as_bytes()[end..], [b'.', b'0'..=b'9', ..]) {
        end += 1 + word(&source[end + 1..]).len();
    }
    if source[..end].ends_with(['e', 'E']) && source[end..].starts_with(['+', '-']) {
        end += 1 + word(&source[end + 1..]).len();
    }
    Some((Value::Number(source[..end].parse().ok()?), end))
}

fn text(source: &str) -> Option<(Value<'static>, usize)> {
    let quoted = source.strip_prefix(['r', 'R']).unwrap_or(source);
    let quote = ["'''", "\"\"\"", "'", "\""].into_iter().find(|quote| quoted.starts_with(quote))?;
    let mut rest = &quoted[quote.len()..];
    let mut text = String::new();
    while !rest.starts_with(quote) {
        let (character, bytes) = match rest.chars().next()? {
            '\n' | '\r' if quote.len() == 1 => return None,
            '\\' if quoted.len() == source.len() => escape(rest)?,
            other => (other, other.len_utf8()),
        };
        text.push(character);
        rest = &rest[bytes..];
    }
    Some((Value::text(&text), source.len() - rest.len() + quote.len()))
}

fn escape(source: &str) -> Option<(char, usize)> {
    let (start, end, radix) = match source.chars().nth(1)? {
        'x' | 'X' => (2, 4, 16),
        'u' => (2, 6, 16),
        'U' => (2, 10, 16),
        '0'..='3' => (1, 4, 8),
        other => {
            return Some((
                b"\x07\x08\x0c\n\r\t\x0b\\?\"'`"["abfnrtv\\?\"'`".find(other)?].into(),
                2,
            ));
        }
    };
    let code = source
        .get(start..end)?
        .chars()
        .try_fold(0, |code, digit| Some(code * radix + digit.to_digit(radix)?));
    Some((char::from_u32(code?)?, end))
}
