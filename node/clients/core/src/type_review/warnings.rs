//! The consequences of a changed type that its author may not expect.

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use minidlt_rules::{
    governance::Change,
    registry::{Check, ComputedField, KeyRules, Policy, RecordType, SignerRole},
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

/// Up to version 4 of the rules, a purge needs only the current holders, and reaches former ones.
pub fn removable_holders(after: &RecordType) -> Vec<String> {
    let mut warnings = Vec::new();
    let Some((rules, privacy)) = after.keyed.as_ref().zip(after.privacy()) else { return warnings };
    for pointer in privacy.pointers() {
        let covers = |field: &String| {
            format!("{pointer}/").starts_with(&format!("/{}/", field.replace('.', "/")))
        };
        let steps = rules.states.iter().flat_map(|states| &states.steps);
        let mut of_steps =
            steps.filter(|step| step.fields.iter().any(covers)).flat_map(|step| &step.policy);
        let signs = rules
            .amend
            .as_ref()
            .or(after.policy.as_ref())
            .is_some_and(|policy| requires(policy, pointer))
            && of_steps.all(|policy| requires(policy, pointer));
        if !signs && !rules.key.iter().chain(&rules.fixed).any(covers) {
            warnings.push(format!(
                "others can remove the holder in {pointer} without its signature, and then purge \
                 its copy; add the field to `fixed`, require that holder in `amend` and in each \
                 step that changes the field, or adopt version 5 of the rules"
            ));
        }
    }
    warnings
}

/// Whether a policy cannot be met without a user of the organisation in this field. Nodes sign
/// unasked.
fn requires(policy: &Policy, pointer: &str) -> bool {
    let without = policy.parts().iter().filter(|part| !requires(part, pointer)).count();
    match policy {
        Policy::Any { .. } => without == 0,
        Policy::All { all } => without < all.len(),
        Policy::AtLeast { at_least, .. } => without < *at_least,
        Policy::Named { organisation_in, role }
        | Policy::SeveralNamed { organisation_in, role, .. } => {
            organisation_in == pointer && matches!(role, SignerRole::User(_))
        }
        _ => false,
    }
}
