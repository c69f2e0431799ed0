//! Converts the cells of a column into values, and values into cells that are read back unchanged.
//!
//! A cell cannot tell a missing text from an empty one, or `null` from `"null"`. So in an export of
//! a type an empty cell is a missing field, and a value that plain text would not preserve is
//! written as JSON.
//!
//! An *assignment* is a single `FIELD=VALUE`, which is converted like a cell.

use serde_json::{Number, Value};

use super::{
    Cell, currency,
    date::Calendar,
    matching::{REVISION, Target, own_field},
    number::{self, Decimal, Digits},
};
use crate::{
    exact,
    schema::{Field, Shape, Type},
};

/// What spreadsheet programs write for booleans, in common languages.
const TRUE: &str = "TRUE WAHR VRAI VERDADERO VERDADEIRO VERO WAAR SANT SAND SANN TOSI PRAWDA \
                    PRAVDA IGAZ DOĞRU ИСТИНА";
const FALSE: &str =
    "FALSE FALSCH FAUX FALSO ONWAAR FALSKT FALSK USANN EPÄTOSI FAŁSZ NEPRAVDA HAMIS YANLIŞ ЛОЖЬ";
/// What people and databases write for them.
const YES: &str = "YES Y T 1 ON JA J OUI SI SÍ SÌ SIM TAK ANO IGEN KYLLÄ EVET ДА";
const NO: &str = "NO N F 0 OFF NEIN NON NEE NEJ NEI NÃO NIE NE NEM EI HAYIR НЕТ";
/// Spreadsheets keep 15 digits of a number, and turn the others into zeros.
const FIRST_ROUNDED: f64 = 1e15;
/// From here on, a workbook cannot store every integer.
const FIRST_INEXACT: f64 = 9_007_199_254_740_992.0;
const UNRELIABLE: &str = "reliable: a spreadsheet keeps only 15 digits of a number; use ROUND in \
                          its formula, or format the column as text and enter it again";
pub const TOO_LONG: &str = "a number that can be stored exactly; to keep all its digits, make the \
                            field a string with `format: decimal`";

/// The type of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Text,
    Number,
    Boolean,
    /// Lists and objects, or whatever JSON a cell has.
    Json,
}

impl Kind {
    /// The kind for the values of a field. `None` if the cells decide, as they do without a schema.
    pub(super) fn of(shape: &Shape, is_exported: bool) -> Option<Self> {
        let plain = |one: &Type| match one {
            Type::Text => Some(Self::Text),
            Type::Number => Some(Self::Number),
            Type::Boolean => Some(Self::Boolean),
            _ => None,
        };
        match shape.types.iter().filter_map(plain).collect::<Vec<_>>()[..] {
            _ if is_exported && shape.types.len() > 1 => Some(Self::Json),
            [] => Some(Self::Json),
            [only] => Some(only),
            [.., Self::Text] if shape.moment.is_some() => Some(Self::Text),
            _ => None,
        }
    }
}

/// What `1.250` means for a decimal text in a table with the columns of an export. An export has
/// such a text as it is stored, but people write these columns, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExportedPoint {
    Fraction,
    Thousands,
    Unclear,
}

/// A column with a known type.
#[derive(Debug, Clone)]
pub struct Column {
    pub heading: String,
    pub target: Target,
    pub kind: Kind,
    /// Whether the user or the schema gave the type. Then numbers may have thousands separators,
    /// signs and leading zeros.
    pub is_said: bool,
    pub is_exported: bool,
    /// Whether its texts are read like numbers, and stored as plain decimal text.
    pub has_decimals: bool,
    pub decimal: Option<Decimal>,
    pub exported_point: ExportedPoint,
    pub calendar: Calendar,
}

impl Column {
    pub fn is_read(&self) -> bool {
        !self.target.path.is_empty()
    }

    pub fn has_numbers(&self) -> bool {
        let has_items =
            self.target.field.as_ref().is_some_and(|field| field.item.types == [Type::Number]);
        self.kind == Kind::Number || self.has_decimals || has_items
    }

    /// The `x-unit` of its amounts.
    pub fn unit(&self) -> Option<&str> {
        let field = self.target.field.as_ref().filter(|_| self.has_numbers())?;
        field.shape.unit.as_deref().or(field.item.unit.as_deref())
    }

    /// Whether the number in a workbook may differ from the one that was entered, or is shown.
    fn is_unreliable(&self, number: &Number, kind: Kind) -> bool {
        let size = number.as_f64().unwrap_or_default().abs();
        let must_be_exact = self.has_decimals
            || self.unit().is_some()
            || (!number.is_f64() && size >= FIRST_INEXACT);
        (kind == Kind::Text && size >= FIRST_ROUNDED)
            || (must_be_exact && !number::fits_spreadsheet(&number::written_out(number)))
    }

