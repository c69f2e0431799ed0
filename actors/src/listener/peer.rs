//! Another enrolled node, as the Listener sees it: its session, if there is one, and how the last
//! one ended.

use std::time::{Duration, Instant};

use minidlt_config::tls::Validity;
use minidlt_protocol::{registry::Node, types::Identity};
use minidlt_services::{
    log_limit::{OneLine, RepeatedErrorLog, TroubleAge},
    messages::network::{Peer, PeerRoute, PeerState},
};

use super::backoff::{self, Backoff};
use crate::session::{Session, disconnect::DisconnectReason};

/// A session that lasts for this time ends the trouble that there was before it.
const LOG_RESET_AFTER: Duration = Duration::from_secs(5);

pub struct PeerEntry {
    pub node: Node,
    /// Its last known certificate, also while it is away: its expiry may be the reason.
    pub certificate: Option<Validity>,
    /// An attempt to connect is under way or scheduled.
    pub dialling: bool,
    session: Option<Session>,
    /// When the current session began.
    since: Instant,
    route: PeerRoute,
    /// The number of waits since the backoff was last reset. It determines the next wait.
    backoff_step: u32,
    /// The number of failed attempts to connect. It selects the address with which the next attempt
    /// begins.
    pub attempts_failed: usize,
    /// How the last session or attempt ended, if there is no session now.
    last_error: Option<String>,
    turned_away: bool,
    /// Limits how often connections, disconnections and failed attempts are logged.
    log_limiter: RepeatedErrorLog,
}

impl PeerEntry {
    pub fn new(node: Node) -> Self {
        Self {
            node,
            dialling: false,
            certificate: None,
            session: None,
            since: Instant::now(),
            route: PeerRoute::Direct,
            backoff_step: 0,
            attempts_failed: 0,
            last_error: None,
            turned_away: false,
            log_limiter: RepeatedErrorLog::new(1),
        }
    }

    pub fn session(&self) -> Option<&Session> {
        self.session.as_ref()
    }

    pub fn session_mut(&mut self) -> Option<&mut Session> {
        self.session.as_mut()
    }

    pub fn needs_dialling(&self) -> bool {
        self.session.is_none() && !self.node.address.is_empty()
    }

    /// Stores a new session. Returns the session that it replaces.
    pub fn connected(&mut self, session: Session, route: PeerRoute) -> Option<Session> {
        self.since = Instant::now();
        self.route = route;
        self.last_error = None;
        self.turned_away = false;
        self.session.replace(session)
    }

    /// Ends the session with this `id`. Returns `false` if it is not the current session.
    ///
    /// The backoff is reset only if the session lasted for `backoff_reset_after`. After a shorter
    /// session, the next one may end just as soon.
    pub fn ended(
        &mut self,
        id: u64,
        why: &DisconnectReason,
        backoff_reset_after: Duration,
    ) -> bool {
        if self.session.as_ref().is_none_or(|session| session.id != id) {
            return false;
        }

        self.session = None;
        self.last_error = Some(OneLine(why).to_string());

        if self.since.elapsed() >= backoff_reset_after {
            self.backoff_step = 0;
        }
        if self.since.elapsed() >= LOG_RESET_AFTER {
            self.log_limiter = RepeatedErrorLog::new(1);
        }

        true
    }

    /// Records why an attempt to connect failed.
    pub fn failed(&mut self, why: &DisconnectReason) {
        self.last_error = Some(OneLine(why).to_string());
        self.turned_away = why.is_silent();
        self.attempts_failed = self.attempts_failed.wrapping_add(1);
    }

    /// Returns how long to wait before dialling again. The wait grows each time.
    pub fn next_wait(&mut self, backoff: Backoff) -> Duration {
        let wait = backoff.wait(self.backoff_step, backoff::random());
        self.backoff_step = self.backoff_step.saturating_add(1);
        wait
    }

    /// Takes the current session, if there is one.
    pub fn take(&mut self) -> Option<Session> {
        self.session.take()
    }

    /// Whether to log now that a connection has begun. If a node keeps reconnecting, its
    /// connections are logged as rarely as its disconnections.
    pub fn may_log_connected(&mut self) -> bool {
        self.may_log_trouble("connected").is_some()
    }

    /// Whether to log now why there is no connection. `reason` names the reason.
    pub fn may_log_trouble(&mut self, reason: &'static str) -> Option<TroubleAge> {
        let now = Instant::now();
        let lasting = self.log_limiter.notice(reason, now)?;
        self.log_limiter.logged(reason, now);
        Some(lasting)
    }

    /// Describes the peer's status. `is_reachable` says whether the local node has an address.
    pub fn view(&self, identity: &Identity, is_reachable: bool) -> Peer {
        let undialled = if is_reachable {
            "it only dials out, and has not reached this node; its status says why"
        } else {
            "both nodes only dial out; to exchange private records or votes, one needs an address"
        };
        let undialled =
            (self.session.is_none() && self.node.address.is_empty()).then(|| undialled.to_owned());

        Peer {
            identity: identity.clone(),
            address: self.node.address.clone(),
            state: if self.session.is_some() {
                PeerState::Connected
            } else {
                PeerState::Disconnected
            },
            height: self.session.as_ref().map(Session::height),
            route: self.session.as_ref().map(|_| self.route),
            last_error: undialled.or_else(|| self.last_error.clone()),
            turned_away: self.turned_away,
            certificate: self.session.as_ref().and_then(Session::certificate),
        }
    }
}
