//! Edits of one record, by which a party may or may not mean to agree.

use crate::{
    generator::{
        Generator,
        edits::next_steps,
        sheets::{owned, parties},
    },
    history::{Action, Flags, Load, RecordChange, Run, SingleEdit},
    model::{Fields, Member, Model, Org, Record, Route},
    world::World,
};

impl Generator {
    /// A payer that has not agreed takes a step, or adds a remark.
    pub(in crate::generator) fn answer_bill(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.subject(model, |record| undecided_payer(record).is_some())?;
        let payer = undecided_payer(record)?;
        let author = self.person(payer);
        let flags = self.consent_flags();

        let mut fields = Fields::default().with("note", format!("text {}", self.number()));
        if self.chance(65) {
            let state = &self.next_step(record, model)?.to;
            fields = Fields::default().with("status", state.as_str());

            if self.chance(25) {
                let run = Run::new(author, &record.name.record_type, state);
                let Flags { consent, no_consent, .. } = flags;
                return Some(Action::Run(Run { consent, no_consent, ..run }));
            }
        }

        if self.chance(25) {
            let row = owned(fields.with("id", record.name.key.as_str()), record, payer);
            let load = Load::new(author, &record.name.record_type, vec![row]);
            return Some(Action::Load(Load { is_table: true, amend: true, flags, ..load }));
        }

        let change = RecordChange::Set { record: record.address(), fields };
        Some(Action::SingleEdit(SingleEdit { author, change, flags, is_listed: self.chance(30) }))
    }

    /// Any edit of a record that has moved something, so that its signers are told of that.
    pub(in crate::generator) fn edit_with_library(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let may_be_any = self.chance(50);
        let record = self.record(model, |record| {
            let flows = record.flows(record.current());
            flows.keys().any(|route| may_be_any || route.to.is_none())
        })?;

        let address = record.address();
        let step = self.pick(next_steps(record, model));
        let change = match (self.random.u32(..3), step) {
            (0, _) => RecordChange::Cancel(address),
            (1, Some(step)) => {
                RecordChange::Set { record: address, fields: self.step_fields(step, record, model) }
            }
            _ => {
                let fields = self.amendment(record.type_in(&model.definitions), model);
                RecordChange::Set { record: address, fields }
            }
        };

        let party = self.pick(parties(record))?;
        let author = self.person(party);
        let flags = self.consent_flags();
        Some(Action::SingleEdit(SingleEdit { author, change, flags, is_listed: self.chance(30) }))
    }

    /// An issuer adds a remark to an issue that somebody else has asked for.
    pub(in crate::generator) fn remark_on_issue(
        &mut self,
        _: &World,
        model: &Model,
    ) -> Option<Action> {
        let record = self.record(model, |record| waiting_issuer(record, model).is_some())?;
        let author = waiting_issuer(record, model)?;

        let fields = Fields::default().with("note", format!("text {}", self.number()));
        let change = RecordChange::Set { record: record.address(), fields };
        let flags = self.consent_flags();
        Some(Action::SingleEdit(SingleEdit { author, change, flags, is_listed: self.chance(30) }))
    }

    pub(super) fn consent_flags(&mut self) -> Flags {
        let choice = self.random.u32(..100);
        Flags { consent: choice < 15, no_consent: choice >= 80, ..Flags::default() }
    }
}

/// Returns the payer of a record with moves, unless it has consented.
fn undecided_payer(record: &Record) -> Option<Org> {
    let current = record.current();
    let (route, _) = record.moves(current).into_iter().next()?;
    route.consenting_payer().filter(|payer| !current.consent.contains(payer))
}

/// Returns somebody who must sign for an amount that a record has not issued yet.
fn waiting_issuer(record: &Record, model: &Model) -> Option<Member> {
    let current = record.current();
    let flows = record.flows(current);
    let is_waiting = |route: &Route| route.is_issue() && !flows.contains_key(route);

    let route = record.moves(current).into_iter().map(|(route, _)| route).find(is_waiting)?;
    let issuer = model.definitions.books[&route.book].issue.as_ref()?;
    issuer.members(&current.content).into_iter().next()
}
