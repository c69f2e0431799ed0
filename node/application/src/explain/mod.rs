//! Who can do what. A made-up record goes through all its states, and the ledger's own rules say who must sign each
//! edit, and what that moves.

mod sample;
mod words;

use std::collections::{BTreeSet, VecDeque};

use minidlt_protocol::{
    keyed::{Derivation, Edit, EditConsent, EditRefusal, RecordConsent},
    registry::{CompiledCheck, KeyRules, RecordType, Registry, Step},
    transaction::Content,
    types::Name,
};
use serde::Serialize;
use serde_json::Value;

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
        Some(_) => Sample::all(name, registry).iter().map(|sample| Walk { sample, checks }.case()).collect(),
        None => vec![without_key(record_type)],
    };
    Some(TypeExplanation {
        name: name.clone(),
        seen_by: words::audience(record_type),
        checks: checks.iter().map(|compiled| words::check(&compiled.check)).collect(),
        cases,
    })
}

fn without_key(record_type: &RecordType) -> Case {
    let policies = Vec::from_iter(&record_type.policy);
    let create = Action {
        name: "create".into(),
        signers: words::signers(&policies, &Name::to_string),
        alone: words::alone(&policies, &Name::to_string),
        checks: (1..=record_type.checks.len()).collect(),
        ..Action::default()
    };
    Case { condition: String::new(), creator: None, actions: vec![create] }
}

/// A record's state, with the parties that have consented on its way there.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    state: Option<String>,
    consent: Option<RecordConsent>,
}

#[derive(Clone, Copy)]
enum Kind<'a> {
    Creation,
    Step(&'a Step),
    Amendment,
    /// An amendment of the amounts.
    Increase,
    Cancellation,
}

struct Walk<'a> {
    sample: &'a Sample,
    checks: &'a [CompiledCheck],
}

impl Walk<'_> {
    fn rules(&self) -> &KeyRules {
        &self.sample.rules
    }

    fn case(&self) -> Case {
        let first = match &self.rules().states {
            Some(states) => states.first.iter().cloned().map(Some).collect(),
            None => vec![None],
        };
        let mut open =
            VecDeque::from_iter(first.into_iter().map(|state| (Kind::Creation, Position { state, consent: None })));
        let mut seen = BTreeSet::new();
        let mut actions = Vec::new();
        while let Some((kind, position)) = open.pop_front() {
            let (action, next) = self.action(kind, &position);
            if !actions.contains(&action) {
                actions.push(action);
            }
            let leads_on = matches!(kind, Kind::Creation | Kind::Step(_));
            let Some(next) = next.filter(|next| leads_on && seen.insert(next.clone())) else { continue };
            let steps = self.rules().steps().filter(|step| Some(&step.from) == next.state.as_ref());
            let increase = self.sample.has_open_amount().then_some(Kind::Increase);
            let kinds =
                [Kind::Amendment].into_iter().chain(increase).chain([Kind::Cancellation]).chain(steps.map(Kind::Step));
            open.extend(kinds.map(|kind| (kind, next.clone())));
        }
        Case { condition: self.sample.condition.clone(), creator: self.sample.creator(), actions }
    }

    fn action(&self, kind: Kind<'_>, position: &Position) -> (Action, Option<Position>) {
        let in_state = |word: &str| position.state.as_ref().map(|state| format!(" {word} {state}")).unwrap_or_default();
        let name = match kind {
            Kind::Creation => format!("create{}", in_state("as")),
            Kind::Step(step) if step.fields.is_empty() => step.name(),
            Kind::Step(step) => format!("{}, setting {}", step.name(), step.fields.join(", ")),
            Kind::Amendment => format!("amend{}", in_state("while")),
            Kind::Increase => format!("raise the amount{}", in_state("while")),
            Kind::Cancellation => format!("cancel{}", in_state("while")),
        };
        let mut action = Action { name, ..Action::default() };
        match self.derive(&self.edit(kind, position), &mut action) {
            Ok(consent) => {
                self.add_conditional_checks(kind, &mut action);
                let state = if let Kind::Step(step) = kind { Some(step.to.clone()) } else { position.state.clone() };
                (action, Some(Position { state, consent }))
            }
            Err(refusal) => (Action { refusal: Some(refusal.to_string()), ..action }, None),
        }
    }

    fn edit(&self, kind: Kind<'_>, position: &Position) -> Edit {
        let sample = self.sample;
        let state = position.state.as_deref();
        let before = sample.content(state, &|_| false);
        let content = match kind {
            Kind::Creation => Some(before.clone()),
            Kind::Step(step) => {
                Some(sample.content(Some(&step.to), &|field| step.fields.iter().any(|own| own == field)))
            }
            Kind::Amendment => {
                let mut amended = before.clone();
                amended["any other field"] = Value::Bool(true);
                Some(amended)
            }
            Kind::Increase => Some(sample.content(state, &|field| !sample.is_fixed(field))),
            Kind::Cancellation => None,
        };
        let exists = !matches!(kind, Kind::Creation);
        let after = RecordConsent { terms: 0, parties: vec![] };
        Edit {
            record_type: sample.id.record_type.clone(),
            owner: None,
            replaces: exists.then_some(1),
            before: exists.then(|| Content::from_json(&before)),
            content: content.as_ref().map(Content::from_json),
            documents: vec![],
            consent: Some(EditConsent { before: position.consent.clone(), after }.into()),
        }
    }

    /// Fills in the signers, the checks and the moves, and returns the new consent.
    fn derive(&self, edit: &Edit, action: &mut Action) -> Result<Option<RecordConsent>, EditRefusal> {
        let sample = self.sample;
        let label = |name: &Name| sample.label(name);
        let derivation = Derivation::new(edit, &sample.id, &sample.author.organisation, &sample.registry)?;
        let (demands, consent) = derivation.proposed_signatures(&sample.author)?;
        let policies = Vec::from_iter(demands.iter().map(|demand| &demand.policy));
        action.signers = words::signers(&policies, &label);
        action.alone = words::alone(&policies, &label);
        let number = |due: &CompiledCheck| Some(self.checks.iter().position(|check| check.name == due.name)? + 1);
        action.checks = derivation.due_checks().into_iter().filter_map(number).collect();
        action.moves = derivation.transfers()?.iter().map(|transfer| words::transfer(transfer, sample)).collect();
        if edit.content.is_none() {
            // An authority's powers show only if it is the author.
            let edit = Edit { owner: Some(sample.author.organisation.clone()), ..edit.clone() };
            for authority in sample.authorities() {
                let derivation = Derivation::new(&edit, &sample.id, authority, &sample.registry)?;
                let (demands, _) = derivation.proposed_signatures(&sample.author)?;
                let alone = words::alone(&Vec::from_iter(demands.iter().map(|demand| &demand.policy)), &label);
                let name = label(authority);
                if alone.contains(&name) && !action.alone.contains(&name) {
                    action.alone.push(format!("{name}, as the book's authority"));
                }
            }
        }
        Ok(consent)
    }

    fn add_conditional_checks(&self, kind: Kind<'_>, action: &mut Action) {
        let may_change = |field: &String| match kind {
            Kind::Step(step) => step.fields.contains(field),
            Kind::Amendment => !self.sample.is_fixed(field),
            Kind::Creation | Kind::Increase | Kind::Cancellation => false,
        };
        for (number, compiled) in (1..).zip(self.checks).filter(|(number, _)| !action.checks.contains(number)) {
            if compiled.step.is_none() && compiled.rule.uses().fields.iter().any(may_change) {
                action.conditional_checks.push(number);
            }
        }
    }
}
