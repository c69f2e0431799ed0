//! The request with which an organisation joins a network, or a hosted one moves.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::TypeAcceptance;
use crate::detail::coded;
use minidlt_core::{
    crypto::{Domain, PublicKey, Signature, Statement},
    private::is_false,
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
};

/// Limit: how long a request to join or to move can be approved, in days.
const REQUEST_DAYS: u64 = 30;
/// The requester has no node to compare its clock with.
const CLOCK_AHEAD_MILLIS: u64 = 3_600_000;

/// A signed request. From version 4 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Join {
    pub request: JoinRequest,
    /// By `admin_key` or, for a move, by `recovery_key`. Its domain is `minidlt/join/v1`.
    pub signature: Signature,
}

/// It has either `host` and `recovery_key`, or `first_node`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JoinRequest {
    pub network: Hash,
    pub created: Timestamp,
    pub organisation: Name,
    /// The name of its admin.
    pub admin: Name,
    pub admin_key: PublicKey,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery_key: Option<PublicKey>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_node: Option<FirstNode>,
    /// Whether `majority` is to count it. A move does not change that.
    #[serde(default, skip_serializing_if = "is_false")]
    pub votes: bool,
    /// Whether it is a hosted member already. Its other users are then suspended, because the host
    /// may have their keys.
    #[serde(default, skip_serializing_if = "is_false")]
    pub moves: bool,
    /// For a move: replaces the recovery key, which the old host's console may have seen. From
    /// version 5 of the rules on, if it equals `recovery_key`, the request only replaces a lost
    /// key, and names the current host and admin.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_recovery_key: Option<PublicKey>,
    /// The added holders and readers of private types that a new member accepts. From version 6 of
    /// the rules on.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        deserialize_with = "crate::optional::filled_if_signed"
    )]
    pub accepts: Vec<TypeAcceptance>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FirstNode {
    pub name: Name,
    pub public_key: PublicKey,
    /// The certificate of the organisation's CA, in PEM.
    pub ca: String,
    /// Empty if it only dials out.
    pub address: String,
    /// Whether it becomes a validator when it has caught up.
    #[serde(default, skip_serializing_if = "is_false")]
    pub validator: bool,
}

impl JoinRequest {
    /// Whether it only replaces a lost recovery key. It then has the form of a move, and the new
    /// key signs it.
    pub fn replaces_recovery_key(&self, rules: RulesVersion) -> bool {
        rules.replaces_recovery_keys() && self.moves && self.next_recovery_key == self.recovery_key
    }

    /// It covers compact JSON with the fields in this order, so that a browser can sign it before
    /// it knows the ledger.
    pub fn statement(&self) -> Statement<'static> {
        Statement::new(Domain::Join, &self.network, [serde_json::to_vec(self).unwrap_or_default()])
    }

    /// The key that signs it. Its fingerprint so stands for the whole request.
    pub fn signer(&self) -> PublicKey {
        self.recovery_key.filter(|_| self.moves).unwrap_or(self.admin_key)
    }

    /// What the members compare with the requester: 128 bits of [`Self::signer`].
    pub fn fingerprint(&self) -> String {
        let digits: Vec<_> =
            self.signer().to_string().to_uppercase().chars().skip(2).take(32).collect();
        digits.chunks(4).map(String::from_iter).collect::<Vec<_>>().join(" ")
    }

    pub fn admin(&self) -> Identity {
        Identity::new(self.admin.clone(), self.organisation.clone())
    }
}

impl Join {
    /// Makes the checks that need no registry.
    pub fn check(&self, now: Timestamp) -> Result<(), JoinRefusal> {
        let request @ JoinRequest { created, host, recovery_key, first_node, moves, .. } =
            &self.request;
        request
            .signer()
            .verify(&request.statement(), &self.signature)
            .map_err(|_| JoinRefusal::Altered)?;
        let is_admin =
            |node: &FirstNode| node.name == request.admin || node.public_key == request.admin_key;
        if host.is_some() == first_node.is_some()
            || recovery_key.is_some() != (*moves || host.is_some())
            || *recovery_key == Some(request.admin_key)
            || first_node.as_ref().is_some_and(is_admin)
            || (*moves && (request.votes || !request.accepts.as_slice().is_empty()))
            || (!moves && request.next_recovery_key.is_some())
        {
            return Err(JoinRefusal::Form);
        }
        if *created > now.plus_millis(CLOCK_AHEAD_MILLIS) {
            return Err(JoinRefusal::Future);
        }
        if created.plus_millis(REQUEST_DAYS * 86_400_000) < now {
            Err(JoinRefusal::Expired)
        } else {
            Ok(())
        }
    }
}

/// Why a request, or a change of a hosted member, is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum JoinRefusal {
    Rules(RulesVersion),
    Altered,
    Form,
    Future,
    Expired,
    Superseded(Name),
    Lookalike { name: Name, organisation: Name },
    UnfitHost(Name),
    NotHosted(Name),
    Hosted(Name),
    RecoveryKey(Name),
}

coded! { JoinRefusal:
    Rules(in_force) => "joining-too-early",
        "this needs version 4 of the rules, and version {in_force} is in force; see minidlt rules \
         adopt";
    Altered => "request-altered", "the request was altered after it was signed; ask for it again";
    Form => "request-form",
        "a request names either a host and a recovery key, or a node; its names and keys differ, \
         and a move has no 'votes'";
    Future => "request-in-future",
        "the request is dated in the future; correct the clock, and make a new one";
    Expired => "request-expired",
        "the request is older than {limit} days; ask for a new one", limit = REQUEST_DAYS;
    Superseded(organisation) => "request-superseded",
        "this request of {organisation}, or a later one, was approved before; ask for a new one";
    Lookalike { name, organisation } => "lookalike-name",
        "{name} could be mistaken for the member {organisation}; choose another name";
    UnfitHost(organisation) => "unfit-host",
        "{organisation} cannot be a host: it has no active peer of its own";
    NotHosted(organisation) => "not-hosted",
        "{organisation} has no host, so it cannot move; enrol a node instead";
    Hosted(organisation) => "hosted",
        "{organisation} is hosted, so it has no CA or nodes and keeps no books; it can move to its \
         own node with minidlt join";
    RecoveryKey(organisation) => "other-recovery-key",
        "this is not the recovery key that {organisation} saved when it joined or last moved";
}
