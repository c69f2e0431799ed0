use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::decimal::Decimal;
use serde_json::{Value, json};

use crate::{
    BookingSet, Evidence, MappedDocument, Mapper, check_statements,
    tests::{assert_refused, mapper},
};

const TYPE: &str = include_str!("../../../samples/e-invoices/bank-entry.yaml");
const SAMPLE: &str = include_str!("../../../samples/e-invoices/statement.xml");

/// An entry of March 2026.
#[derive(Clone)]
struct Entry {
    day: u64,
    amount: i64,
    more: String,
}

fn entry(day: u64, amount: i64, more: &str) -> Entry {
    Entry { day, amount, more: more.into() }
}

fn signed(amount: i64) -> String {
    let direction = if amount < 0 { "DBIT" } else { "CRDT" };
    format!("<Amt Ccy='EUR'>{}.00</Amt><CdtDbtInd>{direction}</CdtDbtInd>", amount.abs())
}

fn total(entries: &[Entry]) -> i64 {
    entries.iter().map(|entry| entry.amount).sum()
}

/// The file of a statement. The bank numbers its entries anew in each one.
fn export(opening: i64, entries: &[Entry]) -> String {
    let balance = |code: &str, amount, day: u64| {
        let kind = format!("<Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>");
        format!("<Bal>{kind}{}<Dt><Dt>2026-03-{day:02}</Dt></Dt></Bal>", signed(amount))
    };
    let mut body = balance("OPBD", opening, entries[0].day);
    body += &balance("CLBD", opening + total(entries), entries[entries.len() - 1].day);
    for (position, Entry { day, amount, more }) in entries.iter().enumerate() {
        let booked = format!("<BookgDt><Dt>2026-03-{day:02}</Dt></BookgDt>");
        body +=
            &format!("<Ntry><NtryRef>{position}</NtryRef>{}{booked}{more}</Ntry>", signed(*amount));
    }

    let account = "<Acct><Id><IBAN>NL00BANK0000000002</IBAN></Id></Acct>";
    format!(
        "<Document xmlns='urn:iso:std:iso:20022:tech:xsd:camt.053.001.08'><BkToCstmrStmt>\
         <Stmt><Id>{opening}</Id>{account}{body}</Stmt></BkToCstmrStmt></Document>"
    )
}

fn read(text: &str) -> Result<MappedDocument, String> {
    thread_local!(static MAPPER: Mapper = mapper(TYPE));
    MAPPER.with(|mapper| mapper.read("a.xml", text.as_bytes())).map_err(|error| error.message)
}

fn gaps(evidence: &[Evidence]) -> String {
    check_statements(evidence).err().unwrap_or_default()
}

fn doubts(files: &[&str]) -> String {
    gaps(&files.iter().flat_map(|file| read(file).unwrap().evidence).collect::<Vec<_>>())
}

fn values(text: &str) -> Vec<Value> {
    read(text).unwrap().records.into_iter().map(|record| record.value).collect()
}

fn sum<'a>(records: impl IntoIterator<Item = &'a Value>) -> Decimal {
    let amounts = records.into_iter().map(|record| Decimal::try_from(&record["amount"]).unwrap());
    amounts.fold(Decimal::ZERO, |sum, amount| sum.checked_add(amount).unwrap())
}

/// A small generator, so that a failure repeats.
struct Dice(u64);

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) as usize % end
    }
}

/// Many of its entries are equal, and its references repeat or are placeholders.
fn history(dice: &mut Dice, has_references: bool) -> Vec<Entry> {
    let mut entries = Vec::new();
    for day in 1..=12 {
        for _ in 0..1 + dice.below(5) {
            let unique = format!("BK-{}", entries.len());
            let references = ["", "NONREF", "NOTPROVIDED", "BK-SAME", &unique];
            let reference = if has_references { &unique } else { references[dice.below(5)] };
            let text = ["", "<AddtlNtryInf>Fee</AddtlNtryInf>"][dice.below(2)];
            let amount = [-5, 7, 120][dice.below(3)];
            entries.push(entry(
                day,
                amount,
                &format!("<AcctSvcrRef>{reference}</AcctSvcrRef>{text}"),
            ));
        }
    }
    entries
}

