//! Makes a keeper's decision. It depends only on the ledger and the contents, so two nodes of a keeper judge alike.

use std::collections::BTreeSet;

use super::{
    entry::{Entry, Obstacle},
    extract::Drafts,
    view::Bookkeeping,
};
use crate::{
    books::{BookTable, ExtractSizes, Journal},
    decision::{Decision, ExtractRoots, KeeperEntry, MAX_DECIDED, MAX_EXTRACTS},
    keyed::{Moment, Origin},
    load::{BLOCK, BlockUsage},
    private::PrivateContent,
    state::{StateError, Writes},
    transaction::{ExtractReaders, Transaction},
    types::{Hash, Identity, Name, Timestamp},
};

/// With more, a decision takes no further transaction, so that the keeper's extract fits into a message.
const MAX_NEW_ASSETS: usize = 2_000;

/// What a keeper's node makes of the transactions that wait.
#[derive(Default)]
pub struct Round {
    /// `None` if none can be decided yet.
    pub draft: Option<DecisionDraft>,
    /// Those for which it lacks a content.
    pub lacking: Vec<Hash>,
}

/// A decision that is not signed yet.
pub struct DecisionDraft {
    pub decision: Decision,
    /// The contents of its extracts. The keeper must store them before it sends the decision.
    pub extracts: Vec<PrivateContent>,
}

/// What the transactions of a decision have done so far.
#[derive(Default)]
struct Progress<'a> {
    records: Writes,
    journal: Journal,
    assets: BTreeSet<(Name, String)>,
    sizes: ExtractSizes,
    extracts: ExtractReaders<'a>,
    drafts: Drafts,
}

enum Verdict {
    Accept,
    Refuse,
    /// A content is not here.
    Wait,
    /// It fits only a later decision.
    Postpone,
}

impl<'a> Bookkeeping<'a> {
    /// Decides as many of these as fit into half a block, in their order. `author` is this node.
    pub fn decide(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        now: Timestamp,
    ) -> Result<Round, StateError> {
        // Read first: if the ledger moves on meanwhile, the decision is stale, and no block takes it.
        let KeeperEntry { decisions, last: follows } = KeeperEntry::read(self.ledger, self.own)?;
        if self.position(self.own)?.decisions != decisions {
            return Ok(Round::default());
        }
        let (mut transactions, mut refused, mut lacking) = (Vec::new(), Vec::new(), Vec::new());
        let (mut progress, mut usage) = (Progress::default(), BlockUsage::default());
        for transaction in waiting.into_iter().filter(|one| one.keeper(self.registry) == Some(self.own)) {
            let more = usage.plus(BlockUsage::of(transaction, self.registry));
            let is_first = transactions.is_empty();
            if transactions.len() == MAX_DECIDED || (!is_first && more.weight() > BLOCK.bytes / 2) {
                break;
            }
            match self.judge(transaction, &mut progress, now)? {
                Verdict::Accept => {}
                Verdict::Postpone if !is_first => break,
                Verdict::Refuse | Verdict::Postpone => refused.push(transaction.id),
                Verdict::Wait => {
                    lacking.push(transaction.id);
                    continue;
                }
            }
            transactions.push(transaction.id);
            usage = more;
        }
        if transactions.is_empty() {
            return Ok(Round { draft: None, lacking });
        }
        let (extracts, contents) = self.seal(progress, author, decisions + 1)?;
        let decision = Decision { follows, transactions, refused, extracts };
        Ok(Round { draft: Some(DecisionDraft { decision, extracts: contents }), lacking })
    }

    fn judge(
        &self,
        transaction: &'a Transaction,
        so_far: &mut Progress<'a>,
        now: Timestamp,
    ) -> Result<Verdict, StateError> {
        let (Transaction { author, id, created, .. }, registry) = (transaction, self.registry);
        let (head, block) = (Moment::LATEST, Moment::after(now));
        let origin = Origin { author, transaction: *id, created: *created, head, block, registry };
        let Ok(rows) = transaction.private_rows(&origin, self.ledger, &so_far.records)? else {
            return Ok(Verdict::Refuse);
        };
        // A purged record has failed above.
        let entries = match self.entries(transaction, |_| true, &mut Default::default()) {
            Ok(entries) => entries,
            Err(Obstacle::State(error)) => return Err(error),
            Err(Obstacle::Lacking) => return Ok(Verdict::Wait),
            Err(Obstacle::Purged | Obstacle::Invalid) => return Ok(Verdict::Refuse),
        };
        let (mut sizes, mut extracts) = (so_far.sizes.clone(), ExtractReaders::new());
        transaction.add_extracts(&mut extracts, registry);
        extracts.retain(|key, _| !so_far.extracts.contains_key(key));
        if !entries.iter().all(|entry| sizes.add(&entry.moved.transfers))
            || so_far.extracts.len() + extracts.len() > MAX_EXTRACTS
            || so_far.assets.len() > MAX_NEW_ASSETS
        {
            return Ok(Verdict::Postpone);
        }
        let Some(assets) = self.new_assets(&entries, &so_far.assets)? else { return Ok(Verdict::Refuse) };
        let moved = Vec::from_iter(entries.iter().map(|entry| entry.moved.clone()));
        if so_far.journal.post((*id, &moved), &BookTable::at(self.books, head), registry)?.is_err() {
            return Ok(Verdict::Refuse);
        }
        so_far.records.extend(rows);
        so_far.assets.extend(assets);
        transaction.add_extracts(&mut so_far.extracts, registry);
        so_far.sizes = sizes;
        self.add(&mut so_far.drafts, (*id, self.own), entries);
        Ok(Verdict::Accept)
    }

    /// `None` if one exists already.
    fn new_assets(
        &self,
        entries: &[Entry<'_>],
        earlier: &BTreeSet<(Name, String)>,
    ) -> Result<Option<BTreeSet<(Name, String)>>, StateError> {
        let mut new = BTreeSet::new();
        for (book, entry) in entries.iter().flat_map(|entry| entry.books.iter().map(move |book| (*book, entry))) {
            let Some(asset) = self.asset(book, entry).map(|name| (book.clone(), name.to_owned())) else { continue };
            if earlier.contains(&asset) || self.has_asset(book, &asset.1)? || !new.insert(asset) {
                return Ok(None);
            }
        }
        Ok(Some(new))
    }

    fn seal(
        &self,
        Progress { drafts: Drafts(drafts), extracts, .. }: Progress<'_>,
        author: &Identity,
        number: u64,
    ) -> Result<(Vec<ExtractRoots>, Vec<PrivateContent>), StateError> {
        let sealed = drafts.into_iter().zip(extracts.into_values()).map(|(((book, organisation), draft), readers)| {
            let content = draft.content(author, (&book, &organisation));
            let root = content.root().map_err(|_| StateError("an extract has no root".into()))?;
            let (extract, when) = ((draft.extract, content.secret()), (number, Moment::LATEST));
            let balances = self.post((&book, &organisation), extract, when, &mut Writes::new())?.root;
            Ok((
                ExtractRoots { book, organisation, root, balances, readers: readers.into_iter().cloned().collect() },
                content,
            ))
        });
        sealed.collect()
    }
}
