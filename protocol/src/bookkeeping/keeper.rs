//! Makes a keeper's decision. It depends only on the ledger and the contents, so two nodes of a keeper judge alike.
//!
//! A transaction waits if it moves accounts whose extract the node lacks. If their owner only holds its records, as the
//! keeper always does, the decision *marks* the accounts: it repeats their last root, which otherwise always changes.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    definitions::has_references,
    entry::{Entry, Obstacle},
    extract::Drafts,
    recheck::{CheckOutcome, Recheck},
    view::Bookkeeping,
};
use crate::{
    books::{BalanceId, BookTable, ExtractSizes, Journal, Transfer, latest},
    decimal::Decimal,
    decision::{Basis, Decision, ExtractRoots, MAX_DECIDED, MAX_EXTRACTS, balances_key},
    keyed::{Moment, Origin, RecordId},
    load::{BLOCK, BlockUsage},
    private::{PrivateContent, PrivateRecord},
    restatement::Restatement,
    state::{StateError, Writes},
    tagged::Contents,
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

/// What a keeper's node needs to repeat the holders' check.
pub struct KeeperChecks<'a> {
    basis: &'a Basis,
    contents: &'a dyn Contents,
    has_passed: &'a dyn Fn(&Hash) -> bool,
}

impl<'a> KeeperChecks<'a> {
    /// The registry and the index of `contents` must not be older than `basis`. `has_passed` tells whether this node has
    /// checked a transaction under that registry.
    pub fn new(basis: &'a Basis, contents: &'a dyn Contents, has_passed: &'a dyn Fn(&Hash) -> bool) -> Self {
        Self { basis, contents, has_passed }
    }
}

/// Those checks while a decision is made.
struct Scrutiny<'a> {
    recheck: Recheck<'a>,
    has_passed: &'a dyn Fn(&Hash) -> bool,
}

/// What the transactions of a decision have done so far.
#[derive(Default)]
struct Progress<'a> {
    scrutiny: Option<Scrutiny<'a>>,
    records: Writes,
    journal: Journal,
    assets: BTreeSet<(Name, String)>,
    sizes: ExtractSizes,
    extracts: ExtractReaders<'a>,
    drafts: Drafts,
    blocked: Blocked<'a>,
    /// The balances that waiting transactions would move.
    unsettled: BTreeSet<BalanceId>,
}

