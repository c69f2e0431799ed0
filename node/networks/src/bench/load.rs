//! Sends the transactions that are due, and notes when each was committed.
//!
//! The commit time is when the event stream of one node reported the block. By then the block is on
//! that node's disk.

use std::{
    cell::RefCell,
    rc::Rc,
    sync::Arc,
    time::{Duration, Instant},
};

use actix_rt::{
    task::spawn_blocking,
    time::{sleep_until, timeout},
};
use minidlt_client_base::{
    ClientError, NodeClient,
    api::events::{Events, View},
};
use minidlt_protocol::types::Height;
use minidlt_wire::{BlockIds, ItemStatus};
use tokio::sync::{Notify, Semaphore};

use super::{
    cluster::Process,
    counters::Counters,
    error::BenchError,
    keyed::Reads,
    pace::Pace,
    plan::WARM_UP,
    process::Usage,
    progress::Tracker,
    sample::{Outcome, Sample},
    workload::Workload,
};

/// Concurrent requests to all nodes together: a few connections to each.
const MAX_REQUESTS: usize = 32;
/// How long to wait, after the load has ended, for transactions that are not committed yet.
const DRAIN: Duration = Duration::from_secs(10);
/// How long the event stream may be disconnected.
const TIMEOUT: Duration = Duration::from_secs(5);

/// What a process had used at the start of the measured time, halfway, and at its end.
#[derive(Debug, Clone, Copy, Default)]
pub struct UsageSamples {
    pub before: Usage,
    pub halfway: Usage,
    pub after: Usage,
}

/// What was measured. All times count from the start of the load.
#[derive(Debug, Default)]
pub struct Measurement {
    /// Start and end of the measured time.
    pub from: Duration,
    pub to: Duration,
    /// One for each transaction sent, in order.
    pub sent: Vec<Sample>,
    /// Blocks committed in the measured time.
    pub blocks: Vec<BlockSeen>,
    /// CPU time and memory of each node of a throwaway cluster.
    pub nodes: Vec<UsageSamples>,
    pub client: UsageSamples,
    /// The counters of all nodes of a throwaway cluster together, over the measured time.
    pub counted: Option<Counters>,
    /// How long it took to read some records and their links, after the load.
    pub reads: Reads,
    /// The first reason why a request failed or a transaction was refused.
    pub complaint: Option<String>,
    /// All signed transactions were sent before the end, though more were due.
    pub ran_out: bool,
    /// The latencies of another user's single records.
    pub probes: Option<Vec<Duration>>,
}

impl Measurement {
    pub fn includes(&self, at: Duration) -> bool {
        (self.from..self.to).contains(&at)
    }

    /// The number of commits in the measured time.
    pub fn commits(&self) -> usize {
        self.sent
            .iter()
            .filter(|sent| matches!(sent.outcome, Outcome::Committed(at) if self.includes(at)))
            .count()
    }

    /// Returns the latencies of the committed transactions that were due in the measured time.
    pub fn latencies(&self) -> Vec<Duration> {
        let latency = |sent: &Sample| match sent.outcome {
            Outcome::Committed(at) if self.includes(sent.from) => {
                Some(at.saturating_sub(sent.from))
            }
            _ => None,
        };
        self.sent.iter().filter_map(latency).collect()
    }

