//! Carries out actions on a network in memory.

mod certificates;
mod clients;
mod commands;
mod custody;
mod forgery;
mod genesis;
mod keeping;
mod names;
mod placeholders;
mod proposals;
mod reading;
mod recovery;
mod requests;
mod reveal;

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    limits::PROPOSAL_LIFETIME_MILLIS,
    merkle::leaf_hash,
    transaction,
    types::{Hash, Identity},
};
use minidlt_sandbox::{Draft, Error, Network, Node, Result, Submission};
use serde_json::{Value, json};

pub use self::clients::ClientLog;
pub use self::names::convert;
pub use self::reading::{rows_of, unless_refused};
pub(crate) use self::reveal::with_content;
use crate::{
    history::{Action, Setup, Timing, Transaction},
    model::{Model, Org, Role},
};

#[derive(Clone)]
pub struct World {
    pub network: Network,
    pub proposals: BTreeMap<u32, Submission>,
    /// The last transaction that an action has waited for.
    pub last_commit: Option<Hash>,
    /// The same, even if it was refused.
    pub last_submission: Option<Submission>,
    /// Of the last action, if that was a client's command.
    pub last_client: ClientLog,
    /// The records of each saved review, as its run has reported them.
    reviews: BTreeMap<u32, Value>,
    fault_seed: Option<u32>,
}

impl World {
    pub fn new(setup: &Setup) -> Result<Self> {
        Ok(Self {
            network: genesis::found(setup)?,
            proposals: BTreeMap::new(),
            last_commit: None,
            last_submission: None,
            last_client: ClientLog::default(),
            reviews: BTreeMap::new(),
            fault_seed: setup.faults,
        })
    }

    /// `model` stands for what the actors know. Faults happen only in here, so the copies that
    /// checkers make have none.
    pub fn perform(&mut self, action: &Action, model: &Model) -> Result<()> {
        let Some(seed) = self.fault_seed else { return self.carry_out(action, model) };

        // Each action has its own seed, so that it keeps its faults when shrinking removes others.
        self.network.faults.begin(leaf_hash(json!([seed, action]).to_string().as_bytes()));
        let result = self.carry_out(action, model);
        self.network.end_faults()?;
        result
    }

    fn carry_out(&mut self, action: &Action, model: &Model) -> Result<()> {
        self.last_client = ClientLog::default();
        match action {
            Action::Submit(transaction) => self.submit(transaction, model),
            Action::Recover(recovery) => self.recover(recovery),
            Action::Commands(commands) => self.send_commands(commands),
            Action::Prove(_) => {
                self.network.commit_block(vec![], self.network.chain.registry.rules)
            }
            Action::Send(number) => self.commit(&self.proposal(*number)?.clone()),
            Action::Proposal(action) => self.handle_proposal(action),
            Action::Load(load) => self.load(load),
            Action::Run(run) => self.run(run),
            Action::UpgradeRun(run) => self.upgrade(run),
            Action::SingleEdit(edit) => self.edit(edit, model),
            Action::Wait { hours } => {
                self.network.now = self.network.now.plus_millis(hours * 3_600_000);
                self.resume()
            }

            Action::Stop(organisation) => {
                self.operate(*organisation, |node| node.is_running = false)
            }
            Action::Start(organisation) => {
                self.operate(*organisation, |node| node.is_running = true)
            }
            Action::Wipe(organisation) => self.operate(*organisation, Node::wipe),
            Action::Archive(organisation) => {
                // Otherwise the action would commit contents after it has written the archive.
                self.network.settle()?;
                self.maintain(*organisation, Node::archive)
            }
            Action::Restore(organisation) => self.restore(*organisation),
            Action::Custody(action) => self.perform_custody(action, model),

            Action::Lie { liar, transactions, lies } => self.lie(*liar, transactions, lies, model),
            Action::LoseBooks(loss) => self.lose_books(loss, model),

            // Its checker does that.
            Action::Probe { .. } | Action::Garble(_) | Action::Rebuild => Ok(()),
        }
    }

    pub fn submit(&mut self, transaction: &Transaction, model: &Model) -> Result<()> {
        let draft = self.draft(transaction.author, &transaction.request, model)?;
        self.submit_draft(transaction, draft)
    }

    /// Submits a transaction whose request has been turned into this draft.
    pub fn submit_draft(&mut self, transaction: &Transaction, mut draft: Draft) -> Result<()> {
        if matches!(transaction.timing, Timing::Proposal(_)) && draft.contents.is_empty() {
            draft.lifetime_millis = PROPOSAL_LIFETIME_MILLIS;
        }
        let mut submission = self.network.sign(&transaction.author.identity(), draft)?;
        self.network.endorse(&mut submission, &people_except(&transaction.refusing))?;
        match transaction.timing {
            Timing::Now => self.commit(&submission),
            Timing::NextBlock => self.network.submit(&submission),
            Timing::Proposal(number) => {
                self.proposals.insert(number, submission);
                Ok(())
            }
        }
    }

    pub fn commit(&mut self, submission: &Submission) -> Result<()> {
        self.last_submission = Some(submission.clone());
        self.network.submit(submission)?;
        self.network.settle()?;
        self.last_commit = Some(submission.id);
        self.network.result_of(&submission.id)
    }

    fn proposal(&self, number: u32) -> Result<&Submission> {
        self.proposals.get(&number).ok_or_else(|| absent("proposal"))
    }

    pub fn is_committed(&self, id: &Hash) -> bool {
        self.network.chain.transaction(id).is_some()
    }

    /// Returns a transaction that was submitted or proposed.
    pub fn sent_transaction(&self, id: &Hash) -> Option<transaction::Transaction> {
        if let Some(proposal) = self.network.proposal(id) {
            return Some(proposal.transaction().clone());
        }

        let bytes = self.network.submitted.get(id)?.clone();
        transaction::Transaction::parse(bytes, &self.network.chain.network).ok()
    }

    /// Returns the private ids whose loss an organisation has accepted.
    pub fn written_off(&self, member: Org) -> Vec<String> {
        let member = member.name();
        let Ok(node) = self.network.node_of(&member) else { return vec![] };

        let lacking = node.vault.lacking().into_iter().map(|id| id.record);
        let accepted = lacking.filter(|id| node.vault.is_written_off(id, &member));
        accepted.map(|id| id.to_string()).collect()
    }

    fn operate(&mut self, organisation: Org, change: impl FnOnce(&mut Node)) -> Result<()> {
        change(self.network.nodes.get_mut(&organisation.name()).ok_or_else(|| absent("node"))?);
        self.resume()
    }

    /// Lets the nodes finish what an outage or the time has held up.
    fn resume(&mut self) -> Result<()> {
        self.network.catch_up()?;
        self.network.retry_proposals()?;
        self.network.settle()
    }
}

/// Clerks come first, so that an admin signs only where that role is needed.
pub fn people_except(refusing: &BTreeSet<Org>) -> Vec<Identity> {
    let willing = || Org::ALL.into_iter().filter(|organisation| !refusing.contains(organisation));
    let with_role = |role| willing().map(move |organisation| organisation.member(role).identity());
    with_role(Role::Submitter).chain(with_role(Role::Admin)).collect()
}

/// Shrinking may have removed what an action is about.
fn absent(what: &str) -> Error {
    Error::refusal("not-found", format!("there is no such {what}"))
}
