//! Compares records and balances with what a scenario expects. What cannot be found is never taken
//! for empty.

use std::{collections::BTreeSet, fmt::Display};

use minidlt_protocol::{keyed::terms_of, registry::RecordType, values::Formats};
use minidlt_wire::AccountBalance;
use serde_json::{Value, json};

use super::ledger::{Ledger, Result, only_record};
use crate::scenario::{
    fields::fields_of,
    rows::path_of,
    steps::{BalanceExpectation, RecordExpectation, listed},
};

pub struct Finding {
    /// Within its step.
    pub place: String,
    pub is_met: bool,
    pub text: String,
}

#[derive(Default)]
pub struct Findings(pub Vec<Finding>);

impl Findings {
    pub fn add(&mut self, place: &str, is_met: bool, text: String) {
        self.0.push(Finding { place: place.into(), is_met, text });
    }

    pub fn judge(
        &mut self,
        place: &str,
        subject: &str,
        is_met: bool,
        expected: &dyn Display,
        found: &dyn Display,
    ) {
        let text =
            if is_met { found.to_string() } else { format!("expected {expected}, found {found}") };
        self.add(place, is_met, format!("{subject}: {text}"));
    }

    fn compare<T: PartialEq + Display>(
        &mut self,
        keyword: &str,
        subject: &dyn Display,
        expected: Option<T>,
        found: T,
    ) {
        if let Some(expected) = expected {
            self.judge(
                keyword,
                &format!("{subject}: {keyword}"),
                expected == found,
                &expected,
                &found,
            );
        }
    }
}

pub fn record(
    ledger: &mut Ledger<'_>,
    expected: &RecordExpectation,
    findings: &mut Findings,
) -> Result<()> {
    let name = &expected.record;
    let mut revisions = Vec::new();
    let mut viewers = BTreeSet::new();
    for reader in ledger.readers() {
        for revision in ledger.records(&reader, name)? {
            viewers.insert(reader.organisation.clone());
            revisions.push(revision);
        }
    }
    let record = only_record(revisions, name, "any member")?;
    let number = terms_of(record.consent.as_deref());
    let version = ledger.type_version(&record.author, &name.record_type, number)?;
    let content = json!(record.content);
    let states = version.keyed.as_ref().and_then(|rules| rules.states.as_ref());
    let state = states.and_then(|states| content[&states.field].as_str()).unwrap_or("no state");

    if expected.is_cancelled || record.cancelled {
        findings.compare("cancelled", name, Some(expected.is_cancelled), record.cancelled);
    }
    findings.compare("state", name, expected.state.as_deref(), state);
    findings.compare("version", name, expected.version, number);
    if let Some(wanted) = &expected.visible_to {
        let shown = |names| format!("[{}]", listed(names, ", "));
        let subject = format!("{name}: visible_to");
        findings.judge(
            "visible_to",
            &subject,
            *wanted == viewers,
            &shown(wanted),
            &shown(&viewers),
        );
    }
    compare_fields(expected, &version, &content, findings)
}

fn compare_fields(
    expected: &RecordExpectation,
    version: &RecordType,
    content: &Value,
    findings: &mut Findings,
) -> Result<()> {
    let fields = fields_of(version);
    let formats = Formats::of_type(version);
    for (name, cell) in &expected.fields {
        let mut wanted = content.clone();
        fields.assign_cells(&mut wanted, name, cell)?;
        let field = path_of(name, &fields)[0];
        let shown = |record: &Value| record.get(field).map_or("no value".into(), Value::to_string);
        // A sheet gives an empty cell of a text field the empty text.
        let is_met = formats.are_equal(field, &wanted[field], &content[field])
            || (cell == "" && content[name] == "");
        let subject = format!("{}: {field}", expected.record);
        findings.judge(
            &format!("fields.{name}"),
            &subject,
            is_met,
            &shown(&wanted),
            &shown(content),
        );
    }
    Ok(())
}

pub fn balance(
    ledger: &mut Ledger<'_>,
    expected: &BalanceExpectation,
    findings: &mut Findings,
) -> Result<()> {
    let BalanceExpectation { book, account, value_date, .. } = expected;
    let keeper = &ledger
        .registry
        .books
        .get(book)
        .ok_or(format!("the network has no book '{book}' yet"))?
        .keeper;
    let mut readers = ledger.readers().into_iter();
    let reader =
        readers.find(|reader| keeper.as_ref().is_none_or(|keeper| *keeper == reader.organisation));
    let reader = reader.ok_or(format!("the keeper of book '{book}' has no admin"))?;
    let path = format!("/v1/books/{book}/balances?zero=true");
    let mut rows: Vec<AccountBalance> = ledger.list(&reader, &path, "balances")?;
    let asset = whole_asset(expected, &rows)?;
    let own: Vec<_> = rows.iter().filter(|row| row.account == *account).collect();
    // Each organisation has its main account from the start.
    if own.is_empty() && account.contains('/') {
        let accounts = listed(rows.iter().map(|row| &row.account), ", ");
        return Err(
            format!("expected the account {account} in book {book}, found: {accounts}").into()
        );
    }
    let subject = format!("{asset} of {account} in book {book}");
    findings.compare("frozen", &subject, expected.is_frozen, own.iter().any(|row| row.frozen));

    if let Some(day) = value_date {
        rows = ledger.list(&reader, &format!("{path}&value_date={day}"), "balances")?;
    }
    let row = rows.iter().find(|row| row.account == *account && row.asset == asset);
    findings.compare(
        "balance",
        &subject,
        expected.balance,
        row.map(|row| row.balance).unwrap_or_default(),
    );
    findings.compare(
        "reserved",
        &subject,
        expected.reserved,
        row.map(|row| row.reserved).unwrap_or_default(),
    );
    findings.compare(
        "available",
        &subject,
        expected.available,
        row.map(|row| row.available).unwrap_or_default(),
    );
    Ok(())
}

/// The book must know it. A record's key needs no owner if it has only one.
fn whole_asset(
    BalanceExpectation { book, asset, .. }: &BalanceExpectation,
    rows: &[AccountBalance],
) -> Result<String> {
    let assets: BTreeSet<_> =
        rows.iter().map(|row| &row.asset).filter(|asset| !asset.is_empty()).collect();
    let has_key = |name: &&String| name.rsplit_once('@').is_some_and(|(key, _)| key == asset);
    match assets.iter().copied().filter(has_key).collect::<Vec<_>>()[..] {
        _ if assets.contains(asset) => Ok(asset.clone()),
        [only] => Ok(only.clone()),
        _ => Err(format!(
            "expected the asset {asset} in book {book}, found: {}",
            listed(assets, ", ")
        )
        .into()),
    }
}
