//! Tables with a record type.

use std::io::Cursor;

use minidlt_client_core::type_fields::TypeFields;
use serde_json::{Value, json};

use super::{
    tests::{of_type, read_with_notes, with_schema},
    *,
};
use crate::{Format, Note};

fn read(text: &str, options: &Options) -> Result<Value, String> {
    read_with_notes(text, options).map(|(records, _)| records.into())
}

fn mapped(options: &Options, map: &[(&str, &str)]) -> Options {
    Options {
        map: map.iter().map(|(heading, field)| ((*heading).into(), (*field).into())).collect(),
        ..options.clone()
    }
}

/// The values of a field whose column has these cells.
fn column(field: Value, cells: &[&str], options: Options) -> Result<Value, String> {
    let rows: String =
        cells.iter().map(|cell| format!("x,\"{}\"\n", cell.replace('"', "\"\""))).collect();
    let options = Options { schema: of_type(json!({"f": field})).schema, ..options };
    let (records, _) = read_with_notes(format!("a,f\n{rows}"), &options)?;
    Ok(records.iter().map(|record| record["f"].clone()).collect())
}

#[test]
fn holder_is_found_by_its_name_and_never_by_a_title() {
    let schema = json!({"properties": {
        "buyer": {"title": "Competitor"},
        "rival": {"title": "Customer"},
        "bank": {"title": "Lender", "properties": {"name": {}}},
    }});
    let fields = Fields::of(&schema).with_holders(["/buyer", "/bank/name"]);
    let refusal = |heading: &str, map: &[(String, String)]| {
        super::matching::Matching::new(&[heading.into()], map, Some(&fields)).err()
    };

    for heading in ["buyer", "BUYER", "Customer", "Bank.Name"] {
        assert_eq!(refusal(heading, &[]), None);
    }
    assert!(refusal("Competitor", &[]).unwrap().contains("Competitor=buyer"));
    assert!(refusal("Lender.name", &[]).unwrap().contains("who gets the record"));
    assert_eq!(refusal("Competitor", &[("Competitor".into(), "buyer".into())]), None);
}