#[test]
fn overlapping_exports_add_up_to_the_closing_balance_in_any_order() {
    for seed in 0..200 {
        let dice = &mut Dice(seed);
        // Only the bank's own references let an export end in the middle of a day.
        let has_references = seed % 2 == 0;
        let entries = history(dice, has_references);
        let is_cut = |at: &usize| {
            has_references
                || [0, entries.len()].contains(at)
                || entries[at - 1].day < entries[*at].day
        };
        let cuts: Vec<_> = (0..=entries.len()).filter(is_cut).collect();

        let mut exports = Vec::new();
        let mut covered = 0;
        while covered < cuts.len() - 1 {
            let start = cuts[covered - dice.below(covered + 1)];
            covered = (covered + 1 + dice.below(4)).min(cuts.len() - 1);
            let file = export(1_000 + total(&entries[..start]), &entries[start..cuts[covered]]);
            exports.insert(dice.below(exports.len() + 1), file);
        }

        let mut ledger = BTreeMap::new();
        let mut periods = Vec::new();
        for document in exports.iter().map(|file| read(file).unwrap()) {
            periods.extend(document.evidence);
            for record in document.records.into_iter().map(|record| record.value) {
                let key = format!("{}/{}", record["booked"], record["booking"]);
                assert_eq!(*ledger.entry(key).or_insert(record.clone()), record, "seed {seed}");
            }
        }
        assert_eq!(ledger.len(), entries.len(), "seed {seed}");
        assert_eq!(sum(ledger.values()), total(&entries).into(), "seed {seed}");
        assert_eq!(gaps(&periods), "", "seed {seed}");
    }
}

#[test]
fn keys_stay_as_they_were_released() {
    let referenced = export(0, &[entry(2, 100, "<AcctSvcrRef>BK-1</AcctSvcrRef>")]);
    let records = [values(SAMPLE), values(&referenced)].concat();
    let bookings: Vec<_> = records.iter().map(|record| &record["booking"]).collect();
    assert_eq!(json!(bookings), json!(["B984a0e65c040", "Bff0b42916113", "Bbfac0674cd5e"]));
}

#[test]
fn missing_statement_and_merged_entries_are_gaps() {
    let period = |opening, entries: &[Entry]| -> Evidence {
        read(&export(opening, entries)).unwrap().evidence.remove(0)
    };
    let monday = period(0, &[entry(2, 100, "")]);
    let tuesday = period(100, &[entry(3, 30, "")]);
    let wednesday = period(130, &[entry(4, 7, "")]);
    assert!(gaps(&[wednesday.clone(), monday.clone(), tuesday]).is_empty());

    let missing = gaps(&[wednesday, monday.clone()]);
    assert!(
        missing.contains("closes with 100 EUR on 2026-03-02, and a.xml opens with 130"),
        "{missing}"
    );

    let later_on_monday = period(100, &[entry(2, 100, ""), entry(3, 1, "")]);
    let sunday = period(-9, &[entry(1, 9, "")]);
    let merged = gaps(&[sunday, monday, later_on_monday]);
    assert!(merged.contains("cannot be told apart"), "{merged}");

    let standing_order = [entry(2, 100, "<AcctSvcrRef>STANDING</AcctSvcrRef>")];
    let next_week = period(900, &[entry(9, 1, "")]);
    let found = gaps(&[period(0, &standing_order), period(100, &standing_order), next_week]);
    assert!(found.contains("cannot be told apart") && found.contains("a gap"), "{found:?}");
}

#[test]
fn statement_that_does_not_add_up_is_refused_unless_it_is_a_part() {
    let short = export(10, &[entry(2, 100, "")]).replace(">110.00<", ">150.00<");
    assert_refused(read(&short), "its entries lead from 10 to 110 EUR, but it closes with 150");

    let page = "<StmtPgntn><PgNb>1</PgNb><LastPgInd>false</LastPgInd></StmtPgntn><Acct>";
    let only_page = page.replace(">1<", ">00001<").replace("false", "true");
    assert_refused(read(&short.replace("<Acct>", &only_page)), "but it closes with 150");

    let first = short.replace("<Acct>", page);
    assert!(doubts(&[&first]).ends_with("load it together with the rest"));
    let second = first.replace(">100.00<", ">40.00<").replace("<PgNb>1", "<PgNb>2");
    assert_eq!(doubts(&[&second, &first]), "");
    assert!(doubts(&[&first.replace("CLBD", "ITBD")]).contains("would count once"));
}

