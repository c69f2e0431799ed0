//! The members and policies, as they follow from the JSON of the genesis and of committed
//! operations.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

const ADMIN_ROLES: [&str; 6] =
    ["admin", "userinvoker", "nodeinvoker", "policyinvoker", "contractinvoker", "submitter"];

#[derive(Clone, Default)]
pub struct Directory {
    /// Users and nodes, by `NAME@ORGANISATION`.
    pub signers: BTreeMap<String, Signer>,
    /// With those that were removed.
    pub organisations: BTreeMap<String, Organisation>,
    pub policies: BTreeMap<String, Value>,
    /// Those without a key, as they were set.
    pub types: BTreeMap<String, Value>,
}

#[derive(Debug, Clone, Default)]
pub struct Signer {
    pub roles: BTreeSet<String>,
    pub standing: String,
    /// All that it has had, the current one last.
    pub keys: Vec<String>,
    /// The members have agreed that this node may make itself a validator.
    pub is_candidate: bool,
}

#[derive(Clone, Default)]
pub struct Organisation {
    pub votes: bool,
    pub ca: String,
    pub recovery_key: Value,
    /// The time of its last request to join or to move.
    pub requested: Option<u64>,
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The name and the content of an object's only member.
pub fn variant(value: &Value) -> Option<(&str, &Value)> {
    value.as_object()?.iter().next().map(|(name, content)| (name.as_str(), content))
}

pub fn identity(value: &Value) -> String {
    format!("{}@{}", text(&value["name"]), text(&value["organisation"]))
}

pub fn organisation_of(identity: &str) -> &str {
    identity.rsplit('@').next().unwrap_or_default()
}

/// The user or node that a change is about.
pub fn subject(change: &Value) -> Option<String> {
    ["user", "node", "member"].into_iter().find_map(|field| change.get(field)).map(identity)
}

/// Whether a request to join only replaces a lost recovery key.
pub fn replaces_recovery_key(request: &Value) -> bool {
    request["moves"] == true && request["next_recovery_key"] == request["recovery_key"]
}

impl Signer {
    pub fn new(entry: &Value) -> Self {
        let mut signer = Self { standing: "active".into(), ..Self::default() };
        signer.change(entry);
        signer
    }

    pub fn change(&mut self, change: &Value) {
        self.keys.extend(change["public_key"].as_str().map(String::from));
        if let Some(roles) = change["roles"].as_array() {
            self.roles = roles.iter().map(|role| text(role).into()).collect();
            self.is_candidate = false;
        }
        if let Some(standing) = change["standing"].as_str() {
            self.standing = standing.into();
        }
    }

    pub fn has(&self, role: &str) -> bool {
        self.standing == "active" && self.roles.contains(role)
    }

    pub fn is_node(&self) -> bool {
        self.roles.contains("peer") || self.roles.contains("orderer")
    }
}

impl Directory {
    pub fn new(genesis: &Value) -> Self {
        let signers = items(&genesis["users"]).iter().chain(items(&genesis["nodes"]));
        let founder = |entry: &Value| Organisation {
            votes: true,
            ca: text(&entry["ca"]).into(),
            ..Organisation::default()
        };
        let entries = |list: &str| genesis[list].as_object().cloned().into_iter().flatten();
        Self {
            signers: signers.map(|entry| (identity(entry), Signer::new(entry))).collect(),
            organisations: items(&genesis["organisations"])
                .iter()
                .map(|entry| (text(&entry["name"]).into(), founder(entry)))
                .collect(),
            policies: entries("policies").collect(),
            types: entries("record_types").filter(|(_, entry)| entry["keyed"].is_null()).collect(),
        }
    }

    pub fn has_role(&self, signer: &str, role: &str) -> bool {
        self.signers.get(signer).is_some_and(|signer| signer.has(role))
    }

    /// `None` unless the signer is active.
    pub fn key(&self, signer: &str) -> Option<&String> {
        self.signers.get(signer).filter(|signer| signer.standing == "active")?.keys.last()
    }

    pub fn members_of<'a>(&'a self, organisation: &'a str) -> impl Iterator<Item = &'a String> {
        self.signers.keys().filter(move |signer| organisation_of(signer) == organisation)
    }

    /// Whether they meet one of the network's policies.
    pub fn approves(&self, name: &str, signers: &[String]) -> bool {
        self.is_met(
            self.policies.get(name).unwrap_or(&json!({"majority": "admin"})),
            signers,
            &Value::Null,
        )
    }

