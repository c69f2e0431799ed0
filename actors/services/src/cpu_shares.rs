//! Each organisation's share of the processor for costly work: schemas, modules, calls with much
//! fuel, and records that take long for their size. Work counts also if it ends in a refusal.
//!
//! An organisation that has used up its share is refused such work for a while. Its small
//! transactions are never refused, so it can always suspend the user who is at fault. Proposed
//! blocks are checked whatever the shares say.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use minidlt_logic::intake::Checked;
use minidlt_protocol::{
    contract::DEFAULT_FUEL,
    private::PrivateContents,
    registry::Registry,
    transaction::{Refusal, Transaction, Weight},
    types::{Hash, Name},
};
use minidlt_storage::fatal;
use minidlt_storage::ledger::thread_time;
use tokio::sync::OwnedMutexGuard;

use crate::fuel_budget::FuelBudget;

/// Limit: an organisation's costly checks, modules and calls may take this fraction of one core: 16
/// means a sixteenth. Beyond it: 429.
const CPU_SHARE: u32 = 16;
/// Limit: the processor time that it may use at once, after a pause. Twice as much for what other
/// nodes pass on, so that they take what an honest gateway took.
const CPU_BURST: Duration = Duration::from_secs(5);
/// Work that succeeds within this time is not costly.
const FREE: Duration = Duration::from_millis(2);
/// Records that are accepted also get this for each byte, which is what ordinary ones may take.
/// Their weight is only an upper bound.
const FREE_NANOS_PER_BYTE: u64 = 250;
/// Each private record of an accepted batch also gets this, for its root, its tag and its lookups.
const FREE_NANOS_PER_CONTENT: u64 = 500_000;
/// Limit: how many transactions a node remembers as paid for. Beyond it, one of them is forgotten.
const REMEMBERED_PAYMENTS: usize = 1 << 16;
/// The most that a unit of fuel takes, and a unit of a module's work.
const FUEL_NANOS: u64 = 5;
const WORK_NANOS: u64 = 1_000;

/// Who pays. For checks that is the sender, not the author: anybody can send again what another has
/// signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Payer {
    pub organisation: Name,
    /// Whether the work comes from another node.
    pub is_relayed: bool,
    /// Repeated proposals have an account of their own: honest nodes send them, too, and must not
    /// lose their share by it.
    is_repeat: bool,
}

impl Payer {
    pub fn direct(organisation: &Name) -> Self {
        Self { organisation: organisation.clone(), is_relayed: false, is_repeat: false }
    }

    pub fn relayed(organisation: &Name) -> Self {
        Self { organisation: organisation.clone(), is_relayed: true, is_repeat: false }
    }
}

struct Account {
    /// When its share will have covered all that it has used.
    settled: Instant,
    /// Held during a heavy check, which may take tens of MiB.
    turn: Arc<Mutex<()>>,
    /// Where heavy checks wait without a thread.
    queue: Arc<tokio::sync::Mutex<()>>,
}

/// Cheap to clone. It has at most two accounts for each member.
#[derive(Clone, Default)]
pub struct CpuShares {
    accounts: Arc<Mutex<BTreeMap<(Name, bool), Account>>>,
    checked_proposals: Arc<Mutex<BTreeSet<Hash>>>,
    prepaid_calls: Arc<Mutex<BTreeSet<Hash>>>,
    pub fuel_budget: FuelBudget,
}

