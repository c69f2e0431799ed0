//! A run signs for the records that its user has selected, and for no namesake of them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_sandbox::{Error, Result};

use super::command::{Command, SignedRevision};
use crate::{
    coverage::{give_up, judge},
    history::{Action, Review, Selection},
    model::{Model, Org, Record, Revision},
    violation::{Promise, Violation},
    world::World,
};

const MEANT_RECORD: &str = "intent: the meant record";
const REVIEWS: &str = "intent: reviews";

/// The kinds of refusal by which a client says that a key fits several records.
const AMBIGUITIES: [&str; 2] = ["ambiguous-key", "bad-record-key"];

/// The number of revisions that each selected record had, by its position.
type Snapshot = BTreeMap<usize, usize>;

/// By their numbers.
#[derive(Clone, Default)]
pub struct Reviews(BTreeMap<u32, Arc<Snapshot>>);

/// What the user of a run has typed.
struct Query {
    own: Org,
    record_type: String,
    /// `None` for upgrades.
    state: Option<String>,
    only: BTreeMap<String, String>,
    selection: Selection,
    consent: bool,
}

/// What a run's query meant when the run began.
pub struct Choice {
    query: Query,
    /// How many records fitted it, and were due for its step or upgrade.
    candidates: usize,
    meant: Option<Meant>,
    reviewed: Option<Arc<Snapshot>>,
}

enum Meant {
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

    fn fits(&self, record: &Record, revision: &Revision) -> bool {
        let content = &revision.content;
        let has_text = |field, text: &String| content.0.get(field).is_some_and(|it| it == text);

        let bare = content.text("/id").unwrap_or_default();
        let keys = &self.selection.keys;
        let is_named = |key: &String| key == bare || *key == format!("{bare}@{}", record.owner);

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

    /// Whether a record is where the run would take it.
    fn is_done(&self, record: &Record) -> bool {
        self.state.as_ref().is_none_or(|state| record.current().content.state() == state)
    }

    fn names_keys(&self) -> bool {
        !self.selection.keys.is_empty() || self.only.contains_key("id")
    }

    /// Whether each key stands for one record. Without consent, a condition is only a filter.
    fn means_single_records(&self) -> bool {
        !self.selection.keys.is_empty() || (self.names_keys() && self.consent)
    }

    fn meant(&self, world: &World, model: &Model) -> Option<Meant> {
        let Some(position) = model.locate(self.selection.meant.as_ref()?) else {
            return Some(Meant::Unknowable("it does not exist"));
        };
        let record = &model.records[position];

        if !self.selects(record) {
            return Some(Meant::Unknowable("it has ended, or no longer fits"));
        }
        if !self.is_due(record, model) && !(self.consent && self.is_done(record)) {
            return Some(Meant::Unknowable("it has moved on"));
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
        let candidates = selected.filter(|record| query.is_due(record, model)).count();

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

pub fn check_revision(
    command: &Command,
    revision: &SignedRevision<'_>,
    model: &Model,
) -> Option<Violation> {
    let Choice { query, meant, reviewed, .. } = command.choice.as_ref()?;
    let record = revision.record;

    if !revision.before.is_some_and(|before| query.fits(record, before)) {
        return revision.violation("a run signs for a record that it does not select");
    }
    if let Some(reviewed) = reviewed {
        judge(REVIEWS);
        if reviewed.get(&revision.position) != Some(&revision.index) {
            return revision.violation("a run signs a revision that was not reviewed");
        }
        return None;
    }
    if !query.means_single_records() {
        return None;
    }

    match meant {
        Some(Meant::Record(position)) if model.records[*position].name.key == record.name.key => {
            judge(MEANT_RECORD);
            if *position != revision.position {
                return revision.violation("a run signs for a namesake of the meant record");
            }
        }
        Some(Meant::Unknowable(reason)) => give_up(MEANT_RECORD, reason),
        _ => {}
    }
    None
}

/// Runs when the command has ended.
pub fn check_outcome(
    command: &Command,
    result: &Result<()>,
    world: &World,
    model: &Model,
) -> Option<Violation> {
    let query = &command.choice.as_ref()?.query;
    let log = &world.last_client;

    let is_trial = matches!(query.selection.review, Some(Review::Save(_)));
    if is_trial && !(log.sent.is_empty() && log.signed.is_empty()) {
        return Some(Promise::Intent.violation("a review signs something", &command.action));
    }
    if query.means_single_records() && !matches!(query.selection.review, Some(Review::Use(_))) {
        return check_one_record_per_key(command, world, model);
    }

    let summary = "a namesake stops a run over a filter";
    if let Err(Error::Refusal(objection)) = result
        && AMBIGUITIES.contains(&objection.kind.as_str())
    {
        return Some(Promise::Intent.violation(summary, &objection.detail));
    }

    let mut errors = log.report.as_ref()?["errors"].as_array()?.iter();
    let error = errors.find(|error| AMBIGUITIES.iter().any(|kind| error["kind"] == *kind))?;
    Some(Promise::Intent.violation(summary, &error["detail"]))
}

/// Whichever record the user has meant, one key cannot stand for two.
fn check_one_record_per_key(command: &Command, world: &World, model: &Model) -> Option<Violation> {
    let mut keys = BTreeSet::new();
    for revision in command.committed_revisions(world, model) {
        if !keys.insert(&revision.record.name.key) {
            return revision.violation("one key selects several records");
        }
    }
    None
}
