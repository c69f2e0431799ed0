//! What the user of a run has typed, and which records that meant when the run began.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    history::{Action, Review, Selection},
    model::{Model, Org, Record, Revision},
    world::World,
};

/// The number of revisions that each selected record had, by its position.
type Snapshot = BTreeMap<usize, usize>;

/// By their numbers.
#[derive(Clone, Default)]
pub struct Reviews(BTreeMap<u32, Arc<Snapshot>>);

/// What the user of a run has typed.
pub struct Query {
    own: Org,
    record_type: String,
    /// `None` for upgrades.
    state: Option<String>,
    only: BTreeMap<String, String>,
    pub selection: Selection,
    consent: bool,
}

/// What a run's query meant when the run began.
pub struct Choice {
    pub query: Query,
    /// How many records of the user fitted it, and were due for its step or upgrade.
    candidates: usize,
    pub meant: Option<Meant>,
    pub reviewed: Option<Arc<Snapshot>>,
}

pub enum Meant {
    /// The position of a record that the client had to consider.
    Record(usize),
    /// Why the client could not know of it.
    Unknowable(&'static str),
}

impl Query {
    fn of(action: &Action) -> Option<Self> {
        match action {
            Action::Run(run) => Some(Self {
                own: run.author.organisation,
                record_type: run.record_type.clone(),
                state: Some(run.state.clone()),
                only: run.only.clone(),
                selection: run.selection.clone(),
                consent: run.consent,
            }),
            Action::UpgradeRun(run) => Some(Self {
                own: run.author.organisation,
                record_type: run.record_type.clone(),
                state: None,
                only: run.only.clone(),
                selection: run.selection.clone(),
                consent: run.consent,
            }),
            _ => None,
        }
    }

    pub fn fits(&self, record: &Record, revision: &Revision) -> bool {
        let content = &revision.content;
        let has_text = |field, text: &String| content.0.get(field).is_some_and(|it| it == text);

        let bare = content.text("/id").unwrap_or_default();
        let keys = &self.selection.keys;
        let is_named = |key: &String| {
            (key == bare && !bare.contains('@')) || *key == format!("{bare}@{}", record.owner)
        };

        record.name.record_type == self.record_type
            && self.only.iter().all(|(field, text)| has_text(field, text))
            && (keys.is_empty() || keys.iter().any(is_named))
    }

    fn selects(&self, record: &Record) -> bool {
        record.is_open() && record.is_visible_to(self.own) && self.fits(record, record.current())
    }

    /// Whether a record's state and version allow what the run does.
    fn is_due(&self, record: &Record, model: &Model) -> bool {
        let terms = record.type_in(&model.definitions);
        match &self.state {
            Some(state) => terms.step(record.current().content.state(), state).is_some(),
            None => terms.version < model.definitions.types[&self.record_type].version,
        }
    }

    fn concerns(&self, record: &Record) -> bool {
        record.owner == self.own || record.parties(record.current()).contains(&self.own)
    }

    /// Whether the step that is due does not ask for the user's organisation.
    fn is_step_of_others(&self, record: &Record, model: &Model) -> bool {
        let Some(state) = &self.state else { return false };
        let content = &record.current().content;

        let terms = record.type_in(&model.definitions);
        let Some(step) = terms.step(content.state(), state) else { return false };
        let mut signers = step.policy.iter().flat_map(|policy| policy.members(content));
        signers.all(|signer| signer.organisation != self.own)
    }

    fn names_keys(&self) -> bool {
        !self.selection.keys.is_empty() || self.only.contains_key("id")
    }

    /// Whether each key stands for one record. Without consent, a condition is only a filter.
    pub fn means_single_records(&self) -> bool {
        !self.selection.keys.is_empty() || (self.names_keys() && self.consent)
    }

    fn meant(&self, world: &World, model: &Model) -> Option<Meant> {
        let Some(position) = model.locate(self.selection.meant.as_ref()?) else {
            return Some(Meant::Unknowable("it does not exist"));
        };
        let record = &model.records[position];

        if record.is_purged() || !record.is_visible_to(self.own) {
            return Some(Meant::Unknowable("it is out of sight"));
        }
        if !self.fits(record, record.current()) {
            return Some(Meant::Unknowable("it no longer fits"));
        }

        // Without consent, a condition on the key means the records that can take the step.
        let is_due = record.is_open() && self.is_due(record, model);
        if !is_due && !self.means_single_records() {
            return Some(Meant::Unknowable("it has moved on"));
        }
        if !self.concerns(record) && self.is_step_of_others(record, model) {
            return Some(Meant::Unknowable("its user has no part in it"));
        }
        if !world.written_off(self.own).is_empty() {
            return Some(Meant::Unknowable("its loss may have been accepted"));
        }
        Some(Meant::Record(position))
    }
}

impl Choice {
    /// `None` if the action is no run. If it saves a review, that is added to `reviews`.
    pub fn of(
        action: &Action,
        reviews: &mut Reviews,
        world: &World,
        model: &Model,
    ) -> Option<Self> {
        let query = Query::of(action)?;

        let mut snapshot = Snapshot::new();
        for (position, record) in model.records.iter().enumerate() {
            if query.selects(record) {
                snapshot.insert(position, record.revisions.len());
            }
        }
        let selected = snapshot.keys().map(|position| &model.records[*position]);
        let candidates =
            selected.filter(|record| query.is_due(record, model) && query.concerns(record)).count();

        let mut reviewed = None;
        match query.selection.review {
            Some(Review::Save(number)) => _ = reviews.0.insert(number, snapshot.into()),
            Some(Review::Use(number)) => reviewed = reviews.0.get(&number).cloned(),
            None => {}
        }

        Some(Self { candidates, meant: query.meant(world, model), reviewed, query })
    }

    /// Whether the user has named the records one by one.
    pub fn names_records(&self) -> bool {
        self.reviewed.is_some()
            || self.query.means_single_records()
            || (self.query.names_keys() && self.candidates <= 1)
    }
}
