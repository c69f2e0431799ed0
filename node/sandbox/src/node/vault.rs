//! A node's private contents.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    inventory::InventoryChange,
    keyed::{Edit, Moment, keyed_type},
    private::{ContentId, PrivateContent, PrivateRecord},
    state::StateError,
    tagged::{Contents, HoldingsError, Location, Scope, TagTable},
    types::{Hash, Height, Name},
};

use crate::chain::Chain;

#[derive(Clone, Default)]
pub struct Vault {
    contents: BTreeMap<ContentId, Arc<PrivateContent>>,
    awaited: BTreeMap<ContentId, PrivateRecord>,
    /// By organisation, type and key.
    index: BTreeMap<(Name, Name, String), Vec<Location>>,
    searched: Height,
    arrivals: u64,
}

/// A vault as one organisation reads it.
pub struct VaultView<'a> {
    vault: &'a Vault,
    organisation: &'a Name,
}

impl Vault {
    pub fn get(&self, id: &ContentId) -> Option<&PrivateContent> {
        self.contents.get(id).map(Arc::as_ref)
    }

    pub fn view<'a>(&'a self, organisation: &'a Name) -> VaultView<'a> {
        VaultView { vault: self, organisation }
    }

    pub fn lacking(&self) -> Vec<ContentId> {
        self.awaited.keys().filter(|id| !self.contents.contains_key(id)).copied().collect()
    }

    pub(crate) fn is_erased(&self, _: &Hash) -> bool {
        false
    }

    pub(crate) fn keep(&mut self, id: ContentId, content: PrivateContent) {
        self.contents.insert(id, content.into());
    }

    /// As if its file were destroyed. The node then tries to fetch it.
    pub fn lose(&mut self, id: &ContentId) {
        self.contents.remove(id);
        self.searched = Height::GENESIS;
    }

    pub(crate) fn search(&mut self, own: &Name, chain: &Chain) {
        let tenants = chain.registry.tenants(own);
        if std::mem::replace(&mut self.arrivals, tenants.arrivals()) != tenants.arrivals() {
            self.searched = Height::GENESIS;
        }
        for block in chain.blocks_after(self.searched) {
            for (transaction, result) in block.transactions.iter().zip(&block.results) {
                for change in InventoryChange::of_transaction(transaction, result.is_ok()) {
                    if let InventoryChange::Store(new) = change
                        && tenants.contains_any(new.record.recipients())
                    {
                        self.awaited.insert(new.content(), new.record.into_owned());
                    }
                }
            }
        }
        self.searched = chain.head.height;
    }

    pub(crate) fn update_index(&mut self, chain: &Chain) -> Result<(), StateError> {
        for (id, private) in self.awaited.extract_if(.., |id, _| self.contents.contains_key(id)) {
            let Some((scope, keyed)) = Scope::of(&private).zip(private.keyed) else { continue };
            let entry = TagTable::at(&*chain.state, Moment::LATEST).get(&scope, keyed.tag(), 1)?;
            let Some((entry, tag)) = entry.zip(keyed.tag()) else { continue };
            let Ok((_, rules)) = keyed_type(&scope.record_type, &chain.registry) else { continue };
            let edit = Edit::create(scope.record_type, self.contents[&id].record.clone());
            let Ok(record) = edit.id(rules, &entry.owner) else { continue };
            let location = Location { owner: entry.owner, first_holders: scope.holders, tag: *tag };
            for recipient in private.recipients() {
                let known = self.index.entry((recipient.clone(), record.record_type.clone(), record.key.clone()));
                let known = known.or_default();
                if !known.contains(&location) {
                    known.push(location.clone());
                }
            }
        }
        Ok(())
    }
}

impl Contents for VaultView<'_> {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        Ok(self.vault.get(id).cloned())
    }

    fn is_shared(&self, _: &ContentId) -> Result<bool, StateError> {
        Ok(false)
    }

    fn locate(&self, record_type: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        let found = self.vault.index.get(&(self.organisation.clone(), record_type.clone(), key.into()));
        Ok(found.cloned().unwrap_or_default())
    }
}
