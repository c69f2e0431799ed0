//! The content of a private record, for members of this node's organisation.

use std::sync::Arc;

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    codec,
    private::{ContentId, PrivateContent, PrivateRecord, private_record},
    types::{Hash, Identity},
};
use minidlt_services::private_records::Access;
use minidlt_storage::vault::Visibility;
use minidlt_wire::{OCTETS, PrivateRecordContent, SecretQuery, limits::COMMITTED_WAIT};

use super::wait;
use crate::{
    State, blocking,
    server::{
        auth::By,
        json::{encode, json_text},
        parameters::{Query, part},
        problem::Problem,
        turns::Turn,
    },
};

pub async fn get(state: web::Data<State>, By(caller): By, path: web::Path<String>) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let no_record = move || Problem::not_found(format!("transaction {id} holds no private record"));
    let access = access(&state, &caller.identity, id).await?;
    let turn = Arc::new(state.shown.wait(&caller.identity).await?);
    let text = read(&state, &turn, access, id, no_record, move |access, record, content| {
        access.log(&id);
        let PrivateRecord { holders, record_type, until, .. } = record;
        encode(&PrivateRecordContent { id, holders, record_type, until, content })
    });
    text.await.map(json_text)
}

/// The secret with which holders hide keys. The operator chooses who can decrypt it, so the caller learns nothing.
pub async fn secret(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(SecretQuery { to }): Query<SecretQuery>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let access = access(&state, &caller.identity, id).await?;
    let Some(recipient) = state.private.reading.archive_to.clone().filter(|one| one.fingerprint == to) else {
        let what = "this node gives secrets only for the certificate in its setting private.archive_to, and that is not \
                    the archive's; have its operator set it";
        return Err(Problem::forbidden(what));
    };
    let (node, turn) = (state.clone(), state.shown.wait(&caller.identity).await?);
    let message = blocking(move || {
        let (_turn, transaction) = (turn, node.api.ledger.transaction(&id)?);
        let record = transaction.and_then(|(_, bytes)| private_record(&bytes)).filter(PrivateRecord::is_secret);
        let record = record.filter(|record| record.holders.contains(&node.api.me.organisation));
        let record =
            record.ok_or_else(|| Problem::not_found(format!("transaction {id} has no secret of this node")))?;
        let content = node.api.vault.get(&ContentId { record: id, root: record.root })?;
        let content =
            content.ok_or_else(|| Problem::not_ready(format!("this node lacks the secret of transaction {id}")))?;
        access.log(&id);
        recipient.encrypt(&codec::encode(&content)).map_err(|error| Problem::internal(error.to_string()))
    });
    Ok(HttpResponse::Ok().content_type(OCTETS).body(message.await?))
}

/// The caller's right to see private records. Waits a moment if the transaction is not committed here yet.
pub async fn access(state: &web::Data<State>, caller: &Identity, id: Hash) -> Result<Access, Problem> {
    let access = state.private.access(caller)?;
    wait::committed(state, vec![id], COMMITTED_WAIT).await?;
    Ok(access)
}

/// Makes something of the content of a committed private record, in the caller's turn. If this node cannot show the
/// content, the problem says why.
pub async fn read<T: Send + 'static>(
    state: &web::Data<State>,
    turn: &Arc<Turn>,
    access: Access,
    id: Hash,
    no_record: impl FnOnce() -> Problem + Send + 'static,
    make: impl FnOnce(&Access, PrivateRecord, PrivateContent) -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    let (node, turn) = (state.clone(), turn.clone());
    let made = blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _turn = turn;
        let (_, transaction) = node.api.ledger.transaction(&id)?.ok_or_else(|| Problem::not_committed(&id))?;
        let record = private_record(&transaction).ok_or_else(no_record)?;
        match access.view().content(&id, &record)? {
            Visibility::Content(content) => make(&access, record, *content).map(Ok),
            Visibility::NotHere | Visibility::Nothing => Ok(Err(record)),
        }
    });
    match made.await? {
        Ok(made) => Ok(made),
        Err(record) => Err(state.private.why_absent(id, record).await?.into()),
    }
}
