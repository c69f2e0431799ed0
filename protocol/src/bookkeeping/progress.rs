//! What the transactions of a decision have done so far, and the checks of the next one.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use super::{
    definitions::has_references,
    entry::{Entry, Obstacle},
    extract::Drafts,
    holders_check::{CheckOutcome, Recheck},
    view::Bookkeeping,
};
use crate::{
    books::{BalanceId, BookTable, ExtractSizes, Journal, RecordTransfers, Transfer},
    decimal::Decimal,
    decision::MAX_EXTRACTS,
    keyed::{IssuedAsset, Moment, Origin, RecordId},
    private::PrivateRecord,
    registry::Registry,
    state::{StateError, StateRow, Writes},
    transaction::{ExtractReaders, Transaction},
    types::{Hash, Name},
};

/// With more, a decision takes no further transaction, so that the keeper's extract fits into a
/// message.
const MAX_NEW_ASSETS: usize = 2_000;

pub(super) struct Progress<'b, 'a> {
    pub books: &'b Bookkeeping<'a>,
    block: Moment,
    pub accepted: Predecessors<'a>,
    pub journal: Journal,
    pub drafts: Drafts,
    pub blocked: Blocked<'a>,
    /// The balances that waiting transactions would move.
    unsettled: BTreeSet<BalanceId>,
}

/// What the checks of a transaction read of the earlier ones, apart from balances.
#[derive(Clone, Default)]
pub(super) struct Predecessors<'a> {
    holders_check: Option<HoldersCheck<'a>>,
    records: Writes,
    assets: BTreeSet<(Name, String)>,
    inputs: BTreeSet<(Name, String)>,
    sizes: ExtractSizes,
    pub extracts: ExtractReaders<'a>,
}

/// The holders' check while a decision is made.
#[derive(Clone)]
pub(super) struct HoldersCheck<'a> {
    pub recheck: Recheck<'a>,
    pub has_passed: &'a dyn Fn(&Hash) -> bool,
}

/// The organisations whose accounts are blocked, for each book that has some.
pub(super) type Blocked<'a> = BTreeMap<&'a Name, BTreeSet<Name>>;

/// A transaction whose contents have been read.
pub(super) struct Candidate<'a> {
    pub transaction: &'a Transaction,
    pub moved: Vec<RecordTransfers>,
    /// The [inputs](RecordTransfers::inputs) of its records.
    pub inputs: Vec<(Name, String)>,
    entries: Vec<Entry<'a>>,
    rows: Vec<StateRow>,
}

/// What a candidate that has passed its checks would add.
pub(super) struct Additions<'a> {
    created: Vec<(&'a PrivateRecord, RecordId)>,
    assets: BTreeSet<(Name, String)>,
    /// Including those of the earlier transactions.
    sizes: ExtractSizes,
}

pub(super) enum Verdict<'a> {
    Accept,
    Refuse,
    /// It fails only for its balances.
    Uncovered(Candidate<'a>),
    /// A content is not here.
    Wait,
    /// It fits only a later decision.
    Postpone,
}

impl Candidate<'_> {
    pub fn issued_assets(&self) -> impl Iterator<Item = &IssuedAsset> {
        self.entries.iter().flat_map(|entry| &entry.issued_assets)
    }

    fn transfers(&self) -> impl Iterator<Item = &Transfer> {
        self.moved.iter().flat_map(|record| &record.transfers)
    }

    fn balances(&self) -> impl Iterator<Item = BalanceId> {
        self.transfers().flat_map(Transfer::sides).map(|(id, ..)| id)
    }
}

impl<'a> Predecessors<'a> {
    pub fn add(
        &mut self,
        candidate: &Candidate<'a>,
        additions: Additions<'a>,
        registry: &'a Registry,
    ) {
        if let Some(holders_check) = &mut self.holders_check {
            holders_check.recheck.accept_rows(
                &candidate.rows,
                additions.created,
                &candidate.transaction.author.organisation,
            );
        }
        self.records.extend(candidate.rows.iter().cloned());
        self.assets.extend(additions.assets);
        self.inputs.extend(candidate.inputs.iter().cloned());
        self.sizes = additions.sizes;
        candidate.transaction.add_extracts(&mut self.extracts, registry);
    }
}

impl<'b, 'a> Progress<'b, 'a> {
    pub fn new(
        books: &'b Bookkeeping<'a>,
        block: Moment,
        holders_check: Option<HoldersCheck<'a>>,
    ) -> Result<Self, StateError> {
        Ok(Self {
            books,
            block,
            accepted: Predecessors { holders_check, ..Predecessors::default() },
            journal: Journal::default(),
            drafts: Drafts::default(),
            blocked: books.all_blocked()?,
            unsettled: BTreeSet::new(),
        })
    }

