//! Numbers as they are written in tables.

use std::str::FromStr;

use serde_json::Number;

use super::currency::SIGNS;
use crate::exact;

/// The significant digits that a spreadsheet shows.
const SPREADSHEET_DIGITS: usize = 15;
/// If only zeros follow so many of them, that is hardly by chance.
const SHORT_DIGITS: usize = 12;
/// A difference keeps the error of its larger operands: 1234.56 − 1200 is saved as
/// 34.559999999999945.
const SUBTRACTION_ERROR: f64 = 1e-9;
/// From here on, those digits do not include the cents.
const FIRST_WITHOUT_CENTS: f64 = 1e13;

/// The decimal sign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decimal {
    Point,
    Comma,
}

impl Decimal {
    const fn mark(self) -> char {
        match self {
            Self::Point => '.',
            Self::Comma => ',',
        }
    }

    pub const fn other(self) -> Self {
        match self {
            Self::Point => Self::Comma,
            Self::Comma => Self::Point,
        }
    }

    /// The sign that may separate thousands when this is the decimal sign, besides spaces and
    /// apostrophes.
    const fn group(self) -> char {
        self.other().mark()
    }
}

impl FromStr for Decimal {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "point" | "." => Ok(Self::Point),
            "comma" | "," => Ok(Self::Comma),
            other => Err(format!("{other:?} is not a decimal separator; use point or comma")),
        }
    }
}

/// A text of digits, with at most one decimal sign between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Digits<'a> {
    whole: &'a str,
    fraction: Option<(Decimal, &'a str)>,
}

impl<'a> Digits<'a> {
    pub fn of(text: &'a str) -> Option<Self> {
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let (whole, fraction) = match unsigned.find(['.', ',']) {
            None => (unsigned, None),
            Some(at) if unsigned[at..].starts_with('.') => {
                (&unsigned[..at], Some((Decimal::Point, &unsigned[at + 1..])))
            }
            Some(at) => (&unsigned[..at], Some((Decimal::Comma, &unsigned[at + 1..]))),
        };
        let all_digits =
            |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        let digits = Self { whole, fraction };
        (all_digits(whole) && fraction.is_none_or(|(_, digits)| all_digits(digits)))
            .then_some(digits)
    }

    pub fn decimal(&self) -> Option<Decimal> {
        self.fraction.map(|(decimal, _)| decimal)
    }

    pub fn places(&self) -> usize {
        self.fraction.map_or(0, |(_, digits)| digits.len())
    }

    /// Whether its sign may separate thousands instead of a fraction: in `1,234`, but not in
    /// `0,234` or `1,23`.
    pub fn may_be_grouped(&self) -> bool {
        self.places() == 3 && self.whole.len() <= 3 && !self.whole.starts_with('0')
    }

    /// The value and the places of the number beside this one in a list of clauses or versions,
    /// where 3.10 comes after 3.9.
    pub fn beside(&self) -> Option<(f64, usize)> {
        let (_, fraction) = self.fraction?;
        let (other, places) = match fraction {
            "9" => ("1", 2),
            "10" => ("9", 1),
            _ => return None,
        };
        Some((format!("{}.{other}", self.whole).parse().ok()?, places))
    }

    fn has_leading_zero(&self) -> bool {
        self.whole.len() > 1 && self.whole.starts_with('0')
    }
}

/// Parses a text that is plainly a number: without an exponent, without leading zeros, and kept
/// exactly. Anything else may be an identifier, which must stay as it is.
pub fn plain(text: &str, decimal: Decimal) -> Option<Number> {
    let digits = Digits::of(text)?;
    match digits.decimal() {
        _ if digits.has_leading_zero() => None,
        Some(other) if other != decimal => None,
        Some(Decimal::Comma) => exact::number(&text.replacen(',', ".", 1)),
        _ => exact::number(text),
    }
}

/// Parses a text that is known to be a number. Accepts also `+1`, `007`, `1e3`, `1 234.50`,
/// `1.234,50`, amounts of money such as `$5`, and negative ones as accountants write them: `5.00-`,
/// `(5.00)`. If `decimal` is `None`, refuses `1,234` and `1.234`, which have two meanings.
pub fn known(text: &str, decimal: Option<Decimal>) -> Option<Number> {
    exact::number(&normalised(text, decimal)?)
}

/// Like [`known`], but gives a text such as `-1250.00`, with all its digits. Refuses exponents.
pub fn decimal_text(text: &str, decimal: Option<Decimal>) -> Option<String> {
    normalised(text, decimal).filter(|text| {
        Digits::of(text).is_some_and(|digits| digits.decimal() != Some(Decimal::Comma))
    })
}