#[test]
fn headings_match_fields_by_name_or_title() {
    let lot = of_type(
        json!({"number": {"type": "string", "title": "Lot no."}, "kg": {"type": "number"}}),
    );
    let (records, notes) = read_with_notes("\" LOT\nno. \",Kg,Remark\n007,5,x\n", &lot).unwrap();
    assert_eq!(records, [json!({"number": "007", "kg": 5, "Remark": "x"})]);
    assert!(notes[0].contains(r#"is "number", "Kg" is "kg""#), "{notes:?}");
    assert_eq!(read("KG,kg\n1,2\n", &lot), Ok(json!([{"KG": 1, "kg": 2}])));
    let said = read("KG,Kg\n1,2\n", &lot).unwrap_err();
    assert!(
        said.contains(r#""KG" and "Kg" are both for the field "kg""#)
            && said.contains("--map 'Kg='"),
        "{said}"
    );

    let two = of_type(json!({"name": {}, "label": {"title": "Name"}}));
    assert!(
        read("NAME,b\nx,y\n", &two)
            .unwrap_err()
            .contains(r#""NAME" matches the fields "label" and "name""#)
    );
    assert_eq!(read("NAME,name\nx,y\n", &two), Ok(json!([{"label": "x", "name": "y"}])));
    assert_eq!(
        read("NAME,b\nx,y\n", &mapped(&two, &[("name", "label"), ("b", "")])),
        Ok(json!([{"label": "x"}]))
    );
}

fn lots() -> Options {
    let text = json!({"type": "string"});
    let properties = json!({"lot": text, "kg": {"type": "number"}, "note": text});
    with_schema(json!({"properties": properties, "required": ["lot", "kg"]}))
}

#[test]
fn column_that_the_type_lacks_is_refused_until_it_is_mapped() {
    let text = "lot,kgs\nL-1,5\n";
    let said = read(text, &lots()).unwrap_err();
    assert!(said.contains(r#"line 1: the type has no field for column "kgs""#), "{said}");

    for (field, record) in [
        ("kg", json!({"lot": "L-1", "kg": 5})),
        ("", json!({"lot": "L-1"})),
        ("kgs", json!({"lot": "L-1", "kgs": 5})),
    ] {
        assert_eq!(read(text, &mapped(&lots(), &[("kgs", field)])), Ok(json!([record])));
    }
    assert!(read(text, &with_schema(json!({"type": "object"}))).is_ok());
}

#[test]
fn column_is_known_if_the_type_names_it_outside_its_schema() {
    let fields = TypeFields {
        schema: json!({"properties": {"lot": {}}}),
        named: ["price".into()].into(),
        ..TypeFields::default()
    };
    let options = Options { schema: Some(fields.into()), ..Options::default() };

    assert_eq!(read("lot,price\nA,5\n", &options), Ok(json!([{"lot": "A", "price": 5}])));
    assert!(read("lot,prize\nA,5\n", &options).is_err());
}

#[test]
fn export_loads_with_fields_that_its_type_lacks() {
    let record = json!({"lot": "A", "kg": 5, "grade": "B"});
    for text in [
        "lot,kg,grade,_committed,_author\nA,5,B,2026-03-02 10:00:00,ann@Org01\n",
        "height,position,index,created,id,author,type,result,lot,kg,grade\n1,0,0,5,a,b,c,ok,A,5,B\n",
    ] {
        assert_eq!(read(text, &lots()), Ok(json!([record])), "{text}");
    }

    let keyed = read("lot,kg,grade,_revision,_owner\nA,5,B,1,Org01\n", &lots()).unwrap();
    assert_eq!(keyed[0]["grade"], "B");

    // No export has these columns.
    for text in ["lot,kg,_revision,_owner,grade\nA,5,1,Org01,B\n", "lot,kgs,_owner\nA,5,Org01\n"] {
        assert!(read(text, &lots()).unwrap_err().contains("no field for column"), "{text}");
    }
}

#[test]
fn heading_is_the_first_line_that_names_the_required_fields() {
    let records = json!([{"lot": "L-1", "kg": 2.5, "note": "x"}]);
    for titles in
        ["Lots\n", "Farm;North\nLot;all;Note;none\n\n", "Stock, in March;;\nFarm;North;\n"]
    {
        let text = format!("{titles}Lot;kg;Note\nL-1;2,5;x\n");
        assert_eq!(read(&text, &lots()).as_ref(), Ok(&records), "{text}");
    }
    let weights = mapped(&lots(), &[("Weight", "kg")]);
    assert_eq!(read("Lots\nlot,Weight\nL-1,5\n", &weights), Ok(json!([{"lot": "L-1", "kg": 5}])));

    let said = read("L-1,5,x\nlot,kg,note\nL-2,6,y\n", &lots()).unwrap_err();
    assert!(said.contains(r#"line 1: "L-1" is above the heading in line 2"#), "{said}");
}

#[test]
fn empty_cell_is_no_required_text() {
    assert_eq!(read("lot,kg,note\n,5,\n", &lots()), Ok(json!([{"kg": 5, "note": ""}])));
    assert_eq!(read("lot,kg\n\" \",5\n", &lots()), Ok(json!([{"kg": 5}])));
}

#[test]
fn zone_gives_each_time_the_offset_of_its_day() {
    let times = |format: &str, cells: &[&str]| {
        let options = Options { offset: "Europe/Berlin".parse().ok(), ..Options::default() };
        column(json!({"type": "string", "format": format}), cells, options)
    };
    assert_eq!(
        times("date-time", &["2026-01-15 09:30", "2026-07-15 09:30", "2026-07-15 09:30 Z"]),
        Ok(json!([
            "2026-01-15T09:30:00+01:00",
            "2026-07-15T09:30:00+02:00",
            "2026-07-15T09:30:00Z"
        ]))
    );
    for changing in ["2026-03-29 02:30", "2026-10-25 02:30"] {
        assert!(times("date-time", &[changing]).unwrap_err().contains("the clocks change"));
    }
    assert!(times("time", &["09:30"]).unwrap_err().contains("--utc-offset"));
    assert!("Europe/Atlantis".parse::<Offset>().is_err());
}

#[test]
fn columns_are_mapped_without_a_type() {
    let with = |map| read_with_notes("a;b;c;c\n1;1,234;x;y\n", &mapped(&Options::default(), map));
    assert_eq!(with(&[("a", "b"), ("b", ""), ("c", "")]), Ok((vec![json!({"b": 1})], Vec::new())));
    assert!(
        with(&[("d", "a")]).unwrap_err().ends_with(r#"no column "d"; its columns are a,b,c,c"#)
    );
    assert!(with(&[("a", "b")]).unwrap_err().contains("both for the field"));
    assert!(with(&[("a", "x"), ("A", "y")]).unwrap_err().contains("twice"));
}

#[test]
fn dates_are_read_if_their_column_allows_one_reading() {
    let dates = |cells: &[&str], dates| {
        column(
            json!({"type": "string", "format": "date"}),
            cells,
            Options { dates, ..Options::default() },
        )
    };
    for cells in [
        ["31.01.2024", "1.2.2024"],
        ["1/31/2024", "2/1/2024"],
        ["31/01/2024 00:00", "01/02/2024"],
        ["2024-01-31T00:00:00", "2024/2/1"],
        ["31-Jan-2024", "February 1, 2024"],
        ["20240131", "2024-02-01"],
    ] {
        assert_eq!(dates(&cells, None), Ok(json!(["2024-01-31", "2024-02-01"])), "{cells:?}");
    }
    assert_eq!(dates(&["2/2/2024", ""], None), Ok(json!(["2024-02-02", null])));
    assert_eq!(
        dates(&["1/2/2024", "1/2/69"], Some(DateOrder::Mdy)),
        Ok(json!(["2024-01-02", "1969-01-02"]))
    );
    for (cells, said) in [
        (
            ["2/2/2024", "1/2/2024"],
            r#"line 3: "1/2/2024" in column "f" can be read in two ways; use --dates dmy"#,
        ),
        (["31.01.2024", "1/2/2024"], "two ways"),
        (
            ["31/1/2024", "1/31/2024"],
            r#"has the day first, but "1/31/2024" in line 3 has the month"#,
        ),
        (["31.01.24", "2024-01-31"], "a two-digit year; use --dates"),
        (["2024-02-29", "2023-02-29"], r#"line 3: "2023-02-29" in column "f" is not a date"#),
        (["2024-01-31", "45322"], "is not a date"),
        (["2024-01-31", "2024-01-31 09:30"], "its time would be lost"),
    ] {
        let refused = dates(&cells, None).unwrap_err();
        assert!(refused.contains(said), "{refused}");
    }
    assert!(
        dates(&["1/31/2024"], Some(DateOrder::Dmy))
            .unwrap_err()
            .contains("in the order of --dates")
    );
    assert_eq!(
        ["2024-01-31", "1900-01-31", "2024-1-31"].map(Day::serial),
        [Some(45_322), None, None]
    );
}

#[test]
fn booleans_are_read_as_spreadsheets_write_them() {
    let truths = |cells| column(json!({"type": "boolean"}), cells, Options::default());
    assert_eq!(truths(&["WAHR", "Falsch", "true", "ложь"]), Ok(json!([true, false, true, false])));
    assert_eq!(truths(&["Yes", "no", "Ja", "non"]), Ok(json!([true, false, true, false])));
    assert_eq!(truths(&["1", "0", "t", "N"]), Ok(json!([true, false, true, false])));
    assert!(truths(&["WAHR", "WAR"]).unwrap_err().ends_with("is not true or false"));
}

#[test]
fn times_need_their_offset() {
    let times = |format: &str, cells: &[&str], offset: Option<&str>| {
        let options =
            Options { offset: offset.map(|offset| offset.parse().unwrap()), ..Options::default() };
        column(json!({"type": "string", "format": format}), cells, options)
    };
    let cells =
        ["2024-01-31t09:30:00.50z", "31.01.2024 9:30 +0100", "1/31/2024 12:05 AM", "2024-01-31"];
    let expected = [
        "2024-01-31t09:30:00.50z",
        "2024-01-31T09:30:00+01:00",
        "2024-01-31T00:05:00-05:00",
        "2024-01-31T00:00:00-05:00",
    ];
    assert_eq!(times("date-time", &cells, Some("-5")), Ok(json!(expected)));
    let said = times("date-time", &cells, None).unwrap_err();
    assert!(said.contains("line 4") && said.contains("--utc-offset"), "{said}");
    assert_eq!(
        times("time", &["9:30 pm", "09:30:01+02:00"], Some("Z")),
        Ok(json!(["21:30:00Z", "09:30:01+02:00"]))
    );
    assert!(times("time", &["25:00:00"], Some("Z")).is_err());
}

#[test]
fn lists_come_from_cells() {
    let list = |item: Value, cells: &[&str]| {
        column(json!({"type": "array", "items": item}), cells, Options::default())
    };
    for cell in ["L-1, 007", "L-1,007", "L-1; 007;", "L-1\r\n007", r#"["L-1", "007"]"#] {
        assert_eq!(list(json!({"type": "string"}), &[cell]), Ok(json!([["L-1", "007"]])), "{cell}");
    }
    assert_eq!(list(json!({}), &["Ott, Jo; 5", "", "[]"]), Ok(json!([["Ott, Jo", 5], null, []])));
    let numbers = |cells| list(json!({"type": "number"}), cells);
    assert_eq!(
        numbers(&["1,2,3", "1,5; 2", "1,5, 2,5", "7"]),
        Ok(json!([[1, 2, 3], [1.5, 2], [1.5, 2.5], [7]]))
    );
    assert!(numbers(&["1,5"]).unwrap_err().contains("one number or several"));
    assert!(numbers(&["1, x"]).unwrap_err().ends_with(r#""x" in column "f" is not a number"#));
    assert!(numbers(&["[1, 2"]).unwrap_err().contains("not JSON"));
    let days = list(json!({"type": "string", "format": "date"}), &["1.2.2024, 31.1.2024"]);
    assert_eq!(days, Ok(json!([["2024-02-01", "2024-01-31"]])));
}

#[test]
fn empty_cell_is_text_only_where_the_schema_takes_that() {
    let options = of_type(json!({
        "a": {},
        "note": {"type": "string"},
        "side": {"enum": ["buy"]},
        "id": {"minLength": 1},
    }));
    assert_eq!(read("a,note,side,id\nx,,,\n", &options), Ok(json!([{"a": "x", "note": ""}])));
}

#[test]
fn objects_come_from_json_or_dotted_headings_and_keep_what_the_table_lacks() {
    let to = json!({
        "type": "object",
        "properties": {"zip": {"type": "string"}, "city": {"title": "Town"}},
    });
    let options = of_type(json!({"no": {}, "to": to, "kg": {"type": "number"}}));
    assert_eq!(
        read("no,to\nA,\"{\"\"zip\"\": \"\"01\"\"}\"\n", &options),
        Ok(json!([{"no": "A", "to": {"zip": "01"}}]))
    );
    assert!(
        read("to,to.zip\n{},1\n", &options).unwrap_err().contains(r#"both for the field "to""#)
    );
    let text = "no,To.zip,to.town,kg\nA,01067,Dresden,\nB,,,5\n";
    let rows = read(text, &options).unwrap();
    assert_eq!(
        rows,
        json!([{"no": "A", "to": {"zip": "01067", "city": "Dresden"}}, {"no": "B", "kg": 5}])
    );

    let (layout, _) = crate::look(&mut Cursor::new(text), "f", Format::Table, &options).unwrap();
    assert_eq!(layout.fields().unwrap(), ["no", "to", "kg"]);
    let current = json!({"no": "A", "to": {"zip": "1", "street": "s"}, "kg": 1, "state": "packed"});
    let merged = json!({
        "no": "A",
        "to": {"zip": "01067", "city": "Dresden", "street": "s"},
        "state": "packed",
    });
    assert_eq!(layout.merge(&current, rows[0].clone()), merged);
    assert_eq!(layout.merge(&json!({"to": {"zip": "1"}}), rows[1].clone()), rows[1]);
    assert_eq!(layout.merge(&json!({"kg": ""}), rows[0].clone())["kg"], "");
}

#[test]
fn exported_rows_have_their_revision_and_are_no_totals() {
    let options = of_type(
        json!({"who": {"type": "string"}, "kg": {"type": "number"}, "note": {"type": "string"}}),
    );
    let text = "who,kg,note,_revision,_owner\nA,1,x,1,Org01\nB,2,y,2,007\nTotal,3,,1,\n";
    let (records, notes) = read_with_notes(text, &options).unwrap();
    assert_eq!(
        records[1],
        json!({"who": "B", "kg": 2, "note": "y", "_revision": 2, "_owner": "007"})
    );
    assert_eq!((&records[2], notes.len()), (&json!({"who": "Total", "kg": 3, "_revision": 1}), 0));
    assert_eq!(
        read(&format!("{text}C,7,z,,\n"), &options).unwrap()[3],
        json!({"who": "C", "kg": 7, "note": "z"})
    );
    assert!(
        read(&format!("{text}Sum,6,,,\n"), &options)
            .unwrap_err()
            .contains("line 5: \"Sum\" looks like a total")
    );
    assert!(
        read(&format!("{text}C,7,z,1.5,\n"), &options)
            .unwrap_err()
            .contains("not the number of a revision")
    );
}

#[test]
fn amounts_in_several_currencies_need_a_column_for_these() {
    let options = of_type(
        json!({"sum": {"type": "number"}, "fees": {"type": "array", "items": {"type": "number"}}}),
    );
    for text in
        ["no,sum\nA,$120.00\nB,80 €\n", "no,fees\nA,$1\nB,$2; €3\n", "currency,sum\n,$1\n,€2\n"]
    {
        let said = read(text, &options).unwrap_err();
        assert!(
            said.contains("line 3") && said.contains(r#"in "€", but one in "$" in line 2"#),
            "{said}"
        );
    }
    for text in ["note,sum\n$ or £,€1\nx,€2\ny,7\n", "Currency,sum\nUSD,$1\nEUR,€2\n"] {
        assert_eq!(read(text, &options).unwrap()[1]["sum"], 2);
    }
}

#[test]
fn empty_cell_is_null_where_a_field_is_required_and_nullable() {
    let number = json!({"type": ["number", "null"]});
    let text = json!({"anyOf": [{"type": "string"}, {"type": "null"}]});
    let to = json!({"properties": {"floor": number, "zip": number}, "required": ["floor"]});
    let properties = json!({"kg": number, "note": text, "optional": number, "to": to});
    let fields = Fields::of(&json!({"properties": properties, "required": ["kg", "note", "any"]}))
        .with_key(vec!["no".into()]);
    let options = Options { schema: Some(fields.clone()), ..Options::default() };
    let table = "no,kg,note,optional,any,to.floor,to.zip\nA,,,,,,\nB,1,x,,2,,3\n";
    let mut rows = read(table, &options).unwrap();
    assert_eq!(rows[0], json!({"no": "A", "kg": null, "note": null}));
    assert_eq!(rows[1]["to"], json!({"floor": null, "zip": 3}));
    let (layout, _) = crate::look(&mut Cursor::new(table), "f", Format::Table, &options).unwrap();
    assert_eq!(layout.merge(&json!({"note": ""}), rows[0].clone())["note"], "");
    assert_eq!(
        read("kg,note,_revision\n,,1\n", &options),
        Ok(json!([{"kg": null, "note": "", "_revision": 1}]))
    );
    fields.assign(&mut rows[1], "kg", "").unwrap();
    assert_eq!(rows[1].get("kg"), Some(&Value::Null));
}

#[test]
fn export_with_chosen_columns_is_read_without_its_own() {
    let table =
        |names, cells| format!("{},{names}\n7,0,0,5,aa,x@O,lot,ok,{cells}\n", PLACE.join(","));
    let options = of_type(json!({"id": {}, "kg": {}}));
    for text in [table("kg,content.id", "4,A"), table("kg,content.id,content", "4,A,{}")] {
        assert_eq!(read(&text, &options), Ok(json!([{"id": "A", "kg": 4}])));
    }
    let (_, notes) = read_with_notes(table("content", "{}"), &Options::default()).unwrap();
    assert_eq!(notes, [Note::WholeExport.to_string()]);
}

#[test]
fn decimal_texts_are_read_like_numbers_and_keep_their_digits() {
    let priced = of_type(json!({"price": {"type": "string", "format": "decimal"}}));
    let prices = |one: &str, other: &str, options: &Options| {
        read(&format!("item;price\nx;{one}\ny;{other}\n"), options)
            .map(|rows| json!([rows[0]["price"], rows[1]["price"]]))
    };
    let long = "1.00000000000000000001";
    assert_eq!(prices("1.250", "25,10", &priced), Ok(json!(["1250", "25.10"])));
    assert_eq!(prices("(1,250.00)", long, &priced), Ok(json!(["-1250.00", long])));
    assert!(prices("1.250", "3", &priced).unwrap_err().contains("two ways"));
    assert!(prices("3", "soon", &priced).unwrap_err().contains("not a decimal number"));
    assert!(prices("3", "12.50 EUR", &priced).unwrap_err().contains("remove the currency or unit"));
    let verbatim = Options { kinds: [("price".into(), Kind::Text)].into(), ..priced };
    assert_eq!(prices("1.250", "25,10", &verbatim), Ok(json!(["1.250", "25,10"])));
}

#[test]
fn column_outside_the_type_does_not_decide_the_decimal_sign_of_a_field() {
    let number = json!({"type": "number"});
    let options = of_type(json!({"sum": {"type": "number", "x-unit": "EUR"}, "kg": number}));
    for text in [
        "position;sum\n1.1;1.250 €\n1.2;980 €\n",
        "position;sum\n1.1;1.250\n",
        "position,sum\n1.1,1.250 €\n1.2,980 €\n",
        "lots\tsum\n1,2\t1,250\n",
    ] {
        assert!(read(text, &options).unwrap_err().contains("two ways"), "{text}");
    }
    for (text, sum) in [
        ("other;sum\n1,5;1.250 €\n", json!(1250)),
        ("other,sum\n1.5,\"€1,250\"\n", json!(1250)),
        ("position;sum\n1.1;1.250 €\n1.2;9.80 €\n", json!(1.25)),
    ] {
        assert_eq!(read(text, &options).unwrap()[0]["sum"], sum, "{text}");
    }

    assert!(read("kg;sum\n1.5;1.250 €\n", &options).unwrap_err().contains("--decimal comma"));
}

#[test]
fn owner_column_does_not_make_a_fraction_of_thousands() {
    let price = json!({"type": "string", "format": "decimal"});
    let priced = of_type(json!({"price": price, "kg": {"type": "number"}}));
    let first = |rows: &str, decimal| {
        let separator = if rows.contains(';') { ";" } else { "," };
        let heading = ["price", "kg", "_owner"].join(separator);
        let options = Options { decimal, ..priced.clone() };
        read(&format!("{heading}\n{rows}\n"), &options).map(|rows| rows[0]["price"].clone())
    };
    let comma = Some(Decimal::Comma);

    assert_eq!(first("1.250;1;A\n2,50;2;A", comma), Ok(json!("1250")));
    for (rows, decimal) in [
        ("1.250;1;A\n2,50;2;A", None),
        ("1.250;1;A\n980;2;A", None),
        ("1.250;1;A\n980;2;A", comma),
        ("1.250,1,A\n\"2,50\",2,A", None),
    ] {
        assert!(first(rows, decimal).unwrap_err().contains("--text"), "{rows}");
    }
    for (rows, decimal) in [
        ("1.250,1,A\n980,2,A", None),
        ("1.250;1,5;A\n2.50;2;A", comma),
        ("1.250;1;A", Some(Decimal::Point)),
    ] {
        assert_eq!(first(rows, decimal), Ok(json!("1.250")), "{rows}");
    }
}
