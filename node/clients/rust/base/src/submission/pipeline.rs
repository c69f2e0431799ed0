//! The loop between the signing thread and the nodes.
//!
//! A transaction is *dumped* if it expires without being committed. It is *undecided* if the loop
//! stops waiting for it while a node may still have it.
//!
//! | input | effect |
//! |---|---|
//! | signed transactions | are sent in batches, while few enough are under way |
//! | a node's answer | each transaction is accepted, committed, rejected, or will be sent again |
//! | a committed block | its transactions are done; those that expired before it are dumped, and a node is asked why |
//! | a node lacks attachments | they are sent to it, and the transaction once more |
//! | a tick | shows progress; asks about transactions that have waited long, and sends lost ones again |
//! | the interruption | ends the loop, with what is known so far |

mod overdue;
mod uploads;

use std::{
    collections::{BTreeSet, HashMap, VecDeque},
    fmt::Display,
    pin::pin,
    time::{Duration, Instant},
};

use actix_rt::time::{interval, sleep_until};
use futures_util::{
    FutureExt as _, StreamExt as _, future::LocalBoxFuture, stream::FuturesUnordered,
};
use minidlt_protocol::{
    limits::{MEMPOOL_TRANSACTIONS, MEMPOOL_USER_SHARE},
    transaction::TransactionBytes,
    types::{Hash, Height, Identity, Timestamp},
};
use minidlt_wire::{BlockIds, ItemStatus, ProblemKind, RefusedTransaction, SequenceStatus};
use tokio::sync::mpsc;

use super::{source::SourceItem, tally::Tally};
use crate::{
    api::{
        attachments::AttachmentFile,
        events::{Event, Events, View},
        proposals::is_lack_of_signatures,
        transactions::TransactionOutcome,
    },
    error::{ClientError, is_for_another_node},
    notices::Progress,
    signer::Envelope,
    time::rfc3339,
    transport::node::NodeClient,
};

const MAX_BATCH_TRANSACTIONS: usize = 500;
/// Large enough for one bulk transaction.
const MAX_BATCH_BYTES: usize = 1 << 20;
const MAX_POSTS: usize = 4;
/// Half of a user's share of a mempool, so that the same user can run a second submission.
const MAX_OUTSTANDING: usize = MEMPOOL_TRANSACTIONS / MEMPOOL_USER_SHARE / 2;
const MAX_OUTSTANDING_BYTES: usize = 64 << 20;
const TICK: Duration = Duration::from_millis(500);
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// How long to continue without the event stream.
const TIMEOUT: Duration = Duration::from_secs(120);
/// After this many failures in a row, which take more than half a minute, the submission ends.
const MAX_FAILURES: u32 = 12;
/// How many rejections are reported one by one, and how many undecided transactions at the end.
const MAX_REPORTED: u64 = 10;

#[derive(Debug, Clone, Copy)]
pub struct Options<'a> {
    /// Continue until each transaction is committed, rejected or dumped.
    pub wait: bool,
    /// Tell [`Progress::block`] of each block when it is committed.
    pub blocks: bool,
    /// Keep the ids of the first accepted or committed transactions, up to this number.
    pub keep_ids: usize,
    /// The files that belong to the record.
    pub attachments: &'a [AttachmentFile],
}

/// The result of a submission.
#[derive(Debug, Default)]
pub struct Outcome {
    pub tally: Tally,
    pub ids: Vec<Hash>,
    /// Validators whose acceptance was missing when transactions expired and were dumped.
    pub missing: BTreeSet<Identity>,
    /// Why the rest of the input was not read. The records before it were still submitted.
    pub input_error: Option<ClientError>,
    /// Why the submission ended early. The tally is still correct.
    pub error: Option<ClientError>,
    /// Whether the caller ended the submission early. The tally is still correct.
    pub is_interrupted: bool,
    /// Whether a node may have accepted a transaction without answering.
    pub is_doubtful: bool,
    /// The first transaction that was refused for lack of signatures.
    pub unendorsed: Option<TransactionBytes>,
}