/// Whether a spreadsheet keeps all digits of a number that is written without an exponent.
pub fn fits_spreadsheet(number: &str) -> bool {
    significant_digits(number) <= SPREADSHEET_DIGITS
}

fn significant_digits(number: &str) -> usize {
    number.trim_matches(['-', '0', '.']).bytes().filter(u8::is_ascii_digit).count()
}

/// Removes the error of binary arithmetic from a formula's result: 100 × 19.99 is saved as
/// 1998.9999999999998, and shown as 1999. A result that has no short decimal form, such as a third,
/// stays as it is.
pub fn without_binary_error(result: f64) -> f64 {
    let rounded: f64 = format!("{result:.4}").parse().unwrap_or(result);
    if (rounded - result).abs() < SUBTRACTION_ERROR * rounded.abs().min(1.0) {
        return rounded;
    }
    let shown = format!("{:.*e}", SPREADSHEET_DIGITS - 1, result).parse().unwrap_or(result);
    let text = shown.to_string();
    let is_short = significant_digits(&text) <= SHORT_DIGITS
        || Digits::of(&text).is_some_and(|digits| digits.places() <= 2);
    if is_short && result.abs() < FIRST_WITHOUT_CENTS { shown } else { result }
}

/// All digits of a number, without an exponent.
pub fn written_out(number: &Number) -> String {
    number
        .as_f64()
        .filter(|_| number.is_f64())
        .map_or_else(|| number.to_string(), |float| float.to_string())
}

/// Moves the decimal point, because 0.07 × 100 is not 7 in binary arithmetic.
pub fn hundredfold(number: &Number) -> Number {
    let scaled: f64 = format!("{}e2", written_out(number)).parse().unwrap_or_default();
    exact::whole(scaled).or_else(|| Number::from_f64(scaled)).unwrap_or_else(|| number.clone())
}

/// Whether a text is a number that only a text can store exactly.
pub fn is_too_long(text: &str, decimal: Option<Decimal>) -> bool {
    decimal_text(text, decimal).is_some() && known(text, decimal).is_none()
}

fn normalised(text: &str, decimal: Option<Decimal>) -> Option<String> {
    let text = text.replace('\u{2212}', "-");
    // The accounting format writes zero as `$ -`. A dash alone may mean that the value is missing.
    if matches!(amount(&text), "-" | "–") && text.contains(SIGNS) {
        return Some("0".into());
    }
    let (sign, text) = unsigned(&text)?;
    let decimal = decimal.or_else(|| only_decimal(text))?;
    let whole_end = text.find(decimal.mark()).unwrap_or(text.len());
    let (whole, rest) = text.split_at(whole_end);
    let digits = ungrouped(whole, decimal.group())?;
    let significant = digits.trim_start_matches('0');
    let zero = if significant.starts_with(|first: char| first.is_ascii_digit()) { "" } else { "0" };
    Some(format!("{sign}{zero}{significant}{}", rest.replacen(decimal.mark(), ".", 1)))
}

/// The sign of a number, and its digits without signs of currencies. `None` if it has no digits.
pub fn unsigned(text: &str) -> Option<(&'static str, &str)> {
    let text = amount(text);
    let negative = text.strip_prefix('(').and_then(|text| text.strip_suffix(')'));
    let negative = negative.or_else(|| text.strip_prefix('-')).or_else(|| text.strip_suffix('-'));
    let (sign, digits) = match negative {
        Some(digits) => ("-", digits),
        None => ("", text.strip_prefix('+').unwrap_or(text)),
    };
    digits.contains(|letter: char| letter.is_ascii_digit()).then(|| (sign, amount(digits)))
}

fn amount(text: &str) -> &str {
    text.trim_matches(is_beside)
}

/// Whether a sign can stand beside an amount of money.
fn is_beside(sign: char) -> bool {
    SIGNS.contains(&sign) || sign.is_whitespace()
}

/// Whether a text looks like a number to people, but is not plainly one: `1,234.50`, `4.120E+01`,
/// `$5`, `3 %`.
pub fn seems(text: &str) -> bool {
    let bare = text.trim_matches(|sign| sign == '%' || is_beside(sign));
    let is_code =
        bare.len() == text.trim().len() && bare.bytes().all(|byte| byte.is_ascii_alphanumeric());
    !is_code && (known(bare, None).is_some() || Digits::of(bare).is_some())
}

/// The sign before the fraction of a number. `None` if it has no fraction, or if it can be read in
/// two ways.
pub fn sign_of(text: &str) -> Option<Decimal> {
    let (_, text) = unsigned(text)?;
    match Digits::of(text) {
        Some(digits) => digits.decimal().filter(|_| !digits.may_be_grouped()),
        None if text.contains(['.', ',']) => {
            only_decimal(text).filter(|sign| known(text, Some(*sign)).is_some())
        }
        None => None,
    }
}

