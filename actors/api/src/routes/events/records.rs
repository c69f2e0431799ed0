//! The revisions of the records of one type, block by block, as frames of an event stream.

use minidlt_logic::reads::records::type_named;
use minidlt_protocol::{
    keyed::Edit,
    transaction::{id_of, open},
    types::{Height, Name},
};
use minidlt_services::private_records::Access;
use minidlt_storage::ledger::reader::ReadError;
use minidlt_wire::{
    Gaps, RecordEvent, RecordEvents,
    conditions::{Condition, meets},
};

use super::contract::Scan;
use crate::{
    State,
    routes::contents,
    server::{json::encode, problem::Problem},
};

/// Limit: private contents in a frame of revisions, with those that they replace. Further ones are
/// listed by id.
const FRAME_CONTENT_BYTES: usize = 16 << 20;

/// A frame which tells that there are no more revisions up to this height.
pub fn mark(record_type: &Name, height: Height) -> RecordEvents {
    RecordEvents {
        height,
        created: None,
        record_type: record_type.clone(),
        revisions: vec![],
        omitted: vec![],
    }
}

/// Looks at the first block in `from..=head` that may have revisions. `None` while this node is
/// still fetching private ones. With `is_overdue`, it does not wait for those that its organisation
/// only reads. It never waits for a record that is written off.
pub fn next(
    state: &State,
    record_type: &Name,
    conditions: &[Condition],
    access: Option<&Access>,
    from: Height,
    head: Height,
    is_overdue: bool,
) -> Result<Option<Scan>, Problem> {
    let height = state.api.index.next_block_of(record_type, from)?;
    if height > head {
        return Ok(Some(Scan { upto: head, frame: None }));
    }
    let ledger = &state.api.ledger;
    let is_without = ledger.recent(height).is_some_and(|block| {
        block
            .transactions
            .iter()
            .all(|transaction| !transaction.effect.kind().record_types().contains(&record_type))
    });
    if is_without {
        return Ok(Some(Scan { upto: height, frame: None }));
    }
    let block = ledger
        .block(height)?
        .ok_or_else(|| Problem::internal(format!("block {height} is missing")))?;
    let registry = state.api.members.registry();
    let mut revisions = Vec::new();
    let (_, rules) = type_named(record_type, &registry)?;
    let mut omitted = Vec::new();
    let mut size = 0;
    let is_wanted = |made: &RecordEvent| meets(conditions, &made.content);
    for (bytes, position) in block.transactions.iter().zip(0..) {
        let broken = |reason: &dyn std::fmt::Display| {
            ReadError(format!("transaction {height}.{position}: {reason}"))
        };
        let (signed, body) = open(bytes.as_slice()).map_err(|error| broken(&error))?;
        if !body.operation.kind().record_types().contains(&record_type) {
            continue;
        }
        let id = id_of(&body.network, &signed.body);
        if !ledger.outcomes(&[id])?.iter().all(|outcome| outcome.is_ok()) {
            continue;
        }
        let event = |edit: &Edit| RecordEvent::of(edit, rules, (id, position, &body));
        for edit in body.operation.edits().iter().filter(|edit| edit.record_type == *record_type) {
            let made = event(edit).ok_or_else(|| broken(&"an edit does not read"))?;
            revisions.extend(is_wanted(&made).then_some(made));
        }
        let Some(access) = access else { continue };
        let records = body
            .operation
            .private_ids(id)
            .filter(|(_, one)| one.record_type.as_ref() == Some(record_type));
        for (id, private) in records.filter(|(_, one)| !one.is_secret()) {
            if size >= FRAME_CONTENT_BYTES {
                if access.view().receives(&id, private)? {
                    omitted.push(id);
                }
                continue;
            }
            let mut gaps = Gaps::default();
            let held = contents::read(state, access, (id, private), true, &mut gaps)?;
            if !gaps.is_empty() {
                if !gaps.is_complete()
                    && (!is_overdue || private.holders.contains(access.view().organisation))
                {
                    return Ok(None);
                }
                omitted.push(id);
            }
            let bytes = held.as_ref().map_or(0, contents::size);
            if let Some(made) =
                held.and_then(|held| event(&held.into_edit(private)?)).filter(is_wanted)
            {
                size += bytes;
                revisions.push(made.with_private(id, private));
            }
        }
    }
    if let Some(access) = access {
        revisions.iter().flat_map(|made| &made.private_id).for_each(|id| access.log(id));
    }
    let has_any = !(revisions.is_empty() && omitted.is_empty());
    let frame = RecordEvents {
        created: Some(block.header.created),
        revisions,
        omitted,
        ..mark(record_type, height)
    };
    Ok(Some(Scan { upto: height, frame: has_any.then(|| encode(&frame)).transpose()? }))
}
