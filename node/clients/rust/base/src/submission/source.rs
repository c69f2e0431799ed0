//! The thread that reads, hides and signs records. So a slow file or pipe never delays the network,
//! and signing uses a second core.

use std::{collections::HashMap, io, path::PathBuf, thread};

use minidlt_import::{Place, Record, RecordError, Records};
use minidlt_protocol::{
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::Attachment,
    transaction::{Content, Operation},
    types::{Hash, Name},
};
use tokio::sync::mpsc;

use super::{
    hiding::Hider,
    journal::{Backlog, Fate, Journal, digest, path_of},
};
use crate::{
    error::ClientError,
    signer::{Envelope, Private, Signer},
    time,
};

/// How many signed transactions may wait to be sent.
const QUEUE: usize = 2048;
/// How many signed transactions share one sync of the journal and the openings.
const KEEP_EVERY: usize = 256;
/// Room in a bulk transaction for its envelope, and before each record's content.
const ENVELOPE_BYTES: usize = 1024;
const CONTENT_HEAD_BYTES: usize = 5;

pub struct Source {
    pub records: Records,
    /// The journal of signed transactions, and what an earlier run left in it.
    pub journal: Option<Journal>,
    pub left: Backlog,
    pub hider: Option<Hider>,
    pub signer: Signer,
    pub records_per_transaction: usize,
    /// The type of all records.
    pub record_type: Option<Name>,
    /// `None` if all members see the records.
    pub private: Option<Private>,
    /// The files that belong to a public record.
    pub documents: Vec<Attachment>,
    /// The name of the input in errors.
    pub file: String,
}

/// A signed transaction, or the reason why no more come. Those before an error are valid.
pub type SourceItem = Result<Envelope, ClientError>;

impl Source {
    /// Starts the thread. It ends with its input, after an error, or when the receiver is dropped.
    pub fn start(self) -> mpsc::Receiver<SourceItem> {
        let (sender, receiver) = mpsc::channel(QUEUE);
        thread::spawn(move || {
            let signed = self.left.by_record();
            let mut run = Run {
                source: self,
                sender,
                signed,
                group: Vec::new(),
                read: 0,
                bytes: 0,
                first: None,
                unkept: Vec::new(),
            };
            if let Err(Stop::Failed(error)) = run.all() {
                // This fails only if the receiver is gone, and then nobody needs the error.
                let _ = run.sender.blocking_send(Err(*error));
            }
        });
        receiver
    }
}

enum Stop {
    Failed(Box<ClientError>),
    NobodyListens,
}

impl<E: Into<ClientError>> From<E> for Stop {
    fn from(error: E) -> Self {
        Self::Failed(Box::new(error.into()))
    }
}

struct Run {
    source: Source,
    sender: mpsc::Sender<SourceItem>,
    /// The earlier transactions in which each record stands, by its digest.
    signed: HashMap<Hash, Vec<u64>>,
    group: Vec<Content>,
    /// How many records were read.
    read: u64,
    bytes: usize,
    /// The number of the group's first record, and its place in the input.
    first: Option<(u64, Place)>,
    /// Signed transactions, each with the number of its first record. They and their openings are
    /// not on disk yet.
    unkept: Vec<(u64, Envelope)>,
}

impl Run {
    fn all(&mut self) -> Result<(), Stop> {
        let read = self.read_all();
        // Also after an error: the records before it are valid.
        if !matches!(read, Err(Stop::NobodyListens)) {
            self.sign_group()?;
            self.pass_on()?;
        }
        read
    }

    fn read_all(&mut self) -> Result<(), Stop> {
        loop {
            let Some(record) = self.source.records.next() else { return Ok(()) };
            let mut record = record?;
            let number = self.read;
            self.read += 1;
            if self.was_signed(&record)? {
                continue;
            }
            if let Some(hider) = &mut self.source.hider {
                hider.hide(&mut record)?;
            }
            let content = Content::from_json(&record.value);
            let size = content.as_bytes().len() + CONTENT_HEAD_BYTES;
            let full = self.group.len() >= self.source.records_per_transaction;
            if full || self.bytes + size > MAX_BULK_TRANSACTION_BYTES - ENVELOPE_BYTES {
                self.sign_group()?;
            }
            self.first.get_or_insert((number, record.place));
            self.bytes += size;
            self.group.push(content);
            // A full group is signed at once, because the next record may take long to arrive.
            if self.group.len() >= self.source.records_per_transaction {
                self.sign_group()?;
            }
        }
    }

    /// Whether an earlier run signed the record. The first record of a transaction sends it again,
    /// unless it is known to be committed.
    fn was_signed(&mut self, record: &Record) -> Result<bool, Stop> {
        if self.signed.is_empty() {
            return Ok(false);
        }
        let found =
            self.signed.get_mut(&digest(&Content::from_json(&record.value))).and_then(Vec::pop);
        let Some(at) = found else { return Ok(false) };
        if let Some(earlier) = self.source.left.transactions.remove(&at)
            && earlier.fate != Fate::Committed
        {
            let prepared = self
                .source
                .left
                .prepared(at, &earlier)
                .map_err(|reason| self.no_journal(reason))?;
            let prepared = Envelope { place: Some(record.place), ..prepared };
            self.sender.blocking_send(Ok(prepared)).map_err(|_| Stop::NobodyListens)?;
        }
        Ok(true)
    }

    fn no_journal(&self, reason: io::Error) -> ClientError {
        let path = PathBuf::from(&self.source.file);
        ClientError::File {
            path: path_of(&path).unwrap_or(path),
            action: "keep what is signed",
            reason,
        }
    }

    fn sign_group(&mut self) -> Result<(), Stop> {
        let Some((number, place)) = self.first.take() else { return Ok(()) };
        self.bytes = 0;
        let group = std::mem::take(&mut self.group);
        let signed = self.sign(group);
        let signed = signed.map_err(|what| RecordError::Invalid {
            file: self.source.file.clone(),
            place,
            what,
        })?;
        self.unkept.push((number, Envelope { place: Some(place), ..signed }));
        // A pipe has no journal, and its next record may take long to arrive.
        let enough = if self.source.journal.is_some() { KEEP_EVERY } else { 1 };
        if self.unkept.len() >= enough { self.pass_on() } else { Ok(()) }
    }

    fn sign(&mut self, mut group: Vec<Content>) -> Result<Envelope, String> {
        let Source { signer, record_type, private, documents, .. } = &mut self.source;
        // A private record has a transaction of its own.
        if let Some(private) = private
            && let Some(record) = group.pop()
        {
            let signed =
                signer.sign_private(record_type.clone(), private.clone(), record, time::now());
            return signed.map_err(|error| error.to_string());
        }
        let operation = Operation::Record {
            record_type: record_type.clone(),
            contents: group,
            documents: documents.clone(),
        };
        let signed = signer.sign_operation(operation, time::now());
        signed.map_err(|refusal| format!("it would not be accepted: {refusal}"))
    }

    fn pass_on(&mut self) -> Result<(), Stop> {
        // What cannot be kept is never sent, also not by the last call after an error.
        let unkept = std::mem::take(&mut self.unkept);
        if let Some(hider) = &mut self.source.hider {
            hider.keep()?;
        }
        if let Some(journal) = &mut self.source.journal {
            let added =
                unkept.iter().try_for_each(|(first, prepared)| journal.add(*first, prepared));
            added.and_then(|()| journal.keep()).map_err(|reason| self.no_journal(reason))?;
        }
        for (_, prepared) in unkept {
            self.sender.blocking_send(Ok(prepared)).map_err(|_| Stop::NobodyListens)?;
        }
        Ok(())
    }
}
