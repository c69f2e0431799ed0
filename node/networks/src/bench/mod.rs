//! `minidlt bench`: measures how fast a cluster is, and how near this is to what the machine
//! allows.
//!
//! Every node checks each signature once. So a cluster on one machine cannot commit more than
//! `bound = cores / (nodes × verify time)` transactions a second, if each has one signature. The
//! bench first measures the verify time, and then compares what was committed with that bound.
//!
//! | module | holds |
//! |---|---|
//! | [`day`] | a settlement day through the real commands, in place of a signed load |
//! | `verify` | the time that one signature check takes |
//! | `cluster` | a throwaway cluster of real node processes, which never outlives the bench |
//! | `delay` | relays that put its nodes far apart |
//! | `workload`, `trade`, `users` | transactions signed beforehand, so that signing is not measured |
//! | `calls` | calls of a contract as the load |
//! | `keyed` | records with a key as the load, perhaps with moves, and reading them |
//! | `private` | makes those records private |
//! | `commit` | commits what the load needs to be there |
//! | `pace` | when each transaction is due |
//! | `load` | sends what is due, and notes when it was committed |
//! | `process`, `counters` | CPU time and memory of the nodes and of the bench itself; the nodes' own counters |
//! | `progress` | the progress of the bench, reported if it is interrupted |
//! | `throughput` | the rate, also of a run that is too short for its queue |
//! | `report` | the result: flat keys with units |
//!
//! With a rate, transactions are scheduled beforehand, and latency counts from the scheduled
//! moment. So the time that transactions wait for a stalled cluster is measured, too (no
//! coordinated omission). Without a rate, a fixed number of transactions is kept under way, to find
//! the highest throughput.

mod calls;
mod cluster;
mod commit;
mod counters;
pub mod day;
mod delay;
mod error;
mod keyed;
mod load;
mod pace;
mod plan;
mod private;
mod process;
mod progress;
mod report;
mod sample;
mod statistics;
mod throughput;
mod trade;
mod users;
mod verify;
mod workload;

use std::{path::Path, thread};

use futures_util::future::{OptionFuture, join, join_all};
use minidlt_client_base::{ClientError, NodeClient, Notices, Session};
use minidlt_config::user;

pub use self::{
    calls::Contract,
    cluster::{Cluster, free_ports},
    error::BenchError,
    plan::{Keyed, Plan},
    report::Report,
};
use self::{
    day::DayPlan,
    keyed::Series,
    pace::Pace,
    plan::{PROBER, TRADER, WARM_UP},
    progress::{Stage, Tracker},
    sample::Outcome,
    throughput::Throughput,
    users::Users,
    workload::{Work, Workload},
};
use crate::interrupt::Interrupts;

/// Transactions that are kept under way if no rate is given.
const MAX_UNDER_WAY: usize = 4_000;
/// Records that are kept under way: about three full blocks. More would only wait, and delay the
/// first blocks.
const MAX_RECORDS_UNDER_WAY: usize = 100_000;
/// Keyed records that are kept under way. Gateways execute each on arrival, so more would only
/// delay the first block.
const MAX_KEYED_UNDER_WAY: usize = 6_000;
/// Private transactions that are kept under way. More would not be endorsed in time.
const MAX_PRIVATE_UNDER_WAY: usize = 500;
/// Transactions that are signed beforehand if no rate is given, as a multiple of what the bound
/// allows.
const RESERVE: f64 = 1.1;
/// The load may be so much faster than a short trial, in which the nodes are still cold.
const TRIAL_RESERVE: f64 = 3.0;
const PROBES_PER_S: f64 = 20.0;

/// Runs the bench. Ctrl-C, SIGTERM and SIGHUP end it and the cluster.
pub async fn run(plan: Plan, notices: &Notices) -> Result<Report, BenchError> {
    let throwaway = plan.network.is_none();
    until_signal(throwaway, async |tracker| measure(plan, tracker, notices).await).await
}

/// Runs the bench of a settlement day. Ctrl-C, SIGTERM and SIGHUP end it and the cluster.
pub async fn run_day(plan: DayPlan, notices: &Notices) -> Result<Report, BenchError> {
    until_signal(true, async |tracker| day::measure(plan, &tracker, notices).await).await
}

