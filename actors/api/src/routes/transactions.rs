//! The status of a transaction, and its receipt.
//!
//! A transaction is *dumped* if it expired before any block included it.

use std::slice;

use actix_web::{HttpResponse, http::header, web};
use minidlt_protocol::{
    calendar::rfc3339,
    limits::MAX_BULK_TRANSACTION_BYTES,
    transaction::{Refusal, TransactionBytes},
    types::{Hash, Identity, Timestamp},
    view::TransactionView,
};
use minidlt_services::messages::{
    consensus::GetConsensusStatus,
    mempool::{Cause, FindPending, PoolStatus},
};
use minidlt_storage::ledger::reader::Inclusion;
use minidlt_wire::{
    ClockSkew, CommittedStatus, CommittedTag, DumpReason, DumpedStatus, DumpedTag, PendingStatus,
    PendingTag, ProblemKind, RejectedStatus, RejectedTag, SUPERSEDED_HEADER,
};

use super::{
    records::revisions::{made_by, superseded},
    wait::transaction_of,
};
use crate::{
    State,
    server::{
        auth::By,
        json::{encode, json_text},
        parameters::part,
        problem::Problem,
        turns::{in_turn, made_in_turn},
    },
};

pub fn committed(id: Hash, Inclusion { height, position, outcome }: Inclusion) -> CommittedStatus {
    CommittedStatus {
        id,
        status: CommittedTag::Tag,
        height,
        position,
        errors: outcome.details(),
        result: outcome.readable(),
        revisions: vec![],
        transaction: None,
    }
}

pub fn pending(id: Hash) -> PendingStatus {
    PendingStatus { id, status: PendingTag::Tag, missing: None, transaction: None }
}

/// Builds the status of an expired transaction, which explains why no block included it.
pub fn dumped(id: Hash, expires: Timestamp, cause: &Cause) -> DumpedStatus {
    let nobody: &[Identity] = &[];
    let (reason, missing, because) = match cause {
        Cause::Missing(missing) => {
            let names: Vec<String> = missing.iter().map(ToString::to_string).collect();
            let because = format!("when it expired, the agreement waited for {}", names.join(", "));
            (DumpReason::AcceptanceMissing, &**missing, because)
        }
        Cause::Clock { ahead_millis, proposer } => {
            let since =
                proposer.as_ref().map(|one| format!(" since a block of {one}")).unwrap_or_default();
            let because = format!(
                "nobody's acceptance was missing: the ledger's time is {} s ahead of this node's \
                 clock{since}, so one of the two clocks is wrong",
                ahead_millis / 1_000
            );
            (DumpReason::NobodyMissing, nobody, because)
        }
        Cause::Keeper(keeper) => {
            let because = format!(
                "{keeper}, the keeper of its books, did not decide it; submit it again when that \
                 is back"
            );
            (DumpReason::AcceptanceMissing, nobody, because)
        }
        Cause::NobodyMissing => {
            let because = "nobody's acceptance was missing: its life was too short for what was \
                           waiting before it";
            (DumpReason::NobodyMissing, nobody, because.to_owned())
        }
        Cause::NotSeen => {
            let because = "this node took no part in the agreement of that time and cannot tell \
                           who was missing";
            (DumpReason::NotSeen, nobody, because.to_owned())
        }
    };

    let detail = format!(
        "no block created up to {} held it, so none ever will; {because}",
        rfc3339(expires)
    );
    let clock = match cause {
        Cause::Clock { ahead_millis, proposer } => {
            Some(ClockSkew { ahead_ms: *ahead_millis, proposer: proposer.clone() })
        }
        _ => None,
    };

    DumpedStatus {
        id,
        status: DumpedTag::Tag,
        expires,
        reason,
        missing: missing.to_vec(),
        detail,
        clock,
    }
}

pub fn rejected(id: Hash, reason: &Refusal) -> RejectedStatus {
    RejectedStatus {
        id,
        status: RejectedTag::Tag,
        kind: reason.kind().into(),
        reason: reason.to_string(),
        errors: reason.details(),
    }
}

