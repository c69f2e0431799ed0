//! Authentication and authorisation. The TLS certificate names the member, and the CA of its
//! organisation must have issued it; or else the caller has signed in ([`super::sign_in`]). What
//! the member may do is decided only by the registry.

use std::{
    any::Any,
    collections::BTreeSet,
    future::{Ready, ready},
    sync::{Arc, Mutex, PoisonError},
};

use actix_tls::accept::openssl::TlsStream;
use actix_web::{
    FromRequest, HttpMessage, HttpRequest, HttpResponse, ResponseError,
    dev::{Extensions, Payload, ServiceRequest},
    http::{ConnectionType, Method},
    rt::net::TcpStream,
};
use minidlt_config::{
    Administrators,
    authority::{Chain, Purpose, check_revocation},
    tls::Validity,
};
use minidlt_protocol::{registry::Role, types::Identity};
use minidlt_services::{
    messages::sync::Progress,
    tls::{Authority, TlsRefusal},
};
use openssl::ssl::SslRef;

use super::{
    connections, help,
    membership::{CallerRefusal, roles},
    problem::Problem,
    sign_in::Ticket,
};
use crate::{Api, State};

/// Who is at the other end, stored with the connection.
struct Peer(Result<Arc<Client>, CallerRefusal>);

/// The member at the other end of a connection.
pub struct Client {
    pub identity: Identity,
    certificate: Chain,
    /// The CAs by which the certificate was checked last.
    checked_by: Mutex<Arc<Authority>>,
}

impl Client {
    /// The roles that the member has now. A certificate that was stolen is worth nothing when its
    /// CA was replaced, so it is checked again when other CAs are trusted. It may have expired
    /// since: a connection outlasts that.
    fn roles(
        &self,
        api @ Api { tls, members, me, .. }: &Api,
    ) -> Result<BTreeSet<Role>, CallerRefusal> {
        let trusted = tls.now().authority.clone();
        let mut checked_by = self.checked_by.lock().unwrap_or_else(PoisonError::into_inner);
        if !Arc::ptr_eq(&checked_by, &trusted) {
            trusted.check_undated(&self.certificate, Purpose::Client)?;
            *checked_by = trusted;
        }
        self.check_revocation(api)?;
        roles(&self.identity, &me.organisation, &members.registry())
    }

    pub fn check_revocation(&self, api: &Api) -> Result<(), TlsRefusal> {
        check_revocation(&self.certificate, &self.identity, &api.members.registry())
    }

    /// Until when its certificate is good.
    pub fn validity(&self) -> Option<Validity> {
        Validity::of_chain(&self.certificate).ok()
    }
}

/// Identifies the peer of a new connection.
pub fn on_connect(state: &State, connection: &dyn Any, data: &mut Extensions) {
    let Some(stream) = connection.downcast_ref::<TlsStream<TcpStream>>() else { return };
    if !connections::admit_source(state, &state.connections.sources, stream.get_ref(), data) {
        return;
    }
    connections::limit_writing(state, stream.get_ref());
    let peer = identify(&state.api, stream.ssl());
    if let Err(CallerRefusal::Certificate(TlsRefusal::NoCertificate)) = &peer {
        connections::admit_stranger(state, stream.get_ref(), data);
    } else if let Err(reason) = &peer
        && let Some(more) = state.strangers.lock().unwrap_or_else(PoisonError::into_inner).allow()
    {
        log::info!(error:% = reason, held_back = more; "API: a caller is refused: {reason}{more}");
    }
    if let Ok(member) = &peer {
        connections::admit_member(state, &member.identity, stream.get_ref(), data);
    }
    data.insert(Peer(peer.map(Arc::new)));
}

/// The member that the certificate names, if it is an active user or node.
fn identify(Api { tls, members, me, .. }: &Api, ssl: &SslRef) -> Result<Client, CallerRefusal> {
    let authority = tls.now().authority.clone();
    let identity = authority.identify(ssl)?;
    roles(&identity, &me.organisation, &members.registry())?;
    let certificate = Chain::of_peer(ssl).ok_or(TlsRefusal::NoCertificate)?;
    check_revocation(&certificate, &identity, &members.registry())?;
    Ok(Client { identity, certificate, checked_by: Mutex::new(authority) })
}

/// Who is at the other end of the connection by which the request came.
fn connected(request: &HttpRequest) -> Result<Arc<Client>, CallerRefusal> {
    request.conn_data::<Peer>().map_or(Err(TlsRefusal::NoCertificate.into()), |peer| peer.0.clone())
}

/// The member that sent the request.
pub fn member(state: &State, request: &ServiceRequest) -> Result<Caller, CallerRefusal> {
    let member = connected(request.request())?;
    // Checked again, since the member may have been suspended after it connected.
    Ok(Caller {
        roles: member.roles(&state.api)?,
        identity: member.identity.clone(),
        proof: Proof::Certificate(member),
    })
}

