//! Limits the connections of each source. Otherwise one host could keep all connections open, and
//! nobody else could send a request.
//!
//! Connections are counted after the TLS handshake, because actix-web does not report them earlier.
//! A connection on which nothing is sent is closed when the time for the handshake is over. Against
//! a host that opens thousands of them, use a firewall.

use std::{
    net::{IpAddr, Shutdown},
    sync::{Arc, Mutex, PoisonError},
};

use actix_web::{dev::Extensions, rt::net::TcpStream};
use minidlt_protocol::types::{Identity, Name};
use minidlt_services::{
    log_limit::LogLimit,
    metrics,
    quota::{Budget, Quotas, Source, quota_of},
};
use socket2::{SockRef, TcpKeepalive};

use crate::State;

/// Counted in `requests_refused`: one host has its whole share of connections. Its program opens
/// too many, or many users are behind one address: spread them over several nodes.
const SOURCE_SHARE_FULL: &str = "source-share-full";
/// Counted in `requests_refused`: callers without a certificate have their whole share of
/// connections. Find out who they are. A firewall keeps them away.
const STRANGERS_SHARE_FULL: &str = "strangers-share-full";

pub struct Connections {
    pub sources: Arc<Quotas<Source>>,
    /// The same member may connect from many addresses.
    members: Arc<Quotas<Identity>>,
    organisations: Arc<Quotas<Name>>,
    /// All who show no certificate have one share together, and each source a quarter of it.
    strangers: Budget<Source>,
    log: Mutex<LogLimit>,
}

impl Connections {
    /// `most` is the number of connections that are served at the same time.
    pub fn new(most: usize, host: &Name) -> Self {
        let share = quota_of(most);
        Self {
            sources: Quotas::new(share),
            members: Quotas::new(share),
            organisations: Quotas::leaving_room(most, host.clone()),
            strangers: Budget::new(share),
            log: Mutex::default(),
        }
    }
}

/// Limits how long sent bytes may stay unacknowledged. actix-http has no such limit: a peer that
/// stops reading would keep its connection and its buffers for ever.
pub fn limit_writing(state: &State, stream: &TcpStream) {
    let time = state.api.limits.write_time;
    let socket = SockRef::from(stream);
    let keep_alive = TcpKeepalive::new().with_time(time).with_interval(time);
    if let Err(error) =
        socket.set_tcp_user_timeout(Some(time)).and_then(|()| socket.set_tcp_keepalive(&keep_alive))
    {
        log::warn!(error:%; "API: a connection goes without a write time limit: {error}");
    }
}

/// Called for each connection after its handshake. Closes it and returns `false` if its source
/// already has its share. The place in the share is stored with the connection, and so released
/// when it ends.
pub fn admit_source(
    state: &State,
    sources: &Arc<Quotas<Source>>,
    stream: &TcpStream,
    data: &mut Extensions,
) -> bool {
    // A connection without a peer address has already ended.
    let Ok(peer) = stream.peer_addr() else { return true };
    if let Some(place) = sources.take(&peer.ip().into(), 1) {
        data.insert(place);
        return true;
    }
    state.tell_refused(peer.ip(), sources.quota());
    // If this fails, the connection has already ended.
    let _ = SockRef::from(stream).shutdown(Shutdown::Both);
    false
}

/// Does the same for the member that the certificate names, and for its organisation.
pub fn admit_member(state: &State, member: &Identity, stream: &TcpStream, data: &mut Extensions) {
    let Connections { members, organisations, .. } = &state.connections;
    let place = members.take(member, 1).zip(organisations.take(&member.organisation, 1));
    place_or_close(state, place, "caller-share-full", stream, data);
}

/// Does the same for those who show no certificate.
pub fn admit_stranger(state: &State, stream: &TcpStream, data: &mut Extensions) {
    // A connection without a peer address has already ended.
    let Ok(peer) = stream.peer_addr() else { return };
    let place = state.connections.strangers.take(&peer.ip().into(), 1).ok();
    place_or_close(state, place, STRANGERS_SHARE_FULL, stream, data);
}

fn place_or_close<T: 'static>(
    state: &State,
    place: Option<T>,
    reason: &'static str,
    stream: &TcpStream,
    data: &mut Extensions,
) {
    match place {
        Some(place) => drop(data.insert(place)),
        None => {
            metrics::count(&state.api.metrics.requests_refused, reason);
            let _ = SockRef::from(stream).shutdown(Shutdown::Both);
        }
    }
}

impl State {
    fn tell_refused(&self, from: IpAddr, share: usize) {
        metrics::count(&self.api.metrics.requests_refused, SOURCE_SHARE_FULL);
        if let Some(more) =
            self.connections.log.lock().unwrap_or_else(PoisonError::into_inner).allow()
        {
            let source = Source::from(from);
            log::warn!(
                address:% = from, held_back = more;
                "API: no connection with {source}: it has {share}, the most that one source may \
                 have{more}"
            );
        }
    }
}
