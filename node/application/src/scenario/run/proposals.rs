//! Makes and signs the proposals of a scenario, and tells whom they wait for.

use minidlt_protocol::{
    proposals::NotKept,
    rows::Objection,
    types::{Hash, Identity},
};
use minidlt_sandbox::{Call, Draft, Error};
use serde::Deserialize;

use super::ledger::{Ledger, Result, StepError};
use crate::scenario::steps::{Outcome, Proposals};

/// The proposals of earlier steps, the oldest first.
#[derive(Default)]
pub struct Inbox {
    all: Vec<Hash>,
    last: Vec<Hash>,
}

#[derive(Deserialize)]
struct Proposal {
    asks_you: bool,
    waits_for: String,
    refusal: Option<Objection>,
}

impl Inbox {
    pub fn add(&mut self, proposals: &[Hash]) {
        if proposals.iter().any(|id| !self.all.contains(id)) {
            self.last = proposals.to_vec();
            self.all.extend(proposals);
        }
    }

    pub fn select(&self, which: &Proposals) -> &[Hash] {
        match which {
            Proposals::Last => &self.last,
            Proposals::All => &self.all,
        }
    }
}

/// Proposes a transaction, or commits it if it needs nobody else.
pub fn deliver(ledger: &mut Ledger<'_>, author: &Identity, draft: Draft) -> Result<Vec<Hash>> {
    match ledger.call(author, Call::Propose(draft.clone())) {
        Err(Error::Refusal(objection)) if objection.detail == NotKept::NotNeeded.to_string() => {
            ledger.call(author, Call::Submit(draft))?;
            Ok(vec![])
        }
        id => Ok(vec![id?.parse().map_err(Error::fault)?]),
    }
}

/// Signs those that ask for the user, and returns them.
pub fn sign(ledger: &mut Ledger<'_>, user: &Identity, proposals: &[Hash]) -> Result<Vec<Hash>> {
    let mut signed = Vec::new();
    for id in proposals {
        if let Some(proposal) = find(ledger, user, id)?.filter(|proposal| proposal.asks_you) {
            proposal.check()?;
            ledger.call(user, Call::Sign { proposal: *id })?;
            signed.push(*id);
        }
    }
    Ok(signed)
}

/// One that waits no more was committed: otherwise its last signer was refused.
pub fn outcome(ledger: &mut Ledger<'_>, user: &Identity, proposals: &[Hash]) -> Result<Outcome> {
    let mut people = Vec::new();
    for id in proposals {
        if let Some(proposal) = find(ledger, user, id)? {
            proposal.check()?;
            people.push(proposal.waits_for);
        }
    }
    Ok(if people.is_empty() { Outcome::Success } else { Outcome::Wait(people) })
}

fn find(ledger: &mut Ledger<'_>, user: &Identity, id: &Hash) -> Result<Option<Proposal>> {
    ledger.get(user, format!("/v1/proposals/{id}"))
}

impl Proposal {
    /// Fails if no signature would help.
    fn check(&self) -> Result<()> {
        self.refusal.as_ref().map_or(Ok(()), |objection| Err(StepError::refusal(&objection.detail)))
    }
}
