//! What goes wrong in private books, and how it is put right.

use std::{
    collections::BTreeSet,
    fmt::{Display, Formatter, Result},
};

use serde::{Deserialize, Serialize};

use crate::model::{Org, RecordName};

/// What a dishonest node does with the transactions that wait for a keeper.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lie {
    /// Also overdrafts, repeated assets and invalid moves.
    AcceptAll,
    RefuseAll,
    /// Adds this amount to the organisation's first movement. Its root of balances agrees with
    /// that.
    Amount(Org, i64),
    /// Gives that movement an early value date.
    Backdate(Org),
    /// Marks that movement as forced, or hides that it is.
    Forced(Org),
    NoMovements(Org),
    /// Gives this organisation the movements of all others, too.
    ForeignMovements(Org),
    /// Attributes its movements to a record that is not part of the decision.
    UnknownRecord(Org),
    /// Hides the new assets, or invents some.
    Assets,
    Root(Org),
    Mark(Org),
    /// Stores no extracts, so nobody can fetch a false one.
    Withhold,
    Block(BlockFlaw),
}

/// Each makes a block invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BlockFlaw {
    /// Adds this reader to an extract, or removes it.
    Reader(Org),
    MissingExtract,
    SurplusExtract,
    StaleFollows,
    OutdatedRead,
    FutureRead,
    /// One for each transaction, from the same books.
    TwoDecisions,
    /// By the liar's node, or by its admin if it is the keeper.
    OtherAuthor,
    NoDecision,
    DecisionLast,
    ReversedTransactions,
    MissingTransaction,
}

/// Nodes lose the current revision of a record, extracts of its decision, and their books.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BookLoss {
    pub record: RecordName,
    pub extracts: BTreeSet<Org>,
    /// Their nodes lose nothing.
    pub spared: BTreeSet<Org>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Restatement {
    pub book: String,
    pub organisation: Org,
    pub subject: Subject,
    pub mistake: Option<Mistake>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Subject {
    /// The extracts that the keeper's node lacks.
    Missing,
    /// Its last extract, those that were restated before, and its release.
    Record(RecordName),
    Release(RecordName),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mistake {
    /// The worksheet stays as the keeper's node wrote it.
    Uncompleted,
    Amount(i64),
    Reserved(i64),
    Backdate,
    /// Names this receiver.
    Receiver(Org),
    /// Adds this reader, or removes it.
    Reader(Org),
    /// Replaces the extract of this organisation, or else an earlier replacement.
    Target(Org),
    WithoutRelease,
}

impl Lie {
    /// Otherwise any proposer can tell it.
    pub fn needs_keeper(self) -> bool {
        use BlockFlaw::{
            DecisionLast, MissingTransaction, NoDecision, OtherAuthor, ReversedTransactions,
        };
        !matches!(
            self,
            Self::Block(
                OtherAuthor | NoDecision | DecisionLast | ReversedTransactions | MissingTransaction
            )
        )
    }

    pub fn flaw(&self) -> Option<BlockFlaw> {
        if let Self::Block(flaw) = self { Some(*flaw) } else { None }
    }
}

impl Display for Lie {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::AcceptAll => f.write_str("accepts everything unchecked"),
            Self::RefuseAll => f.write_str("refuses everything"),
            Self::Amount(owner, amount) => write!(f, "adds {amount} to a movement of {owner}"),
            Self::Backdate(owner) => write!(f, "backdates a movement of {owner}"),
            Self::Forced(owner) => write!(f, "misstates whether a movement of {owner} is forced"),
            Self::NoMovements(owner) => write!(f, "leaves out the movements of {owner}"),
            Self::ForeignMovements(owner) => {
                write!(f, "puts all movements into the extract of {owner}")
            }
            Self::UnknownRecord(owner) => {
                write!(f, "attributes the movements of {owner} to an unknown record")
            }
            Self::Assets => f.write_str("misstates the new assets"),
            Self::Root(owner) => write!(f, "invents the root of {owner}"),
            Self::Mark(owner) => write!(f, "repeats the last root of {owner}"),
            Self::Withhold => f.write_str("withholds the extracts"),
            Self::Block(flaw) => write!(f, "proposes a block with {flaw}"),
        }
    }
}

impl Display for BlockFlaw {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(match self {
            Self::Reader(reader) => return write!(f, "the reader {reader} added or removed"),
            Self::MissingExtract => "an extract too few",
            Self::SurplusExtract => "an extract too many",
            Self::StaleFollows => "a decision that does not follow the last",
            Self::OutdatedRead => "a decision that ignores an old block",
            Self::FutureRead => "a decision that has read its own block",
            Self::TwoDecisions => "two decisions of one keeper",
            Self::OtherAuthor => "a decision that is not by the keeper's peer",
            Self::NoDecision => "no decision",
            Self::DecisionLast => "the decision after its transactions",
            Self::ReversedTransactions => "the decided transactions in reverse",
            Self::MissingTransaction => "a decided transaction left out",
        })
    }
}

impl Display for BookLoss {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "The nodes lose their books and the last revision of {}", self.record)?;
        self.extracts.iter().try_for_each(|owner| write!(f, ", and its extract for {owner}"))?;
        self.spared.iter().try_for_each(|spared| write!(f, "; {spared} is spared"))
    }
}

impl Display for Restatement {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.subject {
            Subject::Missing => f.write_str("restates the missing extracts")?,
            Subject::Record(record) => write!(f, "restates the extracts of {record}")?,
            Subject::Release(record) => write!(f, "releases the reservation of {record}")?,
        }
        write!(f, " for {} in {}", self.organisation, self.book)?;
        self.mistake.iter().try_for_each(|mistake| write!(f, ", but {mistake}"))
    }
}

impl Display for Mistake {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Self::Uncompleted => f.write_str("does not complete the worksheet"),
            Self::Amount(amount) => write!(f, "adds {amount} to an amount"),
            Self::Reserved(amount) => write!(f, "adds {amount} to a reservation"),
            Self::Backdate => f.write_str("backdates a move"),
            Self::Receiver(receiver) => write!(f, "names {receiver} as a receiver"),
            Self::Reader(reader) => write!(f, "adds or removes the reader {reader}"),
            Self::Target(owner) => write!(f, "replaces the extract of {owner}, or a replacement"),
            Self::WithoutRelease => f.write_str("leaves out its release"),
        }
    }
}
