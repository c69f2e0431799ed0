//! What a type allows, as the manual describes it. These conditions are necessary; the ledger may
//! ask for more.

use std::{collections::BTreeSet, fmt};

use super::{
    Model,
    balances::Flows,
    definitions::{Check, Definitions, Move, RecordType, States, Step},
    members::{Org, Role},
    policy::Policy,
    record::{Record, Revision},
};

/// Why a type does not allow a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Breach {
    Suspension,
    Version,
    EmptyLine,
    State,
    FixedField,
    Schema,
    Signature,
    FutureDate,
    ClosedDate,
    Check(Check),
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Suspension => f.write_str("the type is suspended"),
            Self::Version => f.write_str("it needs another version of its type"),
            Self::EmptyLine => f.write_str("a line has no amount"),
            Self::State => f.write_str("no step leads to its state"),
            Self::FixedField => f.write_str("a fixed field changes"),
            Self::Schema => f.write_str("it does not fit the schema"),
            Self::Signature => f.write_str("a signature is missing"),
            Self::FutureDate => f.write_str("its value date is after tomorrow"),
            Self::ClosedDate => f.write_str("its value date is closed"),
            Self::Check(check) => {
                write!(f, "it fails the check {}", serde_json::json!(check)["rule"])
            }
        }
    }
}

/// One revision of a record, judged by one version of its type.
pub struct Transition<'a> {
    pub record: &'a Record,
    pub before: Option<&'a Revision>,
    pub after: &'a Revision,
    pub terms: &'a RecordType,
    /// The version of `before`. It differs from `terms` only in an upgrade.
    pub former_terms: &'a RecordType,
    definitions: &'a Definitions,
}

impl Record {
    /// `index` counts from 0.
    pub fn transition_in<'a>(
        &'a self,
        index: usize,
        definitions: &'a Definitions,
    ) -> Transition<'a> {
        let before = index.checked_sub(1).map(|previous| &*self.revisions[previous]);
        let after = &*self.revisions[index];
        let terms = definitions.version(&self.name.record_type, after.version);
        let former_terms =
            definitions.version(&self.name.record_type, before.unwrap_or(after).version);
        Transition { record: self, before, after, terms, former_terms, definitions }
    }

    /// Its current revision, under the definitions as they were then.
    pub fn last_transition(&self) -> Transition<'_> {
        self.transition_in(self.revisions.len() - 1, &self.current().origin.definitions)
    }
}

impl<'a> Transition<'a> {
    pub fn is_upgrade(&self) -> bool {
        self.former_terms.version != self.terms.version
    }

    /// Whether it is a creation, an upgrade, or an amendment that increases or redirects a move.
    pub fn counts_as_new(&self) -> bool {
        let Some(before) = self.before else { return true };
        let moves_more = || {
            let old = self.record.totals(before);
            self.record
                .totals(self.after)
                .iter()
                .any(|(route, amount)| amount > old.get(route).unwrap_or(&0))
        };
        let may_move_more = || {
            moves_more() || (self.changes_moves() && self.record.has_incomplete_move(self.after))
        };
        self.is_upgrade() || (!self.is_pure_step() && may_move_more())
    }

    /// Whether it changes a field that a move reads.
    fn changes_moves(&self) -> bool {
        let changes = self.changes();
        self.terms.keyed.moves.iter().flat_map(Move::fields).any(|field| changes.contains(field))
    }

