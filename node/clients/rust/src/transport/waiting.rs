//! Tells what a request waits for, once it has waited for a while. Otherwise it would look as if it hangs.

use std::{pin::pin, time::Duration};

use tokio::time::timeout;

use crate::{
    answers::{Peer, Status},
    notices::{Notice, Notices},
};

/// How long a request waits without a notice.
const QUIET: Duration = Duration::from_secs(3);

/// Waits for `waited`. If this takes long, tells what it waits for, which `what_for` finds out. Nothing is told if the
/// wait ends first.
pub async fn with_notice<T>(
    waited: impl Future<Output = T>,
    what_for: impl Future<Output = String>,
    notices: &Notices,
) -> T {
    with_notice_after(QUIET, waited, what_for, notices).await
}

async fn with_notice_after<T>(
    quiet: Duration,
    waited: impl Future<Output = T>,
    what_for: impl Future<Output = String>,
    notices: &Notices,
) -> T {
    let mut waited = pin!(waited);
    if let Ok(done) = timeout(quiet, &mut waited).await {
        return done;
    }
    tokio::select! {
        biased;
        done = &mut waited => return done,
        what = what_for => notices.tell(Notice::Wait(what)),
    }
    waited.await
}

/// What the next block waits for, as text.
pub fn on_commit(status: &Status) -> String {
    let away = |name: &str, organisation: &str| {
        let is_it = |peer: &&Peer| peer.name == name && peer.organisation == organisation;
        status.peers.iter().find(is_it).is_some_and(|peer| !peer.is_connected())
    };
    let missing = status.consensus.awaited().iter().map(|one| {
        let is_away = away(one.name.as_str(), one.organisation.as_str());
        format!("{one}{}", if is_away { " (not connected)" } else { "" })
    });
    let is_collecting = !status.consensus.active && status.mempool.transactions == 0;
    match missing.collect::<Vec<_>>().join(", ") {
        nobody if nobody.is_empty() && is_collecting => "other nodes to endorse it, or for a block".into(),
        nobody if nobody.is_empty() => "a block".into(),
        missing => format!("a block, which waits for {missing}"),
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    #[actix_rt::test]
    async fn waiting_is_reported_only_if_it_takes_long() {
        let never = async { panic!("there is nothing to tell") };
        assert_eq!(with_notice_after(Duration::ZERO, async { 1 }, never, &Notices::default()).await, 1);
        let (end, ended) = oneshot::channel();
        let tell = async {
            end.send(2).unwrap();
            "a test".to_owned()
        };
        assert_eq!(
            with_notice_after(Duration::ZERO, ended, tell, &Notices::default()).await,
            Ok(2),
            "it ends once it is told of"
        );
    }

    #[test]
    fn waiting_for_a_block_names_the_missing_validators() {
        let waits_for = |consensus: &str, transactions: usize| {
            let hash = "ab".repeat(32);
            let text = format!(
                r#"{{"node": {{"name": "node0", "organisation": "Org01"}}, "network": {{"name": "n", "id": "{hash}"}},
                "consensus": {{"mode": "bft", "height": 8, "round": 0, {consensus}}}, "voting": {{"state": "voting"}},
                "height": 7, "head": "{hash}", "created": 0, "uptime_s": 1, "version": "0.1.0",
                "peers": [{{"name": "node3", "organisation": "Org04", "address": "h:1", "state": "disconnected"}}],
                "mempool": {{"transactions": {transactions}, "bytes": 0}}}}"#
            );
            on_commit(&serde_json::from_str(&text).unwrap())
        };
        let missing = r#""active": true, "missing": [{"name": "node2", "organisation": "Org03"},
            {"name": "node3", "organisation": "Org04"}]"#;
        let expected = "a block, which waits for node2@Org03, node3@Org04 (not connected)";
        assert_eq!(waits_for(missing, 1), expected);
        assert_eq!(waits_for(r#""active": false"#, 1), "a block");
        assert_eq!(waits_for(r#""active": false"#, 0), "other nodes to endorse it, or for a block");
    }
}
