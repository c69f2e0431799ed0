//! How an organisation's CA approves a new admin after the last one's key is lost.
//!
//! The approval is a certificate, because that is all that most CAs can sign. Its name holds the
//! digest of the request. The CA on the ledger must issue it directly: an intermediate CA may be
//! within a node's reach.

use std::borrow::Cow;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{ca::only_block, certificate::Certificate};
use crate::{
    detail::coded,
    registry::{Entry, MemberStatus, Registry, Role, User},
};
use minidlt_core::{
    codec,
    crypto::{Domain, PublicKey, digest},
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
};

/// Makes a user an admin with this key, and suspends its organisation's other admins. From version
/// 4 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplaceAdmin {
    pub request: AdminRequest,
    /// The approval by the organisation's CA, in PEM.
    pub certificate: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AdminRequest {
    pub network: Hash,
    /// The current revision of the organisation.
    pub revision: u64,
    pub admin: Identity,
    pub public_key: PublicKey,
}

impl AdminRequest {
    /// The `CN` of its approval, which may have 64 characters. It has spaces, so it is no member's
    /// name, and a CA's profile for host names does not issue it.
    pub fn common_name(&self) -> String {
        format!(
            "replace admin {:.50}",
            digest(Domain::NewAdmin, &self.network, &[&codec::encode(self)]).to_string()
        )
    }
}

impl ReplaceAdmin {
    /// Checks that this CA has approved the request.
    pub fn check(&self, ca: &str, now: Timestamp) -> Result<(), ApprovalRefusal> {
        self.check_by(ca, now, RulesVersion::LATEST)
    }

    /// Checks under these rules that the CA has approved the request.
    pub fn check_by(
        &self,
        ca: &str,
        now: Timestamp,
        rules: RulesVersion,
    ) -> Result<(), ApprovalRefusal> {
        let [ca, der] = [ca, &self.certificate].map(|pem| only_block(pem).unwrap_or_default());
        let approval = Certificate::read(&der).map_err(|_| ApprovalRefusal::Unreadable)?;
        if Certificate::read(&ca).and_then(|ca| ca.has_signed(&der, rules)) != Ok(true) {
            return Err(ApprovalRefusal::OtherCa(self.request.admin.organisation.clone()));
        }
        if approval.common_names() != Ok(vec![self.request.common_name().as_bytes()]) {
            return Err(ApprovalRefusal::OtherRequest);
        }
        if approval.expires().is_ok_and(|end| now <= end) {
            Ok(())
        } else {
            Err(ApprovalRefusal::Expired)
        }
    }

    pub(super) fn former_admins<'a>(
        &'a self,
        registry: &'a Registry,
    ) -> impl Iterator<Item = &'a User> {
        let own = registry
            .users
            .values()
            .filter(|user| user.organisation == self.request.admin.organisation);
        own.filter(|user| user.standing.is_active() && user.roles.contains(&Role::Admin))
    }

    /// The signers and registry by which the policy is judged. The CA signs for all users of its
    /// organisation, also those whom a thief has suspended. Otherwise, two organisations could
    /// never make a majority.
    pub(super) fn stand_in<'a>(
        &self,
        signers: &[Identity],
        registry: &'a Registry,
    ) -> (Vec<Identity>, Cow<'a, Registry>) {
        let mut all = signers.to_vec();
        let mut resumed = Cow::Borrowed(registry);
        for (name, user) in registry
            .users
            .iter()
            .filter(|(name, _)| name.organisation == self.request.admin.organisation)
        {
            if user.standing == MemberStatus::Suspended {
                resumed
                    .to_mut()
                    .put(Entry::User(User { standing: MemberStatus::Active, ..user.clone() }));
            }
            all.extend(
                (user.standing != MemberStatus::Revoked && !signers.contains(name))
                    .then(|| name.clone()),
            );
        }
        (all, resumed)
    }

    pub(super) fn other_voters<'a>(
        &'a self,
        registry: &'a Registry,
    ) -> impl Iterator<Item = &'a Name> {
        registry.voters().filter(|voter| **voter != self.request.admin.organisation)
    }
}

/// Why an admin is not replaced.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ApprovalRefusal {
    Unreadable,
    OtherCa(Name),
    OtherRequest,
    Expired,
    OwnAuthor,
}

coded! { ApprovalRefusal:
    Unreadable => "approval-unreadable", "the CA's approval is not one certificate in PEM";
    OtherCa(organisation) => "approval-by-other-ca",
        "the current CA of {organisation} did not issue the approval; it must do so itself, with \
         P-256, P-384 or RSA (PKCS #1 v1.5) and SHA-2";
    OtherRequest => "approval-of-other-request",
        "the CA has approved another admin, key or revision; make a new request";
    Expired => "approval-expired", "the CA's approval has expired; make a new request";
    OwnAuthor => "approval-own-author",
        "an admin of another organisation with a vote must submit this request";
}
