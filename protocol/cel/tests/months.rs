//! `addMonths`, compared with Python's calendar.

mod common;

use minidlt_cel::{FailureKind, Shape};
use serde_json::{Value, json};

use common::{compile, evaluate, python};

/// It walks from month to month, so it shares no arithmetic with ours.
const CASES: &str = "
import json
from datetime import date, timedelta as days
cases = []
for year in 3, 1899, 1969, 1999, 2023, 2024, 9997:
    for start in (date(year, 1, 1) + days(n) for n in range(365)):
        for months in (-13, -1, 0, 1, 2, 12, 24) if start.day in (1, 28, 29, 30, 31) else ():
            end = start.replace(day=1)
            for _ in range(abs(months)):
                end = (end + days(31 if months > 0 else -1)).replace(day=1)
            while end.day < start.day and (end + days(1)).month == end.month:
                end += days(1)
            cases.append({'start': str(start), 'months': months, 'end': str(end)})
print(json.dumps(cases))
";

fn judge(case: &Value) -> Result<(), FailureKind> {
    let shape = Shape::default();
    let rule = compile(
        "string(addMonths(timestamp(self.start), decimal(self.months))) == self.end",
        &shape,
        &[],
    );
    evaluate(&rule.unwrap(), &shape, case, 0).result.map_err(|failure| failure.kind)
}

#[test]
#[ignore = "tools: needs Python"]
fn months_agree_with_the_calendar_of_python() {
    let cases: Vec<Value> = python(CASES);
    assert!(cases.len() > 2_000);
    for case in cases {
        assert_eq!(judge(&case), Ok(()), "{case}");
    }
}

#[test]
fn months_are_whole_and_in_utc_and_end_with_the_calendar() {
    for (start, months, expected) in [
        ("2024-02-01T01:30:00+02:00", "1", Ok("2024-02-29T23:30:00Z")),
        ("1969-03-31T12:00:00.5Z", "-1", Ok("1969-02-28T12:00:00.5Z")),
        ("0001-01-31", "119987", Ok("9999-12-31")),
        ("0001-01-31", "119988", Err(FailureKind::Overflow)),
        ("0001-01-31", "-1", Err(FailureKind::Overflow)),
        ("2024-01-01", "9e37", Err(FailureKind::Overflow)),
        ("2024-01-01", "1.5", Err(FailureKind::WrongType)),
    ] {
        let case = json!({"start": start, "months": months, "end": expected.unwrap_or_default()});
        assert_eq!(judge(&case), expected.map(drop), "{case}");
    }
    // Nobody could tell how long the result lasts.
    assert!(compile("addMonths(now, 1) > timestamp(self.end)", &Shape::default(), &[]).is_err());
}
