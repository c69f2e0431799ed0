//! The lines that compare two states of an entry. They follow its JSON, so an option without
//! special words is shown too.

use std::collections::BTreeSet;

use openssl::{hash::MessageDigest, x509::X509};
use serde_json::{Value, json};

use crate::say::one_line;

/// The members of a change that say which entry it is about.
pub const IDENTIFIERS: [&str; 6] = ["name", "node", "organisation", "proposal", "revision", "user"];
/// Most lines about one schema.
const MAX_SCHEMA_LINES: usize = 100;
/// Ends the line that stands for the rest.
pub const CUT_SHORT: &str = " more changes";

/// A line for each part of `then` that differs. `now` is null for a new entry.
pub fn differences(now: &Value, then: &Value) -> Vec<String> {
    let mut listing = Listing { is_new: now.is_null(), lines: Vec::new() };
    let mut parts: Vec<_> = names(then).filter(|part| !IDENTIFIERS.contains(part)).collect();
    parts.sort_by_key(|part| (*part != "standing", *part == "schema"));
    for part in parts {
        listing.add_part(part, &now[part], &then[part]);
    }
    listing.lines
}

struct Listing {
    is_new: bool,
    lines: Vec<String>,
}

impl Listing {
    fn add_part(&mut self, part: &str, now: &Value, then: &Value) {
        match part {
            "schema" => self.add_schema(now, then),
            "checks" => self.add_list("check", now, then, |_, _| None),
            "moves" => self.add_list("move", now, then, |at, _| Some((at + 1).to_string())),
            "states" => self.add_members(part, now, then),
            _ => self.add(part, &words(part, now), &words(part, then)),
        }
    }

    fn add(&mut self, what: &str, now: &str, then: &str) {
        if now != then {
            let before =
                if self.is_new { String::new() } else { format!("now {now}; afterwards ") };
            self.lines.push(format!("  {what}: {before}{then}"));
        }
    }

    fn add_members(&mut self, what: &str, now: &Value, then: &Value) {
        for name in names(now).chain(names(then)).collect::<BTreeSet<_>>() {
            match name {
                "steps" => {
                    self.add_list("step", &now[name], &then[name], |_, step| Some(step_name(step)))
                }
                _ => self.add(&format!("{what}, {name}"), &plain(&now[name]), &plain(&then[name])),
            }
        }
    }

    /// A removed and an added item with the same label are one item that changes.
    fn add_list(
        &mut self,
        noun: &str,
        now: &Value,
        then: &Value,
        label: fn(usize, &Value) -> Option<String>,
    ) {
        let removed = surplus(now, then);
        let mut added = surplus(then, now);
        if removed.is_empty() && added.is_empty() && items(now) != items(then) {
            self.lines.push(format!("  {noun}s: the same in another order"));
        }
        let title = |at, item: &Value| {
            label(at, item).map_or(noun.to_owned(), |label| format!("{noun} {label}"))
        };
        for (at, old) in removed {
            let own = label(at, old);
            match added.iter().position(|(at, new)| own.is_some() && label(*at, new) == own) {
                Some(found) => self.add_members(&title(at, old), old, added.remove(found).1),
                None => self.lines.push(format!("  {} removed: {}", title(at, old), plain(old))),
            }
        }
        let verb = if self.is_new { "" } else { " added" };
        self.lines.extend(
            added
                .into_iter()
                .map(|(at, new)| format!("  {}{verb}: {}", title(at, new), plain(new))),
        );
    }

    fn add_schema(&mut self, now: &Value, then: &Value) {
        let limit = self.lines.len() + MAX_SCHEMA_LINES;
        // So each field of a new type gets a line.
        let no_fields = json!({"properties": {}});
        let now = if self.is_new && then.get("properties").is_some() { &no_fields } else { now };
        self.add_places("", Some(now), Some(then));
        let more = self.lines.len().saturating_sub(limit);
        self.lines.truncate(limit);
        self.lines.extend((more > 0).then(|| format!("  schema: {more}{CUT_SHORT}")));
    }

