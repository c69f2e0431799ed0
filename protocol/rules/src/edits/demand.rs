//! A signature that an edit needs, and why.

use crate::{
    keyed::{Edit, EditRefused},
    registry::{Explanation, Policy, PolicyContext, Registry},
};
use minidlt_core::types::{Identity, Name};

/// A policy that an edit must meet, with the organisations that its contents name filled in.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Demand {
    pub record_type: Name,
    /// The rule of the type that asks for it, such as `amend`. Empty for that of new records.
    pub rule: String,
    pub policy: Policy,
}

impl Demand {
    pub(crate) fn new(edit: &Edit, rule: impl Into<String>, policy: Policy) -> Self {
        Self { record_type: edit.record_type.clone(), rule: rule.into(), policy }
    }

    /// The name of the policy, for people.
    pub fn name(&self) -> String {
        let between = if self.rule.is_empty() { "" } else { ", " };
        format!("record type '{}'{between}{}", self.record_type, self.rule)
    }

    pub fn explain(&self, signers: &[Identity], registry: &Registry) -> Explanation {
        self.policy.explain(&PolicyContext::without_content(signers, registry))
    }

    /// Checks that it would be met if every member signed.
    pub fn check_meetable(&self, registry: &Registry) -> Result<(), EditRefused> {
        let unmeetable = |why| EditRefused::Unmeetable { policy: self.name(), why };
        let named = self
            .policy
            .without_pointers()
            .ok_or_else(|| unmeetable(self.explain(&[], registry).missing()))?;
        named.check_meetable(registry).map_err(|error| unmeetable(error.to_string()))
    }

    pub fn is_met(&self, signers: &[Identity], registry: &Registry) -> bool {
        self.policy.is_met(&PolicyContext::without_content(signers, registry))
    }
}
