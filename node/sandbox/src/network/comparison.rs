//! What a comparison of rows needs of the chain and the inbox.

use minidlt_logic::reads::{comparison::Comparison, cursor::as_of, private_books::check_followed};
use minidlt_protocol::{
    comparison::{SignedTypes, tags_of},
    rows::{ComparedRows, Rows},
    types::{Identity, Name},
};
use minidlt_wire::{CompareQuery, RecordQuery};

use super::{Gateway, Network};
use crate::{
    error::Result,
    meter::{self, Stage},
    node::Node,
};

/// Whether a comparison reads the balances of private books.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cover {
    Previewed,
    LeftToKeeper,
}

impl Network {
    /// Returns the types in which a member's users have signed private records.
    pub(crate) fn signed_types(&self, node: &Node, member: &Name) -> SignedTypes {
        let registry = &self.chain.registry;
        let mut signed = SignedTypes::default();
        for transaction in self.chain.blocks.iter().flat_map(|block| &block.transactions) {
            signed.add(transaction, member, registry);
        }
        for proposal in node.proposals.all() {
            signed.add(proposal.transaction(), member, registry);
        }
        signed
    }

    pub(crate) fn compare(
        &self,
        gateway: &Gateway,
        caller: &Identity,
        record_type: &Name,
        rows: Rows,
        query: &CompareQuery,
        cover: Cover,
    ) -> Result<ComparedRows> {
        let _stage = meter::enter(Stage::Comparison);
        meter::count(|counts| counts.compared_rows += rows.rows.len() as u64);

        let node = self.node_at(gateway, &caller.organisation)?;
        self.read(gateway, caller, |reader| {
            let keeper = reader.node.registry.keeper_of(record_type);
            let comparison = Comparison {
                record_type,
                query,
                as_of: as_of(&self.chain, RecordQuery::default())?,
                has_books: cover == Cover::Previewed
                    && keeper.is_some_and(|keeper| check_followed(reader.node, keeper).is_ok()),
                signed_types: &self.signed_types(node, &caller.organisation),
                proposed_tags: &|name| {
                    tags_of(node.proposals.all().iter().map(AsRef::as_ref), name)
                },
            };
            comparison.run(reader, rows)
        })
    }
}
