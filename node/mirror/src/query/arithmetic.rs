//! Exact arithmetic on numbers and decimal texts. The protocol's `Decimal` is too narrow for what
//! records may hold.

use bigdecimal::{BigDecimal, RoundingMode, ToPrimitive as _};
use rusqlite::{
    Connection, Error,
    functions::FunctionFlags,
    types::{Value, ValueRef},
};

/// Limit: the longest text that counts as a number, and its largest exponent.
const MOST_DIGITS: usize = 1_000;
pub const FLAGS: FunctionFlags = FunctionFlags::SQLITE_UTF8
    .union(FunctionFlags::SQLITE_DETERMINISTIC)
    .union(FunctionFlags::SQLITE_INNOCUOUS);

type Operation = fn(BigDecimal, BigDecimal) -> Option<BigDecimal>;

/// Each with its number of arguments.
const FUNCTIONS: [(&str, usize, Operation); 6] = [
    ("decimal", 1, |a, _| Some(a)),
    ("decimal_add", 2, |a, b| Some(a + b)),
    ("decimal_sub", 2, |a, b| Some(a - b)),
    ("decimal_mul", 2, |a, b| Some(a * b)),
    ("decimal_cmp", 2, |a, b| Some(BigDecimal::from(a.cmp(&b) as i8))),
    ("decimal_round", 2, |a, places| {
        Some(a.with_scale_round(places.to_i8()?.into(), RoundingMode::HalfUp))
    }),
];

/// A result is a number, so that it can be compared. If that would round it, it is text.
pub fn add_to(connection: &Connection) -> Result<(), Error> {
    for (name, count, operation) in FUNCTIONS {
        connection.create_scalar_function(name, count as i32, FLAGS, move |context| {
            let (Some(a), Some(b)) =
                (read(context.get_raw(0), name)?, read(context.get_raw(count - 1), name)?)
            else {
                return Ok(Value::Null);
            };
            let result = operation(a, b)
                .ok_or_else(|| Error::UserFunctionError("round to at most 127 places".into()))?;
            Ok(exact(&result).unwrap_or_else(|| result.normalized().to_plain_string().into()))
        })?;
    }
    connection.create_collation("decimal", |a, b| parse(a).ok_or(a).cmp(&parse(b).ok_or(b)))
}

/// `None` for null. `place` names the function in an error.
pub fn read(value: ValueRef<'_>, place: &str) -> Result<Option<BigDecimal>, Error> {
    let number = match value {
        ValueRef::Null => return Ok(None),
        ValueRef::Integer(number) => Some(BigDecimal::from(number)),
        ValueRef::Real(number) => shortest(number),
        _ => value.as_str().ok().and_then(parse),
    };
    number.map(Some).ok_or_else(|| {
        Error::UserFunctionError(format!("a value in {place} is not a number").into())
    })
}

fn parse(text: &str) -> Option<BigDecimal> {
    let number: BigDecimal =
        (text.len() <= MOST_DIGITS && !text.contains('_')).then_some(text)?.parse().ok()?;
    (number.fractional_digit_count().unsigned_abs() <= MOST_DIGITS as u64).then_some(number)
}

/// As the ledger's JSON has it. Where two decimals are equally near, Rust's own formatting takes
/// the other one.
fn shortest(number: f64) -> Option<BigDecimal> {
    parse(&serde_json::Number::from_f64(number)?.to_string())
}

/// The library's own conversion is not always the nearest.
pub fn nearest(number: &BigDecimal) -> f64 {
    number.to_scientific_notation().parse().unwrap_or(f64::NAN)
}

/// The SQLite number with this value. It is an integer only where no float is exact, because their
/// division truncates.
pub fn exact(number: &BigDecimal) -> Option<Value> {
    let float = Some(nearest(number)).filter(|near| shortest(*near).as_ref() == Some(number));
    float
        .map(Value::Real)
        .or_else(|| number.to_i64().filter(|_| number.is_integer()).map(Value::Integer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimal_arithmetic_is_exact_or_fails() {
        let connection = Connection::open_in_memory().unwrap();
        add_to(&connection).unwrap();
        let of = |select: &str| {
            connection.query_row(&format!("select {select}"), [], |row| row.get::<_, Value>(0))
        };
        for truth in [
            "decimal_add(0.1, '0.2') = 0.3",
            "decimal_sub(0.3, 0.1) = 0.2",
            "decimal_sub(1478918008714340.2, 1478918008714340) = 0.2",
            "decimal_mul(3, 1.1) = 3.3",
            "decimal_mul(3, null) is null",
            "decimal_round(1.005, 2) = 1.01 and decimal_round(-2.5, 0) = -3",
            "decimal_cmp(1, '1.00000000000000000001') = -1",
            "decimal('9.50') < 10",
        ] {
            assert_eq!(of(truth), Ok(Value::Integer(1)), "{truth}");
        }
        assert_eq!(of("decimal_add(1e20, 0.1)"), Ok(Value::Text("100000000000000000000.1".into())));
        for wrong in [
            "decimal('wheat')",
            "decimal(1e999)",
            "decimal('1e-999999999')",
            "decimal_round(1, 1e9)",
        ] {
            assert!(of(wrong).is_err(), "{wrong}");
        }
    }
}
