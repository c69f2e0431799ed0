//! Lists the private contents that this node lacks, and those that it has. Neither list shows a key
//! or a field.

use std::time::Instant;

use actix_web::{HttpResponse, web};
use minidlt_logic::custody::Hosts;
use minidlt_logic::stores::VaultNotes as _;
use minidlt_protocol::{
    private::ContentId,
    registry::Role,
    types::{Hash, Identity, Name},
};
use minidlt_services::{messages::sync::Progress, recovery::RecoveryStage};
use minidlt_storage::vault::Loss;
use minidlt_wire::{
    InventoryItem, InventoryPage, InventoryQuery,
    limits::{PAGE_CONTENTS, PAGE_TIME},
};
use tokio::time::timeout;

use crate::{
    State,
    server::{
        auth::By,
        json::encode,
        parameters::{Query, wrong},
        problem::Problem,
        turns::in_turn,
    },
};

pub async fn missing(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<InventoryQuery>,
) -> Result<HttpResponse, Problem> {
    let only: Option<Name> = if is_own_admin(&state, &caller.identity) {
        None
    } else {
        Some(state.private.access(&caller.identity)?.view().organisation.clone())
    };
    let after = cursor(&query)?;
    let node = state.clone();
    let stage = stage(&state).await;
    in_turn(&state.pages, &caller.identity, move || {
        let ids = || Ok(node.api.vault.lacking(after.as_ref(), PAGE_CONTENTS)?);
        let page = page(&node, stage, ids, |item| {
            item.organisations.retain(|one| only.as_ref().is_none_or(|only| one == only));
            let loss = Loss::new(item.id, item.attachment.then_some(item.leaf));
            let own = only.as_ref().unwrap_or(&node.api.me.organisation);
            item.written_off = node.api.vault.is_accepted(&loss, own, &item.organisations)?;
            Ok(item.kind.is_none() || !item.organisations.is_empty())
        })?;
        encode(&page)
    })
    .await
}

pub async fn stored(
    state: web::Data<State>,
    By(caller): By,
    Query(query): Query<InventoryQuery>,
) -> Result<HttpResponse, Problem> {
    if !is_own_admin(&state, &caller.identity) {
        let own = &state.api.me.organisation;
        return Err(Problem::forbidden(format!(
            "this node lists its private contents only to admins of {own}"
        )));
    }
    let after = cursor(&query)?;
    let node = state.clone();
    let stage = stage(&state).await;
    in_turn(&state.pages, &caller.identity, move || {
        let vault = &node.api.vault;
        let ids = || Ok(vault.held(after.as_ref(), PAGE_CONTENTS)?);
        let mut page = page(&node, stage, ids, |item| {
            Ok(item.kind.is_some()
                && vault.is_intact(&ContentId { record: item.id, root: item.leaf })?)
        })?;

        if after.is_none() {
            page.proposals = own_proposals(&node);
        }
        encode(&page)
    })
    .await
}

/// The waiting proposals with a private record whose holders are all served by this node.
fn own_proposals(state: &State) -> Vec<Hash> {
    let mut proposals = state.api.proposals.inbox.store.now().all();
    proposals.retain(|proposal| {
        let records = proposal.transaction().private_records();
        proposal.waiting().is_some()
            && records.iter().any(|record| record.holders.iter().all(|one| state.api.serves(one)))
    });
    proposals.iter().map(|proposal| proposal.id()).collect()
}

fn is_own_admin(state: &State, caller: &Identity) -> bool {
    let own = &state.api.me.organisation;
    let registry = state.api.members.registry();
    caller.organisation == *own
        && registry.reader_at(caller, own).is_some_and(|user| user.roles.contains(&Role::Admin))
}

/// A node that is ready can fall behind, and searches its ledger again when a member moves in.
async fn stage(state: &State) -> RecoveryStage {
    let head = state.api.ledger.head().height;
    let mut searched = state.api.vault.searched();
    let is_searched =
        timeout(PAGE_TIME, searched.wait_for(|reached| *reached >= head)).await.is_ok();
    let reached = *searched.borrow();
    match *state.api.progress.borrow() {
        Progress::Behind { .. } => RecoveryStage::Blocks,
        _ if !is_searched => RecoveryStage::Search { reached, head },
        _ => state.api.members.recovery(),
    }
}

fn cursor(query: &InventoryQuery) -> Result<Option<ContentId>, Problem> {
    let Some(text) = &query.after else { return Ok(None) };
    let parse = |(record, root): (&str, &str)| {
        Some(ContentId { record: record.parse().ok()?, root: root.parse().ok()? })
    };
    text.split_once('.')
        .and_then(parse)
        .map(Some)
        .ok_or_else(|| wrong("after", text, "give `next` of the previous page").into())
}

fn page(
    state: &State,
    stage: RecoveryStage,
    ids: impl FnOnce() -> Result<Vec<ContentId>, Problem>,
    is_listed: impl Fn(&mut InventoryItem) -> Result<bool, Problem>,
) -> Result<InventoryPage, Problem> {
    // Read before the ids, so that those are at least as recent.
    let mut page = InventoryPage {
        recovering: (stage != RecoveryStage::Done).then(|| stage.to_string()),
        height: *state.api.vault.searched().borrow(),
        ..InventoryPage::default()
    };
    let mut sources = Hosts::new(&*state.api.ledger, state.api.members.registry());
    let began = Instant::now();
    for (id, count) in ids()?.iter().zip(1..) {
        if let Some(mut item) = describe(state, id, &mut sources)?
            && is_listed(&mut item)?
        {
            page.items.push(item);
        }
        if count == PAGE_CONTENTS || began.elapsed() > PAGE_TIME {
            page.next = Some(format!("{}.{}", id.record, id.root));
            break;
        }
    }
    Ok(page)
}

/// `None` if it is of a block that a restored ledger does not have.
fn describe(
    state: &State,
    id: &ContentId,
    sources: &mut Hosts<'_>,
) -> Result<Option<InventoryItem>, Problem> {
    let ledger = &state.api.ledger;
    let own = &state.api.me.organisation;
    let private = ledger.private_record(&id.record)?;
    let transaction = private.as_ref().map_or(id.record, |private| private.transaction);
    let Some(inclusion) = ledger.locate(&transaction)? else { return Ok(None) };
    let mut item = InventoryItem::new(id.record, id.root, inclusion.height);
    let Some(private) = private else { return Ok(Some(item)) };
    let recipients = state.api.vault.recipients(&id.record, &private.record)?;
    item.kind = Some(private.kind);
    item.attachment = id.root != private.record.root;
    item.record_type = private.record.record_type;
    item.sources = sources.of(&recipients)?.into_iter().filter(|source| source != own).collect();
    item.organisations = recipients.into_iter().filter(|one| state.api.serves(one)).collect();
    Ok(Some(item))
}
