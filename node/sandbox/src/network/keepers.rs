//! The keepers' decisions on the transactions that wait for them.

use minidlt_logic::{
    books::{Attempt, DECISION_LIFETIME_MILLIS, Keeper, extracts_of, keep_decision},
    stores::VaultStore as _,
};
use minidlt_protocol::{
    bookkeeping::DecisionDraft,
    mempool::BlockBudget,
    transaction::Operation,
    types::{Identity, Name, Timestamp},
};

use super::{
    Network,
    signing::{Draft, Submission},
};
use crate::{
    error::{Error, Result},
    meter::{self, Stage},
    node::{Bookkeeper, Node},
};

/// With a pause after each, so many rounds outlast all waits of a keeper.
const MAX_ROUNDS: usize = 100;

/// A keeper restarts between two steps of sending a decision, once in so many occasions.
const RESTART_ODDS: usize = 10;

/// How a keeper's round ends.
enum Outcome {
    Decided(DecisionDraft, Attempt),
    /// Something waits for its group, its turn, or the end of the last decision.
    Postponed,
    /// Time alone changes nothing.
    Idle,
}

impl Network {
    /// Runs the keepers until a block can be made, or nothing more can be decided.
    pub(super) fn decide_all(&mut self) -> Result<()> {
        let registry = self.chain.registry.clone();
        let running = self.nodes.values().filter(|node| node.is_running);
        let mut keepers: Vec<_> = running.map(|node| node.identity.clone()).collect();
        keepers.retain(|node| Keeper::runs_on(node, &registry));

        for _ in 0..MAX_ROUNDS {
            let mut is_busy = false;
            for keeper in &keepers {
                is_busy |= self.run_keeper(keeper).map_err(|error| {
                    Error::fault(format!("the decision of an honest keeper: {error}"))
                })?;
                is_busy |= self.fetch_undecided(&keeper.organisation)?;
            }

            if !is_busy
                || !self.mempool.pick(BlockBudget::UNLIMITED, self.now, &registry).is_empty()
            {
                return Ok(());
            }
            self.nodes.values_mut().for_each(|node| node.bookkeeper.pause());
        }
        Err(Error::fault("no block takes the decisions of an honest keeper"))
    }

    /// Runs one round, and submits its decision. Returns whether a later round may do more.
    fn run_keeper(&mut self, me: &Identity) -> Result<bool> {
        let keeper = &me.organisation;
        if !self.nodes[keeper].is_honest {
            if let Some(draft) = self.draft_decision(keeper)? {
                let submission = self.sign_decision(me, draft)?;
                self.submit_decision(&submission)?;
            }
            return Ok(false);
        }

        let mut bookkeeper = std::mem::take(self.bookkeeper_of(keeper)?);
        let outcome = self.round(&self.nodes[keeper], &mut bookkeeper);
        *self.bookkeeper_of(keeper)? = bookkeeper;
        let (draft, attempt) = match outcome? {
            Outcome::Decided(draft, attempt) => (draft, attempt),
            Outcome::Postponed => return Ok(true),
            Outcome::Idle => return Ok(false),
        };

        let lifetime_millis = DECISION_LIFETIME_MILLIS;
        let submission = self.sign(me, Draft { lifetime_millis, ..unsigned(&draft) })?;
        let expires = self.now.plus_millis(lifetime_millis);
        let has_room = meter::within(Stage::Keeper, || {
            let node = self.nodes[keeper].local(&self.chain, self.now);
            keep_decision(&node, submission.id, draft, expires)
        })?;
        if self.may_restart(keeper, RESTART_ODDS) {
            return Ok(true);
        }

        if has_room {
            self.submit_decision(&submission)?;
        }
        let bookkeeper = self.bookkeeper_of(keeper)?;
        bookkeeper.keeper.sent(submission.id, attempt, bookkeeper.uptime);
        self.may_restart(keeper, RESTART_ODDS);
        Ok(true)
    }

    fn bookkeeper_of(&mut self, keeper: &Name) -> Result<&mut Bookkeeper> {
        let node = self.nodes.get_mut(keeper).ok_or_else(|| Error::fault("it has no node"))?;
        Ok(&mut node.bookkeeper)
    }

    fn round(&self, node: &Node, bookkeeper: &mut Bookkeeper) -> Result<Outcome> {
        let _stage = meter::enter(Stage::Keeper);
        let Bookkeeper { follower, keeper, uptime } = bookkeeper;
        let local = &node.local(&self.chain, self.now);

        let waiting = Keeper::candidates(local, self.list_undecided(local.own()));
        if keeper.may_have_groups(&waiting) {
            // The ledger's time stands still while a keeper waits.
            let now = Timestamp::from_millis(uptime.as_millis() as u64);
            keeper.read_labels(&node.local(&self.chain, now), &waiting)?;
        }

        let mut left_out = waiting.len();
        if let Some(agenda) = keeper.agenda(local, waiting, &follower.over_quota, *uptime)? {
            left_out -= agenda.transactions.len();
            if let Some((draft, attempt)) = keeper.decide(local, &node.identity, agenda)? {
                return Ok(Outcome::Decided(draft, attempt));
            }
        }
        Ok(if left_out == 0 { Outcome::Idle } else { Outcome::Postponed })
    }

    fn submit_decision(&mut self, submission: &Submission) -> Result<()> {
        let decision = self.verify(submission)?;
        Ok(self.pool().admit(&decision)?)
    }

    /// The first decision of a keeper that starts now, if nothing else arrives. A dishonest one
    /// skips the holders' check.
    pub fn draft_decision(&self, keeper: &Name) -> Result<Option<DecisionDraft>> {
        let Ok(node) = self.node_of(keeper) else { return Ok(None) };
        if !node.is_honest {
            let local = node.local(&self.chain, self.now);
            let waiting = Keeper::candidates(&local, self.list_undecided(local.own()));
            let waiting: Vec<_> = waiting.iter().map(|shared| &***shared).collect();
            return Ok(local
                .bookkeeping(|books| books.decide(&node.identity, waiting, self.now))?
                .draft);
        }

        let mut bookkeeper = Bookkeeper::default();
        for _ in 0..MAX_ROUNDS {
            match self.round(node, &mut bookkeeper)? {
                Outcome::Decided(draft, _) => return Ok(Some(draft)),
                Outcome::Postponed => bookkeeper.pause(),
                Outcome::Idle => break,
            }
        }
        Ok(None)
    }

    /// Signs any decision, and stores its extracts at the author's node. That node audits it in
    /// full.
    pub fn sign_decision(&mut self, author: &Identity, draft: DecisionDraft) -> Result<Submission> {
        let keeper = &author.organisation;
        let unsigned = unsigned(&draft);
        let expires = self.now.plus_millis(unsigned.lifetime_millis);
        let submission = self.sign(author, unsigned)?;

        if let Some(node) = self.nodes.get(keeper) {
            node.vault.keep_extracts(&extracts_of(submission.id, keeper, draft, expires))?;
        }
        Ok(submission)
    }
}

fn unsigned(DecisionDraft { decision, extracts }: &DecisionDraft) -> Draft {
    Draft { contents: extracts.clone(), ..Operation::Decide(decision.clone().into()).into() }
}