/// Infers the decimal sign from one text. If both signs occur, it is the last one; a sign that
/// occurs more than once separates thousands. `None` if there is one sign that could be either.
fn only_decimal(text: &str) -> Option<Decimal> {
    let count = |sign: char| text.matches(sign).count();
    let digits = Digits::of(text);
    match (count('.'), count(',')) {
        (0, 0) => Some(Decimal::Point),
        (1, 0) | (0, 1) if digits.is_some_and(|digits| digits.may_be_grouped()) => None,
        (1, 0) => Some(Decimal::Point),
        (0, 1) if digits.is_none() && ungrouped(text, ',').is_some() => None,
        (0, 1) => Some(Decimal::Comma),
        (0, _) => Some(Decimal::Point),
        (_, 0) => Some(Decimal::Comma),
        _ if text.rfind('.') > text.rfind(',') => Some(Decimal::Point),
        _ => Some(Decimal::Comma),
    }
}

/// Removes the signs between thousands from a whole number. In India, two digits stand between
/// them: `1,00,000`. `None` if they are at wrong positions.
fn ungrouped(whole: &str, group: char) -> Option<String> {
    let is_group =
        |sign: char| sign == group || matches!(sign, ' ' | '\u{a0}' | '\u{202f}' | '\'' | '’');
    if !whole.contains(is_group) {
        return Some(whole.into());
    }
    let lengths: Vec<usize> = whole.split(is_group).map(str::len).collect();
    let is_right = match lengths.as_slice() {
        [1..=2, others @ .., 3] if group == ',' && others.contains(&2) => {
            others.iter().all(|length| *length == 2)
        }
        [1..=3, others @ ..] => others.iter().all(|length| *length == 3),
        _ => false,
    };
    is_right.then(|| whole.replace(is_group, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_numbers_exclude_identifiers_and_inexact_ones() {
        for (text, shown) in [("0", "0"), ("-7", "-7"), ("39.10", "39.1"), ("0.5", "0.5")] {
            assert_eq!(plain(text, Decimal::Point).unwrap().to_string(), shown);
            assert_eq!(plain(&text.replace('.', ","), Decimal::Comma).unwrap().to_string(), shown);
        }
        for text in [
            "",
            "-",
            "007",
            "+7",
            "4120e7",
            "92343E102",
            "1.5E3",
            ".5",
            "5.",
            "1,5",
            "1.2.3",
            "0.333333333333333333",
        ] {
            assert_eq!(plain(text, Decimal::Point), None, "{text}");
        }
        assert_eq!(plain("1.5", Decimal::Comma), None);
    }

    #[test]
    fn seeming_numbers_exclude_identifiers() {
        assert!(
            ["1,234.50", "4.120E+01", "$39.81", "5 %", "9 200", "9.200"].into_iter().all(seems)
        );
        assert!(!["4120e7", "007", "US5949181045", "", "n/a", "2026-03-02"].into_iter().any(seems));
    }

    #[test]
    fn known_numbers_may_have_signs_zeros_and_thousands_separators() {
        let of = |text, decimal| known(text, decimal).map(|number| number.to_string());
        for (text, shown) in [
            (" +7 ", "7"),
            ("007", "7"),
            ("-0,5", "-0.5"),
            ("1e3", "1000.0"),
            (".5", "0.5"),
            ("1,234.50", "1234.5"),
            ("1.234,50", "1234.5"),
            ("1 234,50", "1234.5"),
            ("1 234 567", "1234567"),
            ("12'345.5", "12345.5"),
            ("1,234,567", "1234567"),
            ("\u{2212}41,20", "-41.2"),
            ("000", "0"),
            ("100,00-", "-100.0"),
            ("(1,250.00)", "-1250.0"),
            ("-$5.50", "-5.5"),
            ("118,75 €", "118.75"),
            ("1,00,000.50", "100000.5"),
            ("12,34,567", "1234567"),
        ] {
            assert_eq!(of(text, None).as_deref(), Some(shown), "{text}");
        }
        assert_eq!(["1,234", "1.234", "1 234,500"].map(|text| of(text, None)), [None, None, None]);
        assert_eq!(of("1,234", Some(Decimal::Comma)).as_deref(), Some("1.234"));
        assert_eq!(of("1,234", Some(Decimal::Point)).as_deref(), Some("1234"));
        assert_eq!(of("9.200", Some(Decimal::Comma)).as_deref(), Some("9200"));
        for text in [
            "",
            "abc",
            "12,34,5",
            "1 23",
            "1,00,00",
            "5 %",
            "0.333333333333333333",
            "1-2",
            "-",
            "(-5)",
            "$",
            "01.02.003",
        ] {
            assert_eq!(of(text, None), None, "{text}");
        }
    }
}
