//! What checkers report.

use std::fmt;

use clap::{ValueEnum as _, builder::PossibleValue};

/// As in `node/docs/promises.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Promise {
    Conservation,
    Consent,
    NoVeto,
    Accountability,
    OneMeaning,
    Durability,
    Confidentiality,
    Completeness,
    Repetition,
    Reproducibility,
    Intent,
}

/// The faults of released rules, by default of rules 4. A checker names one only after it has
/// established this cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum KnownFault {
    /// A book without an issuer gets one, who then issues in the name of a record's owner.
    MajorityBecomesIssuer,
    /// A changed type lets others post the amount that a record issues.
    MajorityPostsIssue,
    /// A payment waits for another record, and the type of that one changes.
    MajorityOpensEscrow,
    /// A cancelled record satisfies a check.
    CheckReadsCancelledRecord,
    /// The holders of a private record check a reference before the commit, or not at all.
    PrivateReferenceUnchecked,
    /// A private transaction keeps the issuer that its book had when it was endorsed.
    FormerIssuerIssues,
    /// A private edit keeps the rules that its type had when it was endorsed.
    FormerTypeApplies,
    /// A book's issuer is a node, which signs for anybody.
    PeerIssuesForAnyone,
    /// A changed type takes away a step of a record that reserves an amount.
    TypeChangeLocksReservation,
    /// A changed type takes away a step of a record that reserves nothing.
    TypeChangeVoidsConsent,
    /// Suspending a type also stops its open records.
    SuspensionStopsAgreedStep,
    /// An agreed private step needs the node of a holder that need not sign it.
    PartyVetoesSettlement,
    /// Whoever has an amount of a private record cannot spend it without holding that record.
    BoughtAssetStuck,
    /// A private step cannot read its linked record if the author also has a namesake of it.
    NamesakeStopsStep,
    /// A purged key is remembered only for the record's first holders, so a row for its later ones
    /// counts as new.
    PurgedPaymentPaidAgain,
    /// A validator removes the signature of the sharing node, so nobody sends the content to its
    /// recipient.
    ValidatorStripsShare,
    /// A purge destroys the copy of a holder that has not signed it.
    PurgeWithoutHolder,
    #[value(skip)]
    OfRules5(FaultOfRules5),
}

/// The faults that rules 6 mend. Those have no expected failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum FaultOfRules5 {
    /// An upgrade keeps a state without the signatures and checks that now lead to it.
    UpgradeSkipsApproval,
    /// An upgrade changes a field that the new version fixes.
    UpgradeChangesFixedField,
    /// An asset is upgraded while others have a part of it.
    UpgradeRewritesSoldAsset,
    /// A step links a record that no check reads, and the type of that one changes.
    MajorityOpensUncheckedLink,
    /// A record is so large that an agreed step does not fit.
    PaddingStopsStep,
    /// A line names another account than its record, in a field that the schema does not give it.
    LineOverridesAccount,
}

impl From<FaultOfRules5> for KnownFault {
    fn from(fault: FaultOfRules5) -> Self {
        Self::OfRules5(fault)
    }
}

impl KnownFault {
    pub fn all() -> impl Iterator<Item = Self> {
        let of_rules_5 = FaultOfRules5::value_variants().iter().copied().map(Self::from);
        Self::value_variants().iter().copied().chain(of_rules_5)
    }

    /// Returns its name on the command line, with its description.
    pub fn possible_value(&self) -> Option<PossibleValue> {
        match self {
            Self::OfRules5(fault) => fault.to_possible_value(),
            _ => self.to_possible_value(),
        }
    }

    /// The newest rules that have it.
    fn last_rules(self) -> u32 {
        if matches!(self, Self::OfRules5(_)) { 5 } else { 4 }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    pub promise: Promise,
    /// What went wrong, without names. Shrinking preserves it.
    pub summary: &'static str,
    pub detail: String,
    pub fault: Option<KnownFault>,
}

impl Promise {
    pub fn violation(self, summary: &'static str, detail: impl ToString) -> Violation {
        Violation { promise: self, summary, detail: detail.to_string(), fault: None }
    }
}

impl Violation {
    /// Makes it expected, if these rules have that fault.
    pub fn caused_by(self, fault: Option<KnownFault>, rules: u32) -> Self {
        Self { fault: fault.filter(|fault| rules <= fault.last_rules()), ..self }
    }

    pub fn is_like(&self, other: &Self) -> bool {
        self.promise == other.promise && self.summary == other.summary && self.fault == other.fault
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}: {}", self.promise, self.summary, self.detail)
    }
}

/// As on the command line.
impl fmt::Display for KnownFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.possible_value().iter().try_for_each(|value| f.write_str(value.get_name()))
    }
}