impl Outcome {
    /// Whether every transaction was refused, so that no node can have any of them.
    pub fn is_all_refused(&self) -> bool {
        let Tally { signed, accepted, rejected, .. } = self.tally;
        let ended_early = self.error.is_some() || self.input_error.is_some() || self.is_interrupted;
        !ended_early && !self.is_doubtful && accepted == 0 && rejected > 0 && rejected == signed
    }
}

struct Slot {
    prepared: Envelope,
    /// Whether it was sent, so that a node may have it.
    sent: bool,
    /// When a node accepted it.
    accepted: Option<Instant>,
}

/// The transaction that needs the attachments, and whether they were sent.
type Upload = (Hash, Result<(), ClientError>);
type EventsReceiver = mpsc::Receiver<Result<Event, ClientError>>;
/// Transactions, the index of the node that they were sent to, and its answer.
type Post = (Vec<Hash>, usize, Result<SequenceStatus, ClientError>);

pub struct Pipeline<'a> {
    options: Options<'a>,
    nodes: Vec<NodeClient>,
    /// Index of the node to send to.
    at: usize,
    /// The indexes of the nodes that are not gateways of the user.
    strangers: BTreeSet<usize>,
    progress: &'a mut dyn Progress,
    outcome: Outcome,
    waiting: HashMap<Hash, Slot>,
    waiting_bytes: usize,
    /// The transactions in `waiting` that are to be sent.
    ready: VecDeque<Hash>,
    posts: FuturesUnordered<LocalBoxFuture<'static, Post>>,
    uploads: FuturesUnordered<LocalBoxFuture<'static, Upload>>,
    not_before: Instant,
    failures: u32,
    /// The time of the last block seen.
    ledger_time: Timestamp,
    last_news: Instant,
    question:
        FuturesUnordered<LocalBoxFuture<'static, (Hash, Result<TransactionOutcome, ClientError>)>>,
    reported: u64,
    /// The validators whose acceptance was missing when a node was last asked, as text.
    last_missing: String,
    /// Whether the user was told that transactions are waiting.
    told_waiting: bool,
    /// The last kind of problem for which a node put off a transaction.
    last_not_yet: String,
}

/// Submits everything from `source` to the first of `nodes` that answers. `nodes` must not be
/// empty. `head` is a height that the chain had before anything was sent. The submission ends early
/// when `interruption` completes.
pub async fn submit_all(
    nodes: Vec<NodeClient>,
    head: Height,
    mut source: mpsc::Receiver<SourceItem>,
    options: Options<'_>,
    interruption: impl Future<Output = impl Sized>,
    progress: &mut dyn Progress,
) -> Outcome {
    let mut events = options.wait.then(|| {
        let events = Events::new(nodes.clone(), View::Ids, Some(head.next()));
        events.with_patience(TIMEOUT).spawn()
    });
    let mut pipeline = Pipeline::new(nodes, options, progress);
    let mut tick = interval(TICK);
    let mut interruption = pin!(interruption);
    let mut source_open = true;

    while (source_open || !pipeline.waiting.is_empty()) && !pipeline.is_ended() {
        pipeline.send_ready();
        let may_send = !pipeline.ready.is_empty() && pipeline.posts.len() < MAX_POSTS;
        let mut arrived = Vec::new();
        tokio::select! {
            count = source.recv_many(&mut arrived, MAX_BATCH_TRANSACTIONS), if source_open && pipeline.has_room() => {
                source_open = count > 0;
                arrived.into_iter().for_each(|signed| pipeline.take(signed));
            }
            Some((ids, at, answer)) = pipeline.posts.next() => pipeline.on_answer(&ids, at, answer),
            Some((id, sent)) = pipeline.uploads.next() => pipeline.on_uploaded(id, sent),
            event = next_event(&mut events) => pipeline.on_event(event),
            Some((id, answer)) = pipeline.question.next() => pipeline.on_status(&id, answer),
            () = sleep_until(pipeline.not_before.into()), if may_send => {}
            _ = tick.tick() => pipeline.on_tick(),
            _ = &mut interruption => pipeline.outcome.is_interrupted = true,
        }
    }

    pipeline.finish()
}

