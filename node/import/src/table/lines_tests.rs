use std::io::Cursor;

use serde_json::{Value, json};

use super::tests::read_with_notes;
use crate::{Fields, Format, Layout, Options, Place, RowWriter};

fn schema() -> Value {
    let text = json!({"type": "string"});
    let amount = json!({"type": "number", "x-unit": "/currency"});
    let line = json!({
        "item": text,
        "price": amount,
        "kg": {"type": "number", "title": "Weight", "x-unit": "kg"},
    });
    let lines = json!({"type": "array", "items": {"properties": line, "required": ["item"]}});
    json!({
        "properties": {"no": text, "currency": text, "total": amount, "lines": lines},
        "required": ["lines"],
    })
}

fn options(schema: &Value) -> Options {
    Options { schema: Some(Fields::of(schema).with_key(vec!["no".into()])), ..Options::default() }
}

fn read(text: &str) -> Result<Value, String> {
    read_with_notes(text, &options(&schema())).map(|(records, _)| records.into())
}

fn layout(text: &str) -> Layout {
    crate::look(&mut Cursor::new(text), "f", Format::Table, &options(&schema())).unwrap().0
}

#[test]
fn rows_with_one_key_are_one_record() {
    let expected = json!([
        {"no": "B", "total": 0, "lines": []},
        {"no": "A", "total": 9, "lines": [{"item": "x", "kg": 1}, {"item": "y", "kg": 5}]},
    ]);
    for text in [
        "no,total,lines.item,lines.kg\nA,9,x,1\nB,0,,\nA,9.00,y,5\n",
        "no,total,Item,Weight\nB,0,,\nA,,x,1\nA,9,y,5\n",
        "no,total,Lines/Item,Lines / Weight\nB,0,,\nA,9,,\n,,x,1\n,,y,5\n",
    ] {
        assert_eq!(read(text).as_ref(), Ok(&expected), "{text}");
    }
    let mapped = Options { map: vec![("SKU".into(), "lines.item".into())], ..options(&schema()) };
    assert_eq!(
        read_with_notes("no,SKU\nA,007\n", &mapped).unwrap().0[0]["lines"],
        json!([{"item": "007"}])
    );
}

#[test]
fn totals_and_rows_without_their_key_join_no_record() {
    for stranger in [",,Subtotal,4", ",EUR,y,4"] {
        let records =
            read(&format!("no,currency,item,kg\nA,EUR,x,4\n{stranger}\nB,EUR,z,3\n")).unwrap();
        assert_eq!(records[0]["lines"], json!([{"item": "x", "kg": 4}]));
    }
    assert!(
        read("no,item,kg\nA,x,1\n,y,2\n,,3\n")
            .unwrap_err()
            .contains("line 4: \"3\" looks like a total")
    );
    assert!(read("no,currency,item,kg\nA,EUR,x,1\nB,EUR,y,1\nB,,z,2\n").is_ok());
}

