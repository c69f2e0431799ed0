//! Why a keeper should have refused a record: the holders' check, compared with those who have
//! really signed.

use std::{collections::BTreeSet, fmt};

use super::holders_check::CheckOutcome;
use crate::{
    keyed::Demand,
    private::{PrivateRecord, PrivateRefused},
    private_keyed::{CheckReport, needs},
    registry::{NodeRole, Policy, Registry},
    transaction::{Refusal, Transaction},
};

/// Its text may quote the record.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Breach {
    /// Each says who has not signed, and which rule asks for that.
    Signatures(BTreeSet<String>),
    Rule(Refusal),
}

impl Breach {
    /// From the check of one record. `registry` is that before the transaction's block.
    pub(super) fn of(
        transaction: &Transaction,
        private: &PrivateRecord,
        checked: &CheckOutcome,
        registry: &Registry,
    ) -> Option<Self> {
        match checked {
            CheckOutcome::Passed(report) => {
                Self::of_signatures(transaction, private, report, registry)
            }
            CheckOutcome::Refused(refusal) => Some(Self::Rule(refusal.clone())),
            CheckOutcome::Missing | CheckOutcome::Purged => None,
        }
    }

    /// An honest keeper insists on the right `needs`, and validators on the signatures that meet
    /// them. So stripping a spare endorsement causes no breach. Wrong `needs` alone are none
    /// either, if everybody has signed.
    fn of_signatures(
        transaction: &Transaction,
        private: &PrivateRecord,
        report: &CheckReport,
        registry: &Registry,
    ) -> Option<Self> {
        let record_type = private.record_type.as_ref().filter(|_| report.has_other_needs)?;
        let signers = transaction.signers(registry);
        let unmet = |demand: Demand| {
            let explained = demand.explain(&signers, registry);
            (!explained.met).then(|| format!("{} ({})", explained.missing(), demand.name()))
        };
        let mut missing = BTreeSet::new();
        for (_, demand) in &report.demands {
            // As in `needs`, the peer of a removed holder counts as having signed.
            let rest = needs(
                record_type,
                [demand.policy.clone()],
                &private.holders,
                &transaction.author.organisation,
            );
            let rest = rest.unwrap_or_else(|_| Some(demand.policy.clone()));
            missing.extend(rest.and_then(|policy| unmet(Demand { policy, ..demand.clone() })));
        }
        // Only the right `needs` excuse a holder's node.
        for holder in private.holders.iter().filter(|holder| registry.is_active(holder)) {
            let policy = Policy::Leaf { organisation: holder.clone(), role: NodeRole::Peer.into() };
            missing.extend(unmet(Demand {
                record_type: record_type.clone(),
                rule: "holders".into(),
                policy,
            }));
        }
        (!missing.is_empty()).then_some(Self::Signatures(missing))
    }

    /// Whether an old version is still open depends on all other types, and no proof shows that it
    /// has them all.
    pub(super) fn is_provable(&self) -> bool {
        self.code() != "stale-terms"
    }

    pub fn code(&self) -> String {
        match self {
            Self::Signatures(_) => "missing-signature".into(),
            Self::Rule(refusal) => refusal.details().remove(0).code,
        }
    }

    /// Its text with nothing but the names of members, and what the definitions say.
    pub(super) fn redacted(&self) -> String {
        let Self::Rule(refusal) = self else { return self.to_string() };
        if let Refusal::Private(refused) = refusal
            && let PrivateRefused::Claim(rule) = refused.cause()
        {
            return format!("breaks a rule: {rule}");
        }
        let error = refusal.details().remove(0);
        match [error.values.get("rule"), error.values.get("field")] {
            [Some(rule), _] => format!("fails the check `{rule}`"),
            [None, Some(field)] => format!("breaks a rule: {}, in the field '{field}'", error.code),
            [None, None] => format!("breaks a rule: {}", error.code),
        }
    }
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Signatures(missing) => {
                write!(
                    f,
                    "lacks the signature of {}",
                    missing.iter().cloned().collect::<Vec<_>>().join(", and of ")
                )
            }
            Self::Rule(refusal) => write!(f, "breaks a rule: {refusal}"),
        }
    }
}