impl CpuShares {
    /// Runs `check` on a transaction that arrives, and charges the payer by its weight.
    pub fn check<T, E: From<Refusal>>(
        &self,
        payer: &Payer,
        transaction: Transaction,
        registry: &Registry,
        check: impl FnOnce(Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        let is_ordinary =
            transaction.records() > 0 && !has_costly_references(&transaction, registry);
        let bytes = if is_ordinary { transaction.size() as u64 } else { 0 };
        let free = FREE + Duration::from_nanos(bytes * FREE_NANOS_PER_BYTE);
        self.spend_beyond(free, payer, transaction.weight(registry), || check(transaction))
    }

    /// Makes the checks of its private contents.
    pub fn budget<'a>(
        &'a self,
        payer: Payer,
        registry: &'a Registry,
    ) -> impl Fn(&Transaction, &PrivateContents, &dyn Fn() -> Checked) -> Checked + 'a {
        move |transaction, contents, check| {
            let nanos = contents.len() as u64 * FREE_NANOS_PER_CONTENT
                + contents.size() as u64 * FREE_NANOS_PER_BYTE;
            let free = FREE + Duration::from_nanos(if transaction.is_batch() { nanos } else { 0 });

            let weight = transaction.content_weight(contents, registry);
            let check = || check().unwrap_or_else(|error| fatal::stop(error));
            Ok(self.spend_beyond(free, &payer, weight, check))
        }
    }

    /// Who pays for checking a proposal that another node passes on: its author, but only once.
    /// Otherwise that node could use up the author's share with a proposal that is refused.
    pub fn payer_of_proposal(&self, id: &Hash, author: &Name, sender: &Payer) -> Payer {
        let is_repeat = lock(&self.checked_proposals).contains(id);
        if is_repeat { Payer { is_repeat, ..sender.clone() } } else { Payer::relayed(author) }
    }

    pub fn note_checked_proposal(&self, id: Hash) {
        remember(&self.checked_proposals, id);
    }

    /// Does work on this thread, and charges the time that it took. Bulk work is free if it
    /// succeeds. Calls must not nest.
    pub fn spend<T, E: From<Refusal>>(
        &self,
        payer: &Payer,
        weight: Weight,
        work: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        self.spend_beyond(FREE, payer, weight, work)
    }

    fn spend_beyond<T, E: From<Refusal>>(
        &self,
        free: Duration,
        payer: &Payer,
        weight: Weight,
        work: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let turn = match weight {
            Weight::Light => return work(),
            Weight::Bulk => None,
            Weight::Heavy => Some(self.account(payer, |account| account.turn.clone())),
        };
        let _turn = turn.as_deref().map(lock);
        self.measure(payer, if weight == Weight::Bulk { Duration::MAX } else { free }, work)
    }

    /// Runs a contract outside a block. That can take seconds, so no check waits for it.
    pub fn simulate<T, E: From<Refusal>>(
        &self,
        payer: &Payer,
        work: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        self.measure(payer, FREE, work)
    }

    fn measure<T, E: From<Refusal>>(
        &self,
        payer: &Payer,
        free: Duration,
        work: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        self.admit(payer)?;
        let began = thread_time();
        let result = work();
        let took = thread_time().saturating_sub(began);
        self.charge(payer, if result.is_ok() { took.saturating_sub(free) } else { took });
        result
    }

    /// Charges for compiling the module in a transaction, which another thread will do.
    pub fn prepay_module(&self, payer: &Payer, transaction: &Transaction) -> Result<(), Refusal> {
        let Some(module) = transaction.module()? else { return Ok(()) };
        self.admit(payer)
            .map(|()| self.charge(payer, Duration::from_nanos(module.work * WORK_NANOS)))
    }

    /// Charges the author for all the fuel that a transaction declares, if `pool` takes it.
    pub fn prepay_fuel(
        &self,
        transaction: &Transaction,
        is_relayed: bool,
        pool: impl FnOnce() -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let Some(price) = fuel_price(transaction) else { return pool() };
        let payer = Payer { is_relayed, ..Payer::direct(&transaction.author.organisation) };
        self.admit(&payer).and_then(|()| pool())?;
        self.charge(&payer, price);
        remember(&self.prepaid_calls, transaction.id);
        Ok(())
    }

    /// Notes the time that a block took, and gives back what its transactions have prepaid beyond
    /// their part of it.
    pub fn settle_block<'a>(
        &self,
        block: impl Iterator<Item = &'a Transaction> + Clone,
        took: Duration,
    ) {
        let calls = block.clone().filter(|one| one.fuel() > 0);
        let other_bytes = block.clone().filter(|one| one.fuel() == 0).map(|one| one.size()).sum();
        let total: u64 = calls.clone().map(|call| call.fuel()).sum();
        self.fuel_budget.adjust(block.count(), other_bytes, total, took);
        for call in calls {
            let Some(price) =
                fuel_price(call).filter(|_| lock(&self.prepaid_calls).remove(&call.id))
            else {
                continue;
            };
            let unused = price.saturating_sub(
                took.mul_f64(call.fuel() as f64 / total as f64).saturating_sub(FREE),
            );
            self.account(&Payer::direct(&call.author.organisation), |account| {
                account.settled =
                    account.settled.checked_sub(unused * CPU_SHARE).unwrap_or_else(Instant::now);
            });
        }
    }

    /// Waits for the organisation's earlier heavy checks. Its next ones wait until the result is
    /// dropped.
    pub async fn queue(&self, payer: &Payer) -> OwnedMutexGuard<()> {
        self.account(payer, |account| account.queue.clone()).lock_owned().await
    }

    /// Refuses a payer that has used up its share.
    pub fn admit(
        &self,
        payer @ Payer { organisation, is_relayed, .. }: &Payer,
    ) -> Result<(), Refusal> {
        let ahead = self
            .account(payer, |account| account.settled.saturating_duration_since(Instant::now()));
        let burst = if *is_relayed { 2 * CPU_BURST } else { CPU_BURST };
        if ahead / CPU_SHARE > burst {
            Err(Refusal::CpuShareUsed(organisation.clone()))
        } else {
            Ok(())
        }
    }

    fn charge(&self, payer: &Payer, time: Duration) {
        self.account(payer, |account| {
            account.settled = account.settled.max(Instant::now()) + time * CPU_SHARE
        });
    }

    fn account<T>(&self, payer: &Payer, with: impl FnOnce(&mut Account) -> T) -> T {
        let new =
            || Account { settled: Instant::now(), turn: Arc::default(), queue: Arc::default() };
        with(
            lock(&self.accounts)
                .entry((payer.organisation.clone(), payer.is_repeat))
                .or_insert_with(new),
        )
    }
}

