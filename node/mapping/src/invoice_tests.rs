//! The forms of invoices, for today's type.

use serde_json::json;

use super::*;
use crate::tests::{assert_refused, mapper};

const TYPE: &str = include_str!("../../samples/e-invoices/invoice.yaml");
const UBL: &str = include_str!("../../samples/e-invoices/invoice.xml");
const CII: &str = include_str!("../../samples/e-invoices/credit-note.xml");

fn read(mapper: &Mapper, text: &str) -> Result<Value, String> {
    let document = mapper.read("a.xml", text.as_bytes()).map_err(|error| error.message)?;
    Ok(document.records[0].value.clone())
}

fn invoice(text: &str) -> Value {
    read(&mapper(TYPE), text).unwrap()
}

/// Returns the text with more before the first place where `mark` stands.
fn with(text: &str, more: &str, mark: &str) -> String {
    assert!(text.contains(mark));
    text.replacen(mark, &format!("{more}{mark}"), 1)
}

#[test]
fn envelope_changes_nothing() {
    let credit_note = UBL.replace("<Invoice ", "<CreditNote ").replace("/Invoice>", "/CreditNote>");
    for text in [UBL, CII, &credit_note.replace("Invoice-2", "CreditNote-2")] {
        let uri = "http://www.unece.org/cefact/namespaces/StandardBusinessDocumentHeader";
        let body = text.split_once("?>").unwrap().1;
        let wrapped =
            format!("<StandardBusinessDocument xmlns='{uri}'>{body}</StandardBusinessDocument>");
        assert_eq!(invoice(&wrapped), invoice(text));
    }
}

#[test]
fn day_of_a_discount_is_not_the_due_date() {
    let term = |day: &str, more: &str| {
        let date = format!(
            "<DueDateDateTime><udt:DateTimeString>{day}</udt:DateTimeString></DueDateDateTime>"
        );
        format!("<SpecifiedTradePaymentTerms>{date}{more}</SpecifiedTradePaymentTerms>")
    };
    let percent = "<CalculationPercent>2</CalculationPercent>";
    let discount = term(
        "20260312",
        &format!(
            "<ApplicableTradePaymentDiscountTerms>{percent}</ApplicableTradePaymentDiscountTerms>"
        ),
    );
    let in_full = term("20260401", "");

    for terms in [format!("{discount}{in_full}"), format!("{in_full}{discount}")] {
        let record = invoice(&with(CII, &terms, "<SpecifiedTradePaymentTerms>"));
        assert_eq!(record["due"], "2026-04-01");
        let early = json!({"due": "2026-03-12", "discount_percent": 2});
        assert!(record["terms"].as_array().unwrap().contains(&early), "{record}");
    }
}

#[test]
fn subtotal_is_no_line_and_a_gross_price_gives_its_base_quantity() {
    let end = "</IncludedSupplyChainTradeLineItem>";
    let line = &CII[CII.find("<IncludedSupply").unwrap()..CII.find(end).unwrap() + end.len()];
    let group = with(line, "<LineStatusReasonCode>GROUP</LineStatusReasonCode>", "<LineID>");
    let gross = "<GrossPriceProductTradePrice><BasisQuantity>100</BasisQuantity></GrossPriceProductTradePrice>";

    let record = invoice(&with(&with(CII, gross, "<NetPrice"), &group, "<IncludedSupply"));
    assert_eq!(record["lines"].as_array().unwrap().len(), 1);
    assert_eq!(record["lines"][0]["price_per"], 100);
}

#[test]
fn direct_debit_is_marked() {
    assert_eq!(invoice(UBL).get("direct_debit"), None);
    let mandate = "<cac:PaymentMandate><cbc:ID>M-7</cbc:ID></cac:PaymentMandate>";
    let record = invoice(&with(&UBL.replace(">30<", ">59<"), mandate, "</cac:PaymentMeans>"));
    assert_eq!([&record["direct_debit"], &record["mandate"]], [&json!(true), &json!("M-7")]);
}

#[test]
fn mandate_or_card_is_marked_in_both_forms() {
    let mandate = "<cac:PaymentMandate><cbc:ID>M-7</cbc:ID></cac:PaymentMandate>";
    assert_eq!(invoice(&with(UBL, mandate, "</cac:PaymentMeans>"))["direct_debit"], true);

    let card = "<SpecifiedTradeSettlementPaymentMeans><TypeCode>54</TypeCode>\
                </SpecifiedTradeSettlementPaymentMeans>";
    for text in [UBL.replace(">30<", ">48<"), with(CII, card, "<SpecifiedTradePaymentTerms>")] {
        assert_eq!(invoice(&text)["paid_by_card"], true);
    }
    assert_eq!(invoice(UBL).get("paid_by_card"), None);
}

