//! A history as plain data. It names records by their keys, and states only what changes, so it
//! still makes sense when parts are left out, or when it runs on real nodes.

mod clients;
mod commands;
mod custody;
mod garbling;
mod keeping;
mod options;
mod proposals;
mod recovery;
mod story;
mod type_change;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use self::{
    clients::{Load, RecordChange, Run, SingleEdit, UpgradeRun},
    commands::{Command, Commands, Delivery},
    custody::{CustodyAction, CustodyRequest, ItemName},
    garbling::{Garbling, Patch},
    keeping::{BlockFlaw, BookLoss, Lie, Mistake, Restatement, Subject},
    options::{Flags, Review, Selection},
    proposals::{BlockEntry, ProposalAction, Withdrawal},
    recovery::Recovery,
    story::{listed, plain},
    type_change::TypeChange,
};
use crate::model::{Book, Definitions, Fields, Member, Org, Policy, RecordName, RecordType};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct History {
    pub setup: Setup,
    pub actions: Vec<Action>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Setup {
    pub rules: u32,
    pub definitions: Definitions,
    /// Their nodes check nothing.
    pub dishonest: BTreeSet<Org>,
    /// The dishonest ones that the checkers take for honest, so that their deeds break promises.
    /// Only the tests of the simulator itself name any.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub trusted: BTreeSet<Org>,
    /// The seed by which messages go astray and nodes restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults: Option<u32>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Action {
    Submit(Transaction),
    Recover(Recovery),
    Commands(Commands),
    /// An empty block certifies the state. Then nodes prove the record, its history and its
    /// balances.
    Prove(RecordName),
    /// In a copy of the world, a new node fetches the chain, and all nodes rebuild their private
    /// books.
    Rebuild,
    /// Sends the transaction that was [proposed](Timing::Proposal) under this number.
    Send(u32),
    Proposal(ProposalAction),
    Load(Load),
    Run(Run),
    UpgradeRun(UpgradeRun),
    SingleEdit(SingleEdit),
    Wait {
        hours: u64,
    },

    Stop(Org),
    Start(Org),
    /// Replaces the disk of its node.
    Wipe(Org),
    /// Brings the archive of its node up to date.
    Archive(Org),
    /// Replaces the disk of its node, and restores its archive, which may be older.
    Restore(Org),
    Custody(CustodyAction),

    /// These transactions join those that wait for a keeper, and a dishonest node makes a block of
    /// them.
    Lie {
        liar: Org,
        transactions: Vec<Transaction>,
        lies: Vec<Lie>,
    },
    LoseBooks(BookLoss),

    Garble(Garbling),
    /// In a copy of the world, those whom the signed terms name take a step, or cancel if there is
    /// no state.
    Probe {
        record: RecordName,
        state: Option<String>,
    },
}

/// People sign it only if the ledger asks for them. So a rule that asks too little shows at once.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Transaction {
    pub author: Member,
    pub request: Request,
    /// The organisations whose people do not sign even then.
    pub refusing: BTreeSet<Org>,
    #[serde(default)]
    pub timing: Timing,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Timing {
    #[default]
    Now,
    /// It stays in the mempool until another transaction is committed.
    NextBlock,
    /// It is signed now, and sent later.
    Proposal(u32),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Request {
    Edit {
        rows: Vec<Row>,
        forgeries: Vec<Forgery>,
    },
    Withdraw {
        proposal: u32,
    },

    /// An edit that also adds a document.
    Attach(Row),
    /// Edits that also take their records to the current versions of their types.
    Upgrade(Vec<Row>),
    /// A new record under a version of its type that may have been replaced.
    CreateUnder {
        version: u64,
        row: Row,
    },

    AddBook {
        name: String,
        book: Book,
    },
    AddType {
        name: String,
        definition: Box<RecordType>,
    },
    ChangeType {
        name: String,
        changes: Vec<TypeChange>,
    },
    /// The author's organisation accepts the holders and readers that were added.
    AcceptType {
        name: String,
    },
    /// A change of types, by which its signers accept what it adds. Or the shop's request to join,
    /// by which it accepts all that was added.
    Accepting(Box<Request>),
    SetUnit {
        book: String,
        unit: String,
    },
    SetIssuer {
        book: String,
        issue: Policy,
    },
    SetAuthority {
        book: String,
        authority: Option<Policy>,
    },
    CloseBook {
        book: String,
        through: String,
    },
    /// Changes of books, types and policies, in one transaction.
    Together(Vec<Request>),

    Restate(Restatement),

    /// The shop joins there, or moves there.
    Host(Org),
    Remove(Org),
    AdoptRules(u32),

    Purge(RecordName),
    Custody(CustodyRequest),
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Row {
    pub record: RecordName,
    pub change: RowChange,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum RowChange {
    Create(Fields),
    /// Null removes a field.
    Set(Fields),
    Cancel,
}

/// What a dishonest author alters in the first row, after an honest client has prepared it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Forgery {
    Content(Fields),
    /// Misquotes the content that it replaces.
    Before(Fields),
    Consent(BTreeSet<Org>),
    /// Claims that these had consented already.
    EarlierConsent(BTreeSet<Org>),
    /// Claims that the earlier consent was given to the current terms.
    EarlierTerms,
    /// Names this version of the type.
    Version(u64),
    /// Names no version, as an old client does.
    NoVersion,
    Owner(Org),
    Replaces(u64),
    /// Has the row twice.
    Repetition,
    /// Reverses the rows, so that the altered one is the last.
    Reversal,
    /// Claims that a private record needs no further signatures.
    NoNeeds,
    /// Claims that a private record needs only the nodes of these.
    Endorsers(BTreeSet<Org>),
    /// Hides a private record's key from the ledger's test for duplicates.
    Tag,
    Readers(BTreeSet<Org>),
    /// Leaves a holder out.
    Without(Org),
    /// Makes a holder leave.
    Expulsion(Org),
}

impl Transaction {
    pub fn new(author: Member, request: Request) -> Self {
        Self { author, request, refusing: BTreeSet::new(), timing: Timing::Now }
    }
}

impl From<Row> for Request {
    fn from(row: Row) -> Self {
        Self::Edit { rows: vec![row], forgeries: vec![] }
    }
}
