//! Why an edit is refused, or fails.

use minidlt_cel::FailureKind;
use thiserror::Error;

use super::id::KeyError;
use crate::{
    day::Day,
    detail::{ErrorDetail, coded},
    registry::MemberStatus,
    schema::SchemaMismatch,
};
use minidlt_core::{
    decimal::Decimal,
    types::{Name, RulesVersion},
};

/// Why a transaction with edits is refused, or fails.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EditRefused {
    #[error(
        "records and types with a key, indexes or a tally are possible from version 3 of the rules \
         on, and version {0} is in force; the members can agree on newer ones (see minidlt rules adopt)"
    )]
    Rules(RulesVersion),
    #[error(
        "'documents' in a step is possible from version 4 of the rules on, and version {0} is in \
         force; leave it out, or have the members agree on newer rules (see minidlt rules adopt)"
    )]
    StepDocuments(RulesVersion),
    #[error(
        "private types, their readers and changing holders, and batches are possible from version \
         4 of the rules on, and version {0} is in force; the members can agree on newer ones \
         (see minidlt rules adopt)"
    )]
    PrivateTypes(RulesVersion),
    #[error(
        "checks and their deadlines need version 4 of the rules, and version {0} is in force; \
         leave them out, or have the members agree on newer rules (see minidlt rules adopt)"
    )]
    Checks(RulesVersion),
    #[error(
        "books and moves need version 4 of the rules, and version {0} is in force; see minidlt \
         rules adopt"
    )]
    Books(RulesVersion),
    #[error(
        "records of type '{0}' have a key: submit them with the operation `revise`, as `minidlt \
         submit` does"
    )]
    HasKey(Name),
    #[error(
        "records of type '{0}' have no key, so they cannot be amended or cancelled; submit them as \
         plain records"
    )]
    NoKey(Name),
    #[error("{0}; put fewer records into one transaction")]
    TooMany(&'static str),
    #[error(
        "nobody can sign as the policy of {policy} asks: {why}. Check the organisations that the \
         record names"
    )]
    Unmeetable { policy: String, why: String },
    /// `at` is the edit's place in its transaction, `record` its type and, if it has one, its name.
    #[error("record {at} ({record}): {reason}")]
    Edit { at: usize, record: String, reason: Box<EditRefusal> },
}

/// What is wrong with one edit. The texts of conflicts are in results, which all nodes certify: do
/// not change them.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EditRefusal {
    Key {
        field: String,
        reason: KeyError,
    },
    OtherKey(String),
    Repeated,
    OtherOwner(Name),
    Misfit(String),
    Schema(SchemaMismatch),
    Shadowed(String),
    Stranger {
        pointer: String,
        name: String,
    },
    Nothing,
    Fixed(String),
    FirstState {
        field: String,
        found: String,
        allowed: String,
    },
    Step {
        field: String,
        from: String,
        to: String,
        allowed: String,
    },
    ReferenceKey {
        field: String,
        reason: KeyError,
    },
    Links(usize),
    PrivateType,

    Taken(u64),
    Missing,
    Cancelled,
    Purged,
    Stale {
        named: u64,
        found: u64,
    },
    OtherContent(u64),
    OtherHolders,
    NoTarget {
        field: String,
        target: String,
    },
    CancelledTarget {
        field: String,
        target: String,
    },
    AmbiguousTarget {
        field: String,
        target: String,
        names: String,
    },
    RecentTarget {
        field: String,
        target: String,
        name: String,
    },
    UnreadableTarget {
        field: String,
        target: String,
    },

    MoveField(String),
    MoveList(String),
    Amount(String),
    Account(String),
    Asset(String),
    UnclearAsset(String),
    CircularAsset(String),
    Decimals {
        amount: String,
        book: Name,
        limit: u32,
    },
    Overflow(Name),
    TooManyMoves(usize),
    PrivateMoves,
    NoKeeper(Name),
    MixedKeepers(Name),
    NotAHolder(String),
    KeeperRefused(Name),
    NotAMember(String),
    ConsentForm,
    ConsentMissing(Name),
    NotAParty(Name),
    StaleTerms {
        named: u64,
        found: u64,
    },
    Shortfall {
        book: Name,
        account: Box<str>,
        asset: Box<str>,
        available: Box<str>,
        needed: Box<str>,
    },

    Earlier {
        earlier: u64,
    },
    Irreversible {
        earlier: u64,
        reason: Box<Self>,
    },
    Namesake {
        owners: String,
        reason: Box<Self>,
    },
    LongHistory,
}

