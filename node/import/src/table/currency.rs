//! The currencies of amounts. A number does not keep its currency, so a column may have only one,
//! or that of its field.

pub use minidlt_client_core::currency::places;
use serde_json::Value;

/// The signs that may stand beside an amount.
pub const SIGNS: [char; 5] = ['$', '€', '£', '¥', '₹'];
/// Common codes. The first are those of [`SIGNS`].
const CODES: [&str; 14] = [
    "USD", "EUR", "GBP", "JPY", "INR", "CHF", "CNY", "CAD", "AUD", "SEK", "NOK", "DKK", "PLN",
    "CZK",
];
/// What a column is called that has the currency of each row.
const HEADINGS: [&str; 9] =
    ["currency", "ccy", "währung", "devise", "moneda", "moeda", "divisa", "valuta", "waluta"];

const DOLLARS: &str = "USD CAD AUD NZD SGD HKD TWD MXN BRL ARS CLP COP UYU DOP CUP NIO MOP CVE TOP \
                       WST BBD BMD BND BSD BZD FJD GYD JMD KYD LRD NAD SBD SRD TTD XCD";
/// The spellings of each symbol, and the currencies that it can stand for.
const SYMBOLS: [(&str, &str); 44] = [
    ("$ ＄", DOLLARS),
    ("€ Euro", "EUR"),
    ("£ ￡", "GBP EGP GIP FKP SHP LBP SDG SSP SYP"),
    ("¥ ￥", "JPY CNY CNH RMB"),
    ("₹", "INR"),
    ("US$ $US U$S", "USD"),
    ("A$ AU$", "AUD"),
    ("C$ CA$", "CAD NIO"),
    ("HK$", "HKD"),
    ("MX$", "MXN"),
    ("NT$", "TWD"),
    ("NZ$", "NZD"),
    ("R$", "BRL"),
    ("S$", "SGD"),
    ("kr Kr", "SEK NOK DKK ISK"),
    ("zł", "PLN"),
    ("Kč", "CZK"),
    ("Fr fr SFr", "CHF"),
    ("Ft", "HUF"),
    ("lei", "RON MDL"),
    ("лв", "BGN"),
    ("₽ руб р", "RUB BYN"),
    ("₴ грн", "UAH"),
    ("₺ TL", "TRY"),
    ("₪", "ILS"),
    ("₩ ￦ 원", "KRW KPW"),
    ("円", "JPY"),
    ("元", "CNY CNH RMB TWD"),
    ("₫", "VND"),
    ("฿", "THB"),
    ("₱", "PHP"),
    ("₦", "NGN"),
    ("₸", "KZT"),
    ("₾", "GEL"),
    ("৳", "BDT"),
    ("R", "ZAR"),
    ("RM", "MYR"),
    ("Rp", "IDR"),
    ("Rs ₨", "INR PKR LKR NPR MUR SCR"),
    ("S/", "PEN"),
    ("Ksh KSh", "KES"),
    ("د.إ", "AED"),
    ("ر.س", "SAR"),
    ("ج.م", "EGP"),
];

/// What an `x-unit` means for an amount in this item of a record.
pub fn unit_in<'a>(unit: &'a str, item: &'a Value, record: &'a Value) -> Option<&'a str> {
    let within =
        |object: &'a Value| object.pointer(unit)?.as_str().filter(|found| !found.is_empty());
    if unit.starts_with('/') { within(item).or_else(|| within(record)) } else { Some(unit) }
}

/// An amount without the unit before or after it: `12.50 USD`, `USD 12.50`, `5 kg`. If another
/// field has the unit, any code is removed, and `label::contradiction` must check it.
pub fn without_unit<'a>(text: &'a str, unit: &str) -> Option<&'a str> {
    let text = text.trim();
    let shown = if unit.starts_with('/') { codes(text).next()? } else { unit };
    // A unit such as `1000` could be a part of the number.
    if !shown.starts_with(char::is_alphabetic) && shown != "%" {
        return None;
    }
    // The point in `Rs.500` is no decimal point.
    let after_unit = text.strip_prefix(shown).filter(|rest| !rest.starts_with(['.', ',']));
    let amount = text.strip_suffix(shown).or(after_unit)?;
    Some(amount.trim()).filter(|amount| !amount.is_empty())
}