async fn next_event(events: &mut Option<EventsReceiver>) -> Result<BlockIds, ClientError> {
    let event = match events {
        None => std::future::pending().await,
        Some(events) => events.recv().await,
    };
    let ended =
        || ClientError::Unexpected { url: "the stream of events".into(), what: "it ended".into() };
    event.ok_or_else(ended)??.read()
}

impl<'a> Pipeline<'a> {
    fn new(nodes: Vec<NodeClient>, options: Options<'a>, progress: &'a mut dyn Progress) -> Self {
        Self {
            options,
            nodes,
            at: 0,
            strangers: BTreeSet::new(),
            progress,
            outcome: Outcome::default(),
            waiting: HashMap::new(),
            waiting_bytes: 0,
            ready: VecDeque::new(),
            posts: FuturesUnordered::new(),
            uploads: FuturesUnordered::new(),
            not_before: Instant::now(),
            failures: 0,
            ledger_time: Timestamp::default(),
            last_news: Instant::now(),
            question: FuturesUnordered::new(),
            reported: 0,
            last_missing: String::new(),
            told_waiting: false,
            last_not_yet: String::new(),
        }
    }

    fn is_ended(&self) -> bool {
        self.outcome.error.is_some() || self.outcome.is_interrupted
    }

    fn has_room(&self) -> bool {
        self.waiting.len() < MAX_OUTSTANDING && self.waiting_bytes < MAX_OUTSTANDING_BYTES
    }

    fn take(&mut self, signed: SourceItem) {
        match signed {
            Ok(prepared) => {
                self.outcome.tally.signed += prepared.records as u64;
                self.waiting_bytes += prepared.bytes.as_slice().len();
                self.ready.push_back(prepared.id);
                self.waiting.insert(prepared.id, Slot { prepared, sent: false, accepted: None });
            }
            Err(error) => self.outcome.input_error = Some(error),
        }
    }

    /// Posts the ready transactions in batches, unless sending is paused or too many requests are
    /// under way.
    fn send_ready(&mut self) {
        while self.posts.len() < MAX_POSTS && Instant::now() >= self.not_before {
            let mut ids = Vec::new();
            let mut sequence = Vec::new();
            while let Some(waiting) = self.ready.front().map(|id| self.waiting.get(id)) {
                // A transaction may have been committed while it waited to be sent again.
                let Some(Slot { prepared, .. }) = waiting else {
                    self.ready.pop_front();
                    continue;
                };

                let bytes = prepared.bytes.as_slice();
                let full = ids.len() >= MAX_BATCH_TRANSACTIONS
                    || sequence.len() + bytes.len() > MAX_BATCH_BYTES;
                if full && !ids.is_empty() {
                    break;
                }

                sequence.extend_from_slice(bytes);
                ids.push(prepared.id);
                self.ready.pop_front();
            }

            let (false, Some(node)) = (ids.is_empty(), self.nodes.get(self.at).cloned()) else {
                return;
            };
            ids.iter().for_each(|id| self.mark_sent(id));
            let at = self.at;
            self.posts.push(async move { (ids, at, node.submit(sequence).await) }.boxed_local());
        }
    }

    fn mark_sent(&mut self, id: &Hash) {
        if let Some(waiting) = self.waiting.get_mut(id) {
            waiting.sent = true;
        }
    }

