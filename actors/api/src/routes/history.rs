//! The history of an entry of the registry, or of a key of a contract: who changed it, when and
//! how.

use std::str::FromStr;

use actix_web::{HttpResponse, web};
use minidlt_protocol::{
    registry::EntryKey,
    transaction::{id_of, open, readable},
    types::Height,
};
use minidlt_storage::ledger::{ChangePosition, reader::ReadError};
use minidlt_wire::{Changes, HistoricChange, HistoryQuery, StateValue, limits::PAGE_CHANGES};
use serde_json::Value;

use super::registry::EntryPath;
use crate::{
    State,
    server::{
        auth::{By, Caller},
        json::encode,
        parameters::{Query, page_limit},
        problem::Problem,
        turns::in_turn,
    },
};

pub async fn get(
    state: web::Data<State>,
    By(caller): By,
    EntryPath(key): EntryPath,
    Query(query): Query<HistoryQuery>,
) -> Result<HttpResponse, Problem> {
    let head = state.api.members.head().height;
    let registry = state.api.members.registry();
    // Entries are never removed, so an entry that is missing now has no history. Proposed contracts
    // that were withdrawn are the only exception.
    if registry.encoded(&key).is_none() {
        return Err(Problem::not_found(format!("the ledger has no {key} as of block {head}")));
    }
    respond(&state, &caller, key.to_string(), query).await
}

/// Responds with a page of the changes of a key of the state.
pub async fn respond(
    state: &web::Data<State>,
    caller: &Caller,
    key: String,
    query: HistoryQuery,
) -> Result<HttpResponse, Problem> {
    let limit = page_limit(query.limit, PAGE_CHANGES, PAGE_CHANGES)?;
    let after =
        query.after.map(|text| text.parse::<Cursor>()).transpose()?.map(|Cursor(place)| place);
    // Each change is looked up in its block, so a page takes as long as a page of blocks.
    let reading = state.clone();
    in_turn(&state.pages, &caller.identity, move || page(&reading, &key, after, limit)).await
}

fn page(
    state: &State,
    key: &str,
    after: Option<ChangePosition>,
    limit: usize,
) -> Result<String, Problem> {
    // One more than needed. It shows whether there is a next page, and whether the last change on
    // this page is the last one in its block.
    let places = state.api.ledger.history(key.as_bytes(), after, limit + 1)?;
    let of_contract = EntryKey::of_bytes(key.as_bytes()).is_none();
    if places.is_empty() && after.is_none() && of_contract {
        let head = state.api.ledger.head().height;
        return Err(Problem::not_found(format!("nothing was ever under {key} as of block {head}")));
    }
    let change = |(at, &place): (usize, &ChangePosition)| {
        let is_last = places.get(at + 1).is_none_or(|next| next.height != place.height);
        let has_value = of_contract && is_last;
        let value = has_value
            .then(|| state.api.ledger.value_at(key.as_bytes(), place.height))
            .transpose()?;
        entry(state, place, value.map(StateValue::from))
            .map_err(|reason| broken(key, place, &reason))
    };
    let changes: Vec<_> =
        places.iter().take(limit).enumerate().map(change).collect::<Result<_, _>>()?;
    let next = places.get(limit).and(places.get(limit - 1)).map(|last| Cursor(*last).to_string());
    encode(&Changes { key: key.into(), changes, next })
}

fn entry(
    state: &State,
    place: ChangePosition,
    value: Option<StateValue>,
) -> Result<HistoricChange<Value>, String> {
    let unread = |error: ReadError| error.to_string();
    let outline =
        state.api.ledger.outline(place.height).map_err(unread)?.ok_or("its block is missing")?;
    let bytes = state
        .api
        .ledger
        .transaction_at(place)
        .map_err(unread)?
        .ok_or("there is no such transaction")?;
    let (signed, body) = open(bytes.as_slice()).map_err(|error| error.to_string())?;
    Ok(HistoricChange {
        height: place.height,
        position: place.position,
        created: outline.header.created,
        id: id_of(&body.network, &signed.body),
        author: body.author,
        endorsers: signed.endorsements.into_iter().map(|one| one.endorser).collect(),
        operation: readable(&body.operation).map_err(|error| error.to_string())?,
        value,
    })
}

fn broken(key: &str, ChangePosition { height, position }: ChangePosition, reason: &str) -> Problem {
    log::error!(
        height = height.get(),
        error = reason;
        "history of {key}: transaction {position} of block {height}: {reason}"
    );
    Problem::internal(format!("the history of {key} does not read"))
}

/// The place of the last change on the page before, written `HEIGHT.POSITION`.
struct Cursor(ChangePosition);

impl std::fmt::Display for Cursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}", self.0.height, self.0.position)
    }
}

impl FromStr for Cursor {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.split_once('.').and_then(|(height, position)| {
            Some(ChangePosition {
                height: Height::new(height.parse().ok()?),
                position: position.parse().ok()?,
            })
        });
        let wrong = || {
            Problem::bad_request(format!("after={text:.40}: give the 'next' of the page before"))
        };
        parts.map(Self).ok_or_else(wrong)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_cursor_round_trips_through_text() {
        let place = ChangePosition { height: Height::new(7), position: 12 };
        assert_eq!(Cursor(place).to_string(), "7.12");
        assert_eq!("7.12".parse::<Cursor>().map(|Cursor(found)| found).ok(), Some(place));
        for bad in ["", "7", "7.", ".1", "7.1.2", "-1.0", "7,1", "99999999999999999999.0"] {
            assert!(bad.parse::<Cursor>().is_err(), "{bad}");
        }
    }
}
