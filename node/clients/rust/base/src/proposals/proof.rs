//! Proves who has signed a proposal and what was said about it, to somebody who has only the
//! genesis. None of that is on the ledger, but the signers' keys are.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    canonical_text, codec,
    crypto::PublicKey,
    draft::Draft,
    genesis::Genesis,
    proposals::{Note, SignedNote},
    registry::{EntryKey, User},
    state_proof::{Base64, MAX_STATE_PROOF_BYTES, MAX_VALUE_BYTES, StateProof},
    types::{Hash, Height, Identity},
};
use minidlt_wire::ProblemKind;
use serde::{Deserialize, Serialize};

use super::review::Review;
use crate::{
    changes::is_signed_by,
    error::ClientError,
    lineage::networks,
    proofs::state::{self, StateKey},
    transport::node::NodeClient,
};

/// The version of the format.
const VERSION: u32 = 1;

/// The keys of users, each with the block after which it was theirs; `None` for one of the genesis.
pub struct SigningKeys {
    keys: BTreeMap<Identity, (PublicKey, Option<Height>)>,
    proofs: Vec<StateProof>,
}

impl SigningKeys {
    /// The keys that these users have now.
    pub async fn fetch<'a>(
        users: impl IntoIterator<Item = &'a Identity>,
        node: &NodeClient,
        genesis: &Genesis,
    ) -> Result<Self, ClientError> {
        let mut proofs = Vec::new();
        for user in users.into_iter().collect::<BTreeSet<_>>() {
            match state::fetch(node, &StateKey::Entry(EntryKey::User(user.clone())), genesis).await
            {
                // Before the first block, all is as the genesis has it.
                Err(error) if error.is(ProblemKind::NothingCertified) => break,
                text => proofs.extend(StateProof::from_text(&text?)),
            }
        }
        Self::of(proofs, genesis).map_err(|error| node.unexpected(&error))
    }

    fn of(proofs: Vec<StateProof>, genesis: &Genesis) -> Result<Self, String> {
        let mut keys: BTreeMap<_, _> =
            genesis.users.iter().map(|one| (one.identity(), (one.public_key, None))).collect();
        for proof in &proofs {
            let wrong = |error: &dyn ToString| {
                format!("the proof of {}: {}", proof.proven.key, error.to_string())
            };
            let height = proof.verify(genesis).map_err(|error| wrong(&error))?;
            let (Ok(EntryKey::User(user)), Some(value)) =
                (proof.proven.key.parse(), &proof.proven.value)
            else {
                continue;
            };
            let User { public_key, .. } =
                codec::decode(&value.0, MAX_VALUE_BYTES).map_err(|error| wrong(&error))?;
            keys.insert(user, (public_key, Some(height)));
        }
        Ok(Self { keys, proofs })
    }

    /// Whether a note on this transaction has the signature of the user whom it names.
    pub fn have_signed(&self, signed: &SignedNote, draft: &Draft) -> bool {
        self.keys
            .get(&signed.note.by)
            .is_some_and(|(key, _)| signed.is_signed_by(key, &draft.body.network, &draft.id))
    }
}

/// A proposal with its notes, as a file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalProof {
    minidlt_proposal: u32,
    network: Hash,
    /// As it is submitted: with the content of a private record, unless that is destroyed.
    transaction: Base64,
    notes: Vec<SignedNote>,
    signers: Vec<StateProof>,
}

/// What a good file proves.
pub struct ProvenProposal {
    pub draft: Draft,
    /// The author and the endorsers, as far as their signatures are valid.
    pub signers: Vec<Identity>,
    /// Each with the block after which its key was its signer's; `None` for a key of the genesis.
    pub notes: Vec<(Note, Option<Height>)>,
}

fn signers(draft: &Draft) -> impl Iterator<Item = &Identity> {
    [&draft.body.author]
        .into_iter()
        .chain(draft.signed.endorsements.iter().map(|one| &one.endorser))
}

impl ProposalProof {
    /// Leaves out a note that does not hold for the key that its signer has now.
    pub async fn fetch(
        review: &Review,
        node: &NodeClient,
        genesis: &Genesis,
    ) -> Result<Self, ClientError> {
        let Review { proposal, draft, .. } = review;
        let users = signers(draft).chain(proposal.notes.iter().map(|signed| &signed.note.by));
        let keys = SigningKeys::fetch(users, node, genesis).await?;
        let notes = proposal
            .notes
            .iter()
            .filter(|signed| keys.have_signed(signed, draft))
            .cloned()
            .collect();
        let transaction = Base64(draft.to_bytes().as_slice().to_vec());
        Ok(Self {
            minidlt_proposal: VERSION,
            network: draft.body.network,
            transaction,
            notes,
            signers: keys.proofs,
        })
    }

    pub fn to_text(&self) -> String {
        canonical_text::to_text(self)
    }

    /// Whether a text is meant as such a proof, whatever else is wrong with it.
    pub fn is_one(text: &str) -> bool {
        text.trim_start_matches(|letter: char| letter == '{' || letter.is_whitespace())
            .starts_with("\"minidlt_proposal\"")
    }

    pub fn verify(text: &str, genesis: &Genesis) -> Result<ProvenProposal, String> {
        let read = canonical_text::from_text("proposal", text, MAX_STATE_PROOF_BYTES);
        let Self { minidlt_proposal, network, transaction, notes, signers: proofs } =
            read.map_err(|error| error.to_string())?;
        if minidlt_proposal != VERSION {
            return Err(format!(
                "minidlt_proposal: {minidlt_proposal}, this program reads {VERSION}"
            ));
        }
        if !networks(genesis).contains(&network) {
            return Err(format!("network: {network}, which is not that of this genesis"));
        }
        let draft =
            Draft::of(transaction.0.into(), &network).map_err(|refusal| refusal.to_string())?;
        let keys = SigningKeys::of(proofs, genesis)?;
        let holds = |who: &&Identity| {
            keys.keys.get(*who).is_some_and(|(key, _)| is_signed_by(&draft, who, key))
        };
        let signers: Vec<Identity> = signers(&draft).filter(holds).cloned().collect();
        if let Some(SignedNote { note, .. }) =
            notes.iter().find(|signed| !keys.have_signed(signed, &draft))
        {
            return Err(format!("{} has not signed its {}", note.by, note.kind.name()));
        }
        if signers.is_empty() && notes.is_empty() {
            return Err("none of its signatures holds".into());
        }
        let with_height = |SignedNote { note, .. }: SignedNote| {
            let height = keys.keys.get(&note.by).and_then(|(_, height)| *height);
            (note, height)
        };
        Ok(ProvenProposal { notes: notes.into_iter().map(with_height).collect(), draft, signers })
    }
}
