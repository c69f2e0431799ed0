//! `minidlt introduction`: fetches a membership proof, which lets a node that was away for long accept today's members.

use minidlt_client::proofs::membership::fetch;

use crate::{failure::Failure, flags::proof::ProofFlags};

/// Fetch and check a membership proof, which shows who is enrolled now
///
/// It is for a node that was away while members were replaced. Start that node with --introduction FILE.
#[derive(Debug, clap::Args)]
pub struct IntroductionCommand {
    #[command(flatten)]
    proof: ProofFlags,
}

impl IntroductionCommand {
    pub fn run(self) -> Result<(), Failure> {
        self.proof.run(fetch)
    }
}
