//! How long a transaction may wait for its commit.

use std::time::Duration;

use minidlt_client::{ClientError, Session};
use minidlt_protocol::limits::{MAX_LIFETIME_MILLIS, PROPOSAL_LIFETIME_MILLIS};

/// If the user gives no time, and no people have to sign.
const LIFETIME_MILLIS: u64 = 3_600_000;

/// The lifetime that `--lifetime` gives, or else the usual one. Where no node tells which rules are
/// in force, a given one is left for the nodes to judge, and the usual one is what all rules allow.
pub async fn lifetime_millis(
    given: Option<Duration>,
    is_for_people: bool,
    session: &Session,
) -> Result<u64, ClientError> {
    let Some(given) = given else {
        if !is_for_people {
            return Ok(LIFETIME_MILLIS);
        }
        let most = session.max_lifetime_millis().await.unwrap_or(MAX_LIFETIME_MILLIS);
        return Ok(PROPOSAL_LIFETIME_MILLIS.min(most));
    };

    let millis = u64::try_from(given.as_millis()).unwrap_or(u64::MAX);
    if millis > MAX_LIFETIME_MILLIS
        && session.max_lifetime_millis().await.is_ok_and(|most| millis > most)
    {
        let what = "before version 3 of the rules, a transaction lives for at most 24h; give a \
                    shorter --lifetime";
        return Err(ClientError::Usage(what.into()));
    }
    Ok(millis)
}
