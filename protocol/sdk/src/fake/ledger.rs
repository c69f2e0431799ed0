//! The fake ledger: the state of a contract, records, and calls.

use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{catch_unwind, AssertUnwindSafe},
};

use super::{
    exact,
    host::{self, Books, Call, Event, Stop},
    limits::MAX_ARGUMENTS_BYTES,
};
use crate::{
    export::Function,
    json::{Json, ToJson},
    keyed::{KeyedRecord, RecordId},
    ledger::TransactionId,
};

/// The time at which the fake ledger begins, and the time between blocks, in milliseconds.
const BEGIN: u64 = 1_700_000_000_000;
const BLOCK: u64 = 1_000;

/// The signers of a call: its author, then the endorsers.
#[derive(Debug, Clone)]
pub struct Signers(Vec<(String, Vec<String>)>);

impl Signers {
    /// An author, given as `name@organisation`. It has the role `submitter`.
    pub fn of(author: &str) -> Self {
        Self(vec![]).endorsed_by(author)
    }

    /// Adds an endorser. It has the role `submitter`.
    pub fn endorsed_by(self, endorser: &str) -> Self {
        self.and(endorser, &["submitter"])
    }

    /// Replaces the roles of the signer that was added last.
    pub fn with_roles(mut self, roles: &[&str]) -> Self {
        match self.0.pop() {
            Some((last, _)) => self.and(&last, roles),
            None => self,
        }
    }

    fn and(mut self, identity: &str, roles: &[&str]) -> Self {
        self.0.push((identity.to_owned(), roles.iter().map(|role| role.to_string()).collect()));
        self
    }
}

/// The JSON that the host interface returns for the caller.
impl ToJson for Signers {
    fn write_json(&self, text: &mut String) {
        let member = |(identity, roles): &(String, Vec<String>)| {
            let (name, organisation) = identity.split_once('@').unwrap_or((identity, ""));
            vec![
                ("identity", identity.to_json()),
                ("name", name.to_json()),
                ("organisation", organisation.to_json()),
                ("roles", roles.to_json()),
            ]
        };
        let endorsers =
            self.0.iter().skip(1).map(|endorser| Json::object(member(endorser))).collect();
        let author = self.0.first().map(member).unwrap_or_default();
        Json::object(author.into_iter().chain([("endorsers", Json::List(endorsers))]))
            .write_json(text);
    }
}

/// The result of a successful call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Returned {
    /// The result as JSON text. Empty if the function returned `null`.
    pub result: String,
    /// The events, in the order in which they were emitted.
    pub events: Vec<Event>,
}

/// A ledger with one contract. Each call of [`Self::invoke`] is a transaction in a block of its
/// own.
#[derive(Debug, Clone)]
pub struct Ledger {
    functions: &'static [Function],
    state: BTreeMap<Vec<u8>, Vec<u8>>,
    records: BTreeMap<TransactionId, String>,
    keyed_records: BTreeMap<RecordId, KeyedRecord>,
    books: Books,
    height: u64,
    time: u64,
}

impl Ledger {
    /// A ledger with an empty state. `functions` is the contract's `FUNCTIONS`, which
    /// [`export!`](crate::export!) defines.
    pub fn new(functions: &'static [Function]) -> Self {
        Self {
            functions,
            state: BTreeMap::new(),
            records: BTreeMap::new(),
            keyed_records: BTreeMap::new(),
            books: Books::new(),
            height: 0,
            time: BEGIN,
        }
    }

    /// Calls a function in the next block. Returns its result, or the reason of the failure. A
    /// failed call writes nothing.
    pub fn invoke(
        &mut self,
        signers: &Signers,
        function: &str,
        arguments: &str,
    ) -> Result<Returned, String> {
        self.next_block();
        let mut call = self.call(signers, arguments)?;
        call.transaction = id_of(self.height);
        let ended = self.run(function, call)?;
        self.state = ended.state;
        Ok(Returned { result: ended.output.unwrap_or_default(), events: ended.events })
    }

    /// Calls a function that may only read.
    pub fn query(
        &self,
        signers: &Signers,
        function: &str,
        arguments: &str,
    ) -> Result<Returned, String> {
        let mut call = self.call(signers, arguments)?;
        call.may_write = false;
        let ended = self.run(function, call)?;
        Ok(Returned { result: ended.output.unwrap_or_default(), events: vec![] })
    }

    /// Commits records in the next block. `contents` are JSON texts. Panics if the ledger would
    /// refuse a number.
    pub fn record(
        &mut self,
        author: &str,
        record_type: Option<&str>,
        contents: &[&str],
    ) -> TransactionId {
        let id = id_of(self.height + 1);
        let contents = contents.iter().map(|text| parsed(text)).collect();
        self.record_as(id, author, record_type, contents);
        id
    }

    /// Commits records in the next block, in a transaction with this id. Panics if the ledger would
    /// refuse a number.
    pub fn record_as(
        &mut self,
        id: TransactionId,
        author: &str,
        record_type: Option<&str>,
        contents: Vec<Json>,
    ) {
        let contents = contents.into_iter().map(exact::kept).collect::<Result<Vec<_>, _>>();
        let contents = contents.unwrap_or_else(|reason| panic!("{reason}"));
        self.next_block();
        let record = Json::object([
            ("author", author.to_json()),
            ("contents", Json::List(contents)),
            ("created", self.time.to_json()),
            ("height", self.height.to_json()),
            ("position", 0_u64.to_json()),
            ("type", record_type.to_json()),
        ]);
        self.records.insert(id, record.write());
    }