/// Returns the status of a transaction, from the ledger or else from the mempool.
pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    if let Some(answer) = on_ledger(&state, id, &caller.identity).await? {
        return Ok(answer);
    }

    match state.ask("the mempool", &state.api.mempool.find, FindPending(id)).await? {
        PoolStatus::Pending(transaction) => {
            let consensus =
                state.ask("consensus", &state.api.consensus, GetConsensusStatus).await?;
            let network = state.network;
            in_turn(&state.shown, &caller.identity, move || {
                let transaction = Some(Box::new(view(&network, &transaction.bytes)?));
                encode(&PendingStatus {
                    missing: Some(consensus.missing),
                    transaction,
                    ..pending(id)
                })
            })
            .await
        }
        PoolStatus::Expired { expires, cause } => {
            Ok(HttpResponse::Ok().json(dumped(id, expires, &cause)))
        }
        PoolStatus::Rejected(reason) => Ok(HttpResponse::Ok().json(rejected(id, &reason))),
        // It may have been committed between the two lookups.
        PoolStatus::Unknown => match on_ledger(&state, id, &caller.identity).await? {
            Some(answer) => Ok(answer),
            None => Err(Problem::not_found(format!(
                "transaction {id} is neither on the ledger nor waiting at this node"
            ))),
        },
    }
}

/// Answers with a committed transaction and the private contents that the caller may read. Returns
/// `None` if the transaction is not on the ledger.
async fn on_ledger(
    state: &web::Data<State>,
    id: Hash,
    caller: &Identity,
) -> Result<Option<HttpResponse>, Problem> {
    let reading = state.clone();
    let access = state.private.access(caller).ok();
    let made = made_in_turn(&state.shown, caller, move || {
        let id = transaction_of(&reading, id)?;
        let Some((located, bytes)) = reading.api.ledger.transaction(&id)? else { return Ok(None) };

        // A block is stored a moment before it is the head. Until then, reads lack its effects.
        if located.height > reading.api.ledger.head().height {
            return Ok(None);
        }

        let mut transaction = view(&reading.lineage.network_at(located.height), &bytes)?;
        if let Some(access) = access {
            access.add_contents(slice::from_mut(&mut transaction), MAX_BULK_TRANSACTION_BYTES)?;
            super::contents::add_names(&reading, &mut transaction)?;
        }

        let revisions =
            if located.outcome.is_ok() { made_by(&reading, &transaction.body)? } else { vec![] };
        encode(&CommittedStatus {
            revisions,
            transaction: Some(Box::new(transaction)),
            ..committed(id, located)
        })
        .map(Some)
    });

    Ok(made.await?.map(json_text))
}

fn view(network: &Hash, bytes: &TransactionBytes) -> Result<TransactionView, Problem> {
    TransactionView::of(network, bytes).map_err(|error| {
        log::error!(error:%; "a transaction that was taken does not read: {error}");
        Problem::internal("the transaction does not read")
    })
}

/// Sends a transaction's receipt as a file. If some of its revisions have been replaced since, a
/// header says how many.
pub async fn receipt(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let reading = state.clone();
    // This takes a turn for pages, because the first receipt of a block costs as much as a page of
    // blocks.
    let made = made_in_turn(&state.pages, &caller.identity, move || {
        let ledger = &reading.api.ledger;
        let id = transaction_of(&reading, id)?;
        if let Some(receipt) = ledger.receipt(&id)? {
            return Ok((receipt.to_text(), superseded(&reading, &receipt)?));
        }

        Err(match ledger.locate(&id)? {
            Some(Inclusion { height, .. }) => {
                let detail = format!(
                    "the transaction is committed in block {height}; its receipt needs the block \
                     after that, which certifies its result"
                );
                Problem::new(ProblemKind::ReceiptNotReady, detail).at(height)
            }
            None => Problem::not_found(format!("transaction {id} is not on the ledger")),
        })
    });
    let (text, superseded) = made.await?;

    // The text is canonical, so a client must write it to a file unchanged.
    let name = format!("attachment; filename=\"{id}.receipt.json\"");
    let mut response = HttpResponse::Ok();
    if superseded > 0 {
        response.insert_header((SUPERSEDED_HEADER, superseded));
    }
    Ok(response
        .content_type("application/json")
        .insert_header((header::CONTENT_DISPOSITION, name))
        .body(text))
}
