//! Takes a made-up record through all its states, and asks the ledger's rules about each edit. A
//! *step* leads from one state to another. A record's *consent* lists the parties that have agreed
//! to it.

use std::collections::{BTreeSet, VecDeque};

use minidlt_protocol::{
    books::{Moves, Transfer},
    keyed::{Derivation, Edit, EditConsent, EditRefusal, RecordConsent},
    registry::{CompiledCheck, KeyRules, Step, organisation_of},
    transaction::Content,
    types::Name,
};
use serde_json::Value;

use super::{Action, sample::Sample, words};

/// Returns each distinct action on the sample, in every state that it can reach. The creations come
/// first.
pub fn actions(sample: &Sample, checks: &[CompiledCheck]) -> Vec<Action> {
    Walk { sample, checks }.actions()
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
    /// A step that also puts other parties, amounts, assets or dates into the step's fields.
    StepWithTerms(&'a Step),
    Amendment,
    /// An amendment of the amounts.
    Increase,
    Cancellation,
}

/// The predicate with which [`Sample::content`] leaves every amount at its base value.
fn no_amount_raised(_field: &str) -> bool {
    false
}

fn lists(consent: Option<&RecordConsent>, party: &Name) -> bool {
    consent.is_some_and(|consent| consent.parties.contains(party))
}

struct Walk<'a> {
    sample: &'a Sample,
    checks: &'a [CompiledCheck],
}

