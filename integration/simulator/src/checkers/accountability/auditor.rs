//! What the contents of one node show of one book.

use std::{collections::BTreeSet, sync::Arc};

use crate::{
    model::{ContentName, Effect, Entry, Extract, Model, Org, Root},
    world::World,
};

pub(super) struct Auditor<'a> {
    pub node: Org,
    pub book: &'a str,
    /// Whether it keeps the book, or is a reader that has got all its extracts or their records.
    pub is_whole: bool,
    pub world: &'a World,
    pub model: &'a Model,
    /// The ids of contents that count as missing, even if the node holds them now.
    missing: Option<&'a BTreeSet<String>>,
}

impl<'a> Auditor<'a> {
    pub fn new(node: Org, book: &'a str, world: &'a World, model: &'a Model) -> Self {
        let mut auditor = Self { node, book, is_whole: false, world, model, missing: None };
        auditor.is_whole = model.definitions.books[book].keeper == Some(node)
            || (auditor.is_reader() && auditor.makes_up_for_hidden());
        auditor
    }

    /// Whether the records of others stand in for all extracts that it does not get. If it was
    /// given a record and lacks it now, that depends on when it was lost, which only the node knows.
    fn makes_up_for_hidden(&self) -> bool {
        let Self { node, book, world, model, .. } = *self;
        let is_given = |entry: &Arc<Entry>| {
            let position = model.inventory.positions[&entry.content.id];
            let recipients = &model.inventory.items[position].recipients;
            self.holds(&entry.content) || recipients.contains(&node)
        };
        if self.first_hidden().is_none() {
            return true;
        }

        let mut hidden = model.decisions.of(book).filter(|extract| !extract.is_for(node));
        hidden.all(|extract| !extract.is_release && extract.entries.iter().all(is_given))
            && world.has_whole_book(book, node).unwrap_or_default()
    }

    pub fn without(&self, missing: &'a BTreeSet<String>) -> Self {
        Self { missing: Some(missing), ..*self }
    }

    pub fn is_reader(&self) -> bool {
        self.model.definitions.types.iter().any(|(name, record_type)| {
            self.model
                .definitions
                .versions(name)
                .flat_map(|version| &version.keyed.moves)
                .any(|rule| rule.book == self.book)
                && record_type
                    .keyed
                    .private
                    .iter()
                    .any(|privacy| privacy.readers.contains(&self.node))
        })
    }

    /// The first extract that it does not get.
    pub fn first_hidden(&self) -> Option<&'a Extract> {
        self.model.decisions.of(self.book).find(|extract| !extract.is_for(self.node))
    }

    pub fn follows(&self, organisation: Org) -> bool {
        self.is_whole || self.serves(organisation)
    }

    fn serves(&self, organisation: Org) -> bool {
        self.model.hosts.get(&organisation) == Some(&self.node)
    }

    /// Those that it must check.
    pub fn extracts(&self) -> impl Iterator<Item = &'a Extract> {
        self.model.decisions.of(self.book).filter(|extract| self.follows(extract.organisation))
    }

    pub fn holds(&self, content: &ContentName) -> bool {
        self.world.holds(self.node, content)
            && !self.missing.is_some_and(|missing| missing.contains(&content.id))
    }

    /// Whether it can work out what a revision moves. It does not wait for purged ones, so those
    /// never count.
    pub fn knows(&self, entry: &Entry) -> bool {
        let has_just_joined = || {
            !entry.earlier_holders.iter().any(|holder| self.serves(*holder))
                && !self
                    .model
                    .decisions
                    .extracts
                    .iter()
                    .any(|extract| extract.readers.contains(&self.node))
        };
        !self.model.records[entry.record].is_purged()
            && self.holds(&entry.content)
            && (entry.previous.iter().all(|previous| self.holds(previous)) || has_just_joined())
    }

    /// Whether it began to wait for a replaced revision while it hosted a holder of that, which has
    /// moved since.
    pub fn awaits_for_former_tenant(&self, extract: &Extract) -> bool {
        let has_left = |holder: &Org| {
            !self.serves(*holder) && self.model.inventory.hostings.contains(&(*holder, self.node))
        };
        extract.entries.iter().any(|entry| {
            entry.earlier_holders.iter().any(has_left)
                && entry.previous.iter().any(|previous| !self.holds(previous))
        })
    }

    pub fn can_recompute(&self, extract: &Extract) -> bool {
        !extract.is_release && extract.entries.iter().all(|entry| self.knows(entry))
    }

    /// What it must take an extract to say, if it has enough for that.
    pub fn sees<'e>(&self, extract: &'e Extract) -> Option<&'e Effect> {
        match extract.restated() {
            Some(replacement) => self.holds(&replacement.content).then_some(&replacement.effect),
            None if self.can_recompute(extract) => Some(&extract.truth),
            None if extract.root == Root::Mark && extract.original.effect == Effect::default() => {
                Some(&extract.original.effect)
            }
            None => self.holds(&extract.original.content).then_some(&extract.original.effect),
        }
    }

    /// Whether its records and the ledger rule out that an extract has this effect.
    pub fn refutes(&self, extract: &Extract, stated: &Effect) -> bool {
        let (known, absent): (Vec<_>, Vec<_>) =
            extract.entries.iter().partition(|entry| self.knows(entry));
        let known_assets: Vec<_> =
            known.iter().filter_map(|entry| extract.asset_of(entry)).collect();
        known.iter().any(|entry| stated.of(entry).ne(extract.truth.of(entry)))
            || stated.all().any(|(account, _)| !extract.has(account))
            || stated
                .changes
                .keys()
                .any(|id| extract.entries.iter().all(|entry| entry.content.id != *id))
            || known_assets.iter().any(|asset| !stated.assets.contains(*asset))
            || stated.assets.len() > known_assets.len() + absent.len()
    }

    /// Whether it has a false replacement, and the original or a record that contradicts that.
    pub fn refutes_replacement(&self, extract: &Extract) -> bool {
        let Some(stated) = extract.misstatement().filter(|_| !extract.is_release) else {
            return false;
        };
        let has_original = !extract.is_false() && self.holds(&extract.original.content);
        self.holds(&stated.content) && (has_original || self.refutes(extract, &stated.effect))
    }
}