    /// Converts a cell. `None` if the record lacks the field.
    pub fn value(&self, cell: &Cell) -> Result<Option<Value>, String> {
        let field = self.target.field.as_ref();
        let text = cell.text();
        let is_text =
            self.kind == Kind::Text && field.is_none_or(|field| field.shape.moment.is_none());
        // Only an export can mean an empty text where the type requires one.
        if cell.is_blank() && !self.is_exported && field.is_some_and(|field| field.is_required) {
            return Ok(None);
        }
        if text.is_empty() || (cell.is_blank() && !is_text) {
            return Ok(
                (is_text && self.has_empty_texts() && !self.has_empty_nulls()).then(|| text.into())
            );
        }

        // An export is not recognised once its special columns are removed, but `""` must still
        // mean the empty text.
        let may_be_quoted = self.is_exported || (field.is_some() && text == "\"\"");
        if may_be_quoted && let Some(quoted) = quoted(&text) {
            return Ok(Some(quoted));
        }
        if text == "null"
            && field.is_some_and(|field| field.shape.takes_null)
            && (self.is_exported || !is_text)
        {
            return Ok(Some(Value::Null));
        }

        let value = match field {
            Some(field) if self.kind == Kind::Json && field.shape.types == [Type::List] => {
                self.list(cell, &field.item)
            }
            _ => self.single(cell, self.kind, field.map(|field| &field.shape)),
        };
        match value? {
            value if self.target.path == [REVISION] && field.is_some() && !value.is_u64() => {
                Err(self.refusal(&text, "the number of a revision"))
            }
            value => Ok(Some(value)),
        }
    }

    /// Whether an empty cell is `null`. In an export, it stands for the empty text where there can
    /// be one.
    pub fn has_empty_nulls(&self) -> bool {
        self.target.field.as_ref().is_some_and(|Field { is_required, shape, .. }| {
            *is_required && shape.is_nullable() && !(self.is_exported && shape.takes_empty_text)
        })
    }

    /// Whether an empty cell is the empty text.
    fn has_empty_texts(&self) -> bool {
        let omits = self.is_exported || self.target.is_line;
        let is_wanted =
            |field: &Field| field.shape.takes_empty_text && (field.is_required || !omits);
        // An empty cell must not create a nested object.
        self.target.own_path().len() == 1 && self.target.field.as_ref().is_none_or(is_wanted)
    }

    /// Converts a cell, or one item of a list, to a value of this kind.
    fn single(&self, cell: &Cell, kind: Kind, shape: Option<&Shape>) -> Result<Value, String> {
        let text = cell.text();
        let value = match (kind, cell, shape.and_then(|shape| shape.moment)) {
            (Kind::Text, _, Some(moment)) => {
                self.calendar.read(text.trim(), moment).map(Value::from)
            }
            (_, Cell::Number(number), _) if self.is_unreliable(number, kind) => Err(UNRELIABLE),
            (Kind::Text, ..) if self.has_decimals && !cell.is_blank() => self.decimal_text(cell),
            (Kind::Text, ..) => return Ok(text.into()),
            (Kind::Number, Cell::Number(number), _) => Ok(number.clone().into()),
            (Kind::Number, ..) => self.number(&text),
            (Kind::Boolean, ..) => truth(&text).map(Value::Bool).ok_or("true or false"),
            (Kind::Json, ..) => match exact::parse(text.as_bytes()) {
                Ok(value) => Ok(value),
                Err(_) if shape.is_none_or(|shape| shape.types.contains(&Type::Text)) => {
                    return Ok(text.into());
                }
                Err(error) => {
                    return Err(format!("{text:?} in column {:?}: {error}", self.heading));
                }
            },
        };
        value.map_err(|expected| self.refusal(&text, expected))
    }

    fn refusal(&self, text: &str, expected: &str) -> String {
        format!("{text:?} in column {:?} is not {expected}", self.heading)
    }

