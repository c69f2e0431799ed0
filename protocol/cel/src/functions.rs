//! The operators and functions that need all their arguments: their names, types, prices and
//! results.

use std::cmp::Ordering;

use minidlt_core::decimal::{Decimal, Rounding};

use crate::{
    cost::Fuel,
    failure::FailureKind::{MissingValue, Overflow, WrongType},
    shape::{ANY, BOOL, DURATION, Kinds, LIST, MAP, NUMBER, TEXT, TIME},
    time::{self, DAY, SECOND},
    value::{
        Computed,
        Value::{self, Bool, Date, Duration, Null, Number, Text, Time},
    },
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Function {
    Not,
    Negate,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    /// Its results if the left side is less, equal, greater.
    Compare([bool; 3]),
    In,
    Index,
    Has,
    Size,
    Contains,
    StartsWith,
    EndsWith,
    Abs,
    Round(Rounding),
    AddMonths,
    Sum,
    Extreme(Ordering),
    ToDecimal,
    ToInt,
    ToText,
    ToTime,
    ToDuration,
    Dyn,
}

use Function::*;

pub const NAMED: [(&str, Function); 18] = [
    ("size", Size),
    ("contains", Contains),
    ("startsWith", StartsWith),
    ("endsWith", EndsWith),
    ("abs", Abs),
    ("round", Round(Rounding::HalfAway)),
    ("roundEven", Round(Rounding::HalfEven)),
    ("addMonths", AddMonths),
    ("sum", Sum),
    ("min", Extreme(Ordering::Less)),
    ("max", Extreme(Ordering::Greater)),
    ("decimal", ToDecimal),
    ("double", ToDecimal),
    ("int", ToInt),
    ("string", ToText),
    ("timestamp", ToTime),
    ("duration", ToDuration),
    ("dyn", Dyn),
];

const ORDERED: Kinds = ANY & !(LIST | MAP);

impl Function {
    /// The types of its result; none if it does not take such arguments. `items` are those in the
    /// last argument.
    pub fn result(self, arguments: &[Kinds], items: Kinds) -> Kinds {
        let when = |found: Kinds, result: Kinds| if found != 0 { result } else { 0 };
        let moved = |time, by| when(time & TIME, when(by & DURATION, TIME));
        match (self, arguments) {
            (Not, &[a]) => a & BOOL,
            (Negate | Abs, &[a]) => a & (NUMBER | DURATION),
            (Add, &[a, b]) => a & b & (NUMBER | TEXT | LIST | DURATION) | moved(a, b) | moved(b, a),
            (Subtract, &[a, b]) => {
                a & b & (NUMBER | DURATION) | moved(a, b) | when(a & b & TIME, DURATION)
            }
            (Multiply | Divide | Remainder | Round(_), &[a, b]) => a & b & NUMBER,
            (Compare([less, _, greater]), &[a, b]) => {
                when(a & b & if less == greater { ANY } else { ORDERED }, BOOL)
            }
            (In, &[a, b]) => when(b & MAP | when(b & LIST, a & items), BOOL),
            (Index, &[a, b]) => when(a & MAP | when(a & LIST, b & NUMBER), ANY),
            (Has, _) => when(Index.result(arguments, items), BOOL),
            (Size, &[a]) => when(a & (TEXT | LIST | MAP), NUMBER),
            (Contains | StartsWith | EndsWith, &[a, b]) => when(a & b & TEXT, BOOL),
            (AddMonths, &[a, b]) => when(b & NUMBER, a & TIME),
            (Sum, &[a]) => when(a & LIST, items & NUMBER),
            (Extreme(_), &[a]) => when(a & LIST, items & ORDERED),
            (ToDecimal, &[a]) => when(a & (NUMBER | TEXT), NUMBER),
            (ToInt, &[a]) => when(a & (NUMBER | TEXT | TIME), NUMBER),
            (ToText, &[a]) => when(a & ORDERED, TEXT),
            (ToTime, &[a]) => when(a & (NUMBER | TEXT | TIME), TIME),
            (ToDuration, &[a]) => when(a & (TEXT | DURATION), DURATION),
            (Dyn, &[_]) => ANY,
            _ => 0,
        }
    }

    /// In looks, without what depends on the length of its arguments.
    pub fn price(self) -> u64 {
        match self {
            Divide | Remainder | ToText | ToDuration | AddMonths => 16,
            Multiply | Round(_) | ToDecimal | ToInt | ToTime => 4,
            _ => 2,
        }
    }

    /// `b` is null if there is one argument. `Index` is so frequent that the evaluator does it
    /// itself.
    pub fn apply<'a>(self, a: &Value<'a>, b: &Value<'a>, fuel: &mut Fuel) -> Computed<Value<'a>> {
        if let (Text(text), Add | Size | Contains | ToDecimal | ToInt | ToTime | ToDuration) =
            (a, self)
        {
            fuel.read(text.len(), 1)?;
        }
        if let (Text(text), Add | Contains | StartsWith | EndsWith) = (b, self) {
            fuel.read(text.len(), 1)?;
        }
        let count = |length: usize| Number((length as u64).into());
        Ok(match (self, a, b) {
            (Has, ..) => Bool(!matches!(a.get(b, fuel)?, None | Some(Null))),
            (Compare([less, equal, greater]), ..) if less == greater => {
                Bool(a.equals(b, 0, fuel)? == equal)
            }
            (Compare(results), ..) => Bool(results[(a.compare(b, fuel)? as i8 + 1) as usize]),
            (Not, Bool(a), _) => Bool(!a),
            (Negate, Number(a), _) => Number(-*a),
            (Abs, Number(a), _) => Number(a.abs()),
            (Add, Number(a), Number(b)) => Number(a.checked_add(*b)?),
            (Subtract, Number(a), Number(b)) => Number(a.checked_sub(*b)?),
            (Multiply, Number(a), Number(b)) => Number(a.checked_mul(*b)?),
            (Divide, Number(a), Number(b)) => Number(a.checked_div(*b)?),
            (Remainder, Number(a), Number(b)) => Number(a.checked_rem(*b)?),
            (Round(rounding), Number(a), Number(places)) => Number(a.round(
                places.to_units(0).and_then(|whole| whole.try_into().ok()).ok_or(WrongType)?,
                rounding,
            )),
            (Add, Text(a), Text(b)) => Value::text(&[&**a, b].concat()),
            (Add, ..) if a.kinds() | b.kinds() == LIST => {
                Value::List([a.items(fuel)?, b.items(fuel)?].concat().into())
            }
            (In, ..) if b.kinds() == MAP => Bool(b.get(a, fuel)?.is_some()),
            (In, ..) => {
                let found = b
                    .items(fuel)?
                    .iter()
                    .map(|item| a.equals(item, 0, fuel))
                    .find(|same| *same != Ok(false));
                Bool(found.unwrap_or(Ok(false))?)
            }
            (Size, Text(text), _) => count(text.chars().count()),
            (Size, &Value::StoredList(mut cursor, _), _) => count(cursor.step().0),
            (Size, ..) => count(a.items(fuel)?.len()),
            (Contains, Text(a), Text(b)) => Bool(a.contains(&**b)),
            (StartsWith, Text(a), Text(b)) => Bool(a.starts_with(&**b)),
            (EndsWith, Text(a), Text(b)) => Bool(a.ends_with(&**b)),
            (Sum | Extreme(_), ..) if a.kinds() == LIST => self.fold(&a.items(fuel)?, fuel)?,
            (ToDecimal, Text(text), _) => Number(text.parse()?),
            (ToInt, Text(text), _) => {
                Number(Decimal::from_units(text.parse().map_err(|_| WrongType)?, 0)?)
            }
            (ToInt, Number(number), _) => Number(number.round(0, Rounding::Down)),
            (Dyn, ..) | (ToDecimal, Number(_), _) | (ToText, Text(_), _) => a.clone(),
            (ToText, ..) => Value::text(&a.string().ok_or(WrongType)?),
            _ => self.apply_to_times(a, b)?.in_range()?,
        })
    }

    fn apply_to_times<'a>(self, a: &Value<'a>, b: &Value<'a>) -> Computed<Value<'a>> {
        Ok(match (self, a, b) {
            (Negate, Duration(a), _) => Duration(-a),
            (Abs, Duration(a), _) => Duration(a.abs()),
            (Add, Duration(a), Duration(b)) => Duration(a + b),
            (Add, Date(a), Duration(b)) if b % DAY == 0 => Date(a + b),
            (Add, Date(a) | Time(a), Duration(b)) => Time(a + b),
            (Add, Duration(_), _) => Add.apply_to_times(b, a)?,
            (Subtract, _, Duration(b)) => Add.apply_to_times(a, &Duration(-b))?,
            (Subtract, Date(a) | Time(a), Date(b) | Time(b)) => Duration(a - b),
            (AddMonths, Date(date), Number(months)) => Date(add_months(*date, *months)?),
            (AddMonths, Time(time), Number(months)) => Time(add_months(*time, *months)?),
            (ToInt, Date(time) | Time(time), _) => {
                Number(Decimal::from_units(time.div_euclid(SECOND), 0)?)
            }
            (ToTime, Text(text), _) => Value::timestamp(text)?,
            (ToTime, Number(seconds), _) => Time(seconds.to_units(9).ok_or(Overflow)?),
            (ToDuration, Text(text), _) => Duration(time::parse_duration(text).ok_or(WrongType)?),
            (ToTime, Date(_) | Time(_), _) | (ToDuration, Duration(_), _) => a.clone(),
            _ => return Err(WrongType),
        })
    }

    fn fold<'a>(self, items: &[Value<'a>], fuel: &mut Fuel) -> Computed<Value<'a>> {
        let first = if self == Sum {
            Number(Decimal::ZERO)
        } else {
            items.first().ok_or(MissingValue)?.clone()
        };
        items.iter().try_fold(first, |result, item| match (self, &result, item) {
            (Extreme(order), ..) => {
                Ok(if result.compare(item, fuel)? == order { result } else { item.clone() })
            }
            (_, Number(sum), Number(item)) => Ok(Number(sum.checked_add(*item)?)),
            _ => Err(item.unexpected()),
        })
    }
}

fn add_months(time: i128, months: Decimal) -> Computed<i128> {
    time::add_months(time, months.to_units(0).ok_or(WrongType)?).ok_or(Overflow)
}
