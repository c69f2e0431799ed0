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
use minidlt_client::{Notices, time};
use minidlt_protocol::{
    transaction::{Content, Operation, TransactionBytes},
    types::{Hash, Timestamp},
};
use serde_json::{Value, json};

use super::{calls::Calls, error::BenchError, users::Users};

/// Most memory that signed transactions may take. If more are wanted, fewer are made, and the load ends when they run
/// out.
const MAX_BYTES: usize = 1 << 30;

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
    Calls(Calls),
}

impl Work {
    /// Signatures of a transaction, on average.
    pub fn signatures(&self) -> f64 {
        match self {
            Self::Records(_) => 1.0,
            Self::Calls(calls) => calls.signatures(),
        }
    }

    fn sign(&self, users: &mut Users, number: usize, now: Timestamp) -> Result<(Hash, TransactionBytes), BenchError> {
        match self {
            Self::Records(count) => {
                let records = (0..*count).map(|record| Content::from_json(&trade(number * count + record)));
                users.sign(&["trader".to_owned()], Operation::records(records.collect()), now)
            }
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
    /// Signs up to `count` transactions as users of a network, on threads of their own. The threads stop if the future
    /// is dropped, because a runtime waits for its blocking threads when it ends.
    pub async fn sign(users: &Path, count: usize, work: Work, threads: usize) -> Result<Self, BenchError> {
        let unwanted = CancelOnDrop::default();
        let (users, stop) = (users.to_owned(), unwanted.0.clone());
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
            workers.into_iter().map(|worker| worker.join().expect("signing does not panic")).collect::<Result<_, _>>()
        })?;
        let (mut transactions, mut places) = (Vec::new(), HashMap::new());
        for (id, bytes) in signed.into_iter().flatten() {
            places.insert(id, transactions.len());
            transactions.push(bytes);
        }
        Ok(Self { transactions, places })
    }
}

/// Signs the transactions with these numbers. Ends early if `stop` is set.
fn sign_range(users: &Path, range: Range<usize>, work: &Work, stop: &AtomicBool) -> Result<Batch, BenchError> {
    let (mut users, now) = (Users::of(users.to_owned(), Notices::default()), time::now());
    range.take_while(|_| !stop.load(Ordering::Relaxed)).map(|number| work.sign(&mut users, number, now)).collect()
}

const ISINS: [&str; 4] = ["US5949181045", "DE0007164600", "GB0002374006", "FR0000120271"];
const PARTIES: [&str; 6] = [
    "Larkspur Capital",
    "Quayside Brokers",
    "Harbour Securities",
    "Meridian Custody",
    "Fjord Asset Management",
    "Baltic Clearing",
];

/// A record in the shape of the sample data: a trade of a security between two parties.
fn trade(number: usize) -> Value {
    let pick = |salt: usize| number.wrapping_add(salt).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 33;
    let seller = pick(1) % PARTIES.len();
    let buyer = (seller + 1 + pick(2) % (PARTIES.len() - 1)) % PARTIES.len();
    json!({
        "date": format!("20{:02}-{:02}-01", pick(3) % 26, 1 + pick(4) % 12),
        "ISIN": ISINS[pick(5) % ISINS.len()],
        "price": (1_000 + pick(6) % 9_000) as f64 / 100.0,
        "volume": (1 + pick(7) % 100) * 100,
        "seller": PARTIES[seller],
        "buyer": PARTIES[buyer],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_trades_have_one_shape_and_differ() {
        let trades: std::collections::BTreeSet<String> = (0..1000).map(|number| trade(number).to_string()).collect();
        assert!(trades.len() > 900);
        for number in 0..1000 {
            let trade = trade(number);
            assert_eq!(trade.as_object().unwrap().len(), 6);
            assert_ne!(trade["seller"], trade["buyer"]);
            assert!(trade["price"].as_f64().unwrap() >= 10.0 && trade["volume"].as_u64().unwrap() >= 100);
        }
    }
}