#[test]
fn pro_forma_invoice_is_refused() {
    for text in [UBL.replace(">380<", ">325<"), CII.replace(">381<", ">325<")] {
        assert_refused(read(&mapper(TYPE), &text), "pro forma");
    }
}

#[test]
fn self_billed_number_is_its_buyers_unless_the_type_is_older() {
    let older = mapper(&TYPE.replace("self_billed_number", "other"));
    for text in [UBL.replace(">380<", ">389<"), CII.replace(">381<", ">261<")] {
        let stated = read(&older, &text).unwrap()["number"].clone();
        let record = invoice(&text);
        assert_eq!(record["self_billed_number"], stated);
        assert_eq!(record["number"], format!("Buyer:{}", stated.as_str().unwrap()));
    }
    assert_eq!(invoice(UBL)["number"], "R-1001");
}

#[test]
fn extended_profile_is_marked_and_its_line_with_only_a_note_is_left_out() {
    let note = "<IncludedSupplyChainTradeLineItem><AssociatedDocumentLineDocument><IncludedNote>\
                <Content>Thanks</Content></IncludedNote></AssociatedDocumentLineDocument>\
                </IncludedSupplyChainTradeLineItem>";
    let profile = "en16931:2017#conformant#urn:factur-x.eu:1p0:extended<";
    let record = invoice(&with(&CII.replace("en16931:2017<", profile), note, "<IncludedSupply"));

    assert_eq!(record["extended"], true);
    assert_eq!(record["lines"], invoice(CII)["lines"]);
    assert_eq!(invoice(CII).get("extended"), None);
}

#[test]
fn party_is_found_by_all_its_identifiers() {
    let buyer = |table: &str, text: &str| {
        let mut parties = Parties::default();
        let heading = "organisation,vat,vat_group,name\nSupplier,DE000000001,,\n";
        parties.add_table(&format!("{heading}{table}")).unwrap();
        let schema = &yaml_serde::from_str::<Value>(TYPE).unwrap()["schema"];
        read(&Mapper::new(None, schema, parties).unwrap(), text)
            .map(|record| record["buyer"].clone())
    };
    let to_sister = UBL.replace("Buyer B.V.", "Carrier B.V.");
    let carrier = "Carrier,,,Carrier B.V.";

    let apart = format!("Buyer,NL000000002B01,,Buyer B.V.\n{carrier}");
    assert_refused(buyer(&apart, &to_sister), "is both Buyer and Carrier");
    assert_refused(buyer(carrier, &to_sister), "\"NL000000002B01\" is unknown");

    let group = "Buyer,,NL000000002B01,Buyer B.V.\nCarrier,,NL000000002B01,Carrier B.V.";
    assert_eq!(buyer(group, UBL), Ok(json!("Buyer")));
    assert_eq!(buyer(group, &to_sister), Ok(json!("Carrier")));
    assert_refused(
        buyer(group, &UBL.replace("Buyer B.V.", "Third B.V.")),
        "may be Buyer or Carrier",
    );
    let only_member = "Buyer,,NL000000002B01,Buyer B.V.";
    assert_eq!(buyer(only_member, UBL), Ok(json!("Buyer")));
    assert_refused(buyer(only_member, &to_sister), "or another company of its group");
}

#[test]
fn what_is_left_out_is_counted_by_its_path() {
    let notes = "<cbc:Note languageID='en'>A</cbc:Note><cbc:Note>B</cbc:Note><cbc:Note/>";
    let document =
        mapper(TYPE).read("a.xml", with(UBL, notes, "<cbc:DueDate>").as_bytes()).unwrap();

    assert_eq!(document.left_out["/Invoice/Note"], 2);
    assert_eq!(document.left_out["/Invoice/InvoiceLine/Price/PriceAmount/@currencyID"], 2);
    for path in ["/Invoice/DueDate", "/Invoice/Note/@languageID"] {
        assert!(!document.left_out.contains_key(path), "{path}");
    }

    let in_cash =
        "<cac:PaymentMeans><cbc:PaymentMeansCode>10</cbc:PaymentMeansCode></cac:PaymentMeans>";
    let document = mapper(TYPE).read("a.xml", with(UBL, in_cash, "<cbc:DueDate>").as_bytes());
    assert!(document.unwrap().left_out.contains_key("/Invoice/PaymentMeans/PaymentMeansCode"));
}