/// The answer for those who are no members. Anybody may read how to become one.
pub fn refusal(state: &State, request: &ServiceRequest, reason: &CallerRefusal) -> HttpResponse {
    match reason {
        _ if request.path() == "/" && request.method() == Method::GET => {
            let sign_in = state.sign_in.as_ref().map(|sign_in| sign_in.settings.url.as_str());
            help::page(
                (*reason != TlsRefusal::NoCertificate.into()).then(|| reason.to_string()),
                sign_in,
            )
        }
        // So that others without a certificate find a free place.
        CallerRefusal::Certificate(TlsRefusal::NoCertificate) => {
            closing(&Problem::certificate_required())
        }
        // The blocks that this node still lacks may say otherwise, and other nodes have them.
        reason
            if !matches!(
                reason,
                CallerRefusal::Revoked(_) | CallerRefusal::Certificate(TlsRefusal::Revoked(_))
            ) && *state.api.progress.borrow() != Progress::CaughtUp =>
        {
            closing(&Problem::not_ready(format!(
                "{reason}, by the blocks that this node has so far; try another node"
            )))
        }
        // Who was refused from the start stays so on this connection, but may be enrolled, resumed
        // or renewed later.
        reason if connected(request.request()).is_err() => {
            closing(&Problem::forbidden(reason.to_string()))
        }
        // Who was trusted before may have another certificate by now, which it can show only on a
        // new connection.
        reason if reason.is_of_ca() => closing(&Problem::not_ready(reason.to_string())),
        reason => Problem::forbidden(reason.to_string()).error_response(),
    }
}

/// An answer after which the connection ends.
fn closing(problem: &Problem) -> HttpResponse {
    let mut response = problem.error_response();
    response.head_mut().set_connection_type(ConnectionType::Close);
    response
}

/// The member that sent the request.
pub struct Caller {
    pub identity: Identity,
    /// Empty for a node.
    pub roles: BTreeSet<Role>,
    pub proof: Proof,
}

/// By what a caller is known.
pub enum Proof {
    Certificate(Arc<Client>),
    Ticket(Ticket),
}

impl Caller {
    /// Why it may not use the API any more. `None` if it may.
    pub fn why_dismissed(&self, state: &State) -> Option<&'static str> {
        const INACTIVE: &str = "no active member any more";
        match &self.proof {
            Proof::Certificate(client) => {
                let reason = client.roles(&state.api).err()?;
                Some(if reason.is_of_ca() {
                    "its certificate is not trusted any more"
                } else {
                    INACTIVE
                })
            }
            Proof::Ticket(ticket) => {
                let registry = state.api.members.registry();
                if state.sign_in.as_ref().is_some_and(|all| {
                    all.user(ticket, &registry).is_ok_and(|user| user == self.identity)
                }) {
                    return None;
                }
                Some(if roles(&self.identity, &state.api.me.organisation, &registry).is_ok() {
                    "not signed in any more"
                } else {
                    INACTIVE
                })
            }
        }
    }

    /// Refuses a change that is not signed in itself, unless the caller has a certificate or its
    /// key confirms it. So whoever captures a session or the provider only reads.
    pub fn confirms(&self, state: &State, request: &HttpRequest) -> Result<(), Problem> {
        let (Proof::Ticket(_), Some(sign_in)) = (&self.proof, &state.sign_in) else {
            return Ok(());
        };
        let key = sign_in.key_of(&sign_in.name_of(&self.identity), &state.api.members.registry());
        sign_in.confirm(
            request,
            &state.network,
            &self.identity,
            &key.ok_or_else(|| Problem::internal("no such user"))?,
        )
    }

    pub fn require(&self, role: Role) -> Result<(), Problem> {
        if self.roles.contains(&role) {
            return Ok(());
        }
        Err(Problem::forbidden(format!(
            "{} has not the role '{role}' that this needs",
            self.identity
        )))
    }

    /// Refuses who may not stop this node, copy its ledger, and so on.
    pub fn administers(&self, node: &Api) -> Result<(), Problem> {
        self.require(Role::Admin)?;
        if matches!(self.proof, Proof::Ticket(_)) {
            return Err(Problem::forbidden(
                "administering a node needs a certificate; use the address of its API",
            ));
        }
        let own = &node.me.organisation;
        // Whom one host has admitted must not stop the nodes of all.
        let votes =
            || node.members.registry().voters().any(|one| *one == self.identity.organisation);
        if (node.administrators == Administrators::All && votes())
            || self.identity.organisation == *own
        {
            return Ok(());
        }
        Err(Problem::forbidden(format!(
            "{} is not an administrator of {own}, which runs this node",
            self.identity
        )))
    }
}

/// Extracts the caller in the arguments of a handler.
pub struct By(pub Arc<Caller>);

impl FromRequest for By {
    type Error = Problem;
    type Future = Ready<Result<Self, Problem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        let caller = request.extensions().get::<Arc<Caller>>().cloned();
        ready(caller.map(By).ok_or_else(|| Problem::internal("the caller is not known")))
    }
}
