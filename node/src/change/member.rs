//! What `minidlt user` and `minidlt node` have in common: who is changed, and whether it is
//! suspended or revoked.

use minidlt_protocol::{
    governance::{Change, ChangeNode, ChangeUser},
    registry::{EntryKey, MemberStatus},
    types::Identity,
};

use super::author::Author;
use crate::failure::Failure;

/// The member that a command enrols or changes, and who signs that.
#[derive(Debug, clap::Args)]
pub struct Member {
    #[command(flatten)]
    pub author: Author,
    /// The member's identity
    #[arg(value_name = "NAME@ORGANISATION")]
    pub identity: Identity,
}

impl Member {
    /// Makes the change that `with` builds from one that changes nothing.
    pub fn change<C: MemberChange>(self, with: impl FnOnce(C) -> C) -> Result<(), Failure> {
        let Self { author, identity } = self;
        author.change(C::key(identity.clone()), |revision| {
            with(C::nothing(identity, revision)).into_change()
        })
    }
}

#[derive(Debug, clap::Subcommand)]
pub enum ChangeStatus {
    /// Suspend a member, so that its signatures are refused until it is resumed
    Suspend(Member),
    /// Resume a suspended member
    Resume(Member),
    /// Revoke a member permanently; its name cannot be reused
    Revoke(Member),
}

impl ChangeStatus {
    pub fn run<C: MemberChange>(self) -> Result<(), Failure> {
        let (member, status) = match self {
            Self::Suspend(member) => (member, MemberStatus::Suspended),
            Self::Resume(member) => (member, MemberStatus::Active),
            Self::Revoke(member) => (member, MemberStatus::Revoked),
        };
        member.change(|change: C| change.with_status(status))
    }
}

/// A change of a user or a node that is enrolled.
pub trait MemberChange: Sized {
    fn key(member: Identity) -> EntryKey;
    /// The change that changes nothing.
    fn nothing(member: Identity, revision: u64) -> Self;
    fn with_status(self, status: MemberStatus) -> Self;
    fn into_change(self) -> Change;
}

impl MemberChange for ChangeUser {
    fn key(member: Identity) -> EntryKey {
        EntryKey::User(member)
    }

    fn nothing(user: Identity, revision: u64) -> Self {
        Self { user, revision, public_key: None, roles: None, gateways: None, standing: None }
    }

    fn with_status(self, status: MemberStatus) -> Self {
        Self { standing: Some(status), ..self }
    }

    fn into_change(self) -> Change {
        Change::ChangeUser(self)
    }
}

impl MemberChange for ChangeNode {
    fn key(member: Identity) -> EntryKey {
        EntryKey::Node(member)
    }

    fn nothing(node: Identity, revision: u64) -> Self {
        Self {
            node,
            revision,
            public_key: None,
            former_key: None,
            roles: None,
            address: None,
            standing: None,
        }
    }

    fn with_status(self, status: MemberStatus) -> Self {
        Self { standing: Some(status), ..self }
    }

    fn into_change(self) -> Change {
        Change::ChangeNode(self)
    }
}
