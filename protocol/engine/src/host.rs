//! The host interface: the functions that a module may import. `README.md` of this crate describes
//! what each of them does.
//!
//! Every pointer and length is checked before it is used. Fuel is charged before the work if the
//! cost is known by then. So a call that runs out of fuel has done at most one piece of work too
//! much.
//!
//! A call reads and writes through an *overlay*: the stored state, together with the writes of
//! earlier transactions in the block and of the call itself.

use std::sync::Arc;

use serde::Serialize;
use wasmtime::{Caller, Linker, Memory, ResourceLimiter};

use super::{
    keyed,
    overlay::{Overlay, PageLimits, is_key},
    records::CommittedTransaction,
};
use minidlt_core::{
    codec,
    content::Content,
    limits::contracts::{
        BYTES_PER_FUEL, FUEL_PER_BALANCE, FUEL_PER_GET, FUEL_PER_HOST_CALL, FUEL_PER_KEPT_BYTE,
        FUEL_PER_KEYED_RECORD, FUEL_PER_RECORD, FUEL_PER_RECORD_BYTE, FUEL_PER_WRITE,
        MAX_EVENT_BYTES, MAX_EVENTS, MAX_KEY_BYTES, MAX_OUTPUT_BYTES, MAX_RECORD_LOOKS,
        MAX_TABLE_ELEMENTS, MAX_VALUE_BYTES, MAX_WRITES, MAX_WRITTEN_BYTES,
    },
    types::{Hash, Height, MAX_NAME_CHARS, Name, Timestamp},
};
use minidlt_rules::{
    books::BalanceId,
    contract::Stop,
    keyed::{MAX_RECORD_KEY_BYTES, Moment, RecordId, RecordTable},
    result::Event,
    transaction::{Operation, id_of, open},
};
use minidlt_state::StateError;
use minidlt_wasm::INTERFACE;

/// Returned if there is no value or record, or if the buffer is too small for the first two numbers
/// of a range.
const NONE: i32 = -1;

/// What a call can learn about itself.
#[derive(Debug, Clone)]
pub struct Context {
    /// The arguments and the caller, both as JSON text.
    pub input: Arc<str>,
    pub caller: Arc<str>,
    pub transaction: Hash,
    pub height: Height,
    pub time: Timestamp,
    /// The last block whose records can be read.
    pub head: Moment,
    pub may_write: bool,
}

/// The state of the host during a call.
pub struct Host {
    pub context: Context,
    /// The prefix of the contract's keys.
    pub prefix: Vec<u8>,
    pub overlay: Overlay,
    pub events: Vec<Event>,
    pub output: Option<String>,
    pub memory: Option<Memory>,
    /// Most bytes of memory that the module may have.
    pub memory_limit: usize,
    /// Bytes written so far.
    pub written: usize,
    /// The last record that was read, and how many were read.
    pub record: Option<(Hash, Option<Arc<str>>)>,
    pub record_looks: usize,
    /// The last record that was read by its key. A module with too small a buffer asks twice, and
    /// pays once.
    pub keyed_record: Option<(RecordId, Option<Arc<str>>)>,
}

/// A module gets memory up to its own maximum and our limit, which are the same on every node. If
/// the node does not have that memory, this is an error of the node. The contract must not notice
/// it.
impl ResourceLimiter for Host {
    fn memory_growing(
        &mut self,
        _: usize,
        desired: usize,
        declared: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(desired <= self.memory_limit && declared.is_none_or(|most| desired <= most))
    }

    fn memory_grow_failed(&mut self, error: wasmtime::Error) -> wasmtime::Result<()> {
        Err(unreadable(StateError(format!(
            "a contract's memory cannot grow on this node: {error}"
        ))))
    }

    fn table_growing(
        &mut self,
        _: usize,
        desired: usize,
        _: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(desired as u64 <= MAX_TABLE_ELEMENTS)
    }
}

type Call<'a> = Caller<'a, Host>;
type HostResult<T> = wasmtime::Result<T>;

