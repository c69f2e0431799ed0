//! The events of one contract, block by block, as frames of an event stream.

use minidlt_protocol::{
    state::ExecutionResult,
    transaction::{id_of, open},
    types::{Height, Name},
};
use minidlt_storage::ledger::{ChangePosition, events_of};
use minidlt_wire::{ContractEvent, ContractEvents, limits::SCANNED_CALLS};

use crate::{
    State,
    server::{json::encode, problem::Problem},
};

/// Selects events: those of a contract, or only those with a certain name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Filter {
    pub contract: Name,
    /// `None` selects all events of the contract.
    pub event: Option<Name>,
}

/// The result of a search.
#[derive(Debug, PartialEq, Eq)]
pub struct Scan {
    /// Everything up to this height was searched. The stream continues after it.
    pub upto: Height,
    /// The events of the block at this height. `None` if no selected event was found.
    pub frame: Option<String>,
}

/// A frame which tells that there are no more events up to this height.
pub fn mark(filter: &Filter, height: Height) -> ContractEvents {
    ContractEvents { height, created: None, contract: filter.contract.clone(), events: vec![] }
}

/// Searches for the first block in `from..=head` with selected events. Stops earlier if the work
/// for one turn is done.
pub fn next(state: &State, filter: &Filter, from: Height, head: Height) -> Result<Scan, Problem> {
    let key = events_of(&filter.contract);
    let before = from.previous().map(|height| ChangePosition { height, position: u64::MAX });
    let mut places = state.api.ledger.history(&key, before, SCANNED_CALLS)?;
    let is_all = places.len() < SCANNED_CALLS;
    places.retain(|place| place.height <= head);
    let mut rest = places.as_slice();
    while let Some(first) = rest.first() {
        let count = rest.iter().take_while(|place| place.height == first.height).count();
        let (block, after) = rest.split_at(count);
        let is_cut = after.is_empty() && !is_all;
        // The list was cut off within this block, which may have more calls.
        let all = if is_cut { all_of(state, &key, first.height)? } else { block.to_vec() };
        let frame = frame(state, filter, first.height, &all)?;
        if frame.is_some() || is_cut {
            return Ok(Scan { upto: first.height, frame });
        }
        rest = after;
    }
    Ok(Scan { upto: head, frame: None })
}

/// All calls of one block that emitted events: at most as many as it has transactions.
fn all_of(state: &State, key: &[u8], height: Height) -> Result<Vec<ChangePosition>, Problem> {
    let mut all = Vec::new();
    let mut after = height.previous().map(|height| ChangePosition { height, position: u64::MAX });
    loop {
        let more = state.api.ledger.history(key, after, SCANNED_CALLS)?;
        let is_last = more.len() < SCANNED_CALLS || more.iter().any(|place| place.height != height);
        all.extend(more.into_iter().filter(|place| place.height == height));
        after = all.last().copied().or(after);
        if is_last {
            return Ok(all);
        }
    }
}

fn frame(
    state: &State,
    filter: &Filter,
    height: Height,
    places: &[ChangePosition],
) -> Result<Option<String>, Problem> {
    let outline = state.api.ledger.outline(height)?;
    let outline = outline.ok_or_else(|| Problem::internal(format!("block {height} is missing")))?;
    let mut events = Vec::new();
    for place in places {
        let of_call = emitted(state, *place).map_err(|reason| {
            log::error!(
                contract:% = filter.contract, height = height.get(), error = reason;
                "events of contract {}: block {height}: {reason}", filter.contract
            );
            Problem::internal(format!("the events of block {height} do not read"))
        })?;
        events.extend(
            of_call
                .into_iter()
                .filter(|one| filter.event.as_ref().is_none_or(|name| *name == one.event.name)),
        );
    }
    let created = Some(outline.header.created);
    (!events.is_empty())
        .then(|| encode(&ContractEvents { created, events, ..mark(filter, height) }))
        .transpose()
}

/// The events of one transaction.
fn emitted(state: &State, place: ChangePosition) -> Result<Vec<ContractEvent>, String> {
    let position = place.position;
    let bytes = state.api.ledger.transaction_at(place).map_err(|error| error.to_string())?;
    let bytes = bytes.ok_or_else(|| format!("there is no transaction {position}"))?;
    let (signed, body) = open(bytes.as_slice()).map_err(|error| error.to_string())?;
    let transaction = id_of(&body.network, &signed.body);
    let located = state.api.ledger.locate(&transaction).map_err(|error| error.to_string())?;
    let Some(ExecutionResult::Returned(returned)) = located.map(|located| located.outcome) else {
        return Err(format!("transaction {transaction} is not indexed as one that returned"));
    };
    let events = returned.events.into_iter();
    Ok(events
        .map(|event| ContractEvent { transaction, position, author: body.author.clone(), event })
        .collect())
}
