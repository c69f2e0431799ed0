//! Queues for transactions that the Verifiers must check.
//!
//! The mailbox of the Verifiers is first come, first served, and has no bound. So transactions wait
//! here instead, and only a few jobs at a time are with the Verifiers. Each user who submits and
//! each node that gossips has its own queue. The queues are served in turns, so a flood delays only
//! its own sender.

use std::{
    collections::BTreeMap,
    fmt, iter,
    ops::RangeInclusive,
    sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError},
    thread::available_parallelism,
};

use actix::Recipient;
use futures_util::{FutureExt, future::join_all};
use minidlt_protocol::{
    block::SharedTransaction,
    transaction::{Refusal, TransactionBytes},
    types::Identity,
};
use minidlt_services::{
    cpu_shares::Payer,
    messages::verifier::{DEFERRED, Rules, VerifyTransactions},
    quota::{Budget, Full, Reservation},
};
use minidlt_storage::fatal;
use tokio::sync::oneshot;

use crate::fair_queue::FairQueue;

/// Limit: transactions in one job of the Verifiers.
///
/// In large jobs, signatures of Ed25519 take less time. In small ones, all threads share the work,
/// and no job delays the next one for long.
const JOB_TRANSACTIONS: RangeInclusive<usize> = 32..=256;
/// Limit: bytes in a job of several transactions, so that large ones are spread over all cores,
/// too.
const JOB_BYTES: usize = 160 << 10;
/// At most this many transactions, with at most this many bytes, are checked on the caller's own
/// thread. This happens only if the caller has nothing else being checked.
const NEAR_TRANSACTIONS: usize = 4;
const NEAR_BYTES: usize = 8 << 10;
/// Limit: jobs that are with the Verifiers at a time, for each of their threads. With several, no
/// thread has to wait for its next job. Others wait for their turn.
const JOBS_PER_THREAD: usize = 2;
/// The cost of checking a signature, as the number of bytes that take as long to read.
const SIGNATURE_BYTES: usize = 16 << 10;
/// Limit: most transactions of users that are checked at a time, including those that wait; for the
/// mempool and for endorsements each. Shared. A request that is larger than a quarter takes the
/// whole quarter, and its user can have no other request meanwhile. Beyond it: 429.
pub const MAX_CHECKING: usize = 32_768;
/// Limit: if a node has more than this being checked, its session reads no further until the batch
/// is checked.
const PEER_WAITS_ABOVE: Amount = Amount { transactions: 1_024, bytes: 4 << 20 };

/// The owner of a queue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    /// The caller of the API, who is not always the author.
    User(Identity),
    Peer(Identity),
}

impl Owner {
    pub fn payer(&self) -> Payer {
        let (Self::User(sender) | Self::Peer(sender)) = self;
        if matches!(self, Self::Peer(_)) {
            Payer::relayed(&sender.organisation)
        } else {
            Payer::direct(&sender.organisation)
        }
    }
}

/// The number of some transactions, and their size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Amount {
    pub transactions: usize,
    pub bytes: usize,
}

impl Amount {
    pub fn of(transactions: &[TransactionBytes]) -> Self {
        let bytes = transactions.iter().map(|transaction| transaction.as_slice().len()).sum();
        Self { transactions: transactions.len(), bytes }
    }
}

/// Divides transactions into jobs for the Verifiers.
pub fn jobs(transactions: &[TransactionBytes]) -> impl Iterator<Item = &[TransactionBytes]> {
    let most = job_size(transactions.len());
    let mut rest = transactions;
    iter::from_fn(move || {
        let fitting = rest.iter().take(most).scan(JOB_BYTES, |room, one| {
            room.checked_sub(one.as_slice().len()).map(|left| *room = left)
        });
        rest.split_off(..fitting.count().max(1))
    })
}

/// The size of a job, so that all threads share the work.
fn job_size(transactions: usize) -> usize {
    transactions.div_ceil(threads()).clamp(*JOB_TRANSACTIONS.start(), *JOB_TRANSACTIONS.end())
}