#[test]
fn report_has_the_bookings_of_its_statement_and_no_pending_entries() {
    let statement = export(0, &[entry(2, 100, "<AcctSvcrRef>BK-1</AcctSvcrRef>")]);
    let pending = format!("<Ntry>{}<Sts>PDNG</Sts></Ntry></Stmt>", signed(9));
    let report = statement
        .replace("</Stmt>", &pending)
        .replace("urn:iso:std:iso:20022:tech:xsd:camt.053.001.08", "ISO:camt.052.001.02:APC")
        .replace("BkToCstmrStmt", "BkToCstmrAcctRpt")
        .replace("Stmt>", "Rpt>");

    assert_eq!(values(&report), values(&statement));
    assert!(read(&report).unwrap().notes[0].contains("1 pending entry"));

    assert_eq!(doubts(&[&report, &statement]), "");
    assert!(doubts(&[&report.replace("BK-1", "NONREF")]).contains("load only the statements"));
}

#[test]
fn statements_in_one_file_may_overlap_or_continue_each_other() {
    let rent = [entry(2, 100, "<AcctSvcrRef>RENT</AcctSvcrRef>")];
    let bookings = |second_opening| {
        let second = export(second_opening, &rent);
        let second = &second[second.find("<Stmt>").unwrap()..];
        let records = values(&export(0, &rent).replace("</BkToCstmrStmt></Document>", second));
        records.iter().map(|record| record["booking"].to_string()).collect::<BTreeSet<_>>().len()
    };
    assert_eq!([bookings(0), bookings(100)], [1, 2]);
}

#[test]
fn fuller_record_of_a_booking_wins_and_a_contradiction_stays() {
    let record = |more: &str| {
        let more = format!("<AcctSvcrRef>BK-1</AcctSvcrRef>{more}");
        values(&export(0, &[entry(2, 100, &more)])).remove(0)
    };
    let text = |text| record(&format!("<AddtlNtryInf>{text}</AddtlNtryInf>"));

    let mut set = BookingSet::default();
    let records = [record(""), text("Rent May"), record(""), text("Rent  May"), text("Fee")];
    let dropped: Vec<_> = records.iter().enumerate().map(|(row, it)| set.add(row, it)).collect();
    assert_eq!(dropped, [None, Some(0), Some(2), Some(3), None]);
}

#[test]
fn envelope_with_a_part_that_is_not_read_is_not_attached() {
    let statement = export(0, &[entry(2, 100, "")]);
    let notification = "<Document xmlns='urn:camt.054'><BkToCstmrDbtCdtNtfctn/></Document>";
    assert!(read(&format!("<All>{statement}</All>")).unwrap().original.is_some());
    assert!(read(&format!("<All>{statement}{notification}</All>")).unwrap().original.is_none());
}

#[test]
fn large_batch_continues_in_records_without_an_amount() {
    let remittance = "<RmtInf><Ustrd>10</Ustrd><Ustrd>at</Ustrd><Ustrd>10</Ustrd></RmtInf>";
    let payment = format!("<TxDtls><Amt Ccy='EUR'>2.00</Amt>{remittance}</TxDtls>");
    let details = format!("<NtryDtls>{}</NtryDtls>", payment.repeat(2_000));
    let records = values(&export(0, &[entry(2, -4_000, &details)]));

    let payments: Vec<_> =
        records.iter().flat_map(|record| record["payments"].as_array().unwrap()).collect();
    assert_eq!(
        *payments[1_999],
        json!({"amount": "-2.00", "currency": "EUR", "remittance": "10 at 10"})
    );
    assert_eq!([sum(&records), sum(payments)], [Decimal::from(-4_000_i64); 2]);
    assert_eq!(records[1]["part"], 2);
    assert!(records.iter().all(|record| record.to_string().len() < 48 << 10));
}

#[test]
fn file_goes_with_its_latest_booking() {
    let file = export(0, &[entry(2, 1, ""), entry(4, 2, ""), entry(3, 3, "")]);
    assert_eq!(read(&file).unwrap().attached_to, 1);
}

