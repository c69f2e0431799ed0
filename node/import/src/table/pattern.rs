//! The shape of a text, by which dates and codes are recognised.

use super::number;

/// A text with `9` for each run of digits, and `a` for each run of letters: `a-9` for `AB-17`.
pub fn pattern(text: &str) -> impl Iterator<Item = char> {
    let class = |sign: char| match sign {
        '0'..='9' => '9',
        _ if sign.is_alphabetic() => 'a',
        _ => sign,
    };
    let mut before = None;
    text.trim().chars().map(class).filter(move |class| before.replace(*class) != Some(*class))
}

/// Whether a text begins with a date or a time in a usual notation.
pub fn is_date(text: &str) -> bool {
    const PATTERNS: [&str; 11] = [
        "9-9-9", "9.9.9", "9/9/9", "9. 9. 9", "9-a-9", "9 a 9", "9. a 9", "a 9, 9", "9a9a9a",
        "9:9", "9/a/9",
    ];
    let begins_with = |start: &str| {
        let mut pattern = pattern(text);
        start.chars().all(|sign| pattern.next() == Some(sign))
            && matches!(pattern.next(), None | Some(' ' | 'a' | ':' | ','))
    };
    // `1.234.567` is a number.
    PATTERNS.into_iter().any(begins_with) && !number::seems(text.trim())
}