    /// Why nothing was committed in the measured time, and what to do. `None` if something was.
    pub fn why_idle(&self) -> Option<String> {
        let is_late =
            |sent: &Sample| matches!(sent.outcome, Outcome::Committed(at) if at >= self.to);
        let waiting = self.sent.iter().filter(|sent| sent.outcome == Outcome::UnderWay).count();
        Some(match &self.complaint {
            _ if self.commits() > 0 => return None,
            _ if self.sent.iter().any(is_late) => "blocks took longer than that; use a longer \
                --duration, or limit the load with --rate"
                .into(),
            Some(complaint) => format!("the nodes did not accept the transactions: {complaint}"),
            None if waiting > 0 => format!(
                "no block came for the {waiting} that were sent; check with minidlt status that \
                 enough validators run"
            ),
            None if self.ran_out => {
                "all signed transactions were committed during the warm-up; set a --rate".into()
            }
            None => "no transaction was due; use a higher --rate, or a longer --duration".into(),
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockSeen {
    pub transactions: usize,
    pub bytes: usize,
}

/// What to send, and how.
pub struct Load {
    pub presigned: Workload,
    pub pace: Pace,
    /// The measured time, after the warm-up.
    pub duration: Duration,
    pub tracker: Tracker,
    /// The nodes of a throwaway cluster; empty for a running network.
    pub processes: Vec<Process>,
}

struct LoadState {
    began: Instant,
    presigned: Workload,
    tracker: Tracker,
    measured: RefCell<Measurement>,
    under_way: RefCell<usize>,
    /// Notified when the outcome of a transaction is known, because more may be due then.
    settled: Notify,
}

/// Loads `nodes` during the warm-up and the measured time. `head` is the height of their chain.
pub async fn run(
    nodes: Vec<NodeClient>,
    head: Height,
    load: Load,
) -> Result<Measurement, BenchError> {
    let Load { presigned, pace, duration, tracker, processes } = load;
    let events = Events::new(nodes.clone(), View::Ids, Some(head.next())).with_patience(TIMEOUT);
    let measured = Measurement { from: WARM_UP, to: WARM_UP + duration, ..Measurement::default() };
    let shared = Rc::new(LoadState {
        began: Instant::now(),
        presigned,
        tracker,
        measured: RefCell::new(measured),
        under_way: RefCell::new(0),
        settled: Notify::new(),
    });

    let watching = actix_rt::spawn(watch(shared.clone(), events));
    let usage = actix_rt::spawn(sample(shared.clone(), processes));
    send_all(&shared, &nodes, pace).await;
    // Awaiting fails only if the task panicked or was aborted, which would leave no samples.
    // Neither happens here.
    let _ = usage.await;

    let deadline = Instant::now() + DRAIN;
    while *shared.under_way.borrow() > 0 && !watching.is_finished() {
        if timeout(deadline.saturating_duration_since(Instant::now()), shared.settled.notified())
            .await
            .is_err()
        {
            break;
        }
    }

    if watching.is_finished() {
        if let Ok(Err(error)) = watching.await {
            return Err(error.into());
        }
    } else {
        watching.abort();
    }
    Ok(shared.measured.take())
}

/// Sends transactions as they become due, to each node in turn, until the load ends.
async fn send_all(shared: &Rc<LoadState>, nodes: &[NodeClient], pace: Pace) {
    let requests = Arc::new(Semaphore::new(MAX_REQUESTS));
    let total = shared.presigned.transactions.len();
    let end = shared.measured.borrow().to;
    let mut nodes = nodes.iter().cycle();
    let mut next = 0;

    loop {
        let now = shared.now();
        if pace.is_over(now, end, next) {
            return;
        }
        if next >= total {
            shared.measured.borrow_mut().ran_out = pace.wants_more(end, total);
            sleep_until((shared.began + end).into()).await;
            return;
        }

        let due = pace.due(now, next, *shared.under_way.borrow()).min(total - next);
        if due == 0 {
            let idle = pace.idle(now, next);
            match pace {
                Pace::Open { .. } => sleep_exactly(idle).await,
                // This wait need not be exact, because the next transaction is due when one is
                // settled.
                Pace::Closed { .. } => {
                    let _either = timeout(idle, shared.settled.notified()).await;
                }
            }
            continue;
        }

        // Never fails: the semaphore is never closed.
        let (Ok(permit), Some(node)) = (requests.clone().acquire_owned().await, nodes.next())
        else {
            return;
        };

        let now = shared.now();
        let sent = (next..next + due).map(|number| Sample {
            from: pace.counts_from(number, now),
            outcome: Outcome::UnderWay,
        });
        shared.measured.borrow_mut().sent.extend(sent);
        shared.tracker.submitted(due);
        *shared.under_way.borrow_mut() += due;

        let shared = shared.clone();
        let node = node.clone();
        actix_rt::spawn(async move {
            shared.send(&node, next..next + due).await;
            drop(permit);
        });
        next += due;
    }
}

/// Sleeps as exactly as the system can. The timers of the runtime are up to 2 ms late, which would
/// count as latency.
async fn sleep_exactly(time: Duration) {
    // It fails only if the thread panics, which it does not.
    let _ = spawn_blocking(move || std::thread::sleep(time)).await;
}

impl LoadState {
    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    async fn send(&self, node: &NodeClient, range: std::ops::Range<usize>) {
        let sequence = self.presigned.transactions[range.clone()]
            .iter()
            .flat_map(|bytes| bytes.as_slice())
            .copied();
        match node.submit(sequence.collect()).await {
            Ok(submitted) => {
                for (number, item) in range.zip(submitted.transactions) {
                    if let ItemStatus::Refused(refused) = item {
                        self.settle(number, Outcome::Refused);
                        self.complain(|| refused.problem.to_string());
                    }
                }
            }
            Err(error) => {
                let refused = matches!(error, ClientError::Refused { .. });
                let outcome = if refused { Outcome::Refused } else { Outcome::Unanswered };
                range.for_each(|number| self.settle(number, outcome));
                self.complain(|| error.to_string());
            }
        }
    }

    /// Notes the outcome of a transaction. The first one counts, unless it was `Unanswered`.
    fn settle(&self, number: usize, outcome: Outcome) {
        let mut measured = self.measured.borrow_mut();
        let Some(sent) = measured.sent.get_mut(number) else { return };
        match sent.outcome {
            Outcome::UnderWay => {
                *self.under_way.borrow_mut() -= 1;
                sent.outcome = outcome;
                self.settled.notify_one();
            }
            Outcome::Unanswered => sent.outcome = outcome,
            Outcome::Committed(_) | Outcome::Refused => return,
        }

        match outcome {
            Outcome::Committed(_) => self.tracker.committed(),
            Outcome::Refused => self.tracker.refused(),
            Outcome::UnderWay | Outcome::Unanswered => {}
        }
    }

    fn complain(&self, what: impl FnOnce() -> String) {
        self.measured.borrow_mut().complaint.get_or_insert_with(what);
    }

    fn on_block(&self, block: &BlockIds) {
        let now = self.now();
        let mut seen = BlockSeen { transactions: block.ids.len(), bytes: 0 };
        for id in &block.ids {
            if let Some(number) = self.presigned.places.get(id) {
                seen.bytes += self.presigned.transactions[*number].as_slice().len();
                self.settle(*number, Outcome::Committed(now));
            }
        }

        let mut measured = self.measured.borrow_mut();
        if measured.includes(now) {
            measured.blocks.push(seen);
        }
    }
}

async fn watch(shared: Rc<LoadState>, mut events: Events) -> Result<(), ClientError> {
    loop {
        shared.on_block(&events.next().await?.read()?);
    }
}

/// Samples what all processes have used, at the start of the measured time, halfway, and at its
/// end.
async fn sample(shared: Rc<LoadState>, processes: Vec<Process>) {
    let from = shared.measured.borrow().from;
    let to = shared.measured.borrow().to;
    let all = || {
        processes
            .iter()
            .map(|process| Usage::of(process.id))
            .chain([Usage::own()])
            .collect::<Vec<_>>()
    };
    let ports: Vec<u16> = processes.iter().map(|process| process.health_port).collect();

    let mut samples = Vec::new();
    let mut counted = Vec::new();
    for at in [from, (from + to) / 2, to] {
        sleep_until((shared.began + at).into()).await;
        samples.push(all());
        counted.push(Counters::of_all(&ports).await);
    }

    let counted = counted[0].zip(counted[2]).map(|(before, after)| after.since(&before));
    let used = |process| UsageSamples {
        before: samples[0][process],
        halfway: samples[1][process],
        after: samples[2][process],
    };
    let mut measured = shared.measured.borrow_mut();
    measured.nodes = (0..processes.len()).map(used).collect();
    measured.client = used(processes.len());
    measured.counted = counted.filter(|_| !processes.is_empty());
}
