//! A node's private contents. One first waits with its transaction. Once the chain gives it to the
//! node, it is held, or lacking if it is not here.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_protocol::{
    custody::{Event, Note, Search, VaultNotes},
    inventory::InventoryChange,
    private::{ContentId, PrivateContent},
    state::StateError,
    types::{Hash, Height, Name, Timestamp},
};

use super::index::Index;
use crate::{
    chain::Chain,
    meter::{self, Stage},
};

#[derive(Clone)]
pub struct Vault {
    own: Name,
    contents: BTreeMap<ContentId, Arc<PrivateContent>>,
    /// Each with the time at which its transaction expires.
    waiting: BTreeMap<ContentId, Timestamp>,
    held: BTreeSet<ContentId>,
    lacking: BTreeSet<ContentId>,
    terms: BTreeMap<ContentId, Timestamp>,
    purged: BTreeSet<Hash>,
    notes: BTreeMap<(Hash, Note), BTreeSet<Name>>,
    write_offs: BTreeSet<(Hash, Name)>,
    pub(super) index: Index,
    searched: Height,
    arrivals: u64,
}

impl Vault {
    pub(super) fn new(own: Name) -> Self {
        Self {
            own,
            contents: BTreeMap::new(),
            waiting: BTreeMap::new(),
            held: BTreeSet::new(),
            lacking: BTreeSet::new(),
            terms: BTreeMap::new(),
            purged: BTreeSet::new(),
            notes: BTreeMap::new(),
            write_offs: BTreeSet::new(),
            index: Index::default(),
            searched: Height::GENESIS,
            arrivals: 0,
        }
    }

    pub fn get(&self, id: &ContentId) -> Option<&PrivateContent> {
        self.contents.get(id).map(Arc::as_ref)
    }

    /// A copy for the rules.
    pub(super) fn read(&self, id: &ContentId) -> Option<PrivateContent> {
        meter::count(|counts| counts.vault_reads += 1);
        self.get(id).cloned()
    }

    /// All that is here, committed or not.
    pub fn stored(&self) -> Vec<ContentId> {
        self.contents.keys().copied().collect()
    }

    pub fn is_held(&self, id: &ContentId) -> bool {
        self.held.contains(id)
    }

    pub fn lacking(&self) -> Vec<ContentId> {
        self.lacking.iter().copied().collect()
    }

    pub fn is_lacking(&self, id: &ContentId) -> bool {
        self.lacking.contains(id)
    }

    pub fn is_written_off(&self, record: &Hash, organisation: &Name) -> bool {
        self.write_offs.contains(&(*record, organisation.clone()))
    }

    pub(crate) fn is_erased(&self, record: &Hash) -> bool {
        matches!(self.is_purged_for_any(record), Ok(true))
    }

    /// Keeps a content that this node has made.
    pub(crate) fn keep(&mut self, id: ContentId, content: PrivateContent) {
        if self.lacking.remove(&id) {
            self.held.insert(id);
        }
        if !self.purged.contains(&id.record) {
            self.contents.entry(id).or_insert_with(|| {
                meter::count_written(content.record.as_bytes().len());
                content.into()
            });
        }
    }

    /// Keeps a content while its transaction can be committed.
    pub(crate) fn keep_waiting(
        &mut self,
        id: ContentId,
        content: PrivateContent,
        expires: Timestamp,
    ) {
        self.keep(id, content);
        if !self.is_held(&id) {
            let until = self.waiting.entry(id).or_default();
            *until = expires.max(*until);
        }
    }

    /// Keeps a content only if it is lacking.
    pub(crate) fn keep_fetched(&mut self, id: ContentId, content: PrivateContent) {
        if self.is_lacking(&id) {
            self.keep(id, content);
        }
    }

    pub(crate) fn give_up(&mut self, id: &ContentId) {
        self.lacking.remove(id);
    }

    pub(super) fn lose(&mut self, id: &ContentId) {
        self.contents.remove(id);
        if self.held.remove(id) {
            self.lacking.insert(*id);
        }
    }

    pub(crate) fn write_off(&mut self, record: Hash, organisation: Name) {
        self.write_offs.insert((record, organisation));
    }

