//! Finds transactions, and keyed records, by their content and links, with indexes that each node
//! makes for itself.
//!
//! | module | contains |
//! |---|---|
//! | [`query`] | conditions, and the check whether a record or a transaction matches |
//! | [`scalar`] | values, and keys that sort like them |
//! | [`subject`] | what is indexed |
//! | [`table`] | the database of the index |
//! | [`entries`] | the entries that a transaction makes |
//! | [`indexer`] | the thread that writes the index, behind the commits |
//! | [`lists`] | lists of places in the chain, and what is in several of them |
//! | [`page`] | the bounds and errors of all answers |
//! | [`search`] | answers to queries for transactions |
//! | [`records`] | lists of the records of a type |
//! | [`links`] | walks along the links of records |
//! | [`signed_types`] | the types in which an organisation has signed private records |
//! | [`private`] | the private records in both |
//! | [`private_indexer`] | the thread that writes their encrypted index |
//!
//! Each node indexes the fields that record types name, and those that it chooses (`indexes` in its
//! configuration). Whatever a node has chosen, it gives the same answers as the others, or refuses.
//! An answer that lacks the latest blocks says so.

mod entries;
mod indexer;
pub mod links;
mod lists;
mod page;
mod private;
mod private_indexer;
pub mod query;
pub mod records;
mod row_cursor;
pub mod scalar;
mod search;
mod signed_types;
mod subject;
mod table;

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use minidlt_protocol::{
    block::{DecidedBlock, Head},
    contract::SharedReader,
    keyed::RecordId,
    registry::Registry,
    types::{Hash, Height, Name},
};
use tokio::sync::{Notify, watch};

pub use self::{
    entries::{BATCH_BYTES, FollowError, MAX_INDEXED_VALUES},
    indexer::{Indexer, IndexerHandle},
    page::{COST, PAGE_BYTES, SCANNED_TRANSACTIONS, SearchError},
    private::PrivateSource,
    private_indexer::PrivateIndexer,
    search::{Hit, Page},
    table::{IndexError, MAX_OPEN_FILES, PART_PLACES, TransactionPosition},
};
use self::{
    links::{LinkPage, LinkPosition, LinkQuery},
    lists::Rows,
    query::{Attribute, TransactionQuery},
    records::{Listing, RecordPage, RecordQuery},
    search::Search,
    table::{Table, trait_key},
};
use crate::{
    ledger::{
        Outline, Piece,
        reader::{Inclusion, ReadError, Reader},
    },
    observer::Observer,
    vault::MemberView,
};

/// The name of its directory within a node's data directory.
pub const DIRECTORY: &str = "index";

/// Reads the piece that contains the transaction at a place. `None` if the block has fewer
/// transactions.
pub type Pieces<'a> = Box<dyn FnMut(TransactionPosition) -> Result<Option<Piece>, ReadError> + 'a>;

/// The chain that is indexed, and from which transactions are read.
pub trait Chain: Send + Sync + 'static {
    /// The id under which a block was made.
    fn network_at(&self, height: Height) -> Hash;
    /// Changes with each commit, after the block is on disk.
    fn heads(&self) -> watch::Receiver<Head>;
    /// A block without its transactions, from height 1 on.
    fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError>;
    /// Reads pieces of the blocks that exist now.
    fn pieces(&self) -> Pieces<'_>;
    fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError>;
    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError>;
    /// As of the head or a later block. It is the same `Arc` until it changes.
    fn registry(&self) -> Arc<Registry>;
    /// The tables of the state, from which keyed records are read.
    fn state(&self) -> SharedReader;
    /// A block as it was committed, if it is one of the latest and still in memory.
    fn recent(&self, _height: Height) -> Option<Arc<DecidedBlock>> {
        None
    }

    fn head(&self) -> Height {
        self.heads().borrow().height
    }
}

impl Chain for Reader {
    fn network_at(&self, height: Height) -> Hash {
        self.lineage().network_at(height)
    }

    fn heads(&self) -> watch::Receiver<Head> {
        self.heads()
    }

    fn outline(&self, height: Height) -> Result<Option<Outline>, ReadError> {
        self.outline(height)
    }

    fn pieces(&self) -> Pieces<'_> {
        let mut pieces = self.pieces();
        Box::new(move |TransactionPosition { height, position }| pieces.at(height, position))
    }

    fn height_of(&self, hash: &Hash) -> Result<Option<Height>, ReadError> {
        self.height_of(hash)
    }

    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError> {
        self.locate(id)
    }

    fn registry(&self) -> Arc<Registry> {
        self.registry()
    }

    fn state(&self) -> SharedReader {
        self.state()
    }

    fn recent(&self, height: Height) -> Option<Arc<DecidedBlock>> {
        self.recent(height)
    }
}