#[test]
fn errors_name_the_line_of_the_item() {
    let said = read("no,currency,item,kg\nA,EUR,x,1\nA,USD,y,2\n").unwrap_err();
    assert!(
        said.contains(r#"line 3: "USD" in column "currency" differs from "EUR" in line 2"#),
        "{said}"
    );
    let text = "no,item,kg\nA,,\nA,x,1\nB,x,5\nA,y,much\n";
    assert!(read(text).unwrap_err().contains(r#"line 5: "much""#));
    let places = ["/lines/0", "/lines/1/kg", "/total"]
        .map(|at| layout(text).place_of(Place::Line(2), Some(at)));
    assert_eq!(places, [3, 5, 2].map(Place::Line));
}

#[test]
fn no_record_is_read_in_part() {
    let text = "no,item,kg\nA,x,1\nB,y,2\nB,z,4\n,,7\n";
    let until = |last| {
        read_with_notes(text, &Options { rows: Some((1, Some(last))), ..options(&schema()) })
    };
    assert_eq!([2, 4].map(|last| until(last).unwrap().0.len()), [1, 2]);
    assert!(until(3).unwrap_err().contains("--rows cuts line 4"));
    let mut records =
        layout("no,item,kg\nA,x,1\nA,y,2\n").records(Cursor::new("no,item,kg\nA,x,1\n"));
    assert!(
        records.next().unwrap().unwrap_err().to_string().contains("has changed")
            && records.next().is_none()
    );
}

#[test]
fn tables_that_fit_without_lines_have_none() {
    let mut open = schema();
    open["additionalProperties"] = true.into();
    for (text, record) in [
        ("no,lines,item\nA,[],x\n", json!({"no": "A", "lines": [], "item": "x"})),
        ("no,kg\nA,1\n", json!({"no": "A", "kg": 1})),
    ] {
        assert_eq!(read_with_notes(text, &options(&open)).unwrap().0, [record]);
    }
    assert!(read("no,kg\nA,1\n").unwrap_err().contains("kg=lines.kg"));
    assert_eq!(read("no,kg\nA,1\nA,2\n").unwrap()[0]["lines"], json!([{"kg": 1}, {"kg": 2}]));
}

#[test]
fn rows_are_the_lines_of_only_one_list() {
    let mut schema = schema();
    schema["properties"]["returns"] = schema["properties"]["lines"].clone();
    let read = |text: &str| read_with_notes(text, &options(&schema));
    assert!(read("no,lines.item,returns.item\nA,x,y\n").unwrap_err().contains("only one list"));
    assert_eq!(
        read("no,kg,returns.item\nA,1,y\n").unwrap().0[0]["returns"],
        json!([{"item": "y", "kg": 1}])
    );
    assert!(Fields::of(&schema).with_lines("").unwrap_err().ends_with("lines, returns"));
}

#[test]
fn amended_lines_keep_only_their_own_other_fields() {
    let merged = |current: &Value, rows: &str| {
        let text = format!("no,lines.item,lines.kg\n{rows}");
        layout(&text).merge(current, read(&text).unwrap()[0].clone())
    };
    let line = |item: &str, kg: u8, price: u8| json!({"item": item, "kg": kg, "price": price});
    let current =
        json!({"no": "A", "lines": [line("x", 1, 10), line("y", 2, 20), line("y", 3, 30)]});
    assert_eq!(merged(&current, "A,x,1\nA,y,2\nA,y,3\n"), current);
    let expected = json!([{"item": "z", "kg": 1}, line("y", 9, 30), line("y", 2, 20)]);
    assert_eq!(merged(&current, "A,z,1\nA,y,9\nA,y,2\n")["lines"], expected);
    assert_eq!(merged(&current, "A,y,9\n")["lines"], json!([{"item": "y", "kg": 9}]));
    assert_eq!(merged(&current, "A,,\n")["lines"], json!([]));
    for without in [
        json!({"no": "A"}),
        json!({"no": "A", "lines": null}),
        json!({"no": "A", "lines": ["old"]}),
    ] {
        assert_eq!(merged(&without, "A,,\n"), without);
    }
}

#[test]
fn amounts_keep_their_currency_and_their_digits() {
    let read = |rows: &str| read(&format!("no,currency,item,price,kg\n{rows}\n"));
    assert_eq!(read("A,EUR,x,€1,1\nB,CAD,x,$2,1\nB,,y,$4,1").unwrap()[1]["lines"][1]["price"], 4);
    for (rows, expected) in [
        (
            "A,EUR,x,€1,1\nA,,y,$2,1",
            r#"line 3: column "price" has an amount in "$", but its unit is "EUR""#,
        ),
        ("A,EUR,x,1,€1", r#"its unit is "kg""#),
        ("A,,x,€1,1", "has no /currency"),
        ("A,EUR,x,\"1,234,567,890,123,456.78\",1", "format: decimal"),
    ] {
        let said = read(rows).unwrap_err();
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn amounts_are_shown_with_the_decimals_of_their_currency() {
    let writer = RowWriter::new(&Fields::of(&schema()), &["total".into()]);
    for (currency, total, shown) in
        [("EUR", 2.5, "2.50"), ("EUR", 1.125, "1.125"), ("JPY", 5.0, "5"), ("KWD", 5.0, "5.000")]
    {
        assert_eq!(
            writer.rows(&json!({"currency": currency, "total": total}), true, |_| true)[0][0],
            shown
        );
    }
}

#[test]
fn line_that_is_only_named_like_a_total_joins_its_record() {
    let lines = |row: &str| {
        let records = read(&format!(
            "no,item,kg,price\nZ,Lamp,9,9\nA,Chair,1,70\n,Desk,2,150\n,{row}\nB,Shelf,8,40\n"
        ));
        records.unwrap()[1]["lines"].as_array().unwrap().len()
    };
    for line in ["Lump sum freight,1,35", "Total station tripod,3,35", "Dim sum basket,2,150"] {
        assert_eq!(lines(line), 3, "{line}");
    }
    for total in [
        "Total furniture,3,220",
        "Total furniture,,370",
        "Total incl. VAT,3,440.30",
        "Total EUR,3,440.30",
        "Total weight,3,1",
    ] {
        assert_eq!(lines(total), 2, "{total}");
    }
}

#[test]
fn amount_may_show_the_unit_of_its_field() {
    let read = |rows: &str| read(&format!("no;currency;lines.item;price;kg\n{rows}\n"));
    for (cell, expected) in
        [("12.50 USD", json!(12.5)), ("USD -7", json!(-7)), ("$-", json!(0)), ("$ -  ", json!(0))]
    {
        let records = read(&format!("A;USD;x;{cell};5 kg\nB;USD;y;3;1")).unwrap();
        assert_eq!(records[0]["lines"], json!([{"item": "x", "price": expected, "kg": 5}]));
    }
    assert_eq!(
        read("A;EUR;x;1.250 EUR;1\nB;EUR;y;12,50 EUR;2").unwrap()[0]["lines"][0]["price"],
        1250
    );
    for (row, expected) in [
        ("A;EUR;x;12.50 USD;1", r#"has an amount in "USD", but its unit is "EUR""#),
        ("A;EUR;x;$-;1", r#"its unit is "EUR""#),
        ("A;;x;5 USD;1", "has no /currency"),
        ("A;EUR;x;1;5 lb", "in the unit of its field"),
        ("A;INR;x;INR.500;1", "is not an amount"),
        ("A;EUR;x;-;1", "not a number"),
        ("A;EUR;x;1.250 EUR;1", "two ways"),
    ] {
        let said = read(row).unwrap_err();
        assert!(said.contains(expected), "{said}");
    }
    assert!(
        Fields::of(&schema()).assign(&mut json!({"currency": "EUR"}), "total", "5 USD").is_err()
    );
    let dollars = super::tests::of_type(
        json!({"fee": {"type": "string", "format": "decimal", "x-unit": "USD"}}),
    );
    assert_eq!(read_with_notes("no,fee\nA,12.50 USD\n", &dollars).unwrap().0[0]["fee"], "12.50");
}

#[test]
fn total_that_repeats_the_key_is_refused() {
    let read =
        |row: &str| read(&format!("no,item,price\nA,Chair,10\nA,Desk,20\nA,{row}\nB,Shelf,4\n"));
    let said = read("Total,30").unwrap_err();
    assert!(said.contains("line 4") && said.contains("total of the lines"), "{said}");
    assert_eq!(read("Lump sum,30").unwrap()[0]["lines"].as_array().unwrap().len(), 3);
}
