use std::{fs, io::Cursor, os::unix::fs::MetadataExt as _};

use minidlt_import::{Book, OWNER, Options, REVISION, look};
use proptest::{collection::vec, option, prelude::*, sample::select};
use serde_json::json;

use super::*;
use crate::{Grid, PrivateRecords::Included, SearchExport};

fn schema() -> Fields {
    let list = |item: Value| json!({"type": "array", "items": item});
    let day = json!({"type": "string", "format": "date"});
    Fields::of(&json!({
        "properties": {
            "id": {"type": "string"}, "content": {"type": "string"}, "@note": {
                "type": ["string", "null"],
            },
            "created": {"type": "number"}, "open": {"type": ["boolean", "null"]}, "day": day,
            "at": {
                "type": "string",
                "format": "date-time",
            }, "lots": list(json!({"type": "string"})),
            "weights": list(json!({"type": "number"})), "days": list(day), "mixed": list(json!({})),
            "to": {"type": "object"}, "any": {}, "side": {"enum": ["buy", "sell"]},
        },
        "required": ["id"],
    }))
}

fn text() -> impl Strategy<Value = Value> + Clone {
    let pieces = vec![
        "=1+1", "=\"", "\"", "'", "007", "1,5", "1.234", "-", "+", "@", ";", ",", " ", "\t", "\n",
        "\r", "\0", "null", "true", "TRUE", "[", "]", "{}", "Total", "1/2/2024", "_x0041_", "<&",
        "\\", "é", "\u{a0}", "\u{feff}", "\u{ffff}",
    ];
    let piece = prop_oneof![8 => select(pieces).prop_map(String::from), 1 => any::<char>().prop_map(String::from)];
    vec(piece, 0..4).prop_map(|pieces| pieces.concat().into())
}

fn number() -> impl Strategy<Value = Value> + Clone {
    prop_oneof![
        (-3..4_i64).prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        (-2000..2000).prop_map(|thousandths| json!(f64::from(thousandths) / 1000.0)),
        select(vec![27.0, -0.0, 1e18, 1e300, 5e-324]).prop_map(Value::from),
        any::<f64>().prop_filter("finite", |float| float.is_finite()).prop_map(Value::from),
    ]
}

fn day() -> impl Strategy<Value = String> + Clone {
    (prop_oneof![0..10_000, 1899..1902], 1..13, 1..29)
        .prop_map(|(year, month, day)| format!("{year:04}-{month:02}-{day:02}"))
}

fn json() -> BoxedStrategy<Value> {
    let plain =
        prop_oneof![Just(Value::Null), any::<bool>().prop_map(Value::from), number(), text()];
    let nested = plain.prop_recursive(2, 6, 3, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..3).prop_map(Value::from),
            inner.prop_map(|value| json!({"a;=": value}))
        ]
    });
    nested.boxed()
}

/// A record that fits [`schema`].
fn record() -> impl Strategy<Value = Value> {
    let list = |item: BoxedStrategy<Value>| vec(item, 0..3).prop_map(Value::from).boxed();
    let ends = select(vec!["T09:30:00Z", "t23:59:60.50z", "T00:00:00-00:00"]);
    let optional = [
        ("content", text().boxed()),
        ("@note", option::of(text()).prop_map(Value::from).boxed()),
        ("created", number().boxed()),
        ("open", any::<Option<bool>>().prop_map(Value::from).boxed()),
        ("day", day().prop_map(Value::from).boxed()),
        ("at", (day(), ends).prop_map(|(day, end)| json!(day + end)).boxed()),
        ("lots", list(text().boxed())),
        ("weights", list(number().boxed())),
        ("days", list(day().prop_map(Value::from).boxed())),
        ("mixed", list(json())),
        ("to", json().prop_map(|value| json!({"a": value})).boxed()),
        ("any", json()),
        ("side", Just(json!("buy")).boxed()),
    ];
    let members =
        optional.map(|(name, value)| option::of(value.prop_map(move |value| (name, value))));
    (text(), members)
        .prop_map(|(id, members)| members.into_iter().flatten().chain([("id", id)]).collect())
}

