//! What a node derives anew must be what it had.

use minidlt_protocol::{
    bookkeeping::{BookView, Bookkeeping},
    codec,
    genesis::{self, Genesis},
    limits::MAX_FRAME_BYTES,
    private::ContentId,
    state,
    types::Name,
};
use minidlt_sandbox::{Chain, Error, Node, Result};

use crate::{
    checkers::conservation::read_book,
    model::{Account, ItemKind, Model, Org},
    proofs::Prover,
    violation::{Promise::Reproducibility, Violation},
    world::{World, convert},
};

/// A node that restarts reads the registry from its state.
pub fn check_registry(world: &World) -> Result<Option<Violation>> {
    let chain = &world.network.chain;
    let detail = format!("after block {}", chain.head.height);
    let stored = state::registry(&chain.state, chain.head.state_version, chain.genesis.consensus)?;
    let stored =
        genesis::carry_on(&chain.genesis, &chain.head, stored.into()).map_err(Error::fault)?;
    Ok((stored != chain.registry)
        .then(|| Reproducibility.violation("a restart changes the registry", detail)))
}

/// A new node has only the genesis file, and gets the bytes of all blocks.
pub fn check_chain(world: &World) -> Result<Option<Violation>> {
    let live = &world.network.chain;
    let mut rebuilt =
        convert::<Genesis>(&*live.genesis).and_then(Chain::new).map_err(Error::fault)?;
    for block in &live.blocks {
        let bytes =
            codec::encode(&Prover::new(&world.network).certified_block(block.header.height)?);
        let received = codec::decode_canonical(&bytes, MAX_FRAME_BYTES).map_err(Error::fault)?;
        if let Err(error) = rebuilt.append_certified(received) {
            return Ok(Some(Reproducibility.violation("a new node refuses the chain", error)));
        }
    }
    let parts = [
        ("head", rebuilt.head == live.head),
        ("registry", rebuilt.registry == live.registry),
        ("tables", rebuilt.state == live.state),
    ];
    let different = parts.into_iter().find(|(_, is_same)| !is_same);
    Ok(different
        .map(|(part, _)| Reproducibility.violation("a new node reaches another state", part)))
}

/// Each node rebuilds its private books from its own vault, while the others are down.
pub fn check_books(world: &World, model: &Model) -> Result<Option<Violation>> {
    let chain = &world.network.chain;
    let mut copy = world.network.clone();
    for (host, live) in
        world.network.nodes.iter().filter(|(_, node)| node.is_running && node.is_honest)
    {
        for (name, node) in &mut copy.nodes {
            node.is_running = name == host;
            node.lose_books();
        }
        copy.catch_up()?;
        let members = model
            .hosts
            .iter()
            .filter(|(member, at)| at.name() == *host && model.has_honest_node(**member));
        for (&member, _) in members {
            for (name, book) in &model.definitions.books {
                let Some(keeper) = book.keeper.filter(|keeper| !model.dishonest.contains(keeper))
                else {
                    continue;
                };
                // A reader may have the whole book by records, which can be purged or lost.
                let is_derived = member != keeper
                    && model.decisions.of(name).any(|extract| !extract.is_for(member))
                    && world.has_whole_book(name, model.hosts[&member])?;
                let reading = Reading {
                    book: convert(name)?,
                    keeper,
                    member,
                    has_extracts: !is_derived && has_extracts(live, member, model)?,
                };
                let difference = live.bookkeeping(chain, |live| {
                    copy.nodes[host].bookkeeping(chain, |rebuilt| reading.difference(live, rebuilt))
                })?;
                if let Some(difference) = difference {
                    let detail = format!("{name} at {member}: {difference}");
                    return Ok(Some(Reproducibility.violation("rebuilt books differ", detail)));
                }
            }
        }
    }
    Ok(None)
}

fn has_extracts(node: &Node, member: Org, model: &Model) -> Result<bool> {
    let extracts =
        model.inventory.items.iter().filter(|item| matches!(item.kind, ItemKind::Extract { .. }));
    for item in extracts.filter(|item| item.recipients.contains(&member)) {
        if node
            .vault
            .content(&ContentId { record: convert(&item.id)?, root: convert(&item.root)? })
            .is_none()
        {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A private book, as one member reads it.
struct Reading {
    book: Name,
    keeper: Org,
    member: Org,
    /// If not, it may lose balances that it had.
    has_extracts: bool,
}

impl Reading {
    /// Those whose balances it is shown.
    fn owners(&self, books: &Bookkeeping<'_>) -> Result<Vec<Org>> {
        let view = books.view_for(&self.member.name(), &self.book)?;
        let blocked = books.blocked(&self.book, &view)?;
        let visible =
            Org::ALL.into_iter().filter(|owner| view == BookView::Whole || *owner == self.member);
        Ok(visible
            .filter(|owner| blocked.iter().all(|gap| gap.organisation != owner.name()))
            .collect())
    }

    fn difference(
        &self,
        live: &Bookkeeping<'_>,
        rebuilt: &Bookkeeping<'_>,
    ) -> Result<Option<String>> {
        let mut owners = self.owners(live)?;
        let rebuilt_owners = self.owners(rebuilt)?;
        if self.has_extracts && owners != rebuilt_owners {
            return Ok(Some(format!("they show {rebuilt_owners:?} instead of {owners:?}")));
        }
        owners.retain(|owner| rebuilt_owners.contains(owner));
        let before = read_book(live.books, &self.book)?;
        let after = read_book(rebuilt.books, &self.book)?;
        let is_shown =
            |account: &&Account| owners.contains(&Org::of(&account.name).unwrap_or(self.keeper));
        let wrong = before
            .keys()
            .chain(after.keys())
            .filter(is_shown)
            .find(|account| before.get(account) != after.get(account));
        Ok(wrong.map(|account| {
            format!("{account:?} has {:?} instead of {:?}", after.get(account), before.get(account))
        }))
    }
}
