//! Who can do what. A made-up record goes through all its states, and the ledger's own rules say
//! who must sign each edit, and what that moves.

mod sample;
mod walk;
mod words;

use minidlt_protocol::{
    registry::{CompiledCheck, RecordType, Registry},
    types::Name,
};
use serde::Serialize;

use self::sample::Sample;

#[derive(Debug, Serialize)]
pub struct TypeExplanation {
    #[serde(rename = "type")]
    pub name: Name,
    pub seen_by: String,
    /// Actions name them by their numbers, from 1.
    pub checks: Vec<String>,
    pub cases: Vec<Case>,
}

#[derive(Debug, Serialize)]
pub struct Case {
    /// Empty if all records of the type move alike.
    pub condition: String,
    /// Who is taken to create the record, unless anybody is.
    pub creator: Option<String>,
    pub actions: Vec<Action>,
}

#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct Action {
    pub name: String,
    /// All of them must sign.
    pub signers: Vec<String>,
    /// Each of these needs no person of another party.
    pub alone: Vec<String>,
    pub checks: Vec<usize>,
    /// They run if a field that they read changes, or if the record moves more.
    pub conditional_checks: Vec<usize>,
    pub moves: Vec<String>,
    /// The payers that agree to pay by signing a creation or a step, unless they decline to.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub agrees: Vec<String>,
    /// Why the rules refuse it, whoever signs.
    pub refusal: Option<String>,
}

/// A line for each book.
pub fn books(registry: &Registry) -> Vec<String> {
    registry.books.iter().map(|(name, book)| words::book(name, book)).collect()
}

pub fn record_type(name: &Name, registry: &Registry) -> Option<TypeExplanation> {
    let record_type = registry.record_types.get(name)?;
    let checks = record_type.compiled_checks().unwrap_or_default();
    let cases = match &record_type.keyed {
        Some(_) => Sample::all(name, registry)
            .into_iter()
            .map(|sample| with_key(&sample, checks))
            .collect(),
        None => vec![without_key(record_type)],
    };
    Some(TypeExplanation {
        name: name.clone(),
        seen_by: words::audience(record_type),
        checks: checks.iter().map(|compiled| words::check(&compiled.check)).collect(),
        cases,
    })
}

/// A creator has powers of its own. The most likely one is shown in full; of the others, what they
/// add to `alone`.
fn with_key(sample: &Sample, checks: &[CompiledCheck]) -> Case {
    let mut variants: Vec<_> =
        sample.with_each_creator().map(|own| (walk::actions(&own, checks), own)).collect();
    variants.sort_by_key(|(actions, own)| {
        let is_enough = |creation: &Action| {
            own.creator().is_some_and(|creator| creation.alone.contains(&creator))
        };
        actions.first().map(|creation| (creation.refusal.is_some(), !is_enough(creation)))
    });
    let (mut actions, usual) = variants.remove(0);
    for (others, own) in &variants {
        let creator = own.creator().unwrap_or("an outsider".into());
        add_alone(&mut actions, others, &format!("{creator} is its creator"));
    }
    for pointer in usual.optional_parties() {
        add_alone(
            &mut actions,
            &walk::actions(&usual.without(&pointer), checks),
            &format!("{pointer} is empty"),
        );
    }
    Case { condition: sample.condition.clone(), creator: usual.creator(), actions }
}

fn add_alone(actions: &mut [Action], others: &[Action], condition: &str) {
    for other in others {
        for action in actions.iter_mut().filter(|action| action.name == other.name) {
            let covers = |known: &String, party: &String| {
                known == party
                    || known == words::ANYBODY
                    || (known == sample::OWNER && condition.starts_with(party))
            };
            let new = other
                .alone
                .iter()
                .filter(|party| !action.alone.iter().any(|known| covers(known, party)));
            let new: Vec<_> = new.map(|party| format!("{party} if {condition}")).collect();
            action.alone.extend(new);
            action.alone.dedup();
        }
    }
}

fn without_key(record_type: &RecordType) -> Case {
    let policies: Vec<_> = record_type.policy.iter().collect();
    let create = Action {
        name: "create".into(),
        signers: words::signers(&policies, &Name::to_string),
        alone: words::alone(&policies, &Name::to_string),
        checks: (1..=record_type.checks.len()).collect(),
        ..Action::default()
    };
    Case { condition: String::new(), creator: None, actions: vec![create] }
}
