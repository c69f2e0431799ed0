//! A private book as one caller may read it: the node's own copy, once that has followed the
//! ledger.
//!
//! The book's keeper accepts or rejects transactions in *decisions*. An *extract* is a private
//! content that says what one decision does to one organisation's accounts. Accounts are *blocked*
//! from the first extract that this node lacks. In a *restatement*, an admin of the keeper supplies
//! extracts to make up for lost data.

use std::{cell::RefCell, collections::BTreeMap, time::Duration};

use actix_web::web;
use minidlt_logic::stores::BookStore as _;
use minidlt_protocol::{
    bookkeeping::{BlockedAccounts, BookAudit, BookView, Bookkeeping, Difference},
    books::{Balance, BalanceId, BookTable, OUTSTANDING},
    decision::KeeperEntry,
    keyed::Moment,
    state::StateError,
    types::{Height, Identity, Name},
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
    pub keeper: Name,
    pub view: BookView,
    pub records: Access,
    book: Name,
    blocked: Vec<BlockedAccounts>,
    false_restatements: BTreeMap<Name, Difference>,
    /// The generation of the node's books before they were read. A rebuild changes it.
    generation: u64,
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
        let look = move |books: &Bookkeeping<'_>| {
            Ok((view_of(books, &own, &name)?, books.false_restatements(&name)?))
        };
        let ((view, blocked), false_restatements) = blocking(move || read(&node, look)).await?;

        Ok(Some(Self {
            keeper,
            view,
            records,
            book: book.clone(),
            blocked,
            false_restatements,
            generation,
        }))
    }

    /// Fails if the accounts of `organisation` are blocked as of `height`, or if their restatement
    /// contradicts this node's records. `None` means all organisations, or the present.
    pub fn check_known(
        &self,
        organisation: Option<&Name>,
        height: Option<Height>,
    ) -> Result<(), Problem> {
        let Self { book, keeper, blocked, .. } = self;
        let is_asked = |restated: &Name| {
            organisation.map_or(self.view.includes(restated), |name| name == restated)
        };
        if let Some((restated, Difference { height, .. })) =
            self.false_restatements.iter().find(|(name, _)| is_asked(name))
        {
            return Err(Problem::not_ready(format!(
                "in book '{book}', the restatement of {restated} in block {height} contradicts \
                 this node's records; have {keeper} correct it with minidlt book restate"
            )));
        }

        let mut asked =
            blocked.iter().filter(|gap| organisation.is_none_or(|name| *name == gap.organisation));
        let Some(gap) = asked.find(|gap| height.is_none_or(|height| gap.height <= height)) else {
            return Ok(());
        };

        let others =
            if organisation.is_none() { "; meanwhile, ask for other accounts by name" } else { "" };
        Err(Problem::not_ready(format!(
            "in book '{book}', {gap}; {}{others}",
            gap.remedy(book, keeper)
        )))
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

    /// Fails if the caller may not see this balance, or if the node does not know it as of `height`
    /// (`None` means now). Such an account must not look empty.
    pub fn check(&self, id: &BalanceId, height: Option<Height>) -> Result<(), Problem> {
        let (BookView::Accounts(own), false) = (&self.view, self.view.has(id)) else {
            return self.check_known(Some(&id.organisation(&self.keeper)), height);
        };

        let what =
            if id.account == OUTSTANDING { "the amounts outstanding" } else { "other accounts" };
        Err(Problem::forbidden(format!(
            "book '{}' is private, and this node has only the accounts of {own}; ask its keeper {} \
             for {what}",
            id.book, self.keeper
        )))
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

fn view_of(
    books: &Bookkeeping<'_>,
    own: &Name,
    book: &Name,
) -> Result<(BookView, Vec<BlockedAccounts>), StateError> {
    let view = books.view_for(own, book)?;
    books.blocked(book, &view).map(|blocked| (view, blocked))
}

/// Counts the keeper's decisions, up to number `decisions`, that this node has yet to follow.
fn behind(books: &Bookkeeping<'_>, keeper: &Name, decisions: u64) -> Result<u64, StateError> {
    let position = Some(books.position(keeper)?)
        .filter(|position| !books.is_outdated(position))
        .unwrap_or_default();
    Ok(if books.follows(keeper)? { decisions.saturating_sub(position.decisions) } else { 0 })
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
            return Err(Problem::not_ready(format!(
                "this node has yet to check {left} decisions of {keeper}, and may be fetching \
                 their records; try again"
            )));
        }
    }
}

/// Returns a function that looks up private balances for previews. It gives `None` for a balance
/// that this node does not know, or that `own` may not see.
pub fn balances(
    state: &State,
    own: &Name,
    moment: Moment,
) -> impl Fn(&BalanceId) -> Result<Option<Balance>, StateError> {
    let views = RefCell::new(BTreeMap::new());
    move |id| {
        let mut views = views.borrow_mut();
        let look = |books: &Bookkeeping<'_>| {
            if !books.false_restatements(&id.book)?.is_empty() {
                return Ok(None);
            }
            view_of(books, own, &id.book).map(Some)
        };
        let view = views.entry(id.book.clone()).or_insert_with(|| read(state, look).ok().flatten());

        let table = BookTable::at(&state.api.vault.books, moment);
        let known = view.as_ref().filter(|(view, blocked)| view.knows(id, blocked));
        Ok(known.and_then(|_| table.balance(id).ok()))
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
