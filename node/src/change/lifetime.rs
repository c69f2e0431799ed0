//! How long a transaction may wait for its commit.

use std::time::Duration;

use minidlt_client::{ClientError, Session};
use minidlt_protocol::{
    limits::{MAX_LIFETIME_MILLIS, PROPOSAL_LIFETIME_MILLIS, max_lifetime_millis},
    types::RulesVersion,
};

use super::commit::needs_rules;

/// If the user gives no time, and no people have to sign.
const LIFETIME_MILLIS: u64 = 3_600_000;

/// The lifetime that `--lifetime` gives, or else the usual one. Where no node tells which rules are
/// in force, a given one is left for the nodes to judge, and the usual one is what all rules allow.
pub async fn lifetime_millis(
    given: Option<Duration>,
    is_for_people: bool,
    session: &Session,
) -> Result<u64, ClientError> {
    match given.map(|time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX)) {
        None if !is_for_people => Ok(LIFETIME_MILLIS),
        None => Ok(PROPOSAL_LIFETIME_MILLIS.min(max_lifetime_millis(
            session.rules_up_to(RulesVersion::THIRD).await.unwrap_or_default(),
        ))),
        Some(millis) if millis <= MAX_LIFETIME_MILLIS => Ok(millis),
        Some(millis) => match session.rules_up_to(RulesVersion::THIRD).await {
            Ok(rules) if millis > max_lifetime_millis(rules) => {
                Err(needs_rules("a --lifetime above 24h", RulesVersion::THIRD, rules))
            }
            _ => Ok(millis),
        },
    }
}
