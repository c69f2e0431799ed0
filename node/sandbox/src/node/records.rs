//! A node's indexes, for one answer. There is none of fields, so a page reads each record.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_logic::reads::{
    Result,
    index::{IndexStore, Misses, RecordPage, RecordQuery, View, available},
};
use minidlt_protocol::{
    advice::ViewedRecord,
    inventory::Gap,
    keyed::RecordId,
    private::CustodyChange,
    private_keyed::Contents,
    state::RECORDS,
    transaction::Effect,
    types::{Hash, Height, Name},
};

use super::{Node, view::VaultView};
use crate::chain::Chain;

struct Indexes<'a> {
    chain: &'a Chain,
    contents: VaultView<'a>,
}

impl Node {
    pub fn indexes<'a>(&'a self, chain: &'a Chain, organisation: &'a Name) -> impl IndexStore {
        Indexes { chain, contents: self.vault.view(organisation) }
    }
}

impl Indexes<'_> {
    fn gap(&self, id: Hash, record_type: &Name) -> Gap {
        Gap::new(id, Some(record_type.clone()), self.contents.has_written_off(&id))
    }
}

impl IndexStore for Indexes<'_> {
    fn contents(&self) -> &dyn Contents {
        &self.contents
    }

    fn take_missed(&self) -> Option<Hash> {
        self.contents.missed.take()
    }

    fn gaps(&self, record_type: &Name) -> Vec<Gap> {
        self.contents.awaited(record_type).into_iter().map(|id| self.gap(id, record_type)).collect()
    }

    fn lacks_held(&self, record_type: &Name) -> Result<bool> {
        Ok(self.contents.lacks_held(record_type))
    }

    /// A page covers `limit` names, whether their records match or not.
    fn records(
        &self,
        view: &View<'_>,
        query: &RecordQuery,
        begin: Option<&RecordId>,
        limit: usize,
    ) -> Result<(RecordPage, Option<Misses>)> {
        let record_type = &query.record_type;
        let mut public = BTreeMap::new();
        if view.holders.is_empty() {
            let prefix = format!("{RECORDS}{record_type}/").into_bytes();
            let end = [&prefix[..], &[u8::MAX]].concat();
            let from = begin.map_or(prefix, RecordId::state_key);
            public.extend(view.public().between(&from, &end, limit + 1)?);
        }

        let mut private = BTreeMap::<_, Vec<_>>::new();
        for key in self.contents.keys(record_type) {
            if begin.is_some_and(|begin| key < begin.key) {
                continue;
            }
            if private.len() > limit {
                break;
            }
            let id = RecordId { record_type: record_type.clone(), key, owner: None };
            for held in view.namesakes(&id)?.into_iter().filter(|held| Some(&held.id) >= begin) {
                private.entry(held.id.clone()).or_default().push(held);
            }
        }

        let mut ids: Vec<_> = public.keys().chain(private.keys()).cloned().collect();
        ids.sort();
        ids.dedup();

        let mut page = RecordPage { next: ids.get(limit).cloned(), ..RecordPage::default() };
        let awaited = self.contents.awaited(record_type);
        let mut missing: BTreeSet<_> = awaited.into_iter().map(Some).collect();
        // A damaged content shows only when it is read. `None` stands for one that cannot be named.
        let mut note_missing = || {
            missing.insert(self.take_missed());
            Ok(())
        };

        for id in ids.into_iter().take(limit) {
            if let Some(revision) = public.remove(&id).flatten().filter(|it| query.matches(it)) {
                page.records.push(ViewedRecord::public(id.clone(), revision));
            }
            for held in private.remove(&id).unwrap_or_default() {
                if let Some(Some(found)) = available(view.latest(&held), &mut note_missing)?
                    && query.matches(&found.revision)
                {
                    let complete = available(view.complete(found.clone()), &mut note_missing)?;
                    page.records.push(complete.unwrap_or(found));
                }
            }
        }

        let unnamed = usize::from(missing.contains(&None));
        let gaps = missing.into_iter().flatten().map(|id| self.gap(id, record_type));
        Ok((page, view.private.map(|_| Misses { gaps: gaps.collect(), unnamed })))
    }

    fn may_have_share(&self, _: Height, is_wanted: &dyn Fn(&Hash) -> Result<bool>) -> Result<bool> {
        for transaction in self.chain.blocks.iter().flat_map(|block| &block.transactions) {
            if let Effect::Custody(change) = &transaction.effect
                && let CustodyChange::Share(share) = &**change
                && share.with == *self.contents.organisation
                && is_wanted(&share.record)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
