//! What a type allows, as the manual describes it. These conditions are necessary; the ledger may ask for more.

use std::{collections::BTreeSet, fmt};

use super::{
    Model,
    definitions::{Check, RecordType, Step},
    members::Role,
    policy::Policy,
    record::{Record, Revision},
};

/// Why a type does not allow a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Breach {
    Suspension,
    State,
    FixedField,
    Schema,
    Signature,
    Check(Check),
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Suspension => f.write_str("the type is suspended"),
            Self::State => f.write_str("no step leads to its state"),
            Self::FixedField => f.write_str("a fixed field changes"),
            Self::Schema => f.write_str("it does not fit the schema"),
            Self::Signature => f.write_str("a signature is missing"),
            Self::Check(check) => write!(f, "it fails the check {}", serde_json::json!(check)["rule"]),
        }
    }
}

/// One revision of a record, judged by one version of its type.
pub struct Transition<'a> {
    pub record: &'a Record,
    pub before: Option<&'a Revision>,
    pub after: &'a Revision,
    pub terms: &'a RecordType,
}

impl Record {
    /// `index` counts from 0.
    pub fn transition<'a>(&'a self, index: usize, terms: &'a RecordType) -> Transition<'a> {
        let before = index.checked_sub(1).map(|previous| &*self.revisions[previous]);
        Transition { record: self, before, after: &self.revisions[index], terms }
    }

    /// Its current revision, under the type as it was then.
    pub fn last_transition(&self) -> Transition<'_> {
        self.transition(self.revisions.len() - 1, self.type_in(&self.current().origin.definitions))
    }
}

impl<'a> Transition<'a> {
    fn changes(&self) -> BTreeSet<&'a str> {
        self.before.map(|before| before.content.differences(&self.after.content)).unwrap_or_default()
    }

    pub fn step(&self) -> Option<&'a Step> {
        self.terms.step(self.before?.content.state(), self.after.content.state())
    }

    /// Whether it takes a step, and changes only the fields of that.
    pub fn is_pure_step(&self) -> bool {
        let is_of = |step: &Step, field: &str| field == "status" || step.fields.iter().any(|own| own == field);
        self.step().is_some_and(|step| self.changes().iter().all(|field| is_of(step, field)))
    }

    /// Whether consent lasts through it.
    pub fn keeps_terms(&self) -> bool {
        self.is_pure_step()
            && self.before.is_some_and(|before| self.record.moves(before) == self.record.moves(self.after))
    }

    pub fn policy(&self) -> Policy {
        let rules = &self.terms.keyed;
        let owner = Policy::Member(self.record.owner.member(Role::Submitter));
        let default = Policy::All { all: self.terms.policy.iter().cloned().chain([owner]).collect() };
        let amend = rules.amend.as_ref().unwrap_or(&default);
        let is_enough = |step: &Step| self.is_pure_step() && (step.documents || !self.after.has_documents);
        match self.step() {
            _ if self.before.is_none() => default,
            _ if self.after.is_cancelled && self.after.has_documents => {
                Policy::All { all: rules.cancel.iter().chain([amend]).cloned().collect() }
            }
            _ if self.after.is_cancelled => rules.cancel.as_ref().unwrap_or(amend).clone(),
            Some(step) if step.policy.is_some() || step.is_match => {
                Policy::All { all: step.policy.iter().chain((!is_enough(step)).then_some(amend)).cloned().collect() }
            }
            _ => amend.clone(),
        }
    }

    /// The checks that it must pass.
    pub fn checks(&self) -> Vec<Check> {
        let reads_change = |check: &&Check| {
            let field = match check {
                Check::SmallAmount | Check::NoReduction => "amount",
                Check::AfterDeadline | Check::BeforeDeadline => "until",
                Check::LinkIsDone => "link",
            };
            self.before.is_none() || self.changes().contains(field)
        };
        let of_step = self.step().into_iter().flat_map(|step| &step.checks);
        self.terms.checks.iter().filter(reads_change).chain(of_step).copied().collect()
    }

    /// The records that a field may name, each with the number of revisions that it had after this transaction.
    pub fn targets<'m>(&self, field: &str, model: &'m Model) -> Vec<(&'m Record, usize)> {
        let record_type = self.terms.keyed.references.get(field);
        let name = self.after.content.0.get(field).and_then(|name| name.as_str());
        let is_named = |target: &&Record| {
            Some(&target.name.record_type) == record_type && Some(target.name.reference().as_str()) == name
        };
        let count = |target: &Record| {
            target.revisions.partition_point(|revision| revision.origin.sequence <= self.after.origin.sequence)
        };
        let targets = model.records.iter().filter(is_named).map(|target| (target, count(target)));
        targets.filter(|(_, count)| *count > 0).collect()
    }

    fn passes(&self, check: Check, model: &Model) -> bool {
        let amount = self.after.content.amount("/amount");
        let deadline = self.after.content.text("/until");
        let today = self.after.origin.day.as_str();
        match check {
            Check::SmallAmount => amount.is_some_and(|amount| amount <= 9_000),
            Check::NoReduction => self.before.is_none_or(|before| amount >= before.content.amount("/amount")),
            Check::AfterDeadline => deadline.is_some_and(|deadline| today > deadline),
            Check::BeforeDeadline => deadline.is_some_and(|deadline| today <= deadline),
            Check::LinkIsDone => {
                let targets = self.targets("link", model);
                targets.iter().any(|(target, count)| target.revisions[count - 1].content.state() == "done")
            }
        }
    }

    fn has_allowed_state(&self) -> bool {
        let Some(states) = &self.terms.keyed.states else { return true };
        match self.before {
            None => states.first.iter().any(|first| first == self.after.content.state()),
            Some(_) => !self.changes().contains("status") || self.step().is_some(),
        }
    }

    pub fn check(&self, model: &Model) -> Result<(), Breach> {
        if self.terms.is_suspended() {
            return Err(Breach::Suspension);
        }
        if !self.has_allowed_state() {
            return Err(Breach::State);
        }
        let is_fixed = |field: &&str| *field == "id" || self.terms.keyed.fixed.iter().any(|fixed| fixed == field);
        if self.changes().iter().any(|field| is_fixed(field) || self.after.is_cancelled) {
            return Err(Breach::FixedField);
        }
        // A pure step needs only its own fields to fit.
        let must_fit =
            |field: &&String| !self.is_pure_step() || self.step().is_some_and(|step| step.fields.contains(field));
        let fits =
            self.terms.schema.required.iter().filter(must_fit).all(|field| self.after.content.0.contains_key(field));
        if !fits && !self.after.is_cancelled {
            return Err(Breach::Schema);
        }
        let policy = self.policy();
        let mut both = self.before.into_iter().chain([self.after]);
        if !both.all(|revision| policy.is_met(&self.after.origin.signers, &revision.content)) {
            return Err(Breach::Signature);
        }
        self.checks()
            .into_iter()
            .find(|check| !self.passes(*check, model))
            .map_or(Ok(()), |check| Err(Breach::Check(check)))
    }
}
