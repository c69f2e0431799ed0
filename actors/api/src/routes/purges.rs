//! What a purge leaves to the caller's organisation. This follows from the chain, so any node tells
//! any member.

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    inventory::{InventoryChange, Purges},
    keyed::Moment,
    private::PrivateEdit,
    private_keyed::{Scope, TagTable},
    transaction::open,
    types::{Hash, Name},
};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{KeptQuery, KeptRevisions};

use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, part},
        problem::Problem,
        turns::in_turn,
    },
};

/// Most revisions that are read for one page.
const PAGE: usize = 1_000;

pub async fn kept(
    state: web::Data<State>,
    By(caller): By,
    path: web::Path<String>,
    Query(query): Query<KeptQuery>,
) -> Result<HttpResponse, Problem> {
    let id: Hash = part("id", &path)?;
    let node = state.clone();
    let own = caller.identity.organisation.clone();
    let from = query.from.unwrap_or_default().max(1);
    in_turn(&state.pages, &caller.identity, move || encode(&page(&node, id, &own, from)?)).await
}

fn page(node: &State, id: Hash, own: &Name, from: u64) -> Result<KeptRevisions, Problem> {
    let ledger = &node.api.ledger;
    let (inclusion, bytes) = ledger.transaction(&id)?.ok_or_else(|| Problem::not_committed(&id))?;
    let (_, body) = open(bytes.as_slice()).map_err(|error| ReadError(error.to_string()))?;
    let [InventoryChange::Purge(purge)] =
        InventoryChange::of_body(id, &body, inclusion.outcome.is_ok())[..]
    else {
        return Err(Problem::not_found(format!("transaction {id} is not a successful purge")));
    };
    let mut page = KeptRevisions::default();
    let Some(named) = ledger.private_record(&purge.record)? else { return Ok(page) };
    let tag = named.record.keyed.as_ref().and_then(PrivateEdit::tag);
    let Some((scope, tag)) = Scope::of(&named.record).zip(tag) else {
        page.erase.push(purge.record);
        return Ok(page);
    };

    let purges = match ledger.value_at(&Purges::state_key(&scope.record(tag)), inclusion.height)? {
        Some(value) => Purges::decode(&value).map_err(ReadError::from)?,
        None => Purges::complete(),
    };
    let state = ledger.state();
    for (read, revision) in
        TagTable::at(&state, Moment::LATEST).revisions_from(&scope, tag, from).enumerate()
    {
        let (entry, holders) = revision.map_err(ReadError::from)?;
        if read == PAGE {
            page.next = Some(entry.revision);
            break;
        }
        if purges.erases_held_by(&holders, own) {
            page.erase.push(entry.content().record);
        } else {
            page.keep.push(entry.content().record);
        }
    }
    Ok(page)
}
