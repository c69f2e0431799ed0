//! Chains that a release has judged, with its verdicts. Every later release must reach the same
//! ones, or it could not replay the ledgers of its users.
//!
//! A chain may branch. So it also holds blocks that no network has committed: those that are
//! invalid, and those with transactions that a gateway would have refused.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufReader, Write as _},
    path::Path,
};

use flate2::{Compression, read::GzDecoder, write::GzEncoder};
use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::Bookkeeping,
    private::PrivateContent,
    state::ExecutionResult,
    transaction::{Transaction, TransactionBytes},
    types::{Hash, Name, RulesVersion, Timestamp},
};
use minidlt_sandbox::{Chain, Error, Keyring, Network, Result};
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
pub struct SavedChain {
    /// Where it comes from.
    pub name: String,
    /// As JSON.
    pub genesis: String,
    pub blocks: Vec<SavedBlock>,
    /// What the audits read.
    pub contents: Vec<PrivateContent>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct SavedBlock {
    /// The position of the block that it follows, counted from 1. The genesis has 0.
    pub after: usize,
    pub created: Timestamp,
    pub rules: RulesVersion,
    pub transactions: Vec<TransactionBytes>,
    /// `None` if the block is invalid. The words of a refusal may change, so they are not kept.
    pub outcome: Option<BlockOutcome>,
    /// What each node finds if it then audits the private books from their beginning.
    pub audit: Option<Vec<String>>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BlockOutcome {
    pub results: Vec<ExecutionResult>,
    pub state_root: Hash,
    pub hash: Hash,
}

pub fn read(file: &Path) -> Result<Vec<SavedChain>> {
    let compressed = File::open(file).map_err(Error::fault)?;
    serde_cbor::from_reader(BufReader::new(GzDecoder::new(compressed))).map_err(Error::fault)
}

pub fn write(file: &Path, chains: &[SavedChain]) -> Result<()> {
    let created = File::create(file).map_err(Error::fault)?;
    let mut compressed = GzEncoder::new(created, Compression::best());
    let bytes = serde_cbor::to_vec(&chains).map_err(Error::fault)?;
    compressed.write_all(&bytes).map_err(Error::fault)?;
    compressed.finish().map_err(Error::fault)?;
    Ok(())
}

impl SavedChain {
    /// Saves the blocks of a network, and an audit after the last. Returns `None` if it has had a
    /// recovery, because a saved chain has one genesis.
    pub fn of(name: String, network: &Network) -> Result<Option<Self>> {
        if network.chain.genesis.predecessor.is_some() {
            return Ok(None);
        }

        let mut contents = BTreeMap::new();
        for node in network.nodes.values() {
            for id in node.vault.stored() {
                contents
                    .extend(node.vault.content(&id).map(|content| (id.root, (*content).clone())));
            }
        }
        let contents: Vec<_> = contents.into_values().collect();

        let mut chain = Chain::new((*network.chain.genesis).clone())?;
        let mut blocks = Vec::new();
        for committed in &network.chain.blocks {
            let mut block = SavedBlock {
                after: blocks.len(),
                created: committed.header.created,
                rules: committed.header.rules,
                transactions: committed.transactions.iter().map(|it| it.bytes.clone()).collect(),
                outcome: None,
                audit: None,
            };
            block.outcome = Some(block.append_to(&mut chain)?);
            blocks.push(block);
        }
        if let Some(last) = blocks.last_mut() {
            last.audit = Some(audit(&chain, &contents)?);
        }

        let genesis = serde_json::to_string(&*chain.genesis).map_err(Error::fault)?;
        Ok(Some(Self { name, genesis, blocks, contents }))
    }

    /// Judges each block again, and describes the first verdict that differs.
    pub fn first_difference(&self) -> Result<Option<String>> {
        let genesis = serde_json::from_str(&self.genesis).map_err(Error::fault)?;
        let mut chains = vec![Chain::new(genesis)?];

        for (block, position) in self.blocks.iter().zip(1..) {
            let mut chain = chains[block.after].clone();
            let place = format!("block {position}, under rules {}", block.rules);

            let outcome = match block.append_to(&mut chain) {
                Err(Error::Fault(cause)) => {
                    return Ok(Some(format!("{place}, stops a node: {cause}")));
                }
                outcome => outcome,
            };
            if outcome.as_ref().ok() != block.outcome.as_ref() {
                return Ok(Some(format!("{place}, gives {outcome:?}, not {:?}", block.outcome)));
            }

            if let Some(saved) = &block.audit {
                let found = audit(&chain, &self.contents)?;
                if found != *saved {
                    return Ok(Some(format!(
                        "after {place}, nodes find {found:#?}, not {saved:#?}"
                    )));
                }
            }
            chains.push(chain);
        }
        Ok(None)
    }
}

impl SavedBlock {
    /// Verifies, validates and executes the block, as a validator does.
    fn append_to(&self, chain: &mut Chain) -> Result<BlockOutcome> {
        let mut transactions: Vec<SharedTransaction> = Vec::new();
        for bytes in &self.transactions {
            let parsed = Transaction::parse(bytes.clone(), &chain.network)?;
            transactions.push(parsed.verify(&chain.registry)?.into());
        }

        chain.append(transactions, self.rules, self.created)?;
        let results = chain.blocks.last().map(|block| block.results.clone()).unwrap_or_default();
        Ok(BlockOutcome { results, state_root: chain.head.state_root, hash: chain.head.hash })
    }
}

/// Gives new nodes the chain and their contents, and returns what each finds in each private book.
fn audit(chain: &Chain, contents: &[PrivateContent]) -> Result<Vec<String>> {
    let by_root: BTreeMap<Hash, &PrivateContent> =
        contents.iter().filter_map(|content| Some((content.root().ok()?, content))).collect();

    let mut network = Network::new((*chain.genesis).clone(), Keyring::default())?;
    network.chain = chain.clone();
    network.now = chain.head.created;
    for node in network.nodes.values_mut() {
        node.restore(chain, network.now)?;
        for id in node.vault.lacking() {
            if let Some(content) = by_root.get(&id.root) {
                node.receive(vec![(id.record, (*content).clone())], chain)?;
            }
        }
    }
    network.catch_up()?;

    let mut lines = Vec::new();
    for (organisation, node) in &network.nodes {
        for (book, _) in chain.registry.books.iter().filter(|(_, book)| book.keeper.is_some()) {
            for line in node.bookkeeping(chain, |books| report(books, book))? {
                lines.push(format!("{organisation}, in {book}: {line}"));
            }
        }
    }
    Ok(lines)
}

/// Has the facts that `book check` shows, without the words that a release may change.
fn report(books: &Bookkeeping<'_>, book: &Name) -> Result<Vec<String>> {
    let audit = books.audit(book)?;
    let view = books.view(book)?;
    let unchecked = books.count_unchecked(book, &view)?;
    let mut lines = vec![format!(
        "{} checked, {} by extracts, {unchecked} unchecked, partial: {}",
        audit.checked, audit.from_extracts, audit.is_partial
    )];

    for difference in audit.difference.iter().chain(books.false_restatements(book)?.values()) {
        let kind = serde_json::json!(difference.kind);
        lines
            .push(format!("{kind} of {} differ at {}", difference.organisation, difference.height));
    }
    for finding in books.findings_in(book, &view)? {
        lines.push(format!(
            "{} at {}, provable: {}",
            finding.code, finding.height, finding.provable
        ));
    }
    for skipped in books.skipped_checks(book, &view)? {
        let reason = serde_json::json!(skipped.reason);
        lines.push(format!("{reason} skips checks in {} decisions", skipped.decisions));
    }
    for blocked in books.blocked(book, &view)? {
        lines.push(format!("{} is blocked at {}", blocked.organisation, blocked.height));
    }
    Ok(lines)
}
