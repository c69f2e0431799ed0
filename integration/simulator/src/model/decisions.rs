//! Reads the decisions and restatements of keepers.

use std::{collections::BTreeMap, sync::Arc};

use serde::Deserialize;
use serde_json::Value;

use super::{
    balances::{Account, Balance, Balances},
    extract::{ContentName, Effect, Entry, Extract, Receipts, Root, Slot, Statement},
    members::Org,
    record::{Origin, Record, Revision},
};

#[derive(Debug, Clone, Default)]
pub struct Decisions {
    /// Those of decisions and releases, in their order.
    pub extracts: Vec<Arc<Extract>>,
    /// The book of each, by its transaction.
    pub restatements: BTreeMap<String, String>,
    counts: BTreeMap<Org, u64>,
    /// The last root of each organisation's balances in each book.
    roots: BTreeMap<(String, Org), String>,
    /// The position of the first extract of the last decision.
    latest: usize,
    /// What restatements have added to the sums of the records.
    adjustments: Vec<(Account, Balance)>,
}

/// An extract as its decision lists it, with its id and content.
#[derive(Debug, Deserialize)]
pub struct ListedExtract {
    pub id: String,
    pub book: String,
    pub organisation: Org,
    pub root: String,
    /// In a restatement, the id of the extract that it replaces.
    pub balances: String,
    pub readers: Vec<Org>,
    pub content: Value,
}

impl ListedExtract {
    pub fn has_effect(&self) -> bool {
        Effect::read(&self.book, &self.content) != Effect::default()
    }
}

impl Decisions {
    pub fn of<'a>(&'a self, book: &'a str) -> impl Iterator<Item = &'a Extract> {
        self.extracts.iter().map(Arc::as_ref).filter(move |extract| extract.book == book)
    }

    /// Whether a false restatement is in force.
    pub fn is_misstated(&self, book: &str) -> bool {
        self.of(book).any(|extract| extract.misstatement().is_some())
    }

    pub fn entry(&self, id: &str) -> Option<&Arc<Entry>> {
        self.extracts
            .iter()
            .rev()
            .flat_map(|extract| &extract.entries)
            .find(|entry| entry.content.id == id)
    }

    /// How often the record at this position was released in these accounts.
    pub fn releases(&self, book: &str, organisation: Org, record: usize) -> usize {
        let releases = self
            .of(book)
            .filter(|extract| extract.is_release && extract.organisation == organisation);
        releases.filter(|release| release.entries[0].record == record).count()
    }

    pub(super) fn observe(
        &mut self,
        decision: &Value,
        extracts: &[ListedExtract],
        origin: &Origin,
        balances: &mut Balances,
    ) {
        let Some(transactions) = decision["transactions"].as_array() else { return };
        let is_restatement = transactions.is_empty();
        let keeper = origin.signers[0].organisation;
        let number = *self.counts.entry(keeper).and_modify(|count| *count += 1).or_insert(1);
        let released = decision["follows"]
            .as_str()
            .filter(|_| is_restatement)
            .and_then(|id| self.entry(id))
            .cloned();
        self.latest = self.extracts.len();
        for listed in extracts {
            let statement = Statement {
                transaction: origin.id.clone(),
                number,
                content: ContentName { id: listed.id.clone(), root: listed.root.clone() },
                effect: Effect::read(&listed.book, &listed.content),
                receipts: Receipts::read(&listed.content, keeper),
            };
            let root =
                self.note_root(listed, if is_restatement { &origin.id } else { &listed.balances });
            if is_restatement && released.is_none() {
                self.replace(&listed.balances, statement);
                continue;
            }
            self.extracts.push(Arc::new(Extract {
                book: listed.book.clone(),
                organisation: listed.organisation,
                keeper,
                readers: listed.readers.clone(),
                number,
                entries: released.clone().into_iter().collect(),
                is_release: is_restatement,
                root,
                truth: Effect::default(),
                original: statement,
                replacement: None,
            }));
        }
        if let Some(first) = extracts.first().filter(|_| is_restatement) {
            self.restatements.insert(origin.id.clone(), first.book.clone());
            self.recount_releases();
            self.adjust(balances);
        }
    }

    fn note_root(&mut self, listed: &ListedExtract, root: &str) -> Root {
        match self.roots.insert((listed.book.clone(), listed.organisation), root.into()) {
            Some(last) if last == root => Root::Mark,
            _ if root == listed.root => Root::Invented,
            _ => Root::Plausible,
        }
    }

    fn replace(&mut self, id: &str, replacement: Statement) {
        if let Some(extract) =
            self.extracts.iter_mut().find(|extract| extract.original.content.id == id)
        {
            Arc::make_mut(extract).replacement = Some(replacement);
        }
    }

