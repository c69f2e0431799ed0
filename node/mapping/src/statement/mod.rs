//! Bank statements. A booking counts once, however the bank cuts its exports.
//!
//! ```text
//! entries ─ less the pending ─▶ bookings ─ identity ─▶ records
//!                                   └─ with the balances ─▶ period
//!
//! of all files:  records ─ overlap ─▶ each booking once;  periods ─▶ gaps ─▶ refusal
//! ```

mod gaps;
mod identity;
mod numbering;
mod overlap;
mod period;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use minidlt_parse::schema::Fields;
use serde_json::{Map, Value, json};

use self::identity::DAY_OPENING;
pub use self::{
    gaps::{Evidence, check_statements},
    identity::{BOOKING, Bookings},
    numbering::Heading,
    overlap::BookingSet,
    period::{Balances, Booking, Period},
};
use crate::{
    definition::{FieldSources, Statement},
    error::DocumentError,
    extraction::Extraction,
    parties::Parties,
    path::Path,
    rule::{Compiler, Members},
    tree::Tree,
};

/// The fields that a booking's records get besides those of the mapping.
pub const ADDED_FIELDS: [&str; 2] = [BOOKING, identity::PART];

/// Limit: most notes about the statements of one document.
const MAX_NOTES: usize = 20;

pub struct StatementRules {
    pending: Option<Path>,
    interim: Option<Path>,
    partial: Option<Path>,
    page: Option<Path>,
    sequence: Option<Path>,
    /// Whether the type has the field [`DAY_OPENING`].
    marks_days: bool,
    /// What is read into [`Balances`].
    members: Members,
}

/// One statement in a file.
pub struct Reading<'a> {
    pub tree: &'a Tree,
    pub root: usize,
    /// Its file, for messages.
    pub file: &'a str,
    pub notes: &'a mut Vec<String>,
    pub evidence: &'a mut Vec<Evidence>,
}

impl StatementRules {
    pub fn new(statement: Statement, compiler: &Compiler<'_>) -> Result<Self, String> {
        let Statement { pending, interim, partial, page, sequence, account, opening, closing } =
            statement;
        let path = |text: String| Path::parse(&text, compiler.namespaces);

        let mut sources = FieldSources::new();
        sources.extend(account.map(|source| ("account".into(), source)));
        sources.extend(opening.map(|source| ("opening".into(), source)));
        sources.extend(closing.map(|source| ("closing".into(), source)));

        let balance = json!({"properties": {"day": {"type": "string", "format": "date"}}});
        let schema = json!({"properties": {"opening": balance, "closing": balance}});
        Ok(Self {
            pending: pending.map(path).transpose()?,
            interim: interim.map(path).transpose()?,
            marks_days: compiler.known.iter().any(|field| field == DAY_OPENING),
            partial: partial.map(path).transpose()?,
            page: page.map(path).transpose()?,
            sequence: sequence.map(path).transpose()?,
            members: compiler.record(&sources, &Fields::of(&schema))?,
        })
    }

    /// Removes the entries that may still change or lapse.
    pub fn drop_pending(
        &self,
        entries: &mut Vec<usize>,
        reading: &mut Reading<'_>,
    ) -> Result<(), DocumentError> {
        let pending = reading.find(self.pending.as_ref())?;
        let before = entries.len();
        entries.retain(|entry| pending.binary_search(entry).is_err());

        match before - entries.len() {
            0 => {}
            1 => reading.note(
                "1 pending entry is left out; a later statement has it, with its booking day",
            ),
            count => reading.note(&format!(
                "{count} pending entries are left out; a later statement has them, with their \
                 booking days"
            )),
        }
        Ok(())
    }

    pub fn heading(&self, reading: &mut Reading<'_>) -> Result<Heading, DocumentError> {
        let page = reading.number(self.page.as_ref())?;
        Ok(Heading { balances: self.balances(reading), page })
    }

