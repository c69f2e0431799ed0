//! Compiles the checks of a type, and computes their fuel.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_cel::{
    COMPILE_LOOKS_PER_BYTE, PatternCompiler, Reference, Rule, Shape, Uses, adds_months,
};

use super::{
    Check, CheckError, CompiledCheck, ComputedField, KeyRules, MAX_BLOCK_CHECK_COST,
    MAX_INDEXED_FIELDS, RecordType, Records, Step, check::check_name, key_rules::check_fields,
};
use crate::schema::{MAX_COMPILE_COST, with_patterns};
use minidlt_core::{
    codec::clip,
    types::{Name, RulesVersion},
};

/// Limit: most `checks` of a record type, those of its steps included.
pub const MAX_TYPE_CHECKS: usize = 256;
/// Limit: most bytes of the `message` of a check.
pub const MAX_CHECK_MESSAGE_BYTES: usize = 256;
/// Limit: most looks for compiling the checks of a record type.
pub const MAX_CHECKS_COMPILE_COST: u64 = MAX_COMPILE_COST / 2;
/// Limit: most looks for running the checks of one transaction.
pub const MAX_CHECK_FUEL: u64 = MAX_BLOCK_CHECK_COST / 2;

/// The sizes of referenced records are not known in advance. This pays for a large one, and the
/// next for a small one behind each value.
const REFS_FUEL: u64 = 1 << 16;
const REFS_FUEL_PER_VALUE: u64 = 32;
/// For deciding whether a check is due.
const FUEL_PER_CHECK: u64 = 4;
/// Checks usually take one part in so many of their fuel.
const FUEL_PER_LOOK: u64 = 8;

/// What compiling new checks needs beyond those on a ledger.
pub(crate) struct NewChecks<'a, 's> {
    /// The name of the checks' record type.
    pub name: &'a Name,
    /// The other types that they may refer to, if known.
    pub shapes: &'a dyn Fn(&Name) -> Option<&'s Shape>,
    /// What is left for compiling.
    pub looks: &'a mut u64,
}

/// The checks of a type and of its steps.
#[derive(Clone, Copy)]
pub(crate) struct TypeChecks<'a>(pub &'a [Check], pub Option<&'a KeyRules>);

impl<'a> TypeChecks<'a> {
    /// Each with its step and its number.
    fn numbered(self) -> impl Iterator<Item = (Option<&'a Step>, usize, &'a Check)> {
        let steps =
            self.1.into_iter().flat_map(|rules| &rules.states).flat_map(|states| &states.steps);
        let lists =
            [(None, self.0)].into_iter().chain(steps.map(|step| (Some(step), &step.checks[..])));
        lists.flat_map(|(step, checks)| {
            checks.iter().zip(1..).map(move |(check, number)| (step, number, check))
        })
    }

