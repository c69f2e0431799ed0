//! Runs a [holder's checks](ContentCheck) on the vault.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::{Duration, Instant},
};

use minidlt_protocol::{
    bookkeeping::{Bookkeeping, PassedChecks},
    contract::SharedReader,
    custody::{ContentCheck, HolderStore, checked_for},
    private::{ContentId, PrivateContent, PrivateRecord, PrivateRefused},
    private_keyed::{Contents, check_purge},
    registry::{Registry, Tenants},
    state::StateError,
    transaction::{Refusal, Transaction},
    types::{Hash, Name},
};

use super::{Vault, VaultError};

/// Older entries are dropped, and their batches are checked again.
const REMEMBERED: usize = 64;
const VALID_FOR: Duration = Duration::from_secs(5);

/// The batches that this node has just checked and stored as their gateway. It endorses them
/// without doing so again.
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
        all.iter().any(|(id, by, at)| {
            id == transaction && by.as_ptr() == Arc::as_ptr(registry) && at.elapsed() < VALID_FOR
        })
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
        let content = private
            .consent
            .as_ref()
            .map(|_| self.get(&ContentId { record: *id, root: private.root }));
        let checked =
            check_purge(private, content.transpose()?.flatten().as_ref(), state, registry);
        Ok(checked.map_err(|error| self.failed(error))?.map_err(Refusal::from))
    }

    /// Reads this node's copy of private books.
    pub fn bookkeeping<T>(
        &self,
        ledger: &SharedReader,
        registry: &Registry,
        read: impl FnOnce(&Bookkeeping<'_>) -> T,
    ) -> T {
        let contents =
            &|id: &ContentId| self.get(id).map_err(|error| StateError(error.to_string()));
        read(&Bookkeeping { own: &self.own, ledger, registry, books: &self.books, contents })
    }

    /// See [`checked_for`].
    pub fn checker<'a>(
        &'a self,
        caller: &'a Name,
        transaction: &Transaction,
        registry: &'a Registry,
    ) -> Tenants<'a> {
        checked_for(caller, transaction, registry.tenants(&self.own))
    }

    /// Checks contents against their transaction, their types, the revisions that they replace, and
    /// this node's limits.
    pub fn check(
        &self,
        tenants: Tenants<'_>,
        transaction: &Transaction,
        (ids, contents): (&[ContentId], &[PrivateContent]),
        state: &SharedReader,
        registry: &Arc<Registry>,
    ) -> Result<Result<(), Refusal>, VaultError> {
        let checked = self.bookkeeping(state, registry, |books| {
            let check = ContentCheck { transaction, ids, contents, ledger: &**state, books };
            check.run(tenants, &DiskStore { vault: self, state })
        });
        // A keeper relies only on its own check, and not on that for a member which it hosts.
        let counts = transaction
            .keeper(registry)
            .is_some_and(|keeper| *keeper != self.own || tenants.contains(keeper));
        if matches!(checked, Ok(Ok(())))
            && counts
            && tenants.contains_any(transaction.holders().unwrap_or_default())
        {
            self.passed_checks().add(transaction.id, registry);
        }
        checked.map_err(|error| self.failed(error))
    }

    pub fn passed_checks(&self) -> MutexGuard<'_, PassedChecks> {
        self.passed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct DiskStore<'a> {
    vault: &'a Vault,
    state: &'a SharedReader,
}

impl HolderStore for DiskStore<'_> {
    fn contents_of<'a>(&'a self, holder: &'a Name) -> impl Contents {
        self.vault.contents(holder, self.state)
    }

    fn check_attachments(&self, content: &PrivateContent) -> Result<(), PrivateRefused> {
        self.vault.check_attachments(content)
    }

    fn lock_books(&self) -> impl Sized {
        self.vault.books.hold()
    }

    fn are_books_damaged(&self) -> bool {
        self.vault.books.is_damaged()
    }
}
