//! The keys of a node's private records, apart for each organisation that it serves.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_logic::{custody::wholly_missing, inventory::visit_updates, stores::LedgerStore as _};
use minidlt_protocol::{
    inventory::InventoryChange,
    keyed::{Edit, Moment, keyed_type},
    private::{ContentId, PrivateContent, PrivateRecord},
    private_keyed::{HoldingsError, Location, Scope, TagTable},
    registry::Tenants,
    types::{Height, Name},
};

use crate::{chain::Chain, error::Result};

#[derive(Clone, Default)]
pub(super) struct Index {
    /// By key. A revision stays here if its content is damaged later.
    pub known: BTreeMap<String, Vec<Arc<IndexedRevision>>>,
    pub awaited: Vec<Arc<IndexedRevision>>,
    /// The revisions in `awaited` whose holder has no other revision of their record.
    pub unknown_keys: Vec<Arc<IndexedRevision>>,
    pub purged_scopes: BTreeSet<Scope>,
    reached: Height,
    /// How many members had moved here when it was begun.
    arrivals: u64,
}

pub(super) struct IndexedRevision {
    pub organisation: Name,
    pub record_type: Name,
    pub id: ContentId,
    pub location: Location,
    pub is_for_reader: bool,
}

impl Index {
    fn apply(
        &mut self,
        change: &InventoryChange<'_>,
        served: Tenants<'_>,
        chain: &Chain,
    ) -> Result<()> {
        if let Some(holding) = change.holding() {
            for recipient in change.recipients().filter(|recipient| served.contains(recipient)) {
                self.add(holding.id, recipient, chain)?;
            }
        } else if let InventoryChange::Purge(purge) = change
            && let Some(purged @ PrivateRecord { keyed: Some(keyed), .. }) =
                &chain.private_record(&purge.record)?.map(|committed| committed.record)
        {
            self.purged_scopes.extend(Scope::of(purged));
            let mut affected = Vec::new();
            for list in self.known.values_mut().chain([&mut self.awaited]) {
                affected.extend(
                    list.extract_if(.., |revision| keyed.tag() == Some(&revision.location.tag)),
                );
            }
            affected
                .iter()
                .try_for_each(|revision| self.add(revision.id, &revision.organisation, chain))?;
        }
        Ok(())
    }

    /// Awaits a revision, unless it is erased for this organisation.
    fn add(&mut self, id: ContentId, organisation: &Name, chain: &Chain) -> Result<()> {
        let Some(committed) = chain.private_record(&id.record)? else { return Ok(()) };
        let private = committed.record;
        let Some((scope, keyed)) = Scope::of(&private).zip(private.keyed) else { return Ok(()) };
        let table = TagTable::at(&*chain.state, Moment::LATEST);
        if let Some(tag) = keyed.tag()
            && let Some(entry) = table
                .get(&scope, Some(tag), keyed.revision())?
                .filter(|entry| entry.content() == id)
            && !table.purges(&scope, tag)?.erases(&private, organisation)
        {
            self.awaited.push(Arc::new(IndexedRevision {
                organisation: organisation.clone(),
                record_type: scope.record_type,
                id,
                location: Location { owner: entry.owner, first_holders: scope.holders, tag: *tag },
                is_for_reader: private.readers.contains(organisation),
            }));
        }
        Ok(())
    }

    /// Adds the new blocks, and reads the keys of the revisions that have arrived.
    pub fn update(
        &mut self,
        own: &Name,
        contents: &BTreeMap<ContentId, Arc<PrivateContent>>,
        chain: &Chain,
    ) -> Result<()> {
        let served = chain.registry.tenants(own);
        if self.arrivals != served.arrivals() {
            *self = Self { arrivals: served.arrivals(), ..Self::default() };
        }
        while self.reached < chain.head.height {
            self.reached = self.reached.next();
            visit_updates(chain, self.reached, |update| {
                update.changes.iter().try_for_each(|change| self.apply(change, served, chain))
            })?;
        }

        for revision in self.awaited.extract_if(.., |revision| contents.contains_key(&revision.id))
        {
            let edit =
                Edit::create(revision.record_type.clone(), contents[&revision.id].record.clone());
            if let Ok((_, rules)) = keyed_type(&revision.record_type, &chain.registry)
                && let Ok(record) = edit.id(rules, &revision.location.owner)
            {
                self.known.entry(record.key).or_default().push(revision);
            }
        }
        self.unknown_keys.clear();
        let as_holder = || self.awaited.iter().filter(|revision| !revision.is_for_reader);
        for revision in as_holder() {
            let IndexedRevision { organisation, record_type, location, .. } = &**revision;
            let is_awaited = |id: &ContentId| {
                Ok(as_holder().any(|other| other.id == *id && other.organisation == *organisation))
            };
            match wholly_missing(
                &*chain.state,
                organisation,
                record_type,
                location.clone(),
                is_awaited,
            ) {
                Ok(None) => {}
                Err(HoldingsError::State(error)) => return Err(error.into()),
                Ok(Some(_)) | Err(HoldingsError::Refused(_)) => {
                    self.unknown_keys.push(revision.clone())
                }
            }
        }
        Ok(())
    }
}
