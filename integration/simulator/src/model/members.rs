//! Who takes part.

use std::fmt;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Org {
    Bank,
    Depot,
    Farm,
    Mill,
    /// It joins later, at a host, and has only an admin.
    Shop,
}

/// An admin is a submitter, too. Each founder has one member for each role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Submitter,
    Admin,
    Peer,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Member {
    pub organisation: Org,
    pub role: Role,
}

impl Org {
    pub const FOUNDERS: [Self; 4] = [Self::Bank, Self::Depot, Self::Farm, Self::Mill];
    pub const ALL: [Self; 5] = [Self::Bank, Self::Depot, Self::Farm, Self::Mill, Self::Shop];

    pub fn as_str(self) -> &'static str {
        ["Bank", "Depot", "Farm", "Mill", "Shop"][self as usize]
    }

    /// From its name, or that of one of its accounts.
    pub fn of(account: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|organisation| account.split('/').next() == Some(organisation.as_str()))
    }

    pub fn member(self, role: Role) -> Member {
        Member { organisation: self, role }
    }
}

impl Role {
    pub const ALL: [Self; 3] = [Self::Submitter, Self::Admin, Self::Peer];

    pub fn member_name(self) -> &'static str {
        ["clerk", "admin", "node"][self as usize]
    }
}

impl Member {
    /// Whether somebody with this role is among them.
    pub fn is_among(self, signers: &[Member]) -> bool {
        signers.contains(&self)
            || (self.role == Role::Submitter
                && self.organisation.member(Role::Admin).is_among(signers))
    }
}

impl fmt::Display for Org {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.role.member_name(), self.organisation)
    }
}
