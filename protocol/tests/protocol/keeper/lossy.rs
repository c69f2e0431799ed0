//! A [`Depot`] whose nodes lose contents and get them back.

use minidlt_protocol::{
    block::SharedTransaction,
    bookkeeping::{BookView, CommittedDecision, DecisionDraft, Worksheet},
    decision::DecisionEntry,
    private::{ContentId, PrivateContent},
    transaction::{Effect, Operation},
    types::Hash,
};
use serde_json::Value;

use super::depot::{Depot, KEEPER, PEERS, org};
use crate::common::{ADMINS, food::Signer, identity, name};

pub type LostContents = Vec<(ContentId, PrivateContent)>;

impl Depot {
    fn committed(&self, number: u64) -> CommittedDecision<'_> {
        let (by, accepted) = &self.decisions[number as usize - 1];
        let Effect::Decide(decision) = &by.effect else { panic!("no decision") };
        let entry =
            DecisionEntry::read(&*self.food.ledger.state, &org(KEEPER), number).unwrap().unwrap();
        CommittedDecision {
            entry,
            author: &by.author,
            decision,
            accepted: accepted.iter().map(|shared| &***shared).collect(),
        }
    }

    fn visit(&mut self, at: usize, number: u64) {
        let visit = self.books(at, |books| {
            books.visit(&self.committed(number), number, &|_| Ok(false)).unwrap()
        });
        self.nodes[at].books.extend(visit.update.writes);
        self.nodes[at].books.retain(|_, value| value.is_some());
        self.nodes[at].contents.extend(visit.update.extracts);
    }

    pub fn reset(&mut self, at: usize, keeper: usize) {
        let update = self.books(at, |books| books.reset(&org(keeper)).unwrap());
        self.nodes[at].books.extend(update.writes);
        self.nodes[at].books.retain(|_, value| value.is_some());
    }

    /// Follows new decisions and visits open ones, as a node does.
    pub fn catch_up(&mut self, at: usize) {
        let keeper = &org(KEEPER);
        for number in self.books(at, |books| books.position(keeper).unwrap().decisions) + 1
            ..=self.decisions.len() as u64
        {
            let restatement = self.committed(number).decision.restatement();
            if restatement.is_some_and(|restatement| {
                self.books(at, |books| books.is_superseded(&restatement, number).unwrap())
            }) {
                self.reset(at, KEEPER);
                return self.catch_up(at);
            }
            self.visit(at, number);
        }
        let is_due = |depot: &Self, number| {
            depot.books(at, |books| books.is_due(keeper, number, &|_| Ok(false)).unwrap())
        };
        let mut last = 0;
        while let Some(number) = self.books(at, |books| books.next_open(keeper, last).unwrap()) {
            if is_due(self, number) {
                self.visit(at, number);
                assert!(!is_due(self, number), "a visit does all that is possible");
            }
            last = number;
        }
    }

    /// The id of an organisation's extract in the last decision.
    pub fn last_extract(&self, of: usize) -> Hash {
        let CommittedDecision { entry, decision, .. } = self.committed(self.decisions.len() as u64);
        let index =
            decision.extracts.iter().position(|extract| extract.organisation == org(of)).unwrap();
        decision.records(entry.transaction, &org(KEEPER)).nth(index).unwrap().0
    }

    /// These nodes lose their books and these contents.
    pub fn lose(&mut self, nodes: &[usize], ids: &[Hash]) -> LostContents {
        let mut lost = Vec::new();
        for &at in nodes {
            lost.extend(self.nodes[at].contents.extract_if(.., |id, _| ids.contains(&id.record)));
            self.nodes[at].books.clear();
            self.catch_up(at);
        }
        lost
    }

    pub fn regain(&mut self, at: usize, contents: &[(ContentId, PrivateContent)]) {
        self.nodes[at].contents.extend(contents.iter().cloned());
        self.catch_up(at);
    }

    /// The organisations whose accounts in `cash` are blocked at a node.
    pub fn blocked(&self, at: usize) -> String {
        let blocked =
            self.books(at, |books| books.blocked(&name("cash"), &BookView::Whole).unwrap());
        blocked.iter().map(|gap| gap.organisation.as_str()).collect::<Vec<_>>().join(" ")
    }

    /// The records that a node lacks, for each decision on `cash` that it has not checked.
    pub fn unchecked(&self, at: usize) -> Vec<Vec<Hash>> {
        let unchecked =
            self.books(at, |books| books.unchecked(&name("cash"), &BookView::Whole).unwrap());
        unchecked.into_iter().map(|decision| decision.records).collect()
    }

    /// Commits a block that begins with a decision or a restatement. Returns its last result.
    fn publish(&mut self, block: &[SharedTransaction], extracts: Vec<PrivateContent>) -> String {
        assert_eq!(self.judged(block), "ok");
        let mut results = self.food.block_of(block);
        let Effect::Decide(decision) = &block[0].effect else { panic!("no decision") };
        for ((record, private), content) in
            decision.records(block[0].id, &org(KEEPER)).zip(extracts)
        {
            for at in (0..4).filter(|at| private.recipients().any(|name| *name == org(*at))) {
                self.nodes[at]
                    .contents
                    .insert(ContentId { record, root: private.root }, content.clone());
            }
        }
        if results[0] == "ok" {
            let accepted = block.iter().zip(&results).skip(1).filter(|(_, result)| *result == "ok");
            let accepted: Vec<_> = accepted.map(|(transaction, _)| transaction.clone()).collect();
            accepted.iter().for_each(|transaction| self.index(transaction));
            self.decisions.push((block[0].clone(), accepted));
        }
        (0..4).for_each(|at| self.catch_up(at));
        results.pop().unwrap()
    }

    pub fn publish_decision(
        &mut self,
        draft: DecisionDraft,
        waiting: &[SharedTransaction],
    ) -> String {
        self.publish(
            &[&[self.signed(PEERS[KEEPER], &draft.decision)], waiting].concat(),
            draft.extracts,
        )
    }

    /// What an honest keeper makes of a record: its result, or `blocked`.
    pub fn submit(&mut self, by: usize, of: &str, record: Value) -> String {
        let waiting = self.waiting(by, of, record);
        let author = identity(PEERS[KEEPER].0);
        let round = self.books(KEEPER, |books| {
            books.decide(&author, [&**waiting], self.food.ledger.head.created).unwrap()
        });
        assert_eq!(
            round.draft.is_none(),
            self.books(KEEPER, |books| books.is_blocked(&waiting).unwrap())
        );
        round.draft.map_or("blocked".into(), |draft| self.publish_decision(draft, &[waiting]))
    }

    pub fn last_record(&self) -> SharedTransaction {
        self.decisions.last().unwrap().1[0].clone()
    }

    pub fn worksheet(&self, book: &str, of: usize) -> Worksheet {
        let mut sheet = Worksheet::new(name(book), org(of));
        let mut last = 0;
        while let Some(number) =
            self.books(KEEPER, |books| books.next_missing(&name(book), &org(of), last).unwrap())
        {
            self.books(KEEPER, |books| {
                books.add_lost(&mut sheet, &self.committed(number)).unwrap()
            });
            last = number;
        }
        sheet
    }

    /// Its result, or why it is refused.
    pub fn restate_by(&mut self, sheet: &Worksheet, signers: &[Signer]) -> String {
        let ledger = &self.food.ledger;
        let sealed = sheet.seal(
            &ledger.registry.books[&sheet.book],
            &identity(signers[0].0),
            &ledger.head.hash,
        );
        let (decision, contents) = sealed.unwrap();
        let operation = Operation::Decide(decision.into());
        if let Err(refusal) = self.food.check(signers, operation.clone()) {
            return refusal.to_string();
        }
        self.publish(&[self.food.network.shared(&self.food.sign(signers, operation))], contents)
    }

    /// Restates only if an honest peer of the keeper endorses it.
    pub fn restate_reviewed(&mut self, sheet: &Worksheet) -> String {
        let ledger = &self.food.ledger;
        let sealed = sheet.seal(
            &ledger.registry.books[&sheet.book],
            &identity(ADMINS[KEEPER].0),
            &ledger.head.hash,
        );
        let (decision, contents) = sealed.unwrap();
        let review = self.books(KEEPER, |books| {
            books.review(&decision.restatement().unwrap(), &contents, &*ledger.state)
        });
        review.map_or_else(|error| error.to_string(), |()| self.restate(sheet))
    }

    pub fn restate(&mut self, sheet: &Worksheet) -> String {
        let owner = (0..KEEPER).filter(|at| org(*at) == sheet.organisation).map(|at| ADMINS[at]);
        self.restate_by(
            sheet,
            &[ADMINS[KEEPER], PEERS[KEEPER]].into_iter().chain(owner).collect::<Vec<_>>(),
        )
    }
}