    /// Walks down two schemas as far as both have the same objects.
    fn add_places(&mut self, at: &str, now: Option<&Value>, then: Option<&Value>) {
        if let (Some(Value::Object(old)), Some(Value::Object(new))) = (now, then) {
            for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
                self.add_places(&format!("{at}/{name}"), old.get(name), new.get(name));
            }
            return;
        }
        let text = |value: Option<&Value>| {
            value.map_or("nothing".into(), |value| one_line(&value.to_string()))
        };
        let what =
            if at.is_empty() { "schema".into() } else { format!("schema at {}", one_line(at)) };
        self.add(&what, &text(now), &text(then));
    }
}

/// The items that another list lacks, with their positions. Copies count: a repeated move pays
/// twice.
pub fn surplus<'a>(list: &'a Value, other: &Value) -> Vec<(usize, &'a Value)> {
    let mut rest: Vec<_> = items(list).iter().enumerate().collect();
    for common in items(other) {
        if let Some(found) = rest.iter().position(|(_, item)| *item == common) {
            rest.remove(found);
        }
    }
    rest
}

pub fn names(object: &Value) -> impl Iterator<Item = &str> {
    object.as_object().into_iter().flatten().map(|(name, _)| name.as_str())
}

pub fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

pub fn step_name(step: &Value) -> String {
    format!("{} → {}", plain(&step["from"]), plain(&step["to"]))
}

fn words(part: &str, value: &Value) -> String {
    match (part, value) {
        ("standing", Value::Null) => "active".into(),
        ("policy", Value::Null) => "none, so only its author signs a record".into(),
        ("amend", Value::Null) => {
            "none, so its policy and the record's owner sign an amendment".into()
        }
        ("cancel", Value::Null) => "none, so it is signed as an amendment is".into(),
        ("invokers", Value::Null) => "none, so who calls it needs the role contractinvoker".into(),
        ("ca" | "former_ca", Value::String(pem)) => fingerprint(pem),
        ("module", module) => format!("SHA-256 {}", module["hash"].as_str().unwrap_or_default()),
        _ => plain(value),
    }
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => "none".into(),
        // Without quotes, these could pass for another value.
        Value::String(text) if text != "none" && !text.contains(['"', '\\']) => one_line(text),
        _ => one_line(&value.to_string()),
    }
}

/// As `openssl x509 -fingerprint -sha256` prints it.
fn fingerprint(pem: &str) -> String {
    let digest = X509::from_pem(pem.as_bytes())
        .and_then(|certificate| certificate.digest(MessageDigest::sha256()));
    let bytes = digest.map(|digest| {
        digest.iter().map(|byte| format!("{byte:02X}")).collect::<Vec<_>>().join(":")
    });
    bytes.map_or("no certificate".into(), |bytes| format!("SHA-256 {bytes}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_compared_one_by_one() {
        let now = json!({
            "states": {
                "first": ["a"],
                "steps": [{"from": "a", "to": "b"}, {"from": "a", "to": "c"}],
            },
        });
        let steps = json!([{"from": "a", "to": "c", "match": true}, {"from": "c", "to": "d"}]);
        let expected = [
            r#"  states, posted: now none; afterwards ["d"]"#,
            r#"  step a → b removed: {"from":"a","to":"b"}"#,
            "  step a → c, match: now none; afterwards true",
            r#"  step c → d added: {"from":"c","to":"d"}"#,
        ];
        assert_eq!(
            differences(
                &now,
                &json!({"states": {"first": ["a"], "posted": ["d"], "steps": steps}})
            ),
            expected
        );
    }

    #[test]
    fn repeated_reordered_and_changed_moves_are_shown() {
        let [price, fee] = ["/price", "2"].map(|amount| json!({"amount": amount}));
        let lines =
            |moves: Value| differences(&json!({"moves": [price, fee]}), &json!({"moves": moves}));
        assert_eq!(lines(json!([price, fee, fee])), [r#"  move 3 added: {"amount":"2"}"#]);
        assert_eq!(lines(json!([fee, price])), ["  moves: the same in another order"]);
        assert_eq!(
            lines(json!([price, {"amount": "2", "to": "none"}])),
            [r#"  move 2, to: now none; afterwards "none""#]
        );
    }
}
