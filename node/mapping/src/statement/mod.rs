//! Bank statements. A booking counts once, however the bank cuts its exports.
//!
//! ```text
//! entries ─ less the pending ─▶ bookings ─ identity ─▶ records
//!                                   └─ with the balances ─▶ period
//!
//! of all files:  records ─ overlap ─▶ each booking once;  periods ─▶ gaps
//! ```

mod gaps;
mod identity;
mod numbering;
mod overlap;
mod period;
#[cfg(test)]
mod tests;

use minidlt_parse::schema::Fields;
use serde_json::{Map, Value, json};

pub use self::{
    gaps::gaps,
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
    has_balances: bool,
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
            has_balances: sources.contains_key("closing"),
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
        let cause = match stated.map(Balances::of) {
            Ok(Some(balances)) => return Some(balances),
            Ok(None) => "it lacks the opening or the closing balance".into(),
            Err(error) => error.to_string(),
        };
        if self.has_balances {
            reading.note(&format!("its entries are not checked against its balances: {cause}"));
        }
        None
    }

    /// Checks that the bookings lead from the opening to the closing balance, and returns their
    /// period if so.
    pub fn check(
        &self,
        balances: Option<Balances>,
        bookings: Vec<Booking>,
        reading: &mut Reading<'_>,
    ) -> Result<Option<Period>, DocumentError> {
        let is_page = !reading.find(self.partial.as_ref())?.is_empty();
        let is_report = !reading.find(self.interim.as_ref())?.is_empty();
        let lacks_references = bookings.iter().any(|booking| !booking.has_reference);
        if is_report && lacks_references {
            reading.note(
                "it is a report, and has entries without the bank's reference: equal entries in \
                 another report count as the same, and a statement that words them differently \
                 books them again; for such an account, load only the statements",
            );
        }
        if is_page {
            reading.note("it is divided into pages; make sure that you load all of them");
        }
        if is_page && lacks_references {
            reading.note(
                "it is one page, and has entries without the bank's reference, so equal entries on \
                 a page in another file count as the same; compare the sum with the closing balance",
            );
        }
        let Some(balances) = balances else { return Ok(None) };

        // Reports are numbered apart from the statements.
        let sequence = reading.number(self.sequence.as_ref())?.filter(|_| !is_report);
        let period = Period::new(reading.file, sequence, balances, bookings);
        let Some(mismatch) = period.mismatch() else { return Ok(Some(period)) };
        if !is_page && !is_report {
            let what = format!("{mismatch}; ask the bank for the whole statement");
            return Err(reading.tree.error(reading.root, what));
        }
        reading.note(&format!("{mismatch}; it is only a part, so load the rest, too"));
        Ok(None)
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
