//! Refuses a condition whose value is not one of its field's type. Compared as text, `31.03.2026`
//! would be later than every date.

use minidlt_protocol::{
    calendar::in_utc,
    registry::RecordType,
    values::{Declared, Format, Formats},
};

use super::{Condition, ConditionError, Scalar, Test, apply_formats};

/// Reads conditions by the schema of the type that their query names.
pub fn apply_type(
    conditions: &mut [Condition],
    record_type: &RecordType,
) -> Result<(), ConditionError> {
    if conditions.is_empty() {
        return Ok(());
    }

    let formats = Formats::of_type(record_type);
    apply_formats(conditions, &formats);

    for Condition { field, test } in conditions.iter() {
        // A record stays findable by its name, whichever schema it was made under.
        if matches!(test, Test::Equals(_)) && names_records(field, record_type) {
            continue;
        }

        let declared = match record_type.schema.declared(field) {
            None => continue,
            // A field that takes both dates and times.
            Some(Declared::Date) if formats.get(field) == Some(Format::DateTime) => {
                Declared::DateTime
            }
            Some(declared) => declared,
        };
        check(test, declared).map_err(|why| ConditionError { part: field.clone(), why })?;
    }
    Ok(())
}

/// Returns whether a field is a part of the key, or a reference.
fn names_records(field: &String, record_type: &RecordType) -> bool {
    let Some(rules) = &record_type.keyed else { return false };
    rules.key.contains(field) || rules.references.contains_key(field)
}

fn check(test: &Test, declared: Declared) -> Result<(), String> {
    let values = match test {
        Test::Equals(values) => values.as_slice(),
        Test::AtLeast { least: bound, .. } | Test::AtMost { most: bound, .. } => {
            std::slice::from_ref(bound)
        }
    };
    if values.iter().any(|value| is_of(value, declared)) {
        return Ok(());
    }

    if let (Declared::Date | Declared::DateTime, [Scalar::Text(text)]) = (declared, values)
        && is_period(text)
    {
        // Only these two mean the same for the start of a period and for all of it.
        return match test {
            Test::AtLeast { inclusive: true, .. } | Test::AtMost { inclusive: false, .. } => Ok(()),
            _ => Err(format!(
                "this would compare with the start of {text} only; write ge with the first day \
                 that you want, and lt with the day after the last"
            )),
        };
    }

    let reason = match declared {
        Declared::Boolean => "the field is a boolean; write eq with true or false",
        Declared::Number => {
            "the field is a number; write one such as 5000.50, without separators or quotation marks"
        }
        Declared::Date => "the field is a date; write one such as 2026-03-31, without a time",
        Declared::DateTime => {
            "the field is a time; write one with its zone, such as 2026-03-31T10:00:00Z"
        }
    };
    Err(reason.into())
}

fn is_of(value: &Scalar<'_>, declared: Declared) -> bool {
    match (value, declared) {
        (Scalar::Null, _)
        | (Scalar::Bool(_), Declared::Boolean)
        | (Scalar::Number(_), Declared::Number) => true,
        (Scalar::Text(text), Declared::Date) => is_day(text),
        (Scalar::Text(text), Declared::DateTime) => in_utc(text).is_some(),
        _ => false,
    }
}

fn is_day(text: &str) -> bool {
    in_utc(&format!("{text}T00:00Z")).is_some()
}

/// Returns whether a text is a day, a month such as `2026-03`, or a year.
fn is_period(text: &str) -> bool {
    ["", "-01", "-01-01"].iter().any(|rest| is_day(&format!("{text}{rest}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns why a condition on bills is refused, or `ok`.
    fn verdict(condition: &str) -> String {
        let text = |format| json!({"type": "string", "format": format});
        let schema = json!({"properties": {
            "day": text("date"),
            "due": {"anyOf": [text("date"), {"type": "null"}]},
            "sent": {"format": "date-time"},
            "sum": text("decimal"),
            "paid": {"type": "boolean"},
            "note": {"type": "string"},
            "code": {"type": ["string", "number"]},
            "lines": {"type": "array", "items": {"properties": {"kg": {"type": "number"}}}},
        }});
        let bill = json!({"schema": schema, "keyed": {"key": ["day"]}, "revision": 0});
        let bill: RecordType = serde_json::from_value(bill).unwrap();

        let applied = condition.parse().and_then(|parsed| apply_type(&mut [parsed], &bill));
        applied.map_or_else(|error| error.why, |()| "ok".into())
    }

    #[test]
    fn condition_needs_a_value_of_its_field() {
        for (condition, expected) in [
            ("due:le:2026-03-31", "ok"),
            ("due:ge:1950-01-01", "ok"),
            ("due:eq:null", "ok"),
            ("due:le:31.03.2026", "neither a number"),
            (r#"due:le:"31.03.2026""#, "the field is a date"),
            ("due:eq:31.03.2026", "the field is a date"),
            ("due:le:31 March 2026", "the field is a date"),
            ("unlisted:le:31/03/2026", "neither a number"),
            ("unlisted:le:31-03-2026", "neither a number"),
            ("unlisted:le:2026-03-31", "ok"),
            ("due:le:2026-31-03", "the field is a date"),
            ("due:ge:2026", "the field is a date"),
            // This is how JavaScript writes a `Date`.
            (r#"due:ge:"2026-03-01T00:00:00.000Z""#, "without a time"),
            ("sent:le:2026-03-31T10:00+01:00", "ok"),
            ("sent:le:2026-03-31 10:00:00Z", "ok"),
            ("sent:le:2026-03-31T10:00", "with its zone"),
            ("sum:ge:5000", "ok"),
            (r#"sum:ge:"5000.00""#, "ok"),
            ("sum:ge:5,000", "neither a number"),
            (r#"sum:ge:"5,000""#, "the field is a number"),
            ("sum:eq:5,000", "the field is a number"),
            ("lines.kg:lt:5kg", "the field is a number"),
            ("paid:eq:true", "ok"),
            ("paid:eq:yes", "the field is a boolean"),
            (r#"note:ge:"5,000""#, "ok"),
            ("code:ge:A", "ok"),
            ("unlisted:ge:A", "ok"),
            ("day:eq:any key", "ok"),
            ("day:ge:any key", "the field is a date"),
        ] {
            let found = verdict(condition);
            assert!(found.contains(expected), "{condition}: {found}");
        }
    }

    #[test]
    fn period_is_never_taken_for_its_start() {
        for (field, period) in [("sent", "2026-03-31"), ("sent", "2026-03"), ("due", "2026-03")] {
            for operator in ["ge", "lt"] {
                assert_eq!(verdict(&format!("{field}:{operator}:{period}")), "ok");
            }
            for operator in ["eq", "gt", "le"] {
                let found = verdict(&format!("{field}:{operator}:{period}"));
                assert!(found.contains("lt with the day after the last"), "{found}");
            }
        }
    }
}
