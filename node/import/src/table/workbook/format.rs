//! Number formats (ISO/IEC 29500-1, 18.8.31). A workbook stores dates, times and identifiers as
//! numbers: only the format of a cell tells what its number stands for.

use std::collections::HashMap;

use super::time::Epoch;
use crate::table::label::{self, Label};

/// The format by which exports tell `27.0` from `27`.
pub const FLOAT_FORMAT: &str = "0.0################";

/// What a format makes of a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FormatKind {
    Number,
    Day,
    DayAndTime,
    Time,
    Duration,
}

/// The formats of a workbook's styles.
#[derive(Default)]
pub struct Formats {
    /// The id of the format of each style.
    styles: Vec<u32>,
    by_id: HashMap<u32, Format>,
    pub epoch: Epoch,
}

impl Formats {
    /// `styles` has the id of each style's format, and its code unless that is built in.
    pub fn new<'a>(styles: impl Iterator<Item = (u32, Option<&'a str>)>, epoch: Epoch) -> Self {
        let mut formats = Self { epoch, ..Self::default() };
        for (id, code) in styles {
            let code = code.filter(|code| *code != "General").unwrap_or_else(|| built_in(id));
            formats.by_id.entry(id).or_insert_with(|| Format::new(code));
            formats.styles.push(id);
        }
        formats
    }

    fn of(&self, style: usize) -> Option<&Format> {
        self.by_id.get(self.styles.get(style).or(self.styles.first())?)
    }

    pub fn shown(&self, style: usize, number: f64) -> FormatKind {
        self.of(style).map_or(FormatKind::Number, |format| format.shown(number))
    }

    pub fn labels(&self, style: usize) -> &[Label] {
        self.of(style).map_or(&[], |format| &format.labels)
    }

    pub fn is_float(&self, style: usize) -> bool {
        self.of(style).is_some_and(|format| format.code == FLOAT_FORMAT)
    }

    /// An identifier with its leading zeros. The spreadsheet stores it as a number with a format
    /// such as `00000`.
    pub fn identifier(&self, style: usize, number: u64) -> Option<String> {
        with_zeros(number, &self.of(style)?.code)
    }
}

/// Whether a built-in format shows the currency of whoever opens the file, and so names none.
pub fn is_local(id: u32) -> bool {
    matches!(id, 5..=8 | 42 | 44)
}

/// A code that means the same as a built-in format. Those from 27 to 36 and from 50 on are of East
/// Asia and Thailand.
fn built_in(id: u32) -> &'static str {
    match id {
        9 | 10 => "0%",
        18..=21 | 32..=35 | 45 | 47 | 75 | 76 | 78 | 80 => "h:mm:ss",
        22 => "yyyy-mm-dd h:mm",
        46 | 79 => "[h]:mm:ss",
        14..=17 | 27..=36 | 50..=58 | 71..=81 => "yyyy-mm-dd",
        _ => "General",
    }
}

struct Format {
    code: String,
    labels: Vec<Label>,
    sections: Vec<Section>,
}

/// A part of a format between semicolons. Each is for other numbers.
struct Section {
    /// The signs of a comparison, and the number to compare with: `[<=100]`.
    condition: Option<(String, f64)>,
    /// `None` if it shows the same text for every number.
    shown: Option<FormatKind>,
}

impl Format {
    fn new(code: &str) -> Self {
        let mut sections = Vec::new();
        let mut codes = String::new();
        let mut condition = None;
        let mut is_elapsed = false;
        let mut signs = code.chars().map(|sign| sign.to_ascii_lowercase());
        loop {
            match signs.next() {
                Some('"') => drop(signs.find(|sign| *sign == '"')),
                // The next sign is shown as it is, gives the width of a space, or fills the cell.
                Some('\\' | '_' | '*') => codes.extend(signs.next().filter(|sign| *sign == ':')),
                // Besides these, brackets hold colours, currencies and languages.
                Some('[') => {
                    let within: String = signs.by_ref().take_while(|sign| *sign != ']').collect();
                    is_elapsed |= matches!(within.as_str(), "h" | "hh" | "m" | "mm" | "s" | "ss");
                    condition = condition.or_else(|| comparison(&within));
                }
                end @ (Some(';') | None) => {
                    let shown =
                        if is_elapsed { Some(FormatKind::Duration) } else { shown_by(&codes) };
                    sections.push(Section { condition: condition.take(), shown });
                    if end.is_none() {
                        return Self::with_sections(code, sections);
                    }
                    codes = String::new();
                    is_elapsed = false;
                }
                Some(sign) => codes.push(sign),
            }
        }
    }