coded! { EditRefusal:
    Key { field, reason } => "bad-key", "its key '{field}' {reason}";
    OtherKey(key) => "key-changed",
        "its key would become {key:?}, and a key never changes; cancel the record and make a new \
         one";
    Repeated => "record-repeated", "it stands twice in the transaction";
    OtherOwner(owner) => "other-owner",
        "a new record belongs to its author's organisation, and not to {owner}";
    Misfit(reason) => "unfit-record", "{reason}";
    Schema(reason) => "schema", "{reason}";
    Shadowed(field) => "shadowed-field",
        "it has both '{field}' and a field named like its first part, so it is not clear which \
         counts; leave one out";
    Stranger { pointer, name } => "not-an-organisation",
        "{pointer} is {name:?}, which is no organisation, so nobody could sign for it later; write \
         the exact name";
    Nothing => "record-unchanged", "it changes nothing";
    Fixed(field) => "fixed-field", "'{field}' is fixed, and no amendment changes it";
    FirstState { field, found, allowed } => "bad-first-state",
        "this new record has {found} in '{field}'; it can have {allowed}";
    Step { field, from, to, allowed } => "bad-step",
        "'{field}' cannot go from {from} to {to}; from there it can go to {allowed}";
    ReferenceKey { field, reason } => "bad-reference-key", "a reference in '{field}' {reason}";
    Links(limit) => "too-many-links", "it names more than {limit} records";
    PrivateType => "type-is-private",
        "its type is private, so it cannot be public; submit it with a current client, at a node \
         of your organisation";
    Taken(revision) => "record-exists",
        "the key is taken, by a record that has revision {revision}; amend that, or use another \
         key";
    Missing => "record-missing", "there is no such record";
    Cancelled => "record-cancelled", "it was cancelled, which is for ever; its key stays taken";
    Purged => "record-purged", "its holders have destroyed it; its key stays taken";
    Stale { named, found } => "stale-record",
        "it has revision {found}, and this is made from revision {named}; look at it and sign anew";
    OtherContent(revision) => "other-content",
        "`before` or `owner` is not that of revision {revision}; read the record and sign anew";
    OtherHolders => "stale-holders", "it has other holders now, and only they can change it";
    NoTarget { field, target } => "target-missing",
        "'{field}' names {target}, which does not exist";
    CancelledTarget { field, target } => "target-cancelled",
        "'{field}' names {target}, which is cancelled";
    AmbiguousTarget { field, target, names } => "target-ambiguous",
        "'{field}' names {target}, which several organisations have; write one of {names}";
    RecentTarget { field, target, name } => "target-recent",
        "'{field}' names {target}, which several organisations have, and {name} is too recent to \
         be sure that the signers meant it; write the key with its owner, or sign anew in a minute";
    UnreadableTarget { field, target } => "target-not-held",
        "a check reads {target}, which '{field}' names, and your organisation does not hold it; \
         have a holder submit this";
    MoveField(pointer) => "move-field-missing",
        "a move needs {pointer}, which is missing or empty; fill it in";
    MoveList(pointer) => "bad-move-list",
        "{pointer} must be a list of objects, each of which makes a move";
    Amount(pointer) => "bad-amount",
        "{pointer} must be an exact amount of zero or more, written as text beyond 15 digits; \
         record a return as a move in the opposite direction, or from rules version 5 on give the \
         move 'signed: true'";
    Account(pointer) => "bad-account",
        "{pointer} is not an account; write ORGANISATION or ORGANISATION/NAME";
    Asset(pointer) => "bad-asset",
        "{pointer} is not an asset; write a short text without spaces around it";
    UnclearAsset(asset) => "unclear-asset",
        "the asset {asset} needs its owner, to tell which record is meant; write it as KEY@OWNER";
    CircularAsset(asset) => "circular-asset",
        "{asset} would be made of itself; name other records as its inputs";
    Decimals { amount, book, limit } => "too-many-decimals",
        "book '{book}' allows {limit} decimals, and {amount} has more; round it";
    Overflow(book) => "amount-overflow",
        "an amount would be too large for book '{book}'; use a smaller one";
    TooManyMoves(limit) => "too-many-moves", "it makes more than {limit} moves; split it";
    PrivateMoves => "private-moves",
        "its type moves public books, so it cannot be private; leave the holders out";
    NoKeeper(keeper) => "keeper-no-holder",
        "{keeper} keeps the books that it moves, so it must be a member, and hold every revision";
    MixedKeepers(keeper) => "mixed-keepers",
        "{keeper} must decide it, so it cannot share a transaction with records that move none of \
         its books; submit them separately";
    NotAHolder(account) => "account-not-holder",
        "it moves the account {account}, whose organisation would not hold it; list that field \
         among the type's holders";
    KeeperRefused(keeper) => "refused-by-keeper",
        "{keeper}, the keeper of its books, refused it: an account has too little, is frozen or \
         would exceed its credit limit, its value date is closed, its key or asset exists already, \
         or what its checks read has changed; check your balances, ask the other party to check \
         theirs, and try again";
    NotAMember(account) => "account-not-member",
        "the account {account} belongs to no current member of the network; correct the name, or \
         if that organisation was removed, cancel its unsettled records";
    ConsentForm => "bad-consent",
        "its `consent` does not fit its moves; submit it with a current client";
    ConsentMissing(party) => "consent-missing",
        "its `consent` must include {party}; compare it and sign again";
    NotAParty(author) => "not-a-party",
        "only a party can create it, and it names no account of {author}";
    StaleTerms { named, found } => "stale-terms",
        "it was signed under terms {named} of its type, which now has terms {found}; review the \
         type and sign again";
    Shortfall { book, account, asset, available, needed } => "shortfall",
        "{account} has {available} of {asset} available in book '{book}', and needs {needed}; \
         lower the amount, or fund the account first";
    Earlier { earlier } => "earlier-revision",
        "it would bring back revision {earlier}, which revision {next} replaced; insist if you \
         mean that",
        next = earlier + 1;
    Irreversible { earlier, reason } => "irreversible",
        "it is as revision {earlier} was, which cannot come back: {reason}. Leave the row out, or \
         give it the record's present values";
    Namesake { owners, reason } => "namesake",
        "{reason}. The row is about your own record; if it means that of {owners}, give it a \
         column _owner";
    LongHistory => "long-history",
        "its record has too many revisions to tell whether it would bring one back; load an \
         export, or insist";
}

