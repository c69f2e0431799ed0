//! Collects evidence from the cells of a column, and chooses the type that fits all of them.
//!
//! This is part of the *survey*, the first pass over a table. The decimal sign is not known yet, so
//! each cell is interpreted both with a point and with a comma.

use std::collections::HashMap;

use serde_json::Number;

use super::{
    Cell,
    conversion::Kind,
    currency::{self, Variants},
    label::Label,
    number::{self, Decimal, Digits},
    pattern::pattern,
};
use crate::Note;

/// Most numbers whose form is remembered, to find `3.1` and `3.10` in one column. Columns of
/// versions and clauses have fewer values. Columns of measurements may have more, but need no such
/// check.
const MAX_SPELLINGS: usize = 1 << 20;
/// The relative difference up to which a number counts as a sum, because printed sums are rounded.
const SUM_TOLERANCE: f64 = 1e-6;
/// The first cells of a column, so many, tell whether the row above them is like them.
const COMPARED_WITH_HEADING: u64 = 100;

/// A cell that decided something, for a note or an error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Example {
    pub line: u64,
    pub text: String,
}

/// What a column looks like if a given sign is the decimal sign.
#[derive(Debug, Default)]
struct Interpretation {
    numbers: u64,
    /// The first cell that is not a number.
    other: Option<Example>,
    /// The first fraction with this sign.
    fraction: Option<Example>,
    /// Whether some fraction cannot be a whole number with a thousands separator.
    is_clear: bool,
    /// The first cell that, if it is a number, has this sign before its fraction: `41,20`,
    /// `1 234,50`.
    sign: Option<Example>,
    /// The sum of its numbers and amounts, to recognise a total below them.
    sum: f64,
    /// The part of `sum` from the rows up to the last subtotal.
    earlier_sum: f64,
}

impl Interpretation {
    /// Adds a cell that is not a plain number to the sum, if it looks like a number (`seems`).
    /// Identifiers such as `007` do not, and no total includes them.
    fn add_amount(&mut self, text: &str, decimal: Decimal, seems: bool) {
        self.sum += seems.then(|| amount_in(text, decimal)).flatten().unwrap_or_default();
    }
}

/// What the survey has found out about a column.
#[derive(Debug, Default)]
pub struct Evidence {
    point: Interpretation,
    comma: Interpretation,
    booleans: u64,
    /// Cells that look like numbers only to people.
    seeming: u64,
    first: CellCounts,
    pub filled: u64,
    /// The first cell that repeats a number in another form, such as `3.10` after `3.1`.
    respelled: Option<Example>,
    /// The first cell that shows the column to be a list of clauses or versions: `3.10` beside
    /// `3.9`.
    listed: Option<Example>,
    /// Whether a cell is the name of the column. Then the heading may be a record.
    pub repeats_its_name: bool,
    pub currencies: Variants,
    pub sides: Variants,
    /// What its formats show besides currencies and sides, unless another cell has it.
    pub units: Variants,
    /// The first word of a format that the unit of its field does not confirm.
    pub unconfirmed: Option<Example>,
    /// The first number, other than zero, that is shown as a percentage, after its line.
    pub percentage: Option<(u64, Number)>,
    /// The first number or amount that has two readings: `1.250`, `$1,250`.
    pub ambiguous: Option<Example>,
    /// Whether it has a text such as `2,50`. The texts of a workbook count, too.
    pub has_decimal_comma: bool,
    /// Whether it has a date such as `28.01.2026`.
    has_dotted_date: bool,
    /// Whether the column has a number such as `980`.
    has_hundreds: bool,
    /// Whether the column has a number such as `1.250`.
    has_padded_fraction: bool,
}

/// How many of the first cells of a column are of each sort.
#[derive(Debug, Default)]
struct CellCounts {
    dates: u64,
    /// Numbers, however they are written.
    amounts: u64,
    /// Cells with the pattern of the column's name, if that has a digit.
    patterned: u64,
}

/// The number of decimal places with which each number of a column was written first.
#[derive(Debug, Default)]
pub struct Spellings(HashMap<(usize, u64), usize>);

impl Spellings {
    fn differs(&mut self, column: usize, value: f64, places: usize) -> bool {
        let key = (column, value.to_bits());
        if self.0.len() >= MAX_SPELLINGS {
            return self.0.get(&key).is_some_and(|before| *before != places);
        }
        *self.0.entry(key).or_insert(places) != places
    }

    fn has(&self, column: usize, value: f64, places: usize) -> bool {
        self.0.get(&(column, value.to_bits())) == Some(&places)
    }
}

