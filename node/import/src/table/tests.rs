use std::io::Cursor;

use serde_json::{Value, json};

use super::*;
use crate::{Format, Place};

/// What an error says, with each doubt that it counts.
pub fn told(error: RecordError) -> String {
    error.into_each().iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

/// The records of a table, and the notes about it.
pub fn read_with_notes(
    text: impl AsRef<[u8]>,
    options: &Options,
) -> Result<(Vec<Value>, Vec<String>), String> {
    let mut source = Cursor::new(text.as_ref().to_vec());
    let looked = crate::look(&mut source, "f.csv", Format::Table, options);
    let (looked, notes) = looked.map_err(told)?;
    source.set_position(0);
    let records = looked.records(source);
    let records: Result<Vec<_>, _> =
        records.map(|record| record.map(|record| record.value)).collect();
    Ok((
        records.map_err(|error| error.to_string())?,
        notes.iter().map(ToString::to_string).collect(),
    ))
}

fn read(text: &str) -> Vec<Value> {
    let (records, notes) = read_with_notes(text, &Options::default())
        .unwrap_or_else(|error| panic!("{text}: {error}"));
    assert_eq!(notes, Vec::<String>::new(), "{text}");
    records
}

fn refused(text: &str) -> String {
    read_with_notes(text, &Options::default())
        .map(|(records, _)| panic!("{text}: {records:?}"))
        .unwrap_err()
}

/// The options for a type with these fields, which invites any others.
pub fn of_type(properties: Value) -> Options {
    with_schema(json!({"properties": properties, "additionalProperties": true}))
}

pub fn with_schema(schema: Value) -> Options {
    Options { schema: Some(Fields::of(&schema)), ..Options::default() }
}

pub fn accepting(doubt: Accept) -> Options {
    Options { accepted: vec![doubt], ..Options::default() }
}

fn skipping(lines: &[u64]) -> Options {
    Options { skipped: lines.iter().copied().map(Skip::Line).collect(), ..Options::default() }
}

fn kinds(of: &[(&str, Kind)]) -> BTreeMap<String, Kind> {
    of.iter().map(|(name, kind)| ((*name).to_owned(), *kind)).collect()
}

#[test]
fn table_columns_become_fields() {
    let records = read(
        "date,ISIN,price,volume\n2000-01-01,US5949181045,39.10,9200\n2000-02-01,007,28.5,-1\n",
    );
    let first =
        json!({"date": "2000-01-01", "ISIN": "US5949181045", "price": 39.1, "volume": 9200});
    assert_eq!(
        records,
        [first, json!({"date": "2000-02-01", "ISIN": "007", "price": 28.5, "volume": -1})]
    );
    assert!(read("a,b\n").is_empty() && read("").is_empty() && read("\n\n").is_empty());
}

#[test]
fn table_dialects_give_the_same_records() {
    let plain = "day,ticker,price,note\n2026-03-02,DEKA,41.20,\"yes, \"\"now\"\"\"\n\
                 2026-03-03,DEKA,41.5,x\n";
    let records = read(plain);
    assert_eq!(
        records[0],
        json!({"day": "2026-03-02", "ticker": "DEKA", "price": 41.2, "note": "yes, \"now\""})
    );
    let with = |separator: &str| {
        "day,ticker,price,note\n2026-03-02,DEKA,41.20,Q\n2026-03-03,DEKA,41.5,x\n"
            .replace(',', separator)
            .replace('Q', "\"yes, \"\"now\"\"\"")
    };
    let comma = with(";").replace("41.", "41,");
    let variants = [
        with(";"),
        with("\t"),
        with("|"),
        with(", "),
        comma.clone(),
        format!("sep=;\r\n{}", comma.replace('\n', "\r\n")),
        plain.replace('\n', "\r"),
        plain.replace('\n', "\n\n"),
        plain.replace('\n', ",\n"),
        plain.replace("x\n", "x\n,,,\n,,,"),
        format!("\u{feff}{plain}"),
        plain.trim_end().to_owned(),
    ];
    for variant in variants {
        assert_eq!(read(&variant), records, "{variant:?}");
    }
}

#[test]
fn identifiers_in_tables_stay_text() {
    assert_eq!(read("lot,qty\n4120e7,5\n9031f2,6\n")[0], json!({"lot": "4120e7", "qty": 5}));
    assert_eq!(read("cusip\n92343E102\n")[0], json!({"cusip": "92343E102"}));
    assert_eq!(read("id,b\n=\"0071\",1\n=\"0072\",2\n")[0], json!({"id": "0071", "b": 1}));
}

#[test]
fn column_type_note_names_the_cell_that_decided() {
    for (text, column, why) in [
        (
            "c,qty\n594918104,10\n037833100,20\n",
            "c",
            "\"c\" is text, as line 3 has \"037833100\"; use --number c",
        ),
        ("p,c\nA,0.25\nB,0.333333333333333333\n", "c", "as line 3 has \"0.333333333333333333\""),
        (
            "c,a\n3.1,x\n3.2,x\n3.10,x\n",
            "c",
            "as line 4 has \"3.10\", a number that is written differently above",
        ),
        (
            "c,a\n3.9,x\n3.10,x\n3.11,x\n",
            "c",
            "as line 3 has \"3.10\", as in a list of clauses or versions",
        ),
        ("c,a\n1.5e3,x\n7,x\n", "c", "as line 2 has \"1.5e3\""),
        ("c,a\n\"9,200\",x\n\"7,900\",x\n", "c", "as line 2 has \"9,200\""),
        ("c,a\n4.120E+01,x\n", "c", "as line 2 has \"4.120E+01\""),
        ("c;a\n100,00-;x\n250,00;x\n", "c", "as line 2 has \"100,00-\""),
        ("c;a\n12,00;x\n1.234,56;x\n", "c", "as line 3 has \"1.234,56\""),
    ] {
        let (records, notes) = read_with_notes(text, &Options::default()).unwrap();
        assert!(records.iter().all(|record| record[column].is_string()), "{records:?}");
        assert!(notes.len() == 1 && notes[0].contains(why), "{notes:?}");
    }
}

#[test]
fn fraction_that_may_be_a_whole_number_is_refused() {
    let text = "a;q\n1.1;1.200\n1.2;2.350\n";
    let said = refused(text);
    assert!(said.contains("\"1.200\" in column \"q\"") && said.contains("--decimal"), "{said}");

    let point = Options { decimal: Some(Decimal::Point), ..Options::default() };
    assert_eq!(read_with_notes(text, &point).unwrap().0[1]["q"], json!(2.35));
}

#[test]
fn decimal_commas_between_quotation_marks_are_text() {
    let (records, notes) =
        read_with_notes("item,price\nA,\"12,50\"\nB,\"3,20\"\n", &Options::default()).unwrap();
    assert_eq!(records[0]["price"], json!("12,50"));
    assert!(notes.len() == 1 && notes[0].contains("as line 2 has \"12,50\""), "{notes:?}");
    assert_eq!(
        read("pos,weight,price\n01.02.003,1.250,9.99\n01.02.004,2.500,3.20\n")[0]["weight"],
        json!(1.25)
    );
}

#[test]
fn missing_number_is_no_field_and_missing_text_is_empty() {
    assert_eq!(
        read("a,n\nx,1\n,\ny,\n,2\n"),
        [json!({"a": "x", "n": 1}), json!({"a": "y"}), json!({"a": "", "n": 2})]
    );
}

#[test]
fn column_types_can_be_given_by_name_or_schema() {
    let text = "c,n,open\n594918104,007,TRUE\n037833100,\"1,234.50\",false\n";
    let said = [("c", Kind::Text), ("n", Kind::Number), ("open", Kind::Boolean)];
    let expected = vec![
        json!({"c": "594918104", "n": 7, "open": true}),
        json!({"c": "037833100", "n": 1234.5, "open": false}),
    ];
    let schema = of_type(json!({
        "c": {"enum": ["a"]},
        "n": {"type": ["integer", "null"]},
        "open": {"type": "boolean"},
    }));
    for options in [Options { kinds: kinds(&said), ..Options::default() }, schema] {
        assert_eq!(read_with_notes(text, &options), Ok((expected.clone(), Vec::new())));
    }
    let unknown = Options { kinds: kinds(&[("cusip", Kind::Text)]), ..Options::default() };
    assert!(read_with_notes(text, &unknown).unwrap_err().contains("no column \"cusip\""));
    let number = Options { kinds: kinds(&[("c", Kind::Number)]), ..Options::default() };
    let refused = read_with_notes("c\n1\nabc\n", &number).unwrap_err();
    assert_eq!(refused, "f.csv: line 3: \"abc\" in column \"c\" is not a number");
}

#[test]
fn decimal_comma_is_used_only_if_unambiguous() {
    assert_eq!(read("t;p;q\nA;41,20;1,500\nB;7,5;2\n")[0], json!({"t": "A", "p": 41.2, "q": 1.5}));
    for ambiguous in ["t;p\nA;1,234\nB;2,500\n", "t;p\nA;1.234\nB;2.500\n", "t;p;q\nA;1,23;4.5\n"] {
        let said = refused(ambiguous);
        assert!(
            said.contains("line 2: ") && said.contains("--decimal") && said.contains("--text"),
            "{said}"
        );
    }
    let decimal = |decimal| Options { decimal: Some(decimal), ..Options::default() };
    let value = |options| read_with_notes("t;p\nA;1,234\n", &options).unwrap().0[0]["p"].clone();
    assert_eq!(value(decimal(Decimal::Comma)), json!(1.234));
    assert_eq!(value(decimal(Decimal::Point)), json!("1,234"));
    // Columns that are known to hold numbers decide it, too.
    let numbers = of_type(json!({"q": {"type": "number"}, "p": {"type": "number"}}));
    assert_eq!(
        read_with_notes("t;q;p\nA;9.200;41,20\n", &numbers).unwrap().0,
        [json!({"t": "A", "q": 9200, "p": 41.2})]
    );
    assert!(read_with_notes("t;q\nA;9.200\n", &numbers).unwrap_err().contains("--decimal"));
    // Some of their cells may have one meaning only, and decide about the others.
    let quantities = |text: &str| {
        let read = read_with_notes(text, &numbers);
        read.map(|(records, _)| {
            records.iter().map(|record| record["q"].to_string()).collect::<Vec<_>>()
        })
    };
    for (text, expected) in [
        ("t;q\nA;1,55\nB;1.500\nC;2,75\n", ["1.55", "1500", "2.75"]),
        ("t;q\nA;1.500\nB;1e3\nC;1 234,50\n", ["1500", "1000.0", "1234.5"]),
        ("t,q\nA,\"1,234.50\"\nB,1.500\nC,+7\n", ["1234.5", "1.5", "7"]),
        ("t,q\nA,\"1,55\"\nB,4.5\nC,7\n", ["1.55", "4.5", "7"]),
    ] {
        assert_eq!(quantities(text).unwrap(), expected, "{text}");
    }
    // Numbers of another column show that `1.234` may be 1234.
    for text in [
        "t\tp\tq\nA\t1.027,18\t1.234\n",
        "t;p;q;r\nA;1.027,18;1.234;3.1\n",
        "t,p,q\nA,\"1.027,18\",1.234\n",
    ] {
        assert!(
            refused(text).contains("line 2: \"1.234\" in column \"q\" can be read in two ways"),
            "{text}"
        );
    }
    assert_eq!(read("t,p,q\nA,\"see 4,5\",1.234\n")[0]["q"], json!(1.234));
    // With both signs in one column, nobody can say what `1.500` is.
    let said = quantities("t,q\nA,\"1,55\"\nB,4.5\nC,1.500\n").unwrap_err();
    assert!(
        said.contains("line 4: \"1.500\" in column \"q\"") && said.contains("--decimal"),
        "{said}"
    );
    let said = quantities("t,q\nA,1.55 %\n").unwrap_err();
    assert!(said.contains("\"1.55 %\"") && !said.contains("--decimal"), "{said}");
    let said = quantities("t;q\nA;12,50 EUR\n").unwrap_err();
    assert!(said.contains("remove the currency or unit") && !said.contains("--decimal"), "{said}");
}

#[test]
fn point_that_may_separate_thousands_is_refused_with_any_separator() {
    for text in
        ["t\tp\nA\t1.250\n", "t|p\nA|1.250\n", "t,p\n28.01.2026,1.250\n", "t,p\nA,1.250\nB,980\n"]
    {
        assert!(
            refused(text).contains("\"1.250\" in column \"p\" can be read in two ways"),
            "{text}"
        );
    }
    for text in [
        "t,p\n2026-01-28,1.250\n",
        "t,p\nA,1.250\nB,2\n",
        "t|p\nA|1.250\nB|0.980\n",
        "t,p\n28.01.2026,1.25\n",
    ] {
        assert_eq!(read(text)[0]["p"], json!(1.25), "{text}");
    }
}

#[test]
fn table_titles_are_skipped_and_totals_refused() {
    let table = "day,ticker,qty\n2026-03-02,DEKA,100\n2026-03-03,DEKA,50\n";
    for title in ["Trades,,\n", "Trades\n\n", "Trades,,\nMarch 2026,,\n,,\n"] {
        let (records, notes) =
            read_with_notes(format!("{title}{table}"), &Options::default()).unwrap();
        assert_eq!(records, read(table));
        assert!(notes[0].contains("line 1 is skipped as a title: \"Trades\""), "{notes:?}");
    }
    assert!(refused(&format!("Trades\n{table}")).contains("line 1: this is a single cell"));
    let names = "Name\nMüller, Hans\nMeier, Anna\n";
    assert!(refused(names).ends_with("if it names the only column, use --separator ';'"));
    let options = Options { separator: Some(b';'), ..Options::default() };
    assert_eq!(read_with_notes(names, &options).unwrap().0[0], json!({"Name": "Müller, Hans"}));
    let two = ["Total,,150\nAverage,,75\n", "Source: the exchange,,\nTimes are CET,,\n"];
    // The last record lacks a value, as the total does. In the second table, it also equals the sum
    // above it.
    for (last, total) in [(40, 75), (35, 70)] {
        let said = refused(&format!(
            "ticker,lot,qty,note\nT1,A1,10,x\nT2,A2,25,y\nT3,A3,{last},\nTotal,,{total},\n"
        ));
        assert!(said.contains("line 5: ") && said.contains("--skip 5 to"), "{said}");
    }
    for footing in [",,150\n", "Total,,150\n", "\nSource: the exchange,,\n"].into_iter().chain(two)
    {
        let said = refused(&format!("{table}{footing}"));
        assert!(said.contains("looks like a total") && said.contains("--skip "), "{said}");
        assert!(
            said.contains("line 4: ") || footing.starts_with('\n'),
            "the first of them: {said}"
        );
    }
    // Where other records lack a value, too, the last one may be a record.
    let lacking = "ticker,price,qty\nDEKA,4,100\nVOD,,50\nVOD,5,70\nAll,,220\n";
    assert!(refused(lacking).contains("line 5: \"All\" looks like a total"));
    assert_eq!(read_with_notes(lacking, &accepting(Accept::Totals)).unwrap().0.len(), 4);
    assert_eq!(read(&lacking.replace("220", "221")).len(), 4);
    // It may also have a value in each column.
    for text in ["who,due\nA,5\nB,6\nC,7\nAll,18\n", "who,due,open\nA,5,1\nB,6,2\nAll,11,3\n"] {
        assert!(refused(text).contains("\"All\" looks like a total"), "{text}");
    }
    assert_eq!(read("lot,kg,due\nL-1,100,1\nL-2,200,2\nL-3,300,3\n").len(), 3);
    assert_eq!(read("who,due\nA,1\nB,2\nC,3\n").len(), 3);
    let rows = Options { rows: Some((2, Some(4))), ..Options::default() };
    assert_eq!(
        read_with_notes(format!("Trades\n{table}Total,,150\n"), &rows).unwrap().0,
        read(table)
    );
}

#[test]
fn total_is_known_by_its_label_and_by_amounts() {
    let broker = "Date,Action,Amount\n03/02/2026,Buy,\"-$1,200.00\"\n03/03/2026,,$2.50\n\
                  03/04/2026,Sell,$40.00\n";
    for total in ["Total,,\"-$1,157.50\"\n", ",,\"($1,157.50)\"\n"] {
        assert!(refused(&format!("{broker}{total}")).contains("use --skip 5 to"), "{total}");
    }
    assert!(
        refused("wer;Betrag\nA;1.200,50\nB;2.000\nSumme:;3.200,50\n")
            .contains("line 4: \"Summe:\" looks like a total")
    );
    // A firm may have this name.
    assert!(refused("who,due\nA,5\nTotal SE,6\n").contains("--accept totals"));
    assert_eq!(read("who,due\nA,5\nTotal SE,6\nB,1\n").len(), 3);
    assert_eq!(read("id,due,note\nSUM-1,5,x\nSUM-2,5,\nSUM-3,1,y\n").len(), 3);
    // A choice of rows says nothing about those within it.
    for rows in [Some((1, None)), Some((1, Some(3)))] {
        let options = Options { rows, ..Options::default() };
        assert!(read_with_notes("who,due\nA,5\nTotal,5\n", &options).is_err());
    }
    assert_eq!(read("lot,who,note\nx001,A,x\nx002,Total,y\nx003,C,\n").len(), 3);
}

#[test]
fn columns_can_be_named_in_place_of_a_heading() {
    let named = |text: &str, names: &str, rows| {
        read_with_notes(
            text,
            &Options { names: crate::names::split(names), rows, ..Options::default() },
        )
    };
    let bank = "02.03.2026;A-17;5\n03.03.2026;A-18;6\n";
    let records = vec![
        json!({"day": "02.03.2026", "no": "A-17", "kg": 5}),
        json!({"day": "03.03.2026", "no": "A-18", "kg": 6}),
    ];
    assert_eq!(named(bank, "day,no,kg", None), Ok((records.clone(), Vec::new())));
    assert!(
        named("a,b\n", "x", None)
            .unwrap_err()
            .ends_with("line 1: 2 cells where --names has 1 columns")
    );
    assert!(named(bank, "day,no,no", None).unwrap_err().ends_with("such as --names 'day,no,no 3'"));
    for heading in ["Datum;Nr;Menge\n", "DAY;1;2\n"] {
        let headed = format!("{heading}{bank}");
        assert!(
            named(&headed, "day,no,kg", None)
                .unwrap_err()
                .ends_with("--rows 2- without this line, --rows 1- with it")
        );
        assert_eq!(named(&headed, "day,no,kg", Some((2, None))), Ok((records.clone(), Vec::new())));
    }
    assert!(
        named("a,b\nc,d\n", "x,y", None)
            .unwrap_err()
            .ends_with("use --rows 2- without it, or --rows 1- with it")
    );
    assert_eq!(named("a,b\nc,d\n", "x,y", Some((1, None))).unwrap().0.len(), 2);

    // As brokers export them. The refusal has the flags that read the file.
    let broker = "\"Price, net\",,Cur.,Cur.,\n5,EUR,BTC,ETH,\n";
    assert!(
        refused(broker).ends_with(r"use --rows 2- --names 'Price\, net,column 2,Cur.,Cur. 4,'"),
        "{}",
        refused(broker)
    );
    let (records, _) =
        named(broker, r"Price\, net,column 2,Cur.,Cur. 4,", Some((2, None))).unwrap();
    assert_eq!(
        records,
        [json!({"Price, net": 5, "column 2": "EUR", "Cur.": "BTC", "Cur. 4": "ETH"})]
    );
    let half = Options { kinds: kinds(&[("Price", Kind::Number)]), ..Options::default() };
    assert!(
        read_with_notes("\"Price, net\",b\n5,x\n", &half)
            .unwrap_err()
            .ends_with(r"is written 'Price\, net'")
    );
}

#[test]
fn row_of_units_below_the_heading_is_refused() {
    let rows = "A,39.81,9200\nB,36.35,7900\n";
    let said = refused(&format!("lot,price,weight\n,$,kg\n{rows}"));
    assert!(
        said.contains("line 2: looks like a second heading")
            && said.contains("--skip 2 without it"),
        "{said}"
    );
    assert!(
        read_with_notes(format!("lot,price,weight\nC,n/a,n/a\n{rows}"), &Options::default())
            .is_ok()
    );
}

#[test]
fn table_without_a_heading_is_refused() {
    for value in [
        "02.03.2026",
        "3/2/26 9:30 AM",
        "2026-03-02T09:30:00Z",
        "2-Mar-2026",
        "Mar 2, 2026",
        "09:30",
        "$5.50",
        "1.200,50",
    ] {
        let said = refused(&format!("Hamburg,\"{value}\"\nBremen,\"{value}\"\n"));
        assert!(
            said.contains(&format!("line 1: {value:?} appears where")) && said.contains("--names"),
            "{said}"
        );
    }
    assert!(refused("2.3.26;A;1\n3.3.26;B;2\n4.3.26;C;3\nSumme;;6\n").contains("add a heading"));
    assert!(refused("A-17,Hamburg\nB-180,Kiel\n").contains("\"A-17\" may be a value"));
    assert_eq!(read("t,31.01.2026,95%,Q1\nA,5.5,7,8\n").len(), 1);
    assert!(refused("2026-03-02,DEKA,39.1\n2026-03-03,DEKA,39.2\n").contains("add a heading"));
    assert!(refused("1,2\n3,4\n").contains("add a heading"));
    assert!(refused("Alice,Berlin,30\nBob,Paris,41\n").contains("\"30\" appears where"));
    assert!(refused("2026-01-02,Rent,-500.50\n").contains("add a heading"));
    // Years can be names, and so can dates above amounts.
    let years = "country,2023,2024\nDE,1,2\n";
    assert!(refused(years).ends_with("if this is the heading, use --rows 1-"));
    for options in
        [Options { rows: Some((1, None)), ..Options::default() }, of_type(json!({"country": {}}))]
    {
        let (records, _) = read_with_notes(years, &options).unwrap();
        assert_eq!(records, [json!({"country": "DE", "2023": 1, "2024": 2})]);
    }
    assert_eq!(read("t,2026-01-31\nA,5.5\n")[0], json!({"t": "A", "2026-01-31": 5.5}));
    assert!(refused("DEKA,buy\nVOD,sell\nBMW,buy\n").contains("\"buy\" may be a value"));
}

#[test]
fn malformed_table_is_refused_with_the_line() {
    for (text, said) in [
        ("a,b\n1,2\n3\n4,5\n", "f.csv: line 3: 1 cells where the heading has 2 columns"),
        ("a,b\n1,2,x\n", "f.csv: line 2: 3 cells where the heading has 2 columns"),
    ] {
        assert_eq!(refused(text), said);
    }
    assert!(
        refused("a,b,\n1,2,x\n")
            .starts_with("f.csv: line 2: \"x\" is in a column without a name. ")
    );
    assert!(
        refused("a,b,a\n1,2,3\n")
            .starts_with("f.csv: line 1: two columns have the name \"a\", so one would be lost. ")
    );
    assert!(
        refused("name,note\nAnn,\"left open\nBob,x\nCat,y\n")
            .starts_with("f.csv: line 2: the quotation")
    );
}

#[test]
fn table_that_is_not_utf8_needs_its_encoding() {
    let text = b"day,name\n2026-03-01,Weber\n2026-03-02,M\xfcller\n";
    let said = read_with_notes(text, &Options::default()).unwrap_err();
    assert!(said.contains(r#"line 3: it is not UTF-8 text, and as windows-1252"#), "{said}");

    let options = Options { encoding: Some(encoding_rs::WINDOWS_1252), ..Options::default() };
    let (records, notes) = read_with_notes(text, &options).unwrap();
    assert_eq!((&records[1]["name"], notes.len()), (&json!("Müller"), 0));
}

#[test]
fn titles_do_not_hide_the_separator() {
    let table = "ISIN;price;qty\nDE0007164600;27,18;100\nUS5949181045;39,10;200\n";
    let (records, notes) =
        read_with_notes(format!("Trades of 2026\n\n{table}"), &Options::default()).unwrap();
    assert_eq!(records, read(table));
    assert!(notes[0].contains("as a title"), "{notes:?}");
}

#[test]
fn refused_rows_are_listed_up_to_a_limit() {
    let text = format!("a,b\n1,2\n{}", "1\n".repeat(30));
    let mut source = Cursor::new(text);
    let Err(RecordError::Several { faults, .. }) =
        crate::look(&mut source, "f", Format::Table, &Options::default())
    else {
        panic!("rows are refused")
    };
    assert_eq!((faults.listed.len(), faults.more, faults.listed[0].0), (20, 10, Place::Line(3)));
}

#[test]
fn subtotals_are_refused_until_they_are_skipped_or_accepted() {
    for subtotal in ["Subtotal,,350", ",,350", "D-9,Subtotal,350", "id,text,amount"] {
        let text = format!(
            "id,text,amount\nD-1,March,100\nD-2,March,250\n{subtotal}\nD-3,April,50\nD-4,April,10\n"
        );
        let said = refused(&text);
        assert!(said.contains("line 4: ") && said.contains("use --skip 4 to"), "{said}");

        let (records, _) = read_with_notes(&text, &skipping(&[4])).unwrap();
        let amounts = records.iter().map(|record| record["amount"].as_u64().unwrap());
        assert_eq!(amounts.sum::<u64>(), 410);
    }
    let firm = "who,lot,due\nA,x,5\nTotal SE,,5\nB,y,6\n";
    assert_eq!(read_with_notes(firm, &accepting(Accept::Totals)).unwrap().0.len(), 3);
}

#[test]
fn subtotal_may_repeat_its_group() {
    for label in ["Total for the day", ""] {
        let text = format!(
            "day,account,amount\n2026-03-01,A,10\n2026-03-01,B,20\n2026-03-01,{label},30\n\
             2026-03-02,A,5\n2026-03-02,B,6\n2026-03-02,{label},11\n"
        );
        assert!(refused(&text).contains("use --skip 4,7 to"), "{}", refused(&text));
    }
    let rents =
        "day,debit,credit\n2026-03-01,800,\n2026-03-01,,5\n2026-03-01,800,\n2026-03-02,1,\n";
    assert_eq!(read(rents).len(), 4);
}

#[test]
fn each_subtotal_is_found_in_any_language() {
    let table = "name;amount\nNord;10\nNord;20\nNord Ergebnis;30\nSued;5\nSued Ergebnis;5\n\
                 Gesamtergebnis;35\n";
    assert!(refused(table).contains("use --skip 4,6"), "{}", refused(table));
    for (skipped, next) in [(&[4][..], "line 6: "), (&[4, 6], "line 7: ")] {
        let said = read_with_notes(table, &skipping(skipped)).unwrap_err();
        assert!(said.contains(next), "{said}");
    }
    assert_eq!(read_with_notes(table, &skipping(&[4, 6, 7])).unwrap().0.len(), 3);
    assert_eq!(read("name,qty\nShirt,1\nShirt XL,1\nShirt XL blue,5\n").len(), 3);
}

#[test]
fn dollars_that_would_be_read_with_a_decimal_comma_are_refused() {
    let options = of_type(json!({"price": {"type": "number"}, "kg": {"type": "number"}}));
    let read = |price| read_with_notes(format!("price;kg\n{price};2,5\n"), &options);
    assert!(read("$1,250").unwrap_err().contains("--decimal point"));
    assert_eq!(read("1,250"), Ok((vec![json!({"price": 1.25, "kg": 2.5})], Vec::new())));
}

#[test]
fn tab_after_a_quoted_cell_is_padding() {
    let text = "Booked,Text,Sum\n2026-02-02,Rent,\"-1,800.00\"\t\n2026-02-03,Wages,\"9.50\"\t\n";
    let (records, _) = read_with_notes(text, &of_type(json!({"Sum": {"type": "number"}}))).unwrap();
    assert_eq!(records[0], json!({"Booked": "2026-02-02", "Text": "Rent", "Sum": -1800.0}));
}

#[test]
fn refusal_of_a_vast_table_or_cell_is_short() {
    let wide = vec!["a"; 100_000].join(",");
    assert!(refused(&wide).contains("line 1: a table is limited to 2000 columns"));

    let long = format!("kg\n{}\n", "x".repeat(1_000_000));
    let said = read_with_notes(long, &of_type(json!({"kg": {"type": "number"}}))).unwrap_err();
    assert!(said.len() < 1_500 && said.ends_with("in column \"kg\" is not a number"));
}

#[test]
fn json_has_no_lines_to_skip() {
    let looked = crate::look(&mut Cursor::new("{}\n{}\n"), "f", Format::JsonLines, &skipping(&[2]));
    assert!(looked.err().unwrap().to_string().contains("only to tables"));
}
