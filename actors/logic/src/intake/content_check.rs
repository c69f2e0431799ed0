//! What a node checks of a content before it keeps it, and so before it endorses its record.

use minidlt_protocol::{
    bookkeeping::{Bookkeeping, RestatementError},
    crypto::NotSigned,
    decision::KeeperEntry,
    limits::MAX_PROPOSED_BYTES,
    private::{ContentId, PrivateContent, PrivateRefused},
    private_keyed::Holdings,
    registry::Tenants,
    restatement::Restatement,
    state::StateError,
    transaction::{Refusal, Transaction},
    types::Name,
};

use super::Checked;
use crate::LocalNode;

struct ContentCheck<'a> {
    node: &'a LocalNode<'a>,
    transaction: &'a Transaction,
    ids: &'a [ContentId],
    contents: &'a [PrivateContent],
    books: &'a Bookkeeping<'a>,
}

/// Checks the contents that the node keeps of a transaction: against the transaction, their types,
/// the revisions that they replace, and the node's limits. Each of the `holders` makes its checks.
pub fn check_contents(
    node: &LocalNode<'_>,
    holders: Tenants<'_>,
    transaction: &Transaction,
    contents: &[PrivateContent],
) -> Checked {
    let ids = &node.contents_of(transaction);
    let checked = node.bookkeeping(|books| {
        ContentCheck { node, transaction, ids, contents, books }.run(holders)
    })?;

    // A keeper relies only on its own check, and not on that for a member which it hosts.
    let counts = transaction
        .keeper(&node.registry)
        .is_some_and(|keeper| keeper != node.own() || holders.contains(keeper));
    if checked.is_ok() && counts && holders.contains_any(transaction.holders().unwrap_or_default())
    {
        node.vault.checks().add_passed(transaction.id, &node.registry);
    }
    Ok(checked)
}

/// The holders whose checks are made for a user of this organisation. A refusal may show what a
/// holder knows, so those of the host's other members wait until the node endorses.
pub fn checked_for<'a>(
    caller: &'a Name,
    transaction: &Transaction,
    served: Tenants<'a>,
) -> Tenants<'a> {
    if served.contains(caller)
        && transaction.holders().is_some_and(|holders| holders.contains(caller))
    {
        caller.into()
    } else {
        served
    }
}

impl ContentCheck<'_> {
    fn run(&self, tenants: Tenants<'_>) -> Result<Result<(), Refusal>, StateError> {
        let Self { node, transaction, ids, contents, books } = *self;
        let size = transaction.size() + contents.iter().map(PrivateContent::size).sum::<usize>();
        if size > MAX_PROPOSED_BYTES {
            return Ok(Err(Refusal::Oversized { size, limit: MAX_PROPOSED_BYTES }));
        }
        if let Err(refusal) = transaction.check_contents(ids, contents, books.registry) {
            return Ok(Err(refusal));
        }
        for (at, content) in contents.iter().enumerate() {
            if let Err(refused) = node.vault.check_attachments(content) {
                return Ok(Err(refused.in_row(transaction.row(at)).into()));
            }
        }

        let is_behind =
            transaction.keeper(books.registry) == Some(books.own) && self.is_keeper_behind()?;
        // Each holder is checked as its own node would, so a host's members cannot tell that they
        // share one.
        for holder in transaction
            .holders()
            .unwrap_or_default()
            .iter()
            .filter(|holder| tenants.contains(holder))
        {
            let held = node.vault.contents_for(holder, &node.state);
            let holdings = Holdings::new(&*node.state, &*held, holder, books.registry)
                .with_books(books.books)
                .behind(is_behind);
            match transaction.check_held(contents, &holdings) {
                Ok(Ok(())) => {}
                Err(_) if node.vault.books().is_damaged() => {
                    return Ok(Err(PrivateRefused::NotHere.into()));
                }
                failed => return failed,
            }
        }

        match transaction.restatement() {
            Some(restatement) => self.check_restatement(&restatement),
            None => Ok(self.check_decidable()),
        }
    }

    /// Whether this keeper's books lack one of its decisions, or are being rebuilt.
    fn is_keeper_behind(&self) -> Result<bool, StateError> {
        let decisions = KeeperEntry::read(self.books.ledger, self.books.own)?.decisions;
        Ok(!self
            .books
            .position(self.books.own)
            .is_ok_and(|position| position.decisions >= decisions))
    }

    fn check_restatement(
        &self,
        restatement: &Restatement<'_>,
    ) -> Result<Result<(), Refusal>, StateError> {
        let store = self.node.vault.books();
        let _unchanged = store.hold();
        match self.books.review(restatement, self.contents, &*self.node.state) {
            Ok(()) => Ok(Ok(())),
            Err(RestatementError::State(error)) if !store.is_damaged() => Err(error),
            Err(RestatementError::State(_) | RestatementError::Behind) => {
                Ok(Err(NotSigned(RestatementError::Behind.to_string()).into()))
            }
            Err(mistake) => Ok(Err(Refusal::Malformed(mistake.to_string()))),
        }
    }

    /// Tells an author why this keeper cannot decide now. The extract may only be late, so the
    /// refusal is transient.
    fn check_decidable(&self) -> Result<(), Refusal> {
        let contents = &|id: &ContentId| match self
            .ids
            .iter()
            .zip(self.contents)
            .find(|(known, _)| *known == id)
        {
            Some((_, content)) => Ok(Some(content.clone())),
            None => (self.books.contents)(id),
        };
        let books = Bookkeeping { contents, ..*self.books };
        // Books that cannot be read are being rebuilt, and the decision comes after that.
        if !books.is_blocked(self.transaction).unwrap_or(false) {
            return Ok(());
        }
        let why = "the keeper lacks an extract of accounts that it moves, or has refuted their \
                   restatement; try again. If this lasts, the keeper must restore or restate it \
                   (see minidlt status there)";
        Err(NotSigned(why.into()).into())
    }
}