impl Evidence {
    /// Adds a cell to the evidence. `name` and `at` are the name and index of its column.
    pub fn see(
        &mut self,
        cell: &Cell,
        name: &str,
        line: u64,
        at: usize,
        spellings: &mut Spellings,
    ) {
        if cell.is_blank() {
            return;
        }

        self.filled += 1;
        if let Cell::Spelled(text) | Cell::Text(text) = cell {
            text.matches(currency::SIGNS).for_each(|sign| self.currencies.see(sign, line));
            self.has_decimal_comma = self.has_decimal_comma
                || (text.contains(',') && number::sign_of(text) == Some(Decimal::Comma));
        }
        self.repeats_its_name |= matches!(cell, Cell::Spelled(text) if text.trim() == name);

        if self.filled <= COMPARED_WITH_HEADING {
            let text = cell.text();
            let parts: Vec<_> = text.trim().split(['.', ' ']).map(str::len).take(3).collect();
            self.has_dotted_date |= pattern(&text).take(5).eq("9.9.9".chars())
                && matches!(parts[..], [1 | 2, 1 | 2, 4] | [2, 2, 2]);
            self.first.dates += u64::from(cell.is_date());
            self.first.amounts +=
                u64::from(Digits::of(text.trim()).is_some() || number::seems(text.trim()));
            self.first.patterned += u64::from(
                pattern(name).any(|sign| sign == '9') && pattern(name).eq(pattern(&text)),
            );
        }

        match cell {
            Cell::Number(number) => {
                for reading in [&mut self.point, &mut self.comma] {
                    reading.numbers += 1;
                    reading.sum += number.as_f64().unwrap_or_default();
                }
            }
            Cell::Spelled(text) => self.see_text(text, line, at, spellings),
            Cell::Text(_) | Cell::Bool(_) => {
                self.booleans += u64::from(matches!(cell, Cell::Bool(_)));
                self.see_other(&cell.text(), line);
            }
        }
    }

    pub fn see_label(&mut self, label: &Label, line: u64) {
        match label {
            Label::Currency(currency) => self.currencies.see(currency, line),
            Label::Side(side) => self.sides.see(side, line),
            _ => {}
        }
    }

    /// Adds a text that may be a number, trying both decimal signs.
    fn see_text(&mut self, text: &str, line: u64, at: usize, spellings: &mut Spellings) {
        let seen = || Example { line, text: text.into() };
        let trimmed = text.trim();
        let seems = number::seems(trimmed);
        self.seeming += u64::from(seems);
        if let Some(sign) = number::sign_of(trimmed) {
            self.reading_mut(sign).sign.get_or_insert_with(seen);
        }

        self.see_grouping(text, line);

        let Some(digits) = Digits::of(trimmed) else {
            self.point.add_amount(trimmed, Decimal::Point, seems);
            self.comma.add_amount(trimmed, Decimal::Comma, seems);
            return self.see_other(text, line);
        };

        let mut value = None;
        for (decimal, reading) in
            [(Decimal::Point, &mut self.point), (Decimal::Comma, &mut self.comma)]
        {
            let Some(number) = number::plain(trimmed, decimal) else {
                reading.other.get_or_insert_with(seen);
                reading.add_amount(trimmed, decimal, seems);
                continue;
            };
            reading.numbers += 1;
            value = number.as_f64();
            reading.sum += value.unwrap_or_default();
            if digits.decimal().is_some() {
                reading.fraction.get_or_insert_with(seen);
                reading.is_clear |= !digits.may_be_grouped();
            }
        }

        let Some(value) = value else { return };
        if self.respelled.is_none() && spellings.differs(at, value, digits.places()) {
            self.respelled = Some(seen());
        }
        if self.listed.is_none()
            && digits.beside().is_some_and(|(value, places)| spellings.has(at, value, places))
        {
            self.listed = Some(seen());
        }
    }

    /// Notes what a number tells about thousands separators. A currency beside it changes nothing.
    fn see_grouping(&mut self, text: &str, line: u64) {
        let Some((_, bare)) = number::unsigned(text) else { return };
        let Some(digits) = Digits::of(bare) else { return };

        self.has_hundreds |= digits.places() == 0 && bare.len() == 3;
        if digits.may_be_grouped() {
            self.has_padded_fraction |= bare.contains('.') && bare.ends_with('0');
            self.ambiguous.get_or_insert_with(|| Example { line, text: text.into() });
        }
    }

    fn see_other(&mut self, text: &str, line: u64) {
        for reading in [&mut self.point, &mut self.comma] {
            reading.other.get_or_insert_with(|| Example { line, text: text.into() });
        }
    }

    /// Begins the rows that a further subtotal would add up.
    pub fn begin_group(&mut self) {
        for reading in [&mut self.point, &mut self.comma] {
            reading.earlier_sum = reading.sum;
        }
    }

    /// Whether the sum of the column, or of its last group, is the number in `cell` multiplied by
    /// `times`.
    pub fn has_sum(&self, cell: &Cell, times: f64) -> bool {
        [Decimal::Point, Decimal::Comma].into_iter().any(|decimal| {
            let value = if let Cell::Number(number) = cell {
                number.as_f64()
            } else {
                amount_in(&cell.text(), decimal)
            };
            let Interpretation { sum, earlier_sum, .. } = *self.reading(decimal);
            let is_near = |value: f64| {
                [sum, sum - earlier_sum]
                    .into_iter()
                    .any(|sum| (times * value - sum).abs() <= SUM_TOLERANCE * value.abs())
            };
            // If the column uses the other decimal sign, this sign yields no numbers, or wrong
            // ones.
            self.reading(decimal.other()).sign.is_none()
                && value.is_some_and(|value| value != 0.0 && is_near(value))
        })
    }

