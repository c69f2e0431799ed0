//! Says in a few words what a definition is, or how it changes. The parts that decide who signs,
//! who pays and who sees come first.

use std::collections::BTreeSet;

use minidlt_client::counted;
use minidlt_protocol::registry::{Check, ComputedField};
use serde::Deserialize as _;
use serde_json::Value;

use super::differences::{IDENTIFIERS, items, names, step_name, surplus};

/// Most names in one phrase.
const SHOWN_NAMES: usize = 3;
/// Most characters of one name.
const NAME_WIDTH: usize = 32;

const POLICIES: [&str; 6] = ["policy", "amend", "cancel", "issue", "authority", "spend"];
const PARTS_WITH_PHRASES: [&str; 6] =
    ["standing", "moves", "private", "states", "checks", "schema"];

#[derive(Default)]
struct Phrases(Vec<String>);

/// Describes a new book, record type or policy.
pub fn of_new(definition: &Value) -> Vec<String> {
    let mut phrases = Phrases(vec!["new".into()]);
    phrases.add_names("kept by", definition["keeper"].as_str());
    phrases.add_if(!definition["authority"].is_null(), "has an authority");

    let books = items(&definition["moves"]).iter().filter_map(|stated| stated["book"].as_str());
    phrases.add_names("moves amounts in", books.collect::<BTreeSet<_>>());
    phrases.add_names("held by", texts(&definition["private"]["holders"]));
    phrases.add_names("read by", texts(&definition["private"]["readers"]));
    phrases.0
}

/// Describes how a book or record type changes. `then` has the parts that the change sets.
pub fn of_changed(now: &Value, then: &Value) -> Vec<String> {
    let parts: BTreeSet<_> =
        names(then).filter(|part| !IDENTIFIERS.contains(part) && now[part] != then[part]).collect();
    let mut phrases = Phrases::default();

    let standing = then["standing"].as_str().unwrap_or("active");
    if standing != now["standing"].as_str().unwrap_or("active") {
        phrases.0.push(format!("becomes {standing}"));
    }

    let has_other_policy = POLICIES.iter().any(|policy| parts.contains(policy));
    phrases.add_if(has_other_policy || has_other_step_signers(now, then), "changes who signs");

    let has_other_timing =
        ["pending", "posted"].iter().any(|list| now["states"][list] != then["states"][list]);
    phrases.add_if(parts.contains("moves") || has_other_timing, "changes what moves");

    phrases.add_privacy(&now["private"], &then["private"]);
    phrases.add_states(&now["states"], &then["states"]);
    phrases.add_checks(&now["checks"], &then["checks"]);
    phrases.add_schema(&now["schema"], &then["schema"]);

    let others = parts.into_iter();
    let others =
        others.filter(|part| !POLICIES.contains(part) && !PARTS_WITH_PHRASES.contains(part));
    phrases.add_names("changes", others);
    phrases.add_if(phrases.0.is_empty(), "stays as it is");
    phrases.0
}

fn has_other_step_signers(now: &Value, then: &Value) -> bool {
    for old in items(&now["states"]["steps"]) {
        for new in items(&then["states"]["steps"]) {
            let is_same_step = old["from"] == new["from"] && old["to"] == new["to"];
            if is_same_step && (old["policy"] != new["policy"] || old["match"] != new["match"]) {
                return true;
            }
        }
    }
    false
}

impl Phrases {
    fn add_privacy(&mut self, now: &Value, then: &Value) {
        self.add_if(now.is_null() && !then.is_null(), "becomes private");
        self.add_difference("holder", &texts(&now["holders"]), &texts(&then["holders"]));
        self.add_difference("reader", &texts(&now["readers"]), &texts(&then["readers"]));
    }

    fn add_states(&mut self, now: &Value, then: &Value) {
        let before: BTreeSet<_> = items(&now["steps"]).iter().map(step_name).collect();
        let after: BTreeSet<_> = items(&then["steps"]).iter().map(step_name).collect();
        self.add_difference("step", &before, &after);

        let mut altered = surplus(&then["steps"], &now["steps"]).into_iter();
        let has_altered_step = altered.any(|(_, step)| before.contains(&step_name(step)));
        let has_other_start = now["first"] != then["first"] || now["field"] != then["field"];
        let is_unexplained = before == after && now != then;
        self.add_if(has_altered_step || has_other_start || is_unexplained, "changes its states");
    }

