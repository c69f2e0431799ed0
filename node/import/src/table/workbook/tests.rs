use std::io::{Cursor, Write as _};

use serde_json::{Value, json};
use zip::{CompressionMethod, ZipWriter, write::SimpleFileOptions};

use super::Book;
use crate::{
    Accept, Format, Options, Skip,
    table::tests::{accepting, of_type, told},
};

fn zipped(parts: &[(&str, &str)]) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in parts {
        zip.start_file(
            *name,
            SimpleFileOptions::default().compression_method(CompressionMethod::Stored),
        )
        .unwrap();
        zip.write_all(content.as_bytes()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// A workbook whose only sheet has the heading `a`, and the rows below it. Style 1 has the format.
fn xlsx(settings: &str, format: &str, rows: &str) -> Vec<u8> {
    xlsx_with_formats(settings, &[format], rows)
}

/// The styles from 1 on have the formats: codes, or such as `built-in 7`.
fn xlsx_with_formats(settings: &str, codes: &[&str], rows: &str) -> Vec<u8> {
    let relation = |kind, target| {
        format!(
            r#"<Relationships><Relationship Id="r" Type="/relationships/{kind}" Target="{target}"/></Relationships>"#
        )
    };
    let mut formats = String::new();
    let mut styles = String::from("<xf/>");
    for (id, code) in (164..).zip(codes) {
        if let Some(built_in) = code.strip_prefix("built-in ") {
            styles += &format!(r#"<xf numFmtId="{built_in}"/>"#);
            continue;
        }
        let code = quick_xml::escape::escape(*code);
        formats += &format!(r#"<numFmt numFmtId="{id}" formatCode="{code}"/>"#);
        styles += &format!(r#"<xf numFmtId="{id}"/>"#);
    }
    let heading = r#"<row><c t="str"><v>a</v></c></row>"#;
    zipped(&[
        ("_rels/.rels", &relation("officeDocument", "xl/workbook.xml")),
        ("xl/_rels/workbook.xml.rels", &relation("worksheet", "s.xml")),
        (
            "xl/workbook.xml",
            &format!(r#"<workbook>{settings}<sheet name="S" r:id="r"/></workbook>"#),
        ),
        (
            "xl/styles.xml",
            &format!(
                "<styleSheet><numFmts>{formats}</numFmts><cellXfs>{styles}</cellXfs></styleSheet>"
            ),
        ),
        ("xl/s.xml", &format!("<worksheet><sheetData>{heading}{rows}</sheetData></worksheet>")),
    ])
}

/// The records of a sheet, and the notes about it.
fn read(bytes: &[u8], book: Book, sheet: Option<&str>) -> Result<(Value, String), String> {
    read_by(bytes, book, &Options { sheet: sheet.map(Into::into), ..Options::default() })
}

fn read_by(bytes: &[u8], book: Book, options: &Options) -> Result<(Value, String), String> {
    let looked = crate::look(&mut Cursor::new(bytes), "f", Format::Workbook(book), options);
    let (looked, notes) = looked.map_err(told)?;
    let records = looked.records(std::io::empty()).map(|record| record.unwrap().value).collect();
    Ok((records, notes.iter().map(|note| format!("{note}\n")).collect()))
}

fn value(settings: &str, format: &str, number: f64) -> Result<Value, String> {
    let book = xlsx(settings, format, &format!(r#"<row><c s="1"><v>{number}</v></c></row>"#));
    read(&book, Book::Xlsx, None).map(|(records, _)| records[0]["a"].clone())
}

#[test]
fn unit_in_a_format_makes_no_date() {
    let units = [
        "#,##0.00 EUR",
        "0.00 USD",
        "CHF #,##0",
        "0 mm",
        "0.0 kg",
        "0 days",
        "Rs.0.00",
        "General h",
    ];
    for format in units.into_iter().chain([
        "Standard",
        "0.0E+00",
        r#"[Red]0" h""#,
        "[$SEK-41D] 0",
        "[>100]0;yyyy",
        "@",
    ]) {
        assert_eq!(value("", format, 1234.5), Ok(json!(1234.5)), "{format}");
    }
}

#[test]
fn dates_and_times_are_those_that_spreadsheets_show() {
    for (format, number, shown) in [
        ("yyyy-mm-dd", -4623.0, "1887-05-04"),
        ("yyyy-mm-dd", -693_593.0, "0001-01-01"),
        ("d.m.yy h:mm", -4623.25, "1887-05-03T18:00:00"),
        ("yyyy-mm-dd", 1.0, "1900-01-01"),
        ("yyyy-mm-dd", 59.0, "1900-02-28"),
        ("mmm", 61.0, "1900-03-01"),
        ("d/m;@", 2_958_465.0, "9999-12-31"),
        ("yyyy-mm-ddThh:mm:ss.000+00:00", 46_083.5, "2026-03-02T12:00:00"),
        (r#"[=0]"";yyyy-mm-dd"#, 46_083.0, "2026-03-02"),
        ("[<1]0.0;yyyy-mm-dd", 46_083.0, "2026-03-02"),
        ("hh:mm", 46_083.25, "2026-03-02T06:00:00"),
        ("hh:mm", 1.25, "30:00:00"),
        ("h:mm AM/PM", -0.25, "-06:00:00"),
        ("[h]", 2_000.0, "48000:00:00"),
    ] {
        assert_eq!(value("", format, number), Ok(json!(shown)), "{number} as {format}");
    }
    let of_1904 = r#"<workbookPr date1904="1"/>"#;
    assert_eq!(
        [41.0, -1.0].map(|day| value(of_1904, "d-m-yy", day).unwrap()),
        ["1904-02-11", "1903-12-31"]
    );
}

#[test]
fn number_that_is_no_date_is_refused() {
    let libreoffice = r#"<fileVersion appName="Calc"/>"#;
    for (settings, number) in
        [("", 20_260_302.0), ("", 2_958_466.0), ("", -693_594.0), ("", 60.0), (libreoffice, 42.0)]
    {
        assert!(
            value(settings, "yyyy-mm-dd", number).unwrap_err().starts_with("f: line 2: "),
            "{number}"
        );
    }
    assert!(value("", "[h]:mm", 1e300).unwrap_err().contains("too large"));
}

#[test]
fn formula_that_nobody_computed_is_refused() {
    let book = |settings: &str, results: [&str; 2]| {
        let rows = results.map(|result| format!("<row><c><f>B1*2</f><v>{result}</v></c></row>"));
        xlsx(settings, "0", &rows.concat())
    };
    let with = |settings, results| read(&book(settings, results), Book::Xlsx, None);
    let on_load = r#"<calcPr fullCalcOnLoad="1"/>"#;
    assert!(
        with(on_load, ["0", "0"])
            .unwrap_err()
            .starts_with("f: line 2: a formula has no computed result")
    );
    assert!(
        with("", ["4", ""]).unwrap_err().starts_with("f: line 3: a formula has no computed result"),
        "below all values"
    );
    // The program has computed them itself; or another one has converted the file, and kept its
    // zeros.
    for (settings, results) in [(on_load, ["0", "4"]), ("", ["0", "0"])] {
        let said = with(settings, results).unwrap_err();
        assert!(said.contains(r#"line 2: the formula in column "a" may not have been"#), "{said}");
        let accepted = read_by(&book(settings, results), Book::Xlsx, &accepting(Accept::Formulas));
        assert_eq!(accepted.unwrap().0[0]["a"], 0);
    }
    assert_eq!(with("", ["0", "4"]), Ok((json!([{"a": 0}, {"a": 4}]), String::new())));
}

#[test]
fn hidden_sheet_is_read_only_by_its_name() {
    let book = xlsx("", "0", "<row><c><v>1</v></c></row>");
    assert!(read(&book, Book::Xlsx, Some("T")).unwrap_err().ends_with("use --sheet NAME, of: S"));
    for (book, bytes) in [
        (Book::Xlsx, &include_bytes!("../samples/hidden.xlsx")[..]),
        (Book::Ods, include_bytes!("../samples/hidden.ods")),
    ] {
        let said = read(bytes, book, None).unwrap_err();
        assert_eq!(
            said,
            "f: no visible sheet has cells; to submit a hidden one, use --sheet NAME, of: Orders, \
             Rates (hidden)"
        );

        let said = read(bytes, book, Some("Rates")).unwrap_err();
        for doubt in ["line 4: this row and 1 more are hidden", "column \"discount\" is hidden"] {
            assert!(said.contains(doubt), "{said}");
        }

        let options = Options { sheet: Some("Rates".into()), ..accepting(Accept::Hidden) };
        let (all, _) = read_by(bytes, book, &options).unwrap();
        assert_eq!(all[1], json!({"partner": "Birch", "discount": 0.2, "place": "Kiel"}));

        let options = Options { skipped: [Skip::Hidden].into(), accepted: Vec::new(), ..options };
        let (shown, _) = read_by(bytes, book, &options).unwrap();
        assert_eq!(shown.as_array().unwrap().len() + 2, all.as_array().unwrap().len());
        assert!(!shown.to_string().contains("discount"), "{shown}");
    }
}

#[test]
fn xls_has_its_formats_and_its_hidden_cells() {
    let bytes = include_bytes!("../samples/lots.xls");
    let said = read(bytes, Book::Xls, None).unwrap_err();
    for doubt in ["line 1: column \"cost\" is hidden", "line 3: this row is hidden"] {
        assert!(said.contains(doubt), "{said}");
    }

    let options = |currency| Options {
        skipped: [Skip::Hidden].into(),
        accepted: vec![Accept::Percent],
        ..of_type(json!({"rate": in_unit("%"), "fee": in_unit(currency)}))
    };
    let (records, _) = read_by(bytes, Book::Xls, &options("EUR")).unwrap();
    let lot =
        |lot, day, kg: Value| json!({"lot": lot, "day": day, "kg": kg, "rate": 19, "fee": 2.5});
    assert_eq!(
        records,
        json!([lot("00071", "2026-03-02", json!(500)), lot("00073", "2026-03-04", json!(12.5))])
    );

    let looked =
        crate::look(&mut Cursor::new(bytes), "f", Format::Workbook(Book::Xls), &options("USD"));
    let first = looked.unwrap().0.records(std::io::empty()).next().unwrap();
    assert!(first.unwrap_err().to_string().contains("an amount in \"€\""));
}

#[test]
fn workbook_costs_what_its_cells_do_and_has_limits() {
    let stray = |at: &str| {
        let rows = format!(r#"<row><c><v>1</v></c></row><row><c r="{at}"><v>7</v></c></row>"#);
        xlsx("", "0", &rows)
    };
    // The rectangle around these cells is beyond calamine's own limit.
    let options = Options { rows: Some((1, Some(2))), ..Options::default() };
    assert_eq!(read_by(&stray("ZZ1048576"), Book::Xlsx, &options).unwrap().0, json!([{"a": 1}]));
    assert!(read(&stray("ZZ1048576"), Book::Xlsx, None).unwrap_err().contains("line 1048576: "));
    assert!(read(&stray("XFD9"), Book::Xlsx, None).unwrap_err().contains("row 9 and column 16384"));

    let huge = format!(r#"<row><c t="str"><v>{}</v></c></row>"#, "x".repeat(2 << 20));
    assert!(read(&xlsx("", "0", &huge), Book::Xlsx, None).unwrap_err().ends_with("shorten it"));

    let repeated = |rows: u32, text: &str| {
        let cell = format!(
            r#"<table:table-cell table:number-columns-repeated="1000" office:value-type="string" office:string-value="{text}"/>"#
        );
        let row = format!(
            r#"<table:table-row table:number-rows-repeated="{rows}">{cell}</table:table-row>"#
        );
        let content = format!(r#"<table:table table:name="S">{row}</table:table>"#);
        read(&zipped(&[("content.xml", &content)]), Book::Ods, None).unwrap_err()
    };
    assert!(repeated(90_000, "x").contains("more than 5000000 cells"));
    assert!(repeated(100, &"x".repeat(10_000)).contains("256 MiB when unpacked"));
}

#[test]
fn archive_is_read_by_its_directory_unless_a_part_is_damaged() {
    let mut book = xlsx("", "0", "<row><c><v>71</v></c></row>");
    // The time in the header of the first entry.
    book[10] ^= 1;
    assert_eq!(read(&book, Book::Xlsx, None).unwrap().0, json!([{"a": 71}]));
    let digit = book.windows(5).position(|bytes| bytes == b"<v>71").unwrap() + 3;
    book[digit] = b'8';
    for (bytes, why) in [
        (&book[..], "checksum"),
        (b"a,b\n1,2\n", "Zip"),
        (b"\xd0\xcf\x11\xe0", "the old format .xls"),
    ] {
        let said = read(bytes, Book::Xlsx, None).unwrap_err();
        assert!(said.contains(why) && said.ends_with("save it as .xlsx, .ods or CSV"), "{said}");
    }
}

#[test]
fn workbook_cells_without_a_result_are_refused() {
    let read = |sheet: &str| {
        let mut source = Cursor::new(&include_bytes!("../samples/formats.xlsx")[..]);
        let options = Options { sheet: Some(sheet.into()), ..Options::default() };
        let (looked, _) = crate::look(&mut source, "f", Format::Workbook(Book::Xlsx), &options)
            .map_err(|e| e.to_string())?;
        Ok::<_, String>(
            looked
                .records(source)
                .map(|record| record.unwrap().value["sort"].clone())
                .collect::<Vec<_>>(),
        )
    };
    assert!(read("formula").unwrap_err().contains("line 2: a formula has no computed result"));
    assert!(read("day").unwrap_err().contains("line 2: a date is 0"));
    assert_eq!(read("codes").unwrap(), ["04-00-04", "123-45-67"], "as displayed");
}

#[test]
fn rows_that_are_left_out_of_a_workbook_may_have_errors() {
    let read = |rows| {
        let mut source = Cursor::new(&include_bytes!("../samples/average.xlsx")[..]);
        let options = Options { rows, ..Options::default() };
        let (looked, _) = crate::look(&mut source, "f", Format::Workbook(Book::Xlsx), &options)
            .map_err(|e| e.to_string())?;
        Ok::<_, String>(
            looked
                .records(source)
                .map(|record| record.unwrap().value["qty"].clone())
                .collect::<Vec<_>>(),
        )
    };
    assert!(read(None).unwrap_err().contains("line 4: a formula has no computed result"));
    assert_eq!(read(Some((1, Some(3)))).unwrap(), [100, 50]);
}

#[test]
fn workbook_hours_and_midnight_are_read_as_displayed() {
    for (format, bytes) in [
        (Book::Xlsx, &include_bytes!("../samples/hours.xlsx")[..]),
        (Book::Ods, include_bytes!("../samples/hours.ods")),
    ] {
        let mut source = Cursor::new(bytes);
        let (looked, _) =
            crate::look(&mut source, "f", Format::Workbook(format), &Options::default()).unwrap();
        let records: Vec<Value> =
            looked.records(source).map(|record| record.unwrap().value).collect();
        let row = |who, balance, week, at, code| {
            json!({
                "who": who,
                "balance": balance,
                "week": week,
                "read at": at,
                "code": code,
            })
        };
        assert_eq!(
            records,
            [
                row("Ann", "-02:30:00", "25:00:00", "2026-03-02T23:00:00", "D-01067"),
                row("Bob", "24:00:00", "06:00:00", "2026-03-03T00:00:00", "D-80331"),
            ],
            "{format:?}"
        );
    }
}

#[test]
fn workbook_cells_are_read_as_displayed() {
    for (format, bytes, lot, open) in [
        (Book::Xlsx, &include_bytes!("../samples/trades.xlsx")[..], json!("00071"), json!(true)),
        // For .ods, the library gives values without their format.
        (Book::Ods, &include_bytes!("../samples/trades.ods")[..], json!(71), json!(1)),
    ] {
        let mut source = Cursor::new(bytes);
        let looked = crate::look(&mut source, "f", Format::Workbook(format), &Options::default());
        let (looked, notes) = looked.unwrap_or_else(|error| panic!("{format:?}: {error}"));
        let records: Vec<Value> =
            looked.records(source).map(|record| record.unwrap().value).collect();
        let first = json!({
            "day": "2026-03-02",
            "time": "09:30:00",
            "cusip": "92343E102",
            "lot": lot,
            "price": 41.2,
            "qty": 100,
            "open": open,
            "at": "2026-03-02T09:30:15",
        });
        assert_eq!((records.len(), &records[0]), (2, &first), "{format:?}");
        assert!(notes[0].to_string().contains("as a title: \"Trades of March\""), "{notes:?}");
    }
}

/// A column of amounts in these currencies. The archive has no other entry than its content.
fn bare_ods(currencies: [&str; 2]) -> Vec<u8> {
    let row = |cell: &str| {
        format!(
            r#"<table:table-row><table:table-cell table:number-columns-repeated="2"/><table:table-cell {cell}/></table:table-row>"#
        )
    };
    let heading = row(r#"office:value-type="string" office:string-value="a""#);
    let rows =
        currencies.map(|one| row(&format!(r#"office:value="5" office:currency="{one}""#))).concat();
    zipped(&[(
        "content.xml",
        &format!(r#"<table:table table:name="S">{heading}{rows}</table:table>"#),
    )])
}

#[test]
fn ods_needs_no_mimetype_or_manifest() {
    assert_eq!(
        read(&bare_ods(["EUR"; 2]), Book::Ods, None).unwrap().0,
        json!([{"a": 5}, {"a": 5}])
    );
}

#[test]
fn currencies_in_formats_may_not_be_mixed() {
    let said = read(&bare_ods(["EUR", "CHF"]), Book::Ods, None).unwrap_err();
    assert!(
        said.contains(r#"line 3: column "a" has an amount in "CHF", but one in "EUR""#),
        "{said}"
    );
    let options =
        Options { kinds: [("a".into(), crate::Kind::Number)].into(), ..Options::default() };
    for (format, is_mixed) in [
        ("[$€-407]0.00", false),
        ("0.00 \"EUR\"", false),
        ("[$-409]0;[$-409]-0", false),
        ("\"$\"0.00", true),
        ("[$$-409]0", true),
        ("0 [$CHF]", true),
    ] {
        let book = xlsx(
            "",
            format,
            r#"<row><c s="1"><v>5</v></c></row><row><c t="str"><v>€7</v></c></row>"#,
        );
        let error =
            crate::look(&mut Cursor::new(book), "f", Format::Workbook(Book::Xlsx), &options).err();
        assert_eq!(
            error.map(|error| error.to_string().contains("currency")),
            is_mixed.then_some(true),
            "{format}"
        );
    }
}

#[test]
fn long_code_that_was_stored_as_a_number_is_refused() {
    let book = xlsx(
        "",
        "0",
        "<row><c><v>4012345678901</v></c></row><row><c><v>3.40123456789012E+17</v></c></row>",
    );
    let options = Options { kinds: [("a".into(), crate::Kind::Text)].into(), ..Options::default() };
    let (layout, _) =
        crate::look(&mut Cursor::new(book), "f", Format::Workbook(Book::Xlsx), &options).unwrap();
    let mut records = layout.records(std::io::empty());
    assert_eq!(records.next().unwrap().unwrap().value, json!({"a": "4012345678901"}));
    assert!(records.next().unwrap().unwrap_err().to_string().contains("only 15 digits"));
}

#[test]
fn amount_that_a_workbook_may_have_altered_is_refused() {
    let euros = json!({"type": "number", "x-unit": "EUR"});
    let decimal = json!({"type": "string", "format": "decimal"});
    for (field, format, number, expected) in [
        (&euros, "0.00", "0.30000000000000004", "ROUND"),
        (&euros, "0 [$CHF]", "5", "its unit is"),
        (&decimal, "0.00", "-1234567890123450000", "only 15 digits"),
        (&json!({"type": "number"}), "0", "9007199254740993", "only 15 digits"),
    ] {
        let book = xlsx("", format, &format!(r#"<row><c s="1"><v>{number}</v></c></row>"#));
        let options = of_type(json!({"a": field}));
        let (layout, _) =
            crate::look(&mut Cursor::new(book), "f", Format::Workbook(Book::Xlsx), &options)
                .unwrap();
        let said = layout.records(std::io::empty()).next().unwrap().unwrap_err().to_string();
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn formula_is_read_as_the_spreadsheet_shows_it() {
    let read = |field: &Value, result: f64| {
        let book =
            xlsx("", "0.00", &format!(r#"<row><c s="1"><f>B1*C1</f><v>{result}</v></c></row>"#));
        let options = of_type(json!({"a": field}));
        let (layout, _) =
            crate::look(&mut Cursor::new(book), "f", Format::Workbook(Book::Xlsx), &options)
                .unwrap();
        layout.records(std::io::empty()).next().unwrap().map(|record| record.value["a"].clone())
    };
    let dollars = json!({"type": "number", "x-unit": "USD"});
    let number = json!({"type": "number"});
    for (field, result, expected) in [
        (&dollars, 100.0 * 19.99, json!(1999)),
        (&dollars, 1234.56 - 1200.0, json!(34.56)),
        (&dollars, 1000.1 - 1000.0, json!(0.1)),
        (&dollars, 1999.0 - 0.004, json!(1998.996)),
        (&dollars, 123_456_789_012.34_f64.next_up(), json!(123_456_789_012.34)),
        (&json!({"type": "string", "format": "decimal"}), -0.1 - 0.2, json!("-0.3")),
        (&json!({"type": "integer"}), 1.1 * 100.0, json!(110)),
        (&number, 3.0 * 1.1, json!(3.3)),
        (&number, 1.0 / 3.0, json!(1.0 / 3.0)),
    ] {
        assert_eq!(read(field, result).unwrap(), expected);
    }
    for inexact in [100.0 / 3.0, 1e14 + 0.25] {
        assert!(read(&dollars, inexact).unwrap_err().to_string().contains("ROUND"), "{inexact}");
    }
}

/// The values of a field whose column has these numbers, all in one format.
fn in_field(field: Value, format: &str, numbers: &[f64]) -> Result<Value, String> {
    let row = |number| format!(r#"<row><c s="1"><v>{number}</v></c></row>"#);
    let rows: String = numbers.iter().map(row).collect();
    of_field(field, &xlsx("", format, &rows), Book::Xlsx)
}

fn of_field(field: Value, bytes: &[u8], book: Book) -> Result<Value, String> {
    accepted_in_field(field, bytes, book, &[])
}

fn accepted_in_field(
    field: Value,
    bytes: &[u8],
    book: Book,
    accepted: &[Accept],
) -> Result<Value, String> {
    let options = Options { accepted: accepted.to_vec(), ..of_type(json!({"a": field})) };
    let looked = crate::look(&mut Cursor::new(bytes), "f", Format::Workbook(book), &options);
    let (layout, _) = looked.map_err(told)?;
    let records = layout.records(std::io::empty());
    let values = records.map(|record| record.map(|record| record.value["a"].clone()));
    values.collect::<Result<_, _>>().map_err(|error| error.to_string())
}

fn in_unit(unit: &str) -> Value {
    json!({"type": "number", "x-unit": unit})
}

#[test]
fn unit_must_confirm_the_currency_of_a_format() {
    for (unit, format, shown) in [
        ("USD", "[$₩-412]#,##0", "₩"),
        ("USD", r"[$R$-416]\ #,##0.00", "R$"),
        ("USD", r#"#,##0.00\ "zł""#, "zł"),
        ("USD", r#""HK$"0"#, "HK$"),
        ("USD", r#""$"0 "CAD""#, "CAD"),
        ("EUR", r#""R"0"#, "R"),
        ("USD", "0 KRW", "KRW"),
        ("USD", r#"0 "T€""#, "€"),
        ("USD", r#"0 "€ netto""#, "€"),
    ] {
        let said = five(in_unit(unit), format, &[Accept::Formats]).unwrap_err();
        assert!(said.contains(&format!("in {shown:?}, but its unit is")), "{said}");
    }
    for (unit, format) in [
        ("KRW", "[$₩-412]#,##0"),
        ("BRL", r"[$R$-416]\ #,##0.00"),
        ("PLN", r"0\ \z\ł"),
        ("DKK", r#"0 "kr.""#),
        ("CAD", r#""$"0 "CAD""#),
        ("USD", r#"_("$"* #,##0.00_);_("$"* \(#,##0.00\);_("$"* "-"??_);_(@_)"#),
        ("USD", r#""$"0.0,"K""#),
        ("USD", r#"[Red]0 "Dr";0 "Cr";"nil""#),
        ("EUR", r#"#,##0, "T€""#),
        ("EUR", r#"0 "€/h""#),
        ("EUR/kg", r#"0 "Euro / kg""#),
        ("kg", r#"General "KG""#),
        ("kg", "0.0E+00"),
        ("kg", "@"),
    ] {
        assert_eq!(in_field(in_unit(unit), format, &[5.0]), Ok(json!([5])), "{format}");
    }
}

/// The value of a field whose cell is 5 in this format.
fn five(field: Value, format: &str, accepted: &[Accept]) -> Result<Value, String> {
    let book = xlsx("", format, r#"<row><c s="1"><v>5</v></c></row>"#);
    accepted_in_field(field, &book, Book::Xlsx, accepted)
}

#[test]
fn format_of_the_local_currency_contradicts_none() {
    for id in [5, 6, 7, 8, 42, 44] {
        assert_eq!(five(in_unit("EUR"), &format!("built-in {id}"), &[]), Ok(json!([5])), "{id}");
    }
    assert!(five(in_unit("EUR"), r##""$"#,##0.00_);\("$"#,##0.00\)"##, &[]).is_err());
}

#[test]
fn other_word_of_a_format_is_refused_until_it_is_accepted() {
    for (unit, format, word) in [
        ("EUR", r#"0 "€ netto""#, "netto"),
        ("kg", r#"0 "kgs""#, "kgs"),
        ("kg", r#"[=0]"none";0 "lb""#, "lb"),
        ("pcs", r#"0 "Stk.""#, "Stk"),
        ("pcs", "0 [$Stk-407]", "Stk"),
        ("EUR/kg", r#"0 "€/t""#, "/t"),
    ] {
        let said = five(in_unit(unit), format, &[]).unwrap_err();
        assert!(said.contains(&format!("line 2: column \"a\" shows {word:?}")), "{said}");
        assert_eq!(five(in_unit(unit), format, &[Accept::Formats]), Ok(json!([5])), "{format}");
    }
    assert_eq!(five(in_unit("EUR"), r#"[=0]"free";0.00"#, &[]), Ok(json!([5])));
}

#[test]
fn formats_may_not_be_all_that_tells_amounts_apart() {
    let two = |field, [one, other]: [&str; 2]| {
        let rows = r#"<row><c s="1"><v>5</v></c></row><row><c s="2"><v>7</v></c></row>"#;
        accepted_in_field(
            field,
            &xlsx_with_formats("", &[one, other], rows),
            Book::Xlsx,
            &[Accept::Formats],
        )
    };
    let number = || json!({"type": "number"});
    let [debit, credit] = [r#"""0.00" Dr""#, r#"""0.00" Cr""#];

    for field in [number(), in_unit("INR")] {
        assert!(two(field.clone(), [debit, credit]).unwrap_err().contains("minus sign"));
        for formats in [[r#"0 "S""#, r#"0 "H""#], ["0 kg", r#"0 "lb""#]] {
            assert!(two(field.clone(), formats).unwrap_err().contains("tell them apart"));
        }
        assert_eq!(two(field.clone(), [r#"[=0]"free";0"#, r#"0 "net""#]), Ok(json!([5, 7])));
        assert_eq!(two(field, [debit, debit]), Ok(json!([5, 7])));
    }
    assert!(two(number(), [r#"0 "zł""#, r#""$"0"#]).unwrap_err().contains("its currency"));
    assert_eq!(two(number(), [r#"0 "zł""#, "0 PLN"]), Ok(json!([5, 7])));
}

#[test]
fn percentage_in_a_field_with_a_unit_needs_a_choice() {
    let rows = r#"<row><c s="1"><v>0.07</v></c></row><row><c s="1"><v>-0.055</v></c></row>"#;
    let book = xlsx("", "0.0%", rows);
    for unit in ["%", "EUR"] {
        let read =
            |accepted: &[Accept]| accepted_in_field(in_unit(unit), &book, Book::Xlsx, accepted);
        let said = read(&[]).unwrap_err();
        assert!(said.contains("shows 7%, but stores 0.07; use --accept percent"), "{said}");
        assert_eq!(read(&[Accept::Percent]), Ok(json!([7, -5.5])));
        assert_eq!(read(&[Accept::Formats]), Ok(json!([0.07, -0.055])));
    }
    assert_eq!(in_field(in_unit("%"), r#"0"%""#, &[19.0]), Ok(json!([19])));
    assert_eq!(in_field(in_unit("%"), r"0\%", &[19.0]), Ok(json!([19])));
    assert_eq!(in_field(json!({"type": "number"}), "0%", &[0.19]), Ok(json!([0.19])));

    let content = r#"<table:table table:name="S"><table:table-row>
        <table:table-cell office:value-type="string" office:string-value="a"/></table:table-row>
        <table:table-row table:number-rows-repeated="2">
        <table:table-cell office:value-type="percentage" office:value="0.19"/></table:table-row>
        </table:table>"#;
    let content: String = content.lines().map(str::trim).collect();
    let book = zipped(&[("content.xml", &content)]);
    assert!(of_field(in_unit("%"), &book, Book::Ods).is_err());
    assert_eq!(
        accepted_in_field(in_unit("%"), &book, Book::Ods, &[Accept::Percent]),
        Ok(json!([19, 19]))
    );
}

#[test]
fn ods_cell_has_only_its_own_text_with_or_without_a_type() {
    let row = |attributes: &str, content: &str| {
        let cell = format!("<table:table-cell {attributes}>{content}</table:table-cell>");
        format!("<table:table-row>{cell}</table:table-row>")
    };
    let typed = r#"office:value-type="string""#;
    let text = "<text:p>R&amp;D<text:s/>1</text:p>";
    let shape = "<draw:g><draw:g/><draw:frame><text:p>Secret</text:p></draw:frame></draw:g>";
    let comment = "<office:annotation><text:p>Secret</text:p></office:annotation>";

    for cell in [
        row(typed, &format!("{shape}{text}")),
        row(typed, &format!("{text}{shape}")),
        row("", text),
        row("", &format!("{comment}{shape}{text}")),
    ] {
        let rows = [row(typed, "<text:p>a</text:p>"), row("", comment), cell].concat();
        let content = format!(r#"<table:table table:name="S">{rows}</table:table>"#);
        let (records, _) = read(&zipped(&[("content.xml", &content)]), Book::Ods, None).unwrap();
        assert_eq!(records, json!([{"a": "R&D 1"}]), "{rows}");
    }
}

#[test]
fn units_in_formats_may_be_mixed_only_if_a_column_has_them() {
    let with = |formats: [&str; 2], words: [&str; 2]| {
        let row = |style: usize| {
            let word = words[style - 1];
            format!(r#"<row><c s="{style}"><v>5</v></c><c t="str"><v>{word}</v></c></row>"#)
        };
        let book = xlsx_with_formats("", &formats, &(row(1) + &row(2)));
        let names = vec!["a".into(), "b".into()];
        let options = Options { names, rows: Some((2, None)), ..Options::default() };
        let looked =
            crate::look(&mut Cursor::new(book), "f", Format::Workbook(Book::Xlsx), &options);
        looked.err().map(|error| error.to_string())
    };
    let sides = [r#"0.00" S""#, r#"0.00" H""#];
    let said = with(sides, ["x", "y"]).unwrap();
    assert!(said.contains(r#"in "H", but one in "S""#), "{said}");

    assert_eq!(with(sides, ["S", "H"]), None);
    assert_eq!(with([r#"0 "kg net""#, r#"0.0 "KG net""#], ["x", "y"]), None);
}

#[test]
fn dates_that_a_spreadsheet_may_have_swapped_are_refused() {
    let read = |stored: &str, accepted: &[Accept]| {
        let date = format!(r#"<row><c s="1"><v>{stored}</v></c></row>"#);
        let book = xlsx("", "m/d/yyyy", &(date + r#"<row><c t="str"><v>13/02/2026</v></c></row>"#));
        accepted_in_field(json!({"type": "string", "format": "date"}), &book, Book::Xlsx, accepted)
    };
    assert!(read("46083", &[]).unwrap_err().contains(r#"swapped in "2026-03-02""#));
    assert_eq!(read("46083", &[Accept::Dates]), Ok(json!(["2026-03-02", "2026-02-13"])));
    // The 22nd cannot have been a month.
    assert!(read("46103", &[]).is_ok());
}
