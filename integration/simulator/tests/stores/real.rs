//! The stores of a real node, without its actors.

use std::{
    cell::OnceCell,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use minidlt_logic::{
    LocalNode,
    books::{Follower, Step},
    custody::Search,
    reads::{
        self,
        index::{IndexStore, Misses, RecordPage, RecordQuery, View},
    },
};
use minidlt_protocol::{
    block::DecidedBlock,
    contract::SharedReader,
    inventory::Gap,
    keyed::RecordId,
    private_keyed::Contents,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use minidlt_sandbox::{Chain, Network};
use minidlt_simulator::proofs::Prover;
use minidlt_storage::{
    index::{self, Index, Indexer, PrivateIndexer, PrivateSource},
    ledger::{self, Writer, reader::Reader},
    vault::{IndexedContents, Limits, Vault},
};
use minidlt_wire::ProblemKind;
use tempfile::{TempDir, tempdir};

use super::Result;

const LIMITS: Limits = Limits { organisation_bytes: u64::MAX, attachment_bytes: u64::MAX };
const INDEX_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_BOOK_STEPS: u64 = 12;

pub struct RealNode {
    own: Name,
    writer: Writer,
    ledger: Reader,
    /// `None` between a kill and the next start.
    stores: Option<Stores>,
    directory: TempDir,
}

/// What a kill ends. The ledger stays open.
struct Stores {
    _private_indexer: PrivateIndexer,
    vault: Arc<Vault>,
    index: Index,
    indexer: Indexer,
    search: Option<Search>,
    follower: Follower,
    uptime: Duration,
}

impl RealNode {
    pub fn new(identity: &Identity, chain: &Chain) -> Result<Self> {
        let directory = tempdir()?;
        let path = directory.path().join("ledger");
        let (writer, ledger) =
            ledger::open(ledger::Settings::new(path, chain.genesis.clone(), identity.clone()))?;

        let own = identity.organisation.clone();
        let mut node = Self { own, writer, ledger, stores: None, directory };
        node.start()?;
        Ok(node)
    }

    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// The directory of all stores but the ledger.
    pub fn data(&self) -> PathBuf {
        self.directory().join("data")
    }

    pub fn kill(&mut self) {
        self.stores = None;
    }

    pub fn start(&mut self) -> Result {
        let network = self.ledger.lineage().network();
        let vault = Arc::new(Vault::open(&self.data(), self.own.clone(), network, LIMITS)?);

        let directory = self.data().join(index::DIRECTORY);
        let settings = index::Settings { directory, fields: vec![] };
        let (index, indexer) = index::open(&settings, Arc::new(self.ledger.clone()), Arc::new(()))?;

        self.stores = Some(Stores {
            _private_indexer: PrivateIndexer::start(vault.clone(), self.ledger.clone())?,
            vault,
            index,
            indexer,
            search: None,
            follower: Follower::default(),
            uptime: Duration::ZERO,
        });
        Ok(())
    }

    fn stores(&self) -> &Stores {
        self.stores.as_ref().expect("the node runs")
    }

    pub fn vault(&self) -> &Vault {
        &self.stores().vault
    }

    pub fn local(&self, now: Timestamp) -> LocalNode<'_> {
        LocalNode::new(&self.ledger, self.vault(), self.ledger.registry(), now)
    }

    pub fn indexes<'a>(&'a self, member: &'a Name, state: &'a SharedReader) -> impl IndexStore {
        Indexes { stores: self.stores(), member, state, contents: OnceCell::new() }
    }

    /// Commits the blocks that it lacks.
    pub fn commit(&mut self, network: &Network) -> Result {
        while self.ledger.head().height < network.chain.head.height {
            let head = self.ledger.head();
            let block = Prover::new(network).certified_block(head.height.next())?;
            let registry = self.ledger.registry();
            let block = DecidedBlock::certified(block, &network.chain.network, &head, &registry)?;
            self.writer.commit(&block)?;
        }
        Ok(())
    }

    /// Has the vault follow the ledger to its head.
    pub fn search(&mut self, now: Timestamp) -> Result {
        let stores = self.stores.as_mut().expect("the node runs");
        let node = LocalNode::new(&self.ledger, &*stores.vault, self.ledger.registry(), now);
        let head = self.ledger.head();

        let mut search = stores.search.map_or_else(|| Search::resume(&node), Ok)?;
        loop {
            search.advance(&node, &head, |height| stores.vault.has_searched(height))?;
            if search.is_at(&head) {
                stores.search = Some(search);
                return Ok(());
            }
        }
    }

    /// Brings both indexes and the books up to date.
    pub fn settle(&mut self) -> Result {
        let Stores { vault, indexer, follower, uptime, .. } =
            self.stores.as_mut().expect("the node runs");
        let head = self.ledger.head();

        while indexer.step(head.height)? {}
        if !vault.wait_for_index(vault.update_index(), INDEX_TIMEOUT) {
            return Err("the private index does not catch up".into());
        }

        let node = &LocalNode::new(&self.ledger, &**vault, self.ledger.registry(), head.created);
        for _ in 0..MAX_BOOK_STEPS {
            let step =
                Step { node, searched: head.height, is_fetching: false, uptime: &|| *uptime };
            let has_more = follower.step(&step)?;
            if follower.is_waiting {
                *uptime += Duration::from_secs(1);
            } else if !has_more {
                return Ok(());
            }
        }
        Err("the books are rebuilt without end".into())
    }
}

struct Indexes<'a> {
    stores: &'a Stores,
    member: &'a Name,
    state: &'a SharedReader,
    contents: OnceCell<IndexedContents<'a>>,
}

impl IndexStore for Indexes<'_> {
    fn contents(&self) -> &dyn Contents {
        self.contents.get_or_init(|| self.stores.vault.contents(self.member, self.state))
    }

    fn take_missed(&self) -> Option<Hash> {
        self.contents.get()?.take_missed()
    }

    fn gaps(&self, record_type: &Name) -> Vec<Gap> {
        let all = self.contents.get().into_iter().flat_map(IndexedContents::all_gaps);
        all.filter(|gap| gap.record_type.as_ref() == Some(record_type)).collect()
    }

    fn lacks_held(&self, record_type: &Name) -> reads::Result<bool> {
        Ok(self.contents.get().map_or(Ok(false), |contents| contents.lacks_held(record_type))?)
    }

    fn records(
        &self,
        view: &View<'_>,
        query: &RecordQuery,
        begin: Option<&RecordId>,
        limit: usize,
    ) -> reads::Result<(RecordPage, Option<Misses>)> {
        let private = self.contents.get().map(|contents| PrivateSource::new(view, contents));
        match self.stores.index.records(query, begin, limit, private.as_ref()) {
            Ok(page) => Ok((page, private.map(|private| private.misses()))),
            Err(error) => Err(reads::Error::new(ProblemKind::NotReady, error.to_string())),
        }
    }

    fn may_have_share(
        &self,
        _: Height,
        _: &dyn Fn(&Hash) -> reads::Result<bool>,
    ) -> reads::Result<bool> {
        unreachable!("each member asks its own node")
    }
}
