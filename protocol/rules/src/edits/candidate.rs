//! Applies a type's schema and checks to a new content: public or private, with or without a key.
//!
//! | the content | must pass |
//! |---|---|
//! | is new | the type's checks without `oldSelf` |
//! | amends a record | those with `oldSelf`, those without `refs` and `now`, and all that read a changed field |
//! | takes a *pure step*: only the state and the step's fields change | those with `oldSelf`, and all that read a changed field |
//!
//! A step's own checks run whenever it is taken. From version 5 of the rules on, an edit that
//! counts as new passes all of the type's checks, and those with `always` run on each edit, even a
//! cancellation. From version 6 on, an upgrade may also have to pass the checks of earlier steps,
//! and the target of a changed later link is read as if by a check.

use std::{cell::OnceCell, collections::BTreeSet, slice};

use minidlt_cel::{Failure, FailureKind, Input, Record, Uses};
use serde_json::Value;

use super::{
    derivation::Derivation,
    targets::{Targets, referenced},
};
use crate::{
    detail::{ErrorDetail, pointer},
    keyed::{Difference, Reference, TypeVersion, references, step_between},
    registry::{Check, CompiledCheck, KeyRules, Privacy, RecordType, Records, Step, outer_field},
    schema::SchemaMismatch,
};
use minidlt_core::{
    content::Content,
    types::{RulesVersion, Timestamp},
};

/// The deadline of checks that hold at any later time.
pub const NO_DEADLINE: Timestamp = Timestamp::from_millis(u64::MAX);

/// Whether a check needs more than the edit itself.
pub(crate) fn needs_ledger(uses: &Uses) -> bool {
    uses.now || !uses.refs.is_empty()
}

/// A new content, and how it differs from the one that it replaces.
pub(crate) struct Candidate<'a> {
    of: &'a RecordType,
    before: Option<&'a Content>,
    content: &'a Content,
    /// Sorted.
    changed: Vec<&'a str>,
    step: Option<&'a Step>,
    /// The fields that its pure step may change. Empty if it takes none.
    step_fields: Vec<&'a str>,
    step_fit: OnceCell<Option<Result<(), SchemaMismatch>>>,
    scope: Scope,
    /// The names of the earlier steps whose checks an upgrade repeats.
    repeated_steps: Vec<String>,
    /// The later links that it changes.
    later_links: Vec<&'a String>,
}

/// Which of a type's own checks are due.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// As in the table above.
    Usual,
    All,
    /// Only the checks with `always`, as for a cancellation.
    OnlyAlways,
}

impl<'a> Derivation<'a> {
    /// The checks that run on this edit.
    pub fn due_checks(&self) -> Vec<&'a CompiledCheck> {
        Candidate::of_edit(self).iter().flat_map(Candidate::due).collect()
    }

    /// Returns the later links that the edit changes, if their targets' versions are pinned.
    fn changed_later_links(&self) -> Vec<&'a String> {
        let TypeVersion { name, rules, .. } = self.versions.after;

        let mut fields = Vec::new();
        for (field, _) in rules.agreed_links(self.registry.rules) {
            let changed = &self.difference.changed;
            if changed.contains(&field.as_str()) || changed.contains(&outer_field(field)) {
                fields.push(field);
            }
        }

        if !fields.is_empty() && !self.registry.is_versioned(name) {
            fields.clear();
        }
        fields
    }
}

impl<'a> Candidate<'a> {
    /// The content of a new record.
    pub fn new(of: &'a RecordType, content: &'a Content) -> Self {
        Self {
            of,
            before: None,
            content,
            changed: vec![],
            step: None,
            step_fields: vec![],
            step_fit: OnceCell::new(),
            scope: Scope::Usual,
            repeated_steps: vec![],
            later_links: vec![],
        }
    }

    fn replacing(mut self, before: &'a Content, difference: &Difference<'a>) -> Self {
        self.before = Some(before);
        self.changed.clone_from(&difference.changed);
        if let Some(states) = self.of.states()
            && let Ok(Some(step)) = step_between(states, before, self.content)
        {
            self.step = Some(step);
            if self.changed.iter().all(|field| states.may_change(step, field)) {
                self.step_fields =
                    step.fields.iter().chain([&states.field]).map(String::as_str).collect();
            }
        }
        self
    }

    /// `None` for a cancellation that no check concerns.
    pub fn of_edit(derivation: &Derivation<'a>) -> Option<Self> {
        let Derivation { edit, versions, registry, .. } = *derivation;
        let of = versions.after.record_type;
        let before = edit.before.as_ref();
        let Some(content) = &edit.content else {
            let last = before.filter(|_| of.checks.iter().any(Check::is_always))?;
            return Some(Self { before, scope: Scope::OnlyAlways, ..Self::new(of, last) });
        };
        let new = Self::new(of, content);
        let Some(replaced) = before.filter(|_| registry.rules.lets_unfit_records_step()) else {
            return Some(Self { before, ..new });
        };
        let mut usual = new.replacing(replaced, &derivation.difference);
        usual.later_links = derivation.changed_later_links();
        usual.repeated_steps = derivation.repeated_steps().into_iter().map(Step::name).collect();

        let skips_checks = usual.step_fields.is_empty() && of.has_check(needs_ledger);
        let needs_all = versions.is_upgrade()
            || (registry.rules.checks_raised_amounts()
                && skips_checks
                && derivation.counts_as_new());
        Some(if needs_all {
            Self { scope: Scope::All, step_fields: vec![], ..usual }
        } else {
            usual
        })
    }

