//! One attempt to reach a node: directly and, if that does not succeed soon, through the proxy in
//! `HTTPS_PROXY`.

use std::{io, pin::pin, time::Duration};

use futures_util::future::{Either, select};
use minidlt_protocol::registry::Node;
use minidlt_proxy::Proxy;
use minidlt_services::messages::network::PeerRoute;
use tokio::{sync::watch, time::sleep};

use super::addresses::{self, AddressBook};
use crate::session::{
    disconnect::DisconnectReason,
    handshake::{Connection, Handshaker},
};

/// Limit: the time for a direct connection with another node, before the proxy is tried beside it.
/// A node may have a proxy only for its sign-in provider.
const PROXY_AFTER: Duration = Duration::from_secs(1);

pub type Outcome = Result<(Connection, PeerRoute), DisconnectReason>;

/// `failed` counts the attempts before this one.
pub async fn dial(
    handshaker: &Handshaker,
    node: &Node,
    known: watch::Receiver<AddressBook>,
    failed: usize,
) -> Outcome {
    let peer = &node.identity();
    let direct = pin!(async {
        let mut addresses =
            addresses::of(peer, known).await.map_err(DisconnectReason::Unreachable)?;
        // Something else may answer at the first one.
        let first = failed.checked_rem(addresses.len()).unwrap_or_default();
        addresses.rotate_left(first);
        Ok((handshaker.dial(peer, &addresses).await?, PeerRoute::Direct))
    });
    let proxy = node
        .address
        .rsplit_once(':')
        .and_then(|(host, port)| Proxy::of(host, port.parse().ok()?).transpose());
    let Some(proxy) = proxy else { return direct.await };
    let proxied = pin!(async {
        sleep(PROXY_AFTER).await;
        let proxy =
            proxy.map_err(|error| DisconnectReason::Unreachable(io::Error::other(error)))?;
        Ok((handshaker.dial_through(peer, &proxy).await?, PeerRoute::Proxy))
    });
    // Any other error is the node's own answer, which the other route would get, too.
    let (first, second) = match select(direct, proxied).await {
        Either::Left((Err(DisconnectReason::Unreachable(error)), proxied)) => {
            (error, proxied.await)
        }
        Either::Right((Err(DisconnectReason::Unreachable(error)), direct)) => (error, direct.await),
        Either::Left((outcome, _)) | Either::Right((outcome, _)) => return outcome,
    };
    second.map_err(|reason| match reason {
        DisconnectReason::Unreachable(second) => {
            DisconnectReason::Unreachable(io::Error::other(format!("{first}; {second}")))
        }
        other => other,
    })
}
