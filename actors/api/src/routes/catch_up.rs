//! Makes a request wait, and then refuses it, while the node lacks what its answer is made from.

use std::time::Duration;

use actix_web::{
    Error, ResponseError as _, Route,
    body::BoxBody,
    dev::{Service, ServiceRequest, ServiceResponse},
    http::{Method, StatusCode, header::HeaderName},
    middleware::{Next, from_fn},
    web,
};
use minidlt_services::{messages::sync::Progress, recovery::RecoveryStage};
use minidlt_wire::{Completeness, Endpoint, STALE_HEADER};
use tokio::time::timeout;

use super::currency::{self, Staleness};
use crate::{
    State, blocking,
    server::{completeness, problem::Problem},
};

/// How long after its start a node may take to learn from others whether it is behind.
const COMPARED_WITHIN: Duration = Duration::from_secs(2);

/// What a later block can do to the answer of a route.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Read {
    /// It can change the answer. Only a current node gives one, unless the caller accepts less.
    State,
    /// The same, but the caller signs what the answer says. So nothing less is accepted.
    Verdict,
    /// It can only turn "not found" into an answer.
    Immutable,
    /// It can change the answer, but clients need one to trust a node, or to repair the network.
    Members,
}

impl Read {
    /// `None` if the route does not read the ledger, or must always work. Any other `GET` reads the
    /// state, so that a new route is safe by default.
    fn of(endpoint: &Endpoint) -> Option<Self> {
        match (endpoint.id.as_str(), endpoint.tag) {
            (_, "node" | "admin" | "sign-in") => None,
            ("watch" | "listCertifiedBlocks" | "getIntroduction" | "getMail", _) => None,
            ("listDisplayNames", _) => None,
            ("listNodes" | "getNode" | "listOrganisations" | "getOrganisation", _) => {
                Some(Self::Members)
            }
            (
                "getBlock"
                | "getTransaction"
                | "getReceipt"
                | "getPrivateRecord"
                | "getPrivateContents"
                | "getEncryptedSecret"
                | "getAttachment"
                | "getArchivedContents"
                | "getArchivedAttachment"
                | "getArchivedLogins"
                | "getRecordTypeVersion"
                | "getFindingProof",
                _,
            ) => Some(Self::Immutable),
            ("compareRecords" | "getWorksheet", _) => Some(Self::Verdict),
            ("queryContract" | "simulate", _) => Some(Self::State),
            _ if endpoint.method == "GET" => Some(Self::State),
            _ => None,
        }
    }

    /// Whether a node that is not current answers a request all the same.
    fn accepts_stale(self, request: &ServiceRequest) -> bool {
        match self {
            Self::Members => true,
            Self::Verdict => false,
            Self::State | Self::Immutable => completeness::of(request) == Completeness::Partial,
        }
    }

    fn refusal(self, staleness: Staleness) -> Problem {
        if self == Self::Verdict {
            return staleness.refusal();
        }
        Problem::not_ready(format!(
            "{staleness}; try another node, or accept an old answer with --partial or partial=true"
        ))
    }
}

/// The private contents from which the answers of a route are made. A node gets them back after
/// each start.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Contents {
    /// Those that are here, which the network may have purged.
    Held,
    /// All of them, so that an answer would be short while they arrive.
    All,
}

impl Contents {
    fn of(endpoint: &Endpoint) -> Option<Self> {
        match (endpoint.id.as_str(), endpoint.tag) {
            (
                "listBlocks" | "getBlock" | "watch" | "getTransaction" | "getReceipt"
                | "findTransactions",
                _,
            ) => Some(Self::Held),
            ("getProposals" | "getProposal" | "getProposalAttachment", _) => Some(Self::Held),
            ("listBalances" | "listMovements" | "getBalanceProof" | "getWorksheet", _) => {
                Some(Self::All)
            }
            ("compareRecords" | "getInbox", _) => Some(Self::All),
            (_, "transactions" | "records") if endpoint.method == "GET" => Some(Self::All),
            _ => None,
        }
    }

