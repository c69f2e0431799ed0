//! Gives an answer whole, or refuses it. [`minidlt_wire::Completeness`] has the decision. This finds
//! its facts, and first waits for private records that are on their way.

use std::{sync::Arc, time::Duration};

use actix_web::web;
use minidlt_logic::access::AccessRefusal;
use minidlt_logic::stores::VaultNotes as _;
use minidlt_protocol::types::{Height, Identity};
use minidlt_storage::{index::PrivateSource, vault::ARRIVAL_MILLIS};
use minidlt_wire::{Completeness, Gap, MissingRecords, WithGaps};
use tokio::time::sleep;

use crate::{
    State,
    server::{
        problem::Problem,
        turns::{Turns, made_in_turn},
    },
};

/// The pauses after which an answer that lacks private records is read again. They add up to about
/// [`ARRIVAL_MILLIS`].
const PAUSES_MILLIS: [u64; 6] = [50, 100, 200, 400, 800, 1_500];
/// The same if it lacks only undelivered records. Any member can cause those, so the wait is short.
const READER_PAUSES_MILLIS: [u64; 1] = [250];

/// An answer as the node has read it, with what the reading did not find.
pub struct Reading<T> {
    pub answer: T,
    /// Records of later blocks than this cannot change the answer.
    pub height: Height,
    pub gaps: Vec<Gap>,
    /// How many records could not be read, although no gap can be named.
    pub unnamed: usize,
    /// Whether private records were left out, because this node does not show them to the caller.
    pub hidden: bool,
}

impl<T> Reading<T> {
    pub fn new(answer: T, height: Height, private: Option<&PrivateSource<'_>>) -> Self {
        let gaps = private.map(PrivateSource::named_gaps).unwrap_or_default();
        let unnamed = private.map_or(0, PrivateSource::unnamed_gaps);
        Self { answer, height, gaps, unnamed, hidden: false }
    }
}

/// A [`Reading`] whose gaps are sorted.
struct Attempt<T> {
    answer: T,
    missing: MissingRecords,
    /// The pauses after which it is worth reading again, counted from the first attempt.
    pauses_millis: &'static [u64],
}

/// Reads an answer on a blocking thread, again if it lacks records that may be about to arrive.
/// Refuses it if it then lacks more than its caller accepts.
pub async fn answer<T: Send + 'static>(
    state: &web::Data<State>,
    turns: &Turns,
    caller: &Identity,
    completeness: Completeness,
    read: impl Fn(&State) -> Result<Reading<T>, Problem> + Send + Sync + 'static,
) -> Result<WithGaps<T>, Problem> {
    let read = Arc::new(read);
    let mut retries = 0;
    loop {
        let node = state.clone();
        let user = caller.clone();
        let read = read.clone();
        let attempt = move || sort(&node, &user, completeness, read(&node)?);
        let Attempt { answer, missing, pauses_millis } =
            made_in_turn(turns, caller, attempt).await?;

        if completeness == Completeness::Whole
            && let Some(millis) = pauses_millis.get(retries)
        {
            sleep(Duration::from_millis(*millis)).await;
            retries += 1;
            continue;
        }
        return Ok(completeness.admit(answer, missing)?);
    }
}

fn sort<T>(
    state: &State,
    caller: &Identity,
    completeness: Completeness,
    reading: Reading<T>,
) -> Result<Attempt<T>, Problem> {
    let Reading { answer, height, gaps, unnamed, hidden } = reading;
    let api = &state.api;
    let own = &caller.organisation;

    let mut missing = MissingRecords::default();
    let mut newest = Height::GENESIS;
    for gap in gaps {
        let Some(committed) = api.ledger.private_record(&gap.private_id)? else { continue };
        let located = api.ledger.locate(&committed.transaction)?;
        let block = located.map_or(Height::GENESIS, |located| located.height);

        // The index forgets a purged record a moment after the vault does.
        if block > height || api.vault.is_purged_for(&gap.private_id, own)? {
            continue;
        }
        if !gap.written_off {
            newest = newest.max(block);
        }
        missing.add(gap, &committed.record, own);
    }
    missing.gaps.missing = missing.gaps.missing.max(unnamed);

    // What the caller may not read is no gap. But a load must know that it has not seen all keys.
    missing.gaps.hidden =
        hidden && (completeness == Completeness::WithGaps || is_served_elsewhere(state, caller));

    let pauses_millis: &[u64] = if missing.gaps.missing > 0 {
        &PAUSES_MILLIS
    } else if is_recent(state, newest)? {
        &READER_PAUSES_MILLIS
    } else {
        &[]
    };
    Ok(Attempt { answer, missing, pauses_millis })
}

/// Whether other nodes than this one show private records to the caller's organisation.
pub fn is_served_elsewhere(state: &State, caller: &Identity) -> bool {
    let registry = state.api.members.registry();
    matches!(state.private.access(caller), Err(AccessRefusal::OtherOrganisation(_)))
        && registry.active_nodes_of(registry.host_of(&caller.organisation)) > 0
}

/// Whether the private records of a block may still be on their way.
fn is_recent(state: &State, block: Height) -> Result<bool, Problem> {
    if block == Height::GENESIS {
        return Ok(false);
    }
    let created = state.api.ledger.moment(block)?.created;
    Ok(state.api.members.ledger_clock().now < created.plus_millis(ARRIVAL_MILLIS))
}
