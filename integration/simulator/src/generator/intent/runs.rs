//! Runs of steps and upgrades, while others plant namesakes of their records.

use std::collections::BTreeMap;

use super::{agreed_change, state_change};
use crate::{
    generator::{Generator, edits::next_steps, sheets::parties, versions::is_outdated},
    history::{Action, Request, Review, RowChange, Run, Selection, TypeChange, UpgradeRun},
    model::{Fields, Model, Move, Record, Role},
    world::World,
};

impl Generator {
    /// Somebody has read one record, and takes its step. A script may do so twice, and the record may
    /// be cancelled meanwhile.
    pub(in crate::generator) fn step_by_key(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.subject(model, |record| !next_steps(record, model).is_empty())?;
        let step = self.next_step(record, model)?;

        let author = self.taker_of(step, record);
        let mut run = Run::new(author, &record.name.record_type, &step.to);
        run.consent = self.chance(75);
        run.no_consent = !run.consent && self.chance(30);
        run.selection = self.name_record(record, &mut run.only);
        if self.chance(20) {
            return self.review(run, |run| &mut run.selection, Action::Run, record, model);
        }

        let mut actions = vec![Action::Run(run); self.one_of([1, 1, 2])];
        if self.chance(70) {
            let position = self.random.usize(..actions.len());
            actions.splice(position..position, self.plant_namesake(record, model));
        }
        if self.chance(15) {
            let cancellation = agreed_change(record.owner, &record.name, RowChange::Cancel);
            actions.insert(0, cancellation);
        }
        self.plan(actions)
    }

    /// A routine run, whose user has read no record.
    pub(in crate::generator) fn step_by_filter(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let must_be_posted = self.chance(40);
        let record = self.subject(model, |record| {
            let is_posted = record.flows(record.current()).values().any(|flow| flow.posted > 0);
            !next_steps(record, model).is_empty() && (is_posted || !must_be_posted)
        })?;
        let step = self.next_step(record, model)?;

        let author = self.taker_of(step, record);
        let mut run = Run::new(author, &record.name.record_type, &step.to);
        if self.chance(25) {
            run.consent = self.chance(70);
            return self.review(run, |run| &mut run.selection, Action::Run, record, model);
        }
        run.consent = self.chance(20);

        let mut actions = Vec::new();
        if self.chance(40) {
            actions = self.plant_namesake(record, model);
        }
        actions.push(Action::Run(run));
        self.plan(actions)
    }

    /// A party upgrades its records. If the type has no newer version, it first gets a fee.
    pub(in crate::generator) fn upgrade_records(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let record = self.subject(model, |record| !record.current().consent.is_empty())?;
        let mut actions = Vec::new();
        if !is_outdated(record, model) {
            actions.push(self.add_fee(&record.name.record_type, model)?);
        }

        let mut run = UpgradeRun {
            author: self.pick(parties(record))?.member(Role::Admin),
            record_type: record.name.record_type.clone(),
            only: BTreeMap::new(),
            selection: Selection::default(),
            consent: self.chance(25),
            approved: self.chance(85),
        };
        if self.chance(35) {
            run.selection = self.name_record(record, &mut run.only);
            if self.chance(40) {
                actions.splice(..0, self.plant_namesake(record, model));
            }
        }

        if self.chance(25) {
            self.planned.extend(actions);
            return self.review(run, |run| &mut run.selection, Action::UpgradeRun, record, model);
        }
        actions.push(Action::UpgradeRun(run));
        self.plan(actions)
    }

    /// Saves what a run would do, and then runs that. In between, others may change its records.
    fn review<R: Clone>(
        &mut self,
        mut run: R,
        selection_of: fn(&mut R) -> &mut Selection,
        action_of: fn(R) -> Action,
        record: &Record,
        model: &Model,
    ) -> Option<Action> {
        let number = self.number();
        selection_of(&mut run).review = Some(Review::Save(number));
        let mut actions = vec![action_of(run.clone())];

        if self.chance(50) {
            actions.extend(self.plant_namesake(record, model));
        }
        if self.chance(40) {
            let change = Fields::default().with("amount", self.random.u32(16..30));
            actions.push(agreed_change(record.owner, &record.name, RowChange::Set(change)));
        }

        *selection_of(&mut run) =
            Selection { review: Some(Review::Use(number)), ..Selection::default() };
        actions.extend(vec![action_of(run); self.one_of([1, 1, 2])]);
        self.plan(actions)
    }

    fn add_fee(&mut self, name: &str, model: &Model) -> Option<Action> {
        let main = model.definitions.types[name].keyed.moves.first()?.clone();
        let fee = Move {
            amount: self.one_of(["1", "2", "3"]).into(),
            each: None,
            when: None,
            ..main.clone()
        };

        let changes = vec![TypeChange::Moves(vec![main, fee])];
        self.govern(Request::ChangeType { name: name.into(), changes }, model)
    }

    /// Selects a record by its key, which may add a condition to `only`.
    fn name_record(&mut self, record: &Record, only: &mut BTreeMap<String, String>) -> Selection {
        let key = record.name.key.clone();
        let mut selection = Selection { meant: Some(record.address()), ..Selection::default() };

        match self.random.u32(..10) {
            0..4 => _ = only.insert("id".into(), key),
            4..7 if !key.contains('@') => selection.keys.push(key),
            _ => selection.keys.push(format!("{key}@{}", record.owner)),
        }
        selection
    }

    /// A stranger writes a record with the same key, or with `KEY@OWNER` as its key, mostly to the
    /// same payer. It may then take a step, or cancel it.
    fn plant_namesake(&mut self, record: &Record, model: &Model) -> Vec<Action> {
        let strangers = model.hosts.keys().copied().filter(|member| {
            *member != record.owner && parties(record).all(|party| party != *member)
        });
        let Some(stranger) = self.pick(strangers) else { return vec![] };

        let first = record.revisions[0].content.clone();
        let mut content =
            first.with("to", stranger.as_str()).with("amount", self.random.u32(1..30));
        if self.chance(25) {
            content = content.with("from", format!("{stranger}/savings"));
        }
        if self.chance(15) {
            content = content.with("id", format!("{}@{}", record.name.key, record.owner));
        }
        let Some(name) = model.name_of(&record.name.record_type, &content, stranger) else {
            return vec![];
        };

        let mut changes = vec![RowChange::Create(content)];
        match self.random.u32(..10) {
            0 => changes.push(RowChange::Cancel),
            1 | 2 => changes.push(state_change(record.current().content.state())),
            _ => {}
        }
        changes.into_iter().map(|change| agreed_change(stranger, &name, change)).collect()
    }
}
