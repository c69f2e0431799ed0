//! Numbers as the ledger keeps them: integers and floats of 64 bits. It refuses those that it would
//! have to round.

use crate::json::{Json, Number, Object};

/// Most characters of a number that a message shows.
const SHOWN_CHARS: usize = 48;

/// The value as the ledger gives it to a contract, or its message for the first number that would
/// be rounded.
pub(super) fn kept(value: Json) -> Result<Json, String> {
    check(&value).map(|()| rewritten(value))
}

fn rewritten(value: Json) -> Json {
    match value {
        Json::Number(number) => {
            Json::Number(Number::read(&text_of(number.as_str())).unwrap_or(number))
        }
        Json::List(list) => Json::List(list.into_iter().map(rewritten).collect()),
        Json::Object(object) => {
            let mut all = Object::default();
            object.into_iter().for_each(|(name, value)| drop(all.insert(name, rewritten(value))));
            Json::Object(all)
        }
        plain => plain,
    }
}

/// The ledger's text of a number: an integer as it is, any other as the shortest text of its float.
fn text_of(number: &str) -> String {
    let float = match number.parse::<f64>() {
        Ok(float) if number == "-0" || number.contains(['.', 'e', 'E']) => float,
        _ => return number.to_owned(),
    };
    let short = format!("{float:e}");
    let plain = float.to_string();
    match short.split_once('e').and_then(|(_, exponent)| exponent.parse::<i32>().ok()) {
        Some(-5..=15) if plain.contains('.') => plain,
        Some(-5..=15) => plain + ".0",
        Some(16..=i32::MAX) => short.replace('e', "e+"),
        _ => short,
    }
}

fn check(value: &Json) -> Result<(), String> {
    match value {
        Json::Number(number) => check_number(number.as_str()),
        Json::List(list) => list.iter().try_for_each(check),
        Json::Object(object) => object.iter().try_for_each(|(_, value)| check(value)),
        Json::Null | Json::Bool(_) | Json::Text(_) => Ok(()),
    }
}

fn check_number(number: &str) -> Result<(), String> {
    let shown = || number.chars().take(SHOWN_CHARS).collect::<String>();
    if !number.contains(['.', 'e', 'E']) {
        return if number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok() {
            Ok(())
        } else {
            Err(format!(
                "the integer {} does not fit 64 bits and would be rounded; write it as a string",
                shown()
            ))
        };
    }
    // The ledger writes the shortest text that stands for the same float, so this must have the
    // same digits.
    match number.parse::<f64>() {
        Ok(float) if float.is_finite() && digits(number) == digits(&format!("{float:e}")) => Ok(()),
        _ => Err(format!(
            "the number {} has more digits than a 64-bit float keeps and would be rounded; write \
             it as a string",
            shown()
        )),
    }
}

/// The digits of a number without its exponent, and without zeros at both ends.
fn digits(number: &str) -> String {
    let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
    let digits: String = mantissa.chars().filter(char::is_ascii_digit).collect();
    digits.trim_matches('0').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected texts are those of the ledger, in `protocol/tests/vectors.json`.
    #[test]
    fn numbers_are_those_that_the_ledger_gives() {
        let written =
            "[0.0,-0,0.10,1.0,15e-1,1e2,123456789.125,1E15,1e16,1e17,1e21,0.0001,0.00001,\
                       1e-6,1e-7,5e-324,1.7976931348623157e308,0.30000000000000004,\
                       9007199254740992.0,18446744073709551615,39.10]";
        let kept_as = "[0.0,-0.0,0.1,1.0,1.5,100.0,123456789.125,1000000000000000.0,1e+16,1e+17,\
                       1e+21,0.0001,0.00001,1e-6,1e-7,5e-324,1.7976931348623157e+308,\
                       0.30000000000000004,9007199254740992.0,18446744073709551615,39.1]";
        assert_eq!(kept(Json::read(written).unwrap()).unwrap().write(), kept_as);
    }

    #[test]
    fn numbers_that_the_ledger_would_round_are_refused() {
        let kept = [
            "18446744073709551615",
            "-9223372036854775808",
            "-0",
            "39.8100",
            "100.0",
            "0.0e5",
            "43.791000000000004",
            "-2.5e-7",
            "1.7976931348623157E+308",
            "5e-324",
            r#"{"a":[1,"99999999999999999999",null,true]}"#,
        ];
        for text in kept {
            assert_eq!(check(&Json::read(text).unwrap()), Ok(()), "{text}");
        }
        let refused = [
            "18446744073709551616",
            "-9223372036854775809",
            r#"{"a":[1,99999999999999999999]}"#,
            "12345678901234567.89",
            "9007199254740993.0",
            "1e400",
            "1e-400",
            "1e99999999999999999999",
        ];
        for text in refused {
            assert!(check(&Json::read(text).unwrap()).is_err(), "{text}");
        }
    }
}