/// What is wrong with the version of a record. Programs match all variants of [`EditRefusal`], so
/// it reaches them as a failed check with its own code.
pub(crate) enum VersionRefusal {
    OtherVersion(u64),
    HolderAbsent,
    NeedsUpgrade { version: u64, current: u64 },
    Inactive(MemberStatus),
    UnknownState { field: String, found: String },
    NewerTarget { field: String, target: String, pinned: u64 },
    OtherTarget { field: String, target: String, pinned: u64 },
    NewlyFixed(String),
    NoRoute(String),
    AssetInUse { book: Name, account: String },
}

coded! { VersionRefusal:
    OtherVersion(version) => "other-version",
        "it has version {version} of its type, and this edit is for another; compare it with a \
         current client, and sign again";
    HolderAbsent => "holder-absent",
        "it needs a peer of each holder, because it is new, changes its version or an absent \
         holder's consent, or its record is from before rules version 5; compare it, and sign \
         again";
    NeedsUpgrade { version, current } => "needs-upgrade",
        "it has version {version} of its type, and a higher or redirected amount needs version \
         {current}; upgrade it (minidlt record upgrade), or make a new record";
    Inactive(standing) => "type-inactive",
        "its type is {standing}: open records can take their steps or be cancelled, but none can \
         be created, upgraded or made to move more";
    UnknownState { field, found } => "state-dropped",
        "it has {found} in '{field}', which is no state in the current version of its type; finish \
         it under its own version";
    NewerTarget { field, target, pinned } => "target-upgraded",
        "'{field}' names {target}, whose version is newer than the agreed version {pinned}; \
         upgrade this record, too (minidlt record upgrade)";
    OtherTarget { field, target, pinned } => "target-version",
        "'{field}' names {target}, which has not always had the agreed version {pinned} of its \
         type; name a record that was created under that version";
    NewlyFixed(field) => "upgrade-changes-fixed",
        "'{field}' is fixed in the current version of its type, so an upgrade cannot change it, \
         whoever signs; upgrade it as it is, or make a new record";
    NoRoute(state) => "upgrade-without-route",
        "no new record can reach the state '{state}' in the current version of its type, so this \
         one cannot be upgraded, whoever signs; finish it under its own version";
    AssetInUse { book, account } => "asset-in-use",
        "it is an asset in book '{book}', and {account} has passed on or reserved some of it; it \
         can be upgraded only while {account} has all of it, so finish it under its own version";
}