/// The records of a file, as text: only that tells `27.0` from `27` and `-0.0` from `0.0`.
fn loaded(path: &Path, format: Format, schema: Fields) -> String {
    let bytes = fs::read(path).unwrap();
    let format = match format {
        Format::Xlsx => minidlt_import::Format::Workbook(Book::Xlsx),
        _ => minidlt_import::Format::Table,
    };
    let options = Options { schema: Some(schema), ..Options::default() };
    let (layout, _) = look(&mut Cursor::new(&bytes), "f", format, &options).unwrap();
    layout
        .records(Cursor::new(bytes))
        .map(|record| record.unwrap().value)
        .collect::<Value>()
        .to_string()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "ci"]
    fn exported_records_load_as_the_same_json(records in vec(record(), 0..6), further in json()) {
        let directory = tempfile::tempdir().unwrap();
        for format in [Format::Csv, Format::Spreadsheet, Format::Xlsx] {
            let out = directory.path().join(format!("found-{format:?}"));
            let mut file = SearchExport::begin(&out, format, Vec::new(), Some(&schema()), Included).unwrap();
            let transaction = json!({"operation": {"record": {"type": "t", "contents": records}}});
            file.add(json!({
                "id": "aa",
                "height": 1,
                "position": 0,
                "created": 1_797_847_662_186_u64,
                "transaction": transaction,
            })).unwrap();
            file.finish().unwrap();
            prop_assert_eq!(loaded(&out, format, schema()), json!(records).to_string(), "{:?}", format);

            let out = directory.path().join(format!("listed-{format:?}"));
            let columns = [schema().names(), ["further", REVISION, OWNER].map(String::from).into()].concat();
            let mut file = TableFile::begin(&out, format, schema(), columns).unwrap();
            let mut rows = records.clone();
            for row in &mut rows {
                (row["further"], row[REVISION], row[OWNER]) = (further.clone(), json!(1), json!("007"));
                file.add(row).unwrap();
            }
            file.finish().unwrap();
            prop_assert_eq!(loaded(&out, format, schema()), json!(rows).to_string(), "{:?}", format);
        }
    }
}

#[test]
fn table_is_its_owners_and_has_no_formula() {
    let directory = tempfile::tempdir().unwrap();
    for format in [Format::Jsonl, Format::Csv, Format::Spreadsheet, Format::Xlsx] {
        let out = directory.path().join(format!("{format:?}"));
        let grid = Grid::new(format, &["note".into(), "amount".into()]);
        let mut file = grid.begin_file(&out).unwrap();
        grid.add(&mut file, vec![json!("=1+1"), json!("-7.50")]).unwrap();
        file.finish().unwrap();

        assert_eq!(out.metadata().unwrap().mode() & 0o777, 0o600, "{format:?}");
        if format.is_csv() {
            assert!(fs::read_to_string(&out).unwrap().ends_with("\n'=1+1,-7.50\n"), "{format:?}");
        }
    }
}

#[test]
fn usual_values_are_written_plainly() {
    let directory = tempfile::tempdir().unwrap();
    let out = directory.path().join("t.csv");
    let columns = ["id", "lots", "content", "@note", "day", "any"].map(String::from).into();
    let mut file = TableFile::begin(&out, Format::Csv, schema(), columns).unwrap();
    file.add(&json!({
        "id": "007",
        "lots": ["L-1", "L-2"],
        "@note": "a=1",
        "day": "2024-01-31",
        "any": "x",
    }))
    .unwrap();
    file.finish().unwrap();
    assert_eq!(
        fs::read_to_string(out).unwrap(),
        "id,lots,content,'@note,day,any\n007,\"L-1, L-2\",,a=1,2024-01-31,x\n"
    );
}

#[test]
fn exported_lines_load_as_the_same_json() {
    let line = json!({"properties": {
        "price": {"type": "number", "x-unit": "/currency"}, "note": {"type": "string"},
        "exact": {"type": "string", "format": "decimal"},
    }});
    let properties =
        json!({"no": {"type": "string"}, "currency": {"type": "string"}, "lines": {"items": line}});
    let fields = Fields::of(&json!({"properties": properties}))
        .with_key(vec!["no".into()])
        .with_lines("")
        .unwrap();
    let lines = json!([
        {"price": 2.5, "note": ""}, {
            "price": 101.125,
            "exact": "1.00000000000000000010",
        }, {"price": u64::MAX},
        {"price": 0.1 + 0.2, "note": "=1"}, {"price": -1e300}, {"price": 1e-20}, {"price": 7},
    ]);
    // Two revisions, or two owners, have the same key.
    let invoice = json!({"no": "A", "currency": "EUR", "lines": lines});
    let records = [invoice.clone(), invoice, json!({"no": "B"})];
    let directory = tempfile::tempdir().unwrap();
    for format in [Format::Csv, Format::Spreadsheet, Format::Xlsx] {
        let out = directory.path().join(format!("found-{format:?}"));
        let mut file =
            SearchExport::begin(&out, format, Vec::new(), Some(&fields), Included).unwrap();
        let transaction = json!({"operation": {"record": {"type": "t", "contents": records}}});
        file.add(json!({
            "id": "aa",
            "height": 1,
            "position": 0,
            "created": 5_000,
            "transaction": transaction,
        }))
        .unwrap();
        assert_eq!(file.finish().unwrap(), 15);
        assert_eq!(loaded(&out, format, fields.clone()), json!(records).to_string(), "{format:?}");

        let out = directory.path().join(format!("listed-{format:?}"));
        let mut rows = records.clone();
        let columns = [fields.names(), vec![OWNER.into()]].concat();
        let mut file = TableFile::begin(&out, format, fields.clone(), columns).unwrap();
        for (row, owner) in rows.iter_mut().zip(["Org01", "Org02", "Org01"]) {
            row[OWNER] = owner.into();
            file.add(row).unwrap();
        }
        file.finish().unwrap();
        assert_eq!(loaded(&out, format, fields.clone()), json!(rows).to_string(), "{format:?}");
    }
}
