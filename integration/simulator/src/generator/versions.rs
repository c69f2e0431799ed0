//! What tests the terms that were signed: other moves, upgrades, false versions, and the end of a
//! target or a member.

use super::{
    Generator,
    definitions::{payment, strings},
    edits::{fields_of, holders, next_steps},
};
use crate::{
    feature::Feature,
    history::{Action, Forgery, Request, Row, RowChange, TypeChange},
    model::{Check, Fields, Member, Model, Move, Org, Record, Role, Step},
    world::World,
};

/// Whether it lives under a version that has been replaced.
pub(super) fn is_outdated(record: &Record, model: &Model) -> bool {
    let name = &record.name.record_type;
    record.type_in(&model.definitions).version < model.definitions.types[name].version
}

impl Generator {
    /// Makes the same contents move other amounts, or move them in other states.
    pub(super) fn change_moves(&mut self, _: &World, model: &Model) -> Option<Action> {
        let name = self.record(model, |_| true)?.name.record_type.clone();
        let rules = &model.definitions.types[&name].keyed;
        let main = rules.moves.first()?.clone();
        let change = match self.random.u32(..10) {
            0 | 1 if rules.states.is_some() => {
                TypeChange::Pending(self.some_of(strings(["open", "held"]), 50))
            }
            2 if rules.states.is_some() => {
                TypeChange::Posted(strings(["done", self.one_of(["open", "void"])]))
            }
            3 => TypeChange::Moves(vec![main.clone(), main]),
            4 => {
                TypeChange::Moves(vec![Move { to: Some(self.founder(model)?.to_string()), ..main }])
            }
            _ => {
                let moves = self.moves(main, Some(&payment("cash", "EUR")));
                TypeChange::Moves(self.with_move_options(moves, &model.definitions))
            }
        };
        self.govern(Request::ChangeType { name, changes: vec![change] }, model)
    }

    pub(super) fn upgrade(&mut self, _: &World, model: &Model) -> Option<Action> {
        let first = self.upgraded_row(model)?;
        let is_fit =
            |row: &Row| row.record != first.record && holders(row, model) == holders(&first, model);
        let second = self
            .upgraded_row(model)
            .filter(|row| is_fit(row) && self.sometimes(Feature::Batches, 50));
        let author = self.editor(&first, model);
        Some(self.submit(author, Request::Upgrade([first].into_iter().chain(second).collect())))
    }

    /// Mostly it adds only the fields that the current version needs.
    fn upgraded_row(&mut self, model: &Model) -> Option<Row> {
        let record = self.record(model, |record| is_outdated(record, model))?;
        let current = &model.definitions.types[&record.name.record_type];
        let mut fields = match self.random.u32(..10) {
            0 | 1 => self.amendment(current, model),
            2 => Fields::default().with("status", self.value("status", model)),
            _ => Fields::default(),
        };
        let known = fields_of(record.type_in(&model.definitions));
        for field in fields_of(current).into_iter().filter(|field| !known.contains(field)) {
            fields = fields.with(field, self.value(field, model));
        }
        let change = if self.chance(4) { RowChange::Cancel } else { RowChange::Set(fields) };
        Some(Row { record: record.name.clone(), change })
    }

    pub(super) fn create_under_old_version(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (name, current) =
            self.pick(model.definitions.types.iter().filter(|(_, current)| current.version > 0))?;
        let version = self.random.u64(..current.version);
        let (author, row) = self.creation(name, model)?;
        let author = self.person(author);
        let is_worthwhile = model.definitions.is_awaited(name, version) || self.chance(20);
        is_worthwhile.then(|| self.submit(author, Request::CreateUnder { version, row }))
    }

