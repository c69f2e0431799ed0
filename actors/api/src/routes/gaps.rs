//! The causes of missing private records, and the write-off of lost ones.
//!
//! A *gap* is a private record that could change an answer, but whose content this node lacks. An
//! admin *writes off* a record to accept its loss, for one organisation and at this node only. A
//! *secret* is the private record with which a set of holders hides the keys of a type's records.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::stores::VaultNotes as _;
use minidlt_protocol::{
    detail::ErrorDetail,
    inventory::NAMED_GAPS,
    private::PrivateRefused,
    registry::Role,
    types::{Hash, Name},
};
use minidlt_services::private_records::Access;
use minidlt_storage::{
    ledger::reader::CommittedPrivate,
    vault::{ARRIVAL_MILLIS, Loss, Visibility},
};
use minidlt_wire::WriteOff;

use super::catch_up::is_up_to_date;
use crate::{
    State,
    server::{audit, auth::By, body, json::encode, problem::Problem, turns::in_turn},
};

fn detail(id: &Hash, message: &str) -> ErrorDetail {
    ErrorDetail::new(PrivateRefused::NotHere.kind(), &message).with("private_id", id)
}

/// Describes a missing private content that a request of the organisation `own` needs, and the
/// remedy. Returns `None` if the content is probably about to arrive.
pub fn explain(state: &State, id: &Hash, own: &Name) -> Result<Option<ErrorDetail>, Problem> {
    let ledger = &state.api.ledger;
    let Some(CommittedPrivate { transaction, record, .. }) = ledger.private_record(id)? else {
        return Ok(None);
    };
    let Some(located) = ledger.locate(&transaction)? else { return Ok(None) };

    if state.api.members.ledger_clock().now
        < ledger.moment(located.height)?.created.plus_millis(ARRIVAL_MILLIS)
    {
        return Ok(None);
    }

    let holders = record.holders.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
    let message = if record.is_secret() {
        format!(
            "this node lacks the secret {id} of {holders}; try again when one of their nodes has \
             provided it. If all have lost it, their new records need a type with another name"
        )
    } else if state.api.vault.is_written_off(id, own)? {
        format!(
            "it needs the private record {id} of {holders}, which is written off; a new record \
             needs another key"
        )
    } else {
        format!(
            "this node lacks the private record {id} of {holders}, which is needed or may have \
             this key; try again when it has arrived. If it is lost, see minidlt private write-off"
        )
    };
    Ok(Some(detail(id, &message)))
}

/// Writes off private records for the admin's organisation. Answers with the ids for which
/// something was in fact missing.
pub async fn write_off(
    state: web::Data<State>,
    By(caller): By,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    caller.require(Role::Admin)?;
    let access = state.private.access(&caller.identity)?;

    let asked: WriteOff = body::json(&state, &caller.identity, &request, payload).await?;
    if asked.records.len() > NAMED_GAPS {
        return Err(Problem::bad_request(format!("records: at most {NAMED_GAPS} at a time")));
    }

    caller.confirms(&state, &request)?;
    is_up_to_date(&state).await?;

    let node = state.clone();
    let admin = caller.identity.clone();
    in_turn(&state.pages, &caller.identity, move || {
        let mut missing = Vec::new();
        let mut all = Vec::new();
        for id in asked.records {
            let lost = losses(&node, &access, &id)?;
            missing.extend((!lost.is_empty()).then_some(id));
            all.extend(lost);
        }

        node.api.vault.write_off(&all, &admin.organisation)?;
        missing.iter().for_each(|id| {
            audit::note(&admin, format_args!("has written off the private record {id}"))
        });

        encode(&WriteOff::new(missing))
    })
    .await
}

/// Returns the contents and files that this node lacks under an id. Fails if the node's list of
/// missing contents would not show that id to this admin.
fn losses(state: &State, access: &Access, id: &Hash) -> Result<Vec<Loss>, Problem> {
    let api = &state.api;
    let view = access.view();
    let unknown =
        || Problem::not_found(format!("{id} is not a private record of {}", view.organisation));
    let Some(CommittedPrivate { record, .. }) = api.ledger.private_record(id)? else {
        let documents = api.vault.losses(id, None)?;
        return if documents.is_empty() { Err(unknown()) } else { Ok(documents) };
    };

    let is_host = *view.organisation == api.me.organisation
        && api.vault.recipients(id, &record)?.iter().any(|recipient| api.serves(recipient));
    if !is_host && !view.receives(id, &record)? {
        return Err(unknown());
    }

    let mut losses = api.vault.losses(id, Some(&record))?;
    // Reading the content also detects damage.
    if matches!(view.content(id, &record)?, Visibility::NotHere) {
        losses.push(Loss::new(*id, None));
    }
    Ok(losses)
}