/// Adds the interface to a linker.
pub fn link(linker: &mut Linker<Host>) -> HostResult<()> {
    linker.func_wrap(INTERFACE, "input", |mut call: Call<'_>, ptr: u32, cap: u32| {
        let input = call.data().context.input.clone();
        give(&mut call, input.as_bytes(), ptr, cap)
    })?;
    linker.func_wrap(INTERFACE, "caller", |mut call: Call<'_>, ptr: u32, cap: u32| {
        let caller = call.data().context.caller.clone();
        give(&mut call, caller.as_bytes(), ptr, cap)
    })?;
    linker.func_wrap(INTERFACE, "transaction", |mut call: Call<'_>, ptr: u32| {
        let id = *call.data().context.transaction.as_bytes();
        give(&mut call, &id, ptr, id.len() as u32).map(|_| ())
    })?;
    linker.func_wrap(INTERFACE, "height", |mut call: Call<'_>| -> HostResult<u64> {
        charge(&mut call, FUEL_PER_HOST_CALL)?;
        Ok(call.data().context.height.get())
    })?;
    linker.func_wrap(INTERFACE, "time", |mut call: Call<'_>| -> HostResult<u64> {
        charge(&mut call, FUEL_PER_HOST_CALL)?;
        Ok(call.data().context.time.millis())
    })?;

    linker.func_wrap(INTERFACE, "output", output)?;
    linker.func_wrap(INTERFACE, "get", get)?;
    linker.func_wrap(INTERFACE, "put", put)?;
    linker.func_wrap(INTERFACE, "delete", delete)?;
    linker.func_wrap(INTERFACE, "range", range)?;
    linker.func_wrap(INTERFACE, "record", record)?;
    linker.func_wrap(INTERFACE, "keyed_record", keyed_record)?;
    linker.func_wrap(INTERFACE, "balance", balance)?;
    linker.func_wrap(INTERFACE, "emit", emit)?;
    linker.func_wrap(INTERFACE, "fail", fail)?;
    Ok(())
}

fn charge(call: &mut Call<'_>, fuel: u64) -> HostResult<()> {
    let left = call.get_fuel()?;
    call.set_fuel(left.saturating_sub(fuel))?;
    if fuel > left { Err(stop(Stop::OutOfFuel)) } else { Ok(()) }
}

fn stop(reason: Stop) -> wasmtime::Error {
    wasmtime::Error::new(reason)
}

fn unreadable(error: StateError) -> wasmtime::Error {
    stop(Stop::Unreadable(error))
}

fn memory<'a>(call: &'a mut Call<'_>) -> HostResult<&'a mut [u8]> {
    let memory = call.data().memory.ok_or_else(|| stop(Stop::OutOfBounds))?;
    Ok(memory.data_mut(call))
}

/// A range of the module's memory. Fails if it is out of bounds.
fn span<'a>(call: &'a mut Call<'_>, ptr: u32, len: u32) -> HostResult<&'a mut [u8]> {
    let start = ptr as usize;
    let len = len as usize;
    let end = start.checked_add(len);
    end.and_then(|end| memory(call).ok()?.get_mut(start..end))
        .ok_or_else(|| stop(Stop::OutOfBounds))
}

/// Borrows bytes that the module passes to the host. Fails if there are more than `most`; `what`
/// names them in the error.
fn part<'a>(
    call: &'a mut Call<'_>,
    ptr: u32,
    len: u32,
    most: usize,
    what: &'static str,
) -> HostResult<&'a [u8]> {
    let found = span(call, ptr, len)?;
    if found.len() > most {
        return Err(stop(Stop::TooLong { what, limit: most }));
    }
    Ok(found)
}

fn take(
    call: &mut Call<'_>,
    ptr: u32,
    len: u32,
    most: usize,
    what: &'static str,
) -> HostResult<Vec<u8>> {
    part(call, ptr, len, most, what).map(<[u8]>::to_vec)
}

fn text(bytes: Vec<u8>, what: &'static str) -> HostResult<String> {
    String::from_utf8(bytes).map_err(|_| stop(Stop::NotText { what }))
}

/// Copies bytes to the module if they fit into its buffer. Returns their length.
fn give(call: &mut Call<'_>, bytes: &[u8], ptr: u32, cap: u32) -> HostResult<i32> {
    charge(call, FUEL_PER_HOST_CALL)?;
    let room = span(call, ptr, cap)?.len();
    if bytes.len() <= room {
        charge(call, bytes.len() as u64 / BYTES_PER_FUEL)?;
        span(call, ptr, bytes.len() as u32)?.copy_from_slice(bytes);
    }
    Ok(i32::try_from(bytes.len()).unwrap_or(i32::MAX))
}

