//! Transactions that are signed before the measurement.

use std::{
    collections::HashMap,
    ops::Range,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use actix_rt::task::spawn_blocking;
use minidlt_client_base::{NodeClient, Notices, time};
use minidlt_protocol::{
    rows::COMPARED_ROWS,
    transaction::{Content, Operation, TransactionBytes},
    types::{Hash, Timestamp},
};

use super::{
    calls::Calls,
    error::BenchError,
    keyed::Series,
    plan::{PROBER, TRADER},
    private,
    trade::trade,
    users::Users,
};

/// Most memory that signed transactions may take. If more are wanted, fewer are made, and the load
/// ends when they run out.
const MAX_BYTES: usize = 1 << 30;

#[derive(Default)]
pub struct Workload {
    pub transactions: Vec<TransactionBytes>,
    /// The index of each transaction in `transactions`, by its id.
    pub places: HashMap<Hash, usize>,
}

/// What the transactions do.
#[derive(Debug, Clone)]
pub enum Work {
    /// Each submits this many records, as the user `trader`.
    Records(usize),
    /// Each submits this many records with new keys, as the user `trader`.
    Keyed(usize, Series),
    Calls(Calls),
    /// Each submits one record, as another user.
    Probe,
}

impl Work {
    /// Signatures of a transaction, on average.
    pub fn signatures(&self) -> f64 {
        match self {
            Self::Records(_) | Self::Probe => 1.0,
            Self::Keyed(_, series) => 1.0 + series.endorsers() as f64,
            Self::Calls(calls) => calls.signatures(),
        }
    }

    fn sign(
        &self,
        users: &mut Users,
        number: usize,
        now: Timestamp,
    ) -> Result<(Hash, TransactionBytes), BenchError> {
        match self {
            Self::Records(count) => {
                let records =
                    (0..*count).map(|record| Content::from_json(&trade(number * count + record)));
                users.sign(&[TRADER.into()], Operation::records(records.collect()), now)
            }
            Self::Keyed(count, series) => {
                users.sign(&[TRADER.into()], Operation::Revise(series.edits(number, *count)), now)
            }
            Self::Probe => users.sign(
                &[PROBER.into()],
                Operation::records(vec![Content::from_json(&trade(number))]),
                now,
            ),
            Self::Calls(calls) => {
                let (by, call) = calls.call(number);
                users.sign(by, call, now)
            }
        }
    }
}

/// Sets its flag on drop, so that the signing threads stop when nobody waits for them any more.
#[derive(Default)]
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

type Batch = Vec<(Hash, TransactionBytes)>;

impl Workload {
    /// Signs up to `count` transactions as users of a network, on threads of their own. The threads
    /// stop if the future is dropped, because a runtime waits for its blocking threads when it
    /// ends.
    pub async fn sign(
        users: &Path,
        count: usize,
        work: Work,
        threads: usize,
    ) -> Result<Self, BenchError> {
        let unwanted = CancelOnDrop::default();
        let users = users.to_owned();
        let stop = unwanted.0.clone();
        let signing = spawn_blocking(move || Self::sign_all(&users, count, &work, threads, &stop));
        signing.await.expect("signing does not panic")
    }

    fn sign_all(
        users: &Path,
        count: usize,
        work: &Work,
        threads: usize,
        stop: &AtomicBool,
    ) -> Result<Self, BenchError> {
        let first = sign_range(users, 0..1, work, stop)?;
        let size = first.first().map_or(1, |(_, bytes)| bytes.as_slice().len());
        let count = count.min(MAX_BYTES / size).max(1);
        let share = count.div_ceil(threads);
        let ranges = (0..threads).map(|thread| thread * share..((thread + 1) * share).min(count));
        let signed: Vec<Batch> = thread::scope(|scope| {
            let sign = |range| scope.spawn(move || sign_range(users, range, work, stop));
            let workers: Vec<_> = ranges.map(sign).collect();
            workers
                .into_iter()
                .map(|worker| worker.join().expect("signing does not panic"))
                .collect::<Result<_, _>>()
        })?;
        let mut all = Self::default();
        signed.into_iter().flatten().for_each(|one| all.push(one));
        Ok(all)
    }

    /// Signs up to `count` transactions with so many private `records` each.
    pub async fn sign_private(
        users: &mut Users,
        count: usize,
        (records, series): (usize, &Series),
        node: &NodeClient,
    ) -> Result<Self, BenchError> {
        let mut all = Self::default();
        let at_once = (COMPARED_ROWS / records).max(1);
        for first in (0..count).step_by(at_once) {
            if all.transactions.first().is_some_and(|one| first * one.as_slice().len() > MAX_BYTES)
            {
                break;
            }
            let edits = (first..count.min(first + at_once))
                .flat_map(|number| series.edits(number, records));
            for changes in private::changes(edits.collect(), node).await?.chunks(records) {
                all.push(users.sign_changes(TRADER, changes)?);
            }
        }
        Ok(all)
    }

    fn push(&mut self, (id, bytes): (Hash, TransactionBytes)) {
        self.places.insert(id, self.transactions.len());
        self.transactions.push(bytes);
    }
}

/// Signs the transactions with these numbers. Ends early if `stop` is set.
fn sign_range(
    users: &Path,
    range: Range<usize>,
    work: &Work,
    stop: &AtomicBool,
) -> Result<Batch, BenchError> {
    let mut users = Users::of(users.to_owned(), Notices::default());
    let now = time::now();
    range
        .take_while(|_| !stop.load(Ordering::Relaxed))
        .map(|number| work.sign(&mut users, number, now))
        .collect()
}