    /// Whether the column suggests that points separate thousands. Most countries with points in
    /// dates write numbers that way, and a program that writes 1.25 as `1.250` would write 980 as
    /// `980.000`.
    pub fn suggests_grouping(&self) -> bool {
        self.has_dotted_date || (self.has_hundreds && self.has_padded_fraction)
    }

    pub fn has_only_numbers(&self) -> bool {
        self.filled > 0 && self.filled == self.point.numbers.max(self.comma.numbers)
    }

    /// Whether most of the first cells are dates. A column of dates may also have a `pending`, or
    /// the label of a total.
    pub fn has_mostly_dates(&self) -> bool {
        2 * self.first.dates > self.filled.min(COMPARED_WITH_HEADING)
    }

    /// Whether the first cells are all numbers, but the column does not have only plain ones.
    pub fn has_only_amounts(&self) -> bool {
        self.are_all_first(self.first.amounts) && (self.seeming > 0 || !self.has_only_numbers())
    }

    pub fn has_only_its_pattern(&self) -> bool {
        self.are_all_first(self.first.patterned)
    }

    /// Whether all its first cells but one are dates or numbers.
    pub fn has_one_stranger(&self) -> bool {
        let values = self.first.dates + self.first.amounts;
        values > 0 && self.are_all_first(values + 1)
    }

    fn are_all_first(&self, count: u64) -> bool {
        count > 0 && count == self.filled.min(COMPARED_WITH_HEADING)
    }

    /// Whether all values look like numbers, and the unambiguous ones have this decimal sign.
    pub fn is_of(&self, decimal: Decimal) -> bool {
        self.seeming == self.filled && self.is_clear_about(decimal)
    }

    /// Whether some number can only have this decimal sign, and none only the other.
    pub fn is_clear_about(&self, decimal: Decimal) -> bool {
        self.reading(decimal).sign.is_some() && self.reading(decimal.other()).sign.is_none()
    }

    fn reading(&self, decimal: Decimal) -> &Interpretation {
        match decimal {
            Decimal::Point => &self.point,
            Decimal::Comma => &self.comma,
        }
    }

    fn reading_mut(&mut self, decimal: Decimal) -> &mut Interpretation {
        match decimal {
            Decimal::Point => &mut self.point,
            Decimal::Comma => &mut self.comma,
        }
    }

    /// Returns a fraction that has this decimal sign, and whether it is unambiguous. Returns `None`
    /// if some cell contradicts the sign. In a column that is known to hold numbers, only a
    /// fraction with the other sign is a contradiction.
    pub fn speaks_for(&self, decimal: Decimal, holds_numbers: bool) -> Option<(&Example, bool)> {
        let reading = self.reading(decimal);
        let is_contradicted = if holds_numbers {
            self.reading(decimal.other()).sign.is_some()
        } else {
            reading.other.is_some()
        };
        let clear = reading.sign.as_ref().filter(|_| holds_numbers).map(|seen| (seen, true));
        let fraction = || reading.fraction.as_ref().map(|fraction| (fraction, reading.is_clear));
        clear.or_else(fraction).filter(|_| !is_contradicted)
    }

    /// The type of the column, and a note if the choice may be a surprise.
    pub fn decide(&self, name: &str, decimal: Option<Decimal>) -> (Kind, Option<Note>) {
        let reading = self.reading(decimal.unwrap_or(Decimal::Point));
        let other = reading.other.as_ref().map(|first| match &self.comma.other {
            // The column has decimal commas. A cell that is not a plain number even with a comma is
            // a better example than the first cell.
            Some(other) if decimal.is_none() && self.is_of(Decimal::Comma) => (other, ""),
            _ => (first, ""),
        });
        let respelled =
            || Some((self.respelled.as_ref()?, ", a number that is written differently above"));
        let listed = || Some((self.listed.as_ref()?, ", as in a list of clauses or versions"));
        let decider = other.or_else(respelled).or_else(listed);

        let found = match decider {
            None if self.filled > 0 => Kind::Number,
            Some(_) if self.booleans == self.filled => Kind::Boolean,
            _ => Kind::Text,
        };

        let surprises = reading.numbers > 0 || self.seeming == self.filled;
        let note = decider.filter(|_| found == Kind::Text && surprises).map(|(seen, why)| {
            Note::Text { column: name.into(), line: seen.line, cell: seen.text.clone(), why }
        });
        (found, note)
    }
}

fn amount_in(text: &str, decimal: Decimal) -> Option<f64> {
    number::known(text, Some(decimal))?.as_f64()
}
