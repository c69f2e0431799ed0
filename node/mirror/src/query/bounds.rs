//! Finds the constants that a query compares directly with a column, as in `sum >= '5,000'`.
//! SQLite tells neither the operator of a comparison, nor that it compares a number with a text.

use minidlt_protocol::calendar::numbers;

const NO_NUMBER: &str =
    "a number was compared with a text that is no number; write it as 5000.50, without separators";
const NO_DAY: &str = "a date or a time was compared with words; write a date as '2026-01-31'";
const UNQUOTED: &str =
    "a date or a time was compared with a number; write a date in quotes, as '2026-01-31'";
const LEFT_OUT: &str = "this compares only with the start of a day, a month or a year, and so \
                        leaves the rest of it out; write >= with the first day that you want, and < \
                        with the day after the last";

/// A comparison of a column with a constant.
pub struct Bound<'a> {
    pub column: &'a str,
    value: Token<'a>,
    /// Whether it is meant to include the last value that a text stands for, as `<=` and `=` are.
    includes_end: bool,
}

impl Bound<'_> {
    /// Returns why it would select wrong rows from a column of this type in PostgreSQL.
    pub fn mismatch(&self, kind: &str) -> Option<&'static str> {
        let Token::Text(text) = self.value else {
            return matches!(kind, "date" | "timestamptz").then_some(UNQUOTED);
        };
        let has_form = |form: &str| numbers(text, form).is_some();
        let is_month_or_year = has_form("0000-00") || has_form("0000");
        let is_words = text.starts_with(char::is_alphabetic) && text.contains(char::is_numeric);

        match kind {
            "numeric" if !text.is_empty() && text.trim().parse::<f64>().is_err() => Some(NO_NUMBER),
            "date" | "timestamptz" if is_words => Some(NO_DAY),
            "date" | "timestamptz" if self.includes_end && is_month_or_year => Some(LEFT_OUT),
            "timestamptz" if self.includes_end && has_form("0000-00-00") => Some(LEFT_OUT),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Token<'a> {
    /// A keyword or a name. Of `table.column`, only the column.
    Word(&'a str),
    Number,
    Text(&'a str),
    Sign(&'a str),
}

/// Returns the bounds of a query, which is in lower case.
pub fn bounds(query: &str) -> Vec<Bound<'_>> {
    use Token::{Number, Sign, Text, Word};

    let tokens = tokens(query);
    let mut found = Vec::new();
    for at in 0..tokens.len() {
        let (column, value, includes_end, length) = match tokens[at..] {
            [Word(column), Sign(sign), value @ (Text(_) | Number), ..] if is_comparison(sign) => {
                (column, value, matches!(sign, "<=" | "=" | "=="), 3)
            }
            [value @ (Text(_) | Number), Sign(sign), Word(column), ..] if is_comparison(sign) => {
                (column, value, matches!(sign, ">=" | "=" | "=="), 3)
            }
            [Word(column), Word("between"), first, Word("and"), last @ (Text(_) | Number), ..] => {
                if matches!(first, Text(_) | Number) {
                    found.push(Bound { column, value: first, includes_end: false });
                }
                (column, last, true, 5)
            }
            // A date without quotes is a subtraction, so `and` comes later.
            [Word(column), Word("between"), Number, ..] => (column, Number, false, 3),
            _ => continue,
        };

        // Otherwise one side is only a part of an expression.
        let is_whole = !matches!(tokens.get(at + length), Some(Sign("(" | "||")))
            && tokens[..at].last() != Some(&Sign("||"));
        if is_whole {
            found.push(Bound { column, value, includes_end });
        }
    }
    found
}

fn is_comparison(sign: &str) -> bool {
    matches!(sign, "<" | "<=" | ">" | ">=" | "=" | "==" | "<>" | "!=")
}

fn tokens(query: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    let mut rest = query.trim_start();
    while let Some(first) = rest.chars().next() {
        let (sign, after) = rest.split_at(first.len_utf8());
        let next = match first {
            '-' if after.starts_with('-') => split_at_end(after, "\n").1,
            '/' if after.starts_with('*') => split_at_end(after, "*/").1,
            '\'' | '"' => {
                let (quoted, next) = split_at_end(after, sign);
                tokens.push(if first == '"' { Token::Word(quoted) } else { Token::Text(quoted) });
                next
            }
            '.' => {
                tokens.pop();
                after
            }
            _ if is_of_word(first) => {
                let (word, next) = split_run(rest, is_of_word);
                tokens.push(if first.is_ascii_digit() { Token::Number } else { Token::Word(word) });
                next
            }
            _ if is_of_operator(first) => {
                let (operator, next) = split_run(rest, is_of_operator);
                tokens.push(Token::Sign(operator));
                next
            }
            _ => {
                tokens.push(Token::Sign(sign));
                after
            }
        };
        rest = next.trim_start();
    }
    tokens
}

fn is_of_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

fn is_of_operator(letter: char) -> bool {
    "<>=!|".contains(letter)
}

/// Returns the text before and after `end`.
fn split_at_end<'a>(text: &'a str, end: &str) -> (&'a str, &'a str) {
    text.split_once(end).unwrap_or((text, ""))
}

/// Returns the first letters that belong together, and the rest.
fn split_run(text: &str, belongs: fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.find(|letter| !belongs(letter)).unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mismatch(condition: &str) -> Option<&'static str> {
        bounds(condition).iter().find_map(|bound| {
            bound.mismatch(match bound.column {
                "sum" => "numeric",
                "due" => "date",
                "sent" => "timestamptz",
                _ => "text",
            })
        })
    }

    #[test]
    fn constant_must_fit_its_column() {
        for (condition, expected) in [
            ("sum >= '5,000'", NO_NUMBER),
            ("'1,000'>=b.\"sum\"", NO_NUMBER),
            ("sum between '1,000' and '2000'", NO_NUMBER),
            ("due <= 'march 31, 2026'", NO_DAY),
            ("due <= 2026-03-31", UNQUOTED),
            ("20260331 >= b.sent", UNQUOTED),
            ("due between 2026-03-01 and 2026-03-31", UNQUOTED),
            ("due <= '2026-03'", LEFT_OUT),
            ("sent = '2026-03-31'", LEFT_OUT),
            ("'2026-03-31' >= b.sent", LEFT_OUT),
            ("sent between '2026-03-01' and '2026-03-31'", LEFT_OUT),
        ] {
            assert_eq!(mismatch(condition), Some(expected), "{condition}");
        }

        for condition in [
            "sum >= '5000.50' and note = '5,000' and due <= '2026-03-31'",
            "sent >= '2026-03' and sent < '2026-04-01'",
            "sent <= '2026-03-31' || ' 23:59:59.999'",
            "date(sent) = '2026-03-31'",
            "sum between 5 and 7.5 and julianday(due) - julianday(sent) > 30",
            "note = 'sum = ''5,000''' -- sum = '5,000'",
        ] {
            assert_eq!(mismatch(condition), None, "{condition}");
        }
    }
}
