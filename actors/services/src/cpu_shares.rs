//! Each organisation's share of the processor for costly work: schemas, modules, calls with much fuel, and records that
//! take long for their size. Work counts also if it ends in a refusal.
//!
//! An organisation that has used up its share is refused such work for a while. Its small transactions are never refused,
//! so it can always suspend the user who is at fault. Proposed blocks are checked whatever the shares say.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use minidlt_protocol::{
    contract::DEFAULT_FUEL,
    registry::Registry,
    transaction::{Refusal, Transaction, Weight},
    types::Name,
};
use minidlt_storage::ledger::thread_time;
use tokio::sync::OwnedMutexGuard;

/// Limit: an organisation's costly checks, modules and calls may take this fraction of one core: 16 means a sixteenth.
/// Beyond it: 429.
const CPU_SHARE: u32 = 16;
/// Limit: the processor time that it may use at once, after a pause. Twice as much for what other nodes pass on, so that
/// they take what an honest gateway took.
const CPU_BURST: Duration = Duration::from_secs(5);
/// Work that succeeds within this time is not costly.
const FREE: Duration = Duration::from_millis(2);
/// The most that a unit of fuel takes, and a unit of a module's work.
const FUEL_NANOS: u64 = 5;
const WORK_NANOS: u64 = 1_000;

/// Who pays. For checks that is the sender, not the author: anybody can send again what another has signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Payer {
    pub organisation: Name,
    /// Whether the work comes from another node.
    pub is_relayed: bool,
}

impl Payer {
    pub fn direct(organisation: &Name) -> Self {
        Self { organisation: organisation.clone(), is_relayed: false }
    }

    pub fn relayed(organisation: &Name) -> Self {
        Self { organisation: organisation.clone(), is_relayed: true }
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

/// Cheap to clone. It has at most one entry for each member.
#[derive(Clone, Default)]
pub struct CpuShares(Arc<Mutex<BTreeMap<Name, Account>>>);

impl CpuShares {
    /// Makes the checks of a transaction that arrives.
    pub fn check<T, E: From<Refusal>>(
        &self,
        payer: &Payer,
        transaction: Transaction,
        registry: &Registry,
        check: impl FnOnce(Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        self.spend(payer, transaction.weight(registry), || {
            transaction.check_cost(registry)?;
            check(transaction)
        })
    }

    /// Does work on this thread, and charges the time that it took. Bulk work is free if it succeeds. Calls must not nest.
    pub fn spend<T, E: From<Refusal>>(
        &self,
        payer: &Payer,
        weight: Weight,
        work: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, E> {
        let turn = match weight {
            Weight::Light => return work(),
            Weight::Bulk => None,
            Weight::Heavy => Some(self.account(&payer.organisation, |account| account.turn.clone())),
        };
        let _turn = turn.as_deref().map(lock);
        self.measure(payer, if weight == Weight::Bulk { Duration::MAX } else { FREE }, work)
    }

    /// Runs a contract outside a block. That can take seconds, so no check waits for it.
    pub fn simulate<T, E: From<Refusal>>(&self, payer: &Payer, work: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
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
        self.admit(payer).map(|()| self.charge(payer, Duration::from_nanos(module.work * WORK_NANOS)))
    }

    /// Charges the author for all the fuel that a transaction declares, if `pool` takes it.
    pub fn prepay_fuel(
        &self,
        transaction: &Transaction,
        is_relayed: bool,
        pool: impl FnOnce() -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let Some(price) = fuel_price(transaction) else { return pool() };
        let payer = Payer { organisation: transaction.author.organisation.clone(), is_relayed };
        self.admit(&payer).and_then(|()| pool()).map(|()| self.charge(&payer, price))
    }

    /// Gives back what the transactions of a block have prepaid beyond their part of the time that it took.
    pub fn refund_fuel<'a>(&self, block: impl Iterator<Item = &'a Transaction>, took: Duration) {
        let prepaid: Vec<_> = block.filter_map(|one| Some((&one.author.organisation, fuel_price(one)?))).collect();
        let total: Duration = prepaid.iter().map(|(_, price)| *price).sum();
        for (organisation, price) in prepaid {
            let unused = price.saturating_sub(took.mul_f64(price.div_duration_f64(total)).saturating_sub(FREE));
            self.account(organisation, |account| {
                account.settled = account.settled.checked_sub(unused * CPU_SHARE).unwrap_or_else(Instant::now);
            });
        }
    }

    /// Waits for the organisation's earlier heavy checks. Its next ones wait until the result is dropped.
    pub async fn queue(&self, payer: &Payer) -> OwnedMutexGuard<()> {
        self.account(&payer.organisation, |account| account.queue.clone()).lock_owned().await
    }

    /// Refuses a payer that has used up its share.
    pub fn admit(&self, Payer { organisation, is_relayed }: &Payer) -> Result<(), Refusal> {
        let ahead = self.account(organisation, |account| account.settled.saturating_duration_since(Instant::now()));
        let burst = if *is_relayed { 2 * CPU_BURST } else { CPU_BURST };
        if ahead / CPU_SHARE > burst { Err(Refusal::CpuShareUsed(organisation.clone())) } else { Ok(()) }
    }

    fn charge(&self, payer: &Payer, time: Duration) {
        self.account(&payer.organisation, |account| {
            account.settled = account.settled.max(Instant::now()) + time * CPU_SHARE
        });
    }

    fn account<T>(&self, organisation: &Name, with: impl FnOnce(&mut Account) -> T) -> T {
        let new = || Account { settled: Instant::now(), turn: Arc::default(), queue: Arc::default() };
        with(lock(&self.0).entry(organisation.clone()).or_insert_with(new))
    }
}

fn fuel_price(transaction: &Transaction) -> Option<Duration> {
    (transaction.fuel() > DEFAULT_FUEL).then(|| Duration::from_nanos(transaction.fuel() * FUEL_NANOS))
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
        let (shares, flooder) = (CpuShares::default(), payer("Org01"));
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
    fn cpu_share_pays_for_heavy_work_and_for_refused_bulk() {
        for (weight, result, is_charged) in [
            (Weight::Heavy, Ok(()), true),
            (Weight::Bulk, Err(Refusal::CollectingFull), true),
            (Weight::Bulk, Ok(()), false),
        ] {
            let (shares, payer) = (CpuShares::default(), payer("Org01"));
            shares.charge(&payer, CPU_BURST);
            let settled = || shares.account(&payer.organisation, |account| account.settled);
            let before = settled();
            let work = || {
                let end = thread_time() + 2 * FREE;
                while thread_time() < end {}
                result.clone()
            };
            assert_eq!(shares.spend(&payer, weight, work), result);
            assert_eq!(settled() >= before + FREE * CPU_SHARE, is_charged, "{weight:?}, {result:?}");
        }
    }
}
