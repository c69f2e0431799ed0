//! What a node checks of a content before it keeps it, and so before it endorses its record.

use crate::{
    bookkeeping::{Bookkeeping, RestatementError},
    crypto::NotSigned,
    decision::KeeperEntry,
    limits::MAX_PROPOSED_BYTES,
    private::{ContentId, PrivateContent, PrivateRefused},
    private_keyed::{Contents, Holdings},
    registry::Tenants,
    restatement::Restatement,
    state::{RecordReader, StateError},
    transaction::{Refusal, Transaction},
    types::Name,
};

/// What the check needs of a node's storage. The defaults suit one in memory.
pub trait HolderStore {
    fn contents_of<'a>(&'a self, holder: &'a Name) -> impl Contents;

    /// Applies the node's own limits.
    fn check_attachments(&self, _: &PrivateContent) -> Result<(), PrivateRefused> {
        Ok(())
    }

    /// The books do not change while the result lives.
    fn lock_books(&self) -> impl Sized {}

    fn are_books_damaged(&self) -> bool {
        false
    }
}

/// The contents that came with a transaction.
pub struct ContentCheck<'a> {
    pub transaction: &'a Transaction,
    pub ids: &'a [ContentId],
    pub contents: &'a [PrivateContent],
    pub ledger: &'a dyn RecordReader,
    pub books: &'a Bookkeeping<'a>,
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
    /// Checks them against their transaction, their types, the revisions that they replace, and the
    /// node's limits.
    pub fn run(
        &self,
        tenants: Tenants<'_>,
        store: &impl HolderStore,
    ) -> Result<Result<(), Refusal>, StateError> {
        let Self { transaction, ids, contents, ledger, books } = *self;
        let size = transaction.size() + contents.iter().map(PrivateContent::size).sum::<usize>();
        if size > MAX_PROPOSED_BYTES {
            return Ok(Err(Refusal::Oversized { size, limit: MAX_PROPOSED_BYTES }));
        }
        if let Err(refusal) = transaction.check_contents(ids, contents, books.registry) {
            return Ok(Err(refusal));
        }
        for (at, content) in contents.iter().enumerate() {
            if let Err(refused) = store.check_attachments(content) {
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
            let held = store.contents_of(holder);
            let holdings = Holdings::new(ledger, &held, holder, books.registry)
                .with_books(books.books)
                .behind(is_behind);
            match transaction.check_held(contents, &holdings) {
                Ok(Ok(())) => {}
                Err(_) if store.are_books_damaged() => {
                    return Ok(Err(PrivateRefused::NotHere.into()));
                }
                failed => return failed,
            }
        }
        match transaction.restatement() {
            Some(restatement) => self.check_restatement(&restatement, store),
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
        store: &impl HolderStore,
    ) -> Result<Result<(), Refusal>, StateError> {
        let _unchanged = store.lock_books();
        match self.books.review(restatement, self.contents, self.ledger) {
            Ok(()) => Ok(Ok(())),
            Err(RestatementError::State(error)) if !store.are_books_damaged() => Err(error),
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
