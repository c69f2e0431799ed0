//! Makes a keeper's decision: which waiting transactions it accepts or refuses, and the roots of
//! the extracts and balances that result. The keeper's node calls [`Bookkeeping::decide_checked`];
//! `progress` gives the verdict on each transaction.
//!
//! A decision depends only on the ledger and the contents, so two nodes of a keeper judge alike.
//!
//! A transaction waits if it moves accounts whose extract the node lacks. If their owner only holds
//! its records, as the keeper always does, the decision *marks* the accounts: it repeats their last
//! root, which otherwise always changes.
//!
//! From version 5 of the rules, a labelled group is netted in its turn. Transactions that lack only
//! cover are netted at the end.

use std::{collections::BTreeSet, mem};

use super::{
    extract::ExtractPosting,
    groups::WaitingGroups,
    holders_check::Recheck,
    netting::{NettingOutcome, NettingSet},
    progress::{Blocked, HoldersCheck, Progress, Verdict},
    view::Bookkeeping,
};
use crate::{
    books::latest,
    decision::{Basis, Decision, ExtractRoots, MAX_DECIDED, balances_key},
    keyed::Moment,
    load::{BLOCK, BlockUsage},
    private::{ContentId, PrivateContent},
    private_keyed::Contents,
    state::{StateError, Writes},
    transaction::Transaction,
    types::{Hash, Identity, Timestamp},
};

/// The result of one attempt to decide the waiting transactions.
#[derive(Default)]
pub struct Round {
    /// The decision, or `None` if no transaction can be decided yet.
    pub draft: Option<DecisionDraft>,
    /// The transactions that must wait, because the node lacks a content.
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
    /// The registry and the index of `contents` must not be older than `basis`. `has_passed` tells
    /// whether this node has checked a transaction under that registry.
    pub fn new(
        basis: &'a Basis,
        contents: &'a dyn Contents,
        has_passed: &'a dyn Fn(&Hash) -> bool,
    ) -> Self {
        Self { basis, contents, has_passed }
    }
}

impl<'a> Bookkeeping<'a> {
    /// Decides as many waiting transactions as fit into half a block, in their order. `author` is
    /// this node.
    pub fn decide_checked(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        groups: &WaitingGroups,
        now: Timestamp,
        checks: &KeeperChecks<'a>,
    ) -> Result<Round, StateError> {
        let KeeperChecks { basis, contents, has_passed } = *checks;

        // A content that has arrived after the labels were read may belong to a group, so it counts
        // only in the next round.
        let books = Bookkeeping {
            contents: &|id: &ContentId| {
                if groups.is_unread(id) { Ok(None) } else { (self.contents)(id) }
            },
            ..*self
        };
        let holders_check = basis.moment().map(|moment| HoldersCheck {
            recheck: Recheck::of_keeper(&books, contents, moment),
            has_passed,
        });

        // Collecting shortens the lifetime of the references to that of `books`.
        let waiting: Vec<&Transaction> = waiting.into_iter().collect();
        books.decide_round(author, waiting, groups, now, basis, holders_check)
    }

    /// Decides waiting transactions without repeating the holders' check. That is enough only up to
    /// version 4 of the rules; later ones need [`Self::decide_checked`].
    pub fn decide(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        now: Timestamp,
    ) -> Result<Round, StateError> {
        let basis = Basis::read(self.ledger, self.own)?;
        self.decide_round(author, waiting, &WaitingGroups::default(), now, &basis, None)
    }

    fn decide_round(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        groups: &WaitingGroups,
        now: Timestamp,
        basis: &Basis,
        holders_check: Option<HoldersCheck<'a>>,
    ) -> Result<Round, StateError> {
        // Cover can be judged only by books that have exactly the decisions of the ledger.
        if self.position(self.own)?.decisions != basis.keeper.decisions {
            return Ok(Round::default());
        }

        let block = basis.moment().unwrap_or(Moment::after(now));
        let mut selection = Selection::new(Progress::new(self, block, holders_check)?);
        let for_this_keeper = waiting
            .into_iter()
            .filter(|transaction| transaction.keeper(self.registry) == Some(self.own));
        for group in groups.arrange(for_this_keeper) {
            if selection.add_group(group)? == Capacity::Full {
                break;
            }
        }
        selection.net_uncovered()?;

        let lacking = mem::take(&mut selection.lacking);
        if selection.transactions.is_empty() {
            return Ok(Round { draft: None, lacking });
        }
        let draft = self.draft_decision(selection, author, basis)?;
        Ok(Round { draft: Some(draft), lacking })
    }

