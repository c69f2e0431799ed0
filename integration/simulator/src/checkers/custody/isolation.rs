//! Promise 6: a lost content stops nothing that does not depend on it. An edit that is refused for
//! a lack must need something that is missing.

use std::collections::BTreeSet;

use serde_json::json;

use super::census::Census;
use crate::{
    history::{Request, Row, RowChange, Transaction},
    model::{Fields, ItemKind, Org, Record},
    violation::{Promise::Durability, Violation},
};

pub fn check_refusal(
    transaction: &Transaction,
    refusal: &str,
    census: &Census<'_>,
) -> Option<Violation> {
    let Request::Edit { rows, forgeries } = &transaction.request else { return None };
    // A removed member gets nothing more.
    census.site_of(transaction.author.organisation)?;
    let lacks_record = refusal.contains("this node lacks");
    if !forgeries.is_empty() || !(lacks_record || refusal.contains("the keeper lacks")) {
        return None;
    }
    // The checker of accountability judges whether these accounts are the refuted ones.
    let mut books = census.model.definitions.books.keys();
    if !lacks_record && books.any(|book| census.model.decisions.is_misstated(book)) {
        return None;
    }
    let is_explained = rows.iter().any(|row| {
        let edit = RefusedEdit::new(row, transaction.author.organisation, census);
        (0..census.ids.len())
            .any(|item| if lacks_record { edit.misses(item) } else { edit.is_blocked_by(item) })
    });
    (!is_explained)
        .then(|| Durability.violation("a loss stops an edit that does not depend on it", refusal))
}

struct RefusedEdit<'a> {
    row: &'a Row,
    author: Org,
    census: &'a Census<'a>,
    /// The records with its type and key.
    namesakes: Vec<&'a Record>,
    /// Its own fields, and theirs.
    contents: Vec<&'a Fields>,
}

impl<'a> RefusedEdit<'a> {
    fn new(row: &'a Row, author: Org, census: &'a Census<'a>) -> Self {
        let records = census.model.records.iter();
        let namesakes: Vec<_> = records
            .filter(|record| has_key(record, &row.record.record_type, &row.record.key))
            .collect();
        let revisions = namesakes.iter().flat_map(|record| &record.revisions);
        let mut contents: Vec<_> = revisions.map(|revision| &revision.content).collect();
        if let RowChange::Create(fields) | RowChange::Set(fields) = &row.change {
            contents.push(fields);
        }
        Self { row, author, census, namesakes, contents }
    }

    /// A change of a record that the author cannot find is taken for a new one.
    fn may_be_new(&self) -> bool {
        let is_found = |record: &&Record| {
            let revisions = self.census.model.inventory.revisions(record);
            record.name == self.row.record
                && record.current().content.text("/id") == Some(&record.name.key)
                && revisions.last().is_none_or(|last| self.census.is_for(*last, self.author))
        };
        !self.namesakes.iter().any(is_found)
    }

    fn misses(&self, position: usize) -> bool {
        let Self { row, author, census, .. } = *self;
        let item = census.item(position);
        if !item.recipients.iter().any(|recipient| census.lacks(position, *recipient)) {
            return false;
        }
        match &item.kind {
            ItemKind::Secret { record_type } => {
                let is_purged =
                    |record: &Record| record.is_purged() && record.name.record_type == *record_type;
                let guards_purged_keys =
                    self.keeper_lacks(position) && census.model.records.iter().any(is_purged);
                *record_type == row.record.record_type
                    && (item.holders.contains(&author) || guards_purged_keys)
                    && self.may_be_new()
            }
            ItemKind::Revision { record, .. } => {
                let record = &census.model.records[*record];
                has_key(record, &row.record.record_type, &row.record.key)
                    || self.refers_to(record)
                    || (self.keeper_lacks(position) && self.may_mean(record))
                    || (self.may_be_new() && self.may_have_its_key(record, position))
            }
            ItemKind::Extract { .. } | ItemKind::Memo { .. } => false,
        }
    }

    fn keeper_lacks(&self, position: usize) -> bool {
        let model = self.census.model;
        let keeper = model.definitions.keeper_of(&self.row.record.record_type);
        keeper.is_some_and(|keeper| self.census.lacks(position, keeper))
    }

    /// A keeper that does not find a target cannot tell whether a missing record is the one.
    fn may_mean(&self, missing: &Record) -> bool {
        let references =
            &self.census.model.definitions.types[&self.row.record.record_type].keyed.references;
        references.values().any(|target| *target == missing.name.record_type)
    }

    fn refers_to(&self, target: &Record) -> bool {
        let references =
            &self.census.model.definitions.types[&self.row.record.record_type].keyed.references;
        references.iter().any(|(field, record_type)| {
            let mut keys = self
                .contents
                .iter()
                .filter_map(|content| content.0.get(field)?.as_str()?.split('@').next());
            keys.any(|key| has_key(target, record_type, key))
        })
    }

    /// Whether the author cannot tell the key of a record that it has held.
    fn may_have_its_key(&self, record: &Record, missing: usize) -> bool {
        let Self { row, author, census, .. } = *self;
        let mut held = record
            .revisions
            .iter()
            .flat_map(|revision| &revision.private)
            .filter(|custody| {
                custody.holders.contains(&author) && !custody.leaving.contains(&author)
            })
            .peekable();
        record.name.record_type == row.record.record_type
            && record
                .name
                .owner
                .is_none_or(|owner| owner == author || Some(owner) == row.record.owner)
            && !record.is_purged()
            && !census.is_written_off(missing, author)
            && held.peek().is_some()
            && held
                .all(|custody| census.lacks(census.model.inventory.positions[&custody.id], author))
    }

    fn is_blocked_by(&self, position: usize) -> bool {
        let model = self.census.model;
        let ItemKind::Extract { book, party, .. } = &self.census.item(position).kind else {
            return false;
        };
        let Some(keeper) = model.definitions.books[book].keeper else { return false };
        let moves = model
            .definitions
            .versions(&self.row.record.record_type)
            .flat_map(|version| &version.keyed.moves);
        let moves: Vec<_> = moves.filter(|rule| rule.book == *book).collect();
        if moves.is_empty() || !self.census.lacks(position, keeper) {
            return false;
        }
        let accounts = self
            .contents
            .iter()
            .flat_map(|content| ["from", "to", "lines"].map(|field| content.0.get(field)));
        let accounts: BTreeSet<_> = accounts.map(|account| json!(account).to_string()).collect();
        accounts.iter().any(|account| account.contains(party.as_str()))
            || moves
                .iter()
                .flat_map(|rule| rule.from.iter().chain(&rule.to))
                .any(|account| account == party.as_str())
            || (*party == keeper
                && moves.iter().any(|rule| rule.from.is_none() || rule.to.is_none()))
    }
}

/// Dishonest holders can change a key.
fn has_key(record: &Record, record_type: &str, key: &str) -> bool {
    record.name.record_type == record_type
        && record.revisions.iter().any(|revision| revision.content.text("/id") == Some(key))
}
