//! Bank statements. A booking counts once, however the bank cuts its exports.
//!
//! ```text
//! entries ─ less the pending ─▶ bookings ─ identity ─▶ records
//!                                   └─ with the balances ─▶ period ─ with other files ─▶ gaps
//! ```

mod gaps;
mod identity;
mod period;
#[cfg(test)]
mod tests;

use minidlt_parse::schema::Fields;
use serde_json::{Map, Value, json};

use self::period::Balances;
pub use self::{
    gaps::gaps,
    identity::Bookings,
    period::{Booking, Period},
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
pub const ADDED_FIELDS: [&str; 2] = [identity::BOOKING, identity::PART];

/// Limit: most notes about the statements of one document.
const MAX_NOTES: usize = 20;

pub struct StatementRules {
    pending: Option<Path>,
    partial: Option<Path>,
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
        let Statement { pending, partial, account, opening, closing } = statement;
        let path = |text: String| Path::parse(&text, compiler.namespaces);

        let mut sources = FieldSources::new();
        sources.extend(account.map(|source| ("account".into(), source)));
        sources.extend(opening.map(|source| ("opening".into(), source)));
        sources.extend(closing.map(|source| ("closing".into(), source)));

        let balance = json!({"properties": {"day": {"type": "string", "format": "date"}}});
        let schema = json!({"properties": {"opening": balance, "closing": balance}});
        Ok(Self {
            pending: pending.map(path).transpose()?,
            partial: partial.map(path).transpose()?,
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
            1 => reading.note("1 pending entry is left out; a later statement has it, once booked"),
            count => reading.note(&format!(
                "{count} pending entries are left out; a later statement has them, once booked"
            )),
        }
        Ok(())
    }

    /// Checks that the bookings lead from the opening to the closing balance. Returns the period,
    /// unless the statement lacks one of those.
    pub fn check(
        &self,
        bookings: Vec<Booking>,
        reading: &mut Reading<'_>,
    ) -> Result<Option<Period>, DocumentError> {
        let is_partial = !reading.find(self.partial.as_ref())?.is_empty();
        if is_partial && bookings.iter().any(|booking| !booking.has_reference) {
            reading.note(
                "it may have only a part of a day, and has entries without the bank's reference, so \
                 equal entries in another file count as the same; load the day's whole statement, too",
            );
        }

        let parties = Parties::default();
        let stated = Extraction::new(reading.tree, &parties).object(&self.members, reading.root);
        let balances = match stated {
            Ok(stated) => Balances::of(stated),
            Err(error) => {
                reading.note(&format!("its balances are not checked: {error}"));
                None
            }
        };
        let Some(balances) = balances else { return Ok(None) };

        let period = Period::new(reading.file, balances, bookings);
        let Some(mismatch) = period.mismatch() else { return Ok(Some(period)) };
        if !is_partial {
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