/// Reads a key from the module's memory, and adds the contract's prefix to form the key in the
/// ledger's state.
fn key(call: &mut Call<'_>, ptr: u32, len: u32) -> HostResult<Vec<u8>> {
    let prefix = &call.data().prefix;
    let mut whole = Vec::with_capacity(prefix.len() + MAX_KEY_BYTES.min(len as usize));
    whole.extend_from_slice(prefix);
    let key = part(call, ptr, len, MAX_KEY_BYTES, "a key")?;
    if !is_key(key) {
        return Err(stop(Stop::Key));
    }
    whole.extend_from_slice(key);
    Ok(whole)
}

fn get(mut call: Call<'_>, key_ptr: u32, key_len: u32, ptr: u32, cap: u32) -> HostResult<i32> {
    charge(&mut call, FUEL_PER_GET)?;
    let key = key(&mut call, key_ptr, key_len)?;
    match call.data().overlay.get(&key).map_err(unreadable)? {
        Some(value) => {
            // The value was read, so it is charged even if it does not fit.
            charge(&mut call, value.len() as u64 / BYTES_PER_FUEL)?;
            give(&mut call, &value, ptr, cap)
        }
        None => give(&mut call, &[], ptr, cap).map(|_| NONE),
    }
}

fn put(mut call: Call<'_>, key_ptr: u32, key_len: u32, ptr: u32, len: u32) -> HostResult<()> {
    charge(&mut call, FUEL_PER_HOST_CALL + FUEL_PER_WRITE)?;
    let key = key(&mut call, key_ptr, key_len)?;
    let value = take(&mut call, ptr, len, MAX_VALUE_BYTES, "a value")?;
    if value.is_empty() {
        return Err(stop(Stop::EmptyValue));
    }
    write(call, key, Some(value))
}

fn delete(mut call: Call<'_>, key_ptr: u32, key_len: u32) -> HostResult<()> {
    charge(&mut call, FUEL_PER_HOST_CALL + FUEL_PER_WRITE)?;
    let key = key(&mut call, key_ptr, key_len)?;
    // A key that never existed is not written, because every written key stays in the tables for
    // ever.
    match call.data().overlay.get(&key).map_err(unreadable)? {
        Some(_) => write(call, key, None),
        None => may_write(&call),
    }
}

fn may_write(call: &Call<'_>) -> HostResult<()> {
    if call.data().context.may_write { Ok(()) } else { Err(stop(Stop::Query)) }
}

fn write(mut call: Call<'_>, key: Vec<u8>, value: Option<Vec<u8>>) -> HostResult<()> {
    may_write(&call)?;
    let size = key.len() + value.as_ref().map_or(0, Vec::len);
    charge(&mut call, size as u64 * FUEL_PER_KEPT_BYTE)?;

    let host = call.data_mut();
    host.written += size;
    if host.written > MAX_WRITTEN_BYTES {
        return Err(stop(Stop::TooMany { what: "bytes written", limit: MAX_WRITTEN_BYTES }));
    }
    host.overlay.own.insert(key, value);
    if host.overlay.own.len() > MAX_WRITES {
        return Err(stop(Stop::TooMany { what: "keys written", limit: MAX_WRITES }));
    }
    Ok(())
}

/// Gives the module a page of the contract's entries in a range of keys, after a header of two
/// 4-byte numbers.
#[expect(clippy::too_many_arguments, reason = "the interface has these")]
fn range(
    mut call: Call<'_>,
    from: u32,
    from_len: u32,
    to: u32,
    to_len: u32,
    limit: u32,
    ptr: u32,
    cap: u32,
) -> HostResult<i32> {
    charge(&mut call, FUEL_PER_HOST_CALL + FUEL_PER_GET)?;
    let from = take(&mut call, from, from_len, MAX_KEY_BYTES + 1, "a bound of a range")?;
    let to = take(&mut call, to, to_len, MAX_KEY_BYTES + 1, "a bound of a range")?;
    let Some(bytes) = span(&mut call, ptr, cap)?.len().checked_sub(8) else { return Ok(NONE) };

    let room = PageLimits { entries: limit, bytes, fuel: call.get_fuel()? };
    let host = call.data();
    let page = host.overlay.range(&host.prefix, &from, &to, &room).map_err(unreadable)?;
    charge(&mut call, page.fuel)?;

    let answer = [&page.count.to_le_bytes()[..], &page.next.to_le_bytes(), &page.bytes].concat();
    span(&mut call, ptr, answer.len() as u32)?.copy_from_slice(&answer);
    Ok(answer.len() as i32)
}

