//! Shares, purges, losses and archives.

use minidlt_protocol::{
    private::{ContentId, PrivateContent, PrivateRecord, Purge},
    transaction::Operation,
    types::Name,
};
use minidlt_sandbox::{Chain, Draft, Error, Node, Result};
use serde_json::json;

use super::{World, absent, names::convert};
use crate::{
    history::{CustodyAction, CustodyRequest, ItemName},
    model::{Item, Member, Model, Org, Role},
};

const PURGE_POLICY: &str = "private.purge";
/// How many true contents a flood has.
const UNWANTED: usize = 12;

impl Item {
    pub fn content_id(&self) -> Result<ContentId> {
        Ok(ContentId { record: convert(&self.id)?, root: convert(&self.root)? })
    }
}

fn find<'a>(item: &ItemName, model: &'a Model) -> Result<&'a Item> {
    item.find(model).ok_or_else(|| absent("content"))
}

impl World {
    pub(super) fn draft_custody(
        &mut self,
        author: Member,
        request: &CustodyRequest,
        model: &Model,
    ) -> Result<Draft> {
        let registry = self.network.chain.registry.clone();
        let purge_policy = registry.policies.get(&convert::<Name>(PURGE_POLICY)?);
        let operation = match request {
            CustodyRequest::Memo { number, holders, hours } => {
                let fields = convert(json!({"memo": number, "note": format!("text {number}")}))?;
                let content = PrivateContent::new(
                    author.identity(),
                    *self.network.next_seed().as_bytes(),
                    fields,
                );
                let mut record =
                    PrivateRecord::new(content.root().map_err(Error::fault)?, convert(holders)?);
                record.until = hours.map(|hours| self.network.now.plus_millis(hours * 3_600_000));
                return Ok(Draft {
                    contents: vec![content],
                    ..Operation::revising(vec![], vec![record]).into()
                });
            }
            CustodyRequest::Share { item, with } => {
                let item = find(item, model)?;
                json!({"custody": {"share": {"record": item.id, "root": item.root, "with": with}}})
            }
            CustodyRequest::Purge { item, holders } => {
                json!({"custody": {"purge": {"record": find(item, model)?.id, "holders": holders}}})
            }
            CustodyRequest::SetPurgePolicy(policy) => {
                let revision = purge_policy.map(|entry| entry.revision);
                json!({
                    "change": {
                        "set_policy": {
                            "name": PURGE_POLICY,
                            "revision": revision,
                            "policy": policy,
                        },
                    },
                })
            }
            CustodyRequest::AcceptPurgePolicy { organisation, accepts } => {
                let admin = organisation.member(Role::Admin).identity();
                let user = registry.users.get(&admin).ok_or_else(|| absent("admin"))?;
                let mut roles = user.roles.clone();
                roles.retain(|role| !Purge::is_accepting(role));
                if let Some(entry) = purge_policy.filter(|_| *accepts) {
                    roles.insert(convert(format!("accepts-purge-{}", entry.revision))?);
                }
                json!({
                    "change": {
                        "change_user": {"user": admin, "revision": user.revision, "roles": roles},
                    },
                })
            }
        };
        Ok(convert::<Operation>(operation)?.into())
    }

    pub(super) fn perform_custody(&mut self, action: &CustodyAction, model: &Model) -> Result<()> {
        match action {
            CustodyAction::Lose { items, nodes } => {
                for item in items.iter().filter_map(|item| item.find(model)) {
                    let id = item.content_id()?;
                    for organisation in nodes {
                        self.network
                            .nodes
                            .entry(organisation.name())
                            .and_modify(|node| node.lose(&id));
                    }
                }
                self.network.catch_up()
            }
            CustodyAction::WriteOff(member) => {
                let lacking = self.network.node_of(&member.name())?.vault.lacking();
                self.maintain(
                    *model.hosts.get(member).ok_or_else(|| absent("member"))?,
                    |node, chain| {
                        let accepted = lacking
                            .iter()
                            .filter(|id| node.write_off(id, &member.name(), chain).is_ok());
                        if accepted.count() > 0 { Ok(()) } else { Err(absent("loss")) }
                    },
                )
            }
            CustodyAction::Withhold { node, withholds } => {
                self.operate(*node, |node| node.sends_contents = !withholds)
            }
            // Its checker does that.
            CustodyAction::AskForAll(_)
            | CustodyAction::ForgeEdit { .. }
            | CustodyAction::ForgeChanges(_) => Ok(()),
            CustodyAction::Flood(node) => self.flood(*node, model),
        }
    }

    fn flood(&mut self, victim: Org, model: &Model) -> Result<()> {
        let vault = &self.network.node_of(&victim.name())?.vault;
        let mut offers = Vec::new();
        let recent = model.inventory.items.iter().rev().take(UNWANTED).map(Item::content_id);
        for id in recent.chain(vault.lacking().into_iter().map(Ok)) {
            let id = id?;
            let Some(original) = self.network.transcript.get(&id.root) else { continue };
            let mut content = PrivateContent::clone(original);
            if vault.is_lacking(&id) {
                content.record = convert(json!({"id": "forged"}))?;
            }
            offers.push((id.record, content));
        }
        self.maintain(victim, |node, chain| node.receive(offers, chain).map(drop))
    }

    pub(super) fn restore(&mut self, organisation: Org) -> Result<()> {
        let now = self.network.now;
        self.maintain(organisation, |node, chain| node.restore(chain, now))
    }

    pub(super) fn maintain(
        &mut self,
        organisation: Org,
        work: impl FnOnce(&mut Node, &Chain) -> Result<()>,
    ) -> Result<()> {
        work(
            self.network.nodes.get_mut(&organisation.name()).ok_or_else(|| absent("node"))?,
            &self.network.chain,
        )?;
        self.resume()
    }
}
