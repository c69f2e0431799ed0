//! Proposals: signed transactions that wait for the endorsements of people. Proposed blocks are something else.
//!
//! An author gives a transaction to one node, and the nodes pass it on. So everybody who is asked finds it at a node of the
//! own organisation. Endorsements are merged in any order, until all nodes have the same ones. Then the author's gateways
//! submit the transaction.
//!
//! ```text
//! a change here ── Have ──▶ other nodes ── Get, what they lack ──▶ here ── Got ──▶ merged there: a change there
//! ```

use std::{collections::BTreeMap, slice};

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    block::SharedTransaction,
    codec,
    endorsement::lacks_only_peers,
    merkle,
    registry::Registry,
    transaction::{Effect, Endorsement, Refusal, Transaction, TransactionBytes, open},
    types::{Hash, Identity, Timestamp},
};

/// Limit: most proposals of a node, with those that were withdrawn. One organisation may have a quarter of them, one
/// user a sixteenth. Beyond it: 429, and those of another node are asked for again later.
pub const MAX_PROPOSALS: usize = 1_024;
/// Limit: most bytes of them, shared in the same way.
pub const MAX_PROPOSALS_BYTES: usize = 64 << 20;
const ORGANISATION_SHARE: usize = 4;
const USER_SHARE: usize = 16;

/// Messages between nodes about proposals.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProposalMessage {
    /// The sender has these.
    Have(Vec<ProposalDigest>),
    /// Requests these.
    Get(Vec<Hash>),
    /// The answer, with as many as fit into a message.
    Got(Vec<TransactionBytes>),
}

/// What a node has of a proposal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalDigest {
    pub id: Hash,
    /// A hash of who has endorsed it. `None` if it was withdrawn; only nodes of its author's organisation can say so.
    pub endorsers: Option<Hash>,
}

/// Why a node does not keep a proposal.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum NotKept {
    #[error("it was withdrawn")]
    Withdrawn,
    #[error("a private record cannot wait for people: submit it")]
    Private,
    #[error("no person has to sign it: submit it")]
    NotNeeded,
    #[error("there is no room for more proposals {0}; withdrawn ones take theirs until they expire")]
    Full(String),
    #[error("it cannot be kept: {0}")]
    Unwritten(String),
    #[error("{0}")]
    Refused(#[from] Refusal),
}

/// What is left of a proposal that was withdrawn, until it expires. So no node that has not heard of it brings it back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Withdrawal {
    pub author: Identity,
    pub expires: Timestamp,
}

#[derive(Debug, Clone)]
enum Entry {
    /// With the hash of its endorsers.
    Waiting(SharedTransaction, Hash),
    Withdrawn(Withdrawal),
}

impl Entry {
    fn waiting(&self) -> Option<&SharedTransaction> {
        match self {
            Self::Waiting(transaction, _) => Some(transaction),
            Self::Withdrawn(_) => None,
        }
    }

    fn endorsers(&self) -> Option<Hash> {
        match self {
            Self::Waiting(_, endorsers) => Some(*endorsers),
            Self::Withdrawn(_) => None,
        }
    }

    fn author(&self) -> &Identity {
        match self {
            Self::Waiting(transaction, _) => &transaction.author,
            Self::Withdrawn(withdrawn) => &withdrawn.author,
        }
    }

    fn expires(&self) -> Timestamp {
        match self {
            Self::Waiting(transaction, _) => transaction.expires,
            Self::Withdrawn(withdrawn) => withdrawn.expires,
        }
    }
}

/// The proposals of a node. Each change has a number, and each proposal that of its last one.
#[derive(Debug, Clone, Default)]
pub struct Proposals {
    entries: BTreeMap<Hash, (u64, Entry)>,
    changes: u64,
}

