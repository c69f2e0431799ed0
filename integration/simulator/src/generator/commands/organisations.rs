//! Organisations, their CAs, and the network's policies.

use minidlt_protocol::{
    registry::{Hosting, Registry},
    types::Name,
};
use minidlt_sandbox::Keyring;
use serde_json::{Value, json};

use super::{Generator, admin, change};
use crate::{history::Command, model::Org};

/// It has no records. With its vote, three founders are still a majority.
const NEWCOMER: &str = "Guild";
/// Its recovery key is always one of these.
const RECOVERY_KEYS: [&str; 2] = ["safe", "vault"];

impl Generator {
    pub(super) fn policy_command(&mut self, founder: Org, registry: &Registry) -> Option<Command> {
        let names = ["organisations", "orderers", "policies", "hosted-members"];
        let existing = registry.policies.keys().map(Name::as_str).find(|name| names.contains(name));
        let name = existing.filter(|_| self.chance(80)).unwrap_or_else(|| self.one_of(names));
        let content = json!({
            "name": name,
            "revision": self.revision_of("policy", name),
            "policy": self.founders_policy(),
        });
        Some(change(admin(founder), "set_policy", content))
    }

    /// What a CA is involved in.
    pub(super) fn authority_command(&mut self, founder: Org, _: &Registry) -> Option<Command> {
        let revision = self.revision_of("organisation", founder);
        Some(match self.random.u32(..4) {
            0 => {
                let content = json!({
                    "organisation": founder,
                    "revision": revision,
                    "ca": format!("$ca new {founder}"),
                });
                change(admin(founder), "change_organisation", content)
            }
            1 => {
                let content = json!({
                    "member": format!("{}@{founder}", self.one_of(["clerk", "admin", "node"])),
                });
                let options =
                    json!({"issued_before": "$yesterday", "serials": [self.number().to_string()]});
                change(
                    admin(founder),
                    "revoke_certificates",
                    self.with_options(content, options, 80),
                )
            }
            _ => {
                let request = json!({
                    "network": "$network",
                    "revision": revision,
                    "admin": admin(founder),
                    "public_key": self.new_key(),
                });
                let authority = format!("{}{founder}", if self.chance(20) { "new " } else { "" });
                change(
                    admin(self.one_of(Org::FOUNDERS)),
                    "replace_admin",
                    json!({"request": request, "certificate": authority}),
                )
            }
        })
    }

    pub(super) fn newcomer_command(
        &mut self,
        founder: Org,
        registry: &Registry,
    ) -> Option<Command> {
        let Some(member) = registry.organisations.get(&NEWCOMER.parse::<Name>().ok()?) else {
            return Some(self.admission(founder));
        };
        let mut content = json!({
            "organisation": NEWCOMER,
            "revision": self.revision_of("organisation", NEWCOMER),
        });
        match self.random.u32(..20) {
            0 => Some(change(admin(founder), "remove_organisation", content)),
            1 => Some(self.admission(founder)),
            2..6 => {
                content["votes"] = json!(member.non_voting);
                Some(change(admin(founder), "set_vote", content))
            }
            _ => self.relocation(founder, member.hosting.as_ref()?),
        }
    }

    fn admission(&mut self, founder: Org) -> Command {
        let key = format!("$key {}", admin(NEWCOMER));
        if self.chance(20) {
            let first = json!({
                "name": "admin",
                "public_key": key,
                "roles": ["submitter"],
                "gateways": [format!("node@{founder}")],
            });
            let content =
                json!({"organisation": NEWCOMER, "ca": format!("$ca {NEWCOMER}"), "admin": first});
            return change(admin(founder), "add_organisation", content);
        }
        let mut request = self.join_request(founder, &key);
        request["votes"] = json!(self.chance(35));
        if request["host"].is_string() {
            request["recovery_key"] = json!(format!("$key {}", RECOVERY_KEYS[0]));
        }
        self.signed_request(admin(founder), request, key)
    }

    /// A move, or the replacement of a lost recovery key.
    fn relocation(&mut self, founder: Org, hosting: &Hosting) -> Option<Command> {
        let host = hosting.host.as_ref()?;
        let mut labels = RECOVERY_KEYS;
        if Keyring::default().generate(labels[0]).ok()? != hosting.recovery_key || self.chance(15) {
            labels.reverse();
        }
        let [current, next] = labels.map(|label| format!("$key {label}"));
        let admin_key = self.new_key();
        let mut request = self.join_request(founder, &admin_key);
        request["moves"] = json!(true);
        if self.chance(35) {
            request["admin_key"] = json!(format!("$key {}", admin(NEWCOMER)));
            request["host"] = json!(host);
            request["first_node"] = Value::Null;
            request["recovery_key"] = json!(next);
            request["next_recovery_key"] = json!(next);
            return Some(self.signed_request(admin(NEWCOMER), request, next));
        }
        request["recovery_key"] = json!(current);
        request["next_recovery_key"] = json!(self.chance(50).then_some(next));
        Some(self.signed_request(admin(founder), request, current))
    }

    /// For this host, or with a node of its own.
    fn join_request(&mut self, host: Org, admin_key: &str) -> Value {
        let created = if self.chance(10) { "$yesterday" } else { "$now" };
        let mut request = json!({
            "network": "$network",
            "created": created,
            "organisation": NEWCOMER,
            "admin": "admin",
            "admin_key": admin_key,
        });
        if self.chance(70) {
            request["host"] = json!(host);
        } else {
            request["first_node"] = json!({
                "name": "node", "public_key": self.new_key(), "ca": format!("$ca {NEWCOMER}"),
                "address": "guild.invalid:3402", "validator": self.chance(65),
            });
        }
        request
    }

    /// Rarely by a stranger.
    fn signed_request(&mut self, author: String, request: Value, key: String) -> Command {
        let signature = if self.chance(6) { self.new_key() } else { key };
        change(author, "join", json!({"request": request, "signature": signature}))
    }
}