/// The number of threads of the Verifiers. The system is asked once: it reads files to answer,
/// which took a node 3 % of its time when each job asked.
pub fn threads() -> usize {
    static THREADS: LazyLock<usize> =
        LazyLock::new(|| available_parallelism().map_or(1, usize::from));
    *THREADS
}

/// The result of each transaction, in the order in which they were given.
pub type CheckResults = Vec<Result<SharedTransaction, Refusal>>;

struct Job {
    request: VerifyTransactions,
    answer: oneshot::Sender<CheckResults>,
}

/// The jobs that wait, and the number of those that are with the Verifiers. The tasks that wait for
/// the Verifiers' answers share this. Each task hands over the next job itself, so the actor need
/// not be woken for it.
struct Dispatcher {
    waiting: FairQueue<Owner, Job>,
    /// How many transactions wait, of all owners.
    count: usize,
    under_way: usize,
    at_once: usize,
    verifiers: Recipient<VerifyTransactions>,
    rules: Rules,
}

pub struct CheckQueue {
    dispatcher: Arc<Mutex<Dispatcher>>,
    near: Recipient<VerifyTransactions>,
    /// Transactions that are being checked, including those that wait.
    transactions: usize,
    users: Budget<Identity>,
    peers: BTreeMap<Identity, Amount>,
}

impl CheckQueue {
    /// `near` checks on the caller's own thread, `verifiers` on one thread for each core.
    pub fn new(
        verifiers: Recipient<VerifyTransactions>,
        near: Recipient<VerifyTransactions>,
        rules: Rules,
    ) -> Self {
        let at_once = JOBS_PER_THREAD * threads();
        let dispatcher = Dispatcher {
            waiting: FairQueue::default(),
            count: 0,
            under_way: 0,
            at_once,
            verifiers,
            rules,
        };
        Self {
            dispatcher: Arc::new(Mutex::new(dispatcher)),
            near,
            transactions: 0,
            users: Budget::new(MAX_CHECKING),
            peers: BTreeMap::new(),
        }
    }

    /// Reserves room for transactions of a user. It is free again when the result is dropped.
    pub fn room_for(
        &self,
        caller: &Identity,
        transactions: usize,
    ) -> Result<Reservation<Identity>, Refusal> {
        let place = self.users.take(caller, transactions.min(self.users.quotas.quota()));
        place.map_err(|full| match full {
            Full::Whole => Refusal::MempoolFull("too many transactions are being checked"),
            Full::Quota => Refusal::UserShareFull(caller.clone()),
        })
    }

    /// Whether so many transactions of a node are being checked that its session must wait.
    pub fn must_wait(&self, peer: &Identity) -> bool {
        let most = PEER_WAITS_ABOVE;
        self.peers
            .get(peer)
            .is_some_and(|has| has.transactions > most.transactions || has.bytes > most.bytes)
    }

    fn begun(&mut self, owner: &Owner, amount: Amount) {
        self.transactions += amount.transactions;
        if let Owner::Peer(peer) = owner {
            let has = self.peers.entry(peer.clone()).or_default();
            has.transactions += amount.transactions;
            has.bytes += amount.bytes;
        }
    }

    /// Counts bytes that came with the transactions of a node. The caller must add them to the
    /// amount that ends.
    pub fn carries(&mut self, peer: &Identity, bytes: usize) {
        if let Some(has) = self.peers.get_mut(peer) {
            has.bytes += bytes;
        }
    }

    pub fn ended(&mut self, owner: &Owner, amount: Amount) {
        self.transactions -= amount.transactions;
        if let Owner::Peer(peer) = owner
            && let Some(left) = self.peers.get_mut(peer)
        {
            left.transactions -= amount.transactions;
            left.bytes -= amount.bytes;
            if left.transactions == 0 {
                self.peers.remove(peer);
            }
        }
    }