    fn with_sections(code: &str, sections: Vec<Section>) -> Self {
        // The letters of a date are no unit.
        let is_number = sections.iter().find_map(|it| it.shown) == Some(FormatKind::Number);
        let labels = if is_number { label::of_format(code) } else { Vec::new() };
        Self { code: code.into(), labels, sections }
    }

    fn shown(&self, number: f64) -> FormatKind {
        let count = self.sections.len();
        let is_for_it = |(at, section): &(usize, &Section)| match (&section.condition, at) {
            (Some((signs, limit)), _) => signs.contains(if number < *limit {
                '<'
            } else if number > *limit {
                '>'
            } else {
                '='
            }),
            (None, 0) => number > 0.0 || (number == 0.0 && count < 3),
            (None, 1) => number < 0.0 || count == 2,
            (None, _) => true,
        };
        let own =
            self.sections.iter().enumerate().find(is_for_it).and_then(|(_, section)| section.shown);
        own.or_else(|| self.sections.iter().find_map(|section| section.shown))
            .unwrap_or(FormatKind::Number)
    }
}

fn comparison(text: &str) -> Option<(String, f64)> {
    let (signs, limit) =
        text.split_at(text.find(|sign| !"<=>".contains(sign)).filter(|length| *length > 0)?);
    Some((signs.into(), limit.trim().parse().ok()?))
}

/// What the codes of a section show. Programs leave out the quotation marks around units, whose
/// letters are also the codes of dates: `0.00 USD`, `0 mm`. So letters count beside places for
/// digits only where they can be nothing but a date.
fn shown_by(codes: &str) -> Option<FormatKind> {
    let is_clear = ["yy", "mmm", "h:m", "m:s", "ss.0"].into_iter().any(|part| codes.contains(part))
        || codes.starts_with("s.0");
    let is_word =
        codes.contains(|sign: char| sign.is_ascii_alphabetic() && !"abdeghjmpstyz".contains(sign));
    if !is_clear && (codes.contains(['0', '#', '?']) || is_word) {
        return Some(FormatKind::Number);
    }
    match (codes.contains(['d', 'y']), codes.contains(['h', 's'])) {
        (true, true) => Some(FormatKind::DayAndTime),
        (false, true) => Some(FormatKind::Time),
        // Months, years of eras, and days of the week.
        _ => (codes.contains(['d', 'y', 'm', 'e', 'g', 'b']) || codes.contains("aaa"))
            .then_some(FormatKind::Day),
    }
}

/// A whole number in a format of zeros, with a text before or between them: `04-00-04` for 40004 in
/// `00-00-00`, `D-01067` for 1067 in `"D-"00000`. `None` for other formats.
fn with_zeros(number: u64, format: &str) -> Option<String> {
    let mut places = 0;
    let mut shown = Vec::new();
    let mut signs = format.chars();
    while let Some(sign) = signs.next() {
        match sign {
            '0' => {
                places += 1;
                shown.push(None);
            }
            '"' => shown.extend(signs.by_ref().take_while(|sign| *sign != '"').map(Some)),
            '\\' => shown.push(Some(signs.next()?)),
            '-' | '/' | ' ' => shown.push(Some(sign)),
            // What follows is for negative numbers.
            ';' => break,
            _ => return None,
        }
    }
    // A text after the number is a unit.
    if places < 2 || shown.last() != Some(&None) {
        return None;
    }
    let digits = format!("{number:0places$}");
    // The first place takes the digits for which there is no other.
    let (first, others) = digits.split_at(digits.len() - places + 1);
    let mut parts = std::iter::once(first.to_owned()).chain(others.chars().map(String::from));
    shown
        .into_iter()
        .map(|sign| sign.map_or_else(|| parts.next(), |sign| Some(sign.into())))
        .collect()
}
