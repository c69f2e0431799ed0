//! Tables that lack columns, files that are out of date, and rows that name a stranger.

use serde_json::Value;

use super::{BILL, agreed_change, state_change};
use crate::{
    generator::{
        Generator,
        edits::next_steps,
        sheets::{owned, parties},
    },
    history::{Action, Load, Request, RowChange, TypeChange},
    model::{Fields, Model, Org, Record},
    world::World,
};

impl Generator {
    /// A party that has not agreed reports a record, from a system that lacks some of its fields.
    pub(in crate::generator) fn load_some_columns(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let record = self.subject(model, |record| silent_party(record).is_some())?;
        let mut row = without_state(&record.current().content);

        let optional = ["agent", "until", "note", "to", "amount"];
        for field in optional {
            let is_basic = field == "to" || field == "amount";
            if self.chance(if is_basic { 8 } else { 50 }) {
                row.0.remove(field);
            }
        }
        if self.chance(25) {
            row = row.with(self.one_of(["amount", "fee"]), self.random.u32(1..15));
        }

        let mut load = self.table(silent_party(record)?, record, row);
        load.flags = self.consent_flags();
        Some(Action::Load(load))
    }

    /// A record is corrected, and takes a step. Then its first row is loaded again.
    pub(in crate::generator) fn reload_after_correction(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let record = self.subject(model, |record| !next_steps(record, model).is_empty())?;
        let step = self.next_step(record, model)?;
        let correction = Fields::default().with("amount", self.random.u32(1..15));

        let mut row = without_state(&record.current().content);
        if self.chance(70) {
            row = row.with("status", Value::Null);
        }
        let mut load = self.table(record.owner, record, row);
        load.is_table = self.chance(80);
        load.flags.force = self.chance(10);

        self.plan([
            agreed_change(record.owner, &record.name, RowChange::Set(correction)),
            agreed_change(record.owner, &record.name, state_change(&step.to)),
            Action::Load(load),
        ])
    }

    /// A party reports a record several times, with amounts that differ and may recur.
    pub(in crate::generator) fn correct_break(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let record = self.subject(model, |record| {
            silent_party(record).is_some()
                && next_steps(record, model).iter().any(|step| step.is_match)
        })?;
        let party = silent_party(record)?;
        let user = self.person(party);

        let mut actions = Vec::new();
        for amount in [16, 17, self.one_of([16, 16, 17, 18])] {
            let row = without_state(&record.current().content).with("amount", amount);
            let mut load = Load { approved: false, ..self.table(party, record, row) };
            load.flags.force = self.chance(8);
            // Otherwise a colleague may load it.
            if self.chance(80) {
                load.author = user;
            }
            actions.push(Action::Load(load));
        }
        self.plan(actions)
    }

    /// A new bill names an agent, whom the type has only just made a holder.
    pub(in crate::generator) fn name_new_holder(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let mut privacy = model.definitions.types.get(BILL)?.keyed.private.clone()?;
        let agent = self.organisation(model);
        let row = self.bill_content(model)?.with("agent", agent.as_str());

        let author = self.person(row.party("/to")?);
        let load = Action::Load(Load { previewed: true, ..Load::new(author, BILL, vec![row]) });
        if privacy.holders.contains(&"/agent".into()) {
            return Some(load);
        }

        privacy.holders.push("/agent".into());
        let changes = vec![TypeChange::Private(Some(privacy))];
        let change = self.govern(Request::ChangeType { name: BILL.into(), changes }, model)?;
        self.plan([change, load])
    }

    fn table(&mut self, party: Org, record: &Record, row: Fields) -> Load {
        let rows = vec![owned(row, record, party)];
        let load = Load::new(self.person(party), &record.name.record_type, rows);

        Load {
            is_table: true,
            amend: self.chance(80),
            propose: self.chance(80),
            previewed: self.chance(30),
            approved: self.chance(70),
            ..load
        }
    }
}

/// Returns a party whose consent a record with moves lacks.
fn silent_party(record: &Record) -> Option<Org> {
    let current = record.current();
    if record.moves(current).is_empty() {
        return None;
    }
    parties(record).find(|party| !current.consent.contains(party))
}

fn without_state(content: &Fields) -> Fields {
    let mut row = content.clone();
    row.0.remove("status");
    row
}
