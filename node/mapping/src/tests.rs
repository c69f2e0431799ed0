//! The rules of mappings, and the output for the types of release 0.5.0.

use encoding_rs::WINDOWS_1252;
use serde_json::json;

use super::*;

const INVOICE: &str = include_str!("../../samples/e-invoices/invoice.xml");
const CREDIT_NOTE: &str = include_str!("../../samples/e-invoices/credit-note.xml");
const STATEMENT: &str = include_str!("../../samples/e-invoices/statement.xml");

pub fn mapper(type_file: &str) -> Mapper {
    let mut parties = Parties::default();
    parties.add_table(include_str!("../../samples/e-invoices/members.csv")).unwrap();
    Mapper::new(None, &yaml_serde::from_str::<Value>(type_file).unwrap()["schema"], parties)
        .unwrap()
}

fn invoice(bytes: impl AsRef<[u8]>) -> Result<Value, String> {
    let read =
        mapper(include_str!("../shipped/0.5.0/types/invoice.yaml")).read("a.xml", bytes.as_ref());
    read.map(|mut read| read.records.remove(0).value).map_err(|error| error.message)
}

fn statement(text: &str) -> Result<MappedDocument, String> {
    let read = mapper(include_str!("../shipped/0.5.0/types/bank-entry.yaml"))
        .read("a.xml", text.as_bytes());
    read.map_err(|error| error.message)
}

#[track_caller]
pub fn assert_refused<T>(result: Result<T, String>, expected: &str) {
    let message = result.err().unwrap_or_else(|| panic!("accepted, instead of: {expected}"));
    assert!(message.contains(expected), "{message}");
}

#[test]
fn invoice_has_its_parties_lines_and_totals() {
    let expected = json!({
        "seller": "Supplier",
        "kind": "invoice",
        "number": "R-1001",
        "buyer": "Buyer",
        "type_code": "380",
        "seller_name": "Supplier Köln GmbH",
        "buyer_name": "Buyer B.V.",
        "pay_to": "DE00000000000000000001",
        "issued": "2026-03-02", "due": "2026-04-01", "currency": "EUR",
        "lines": [
            {
                "item": "Pallet",
                "quantity": 80,
                "unit": "C62",
                "price": 12.5,
                "vat_rate": 19,
                "amount": 1000,
            },
            {
                "item": "Nuts & bolts",
                "quantity": 200,
                "unit": "C62",
                "price": 0.25,
                "vat_rate": 19,
                "amount": 50,
            },
        ],
        "line_total": 1050, "net": 1050, "vat_total": 199.5, "gross": 1249.5, "payable": 1249.5,
    });
    assert_eq!(invoice(INVOICE), Ok(expected));
}

#[test]
fn ordinary_forms_of_a_file_give_the_same_record() {
    let utf_16 = format!("\u{feff}{}", INVOICE.replace("UTF-8", "UTF-16"));
    let forms: [Vec<u8>; 9] = [
        format!("\u{feff}{}", INVOICE.replace('\n', "\r\n")).into(),
        INVOICE.replace('\n', "").into(),
        INVOICE.replace("cbc", "ns2").into(),
        INVOICE.replace("UTF-8", "utf-16").into(),
        INVOICE.replace("Nuts &amp; bolts", "\n N&#117;ts <!-- x --><![CDATA[& bolts]]> ").into(),
        INVOICE.replace(">0.25<", ">+.250<").replace(">80<", ">080.<").into(),
        INVOICE.replace("2026-03-02", "2026-03-02+01:00").into(),
        WINDOWS_1252.encode(&INVOICE.replace("UTF-8", "ISO-8859-1")).0.into(),
        utf_16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ];
    for (number, form) in forms.iter().enumerate() {
        assert_eq!(invoice(form), invoice(INVOICE), "form {number}");
    }
}

#[test]
fn credit_note_never_becomes_an_invoice() {
    let by_root = INVOICE.replace("<Invoice ", "<CreditNote ").replace("/Invoice>", "/CreditNote>");
    for text in [
        CREDIT_NOTE.into(),
        INVOICE.replace(">380<", ">381<"),
        by_root.replace("Invoice-2", "CreditNote-2"),
    ] {
        assert_eq!(invoice(text).unwrap()["kind"], "credit-note");
    }
    assert_refused(invoice(CREDIT_NOTE.replace(">381<", ">999<")), "kind: code \"999\" is unknown");
    let without_kind = mapper(include_str!("../../samples/invoices/invoice.yaml"));
    assert_refused(
        without_kind.read("a", CREDIT_NOTE.as_bytes()).map_err(|error| error.message),
        " kind, ",
    );
}

#[test]
fn debit_never_becomes_a_credit() {
    let records = statement(STATEMENT).unwrap().records;
    let entries: Vec<_> =
        records.iter().map(|entry| [&entry.value["position"], &entry.value["amount"]]).collect();
    assert_eq!(json!(entries), json!([[1, "-1130.50"], [2, "4.20"]]));
    assert_eq!(records[0].value["payments"][0]["remittance"], "R-1001 less G-17");
    for indicator in ["", "D"] {
        assert_refused(
            statement(&STATEMENT.replace("DBIT", indicator)),
            "Ntry[1]/Amt: amount is marked neither",
        );
    }
    assert_refused(statement(&STATEMENT.replace(">1130", ">-1130")), "has a minus sign");
}

