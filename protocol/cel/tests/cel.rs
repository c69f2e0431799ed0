mod common;

use common::{compile, evaluate, python};
use minidlt_cel::{FailureKind, Input, Record, Reference, Referenced, Shape, size};
use minidlt_core::{content::Content, types::Timestamp};
use serde_json::{Value, json};

const DAY: u64 = 86_400_000;
/// 2026-03-31.
const DUE: u64 = 20_543 * DAY;
const SUM: &str = "self.total == self.lines.map(l, round(l.quantity * l.price, 2)).sum()";

fn shape() -> Shape {
    let text = |format| json!({"type": "string", "format": format});
    let pydantic = json!([
        {"type": "number"},
        {"type": "string", "pattern": r"^(?!^[-+.]*$)[+-]?0*\d*\.?\d*$"},
    ]);
    let line = json!({
        "quantity": {"type": "integer"},
        "price": {"anyOf": pydantic},
        "unit": {"type": "string"},
    });
    Shape::of(&json!({
        "type": "object",
        "$defs": {
            "a line": {"type": "object", "properties": line},
            "day": {"$anchor": "day", "allOf": [text("date")]},
        },
        "allOf": [
            {
                "properties": {
                    "total": text("decimal"),
                    "issued": text("date-time"),
                    "due": {"$ref": "#day"},
                },
            },
        ],
        "properties": {
            "lines": {"type": "array", "items": {"$ref": "#/$defs/a%20line"}},
            "units": {
                "anyOf": [
                    {"type": "array", "items": {"type": "string"}, "maxItems": 1000},
                    {"type": "null"},
                ],
            },
            "rates": {"type": "object", "additionalProperties": text("decimal")},
            "paid": {"anyOf": [text("date"), {"const": "never"}]},
            "currency": {"enum": ["EUR", "JPY"]},
            "Net weight": {"type": ["number", "null"]},
            "parent": {"$ref": "#"},
            "free": {},
        },
    }))
}

fn invoice() -> Value {
    json!({
        "total": "1250.00",
        "issued": "2026-03-01T01:00:00.5+01:00",
        "due": "2026-03-31",
        "currency": "EUR",
        "lines": [
            {"quantity": 4, "price": 12.5, "unit": "kg"},
            {"quantity": 1, "price": "1199.995", "unit": "l"},
        ],
        "units": ["kg", "l"], "rates": {
            "b": "0.10",
            "aa": "2",
        }, "Net weight": null, "paid": "never",
        "parent": {"total": "9", "due": "soon"}, "free": {"huge": 1e300, "list": [1, "a"]},
    })
}

#[test]
fn rules_hold() {
    for source in [
        SUM,
        "0.1 + 0.2 == 0.3 && 1 / 2 == .5 && 2 / 3 == 0.666666666666666667 && -7.5 % 2 == -1.5",
        "round(-2.5) == -3 && roundEven(2.5) == 2 && abs(-1) == 1 && max(1, 3, 2) == 3 && [].sum() \
         == 0",
        "self.parent.total < self.total && self.lines.map(l, l.price).min() == 12.5",
        "!has(self['Net weight']) && self.`Net weight` == null && has(self.free.huge)",
        "self.issued == timestamp('2026-03-01') && string(self.issued) == '2026-03-01T00:00:00.5Z'",
        "self.due - duration('30d') == self.issued && self.due - self.issued < duration('719h60m')",
        "self.paid == 'never' && self.currency.matches('^[A-Z]{3}$') && size('é') == 1 // a \
         comment",
        "self.rates.map(k, k) == ['aa', 'b'] && self.rates == {'b': 0.1, 'aa': 2} && 'b' in \
         self.rates",
        "self.units.all(u, self.lines.exists_one(l, l.unit == u + ''))",
        "self.units.map(u, self.lines.map(l, l.unit == u, l.quantity).sum()) == [4, 1]",
        "(self.free.absent || true) && !(1 / 0 > 1 && false) && self.free.list.exists(x, \
         x.startsWith('a'))",
        "(has(self.parent.lines) ? self.parent.lines : []).map(l, l.price).sum() == 0",
        "self.free == self.free && self.lines[0] != self.lines[1]",
    ] {
        let rule = compile(source, &shape(), &[]).expect(source);
        assert_eq!(evaluate(&rule, &shape(), &invoice(), 0).result, Ok(()), "{source}");
    }
}