    pub(super) fn forge_version(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, row) = self.row(model)?;
        let current = Some(model.definitions.types[&row.record.record_type].version)
            .filter(|version| *version > 0)?;
        let any = self.random.u64(..=current + 1);
        let mut forgeries = vec![self.one_of([
            Forgery::Version(current),
            Forgery::Version(any),
            Forgery::NoVersion,
        ])];
        forgeries.extend(self.chance(30).then_some(Forgery::EarlierTerms));
        forgeries.extend(self.chance(20).then(|| Forgery::Content(self.false_fields(&row, model))));
        let author = self.person(author);
        Some(self.submit(author, Request::Edit { rows: vec![row], forgeries }))
    }

    /// Takes a step that waits for another record, whatever has become of that. It may also choose
    /// that record.
    pub(super) fn use_target(&mut self, _: &World, model: &Model) -> Option<Action> {
        let reads_link = |step: &&Step| step.checks.iter().any(|check| check.reads_link());
        let record =
            self.record(model, |record| next_steps(record, model).iter().any(reads_link))?;
        let step = self.pick(next_steps(record, model).into_iter().filter(reads_link))?;
        let target_type = record.type_in(&model.definitions).read_type()?;
        let link = record.current().content.text("/link");
        let may_choose = step.fields.contains(&"link".into());
        let target = self.pick(model.records.iter().filter(|target| {
            target.name.record_type == target_type
                && target.current().content.state() == "done"
                && (may_choose || link == Some(&target.name.reference()))
        }))?;
        let fields = Fields::default()
            .with("status", step.to.as_str())
            .with("link", target.name.reference());
        let row = Row { record: record.name.clone(), change: RowChange::Set(fields) };
        let author = self.editor(&row, model);
        Some(self.submit(author, row.into()))
    }

    /// Cancels, voids or purges a record that the checks of another one read. After a purge, it
    /// tries to cancel that one.
    pub(super) fn end_target(&mut self, _: &World, model: &Model) -> Option<Action> {
        let reader =
            self.record(model, |record| record.type_in(&model.definitions).read_type().is_some())?;
        let (target, _) = reader.last_transition().targets("link", model).pop()?;
        if reader.last_transition().terms.checks.contains(&Check::LinkIsNotVoid { always: true }) {
            if target.is_purged() && self.chance(60) {
                return Some(Action::Probe { record: reader.name.clone(), state: None });
            }
            if target.is_purged() {
                let row = Row { record: reader.name.clone(), change: RowChange::Cancel };
                let author = self.editor(&row, model);
                return Some(self.submit(author, row.into()));
            }
            if target.tag.is_some() && self.sometimes(Feature::Purges, 60) {
                let author = self.pick(target.holders())?.member(Role::Admin);
                return Some(self.submit(author, Request::Purge(target.name.clone())));
            }
        }
        let change = match target.current().content.state() {
            "held" if self.chance(30) => RowChange::Set(Fields::default().with("status", "void")),
            "done" if target.is_open() => RowChange::Cancel,
            _ => return None,
        };
        let row = Row { record: target.name.clone(), change };
        let author = self.editor(&row, model);
        Some(self.submit(author, row.into()))
    }

    /// Cancels a record that has lost a party, or its owner.
    pub(super) fn cancel_stranded(&mut self, _: &World, model: &Model) -> Option<Action> {
        let removed = Org::FOUNDERS.into_iter().find(|founder| !model.is_member(*founder))?;
        let is_affected = |record: &Record| {
            record.owner == removed || record.parties(record.current()).contains(&removed)
        };
        let may_lack_consent = self.chance(15);
        let is_due = |record: &Record| may_lack_consent || !record.current().consent.is_empty();
        let record =
            self.record(model, |record| is_affected(record) && is_due(record))?.name.clone();
        if self.chance(50) {
            return Some(Action::Probe { record, state: None });
        }
        let row = Row { record, change: RowChange::Cancel };
        let author = self.editor(&row, model);
        Some(self.submit(author, row.into()))
    }

    /// Somebody who can read the record.
    fn editor(&mut self, row: &Row, model: &Model) -> Member {
        let organisation =
            self.pick(holders(row, model)).unwrap_or_else(|| self.organisation(model));
        self.person(organisation)
    }
}
