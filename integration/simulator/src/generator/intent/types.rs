//! Random definitions of bills and deals.

use crate::{
    feature::Feature,
    generator::{Generator, definitions::strings},
    model::{Check, Definitions, Move, Org, Policy, RecordType, Role, States, Step},
};

impl Generator {
    pub(in crate::generator) fn bill_type(
        &mut self,
        cash: &Move,
        readers: &[Org],
        definitions: &Definitions,
    ) -> RecordType {
        let keeper = definitions.books[&cash.book].keeper;
        let operator = keeper.unwrap_or_else(|| self.one_of(Org::FOUNDERS));

        let mut bill = RecordType::default();
        bill.keyed.moves.push(cash.clone());
        if self.chance(30) {
            bill.keyed.moves.push(Move { to: None, amount: "1".into(), ..cash.clone() });
        }

        bill.keyed.states = Some(self.bill_states(operator));
        bill.keyed.common = bill.steps().iter().any(|step| step.is_match) || self.chance(35);
        if self.chance(75) {
            bill.keyed.amend = Some(Policy::Any { any: vec![party("/from"), party("/to")] });
        }

        if keeper.is_some() {
            let mut privacy = self.privacy(keeper, readers);
            privacy.holders.retain(|holder| holder != "/agent");
            if bill.party_fields().contains("agent") {
                privacy.holders.push("/agent".into());
            }
            bill.keyed.private = Some(privacy);
        }
        bill
    }

    /// The payer agrees in `held`, and objects in `void`.
    fn bill_states(&mut self, operator: Org) -> States {
        let operator = Policy::Member(operator.member(Role::Submitter));
        let agent = Policy::Any { any: vec![operator.clone(), party("/agent")] };
        let collector = self.one_of([operator.clone(), party("/to"), agent]);

        let mut agreement = step("open", "held", party("/from"));
        if self.sometimes(Feature::Matching, 80) {
            agreement.is_match = true;
            agreement.policy = None;
        }
        let mut collection = step("held", "done", collector.clone());
        if self.chance(30) {
            collection.checks.push(Check::BeforeDeadline);
        }

        let optional = [
            step("open", "done", collector),
            step("open", "void", party("/from")),
            step("void", "open", party("/to")),
            step("held", "void", operator.clone()),
            step("done", "void", self.one_of([operator.clone(), party("/to"), party("/to")])),
        ];
        let mut steps = vec![agreement, collection];
        steps.extend(self.some_of::<_, Vec<_>>(optional, 75));
        if self.chance(15) {
            steps.push(step("void", "done", operator));
        }

        let mut states = States { first: strings(["open"]), steps, ..States::default() };
        states.posted = strings(["done"]);
        if self.sometimes(Feature::Reservations, 50) {
            states.pending = strings(["held"]);
        }
        states
    }

    pub(in crate::generator) fn deal_type(&mut self) -> RecordType {
        let mut deal = RecordType::default();
        deal.keyed.common = self.chance(50);
        if self.chance(50) {
            deal.policy = Some(party("/to"));
        }
        deal
    }
}

fn party(pointer: &str) -> Policy {
    Policy::Party { organisation_in: pointer.into(), role: Role::Submitter }
}

fn step(from: &str, to: &str, policy: Policy) -> Step {
    Step { from: from.into(), to: to.into(), policy: Some(policy), ..Step::default() }
}