    /// Completes a decision with the content and the two roots of each extract.
    fn draft_decision(
        &self,
        selection: Selection<'_, '_>,
        author: &Identity,
        basis: &Basis,
    ) -> Result<DecisionDraft, StateError> {
        let Selection { progress, transactions, refused, .. } = selection;
        let mut extracts = Vec::new();
        let mut contents = Vec::new();

        // Both maps have one entry for each book and organisation, in the same order.
        let drafts = progress.drafts.0.into_iter().zip(progress.accepted.extracts.into_values());
        for (((book, organisation), draft), readers) in drafts {
            let content = draft.content(author, &book, &organisation);
            let root = content.root().map_err(|_| StateError("an extract has no root".into()))?;

            let posting = ExtractPosting {
                book: &book,
                organisation: &organisation,
                extract: draft.extract,
                secret: content.secret(),
                decision: basis.keeper.decisions + 1,
                moment: Moment::LATEST,
                rules: self.registry.rules,
            };
            let balances = self.balances_root_after(posting, &progress.blocked)?;

            let readers = readers.into_iter().cloned().collect();
            extracts.push(ExtractRoots { book, organisation, root, balances, readers });
            contents.push(content);
        }

        let decision = Decision { follows: basis.follows(), transactions, refused, extracts };
        Ok(DecisionDraft { decision, extracts: contents })
    }

    /// Returns the root of an organisation's balances after an extract, or the mark if its accounts
    /// are blocked.
    fn balances_root_after(
        &self,
        posting: ExtractPosting<'_>,
        blocked: &Blocked<'_>,
    ) -> Result<Hash, StateError> {
        let ExtractPosting { book, organisation, .. } = posting;
        if blocked.get(book).is_some_and(|organisations| organisations.contains(organisation)) {
            let last_root = latest(self.ledger, balances_key(book, organisation).as_bytes())?;
            return last_root.ok_or_else(|| StateError("blocked accounts have no root".into()));
        }

        // The writes are discarded: even the keeper posts a decision only after its commit.
        Ok(self.post(posting, &mut Writes::new())?.root)
    }
}

/// The lists of a decision while it is made.
struct Selection<'b, 'a> {
    progress: Progress<'b, 'a>,
    /// All decided transactions, including the refused ones.
    transactions: Vec<Hash>,
    refused: Vec<Hash>,
    /// The transactions that are left out, because they wait for a content.
    lacking: Vec<Hash>,
    usage: BlockUsage,
    /// The refused transactions that lack only cover.
    uncovered: NettingSet<'a>,
}

/// Whether a decision takes further transactions.
#[derive(PartialEq)]
enum Capacity {
    Available,
    Full,
}

/// The result of netting a labelled group.
enum GroupVerdict {
    /// These members are covered together. There may be none.
    Accept(Vec<Hash>),
    /// The group fits only a later decision.
    Postpone,
    /// The group waits for a content.
    Wait,
}

impl<'b, 'a> Selection<'b, 'a> {
    fn new(progress: Progress<'b, 'a>) -> Self {
        Self {
            progress,
            transactions: Vec::new(),
            refused: Vec::new(),
            lacking: Vec::new(),
            usage: BlockUsage::default(),
            uncovered: NettingSet::default(),
        }
    }

