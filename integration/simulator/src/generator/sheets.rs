//! Sheets, and runs of a step. One bad row stops a whole sheet, so they are short.

use std::collections::BTreeMap;

use super::Generator;
use crate::{
    history::{Action, Load, Row, RowChange, Run},
    model::{Fields, Member, Model, Org, Record, Role},
    world::World,
};

impl Generator {
    pub(super) fn load(&mut self, _: &World, model: &Model) -> Option<Action> {
        let load = if self.chance(40) { self.new_sheet(model)? } else { self.old_sheet(model)? };
        Some(self.remember(load))
    }

    fn remember(&mut self, mut load: Load) -> Action {
        self.random.shuffle(&mut load.rows);
        self.commands.push(Action::Load(load.clone()));
        Action::Load(Load { killed_after: self.kill(), ..load })
    }

    /// The last load or run again, or a much earlier one.
    pub(super) fn repeat(&mut self, _: &World, _: &Model) -> Option<Action> {
        let latest = self.one_of([1, usize::MAX]);
        let position = self.pick((0..self.commands.len()).rev().take(latest))?;
        Some(match self.commands[position].clone() {
            // The other party's equal rows sign what the first has proposed.
            Action::Load(load) if !load.approved && self.chance(50) => {
                let named = ["/from", "/to"]
                    .into_iter()
                    .filter_map(|field| load.rows.first()?.party(field));
                let other = self.pick(named.filter(|party| *party != load.author.organisation))?;
                Action::Load(self.sheet(other, &load.record_type, load.rows))
            }
            // A correction, often by a colleague.
            Action::Load(load) if !load.approved && self.chance(50) => {
                Action::Load(self.correction(&load))
            }
            Action::Load(load) if self.chance(40) => {
                Action::Load(self.sheet(load.author.organisation, &load.record_type, load.rows))
            }
            same => same,
        })
    }

    fn correction(&mut self, load: &Load) -> Load {
        let rows = load
            .rows
            .iter()
            .map(|row| row.clone().with("amount", self.random.u32(1..10)))
            .collect();
        Load { approved: false, ..self.sheet(load.author.organisation, &load.record_type, rows) }
    }

    pub(super) fn kill(&mut self) -> Option<usize> {
        self.chance(20).then(|| self.one_of([1, 1, 2, 3]))
    }

    fn sheet(&mut self, author: Org, record_type: &str, rows: Vec<Fields>) -> Load {
        let author = self.person(author);
        Load {
            amend: self.chance(70),
            propose: self.chance(85),
            approved: self.chance(55),
            ..Load::new(author, record_type, rows)
        }
    }

    fn new_sheet(&mut self, model: &Model) -> Option<Load> {
        let name = self.type_to_create(model)?;
        let (author, first) = self.new_row(name, model)?;
        let mut rows = vec![first];
        for _ in 0..self.random.u32(..6) {
            rows.extend(
                self.new_row(name, model).filter(|(other, _)| *other == author).map(|(_, row)| row),
            );
        }
        if self.chance(30) {
            rows.extend(self.way_back(&rows[0]));
            // Neither side has so much, so the rows must fund each other.
            if self.chance(40) {
                rows = rows.into_iter().map(|row| row.with("amount", 90)).collect();
            }
        }
        let known =
            self.record(model, |record| record.name.record_type == name && record.owner == author);
        rows.extend(
            known.filter(|_| self.chance(40)).map(|record| self.current_row(record, author, model)),
        );
        Some(self.sheet(author, name, rows))
    }

    fn new_row(&mut self, record_type: &str, model: &Model) -> Option<(Org, Fields)> {
        let (author, Row { record, change: RowChange::Create(fields) }) =
            self.creation(record_type, model)?
        else {
            return None;
        };
        Some((author, fields.with("id", record.key)))
    }

    /// A row in which the receiver pays the same to the payer.
    fn way_back(&mut self, row: &Fields) -> Option<Fields> {
        let key = format!("R{}", self.number());
        Some(
            row.clone()
                .with("id", key)
                .with("from", row.text("/to")?)
                .with("to", row.text("/from")?),
        )
    }

