//! The API routes that the client core and the simulator request. None waits: nothing arrives
//! during a request.

use minidlt_logic::reads::{
    self, Reader, Reading,
    balances::BalanceRequest,
    cursor::as_of,
    gaps::Attempt,
    history::HistoryRequest,
    parameters::{self, part, query},
    private_books::{KnownAccounts, check_followed},
    query_string::{self, take},
    record::Target,
    records::ListRequest,
    registry,
};
use minidlt_protocol::{
    registry::EntryKey,
    state,
    types::{Identity, Name},
};
use minidlt_wire::{Balances, Completeness, OneRecordQuery, RecordQuery, WithGaps};
use serde::Serialize;
use serde_json::Value;

use super::proposals;
use crate::{
    error::{Error, Result},
    network::{Cover, Gateway, Network},
};

/// Answers a user's request with JSON. `target` is the path with its query string.
pub(super) fn answer(
    network: &Network,
    gateway: &Gateway,
    user: &Identity,
    target: &str,
    body: Option<String>,
) -> Result<String> {
    let member = &user.organisation;
    let node = network.node_at(gateway, member)?;

    let (path, text) = target.split_once('?').unwrap_or((target, ""));
    let (completeness, text) = take_completeness(text)?;
    let chain = &network.chain;
    let page_size = network.page_size;

    match path.trim_start_matches("/v1/").split('/').collect::<Vec<_>>()[..] {
        ["record-types"] => encode(network.read(gateway, user, |reader| {
            registry::record_types(reader.node, member, &network.signed_types(node, member))
        })?),
        // No empty block follows a change here, so the latest state counts as certified.
        ["record-types", name] => {
            let key = EntryKey::RecordType(part("record_type", name)?);
            let value =
                state::value(&*chain.state, chain.head.state_version, key.to_string().as_bytes())?;
            encode(registry::entry(&key, chain.head.height, value)?)
        }
        ["record-types", name, "versions", at] => encode(registry::type_version(
            &part("record_type", name)?,
            part("at", at)?,
            &chain.registry,
        )?),
        ["record-types", name, "compare"] => {
            let rows = parameters::json(body.unwrap_or_default().as_bytes())?;
            let name = part("name", name)?;
            encode(network.compare(gateway, user, &name, rows, &query(&text)?, Cover::Previewed)?)
        }
        ["records", name] => encode(network.read(gateway, user, |reader| {
            let mut request = ListRequest::parse(reader, name, &text)?;
            request.limit = request.limit.min(page_size);
            admit(request.page(reader)?, reader, completeness)
        })?),
        ["records", name, key] => encode(network.read(gateway, user, |reader| {
            let OneRecordQuery { height, time, holders, private } = query(&text)?;
            let path = (name.into(), key.into());
            let target = Target::parse(reader, path, holders.as_deref(), private)?;
            target.get(reader, as_of(chain, RecordQuery { height, time })?, time.is_some())
        })?),
        ["records", name, key, "history"] => encode(network.read(gateway, user, |reader| {
            let request = HistoryRequest::parse(reader, (name.into(), key.into()), &text)?;
            admit(request.page(reader)?, reader, completeness)
        })?),
        ["organisations"] => encode(registry::organisations(&chain.registry)),
        ["books"] => encode(registry::books(&chain.registry)),
        ["books", name, "balances"] => {
            encode(network.read(gateway, user, |reader| balances(reader, name, &text, page_size))?)
        }
        ["proposals"] => {
            let folder = take(&text, "folder").map(|(folder, _)| folder);
            encode(proposals::list(network, gateway, user, folder.as_deref())?)
        }
        ["proposals", id] => {
            let may_have_ended = take(&text, "ended").is_some();
            encode(proposals::find(network, gateway, user, &part("id", id)?, may_have_ended)?)
        }
        _ => Err(Error::fault(format!("the sandbox has no route {path}"))),
    }
}

impl Network {
    /// Answers a user's `GET` at the node that serves a member.
    pub fn get(&self, member: &Name, user: &Identity, target: &str) -> Result<Value> {
        let text = answer(self, &Gateway::Of(member.clone()), user, target, None)?;
        serde_json::from_str(&text).map_err(Error::fault)
    }
}

/// Refuses an answer that lacks more than its caller accepts.
fn admit<T>(
    reading: Reading<T>,
    reader: &Reader<'_>,
    completeness: Completeness,
) -> reads::Result<WithGaps<T>> {
    let Attempt { answer, missing, .. } = reading.sort(reader, completeness)?;
    Ok(completeness.admit(answer, missing)?)
}

fn balances(
    reader: &Reader<'_>,
    book: &str,
    query_string: &str,
    page_size: usize,
) -> reads::Result<Balances> {
    let node = reader.node;
    let mut request = BalanceRequest::parse(&node.registry, book, query(query_string)?)?;
    request.limits.rows = request.limits.rows.min(page_size);

    let pages = request.pages(node.ledger, query_string)?;
    let Some(keeper) = request.book.keeper.clone() else {
        return request.page(reader, &pages, None);
    };

    reader.check_access()?;
    check_followed(node, &keeper)?;
    let name = request.name.clone();
    let accounts =
        node.bookkeeping(|books| KnownAccounts::read(books, reader.organisation(), name, keeper))?;
    request.page(reader, &pages, Some(&accounts))
}

/// Returns what a request accepts, and the rest of its query string.
fn take_completeness(text: &str) -> Result<(Completeness, String)> {
    let mut text = text.to_owned();
    let completeness = query_string::completeness(|name| {
        let Some((value, rest)) = take(&text, name) else { return Ok(None) };
        text = rest;
        Ok(Some(value))
    })?;
    Ok((completeness, text))
}

fn encode(answer: impl Serialize) -> Result<String> {
    serde_json::to_string(&answer).map_err(Error::fault)
}
