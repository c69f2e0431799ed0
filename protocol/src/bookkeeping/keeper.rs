//! Makes a keeper's decision. It depends only on the ledger and the contents, so two nodes of a
//! keeper judge alike.
//!
//! A transaction waits if it moves accounts whose extract the node lacks. If their owner only holds
//! its records, as the keeper always does, the decision *marks* the accounts: it repeats their last
//! root, which otherwise always changes.
//!
//! From version 5 of the rules, a labelled group is netted in its turn. What lacks only cover is
//! netted at the end.

use std::{collections::BTreeSet, mem, ops::ControlFlow};

use super::{
    extract::Drafts,
    groups::WaitingGroups,
    holders_check::Recheck,
    netting::{NettingOutcome, NettingSet},
    progress::{Predecessors, Progress, Scrutiny, Verdict},
    view::Bookkeeping,
};
use crate::{
    books::latest,
    decision::{Basis, Decision, ExtractRoots, MAX_DECIDED, balances_key},
    keyed::Moment,
    load::{BLOCK, BlockUsage},
    netting,
    private::{ContentId, PrivateContent},
    private_keyed::Contents,
    state::{StateError, Writes},
    transaction::Transaction,
    types::{Hash, Identity, Timestamp},
};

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

/// The lists of a decision while it is made.
struct Selection<'b, 'a> {
    progress: Progress<'b, 'a>,
    transactions: Vec<Hash>,
    refused: Vec<Hash>,
    lacking: Vec<Hash>,
    usage: BlockUsage,
    /// The refused transactions that lack only cover.
    uncovered: NettingSet<'a>,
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

    fn usage_with(&self, more: &[&Transaction]) -> BlockUsage {
        let usages = more
            .iter()
            .map(|transaction| BlockUsage::of(transaction, self.progress.books.registry));
        usages.fold(self.usage, BlockUsage::plus)
    }

    fn has_room(&self, more: usize, usage: BlockUsage) -> bool {
        self.transactions.len() + more <= MAX_DECIDED && usage.weight() <= BLOCK.bytes / 2
    }

    /// Breaks if the decision is full.
    fn add(&mut self, transaction: &'a Transaction) -> Result<ControlFlow<()>, StateError> {
        let is_first = self.transactions.is_empty();
        let usage = self.usage_with(&[transaction]);
        if !is_first && !self.has_room(1, usage) {
            return Ok(ControlFlow::Break(()));
        }
        match self.progress.judge(transaction)? {
            Verdict::Accept => {}
            Verdict::Postpone if !is_first => return Ok(ControlFlow::Break(())),
            Verdict::Refuse | Verdict::Postpone => self.refused.push(transaction.id),
            Verdict::Uncovered(candidate) => {
                self.refused.push(transaction.id);
                if self.progress.books.registry.rules >= netting::SINCE {
                    self.uncovered.add(candidate);
                }
            }
            Verdict::Wait => {
                self.lacking.push(transaction.id);
                return Ok(ControlFlow::Continue(()));
            }
        }
        self.transactions.push(transaction.id);
        self.usage = usage;
        Ok(ControlFlow::Continue(()))
    }

