//! Warns of a private type with moves whose checks read records that others can withhold or stop.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::types::{Name, RulesVersion};
use minidlt_rules::registry::{KeyRules, RecordType};

/// The other types that the checks of a private type with moves read.
fn read_by<'a>(name: &Name, record_type: &'a RecordType) -> BTreeSet<&'a Name> {
    let is_kept = record_type.privacy().is_some() && !record_type.moves().is_empty();
    let targets = record_type.checked_references().map(|(_, target)| target);
    targets.filter(|target| is_kept && *target != name).collect()
}

/// The warning for a target whose revisions need the nodes of all holders, if a payment can wait
/// for one of them.
pub fn veto_warning(reader: &RecordType, target: &Name, rules: &KeyRules) -> Option<String> {
    let references = &reader.keyed.as_ref()?.references;
    let checks = reader.compiled_checks().ok()?.iter().enumerate();
    // Those of steps follow the type's own.
    let later =
        checks.filter(|(at, compiled)| *at >= reader.checks.len() || compiled.check.is_always());
    let mut fields = later.flat_map(|(_, compiled)| &compiled.rule.uses().refs);
    let waits =
        !reader.moves().is_empty() && fields.any(|field| references.get(field) == Some(target));
    (waits && rules.private.is_some() && rules.moves.is_empty()).then(|| {
        format!(
            "its steps depend on records of type {target}, which is private and has no moves. Any \
             holder of such a record can stop its changes, and so the payment, by switching off \
             its node; refer to a public type, or to one with a move in a book of the same keeper"
        )
    })
}

/// A field of such a record may name the keeper, so this is no refusal.
pub(super) fn warnings(
    name: &Name,
    types: &BTreeMap<Name, RecordType>,
    keepers: &BTreeMap<Name, Name>,
) -> Vec<String> {
    let mut warnings = Vec::new();
    let reader = &types[name];
    let Some(keeper) = reader.moves().first().and_then(|first| keepers.get(&first.book)) else {
        return warnings;
    };
    for target in read_by(name, reader) {
        let rules = types.get(target).and_then(|found| found.keyed.as_ref());
        let Some(rules @ KeyRules { private: Some(privacy), .. }) = rules else { continue };
        warnings.extend(veto_warning(reader, target, rules));
        if !privacy.holders.contains(&keeper.to_string()) && !privacy.readers.contains(keeper) {
            warnings.push(format!(
                "its checks read records of type {target}, which its keeper may not have. It \
                 version 5 of the rules on, it refuses such edits; add {keeper} to that type's \
                 holders"
            ));
        }
    }
    warnings
}

/// Returns the same warning for the targets of later links that no check reads.
pub fn link_warnings(
    name: &Name,
    types: &BTreeMap<Name, RecordType>,
    keepers: &BTreeMap<Name, Name>,
) -> Vec<String> {
    let mut warnings = Vec::new();
    let reader = &types[name];
    let Some(keeper) = reader.moves().first().and_then(|first| keepers.get(&first.book)) else {
        return warnings;
    };

    let checked = read_by(name, reader);
    let linked: BTreeSet<_> = reader.later_links(RulesVersion::LATEST).collect();
    for target in linked.difference(&checked) {
        let Some(privacy) = types.get(*target).and_then(RecordType::privacy) else { continue };
        if !privacy.holders.contains(&keeper.to_string()) && !privacy.readers.contains(keeper) {
            warnings.push(format!(
                "a step links records of type {target}, which its keeper may not have. It \
                 refuses such steps; first add {keeper} to that \
                 type's readers, and have its holders accept that"
            ));
        }
    }
    warnings
}

#[cfg(test)]
mod tests {
    use minidlt_rules::governance::SetRecordType;
    use serde_json::{Value, from_value, json};

    use super::*;

    #[test]
    fn only_a_step_that_waits_for_a_private_record_without_a_keeper_gets_a_warning() {
        let private = json!({"holders": ["Bank"]});
        let moves =
            json!([{"book": "cash", "asset": "EUR", "from": "Shop", "to": "Farm", "amount": 1}]);
        let warns = |step_rule: &str, target: &Value| {
            let step = json!({"from": "held", "to": "paid", "checks": [{"rule": step_rule}]});
            let keyed = json!({
                "key": ["id"], "private": private, "moves": moves, "references": {
                    "delivery": "delivery",
                },
                "states": {
                    "field": "status",
                    "first": ["held"],
                    "posted": ["paid"],
                    "steps": [step],
                },
            });
            let checks = json!([{"rule": "refs.delivery.ordered"}]);
            let escrow =
                json!({"name": "escrow", "schema": true, "keyed": keyed, "checks": checks});
            let escrow = from_value::<SetRecordType>(escrow).unwrap().compile().unwrap();
            veto_warning(
                &escrow,
                &"delivery".parse().unwrap(),
                &from_value(target.clone()).unwrap(),
            )
            .is_some()
        };
        let unkept = json!({"key": ["id"], "private": private});
        assert!(warns("refs.delivery.done", &unkept));
        assert!(!warns("self.done", &unkept));
        assert!(!warns("refs.delivery.done", &json!({"key": ["id"]})));
        assert!(!warns(
            "refs.delivery.done",
            &json!({"key": ["id"], "private": private, "moves": moves})
        ));
    }
}
