//! `minidlt state-proof`: fetches a proof of what the ledger's state holds.

use minidlt_client::proofs::state::{StateKey, fetch};

use crate::{
    failure::Failure,
    flags::proof::{ProofFlags, Shows},
};

/// Fetch and verify a proof of an entry in the ledger's state
///
/// Proves the value or the absence of a member, policy, record type, contract or contract state
/// key.
#[derive(Debug, clap::Args)]
pub struct StateProofCommand {
    #[command(flatten)]
    proof: ProofFlags,
    /// Prove this entry: user/NAME@ORGANISATION, node/NAME@ORGANISATION, organisation/NAME,
    /// policy/NAME, record-type/NAME, contract/NAME or state/CONTRACT/KEY
    #[arg(value_name = "ENTRY")]
    key: StateKey,
}

impl StateProofCommand {
    pub fn run(self) -> Result<(), Failure> {
        self.proof.run(Shows::Public, async |node, genesis| fetch(node, &self.key, genesis).await)
    }
}
