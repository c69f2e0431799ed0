//! Names that are damaged, or look like others: fields of keys, assets and sub-accounts. This is
//! advice. It depends on the version of Unicode, so no rule of blocks may use it.

use unicode_normalization::{UnicodeNormalization as _, is_nfc};

/// Dashes, quotation marks, and Cyrillic and Greek letters, each above the ASCII character that it
/// looks like.
pub const HOMOGLYPHS: [&str; 2] = [
    "‐‒–—−‘’ʼ“”АВЕКМНОРСТХаеорсухΑΒΕΖΗΙΚΜΝΟΡΤΥΧο",
    "-----'''\"\"ABEKMHOPCTXaeopcyxABEZHIKMNOPTYXo",
];
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// What is wrong with a name, whatever other names there are, and what to do.
pub fn damage(part: &str) -> Option<&'static str> {
    let is_rounded = part.split_once(['E', 'e']).is_some_and(|(digits, power)| {
        is_digits(&digits.replacen(['.', ','], "", 1))
            && power.len() == 3
            && power.strip_prefix('+').is_some_and(is_digits)
    });
    let is_day = part
        .split_once('-')
        .is_some_and(|(day, month)| day.len() <= 2 && is_digits(day) && MONTHS.contains(&month));
    let is_error = part.starts_with('#')
        && (part.ends_with(['!', '?'])
            || part.starts_with("###")
            || ["#N/A", "#N%2FA", "#NV"].contains(&part));
    // UTF-8 that was read as Latin-1, as in `CafÃ©`.
    let is_misread = part
        .split(['Ã', 'Â'])
        .skip(1)
        .any(|rest| matches!(rest.chars().next(), Some('\u{a0}'..='¿')));
    [
        (
            is_rounded,
            "is a number that a spreadsheet has rounded; restore it in a column formatted as text",
        ),
        (
            is_day,
            "may be a code that a spreadsheet took for a date; restore it in a column formatted as \
             text",
        ),
        (is_error, "is a spreadsheet's error value; correct the cell"),
        (
            is_misread || part.contains('\u{fffd}'),
            "was read in a wrong encoding; restore it from the original file",
        ),
        (
            part.contains(is_invisible) || part.trim() != part,
            "has an invisible character; remove that",
        ),
        (
            !is_nfc(part),
            "would not be found by typing it; write its letters in their composed form (Unicode \
             NFC)",
        ),
    ]
    .into_iter()
    .find_map(|(applies, what)| applies.then_some(what))
}

/// The form that a name shares with those that look like it.
pub fn plain(part: &str) -> String {
    let text = if part.bytes().all(|byte| byte.is_ascii_graphic()) {
        part.into()
    } else {
        normalised(part)
    };
    // A spreadsheet marks text with an apostrophe, and a data frame turns 17 into 17.0.
    let number = text.strip_suffix(".0").unwrap_or(&text).trim_start_matches('\'');
    if is_digits(number) { format!("{:0>1}", number.trim_start_matches('0')) } else { text }
}

fn normalised(part: &str) -> String {
    let [odd, usual] = HOMOGLYPHS;
    let latin = |letter: char| {
        if letter.is_ascii() {
            letter
        } else {
            odd.chars()
                .zip(usual.chars())
                .find(|(odd, _)| *odd == letter)
                .map_or(letter, |(_, usual)| usual)
        }
    };
    // Joiners and variation selectors are invisible, too, but some scripts need them.
    let shown = part.chars().filter(|letter| {
        !is_invisible(*letter)
            && !matches!(letter, '\u{200c}' | '\u{200d}' | '\u{fe00}'..='\u{fe0f}')
    });
    shown.nfkc().map(latin).collect::<String>().split_whitespace().collect::<Vec<_>>().join(" ")
}

pub fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_invisible(letter: char) -> bool {
    matches!(
        letter,
        '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
    )
}