    pub fn all(self) -> impl Iterator<Item = &'a Check> {
        self.numbered().map(|(.., check)| check)
    }

    /// Refuses `always` and `addMonths` under rules that lack them.
    pub fn check_rules(self, rules: RulesVersion) -> Result<(), CheckError> {
        for (step, number, check) in self.numbered() {
            let feature = if !rules.has_always_checks() && step.is_none() && check.is_always() {
                "always"
            } else if !rules.has_add_months() && adds_months(check.expression()) {
                "addMonths"
            } else {
                continue;
            };
            let reason = format!(
                "'{feature}' needs version 5 of the rules, and {rules} is in force; run `minidlt \
                 rules adopt 5`"
            );
            return Err(CheckError {
                name: clip(&check_name(&number, step.map(Step::name).as_ref())),
                reason,
            });
        }
        Ok(())
    }

    /// New checks need a `context`. It only refuses some, so the result does not depend on it.
    pub fn compile(
        self,
        shape: &Shape,
        context: Option<NewChecks<'_, '_>>,
    ) -> Result<Vec<CompiledCheck>, CheckError> {
        let shape_of = |target: &Name| {
            let context = context.as_ref()?;
            if target == context.name { Some(shape) } else { (context.shapes)(target) }
        };
        // A type with more is refused later.
        let references =
            self.1.into_iter().flat_map(|rules| &rules.references).take(MAX_INDEXED_FIELDS);
        let refs: Vec<_> = references
            .map(|(field, target)| Reference { field, shape: shape_of(target) })
            .collect();
        let bytes: u64 = self.all().map(|check| check.rule.len() as u64).sum();
        let budget = context.as_ref().map_or(MAX_CHECKS_COMPILE_COST, |context| *context.looks);
        let left = budget.checked_sub(shape.compile_cost() + COMPILE_LOOKS_PER_BYTE * bytes);
        let mut looks = context.map(|context| context.looks);
        if let Some(looks) = looks.as_deref_mut() {
            *looks = left.unwrap_or(0);
        }
        with_patterns(looks, |patterns| {
            let mut compiled = Vec::new();
            for (step, number, check) in self.numbered() {
                let step = step.map(Step::name);
                let name = clip(&check_name(&number, step.as_ref()));
                let rule = match (left, compiled.len()) {
                    (None, _) => {
                        Err("the type's rules are too long together; shorten or remove some".into())
                    }
                    (_, MAX_TYPE_CHECKS..) => {
                        Err(format!("a type has at most {MAX_TYPE_CHECKS} checks"))
                    }
                    _ if step.is_some() && check.is_always() => {
                        Err("a step's check runs only with \
                        that step; remove 'always', or move it to the type's 'checks'"
                            .into())
                    }
                    _ => self.rule(check, shape, &refs, patterns),
                };
                let rule = rule.map_err(|reason| CheckError { name: name.clone(), reason })?;
                compiled.push(CompiledCheck { name, check: check.clone(), rule, number, step });
            }
            Ok(compiled)
        })
    }

    fn rule(
        self,
        check @ Check { rule, message, field }: &Check,
        shape: &Shape,
        refs: &[Reference<'_>],
        patterns: &mut PatternCompiler<'_>,
    ) -> Result<Rule, String> {
        check_fields("field", field, (0, 1)).map_err(|error| error.to_string())?;
        if message.as_ref().is_some_and(|text| !(1..=MAX_CHECK_MESSAGE_BYTES).contains(&text.len()))
        {
            return Err(format!("its message needs 1 to {MAX_CHECK_MESSAGE_BYTES} bytes"));
        }
        let is_control =
            |character: char| character.is_control() && !character.is_ascii_whitespace();
        if message.iter().chain([rule]).any(|text| text.contains(is_control)) {
            return Err("its rule or message has a control character; remove that".into());
        }
        let rule = Rule::compile(check.expression(), shape, refs, patterns).map_err(|error| {
            ComputedField::of(check)
                .map_or_else(|| error.to_string(), |computed| computed.explain(&error))
        })?;
        if rule.uses().old && self.1.is_none() {
            Err("oldSelf needs a type with a key".into())
        } else {
            Ok(rule)
        }
    }
}

/// The ambiguous rules of a type, each with its error.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Ambiguities(Arc<Vec<(String, CheckError)>>);

impl Ambiguities {
    pub fn of(checks: &[CompiledCheck]) -> Self {
        let found = checks
            .iter()
            .filter_map(|compiled| Some((compiled.check.rule.clone(), compiled.ambiguity()?)));
        Self(Arc::new(found.collect()))
    }

    /// A type may keep a rule that was ambiguous `before`. For a rule with `refs`, that is assumed.
    pub fn refuse_new(
        &self,
        before: Option<&RecordType>,
        rules: RulesVersion,
    ) -> Result<(), CheckError> {
        if !rules.refuses_ambiguous_checks() || self.0.is_empty() {
            return Ok(());
        }
        let earlier = before.and_then(|before| before.compiled_checks().ok()).unwrap_or_default();
        let was_ambiguous =
            |rule: &Rule| rule.ambiguity().is_some() || !rule.uses().refs.is_empty();
        let is_kept = |rule: &str| {
            earlier.iter().any(|old| old.check.rule == rule && was_ambiguous(&old.rule))
        };
        self.0
            .iter()
            .find(|(rule, _)| !is_kept(rule))
            .map_or(Ok(()), |(_, error)| Err(error.clone()))
    }
}

