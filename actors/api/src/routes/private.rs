//! The content of a private record, for members of this node's organisation.

use std::sync::Arc;

use actix_web::{HttpResponse, web};
use minidlt_logic::{intake::batch_hint, stores::VaultStore as _};
use minidlt_protocol::{
    codec,
    private::{ContentId, PrivateContent, PrivateRecord},
    types::Hash,
};
use minidlt_services::private_records::Access;
use minidlt_storage::{ledger::reader::CommittedPrivate, vault::Visibility};
use minidlt_wire::{OCTETS, PrivateRecordContent, SecretQuery};

use super::{contents::key_and_owner, wait};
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

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let no_record = move || Problem::not_found(format!("transaction {id} holds no private record"));
    let access = wait::access(&state, &caller.identity, id).await?;
    let turn = Arc::new(state.shown.wait(&caller.identity).await?);

    let node = state.clone();
    let text = read(&state, &turn, access, id, no_record, move |access, found, content| {
        access.log(&id);
        let (key, owner) = key_and_owner(&node, &found.record, &content.record, &found.by)?.unzip();
        let transaction = (found.transaction != id).then_some(found.transaction);
        let PrivateRecord { holders, record_type, until, readers, .. } = found.record;
        encode(&PrivateRecordContent {
            id,
            holders,
            record_type,
            until,
            content,
            readers,
            transaction,
            key,
            owner,
        })
    });
    text.await.map(json_text)
}

/// Returns a secret in encrypted form. A secret is the private record with which a set of holders
/// hides the keys of a type's records. The operator chooses who can decrypt it, so the caller
/// learns nothing.
pub async fn secret(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(SecretQuery { to }): Query<SecretQuery>,
) -> Result<HttpResponse, Problem> {
    let id = part("id", &path)?;
    let access = wait::access(&state, &caller.identity, id).await?;
    let Some(recipient) =
        state.private.reading.archive_to.clone().filter(|one| one.fingerprint == to)
    else {
        return Err(super::archive::other_certificate());
    };

    let node = state.clone();
    let turn = state.shown.wait(&caller.identity).await?;
    let message = blocking(move || {
        let _turn = turn;
        let found = node.api.ledger.private_record(&id)?;
        let record = found.map(|found| found.record).filter(PrivateRecord::is_secret);
        let record = record.filter(|record| record.holders.contains(access.view().organisation));
        let record = record.ok_or_else(|| {
            Problem::not_found(format!("transaction {id} has no secret of this node"))
        })?;

        let content = node.api.vault.get(&ContentId { record: id, root: record.root })?;
        let content = content.ok_or_else(|| {
            Problem::not_ready(format!("this node lacks the secret of transaction {id}"))
        })?;

        access.log(&id);
        recipient
            .encrypt(&codec::encode(&content))
            .map_err(|error| Problem::internal(error.to_string()))
    });

    Ok(HttpResponse::Ok().content_type(OCTETS).body(message.await?))
}

/// Reads the content of a committed private record and passes it to `make`, while holding `turn`.
/// If this node cannot show the content, the error says why.
pub async fn read<T: Send + 'static>(
    state: &web::Data<State>,
    turn: &Arc<Turn>,
    access: Access,
    id: Hash,
    no_record: impl FnOnce() -> Problem + Send + 'static,
    make: impl FnOnce(&Access, CommittedPrivate, PrivateContent) -> Result<T, Problem> + Send + 'static,
) -> Result<T, Problem> {
    let node = state.clone();
    let turn = turn.clone();
    let made = blocking(move || {
        // Held by the work, not by the request: the work continues if the caller disconnects.
        let _turn = turn;
        let Some(found) = node.api.ledger.private_record(&id)? else {
            node.api.ledger.locate(&id)?.ok_or_else(|| Problem::not_committed(&id))?;
            let hint = batch_hint(&*node.api.ledger, &id)?;
            return Err(hint.map_or_else(no_record, |hint| {
                Problem::not_found(format!("transaction {id}: {hint}"))
            }));
        };

        match access.view().content(&id, &found.record)? {
            Visibility::Content(content) => make(&access, found, *content).map(Ok),
            Visibility::NotHere | Visibility::Nothing => Ok(Err((access, found.record))),
        }
    });

    match made.await? {
        Ok(made) => Ok(made),
        Err((access, record)) => Err(access.why_absent(id, record).await?.into()),
    }
}