/// Gives the module the records of a committed transaction, as JSON. The last result is cached.
fn record(mut call: Call<'_>, id: u32, ptr: u32, cap: u32) -> HostResult<i32> {
    let id = span(&mut call, id, 32)?.first_chunk().copied().map(Hash::from_bytes);
    let id = id.ok_or_else(|| stop(Stop::OutOfBounds))?;

    if call.data().record.as_ref().is_none_or(|(known, _)| *known != id) {
        charge(&mut call, FUEL_PER_RECORD)?;
        let host = call.data_mut();
        host.record_looks += 1;
        if host.record_looks > MAX_RECORD_LOOKS {
            return Err(stop(Stop::TooMany { what: "looks at records", limit: MAX_RECORD_LOOKS }));
        }

        let committed = host.overlay.reader.committed(&id).map_err(unreadable)?;
        let text = match committed.filter(|found| found.height <= host.context.head.height) {
            Some(found) => {
                charge(
                    &mut call,
                    found.transaction.as_slice().len() as u64 * FUEL_PER_RECORD_BYTE,
                )?;
                readable(&id, &found).map_err(unreadable)?
            }
            None => None,
        };
        call.data_mut().record = Some((id, text.map(Arc::from)));
    }

    let found = call.data().record.as_ref().and_then(|(_, text)| text.clone());
    give_found(&mut call, found, ptr, cap)
}

/// Gives the module the record with this type, key and owner, as JSON. The last result is cached.
#[expect(clippy::too_many_arguments, reason = "the interface has these")]
fn keyed_record(
    mut call: Call<'_>,
    record_type: u32,
    type_len: u32,
    key: u32,
    key_len: u32,
    owner: u32,
    owner_len: u32,
    ptr: u32,
    cap: u32,
) -> HostResult<i32> {
    charge(&mut call, FUEL_PER_HOST_CALL)?;
    let mut part = |ptr, len, most, what| text(take(&mut call, ptr, len, most, what)?, what);
    let record_type = part(record_type, type_len, MAX_NAME_CHARS, "a record's type")?;
    let key = part(key, key_len, MAX_RECORD_KEY_BYTES, "a record's key")?;
    let owner = part(owner, owner_len, MAX_NAME_CHARS, "a record's owner")?;
    let Some(id) = keyed::id(&record_type, key, &owner) else {
        return give_found(&mut call, None, ptr, cap);
    };

    if call.data().keyed_record.as_ref().is_none_or(|(known, _)| *known != id) {
        charge(&mut call, FUEL_PER_KEYED_RECORD)?;
        let Host { overlay, context, .. } = call.data();
        let found = RecordTable::at(&*overlay.reader, context.head)
            .with(&overlay.block)
            .get(&id)
            .map_err(unreadable)?;
        charge(&mut call, found.as_ref().map_or(0, keyed::fuel))?;
        let text = found.as_ref().map(keyed::text).transpose().map_err(unreadable)?;
        call.data_mut().keyed_record = Some((id, text.map(Arc::from)));
    }

    let found = call.data().keyed_record.as_ref().and_then(|(_, text)| text.clone());
    give_found(&mut call, found, ptr, cap)
}

/// Gives the module an account's balance in one asset, as JSON.
#[expect(clippy::too_many_arguments, reason = "the interface has these")]
fn balance(
    mut call: Call<'_>,
    book: u32,
    book_len: u32,
    account: u32,
    account_len: u32,
    asset: u32,
    asset_len: u32,
    ptr: u32,
    cap: u32,
) -> HostResult<i32> {
    charge(&mut call, FUEL_PER_BALANCE)?;
    let mut part = |ptr, len, most, what| text(take(&mut call, ptr, len, most, what)?, what);
    let book = part(book, book_len, MAX_NAME_CHARS, "a book's name")?;
    let account = part(account, account_len, MAX_RECORD_KEY_BYTES, "an account")?;
    let asset = part(asset, asset_len, 2 * MAX_RECORD_KEY_BYTES, "an asset")?;
    let Ok(book) = book.parse::<Name>() else { return give_found(&mut call, None, ptr, cap) };

    let Host { overlay, context, .. } = call.data();
    let found =
        overlay.balance(&BalanceId { book, account, asset }, context.head).map_err(unreadable)?;
    let json = found.map(|it| {
        format!(
            r#"{{"available":"{}","balance":"{}","reserved":"{}"}}"#,
            it.available(),
            it.balance,
            it.reserved
        )
    });
    give_found(&mut call, json.map(Arc::from), ptr, cap)
}

