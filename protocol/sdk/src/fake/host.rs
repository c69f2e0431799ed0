//! The functions of the host interface for a call on the fake ledger. Each thread has at most one
//! call at a time.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    panic::resume_unwind,
};

use super::limits::{
    MAX_EVENTS, MAX_EVENT_BYTES, MAX_KEY_BYTES, MAX_NAME_CHARS, MAX_OUTPUT_BYTES, MAX_RANGE,
    MAX_REASON_BYTES, MAX_RECORD_KEY_BYTES, MAX_RECORD_LOOKS, MAX_VALUE_BYTES, MAX_WRITES,
    MAX_WRITTEN_BYTES,
};
use crate::{
    json::ToJson,
    keyed::{KeyedRecord, RecordId},
    ledger::TransactionId,
};

/// No value, or a buffer that is too small for the header of a range.
const NONE: i32 = -1;

/// An event that a contract emitted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Its name.
    pub name: String,
    /// The data as JSON text.
    pub data: String,
}

/// Balance and reserved amount, by book, and then by account and asset.
pub(super) type Books = BTreeMap<String, BTreeMap<(String, String), [String; 2]>>;

/// The input and the effects of a call.
pub(super) struct Call {
    pub input: String,
    pub caller: String,
    pub transaction: TransactionId,
    pub height: u64,
    pub time: u64,
    pub state: BTreeMap<Vec<u8>, Vec<u8>>,
    pub records: BTreeMap<TransactionId, String>,
    pub keyed_records: BTreeMap<RecordId, KeyedRecord>,
    pub books: Books,
    pub may_write: bool,
    pub events: Vec<Event>,
    pub output: Option<String>,
    pub written: BTreeSet<Vec<u8>>,
    pub written_bytes: usize,
    pub last_record: Option<TransactionId>,
    pub record_looks: usize,
}

/// The payload of an unwinding that ends a call with a reason. It is no panic, so no panic message
/// is printed.
pub(super) struct Stop(pub String);

thread_local! {
    static CALL: RefCell<Option<Call>> = const { RefCell::new(None) };
}

pub(super) fn begin(call: Call) {
    let before = CALL.with(|current| current.replace(Some(call)));
    assert!(before.is_none(), "a contract cannot call a contract");
}

pub(super) fn end() -> Call {
    CALL.with(RefCell::take).expect("the call that began")
}

fn with<T>(act: impl FnOnce(&mut Call) -> Result<T, String>) -> T {
    let outcome = CALL.with(|call| {
        let mut call = call.borrow_mut();
        act(call.as_mut().expect(
            "the functions of the ledger are there only while Ledger::invoke or query calls",
        ))
    });
    outcome.unwrap_or_else(|reason| resume_unwind(Box::new(Stop(reason))))
}

/// Shortens a reason as the ledger does, and escapes control characters.
pub(super) fn clip(reason: &str) -> String {
    let mut clipped = String::new();
    for character in reason.chars() {
        if character.is_control() {
            clipped.extend(character.escape_default());
        } else {
            clipped.push(character);
        }
        if clipped.len() >= MAX_REASON_BYTES {
            break;
        }
    }
    clipped
}

fn give(bytes: &[u8], room: &mut [u8]) -> Result<i32, String> {
    if let Some(room) = room.get_mut(..bytes.len()) {
        room.copy_from_slice(bytes);
    }
    Ok(bytes.len() as i32)
}

fn at_most(bytes: &[u8], limit: usize, what: &str) -> Result<(), String> {
    if bytes.len() > limit {
        Err(format!("{what} of more than {limit} bytes"))
    } else {
        Ok(())
    }
}

fn text(bytes: &[u8], limit: usize, what: &str) -> Result<String, String> {
    at_most(bytes, limit, what)?;
    String::from_utf8(bytes.to_vec()).map_err(|_| format!("{what} that is not UTF-8"))
}

fn check_key(key: &[u8]) -> Result<(), String> {
    at_most(key, MAX_KEY_BYTES, "a key")?;
    if !key.is_empty() && key.iter().all(u8::is_ascii_graphic) {
        Ok(())
    } else {
        Err(format!("a key that it gave is not 1 to {MAX_KEY_BYTES} visible ASCII characters"))
    }
}

fn is_name(text: &str) -> bool {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    text.len() <= MAX_NAME_CHARS
        && text.bytes().all(plain)
        && text.starts_with(|first: char| first.is_alphanumeric())
}

/// Checks a key and its value before they are written.
pub(super) fn check_entry(key: &[u8], value: &[u8]) -> Result<(), String> {
    check_key(key)?;
    at_most(value, MAX_VALUE_BYTES, "a value")?;
    if value.is_empty() {
        Err("an empty value, which could not be proven; delete the key instead".into())
    } else {
        Ok(())
    }
}

impl Call {
    fn check_writing(&self) -> Result<(), String> {
        if self.may_write {
            Ok(())
        } else {
            Err("a query writes nothing and emits no events".into())
        }
    }

    fn write(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), String> {
        self.check_writing()?;
        self.written_bytes += key.len() + value.map_or(0, <[u8]>::len);
        if self.written_bytes > MAX_WRITTEN_BYTES {
            return Err(format!("more than {MAX_WRITTEN_BYTES} bytes written"));
        }
        self.written.insert(key.to_vec());
        if self.written.len() > MAX_WRITES {
            return Err(format!("more than {MAX_WRITES} keys written"));
        }
        match value {
            Some(value) => self.state.insert(key.to_vec(), value.to_vec()),
            None => self.state.remove(key),
        };
        Ok(())
    }
}

