//! What a majority does. It needs no dishonest node for any of it.

use minidlt_protocol::types::RulesVersion;

use super::{
    Generator,
    definitions::{STATES, strings},
};
use crate::{
    feature::Feature,
    history::{Action, Request, TypeChange},
    model::{Model, Org, Role},
    world::{World, convert},
};

impl Generator {
    pub(super) fn govern(&mut self, request: Request, model: &Model) -> Option<Action> {
        let author = self.founder(model)?.member(Role::Admin);
        Some(self.submit(author, request))
    }

    /// One that is still a member.
    pub(super) fn founder(&mut self, model: &Model) -> Option<Org> {
        self.pick(Org::FOUNDERS.into_iter().filter(|founder| model.is_member(*founder)))
    }

    pub(super) fn change_type(&mut self, _: &World, model: &Model) -> Option<Action> {
        if let Some((name, _)) =
            model.definitions.types.iter().find(|(_, record_type)| record_type.is_suspended())
        {
            let changes = vec![TypeChange::Standing("active".into())];
            return self.govern(Request::ChangeType { name: name.clone(), changes }, model);
        }
        let name = self.record(model, |_| true)?.name.record_type.clone();
        let count = self.one_of([1, 1, 2]);
        let changes = (0..100).filter_map(|_| self.type_change(&name, model)).take(count).collect();
        self.govern(Request::ChangeType { name, changes }, model)
    }

    fn type_change(&mut self, name: &str, model: &Model) -> Option<TypeChange> {
        let record_type = &model.definitions.types[name];
        let policy = self.chance(80).then(|| self.policy(record_type));
        let step = self.pick(record_type.steps());
        Some(match self.random.u32(..40) {
            0 => TypeChange::Order(self.some_of(strings(["to", "amount", "from"]), 70)),
            1 => TypeChange::Title(format!("title {}", self.number())),
            2 => TypeChange::Required(self.some_of(strings(["note"]), 70)),
            3 => TypeChange::Policy(policy),
            4..9 => TypeChange::Amend(policy),
            9 => TypeChange::Cancel(policy),
            10..13 => TypeChange::Fixed(self.fixed_fields()),
            13 => TypeChange::Indexes(self.some_of(strings(["from", "to"]), 50)),
            15..18 => TypeChange::Checks(self.type_checks(record_type)),
            18 => TypeChange::NoStep { from: step?.from.clone(), to: step?.to.clone() },
            14 | 19 => TypeChange::Standing("suspended".into()),
            20..24 if self.has(Feature::Privacy) => {
                let readers: Vec<_> = self.some_of(model.hosts.keys().copied(), 25);
                TypeChange::Private(
                    self.chance(90)
                        .then(|| self.privacy(model.definitions.keeper_of(name), &readers)),
                )
            }
            24 => {
                TypeChange::Moves(self.pick(model.definitions.types.values())?.keyed.moves.clone())
            }
            25 if self.chance(30) => TypeChange::Common(!record_type.keyed.common),
            25 => TypeChange::Posted(strings(["done", self.one_of(["open", "void"])])),
            26..30 => {
                let from = step?.from.as_str();
                let to = self.pick(STATES.into_iter().filter(|state| *state != from))?;
                TypeChange::Step(self.step(from, to, record_type))
            }
            _ => TypeChange::Step(self.step(&step?.from, &step?.to, record_type)),
        })
    }

    pub(super) fn accept_type(&mut self, world: &World, model: &Model) -> Option<Action> {
        let name = self.pick(model.definitions.types.keys())?.clone();
        let privacy = world.network.chain.registry.privacy(&convert(&name).ok()?)?;
        let is_awaited = |member: &&Org| {
            privacy.accepted.keys().any(|entry| privacy.awaits(entry, &member.name()))
        };
        let author = self.pick(model.hosts.keys().filter(is_awaited))?.member(Role::Admin);
        Some(self.submit(author, Request::AcceptType { name }))
    }

    pub(super) fn set_issuer(&mut self, _: &World, model: &Model) -> Option<Action> {
        let book = self.pick(model.definitions.books.keys())?.clone();
        let issue = self.issuer();
        self.govern(Request::SetIssuer { book, issue }, model)
    }

    /// The shop joins early, and moves now and then.
    pub(super) fn host(&mut self, _: &World, model: &Model) -> Option<Action> {
        let host =
            self.founder(model).filter(|_| !model.is_member(Org::Shop) || self.chance(12))?;

        let mut request = Request::Host(host);
        if !model.is_member(Org::Shop) && self.chance(50) {
            request = Request::Accepting(request.into());
        }
        Some(self.submit(host.member(Role::Admin), request))
    }

    /// At most one founder, or little could happen afterwards.
    pub(super) fn remove(&mut self, _: &World, model: &Model) -> Option<Action> {
        let is_time = model.records.len() > 8
            && Org::FOUNDERS.iter().all(|founder| model.is_member(*founder));
        let member = self.founder(model).filter(|_| is_time)?;
        self.govern(Request::Remove(member), model)
    }

    /// Mostly while amounts are reserved and proposals wait.
    pub(super) fn adopt_rules(&mut self, world: &World, model: &Model) -> Option<Action> {
        let version = self.pick(model.rules + 1..=RulesVersion::LATEST.get())?;
        let has_reservation = model.balances.0.values().any(|balance| balance.reserved > 0);
        let has_proposal =
            world.proposals.values().next_back().is_some_and(|last| !world.is_committed(&last.id));
        let percent = 15 + 50 * u32::from(has_reservation) + 25 * u32::from(has_proposal);

        self.govern(Request::AdoptRules(version), model).filter(|_| self.chance(percent))
    }
}
