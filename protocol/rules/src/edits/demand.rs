//! A policy that an edit must meet, and why. `signers` makes demands, and the check of a
//! transaction's endorsements compares them with its signers.

use crate::{
    keyed::{Edit, EditRefused},
    registry::{Explanation, Policy, PolicyContext, Registry},
};
use minidlt_core::types::{Identity, Name};

/// A policy that an edit must meet, with the organisations that its contents name filled in.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Demand {
    pub record_type: Name,
    /// The reason for the demand, such as `amend` or `consent`. It is empty for the type's policy
    /// for new records.
    pub rule: String,
    pub policy: Policy,
}

impl Demand {
    pub(crate) fn new(edit: &Edit, rule: impl Into<String>, policy: Policy) -> Self {
        Self { record_type: edit.record_type.clone(), rule: rule.into(), policy }
    }

    /// Returns the demand's name for people, such as `record type 'trade', amend`.
    pub fn name(&self) -> String {
        let separator = if self.rule.is_empty() { "" } else { ", " };
        format!("record type '{}'{separator}{}", self.record_type, self.rule)
    }

    /// Returns whether these signers meet the policy.
    pub fn is_met(&self, signers: &[Identity], registry: &Registry) -> bool {
        self.policy.is_met(&PolicyContext::without_content(signers, registry))
    }

    /// Explains which parts of the policy these signers meet.
    pub fn explain(&self, signers: &[Identity], registry: &Registry) -> Explanation {
        self.policy.explain(&PolicyContext::without_content(signers, registry))
    }

    /// Checks that the policy would be met if every member signed.
    pub fn check_meetable(&self, registry: &Registry) -> Result<(), EditRefused> {
        // A pointer that is left has found no organisation in the content, so nobody can meet it.
        let Some(policy) = self.policy.without_pointers() else {
            let why = self.explain(&[], registry).missing();
            return Err(EditRefused::Unmeetable { policy: self.name(), why });
        };

        if let Err(error) = policy.check_meetable(registry) {
            return Err(EditRefused::Unmeetable { policy: self.name(), why: error.to_string() });
        }
        Ok(())
    }
}