    /// Judges a transaction by itself, and adds it if it is accepted.
    pub fn judge(&mut self, transaction: &'a Transaction) -> Result<Verdict<'a>, StateError> {
        let (candidate, additions) = match self.examine(transaction)? {
            Ok(examined) => examined,
            Err(verdict) => return Ok(verdict),
        };

        // A keeper finds an overdraft with the code of public books. It refuses the transaction
        // later, unless netting covers it.
        let table = BookTable::at(self.books.books, Moment::LATEST);
        let registry = self.books.registry;
        let cover = self.journal.post((transaction.id, &candidate.moved), &table, registry)?;
        if cover.is_err() {
            if self.may_get_funds(&candidate) {
                return Ok(Verdict::Wait);
            }
            return Ok(Verdict::Uncovered(candidate));
        }

        self.accepted.add(&candidate, additions, registry);
        self.add_to_extracts(candidate);
        Ok(Verdict::Accept)
    }

    /// Reads a transaction, and checks all but its cover.
    pub fn examine(
        &mut self,
        transaction: &'a Transaction,
    ) -> Result<Result<(Candidate<'a>, Additions<'a>), Verdict<'a>>, StateError> {
        let Some(rows) = self.rows(transaction, &self.accepted)? else {
            return Ok(Err(Verdict::Refuse));
        };
        let mut absent = Vec::new();
        let entries = match self.books.entries(transaction, |_| true, &mut absent) {
            Ok(entries) => entries,
            Err(Obstacle::State(error)) => return Err(error),
            Err(Obstacle::Invalid) => return Ok(Err(Verdict::Refuse)),
        };
        // A purged record has failed above.
        let must_wait = !absent.is_empty()
            || entries.iter().any(|entry| self.books.needs_blocked(entry, &self.blocked));
        let moved = entries.iter().map(|entry| entry.moved.clone()).collect();
        let inputs = entries.iter().flat_map(|entry| entry.moved.inputs(self.books.registry));
        let inputs = inputs.map(|(book, asset)| (book.clone(), asset.clone())).collect();
        let candidate = Candidate { transaction, moved, inputs, entries, rows };

        let checked =
            if must_wait { Err(Verdict::Wait) } else { self.check(&candidate, &self.accepted)? };
        if matches!(checked, Err(Verdict::Wait)) {
            self.unsettled.extend(candidate.balances());
        }
        Ok(checked.map(|additions| (candidate, additions)))
    }

    /// What it writes to the ledger. `None` if it has a conflict.
    pub fn rows(
        &self,
        transaction: &Transaction,
        earlier: &Predecessors<'_>,
    ) -> Result<Option<Vec<StateRow>>, StateError> {
        let origin = Origin {
            author: &transaction.author,
            transaction: transaction.id,
            created: transaction.created,
            head: Moment::LATEST,
            block: self.block,
            registry: self.books.registry,
        };
        Ok(transaction.private_rows(&origin, self.books.ledger, &earlier.records)?.ok())
    }

    /// The checks that depend on earlier transactions, apart from conflicts and cover.
    pub fn check(
        &self,
        candidate: &Candidate<'a>,
        earlier: &Predecessors<'a>,
    ) -> Result<Result<Additions<'a>, Verdict<'a>>, StateError> {
        let &Candidate { transaction, ref entries, .. } = candidate;
        let created: Vec<_> = entries
            .iter()
            .filter_map(|entry| Some((entry.private, entry.new_id.clone()?)))
            .collect();
        let outcome = earlier
            .holders_check
            .as_ref()
            .map(|holders_check| self.books.recheck(transaction, &created, holders_check));
        match outcome.transpose()? {
            None | Some(CheckOutcome::Passed(_)) => {}
            Some(CheckOutcome::Missing) => return Ok(Err(Verdict::Wait)),
            Some(CheckOutcome::Purged | CheckOutcome::Refused(_)) => {
                return Ok(Err(Verdict::Refuse));
            }
        }

        let mut sizes = earlier.sizes.clone();
        let mut extracts = ExtractReaders::new();
        transaction.add_extracts(&mut extracts, self.books.registry);
        extracts.retain(|key, _| !earlier.extracts.contains_key(key));
        if !entries.iter().all(|entry| sizes.add(&entry.moved.transfers))
            || earlier.extracts.len() + extracts.len() > MAX_EXTRACTS
            || earlier.assets.len() > MAX_NEW_ASSETS
        {
            return Ok(Err(Verdict::Postpone));
        }

        let Some(assets) = self.books.new_assets(entries, &earlier.assets)? else {
            return Ok(Err(Verdict::Refuse));
        };
        // So no decision has records that are made of each other, which an auditor could not tell
        // from netted ones.
        let mut issued =
            candidate.moved.iter().flat_map(|record| record.issued_records(self.books.registry));
        if issued.any(|(book, asset)| earlier.inputs.contains(&(book.clone(), asset.clone()))) {
            return Ok(Err(Verdict::Postpone));
        }
        if self.releases_too_much(slice::from_ref(candidate))?
            || self.upgrades_sold_asset(candidate)?
        {
            return Ok(Err(Verdict::Refuse));
        }
        Ok(Ok(Additions { created, assets, sizes }))
    }

