//! Builds the response to a submission. If the caller asks for that, it first waits for the commit.

use std::{collections::BTreeMap, time::Duration};

use actix_web::{
    HttpResponse,
    http::{StatusCode, header},
    web,
};
use minidlt_protocol::types::Hash;
use minidlt_services::messages::{
    endorsement::NotTaken,
    mempool::{FindPending, PoolStatus},
};
use minidlt_storage::ledger::reader::Inclusion;
use minidlt_wire::{ItemStatus, RefusedTransaction, SequenceStatus};

use super::diagnosis;
use crate::{
    State,
    routes::{transactions, wait},
    server::problem::Problem,
};

/// The gateway's answers for the items of a request.
pub struct Outcomes {
    /// The id of each item, or why it was refused.
    pub results: Vec<Result<Hash, NotTaken>>,
    /// The ids of the transactions that were on the ledger before this request.
    pub already_committed: Vec<Hash>,
}

impl Outcomes {
    fn accepted_ids(&self) -> impl Iterator<Item = &Hash> {
        self.results.iter().flatten()
    }

    fn refusals(&self) -> impl Iterator<Item = &NotTaken> {
        self.results.iter().filter_map(|result| result.as_ref().err())
    }

    /// Returns where the committed transactions are on the ledger. New transactions are looked up
    /// only if the caller waits for their commit.
    async fn inclusions(
        &self,
        state: &web::Data<State>,
        timeout: Option<Duration>,
    ) -> Result<BTreeMap<Hash, Inclusion>, Problem> {
        let ids: Vec<Hash> = match timeout {
            Some(_) => self.accepted_ids().copied().collect(),
            None => self.already_committed.clone(),
        };
        wait::committed(state, ids, timeout.unwrap_or_default()).await
    }
}

/// Answers for a single transaction: 200 if it is committed, expired or rejected, 202 if it is
/// pending, and a problem if it was refused.
pub async fn for_single(
    state: &web::Data<State>,
    outcomes: Outcomes,
    timeout: Option<Duration>,
) -> Result<HttpResponse, Problem> {
    let id = match outcomes.results.first() {
        Some(Ok(id)) => *id,
        Some(Err(not_taken)) => return Err(diagnosis::problem(state, not_taken)),
        None => return Err(Problem::internal("the mempool gave no answer")),
    };

    let inclusions = outcomes.inclusions(state, timeout).await?;
    if let Some(inclusion) = inclusions.get(&id) {
        return Ok(HttpResponse::Ok().json(transactions::committed(id, inclusion.clone())));
    }

    // The transaction can have expired or been rejected only if the caller has waited.
    if timeout.is_some() {
        match state.ask("the mempool", &state.api.mempool.find, FindPending(id)).await? {
            PoolStatus::Expired { expires, cause } => {
                return Ok(HttpResponse::Ok().json(transactions::dumped(id, expires, &cause)));
            }
            PoolStatus::Rejected(reason) => {
                return Ok(HttpResponse::Ok().json(transactions::rejected(id, &reason)));
            }
            PoolStatus::Pending(_) | PoolStatus::Unknown => {}
        }
    }

    let location = (header::LOCATION, format!("/v1/transactions/{id}"));
    Ok(HttpResponse::Accepted().insert_header(location).json(transactions::pending(id)))
}

/// Answers for a sequence, with the status of each item: 200 if all are committed, otherwise 202.
pub async fn for_sequence(
    state: &web::Data<State>,
    outcomes: Outcomes,
    timeout: Option<Duration>,
) -> Result<HttpResponse, Problem> {
    let inclusions = outcomes.inclusions(state, timeout).await?;
    let accepted = outcomes.accepted_ids().count();
    let refused = outcomes.results.len() - accepted;

    // If nothing was accepted, but all of it may be accepted later, one error says so, and the
    // caller need not read the list.
    if accepted == 0
        && outcomes.refusals().all(is_transient)
        && let Some(first) = outcomes.refusals().next()
    {
        let items = outcomes.refusals().map(|not_taken| refused_item(state, not_taken));
        return Err(Problem::refused(&first.refusal).with(|problem| {
            problem.transactions = items.collect();
            problem.accepted = Some(accepted);
            problem.refused = Some(refused);
        }));
    }

    let all_committed =
        refused == 0 && outcomes.accepted_ids().all(|id| inclusions.contains_key(id));
    let status = if all_committed { StatusCode::OK } else { StatusCode::ACCEPTED };
    let mut response = HttpResponse::build(status);
    if outcomes.refusals().any(is_transient) {
        response.insert_header((header::RETRY_AFTER, "1"));
    }

    let items = outcomes.results.iter().map(|result| match result {
        Ok(id) => accepted_item(*id, inclusions.get(id)),
        Err(not_taken) => ItemStatus::Refused(refused_item(state, not_taken)),
    });
    Ok(response.json(SequenceStatus { transactions: items.collect(), accepted, refused }))
}

fn is_transient(not_taken: &NotTaken) -> bool {
    not_taken.refusal.is_transient()
}

fn accepted_item(id: Hash, inclusion: Option<&Inclusion>) -> ItemStatus {
    match inclusion {
        Some(inclusion) => ItemStatus::Committed(transactions::committed(id, inclusion.clone())),
        None => ItemStatus::Pending(transactions::pending(id)),
    }
}

fn refused_item(state: &State, not_taken: &NotTaken) -> RefusedTransaction {
    RefusedTransaction { problem: diagnosis::problem(state, not_taken).body }
}