    /// A release ends the reservations and controls that are posted for its record, so a
    /// replacement can change it.
    fn recount_releases(&mut self) {
        for position in 0..self.extracts.len() {
            let release = &self.extracts[position];
            let Some(released) = release.entries.first().filter(|_| release.is_release) else {
                continue;
            };
            let mut truth = Effect::default();
            for extract in self.extracts.iter().filter(|extract| !extract.is_release) {
                let entries =
                    extract.entries.iter().filter(|entry| entry.record == released.record);
                let changes = entries.flat_map(|entry| extract.posted().of(entry));
                for (Slot { account, .. }, change) in
                    changes.filter(|(slot, _)| release.has(&slot.account))
                {
                    for (account, change) in release.undo(account, *change) {
                        truth.add(&released.content.id, account.into(), change);
                    }
                }
            }
            Arc::make_mut(&mut self.extracts[position]).truth = truth;
        }
    }

    fn adjust(&mut self, balances: &mut Balances) {
        let opposite =
            |change: &Balance| Balance { posted: -change.posted, reserved: -change.reserved };
        let undone: Vec<_> = self
            .adjustments
            .drain(..)
            .map(|(account, change)| (account, opposite(&change)))
            .collect();
        for extract in self
            .extracts
            .iter()
            .filter(|extract| extract.is_release || extract.replacement.is_some())
        {
            let counted = extract.truth.all().filter(|_| !extract.is_release);
            self.adjustments
                .extend(counted.map(|(account, change)| (account.clone(), opposite(change))));
            self.adjustments
                .extend(extract.posted().all().map(|(account, change)| (account.clone(), *change)));
        }
        for (account, change) in undone.iter().chain(&self.adjustments) {
            balances.0.entry(account.clone()).or_default().add(*change);
        }
        balances.0.retain(|_, balance| *balance != Balance::default());
    }

    /// Adds the current revision of the record at this position to the last decision, if it moves
    /// private books.
    pub(super) fn accept(&mut self, position: usize, record: &Record) -> Option<()> {
        let revision = record.current();
        let holders = &revision.private.as_ref()?.holders;
        let books = record.books();
        books.first()?;
        let entry = Arc::new(Entry::of(position, record)?);

        for extract in &mut self.extracts[self.latest..] {
            if !holders.contains(&extract.organisation) || !books.contains(&extract.book) {
                continue;
            }
            let extract = Arc::make_mut(extract);
            for (route, flow) in &entry.flows {
                for (account, change) in route.sides(*flow) {
                    if extract.has(&account) {
                        let slot = Slot {
                            account,
                            date: entry.origin.value_date(route),
                            is_forced: route.is_forced,
                        };
                        extract.truth.add(&entry.content.id, slot, change);
                    }
                }
            }
            extract.truth.assets.extend(extract.asset_of(&entry).cloned());
            extract.entries.push(entry.clone());
        }
        Some(())
    }
}

impl Extract {
    /// What a release does about a movement of its record. Only the keeper's extract has the total
    /// of a control.
    fn undo(&self, account: &Account, change: Balance) -> Vec<(Account, Balance)> {
        if !account.is_control() {
            return vec![(account.clone(), Balance { posted: 0, reserved: -change.reserved })];
        }
        let sides = [account.clone(), Account { name: String::new(), ..account.clone() }];
        let own = sides.into_iter().filter(|side| self.has(side) && !account.name.is_empty());
        own.map(|side| (side, Balance { posted: -change.posted, reserved: 0 })).collect()
    }

    /// The new asset that it must list for an entry.
    pub fn asset_of<'a>(&self, entry: &'a Entry) -> Option<&'a String> {
        let (book, name) = entry.asset.as_ref()?;
        (*book == self.book && self.organisation == self.keeper).then_some(name)
    }
}

impl Entry {
    /// For the current revision of a private record.
    pub fn of(position: usize, record: &Record) -> Option<Self> {
        let name = |revision: &Revision| {
            revision
                .private
                .as_ref()
                .map(|custody| ContentName { id: custody.id.clone(), root: custody.root.clone() })
        };
        let (revision, earlier) = record.revisions.split_last()?;
        let custody = revision.private.as_ref()?;
        let mut books = revision.origin.definitions.books.iter().filter(|_| earlier.is_empty());
        let book = books.find(|(_, book)| book.assets.as_ref() == Some(&record.name.record_type));
        Some(Self {
            content: name(revision)?,
            previous: record.previous().and_then(name),
            transaction: revision.origin.id.clone(),
            record: position,
            earlier_holders: custody
                .holders
                .iter()
                .filter(|holder| !custody.joining.contains(holder))
                .copied()
                .collect(),
            flows: record.last_change(),
            origin: revision.origin.clone(),
            asset: book.map(|(book, _)| (book.clone(), record.name.reference())),
            is_invalid: has_invalid_move(record, revision),
            is_undefined: earlier.iter().any(|revision| has_invalid_move(record, revision))
                || record
                    .revisions
                    .iter()
                    .any(|revision| revision.content.text("/id") != Some(&record.name.key)),
        })
    }
}

fn has_invalid_move(record: &Record, revision: &Revision) -> bool {
    let Some(custody) = revision.private.as_ref().filter(|_| !revision.is_cancelled) else {
        return false;
    };
    let is_held = |account: &String| {
        Org::of(account).is_some_and(|owner| {
            custody.holders.contains(&owner) && !custody.leaving.contains(&owner)
        })
    };
    record
        .moves(revision)
        .iter()
        .any(|(route, amount)| *amount < 0 || !route.from.iter().chain(&route.to).all(is_held))
}
