//! The currencies of amounts. A number does not keep its currency, so a column may have only one.

/// The signs that may stand beside an amount.
pub const SIGNS: [char; 5] = ['$', '€', '£', '¥', '₹'];
/// The codes that are told from units in a number format. The first are those of [`SIGNS`].
const CODES: [&str; 14] =
    ["USD", "EUR", "GBP", "JPY", "INR", "CHF", "CNY", "CAD", "AUD", "SEK", "NOK", "DKK", "PLN", "CZK"];
/// What a column is called that has the currency of each row.
const HEADINGS: [&str; 9] = ["currency", "ccy", "währung", "devise", "moneda", "moeda", "divisa", "valuta", "waluta"];

pub fn is_heading(heading: &str) -> bool {
    let heading = heading.to_lowercase();
    HEADINGS.iter().any(|word| heading.contains(word))
}

/// The currency that a number format shows: `[$€-407]0.00`, `"$"0.00`, `0.00 "CHF"`. `[$-407]` is only a language.
pub fn of_format(format: &str) -> Option<&str> {
    let (named, rest) =
        format.split_once("[$").and_then(|(_, rest)| rest.split_once(['-', ']'])).unwrap_or(("", format));
    let code = || CODES.into_iter().find(|code| rest.contains(code));
    let sign = || rest.split(';').next()?.matches(SIGNS).next();
    Some(named).filter(|named| !named.is_empty()).or_else(code).or_else(sign)
}

/// The first two currencies of a column, each with its first line.
#[derive(Debug, Default)]
pub struct Currencies(Vec<(String, u64)>);

impl Currencies {
    pub fn see(&mut self, currency: &str, line: u64) {
        if self.0.len() < 2 && self.0.iter().all(|(seen, _)| code(seen) != code(currency)) {
            self.0.push((currency.into(), line));
        }
    }

    /// The line that has a second currency, and what to say about it.
    pub fn conflict(&self, column: &str) -> Option<(u64, String)> {
        let [(first, above), (second, line)] = &self.0[..] else { return None };
        let what = format!(
            "column {column:?} has an amount in {second:?}, but one in {first:?} in line {above}, and a number does not keep \
             its currency; convert the amounts, or add a column \"currency\""
        );
        Some((*line, what))
    }
}

fn code(currency: &str) -> &str {
    SIGNS.into_iter().zip(CODES).find(|(sign, _)| currency.chars().eq([*sign])).map_or(currency, |(_, code)| code)
}
