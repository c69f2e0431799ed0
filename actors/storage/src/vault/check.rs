//! What a node checks of a content before it keeps it, and so before it endorses its record.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError, Weak},
    time::{Duration, Instant},
};

use minidlt_protocol::{
    bookkeeping::{Bookkeeping, RestatementError},
    contract::SharedReader,
    crypto::NotSigned,
    limits::MAX_PROPOSED_BYTES,
    private::{ContentId, PrivateContent, PrivateRecord},
    registry::{Registry, Tenants},
    restatement::Restatement,
    state::StateError,
    tagged::{Holdings, check_purge},
    transaction::{Refusal, Transaction},
    types::{Hash, Name},
};

use super::{Vault, VaultError};

/// Older entries are dropped, and their batches are checked again.
const REMEMBERED: usize = 64;
const VALID_FOR: Duration = Duration::from_secs(5);

/// The batches that this node has just checked and stored as their gateway. It endorses them without doing so again.
#[derive(Default)]
pub struct RecentChecks(Mutex<VecDeque<(Hash, Weak<Registry>, Instant)>>);

impl RecentChecks {
    pub fn add(&self, transaction: Hash, registry: &Arc<Registry>) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.push_front((transaction, Arc::downgrade(registry), Instant::now()));
        all.truncate(REMEMBERED);
    }

    /// Whether it passed under this very registry. That vouches only for the contents in the vault.
    pub fn has(&self, transaction: &Hash, registry: &Arc<Registry>) -> bool {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter()
            .any(|(id, by, at)| id == transaction && by.as_ptr() == Arc::as_ptr(registry) && at.elapsed() < VALID_FOR)
    }
}

impl Vault {
    /// Checks the purge of the private record `id`, as far as that needs its content.
    pub fn check_purge(
        &self,
        (id, private): (&Hash, &PrivateRecord),
        state: &SharedReader,
        registry: &Registry,
    ) -> Result<Result<(), Refusal>, VaultError> {
        let content = private.consent.as_ref().map(|_| self.get(&ContentId { record: *id, root: private.root }));
        let checked = check_purge(private, content.transpose()?.flatten().as_ref(), state, registry);
        Ok(checked.map_err(|error| self.failed(error))?.map_err(Refusal::from))
    }

    /// Reads this node's copy of private books.
    pub fn bookkeeping<T>(
        &self,
        ledger: &SharedReader,
        registry: &Registry,
        read: impl FnOnce(&Bookkeeping<'_>) -> T,
    ) -> T {
        let contents = &|id: &ContentId| self.get(id).map_err(|error| StateError(error.to_string()));
        read(&Bookkeeping { own: &self.own, ledger, registry, books: &self.books, contents })
    }

    /// The holders whose checks are made for a user of this organisation. A refusal may show what a holder knows, so those
    /// of the host's other members wait until the node endorses.
    pub fn checker<'a>(&'a self, caller: &'a Name, transaction: &Transaction, registry: &'a Registry) -> Tenants<'a> {
        let all = registry.tenants(&self.own);
        if all.contains(caller) && transaction.holders().is_some_and(|holders| holders.contains(caller)) {
            caller.into()
        } else {
            all
        }
    }

    /// Checks contents against their transaction, their types, the revisions that they replace, and this node's limits.
    pub fn check(
        &self,
        tenants: Tenants<'_>,
        transaction: &Transaction,
        (ids, contents): (&[ContentId], &[PrivateContent]),
        state: &SharedReader,
        registry: &Registry,
    ) -> Result<Result<(), Refusal>, VaultError> {
        let size = transaction.size() + contents.iter().map(PrivateContent::size).sum::<usize>();
        if size > MAX_PROPOSED_BYTES {
            return Ok(Err(Refusal::Oversized { size, limit: MAX_PROPOSED_BYTES }));
        }
        if let Err(refusal) = transaction.check_contents(ids, contents, registry) {
            return Ok(Err(refusal));
        }
        for (at, content) in contents.iter().enumerate() {
            if let Err(refused) = self.check_attachments(content) {
                return Ok(Err(refused.in_row(transaction.row(at)).into()));
            }
        }
        // Each holder is checked as its own node would, so a host's members cannot tell that they share one.
        for holder in transaction.holders().unwrap_or_default().iter().filter(|holder| tenants.contains(holder)) {
            let held = self.contents(holder, state);
            let checked = transaction.check_held(contents, &Holdings::new(state, &held, holder, registry));
            if let Err(refusal) = checked.map_err(|error| self.failed(error))? {
                return Ok(Err(refusal));
            }
        }
        if let Some(restatement) = transaction.restatement() {
            return self.check_restatement(&restatement, contents, state, registry);
        }
        Ok(self.check_decidable(transaction, (ids, contents), state, registry))
    }

    fn check_restatement(
        &self,
        restatement: &Restatement<'_>,
        contents: &[PrivateContent],
        state: &SharedReader,
        registry: &Registry,
    ) -> Result<Result<(), Refusal>, VaultError> {
        let _unchanged = self.books.hold();
        match self.bookkeeping(state, registry, |books| books.review(restatement, contents, &**state)) {
            Ok(()) => Ok(Ok(())),
            Err(RestatementError::State(error)) if !self.books.is_damaged() => Err(self.failed(error)),
            Err(RestatementError::State(_) | RestatementError::Behind) => {
                Ok(Err(NotSigned(RestatementError::Behind.to_string()).into()))
            }
            Err(mistake) => Ok(Err(Refusal::Malformed(mistake.to_string()))),
        }
    }

    /// Tells an author why this keeper cannot decide now. The extract may only be late, so the refusal is transient.
    fn check_decidable(
        &self,
        transaction: &Transaction,
        (ids, given): (&[ContentId], &[PrivateContent]),
        ledger: &SharedReader,
        registry: &Registry,
    ) -> Result<(), Refusal> {
        let contents = &|id: &ContentId| match ids.iter().zip(given).find(|(known, _)| *known == id) {
            Some((_, content)) => Ok(Some(content.clone())),
            None => self.get(id).map_err(|error| StateError(error.to_string())),
        };
        let books = Bookkeeping { own: &self.own, ledger, registry, books: &self.books, contents };
        // Books that cannot be read are being rebuilt, and the decision comes after that.
        if !books.is_blocked(transaction).unwrap_or(false) {
            return Ok(());
        }
        let why = if registry.rules < Restatement::SINCE {
            "the keeper lacks an extract of the book; try again. If this lasts, see minidlt status there; after \
             minidlt rules adopt 5, only the affected accounts wait"
        } else {
            "the keeper lacks an extract of accounts that it moves; try again. If this lasts, the keeper must restore \
             or restate it (see minidlt status there)"
        };
        Err(NotSigned(why.into()).into())
    }
}
