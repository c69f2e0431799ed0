//! The revisions of the records of one type, block by block, as frames of an event stream.

use minidlt_protocol::{
    keyed::Edit,
    transaction::{Operation, id_of, open},
    types::{Height, Name},
};
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{
    RecordEvent, RecordEvents,
    conditions::{Condition, meets},
};

use super::contract::Scan;
use crate::{
    State,
    routes::records::type_named,
    server::{json::encode, problem::Problem},
};

/// A frame which tells that there are no more revisions up to this height.
pub fn mark(record_type: &Name, height: Height) -> RecordEvents {
    RecordEvents { height, created: None, record_type: record_type.clone(), revisions: vec![] }
}

/// Looks at the first block in `from..=head` that may have revisions.
pub fn next(
    state: &State,
    record_type: &Name,
    conditions: &[Condition],
    from: Height,
    head: Height,
) -> Result<Scan, Problem> {
    let height = state.api.index.next_block_of(record_type, from)?;
    if height > head {
        return Ok(Scan { upto: head, frame: None });
    }
    let ledger = &state.api.ledger;
    let is_without = ledger.recent(height).is_some_and(|block| {
        block.transactions.iter().all(|transaction| !transaction.effect.kind().record_types().contains(&record_type))
    });
    if is_without {
        return Ok(Scan { upto: height, frame: None });
    }
    let block = ledger.block(height)?.ok_or_else(|| Problem::internal(format!("block {height} is missing")))?;
    let (registry, mut revisions) = (state.api.members.registry(), Vec::new());
    let (_, rules) = type_named(record_type, &registry)?;
    for (bytes, position) in block.transactions.iter().zip(0..) {
        let broken = |reason: &dyn std::fmt::Display| ReadError(format!("transaction {height}.{position}: {reason}"));
        let (signed, body) = open(bytes.as_slice()).map_err(|error| broken(&error))?;
        let Operation::Revise(edits) = &body.operation else { continue };
        let edits: Vec<&Edit> = edits.iter().filter(|edit| edit.record_type == *record_type).collect();
        let id = id_of(&body.network, &signed.body);
        if edits.is_empty() || !ledger.outcomes(&[id])?.iter().all(|outcome| outcome.is_ok()) {
            continue;
        }
        for edit in edits {
            let made =
                RecordEvent::of(edit, rules, (id, position, &body)).ok_or_else(|| broken(&"an edit does not read"))?;
            revisions.extend(meets(conditions, &made.content).then_some(made));
        }
    }
    let frame = RecordEvents { created: Some(block.header.created), revisions, ..mark(record_type, height) };
    Ok(Scan { upto: height, frame: (!frame.revisions.is_empty()).then(|| encode(&frame)).transpose()? })
}
