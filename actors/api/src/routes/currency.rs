//! Whether this node is current, and how a request waits until it is. Sync decides which block the
//! node needs for that, and Consensus tells which one is about to be committed.

use std::time::Duration;

use minidlt_protocol::types::Height;
use minidlt_services::{
    messages::sync::{Currency, PollValidators, Progress, Requirement},
    recovery::CONTACT_TIME,
};
use minidlt_wire::limits::{CURRENT_WAIT, RECOVERY_WAIT};
use thiserror::Error;
use tokio::time::timeout;

use crate::{State, server::problem::Problem};

/// Why a node is not current.
#[derive(Debug, Clone, Copy, Error)]
pub enum Staleness {
    #[error(
        "this node may lack the latest blocks: too few validators confirm its last one ({heard} of \
         the {needed} needed)"
    )]
    Unconfirmed { heard: usize, needed: usize },
    #[error("this node is catching up: it has block {height}, and others have block {others}")]
    Behind { height: Height, others: Height },
}

impl Staleness {
    /// Refuses a request for which no old answer would do.
    pub fn refusal(self) -> Problem {
        Problem::not_ready(format!("{self}; try another node, or try again later"))
    }
}

/// Why the node is not current. It does not count if the node is only a moment behind.
pub fn staleness(state: &State) -> Option<Staleness> {
    let requirement = state.api.currency.borrow().requirement;
    let staleness = check(state, requirement).err()?;
    let is_far_behind = matches!(*state.api.progress.borrow(), Progress::Behind { .. });
    match staleness {
        Staleness::Behind { .. } if !is_far_behind => None,
        _ => Some(staleness),
    }
}

/// Waits briefly until the node has the blocks that its witnesses had when this was called. Later
/// ones do not count, or a busy node would never be current.
pub async fn until_current(state: &State) -> Result<(), Staleness> {
    let currency = with_witnesses(state).await;
    let head = state.api.ledger.head().height;

    let lacks_claimed_block = match currency.requirement {
        Requirement::Block(claimed) => claimed > head.max(currency.committing),
        Requirement::Witnesses { .. } => false,
    };
    if lacks_claimed_block || currency.unannounced() > Some(head) {
        return poll_and_catch_up(state, currency).await;
    }
    catch_up(state, currency, head).await
}

/// The same, but it always asks the validators. Call it before a refusal that a new block could turn
/// into an answer.
pub async fn fetch_latest(state: &State) -> Result<(), Staleness> {
    poll_and_catch_up(state, with_witnesses(state).await).await
}

/// Sync also begins to fetch the blocks that the validators prove.
async fn poll_and_catch_up(state: &State, currency: Currency) -> Result<(), Staleness> {
    let polled = state.ask("sync", &state.api.poll, PollValidators).await;
    match polled.unwrap_or(Currency::UNKNOWN.requirement) {
        Requirement::Block(proven) => {
            catch_up(state, currency, proven).await?;
            // A validator can show its last block and withhold it, but not the one before.
            check(state, Requirement::Block(proven.previous().unwrap_or_default()))
        }
        Requirement::Witnesses { heard, needed } => {
            check(state, currency.requirement)?;
            Err(Staleness::Unconfirmed { heard, needed })
        }
    }
}

/// Waits for the blocks that the node needs, for `proven`, and for the one that it has voted for.
async fn catch_up(state: &State, currency: Currency, proven: Height) -> Result<(), Staleness> {
    let Requirement::Block(claimed) = currency.requirement else {
        return check(state, currency.requirement);
    };
    let required = claimed.max(currency.committing);

    // The time runs from the vote, so that a stalled round delays only the first reads.
    if let Some(own) = currency.own_precommit {
        reach(state, own.height, CURRENT_WAIT.saturating_sub(own.seen.elapsed())).await;
    }
    reach(state, required.max(proven), CURRENT_WAIT).await;
    check(state, Requirement::Block(required))
}

fn check(state: &State, requirement: Requirement) -> Result<(), Staleness> {
    let height = state.api.ledger.head().height;
    match requirement {
        Requirement::Witnesses { heard, needed } => Err(Staleness::Unconfirmed { heard, needed }),
        Requirement::Block(others) if others > height => Err(Staleness::Behind { height, others }),
        Requirement::Block(_) => Ok(()),
    }
}

/// How long a request waits for other nodes. A node that has just started gets more time.
pub fn recovery_wait(state: &State) -> Duration {
    CONTACT_TIME.saturating_sub(state.started.elapsed()) + RECOVERY_WAIT
}

/// Waits until enough validators are connected.
async fn with_witnesses(state: &State) -> Currency {
    let has_witnesses = |now: &Currency| matches!(now.requirement, Requirement::Block(_));
    let mut currency = state.api.currency.clone();

    wait_at_most(recovery_wait(state), currency.wait_for(has_witnesses)).await;
    *state.api.currency.borrow()
}

async fn reach(state: &State, height: Height, time: Duration) {
    let mut heads = state.api.ledger.heads();
    wait_at_most(time, heads.wait_for(|head| head.height >= height)).await;
}

async fn wait_at_most(time: Duration, event: impl Future) {
    drop(timeout(time, event).await);
}