impl Walk<'_> {
    fn rules(&self) -> &KeyRules {
        &self.sample.rules
    }

    /// Visits the reachable positions breadth first, and tries each kind of edit at each.
    fn actions(&self) -> Vec<Action> {
        let first = match &self.rules().states {
            Some(states) => states.first.iter().cloned().map(Some).collect(),
            None => vec![None],
        };
        let mut open: VecDeque<_> = first
            .into_iter()
            .map(|state| (Kind::Creation, Position { state, consent: None }))
            .collect();

        let mut seen = BTreeSet::new();
        let mut actions = Vec::new();
        while let Some((kind, position)) = open.pop_front() {
            let (action, next) = self.action(kind, &position);
            if !actions.contains(&action) {
                actions.push(action);
            }

            let leads_on = matches!(kind, Kind::Creation | Kind::Step(_));
            let Some(next) = next else { continue };
            if !leads_on {
                continue;
            }
            let is_new = seen.insert(next.clone());
            if !is_new {
                continue;
            }

            let steps = self.rules().steps().filter(|step| Some(&step.from) == next.state.as_ref());
            let increase = self.sample.has_open_amount().then_some(Kind::Increase);
            let kinds = [Kind::Amendment]
                .into_iter()
                .chain(increase)
                .chain([Kind::Cancellation])
                .chain(steps.flat_map(|step| self.kinds_of(step)));
            open.extend(kinds.map(|kind| (kind, next.clone())));
        }

        actions
    }

    /// Returns the ways to take a step: plain, and also with other terms if it can change any.
    fn kinds_of<'s>(&self, step: &'s Step) -> Vec<Kind<'s>> {
        [Kind::Step(step)]
            .into_iter()
            .chain(self.can_change_terms(step).then_some(Kind::StepWithTerms(step)))
            .collect()
    }

    /// Whether the step's fields hold any of the sample's parties, amounts, assets or dates.
    fn can_change_terms(&self, step: &Step) -> bool {
        self.sample.with_other_values(None, &step.fields)
            != self.sample.content(None, &no_amount_raised)
    }

    /// Describes an edit at a position. Also returns the resulting position, unless the rules
    /// refuse the edit.
    fn action(&self, kind: Kind<'_>, position: &Position) -> (Action, Option<Position>) {
        let in_state = |word: &str| {
            position.state.as_ref().map(|state| format!(" {word} {state}")).unwrap_or_default()
        };
        let name = match kind {
            Kind::Creation => format!("create{}", in_state("as")),
            // If the step is also listed as `StepWithTerms`, only that entry names the fields.
            Kind::Step(step) if step.fields.is_empty() || self.can_change_terms(step) => {
                step.name()
            }
            Kind::Step(step) | Kind::StepWithTerms(step) => {
                format!("{}, setting {}", step.name(), step.fields.join(", "))
            }
            Kind::Amendment => format!("amend{}", in_state("while")),
            Kind::Increase => format!("raise the amount{}", in_state("while")),
            Kind::Cancellation => format!("cancel{}", in_state("while")),
        };

        let mut action = Action { name, ..Action::default() };
        match self.derive(&self.edit(kind, position), &mut action) {
            Ok(consent) => {
                self.add_conditional_checks(kind, &mut action);
                self.add_other_moves(kind, &mut action);
                if matches!(kind, Kind::Creation | Kind::Step(_)) {
                    action.agrees = self.new_payers(position.consent.as_ref(), consent.as_ref());
                }

                let state = if let Kind::Step(step) = kind {
                    Some(step.to.clone())
                } else {
                    position.state.clone()
                };
                (action, Some(Position { state, consent }))
            }
            Err(refusal) => (Action { refusal: Some(refusal.to_string()), ..action }, None),
        }
    }

    /// Returns the payers that a consent lists, and the one before it did not.
    fn new_payers(
        &self,
        before: Option<&RecordConsent>,
        after: Option<&RecordConsent>,
    ) -> Vec<String> {
        let sample = self.sample;
        let content = Content::from_json(&sample.content(None, &no_amount_raised));
        let Ok(moves) = Moves::of(self.rules(), &sample.id, &content) else { return Vec::new() };

        let accounts = moves.transfers.iter().filter_map(Transfer::consenting_payer);
        let mut payers: BTreeSet<Name> = accounts.filter_map(organisation_of).collect();
        payers.retain(|payer| lists(after, payer) && !lists(before, payer));
        payers.iter().map(|payer| sample.label(payer)).collect()
    }

    /// Builds an edit of this kind for the sample at a position.
    fn edit(&self, kind: Kind<'_>, position: &Position) -> Edit {
        let sample = self.sample;
        let state = position.state.as_deref();
        let before = sample.content(state, &no_amount_raised);
        let content = match kind {
            Kind::Creation => Some(before.clone()),
            Kind::Step(step) => Some(sample.content(Some(&step.to), &no_amount_raised)),
            Kind::StepWithTerms(step) => {
                Some(sample.with_other_values(Some(&step.to), &step.fields))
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
    fn derive(
        &self,
        edit: &Edit,
        action: &mut Action,
    ) -> Result<Option<RecordConsent>, EditRefusal> {
        let sample = self.sample;
        let label = |name: &Name| sample.label(name);
        let derivation =
            Derivation::new(edit, &sample.id, &sample.author.organisation, &sample.registry)?;
        let (demands, consent) = derivation.proposed_signatures(&sample.author)?;

        let policies: Vec<_> = demands.iter().map(|demand| &demand.policy).collect();
        action.signers = words::signers(&policies, &label);
        action.alone = words::alone(&policies, &label);

        let number = |due: &CompiledCheck| {
            Some(self.checks.iter().position(|check| check.name == due.name)? + 1)
        };
        action.checks = derivation.due_checks().into_iter().filter_map(number).collect();
        action.moves = derivation
            .transfers()?
            .iter()
            .map(|transfer| words::transfer(transfer, sample))
            .collect();

        if edit.content.is_none() {
            // An authority's powers show only if it is the author.
            let edit = Edit { owner: Some(sample.author.organisation.clone()), ..edit.clone() };
            for authority in sample.authorities() {
                let derivation = Derivation::new(&edit, &sample.id, authority, &sample.registry)?;
                let (demands, _) = derivation.proposed_signatures(&sample.author)?;
                let alone = words::alone(
                    &demands.iter().map(|demand| &demand.policy).collect::<Vec<_>>(),
                    &label,
                );
                let name = label(authority);
                if alone.contains(&name) && !action.alone.contains(&name) {
                    action.alone.push(format!("{name} as the book's authority"));
                }
            }
        }

        Ok(consent)
    }

    /// The sample keeps its moves, but a real step may change which of them apply.
    fn add_other_moves(&self, kind: Kind<'_>, action: &mut Action) {
        let (Kind::Step(step) | Kind::StepWithTerms(step)) = kind else { return };
        for field in &step.fields {
            if self.sample.condition_fields.contains(field) {
                action.moves.push(format!(
                    "or, depending on the new {field}, the moves of another case, with their \
                     payers' signatures"
                ));
            }
        }
    }

    /// Adds the type's checks that are not due for the sample's edit, but read a field that an edit
    /// of this kind may change.
    fn add_conditional_checks(&self, kind: Kind<'_>, action: &mut Action) {
        let reads_change = |compiled: &CompiledCheck| {
            let uses = compiled.rule.uses();
            match kind {
                Kind::Step(step) | Kind::StepWithTerms(step) => {
                    step.fields.iter().any(|field| uses.reads(field))
                }
                Kind::Amendment => uses.fields.iter().any(|field| !self.sample.is_fixed(field)),
                Kind::Creation | Kind::Increase | Kind::Cancellation => false,
            }
        };

        for (number, compiled) in
            (1..).zip(self.checks).filter(|(number, _)| !action.checks.contains(number))
        {
            if compiled.step.is_none() && reads_change(compiled) {
                action.conditional_checks.push(number);
            }
        }
    }
}
