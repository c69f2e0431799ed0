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
    is_in_ring: bool,
    /// The edit that pays it.
    settlement: Row,
}

struct Claim {
    payer: Org,
    receiver: Org,
    amount: i64,
    is_in_ring: bool,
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
        if self.chance(60) {
            members.sort_by_key(|member| !model.balances.has_funds(*member));
        }
        members.truncate(self.one_of([2, 3, 3]));

        let usual = if record_type.checks.contains(&Check::SmallAmount) { 90 } else { 400 };
        let mut creations = Vec::new();
        for Claim { payer, receiver, amount, is_in_ring } in self.claims(&members, usual, model) {
            let owed = amount_fields(amount, record_type);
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
            let mut fields =
                common.merged(&first.0).with("from", payer.as_str()).with("to", receiver.as_str());
            if !is_in_ring {
                fields = fields.with("note", "after the ring");
            }

            let creation = Row { record: record.clone(), change: RowChange::Create(fields) };
            creations
                .push(Action::Submit(Transaction::new(payer.member(Role::Admin), creation.into())));
            self.debts.push(Debt {
                payer,
                is_in_ring,
                settlement: Row { record, change: RowChange::Set(last) },
            });
        }
        self.plan(creations)
    }

    fn claims(&mut self, members: &[Org], usual: i64, model: &Model) -> Vec<Claim> {
        let mut claims = Vec::new();
        for (&payer, &receiver) in members.iter().zip(members.iter().cycle().skip(1)) {
            let discount = if self.chance(15) { self.one_of([1, 5, 80]) } else { 0 };
            claims.push(Claim { payer, receiver, amount: usual - discount, is_in_ring: true });
        }

        // A payment follows the ring. It spends what its payer has gained there, or much more.
        if self.chance(45) {
            claims[0].amount = usual - 2;
            let receiver = self.organisation(model);
            let amount = self.one_of([2, 2, usual]);
            claims.push(Claim { payer: members[0], receiver, amount, is_in_ring: false });
        }
        claims
    }

    /// With a run, with one public transaction, or with one private transaction of each payer.
    pub(super) fn settle_ring(&mut self, _: &World, model: &Model) -> Option<Action> {
        if self.debts.is_empty() {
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
        if may_run && self.chance(70) {
            let only = [("note".into(), content.text("/note")?.into())].into();
            let run = Run { only, consent: true, ..Run::new(author, &record_type, "done") };
            let Some(last) = debts.iter().find(|debt| !debt.is_in_ring) else {
                return Some(Action::Run(Run { killed_after: self.kill(), ..run }));
            };

            // A killed run leaves its group waiting, so the next payment joins its decision.
            let run = Run { killed_after: Some(debts.len() - 1), ..run };
            let payment = Transaction::new(author, last.settlement.clone().into());
            return self.plan([Action::Run(run), Action::Submit(payment)]);
        }
        if keeper.is_none() {
            let rows = debts.into_iter().map(|debt| debt.settlement).collect();
            return Some(self.submit(author, Request::Edit { rows, forgeries: vec![] }));
        }
        // Otherwise the next action joins the decision.
        let last = self.chance(60).then_some(debts.len() - 1);
        self.plan(debts.into_iter().enumerate().map(
            |(position, Debt { payer, settlement, .. })| {
                let timing = if Some(position) == last { Timing::Now } else { Timing::NextBlock };
                Action::Submit(Transaction {
                    timing,
                    ..Transaction::new(payer.member(Role::Admin), settlement.into())
                })
            },
        ))
    }
}