    /// Handles the answer of node `at` to a batch.
    fn on_answer(&mut self, ids: &[Hash], at: usize, answer: Result<SequenceStatus, ClientError>) {
        match answer {
            Ok(submitted) if submitted.transactions.len() == ids.len() => {
                let is_elsewhere = |entry: &ItemStatus| {
                    matches!(
                        entry,
                        ItemStatus::Refused(refused) if is_for_another_node(&refused.problem)
                    )
                };
                let is_stranger = submitted.transactions.iter().any(is_elsewhere);
                if !is_stranger {
                    self.failures = 0;
                }
                let others_may = is_stranger && self.leave(at);

                // Even a node that is not a gateway reports which transactions are already on the
                // ledger.
                let (elsewhere, told): (Vec<_>, Vec<_>) = ids
                    .iter()
                    .zip(submitted.transactions)
                    .partition(|(_, entry)| others_may && is_elsewhere(entry));
                told.into_iter().for_each(|(id, entry)| self.on_entry(id, entry));
                elsewhere.iter().rev().for_each(|(id, _)| self.ready.push_front(**id));
            }
            Ok(submitted) => {
                let what = format!(
                    "{} entries for {} transactions",
                    submitted.transactions.len(),
                    ids.len()
                );
                self.outcome.error = Some(ClientError::Unexpected { url: self.node_name(), what });
            }
            Err(error)
                if error.is_transient() || matches!(error, ClientError::Certificate { .. }) =>
            {
                self.send_again(ids, error)
            }
            Err(error) => self.outcome.error = Some(error),
        }
    }

    /// Queues a failed batch again and pauses. Changes to the next node if this one is unreachable
    /// or not ready.
    fn send_again(&mut self, ids: &[Hash], error: ClientError) {
        self.outcome.is_doubtful = true;
        ids.iter().rev().for_each(|id| self.ready.push_front(*id));

        // Requests that fail together count as one failure.
        let first = Instant::now() >= self.not_before;
        let unreachable =
            matches!(error, ClientError::Unreachable { .. } | ClientError::Certificate { .. });
        let pause = FIRST_PAUSE.saturating_mul(1 << self.failures.min(5)).min(LONGEST_PAUSE);
        self.pause(error.retry_after().unwrap_or(pause));

        if let ClientError::Refused { problem, .. } = &error
            && problem.is(ProblemKind::NotReady)
            && first
        {
            // The node may be catching up, which can take hours. Another node can accept the batch
            // at once.
            self.say_not_yet(problem);
            self.go_on();
        }

        if !unreachable || !first {
            return;
        }
        self.failures += 1;
        if self.failures >= MAX_FAILURES {
            self.outcome.error = Some(error);
        } else {
            self.progress.note(&format!("{error}; trying again"));
            self.go_on();
        }
    }

    /// Sends to the next node from now on, skipping the nodes that are not gateways of the user.
    fn go_on(&mut self) {
        let count = self.nodes.len();
        let mut others = (1..=count).map(|step| (self.at + step) % count);
        self.at = others.find(|at| !self.strangers.contains(at)).unwrap_or(self.at);
    }

    /// Stops sending to a node that is not a gateway of the user. Returns whether any other node is
    /// left.
    fn leave(&mut self, stranger: usize) -> bool {
        self.strangers.insert(stranger);
        if self.at == stranger {
            self.go_on();
        }
        self.strangers.len() < self.nodes.len()
    }

    fn pause(&mut self, pause: Duration) {
        self.not_before = self.not_before.max(Instant::now() + pause);
    }

    fn on_entry(&mut self, id: &Hash, entry: ItemStatus) {
        let problem = match entry {
            ItemStatus::Committed(_) => return self.committed(id),
            ItemStatus::Pending(_) => return self.accepted(id),
            ItemStatus::Refused(RefusedTransaction { problem, .. }) => problem,
        };

        if problem.is(ProblemKind::AlreadyPending) {
            self.accepted(id);
        } else if problem.is(ProblemKind::AlreadyCommitted) {
            self.committed(id);
        } else if problem.is(ProblemKind::AttachmentMissing) && !problem.missing.is_empty() {
            self.upload(*id, &problem);
        } else if problem.is(ProblemKind::WrongNetwork) {
            // The network was recovered meanwhile. The transaction may be committed, which the next
            // run finds out.
            self.outcome.error =
                Some(ClientError::Refused { url: self.node_name(), problem, retry_after: None });
        } else if problem.is_transient() {
            self.say_not_yet(&problem);
            self.ready.push_back(*id);
            self.pause(Duration::from_secs(1));
        } else {
            if let Some(slot) =
                self.waiting.get(id).filter(|_| is_lack_of_signatures(problem.kind()))
            {
                self.outcome.unendorsed.get_or_insert_with(|| slot.prepared.bytes.clone());
            }
            self.rejected(id, &problem);
        }
    }

