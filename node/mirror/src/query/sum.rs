//! Exact sums. SQLite adds binary fractions, so that 0.1 and 0.2 make 0.30000000000000004. These
//! add the decimals that the ledger shows: the shortest ones that stand for each number.

use bigdecimal::BigDecimal;
use rusqlite::{
    Connection, Error,
    functions::{Aggregate, Context, WindowAggregate},
    types::{Value, ValueRef},
};

use super::arithmetic::{FLAGS, exact, nearest, read};

/// A floating-point number with more digits comes from arithmetic that has already rounded it.
const EXACT_DIGITS: u64 = 15;
const TOO_LONG: &str = "a sum has more digits than a number holds; decimal_sum(x) gives all of them \
                        as text, and total(x) rounds";

enum Function {
    /// A number, so that it can be compared. It fails rather than round a sum of exact values.
    Sum,
    /// A text with all digits.
    DecimalSum,
    Average,
}

#[derive(Default)]
struct Total {
    sum: BigDecimal,
    count: i64,
    has_rounded_value: bool,
}

pub fn add_to(connection: &Connection) -> Result<(), Error> {
    let all =
        [("sum", Function::Sum), ("decimal_sum", Function::DecimalSum), ("avg", Function::Average)];
    all.into_iter().try_for_each(|(name, function)| {
        connection.create_window_function(name, 1, FLAGS, function)
    })
}

impl Total {
    /// `sign` is -1 for a row that leaves a window.
    fn add(&mut self, value: ValueRef<'_>, sign: i64) -> Result<(), Error> {
        let Some(number) = read(value, "a sum or an average")? else { return Ok(()) };
        self.has_rounded_value |=
            matches!(value, ValueRef::Real(_)) && number.normalized().digits() > EXACT_DIGITS;
        self.sum += if sign < 0 { -number } else { number };
        self.count += sign;
        Ok(())
    }
}

impl Aggregate<Total, Value> for Function {
    fn init(&self, _: &mut Context<'_>) -> Result<Total, Error> {
        Ok(Total::default())
    }

    fn step(&self, context: &mut Context<'_>, total: &mut Total) -> Result<(), Error> {
        total.add(context.get_raw(0), 1)
    }

    fn finalize(&self, _: &mut Context<'_>, mut total: Option<Total>) -> Result<Value, Error> {
        self.value(total.as_mut())
    }
}

impl WindowAggregate<Total, Value> for Function {
    fn value(&self, total: Option<&mut Total>) -> Result<Value, Error> {
        let Some(Total { sum, count, has_rounded_value }) = total.filter(|total| total.count > 0)
        else {
            return Ok(Value::Null);
        };
        Ok(match self {
            Self::DecimalSum => sum.normalized().to_plain_string().into(),
            Self::Average => nearest(&(&*sum / BigDecimal::from(*count))).into(),
            Self::Sum => match exact(sum) {
                Some(number) => number,
                None if *has_rounded_value => nearest(sum).into(),
                None => return Err(Error::UserFunctionError(TOO_LONG.into())),
            },
        })
    }

    fn inverse(&self, context: &mut Context<'_>, total: &mut Total) -> Result<(), Error> {
        total.add(context.get_raw(0), -1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_of_decimals_are_exact_or_fail() {
        let connection = Connection::open_in_memory().unwrap();
        add_to(&connection).unwrap();
        let of = |select: &str, list: &str| {
            connection.query_row(&format!("select {select} from json_each('{list}')"), [], |row| {
                row.get::<_, Value>(0)
            })
        };
        assert_eq!(of("sum(value)", "[0.1, 0.2, null]"), Ok(Value::Real(0.3)));
        assert_eq!(of("avg(value)", "[0.1, 0.2]"), Ok(Value::Real(0.15)));
        assert_eq!(
            of("sum(value)", "[9007199254740993, 2]"),
            Ok(Value::Integer(9_007_199_254_740_995))
        );
        assert_eq!(of("sum(value) / 2", "[0, 1]"), Ok(Value::Real(0.5)));
        assert_eq!(of("sum(value)", "[]"), Ok(Value::Null));
        let window = "sum(value) over (order by key rows 1 preceding) as s from json_each('[1e10, \
                      0.1, 0.2]') order by key desc --";
        assert_eq!(of(window, ""), Ok(Value::Real(0.3)));
        assert!(of("sum(value)", "[1e20, 0.1]").unwrap_err().to_string().contains("decimal_sum"));
        assert_eq!(of("sum(value / 3.0)", "[3e20, 1]"), Ok(Value::Real(1e20)));
        let all = of("decimal_sum(value)", r#"["18446744073709551615", 0.01]"#);
        assert_eq!(all, Ok(Value::Text("18446744073709551615.01".into())));
        assert!(
            of("sum(value)", r#"["1e999999999"]"#).is_err()
                && of("sum(value)", r#"["wheat"]"#).is_err()
        );
    }
}
