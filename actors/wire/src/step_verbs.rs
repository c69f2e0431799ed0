//! Names a step as the business does: the step to `approved` is "approve".
//!
//! The table has only states that signing itself brings about. A state that reports a fact, such as
//! `paid` or `received`, is only marked. The console reads the same table.

use std::{collections::BTreeMap, sync::LazyLock};

static VERBS: LazyLock<BTreeMap<&str, &str>> = LazyLock::new(|| {
    serde_json::from_str(include_str!("step_verbs.json")).expect("the table maps texts to texts")
});

/// Returns the verb of the step to a state, in lower case.
pub fn step_verb(state: &str) -> Option<&'static str> {
    VERBS.get(state.to_lowercase().as_str()).copied()
}

/// Returns `approves` for the state `approved`.
pub fn step_verb_in_third_person(state: &str) -> Option<String> {
    let verb = step_verb(state)?;
    if let Some(stem) = verb.strip_suffix('y') {
        return Some(format!("{stem}ies"));
    }

    let ending = if verb.ends_with('h') { "es" } else { "s" };
    Some(format!("{verb}{ending}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_state_that_signing_brings_about_has_a_verb() {
        assert_eq!(step_verb("Approved"), Some("approve"));
        assert_eq!(step_verb("paid"), None);

        let said = ["matched", "certified", "settled"].map(step_verb_in_third_person);
        assert_eq!(said.map(Option::unwrap), ["matches", "certifies", "settles"]);
    }
}