    pub fn record_type(&self) -> &'a RecordType {
        self.of
    }

    /// For a joining holder, which lacks the old content. It counts as new, unless an old record
    /// can have got its holder by a pure step.
    pub fn joining(of: &'a RecordType, content: &'a Content) -> Self {
        let mut new = Self::new(of, content);
        let Some(states) = of.states().filter(|_| of.revision > 0) else { return new };
        let state = content.in_place().ok().and_then(|json| json.member(&states.field)?.scalar());
        let names_holder = |field: &String| {
            of.privacy().into_iter().flat_map(Privacy::pointers).any(|at| is_within(at, field))
        };
        let may_be_taken = |step: &Step| {
            state.as_ref().and_then(Value::as_str) == Some(step.to.as_str())
                && step.fields.iter().any(names_holder)
        };
        if states.steps.iter().any(may_be_taken) {
            new.changed = vec![&states.field];
            new.step_fields = vec![&states.field];
        }
        new
    }

    /// If it is a pure step of a record that no longer fits the schema: whether the step's fields
    /// fit.
    pub fn step_fit(&self) -> Option<&Result<(), SchemaMismatch>> {
        let fields = Some(&self.step_fields).filter(|fields| !fields.is_empty())?;
        self.step_fit
            .get_or_init(|| self.of.schema.check_outdated(self.before, self.content, fields))
            .as_ref()
    }

    pub fn check_schema(&self, rules: RulesVersion) -> Result<(), SchemaMismatch> {
        let whole = self.of.schema.check_exactly(slice::from_ref(self.content));
        if whole.is_ok() && rules.accepts_whole_fit() {
            return Ok(());
        }
        self.step_fit().cloned().unwrap_or(whole.map_err(|(_, mismatch)| mismatch))
    }

    /// Checks its new texts with `format: decimal`, after the rest of the schema. What is not signed
    /// yet is checked by the latest rules, so that clients refuse such text under any.
    pub fn check_decimals(&self, rules: RulesVersion) -> Result<(), SchemaMismatch> {
        let is_cancellation = self.scope == Scope::OnlyAlways;
        if !rules.checks_decimals() || is_cancellation {
            return Ok(());
        }

        // Only the fields of a pure step are known to fit.
        let only = Some(self.step_fields.as_slice()).filter(|fields| !fields.is_empty());
        self.of.schema.check_decimals(self.before, self.content, only)
    }

    /// The fuel that it would have in a transaction by itself.
    pub fn fuel(&self) -> u64 {
        let contents = self.before.into_iter().chain([self.content]);
        let has_later_links = !self.later_links.is_empty();
        if !self.of.has_checks() && !has_later_links {
            return 0;
        }
        self.of.check_fuel(&Records::one(contents), has_later_links)
    }

    fn due(&self) -> impl Iterator<Item = &'a CompiledCheck> {
        let reads_change = move |uses: &Uses| {
            if uses.all_fields {
                !self.changed.is_empty()
            } else {
                uses.fields.iter().any(|field| self.changed.binary_search(&field.as_str()).is_ok())
            }
        };
        let step = OnceCell::new();
        self.of.compiled_checks().unwrap_or_default().iter().filter(move |check| {
            match check.rule.uses() {
                _ if self.is_repeated(check) => true,
                _ if check.step.is_some() => {
                    check.step == *step.get_or_init(|| self.step.map(Step::name))
                }
                _ if self.scope == Scope::OnlyAlways => check.check.is_always(),
                uses if uses.old => self.before.is_some(),
                _ if self.scope == Scope::All || check.check.is_always() => true,
                uses if !self.step_fields.is_empty()
                    || (self.before.is_some() && needs_ledger(uses)) =>
                {
                    reads_change(uses)
                }
                _ => true,
            }
        })
    }

    fn is_repeated(&self, check: &CompiledCheck) -> bool {
        check.step.as_ref().is_some_and(|step| self.repeated_steps.contains(step))
    }

    /// The references that its checks read, and the later links that it changes.
    pub fn named<'r>(&self, rules: &'r KeyRules) -> Vec<Reference<'r>> {
        let mut fields: BTreeSet<_> =
            self.due().flat_map(|check| &check.rule.uses().refs).collect();
        fields.extend(&self.later_links);

        let all = if fields.is_empty() { None } else { references(rules, self.content).ok() };
        all.into_iter().flatten().filter(|(field, ..)| fields.contains(field)).collect()
    }

    /// Runs the `wanted` checks that are due, except those whose targets are missing. Returns until
    /// when they hold.
    pub fn run(
        &self,
        wanted: fn(&Uses) -> bool,
        targets: &Targets,
        now: Timestamp,
        fuel: &mut u64,
    ) -> Result<Timestamp, SchemaMismatch> {
        self.of.compiled_checks().map_err(SchemaMismatch::unreadable)?;
        let due: Vec<_> = self.due().filter(|check| wanted(check.rule.uses())).collect();
        if !self.later_links.is_empty() && targets.is_cut_short() {
            let message = "reading the records that it links takes too long; send fewer at once";
            let error = ErrorDetail::new(FailureKind::Cost.code(), &message);
            return Err(SchemaMismatch::Check(error.into()));
        }
        if due.is_empty() && self.later_links.is_empty() {
            return Ok(NO_DEADLINE);
        }

        targets.check_standing()?;
        let content = self.content.in_place().map_err(SchemaMismatch::unreadable)?;
        let old =
            self.before.map(Content::in_place).transpose().map_err(SchemaMismatch::unreadable)?;
        let mut refs = Vec::new();
        let mut missing = BTreeSet::new();
        let mut deadline = NO_DEADLINE;
        for field in due.iter().flat_map(|check| &check.rule.uses().refs).collect::<BTreeSet<_>>() {
            match targets.of_field(content, field) {
                Some(records) => refs.extend(
                    referenced(content, field, records).map(|found| (field.as_str(), found)),
                ),
                // It was not read for lack of fuel, so its check must fail.
                None if *fuel == 0 => {}
                None => missing.extend([field.clone()]),
            }
        }
        let input = Input {
            record: Record { content, shape: self.of.schema.shape() },
            old,
            refs: &refs,
            now,
        };
        for check in due.iter().filter(|check| check.rule.uses().refs.is_disjoint(&missing)) {
            // A new record would have had the same content before an earlier step.
            let input =
                if self.is_repeated(check) { Input { old: Some(content), ..input } } else { input };

            let outcome = check.rule.evaluate(&input, fuel);
            if let Some(failure) =
                outcome.result.err().filter(|failure| !self.is_exempt(check, failure, input, fuel))
            {
                return Err(SchemaMismatch::Check(check.error(*failure).into()));
            }
            deadline = deadline.min(*outcome.stable.end());
        }
        Ok(deadline)
    }

    /// Whether a pure step fails a check only because its record is older than that, and lacks a
    /// value that the step cannot set. It is older if it no longer fits the schema, or would fail
    /// in the same way without any change.
    fn is_exempt(
        &self,
        check: &CompiledCheck,
        failure: &Failure,
        input: Input<'_>,
        fuel: &mut u64,
    ) -> bool {
        let is_cause = |field: &&str| {
            failure.field.iter().chain(&failure.literal_path).any(|at| is_within(at, field))
                || check
                    .rule
                    .uses()
                    .refs
                    .iter()
                    .any(|name| name == *field || name.split('.').next() == Some(*field))
        };
        match failure.kind {
            _ if check.check.is_always() => false,
            _ if self.step_fields.is_empty() || self.step_fields.iter().any(is_cause) => false,
            // The step may have chosen where to look, as in `self.prices[self.method]`.
            FailureKind::MissingValue if failure.literal_path.is_none() => false,
            FailureKind::MissingValue if self.step_fit().is_some() => true,
            // Checks with `oldSelf` never ran on a new record, so their failure says nothing about
            // its age.
            FailureKind::MissingValue | FailureKind::WrongType
                if check.step.is_none() && !check.rule.uses().old =>
            {
                input.old.is_none_or(|content| {
                    let unchanged = Input { record: Record { content, ..input.record }, ..input };
                    check
                        .rule
                        .evaluate(&unchanged, fuel)
                        .result
                        .is_err_and(|same| *same == *failure)
                })
            }
            _ => false,
        }
    }
}

/// Whether a JSON pointer leads to or into a field at the top level.
fn is_within(at: &str, field: &str) -> bool {
    at.strip_prefix(&pointer("", field))
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

impl RecordType {
    /// Checks a content without a ledger: the schema, then the checks that are due, except those
    /// with `refs`. `before` is the content that it amends. Returns until when the checks hold.
    pub fn check_content(
        &self,
        before: Option<&Content>,
        content: &Content,
        now: Timestamp,
    ) -> Result<Timestamp, SchemaMismatch> {
        let mut candidate = Candidate::new(self, content);
        if let Some(replaced) = before {
            candidate = candidate.replacing(replaced, &Difference::between(before, Some(content)));
        }
        candidate.check_schema(RulesVersion::LATEST)?;
        candidate.check_decimals(RulesVersion::LATEST)?;
        candidate.run(|uses| uses.refs.is_empty(), &Targets::default(), now, &mut candidate.fuel())
    }
}