#[test]
fn failure_names_field_and_values() {
    for (source, field, text) in [
        (
            "self.total == self.lines.map(l, l.price).sum()",
            "/total",
            "total is 1,250; the sum is 1,212.495",
        ),
        ("0 == 1 + [self.total].sum()", "/total", "1 + [self.total].sum() is 1,251"),
        (
            "self.lines.filter(l, l.price > 20).all(l, l.quantity > 1)",
            "/lines/1/quantity",
            "lines[1].quantity is 1",
        ),
        ("self.units.all(u, u in ['kg'])", "/units/1", "units[1] is \"l\""),
        ("self.rates.all(k, self.rates[k] > 1)", "/rates/b", "rates.b is 0.1"),
        ("self.total < 0 || has(self.parent.paid)", "/parent/paid", "parent.paid is missing"),
        ("self.lines.exists(l, l.price < 0)", "", ""),
        ("self['Net weight'] > 0", "/Net weight", "Net weight is missing"),
        (
            "self.lines.all(l, 1 / (l.quantity - 1) > 0)",
            "/lines/1/quantity",
            "division by zero: l.quantity - 1 is 0",
        ),
        (
            "self.free.huge > 0",
            "/free/huge",
            "overflow: free.huge is too large or has too many digits",
        ),
        (
            "self.parent.due != self.due",
            "/parent/due",
            "a value of the wrong type or format in parent.due",
        ),
    ] {
        let failure = evaluate(&compile(source, &shape(), &[]).unwrap(), &shape(), &invoice(), 0)
            .result
            .unwrap_err();
        assert_eq!(
            (failure.field.as_deref().unwrap_or_default(), &*failure.to_string()),
            (field, text),
            "{source}"
        );
        assert_eq!(FailureKind::from_code(failure.kind.code()), Some(failure.kind));
    }
}

#[test]
fn text_that_queries_do_not_read_is_no_amount() {
    let rule = compile("self.total == 1250", &shape(), &[]).unwrap();
    for total in ["1.25e3", "+1250", "01250", "1250.", &format!("1250.{}", "0".repeat(92))] {
        let failure = evaluate(&rule, &shape(), &json!({ "total": total }), 0).result.unwrap_err();
        assert_eq!(failure.kind, FailureKind::WrongType, "{total}");
    }
}

#[test]
fn bad_rule_is_refused_with_its_position() {
    for (source, position, reason) in [
        ("'é' == self.curency", 13, "did you mean \"currency\"?"),
        ("self.lines.all(l, has(l.Price))", 25, "did you mean \"price\"?"),
        ("self.total = 1", 12, "write =="),
        ("self.total >", 13, "the rule ends"),
        ("self.total", 6, "expected true or false, found a number"),
        ("self.due > '2026-01-01'", 10, "a date or time and text"),
        ("self.units.sum() > 0", 12, "wrong type"),
        ("self.lines.price > 0", 12, "LIST.map(x, x.FIELD)"),
        ("self.due + 30 > now", 10, "duration('30d')"),
        ("self.total <> 0", 13, "write !="),
        ("size() > 0", 1, "an argument"),
        ("rond(1) > 0", 1, "did you mean \"round\"?"),
        ("now < timestamp('2026-02-30')", 17, "a time like"),
        ("''.matches('(')", 12, "bad pattern"),
        ("int(now) > 0", 5, "one side of a comparison"),
        ("now - self.due > self.due - now", 5, "one side of a comparison"),
        ("has(refs.order)", 10, "unknown reference"),
        ("self.lines.all(a, self.lines.exists(b, a == b))", 24, "maxItems"),
        (&"(".repeat(2_000), 49, "too deeply"),
        (&"1+".repeat(1_000), 96, "too deeply"),
        (&" ".repeat(3_000), 2_049, "longer"),
    ] {
        let error = compile(source, &shape(), &[]).err().expect(source);
        assert!(error.position == position && error.reason.contains(reason), "{source}: {error}");
    }
}

