//! Shares, purges and losses of private contents, and nodes that abuse their exchange.

use std::collections::BTreeSet;

use super::Generator;
use crate::{
    feature::Feature,
    history::{Action, CustodyAction, CustodyRequest, ItemName, Request, Row, RowChange},
    model::{Fields, ItemKind, Member, Model, Org, Policy, Record, Role},
    world::World,
};

impl Generator {
    fn request_custody(&mut self, author: Member, request: CustodyRequest) -> Option<Action> {
        Some(self.submit(author, Request::Custody(request)))
    }

    /// Prefers those whose revisions have different recipients. It may have ended.
    fn private_record<'a>(&mut self, model: &'a Model) -> Option<&'a Record> {
        let private = || model.records.iter().filter(|record| record.tag.is_some());
        let has_changed = |record: &&Record| {
            let mut custodies = record.revisions.iter().flat_map(|revision| &revision.private);
            custodies.any(|custody| !custody.leaving.is_empty())
        };
        self.pick(private().filter(has_changed))
            .filter(|_| self.chance(65))
            .or_else(|| self.pick(private()))
    }

    fn item(&mut self, model: &Model) -> Option<ItemName> {
        let memos = model.inventory.items.iter().filter_map(|item| match item.kind {
            ItemKind::Memo { number } => number?.try_into().ok(),
            _ => None,
        });
        if let Some(number) = self.pick(memos).filter(|_| self.chance(20)) {
            return Some(ItemName::Memo(number));
        }
        let found = self.private_record(model)?;
        let record = found.name.clone();
        Some(match self.random.u32(..20) {
            0..2 => ItemName::Secret(record),
            2 => ItemName::Extract { record, party: self.pick(found.holders())? },
            3..10 => ItemName::Revision { record, number: None },
            _ => ItemName::Revision { record, number: self.pick(1..=found.revisions.len()) },
        })
    }

    pub(super) fn memo(&mut self, _: &World, model: &Model) -> Option<Action> {
        let author = self.organisation(model);
        let mut holders: BTreeSet<_> = self.some_of(model.hosts.keys().copied(), 25);
        holders.extend(self.chance(92).then_some(author));
        let hours = self.sometimes(Feature::Deadlines, 70).then(|| self.one_of([1, 3, 30]));
        let request = CustodyRequest::Memo { number: self.number(), holders, hours };
        let author = self.person(author);
        self.request_custody(author, request)
    }

    pub(super) fn share(&mut self, _: &World, model: &Model) -> Option<Action> {
        let item = self.item(model)?;
        let found = item.find(model)?;
        let author = match self.random.u32(..10) {
            0 => *model.hosts.get(found.holders.last()?)?,
            1 | 2 => *found.recipients.last()?,
            _ => *self.pick(&found.holders)?,
        };
        let outsider =
            self.pick(model.hosts.keys().copied().filter(|member| !found.holders.contains(member)));
        let with = outsider.filter(|_| self.chance(92)).unwrap_or_else(|| self.organisation(model));
        let author = self.person(author);
        self.request_custody(author, CustodyRequest::Share { item, with })
    }

    /// Purges differ only once holders have changed.
    pub(super) fn change_holder(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, row) = self.holder_change(model)?;
        Some(self.submit(author.member(Role::Admin), row.into()))
    }

    fn holder_change(&mut self, model: &Model) -> Option<(Org, Row)> {
        let record = self.record(model, |record| record.tag.is_some())?;
        let rules = &record.type_in(&model.definitions).keyed;
        let fields =
            rules.private.as_ref()?.holders.iter().filter_map(|entry| entry.strip_prefix('/'));
        let field =
            self.pick(fields.filter(|field| rules.fixed.iter().all(|fixed| fixed != field)))?;
        let change = RowChange::Set(Fields::default().with(field, self.value(field, model)));
        Some((self.pick(record.holders())?, Row { record: record.name.clone(), change }))
    }

    pub(super) fn forge_private_edit(&mut self, _: &World, model: &Model) -> Option<Action> {
        let (author, mut row) =
            if self.chance(35) { self.holder_change(model)? } else { self.row(model)? };
        model.definitions.types.get(&row.record.record_type)?.keyed.private.as_ref()?;
        if matches!(row.change, RowChange::Set(_)) && self.chance(15) {
            row.change = RowChange::Cancel;
        }
        Some(Action::Custody(CustodyAction::ForgeEdit { author: author.member(Role::Admin), row }))
    }

    pub(super) fn forge_custody(&mut self, _: &World, model: &Model) -> Option<Action> {
        Some(Action::Custody(CustodyAction::ForgeChanges(self.item(model)?)))
    }

    pub(super) fn purge(&mut self, _: &World, model: &Model) -> Option<Action> {
        let record = self.private_record(model).filter(|record| !record.is_purged())?;
        let author = self.pick(record.holders())?.member(Role::Admin);
        Some(self.submit(author, Request::Purge(record.name.clone())))
    }

    /// Any content, in the name of any holders.
    pub(super) fn purge_item(&mut self, _: &World, model: &Model) -> Option<Action> {
        let item = self.item(model)?;
        let found = item.find(model).filter(|found| found.erased != Org::ALL || self.chance(15))?;
        let remaining =
            found.holders.iter().copied().filter(|holder| !found.erased.contains(holder));
        let holders: BTreeSet<_> = match self.random.u32(..10) {
            0 => self.some_of(Org::ALL, 50),
            1 | 2 => self.some_of(remaining, 50),
            3 | 4 => model.records[found.record()?].holders().into_iter().collect(),
            _ => remaining.collect(),
        };
        let author = if self.chance(90) { *self.pick(&holders)? } else { self.organisation(model) };
        let author = self.person(author);
        self.request_custody(author, CustodyRequest::Purge { item, holders })
    }

    pub(super) fn purge_policy(&mut self, _: &World, model: &Model) -> Option<Action> {
        let organisation = self.founder(model)?;
        if model.inventory.agreements.purge_policy.is_none() || self.chance(12) {
            let policy = Policy::Member(organisation.member(self.one_of([
                Role::Submitter,
                Role::Admin,
                Role::Peer,
                Role::Peer,
            ])));
            return self.govern(Request::Custody(CustodyRequest::SetPurgePolicy(policy)), model);
        }
        let author = if self.chance(90) { organisation } else { self.founder(model)? };
        let request = CustodyRequest::AcceptPurgePolicy { organisation, accepts: self.chance(85) };
        self.request_custody(author.member(Role::Admin), request)
    }

    pub(super) fn lose(&mut self, _: &World, model: &Model) -> Option<Action> {
        let mut items = vec![self.item(model)?];
        if self.chance(50) {
            let found = self.private_record(model)?;
            let record = || found.name.clone();
            let revisions = (1..=found.revisions.len())
                .map(|number| ItemName::Revision { record: record(), number: Some(number) });
            let extracts = found
                .holders()
                .into_iter()
                .map(|party| ItemName::Extract { record: record(), party });
            items = [self.some_of::<_, Vec<_>>(revisions, 90), self.some_of(extracts, 30)].concat();
        }
        let percent = self.one_of([50, 80, 100, 100]);
        Some(Action::Custody(CustodyAction::Lose {
            items,
            nodes: self.some_of(Org::FOUNDERS, percent),
        }))
    }

    /// A node that lacks something is more likely restored.
    pub(super) fn archive(&mut self, world: &World, model: &Model) -> Option<Action> {
        let organisation = self.founder(model).filter(|_| !model.inventory.items.is_empty())?;
        let is_whole = world.network.nodes[&organisation.name()].vault.lacking().is_empty();
        let archives = self.chance(if is_whole { 75 } else { 20 });
        Some(if archives { Action::Archive(organisation) } else { Action::Restore(organisation) })
    }

    /// An organisation writes a record off, loses its index as well, or enters the record again.
    pub(super) fn react_to_loss(&mut self, world: &World, model: &Model) -> Option<Action> {
        let member = self.organisation(model);
        let lost = self.pick(world.network.node_of(&member.name()).ok()?.vault.lacking())?;
        if self.chance(20) {
            return Some(Action::Custody(CustodyAction::WriteOff(member)));
        }
        let item =
            &model.inventory.items[*model.inventory.positions.get(&lost.record.to_string())?];
        let record = &model.records[item.record()?];
        if self.chance(25) {
            return Some(Action::Wipe(*model.hosts.get(&record.owner)?));
        }
        let mut fields = record.revisions[0].content.clone();
        let other = if fields.party("/to") == Some(record.owner) { "from" } else { "to" };
        fields = fields.with(other, self.value(other, model));
        let row = Row { record: record.name.clone(), change: RowChange::Create(fields) };
        Some(self.submit(record.owner.member(Role::Admin), row.into()))
    }

    pub(super) fn abuse_exchange(&mut self, world: &World, model: &Model) -> Option<Action> {
        let node = *self.pick(&model.dishonest).filter(|_| !model.inventory.items.is_empty())?;
        let withholds = world.network.nodes[&node.name()].sends_contents;
        Some(Action::Custody(match self.random.u32(..4) {
            _ if !withholds => CustodyAction::Withhold { node, withholds },
            0 => CustodyAction::Withhold { node, withholds },
            1 => CustodyAction::AskForAll(node),
            _ => CustodyAction::Flood(self.founder(model)?),
        }))
    }
}
