//! Rings of debts that no member could pay alone.

use super::{Generator, payments::amount_fields};
use crate::{
    history::{Action, Request, Row, RowChange, Run, Timing, Transaction},
    model::{Check, Fields, Model, Org, Role},
    world::World,
};

/// A record that pays nothing yet.
pub(super) struct Debt {
    payer: Org,
    /// The edit that pays it.
    settlement: Row,
}

impl Generator {
    pub(super) fn create_ring(&mut self, _: &World, model: &Model) -> Option<Action> {
        let name = self.one_of(["payment", "payment", "trade"]);
        let record_type = model.definitions.types.get(name).filter(|_| self.debts.is_empty())?;
        let has_states = record_type.keyed.states.is_some();
        if has_states && record_type.step("open", "done").is_none() {
            return None;
        }
        let common = self
            .timely_content(name, model)?
            .with("note", format!("ring {}", self.number()))
            .with("fee", 0);
        let mut members: Vec<_> = model.hosts.keys().copied().collect();
        self.random.shuffle(&mut members);
        members.truncate(self.one_of([2, 3, 3]));

        // The netting of a ring must not cover a payment that follows it.
        let mut receivers = members.clone();
        receivers.rotate_left(1);
        if self.chance(25) {
            members.push(self.pick(members.clone())?);
            receivers.push(self.organisation(model));
        }

        let usual = if record_type.checks.contains(&Check::SmallAmount) { 90 } else { 400 };
        let mut creations = Vec::new();
        for (payer, receiver) in members.into_iter().zip(receivers) {
            let discount = if self.chance(15) { self.one_of([1, 5, 80]) } else { 0 };
            let owed = amount_fields(usual - discount, record_type);
            let first = if has_states {
                owed.clone().with("status", "open")
            } else {
                amount_fields(0, record_type)
            };
            let last = if has_states { Fields::default().with("status", "done") } else { owed };
            let record = model.name_of(
                name,
                &Fields::default().with("id", format!("N{}", self.number())),
                payer,
            )?;
            let fields =
                common.merged(&first.0).with("from", payer.as_str()).with("to", receiver.as_str());
            let creation = Row { record: record.clone(), change: RowChange::Create(fields) };
            creations
                .push(Action::Submit(Transaction::new(payer.member(Role::Admin), creation.into())));
            self.debts
                .push(Debt { payer, settlement: Row { record, change: RowChange::Set(last) } });
        }
        self.plan(creations)
    }

    /// With a run, with one public transaction, or with one private transaction of each payer.
    pub(super) fn settle_ring(&mut self, _: &World, model: &Model) -> Option<Action> {
        if self.debts.is_empty() || (self.rules < 5 && self.chance(98)) {
            return None;
        }
        let debts = std::mem::take(&mut self.debts);
        let records = debts
            .iter()
            .map(|debt| model.record(&debt.settlement.record))
            .collect::<Option<Vec<_>>>()?;
        let record_type = records[0].name.record_type.clone();
        let content = &records[0].current().content;
        let keeper = model.definitions.keeper_of(&record_type);
        let author = keeper.unwrap_or(debts[0].payer).member(Role::Admin);
        let step = records[0].type_in(&model.definitions).step("open", "done");
        let may_run = step
            .and_then(|step| step.policy.as_ref())
            .is_some_and(|policy| policy.is_met(&[author], content));
        if may_run && self.chance(50) {
            let only = [("note".into(), content.text("/note")?.into())].into();
            let killed_after = self.kill();
            return Some(Action::Run(Run {
                only,
                consent: true,
                killed_after,
                ..Run::new(author, &record_type, "done")
            }));
        }
        if keeper.is_none() {
            let rows = debts.into_iter().map(|debt| debt.settlement).collect();
            return Some(self.submit(author, Request::Edit { rows, forgeries: vec![] }));
        }
        // Otherwise the next action joins the decision.
        let last = self.chance(60).then_some(debts.len() - 1);
        self.plan(debts.into_iter().enumerate().map(|(position, Debt { payer, settlement })| {
            let timing = if Some(position) == last { Timing::Now } else { Timing::NextBlock };
            Action::Submit(Transaction {
                timing,
                ..Transaction::new(payer.member(Role::Admin), settlement.into())
            })
        }))
    }
}
