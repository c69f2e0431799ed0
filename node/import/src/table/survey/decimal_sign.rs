//! Decides whether `1.250` is a fraction or a whole number.

use super::Survey;
use crate::{
    RecordError,
    doubt::{Doubt, Subject},
    names::typed,
    table::{
        columns::{Evidence, Example},
        conversion::{ExportedPoint, Kind},
        number::Decimal,
    },
};

/// A fraction in a column.
struct Fraction<'a> {
    column: &'a str,
    seen: &'a Example,
    /// Whether it cannot be a whole number with a thousands separator.
    is_clear: bool,
}

impl Fraction<'_> {
    fn doubt(&self, decider: &Fraction<'_>) -> Doubt {
        let about = Subject::Fraction {
            column: self.column.into(),
            cell: self.seen.text.clone(),
            decider: decider.seen.text.clone(),
        };
        Doubt { line: self.seen.line, about }
    }
}

impl Survey<'_> {
    /// The decimal sign, which is the same in the whole table. Without a clear fraction, `1,234`
    /// can be 1.234 or 1234.
    pub(super) fn decimal(&self) -> Result<Option<Decimal>, RecordError> {
        let comma_separates = self.separator.is_none_or(|separator| separator == b',');
        if self.options.decimal.is_some() {
            return Ok(self.options.decimal);
        }

        let clearest = |decimal| self.fractions(decimal).max_by_key(|fraction| fraction.is_clear);
        let point = clearest(Decimal::Point);
        let comma = clearest(Decimal::Comma).filter(|_| !comma_separates);
        let decimal = match (point, comma) {
            (
                Some(Fraction { is_clear: true, .. }),
                None | Some(Fraction { is_clear: false, .. }),
            ) => Decimal::Point,
            (
                None | Some(Fraction { is_clear: false, .. }),
                Some(Fraction { is_clear: true, .. }),
            ) => Decimal::Comma,
            (None, None) => return Ok(None),
            (Some(_), None) if !self.may_have_commas() => Decimal::Point,
            (Some(found), _) | (None, Some(found)) => return Err(self.two_ways(&found)),
        };

        // If one column has numbers such as `1.027,18`, another one may mean 1234 by `1.234`.
        let has_other = self.free().any(|(_, evidence, _)| evidence.is_of(decimal.other()));
        let contradicted = self.fractions(decimal).find(|fraction| has_other && !fraction.is_clear);
        match contradicted.or_else(|| self.decided_from_outside(decimal)) {
            Some(found) => Err(self.two_ways(&found)),
            None => Ok(Some(decimal)),
        }
    }

    /// An ambiguous number of a field, if only columns outside the type speak for the sign. They
    /// may have positions such as `1.1`, so they count only where the separator agrees with them.
    fn decided_from_outside(&self, decimal: Decimal) -> Option<Fraction<'_>> {
        let separator_agrees = match decimal {
            Decimal::Point => !self.may_have_commas(),
            Decimal::Comma => self.separator == Some(b';'),
        };
        let field_decides = self
            .free()
            .any(|(_, evidence, holds_numbers)| holds_numbers && evidence.is_clear_about(decimal));
        if self.options.schema.is_none() || separator_agrees || field_decides {
            return None;
        }
        self.ambiguous_numbers().next()
    }

    /// The first number with two readings in each column that is known to hold numbers.
    fn ambiguous_numbers(&self) -> impl Iterator<Item = Fraction<'_>> {
        self.free().filter_map(|(column, evidence, holds_numbers)| {
            let seen = evidence.ambiguous.as_ref().filter(|_| holds_numbers)?;
            Some(Fraction { column, seen, is_clear: false })
        })
    }

    /// A spreadsheet may have saved an export with decimal commas, and left its texts as they were.
    /// So the sign of the other columns does not suffice to read `1.250` as 1250.
    pub(super) fn exported_point(&self, at: usize, decimal: Option<Decimal>) -> ExportedPoint {
        let evidence = &self.evidence[at];
        let said = self.options.decimal;
        if said == Some(Decimal::Point) || evidence.is_clear_about(Decimal::Point) {
            return ExportedPoint::Fraction;
        }
        if said == Some(Decimal::Comma) && evidence.is_clear_about(Decimal::Comma) {
            return ExportedPoint::Thousands;
        }

        let has_commas = decimal == Some(Decimal::Comma) || evidence.has_decimal_comma;
        if has_commas || self.may_have_commas() {
            return ExportedPoint::Unclear;
        }
        ExportedPoint::Fraction
    }

    /// Whether the table may come from a program that writes decimal commas. Such programs rarely
    /// separate cells by commas.
    pub(super) fn may_have_commas(&self) -> bool {
        self.separator.is_some_and(|separator| separator != b',')
            || (self.matching.mark.is_none()
                && self.evidence.iter().any(Evidence::suggests_grouping))
    }

    /// Returns doubts about fractions that could be whole numbers. In a table that may use decimal
    /// commas, a column of item numbers such as `1.1` is enough to make `1.200` be read as a
    /// fraction.
    pub(super) fn doubtful_fractions(&self) -> Vec<Doubt> {
        let of_points = || self.fractions(Decimal::Point);
        let Some(decider) = of_points().find(|fraction| fraction.is_clear) else {
            return Vec::new();
        };
        let plain = of_points().filter(|fraction| !fraction.is_clear);
        let amounts = self.ambiguous_numbers().filter(|amount| {
            amount.seen.text.contains('.') && of_points().all(|it| it.column != amount.column)
        });
        plain.chain(amounts).map(|fraction| fraction.doubt(&decider)).collect()
    }

    /// Returns doubts about amounts such as `$1,250` in a table with decimal commas. Dollars and pounds
    /// are mostly written with a comma between thousands.
    pub(super) fn doubtful_dollars(&self) -> Vec<Doubt> {
        let Some(decider) = self.fractions(Decimal::Comma).find(|fraction| fraction.is_clear)
        else {
            return Vec::new();
        };
        let doubt = |(column, evidence, holds_numbers): (&str, &Evidence, bool)| {
            let seen = evidence.ambiguous.as_ref()?;
            let is_doubtful = holds_numbers
                && seen.text.contains(',')
                && seen.text.contains(['$', '£'])
                && !evidence.is_clear_about(Decimal::Comma);
            is_doubtful.then(|| Fraction { column, seen, is_clear: false }.doubt(&decider))
        };
        self.free().filter_map(doubt).collect()
    }

    /// The columns that can hold numbers, and whether they are known to do so.
    fn free(&self) -> impl Iterator<Item = (&str, &Evidence, bool)> {
        let columns = self.names.iter().zip(&self.evidence).enumerate();
        columns.filter_map(|(at, (name, evidence))| match self.kind(at) {
            None => Some((name.as_str(), evidence, false)),
            Some(Kind::Number) => Some((name.as_str(), evidence, true)),
            Some(Kind::Text) if self.has_decimals(at) && self.matching.mark.is_none() => {
                Some((name.as_str(), evidence, true))
            }
            Some(_) => None,
        })
    }

    /// A fraction of each column that can have this decimal sign.
    fn fractions(&self, decimal: Decimal) -> impl Iterator<Item = Fraction<'_>> {
        self.free().filter_map(move |(column, evidence, holds_numbers)| {
            let (seen, is_clear) = evidence.speaks_for(decimal, holds_numbers)?;
            Some(Fraction { column, seen, is_clear })
        })
    }

    fn two_ways(
        &self,
        Fraction { column, seen: Example { line, text }, .. }: &Fraction<'_>,
    ) -> RecordError {
        let what = format!(
            "{text:?} in column {column:?} can be read in two ways; use --decimal point or \
             --decimal comma, or --text {}",
            typed(&[column])
        );
        self.at_line(*line, what)
    }
}
