//! A private book as one caller may read it: the node's own copy, once that has followed the
//! ledger.

use std::{ops::Deref, time::Duration};

use actix_web::web;
use minidlt_logic::{
    reads::private_books::{KnownAccounts, behind, not_followed},
    stores::BookStore as _,
};
use minidlt_protocol::{
    bookkeeping::{BookAudit, BookView, Bookkeeping},
    decision::KeeperEntry,
    state::StateError,
    types::{Identity, Name},
};
use minidlt_services::{
    messages::network::Peer,
    private_records::{Access, keeper_is_connected},
};
use minidlt_wire::PrivateBook;
use tokio::time::{Instant, timeout_at};

use crate::{State, blocking, server::problem::Problem};

/// Limit: how long a request waits until the node's private books have followed the ledger. Beyond
/// it: 503.
const BOOKS_WAIT: Duration = Duration::from_secs(2);
const REBUILDING: &str = "this node is rebuilding its private books";

/// The right to read a private book at this node.
pub struct BookAccess {
    accounts: KnownAccounts,
    pub records: Access,
    /// The generation of the node's books before they were read. A rebuild changes it.
    generation: u64,
}

impl Deref for BookAccess {
    type Target = KnownAccounts;

    fn deref(&self) -> &KnownAccounts {
        &self.accounts
    }
}

impl BookAccess {
    /// Checks the caller's access, and waits until the node's copy of the book is up to date.
    /// Returns `None` for a public book.
    pub async fn of(
        state: &web::Data<State>,
        caller: &Identity,
        book: &Name,
    ) -> Result<Option<Self>, Problem> {
        let Some(keeper) =
            state.api.members.registry().books.get(book).and_then(|book| book.keeper.clone())
        else {
            return Ok(None);
        };

        let records = state.private.access(caller)?;
        let generation = state.api.vault.books.generation();
        caught_up(state, &keeper).await?;

        let node = state.clone();
        let name = book.clone();
        let own = caller.organisation.clone();
        let look = move |books: &Bookkeeping<'_>| KnownAccounts::read(books, &own, name, keeper);
        let accounts = blocking(move || read(&node, look)).await?;
        Ok(Some(Self { accounts, records, generation }))
    }

    /// Fails if the node has begun to rebuild its books since this access was granted. Anything
    /// read meanwhile must then be discarded.
    pub fn check_unchanged(&self, state: &State) -> Result<(), Problem> {
        if state.api.vault.books.generation() == self.generation {
            Ok(())
        } else {
            Err(Problem::not_ready(REBUILDING))
        }
    }
}

/// Runs `read` on the node's private books, and keeps them from changing meanwhile.
pub fn read<T>(
    state: &State,
    read: impl FnOnce(&Bookkeeping<'_>) -> Result<T, StateError>,
) -> Result<T, Problem> {
    let vault = &state.api.vault;
    let _unchanged = vault.books.hold();
    match state.private.node().bookkeeping(read) {
        Err(_) if vault.books.is_damaged() => Err(Problem::not_ready(REBUILDING)),
        found => Ok(found?),
    }
}

/// Waits until the node has followed all decisions of a keeper that are committed by now.
pub async fn caught_up(state: &web::Data<State>, keeper: &Name) -> Result<(), Problem> {
    let deadline = Instant::now() + BOOKS_WAIT;
    let mut changes = state.api.vault.books.changes();
    let mut known = None;

    loop {
        changes.borrow_and_update();
        let node = state.clone();
        let name = keeper.clone();
        let look = move |books: &Bookkeeping<'_>| {
            let decisions = known.map_or_else(
                || KeeperEntry::read(books.ledger, &name).map(|it| it.decisions),
                Ok,
            )?;
            Ok((decisions, behind(books, &name, decisions)?))
        };
        let (decisions, left) = blocking(move || read(&node, look)).await?;
        known = Some(decisions);

        if left == 0 {
            return Ok(());
        }
        if !matches!(timeout_at(deadline, changes.changed()).await, Ok(Ok(()))) {
            return Err(not_followed(keeper, left).into());
        }
    }
}

/// Returns the organisation whose accounts the status describes: the caller's if this node serves
/// it, otherwise the node's own.
pub fn viewer<'a>(state: &'a State, caller: &'a Name) -> &'a Name {
    if state.api.serves(caller) { caller } else { &state.api.me.organisation }
}

/// Returns the status of each private book at this node.
pub fn statuses(state: &State, caller: &Name, peers: &[Peer]) -> Result<Vec<PrivateBook>, Problem> {
    let own = viewer(state, caller);
    let registry = state.api.members.registry();
    let private =
        registry.books.iter().filter_map(|(name, book)| Some((name.clone(), book.keeper.clone()?)));

    let status = |(name, keeper): (Name, Name)| {
        let decisions = KeeperEntry::read(&*state.api.ledger.state(), &keeper)?.decisions;
        let found = read(state, |books| {
            let view = books.view_for(own, &name)?;
            let behind =
                behind(books, &keeper, decisions)? + books.count_unchecked(&name, &view)?;
            Ok((behind, view == BookView::Whole, books.audit(&name)?))
        });

        // The status must answer while damaged books are rebuilt. They then count as wholly behind.
        let (behind, whole, BookAudit { checked, from_extracts, difference, .. }) =
            found.unwrap_or((decisions, false, BookAudit::default()));
        let keeper_connected = keeper_is_connected(&keeper, &state.api.me, peers, &registry);
        Ok(PrivateBook {
            name,
            keeper,
            keeper_connected,
            whole,
            behind,
            checked,
            from_extracts,
            difference,
        })
    };

    private.map(status).collect()
}
