//! Parses the values that the flags of several commands take.

use std::time::Duration;

use clap::ValueEnum;
use minidlt_client::time::parse_duration;
use minidlt_protocol::{
    limits::{MAX_RECORDS, max_lifetime_millis},
    registry::{NodeRole, Role, SignerRole, UnknownRole},
    types::RulesVersion,
    vote::ConsensusMode,
};

/// Parses the lifetime of a transaction.
pub fn lifetime(text: &str) -> Result<Duration, String> {
    let most = Duration::from_millis(max_lifetime_millis(RulesVersion::LATEST));
    let lifetime = parse_duration(text)?;
    let fits = !lifetime.is_zero() && lifetime <= most;
    fits.then_some(lifetime).ok_or_else(|| "expected more than 0 and at most 90d".into())
}

pub fn record_count(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| (1..=MAX_RECORDS).contains(count));
    count.ok_or_else(|| format!("expected a number from 1 to {MAX_RECORDS}"))
}

/// Parses a user's role.
pub fn user_role(text: &str) -> Result<Role, String> {
    text.parse().map_err(|error: UnknownRole| error.to_string())
}

/// Parses a node's role.
pub fn node_role(text: &str) -> Result<NodeRole, String> {
    match text.parse().map_err(|error: UnknownRole| error.to_string())? {
        SignerRole::Node(role) => Ok(role),
        SignerRole::User(_) => {
            Err(format!("{text} is not one of a node's roles, which are peer and orderer"))
        }
    }
}

/// Parses the number of blocks to show.
pub fn count(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| *count > 0);
    count.ok_or_else(|| "expected a number above 0".into())
}

/// Parses a version of the rules under which this program runs a network.
pub fn known_rules(text: &str) -> Result<RulesVersion, String> {
    let latest = RulesVersion::LATEST;
    let version = text.parse().ok().map(RulesVersion::new).filter(|version| *version <= latest);
    let Some(version) = version else {
        return Err(format!("expected a version of the rules, of which {latest} is the newest"));
    };

    if version.is_retired() {
        return Err(format!(
            "a ledger before version 6 of the rules takes no records; write {latest}, or leave \
             this flag out"
        ));
    }
    Ok(version)
}

/// The consensus mode, as an argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Consensus {
    Bft,
    FullConsent,
}

impl From<Consensus> for ConsensusMode {
    fn from(consensus: Consensus) -> Self {
        match consensus {
            Consensus::Bft => Self::Bft,
            Consensus::FullConsent => Self::FullConsent,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_before_the_sixth_are_refused_with_what_to_write() {
        let newest = RulesVersion::LATEST;
        assert_eq!(known_rules("6"), Ok(RulesVersion::SIXTH));
        assert_eq!(known_rules(&newest.to_string()), Ok(newest));

        assert!(known_rules("5").unwrap_err().contains(&format!("write {newest}")));
        for unknown in ["99", "six"] {
            assert!(known_rules(unknown).unwrap_err().ends_with("is the newest"));
        }
    }

    #[test]
    fn roles_of_users_and_nodes_are_not_mixed() {
        assert_eq!(user_role("auditor"), Ok(Role::Auditor));
        assert_eq!(node_role("orderer"), Ok(NodeRole::Orderer));
        assert_eq!(user_role("peer").unwrap_err(), "peer is a node's role, not a user's");
        assert!(node_role("admin").unwrap_err().ends_with("which are peer and orderer"));
        assert!(
            user_role("Chief")
                .unwrap_err()
                .starts_with("\"Chief\" is not a role; roles are admin, ")
        );
    }
}
