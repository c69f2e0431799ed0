//! Something is accepted, its subject changes, and the old acceptance is used.

use super::Generator;
use crate::{
    history::{Action, CustodyRequest, ItemName, Request, Transaction, TypeChange},
    model::{Member, Model, Org, Policy, Privacy, Role},
    world::World,
};

impl Generator {
    /// The holders of a record accept a further party. The type drops it, and then adds it again,
    /// perhaps in another list.
    pub(super) fn add_party_again(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.record(model, |record| record.tag.is_some())?;
        let name = &record.name.record_type;
        let narrow = model.definitions.types[name].keyed.private.as_ref()?;
        let newcomer = self.newcomer(narrow, model)?;

        let author = self.founder(model)?.member(Role::Admin);
        let change = |privacy| {
            let changes = vec![TypeChange::Private(Some(privacy))];
            at_once(author, Request::ChangeType { name: name.clone(), changes })
        };

        let mut actions = vec![change(self.widened(narrow, newcomer))];
        for holder in record.holders() {
            let acceptance = Request::AcceptType { name: name.clone() };
            actions.push(at_once(holder.member(Role::Admin), acceptance));
        }
        if self.chance(70) {
            actions.push(change(narrow.clone()));
        }
        actions.push(change(self.widened(narrow, newcomer)));

        let fields = self.amendment(record.type_in(&model.definitions), model);
        actions.push(self.upgrade_of(record, fields));
        self.plan(actions)
    }

    /// The holders of a record accept a policy for purges. Another replaces it, and is used.
    pub(super) fn purge_by_later_policy(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.record(model, |record| record.tag.is_some())?;
        let holders = record.holders();
        let author = self.founder(model)?.member(Role::Admin);
        let set_policy = |person| {
            let request = CustodyRequest::SetPurgePolicy(Policy::Member(person));
            at_once(author, Request::Custody(request))
        };

        let mut actions = vec![set_policy(self.founder(model)?.member(Role::Submitter))];
        for &organisation in &holders {
            let acceptance = CustodyRequest::AcceptPurgePolicy { organisation, accepts: true };
            actions.push(at_once(organisation.member(Role::Admin), Request::Custody(acceptance)));
        }

        let purger = self.pick(&holders)?.member(Role::Submitter);
        let item = ItemName::Revision { record: record.name.clone(), number: None };
        let purge = CustodyRequest::Purge { item, holders: holders.into_iter().collect() };
        actions.extend([set_policy(purger), at_once(purger, Request::Custody(purge))]);
        self.plan(actions)
    }

    /// Returns a member that a type does not name.
    pub(super) fn newcomer(&mut self, privacy: &Privacy, model: &Model) -> Option<Org> {
        let is_new = |member: &Org| {
            !privacy.holders.contains(&member.to_string()) && !privacy.readers.contains(member)
        };
        self.pick(model.hosts.keys().copied().filter(is_new))
    }

    pub(super) fn widened(&mut self, privacy: &Privacy, newcomer: Org) -> Privacy {
        let mut privacy = privacy.clone();
        if self.chance(70) {
            privacy.holders.push(newcomer.to_string());
        } else {
            privacy.readers.push(newcomer);
        }
        privacy
    }
}

fn at_once(author: Member, request: Request) -> Action {
    Action::Submit(Transaction::new(author, request))
}