    /// `None` unless the statement has both balances.
    fn balances(&self, reading: &mut Reading<'_>) -> Option<Balances> {
        let parties = Parties::default();
        let stated = Extraction::new(reading.tree, &parties).object(&self.members, reading.root);
        match stated {
            Ok(stated) => Balances::of(stated),
            Err(error) => {
                reading.doubt(&format!("its balances cannot be read: {error}"));
                None
            }
        }
    }

    /// Gives each entry without a reference the balance at the start of its day. That is the same in
    /// all exports of the whole day. So an equal entry from another part of the day differs from the
    /// ledger, and is refused rather than taken for the same booking.
    pub fn mark_days<'a>(
        &self,
        heading: &Heading,
        entries: impl Iterator<Item = &'a mut Map<String, Value>>,
        reading: &Reading<'_>,
    ) -> Result<(), DocumentError> {
        let Some(Balances { opening, .. }) = &heading.balances else { return Ok(()) };
        if !self.marks_days || !reading.find(self.partial.as_ref())?.is_empty() {
            return Ok(());
        }

        let mut days: BTreeMap<String, Vec<_>> = BTreeMap::new();
        for entry in entries.filter(|entry| text(entry, "currency") == opening.currency) {
            days.entry(text(entry, "booked").into()).or_default().push(entry);
        }

        let mut balance = opening.amount;
        for entries in days.into_values() {
            let start = balance.to_string();
            for entry in entries {
                let Ok(next) = balance.checked_add(identity::amount(entry)) else { return Ok(()) };
                balance = next;
                if !identity::has_reference(entry) {
                    entry.insert(DAY_OPENING.into(), start.clone().into());
                }
            }
        }
        Ok(())
    }

    /// Refuses a whole statement whose bookings do not lead from its opening to its closing balance.
    /// A page or a report is judged together with the other files.
    pub fn check(
        &self,
        balances: Option<Balances>,
        bookings: Vec<Booking>,
        reading: &mut Reading<'_>,
    ) -> Result<(), DocumentError> {
        let is_page = !reading.find(self.partial.as_ref())?.is_empty();
        let is_report = !reading.find(self.interim.as_ref())?.is_empty();
        let lacks_references = bookings.iter().any(|booking| !booking.has_reference);
        if is_report && lacks_references {
            reading.doubt(
                "it is a report with entries without the bank's reference, which a statement with \
                 other words would book again; load only the statements",
            );
        }
        if is_page && lacks_references && balances.is_none() {
            reading.doubt(
                "it is a page without balances, and equal entries without the bank's reference on a \
                 page in another file would count once; export the statement as one page",
            );
        }
        let Some(balances) = balances else { return Ok(()) };

        // Reports are numbered apart from the statements.
        let sequence = reading.number(self.sequence.as_ref())?.filter(|_| !is_report);
        let period = Period::new(reading.file, sequence, balances, bookings);
        if !is_page
            && !is_report
            && let Some(mismatch) = period.mismatch()
        {
            let what = format!("{mismatch}; ask the bank for the whole statement");
            return Err(reading.tree.error(reading.root, what));
        }
        reading.evidence.push(Evidence::Period(period.into()));
        Ok(())
    }
}

impl Reading<'_> {
    fn find(&self, path: Option<&Path>) -> Result<Vec<usize>, DocumentError> {
        path.map_or(Ok(Vec::new()), |path| path.select(self.tree, &[self.root]))
    }

    fn number(&self, path: Option<&Path>) -> Result<Option<u64>, DocumentError> {
        let text = self.find(path)?.first().map(|node| self.tree.text(*node)).transpose()?;
        Ok(text.and_then(|number| number.parse().ok()))
    }

    fn doubt(&mut self, what: &str) {
        self.evidence.push(Evidence::Doubt(format!("{}: {what}", self.file)));
    }

    /// A file may have thousands of statements, so only the first notes are kept.
    fn note(&mut self, what: &str) {
        let note = format!("{}: {what}", self.file);
        if self.notes.len() < MAX_NOTES && !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }
}

fn text<'a>(record: &'a Map<String, Value>, field: &str) -> &'a str {
    record.get(field).and_then(Value::as_str).unwrap_or_default()
}
