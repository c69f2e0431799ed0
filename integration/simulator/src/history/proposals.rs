//! What happens to a transaction between its author's signature and its commit.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use crate::model::Member;

/// A number is that of a transaction which was signed earlier, and which is passed round as a file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum ProposalAction {
    /// Somebody signs the file, whether the ledger asks for that or not.
    Sign {
        proposal: u32,
        person: Member,
    },
    /// Its author has it wait at the nodes.
    Publish(u32),
    /// Somebody signs all that waits for them at the nodes.
    Approve(Member),
    Withdraw(Withdrawal),
    /// A dishonest validator proposes exactly this block.
    Block(Vec<BlockEntry>),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Withdrawal {
    pub proposal: u32,
    pub author: Member,
    /// Whose signature it names.
    pub user: Member,
    /// Whether it says that a correction follows.
    #[serde(default)]
    pub replaced: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum BlockEntry {
    /// With the endorsements of peers, but without those of some members.
    Proposal {
        number: u32,
        without: BTreeSet<Member>,
    },
    Withdrawal(Withdrawal),
}

impl fmt::Display for ProposalAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sign { proposal, person } => write!(f, "{person} signs proposal {proposal}"),
            Self::Publish(number) => write!(f, "Proposal {number} is given to the nodes"),
            Self::Approve(person) => write!(f, "{person} signs all that waits at the nodes"),
            Self::Withdraw(withdrawal) => withdrawal.fmt(f),
            Self::Block(entries) => {
                let entries: Vec<_> = entries.iter().map(BlockEntry::to_string).collect();
                write!(f, "A validator builds its own block: {}", entries.join("; "))
            }
        }
    }
}

impl fmt::Display for Withdrawal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} withdraws the signature of {} from proposal {}",
            self.author, self.user, self.proposal
        )?;
        f.write_str(if self.replaced { ", to replace it" } else { "" })
    }
}

impl fmt::Display for BlockEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Proposal { number, without } => {
                write!(f, "proposal {number}")?;
                without.iter().try_for_each(|member| write!(f, ", without {member}"))
            }
            Self::Withdrawal(withdrawal) => withdrawal.fmt(f),
        }
    }
}
