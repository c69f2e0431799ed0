//! What a member's node tells it about rows and records.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    advice::RecordView,
    books::{Balance, BalanceId, BookTable},
    comparison::{ComparingNode, Request, SignedTypes, compare_keyed, compare_unkeyed, tags_of},
    detail::ErrorDetail,
    keyed::{Moment, keyed_type},
    private::PrivateRefused,
    private_keyed::Holdings,
    record_type,
    rows::{ComparedRows, Rows},
    state::StateError,
    transaction::Refusal,
    types::{Hash, Identity, Name},
};

use super::{Gateway, InboxEntry, Network};
use crate::{
    chain::Chain,
    error::{Error, Result},
    meter::{self, Stage},
    node::Node,
    state::MemoryState,
};

/// Whether a comparison reads the balances of private books.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cover {
    Previewed,
    LeftToKeeper,
}

struct ServingNode<'a> {
    node: &'a Node,
    chain: &'a Chain,
    inbox: &'a BTreeMap<Hash, InboxEntry>,
    member: &'a Name,
    cover: Cover,
    signed_types: SignedTypes,
}

impl Network {
    /// Returns the types in which a member's users have signed private records.
    pub(crate) fn signed_types(&self, member: &Name) -> SignedTypes {
        let registry = &self.chain.registry;
        let mut signed = SignedTypes::default();
        for transaction in self.chain.blocks.iter().flat_map(|block| &block.transactions) {
            signed.add(transaction, member, registry);
        }
        for entry in self.inbox.values() {
            signed.add(entry.proposal.transaction(), member, registry);
        }
        signed
    }

    pub(crate) fn compare(
        &self,
        gateway: &Gateway,
        caller: &Identity,
        name: &Name,
        asked: Rows,
        version: Option<u64>,
        cover: Cover,
    ) -> Result<ComparedRows> {
        let _stage = meter::enter(Stage::Comparison);
        meter::count(|counts| counts.compared_rows += asked.rows.len() as u64);
        let registry = &*self.chain.registry;
        let member = &caller.organisation;
        let mut node = ServingNode {
            node: self.node_at(gateway, member)?,
            chain: &self.chain,
            inbox: &self.inbox,
            member,
            cover,
            signed_types: self.signed_types(member),
        };
        let holders = match &asked.holders[..] {
            [] => vec![],
            others => minidlt_client_core::private::holders(member, others),
        };
        let height = self.chain.head.height;
        let request = Request {
            caller,
            record_type: name,
            asked,
            check_keys: true,
            version,
            registry,
            height,
            now: self.now,
        };
        if registry.record_types.get(name).is_some_and(|found| found.keyed.is_none())
            && !request.asked.cancel
        {
            return Ok(compare_unkeyed(
                &request,
                record_type::active(name, registry).map_err(Refusal::from)?,
                &holders,
            ));
        }
        if request.has_private() {
            gateway.require_own()?;
        }

        let (definition, rules) = keyed_type(name, registry).map_err(Refusal::from)?;
        self.read_records(gateway, member, |all| {
            compare_keyed(
                request,
                definition,
                rules,
                &RecordView { holders: &holders, ..*all },
                &mut node,
            )
        })
    }

    /// Reads the public records, and at a member's own node its private ones.
    pub(crate) fn read_records<T>(
        &self,
        gateway: &Gateway,
        member: &Name,
        read: impl FnOnce(&RecordView<'_, MemoryState>) -> Result<T>,
    ) -> Result<T> {
        let reader = &*self.chain.state;
        let registry = &*self.chain.registry;
        let node = self.node_at(gateway, member)?;
        let contents = node.vault.view(member);
        let holdings = Holdings::new(reader, &contents, member, registry).with_books(node.books());
        read(&RecordView {
            reader,
            registry,
            moment: Moment::LATEST,
            private: (*gateway == Gateway::Own).then_some(&holdings),
            holders: &[],
        })
    }
}

impl ComparingNode for ServingNode<'_> {
    type Error = Error;
    const MAX_READ_BYTES: usize = usize::MAX;

    fn private_balance(&self, id: &BalanceId) -> std::result::Result<Option<Balance>, StateError> {
        if self.cover == Cover::LeftToKeeper {
            return Ok(None);
        }
        self.node.bookkeeping(self.chain, |books| {
            let view = books.view_for(self.member, &id.book)?;
            let is_known = view.knows(id, &books.blocked(&id.book, &view)?);
            is_known.then(|| BookTable::at(books.books, Moment::LATEST).balance(id)).transpose()
        })
    }

    fn proposed_tags(&self, record_type: &Name) -> BTreeMap<Hash, BTreeSet<Identity>> {
        tags_of(self.inbox.values().map(|entry| &entry.proposal), record_type)
    }

    fn signers_of(&self, id: &Hash) -> std::result::Result<Vec<Identity>, StateError> {
        let committed = self.chain.transaction(id).into_iter();
        Ok(committed.flat_map(|(transaction, _)| transaction.signed_by()).cloned().collect())
    }

    fn requires_public_only(&self, record_type: &Name) -> bool {
        self.signed_types.require_public_only(Some(record_type), &self.chain.registry)
    }

    /// No content is ever on its way here.
    fn explain_missing(&mut self) -> Result<Option<ErrorDetail>> {
        Ok(Some(ErrorDetail::new(PrivateRefused::NotHere.kind(), &PrivateRefused::NotHere)))
    }
}