#[test]
fn file_for_several_parties_is_attached_for_none() {
    assert!(statement(STATEMENT).unwrap().original.is_some());
    let first = &STATEMENT[STATEMENT.find("<Stmt>").unwrap()..STATEMENT.find("</BkTo").unwrap()];
    let second = first.replace("NL00BANK0000000002", "DE00000000000000000001");
    let read = statement(&STATEMENT.replace(first, &format!("{first}{second}"))).unwrap();
    assert_eq!(read.records.len(), 4);
    assert_eq!(read.original, None);
    let only_balances =
        STATEMENT.replace(first, &format!("{first}{}", second.replace("Ntry>", "Bal>")));
    assert_eq!(statement(&only_balances).unwrap().original, None);
}

#[test]
fn bad_documents_are_refused_with_their_place() {
    let changed = |from: &str, to: &str| INVOICE.replacen(from, to, 1);
    let known_endpoint = "<cac:Party><cbc:EndpointID>DE000000001</cbc:EndpointID>";
    let cases = [
        (
            changed("<Invoice", "<!DOCTYPE a [<!ENTITY b SYSTEM 'b.txt'>]><Invoice"),
            "a.xml: line 2: it has a DTD",
        ),
        (changed("</cbc:ID>", "</cbc:Id>"), "line 6: it is not well-formed XML"),
        (changed("</Invoice>", ""), "it ends too early"),
        (changed("&amp;", "&nbsp;"), "&nbsp; is no entity"),
        (changed("xmlns:cbc", "xmlns:other"), "is not declared"),
        (changed("R-1001", "R\u{1b}"), "line 6 has a control character"),
        (INVOICE.repeat(2), "a second root element"),
        (changed("Invoice-2", "Order-2"), "and the mapping reads only"),
        (
            changed("DE000000001", "DE9").replacen("<cac:Party>", known_endpoint, 1),
            "the seller \"DE9\" is unknown",
        ),
        (
            changed("DE000000001", "DE000000001</cbc:CompanyID><cbc:CompanyID>NL000000002B01"),
            "is both Buyer and Supplier",
        ),
        (changed(">1249.50", ">1,249"), "TaxInclusiveAmount: gross: \"1,249\" is not a number"),
        (changed(">0.25", ">0.1234567890123456789"), "at most 15 digits"),
        (changed("EUR\">1249", "USD\">1249"), "currency is given as \"EUR\" and as \"USD\""),
        (STATEMENT.into(), "the record type has no field account"),
        ("%PDF-1.7".into(), "it is a PDF"),
        (String::new(), "it is empty"),
        ("<a>".repeat(100), "nested more than 64 deep"),
        (" ".repeat(MAX_DOCUMENT_BYTES + 1), "larger than 32 MiB"),
    ];
    for (text, expected) in cases {
        assert_refused(invoice(text), expected);
    }
    assert_refused(invoice(WINDOWS_1252.encode(INVOICE).0), "is not UTF-8 text");
}

#[test]
fn value_that_every_record_repeats_cannot_fill_the_memory() {
    let large = format!("<Id>{}</Id>{}", "x".repeat(1 << 20), "<Ntry/>".repeat(1000));
    assert_refused(
        statement(&STATEMENT.replace("<Id>2026-03</Id>", &large)),
        "too many or too large",
    );
}

#[test]
fn earlier_type_with_a_field_of_its_own_keeps_its_records() {
    let released = include_str!("../shipped/0.5.0/types/bank-entry.yaml");
    let extended =
        released.replace("    reference:", "    booking: {type: string}\n    reference:");
    assert_ne!(extended, released);

    let first = |type_file| {
        mapper(type_file).read("a.xml", STATEMENT.as_bytes()).unwrap().records.remove(0).value
    };
    assert_eq!(first(&extended), first(released));
}

fn own(fields: &str, schema: Value) -> Result<Mapper, String> {
    let text = format!("documents: [{{title: orders, root: /orders, fields: {{{fields}}}}}]");
    Mapper::new(Some(&text), &schema, Parties::default())
}

#[test]
fn own_mapping_reads_json_and_xml_alike() {
    let fields = r#"id: [code, id], shop: ../shop, kg: "size[unit='kg']/n", tags: {each: tag}, first: "tag[1]""#;
    let mapper = own(fields, json!({"properties": {"kg": {"type": "number"}}})).unwrap();
    let sizes = json!([{"unit": "m", "n": 2}, {"unit": "kg", "n": 1e-7}]);
    let orders = json!({
        "shop": "A",
        "orders": [{"id": 7, "size": sizes, "tag": ["b", "a"]}, {"code": "x", "id": null}],
    });
    let read = mapper.read("a", orders.to_string().as_bytes()).unwrap();
    assert_eq!(
        read.records[0].value,
        json!({"id": "7", "shop": "A", "kg": 1e-7, "tags": ["b", "a"], "first": "b"})
    );
    assert_eq!(read.records[1].place, "a: /orders[2]");
    assert_eq!(read.original, None);
    assert_eq!(
        mapper.read("a", b"<orders><id>7</id></orders>").unwrap().records[0].value,
        json!({"id": "7"})
    );
}

#[test]
fn mistakes_in_mappings_and_parties_are_named() {
    let cases = [
        ("a: x:y", "orders: a: path \"x:y\": add the prefix x"),
        ("a: //b", "expected a name"),
        ("a: 'b[c=VAT]'", "a text in quotation marks"),
        ("a: {paht: b}", "unknown field `paht`"),
        ("a: {party: true, value: b}", "give only one of"),
        ("a: b, a: c", "duplicate"),
    ];
    for (fields, expected) in cases {
        assert_refused(own(fields, json!({})), expected);
    }
    let table = |text| Parties::default().add_table(text);
    assert_refused(
        table("\u{feff}Member;VAT\r\nA;de 1\r\nB;DE1\r\n"),
        "row 3: \"DE1\" stands for both A and B",
    );
    assert_refused(table("A,DE1\n"), "no column \"organisation\"");
}