    /// A party's report of the records that wait for a match. A changed row is a break.
    pub(super) fn report(&mut self, _: &World, model: &Model) -> Option<Action> {
        let waits = |record: &Record| {
            let mut steps = record.type_in(&model.definitions).steps().iter();
            steps.any(|step| step.is_match && step.from == record.current().content.state())
        };
        let first = self.record(model, waits)?;
        let author = self
            .pick(parties(first).filter(|party| *party != first.owner))
            .filter(|_| self.chance(85));
        let author = author.unwrap_or(first.owner);
        let name = &first.name.record_type;
        let records = model
            .records
            .iter()
            .rev()
            .filter(|record| record.name.record_type == *name && record.is_open());
        let records =
            records.filter(|record| waits(record) && parties(record).any(|party| party == author));
        let rows = records.take(2).map(|record| self.current_row(record, author, model)).collect();
        let load = self.sheet(author, name, rows);
        Some(self.remember(load))
    }

    /// A record as it was at some time. The more has happened to it, the likelier it is chosen.
    fn old_sheet(&mut self, model: &Model) -> Option<Load> {
        let revisions = model
            .records
            .iter()
            .flat_map(|record| (1..=record.revisions.len()).map(move |number| (record, number)));
        let is_wanted = self.one_of::<fn(&Record, usize) -> bool, 3>([
            |_, _| true,
            |record, _| !record.is_open(),
            was_amended,
        ]);
        let (record, number) =
            self.pick(revisions.filter(|(record, number)| is_wanted(record, *number)))?;
        let author = self.pick(parties(record)).filter(|_| self.chance(25)).unwrap_or(record.owner);
        let mut row = owned(record.revisions[number - 1].content.clone(), record, author);
        match self.random.u32(..10) {
            0..2 => row = row.with("_revision", number),
            2 => row = self.current_row(record, author, model).with("_revision", number),
            6 => row = row.merged(&self.amendment(record.type_in(&model.definitions), model).0),
            // The system that writes the file knows nothing of states.
            3..6 => drop(row.0.remove("status")),
            _ => {}
        }
        Some(self.sheet(author, &record.name.record_type, vec![row]))
    }

    /// A record as it is, or with one change.
    fn current_row(&mut self, record: &Record, author: Org, model: &Model) -> Fields {
        let change =
            self.chance(35).then(|| self.amendment(record.type_in(&model.definitions), model));
        owned(record.current().content.merged(&change.unwrap_or_default().0), record, author)
    }

    pub(super) fn run(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record =
            self.record(model, |record| !record.type_in(&model.definitions).steps().is_empty())?;
        let content = &record.current().content;
        let steps = record.type_in(&model.definitions).steps().iter();
        let step = self.pick(steps.filter(|step| step.from == content.state()))?;
        let named: Option<Member> =
            self.pick(step.policy.iter().flat_map(|policy| policy.members(content)));
        let organisation = named.map_or(record.owner, |member| member.organisation);
        // A payer's own run must not agree to what the other party wrote.
        let organisation =
            content.party("/from").filter(|_| self.chance(30)).unwrap_or(organisation);
        let author = if self.chance(70) {
            organisation.member(Role::Admin)
        } else {
            self.person(organisation)
        };
        let texts = ["/id", "/from", "/to"]
            .into_iter()
            .filter_map(|field| Some((field[1..].into(), content.text(field)?.into())));
        let only: BTreeMap<_, _> = self.some_of(texts, 15);
        let run = Run {
            only,
            consent: self.chance(30),
            ..Run::new(author, &record.name.record_type, &step.to)
        };
        self.commands.push(Action::Run(run.clone()));
        Some(Action::Run(Run { killed_after: self.kill(), ..run }))
    }
}

/// Whether the record has changed since this revision, and is in the same state.
fn was_amended(record: &Record, number: usize) -> bool {
    let changes = record.revisions[number - 1].content.differences(&record.current().content);
    record.is_open() && !changes.is_empty() && !changes.contains("status")
}

pub(super) fn parties(record: &Record) -> impl Iterator<Item = Org> {
    ["/from", "/to"].into_iter().filter_map(|field| record.current().content.party(field))
}

/// A row must name the owner of another organisation's record.
pub(super) fn owned(row: Fields, record: &Record, author: Org) -> Fields {
    match record.name.owner {
        Some(owner) if owner != author => row.with("_owner", owner.as_str()),
        _ => row,
    }
}