impl RecordType {
    pub(crate) fn type_checks(&self) -> TypeChecks<'_> {
        TypeChecks(&self.checks, self.keyed.as_ref())
    }

    /// Whether it or one of its steps has a check.
    pub fn has_checks(&self) -> bool {
        self.type_checks().all().next().is_some()
    }

    /// Checks that its rules compile when the type `name` is set. `types` has those that it refers
    /// to, if known.
    pub fn validate_checks(
        &self,
        name: &Name,
        types: &BTreeMap<Name, Self>,
    ) -> Result<(), CheckError> {
        self.compile_new_checks(name, types).map(drop)
    }

    /// Checks that the checks of a new type compile, and are allowed under these rules.
    pub fn validate_new_checks(
        &self,
        name: &Name,
        types: &BTreeMap<Name, Self>,
        rules: RulesVersion,
    ) -> Result<(), CheckError> {
        self.type_checks().check_rules(rules)?;
        Ambiguities::of(&self.compile_new_checks(name, types)?).refuse_new(None, rules)
    }

    /// What is ambiguous in its checks, apart from what they read of referenced records.
    pub fn ambiguous_checks(&self) -> impl Iterator<Item = CheckError> {
        self.compiled_checks().unwrap_or_default().iter().filter_map(CompiledCheck::ambiguity)
    }

    /// Its own checks, then those of its steps. Never fails for a type on a ledger.
    pub fn compiled_checks(&self) -> Result<&[CompiledCheck], CheckError> {
        self.compiled.0.get_or_init(|| self.compile_checks(None)).as_deref().map_err(Clone::clone)
    }

    fn compile_new_checks(
        &self,
        name: &Name,
        types: &BTreeMap<Name, Self>,
    ) -> Result<Vec<CompiledCheck>, CheckError> {
        let shapes = |target: &Name| types.get(target).map(|found| found.schema.shape());
        let mut looks = MAX_CHECKS_COMPILE_COST;
        self.compile_checks(Some(NewChecks { name, shapes: &shapes, looks: &mut looks }))
    }

    fn compile_checks(
        &self,
        context: Option<NewChecks<'_, '_>>,
    ) -> Result<Vec<CompiledCheck>, CheckError> {
        if self.has_checks() {
            self.type_checks().compile(self.schema.shape(), context)
        } else {
            Ok(vec![])
        }
    }

    pub(crate) fn has_check(&self, wanted: impl Fn(&Uses) -> bool) -> bool {
        self.compiled_checks().unwrap_or_default().iter().any(|check| wanted(check.rule.uses()))
    }

    /// An estimate for sharing a node's time, and no rule of blocks.
    pub(crate) fn usual_check_cost(&self, records: &Records) -> u64 {
        self.own_fuel(records) / FUEL_PER_LOOK
    }

    /// Estimates the cost of the schema and the checks for one value of a large record. The
    /// estimate is not a rule of blocks.
    pub fn looks_per_value(&self) -> u64 {
        let large = Records { count: 1, values: 256, bytes: 0 };
        self.schema
            .load()
            .checks
            .saturating_add(self.usual_check_cost(&large) / large.values as u64)
    }

    /// The looks that its checks may take for these records, without referenced ones.
    fn own_fuel(&self, records: &Records) -> u64 {
        // As `minidlt_cel::size` counts.
        let count = records.count as u64;
        let size = (records.values + records.bytes / 16) as u64;
        let fuel = |rule: &Rule| {
            rule.fuel(size).saturating_add(count.saturating_mul(rule.fuel(0) + FUEL_PER_CHECK))
        };
        let checks = self.compiled_checks().unwrap_or_default().iter();
        checks.map(|check| fuel(&check.rule)).fold(0, u64::saturating_add).min(MAX_CHECK_FUEL)
    }

    /// Returns the fuel that the type's checks may use for these records, including referenced
    /// ones. Later links are read even if no check does that.
    pub(crate) fn check_fuel(&self, records: &Records, has_later_links: bool) -> u64 {
        let has_refs = has_later_links || self.has_check(|uses| !uses.refs.is_empty());
        let of_refs =
            if has_refs { REFS_FUEL + REFS_FUEL_PER_VALUE * records.values as u64 } else { 0 };
        (self.own_fuel(records) + of_refs).min(MAX_CHECK_FUEL)
    }
}