#[test]
fn result_changes_exactly_at_the_ends_of_the_stable_range() {
    let shape = shape();
    let invoice = invoice();
    let due = evaluate(&compile("now <= self.due", &shape, &[]).unwrap(), &shape, &invoice, DUE);
    assert_eq!(
        (due.result, due.stable.start().millis(), due.stable.end().millis()),
        (Ok(()), 0, DUE + DAY - 1)
    );
    for form in
        ["now # self.due", "self.due # now - duration('1500us')", "self.due - now # duration('1h')"]
    {
        for sign in ["<", "<=", "==", "!=", ">", ">="] {
            let rule = compile(&form.replace('#', sign), &shape, &[]).unwrap();
            let at = |now| evaluate(&rule, &shape, &invoice, now);
            for outcome in
                [DUE - DAY, DUE - 1, DUE, DUE + 2, DUE + DAY - 1, DUE + DAY, DUE + 2 * DAY].map(at)
            {
                let from = outcome.stable.start().millis();
                let until = outcome.stable.end().millis();
                let is_same = |now| at(now).result.is_ok() == outcome.result.is_ok();
                assert!(from == 0 || (is_same(from) && !is_same(from - 1)), "{form} {sign}");
                assert!(
                    until == u64::MAX || (is_same(until) && !is_same(until + 1)),
                    "{form} {sign}"
                );
                assert!(is_same(from) && is_same(until.min(2 * DUE)), "{form} {sign}");
            }
        }
    }
}

#[test]
fn referenced_schema_can_refuse_a_rule_but_does_not_change_it() {
    let shape = shape();
    let content = Content::from_json(&invoice());
    let old = Content::from_json(&json!({"total": 1250}));
    let refs = |shape| ["currency", "units", "paid"].map(|field| Reference { field, shape });
    assert!(compile("refs.currency.totl > 0", &shape, &refs(Some(&shape))).is_err());
    let source = "refs.units.map(u, u.total).sum() == refs.currency.total + oldSelf.total && \
                  !has(refs.paid)";
    let [typed, untyped] =
        [Some(&shape), None].map(|known| compile(source, &shape, &refs(known)).unwrap());
    assert_eq!((typed.uses(), typed.fuel(100)), (untyped.uses(), untyped.fuel(100)));
    assert_eq!(
        typed.uses().fields.iter().collect::<Vec<_>>(),
        ["currency", "paid", "total", "units"]
    );
    assert!(typed.uses().old && !typed.uses().now && !typed.uses().reads("due"));
    let record = Record { content: content.in_place().unwrap(), shape: &shape };
    let refs =
        &[("currency", Referenced::One(record)), ("units", Referenced::Many(vec![record; 2]))];
    let input = Input { record, old: old.in_place().ok(), refs, now: Timestamp::default() };
    assert_eq!(untyped.evaluate(&input, &mut untyped.fuel(size(record.content))).result, Ok(()));
}

#[test]
fn fuel_is_linear_and_suffices_for_long_lists() {
    let shape = shape();
    let mut invoice = invoice();
    invoice["lines"] = vec![json!({"quantity": 1, "price": 1.25, "unit": "49"}); 1_000].into();
    invoice["units"] = (0..50).map(|unit| unit.to_string()).collect();
    invoice["rates"] = (0..1_000).map(|key| (key.to_string(), "1")).collect();
    for source in [
        SUM,
        "self.lines.all(l, l.price < self.total && l.price <= self.lines.map(m, m.price).max())",
        "self.rates.all(k, self.rates[k] == 1)",
        "self.lines.all(l, l.unit in self.units && self.units.exists(u, u == l.unit))",
    ] {
        let rule = compile(source, &shape, &[]).unwrap();
        assert_eq!(evaluate(&rule, &shape, &invoice, 0).result, Ok(()), "{source}");
        assert!(rule.fuel(20_000) <= 2 * rule.fuel(10_000));
    }
}

#[test]
fn exponential_rule_runs_out_of_fuel_even_beside_true() {
    for step in [".map(x, x + x)", ".map(x, [x, x])"] {
        let rule =
            compile(&format!("['ab']{}.all(x, x == x) || true", step.repeat(40)), &shape(), &[])
                .unwrap();
        assert_eq!(
            evaluate(&rule, &shape(), &invoice(), 0).result.unwrap_err().kind,
            FailureKind::Cost
        );
    }
}

#[test]
fn schema_with_exponentially_many_places_is_followed_only_so_far() {
    let to = |at: usize| json!({"$ref": format!("#/$defs/{}", at % 40)});
    let parts: Value = (0..40)
        .map(|at| (at.to_string(), json!({"properties": {"a": to(at + 1), "b": to(at + 1)}})))
        .collect();
    let fields = json!({"a": {"allOf": [{"$ref": "#"}, to(0)]}, "b": {"$ref": "#"}});
    let shape = Shape::of(&json!({"$defs": parts, "properties": fields}));
    assert!(compile("self.a.b == 1", &shape, &[]).is_ok());
    assert!(
        compile(&format!("self{} == 1", ".a".repeat(30)), &shape, &[])
            .err()
            .unwrap()
            .reason
            .contains("too complex")
    );
}

