//! Compares large numbers exactly.
//!
//! The engine compares a number with a bound as 64-bit floats. From 2^53 to 2^64, different
//! integers become the same float. So the engine gets stand-ins for them, in the schema and in the
//! records: other integers in the same order, each with its own float.
//!
//! | number | stand-in |
//! |---|---|
//! | number `i` of the schema's large numbers, counted from 0 in ascending order | 2^53 + 2 (2i + 1) |
//! | any other below number `i`, but above those before it | 2^53 + 2 (2i) |
//! | a negative number | the stand-in of its magnitude, with a minus |
//!
//! All numbers of a record between the same two of the schema share a stand-in. This is enough,
//! because no keyword compares numbers of a record with each other.
//!
//! In a schema with such a bound, `const` and `enum` become exact, too. By itself, the engine
//! compares them exactly only if both numbers are written as integers: for it, 1e19
//! equals 10000000000000000001.

use std::borrow::Cow;

use boon::{ErrorKind, ValidationError};
use serde_json::{Number, Value};

use super::{
    Engine,
    keywords::{self, INEXACT},
    misfit::detail,
};
use crate::{
    detail::ErrorDetail,
    schema::{SchemaError, SchemaMismatch},
};
use minidlt_core::content::Content;

/// All stand-ins are at least this. From 2^53 to 2^54, each even integer has its own float.
const FIRST: i64 = 1 << 53;

/// A schema with stand-ins for its large numbers.
pub struct Exact {
    engine: Engine,
    stand_ins: StandIns,
}

impl Exact {
    pub fn compile(mut schema: Value) -> Result<Self, SchemaError> {
        let mut magnitudes = vec![];
        keywords::compared_numbers(&mut schema, &mut |number| {
            magnitudes.extend(large(number).map(i128::abs))
        });
        magnitudes.sort_unstable();
        magnitudes.dedup();
        let stand_ins = StandIns(magnitudes);
        keywords::compared_numbers(&mut schema, &mut |number| *number = stand_ins.of(number));
        Ok(Self { engine: Engine::compile(schema)?, stand_ins })
    }

    /// Checks a record. `value` is its JSON, `schema` the one without stand-ins.
    pub fn check(
        &self,
        record: &Content,
        mut value: Value,
        schema: &Content,
    ) -> Result<(), SchemaMismatch> {
        keywords::numbers(&mut value, &mut |number| *number = self.stand_ins.of(number));
        self.engine.check(&value, |error| self.reason(error, record), schema)
    }

    /// The engine's reason, with the true numbers instead of their stand-ins.
    fn reason(&self, error: &ValidationError<'_, '_>, record: &Content) -> ErrorDetail {
        use ErrorKind::{Const, Enum, ExclusiveMaximum, ExclusiveMinimum, Maximum, Minimum};
        let bound = |stand_in: &Number| self.stand_ins.original(stand_in);
        let wanted = |value: &Value| {
            let mut value = value.clone();
            keywords::numbers(&mut value, &mut |number| *number = bound(number));
            value
        };
        let number = |stand_in: &Number| {
            // Reading the record once more for a misfit is cheaper than a copy of each record.
            let value = record.to_json().unwrap_or_default();
            let number =
                value.pointer(&error.instance_location.to_string()).and_then(Value::as_number);
            Cow::Owned(number.unwrap_or(stand_in).clone())
        };
        match &error.kind {
            Minimum { got, want } => detail(&Minimum { got: number(got), want: &bound(want) }),
            Maximum { got, want } => detail(&Maximum { got: number(got), want: &bound(want) }),
            ExclusiveMinimum { got, want } => {
                detail(&ExclusiveMinimum { got: number(got), want: &bound(want) })
            }
            ExclusiveMaximum { got, want } => {
                detail(&ExclusiveMaximum { got: number(got), want: &bound(want) })
            }
            Const { want } => detail(&Const { want: &wanted(want) }),
            Enum { want } => detail(&Enum { want: &want.iter().map(wanted).collect() }),
            other => detail(other),
        }
    }
}

/// The magnitudes of a schema's large numbers, in ascending order.
struct StandIns(Vec<i128>);

impl StandIns {
    /// The stand-in of a large number. Other numbers stay as they are.
    fn of(&self, number: &Number) -> Number {
        let Some(value) = large(number) else { return number.clone() };
        let rank = match self.0.binary_search(&value.abs()) {
            Ok(at) => 2 * at + 1,
            Err(at) => 2 * at,
        };
        Number::from(value.signum() as i64 * (FIRST + 2 * rank as i64))
    }

    /// The number of the schema that has this stand-in.
    fn original(&self, stand_in: &Number) -> Number {
        let value = large(stand_in).and_then(|value| {
            let rank = (value.abs() - i128::from(FIRST)) / 2;
            Some(value.signum() * self.0.get(rank as usize / 2)?)
        });
        // Only a float can be beyond 64 bits, so such a value is exact as a float.
        let number = value
            .and_then(|value| Number::from_i128(value).or_else(|| Number::from_f64(value as f64)));
        number.unwrap_or_else(|| stand_in.clone())
    }
}

/// The value of a number if its magnitude is from 2^53 to 2^64. There, each float is an integer,
/// too.
fn large(number: &Number) -> Option<i128> {
    let float = number.as_f64().filter(|float| INEXACT.contains(&float.abs()))?;
    Some(number.as_i128().unwrap_or(float as i128))
}
