//! The write-off of lost private records: an admin accepts their loss, for one organisation and at
//! this node only.

use actix_web::{HttpRequest, HttpResponse, web};
use minidlt_logic::reads::gaps::may_write_off;
use minidlt_protocol::{inventory::NAMED_GAPS, registry::Role, types::Hash};
use minidlt_services::private_records::Access;
use minidlt_storage::{
    ledger::reader::CommittedPrivate,
    vault::{Loss, Visibility},
};
use minidlt_wire::WriteOff;

use super::catch_up::is_up_to_date;
use crate::{
    State,
    server::{audit, auth::By, body, json::encode, problem::Problem, turns::in_turn},
};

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

    if !may_write_off(&state.private.node(), view.organisation, id, &record)? {
        return Err(unknown());
    }

    let mut losses = api.vault.losses(id, Some(&record))?;
    // Reading the content also detects damage.
    if matches!(view.content(id, &record)?, Visibility::NotHere) {
        losses.push(Loss::new(*id, None));
    }
    Ok(losses)
}
