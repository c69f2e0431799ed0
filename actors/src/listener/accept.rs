//! Accepts connections. There are limits on unfinished handshakes, in total and for each source. At
//! the address of an enrolled node, places are kept that nobody from elsewhere can take. So
//! strangers cannot keep an enrolled node out.
//!
//! A connection without a place is closed at once. If it could wait, later ones would have to wait
//! behind it, and a single host could keep enrolled nodes out. An enrolled node dials again.

use std::{io, net::SocketAddr, rc::Rc, sync::Arc, time::Duration};

use actix::Message;
use minidlt_protocol::types::Identity;
use minidlt_services::quota::{Budget, Full, Reservation, Source};
use minidlt_storage::panics;
use tokio::{net::TcpListener, sync::watch, time::sleep};

use super::{addresses::AddressBook, limits::HandshakeCapacity, refusals::Refusals};
use crate::session::{
    disconnect::DisconnectReason,
    handshake::{Connection, Handshaker},
};

/// The pause after the system could not accept a connection, mostly because there were no more file
/// descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The result of the handshake of an incoming connection.
#[derive(Message)]
#[rtype(result = "()")]
pub struct AcceptResult {
    pub result: Result<Connection, (SocketAddr, DisconnectReason)>,
    /// Given back when the Listener has taken the connection over. Until then, it counts as half
    /// open.
    pub place: HandshakeSlot,
}

/// A place for a handshake.
pub enum HandshakeSlot {
    Enrolled { _place: Reservation<Identity> },
    Stranger { _place: Reservation<Source> },
}

/// The places for handshakes.
pub struct Places {
    /// Kept for the nodes at the source of a connection. The handshake shows who really connects.
    enrolled: Budget<Identity>,
    strangers: Budget<Source>,
    known: watch::Receiver<AddressBook>,
}

impl Places {
    /// Each enrolled node has `each` places.
    pub fn new(
        HandshakeCapacity { enrolled, strangers }: HandshakeCapacity,
        each: usize,
        known: watch::Receiver<AddressBook>,
    ) -> Self {
        Self {
            enrolled: Budget::with_quota(enrolled, each),
            strangers: Budget::new(strangers),
            known,
        }
    }

    fn take(&self, source: Source) -> Result<HandshakeSlot, DisconnectReason> {
        let known = self.known.borrow();
        let kept = known.nodes_at(&source).iter().find_map(|node| self.enrolled.take(node, 1).ok());
        if let Some(_place) = kept {
            return Ok(HandshakeSlot::Enrolled { _place });
        }
        let taken = self.strangers.take(&source, 1).map_err(|full| match full {
            Full::Whole => DisconnectReason::HandshakesFull(self.strangers.most),
            Full::Quota => DisconnectReason::SourceShareFull {
                with: source,
                share: self.strangers.quotas.quota(),
            },
        });
        taken.map(|_place| HandshakeSlot::Stranger { _place })
    }
}

/// Accepts connections until the node ends.
pub async fn accept(
    listener: TcpListener,
    handshaker: Arc<Handshaker>,
    places: Places,
    mut refusals: Refusals,
    to: actix::Recipient<AcceptResult>,
) {
    let to = Rc::new(to);
    loop {
        let (tcp, address) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                let pause = pause_after(&error);
                refusals.tell(None, &DisconnectReason::NotAccepted(error));
                sleep(pause).await;
                continue;
            }
        };
        // A socket for IPv4 and IPv6 shows IPv4 addresses as IPv6 ones. The log shows them as IPv4.
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        let place = match places.take(address.ip().into()) {
            Ok(place) => place,
            Err(why) => {
                refusals.tell(Some(address), &why);
                continue;
            }
        };
        let handshaker = handshaker.clone();
        let to = to.clone();
        actix_rt::spawn(async move {
            let result = panics::contain_future(handshaker.accept(tcp, address)).await;
            let result =
                result.unwrap_or(Err(DisconnectReason::Panic)).map_err(|why| (address, why));
            if to.send(AcceptResult { result, place }).await.is_err() {
                log::debug!(address:%; "{address} connected after the listener's end");
            }
        });
    }
}

/// The pause before the next connection is accepted. If one was aborted before, this says nothing
/// about the next.
fn pause_after(error: &io::Error) -> Duration {
    match error.kind() {
        io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset => Duration::ZERO,
        _ => ACCEPT_PAUSE,
    }
}
