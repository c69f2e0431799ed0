//! Who must sign which change, as `node/docs/reference/permissions.md` says.

use serde_json::{Value, json};

use super::directory::{
    Directory, Signer, items, organisation_of, replaces_recovery_key, subject, text,
};

/// The error is the summary of a violation.
pub type Verdict = Result<(), &'static str>;

pub fn require(holds: bool, otherwise: &'static str) -> Verdict {
    holds.then_some(()).ok_or(otherwise)
}

/// The signatures of one transaction.
pub struct Signatures<'a> {
    pub directory: &'a Directory,
    pub author: &'a str,
    /// With the author.
    pub signers: &'a [String],
}

impl Signatures<'_> {
    pub fn author_has(&self, roles: &[&str]) -> Verdict {
        require(
            roles.iter().any(|role| self.directory.has_role(self.author, role)),
            "an author lacks the role",
        )
    }

    pub fn author_is_of(&self, organisation: &str) -> Verdict {
        require(
            organisation_of(self.author) == organisation,
            "an author acts for another organisation",
        )
    }

    pub fn approve(&self, policy: &str) -> Verdict {
        require(self.directory.approves(policy, self.signers), "a policy of the network is not met")
    }

    pub fn meet(&self, policy: &Value, content: &Value) -> Verdict {
        require(
            self.directory.is_met(policy, self.signers, content),
            "the policy of a type or contract is not met",
        )
    }

    pub fn permit_change(&self, kind: &str, change: &Value) -> Verdict {
        if let Some(member) = subject(change) {
            return self.permit_member(kind, &member, change);
        }
        if ["set_policy", "set_record_type", "set_book"].contains(&kind) {
            return self.author_has(&["policyinvoker"]).and(self.approve("policies"));
        }
        // It needs only the authority of its book, which another checker knows.
        if kind == "close_book" {
            return Ok(());
        }
        self.author_has(&["admin"])?;
        let organisation = text(&change["organisation"]);
        match kind {
            "accept_record_type" => self.author_is_of(organisation),
            "add_organisation" => self.permit_admission(organisation, "organisations"),
            "change_organisation" => {
                self.author_is_of(organisation).and(self.approve("organisations"))
            }
            "set_vote" => self.approve("organisations"),
            "remove_organisation" => {
                if self
                    .directory
                    .members_of(organisation)
                    .any(|member| self.directory.has_role(member, "orderer"))
                {
                    self.approve("orderers")?;
                }
                self.approve("organisations")
            }
            "join" => self.permit_join(&change["request"]),
            "replace_admin" => {
                self.permit_new_admin(text(&change["request"]["admin"]["organisation"]))
            }
            _ => Err("the checker does not know who must sign this change"),
        }
    }

    fn permit_member(&self, kind: &str, member: &str, change: &Value) -> Verdict {
        self.author_is_of(organisation_of(member))?;
        let before = self.directory.signers.get(member);
        require(before.is_none() == kind.starts_with("enrol"), "a member is enrolled twice")?;
        let before = before.cloned().unwrap_or_else(|| Signer::new(&Value::Null));
        require(before.standing != "revoked", "a revoked member is changed")?;
        let mut after = before.clone();
        after.change(change);
        // Besides the member and its revision.
        let changes_only = |field| {
            change.get(field).is_some() && change.as_object().is_some_and(|all| all.len() == 3)
        };
        if after.is_node() {
            let is_promotion =
                before.is_candidate && changes_only("roles") && after.roles.contains("orderer");
            if before.has("orderer") != after.has("orderer") && !is_promotion {
                self.approve("orderers")?;
            }
            if is_promotion && self.author == member {
                Ok(())
            } else {
                self.author_has(&["nodeinvoker"])
            }
        } else if self.author == member && changes_only("public_key") {
            Ok(())
        } else if before
            .roles
            .union(&after.roles)
            .all(|role| role == "submitter" || role == "auditor")
        {
            self.author_has(&["userinvoker", "admin"])
        } else {
            self.author_has(&["admin"])
        }
    }

    fn permit_admission(&self, organisation: &str, policy: &str) -> Verdict {
        require(
            !self.directory.organisations.contains_key(organisation),
            "an organisation is admitted twice",
        )?;
        self.approve(policy)
    }

    fn permit_join(&self, request: &Value) -> Verdict {
        let name = text(&request["organisation"]);
        let member = self.directory.organisations.get(name).cloned().unwrap_or_default();
        require(
            member.requested < request["created"].as_u64(),
            "a superseded request takes effect",
        )?;
        if replaces_recovery_key(request) {
            return self.author_is_of(name).and(self.approve("organisations"));
        }
        if let Some(host) = request["host"].as_str() {
            self.author_is_of(host)?;
        }
        if request["first_node"]["validator"] == true {
            self.approve("orderers")?;
        }
        if request["moves"] == true {
            return require(
                member.recovery_key == request["recovery_key"],
                "a member moves without its recovery key",
            );
        }
        let is_guest = request["host"].is_string() && request["votes"] != true;
        let is_delegated = is_guest && self.directory.policies.contains_key("hosted-members");
        self.permit_admission(name, if is_delegated { "hosted-members" } else { "organisations" })
    }

    /// The organisation's CA counts as all its users.
    fn permit_new_admin(&self, organisation: &str) -> Verdict {
        let own = organisation_of(self.author);
        let votes = self.directory.organisations.get(own).is_some_and(|own| own.votes);
        require(own != organisation && votes, "an admin is replaced without another voter")?;
        let signers: Vec<_> =
            self.directory.members_of(organisation).chain(self.signers).cloned().collect();
        Signatures { signers: &signers, ..*self }.approve("organisations")
    }

    /// Of records without a key.
    pub fn permit_records(&self, records: &Value) -> Verdict {
        let Some(name) = records["type"].as_str() else { return Ok(()) };
        let record_type =
            self.directory.types.get(name).ok_or("a record lacks the key of its type")?;
        require(record_type["standing"] != "suspended", "a suspended type gets a record")?;
        let minimum = record_type["schema"]["properties"]["amount"]["minimum"].as_i64();
        let is_limited =
            items(&record_type["checks"]).iter().any(|check| check["rule"] == "self.amount <= 90");
        items(&records["contents"]).iter().try_for_each(|content| {
            let fits = |amount| minimum <= Some(amount) && (!is_limited || amount <= 90);
            require(content["amount"].as_i64().is_none_or(fits), "a record does not fit its type")?;
            self.meet(&record_type["policy"], content)
        })
    }

    /// At least three organisations have peers, so more than a third of them are at least two.
    pub fn confirm_documents(&self) -> Verdict {
        let peers = self
            .directory
            .organisations
            .keys()
            .map(|name| json!({"organisation": name, "role": "peer"}));
        let policy = json!({"at_least": 2, "of": peers.into_iter().collect::<Vec<_>>()});
        self.meet(&policy, &Value::Null).or(Err("too few peers hold a document"))
    }
}
