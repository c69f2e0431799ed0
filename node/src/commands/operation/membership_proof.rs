//! `minidlt membership-proof`: fetches a membership proof, which lets a node that was away for long
//! accept today's members.

use minidlt_client::proofs::membership::fetch;

use crate::{
    failure::Failure,
    flags::proof::{ProofFlags, Shows},
};

/// Fetch and verify a proof of the current membership
///
/// A node needs this if the members it knows were replaced while it was offline. Start that node
/// with --membership-proof FILE.
#[derive(Debug, clap::Args)]
pub struct MembershipProofCommand {
    #[command(flatten)]
    proof: ProofFlags,
}

impl MembershipProofCommand {
    pub fn run(self) -> Result<(), Failure> {
        self.proof.run(Shows::Public, fetch)
    }
}