impl From<VersionRefusal> for EditRefusal {
    fn from(refusal: VersionRefusal) -> Self {
        Self::Schema(SchemaMismatch::Check(refusal.detail().into()))
    }
}

/// What an authority, a value date or a condition forbids. It reaches programs as a
/// [`VersionRefusal`] does.
pub(crate) enum BookRefusal {
    Frozen {
        book: Name,
        account: String,
    },
    OverLimit {
        book: Name,
        account: String,
        asset: String,
        available: Decimal,
        needed: Decimal,
        limit: Decimal,
    },
    ForcedShortfall {
        book: Name,
        account: String,
        asset: String,
        available: Decimal,
        needed: Decimal,
    },
    ControlWithPayment,
    LineOverride {
        line: String,
        pointer: String,
    },
    Date(String),
    ClosedDate {
        book: Name,
        date: Day,
        through: Day,
    },
    FutureDate(Day),
    Condition {
        when: String,
        cause: String,
    },
}

coded! { BookRefusal:
    Frozen { book, account } => "account-frozen",
        "the account {account} is frozen in book '{book}', so it cannot pay; ask the book's \
         authority";
    OverLimit { book, account, asset, available, needed, limit } => "limit-exceeded",
        "{account} would exceed its credit limit of {limit} in book '{book}': it has {available} \
         of {asset} available, and needs {needed}; lower the amount, fund the account, or ask the \
         book's authority for a higher limit";
    ForcedShortfall { book, account, asset, available, needed } => "forced-shortfall",
        "a forced move takes neither credit nor reserved amounts, and without them {account} has \
         {available} of {asset} in book '{book}', and needs {needed}; take no more than it has, or \
         first cancel any records that reserve it";
    ControlWithPayment => "control-with-payment",
        "a record with a limit or a freeze cannot also move an amount; make two records, with \
         'when' or another type";
    LineOverride { line, pointer } => "line-overrides-record",
        "the line {line} has another {pointer} than the record, and the schema gives lines no such \
         field; leave it out, or have it added to the schema of the lines";
    Date(pointer) => "bad-value-date",
        "{pointer} must be a date from 1970 on, without a time, such as 2026-11-30";
    ClosedDate { book, date, through } => "date-closed",
        "it would change the balances of {date}, and book '{book}' is closed through {through}; \
         make a new record with a later date";
    FutureDate(date) => "date-in-future",
        "its value date {date} is after tomorrow in UTC; correct the date, or post it later";
    Condition { when, cause } => "condition-undecided",
        "a move depends on `{when}`, which cannot be decided: {cause}";
}

impl From<BookRefusal> for EditRefusal {
    fn from(refusal: BookRefusal) -> Self {
        Self::Schema(SchemaMismatch::Check(refusal.detail().into()))
    }
}

/// Some failed checks stand for a refusal of another kind.
fn kind_of_check(error: &ErrorDetail) -> &'static str {
    match error.code.as_str() {
        "other-version" => "stale-revision",
        "type-inactive" => "record-type-suspended",
        "state-dropped" | "upgrade-without-route" => "bad-step",
        "upgrade-changes-fixed" => "fixed-field",
        "account-frozen" | "limit-exceeded" | "forced-shortfall" | "asset-in-use" => "shortfall",
        "account-not-holder"
        | "control-with-payment"
        | "line-overrides-record"
        | "bad-value-date"
        | "date-closed"
        | "date-in-future"
        | "condition-undecided" => "bad-move",
        "target-upgraded" | "target-version" | "target-cancelled" => "bad-reference",
        _ => "record-does-not-fit",
    }
}