#[test]
fn other_forms_are_refused_by_their_names() {
    let prefixes: String = (0..200).map(|number| format!(" xmlns:n{number}='u'")).collect();
    let cases = [
        (
            "<CrossIndustryDocument xmlns='urn:ferd:CrossIndustryDocument:invoice:1p0'/>",
            "ZUGFeRD 1",
        ),
        (
            "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.054.001.08'><BkToCstmrDbtCdtNtfctn/></Document>",
            "it is a camt.054 notification",
        ),
        ("\r\n:20:STARTUMS\r\n:25:1/2", "MT940"),
        ("UNB+UNOC:3", "EDIFACT"),
        (&format!("<a{prefixes}/>"), "more than 128 namespaces"),
    ];
    for (text, name) in cases {
        assert_refused(read(&mapper(TYPE), text), name);
    }
}

#[test]
fn shared_address_does_not_stand_for_a_sister_company() {
    let mut parties = Parties::default();
    let table = "organisation,vat,vat_group,register,address\nSupplier,DE000000001,,,\n\
                 Buyer,,NL000000002B01,00000002,in@group.example";
    parties.add_table(table).unwrap();
    let schema = &yaml_serde::from_str::<Value>(TYPE).unwrap()["schema"];
    let mapper = Mapper::new(None, schema, parties).unwrap();

    let ubl = "Buyer B.V.</cbc:RegistrationName><cbc:CompanyID>REGISTER</cbc:CompanyID>\
               </cac:PartyLegalEntity><cbc:EndpointID>in@group.example</cbc:EndpointID>";
    let ubl = UBL.replace("Buyer B.V.</cbc:RegistrationName></cac:PartyLegalEntity>", ubl);
    let cii = "<SpecifiedLegalOrganization><ID>REGISTER</ID></SpecifiedLegalOrganization>\
               <URIUniversalCommunication><URIID>in@group.example</URIID>\
               </URIUniversalCommunication>";
    let cii = with(CII, cii, "</BuyerTradeParty>");

    for text in [ubl, cii] {
        for text in [text.replace("NL000000002B01", ""), text] {
            let to = |register| read(&mapper, &text.replace("REGISTER", register));
            assert_refused(to("00000003"), "the table of parties");
            assert_refused(to(""), "the table of parties");
            assert_eq!(to("00000002").unwrap()["buyer"], "Buyer");
        }
    }
}

#[test]
fn test_invoice_is_refused() {
    let marked = |is: &str| {
        let mark = format!("<TestIndicator><udt:Indicator>{is}</udt:Indicator></TestIndicator>");
        read(&mapper(TYPE), &with(CII, &mark, "<GuidelineSpecified"))
    };
    assert_refused(marked("true"), "marked as a test");
    assert_refused(marked("1"), "marked as a test");
    assert_eq!(marked("false"), Ok(invoice(CII)));
}

#[test]
fn invoice_is_due_with_its_latest_instalment() {
    let terms = ["20260401", "20260601", "20260501"].map(|day| {
        format!(
            "<SpecifiedTradePaymentTerms><DueDateDateTime><udt:DateTimeString>{day}\
             </udt:DateTimeString></DueDateDateTime><PartialPaymentAmount>30\
             </PartialPaymentAmount></SpecifiedTradePaymentTerms>"
        )
    });
    let record = invoice(&with(CII, &terms.concat(), "<SpecifiedTradePaymentTerms>"));
    assert_eq!(record["due"], "2026-06-01");
}

#[test]
fn other_register_number_or_name_is_another_company() {
    let mut table = Parties::default();
    let rows = "organisation,vat,register,name\nSupplier,DE000000001,,\n\
                Buyer,NL000000002B01,HRB 12345,Müller Handel GmbH";
    table.add_table(rows).unwrap();

    // The clients pass the table on in this way.
    let mut parties = Parties::default();
    for (identifier, member) in json!(table).as_object().unwrap() {
        parties.add(identifier, member.as_str().unwrap()).unwrap();
    }
    let schema = &yaml_serde::from_str::<Value>(TYPE).unwrap()["schema"];
    let mapper = Mapper::new(None, schema, parties).unwrap();

    let to = |vat: &str, register: &str, name: &str| {
        let id =
            format!("<SpecifiedLegalOrganization><ID>{register}</ID></SpecifiedLegalOrganization>");
        let text = with(CII, &id, "</BuyerTradeParty>");
        let text = text.replace("NL000000002B01", vat).replace("Buyer B.V.", name);
        read(&mapper, &text).map(|record| record["buyer"].clone())
    };
    let vat = "NL000000002B01";
    assert_refused(to("", "HRB 12345", "Alpenklinik GmbH"), "in the column name");
    assert_refused(to(vat, "HRB 1234", "Müller Bau GmbH"), "in the column register");

    assert_eq!(to("", "HRB 12345", "Fa. Mueller Handelsges. mbH"), Ok(json!("Buyer")));
    assert_eq!(to(vat, "AG Hamburg, HRB 012345", "Renamed GmbH"), Ok(json!("Buyer")));
}