    fn upgrades_sold_asset(&self, candidate: &Candidate<'_>) -> Result<bool, StateError> {
        let table = BookTable::at(self.books.books, Moment::LATEST);
        for asset in candidate.issued_assets() {
            if asset.check(self.journal.current(&asset.balance, &table)?).is_err() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// An earlier transaction that is only late may bring them.
    pub fn may_get_funds(&self, candidate: &Candidate<'_>) -> bool {
        candidate.balances().any(|id| self.unsettled.contains(&id))
    }

    pub fn add_to_extracts(&mut self, Candidate { transaction, entries, .. }: Candidate<'_>) {
        self.books.add_to_drafts(
            &mut self.drafts,
            transaction.id,
            self.books.own,
            self.books.registry.rules,
            entries,
        );
    }

    /// After a false restatement, an account may have reserved less than its records say.
    pub fn releases_too_much(&self, candidates: &[Candidate<'_>]) -> Result<bool, StateError> {
        let table = BookTable::at(self.books.books, Moment::LATEST);
        let transfers = || candidates.iter().flat_map(Candidate::transfers);
        let mut reserved = BTreeMap::new();
        let releases = transfers().filter(|transfer| transfer.reserved < Decimal::ZERO);
        for (payer, ..) in releases.filter_map(|transfer| transfer.sides().next()) {
            let balance = self.journal.current(&payer, &table)?;
            reserved.insert(payer, balance.reserved);
        }
        for (id, change, _) in transfers()
            .filter(|transfer| transfer.reserved != Decimal::ZERO)
            .flat_map(Transfer::sides)
        {
            reserved
                .entry(id)
                .and_modify(|sum| *sum = sum.checked_add(change.reserved).unwrap_or(*sum));
        }
        Ok(reserved.values().any(|left| *left < Decimal::ZERO))
    }
}

impl<'a> Bookkeeping<'a> {
    /// Besides the registry, only other records can change the result of a check: by their keys, or
    /// as its targets.
    fn recheck(
        &self,
        transaction: &Transaction,
        created: &[(&PrivateRecord, RecordId)],
        HoldersCheck { recheck, has_passed }: &HoldersCheck<'_>,
    ) -> Result<CheckOutcome, StateError> {
        if has_passed(&transaction.id) && !has_references(transaction, self.registry) {
            recheck.check_keys(created, &transaction.author.organisation)
        } else {
            recheck.check(transaction)
        }
    }

    /// A balance that the node knows to be false decides as little as one that it does not know.
    fn all_blocked(&self) -> Result<Blocked<'a>, StateError> {
        let mut blocked = Blocked::new();
        for book in self.registry.books.keys().filter(|book| self.keeps(book)) {
            let mut organisations = self.blocked_organisations(book)?;
            organisations.extend(self.false_restatements(book)?.into_keys());
            blocked.insert(book, organisations);
        }
        blocked.retain(|_, organisations| !organisations.is_empty());
        Ok(blocked)
    }

    fn needs_blocked(&self, entry: &Entry<'_>, blocked: &Blocked<'_>) -> bool {
        blocked.iter().filter(|(book, _)| entry.books.contains(*book)).any(
            |(book, organisations)| {
                let moved = entry.moved.transfers.iter().flat_map(Transfer::sides);
                let read = entry.issued_assets.iter().map(|asset| asset.balance.clone());
                moved.map(|(id, ..)| id).chain(read).any(|id| {
                    id.book == **book && organisations.contains(&id.organisation(self.own))
                }) || (self.asset(book, entry).is_some() && organisations.contains(self.own))
            },
        )
    }

    /// Whether this organisation is the keeper of a transaction, and cannot decide it for lack of
    /// an extract, or because of a false restatement.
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
        for (book, entry) in
            entries.iter().flat_map(|entry| entry.books.iter().map(move |book| (*book, entry)))
        {
            let Some(asset) = self.asset(book, entry).map(|name| (book.clone(), name.to_owned()))
            else {
                continue;
            };
            if earlier.contains(&asset) || self.has_asset(book, &asset.1)? || !new.insert(asset) {
                return Ok(None);
            }
        }
        Ok(Some(new))
    }
}