/// `node/console/test/arithmetic.test.mjs` runs the same cases in WebAssembly.
#[test]
#[ignore = "tools: needs Python"]
fn arithmetic_agrees_with_python() {
    let all: Value = python(include_str!("arithmetic.py"));
    let shape = Shape::of(&all["schema"]);
    for (source, cases) in all["rules"].as_object().unwrap() {
        let rule = compile(source, &shape, &[]).unwrap();
        for case in cases.as_array().unwrap() {
            let failure = evaluate(&rule, &shape, &case[0], 0).result.err();
            assert_eq!(
                failure.as_ref().map(|one| one.kind.code()),
                case[1].as_str(),
                "{source}: {case}: {failure:?}"
            );
        }
    }
}

#[test]
fn decimals_convert_exactly_or_not_at_all() {
    use minidlt_core::decimal::{Decimal, DecimalError::*};
    let read = |value: Value| Decimal::try_from(&value);
    for (text, shown) in [
        ("-123456.50", "-123,456.5"),
        ("+.5", "0.5"),
        ("007.", "7"),
        ("1E3", "1,000"),
        ("-0e99", "0"),
    ] {
        assert_eq!(text.parse::<Decimal>().unwrap().grouped(), shown);
    }
    assert_eq!(
        ["", ".", "1e", "--1", "1,5", " 1", "NaN"].map(str::parse::<Decimal>),
        [Err(Syntax); 7]
    );
    assert_eq!(["1e38", "1e-39", "1e-2147483648"].map(str::parse::<Decimal>), [Err(Overflow); 3]);
    assert_eq!([json!(2f64.powi(53)), json!("1e3")].map(read), [Err(Overflow), Err(Syntax)]);
    assert_eq!(
        [0, 2, 39].map(|places| read(json!(2.5)).unwrap().to_units(places)),
        [None, Some(250), None]
    );
}

#[test]
fn ambiguous_parts_are_found() {
    let either = json!({"type": ["number", "string"]});
    let shape = Shape::of(&json!({"type": "object", "properties": {
        "either": either, "list": {
            "type": "array",
            "items": either,
        }, "text": {"type": "string"}, "free": {},
        "amount": {"format": "decimal"}, "day": {"format": "date"}, "time": {"format": "date-time"},
    }}));
    let found = |source: &str, referenced| {
        let rule = compile(source, &shape, &[Reference { field: "text", shape: referenced }])
            .expect(source);
        rule.ambiguity().map(ToString::to_string).unwrap_or_default()
    };
    for (source, expected) in [
        ("self.either <= oldSelf.either", "position 13: this would treat amounts as text"),
        ("self.text <= oldSelf.text", "as text"),
        ("self.free.paid <= self.free.total", "as text"),
        ("self.text < '100.00'", "as text"),
        ("self.either != 0", "as text"),
        ("self.amount in self.list", "as text"),
        ("self.list.all(x, x < self.either)", "as text"),
        ("decimal(self.list.max()) < 5", "as text"),
        ("decimal(min(self.text, self.either)) < 5", "as text"),
        ("decimal(self.either + self.either) < 5", "as text"),
        ("self.text <= refs.text.either", "as text"),
        ("now <= self.day + duration('12m')", "not months"),
        ("(duration('1m15d') > self.day - oldSelf.day)", "not months"),
        ("self.day > timestamp(20261231)", "seconds since 1970"),
    ] {
        assert!(found(source, Some(&shape)).contains(expected), "{source}");
    }
    for source in [
        "decimal(self.either) <= decimal(self.text) && self.free <= self.amount && self.free > 0",
        "string(self.text) <= oldSelf.text && self.text < 'M' && self.list.map(x, string(x)).max() \
         < self.text",
        "self.text == oldSelf.text && self.text == '10' && self.free == oldSelf.free",
        "self.either != null && self.either in ['none', 'all'] && size(self.list + self.list) > 0",
        "self.day > timestamp(0) && now <= self.time + duration('12m')",
        "now <= self.day + duration('0h12m') && now <= self.day + duration('365d')",
        "self.free <= refs.text.amount",
    ] {
        assert_eq!(
            [Some(&shape), None].map(|referenced| found(source, referenced)),
            ["", ""],
            "{source}"
        );
    }
    assert!(found("refs.text.amount > 0 && self.text < self.either", None).contains("as text"));
}