    /// As in `node/docs/govern/policies.md`. Null asks for nobody.
    pub fn is_met(&self, policy: &Value, signers: &[String], content: &Value) -> bool {
        let met = |list: &str| {
            items(&policy[list]).iter().filter(|part| self.is_met(part, signers, content)).count()
        };
        let count = |organisation: &str, role: &str| {
            self.members_of(organisation)
                .filter(|member| signers.contains(member) && self.has_role(member, role))
                .count()
        };
        if let Some(role) = policy["role"].as_str() {
            let named =
                policy["organisation_in"].as_str().and_then(|pointer| content.pointer(pointer));
            count(text(named.unwrap_or(&policy["organisation"])), role) as u64
                >= policy["count"].as_u64().unwrap_or(1)
        } else if let Some(role) = policy["majority"].as_str() {
            let voters = self.organisations.iter().filter(|(_, organisation)| organisation.votes);
            2 * voters.clone().filter(|(name, _)| count(name, role) > 0).count() > voters.count()
        } else if let Some(least) = policy["at_least"].as_u64() {
            met("of") as u64 >= least
        } else if policy["any"].is_array() {
            met("any") > 0
        } else {
            met("all") == items(&policy["all"]).len()
        }
    }

    pub fn apply(&mut self, kind: &str, change: &Value) -> Option<()> {
        let organisation = text(&change["organisation"]);
        let name = text(&change["name"]);
        match kind {
            "enrol_user" | "enrol_node" => {
                drop(self.signers.insert(subject(change)?, Signer::new(change)))
            }
            "change_user" | "change_node" => {
                self.signers.get_mut(&subject(change)?)?.change(change)
            }
            "set_policy" => drop(self.policies.insert(name.into(), change["policy"].clone())),
            "set_record_type" if change["keyed"].is_null() => {
                drop(self.types.insert(name.into(), change.clone()))
            }
            "set_vote" => self.organisations.get_mut(organisation)?.votes = change["votes"] == true,
            "change_organisation" => {
                self.organisations.get_mut(organisation)?.ca = change["ca"].as_str()?.into()
            }
            "add_organisation" => {
                let added = Organisation {
                    votes: true,
                    ca: text(&change["ca"]).into(),
                    ..Organisation::default()
                };
                self.organisations.insert(organisation.into(), added);
                let mut admin = Signer::new(&change["admin"]);
                admin.roles.insert("admin".into());
                self.signers
                    .insert(format!("{}@{organisation}", text(&change["admin"]["name"])), admin);
            }
            "remove_organisation" => {
                self.organisations.get_mut(organisation)?.votes = false;
                self.set_standing(organisation, "revoked", |_| true);
            }
            "replace_admin" => {
                let admin = identity(&change["request"]["admin"]);
                self.set_standing(organisation_of(&admin), "suspended", |user| user.has("admin"));
                self.appoint(admin, &change["request"]["public_key"]);
            }
            "join" => self.join(&change["request"]),
            _ => {}
        }
        Some(())
    }

    fn join(&mut self, request: &Value) {
        let name = text(&request["organisation"]);
        let organisation = self.organisations.entry(name.into()).or_default();
        organisation.votes |= request["votes"] == true;
        organisation.recovery_key =
            request.get("next_recovery_key").unwrap_or(&request["recovery_key"]).clone();
        organisation.requested = request["created"].as_u64();
        if replaces_recovery_key(request) {
            return;
        }
        organisation.ca = text(&request["first_node"]["ca"]).into();
        self.set_standing(name, "suspended", |user| user.standing == "active");
        self.appoint(format!("{}@{name}", text(&request["admin"])), &request["admin_key"]);
        if let Some(first) = request.get("first_node") {
            let node = Signer {
                roles: ["peer".into()].into(),
                is_candidate: first["validator"] == true,
                ..Signer::new(first)
            };
            self.signers.insert(format!("{}@{name}", text(&first["name"])), node);
        }
    }

    fn appoint(&mut self, admin: String, key: &Value) {
        let admin = self.signers.entry(admin).or_default();
        admin.change(&json!({"public_key": key, "standing": "active"}));
        admin.roles.extend(ADMIN_ROLES.map(String::from));
    }

    fn set_standing(
        &mut self,
        organisation: &str,
        standing: &str,
        is_affected: impl Fn(&Signer) -> bool,
    ) {
        for (name, signer) in &mut self.signers {
            if organisation_of(name) == organisation && is_affected(signer) {
                signer.standing = standing.into();
            }
        }
    }
}
