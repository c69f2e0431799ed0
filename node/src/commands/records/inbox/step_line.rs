//! The line for a record that waits for a step: what to do, for how much, and by when.

use minidlt_client::time::rfc3339;
use minidlt_client_core::catalog::TypeCatalog;
use minidlt_protocol::{decimal::Decimal, registry::KeyRules};
use minidlt_wire::{WaitingStep, step_verbs::step_verb};
use serde_json::Value;

/// In a type without moves, the first of these fields is the amount.
const AMOUNT_FIELDS: [&str; 4] = ["payable", "total", "amount", "gross"];
const DUE_FIELDS: [&str; 2] = ["due", "due_date"];

/// Such as `Approve charge C-1@Alder: 749.50 EUR, due 2026-12-12  since …  next: approved`.
pub fn describe(WaitingStep { record, next, .. }: &WaitingStep, types: &TypeCatalog) -> String {
    let subject = format!("{} {}", record.record_type, record.name);
    let content = record.content.to_json().unwrap_or_default();
    let rules = types.rules(&record.record_type, record.consent.as_deref());

    let mut facts = Vec::new();
    facts.extend(rules.and_then(|rules| amount(rules, &content)));
    if let Some(due) = DUE_FIELDS.iter().find_map(|field| content[field].as_str()) {
        facts.push(format!("due {due}"));
    }

    let mut line = action(next, &subject);
    if !facts.is_empty() {
        line += &format!(": {}", facts.join(", "));
    }
    format!("{line}  since {}  next: {}", rfc3339(record.created), next.join(" or "))
}

fn action(states: &[String], subject: &str) -> String {
    let verbs: Option<Vec<_>> = states.iter().map(|state| step_verb(state)).collect();
    let Some(verbs) = verbs else { return format!("Mark {subject} as {}", states.join(" or ")) };

    let mut verbs = verbs.join(" or ");
    if let Some(first) = verbs.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    format!("{verbs} {subject}")
}

/// Returns what the record moves, or else its total. `None` if that depends on lines or conditions.
fn amount(rules: &KeyRules, content: &Value) -> Option<String> {
    // A move's value is a pointer or a constant.
    let read = |source: &str| match content.pointer(source) {
        Some(value) if source.starts_with('/') => value.clone(),
        _ if source.starts_with('/') => Value::Null,
        _ => source.into(),
    };

    let mut moved = Vec::new();
    let mut may_move_more = false;
    for stated in rules.moves.iter().filter(|stated| stated.control.is_none()) {
        if stated.each.is_some() || stated.when.is_some() {
            may_move_more = true;
            continue;
        }

        let asset = stated.asset.as_deref().map(read).unwrap_or_default();
        moved.extend(with_unit(&read(&stated.amount), &asset));
    }

    // A part must not pass for the whole.
    if may_move_more {
        return None;
    }
    if !moved.is_empty() {
        return Some(moved.join(" and "));
    }

    AMOUNT_FIELDS.iter().find_map(|field| with_unit(&content[field], &content["currency"]))
}

fn with_unit(amount: &Value, unit: &Value) -> Option<String> {
    let mut text = Decimal::try_from(amount).ok()?.grouped();
    if text.split_once('.').is_some_and(|(_, fraction)| fraction.len() == 1) {
        text.push('0');
    }

    match unit.as_str() {
        Some(unit) if unit.starts_with(char::is_alphabetic) => Some(format!("{text} {unit}")),
        Some(unit) => Some(format!("{text} of {unit}")),
        None => Some(text),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn step_is_named_by_its_verb_or_its_state() {
        let named = |states: &[&str]| {
            action(&states.iter().map(ToString::to_string).collect::<Vec<_>>(), "invoice 7")
        };
        assert_eq!(named(&["approved", "rejected"]), "Approve or reject invoice 7");
        assert_eq!(named(&["approved", "paid"]), "Mark invoice 7 as approved or paid");
    }

    #[test]
    fn amount_is_what_moves_or_else_the_total() {
        let content = json!({"qty": 9200, "isin": "DE01", "total": 1250.5, "currency": "EUR"});
        assert_eq!(amount(&KeyRules::default(), &content).unwrap(), "1,250.50 EUR");

        let moves = json!([
            {"book": "stock", "asset": "/isin", "amount": "/qty", "to": "/buyer"},
            {"book": "cash", "asset": "USD", "amount": "/total", "to": "/seller"},
            {"book": "cash", "asset": "USD", "amount": "/fee", "to": "Bank"},
        ]);
        let rules = serde_json::from_value(json!({"key": ["id"], "moves": moves})).unwrap();
        assert_eq!(amount(&rules, &content).unwrap(), "9,200 DE01 and 1,250.50 USD");

        let mut rules: KeyRules = rules;
        rules.moves[2].each = Some("/lines".into());
        assert_eq!(amount(&rules, &content), None);
    }
}