#[test]
fn equal_entries_in_one_file_are_numbered_on_only_if_a_statement_continues() {
    let count = |parts: &[&str]| {
        let records = values(&format!("<All>{}</All>", parts.concat()));
        let key = |record: &Value| format!("{}{}", record["account"], record["booking"]);
        records.iter().map(key).collect::<BTreeSet<_>>().len()
    };
    let rent = [entry(2, 50, "<AcctSvcrRef>RENT</AcctSvcrRef>")];
    let statement = export(0, &rent);
    let unbalanced = statement.replace("CLBD", "ITBD");
    assert_eq!(count(&[&unbalanced, &statement]), 1);
    assert_eq!(count(&[&unbalanced, &unbalanced]), 1);

    let returned = export(0, &[rent[0].clone(), entry(2, -50, "")]);
    assert_eq!(count(&[&returned, &returned]), 2);

    let page = |number: u8| {
        let mark = format!("<StmtPgntn><PgNb>{number}</PgNb><LastPgInd>0</LastPgInd></StmtPgntn>");
        statement.replace("<Acct>", &format!("{mark}<Acct>"))
    };
    assert_eq!(count(&[&page(1), &page(2)]), 2);
    assert_eq!(count(&[&page(2), &page(1)]), 2);
    assert_eq!(count(&[&page(1), &page(2), &page(1), &page(2)]), 2);

    let other = statement.replace("NL00BANK0000000002", "DE00000000000000000001");
    assert_eq!(count(&[&statement, &other, &other, &export(50, &rent)]), 3);
}

#[test]
fn exports_may_write_an_amount_with_other_decimals() {
    let details = "<NtryDtls><TxDtls><Amt Ccy='EUR'>500.00</Amt></TxDtls></NtryDtls>";
    let file = export(0, &[entry(2, 500, details)]);

    let mut set = BookingSet::default();
    set.add(0, &values(&file)[0]);
    assert_eq!(set.add(1, &values(&file.replace("500.00", "500"))[0]), Some(1));
}

#[test]
fn advice_for_a_changed_booking_keeps_its_texts() {
    let file = |text: &str| {
        let payment = format!("<TxDtls><Refs><EndToEndId>E</EndToEndId></Refs>{text}</TxDtls>");
        let more = format!("<AcctSvcrRef>BK-1</AcctSvcrRef><NtryDtls>{payment}</NtryDtls>");
        export(0, &[entry(2, 100, &more)])
    };
    let advice = read(&file("")).unwrap().if_changed.unwrap();
    assert!(advice.starts_with("load the day's statement and reports in one command"), "{advice}");

    let mut set = BookingSet::default();
    set.add(0, &values(&file("<RmtInf><Ustrd>INV-1</Ustrd></RmtInf>"))[0]);
    assert_eq!(set.add(1, &values(&file(""))[0]), Some(1));
}

#[test]
fn entry_of_a_report_waits_for_its_booking_day() {
    let statement = export(0, &[entry(2, 100, "<AcctSvcrRef>BK-1</AcctSvcrRef>")]);
    let statement = statement.replace("BookgDt", "ValDt");
    assert_eq!(values(&statement)[0]["booked"], "2026-03-02");

    let report = statement.replace("BkToCstmrStmt", "BkToCstmrAcctRpt").replace("Stmt>", "Rpt>");
    let report = read(&report).unwrap();
    assert!(report.records.is_empty());
    assert!(report.notes[0].contains("with its booking day"), "{:?}", report.notes);
}

#[test]
fn equal_entries_from_two_parts_of_a_day_are_never_taken_for_one() {
    let credit = [entry(2, 50, "")];
    let (morning, evening) = (export(0, &credit), export(50, &credit));
    assert!(doubts(&[&morning, &evening]).contains("cannot be told apart"));

    // In a load of its own, the second has the key of the first, and differs from it.
    let (first, second) = (values(&morning).remove(0), values(&evening).remove(0));
    assert_eq!(first["booking"], second["booking"]);
    assert_ne!(first, second);

    let day = values(&export(-7, &[entry(1, 7, ""), entry(2, 50, ""), entry(2, 50, "")]));
    assert_eq!(day[1], first);
    assert_ne!(day[2]["booking"], first["booking"]);
}

#[test]
fn skipped_number_is_a_gap_although_the_balances_agree() {
    let swept = |day, number: u64| {
        let file = export(0, &[entry(day, 70, ""), entry(day, -70, "")]);
        let file = file.replace("<Acct>", &format!("<ElctrncSeqNb>{number}</ElctrncSeqNb><Acct>"));
        read(&file).unwrap().evidence.remove(0)
    };
    let found = gaps(&[swept(4, 3), swept(2, 1)]);
    assert!(found.contains("statement 3 in a.xml follows statement 1"), "{found}");

    // A quiet day has no statement, and a new year begins with 1.
    assert!(gaps(&[swept(2, 250), swept(4, 251), swept(5, 1)]).is_empty());
}
