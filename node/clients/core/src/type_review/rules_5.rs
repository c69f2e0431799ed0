//! Names what a type with moves risks under version 5 of the rules, and no longer under version 6.

use std::collections::BTreeSet;

use minidlt_core::types::RulesVersion;
use minidlt_rules::registry::{KeyRules, PINNED_LINKS_SINCE, RecordType, Step};

/// Returns a warning for each risk, with the remedy. There are none under other rules.
pub fn warnings(record_type: &RecordType, rules: RulesVersion) -> Vec<String> {
    let risks = risks(record_type, rules).into_iter();
    risks.map(|risk| format!("under rules 5, {risk}; run: minidlt rules adopt 6")).collect()
}

fn risks(record_type: &RecordType, rules: RulesVersion) -> Vec<String> {
    let Some(keyed) = &record_type.keyed else { return Vec::new() };
    if rules != RulesVersion::FIFTH || keyed.moves.is_empty() {
        return Vec::new();
    }

    let mut risks = Vec::new();
    let checked: BTreeSet<_> = record_type.checked_references().collect();
    for link @ (field, target) in keyed.agreed_links(PINNED_LINKS_SINCE) {
        if !checked.contains(&link) {
            risks.push(format!(
                "no check reads refs.{field}, so a majority can change who writes a {target}, and \
                 thereby pay or stop the step that links it"
            ));
        }
    }

    for pointer in record_type.undeclared_line_fields() {
        risks.push(format!(
            "a line can override {pointer}, which the schema does not give to lines"
        ));
    }
    if keyed.moves.iter().any(|stated| stated.asset.is_none() && stated.control().is_none()) {
        risks.push("an upgrade can rewrite a record after it was sold as an asset".into());
    }
    if record_type.policy.is_some() || has_approvals(keyed) {
        risks.push("the upgrade of an older record skips approvals and fixed fields".into());
    }
    if can_be_padded(record_type, keyed) {
        risks.push(
            "a payer can fill its record so that no step fits, and the amount stays reserved"
                .into(),
        );
    }
    risks
}

fn has_approvals(keyed: &KeyRules) -> bool {
    let is_guarded =
        |step: &Step| step.policy.is_some() || step.is_match() || !step.checks.is_empty();
    !keyed.fixed.is_empty() || keyed.steps().any(is_guarded)
}

/// A step makes a record larger if it sets a field, or if its state has a longer name.
fn can_be_padded(record_type: &RecordType, keyed: &KeyRules) -> bool {
    let Some(states) = record_type.states() else { return false };
    keyed.steps().any(|step| {
        let grows = step.to.len() > step.from.len() || !step.fields.is_empty();
        grows && states.pending.contains(&step.from)
    })
}

#[cfg(test)]
mod tests {
    use minidlt_rules::governance::SetRecordType;
    use serde_json::{Value, from_value, json};

    use super::*;

    fn risks_of(schema: Value, keyed: Value, rules: RulesVersion) -> Vec<String> {
        let set = json!({"name": "escrow", "schema": schema, "keyed": keyed});
        risks(&from_value::<SetRecordType>(set).unwrap().compile().unwrap(), rules)
    }

    #[test]
    fn only_rules_5_put_a_link_lines_and_a_reservation_at_risk() {
        let keyed = json!({
            "key": ["id"],
            "references": {"receipt": "receipt"},
            "moves": [{"book": "cash", "each": "/lines", "asset": "EUR", "from": "Shop", "to": "/to", "amount": "/amount"}],
            "states": {
                "field": "status", "first": ["held"], "pending": ["held"], "posted": ["paid"],
                "steps": [{"from": "held", "to": "paid", "fields": ["receipt"]}],
            },
        });
        let schema = json!({"properties": {"to": {}}});

        let risks = risks_of(schema.clone(), keyed.clone(), RulesVersion::FIFTH);
        assert_eq!(risks.len(), 3, "{risks:?}");
        assert!(risks[0].contains("refs.receipt") && risks[1].contains("/to"), "{risks:?}");
        assert_eq!(risks_of(schema, keyed, RulesVersion::SIXTH), [""; 0]);
    }

    #[test]
    fn plain_payment_risks_nothing() {
        let moves =
            json!([{"book": "cash", "asset": "EUR", "from": "Shop", "to": "/to", "amount": 1}]);
        let keyed = json!({"key": ["id"], "moves": moves});
        assert_eq!(risks_of(json!({}), keyed, RulesVersion::FIFTH), [""; 0]);
    }
}