impl Proposals {
    /// The number of the last change.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    pub fn get(&self, id: &Hash) -> Option<&SharedTransaction> {
        self.entries.get(id).and_then(|(_, entry)| entry.waiting())
    }

    pub fn is_withdrawn(&self, id: &Hash) -> bool {
        matches!(self.entries.get(id), Some((_, Entry::Withdrawn(_))))
    }

    /// Those that changed after the change with this number.
    pub fn since(&self, change: u64) -> impl Iterator<Item = &SharedTransaction> {
        self.entries.values().filter(move |(at, _)| *at > change).filter_map(|(_, entry)| entry.waiting())
    }

    /// What to tell other nodes after the change with this number.
    pub fn known_since(&self, change: u64) -> Vec<ProposalDigest> {
        let changed = self.entries.iter().filter(|(_, (at, _))| *at > change);
        changed.map(|(id, (_, entry))| ProposalDigest { id: *id, endorsers: entry.endorsers() }).collect()
    }

    /// Which of another node's proposals may bring something new.
    pub fn lacking(&self, theirs: &[ProposalDigest]) -> Vec<Hash> {
        let is_new = |one: &&ProposalDigest| match (one.endorsers, self.entries.get(&one.id)) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(endorsers), Some((_, entry))) => entry.endorsers().is_some_and(|own| own != endorsers),
        };
        theirs.iter().filter(is_new).map(|one| one.id).collect()
    }

    /// What `node` says was withdrawn and may say so.
    pub fn withdrawn_by(&self, node: &Identity, theirs: &[ProposalDigest]) -> Vec<Hash> {
        let is_own = |id: &Hash| self.get(id).is_some_and(|one| one.author.organisation == node.organisation);
        theirs.iter().filter(|one| one.endorsers.is_none() && is_own(&one.id)).map(|one| one.id).collect()
    }

    /// Whether there is room for a new proposal.
    pub fn check_room(&self, new: &Transaction) -> Result<(), NotKept> {
        let (author, organisation) = (&new.author, &new.author.organisation);
        let is_full = |share: usize, is_one: &dyn Fn(&Identity) -> bool| {
            let those = || self.entries.values().filter(|(_, entry)| is_one(entry.author()));
            let bytes: usize = those().filter_map(|(_, entry)| entry.waiting()).map(|one| one.size()).sum();
            those().count() >= MAX_PROPOSALS / share || bytes + new.size() > MAX_PROPOSALS_BYTES / share
        };
        let full = |whose: String| Err(NotKept::Full(whose));
        match () {
            () if is_full(USER_SHARE, &|one| one == author) => full(format!("of {author}")),
            () if is_full(ORGANISATION_SHARE, &|one| one.organisation == *organisation) => {
                full(format!("of {organisation}"))
            }
            () if is_full(1, &|_| true) => full("at this node".into()),
            () => Ok(()),
        }
    }

    /// Adds a proposal, or replaces it by what was merged.
    pub fn put(&mut self, transaction: SharedTransaction) {
        let endorsers: Vec<&Identity> = endorsers(&transaction).collect();
        let endorsers = merkle::leaf_hash(&codec::encode(&endorsers));
        self.set(transaction.id, Entry::Waiting(transaction, endorsers));
    }

    pub fn withdraw(&mut self, id: Hash, withdrawn: Withdrawal) {
        self.set(id, Entry::Withdrawn(withdrawn));
    }

    pub fn expired(&self, now: Timestamp) -> Vec<Hash> {
        self.entries.iter().filter(|(_, (_, entry))| entry.expires() < now).map(|(id, _)| *id).collect()
    }

    pub fn forget(&mut self, gone: &[Hash]) {
        gone.iter().for_each(|id| drop(self.entries.remove(id)));
        self.changes += 1;
    }

    fn set(&mut self, id: Hash, entry: Entry) {
        self.changes += 1;
        self.entries.insert(id, (self.changes, entry));
    }
}

/// Divides a proposal, so that a bad endorsement does not spoil the rest.
pub fn divide(proposal: &TransactionBytes) -> Result<(TransactionBytes, Vec<Endorsement>), Refusal> {
    let (mut signed, _) = open(proposal.as_slice())?;
    let endorsements = std::mem::take(&mut signed.endorsements);
    Ok(((&signed).into(), endorsements))
}

/// Who has endorsed a proposal. [`merge`] has put them in order.
pub fn endorsers(transaction: &Transaction) -> impl Iterator<Item = &Identity> {
    transaction.endorsements.iter().map(|one| &one.endorser)
}

/// A proposal with those of these endorsements that a policy asks for and whose signatures hold now. `transaction` has
/// none itself. The result does not depend on the order in which endorsements come.
pub fn merge(
    transaction: &SharedTransaction,
    mut endorsements: Vec<Endorsement>,
    registry: &Registry,
) -> Result<SharedTransaction, NotKept> {
    if matches!(transaction.effect, Effect::Private(_)) {
        return Err(NotKept::Private);
    }
    // A share never waits for people, not even where the new holder has no peer now.
    if transaction.is_share() || lacks_only_peers(transaction, registry) {
        return Err(NotKept::NotNeeded);
    }
    endorsements.sort_by(|one, other| one.endorser.cmp(&other.endorser));
    let mut merged = transaction.clone();
    for endorsement in endorsements {
        // What nobody asks for would only take the room of others.
        if asks(&merged, &endorsement.endorser, registry) {
            let all = [merged.endorsements.as_slice(), slice::from_ref(&endorsement)].concat();
            // The signer may have got another key since.
            if let Ok(endorsed) = Transaction::endorsed(&merged, &all, registry) {
                merged = endorsed.into();
            }
        }
    }
    Ok(merged)
}

/// Whether a policy still asks for the signature of this member.
pub fn asks(transaction: &Transaction, member: &Identity, registry: &Registry) -> bool {
    let missing = transaction.missing_signers(registry);
    missing.iter().any(|(organisation, role)| *organisation == member.organisation && registry.has_role(member, *role))
}