    /// Has transactions checked, in turns with those of others. The caller must call
    /// [`Self::ended`] afterwards.
    ///
    /// Usually the work goes to all cores. A few transactions, with nothing else being checked, are
    /// checked on this thread, because that takes less time than waking another one.
    pub fn check(
        &mut self,
        owner: &Owner,
        transactions: &[TransactionBytes],
        gateway: Option<&Identity>,
    ) -> impl Future<Output = CheckResults> + use<> {
        let amount = Amount::of(transactions);
        let few = amount.transactions <= NEAR_TRANSACTIONS && amount.bytes <= NEAR_BYTES;
        let lone = few && self.transactions == 0;
        self.begun(owner, amount);
        let request = VerifyTransactions {
            transactions: transactions.to_vec(),
            gateway: gateway.cloned(),
            rules: lock(&self.dispatcher).rules,
            payer: Some(owner.payer()),
            is_aside: false,
        };
        let checked = if lone {
            verified(vec![self.near.send(request.clone())]).left_future()
        } else {
            self.line_up(owner, transactions, gateway).right_future()
        };
        let near = self.near.clone();
        checked.then(|checked| with_deferred(checked, request, near))
    }

    /// Splits the transactions into jobs, and queues these for the Verifiers.
    fn line_up(
        &self,
        owner: &Owner,
        transactions: &[TransactionBytes],
        gateway: Option<&Identity>,
    ) -> impl Future<Output = CheckResults> + use<> {
        let answers = lock(&self.dispatcher).line_up(owner, transactions, gateway);
        hand_over(&self.dispatcher);
        // One task collects all answers, so that the caller is woken only once.
        verified(vec![actix_rt::spawn(verified(answers))])
    }
}

impl Dispatcher {
    fn line_up(
        &mut self,
        owner: &Owner,
        transactions: &[TransactionBytes],
        gateway: Option<&Identity>,
    ) -> Vec<oneshot::Receiver<CheckResults>> {
        let jobs = jobs(transactions).map(|job| {
            let Amount { bytes, .. } = Amount::of(job);
            let request = VerifyTransactions {
                transactions: job.to_vec(),
                gateway: gateway.cloned(),
                rules: self.rules,
                payer: Some(owner.payer()),
                is_aside: false,
            };
            let (answer, answered) = oneshot::channel();
            self.count += job.len();
            self.waiting.push(owner, bytes + job.len() * SIGNATURE_BYTES, Job { request, answer });
            answered
        });
        jobs.collect()
    }

    /// Takes the next jobs, if the Verifiers have room. Those of one sender that had to wait are
    /// done as one, if enough is left for the other threads. So single transactions are checked
    /// together, too, when there are many.
    fn next(&mut self) -> Option<Vec<Job>> {
        if self.under_way == self.at_once {
            return None;
        }
        let most = job_size(self.count);
        let mut joined = Amount::default();
        let mut gateway = None;
        let jobs = self.waiting.pop_while(|Job { request, .. }| {
            let amount = Amount::of(&request.transactions);
            joined.transactions += amount.transactions;
            joined.bytes += amount.bytes;
            joined.transactions <= most
                && joined.bytes <= JOB_BYTES
                && *gateway.get_or_insert_with(|| request.gateway.clone()) == request.gateway
        });
        self.count -= jobs.iter().map(|job| job.request.transactions.len()).sum::<usize>();
        (!jobs.is_empty()).then(|| {
            self.under_way += 1;
            jobs
        })
    }
}

/// Completes the results of a request: has the heavy transactions checked, which the Verifiers have
/// left out.
async fn with_deferred(
    mut checked: CheckResults,
    request: VerifyTransactions,
    near: Recipient<VerifyTransactions>,
) -> CheckResults {
    let deferred = checked
        .iter_mut()
        .zip(request.transactions)
        .filter(|(result, _)| **result == Err(DEFERRED));
    let (places, transactions): (Vec<_>, Vec<_>) = deferred.unzip();
    if !places.is_empty() {
        let results = verified(vec![near.send(VerifyTransactions {
            transactions,
            is_aside: true,
            ..request
        })])
        .await;
        places.into_iter().zip(results).for_each(|(place, result)| *place = result);
    }
    checked
}

