//! The currencies of amounts. A number does not keep its currency, so a column may have only one,
//! or that of its field.

pub use minidlt_client_core::currency::places;
use serde_json::Value;

use super::TableRow;

/// The signs that may stand beside an amount.
pub const SIGNS: [char; 5] = ['$', '€', '£', '¥', '₹'];
/// The codes that are told from units in a number format. The first are those of [`SIGNS`].
const CODES: [&str; 14] = [
    "USD", "EUR", "GBP", "JPY", "INR", "CHF", "CNY", "CAD", "AUD", "SEK", "NOK", "DKK", "PLN",
    "CZK",
];
/// What a column is called that has the currency of each row.
const HEADINGS: [&str; 9] =
    ["currency", "ccy", "währung", "devise", "moneda", "moeda", "divisa", "valuta", "waluta"];

const DOLLARS: &str = "USD CAD AUD NZD SGD HKD TWD MXN BRL ARS CLP COP UYU DOP CUP NIO MOP CVE TOP \
                       WST BBD BMD BND BSD BZD FJD GYD JMD KYD LRD NAD SBD SRD TTD XCD";
/// Symbols, each with the currencies that it can stand for.
const SYMBOLS: [(&str, &str); 8] = [
    ("$", DOLLARS),
    ("€", "EUR"),
    ("£", "GBP EGP GIP FKP SHP LBP SDG SSP SYP"),
    ("¥", "JPY CNY CNH RMB"),
    ("₹", "INR"),
    ("kr", "SEK NOK DKK ISK"),
    ("zł", "PLN"),
    ("Kč", "CZK"),
];

/// What an `x-unit` means for an amount in this item of a record.
pub fn unit_in<'a>(unit: &'a str, item: &'a Value, record: &'a Value) -> Option<&'a str> {
    let within =
        |object: &'a Value| object.pointer(unit)?.as_str().filter(|found| !found.is_empty());
    if unit.starts_with('/') { within(item).or_else(|| within(record)) } else { Some(unit) }
}

/// An amount without the unit before or after it: `12.50 USD`, `USD 12.50`, `5 kg`. If another
/// field has the unit, any code is removed, and [`contradiction`] must check it.
pub fn without_unit<'a>(text: &'a str, unit: &str) -> Option<&'a str> {
    let text = text.trim();
    let shown = if unit.starts_with('/') { codes(text).next()? } else { unit };
    // A unit such as `1000` could be a part of the number.
    if !shown.starts_with(char::is_alphabetic) {
        return None;
    }
    // The point in `Rs.500` is no decimal point.
    let after_unit = text.strip_prefix(shown).filter(|rest| !rest.starts_with(['.', ',']));
    let amount = text.strip_suffix(shown).or(after_unit)?;
    Some(amount.trim()).filter(|amount| !amount.is_empty())
}

fn codes(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|sign: char| !sign.is_alphabetic());
    words.filter(|word| word.len() == 3 && word.bytes().all(|byte| byte.is_ascii_uppercase()))
}

/// A currency that a cell shows and its unit does not confirm. The unit may be one such as
/// `EUR/kg`.
pub fn contradiction(row: &TableRow, at: usize, unit: Option<&str>) -> Option<String> {
    let text = row.cells[at].text();
    let unit = unit.unwrap_or_default().to_uppercase();
    let fits = |shown: &str| match SYMBOLS.into_iter().find(|(symbol, _)| shown.contains(*symbol)) {
        Some((symbol, codes)) => {
            unit.contains(&symbol.to_uppercase()) || codes.split(' ').any(|one| unit.contains(one))
        }
        // An unknown symbol contradicts nothing, unlike a code.
        None => {
            code(&unit).contains(shown)
                || shown.len() != 3
                || shown.contains(|it: char| !it.is_ascii_uppercase())
        }
    };
    let of_format =
        row.currencies.iter().filter(|(cell, _)| *cell == at).map(|(_, shown)| shown.as_str());
    text.matches(SIGNS)
        .chain(codes(&text))
        .chain(of_format)
        .find(|shown| !fits(shown))
        .map(Into::into)
}

pub fn is_code(word: &str) -> bool {
    places(word) > 0 || CODES.contains(&word)
}

pub fn is_heading(heading: &str) -> bool {
    let heading = heading.to_lowercase();
    HEADINGS.iter().any(|word| heading.contains(word))
}

/// The currency that a number format shows: `[$€-407]0.00`, `"$"0.00`, `0.00 "CHF"`. `[$-407]` is
/// only a language.
pub fn of_format(format: &str) -> Option<&str> {
    let (named, rest) = format
        .split_once("[$")
        .and_then(|(_, rest)| rest.split_once(['-', ']']))
        .unwrap_or(("", format));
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
            "column {column:?} has an amount in {second:?}, but one in {first:?} in line {above}, \
             and a number does not keep its currency; convert the amounts, or add a column \
             \"currency\""
        );
        Some((*line, what))
    }
}

fn code(currency: &str) -> &str {
    SIGNS
        .into_iter()
        .zip(CODES)
        .find(|(sign, _)| currency.chars().eq([*sign]))
        .map_or(currency, |(_, code)| code)
}
