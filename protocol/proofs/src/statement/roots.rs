//! The certified roots against which the parts of a statement are checked.

use minidlt_core::types::Hash;
use minidlt_rules::keyed::Moment;

use super::{Anchor, StatementError, certified_by, ensure};
use crate::{
    genesis::Genesis,
    proven::ProvenEntry,
    record_proof::records_root,
    state_proof::{STATE_PROOF_VERSION, StateProof, StateProofError},
};

/// What a sound [`Anchor`] certifies.
#[derive(Clone, Copy)]
pub(super) struct Roots {
    pub network: Hash,
    pub moment: Moment,
    state: Hash,
    pub records: Hash,
}

impl Roots {
    pub fn of(
        Anchor { network, voter_changes, header, records }: Anchor,
        genesis: &Genesis,
    ) -> Result<Self, StatementError> {
        let moment = certified_by(&header);
        let state = header.header.state_root;
        let proof = StateProof {
            minidlt_state_proof: STATE_PROOF_VERSION,
            network,
            voter_changes,
            proven: records,
            header,
        };
        proof.verify(genesis)?;
        let records = records_root(&proof.proven)
            .ok_or(StatementError::Part("records: it is another entry"))?;
        Ok(Self { network, moment, state, records })
    }

    /// The value that the state has under this key.
    pub fn value<'a>(
        &self,
        key: &str,
        proven: &'a ProvenEntry,
    ) -> Result<Option<&'a [u8]>, StatementError> {
        ensure(
            proven.key == key,
            "an entry of the state is that of another type, organisation or record",
        )?;
        proven.verify(&self.state).map_err(StateProofError::from)?;
        Ok(proven.value.as_ref().map(|value| value.0.as_slice()))
    }
}
