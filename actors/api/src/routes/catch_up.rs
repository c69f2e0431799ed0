//! Refuses requests that need the latest state while the node is catching up.

use std::time::Duration;

use minidlt_services::messages::sync::Progress;
use tokio::time::timeout;

use crate::{State, server::problem::Problem};

/// How long after its start a node may take to learn from others whether it is behind.
const COMPARED_WITHIN: Duration = Duration::from_secs(2);

/// A node that is behind would judge by old members and rules, and would notice each commit much later than others. One
/// that has just started does not know yet whether it is behind, so this waits until it does.
pub async fn is_up_to_date(state: &State) -> Result<(), Problem> {
    let left = COMPARED_WITHIN.saturating_sub(state.started.elapsed());
    if !left.is_zero() {
        let mut progress = state.api.progress.clone();
        // Without the others, it takes transactions all the same.
        let _compared = timeout(left, progress.wait_for(|now| *now != Progress::Unknown)).await.is_ok();
    }
    match *state.api.progress.borrow() {
        Progress::Behind { height, others } => Err(Problem::not_ready(format!(
            "this node is catching up: it has block {height}, and others have block {others}; try another node, or try \
             again later"
        ))),
        Progress::Unknown | Progress::CaughtUp => Ok(()),
    }
}
