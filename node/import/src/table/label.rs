//! What the format of a workbook's cell shows beside its number. The number does not keep it.

use super::{
    Cell, TableRow,
    currency::{self, SIGNS, codes, confirms, is_known},
    number::hundredfold,
};

/// What accounting programs show in place of a sign.
const SIDES: [&str; 7] = ["CR", "DR", "DB", "CREDIT", "DEBIT", "SOLL", "HABEN"];
/// What stands before a currency for thousands and millions: `k€`.
const MULTIPLES: [char; 4] = ['k', 'K', 'T', 'M'];

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Label {
    Currency(String),
    /// Any other word. One that follows a slash keeps it: `/kg`.
    Unit(String),
    /// A word for debit or credit that the sign of the number does not decide.
    Side(String),
    /// The cell shows a hundred times its number.
    Percent,
}

impl Label {
    pub fn word(&self) -> Option<&str> {
        match self {
            Self::Currency(word) | Self::Unit(word) | Self::Side(word) => Some(word),
            Self::Percent => None,
        }
    }
}

/// Gives the percentages in the wanted columns the numbers that they show.
pub fn scale_percentages(row: &mut TableRow, is_wanted: impl Fn(usize) -> bool) {
    for (at, label) in &row.labels {
        if *label == Label::Percent
            && is_wanted(*at)
            && let Some(Cell::Number(number)) = row.cells.get_mut(*at)
        {
            *number = hundredfold(number);
        }
    }
}

/// The words beside a number that are neither a currency nor a side, in capitals.
pub fn shown_unit(row: &TableRow, at: usize) -> Option<String> {
    let words = row.labels_of(at).filter_map(|label| match label {
        Label::Unit(word) => Some(word.to_uppercase()),
        _ => None,
    });
    Some(Vec::from_iter(words).join(" ")).filter(|unit| !unit.is_empty())
}

/// A currency that a cell shows and the unit of its field does not confirm.
pub fn contradiction(row: &TableRow, at: usize, unit: Option<&str>) -> Option<String> {
    let text = row.cells[at].text();
    let of_text = text.matches(SIGNS).chain(codes(&text));
    let of_format = row.labels_of(at).flat_map(currencies_of);

    let unit = unit.unwrap_or_default();
    of_text.chain(of_format).find(|shown| !confirms(unit, shown)).map(Into::into)
}

/// The known currencies that a label shows.
pub fn currencies_of(label: &Label) -> Vec<&str> {
    let Some(word) = label.word() else { return Vec::new() };
    if is_known(word) {
        return vec![word];
    }

    let mut found = Vec::from_iter(word.matches(SIGNS));
    // The workbook itself calls this a currency: `[$XAU]`.
    if matches!(label, Label::Currency(_)) {
        found.extend(codes(word));
    }
    found
}

/// What one section of a number format shows besides digits.
#[derive(Default)]
struct Section {
    /// Its literal text, with spaces in place of the codes.
    text: String,
    /// The currency in `[$€-407]`. `[$-407]` is only a language.
    named: Option<String>,
    /// Whether it shows thousands or millions: `0.0,`.
    is_scaled: bool,
    is_percentage: bool,
    /// Whether it has the condition `[=0]`.
    is_for_zero: bool,
}

/// The labels of a format for numbers: `[$€-407]0.00`, `"$"0.00`, `0.0 kg`.
pub fn of_format(format: &str) -> Vec<Label> {
    let sections = sections(format);
    let currency = sections.iter().find_map(Section::currency);

    let mut labels = Vec::from_iter(currency.map(Label::Currency));
    if sections.iter().any(|section| section.is_percentage) {
        labels.push(Label::Percent);
    }
    for word in other_words(&sections) {
        let capitals = word.to_uppercase();
        let is_side = SIDES.contains(&capitals.as_str());
        labels.push(if is_side { Label::Side(capitals) } else { Label::Unit(word) });
    }
    labels
}

