//! Users and nodes.

use minidlt_protocol::registry::Registry;
use serde_json::json;

use super::{Generator, admin, change};
use crate::{
    history::{Action, Command, Commands, Delivery},
    model::{Member, Model, Org},
    world::World,
};

const STANDINGS: [&str; 3] = ["active", "suspended", "revoked"];

impl Generator {
    pub(super) fn user_command(&mut self, founder: Org, registry: &Registry) -> Option<Command> {
        let role = self.one_of([
            "userinvoker",
            "userinvoker",
            "auditor",
            "admin",
            "nodeinvoker",
            "treasurer",
        ]);
        let roles = self.one_of([vec![role], vec![role, "submitter"]]);
        let gateways = [format!("node@{founder}")];
        let added = self.pick(registry.users.keys().filter(|user| Member::of(user).is_none()));
        // The last admin of the newcomer can hardly be changed.
        let added = added.filter(|user| user.name.as_str() != "admin" || self.chance(25));
        let clerk = format!("clerk@{founder}");
        Some(match (self.random.u32(..10), added) {
            (0 | 1, _) => {
                let user = self.one_of([clerk, admin(founder)]);
                self.rotate_key(&user)
            }
            (2, _) => set_standing(&clerk, founder, "suspended"),
            (4.., Some(user)) => {
                let options = json!({
                    "roles": roles,
                    "gateways": gateways,
                    "public_key": self.new_key(),
                    "standing": self.one_of(STANDINGS),
                });
                let content =
                    json!({"user": user.to_string(), "revision": self.revision_of("user", user)});
                let author =
                    if self.chance(30) { user.to_string() } else { admin(&user.organisation) };
                change(author, "change_user", self.with_options(content, options, 55))
            }
            _ => {
                let user = format!(
                    "{}@{founder}",
                    if self.chance(10) { self.one_of(["node", "clerk"]) } else { "deputy" }
                );
                let key = if self.chance(50) { self.new_key() } else { format!("$key {user}") };
                change(
                    admin(founder),
                    "enrol_user",
                    json!({"user": user, "public_key": key, "roles": roles, "gateways": gateways}),
                )
            }
        })
    }

    pub(super) fn rotate_key(&mut self, user: &str) -> Command {
        change(
            user,
            "change_user",
            json!({
                "user": user,
                "revision": self.revision_of("user", user),
                "public_key": self.new_key(),
            }),
        )
    }

    /// Soon after a suspension, or much would be refused. Until then, the clerk may try to sign.
    pub(crate) fn resume_clerk(&mut self, world: &World, model: &Model) -> Option<Action> {
        let mut users = world
            .network
            .chain
            .registry
            .users
            .iter()
            .filter(|(_, user)| !user.standing.is_active());
        let clerk = users.find_map(|(user, _)| {
            Member::of(user).filter(|clerk| model.is_member(clerk.organisation))
        })?;
        let mut command = set_standing(&clerk.to_string(), clerk.organisation, "active");
        if self.chance(25) {
            command = Command::new(clerk, json!({"record": {"contents": [{"amount": 1}]}}));
        }
        Some(Action::Commands(Commands { commands: vec![command], delivery: Delivery::OneBlock }))
    }

    /// Further nodes exist only on the ledger, and sign only certificates of blocks.
    pub(super) fn node_command(&mut self, founder: Org, registry: &Registry) -> Option<Command> {
        let roles = self.one_of([&["peer"][..], &["orderer"], &["peer", "orderer"]]);
        let address = format!("host{}.invalid:3402", self.number());
        let added = self
            .pick(registry.nodes.values().filter(|node| Member::of(&node.identity()).is_none()));
        Some(match (self.random.u32(..10), added) {
            (..3, _) => {
                let node = format!("node@{founder}");
                let content = json!({
                    "node": node,
                    "revision": self.revision_of("node", &node),
                    "public_key": self.new_key(),
                });
                let options = json!({"former_key": {"until": "$tomorrow"}, "address": address});
                change(admin(founder), "change_node", self.with_options(content, options, 60))
            }
            (_, Some(node)) => {
                let name = node.identity().to_string();
                let mut content =
                    json!({"node": name, "revision": self.revision_of("node", &name)});
                if self.chance(if node.candidate { 80 } else { 15 }) {
                    content["roles"] = json!(["peer", "orderer"]);
                    return Some(change(name, "change_node", content));
                }
                let options = json!({"roles": roles, "standing": self.one_of(STANDINGS)});
                change(
                    admin(&node.organisation),
                    "change_node",
                    self.with_options(content, options, 70),
                )
            }
            _ => {
                let node = format!("spare@{founder}");
                change(
                    admin(founder),
                    "enrol_node",
                    json!({
                        "node": node,
                        "public_key": self.new_key(),
                        "roles": roles,
                        "address": address,
                    }),
                )
            }
        })
    }

    /// Sometimes the accuser has made the second statement itself.
    pub(super) fn evidence(&mut self, founder: Org, _: &Registry) -> Option<Command> {
        let accused = format!("node@{}", self.one_of(Org::FOUNDERS));
        let second_signer = if self.chance(15) { admin(founder) } else { accused.clone() };
        let phase = self.one_of([Some("prevote"), Some("precommit"), None]);
        let statement = |digit: &str, signer: &str| {
            let block = digit.repeat(64);
            let signature = format!("$key {signer}");
            match phase {
                Some(phase) => json!({
                    "voter": accused, "signature": signature,
                    "vote": {"phase": phase, "height": "$height", "round": 1, "block": block},
                }),
                None => json!({
                    "proposer": accused, "signature": signature,
                    "proposal": {"height": "$height", "round": 1, "polka_round": 0, "block": block},
                }),
            }
        };
        let kind = if phase.is_some() { "votes" } else { "proposals" };
        let second = statement(if self.chance(8) { "1" } else { "2" }, &second_signer);
        let evidence =
            json!({"evidence": {kind: {"first": statement("1", &accused), "second": second}}});
        Some(Command::new(format!("node@{founder}"), evidence))
    }
}

fn set_standing(user: &str, organisation: Org, standing: &str) -> Command {
    let revision = format!("$revision user/{user}");
    change(
        admin(organisation),
        "change_user",
        json!({"user": user, "revision": revision, "standing": standing}),
    )
}