fn give_found(call: &mut Call<'_>, found: Option<Arc<str>>, ptr: u32, cap: u32) -> HostResult<i32> {
    match found {
        Some(text) => give(call, text.as_bytes(), ptr, cap),
        None => give(call, &[], ptr, cap).map(|_| NONE),
    }
}

/// The records of a transaction, as a contract reads them. The fields are in alphabetical order, as
/// in all JSON that contracts get. The contents are serialised directly from their encoded form,
/// because decoding them can take 300 times as much memory.
#[derive(Serialize)]
struct Readable {
    author: String,
    contents: Vec<Content>,
    created: u64,
    height: u64,
    position: u64,
    #[serde(rename = "type")]
    record_type: Option<Name>,
}

/// The records of a transaction as JSON text. `None` if it has no records. Fails if the stored
/// transaction has another id.
fn readable(id: &Hash, found: &CommittedTransaction) -> Result<Option<String>, StateError> {
    let broken = |what: &dyn std::fmt::Display| StateError(format!("transaction {id}: {what}"));
    let (signed, body) = open(found.transaction.as_slice()).map_err(|error| broken(&error))?;
    if id_of(&body.network, &signed.body) != *id {
        return Err(broken(&"another one stands in its place"));
    }

    let Operation::Record { record_type, contents, .. } = body.operation else { return Ok(None) };
    let readable = Readable {
        author: body.author.to_string(),
        contents,
        created: found.created.millis(),
        height: found.height.get(),
        position: found.position,
        record_type,
    };
    serde_json::to_string(&readable).map(Some).map_err(|error| broken(&error))
}

fn emit(mut call: Call<'_>, name: u32, name_len: u32, data: u32, data_len: u32) -> HostResult<()> {
    charge(&mut call, FUEL_PER_HOST_CALL)?;
    may_write(&call)?;
    let name = take(&mut call, name, name_len, MAX_NAME_CHARS, "an event's name")?;
    let name: Name = text(name, "an event's name")?.parse().map_err(|_| stop(Stop::EventName))?;
    let data = text(
        take(&mut call, data, data_len, MAX_EVENT_BYTES, "an event's data")?,
        "an event's data",
    )?;
    charge(&mut call, (name.as_str().len() + data.len()) as u64 * FUEL_PER_KEPT_BYTE)?;

    let events = &mut call.data_mut().events;
    events.push(Event { name, data });
    if events.len() > MAX_EVENTS {
        return Err(stop(Stop::TooMany { what: "events", limit: MAX_EVENTS }));
    }
    Ok(())
}

fn output(mut call: Call<'_>, ptr: u32, len: u32) -> HostResult<()> {
    charge(&mut call, FUEL_PER_HOST_CALL)?;
    let result = text(take(&mut call, ptr, len, MAX_OUTPUT_BYTES, "a result")?, "a result")?;
    charge(&mut call, result.len() as u64 * FUEL_PER_KEPT_BYTE)?;
    call.data_mut().output = Some(result);
    Ok(())
}

fn fail(mut call: Call<'_>, ptr: u32, len: u32) -> HostResult<()> {
    charge(&mut call, FUEL_PER_HOST_CALL)?;
    let reason = text(take(&mut call, ptr, len, MAX_OUTPUT_BYTES, "a reason")?, "a reason")?;
    Err(stop(Stop::Failed(codec::clip(&reason))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use minidlt_state::Empty;

    #[test]
    fn memory_that_the_node_lacks_is_an_error_of_the_node() {
        let context = Context {
            input: "null".into(),
            caller: "{}".into(),
            transaction: Hash::ZERO,
            height: Height::new(1),
            time: Timestamp::from_millis(0),
            head: Moment::LATEST,
            may_write: false,
        };
        let overlay = Overlay::new(Arc::new(Empty), 0);
        let mut host = Host {
            context,
            prefix: vec![],
            overlay,
            events: vec![],
            output: None,
            memory: None,
            memory_limit: 100,
            written: 0,
            record: None,
            record_looks: 0,
            keyed_record: None,
        };
        let mut may = |desired, declared| host.memory_growing(0, desired, declared).unwrap();
        assert!(may(100, None) && may(100, Some(100)));
        assert!(
            !may(101, None) && !may(100, Some(99)),
            "its own maximum is asked for before memory is"
        );
        let failed = host.memory_grow_failed(wasmtime::Error::msg("no memory")).unwrap_err();
        assert!(matches!(failed.downcast_ref(), Some(Stop::Unreadable(_))));
    }
}
