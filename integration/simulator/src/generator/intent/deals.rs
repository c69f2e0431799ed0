//! Deals that are written privately. Then somebody forgets their holders, or a member who never asked
//! for them wants to publish its own.

use super::DEAL;
use crate::{
    feature::Feature,
    generator::Generator,
    history::{Action, Flags, Load, RecordChange, SingleEdit},
    model::{Fields, Model, Org},
    world::World,
};

impl Generator {
    pub(in crate::generator) fn repeat_deal(
        &mut self,
        world: &World,
        model: &Model,
    ) -> Option<Action> {
        let author = self.organisation(model);
        let partner = self.pick(model.hosts.keys().copied().filter(|other| *other != author))?;
        if self.chance(20) {
            return self.send_unasked_deal(author, partner);
        }
        let content = self.deal_content(author, partner);

        let private = Flags { holders: [partner].into(), ..Flags::default() };
        let mut actions = vec![self.write_deal(author, vec![content.clone()], private)];

        let repeater = self.one_of([author, author, partner]);
        let mut rows = vec![content];
        if self.chance(20) {
            rows[0] = rows[0].clone().with("amount", self.random.u32(16..30));
        }
        if self.chance(25) {
            rows.push(self.deal_content(author, partner));
            self.random.shuffle(&mut rows);
            rows.truncate(self.one_of([1, 2]));
        }

        let mut flags =
            Flags { force: self.chance(25), public_only: self.chance(20), ..Flags::default() };
        if self.chance(25) {
            flags.gateway = self.founder(model);
        }
        let has_gateway = flags.gateway.is_some();
        let repetition = self.write_deal(repeater, rows, flags);

        let own_node = *model.hosts.get(&repeater)?;
        let other_node = *model.hosts.get(if repeater == author { &partner } else { &author })?;
        let may_stop =
            self.has(Feature::Outages) && world.network.nodes.values().all(|node| node.is_running);

        if may_stop && has_gateway && self.chance(50) {
            actions.extend([Action::Stop(own_node), repetition, Action::Start(own_node)]);
        } else if may_stop && self.sometimes(Feature::Losses, 50) {
            actions.extend([Action::Stop(other_node), Action::Wipe(own_node)]);
            actions.extend([repetition, Action::Start(other_node)]);
        } else {
            actions.push(repetition);
        }
        self.plan(actions)
    }

    /// A stranger sends a member a private deal that needs none of its users, perhaps with the key
    /// of the member's next public one.
    fn send_unasked_deal(&mut self, stranger: Org, member: Org) -> Option<Action> {
        let row = self.deal_content(member, member);
        let mut unasked = self.deal_content(stranger, stranger);
        if self.chance(50) {
            unasked = unasked.with("id", row.text("/id")?);
        }

        let private = Flags { holders: [member].into(), ..Flags::default() };
        let public = Flags { public_only: self.chance(50), ..Flags::default() };
        let actions = vec![
            self.write_deal(stranger, vec![unasked], private),
            self.write_deal(member, vec![row], public),
        ];
        self.plan(actions)
    }

    fn deal_content(&mut self, from: Org, to: Org) -> Fields {
        Fields::default()
            .with("id", format!("D{}", self.number()))
            .with("from", from.as_str())
            .with("to", to.as_str())
            .with("amount", self.random.u32(1..=15))
    }

    /// Loads the rows, or has a library create the first one.
    fn write_deal(&mut self, writer: Org, mut rows: Vec<Fields>, flags: Flags) -> Action {
        let author = self.person(writer);
        if self.chance(25) {
            let change = RecordChange::Create { record_type: DEAL.into(), content: rows.remove(0) };
            let is_listed = self.chance(50);
            return Action::SingleEdit(SingleEdit { author, change, flags, is_listed });
        }

        Action::Load(Load {
            amend: self.chance(30),
            propose: self.chance(90),
            approved: self.chance(55),
            flags,
            ..Load::new(author, DEAL, rows)
        })
    }
}
