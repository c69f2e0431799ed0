//! Proposals: signed transactions that wait for the endorsements of people. Proposed blocks are
//! something else.
//!
//! An author gives a transaction to one node, and the nodes pass it on; a private one only among
//! its holders. So everybody who is asked finds it at a node of the own organisation. Endorsements
//! and notes are merged in any order, until all nodes have the same ones. Each node finds out by
//! itself that a proposal has ended, from its notes and from the ledger. When nobody is missing,
//! the author's gateways submit the transaction.
//!
//! ```text
//! a change here ── Have ──▶ other nodes ── Get, what they lack ──▶ here ── Copies ──▶ merged there: a change there
//! ```

mod ending;
mod list;
mod note;
mod proposal;
mod quotas;

use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use self::{
    ending::{CORRECTION_DAYS, ENDED_DAYS, Ending, Outcome, is_final},
    list::{Changes, Proposals, Withdrawal},
    note::{
        MAX_NOTE_CHARS, MAX_NOTES, MAX_NOTES_OF_ORGANISATION, Note, NoteKind, NoteRefused,
        SignedNote,
    },
    proposal::{Proposal, StoredProposal, divide},
    quotas::{MAX_PROPOSALS, MAX_PROPOSALS_BYTES, Quota},
};
use crate::{
    private::{PrivateContents, is_false},
    transaction::{Refusal, TransactionBytes},
    types::{Hash, Identity},
};

/// Limit: most proposals that one message tells of. More go with the next.
pub const MAX_DIGESTS: usize = 1_024;
/// Limit: most bytes of proposals in a message, which is room for the largest with its content and
/// all notes.
pub const MAX_COPIES_BYTES: usize = 6 << 20;

/// Messages between nodes about proposals.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProposalMessage {
    /// The sender has these.
    Have(Vec<ProposalDigest>),
    /// Requests these.
    Get(Vec<Hash>),
    /// The answer, with as many as fit into a message.
    Copies(Vec<ProposalCopy>),
}

/// What a node has of a proposal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalDigest {
    pub id: Hash,
    /// A hash of who has endorsed it, and of the notes that the receiver may have. `None` if it was
    /// withdrawn; only nodes of its author's organisation can say so.
    pub endorsers: Option<Hash>,
}

/// A proposal on its way to a node. Nothing of it is verified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalCopy {
    pub transaction: TransactionBytes,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<SignedNote>,
    /// The contents of the proposal's private records, unless they are destroyed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<PrivateContents>,
    /// Whether its notes have ended it at the sender.
    #[serde(default, skip_serializing_if = "is_false")]
    pub declined: bool,
}

impl ProposalCopy {
    /// About its size, in bytes.
    pub fn size(&self) -> usize {
        let notes: usize = self.notes.iter().map(|one| one.note.size()).sum();
        self.transaction.as_slice().len()
            + notes
            + self.content.as_ref().map_or(0, PrivateContents::size)
    }
}

/// Why a node does not keep a proposal, or a change of one.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum NotKept {
    #[error("it waits no more: {0}")]
    Ended(String),
    #[error("no proposal {0} is here; /v1/transactions/{0} tells whether it is committed")]
    Unknown(Hash),
    #[error("a private record that is proposed must come with its content, in CBOR")]
    NoContent,
    #[error(
        "{0} may not read private records at this node; use a node of its organisation, and see \
         the setting `private.readers` there"
    )]
    NoReader(Identity),
    #[error(
        "it would show to all members what corrects the private proposal {0}; make it private, too \
         (--private-to), or propose it without replacing that"
    )]
    Disclosure(Hash),
    #[error("no person has to sign it: submit it")]
    NotNeeded,
    #[error("everybody has signed it, and it is being submitted: it is too late for this")]
    Complete,
    #[error(
        "there is no room for more proposals and notes {0}; those that were withdrawn, declined or \
         replaced take theirs until they expire"
    )]
    Full(Quota),
    #[error("it cannot be kept: {0}")]
    Unwritten(String),
    #[error("{0}")]
    Note(#[from] NoteRefused),
    #[error("{0}")]
    Refused(#[from] Refusal),
}