impl EditRefused {
    /// This error as data. Never empty.
    pub fn details(&self) -> Vec<ErrorDetail> {
        let Self::Edit { at, record, reason } = self else {
            return vec![ErrorDetail::new(self.kind(), self)];
        };
        reason
            .details()
            .into_iter()
            .map(|error| error.with("index", at).with("record", record))
            .collect()
    }

    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Rules(_)
            | Self::StepDocuments(_)
            | Self::PrivateTypes(_)
            | Self::Checks(_)
            | Self::Books(_) => "rules-too-old",
            Self::HasKey(_) | Self::NoKey(_) => "wrong-operation",
            Self::TooMany(_) => "oversized-transaction",
            Self::Unmeetable { .. } => "unknown-organisation",
            Self::Edit { at: 1.., reason, .. } if reason.is_out_of_fuel() => {
                "oversized-transaction"
            }
            Self::Edit { reason, .. } => reason.kind(),
        }
    }
}

impl EditRefusal {
    /// This error as data, with an entry for each violation of a schema.
    pub fn details(&self) -> Vec<ErrorDetail> {
        if let Self::Schema(mismatch) = self { mismatch.details() } else { vec![self.detail()] }
    }

    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Key { .. } | Self::OtherKey(_) | Self::Repeated => "bad-record-key",
            Self::OtherOwner(_) => "other-organisation",
            Self::Schema(SchemaMismatch::Check(error)) => kind_of_check(error),
            Self::Misfit(_) | Self::Schema(_) | Self::Shadowed(_) => "record-does-not-fit",
            Self::NotAMember(_) | Self::Stranger { .. } => "unknown-organisation",
            Self::MoveField(_)
            | Self::MoveList(_)
            | Self::Amount(_)
            | Self::Account(_)
            | Self::Asset(_)
            | Self::UnclearAsset(_)
            | Self::CircularAsset(_)
            | Self::Decimals { .. }
            | Self::Overflow(_)
            | Self::TooManyMoves(_)
            | Self::NoKeeper(_)
            | Self::MixedKeepers(_)
            | Self::NotAHolder(_)
            | Self::PrivateMoves => "bad-move",
            Self::ConsentForm | Self::ConsentMissing(_) | Self::NotAParty(_) => "bad-consent",
            Self::Shortfall { .. } | Self::KeeperRefused(_) => "shortfall",
            Self::PrivateType => "type-is-private",
            Self::Nothing => "no-change",
            Self::Fixed(_) => "fixed-field",
            Self::FirstState { .. } | Self::Step { .. } => "bad-step",
            Self::Taken(_) => "record-exists",
            Self::Missing => "not-there",
            Self::Cancelled | Self::Purged => "record-cancelled",
            Self::Stale { .. }
            | Self::StaleTerms { .. }
            | Self::OtherContent(_)
            | Self::OtherHolders => "stale-revision",
            Self::Earlier { .. } | Self::LongHistory => "earlier-revision",
            Self::Irreversible { reason, .. } | Self::Namesake { reason, .. } => reason.kind(),
            Self::ReferenceKey { .. }
            | Self::Links(_)
            | Self::NoTarget { .. }
            | Self::CancelledTarget { .. }
            | Self::RecentTarget { .. }
            | Self::UnreadableTarget { .. }
            | Self::AmbiguousTarget { .. } => "bad-reference",
        }
    }

    /// Whether the fuel of checks ran out. Earlier rows may have used it, so clients then send
    /// fewer at once.
    pub(crate) fn is_out_of_fuel(&self) -> bool {
        matches!(
            self,
            Self::Schema(SchemaMismatch::Check(error))
                if error.code == FailureKind::Cost.code()
        )
    }

    /// Adds that the row of a sheet may mean the record of one of these organisations.
    pub(crate) fn with_owners(self, owners: &[Name]) -> Self {
        match owners.iter().map(Name::as_str).collect::<Vec<_>>().join(" or ") {
            none if none.is_empty() => self,
            owners => Self::Namesake { owners, reason: self.into() },
        }
    }

    /// Says of which edit it is.
    pub fn of(self, at: usize, record: &impl ToString) -> EditRefused {
        EditRefused::Edit { at, record: record.to_string(), reason: self.into() }
    }
}