    async fn check(self, state: &State) -> Result<(), Problem> {
        let is_early = match self {
            Self::Held => RecoveryStage::is_outdated,
            Self::All => RecoveryStage::is_fetching,
        };
        if !is_early(state.api.members.recovery()) {
            return Ok(());
        }
        if self == Self::Held && !has_contents(state).await? {
            return Ok(());
        }

        let wait = currency::recovery_wait(state);
        let mut stages = state.api.members.recovery_stages();
        if timeout(wait, stages.wait_for(|stage| !is_early(*stage))).await.is_err() {
            return Err(recovering(state.api.members.recovery()));
        }
        Ok(())
    }
}

/// Makes a route answer 503 while the node lacks the blocks or the contents that it shows.
pub fn guard(endpoint: &Endpoint, mut route: Route) -> Route {
    if let Some(contents) = Contents::of(endpoint) {
        route = route.wrap(from_fn(
            move |state: web::Data<State>, request: ServiceRequest, next: Next<BoxBody>| async move {
                match contents.check(&state).await {
                    Ok(()) => next.call(request).await,
                    Err(problem) => Ok(request.into_response(problem.error_response())),
                }
            },
        ));
    }

    // This one runs first, because new blocks make the node look for more contents.
    let Some(read) = Read::of(endpoint) else { return route };
    route.wrap(from_fn(
        move |state: web::Data<State>, request: ServiceRequest, next: Next<BoxBody>| async move {
            answer(&state, read, request, &next).await
        },
    ))
}

async fn answer(
    state: &State,
    read: Read,
    request: ServiceRequest,
    next: &Next<BoxBody>,
) -> Result<ServiceResponse, Error> {
    let is_latest_block = request.path() == "/v1/blocks/latest";
    let read = if is_latest_block { Read::State } else { read };
    let accepts_stale = read.accepts_stale(&request);

    let mut staleness = None;
    if read != Read::Immutable {
        staleness = staleness_after_wait(state, accepts_stale).await;
    }
    if !accepts_stale && let Some(staleness) = staleness {
        return Ok(request.into_response(read.refusal(staleness).error_response()));
    }

    let head = state.api.ledger.head().height;
    let mut response = Service::call(next, request).await?;

    // Another node may have told the caller of a commit that this one has not seen yet.
    if is_not_found(&response) && staleness.is_none() {
        if accepts_stale {
            staleness = currency::staleness(state);
        }
        if staleness.is_none() {
            staleness = currency::fetch_latest(state).await.err();
        }
        if state.api.ledger.head().height > head {
            let (request, _) = response.into_parts();
            response = Service::call(next, ServiceRequest::from_request(request)).await?;
        }
    }

    let Some(staleness) = staleness else { return Ok(response) };
    if !accepts_stale && is_not_found(&response) {
        return Ok(response.into_response(read.refusal(staleness).error_response()));
    }
    if let Ok(reason) = staleness.to_string().parse() {
        response.headers_mut().insert(HeaderName::from_static(STALE_HEADER), reason);
    }
    Ok(response)
}

/// A caller that accepts an old answer waits only for a node that is a moment behind.
async fn staleness_after_wait(state: &State, accepts_stale: bool) -> Option<Staleness> {
    if accepts_stale && let Some(staleness) = currency::staleness(state) {
        return Some(staleness);
    }
    currency::until_current(state).await.err()
}

/// Only a request without a body can be handled a second time.
fn is_not_found(response: &ServiceResponse) -> bool {
    response.status() == StatusCode::NOT_FOUND && response.request().method() == Method::GET
}

async fn has_contents(state: &State) -> Result<bool, Problem> {
    let vault = state.api.vault.clone();
    blocking(move || Ok(!vault.held(None, 1)?.is_empty())).await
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