    /// The same for a group. The members that do not net, or all if no decision has room for them,
    /// are judged one by one.
    fn add_group(
        &mut self,
        mut members: Vec<&'a Transaction>,
    ) -> Result<ControlFlow<()>, StateError> {
        if members.len() > 1 {
            match self.net_group(&members)? {
                Some(NettingOutcome::Accepted(ids)) => {
                    let accepted: Vec<_> =
                        members.extract_if(.., |member| ids.contains(&member.id)).collect();
                    self.usage = self.usage_with(&accepted);
                    self.transactions.extend(ids);
                }
                Some(NettingOutcome::Postponed) if self.transactions.is_empty() => {}
                Some(NettingOutcome::Postponed) => return Ok(ControlFlow::Break(())),
                None => self.lacking.extend(members.drain(..).map(|member| member.id)),
            }
        }
        for member in members {
            if self.add(member)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// `None` if the group waits for a content.
    fn net_group(
        &mut self,
        members: &[&'a Transaction],
    ) -> Result<Option<NettingOutcome>, StateError> {
        if !self.has_room(members.len(), self.usage_with(members)) {
            return Ok(Some(NettingOutcome::Postponed));
        }
        let mut set = NettingSet::default();
        let mut may_get_funds = false;
        for member in members {
            match self.progress.examine(member)? {
                Ok((candidate, _)) => {
                    may_get_funds |= self.progress.may_get_funds(&candidate);
                    set.add(candidate);
                }
                Err(Verdict::Wait) => return Ok(None),
                Err(Verdict::Postpone) => return Ok(Some(NettingOutcome::Postponed)),
                Err(_) => {}
            }
        }
        Ok(match set.settle(&mut self.progress)? {
            NettingOutcome::Accepted(ids) if ids.is_empty() && may_get_funds => None,
            netted => Some(netted),
        })
    }

    /// Those that are accepted after all move to the end of the decision.
    fn net_uncovered(&mut self) -> Result<(), StateError> {
        if let NettingOutcome::Accepted(ids) =
            mem::take(&mut self.uncovered).settle(&mut self.progress)?
        {
            let accepted: BTreeSet<_> = ids.iter().collect();
            self.refused.retain(|id| !accepted.contains(id));
            self.transactions.retain(|id| !accepted.contains(id));
            self.transactions.extend(&ids);
        }
        Ok(())
    }
}

impl<'a> Bookkeeping<'a> {
    /// Decides as many of these as fit into half a block, in their order. `author` is this node.
    pub fn decide_checked(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        groups: &WaitingGroups,
        now: Timestamp,
        &KeeperChecks { basis, contents, has_passed }: &KeeperChecks<'a>,
    ) -> Result<Round, StateError> {
        // A content that has arrived after the labels were read may belong to a group, so it counts
        // only in the next round.
        let read =
            |id: &ContentId| if groups.is_unread(id) { Ok(None) } else { (self.contents)(id) };
        let books = Bookkeeping { contents: &read, ..*self };
        let recheck = basis.moment().map(|moment| Recheck::of_keeper(&books, contents, moment));
        let waiting: Vec<&Transaction> = waiting.into_iter().collect();
        books.round(
            author,
            waiting,
            groups,
            now,
            basis,
            recheck.map(|recheck| Scrutiny { recheck, has_passed }),
        )
    }

    /// The same without repeating the holders' check. That is enough only up to version 4 of the
    /// rules.
    pub fn decide(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        now: Timestamp,
    ) -> Result<Round, StateError> {
        self.round(
            author,
            waiting,
            &WaitingGroups::default(),
            now,
            &Basis::read(self.ledger, self.own)?,
            None,
        )
    }

    fn round(
        &self,
        author: &Identity,
        waiting: impl IntoIterator<Item = &'a Transaction>,
        groups: &WaitingGroups,
        now: Timestamp,
        basis: &Basis,
        scrutiny: Option<Scrutiny<'a>>,
    ) -> Result<Round, StateError> {
        let decisions = basis.keeper.decisions;
        let block = basis.moment().unwrap_or(Moment::after(now));
        if self.position(self.own)?.decisions != decisions {
            return Ok(Round::default());
        }
        let mut selection = Selection::new(Progress::new(self, block, scrutiny)?);
        let own = waiting
            .into_iter()
            .filter(|transaction| transaction.keeper(self.registry) == Some(self.own));
        for group in groups.arrange(own) {
            if selection.add_group(group)?.is_break() {
                break;
            }
        }
        selection.net_uncovered()?;

        let Selection { progress, transactions, refused, lacking, .. } = selection;
        if transactions.is_empty() {
            return Ok(Round { draft: None, lacking });
        }
        let (extracts, contents) = self.seal(progress, author, decisions + 1)?;
        let decision = Decision { follows: basis.follows(), transactions, refused, extracts };
        Ok(Round { draft: Some(DecisionDraft { decision, extracts: contents }), lacking })
    }

    fn seal(
        &self,
        Progress {
            drafts: Drafts(drafts), accepted: Predecessors { extracts, .. }, blocked, ..
        }: Progress<'_, '_>,
        author: &Identity,
        number: u64,
    ) -> Result<(Vec<ExtractRoots>, Vec<PrivateContent>), StateError> {
        let sealed = drafts.into_iter().zip(extracts.into_values()).map(
            |(((book, organisation), draft), readers)| {
                let content = draft.content(author, (&book, &organisation));
                let root =
                    content.root().map_err(|_| StateError("an extract has no root".into()))?;
                let extract = (draft.extract, content.secret());
                let when = (number, Moment::LATEST);
                let balances = if blocked
                    .get(&book)
                    .is_some_and(|organisations| organisations.contains(&organisation))
                {
                    let last = latest(self.ledger, balances_key(&book, &organisation).as_bytes())?;
                    last.ok_or_else(|| StateError("blocked accounts have no root".into()))?
                } else {
                    self.post((&book, &organisation), extract, when, &mut Writes::new())?.root
                };
                Ok((
                    ExtractRoots {
                        book,
                        organisation,
                        root,
                        balances,
                        readers: readers.into_iter().cloned().collect(),
                    },
                    content,
                ))
            },
        );
        sealed.collect()
    }
}
