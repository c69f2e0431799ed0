//! Whether this node is current, and how a request waits until it is. Sync decides which block the
//! node needs for that.

use std::time::Duration;

use minidlt_protocol::types::Height;
use minidlt_services::{
    messages::sync::{Currency, PollValidators, Progress, Requirement},
    recovery::CONTACT_TIME,
};
use minidlt_wire::limits::{CURRENT_WAIT, RECOVERY_WAIT};
use thiserror::Error;
use tokio::time::timeout;

use crate::State;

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
    let Currency { requirement, voted_on } = with_witnesses(state).await;
    let Requirement::Block(required) = requirement else { return check(state, requirement) };

    if required.max(voted_on) > state.api.ledger.head().height {
        let proven = poll(state).await;
        reach(state, required.max(proven)).await;
    }
    check(state, requirement)
}

/// Fetches what the validators have committed a moment ago. Call it before a refusal that a new
/// block could turn into an answer.
pub async fn fetch_latest(state: &State) {
    let proven = poll(state).await;
    reach(state, proven).await;
}

fn check(state: &State, requirement: Requirement) -> Result<(), Staleness> {
    let height = state.api.ledger.head().height;
    match requirement {
        Requirement::Witnesses { heard, needed } => Err(Staleness::Unconfirmed { heard, needed }),
        Requirement::Block(others) if others > height => Err(Staleness::Behind { height, others }),
        Requirement::Block(_) => Ok(()),
    }
}

/// Waits until enough validators are connected. A node that has just started gets more time.
async fn with_witnesses(state: &State) -> Currency {
    let has_witnesses = |now: &Currency| matches!(now.requirement, Requirement::Block(_));
    let wait = CONTACT_TIME.saturating_sub(state.started.elapsed()) + RECOVERY_WAIT;
    let mut currency = state.api.currency.clone();

    wait_at_most(wait, currency.wait_for(has_witnesses)).await;
    *state.api.currency.borrow()
}

/// Returns the highest block that a validator proves. Sync also begins to fetch it.
async fn poll(state: &State) -> Height {
    state.ask("sync", &state.api.poll, PollValidators).await.unwrap_or_default()
}

async fn reach(state: &State, height: Height) {
    let mut heads = state.api.ledger.heads();
    wait_at_most(CURRENT_WAIT, heads.wait_for(|head| head.height >= height)).await;
}

async fn wait_at_most(time: Duration, event: impl Future) {
    drop(timeout(time, event).await);
}