    fn without_unit<'a>(&self, text: &'a str) -> &'a str {
        // An assignment has no row that could confirm a currency.
        let unit = self.unit().filter(|unit| self.is_said || !unit.starts_with('/'));
        unit.and_then(|unit| currency::without_unit(text, unit)).unwrap_or(text)
    }

    fn advice_on_unit(&self) -> &'static str {
        if self.unit().is_some() { OTHER_UNIT } else { WITHOUT_UNIT }
    }

    fn number(&self, text: &str) -> Result<Value, &'static str> {
        let text = self.without_unit(text);
        let number = if self.is_said {
            number::known(text, self.decimal)
        } else {
            number::plain(text.trim(), self.decimal.unwrap_or(Decimal::Point))
        };
        number.map(Value::Number).ok_or_else(|| {
            match (text.parse::<f64>().is_ok(), is_number(text)) {
                _ if number::is_too_long(text, self.decimal) => TOO_LONG,
                (true, true) => {
                    "a number that can be stored exactly; use --decimal to set the decimal \
                     separator"
                }
                (true, false) => "a number that can be stored exactly",
                (false, true) => "a number; use --decimal to set the decimal separator",
                (false, false) if has_unit(text) => self.advice_on_unit(),
                (false, false) => "a number",
            }
        })
    }

    fn decimal_text(&self, cell: &Cell) -> Result<Value, &'static str> {
        let text = self.without_unit(&cell.text()).to_owned();
        let plain = match cell {
            Cell::Number(number) => Some(number::written_out(number)),
            // An export has these texts as they are stored, whatever decimal sign its numbers have.
            _ if self.is_exported
                && number::decimal_text(&text, Some(Decimal::Point)).as_ref() == Some(&text) =>
            {
                return self.exported_text(&text);
            }
            // An assignment has no table that tells what `1,234` means.
            _ if self.is_exported && !self.is_said => None,
            _ => number::decimal_text(&text, self.decimal),
        };

        plain.map(Value::from).ok_or_else(|| {
            if is_number(&text) && has_exponent(&text) {
                "a decimal number such as 1250.00; an exponent may hide lost digits, so format the \
                 column as a number in the spreadsheet, and save it again"
            } else if is_number(&text) {
                "a decimal number such as 1250.00; use --decimal to set the decimal separator"
            } else if has_unit(&text) {
                self.advice_on_unit()
            } else {
                "a decimal number such as 1250.00"
            }
        })
    }

    /// Converts a decimal text that is written as an export would write it.
    fn exported_text(&self, text: &str) -> Result<Value, &'static str> {
        let is_ambiguous = Digits::of(text).is_some_and(|digits| digits.may_be_grouped());
        match self.exported_point {
            ExportedPoint::Thousands if is_ambiguous => Ok(text.replace('.', "").into()),
            ExportedPoint::Unclear if is_ambiguous => Err(FRACTION_OR_THOUSANDS),
            _ => Ok(text.into()),
        }
    }

    /// Converts a cell to a list. The cell has a JSON array, or items with separators between them.
    fn list(&self, cell: &Cell, item: &Shape) -> Result<Value, String> {
        let text = cell.text();
        let kind = Kind::of(item, false).unwrap_or(Kind::Json);
        let text = text.trim();
        if text.starts_with('[') {
            return exact::parse(text.as_bytes())
                .map_err(|error| format!("{text:?} in column {:?}: {error}", self.heading));
        }

        // `1,5` can be one number or two items.
        let amount = self.without_unit(text);
        let is_one = (kind == Kind::Number || self.has_decimals)
            && amount.contains(',')
            && is_number(amount);
        let items = match (cell, self.decimal) {
            (Cell::Number(_), _) => vec![cell.clone()],
            (_, Some(Decimal::Comma)) if is_one => vec![cell.clone()],
            (_, decimal)
                if is_one && (decimal.is_none() || number::known(amount, decimal).is_some()) =>
            {
                return Err(self.refusal(
                    text,
                    "clearly one number or several; write 1; 5 or [1.5], or use --decimal",
                ));
            }
            _ => items(text, item).map(|item| Cell::Spelled(item.into())).collect(),
        };
        items.iter().map(|cell| self.single(cell, kind, Some(item))).collect()
    }
}

fn truth(text: &str) -> Option<bool> {
    let text = text.trim().to_uppercase();
    let is_among = |words: &str| words.split(' ').any(|word| word == text);
    [(TRUE, true), (YES, true), (FALSE, false), (NO, false)]
        .into_iter()
        .find_map(|(words, is)| is_among(words).then_some(is))
}

fn is_number(text: &str) -> bool {
    [Decimal::Point, Decimal::Comma]
        .into_iter()
        .any(|sign| number::known(text, Some(sign)).is_some())
}

fn has_exponent(text: &str) -> bool {
    text.trim().replace(',', ".").parse::<f64>().is_ok() && text.contains(['e', 'E'])
}

const FRACTION_OR_THOUSANDS: &str = "clearly an export's fraction or a whole number; remove the \
                                     points between thousands, or keep the column as it is \
                                     written with --text";
const OTHER_UNIT: &str =
    "an amount in the unit of its field; convert it, and write only the number";
const WITHOUT_UNIT: &str = "a number; remove the currency or unit, or move it to its own column, \
                            or give the field an x-unit";

/// Whether a text is a number with a currency code or a unit: `12,50 EUR`, `USD 5`, `3 %`.
fn has_unit(text: &str) -> bool {
    let bare = text.trim().trim_matches(|sign: char| sign.is_alphabetic() || sign == '%');
    bare != text.trim() && is_number(bare)
}