    fn add_checks(&mut self, now: &Value, then: &Value) {
        let added = surplus(then, now);
        let removed = surplus(now, then);
        let recomputed = &computed_fields(&added) & &computed_fields(&removed);
        self.add_names("changes the formula of", &recomputed);

        let is_reordered = added.is_empty() && removed.is_empty() && items(now) != items(then);
        let added = added.len() - recomputed.len();
        let removed = removed.len() - recomputed.len();
        self.add_if(added > 0, &format!("adds {}", counted(added, "check")));
        self.add_if(removed > 0, &format!("removes {}", counted(removed, "check")));
        self.add_if(is_reordered, "reorders its checks");
    }

    fn add_schema(&mut self, now: &Value, then: &Value) {
        let before: BTreeSet<_> = names(&now["properties"]).map(String::from).collect();
        let after: BTreeSet<_> = names(&then["properties"]).map(String::from).collect();
        self.add_difference("field", &before, &after);

        let has_altered_field = before
            .intersection(&after)
            .any(|field| now["properties"][field] != then["properties"][field]);
        let has_other_keyword = names(now)
            .chain(names(then))
            .filter(|keyword| !["properties", "x-order"].contains(keyword))
            .any(|keyword| now[keyword] != then[keyword]);
        let is_unexplained = before == after && now != then;
        self.add_if(has_altered_field || has_other_keyword || is_unexplained, "changes its schema");
    }

    fn add_difference(&mut self, noun: &str, before: &BTreeSet<String>, after: &BTreeSet<String>) {
        self.add_names(&format!("adds {noun}"), after.difference(before));
        self.add_names(&format!("removes {noun}"), before.difference(after));
    }

    fn add_names(&mut self, verb: &str, names: impl IntoIterator<Item = impl AsRef<str>>) {
        let mut names: Vec<_> = names.into_iter().map(|name| shorten(name.as_ref())).collect();
        if names.len() > SHOWN_NAMES {
            let rest = names.split_off(SHOWN_NAMES);
            names.push(format!("and {} more", rest.len()));
        }
        self.add_if(!names.is_empty(), &format!("{verb} {}", names.join(", ")));
    }

    fn add_if(&mut self, applies: bool, phrase: &str) {
        if applies {
            self.0.push(phrase.into());
        }
    }
}

fn texts(list: &Value) -> BTreeSet<String> {
    items(list).iter().filter_map(Value::as_str).map(String::from).collect()
}

fn shorten(name: &str) -> String {
    match name.char_indices().nth(NAME_WIDTH) {
        Some((end, _)) => format!("{}…", &name[..end]),
        None => name.into(),
    }
}

/// Returns the fields that these checks compute.
fn computed_fields(checks: &[(usize, &Value)]) -> BTreeSet<String> {
    let checks: Vec<Check> =
        checks.iter().filter_map(|(_, check)| Check::deserialize(*check).ok()).collect();
    ComputedField::all(&checks).map(|field| field.name.to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn charge() -> Value {
        json!({
            "schema": {"properties": {"amount": {}}},
            "moves": [{"book": "cash", "amount": "/amount"}],
            "private": {"holders": ["/payer"]},
            "states": {"first": ["a"], "steps": [{"from": "a", "to": "b"}]},
            "checks": [{"rule": "x"}],
            "fixed": ["payer"],
        })
    }

    #[test]
    fn new_type_is_described_by_its_books_and_holders() {
        assert_eq!(of_new(&charge()), ["new", "moves amounts in cash", "held by /payer"]);
    }

    #[test]
    fn changed_formula_is_no_added_and_removed_check() {
        let with_fee = |formula| {
            let mut definition = charge();
            definition["checks"] = json!([ComputedField::new("fee", formula, None).to_check()]);
            definition
        };
        assert_eq!(of_changed(&with_fee("1"), &with_fee("2")), ["changes the formula of fee"]);
    }

    #[test]
    fn each_kind_of_change_has_a_phrase() {
        let step = json!({"from": "a", "to": "b", "match": true});
        for (pointer, value, expected) in [
            ("/fixed", json!(["payer"]), "stays as it is"),
            ("/fixed", Value::Null, "changes fixed"),
            ("/moves/0/amount", json!("9"), "changes what moves"),
            ("/private/holders/0", json!("/bank"), "adds holder /bank; removes holder /payer"),
            ("/states/steps/0", step, "changes who signs; changes its states"),
            ("/states/steps/0/to", json!("c"), "adds step a → c; removes step a → b"),
            ("/checks", json!([]), "removes 1 check"),
            ("/schema/properties/amount", json!({"minimum": 0}), "changes its schema"),
            (
                "/schema/properties",
                json!({"amount": {}, "a": {}, "b": {}, "c": {}, "d": {}}),
                "adds field a, b, c, and 1 more",
            ),
        ] {
            let mut then = charge();
            *then.pointer_mut(pointer).unwrap() = value;
            assert_eq!(of_changed(&charge(), &then).join("; "), expected);
        }
    }
}