pub fn input(room: &mut [u8]) -> i32 {
    with(|call| give(call.input.as_bytes(), room))
}

pub fn output(result: &[u8]) {
    with(|call| {
        call.output = Some(text(result, MAX_OUTPUT_BYTES, "a result")?);
        Ok(())
    })
}

pub fn get(key: &[u8], room: &mut [u8]) -> i32 {
    with(|call| {
        check_key(key)?;
        call.state.get(key).map_or(Ok(NONE), |value| give(value, room))
    })
}

pub fn put(key: &[u8], value: &[u8]) {
    with(|call| {
        check_entry(key, value)?;
        call.write(key, Some(value))
    })
}

pub fn delete(key: &[u8]) {
    with(|call| {
        check_key(key)?;
        if call.state.contains_key(key) {
            call.write(key, None)
        } else {
            call.check_writing()
        }
    })
}

pub fn range(from: &[u8], to: &[u8], limit: u32, room: &mut [u8]) -> i32 {
    with(|call| {
        at_most(from, MAX_KEY_BYTES + 1, "a bound of a range")?;
        at_most(to, MAX_KEY_BYTES + 1, "a bound of a range")?;
        let most = match room.len().checked_sub(8) {
            Some(most) => most,
            None => return Ok(NONE),
        };
        // `BTreeMap::range` panics if the end is before the start.
        let empty = !to.is_empty() && from >= to;
        let end = if empty || to.is_empty() { Bound::Unbounded } else { Bound::Excluded(to) };
        let entries = call.state.range::<[u8], _>((Bound::Included(from), end));
        let mut count = 0_u32;
        let mut next = 0_u32;
        let mut bytes = vec![];
        for (key, value) in entries.take_while(|_| !empty) {
            let size = 8 + key.len() + value.len();
            if count == limit.min(MAX_RANGE) || bytes.len() + size > most {
                next = size as u32;
                break;
            }
            for part in [key, value] {
                bytes.extend((part.len() as u32).to_le_bytes());
                bytes.extend(part);
            }
            count += 1;
        }
        give(&[&count.to_le_bytes()[..], &next.to_le_bytes(), &bytes].concat(), room)
    })
}

pub fn record(id: &[u8; 32], room: &mut [u8]) -> i32 {
    with(|call| {
        let id = TransactionId(*id);
        if call.last_record != Some(id) {
            call.last_record = Some(id);
            call.record_looks += 1;
            if call.record_looks > MAX_RECORD_LOOKS {
                return Err(format!("more than {MAX_RECORD_LOOKS} looks at records"));
            }
        }
        call.records.get(&id).map_or(Ok(NONE), |record| give(record.as_bytes(), room))
    })
}

pub fn keyed_record(record_type: &[u8], key: &[u8], owner: &[u8], room: &mut [u8]) -> i32 {
    with(|call| {
        let id = RecordId {
            record_type: text(record_type, MAX_NAME_CHARS, "a record's type")?,
            key: text(key, MAX_RECORD_KEY_BYTES, "a record's key")?,
            owner: Some(text(owner, MAX_NAME_CHARS, "a record's owner")?)
                .filter(|owner| !owner.is_empty()),
        };
        call.keyed_records
            .get(&id)
            .map_or(Ok(NONE), |record| give(record.to_json().write().as_bytes(), room))
    })
}

pub fn balance(book: &[u8], account: &[u8], asset: &[u8], room: &mut [u8]) -> i32 {
    with(|call| {
        let book = call.books.get(&text(book, MAX_NAME_CHARS, "a book's name")?);
        let account = text(account, MAX_RECORD_KEY_BYTES, "an account")?;
        let asset = text(asset, 2 * MAX_RECORD_KEY_BYTES, "an asset")?;
        let is_account = match account.split_once('/') {
            Some((owner, name)) => is_name(owner) && name.starts_with(|first: char| first != ' '),
            None => account.is_empty() || is_name(&account),
        };
        book.filter(|_| is_account).map_or(Ok(NONE), |book| {
            let [balance, reserved] =
                book.get(&(account, asset)).cloned().unwrap_or_else(|| ["0".into(), "0".into()]);
            give(format!(r#"{{"balance":"{balance}","reserved":"{reserved}"}}"#).as_bytes(), room)
        })
    })
}

pub fn caller(room: &mut [u8]) -> i32 {
    with(|call| give(call.caller.as_bytes(), room))
}

pub fn transaction(id: &mut [u8; 32]) {
    with(|call| {
        *id = call.transaction.0;
        Ok(())
    })
}

pub fn height() -> u64 {
    with(|call| Ok(call.height))
}

pub fn time() -> u64 {
    with(|call| Ok(call.time))
}

pub fn emit(name: &[u8], data: &[u8]) {
    with(|call| {
        call.check_writing()?;
        let name = text(name, MAX_NAME_CHARS, "an event's name")?;
        if !is_name(&name) {
            return Err(
                "an event's name that is none: letters, digits, '.', '_' or '-', a letter or digit \
                 first"
                    .into(),
            );
        }
        let data = text(data, MAX_EVENT_BYTES, "an event's data")?;
        call.events.push(Event { name, data });
        if call.events.len() > MAX_EVENTS {
            Err(format!("more than {MAX_EVENTS} events"))
        } else {
            Ok(())
        }
    })
}

pub fn fail(reason: &[u8]) {
    with(|_| Err(clip(&text(reason, MAX_OUTPUT_BYTES, "a reason")?)))
}