    /// Creates or amends a record with a key in the next block. There are no record types here, so
    /// `id` and `links` are not taken from the content, which is JSON text. Panics if the ledger
    /// would refuse a number, or if the record is cancelled.
    pub fn revise(&mut self, author: &str, id: &RecordId, content: &str, links: &[RecordId]) {
        let content = exact::kept(parsed(content)).unwrap_or_else(|reason| panic!("{reason}"));
        let links: BTreeSet<RecordId> = links.iter().cloned().collect();
        self.next_revision(author, id, content, links.into_iter().collect(), false);
    }

    /// Cancels a record with a key in the next block. Panics if there is none, or if it is
    /// cancelled.
    pub fn cancel(&mut self, author: &str, id: &RecordId) {
        let current = self
            .keyed_records
            .get(id)
            .unwrap_or_else(|| panic!("there is no record {id:?}"))
            .clone();
        self.next_revision(author, id, current.content, current.links, true);
    }

    fn next_revision(
        &mut self,
        author: &str,
        id: &RecordId,
        content: Json,
        links: Vec<RecordId>,
        cancelled: bool,
    ) {
        self.next_block();
        let first_owner =
            id.owner.as_deref().or_else(|| author.rsplit('@').next()).unwrap_or_default();
        let (revision, owner) = match self.keyed_records.get(id) {
            Some(current) if current.cancelled => panic!("the record {id:?} is cancelled"),
            Some(current) => (current.revision + 1, current.owner.clone()),
            None => (1, first_owner.to_owned()),
        };
        let author = author.to_owned();
        let transaction = id_of(self.height);
        let height = self.height;
        let created = self.time;
        let record = KeyedRecord {
            revision,
            owner,
            cancelled,
            content,
            links,
            author,
            transaction,
            height,
            created,
        };
        self.keyed_records.insert(id.clone(), record);
    }

    /// Sets a balance and its reserved part, such as `"39.81"`, and creates the book. The amount
    /// outstanding does not follow: set it with an empty `account`.
    pub fn set_balance(
        &mut self,
        book: &str,
        account: &str,
        asset: &str,
        balance: &str,
        reserved: &str,
    ) {
        let book = self.books.entry(book.into()).or_default();
        book.insert((account.into(), asset.into()), [balance.into(), reserved.into()]);
    }

    /// The value under a key, as text.
    pub fn value(&self, key: &str) -> Option<String> {
        self.state.get(key.as_bytes()).map(|value| String::from_utf8_lossy(value).into_owned())
    }

    /// All keys and values, as text.
    pub fn state(&self) -> BTreeMap<String, String> {
        let text = |bytes: &Vec<u8>| String::from_utf8_lossy(bytes).into_owned();
        self.state.iter().map(|(key, value)| (text(key), text(value))).collect()
    }

    /// Writes a value into the state, such as one that an earlier version of the contract left.
    /// Panics if the key or the value breaks a limit.
    pub fn put(&mut self, key: &str, value: &str) {
        let key = key.as_bytes();
        let value = value.as_bytes();
        host::check_entry(key, value).unwrap_or_else(|reason| panic!("{reason}"));
        self.state.insert(key.to_vec(), value.to_vec());
    }

    /// The height of the last block.
    pub fn height(&self) -> u64 {
        self.height
    }

    /// The time of the last block, in milliseconds since 1970-01-01 UTC. Each block is one second
    /// after the previous one.
    pub fn time(&self) -> u64 {
        self.time
    }

    /// Sets the time of the last block, for example to test a deadline. Queries see this time, and
    /// the next invocation one second more.
    pub fn set_time(&mut self, time: u64) {
        self.time = time;
    }

    fn next_block(&mut self) {
        self.height += 1;
        self.time += BLOCK;
    }

    fn call(&self, signers: &Signers, arguments: &str) -> Result<Call, String> {
        let input = exact::kept(parsed(arguments))?.write();
        if input.len() > MAX_ARGUMENTS_BYTES {
            return Err(format!(
                "its arguments have {} bytes as JSON, at most {MAX_ARGUMENTS_BYTES} may be",
                input.len()
            ));
        }
        Ok(Call {
            input,
            caller: signers.to_json().write(),
            transaction: TransactionId([0; 32]),
            height: self.height,
            time: self.time,
            state: self.state.clone(),
            records: self.records.clone(),
            keyed_records: self.keyed_records.clone(),
            books: self.books.clone(),
            may_write: true,
            events: vec![],
            output: None,
            written: BTreeSet::new(),
            written_bytes: 0,
            last_record: None,
            record_looks: 0,
        })
    }

    fn run(&self, function: &str, call: Call) -> Result<Call, String> {
        let found = self.functions.iter().find(|(name, _)| *name == function);
        let (_, run) = found.ok_or_else(|| format!("it offers no function '{function}'"))?;
        host::begin(call);
        let outcome = catch_unwind(AssertUnwindSafe(run));
        let ended = host::end();
        match outcome {
            Ok(()) => Ok(ended),
            Err(payload) => Err(match payload.downcast::<Stop>() {
                Ok(stop) => stop.0,
                Err(payload) => host::clip(&format!("panicked: {}", message(&*payload))),
            }),
        }
    }
}

/// The id of the only transaction in a block.
fn id_of(height: u64) -> TransactionId {
    let mut id = [0; 32];
    id[24..].copy_from_slice(&height.to_be_bytes());
    TransactionId(id)
}

fn parsed(text: &str) -> Json {
    Json::read(text).unwrap_or_else(|failure| panic!("{failure}, in: {text}"))
}

fn message(payload: &(dyn std::any::Any + Send)) -> &str {
    let text = payload.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("for no reason given")
}
