//! What a caller may see of a node's copy of a private book, and what the node knows of it.
//!
//! The book's keeper accepts or rejects transactions in *decisions*. An *extract* is a private
//! content that says what one decision does to one organisation's accounts. Accounts are *blocked*
//! from the first extract that this node lacks. In a *restatement*, an admin of the keeper supplies
//! extracts to make up for lost data.

use std::{cell::RefCell, collections::BTreeMap};

use minidlt_protocol::{
    bookkeeping::{BlockedAccounts, BookView, Bookkeeping, Difference},
    books::{Balance, BalanceId, BookTable, OUTSTANDING},
    decision::KeeperEntry,
    keyed::Moment,
    state::StateError,
    types::{Height, Name},
};
use minidlt_wire::ProblemKind::{Forbidden, NotReady};

use super::{
    error::{Error, Result},
    reader::Reader,
};
use crate::LocalNode;

/// The accounts of a private book that one organisation can read at this node.
pub struct KnownAccounts {
    pub keeper: Name,
    pub view: BookView,
    book: Name,
    blocked: Vec<BlockedAccounts>,
    false_restatements: BTreeMap<Name, Difference>,
}

impl KnownAccounts {
    /// The books must have followed the keeper up to now.
    pub fn read(
        books: &Bookkeeping<'_>,
        own: &Name,
        book: Name,
        keeper: Name,
    ) -> Result<Self, StateError> {
        let (view, blocked) = view_of(books, own, &book)?;
        let false_restatements = books.false_restatements(&book)?;
        Ok(Self { keeper, view, book, blocked, false_restatements })
    }

    /// Fails if the accounts of `organisation` are blocked as of `height`, or if their restatement
    /// contradicts this node's records. `None` means all organisations, or the present.
    pub fn check_known(&self, organisation: Option<&Name>, height: Option<Height>) -> Result<()> {
        let Self { book, keeper, blocked, .. } = self;
        let is_asked = |restated: &Name| {
            organisation.map_or(self.view.includes(restated), |name| name == restated)
        };
        if let Some((restated, Difference { height, .. })) =
            self.false_restatements.iter().find(|(name, _)| is_asked(name))
        {
            return Err(Error::new(
                NotReady,
                format!(
                    "in book '{book}', the restatement of {restated} in block {height} contradicts \
                 this node's records; have {keeper} correct it with minidlt book restate"
                ),
            ));
        }

        let mut asked =
            blocked.iter().filter(|gap| organisation.is_none_or(|name| *name == gap.organisation));
        let Some(gap) = asked.find(|gap| height.is_none_or(|height| gap.height <= height)) else {
            return Ok(());
        };

        let others =
            if organisation.is_none() { "; meanwhile, ask for other accounts by name" } else { "" };
        Err(Error::new(
            NotReady,
            format!("in book '{book}', {gap}; {}{others}", gap.remedy(book, keeper)),
        ))
    }

    /// Fails if the caller may not see this balance, or if the node does not know it as of `height`
    /// (`None` means now). Such an account must not look empty.
    pub fn check(&self, id: &BalanceId, height: Option<Height>) -> Result<()> {
        let (BookView::Accounts(own), false) = (&self.view, self.view.has(id)) else {
            return self.check_known(Some(&id.organisation(&self.keeper)), height);
        };

        let what =
            if id.account == OUTSTANDING { "the amounts outstanding" } else { "other accounts" };
        Err(Error::new(
            Forbidden,
            format!(
                "book '{}' is private, and this node has only the accounts of {own}; ask its keeper {} \
             for {what}",
                id.book, self.keeper
            ),
        ))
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
pub fn behind(books: &Bookkeeping<'_>, keeper: &Name, decisions: u64) -> Result<u64, StateError> {
    let position = Some(books.position(keeper)?)
        .filter(|position| !books.is_outdated(position))
        .unwrap_or_default();
    Ok(if books.follows(keeper)? { decisions.saturating_sub(position.decisions) } else { 0 })
}

/// For a node that cannot wait: fails unless its books have followed a keeper up to now.
pub fn check_followed(node: &LocalNode<'_>, keeper: &Name) -> Result<()> {
    let decisions = KeeperEntry::read(&*node.state, keeper)?.decisions;
    match node.bookkeeping(|books| behind(books, keeper, decisions))? {
        0 => Ok(()),
        left => Err(not_followed(keeper, left)),
    }
}

/// Refuses a read while the node is [`behind`] by `left` decisions.
pub fn not_followed(keeper: &Name, left: u64) -> Error {
    let detail = format!(
        "this node has yet to check {left} decisions of {keeper}, and may be fetching their \
         records; try again"
    );
    Error::new(NotReady, detail)
}

/// Returns a function that looks up private balances for previews. It gives `None` for a balance
/// that this node does not know, or that the caller may not see.
pub(super) fn known_balances(
    reader: &Reader<'_>,
    moment: Moment,
) -> impl Fn(&BalanceId) -> Result<Option<Balance>, StateError> {
    let store = reader.node.vault.books();
    let views = RefCell::new(BTreeMap::new());
    move |id| {
        let mut views = views.borrow_mut();
        let look = |books: &Bookkeeping<'_>| {
            if !books.false_restatements(&id.book)?.is_empty() {
                return Ok(None);
            }
            view_of(books, reader.organisation(), &id.book).map(Some)
        };
        let view = views.entry(id.book.clone()).or_insert_with(|| {
            let _unchanged = store.hold();
            reader.node.bookkeeping(look).ok().flatten()
        });

        let table = BookTable::at(store, moment);
        let known = view.as_ref().filter(|(view, blocked)| view.knows(id, blocked));
        Ok(known.and_then(|_| table.balance(id).ok()))
    }
}
