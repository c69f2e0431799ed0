//! Fuzz target `mapping`: a document for the shipped mappings, or a mapping and a document with a
//! form feed between them.

use std::sync::LazyLock;

use minidlt_mapping::{Mapper, Parties};
use serde_json::json;

/// By these fields, a type selects today's mappings or those of release 0.5.0.
const VERSIONS: [&[&str]; 2] = [&["booking", "direct_debit"], &[]];

static SHIPPED: LazyLock<[Mapper; 2]> = LazyLock::new(|| {
    VERSIONS.map(|fields| mapper(None, fields).expect("the shipped mappings are valid"))
});

fn mapper(mapping: Option<&str>, fields: &[&str]) -> Result<Mapper, String> {
    let mut parties = Parties::default();
    parties.add_table(include_str!("../../../node/samples/e-invoices/members.csv"))?;
    let mut properties = json!({
        "amount": {"type": "number"},
        "payable": {"type": "string", "format": "decimal"},
        "issued": {"type": "string", "format": "date"},
    });
    for field in fields {
        properties[field] = json!({});
    }
    Mapper::new(mapping, &json!({ "properties": properties }), parties)
}

pub fn run(bytes: &[u8]) {
    let mut parts = bytes.rsplitn(2, |byte| *byte == b'\x0c');
    let document = parts.next().unwrap_or_default();
    let Some(mapping) = parts.next() else {
        SHIPPED.iter().for_each(|mapper| check(mapper, document, true));
        return;
    };
    if let Ok(own) = mapper(Some(&String::from_utf8_lossy(mapping)), &[]) {
        check(&own, document, false);
    }
}

fn check(mapper: &Mapper, document: &[u8], is_shipped: bool) {
    let read = mapper.read("file", document);
    assert_eq!(read, mapper.read("file", document));
    match read {
        Err(error) => assert!(error.message.starts_with("file: "), "{error}"),
        // References, comments and UTF-16 can spell an indicator in other ways.
        Ok(read)
            if is_shipped && !document.iter().skip(100).any(|byte| b"&!?\0".contains(byte)) =>
        {
            let credits =
                read.records.iter().filter(|entry| entry.value["amount"].as_f64() > Some(0.0));
            assert!(credits.count() <= document.windows(4).filter(|word| word == b"CRDT").count());
        }
        Ok(_) => {}
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    let own = r#"documents: [{title: t, root: /, records: "a[b='1']", fields: {amount: [c, "../*[1]/b"], d: {each: b}}}]"#;
    vec![
        include_str!("../../../node/samples/e-invoices/invoice.xml").into(),
        include_str!("../../../node/samples/e-invoices/credit-note.xml").into(),
        include_str!("../../../node/samples/e-invoices/statement.xml")
            .replace("CRDT", "DBIT")
            .into(),
        format!("{own}\x0c{}", json!({"a": [{"b": 1, "c": 2.5}, {"b": [1, null]}]})).into(),
        format!("{own}\x0c<a x='&lt;'><b>1</b><c><![CDATA[2]]>&#48;</c></a>").into(),
    ]
}
