//! Cells of CSV that no spreadsheet runs as a formula. The console's exports follow the same rules.

/// How formulas begin. Spreadsheets run some of them without asking, with whatever the record's
/// author wrote.
const SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// Spreadsheets pass over these before a formula.
const BLANKS: [char; 2] = ['\t', '\r'];

/// Puts an apostrophe before what would run: a spreadsheet takes the text behind it as it is.
pub fn defuse(text: &str) -> String {
    let mut safe = String::with_capacity(text.len() + 1);
    if text.starts_with(SIGNS) && !is_number(text) || text.starts_with(BLANKS) {
        safe.push('\'');
    }
    let mut before = None;
    for letter in text.chars() {
        // Where one of these separates cells, a formula could also begin behind it, and behind a
        // line break, which ends the row there. Quotation marks may come first.
        if matches!(before, Some(';' | '\t' | '\n' | '\r')) && SIGNS.contains(&letter) {
            safe.push('\'');
        }
        safe.push(letter);
        if letter != '"' {
            before = Some(letter);
        }
    }
    safe
}

fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    let is_of_digits =
        || digits.chars().all(|letter| letter.is_ascii_digit() || matches!(letter, '.' | ','));
    digits.starts_with(|first: char| first.is_ascii_digit())
        && (is_of_digits() || digits.parse::<f64>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exported_text_is_no_formula() {
        for (text, safe) in [
            ("=HYPERLINK(\"http://x\")", "'=HYPERLINK(\"http://x\")"),
            ("@SUM(1)", "'@SUM(1)"),
            ("+49 30 1234", "'+49 30 1234"),
            ("\t=1", "'\t'=1"),
            ("＝1+1", "'＝1+1"),
            ("a;=1", "a;'=1"),
            ("a\n=1", "a\n'=1"),
            ("a;\"=1", "a;\"'=1"),
            ("-1.50", "-1.50"),
            ("-1.5e-7", "-1.5e-7"),
            ("-1-2", "'-1-2"),
            ("+1,000", "+1,000"),
            ("-", "'-"),
            ("a=1-2", "a=1-2"),
            ("", ""),
        ] {
            assert_eq!(defuse(text), safe, "{text:?}");
        }
    }
}
