//! Invalid shares and purges of a committed content.

use minidlt_logic::{intake::Arrival, stores::LedgerStore as _};
use minidlt_protocol::transaction::Operation;
use minidlt_sandbox::{Draft, Error, Result};
use serde::Serialize;
use serde_json::json;

use super::Trial;
use crate::{
    model::{Item, ItemKind, Member, Org, Role},
    world::convert,
};

impl Trial<'_> {
    pub(super) fn forge_changes(&mut self, item: &Item) -> Result<()> {
        let model = self.model;
        let (holders, outsiders): (Vec<Org>, Vec<Org>) =
            model.hosts.keys().partition(|it| item.holders.contains(it));
        let Some(author) = holders.first().map(|holder| holder.member(Role::Admin)) else {
            return Ok(());
        };
        if matches!(item.kind, ItemKind::Secret { .. }) {
            self.show_validators("the purge of a secret", author, purge(&item.id, &item.holders)?)?;
            return self.repeat_secret(author, item);
        }
        if let Some(record) = item.record().map(|record| &model.records[record])
            && !record.is_purged()
            && model.definitions.keeper_of(&record.name.record_type).is_some()
            && record.current().private.as_ref().is_some_and(|current| current.id != item.id)
        {
            let flaw = "a purge that names an old revision with moves";
            let draft = purge(&item.id, record.holders())?;
            self.show_holders(flaw, author, draft.clone(), &convert::<Vec<_>>(record.holders())?)?;
            self.show_validators(flaw, author, draft)?;
        }
        self.show_validators(
            "a share with a holder",
            author,
            share(item, &item.root, author.organisation)?,
        )?;
        let Some(&outsider) = outsiders.first() else { return Ok(()) };
        self.show_validators(
            "a share with a false root",
            author,
            share(item, &item.id, outsider)?,
        )?;
        let draft = share(item, &item.root, outsider)?;
        self.show_validators(
            "a share by an outsider",
            outsider.member(Role::Admin),
            draft.clone(),
        )?;
        self.attempt(|trial| {
            trial.show_as_excluded("a share", author.organisation, draft.clone())
        })?;
        self.share_elsewhere(author, draft)
    }

    /// Only its author's node knows whether that person may read the record.
    fn share_elsewhere(&mut self, author: Member, share: Draft) -> Result<()> {
        let submission = self.sign(author, share)?;
        let share = self.world.network.verify(&submission)?;
        let host = self.model.hosts[&author.organisation];
        for other in Org::FOUNDERS.into_iter().filter(|other| *other != host) {
            let network = &self.world.network;
            if let Some(node) = network.nodes.get(&other.name()).filter(|node| node.is_honest) {
                let arrival = Arrival { transaction: share.clone(), contents: None };
                let result = node.admit(&share.author, arrival, &network.chain, network.now);
                self.require_refusal(
                    result,
                    format!("{other} is the gateway of a share by {author}"),
                )?;
            }
        }
        Ok(())
    }

    /// Clients carry on only after this very refusal.
    fn repeat_secret(&mut self, author: Member, item: &Item) -> Result<()> {
        let id = item.content_id()?.record;
        let Some(committed) = self.world.network.chain.private_record(&id)? else { return Ok(()) };
        let mut secret = committed.record;
        secret.root = id;
        match self.force(author, Operation::revising(vec![], vec![secret]).into())? {
            Err(Error::Refusal(objection)) if objection.kind == "secret-exists" => {}
            other => self.overlooked.push(format!("a second secret gives {other:?}")),
        }
        Ok(())
    }
}

fn share(item: &Item, root: &str, with: Org) -> Result<Draft> {
    convert::<Operation>(
        json!({"custody": {"share": {"record": item.id, "root": root, "with": with}}}),
    )
    .map(Draft::from)
}

pub(super) fn purge(id: impl Serialize, holders: impl Serialize) -> Result<Draft> {
    convert::<Operation>(json!({"custody": {"purge": {"record": id, "holders": holders}}}))
        .map(Draft::from)
}
