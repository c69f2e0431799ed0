//! Commands that can be misunderstood, and the two types in which that is likely.
//!
//! One person can take each step of a `bill`, so runs get far. A `deal` is not private by its type,
//! so each load says who gets it.

mod deals;
mod edits;
mod runs;
mod tables;
mod types;

use super::{
    Generator,
    definitions::{BILL, DEAL},
    edits::next_steps,
};
use crate::{
    history::{Action, Load, Row, RowChange, Transaction},
    model::{Fields, Member, Model, Org, Record, RecordName, Role, Step},
    world::World,
};

impl Generator {
    /// Mostly the creditor sends a bill. Sometimes all agree at once, and it is paid.
    pub(super) fn send_bill(&mut self, _: &World, model: &Model) -> Option<Action> {
        let content = self.bill_content(model)?;
        let author = content.party(self.one_of(["/to", "/to", "/to", "/from"]))?;
        let name = model.name_of(BILL, &content, author)?;

        let load = Load::new(self.person(author), BILL, vec![content]);
        let mut actions = vec![Action::Load(Load { previewed: self.chance(30), ..load })];
        if self.chance(35) {
            for state in ["held", "done"] {
                actions.push(agreed_change(author, &name, state_change(state)));
            }
        }
        self.plan(actions)
    }

    fn bill_content(&mut self, model: &Model) -> Option<Fields> {
        let mut content = self.timely_content(BILL, model)?;
        content.0.remove("day");
        content = content.with("id", format!("B{}", self.number())).with("status", "open");

        let bill = model.definitions.types.get(BILL)?;
        if bill.party_fields().contains("agent") && self.chance(70) {
            let agent =
                self.pick(content.party("/to").into_iter().chain(model.hosts.keys().copied()))?;
            content = content.with("agent", agent.as_str());
        }
        if bill.term_fields().contains("day") {
            content = content.with("day", self.day(0));
        }
        Some(content)
    }

    /// Returns a bill, or sometimes a record of any type.
    fn subject<'a>(
        &mut self,
        model: &'a Model,
        is_wanted: impl Fn(&Record) -> bool,
    ) -> Option<&'a Record> {
        let may_be_any = self.chance(20);
        self.record(model, |record| {
            (may_be_any || record.name.record_type == BILL) && is_wanted(record)
        })
    }

    fn next_step<'a>(&mut self, record: &Record, model: &'a Model) -> Option<&'a Step> {
        self.pick(next_steps(record, model))
    }

    /// Returns the admin of an organisation that a step's policy names, or else of the payer.
    fn taker_of(&mut self, step: &Step, record: &Record) -> Member {
        let content = &record.current().content;
        let named = self.pick(step.policy.iter().flat_map(|policy| policy.members(content)));

        let organisation = named.map(|member| member.organisation).or(content.party("/from"));
        organisation.unwrap_or(record.owner).member(Role::Admin)
    }
}

fn state_change(state: &str) -> RowChange {
    RowChange::Set(Fields::default().with("status", state))
}

/// Returns an edit that all sign who are asked.
fn agreed_change(author: Org, record: &RecordName, change: RowChange) -> Action {
    let row = Row { record: record.clone(), change };
    Action::Submit(Transaction::new(author.member(Role::Admin), row.into()))
}
