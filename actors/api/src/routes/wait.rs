//! Waits until transactions are committed. A new head wakes it, there is no polling. One deadline
//! limits the whole wait.

use std::{collections::BTreeMap, time::Duration};

use actix_web::web;
use minidlt_protocol::types::{Hash, Height, Identity};
use minidlt_services::private_records::Access;
use minidlt_storage::ledger::reader::Inclusion;
use minidlt_wire::{SubmitQuery, limits::COMMITTED_WAIT};
use tokio::time::Instant;

use crate::{State, blocking, server::problem::Problem};

/// Limit: the time to wait for a commit if the caller gives none. Then the answer is 202.
const DEFAULT_WAIT: Duration = Duration::from_secs(5);

/// Whether to simulate only, and submit nothing.
pub fn is_simulation(query: &SubmitQuery) -> Result<bool, Problem> {
    match query {
        SubmitQuery { simulate: true, wait: None, timeout: None } => Ok(true),
        SubmitQuery { simulate: true, .. } => {
            Err(Problem::bad_request("simulate=true with wait: there is no commit"))
        }
        SubmitQuery { simulate: false, .. } => Ok(false),
    }
}

/// The time to wait. `None` if the caller does not want to wait.
pub fn time(query: &SubmitQuery, longest: Duration) -> Result<Option<Duration>, Problem> {
    match (query.wait.as_deref(), &query.timeout) {
        (None, None) => Ok(None),
        (None, Some(_)) => Err(Problem::bad_request("timeout without wait=committed")),
        (Some("committed"), None) => Ok(Some(DEFAULT_WAIT.min(longest))),
        (Some("committed"), Some(text)) => match duration(text) {
            Some(time) if time <= longest => Ok(Some(time)),
            Some(_) => Err(Problem::bad_request(format!(
                "timeout={text}: at most {} s",
                longest.as_secs()
            ))),
            None => Err(Problem::bad_request(format!("timeout={text}: say it like 5s or 500ms"))),
        },
        (Some(other), _) => {
            Err(Problem::bad_request(format!("wait={other}: only 'committed' can be waited for")))
        }
    }
}

fn duration(text: &str) -> Option<Duration> {
    if let Some(millis) = text.strip_suffix("ms") {
        return millis.parse().ok().map(Duration::from_millis);
    }
    text.strip_suffix('s').unwrap_or(text).parse().ok().map(Duration::from_secs)
}

type Places = BTreeMap<Hash, Inclusion>;

/// Waits up to `time` until all transactions are committed. Returns the places of those that are.
pub async fn committed(
    state: &web::Data<State>,
    ids: Vec<Hash>,
    time: Duration,
) -> Result<Places, Problem> {
    until_found(state, ids, time, |_, id| Ok(id)).await
}

/// Waits a moment for a transaction or a private record, of whose commit another node may have told
/// the caller.
pub async fn known(state: &web::Data<State>, id: Hash) -> Result<(), Problem> {
    until_found(state, vec![id], COMMITTED_WAIT, transaction_of).await.map(drop)
}

/// Waits a moment for the block at `height`. The caller reports it if the block does not come.
pub async fn block(state: &State, height: Height) {
    let mut heads = state.api.ledger.heads();
    drop(tokio::time::timeout(COMMITTED_WAIT, heads.wait_for(|head| head.height >= height)).await);
}

/// The caller's right to see private records. Waits a moment if the transaction is not committed
/// here yet.
pub async fn access(
    state: &web::Data<State>,
    caller: &Identity,
    id: Hash,
) -> Result<Access, Problem> {
    let access = state.private.access(caller)?;
    known(state, id).await?;
    Ok(access)
}

/// The batch that has the private record with this id. Any other id is returned as it is.
pub fn transaction_of(state: &State, id: Hash) -> Result<Hash, Problem> {
    let ledger = &state.api.ledger;
    let private = if ledger.locate(&id)?.is_some() { None } else { ledger.private_record(&id)? };
    Ok(private.map_or(id, |private| private.transaction))
}

/// Gives the transaction that an id stands for.
type Resolver = fn(&State, Hash) -> Result<Hash, Problem>;

async fn until_found(
    state: &web::Data<State>,
    ids: Vec<Hash>,
    time: Duration,
    resolve: Resolver,
) -> Result<Places, Problem> {
    let deadline = Instant::now() + time;
    let mut found = Places::new();
    let mut missing = ids;
    let mut heads = state.api.ledger.heads();
    while !missing.is_empty() {
        // Mark the head as seen before the lookup, so that a block committed meanwhile wakes this
        // task again.
        heads.borrow_and_update();
        let node = state.clone();
        (found, missing) = blocking(move || look(&node, found, missing, resolve)).await?;
        if missing.is_empty() || Instant::now() >= deadline {
            break;
        }
        tokio::select! {
            changed = heads.changed() => if changed.is_err() { break },
            () = tokio::time::sleep_until(deadline) => break,
            () = state.closed() => break,
        }
    }
    Ok(found)
}

/// How long a proof waits for the block that certifies the last one.
const CERTIFIED_WAIT: Duration = Duration::from_secs(2);

/// Waits until the present state can be proven. A header certifies the state before its own block,
/// so after a change, this takes one block more.
pub async fn certified(state: &web::Data<State>) {
    let mut heads = state.api.ledger.heads();
    let version = heads.borrow_and_update().state_version;
    tokio::select! {
        _ = heads.wait_for(|head| head.certified_version >= version) => {}
        () = tokio::time::sleep(CERTIFIED_WAIT) => {}
        () = state.closed() => {}
    }
}

/// Looks up each missing transaction once. Returns all that were found so far, and those still
/// missing.
fn look(
    state: &State,
    mut found: Places,
    missing: Vec<Hash>,
    resolve: Resolver,
) -> Result<(Places, Vec<Hash>), Problem> {
    // A block is in the database a moment before it is the head. Until then, the next request would
    // not see its effects.
    let head = state.api.ledger.head().height;
    let mut still_missing = Vec::new();
    for id in missing {
        match state
            .api
            .ledger
            .locate(&resolve(state, id)?)?
            .filter(|located| located.height <= head)
        {
            Some(located) => drop(found.insert(id, located)),
            None => still_missing.push(id),
        }
    }
    Ok((found, still_missing))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_timeout_accepts_seconds_and_milliseconds() {
        let cases = [("5s", 5_000), ("500ms", 500), ("5", 5_000), ("0s", 0)];
        for (text, millis) in cases {
            assert_eq!(duration(text), Some(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "s", "-1s", "1m", "99999999999999999999s", "1.5s"] {
            assert_eq!(duration(text), None, "{text}");
        }
    }
}