    pub fn changes(&self) -> BTreeSet<&'a str> {
        self.before
            .map(|before| before.content.differences(&self.after.content))
            .unwrap_or_default()
    }

    pub fn change(&self) -> Flows {
        self.record.change(self.before, self.after)
    }

    pub fn step(&self) -> Option<&'a Step> {
        self.terms.step(self.before?.content.state(), self.after.content.state())
    }

    /// Whether it takes a step, and changes only the fields of that.
    pub fn is_pure_step(&self) -> bool {
        let is_of = |step: &Step, field: &str| {
            field == "status" || step.fields.iter().any(|own| own == field)
        };
        !self.is_upgrade()
            && self.step().is_some_and(|step| self.changes().iter().all(|field| is_of(step, field)))
    }

    /// Whether it takes a step that allows no document, and adds one. It is an amendment, too,
    /// then.
    pub fn adds_document_beyond_step(&self) -> bool {
        self.after.has_documents && self.step().is_some_and(|step| !step.documents)
    }

    /// Whether it is a pure step, and changes no field that a move reads.
    pub fn is_agreed_step(&self) -> bool {
        self.is_pure_step() && !self.changes_moves()
    }

    /// Whether consent lasts through it.
    pub fn keeps_terms(&self) -> bool {
        self.is_agreed_step()
            && self.before.is_some_and(|before| before.version == self.after.version)
    }

    /// The books in which the replaced revision has issued an amount, if their issuers must agree
    /// to this one.
    pub fn amended_issues(&self, model: &Model) -> BTreeSet<String> {
        let amended = self.before.filter(|_| !self.is_agreed_step());
        let flows = amended.into_iter().flat_map(|before| self.record.flows(before));
        let books = flows
            .filter(|(route, flow)| route.is_issue() && flow.posted > 0)
            .map(|(route, _)| route.book);
        let can_sign = |issuer: Policy| issuer.is_met(&model.everybody(), &self.after.content);
        books.filter(|book| model.definitions.issuer(book).is_some_and(can_sign)).collect()
    }

    /// Who must sign, according to the type.
    pub fn policy(&self, model: &Model) -> Policy {
        let policy = self.stated_policy();
        if self.is_upgrade() {
            let former = self
                .former_terms
                .keyed
                .amend
                .clone()
                .unwrap_or(self.default_policy(self.former_terms));
            Policy::All { all: vec![former, policy] }
        } else if self.is_stranded(model) {
            let remaining =
                self.record.parties(self.after).into_iter().filter(|party| model.is_member(*party));
            let all =
                remaining.map(|party| Policy::Member(party.member(Role::Submitter))).collect();
            let removed: Vec<_> = Org::ALL
                .into_iter()
                .filter(|organisation| !model.is_member(*organisation))
                .collect();
            policy.replacing(&removed, &Policy::All { all }, &self.after.content)
        } else {
            policy
        }
    }

    /// Whether it cancels an unposted record whose own policy for that needs a removed
    /// organisation.
    pub fn is_stranded(&self, model: &Model) -> bool {
        let Some(before) = self.before.filter(|_| self.after.is_cancelled) else { return false };
        let is_unposted =
            |states: &States| states.posted.iter().all(|posted| posted != before.content.state());
        self.terms.keyed.states.as_ref().is_some_and(is_unposted)
            && self.record.parties(before).iter().any(|party| model.is_member(*party))
            && !self.stated_policy().is_met(&model.everybody(), &before.content)
    }

    fn default_policy(&self, terms: &RecordType) -> Policy {
        let owner = Policy::Member(self.record.owner.member(Role::Submitter));
        Policy::All { all: terms.policy.iter().cloned().chain([owner]).collect() }
    }

    fn stated_policy(&self) -> Policy {
        let rules = &self.terms.keyed;
        let default = self.default_policy(self.terms);
        let amend = rules.amend.as_ref().unwrap_or(&default);
        let is_enough = self.is_pure_step() && !self.adds_document_beyond_step();
        match self.step() {
            _ if self.before.is_none() => default,
            _ if self.after.is_cancelled && self.after.has_documents => {
                Policy::All { all: rules.cancel.iter().chain([amend]).cloned().collect() }
            }
            _ if self.after.is_cancelled => rules.cancel.as_ref().unwrap_or(amend).clone(),
            Some(step) if step.policy.is_some() || step.is_match => Policy::All {
                all: step.policy.iter().chain((!is_enough).then_some(amend)).cloned().collect(),
            },
            _ => amend.clone(),
        }
    }

    /// The checks that it must pass.
    pub fn checks(&self) -> Vec<Check> {
        let runs = |check: &&Check| {
            check.is_always() || self.counts_as_new() || self.changes().contains(check.field())
        };
        let of_step = self.step().into_iter().flat_map(|step| &step.checks);
        self.terms.checks.iter().filter(runs).chain(of_step).copied().collect()
    }

    pub fn reads_link(&self) -> bool {
        let of_ending = self.former_terms.checks.iter().copied().filter(|check| check.is_always());
        self.checks().into_iter().chain(of_ending).any(Check::reads_link)
    }

    /// The records that a field may name, each with the number of revisions that it had after this
    /// transaction.
    pub fn targets<'m>(&self, field: &str, model: &'m Model) -> Vec<(&'m Record, usize)> {
        let record_type = self.terms.keyed.references.get(field);
        let name = self.after.content.0.get(field).and_then(|name| name.as_str());
        let is_named = |target: &&Record| {
            Some(&target.name.record_type) == record_type
                && Some(target.name.reference().as_str()) == name
        };
        let count = |target: &Record| {
            target.revisions.partition_point(|revision| {
                revision.origin.sequence <= self.after.origin.sequence
                    && !self.is_concurrent(target, revision)
            })
        };
        let targets = model.records.iter().filter(is_named).map(|target| (target, count(target)));
        targets.filter(|(_, count)| *count > 0).collect()
    }

    pub fn passes(&self, check: Check, model: &Model) -> bool {
        let amount = self.after.content.amount("/amount");
        let deadline = self.after.content.text("/until");
        let today = self.after.origin.day.as_str();
        match check {
            Check::SmallAmount => amount.is_some_and(|amount| amount <= 9_000),
            Check::NoReduction => {
                self.before.is_none_or(|before| amount >= before.content.amount("/amount"))
            }
            Check::AfterDeadline => deadline.is_some_and(|deadline| today > deadline),
            Check::BeforeDeadline | Check::Unexpired { .. } => {
                deadline.is_some_and(|deadline| today <= deadline)
            }
            Check::WithinYear => {
                deadline.and_then(year_later).is_some_and(|end| today <= end.as_str())
            }
            Check::HasLink => self.after.content.text("/link").is_some_and(|link| !link.is_empty()),
            _ if self.is_freed_of_link(model) => true,
            Check::LinkIsDone => self.linked_states(model).contains(&"done"),
            Check::LinkIsNotVoid { .. } => {
                self.linked_states(model).iter().any(|state| *state != "void")
            }
        }
    }

    /// Whether it cancels an unposted record whose target no check may read any more.
    pub fn is_freed_of_link(&self, model: &Model) -> bool {
        let is_posted = |states: &States| {
            states.posted.iter().any(|posted| posted == self.after.content.state())
        };
        self.after.is_cancelled
            && !self.terms.keyed.moves.is_empty()
            && !self.terms.keyed.states.as_ref().is_none_or(is_posted)
            && (self.linked_states(model).len() < self.targets("link", model).len()
                || self.has_purged_link(model))
    }

    /// Those of the targets that a check may read.
    pub fn linked_states<'m>(&self, model: &'m Model) -> Vec<&'m str> {
        let mut targets = self.targets("link", model);
        targets.retain(|(target, count)| self.may_read(target, &target.revisions[count - 1]));
        targets.iter().map(|(target, count)| target.revisions[count - 1].content.state()).collect()
    }

    fn may_read(&self, target: &Record, linked: &Revision) -> bool {
        let Some(pinned) = self.definitions.pinned_by(self.terms) else {
            return true;
        };
        let first = self.definitions.version(&target.name.record_type, target.revisions[0].version);
        !linked.is_cancelled
            && linked.version <= pinned
            && (!self.terms.links_later() || first.version == pinned)
    }

    fn has_allowed_state(&self) -> bool {
        let Some(states) = &self.terms.keyed.states else { return true };
        match self.before {
            None => states.first.iter().any(|first| first == self.after.content.state()),
            Some(_) => !self.changes().contains("status") || self.step().is_some(),
        }
    }

    /// Such a line would pay the amount of the whole record.
    fn adds_empty_line(&self) -> bool {
        let has_empty_line = |rule: &Move| {
            rule.subjects(&self.after.content)
                .any(|line| rule.applies_to(line) && !line.contains_key("amount"))
        };
        let mut of_lines = self
            .terms
            .keyed
            .moves
            .iter()
            .filter(|rule| rule.each.is_some() && rule.amount == "/amount");
        of_lines.any(has_empty_line) && self.counts_as_new()
    }

    /// Whether the type is open for it today.
    pub fn check_admission(&self) -> Result<(), Breach> {
        let name = &self.record.name.record_type;
        let is_awaited =
            self.before.is_none() && self.definitions.is_awaited(name, self.terms.version);
        let is_replaced = self.terms.version != self.definitions.types[name].version;
        let is_unknown = self.after.version > self.terms.version;
        if self.terms.is_suspended()
            && (self.counts_as_new() || !self.definitions.is_versioned(name))
        {
            Err(Breach::Suspension)
        } else if is_unknown
            || (is_replaced && self.counts_as_new() && !is_awaited)
            || (self.is_upgrade() && self.after.is_cancelled)
        {
            Err(Breach::Version)
        } else {
            Ok(())
        }
    }

    pub fn check(&self, model: &Model) -> Result<(), Breach> {
        self.check_admission()?;
        self.check_dates(self.definitions)?;
        self.check_terms(model)
    }

    /// All that its own version demands.
    pub fn check_terms(&self, model: &Model) -> Result<(), Breach> {
        if !self.has_allowed_state() {
            return Err(Breach::State);
        }
        if self.adds_empty_line() {
            return Err(Breach::EmptyLine);
        }
        let is_fixed = |field: &&str| {
            *field == "id" || self.former_terms.keyed.fixed.iter().any(|fixed| fixed == field)
        };
        if self.changes().iter().any(|field| is_fixed(field) || self.after.is_cancelled) {
            return Err(Breach::FixedField);
        }
        // A pure step needs only its own fields to fit.
        let must_fit = |field: &&String| {
            !self.is_pure_step() || self.step().is_some_and(|step| step.fields.contains(field))
        };
        let fits = self
            .terms
            .schema
            .required
            .iter()
            .filter(must_fit)
            .all(|field| self.after.content.0.contains_key(field));
        if !fits && !self.after.is_cancelled {
            return Err(Breach::Schema);
        }
        // Without moves, a sub-account names no organisation.
        let names = |revision: &Revision| {
            let mut content = revision.content.clone();
            if self.terms.keyed.moves.is_empty() {
                content.0.retain(|_, value| value.as_str().is_none_or(|text| !text.contains('/')));
            }
            content
        };
        let is_met = |policy: Policy| {
            let mut both = self.before.into_iter().chain([self.after]);
            both.all(|revision| policy.is_met(&self.after.origin.signers, &names(revision)))
        };
        // An organisation can have signed before it was removed.
        let is_signed =
            is_met(self.policy(model)) || (self.is_stranded(model) && is_met(self.stated_policy()));
        if !is_signed && !self.is_cancelled_by_authority() {
            return Err(Breach::Signature);
        }
        // An upgrade ends the old terms, so they must allow a cancellation.
        if let Some(before) = self.before.filter(|_| self.is_upgrade()) {
            let ending = Revision {
                is_cancelled: true,
                has_documents: false,
                origin: self.after.origin.clone(),
                ..before.clone()
            };
            Transition { after: &ending, terms: self.former_terms, ..*self }.check_terms(model)?;
        }
        self.checks()
            .into_iter()
            .find(|check| !self.passes(*check, model))
            .map_or(Ok(()), |check| Err(Breach::Check(check)))
    }
}

/// As text, a 29 February that does not exist compares like the day before.
fn year_later(day: &str) -> Option<String> {
    let (year, rest) = day.split_once('-')?;
    Some(format!("{:04}-{rest}", year.parse::<u32>().ok()? + 1))
}