    /// Follows the chain to its head, and forgets what has expired.
    pub(crate) fn search(&mut self, chain: &Chain, now: Timestamp) -> Result<(), StateError> {
        let _stage = meter::enter(Stage::Custody);
        let tenants = chain.registry.tenants(&self.own);
        if std::mem::replace(&mut self.arrivals, tenants.arrivals()) != tenants.arrivals() {
            self.searched = Height::GENESIS;
            self.index = Index::default();
        }
        let search = Search {
            own: &self.own,
            registry: &chain.registry,
            state: &*chain.state,
            history: chain,
            last_endorsed: None.into(),
            is_here: &|id| Ok(self.contents.contains_key(id)),
            now: chain.head.created,
        };
        let mut events = Vec::new();
        for block in chain.blocks_after(self.searched) {
            for (transaction, result) in block.transactions.iter().zip(&block.results) {
                for change in InventoryChange::of_transaction(transaction, result.is_ok()) {
                    events.extend(search.events(&transaction.id, &change)?);
                    meter::within(Stage::Sandbox, || self.index.apply(&change, tenants, chain))?;
                }
            }
        }
        self.follow(events)?;
        self.searched = chain.head.height;
        let uncommitted = self.waiting.iter().filter(|(_, expires)| **expires < chain.head.created);
        let ended = self.terms.iter().filter(|(_, until)| **until < now);
        let expired: BTreeSet<_> = uncommitted.chain(ended).map(|(id, _)| *id).collect();
        if !expired.is_empty() {
            self.forget(|id| expired.contains(id));
        }
        Ok(())
    }

    fn follow(&mut self, events: Vec<Event>) -> Result<(), StateError> {
        let mut destroyed = self.abandoned(&events)?;
        for event in events {
            match event {
                Event::Held { id, .. } if self.purged.contains(&id.record) => {}
                Event::Held { id, until } => {
                    let list = if self.contents.contains_key(&id) {
                        &mut self.held
                    } else {
                        &mut self.lacking
                    };
                    list.insert(id);
                    self.waiting.remove(&id);
                    self.terms.extend(until.map(|until| (id, until)));
                }
                Event::Granted { record, to } => self.note(record, Note::Granted, [to]),
                Event::Shared { record, with } => self.note(record, Note::Shared, [with]),
                Event::Claimed { record, by } => self.note(record, Note::Claimed, [by]),
                Event::PurgedBy { record, signers } => self.note(record, Note::PurgedBy, signers),
                Event::Purged(record) => {
                    self.purged.insert(record);
                    destroyed.insert(record);
                }
            }
        }
        if !destroyed.is_empty() {
            self.forget(|id| destroyed.contains(&id.record));
        }
        Ok(())
    }

    fn note(&mut self, record: Hash, note: Note, organisations: impl IntoIterator<Item = Name>) {
        self.notes.entry((record, note)).or_default().extend(organisations);
    }

    fn forget(&mut self, is_forgotten: impl Fn(&ContentId) -> bool) {
        self.contents.retain(|id, _| !is_forgotten(id));
        self.waiting.retain(|id, _| !is_forgotten(id));
        self.terms.retain(|id, _| !is_forgotten(id));
        self.held.retain(|id| !is_forgotten(id));
        self.lacking.retain(|id| !is_forgotten(id));
    }

    pub(crate) fn update_index(&mut self, chain: &Chain) -> Result<(), StateError> {
        self.index.update(&self.contents, chain)
    }
}

impl VaultNotes for Vault {
    type Error = StateError;

    fn own(&self) -> &Name {
        &self.own
    }

    fn noted(&self, record: &Hash, note: Note) -> Result<Vec<Name>, StateError> {
        Ok(self.notes.get(&(*record, note)).into_iter().flatten().cloned().collect())
    }

    fn is_noted(&self, record: &Hash, note: Note, organisation: &Name) -> Result<bool, StateError> {
        Ok(self.notes.get(&(*record, note)).is_some_and(|noted| noted.contains(organisation)))
    }

    fn is_purged(&self, record: &Hash) -> Result<bool, StateError> {
        Ok(self.purged.contains(record))
    }

    fn is_held_or_lacking(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.is_held(id) || self.is_lacking(id))
    }
}