/// The progress of the indexes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Progress {
    /// The height up to which everything is indexed that always is: times, authors, organisations,
    /// operations, record types, contracts and links.
    pub height: Height,
    /// Whether the indexes are still being made from old blocks: they have not come near the head
    /// since the node started.
    pub is_being_made: bool,
    /// Whether there may be private records. Otherwise no query needs to look for them.
    has_private: bool,
    /// Those that the operator chose, ordered by name.
    pub fields: Vec<FieldProgress>,
    /// The indexed fields of each record type.
    pub of_types: BTreeMap<Name, Vec<FieldProgress>>,
    /// How often indexes were removed since the start.
    removals: u64,
    /// The error that keeps the indexes from continuing.
    pub failed: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FieldProgress {
    pub field: String,
    /// The last block that is indexed.
    pub height: Height,
    number: u16,
}

impl FieldProgress {
    /// Whether this index is still being made: together with all others, or later than they,
    /// because it was added later.
    pub fn is_being_made(&self, progress: &Progress) -> bool {
        progress.is_being_made || self.height < progress.height
    }
}

/// The location of the index, and the fields to index.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Created if it does not exist.
    pub directory: PathBuf,
    /// The fields of records for which an index is kept.
    pub fields: Vec<String>,
}

/// A handle for queries. Cheap to clone.
#[derive(Clone)]
pub struct Index {
    table: Arc<Table>,
    chain: Arc<dyn Chain>,
    progress: watch::Receiver<Progress>,
    /// Tells the follower that a query waits.
    asked: Arc<Notify>,
}

/// Opens the index of a chain. It follows the chain once the follower is started.
pub fn open(
    settings: &Settings,
    chain: Arc<dyn Chain>,
    observer: Arc<dyn Observer>,
) -> Result<(Index, Indexer), IndexError> {
    let table = Arc::new(Table::open(&settings.directory)?);
    let follower = Indexer::new(table.clone(), chain.clone(), &settings.fields, observer).map_err(
        |error| match error {
            FollowError::Index(error) => error,
            error => {
                IndexError::Unusable { path: settings.directory.clone(), reason: error.to_string() }
            }
        },
    )?;
    let (progress, asked) = follower.handles();
    Ok((Index { table, chain, progress, asked }, follower))
}

impl Index {
    pub fn progress(&self) -> Progress {
        self.progress.borrow().clone()
    }

    /// Waits until the index has reached the current head, or `to` if that is lower, but no longer
    /// than `most`. Does not wait while the whole index is being made. Returns the height that was
    /// to be reached.
    pub async fn reach(&self, to: Option<Height>, most: Duration) -> Height {
        let head = self.chain.head();
        let wanted = to.map_or(head, |to| to.min(head));
        let mut progress = self.progress.clone();
        let (height, is_being_made) = {
            let now = progress.borrow_and_update();
            (now.height, now.is_being_made)
        };
        if height >= wanted || is_being_made {
            return wanted;
        }
        self.asked.notify_one();
        let reached =
            progress.wait_for(|progress| progress.height >= wanted || progress.failed.is_some());
        // If the index has not got there, the answer tells how far it goes.
        let _late = tokio::time::timeout(most, reached).await;
        wanted
    }

    /// Returns at most `limit` transactions that match a query, from `begin` on. `private` has the
    /// private records that the asker may see. This reads much, so it must not run on an event
    /// loop.
    pub fn search(
        &self,
        question: &TransactionQuery,
        begin: Option<TransactionPosition>,
        limit: usize,
        private: Option<MemberView<'_>>,
    ) -> Result<Page, SearchError> {
        let table = &*self.table;
        let chain = &*self.chain;
        self.answer(|progress| {
            Search { table, chain, progress, question, private }.page(begin, limit)
        })
    }

    /// Like [`Self::search`], for the records of a type with a key.
    pub fn records(
        &self,
        query: &RecordQuery,
        begin: Option<&RecordId>,
        limit: usize,
        private: Option<&PrivateSource<'_>>,
    ) -> Result<RecordPage, SearchError> {
        let table = &*self.table;
        let chain = &*self.chain;
        self.answer(|progress| {
            Listing { table, chain, progress, query, private }.page(begin, limit)
        })
    }

    /// Like [`Self::search`], for the links of a record.
    pub fn links(
        &self,
        query: &LinkQuery,
        begin: Option<&LinkPosition>,
        limit: usize,
        private: Option<&PrivateSource<'_>>,
    ) -> Result<LinkPage, SearchError> {
        let indexed = self.progress.borrow().height;
        links::page((&self.table, &*self.chain, indexed), query, begin, limit, private)
    }

    /// The first block from `from` on that may have records of a type. Any may that is not indexed
    /// yet.
    pub fn next_block_of(&self, record_type: &Name, from: Height) -> Result<Height, SearchError> {
        let unknown = from.max(self.progress.borrow().height.next());
        let found = Rows::new(&self.table, trait_key(Attribute::RecordType, record_type.as_str()))
            .first_block(from)?;
        Ok(found.map_or(unknown, |found| found.min(unknown)))
    }

    /// Answers again if a changed type has lost an index meanwhile: its entries may have been
    /// missed.
    fn answer<T>(&self, by: impl Fn(&Progress) -> T) -> T {
        loop {
            let progress = self.progress();
            let answer = by(&progress);
            if self.progress.borrow().removals == progress.removals {
                return answer;
            }
        }
    }
}