    /// Decides a group of transactions. The members that do not net are judged one by one.
    fn add_group(&mut self, mut members: Vec<&'a Transaction>) -> Result<Capacity, StateError> {
        if members.len() > 1 {
            match self.net_group(&members)? {
                GroupVerdict::Accept(ids) => {
                    let accepted: Vec<_> =
                        members.extract_if(.., |member| ids.contains(&member.id)).collect();
                    self.usage = self.usage_with(&accepted);
                    self.transactions.extend(ids);
                }
                // No decision has room for the whole group, so all members are judged one by one.
                GroupVerdict::Postpone if self.transactions.is_empty() => {}
                GroupVerdict::Postpone => return Ok(Capacity::Full),
                GroupVerdict::Wait => {
                    self.lacking.extend(members.iter().map(|member| member.id));
                    return Ok(Capacity::Available);
                }
            }
        }

        for member in members {
            if self.add_transaction(member)? == Capacity::Full {
                return Ok(Capacity::Full);
            }
        }
        Ok(Capacity::Available)
    }

    /// Decides one transaction by itself, unless it must wait or the decision is full.
    fn add_transaction(&mut self, transaction: &'a Transaction) -> Result<Capacity, StateError> {
        let is_first = self.transactions.is_empty();
        let usage = self.usage_with(&[transaction]);
        if !is_first && !self.has_room(1, usage) {
            return Ok(Capacity::Full);
        }

        match self.progress.judge(transaction)? {
            Verdict::Accept => {}
            Verdict::Refuse => self.refused.push(transaction.id),
            Verdict::Uncovered(candidate) => {
                self.refused.push(transaction.id);
                self.uncovered.add(candidate);
            }
            // A transaction that does not fit an empty decision fits none.
            Verdict::Postpone if is_first => self.refused.push(transaction.id),
            Verdict::Postpone => return Ok(Capacity::Full),
            Verdict::Wait => {
                self.lacking.push(transaction.id);
                return Ok(Capacity::Available);
            }
        }

        self.transactions.push(transaction.id);
        self.usage = usage;
        Ok(Capacity::Available)
    }

    fn net_group(&mut self, members: &[&'a Transaction]) -> Result<GroupVerdict, StateError> {
        if !self.has_room(members.len(), self.usage_with(members)) {
            return Ok(GroupVerdict::Postpone);
        }

        let mut candidates = NettingSet::default();
        let mut may_get_funds = false;
        for member in members {
            match self.progress.examine(member)? {
                Ok((candidate, _)) => {
                    may_get_funds |= self.progress.may_get_funds(&candidate);
                    candidates.add(candidate);
                }
                Err(Verdict::Wait) => return Ok(GroupVerdict::Wait),
                Err(Verdict::Postpone) => return Ok(GroupVerdict::Postpone),
                // The caller judges this member again by itself.
                Err(_) => {}
            }
        }

        Ok(match candidates.settle(&mut self.progress)? {
            NettingOutcome::Accepted(ids) if ids.is_empty() && may_get_funds => GroupVerdict::Wait,
            NettingOutcome::Accepted(ids) => GroupVerdict::Accept(ids),
            NettingOutcome::Postponed => GroupVerdict::Postpone,
        })
    }

    /// Accepts the refused transactions that are covered together, and moves them to the end of the
    /// decision.
    fn net_uncovered(&mut self) -> Result<(), StateError> {
        let uncovered = mem::take(&mut self.uncovered);
        let NettingOutcome::Accepted(ids) = uncovered.settle(&mut self.progress)? else {
            return Ok(());
        };

        let accepted: BTreeSet<_> = ids.iter().collect();
        self.refused.retain(|id| !accepted.contains(id));
        self.transactions.retain(|id| !accepted.contains(id));
        self.transactions.extend(&ids);
        Ok(())
    }

    /// Returns how much of a block the decision would use with these further transactions.
    fn usage_with(&self, transactions: &[&Transaction]) -> BlockUsage {
        let registry = self.progress.books.registry;
        transactions
            .iter()
            .map(|transaction| BlockUsage::of(transaction, registry))
            .fold(self.usage, BlockUsage::plus)
    }

    fn has_room(&self, extra_transactions: usize, total_usage: BlockUsage) -> bool {
        self.transactions.len() + extra_transactions <= MAX_DECIDED
            && total_usage.weight() <= BLOCK.bytes / 2
    }
}
