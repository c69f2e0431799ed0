//! Tells what a request waits for, once it has waited for a while. Otherwise it would look as if it
//! hangs.

use std::{pin::pin, time::Duration};

use minidlt_wire::{PeerState, Status};
use tokio::time::timeout;

use crate::notices::{Notice, Notices};

/// How long a request waits without a notice.
const QUIET: Duration = Duration::from_secs(3);

/// Waits for `waited`. If this takes long, tells what it waits for, which `what_for` finds out.
/// Nothing is told if the wait ends first.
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
    let missing = status.consensus.awaited().iter().map(|one| {
        let is_away = status
            .peers
            .iter()
            .any(|peer| peer.identity == *one && peer.state != PeerState::Connected);
        format!("{one}{}", if is_away { " (not connected)" } else { "" })
    });
    let is_collecting = !status.consensus.active && status.mempool.transactions == 0;
    match missing.collect::<Vec<_>>().join(", ") {
        nobody if nobody.is_empty() && is_collecting => {
            "other nodes to endorse it, or for a block".into()
        }
        nobody if nobody.is_empty() => "a block".into(),
        missing => format!("a block, which waits for {missing}"),
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;
    use crate::fixture::status;

    #[actix_rt::test]
    async fn waiting_is_reported_only_if_it_takes_long() {
        let never = async { panic!("there is nothing to tell") };
        assert_eq!(
            with_notice_after(Duration::ZERO, async { 1 }, never, &Notices::default()).await,
            1
        );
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
        let mut status = status(&[PeerState::Connected, PeerState::Disconnected]);
        assert_eq!(on_commit(&status), "other nodes to endorse it, or for a block");
        status.mempool.transactions = 1;
        assert_eq!(on_commit(&status), "a block");
        status.consensus.missing = status.peers.iter().map(|peer| peer.identity.clone()).collect();
        assert_eq!(
            on_commit(&status),
            "a block, which waits for node2@Org01, node3@Org01 (not connected)"
        );
    }
}
