use serde_json::{Value, json};

use crate::{Question, Reader};

fn ask(reader: &mut Reader, question: Value) -> Value {
    let question: Question = serde_json::from_value(question).unwrap();
    match reader.answer(question) {
        Ok(answer) => answer,
        Err(refused) => json!({ "refused": refused }),
    }
}

fn opened(name: &str, file: &str, schema: Value) -> (Reader, Value) {
    let mut reader = Reader::new();
    ask(&mut reader, json!({"want": {"schema": schema, "private": null}}));
    reader.keep(file.into());
    let answer = ask(&mut reader, json!({"open": {"name": name, "reading": {}}}));
    (reader, answer)
}

#[test]
fn bad_rows_stand_among_the_good_ones() {
    let schema =
        json!({"properties": {"ISIN": {}, "price": {"type": "number", "exclusiveMinimum": 0}}});
    let (mut reader, answer) = opened("trades.csv", "ISIN,price\nA,27.0\nB,-1\nC,much\n", schema);
    assert_eq!(
        answer["columns"][1],
        json!({
            "name": "price",
            "path": ["price"],
            "heading": "price",
            "kind": "number",
            "hasEmptyNulls": false,
            "isLine": false,
        })
    );
    let rows = ask(&mut reader, json!({"next": {"count": 2}}));
    assert_eq!(
        rows[0],
        json!({
            "place": "line 2",
            "value": {"ISIN": "A", "price": 27},
            "cells": [],
            "fault": null,
            "errors": [],
        })
    );
    assert_eq!(rows[1]["fault"], "at /price: must be > 0 but got -1");
    let rows = ask(&mut reader, json!({"next": {"count": 2}}));
    assert_eq!(
        (rows.as_array().unwrap().len(), &rows[0]["cells"]),
        (1, &json!([["price", "much"]]))
    );
    assert_eq!(rows[0]["value"], json!({"ISIN": "C"}));
}

#[test]
fn checks_see_the_previous_content() {
    let mut reader = Reader::new();
    let want = |rule: &str| {
        json!({
            "want": {"schema": {}, "keyed": {"key": ["id"]}, "checks": [{"rule": rule}], "now": 1},
        })
    };
    let refused = ask(&mut reader, want("self.kg <"));
    assert!(refused["refused"]["reason"].as_str().unwrap().contains("at position"), "{refused}");
    ask(&mut reader, want("self.kg < oldSelf.kg"));
    let codes = [Value::Null, json!({"kg": 6}), json!({"kg": 4})].map(|before| {
        ask(&mut reader, json!({"check": {"text": "{\"kg\": 5}", "before": before}}))["errors"]
                [0]["code"]
                .clone()
    });
    assert_eq!(json!(codes), json!([null, null, "check-failed"]));
}

#[test]
fn tables_meet_their_type_as_in_submit() {
    let schema = json!({
        "properties": {"kg": {"title": "Weight", "type": "number"}, "lots": {"type": "array"}},
    });
    let (mut reader, answer) =
        opened("lots.csv", "WEIGHT,Chargen,x,_revision\n5,\"L-1, L-2\",y,3\n", schema);
    let reason = answer["refused"]["reason"].as_str().unwrap();
    assert!(reason.contains(r#"no field for column "Chargen", "x""#), "{answer}");
    let reading = json!({"map": [["Chargen", "lots"], ["x", ""]], "dates": "dmy", "offset": "Z"});
    let answer = ask(&mut reader, json!({"open": {"name": "lots.csv", "reading": reading}}));
    assert!(answer["notes"][0].as_str().unwrap().contains(r#""WEIGHT" is "kg""#), "{answer}");
    assert_eq!(
        answer["columns"][1],
        json!({
            "name": "lots",
            "path": ["lots"],
            "heading": "Chargen",
            "kind": "json",
            "hasEmptyNulls": false,
            "isLine": false,
        })
    );
    let row = &ask(&mut reader, json!({"next": {"count": 2}}))[0];
    assert_eq!(
        (&row["value"], &row["_revision"]),
        (&json!({"kg": 5, "lots": ["L-1", "L-2"]}), &json!(3))
    );
}

#[test]
fn private_rows_and_empty_nulls_are_marked() {
    let schema =
        json!({"properties": {"note": {"type": ["string", "null"]}}, "required": ["note"]});
    let (mut reader, answer) = opened("deals.csv", "note,_holders\n,Org01\n", schema);
    assert_eq!(answer["columns"][0]["hasEmptyNulls"], true);
    let rows = ask(&mut reader, json!({"next": {"count": 1}}));
    assert!(rows[0]["fault"].as_str().unwrap().contains("export of a private record"));
}

#[test]
fn workbook_with_lines_is_read_back() {
    use base64::{Engine as _, engine::general_purpose::STANDARD};

    let line =
        json!({"properties": {"kg": {"title": "Net wt.", "type": "number", "multipleOf": 0.001}}});
    let schema = json!({"properties": {"no": {"type": "string"}, "lines": {"items": line}}});
    let mut reader = Reader::new();
    let record = json!({"no": "A", "lines": [{"kg": 1.25}, {"kg": 3}]});
    let columns = json!([{"field": "no", "heading": "No"}, {"field": "lines", "heading": "Lines"}]);
    ask(
        &mut reader,
        json!({"begin_workbook": {"schema": schema, "columns": columns, "lines": "lines"}}),
    );
    ask(&mut reader, json!({"add_rows": {"rows": [record]}}));
    let file = ask(&mut reader, json!({"end_workbook": {}}));
    ask(&mut reader, json!({"want": {"schema": schema, "private": null}}));
    reader.keep(STANDARD.decode(file.as_str().unwrap()).unwrap());
    let reading = json!({"definition": {"keyed": {"key": ["no"]}}});
    let column =
        &ask(&mut reader, json!({"open": {"name": "a.xlsx", "reading": reading}}))["columns"][1];
    assert_eq!((&column["heading"], &column["isLine"]), (&json!("Lines / Net wt."), &json!(true)));
    let read = &ask(&mut reader, json!({"next": {"count": 2}}))[0];
    assert_eq!((&read["value"], &read["lines"]), (&record, &json!([2, 3])));
}

#[test]
fn refusals_name_the_lines() {
    let (_, answer) = opened("trades.csv", "a,b\n1\n2,3\n4\n", Value::Null);
    assert_eq!(
        answer["refused"]["faults"][1],
        json!(["line 4", "1 cells where the heading has 2 columns"])
    );
    let (_, answer) = opened("trades.txt", "", Value::Null);
    assert!(answer["refused"]["reason"].as_str().unwrap().starts_with("its name must end in"));
}

#[test]
fn numbers_are_those_of_pages() {
    let mut reader = Reader::new();
    let answer = ask(&mut reader, json!({"check": {"text": "[1.0, 1e18, 0.5, 1e300, -0.0]"}}));
    assert_eq!(answer["value"].to_string(), "[1,1000000000000000000,0.5,1e+300,0]");
    assert!(ask(&mut reader, json!({"check": {"text": "{"}}))["refused"].is_object());
}