/// The organisations whose accounts are blocked, for each book that has some.
type Blocked<'a> = BTreeMap<&'a Name, BTreeSet<Name>>;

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
    pub fn decide_checked(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        now: Timestamp,
        &KeeperChecks { basis, contents, has_passed }: &KeeperChecks<'a>,
    ) -> Result<Round, StateError> {
        let recheck = basis.moment().map(|moment| Recheck::of_keeper(self, contents, moment));
        self.round(author, waiting, now, basis, recheck.map(|recheck| Scrutiny { recheck, has_passed }))
    }

    /// The same without repeating the holders' check. That is enough only up to version 4 of the rules.
    pub fn decide(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        now: Timestamp,
    ) -> Result<Round, StateError> {
        self.round(author, waiting, now, &Basis::read(self.ledger, self.own)?, None)
    }

    fn round(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        now: Timestamp,
        basis: &Basis,
        scrutiny: Option<Scrutiny<'a>>,
    ) -> Result<Round, StateError> {
        let decisions = basis.keeper.decisions;
        let block = basis.moment().unwrap_or(Moment::after(now));
        if self.position(self.own)?.decisions != decisions {
            return Ok(Round::default());
        }
        let (mut transactions, mut refused, mut lacking) = (Vec::new(), Vec::new(), Vec::new());
        let mut progress = Progress { scrutiny, blocked: self.all_blocked()?, ..Progress::default() };
        let mut usage = BlockUsage::default();
        for transaction in waiting.into_iter().filter(|one| one.keeper(self.registry) == Some(self.own)) {
            let more = usage.plus(BlockUsage::of(transaction, self.registry));
            let is_first = transactions.is_empty();
            if transactions.len() == MAX_DECIDED || (!is_first && more.weight() > BLOCK.bytes / 2) {
                break;
            }
            match self.judge(transaction, &mut progress, block)? {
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
        let decision = Decision { follows: basis.follows(), transactions, refused, extracts };
        Ok(Round { draft: Some(DecisionDraft { decision, extracts: contents }), lacking })
    }

    fn judge(
        &self,
        transaction: &'a Transaction,
        so_far: &mut Progress<'a>,
        block: Moment,
    ) -> Result<Verdict, StateError> {
        let (Transaction { author, id, created, .. }, registry) = (transaction, self.registry);
        let head = Moment::LATEST;
        let origin = Origin { author, transaction: *id, created: *created, head, block, registry };
        let Ok(rows) = transaction.private_rows(&origin, self.ledger, &so_far.records)? else {
            return Ok(Verdict::Refuse);
        };
        let mut absent = Vec::new();
        let entries = match self.entries(transaction, |_| true, &mut absent) {
            Ok(entries) => entries,
            Err(Obstacle::State(error)) => return Err(error),
            Err(Obstacle::Invalid) => return Ok(Verdict::Refuse),
        };
        let balances =
            || entries.iter().flat_map(|entry| &entry.moved.transfers).flat_map(Transfer::sides).map(|(id, ..)| id);
        // A purged record has failed above.
        if !absent.is_empty() || entries.iter().any(|entry| self.needs_blocked(entry, &so_far.blocked)) {
            so_far.unsettled.extend(balances());
            return Ok(Verdict::Wait);
        }
        let created = Vec::from_iter(entries.iter().filter_map(|entry| Some((entry.private, entry.new_id.clone()?))));
        match so_far.scrutiny.as_ref().map(|scrutiny| self.recheck(transaction, &created, scrutiny)).transpose()? {
            None | Some(CheckOutcome::Passed(_)) => {}
            Some(CheckOutcome::Missing) => {
                so_far.unsettled.extend(balances());
                return Ok(Verdict::Wait);
            }
            Some(CheckOutcome::Purged | CheckOutcome::Refused(_)) => return Ok(Verdict::Refuse),
        }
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
        if self.releases_too_much(&entries, &so_far.journal)? {
            return Ok(Verdict::Refuse);
        }
        let moved = Vec::from_iter(entries.iter().map(|entry| entry.moved.clone()));
        if so_far.journal.post((*id, &moved), &BookTable::at(self.books, head), registry)?.is_err() {
            // An earlier transaction that is only late may bring the funds.
            return Ok(if balances().any(|id| so_far.unsettled.contains(&id)) {
                Verdict::Wait
            } else {
                Verdict::Refuse
            });
        }
        if let Some(scrutiny) = &mut so_far.scrutiny {
            scrutiny.recheck.add(&rows, created, &author.organisation);
        }
        so_far.records.extend(rows);
        so_far.assets.extend(assets);
        transaction.add_extracts(&mut so_far.extracts, registry);
        so_far.sizes = sizes;
        self.add(&mut so_far.drafts, (*id, self.own), self.registry.rules, entries);
        Ok(Verdict::Accept)
    }

    /// Besides the registry, only other records can change the result of a check: by their keys, or as its targets.
    fn recheck(
        &self,
        transaction: &Transaction,
        created: &[(&PrivateRecord, RecordId)],
        Scrutiny { recheck, has_passed }: &Scrutiny<'_>,
    ) -> Result<CheckOutcome, StateError> {
        if has_passed(&transaction.id) && !has_references(transaction, self.registry) {
            recheck.check_keys(created, &transaction.author.organisation)
        } else {
            recheck.check(transaction)
        }
    }

    /// After a false restatement, an account may have reserved less than its records say.
    fn releases_too_much(&self, entries: &[Entry<'_>], journal: &Journal) -> Result<bool, StateError> {
        let table = BookTable::at(self.books, Moment::LATEST);
        let transfers = || entries.iter().flat_map(|entry| &entry.moved.transfers);
        let mut reserved = BTreeMap::new();
        let releases = transfers().filter(|transfer| transfer.reserved < Decimal::ZERO);
        for (payer, ..) in releases.filter_map(|transfer| transfer.sides().next()) {
            let balance = journal.balance(&payer).map_or_else(|| table.balance(&payer), Ok)?;
            reserved.insert(payer, balance.reserved);
        }
        for (id, change, _) in
            transfers().filter(|transfer| transfer.reserved != Decimal::ZERO).flat_map(Transfer::sides)
        {
            reserved.entry(id).and_modify(|sum| *sum = sum.checked_add(change.reserved).unwrap_or(*sum));
        }
        Ok(reserved.values().any(|left| *left < Decimal::ZERO))
    }

    fn all_blocked(&self) -> Result<Blocked<'a>, StateError> {
        let mut blocked = Blocked::new();
        for book in self.registry.books.keys().filter(|book| self.keeps(book)) {
            blocked.insert(book, self.blocked_organisations(book)?);
        }
        blocked.retain(|_, organisations| !organisations.is_empty());
        Ok(blocked)
    }

    fn needs_blocked(&self, entry: &Entry<'_>, blocked: &Blocked<'_>) -> bool {
        blocked.iter().filter(|(book, _)| entry.books.contains(*book)).any(|(book, organisations)| {
            if self.registry.rules < Restatement::SINCE {
                return entry.private.holders.iter().any(|holder| organisations.contains(holder));
            }
            let mut sides = entry.moved.transfers.iter().flat_map(Transfer::sides);
            sides.any(|(id, ..)| id.book == **book && organisations.contains(&id.organisation(self.own)))
                || (self.asset(book, entry).is_some() && organisations.contains(self.own))
        })
    }

    /// Whether this organisation is the keeper of a transaction, and cannot decide it for lack of an extract.
    pub fn is_blocked(&self, transaction: &'a Transaction) -> Result<bool, StateError> {
        let is_keeper = transaction.keeper(self.registry) == Some(self.own);
        let blocked = if is_keeper { self.all_blocked()? } else { Blocked::new() };
        if blocked.is_empty() {
            return Ok(false);
        }
        match self.entries(transaction, |_| true, &mut Vec::new()) {
            Ok(entries) => Ok(entries.iter().any(|entry| self.needs_blocked(entry, &blocked))),
            Err(Obstacle::State(error)) => Err(error),
            Err(Obstacle::Invalid) => Ok(false),
        }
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
        Progress { drafts: Drafts(drafts), extracts, blocked, .. }: Progress<'_>,
        author: &Identity,
        number: u64,
    ) -> Result<(Vec<ExtractRoots>, Vec<PrivateContent>), StateError> {
        let sealed = drafts.into_iter().zip(extracts.into_values()).map(|(((book, organisation), draft), readers)| {
            let content = draft.content(author, (&book, &organisation));
            let root = content.root().map_err(|_| StateError("an extract has no root".into()))?;
            let (extract, when) = ((draft.extract, content.secret()), (number, Moment::LATEST));
            let balances = if blocked.get(&book).is_some_and(|organisations| organisations.contains(&organisation)) {
                let last = latest(self.ledger, balances_key(&book, &organisation).as_bytes())?;
                last.ok_or_else(|| StateError("blocked accounts have no root".into()))?
            } else {
                self.post((&book, &organisation), extract, when, &mut Writes::new())?.root
            };
            Ok((
                ExtractRoots { book, organisation, root, balances, readers: readers.into_iter().cloned().collect() },
                content,
            ))
        });
        sealed.collect()
    }
}
