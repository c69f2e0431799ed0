//! Decides whether the holders' check of a committed record shows a fault of the keeper. The audit
//! of records and the verifier of a finding's proof both call [`Breach::of`], so they agree.
//!
//! A private record declares in `needs` who must sign it. Validators enforce those signatures, but
//! cannot see whether `needs` is true to the content. So a keeper can accept a record that asks for
//! too few.

use std::{collections::BTreeSet, fmt};

use super::holders_check::CheckOutcome;
use crate::{
    keyed::Demand,
    private::{PrivateRecord, PrivateRefused},
    private_keyed::{CheckReport, needs},
    registry::{NodeRole, Policy, Registry},
    transaction::{Refusal, Transaction},
    types::Name,
};

/// The reason why a keeper should have refused a record. Its text may quote the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Breach {
    /// Signatures are missing. Each text says who has not signed, and which rule asks for that.
    Signatures(BTreeSet<String>),
    /// An honest holder refuses the record for this reason.
    Rule(Refusal),
}

impl Breach {
    /// Returns the breach that the check of one record shows, if any. `registry` is the registry
    /// before the transaction's block.
    pub(super) fn of(
        transaction: &Transaction,
        private: &PrivateRecord,
        outcome: &CheckOutcome,
        registry: &Registry,
    ) -> Option<Self> {
        match outcome {
            CheckOutcome::Passed(report) => {
                Self::of_signatures(transaction, private, report, registry)
            }
            CheckOutcome::Refused(refusal) => Some(Self::Rule(refusal.clone())),
            CheckOutcome::Missing | CheckOutcome::Purged => None,
        }
    }

    /// Compares the signatures that a record requires with those that its transaction has.
    fn of_signatures(
        transaction: &Transaction,
        private: &PrivateRecord,
        report: &CheckReport,
        registry: &Registry,
    ) -> Option<Self> {
        // An honest keeper insists on the right `needs`, and validators on the signatures that meet
        // them. So nobody can cause a breach by stripping a spare endorsement.
        if !report.has_other_needs {
            return None;
        }

        let record_type = private.record_type.as_ref()?;
        let author = &transaction.author.organisation;
        let signers = transaction.signers(registry);
        let mut missing = BTreeSet::new();
        for demand in required_signatures(record_type, &private.holders, author, report, registry) {
            let explanation = demand.explain(&signers, registry);
            if !explanation.met {
                missing.insert(format!("{} ({})", explanation.missing(), demand.name()));
            }
        }

        // Wrong `needs` alone are no breach if everybody has signed.
        if missing.is_empty() {
            return None;
        }
        Some(Self::Signatures(missing))
    }

    /// Returns whether a third party can verify the breach. It cannot verify that a type version
    /// was closed: that depends on all other types, and no proof shows that it has them all.
    pub(super) fn is_provable(&self) -> bool {
        self.code() != "stale-terms"
    }

    /// Returns `missing-signature`, or the code of the error with which a holder refuses.
    pub fn code(&self) -> String {
        match self {
            Self::Signatures(_) => "missing-signature".into(),
            Self::Rule(refusal) => refusal.details().remove(0).code,
        }
    }

    /// Describes the breach without quoting the record: only by the names of members, and by what
    /// the definitions say.
    pub(super) fn redacted(&self) -> String {
        let Self::Rule(refusal) = self else { return self.to_string() };
        if let Refusal::Private(reason) = refusal
            && let PrivateRefused::Claim(rule) = reason.cause()
        {
            return format!("breaks a rule: {rule}");
        }

        let error = refusal.details().remove(0);
        if let Some(rule) = error.values.get("rule") {
            return format!("fails the check `{rule}`");
        }
        if let Some(field) = error.values.get("field") {
            return format!("breaks a rule: {}, in the field '{field}'", error.code);
        }
        format!("breaks a rule: {}", error.code)
    }
}

/// Lists the signatures that a record with wrong `needs` must have: those that its content demands,
/// and one by a peer of each active holder.
fn required_signatures(
    record_type: &Name,
    holders: &[Name],
    author: &Name,
    report: &CheckReport,
    registry: &Registry,
) -> Vec<Demand> {
    let mut demands = Vec::new();
    for (_, demand) in &report.demands {
        // `needs` counts the peer of each holder as having signed, even that of a removed holder.
        match needs(record_type, [demand.policy.clone()], holders, author) {
            Ok(None) => {}
            Ok(Some(remainder)) => demands.push(Demand { policy: remainder, ..demand.clone() }),
            Err(_) => demands.push(demand.clone()),
        }
    }

    // Only the right `needs` can excuse a holder's peer.
    for holder in holders.iter().filter(|holder| registry.is_active(holder)) {
        let policy = Policy::Leaf { organisation: holder.clone(), role: NodeRole::Peer.into() };
        demands.push(Demand { record_type: record_type.clone(), rule: "holders".into(), policy });
    }
    demands
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Signatures(missing) => {
                let signers: Vec<_> = missing.iter().map(String::as_str).collect();
                write!(f, "lacks the signature of {}", signers.join(", and of "))
            }
            Self::Rule(refusal) => write!(f, "breaks a rule: {refusal}"),
        }
    }
}
