//! The contract's access to the ledger, except for its own state.

use alloc::{
    string::{String, ToString},
    vec,
    vec::Vec,
};
use core::fmt;

use crate::{
    failure::{Failure, Result},
    fields, host,
    json::{read, taken, text_of, FromJson, Json, Reader, ToJson},
};

/// The size of the first buffer. It is enough for most arguments, callers and records; others need
/// a second call.
const ROOM_BYTES: usize = 1024;

/// Calls a host function that fills a buffer, and calls it again if the buffer was too small.
/// `None` if there is no value.
pub(crate) fn ask(room: usize, ask: impl Fn(&mut [u8]) -> i32) -> Option<Vec<u8>> {
    let mut bytes = vec![0; room];
    let size = usize::try_from(ask(&mut bytes)).ok()?;
    let fits = size <= bytes.len();
    bytes.resize(size, 0);
    if !fits {
        ask(&mut bytes);
    }
    Some(bytes)
}

pub(crate) fn ask_text(asked: impl Fn(&mut [u8]) -> i32) -> Option<String> {
    // The host interface guarantees UTF-8.
    ask(ROOM_BYTES, asked).map(|bytes| String::from_utf8(bytes).unwrap_or_default())
}

/// The arguments as JSON text.
pub fn input() -> String {
    ask_text(host::input).unwrap_or_default()
}

/// A user or node that signed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// `name@organisation`.
    pub identity: String,
    /// The part before `@`.
    pub name: String,
    /// The part after it.
    pub organisation: String,
    /// The roles at the time of this transaction.
    pub roles: Vec<String>,
}

/// The signers of a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Caller {
    /// The author of the transaction, or the user who queries.
    pub author: Member,
    /// The endorsers of the transaction.
    pub endorsers: Vec<Member>,
}

impl Member {
    /// Whether it has a role.
    pub fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|found| found == role)
    }
}

impl Caller {
    /// The author, then the endorsers.
    pub fn signers(&self) -> impl Iterator<Item = &Member> {
        core::iter::once(&self.author).chain(&self.endorsers)
    }

    /// Whether a member of this organisation signed.
    pub fn signed_for(&self, organisation: &str) -> bool {
        self.signers().any(|signer| signer.organisation == organisation)
    }
}

// Unknown fields are ignored, because a later version of the interface may add some.
impl FromJson for Member {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        fields!(reader, read, _other, identity: String, name: String, organisation: String, roles: Vec<String>);
        Ok(Self {
            identity: taken("identity", read.identity)?,
            name: taken("name", read.name)?,
            organisation: taken("organisation", read.organisation)?,
            roles: taken("roles", read.roles)?,
        })
    }
}

/// The fields of the author, and a list of endorsers beside them.
impl FromJson for Caller {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        fields!(
            reader,
            read,
            _other,
            identity: String,
            name: String,
            organisation: String,
            roles: Vec<String>,
            endorsers: Vec<Member>
        );
        let author = Member {
            identity: taken("identity", read.identity)?,
            name: taken("name", read.name)?,
            organisation: taken("organisation", read.organisation)?,
            roles: taken("roles", read.roles)?,
        };
        Ok(Self { author, endorsers: taken("endorsers", read.endorsers)? })
    }
}

/// The signers of this call.
pub fn caller() -> Result<Caller> {
    read(&ask_text(host::caller).unwrap_or_default())
}

/// The id of a transaction. As text, it has 64 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransactionId(pub [u8; 32]);

impl fmt::Display for TransactionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{:02x}", byte))
    }
}

impl FromJson for TransactionId {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        let text = reader.text()?;
        let wrong = || Failure::from("a transaction's id is 64 lower-case hexadecimal digits");
        let digit = |at: usize| match text.as_bytes().get(at) {
            Some(digit @ b'0'..=b'9') => Ok(digit - b'0'),
            Some(digit @ b'a'..=b'f') => Ok(digit - b'a' + 10),
            _ => Err(wrong()),
        };
        let mut id = [0; 32];
        for (at, byte) in id.iter_mut().enumerate() {
            *byte = digit(2 * at)? << 4 | digit(2 * at + 1)?;
        }
        if text.len() == 64 {
            Ok(Self(id))
        } else {
            Err(wrong())
        }
    }
}

impl ToJson for TransactionId {
    fn write_json(&self, text: &mut String) {
        self.to_string().write_json(text);
    }
}

/// The id of this transaction. Zeros in a query.
pub fn transaction() -> TransactionId {
    let mut id = [0; 32];
    host::transaction(&mut id);
    TransactionId(id)
}

/// The height of this block. In a query, that of the last block.
pub fn height() -> u64 {
    host::height()
}

/// The time of this block, in milliseconds since 1970-01-01 UTC, the same for all its transactions.
/// In a query, the present.
pub fn time() -> u64 {
    host::time()
}

/// The records of a committed transaction.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    /// The author, as `name@organisation`.
    pub author: String,
    /// The records.
    pub contents: Vec<Json>,
    /// The time of their block, in milliseconds since 1970-01-01 UTC.
    pub created: u64,
    /// The height of their block.
    pub height: u64,
    /// The position of their transaction in the block.
    pub position: u64,
    /// Their record type, if they have one.
    pub record_type: Option<String>,
}

impl FromJson for Record {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        fields!(
            reader,
            read,
            _other,
            author: String,
            contents: Vec<Json>,
            created: u64,
            height: u64,
            position: u64,
            r#type: Option<String>
        );
        Ok(Self {
            author: taken("author", read.author)?,
            contents: taken("contents", read.contents)?,
            created: taken("created", read.created)?,
            height: taken("height", read.height)?,
            position: taken("position", read.position)?,
            record_type: taken("type", read.r#type)?,
        })
    }
}

/// Reads the records of a transaction, if it was committed before this block. `None` if there are
/// none. A call can read 16 transactions.
pub fn record(id: &TransactionId) -> Result<Option<Record>> {
    match ask_text(|room| host::record(&id.0, room)) {
        Some(text) => read(&text).map(Some),
        None => Ok(None),
    }
}

/// Emits an event. It is discarded if the call fails. A call can emit 16 events.
pub fn emit(name: &str, data: &impl ToJson) {
    host::emit(name.as_bytes(), text_of(data).as_bytes());
}
