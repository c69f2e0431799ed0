//! The consequences of a changed type that its author may not expect.

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use minidlt_rules::{
    governance::Change,
    registry::{Check, ComputedField, KeyRules, Policy, RecordType},
};

pub fn added_parties(
    name: &Name,
    before: &RecordType,
    after: &RecordType,
    change: &Change,
) -> Vec<String> {
    let Some(privacy) = after.privacy() else { return Vec::new() };
    let accepts = change.definitions().map_or(&[][..], |set| &set.accepts);
    let acceptance = accepts.iter().find(|acceptance| acceptance.name == *name);

    let mut notes = Vec::new();
    for (entry, by) in privacy.replacing(before.privacy()).accepted {
        let is_marked = acceptance.is_some_and(|marked| marked.entries().any(|it| it == entry));
        let or_signed =
            if is_marked { "signed this change as admins, if they vote, or " } else { "" };
        let by: String = by.iter().map(|holder| format!("; {holder} has")).collect();
        notes.push(format!(
            "{entry} applies to a record only once its other holders have {or_signed}run: minidlt \
             record-type accept {name}{by}"
        ));
    }
    notes
}

/// Only holders can sign a private record. A field may name one, so this is no refusal.
pub fn absent_signers(after: &RecordType) -> Vec<String> {
    let Some(rules) = &after.keyed else { return Vec::new() };
    let Some(privacy) = &rules.private else { return Vec::new() };

    let policies = rules.policies().chain(&after.policy);
    let mut signers: BTreeSet<_> = policies.flat_map(Policy::organisations).collect();
    signers.retain(|signer| !privacy.holders.contains(&signer.to_string()));

    let warning = |signer| {
        format!(
            "a policy asks for {signer}, which can sign only the records that it holds; add it to \
             `private.holders`"
        )
    };
    signers.into_iter().map(warning).collect()
}

pub fn removed_checks(before: &RecordType, after: &RecordType) -> Vec<String> {
    let warning = |rule: &&str| {
        changed_formula(rule, before, after)
            .unwrap_or_else(|| format!("this removes the check `{rule}`"))
    };
    expressions(before).difference(&expressions(after)).map(warning).collect()
}

/// Returns `None` unless the rule has computed a field that is still computed.
fn changed_formula(rule: &str, before: &RecordType, after: &RecordType) -> Option<String> {
    let check = before.checks.iter().find(|check| check.expression() == rule)?;
    let old = ComputedField::of(check)?;
    let new = ComputedField::all(&after.checks).find(|field| field.name == old.name)?;
    Some(format!(
        "this changes the formula of {} from `{}` to `{}`",
        old.name, old.formula, new.formula
    ))
}

fn expressions(record_type: &RecordType) -> BTreeSet<&str> {
    let steps = record_type.keyed.iter().flat_map(KeyRules::steps);
    record_type
        .checks
        .iter()
        .chain(steps.flat_map(|step| &step.checks))
        .map(Check::expression)
        .collect()
}

/// Links are found when a revision is made, so a recall would miss older records without a sign.
pub fn new_references(name: &Name, before: &RecordType, after: &RecordType) -> Vec<String> {
    let Some((before, after)) = before.keyed.as_ref().zip(after.keyed.as_ref()) else {
        return Vec::new();
    };
    let added = after
        .references
        .iter()
        .filter(|(field, target)| before.references.get(*field) != Some(target));
    let warning = |(field, _): (&String, &Name)| {
        format!(
            "records that have '{field}' already get its links only when they are amended; until \
             then, find them with minidlt record list {name} --where {field}:eq:KEY"
        )
    };
    added.map(warning).collect()
}