/// Whether references must be looked for among very many small values. Every node does that again
/// to execute and to index the records, and only the check is timed.
fn has_costly_references(transaction: &Transaction, registry: &Registry) -> bool {
    transaction.effect.edits().into_iter().flat_map(|edits| &edits.0).any(|(name, records)| {
        Weight::of(0, records.values, records.bytes) == Weight::Heavy
            && !registry.references_of(name).is_empty()
    })
}

fn fuel_price(transaction: &Transaction) -> Option<Duration> {
    (transaction.fuel() > DEFAULT_FUEL)
        .then(|| Duration::from_nanos(transaction.fuel() * FUEL_NANOS))
}

fn remember(ids: &Mutex<BTreeSet<Hash>>, id: Hash) {
    let mut ids = lock(ids);
    if ids.len() >= REMEMBERED_PAYMENTS {
        ids.pop_first();
    }
    ids.insert(id);
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn payer(organisation: &str) -> Payer {
        Payer::direct(&organisation.parse().unwrap())
    }

    #[test]
    fn used_cpu_share_refuses_only_the_costly_work_of_its_organisation() {
        let shares = CpuShares::default();
        let flooder = payer("Org01");
        shares.charge(&flooder, 2 * CPU_BURST);
        let taken = |payer: &Payer| {
            [Weight::Light, Weight::Bulk, Weight::Heavy]
                .map(|weight| shares.spend(payer, weight, || Ok::<_, Refusal>(())).is_ok())
        };
        assert_eq!(taken(&flooder), [true, false, false]);
        assert_eq!(taken(&payer("Org02")), [true; 3]);
        assert_eq!(taken(&Payer { is_relayed: true, ..flooder }), [true; 3]);
    }

    #[test]
    fn repeated_proposal_costs_neither_its_author_nor_the_other_work_of_its_sender() {
        let shares = CpuShares::default();
        let author = payer("Org01");
        let sender = payer("Org02");
        let who = || shares.payer_of_proposal(&Hash::ZERO, &author.organisation, &sender);
        assert_eq!(who(), Payer::relayed(&author.organisation));
        shares.note_checked_proposal(Hash::ZERO);
        shares.charge(&who(), 3 * CPU_BURST);
        assert_eq!(
            [&who(), &author, &sender].map(|payer| shares.admit(payer).is_ok()),
            [false, true, true]
        );
    }

    #[test]
    fn cpu_share_pays_for_heavy_work_and_for_refused_bulk() {
        for (weight, result, is_charged) in [
            (Weight::Heavy, Ok(()), true),
            (Weight::Bulk, Err(Refusal::CollectingFull), true),
            (Weight::Bulk, Ok(()), false),
        ] {
            let shares = CpuShares::default();
            let payer = payer("Org01");
            shares.charge(&payer, CPU_BURST);
            let settled = || shares.account(&payer, |account| account.settled);
            let before = settled();
            let work = || {
                let end = thread_time() + 2 * FREE;
                while thread_time() < end {}
                result.clone()
            };
            assert_eq!(shares.spend(&payer, weight, work), result);
            assert_eq!(
                settled() >= before + FREE * CPU_SHARE,
                is_charged,
                "{weight:?}, {result:?}"
            );
        }
    }
}
