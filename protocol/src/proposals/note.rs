//! Notes: what people say about a proposal. They are signed, and never on the ledger.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    crypto::{Domain, PublicKey, Signature, Statement},
    limits::CLOCK_WINDOW_MILLIS,
    types::{Hash, Identity, Name, Timestamp},
};

/// Limit: most characters of a remark, or of the reason why a proposal is declined. Beyond it: 422.
pub const MAX_NOTE_CHARS: usize = 1_000;
/// Limit: most remarks of one organisation on a proposal, and as many declines and replacements.
/// Beyond it: 422.
pub const MAX_NOTES_OF_ORGANISATION: usize = 32;
/// Limit: most notes of all kinds on a proposal.
pub const MAX_NOTES: usize = 512;

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum NoteKind {
    /// Who is asked will not sign. Everybody who sees the proposal sees this.
    Decline,
    /// A word to the other parties. No other organisation gets it.
    Remark,
    /// The author ends the proposal, in favour of a corrected one.
    Replace,
}

impl NoteKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Decline => "decline",
            Self::Remark => "remark",
            Self::Replace => "replace",
        }
    }
}

/// What a person says about a proposal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Note {
    /// By the signer's clock.
    pub created: Timestamp,
    pub by: Identity,
    pub kind: NoteKind,
    /// The remark or the reason. Only `replace` may have none.
    #[schemars(length(max = MAX_NOTE_CHARS))]
    pub text: String,
    /// For `replace`: the id of the corrected proposal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replacement: Option<Hash>,
}

/// A note with its signature.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignedNote {
    pub note: Note,
    pub signature: Signature,
}

/// Why a note is not taken.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum NoteRefused {
    #[error("its text has {0} characters, and may have {MAX_NOTE_CHARS}")]
    TooLong(usize),
    #[error("it has no text; say why, or what you mean")]
    Empty,
    #[error(
        "a note of kind `replace`, and no other, names a `replacement`, which is another proposal"
    )]
    Replacement,
    #[error("it is dated before the proposal, or in the future; check the clock")]
    Time,
    #[error(
        "{0} is no user in good standing, or has not signed it with the key that is on the ledger"
    )]
    Signature(Identity),
    #[error(
        "{0} is not asked to sign this proposal, or has signed or declined it already, and so \
         cannot decline it"
    )]
    NotAsked(Identity),
    #[error(
        "{0} is no party to this proposal; remarks are made and read by the parties, at their own \
         nodes"
    )]
    NoParty(Name),
    #[error("only its author, {0}, can replace a proposal")]
    NotAuthor(Identity),
    #[error(
        "it is replaced already, by proposal {0}; look at that, and replace that if it is wrong"
    )]
    Replaced(Hash),
    #[error(
        "the proposal has as many of these notes of {0} as it may; say the rest in another way"
    )]
    TooMany(Name),
}

impl Note {
    /// What its author signs.
    pub fn statement(&self, network: &Hash, proposal: &Hash) -> Statement<'static> {
        let parts = [
            proposal.as_bytes().to_vec(),
            self.by.to_string().into_bytes(),
            self.created.millis().to_be_bytes().to_vec(),
            self.kind.name().as_bytes().to_vec(),
            self.text.as_bytes().to_vec(),
            self.replacement.map(|id| id.as_bytes().to_vec()).unwrap_or_default(),
        ];
        Statement::new(Domain::Note, network, parts)
    }

    /// Checks what needs only the proposal's id.
    pub fn check_form(&self, proposal: &Hash) -> Result<(), NoteRefused> {
        let replaces = self.kind == NoteKind::Replace;
        match self.text.chars().count() {
            count if count > MAX_NOTE_CHARS => Err(NoteRefused::TooLong(count)),
            _ if !replaces && self.text.trim().is_empty() => Err(NoteRefused::Empty),
            _ if replaces != self.replacement.is_some() || self.replacement == Some(*proposal) => {
                Err(NoteRefused::Replacement)
            }
            _ => Ok(()),
        }
    }

    pub(super) fn check_time(
        &self,
        proposed: Timestamp,
        now: Timestamp,
    ) -> Result<(), NoteRefused> {
        let is_early = self.created.plus_millis(2 * CLOCK_WINDOW_MILLIS) < proposed;
        if is_early || self.created > now.plus_millis(CLOCK_WINDOW_MILLIS) {
            Err(NoteRefused::Time)
        } else {
            Ok(())
        }
    }

    /// About what it takes in memory and on disk, in bytes.
    pub(super) fn size(&self) -> usize {
        const WITHOUT_TEXT: usize = 256;
        WITHOUT_TEXT + self.text.len()
    }
}

impl SignedNote {
    pub fn is_signed_by(&self, key: &PublicKey, network: &Hash, proposal: &Hash) -> bool {
        key.verify(&self.note.statement(network, proposal), &self.signature).is_ok()
    }
}