async fn until_signal(
    throwaway: bool,
    bench: impl AsyncFnOnce(Tracker) -> Result<Report, BenchError>,
) -> Result<Report, BenchError> {
    let mut interrupts = Interrupts::listen().map_err(BenchError::Signals)?;
    let tracker = Tracker::default();
    tokio::select! {
        // The signal comes first: Ctrl-C also ends the nodes, and the error must name the signal,
        // not an ended node.
        biased;
        signal = interrupts.next() => {
            Err(BenchError::Interrupted { signal, reached: tracker.reached(), throwaway })
        }
        report = bench(tracker.clone()) => report,
    }
}

async fn measure(
    mut plan: Plan,
    tracker: Tracker,
    notices: &Notices,
) -> Result<Report, BenchError> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    if let Some(network) = &plan.network {
        let trader =
            user::load(&network.join("users").join(TRADER)).and_then(|trader| trader.signing_key());
        plan.keys = trader.map_err(ClientError::from)?.0.public_key().kind();
    }
    let verify_time = verify::median_time(plan.keys);
    notices
        .note(format_args!("one signature check takes {:.1} µs", verify_time.as_secs_f64() * 1e6));

    let mut cluster = match &plan.network {
        Some(_) => None,
        None => Some(Cluster::start(&plan, notices.clone())?),
    };
    let directory = plan
        .network
        .clone()
        .or_else(|| cluster.as_ref().map(|cluster| cluster.directory().to_owned()));
    let users = directory.unwrap_or_default().join("users");
    if let Some(cluster) = &mut cluster {
        notices.note(format_args!("waiting for {} nodes to be ready", plan.nodes));
        cluster.ready().await?;
    }
    let mut session = Session::open(&users.join(TRADER), None, &[], notices.clone())?;
    let nodes = session.nodes.len();
    let running = answering(&session.nodes).await;
    let running = &running[..running.len().saturating_sub(plan.down)];
    let is_private = plan.keyed.is_some_and(|keyed| keyed.private);
    let node = if is_private { session.own_node().await? } else { session.first_alive().await?.0 };
    let mut most_per_s = f64::INFINITY;
    let work = match (plan.contract.clone(), plan.keyed) {
        (None, None) => Work::Records(plan.records_per_transaction),
        (None, Some(keyed)) => {
            let mut series = Series::begin(keyed, &users, &node, notices).await?;
            tracker.enter(Stage::Filling);
            series.fill(&users, &session.nodes, notices).await?;
            if plan.rate_per_s.is_none() {
                notices.note("trying how many records the nodes take");
                let records_per_s = series.try_rate(&users, &session.nodes).await?;
                most_per_s = TRIAL_RESERVE * records_per_s / plan.records_per_transaction as f64;
            }
            Work::Keyed(plan.records_per_transaction, series)
        }
        (Some(contract), _) => {
            notices.note(format_args!("preparing contract {}", contract.name));
            Work::Calls(contract.deploy(&users, notices).await?)
        }
    };
    let signatures = work.signatures();
    let bound_per_s =
        cores as f64 / (running.len() as f64 * signatures * verify_time.as_secs_f64());

    let most = if is_private { MAX_PRIVATE_UNDER_WAY } else { MAX_UNDER_WAY };
    let most_records =
        if plan.keyed.is_some() { MAX_KEYED_UNDER_WAY } else { MAX_RECORDS_UNDER_WAY };
    let under_way = most_records.div_ceil(plan.records_per_transaction).min(most);
    let pace = plan.rate_per_s.map_or(Pace::Closed { under_way }, |per_s| Pace::Open { per_s });
    let seconds = (WARM_UP + plan.duration).as_secs_f64();
    let wanted = match pace {
        Pace::Open { per_s } => (per_s * seconds).ceil() as usize,
        Pace::Closed { under_way } => {
            under_way + (most_per_s.min(bound_per_s * RESERVE) * seconds).ceil() as usize
        }
    };
    tracker.enter(Stage::Signing);
    notices.note(format_args!("signing up to {wanted} transactions beforehand"));
    let mut signers = Users::of(users.clone(), notices.clone());
    let presigned = match &work {
        Work::Keyed(records, series) if is_private => {
            Workload::sign_private(&mut signers, wanted, (*records, series), &node).await?
        }
        _ => Workload::sign(&users, wanted, work.clone(), cores).await?,
    };
    let probe = if plan.probe { Some(probe(&users, &plan, notices).await?) } else { None };

    tracker.enter(Stage::Loading);
    notices.note(format_args!("loading {} nodes for {seconds} s", running.len()));
    // Nodes close idle connections, and the first ones were idle while transactions were signed.
    let mut session = Session::open(&users.join(TRADER), None, running, notices.clone())?;
    if is_private {
        session.own_node().await?;
    }
    // With many nodes, setting up their connections would outlast the warm-up.
    answering(&session.nodes).await;
    if let Some(cluster) = &mut cluster {
        cluster.keep_first(plan.nodes - plan.down);
    }
    let (_, status) = session.first_alive().await?;
    let processes = cluster.as_ref().map(Cluster::processes).unwrap_or_default();
    let load = load::Load { presigned, pace, duration: plan.duration, tracker, processes };
    let probing =
        OptionFuture::from(probe.map(|(node, load)| load::run(vec![node], status.height, load)));
    let (measured, probed) =
        join(load::run(session.nodes.clone(), status.height, load), probing).await;
    let mut measured = measured?;
    let probed = probed.transpose()?;
    measured.probes = probed.as_ref().map(load::Measurement::latencies);
    if let Some(probed) = probed
        && let lost @ 1.. =
            probed.sent.iter().filter(|sent| !matches!(sent.outcome, Outcome::Committed(_))).count()
    {
        let why = probed.complaint.unwrap_or("no block came for them".into());
        notices.warn(format_args!(
            "--probe: {lost} records were not committed, and its figures lack them: {why}"
        ));
    }
    if let Some(cluster) = &mut cluster {
        cluster.check_alive()?;
    }
    if let Some(why) = measured.why_idle() {
        notices.warn(format_args!("nothing was committed in the measured time: {why}"));
    } else if let Work::Keyed(records, series) = &work {
        notices.note("reading records back");
        measured.reads =
            series.read(&mut signers, &session.nodes, &measured.sent, *records).await?;
    }
    if let Some(complaint) = &measured.complaint {
        notices.note(format_args!("not all were accepted, in the warm-up or later: {complaint}"));
    }
    if let Some(warning) = Throughput::of(&measured, plan.rate_per_s).warning() {
        notices.warn(warning);
    }
    if measured.ran_out {
        let sent = measured.sent.len();
        notices.note(format_args!(
            "all {sent} signed transactions were sent before the end, so the result is too low"
        ));
    }
    let consensus = status.consensus.mode;
    let down = nodes - running.len();
    let facts = report::Facts {
        consensus,
        nodes,
        down,
        cores,
        verify_time,
        bound_per_s,
        plan: &plan,
        signatures,
    };
    Ok(Report::new(&facts, &measured))
}

/// Another user's single records, and the node for them.
async fn probe(
    users: &Path,
    plan: &Plan,
    notices: &Notices,
) -> Result<(NodeClient, load::Load), BenchError> {
    let count = (PROBES_PER_S * (WARM_UP + plan.duration).as_secs_f64()).ceil() as usize;
    let presigned = Workload::sign(users, count, Work::Probe, 1).await?;
    let pace = Pace::Open { per_s: PROBES_PER_S };
    let (node, _) =
        Session::open(&users.join(PROBER), None, &[], notices.clone())?.first_alive().await?;
    Ok((
        node,
        load::Load {
            presigned,
            pace,
            duration: plan.duration,
            tracker: Tracker::default(),
            processes: vec![],
        },
    ))
}

/// The addresses of the nodes that answer.
async fn answering(nodes: &[NodeClient]) -> Vec<String> {
    let answers = join_all(nodes.iter().map(NodeClient::status)).await;
    nodes
        .iter()
        .zip(answers)
        .filter(|(_, answer)| answer.is_ok())
        .map(|(node, _)| node.url().to_string())
        .collect()
}