pub fn codes(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|sign: char| !sign.is_alphabetic());
    words.filter(|word| word.len() == 3 && word.bytes().all(|byte| byte.is_ascii_uppercase()))
}

pub fn is_known(word: &str) -> bool {
    let has_symbol = SYMBOLS.iter().any(|(_, codes)| codes.split(' ').any(|code| code == word));
    has_symbol || is_code(word) || is_symbol(word)
}

/// The unit may be one such as `EUR/kg`.
pub fn confirms(unit: &str, shown: &str) -> bool {
    // A price in `EUR` may be shown as `€/h`.
    if shown.starts_with('/') && !unit.contains('/') {
        return true;
    }

    let capitals = code(unit).to_uppercase();
    let is_word = |word: &str| word.to_uppercase() == shown.trim_start_matches('/').to_uppercase();
    let has_word = is_word(unit) || unit.split(|sign| !is_of_word(sign)).any(is_word);
    let has_sign = shown.starts_with(SIGNS) && unit.contains(shown);
    let has_code = codes(meanings(shown).unwrap_or(shown)).any(|code| capitals.contains(code));
    has_word || has_sign || has_code
}

/// The codes of the currencies that a symbol can stand for.
fn meanings(symbol: &str) -> Option<&'static str> {
    let is_among = |spellings: &str| spellings.split(' ').any(|one| one == symbol);
    SYMBOLS.into_iter().find(|(spellings, _)| is_among(spellings)).map(|(_, codes)| codes)
}

pub fn is_symbol(word: &str) -> bool {
    meanings(word).is_some() || (!word.is_empty() && word.chars().all(is_sign))
}

/// Whether a character can be a part of a unit or of a currency's symbol.
pub fn is_of_word(sign: char) -> bool {
    sign.is_alphabetic() || sign == '%' || is_sign(sign)
}

/// Whether Unicode counts a character among the signs of currencies.
fn is_sign(sign: char) -> bool {
    matches!(sign, '¢'..='¥' | '\u{20a0}'..='\u{20cf}') || "$֏؋৳฿៛﷼＄￠￡￥￦".contains(sign)
}

pub fn is_code(word: &str) -> bool {
    places(word) > 0 || CODES.contains(&word)
}

pub fn is_heading(heading: &str) -> bool {
    let heading = heading.to_lowercase();
    HEADINGS.iter().any(|word| heading.contains(word))
}

pub const LOST_CURRENCY: &str =
    "a number does not keep its currency; convert the amounts, or add a column \"currency\"";
pub const LOST_SIDE: &str =
    "only their formats tell them apart; give one kind a minus sign, and remove the formats";
pub const LOST_UNIT: &str = "only their formats tell them apart; add a column with these words, or \
                             convert or negate one kind, and remove the formats";

/// The first two currencies, units or sides of a column, each with its first line.
#[derive(Debug, Default)]
pub struct Variants(Vec<(String, u64)>);

impl Variants {
    pub fn see(&mut self, currency: &str, line: u64) {
        if self.0.len() < 2 && self.0.iter().all(|(seen, _)| code(seen) != code(currency)) {
            self.0.push((currency.into(), line));
        }
    }

    /// The line that has a second variant, and what to say about it. `loss` ends the sentence.
    pub fn conflict(&self, column: &str, loss: &str) -> Option<(u64, String)> {
        let [(first, above), (second, line)] = &self.0[..] else { return None };
        let what = format!(
            "column {column:?} has an amount in {second:?}, but one in {first:?} in line {above}, \
             and {loss}"
        );
        Some((*line, what))
    }
}

/// The code that a symbol usually stands for, or else the text itself.
fn code(currency: &str) -> &str {
    let of_sign = SIGNS.into_iter().zip(CODES).find(|(sign, _)| currency.chars().eq([*sign]));
    let only_meaning = || meanings(currency).filter(|codes| !codes.contains(' '));
    of_sign.map(|(_, code)| code).or_else(only_meaning).unwrap_or(currency)
}