    fn accepted(&mut self, id: &Hash) {
        let Some(waiting) = self.waiting.get_mut(id) else { return };
        let again = waiting.accepted.replace(Instant::now()).is_some();
        if !again {
            self.outcome.tally.accepted += waiting.prepared.records as u64;
        }

        if !self.options.wait {
            self.outcome.tally.pending +=
                self.remove(id).map_or(0, |waiting| waiting.prepared.records as u64);
            self.keep_id(id);
        }
    }

    fn committed(&mut self, id: &Hash) {
        let Some(waiting) = self.remove(id) else { return };
        let records = waiting.prepared.records as u64;
        self.outcome.tally.accepted += if waiting.accepted.is_none() { records } else { 0 };
        self.outcome.tally.committed += records;
        self.last_news = Instant::now();
        self.keep_id(id);
    }

    fn rejected(&mut self, id: &Hash, reason: &dyn Display) {
        let Some(waiting) = self.remove(id) else { return };
        self.outcome.tally.rejected += waiting.prepared.records as u64;
        self.tell(&format!("rejected {id}: {reason}{}", waiting.prepared.whereabouts()));
    }

    fn dumped(&mut self, id: &Hash, why: &str) {
        let Some(waiting) = self.remove(id) else { return };
        self.outcome.tally.dumped += waiting.prepared.records as u64;
        let expired = rfc3339(waiting.prepared.expires);
        // Each one is named, however many there are: they are listed nowhere else.
        self.progress.note(&format!(
            "dumped {id}: it expired at {expired}, and no block up to then holds it{why}"
        ));
    }

    fn tell(&mut self, text: &str) {
        self.reported += 1;
        if self.reported <= MAX_REPORTED {
            self.progress.note(text);
        } else if self.reported == MAX_REPORTED + 1 {
            self.progress.note("… and more like these");
        }
    }

    fn remove(&mut self, id: &Hash) -> Option<Slot> {
        let waiting = self.waiting.remove(id)?;
        self.waiting_bytes -= waiting.prepared.bytes.as_slice().len();
        Some(waiting)
    }

    fn keep_id(&mut self, id: &Hash) {
        if self.outcome.ids.len() < self.options.keep_ids {
            self.outcome.ids.push(*id);
        }
    }

    fn on_event(&mut self, event: Result<BlockIds, ClientError>) {
        match event {
            Ok(block) => {
                if self.options.blocks {
                    self.progress.block(&block);
                }
                self.ledger_time = self.ledger_time.max(block.created);
                block.ids.iter().for_each(|id| self.committed(id));
                self.dump_expired();
            }
            Err(error) => self.outcome.error = Some(error),
        }
    }

    fn node_name(&self) -> String {
        self.nodes.get(self.at).map(|node| node.url().to_string()).unwrap_or_default()
    }

    /// Stops waiting for a transaction. It is undecided if a node may have it, and otherwise known
    /// to be unsent.
    fn give_up(&mut self, id: &Hash) -> Option<Slot> {
        let waiting = self.remove(id)?;
        let tally = &mut self.outcome.tally;
        let count = if waiting.sent { &mut tally.undecided } else { &mut tally.unsent };
        *count += waiting.prepared.records as u64;
        Some(waiting)
    }

    fn finish(mut self) -> Outcome {
        self.progress.finish();

        let left: Vec<Hash> = self.waiting.keys().copied().collect();
        let mut undecided = 0;
        for id in left {
            if self.give_up(&id).is_some_and(|waiting| waiting.sent) {
                undecided += 1;
                if undecided <= MAX_REPORTED {
                    self.progress.note(&format!("undecided {id}"));
                }
            }
        }
        if undecided > MAX_REPORTED {
            self.progress
                .note(&format!("… and {} more undecided transactions", undecided - MAX_REPORTED));
        }

        self.outcome
    }
}
