//! The summary with which the text for the signers of a change begins. It fits a screen, however
//! large the change is.

use std::io::{self, Write as _};

use minidlt_client::{NodeClient, changes::Summary, counted};
use minidlt_protocol::{governance::Change, registry::EntryKey, transaction::Operation};
use serde_json::Value;

use super::{
    comparison::{changed, current, is_definition, parts, set_by},
    phrases,
};
use crate::say;

const SCREEN_COLUMNS: usize = 80;
/// The rows for definitions. With the other lines, they fill a screen of 24.
const MAX_ROWS: usize = 19;

/// What a change does to one book, record type or policy.
struct Item {
    line: String,
    is_new: bool,
}

/// Prints the summary of a change, and nothing for other operations. Without a node, it cannot say
/// what changes in an existing definition.
pub async fn show(operation: &Operation, node: Option<&NodeClient>) -> io::Result<()> {
    if !matches!(operation, Operation::Change(_)) {
        return Ok(());
    }

    let mut items = Vec::new();
    for part in parts(operation) {
        if is_definition(&part)
            && let Some(key) = changed(&part)
        {
            items.push(describe(&key, &part, node).await);
        }
    }

    let mut out = say::out();
    if items.is_empty() {
        let Summary { whom, what } = operation.into();
        writeln!(out, "summary: {whom}: to be {what}")?;
    } else {
        fit_to_screen(acceptances(operation), items)
            .iter()
            .try_for_each(|line| writeln!(out, "{line}"))?;
    }
    writeln!(out, "details:")
}

/// Returns a line for each type whose records a signature gives to further parties.
fn acceptances(operation: &Operation) -> Vec<String> {
    let Operation::Change(change) = operation else { return vec![] };
    let Change::SetDefinitions(set) = &**change else { return vec![] };

    let lines = set.accepts.iter().map(|acceptance| {
        let parties = acceptance.entries().collect::<Vec<_>>().join(", ");
        format!("  your signature lets {parties} see your records of type {}", acceptance.name)
    });
    lines.collect()
}

async fn describe(key: &EntryKey, operation: &Operation, node: Option<&NodeClient>) -> Item {
    let definition = set_by(operation, &Value::Null);
    let now = match node {
        Some(node) => current(node, key).await.ok(),
        None => None,
    };

    // A policy that every network has gets its first revision when it is first set.
    let is_first = definition["revision"].is_null() && !matches!(key, EntryKey::Policy(_));
    let is_new = now.as_ref().map_or(is_first, Option::is_none);
    let phrases = match now.flatten() {
        None if is_new => phrases::of_new(&definition),
        None => vec!["replaced; no node has said what it is now".into()],
        Some(now) if now["revision"] != definition["revision"] => {
            vec!["set by another change in the meantime".into()]
        }
        Some(_) if matches!(key, EntryKey::Policy(_)) => vec!["replaced".into()],
        Some(now) => phrases::of_changed(&now, &set_by(operation, &now)),
    };

    let Summary { whom, .. } = operation.into();
    Item { line: format!("  {whom}: {}", phrases.join("; ")), is_new }
}

/// Lists the changed definitions before the new ones, because records may depend on them. The
/// acceptances come first, and are never left out.
fn fit_to_screen(acceptances: Vec<String>, mut items: Vec<Item>) -> Vec<String> {
    items.sort_by_key(|item| item.is_new);
    let new = items.iter().filter(|item| item.is_new).count();
    let mut lines = vec![format!(
        "summary: this sets {}: {} existing, {new} new",
        counted(items.len(), "definition"),
        items.len() - new
    )];

    let mut rows = acceptances.len();
    lines.extend(acceptances);
    for (at, item) in items.iter().enumerate() {
        rows += item.line.chars().count().div_ceil(SCREEN_COLUMNS);
        if rows > MAX_ROWS {
            lines.push(format!("  and {} more, which only the details show", items.len() - at));
            break;
        }
        lines.push(item.line.clone());
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summary_of_many_definitions_fits_a_screen_and_counts_the_rest() {
        let mut items = Vec::new();
        for number in 0..64 {
            items.push(Item { line: format!("{number:-<100}"), is_new: number < 60 });
        }

        let lines = fit_to_screen(vec![], items);
        assert_eq!(lines[0], "summary: this sets 64 definitions: 4 existing, 60 new");
        assert!(lines[1].starts_with("60-"));
        assert_eq!(lines[10..], ["  and 55 more, which only the details show"]);
    }
}
