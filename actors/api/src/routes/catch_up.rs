//! Refuses requests that need the latest state while the node is catching up.

use std::time::Duration;

use actix_web::{
    ResponseError as _, Route,
    body::BoxBody,
    dev::ServiceRequest,
    middleware::{Next, from_fn},
    web,
};
use minidlt_protocol::types::Height;
use minidlt_services::{
    messages::sync::Progress,
    recovery::{CONTACT_TIME, RecoveryStage},
};
use minidlt_wire::{Endpoint, limits::RECOVERY_WAIT};
use tokio::time::timeout;

use crate::{State, blocking, server::problem::Problem};

/// How long after its start a node may take to learn from others whether it is behind.
const COMPARED_WITHIN: Duration = Duration::from_secs(2);

/// What the answers of a route are made from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Basis {
    /// Transactions, with those private contents that are here.
    Chain,
    /// All records, so that an answer would be silently short while they arrive.
    Records,
    /// Balances, which need all records. Nobody can tell an old balance from the current one.
    Balances,
}

impl Basis {
    fn of(endpoint: &Endpoint) -> Option<Self> {
        match (endpoint.id.as_str(), endpoint.tag) {
            ("listBalances" | "listMovements" | "getBalanceProof" | "getWorksheet", _) => {
                Some(Self::Balances)
            }
            (
                "listBlocks" | "getBlock" | "watch" | "getTransaction" | "getReceipt"
                | "findTransactions",
                _,
            ) => Some(Self::Chain),
            ("getProposals" | "getProposal" | "getProposalAttachment", _) => Some(Self::Chain),
            ("compareRecords" | "getInbox", _) => Some(Self::Records),
            (_, "transactions" | "records") if endpoint.method == "GET" => Some(Self::Records),
            _ => None,
        }
    }

    async fn check(self, state: &web::Data<State>) -> Result<(), Problem> {
        let is_early = if self == Self::Chain {
            RecoveryStage::is_outdated
        } else {
            RecoveryStage::is_fetching
        };
        if is_early(state.api.members.recovery())
            && (self != Self::Chain || has_contents(state).await?)
        {
            let wait = CONTACT_TIME.saturating_sub(state.started.elapsed()) + RECOVERY_WAIT;
            let mut stages = state.api.members.recovery_stages();
            if timeout(wait, stages.wait_for(|stage| !is_early(*stage))).await.is_err() {
                return Err(recovering(state.api.members.recovery()));
            }
        }
        match self {
            Self::Chain => Ok(()),
            _ if is_wiped(state) => Err(recovering(RecoveryStage::Isolated)),
            Self::Records => Ok(()),
            Self::Balances => is_up_to_date(state).await,
        }
    }
}

/// Makes a route answer 503 while the node is getting back what that route shows.
pub fn guard(endpoint: &Endpoint, route: Route) -> Route {
    let Some(basis) = Basis::of(endpoint) else { return route };
    route.wrap(from_fn(
        move |state: web::Data<State>, request: ServiceRequest, next: Next<BoxBody>| async move {
            match basis.check(&state).await {
                Ok(()) => next.call(request).await,
                Err(problem) => Ok(request.into_response(problem.error_response())),
            }
        },
    ))
}

async fn has_contents(state: &State) -> Result<bool, Problem> {
    let vault = state.api.vault.clone();
    blocking(move || Ok(!vault.held(None, 1)?.is_empty())).await
}

/// Whether the node has no block, and nobody has confirmed that there is none.
fn is_wiped(state: &State) -> bool {
    *state.api.progress.borrow() != Progress::CaughtUp
        && state.api.ledger.head().height == Height::GENESIS
}

fn recovering(stage: RecoveryStage) -> Problem {
    Problem::not_ready(format!("this node is {stage}; try another node, or try again later"))
}

/// A node that is behind would judge by old members and rules, and would notice each commit much
/// later than others. One that has just started does not know yet whether it is behind, so this
/// waits until it does.
pub async fn is_up_to_date(state: &State) -> Result<(), Problem> {
    let left = COMPARED_WITHIN.saturating_sub(state.started.elapsed());
    if !left.is_zero() {
        let mut progress = state.api.progress.clone();
        // Without the others, it takes transactions all the same.
        let _compared =
            timeout(left, progress.wait_for(|now| *now != Progress::Unknown)).await.is_ok();
    }
    match *state.api.progress.borrow() {
        Progress::Behind { height, others } => Err(Problem::not_ready(format!(
            "this node is catching up: it has block {height}, and others have block {others}; try \
             another node, or try again later"
        ))),
        Progress::Unknown | Progress::CaughtUp => Ok(()),
    }
}