/// The words that are no currency, unless they only repeat the size or the sign of the number.
fn other_words(sections: &[Section]) -> Vec<String> {
    // A word in place of zero, such as "free", is no unit.
    let mut sections = sections.iter().filter(|section| !section.is_for_zero);
    let Some(first) = sections.next().filter(|first| !first.is_scaled) else { return Vec::new() };
    let mut words = first.words();
    let of_second = sections.next().map(Section::words).unwrap_or_default();

    // In `0 "Dr";0 "Cr"`, the sign of the number chooses the word.
    if of_second.iter().any(|word| !words.contains(word)) {
        words.retain(|word| of_second.contains(word));
    }
    words.retain(|word| first.as_code(word).or_else(|| first.as_symbol(word)).is_none());
    words
}

fn sections(format: &str) -> Vec<Section> {
    let format = without_keywords(format);
    let mut sections = Vec::new();
    let mut section = Section::default();
    let mut signs = format.chars().peekable();
    while let Some(sign) = signs.next() {
        match sign {
            ';' => sections.push(std::mem::take(&mut section)),
            '"' => section.text.extend(signs.by_ref().take_while(|sign| *sign != '"')),
            '\\' => section.text.extend(signs.next()),
            // The next sign gives the width of a space, or fills the cell.
            '_' | '*' => section.text.extend(signs.next().map(|_| ' ')),
            '[' => {
                let within: String = signs.by_ref().take_while(|sign| *sign != ']').collect();
                section.named = section.named.or_else(|| named_currency(&within));
                section.is_for_zero |= within == "=0";
            }
            ',' => section.is_scaled |= !matches!(signs.peek(), Some('0' | '#' | '?')),
            // This begins an exponent.
            'E' | 'e' if matches!(signs.peek(), Some('+' | '-')) => {}
            '%' => section.is_percentage = true,
            '0' | '#' | '?' => section.text.push(' '),
            _ => section.text.push(sign),
        }
    }
    sections.push(section);
    sections
}

/// These words stand for the digits.
fn without_keywords(format: &str) -> String {
    let keywords = ["General", "GENERAL", "general", "Standard"];
    keywords.into_iter().fold(format.into(), |format, keyword| format.replace(keyword, "0"))
}

fn named_currency(bracket: &str) -> Option<String> {
    let name = bracket.strip_prefix('$')?.split('-').next()?;
    let name = name.trim_matches(|sign| !currency::is_of_word(sign) && sign != '/');
    (!name.is_empty()).then(|| name.into())
}

impl Section {
    fn words(&self) -> Vec<String> {
        let is_kept = |sign| currency::is_of_word(sign) || matches!(sign, '.' | '/');
        let text = self.text.replace("/ ", "/").replace('/', " /");
        let words = text.split(|sign| !is_kept(sign)).map(|word| word.trim_matches('.'));
        words.filter(|word| word.contains(currency::is_of_word)).map(Into::into).collect()
    }

    /// A code says more than a symbol beside it: `"$"0.00 "CAD"`.
    fn currency(&self) -> Option<String> {
        let words = self.words();
        let code = words.iter().find_map(|word| self.as_code(word));
        let symbol = words.iter().find_map(|word| self.as_symbol(word));
        code.or(self.named.as_deref()).or(symbol).map(Into::into)
    }

    fn as_code<'a>(&self, word: &'a str) -> Option<&'a str> {
        self.readings(word.trim_matches(SIGNS)).find(|word| currency::is_code(word))
    }

    fn as_symbol<'a>(&self, word: &'a str) -> Option<&'a str> {
        self.readings(word).find(|word| currency::is_symbol(word))
    }

    /// A word, and what it is without its multiple.
    fn readings<'a>(&self, word: &'a str) -> impl Iterator<Item = &'a str> {
        let bare = word.strip_prefix(MULTIPLES).filter(|_| self.is_scaled);
        [word].into_iter().chain(bare)
    }
}