fn lock(dispatcher: &Mutex<Dispatcher>) -> MutexGuard<'_, Dispatcher> {
    dispatcher.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Hands jobs to the Verifiers until they have no more room.
fn hand_over(dispatcher: &Arc<Mutex<Dispatcher>>) {
    let mut at = lock(dispatcher);
    while let Some(jobs) = at.next() {
        let gateway = jobs[0].request.gateway.clone();
        let payer = jobs[0].request.payer.clone();
        let rules = at.rules;
        let (lists, answers): (Vec<_>, Vec<_>) =
            jobs.into_iter().map(|Job { request, answer }| (request.transactions, answer)).unzip();
        let counts: Vec<usize> = lists.iter().map(Vec::len).collect();
        let request = VerifyTransactions {
            transactions: lists.into_iter().flatten().collect(),
            gateway,
            rules,
            payer,
            is_aside: false,
        };
        let verifying = at.verifiers.send(request);
        let dispatcher = dispatcher.clone();
        actix_rt::spawn(async move {
            let mut checked = verified(vec![verifying]).await.into_iter();
            for (answer, count) in answers.into_iter().zip(counts) {
                // The caller may no longer wait for the answer.
                let _moved_on = answer.send(checked.by_ref().take(count).collect());
            }
            lock(&dispatcher).under_way -= 1;
            hand_over(&dispatcher);
        });
    }
}

/// Collects the answers of several jobs, in order. If the Verifiers are gone, the node stops.
pub async fn verified<E: fmt::Display>(
    jobs: Vec<impl Future<Output = Result<CheckResults, E>>>,
) -> CheckResults {
    let answers = join_all(jobs).await.into_iter();
    let gone = |error| fatal::stop(format!("the verifiers are gone: {error}"));
    answers.flat_map(|answer| answer.unwrap_or_else(gone)).collect()
}

#[cfg(test)]
mod tests {
    use actix::{Actor, Context, Handler};
    use tokio::sync::mpsc;

    use super::*;

    /// Answers each job only when the test allows it.
    struct Verifiers(mpsc::UnboundedSender<(usize, oneshot::Sender<()>)>);

    impl Actor for Verifiers {
        type Context = Context<Self>;
    }

    impl Handler<VerifyTransactions> for Verifiers {
        type Result = actix::ResponseFuture<CheckResults>;

        fn handle(&mut self, request: VerifyTransactions, _: &mut Self::Context) -> Self::Result {
            let (go_on, waits) = oneshot::channel();
            let count = request.transactions.len();
            self.0.send((count, go_on)).unwrap();
            Box::pin(async move {
                waits.await.unwrap();
                vec![Err(Refusal::AlreadyPending); count]
            })
        }
    }

    fn identity(n: usize) -> Identity {
        format!("user{n}@Org0").parse().unwrap()
    }

    fn transactions(count: usize) -> Vec<TransactionBytes> {
        (0..count).map(|n| n.to_be_bytes().to_vec().into()).collect()
    }

    fn checking() -> (CheckQueue, mpsc::UnboundedReceiver<(usize, oneshot::Sender<()>)>) {
        let (sender, asked) = mpsc::unbounded_channel();
        let verifiers = Verifiers(sender).start();
        (
            CheckQueue::new(verifiers.clone().recipient(), verifiers.recipient(), Rules::Submitted),
            asked,
        )
    }

