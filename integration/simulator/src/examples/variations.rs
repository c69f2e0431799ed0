//! Chooses the actions of a seed: the scenario's edits in their order, and variations of them.

use std::collections::{BTreeMap, VecDeque};

use minidlt_protocol::{calendar::DAY_MILLIS, types::Name};
use minidlt_sandbox::Network;
use serde_json::{Value, json};

use super::{
    actions::{Action, Edit, Request},
    records::{Record, Records, Revision},
};

/// A history repeats only so many records of each type.
const MAX_RECORDS_OF_TYPE: usize = 40;
/// Most variations concern one of so many newest records.
const RECENT_RECORDS: usize = 4;

pub(super) struct Script<'a> {
    scenario: &'a Records,
    /// The scenario's edits that are still to come.
    edits: VecDeque<Action>,
    random: fastrand::Rng,
}

impl<'a> Script<'a> {
    pub fn new(scenario: &'a Records, seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut records: Vec<_> = scenario.all.iter().collect();
        random.shuffle(&mut records);

        let mut counts = BTreeMap::<&Name, usize>::new();
        let mut edits = BTreeMap::new();
        for record in records {
            let count = counts.entry(&record.record_type).or_default();
            *count += 1;
            if *count > MAX_RECORDS_OF_TYPE {
                continue;
            }

            for revision in &record.revisions {
                edits.insert(revision.sequence, repetition(record, revision));
            }
        }
        Self { scenario, edits: edits.into_values().collect(), random }
    }

    pub fn has_ended(&self) -> bool {
        self.edits.is_empty()
    }

    /// Returns `None` if a variation does not apply.
    pub fn action(&mut self, network: &Network, records: &Records) -> Option<Action> {
        if self.chance(55) && !self.has_ended() {
            return self.edits.pop_front();
        }

        let recent = if self.chance(70) { RECENT_RECORDS } else { usize::MAX };
        let record = self.pick(records.all.iter().rev().take(recent))?;
        let request = match self.random.u32(..100) {
            0..3 => Request::Loosen(record.record_type.clone()),
            3..20 => Request::Edit(self.early_edit()?),
            _ => Request::Edit(self.variation(record, network)?),
        };

        let registry = &network.chain.registry;
        let mut refusing = Vec::new();
        if self.chance(30) {
            refusing.extend(registry.organisations.keys().cloned());
            refusing.retain(|_| self.random.bool());
        }

        let mut author = self.pick(registry.users.keys())?;
        if self.chance(60) {
            author = &self.pick(&record.revisions)?.author;
        }

        let days = if self.chance(2) { self.random.u64(..40) } else { 0 };
        let time = network.now.plus_millis(days * DAY_MILLIS);
        Some(Action { author: author.clone(), request, refusing, time, is_variation: true })
    }

    /// Returns an edit of the scenario that is not due yet, perhaps with another value.
    fn early_edit(&mut self) -> Option<Edit> {
        let record = self.pick(&self.scenario.all)?;
        let revision = self.pick(&record.revisions)?;

        let mut edit = edit_of(record, revision);
        if self.chance(60) {
            self.change_field(&mut edit, revision, &[])?;
        }
        Some(edit)
    }

    fn variation(&mut self, record: &Record, network: &Network) -> Option<Edit> {
        let current = record.current();
        let members: Vec<_> = network.chain.registry.organisations.keys().collect();

        let mut edit = edit_of(record, current);
        edit.upgrades = self.chance(15);
        edit.cancels = !edit.upgrades && self.chance(10);
        if edit.cancels {
            return Some(edit);
        }

        if let Some(states) = &current.terms.keyed.states
            && self.chance(50)
        {
            let step = self.pick(&states.steps)?;
            edit.fields.insert(states.field.clone(), json!(step.to));
        }
        if self.chance(65) {
            self.change_field(&mut edit, current, &members)?;
        }
        Some(edit)
    }

    /// Changes a value at any depth, and mostly leaves the computed fields to the node.
    fn change_field(&mut self, edit: &mut Edit, model: &Revision, members: &[&Name]) -> Option<()> {
        let pointer = self.pick(pointers(&model.content, ""))?;
        let mut content = Value::Object(edit.fields.clone());
        let value = content.pointer_mut(&pointer)?;
        *value = self.other_value(value, &pointer, members)?;

        if self.chance(70) {
            for name in model.terms.computed_fields() {
                if content[name].is_number() && pointer[1..] != *name {
                    content[name] = Value::Null;
                }
            }
        }
        edit.fields = content.as_object()?.clone();
        Some(())
    }

    fn other_value(&mut self, value: &Value, pointer: &str, members: &[&Name]) -> Option<Value> {
        if self.chance(5) {
            return Some(Value::Null);
        }

        if let Some(number) = value.as_f64() {
            let factor = self.pick([-1.0, 0.0, 0.5, 0.5, 2.0, 2.0, 1000.0])?;
            return Some(json!((number * factor).round() as i64));
        }

        // A decimal can be written as text.
        if let Some(number) = value.as_str().and_then(|text| text.parse::<f64>().ok()) {
            return Some(json!(self.other_value(&json!(number), pointer, members)?.to_string()));
        }

        if members.iter().any(|member| value == member.as_str()) {
            let member = self.pick(members)?;
            let suffix = if self.chance(20) { "/savings" } else { "" };
            return Some(json!(format!("{member}{suffix}")));
        }

        if let Some(text) = value.as_str()
            && self.chance(40)
        {
            return Some(json!(format!("{text}0")));
        }

        let contents = self.scenario.all.iter().map(|record| &record.current().content);
        self.pick(contents.filter_map(|content| content.pointer(pointer))).cloned()
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.random.u32(..100) < percent
    }

    fn pick<T>(&mut self, items: impl IntoIterator<Item = T>) -> Option<T> {
        let items: Vec<_> = items.into_iter().collect();
        self.random.choice(items)
    }
}

fn repetition(record: &Record, revision: &Revision) -> Action {
    let edit = Edit { cancels: revision.is_cancelled, ..edit_of(record, revision) };
    Action {
        author: revision.author.clone(),
        request: Request::Edit(edit),
        refusing: vec![],
        time: revision.time,
        is_variation: false,
    }
}

fn edit_of(record: &Record, revision: &Revision) -> Edit {
    Edit {
        record_type: record.record_type.clone(),
        owner: if revision.terms.keyed.common { None } else { Some(record.owner.clone()) },
        fields: revision.content.as_object().cloned().unwrap_or_default(),
        cancels: false,
        upgrades: false,
    }
}

/// Returns the pointers to all values that contain no others.
fn pointers(value: &Value, place: &str) -> Vec<String> {
    let mut found = Vec::new();
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                found.extend(pointers(member, &format!("{place}/{name}")));
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                found.extend(pointers(item, &format!("{place}/{index}")));
            }
        }
        _ => found.push(place.to_owned()),
    }
    found
}
