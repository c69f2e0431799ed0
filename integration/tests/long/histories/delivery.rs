//! The ways in which the transaction of a command gets its signatures and reaches the ledger.

use std::process::Command;

use minidlt_protocol::types::Hash;
use minidlt_simulator::model::Member;

use crate::network::{RealNetwork, Verdict};

#[derive(Debug, Clone, Copy)]
pub enum Delivery {
    /// Only its author signs.
    Direct,
    /// `--propose`, and `proposals sign` at each signer's own node.
    Inbox,
    /// `--out`, `endorse` and `send`.
    File,
    /// The file is sent later, as the proposal with this number.
    KeptFile(u32),
}

impl Delivery {
    /// The first of `signers` is the author.
    pub fn run(self, network: &RealNetwork, mut command: Command, signers: &[Member]) -> Verdict {
        match self {
            Self::Direct => run_change(network, &mut command),
            Self::Inbox => {
                approve(network, run_change(network, command.arg("--propose"))?, &signers[1..])
            }
            Self::File => {
                let file = "transaction.json";
                let _of_before = std::fs::remove_file(network.path(file));
                circulate(network, command, file, &signers[1..])?;
                network.run_as(signers[0], &format!("send {file}"))
            }
            Self::KeptFile(number) => {
                circulate(network, command, &proposal_file(number), &signers[1..])
            }
        }
    }
}

pub fn proposal_file(number: u32) -> String {
    format!("proposal-{number}.json")
}

/// The simulator counts it as a refusal if there is nothing to do.
fn run_change(network: &RealNetwork, command: &mut Command) -> Verdict {
    let printed = network.run(command)?;
    if printed.contains("nothing was signed") { Err(printed) } else { Ok(printed) }
}

fn circulate(
    network: &RealNetwork,
    mut command: Command,
    file: &str,
    endorsers: &[Member],
) -> Verdict {
    let printed = run_change(network, command.args(["--out", file]))?;
    for endorser in endorsers {
        network.run_as(*endorser, &format!("endorse {file}"))?;
    }
    Ok(printed)
}

/// Signs the proposal that a command has named.
pub fn approve(network: &RealNetwork, printed: String, endorsers: &[Member]) -> Verdict {
    let mut words = printed
        .lines()
        .filter(|line| !line.starts_with("transaction"))
        .flat_map(str::split_whitespace);
    let id = words
        .rfind(|word| word.parse::<Hash>().is_ok())
        .expect("it waits for others, as in memory");
    for endorser in endorsers {
        network.wait("the proposal arrives", || {
            network.get(endorser.organisation, &format!("/v1/proposals/{id}"))
        });
        network.run_as(*endorser, &format!("proposals sign {id}"))?;
    }
    Ok(printed)
}