    #[actix_rt::test]
    async fn checking_a_flood_delays_only_its_sender() {
        let (mut checking, mut asked) = checking();
        lock(&checking.dispatcher).at_once = 2;
        let flood = Owner::User(identity(0));
        let other = Owner::Peer(identity(1));
        let flooded = checking.check(&flood, &transactions(10 * *JOB_TRANSACTIONS.end()), None);
        let first = [asked.recv().await.unwrap(), asked.recv().await.unwrap()];
        let others = checking.check(&other, &transactions(3), None);
        tokio::task::yield_now().await;
        assert!(asked.try_recv().is_err(), "two at a time");
        let [(_, go_on), (_, second)] = first;
        go_on.send(()).unwrap();
        let (count, go_on) = asked.recv().await.unwrap();
        assert_eq!(count, 3, "it is the other's turn");
        go_on.send(()).unwrap();
        assert_eq!(others.await.len(), 3);
        second.send(()).unwrap();
        for _ in 2..10 {
            let (count, go_on) = asked.recv().await.unwrap();
            assert_eq!(count, *JOB_TRANSACTIONS.end());
            go_on.send(()).unwrap();
        }
        assert_eq!(flooded.await.len(), 10 * *JOB_TRANSACTIONS.end());
    }

    #[actix_rt::test]
    async fn single_transactions_of_one_user_are_checked_together_when_they_have_to_wait() {
        let (mut checking, mut asked) = checking();
        lock(&checking.dispatcher).at_once = 1;
        let one = Owner::User(identity(0));
        let other = Owner::User(identity(1));
        let first = checking.check(&other, &transactions(9), None);
        let (count, go_on) = asked.recv().await.unwrap();
        assert_eq!(count, 9);
        let gateway = Some(identity(7));
        let waiting = (0..130)
            .map(|_| checking.check(&one, &transactions(1), gateway.as_ref()))
            .collect::<Vec<_>>();
        let others = checking.check(&other, &transactions(2), gateway.as_ref());
        go_on.send(()).unwrap();
        assert_eq!(first.await.len(), 9);
        let mut counts = Vec::new();
        while counts.iter().sum::<usize>() < 132 {
            let (count, go_on) = asked.recv().await.unwrap();
            counts.push(count);
            go_on.send(()).unwrap();
        }
        assert_eq!(counts[0], job_size(132), "the other threads get their share");
        assert!(
            counts.len() <= 6 && counts.contains(&2),
            "few jobs, each of one sender: {counts:?}"
        );
        assert_eq!(
            (join_all(waiting).await.concat().len(), others.await.len()),
            (130, 2),
            "each gets its own answer"
        );
    }

    #[actix_rt::test]
    async fn checking_is_limited_for_each_user_and_node() {
        let (mut checking, _asked) = checking();
        let share = MAX_CHECKING / 4;
        let large = checking
            .room_for(&identity(0), share + 1)
            .unwrap_or_else(|refusal| panic!("{refusal}"));
        assert!(matches!(checking.room_for(&identity(0), 1), Err(Refusal::UserShareFull(_))));
        let others = [1, 2, 3].map(|n| checking.room_for(&identity(n), share));
        assert!(others.iter().all(Result::is_ok));
        assert!(matches!(checking.room_for(&identity(4), 1), Err(Refusal::MempoolFull(_))));
        drop(large);
        assert!(checking.room_for(&identity(4), 1).is_ok());
        let peers = [5, 6].map(|n| Owner::Peer(identity(n)));
        let most = PEER_WAITS_ABOVE;
        for more in [Amount { transactions: 1, bytes: 0 }, Amount { transactions: 0, bytes: 1 }] {
            checking.begun(&peers[0], most);
            checking.begun(&peers[1], Amount { transactions: 1, bytes: 9 });
            assert!(!checking.must_wait(&identity(5)));
            checking.begun(&peers[0], more);
            assert!(checking.must_wait(&identity(5)) && !checking.must_wait(&identity(6)));
            checking.ended(&peers[0], more);
            checking.ended(&peers[0], most);
            assert!(!checking.must_wait(&identity(5)) && checking.peers.len() == 1);
            checking.ended(&peers[1], Amount { transactions: 1, bytes: 9 });
        }
    }
}
