//! `minidlt verify`: tells proofs from a chain, and has either checked.

use std::path::PathBuf;

use minidlt_config::load_genesis;
use minidlt_protocol::genesis::Genesis;
use thiserror::Error;

use super::{
    verify_chain::ChainCheck,
    verify_receipt::{ProofFlags, is_proof},
};
use crate::{failure::Failure, flags::user::implicit_user, say};

/// Verify proofs, or the chain of a stopped node or an archive
///
/// A proof is a receipt, a statement, a printable file or any other that minidlt writes. It needs
/// only the genesis file. Exits with 1 if any is invalid, or if the periods of statements leave a gap
/// or overlap.
///
/// Of a chain, this checks all hashes, links, roots, signatures, balances and the state. Exits with
/// 1 if verification fails, and with 2 if the ledger is in use. A large state is recomputed on
/// disk, in the checkpoint directory or else in TMPDIR.
#[derive(Debug, clap::Args)]
pub struct Verify {
    /// Proofs; or one node directory, such as network/node0, or one archive. No keys are needed
    #[arg(value_name = "PATH", required_unless_present_all = ["genesis", "data"])]
    paths: Vec<PathBuf>,
    /// Use this genesis file [default: that of your user for proofs, from the node's config.yaml,
    /// or the newest in the archive]
    #[arg(long, value_name = "FILE")]
    genesis: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Proofs")]
    proof_flags: ProofFlags,
    /// Verify this ledger directory or backup [default: ledger in the node's data_dir]
    #[arg(long, value_name = "DIR", help_heading = "Chains")]
    data: Option<PathBuf>,
    /// Save progress in this directory and resume from it; blocks verified by an earlier run are
    /// trusted
    #[arg(long, value_name = "DIR", help_heading = "Chains")]
    checkpoint: Option<PathBuf>,
    /// Also decrypt the archive's private records with this key, check them against the chain, and
    /// list missing ones
    #[arg(long, value_name = "FILE", help_heading = "Chains")]
    private_key: Option<PathBuf>,
}

/// Where no ledger was found.
#[derive(Debug, Error)]
enum Misuse {
    #[error("give either proofs, or one node or archive; their flags cannot be mixed")]
    ProofsAndChain,
    #[error(
        "a proof is verified with the network's genesis file; get it from a member that you trust, \
         and add --genesis FILE"
    )]
    NoGenesis,
}

fn genesis_of_user() -> Result<Genesis, Failure> {
    let (_, user) = implicit_user().map_err(|_| Failure::usage(Misuse::NoGenesis))?;
    say::note(format_args!("verifying with the genesis file of {}", user.identity));
    Ok(user.genesis)
}

impl Verify {
    pub fn run(self) -> Result<(), Failure> {
        let has_chain_flags =
            self.data.is_some() || self.checkpoint.is_some() || self.private_key.is_some();
        let has_proofs = self.paths.len() > 1
            || self.proof_flags.are_given()
            || self.paths.iter().any(|path| is_proof(path));
        if !has_proofs {
            let Self { mut paths, genesis, data, checkpoint, private_key, .. } = self;
            return ChainCheck { node: paths.pop(), genesis, data, checkpoint, private_key }.run();
        }
        if has_chain_flags || self.paths.iter().any(|path| path.is_dir()) {
            return Err(Failure::usage(Misuse::ProofsAndChain));
        }

        let genesis = match &self.genesis {
            Some(path) => load_genesis(path)?,
            None => genesis_of_user()?,
        };
        self.proof_flags.verify(&self.paths, &genesis)
    }
}
