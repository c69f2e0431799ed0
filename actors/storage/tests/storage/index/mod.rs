//! Queries for transactions, and the index behind them.

mod answers;
mod long_chain;
mod private;
mod records;
mod recovery;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    private::{ContentId, PrivateContent, PrivateRecord},
    transaction::{Body, Content, Operation, Transaction, open},
    types::{Hash, Height, Timestamp},
};
use minidlt_storage::{
    index::{
        self, Index, Indexer, Page, SearchError, Settings, TransactionPosition,
        query::{Order, TransactionQuery},
    },
    ledger::{Writer, reader::Reader},
    vault::{Limits, MemberView, New, Vault},
};
use minidlt_wire::conditions::{Condition, Scalar, Test};
use serde_json::Value;
use tempfile::{TempDir, tempdir};

use crate::support::{Network, identity};

const LIMITS: Limits = Limits { organisation_bytes: u64::MAX, attachment_bytes: 0 };

/// A ledger, with a directory for its index.
struct World {
    directory: TempDir,
    network: Network,
    writer: Writer,
    reader: Reader,
    vault: Vault,
    /// The private records that the vault holds, by their roots.
    private: BTreeMap<Hash, Content>,
}

impl World {
    fn new() -> Self {
        Self::of(Network::new())
    }

    fn of(network: Network) -> Self {
        let directory = tempdir().unwrap();
        let (writer, reader) = network.open(&directory.path().join("ledger")).unwrap();
        let own = identity(0).organisation;
        let vault = Vault::open(&directory.path().join("data"), own, network.id, LIMITS).unwrap();
        Self { directory, network, writer, reader, vault, private: BTreeMap::new() }
    }

    fn index_path(&self) -> PathBuf {
        self.directory.path().join("index")
    }

    fn open(&self, fields: &[&str]) -> (Index, Indexer) {
        open_at(&self.index_path(), &self.reader, fields)
    }

    /// The complete index.
    fn indexed(&self, fields: &[&str]) -> Index {
        let (index, mut follower) = self.open(fields);
        finish(&mut follower, &self.reader);
        index
    }

    fn commit(&mut self, transactions: Vec<Transaction>) {
        self.network.commit(&mut self.writer, &self.reader, transactions);
    }

    fn record(&mut self, author: (&str, u8), contents: &[Value]) -> Transaction {
        let contents = contents.iter().map(Content::from_json).collect();
        self.network.signed(&self.reader.head(), author, Operation::records(contents))
    }

    /// A private record. Its content is in the vault only if this organisation holds it.
    fn private_record(&mut self, author: (&str, u8), record: &Value, is_ours: bool) -> Transaction {
        let by = author.0.parse().unwrap();
        let content = PrivateContent::new(by, [u8::from(is_ours); 32], Content::from_json(record));
        let root = content.root().unwrap();
        let holders =
            vec![if is_ours { identity(0).organisation } else { "Org02".parse().unwrap() }];
        let private = PrivateRecord::new(root, holders);
        let transaction =
            self.network.signed(&self.reader.head(), author, Operation::Private(private.into()));
        if is_ours {
            self.private.insert(root, content.record.clone());
            let id = ContentId { record: transaction.id, root };
            assert!(
                self.vault.keep(&New::all(&transaction, &[id], content.into())).unwrap().is_empty()
            );
        }
        transaction
    }

    /// What a member of this organisation sees.
    fn shown(&self) -> MemberView<'_> {
        MemberView {
            vault: &self.vault,
            organisation: &self.vault.own,
            now: self.reader.head().created,
        }
    }

    /// All transactions, with their places and the times of their blocks.
    fn all(&self) -> Vec<(TransactionPosition, Timestamp, Body)> {
        let head = self.reader.head().height.get();
        let blocks =
            (1..=head).map(|height| self.reader.block(Height::new(height)).unwrap().unwrap());
        let of_block = |block: minidlt_protocol::block::Block| {
            let height = block.header.height;
            let created = block.header.created;
            let each =
                |(position, bytes): (u32, minidlt_protocol::transaction::TransactionBytes)| {
                    (
                        TransactionPosition { height, position },
                        created,
                        open(bytes.as_slice()).unwrap().1,
                    )
                };
            (0..).zip(block.transactions).map(each).collect::<Vec<_>>()
        };
        blocks.flat_map(of_block).collect()
    }
}

fn open_at(path: &Path, reader: &Reader, fields: &[&str]) -> (Index, Indexer) {
    let fields = fields.iter().map(|field| (*field).to_owned()).collect();
    let settings = Settings { directory: path.to_owned(), fields };
    index::open(&settings, Arc::new(reader.clone()), Arc::new(())).unwrap()
}

fn finish(follower: &mut Indexer, reader: &Reader) {
    while follower.step(reader.head().height).unwrap() {}
}

fn everything() -> TransactionQuery {
    TransactionQuery {
        conditions: vec![],
        traits: vec![],
        from: Height::GENESIS,
        to: None,
        since: None,
        until: None,
        order: Order::OldestFirst,
    }
}

fn scalar(value: &Value) -> Scalar<'static> {
    Scalar::of(value).unwrap().into_owned()
}

fn equals(field: &str, value: Value) -> Condition {
    Condition { field: field.into(), test: Test::Equals(vec![scalar(&value)]) }
}

fn at_least(field: &str, value: Value) -> Condition {
    Condition {
        field: field.into(),
        test: Test::AtLeast { least: scalar(&value), inclusive: true },
    }
}

fn below(field: &str, value: Value) -> Condition {
    Condition { field: field.into(), test: Test::AtMost { most: scalar(&value), inclusive: false } }
}

/// A query with only these conditions.
fn with(conditions: Vec<Condition>) -> TransactionQuery {
    TransactionQuery { conditions, ..everything() }
}

type Answer = Vec<(TransactionPosition, Vec<usize>)>;

/// All pages of an answer, and whether one of them was partial.
fn ask(
    index: &Index,
    question: &TransactionQuery,
    limit: usize,
) -> Result<(Answer, bool), SearchError> {
    ask_as(index, question, limit, None)
}

fn ask_as(
    index: &Index,
    question: &TransactionQuery,
    limit: usize,
    private: Option<MemberView<'_>>,
) -> Result<(Answer, bool), SearchError> {
    let mut hits = Answer::new();
    let mut partial = false;
    let mut begin = None;
    loop {
        let Page { hits: more, next, is_partial, .. } =
            index.search(question, begin, limit, private)?;
        assert!(more.len() <= limit);
        hits.extend(more.into_iter().map(|hit| (hit.place, hit.contents)));
        partial |= is_partial;
        match next {
            Some(next) => begin = Some(next),
            None => return Ok((hits, partial)),
        }
    }
}
