//! Which version of the rules is in force, and how members agree on another one.
//!
//! Each block names the version by which it was made, and is judged and executed by that version
//! for ever. Members agree on a version by setting a policy with its name:
//!
//! | name of the policy | allows version 2 |
//! |---|---|
//! | `rules.2` | from the next block on |
//! | `rules.2.from.5000` | from height 5000 on |
//!
//! The first release takes such a policy like any other. So nodes of all releases agree on the
//! block that sets it. The version comes in force with the first block that names it. A validator
//! proposes this block, and votes for it, only when the programs of all validators know the
//! version. There is no way back.
//!
//! Until then, members can withdraw their consent: it counts only while the policy says what
//! [`Agreement::policy`] does.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{Policy, Registry, default_policy};
use minidlt_core::types::{Height, Name, RulesVersion};

/// What the names of these policies begin with.
const PREFIX: &str = "rules.";
/// What stands between the version and the height.
const FROM: &str = ".from.";

/// The members' consent to a version of the rules.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[schemars(inline)]
pub struct Agreement {
    pub version: RulesVersion,
    /// The first height that may have this version.
    pub from: Height,
}

impl Agreement {
    /// The policy that expresses it.
    pub fn policy(self) -> (String, Policy) {
        let from = if self.from == Height::GENESIS {
            String::new()
        } else {
            format!("{FROM}{}", self.from)
        };
        (format!("{PREFIX}{}{from}", self.version), default_policy())
    }

    /// What the policy says once the consent is withdrawn. It is as possible to meet as before.
    pub fn withdrawn() -> Policy {
        Policy::All { all: vec![default_policy()] }
    }

    /// The consent that a policy with this name expresses, if any.
    pub fn of_policy(name: &Name) -> Option<Self> {
        let named = name.as_str().strip_prefix(PREFIX)?;
        let (version, from) = named.split_once(FROM).unwrap_or((named, "0"));
        let agreement = Self {
            version: RulesVersion::new(version.parse().ok()?),
            from: Height::new(from.parse().ok()?),
        };
        // There is one spelling for each: no leading zeros, and no sign.
        (agreement.policy().0 == name.as_str()).then_some(agreement)
    }
}

/// Why a block may not be made by its version of the rules.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum UnfitRules {
    #[error(
        "version {0} of the rules is in force, and this program knows them up to version {latest}: \
         install minidlt {release} or later",
        latest = RulesVersion::LATEST, release = .0.release()
    )]
    Unknown(RulesVersion),
    #[error("it was made by version {found} of the rules, and version {in_force} is in force")]
    Former { found: RulesVersion, in_force: RulesVersion },
    #[error(
        "it was made by version {0} of the rules, on which the members have not agreed for this \
         height"
    )]
    NotAgreed(RulesVersion),
    #[error("it is the first by version {0} of the rules, and holds transactions")]
    NotEmpty(RulesVersion),
}

impl Registry {
    /// The later versions on which the members have agreed.
    pub fn agreed_rules(&self) -> impl Iterator<Item = Agreement> {
        let in_effect = self.policies.iter().filter(|(_, entry)| entry.policy == default_policy());
        in_effect
            .filter_map(|(name, _)| Agreement::of_policy(name))
            .filter(|agreed| agreed.version > self.rules)
    }

    /// Checks whether a block at this height may be made by this version, if this registry is the
    /// one before it. The first block of a version is empty, so each transaction is judged by the
    /// rules that were in force before its block.
    pub(crate) fn check_rules(
        &self,
        version: RulesVersion,
        height: Height,
        is_empty: bool,
    ) -> Result<(), UnfitRules> {
        let is_agreed = |agreed: Agreement| agreed.version == version && agreed.from <= height;
        match version {
            _ if version == self.rules && version > RulesVersion::LATEST => {
                Err(UnfitRules::Unknown(version))
            }
            _ if version == self.rules => Ok(()),
            _ if version < self.rules => {
                Err(UnfitRules::Former { found: version, in_force: self.rules })
            }
            _ if !self.agreed_rules().any(is_agreed) => Err(UnfitRules::NotAgreed(version)),
            _ if version > RulesVersion::LATEST => Err(UnfitRules::Unknown(version)),
            _ if !is_empty => Err(UnfitRules::NotEmpty(version)),
            _ => Ok(()),
        }
    }
}