/// A text that is written as JSON.
fn quoted(text: &str) -> Option<Value> {
    text.starts_with('"').then(|| serde_json::from_str(text).ok()).flatten()
}

/// Splits a text into the items of a list: at line breaks, or else at semicolons, or else at
/// commas. Only one separator is used, so that items may contain the later ones.
pub fn items<'a>(text: &'a str, item: &Shape) -> impl Iterator<Item = &'a str> + use<'a> {
    // Numbers may have a decimal comma, and a single object has commas of its own.
    let commas: &[&str] = match item.types[..] {
        [Type::Number] => &[", ", ","],
        [Type::Text] if item.is_decimal => &[", ", ","],
        [Type::Object] => &[],
        _ => &[","],
    };
    let separator = ["\n", ";"]
        .iter()
        .chain(commas)
        .find(|separator| text.contains(**separator))
        .unwrap_or(&"\n");
    text.split(*separator).map(str::trim).filter(|item| !item.is_empty())
}

/// Writes the values of a field into an export.
pub struct CellWriter {
    pub field: Field,
    column: Column,
}

impl CellWriter {
    /// Creates the writer for a field. If the field belongs to the items of a list, `list` names
    /// that list.
    pub fn new(field: Field, list: Option<&str>) -> Self {
        let field = own_field(&field.name).filter(|_| list.is_none()).unwrap_or(field);
        let has_decimals = field.shape.is_decimal || field.item.is_decimal;
        let path = list.map(String::from).into_iter().chain([field.name.clone()]).collect();
        let target = Target { path, field: Some(field.clone()), is_line: list.is_some() };
        let heading = target.name();
        let kind = Kind::of(&field.shape, true).unwrap_or(Kind::Json);
        let calendar = Calendar::default();
        let decimal = None;
        let column = Column {
            heading,
            target,
            kind,
            is_said: true,
            is_exported: true,
            has_decimals,
            decimal,
            exported_point: ExportedPoint::Fraction,
            calendar,
        };
        Self { field, column }
    }

    pub fn heading(&self) -> &str {
        &self.column.heading
    }

    pub fn kind(&self) -> Kind {
        self.column.kind
    }

    pub fn is_line(&self) -> bool {
        self.column.target.is_line
    }

    /// Returns the minimum number of decimals for the field in this item of a record. `None` if the
    /// field is not an amount.
    pub fn places(&self, item: &Value, record: &Value) -> Option<usize> {
        let unit = self.column.unit();
        let places = self.field.shape.places;
        let of_currency = || {
            unit.and_then(|unit| currency::unit_in(unit, item, record)).map_or(0, currency::places)
        };
        (self.kind() == Kind::Number && (unit.is_some() || places > Some(0)))
            .then(|| places.unwrap_or_else(of_currency))
    }

    /// Returns the field's number with all its digits, padded to at least [`Self::places`]
    /// decimals.
    pub(super) fn padded(&self, item: &Value, record: &Value) -> Option<String> {
        let places = self.places(item, record)?;
        let number = item[&self.field.name].as_number()?;
        // With decimals, a long integer would be read back as a float.
        if number.as_f64()?.abs() >= FIRST_ROUNDED {
            return Some(number.to_string());
        }

        let digits = number::written_out(number);
        let (whole, fraction) = digits.split_once('.').unwrap_or((&digits, ""));
        Some(format!("{whole}.{fraction:0<places$}").trim_end_matches('.').into())
    }

    /// The cell for a value: a number, a boolean, a text, or `null` for an empty one. A text that
    /// `is_safe` refuses is written in a way that no spreadsheet runs.
    pub fn cell(&self, value: Option<&Value>, is_safe: impl Fn(&str) -> bool) -> Value {
        let Some(value) = value else { return Value::Null };
        let text_of = |value: &Value| value.as_str().map_or_else(|| value.to_string(), Into::into);
        let plain = match value {
            Value::Number(_) | Value::Bool(_) => return value.clone(),
            Value::Array(items)
                if !items.iter().any(|item| item.is_array() || item.is_object()) =>
            {
                items.iter().map(text_of).collect::<Vec<_>>().join(", ")
            }
            _ => text_of(value),
        };

        // The CSV reader would change or refuse any other text before the column sees it.
        let is_kept = plain == plain.trim()
            && !plain.starts_with("=\"")
            && !plain.contains(|letter: char| letter.is_control() && letter != '\n');
        if is_kept
            && is_safe(&plain)
            && self
                .column
                .value(&Cell::Text(plain.clone()))
                .is_ok_and(|read| read.as_ref() == Some(value))
        {
            return plain.into();
        }

        let json = value.to_string();
        // Only behind a semicolon can a formula begin in JSON.
        if is_safe(&json) { json } else { json.replace(';', r"\u003b") }.into()
    }
}
