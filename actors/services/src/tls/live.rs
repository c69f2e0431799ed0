//! The certificate that this node shows and the CAs that it trusts, as they are now.
//!
//! Each new connection takes both when it begins ([`Live::now`]). A change does not end existing connections. But the API
//! checks the certificates of its callers again when other CAs are trusted.
//!
//! The server of the API has only one acceptor, made at the start. So each of its handshakes switches to the current
//! context when the client's first message (`ClientHello`) arrives.

use std::sync::{
    Arc, Mutex, PoisonError, RwLock,
    atomic::{AtomicBool, Ordering},
};

use minidlt_config::{
    authority::{BadCa, Refusal, Which},
    tls::{NODE, Validity},
};
use minidlt_protocol::{registry::Organisation, types::Identity};
use openssl::{
    error::ErrorStack,
    ssl::{ClientHelloResponse, SslAcceptorBuilder, SslContext},
    x509::X509Ref,
};

use super::{API, Authority, Credentials, TlsError, api_acceptor, peer_context, verifying};
use crate::metrics::{Metrics, certificate_gauge};

/// What a connection that begins now shows and trusts.
pub struct Current {
    pub authority: Arc<Authority>,
    credentials: Credentials,
    /// For connections between nodes, in both directions.
    pub peer: SslContext,
    api: SslContext,
}

impl Current {
    fn new(credentials: Credentials, authority: Arc<Authority>) -> Result<Arc<Self>, TlsError> {
        let peer = peer_context(&credentials, &authority)?;
        let api = api_acceptor(&credentials, &authority)?.build().into_context();
        Ok(Arc::new(Self { authority, credentials, peer, api }))
    }

    /// This node's certificate.
    pub fn certificate(&self) -> Option<&X509Ref> {
        self.credentials.chain.first().map(|certificate| &**certificate)
    }

    /// Why that certificate is invalid now, by this node's own ledger and clock.
    pub fn refusal(&self) -> Option<Refusal> {
        let own = self.certificate()?;
        NODE.iter().find_map(|purpose| self.authority.check(own, *purpose).err())
    }
}

/// How long certificates are valid.
#[derive(Debug, Clone)]
pub struct Certificates {
    /// This node's certificate.
    pub own: Option<Validity>,
    /// The CA of this node's organisation, and its former CA if that is still trusted.
    pub ca: Option<Validity>,
    pub former_ca: Option<Validity>,
}

fn say(bad: &BadCa, authority: &Authority) {
    let organisation = &bad.organisation;
    match authority.of(organisation).next() {
        Some((other, _)) => log::error!(
            organisation:%; "{bad}; members of {organisation} are trusted only through its {other}"
        ),
        None => log::error!(
            organisation:%; "{bad}; nobody of {organisation} is trusted until its CA is replaced on the ledger"
        ),
    }
}

/// The current certificate and CAs, shared by all that begin connections.
pub struct Live {
    me: Identity,
    metrics: Arc<Metrics>,
    current: RwLock<Arc<Current>>,
    /// Makes changes wait for each other. Connections do not wait for them.
    changing: Mutex<()>,
    /// The others end each connection with this node, and it has none.
    turned_away: AtomicBool,
}

impl Live {
    pub fn new(
        me: Identity,
        credentials: Credentials,
        authority: Arc<Authority>,
        metrics: Arc<Metrics>,
    ) -> Result<Arc<Self>, TlsError> {
        let current = RwLock::new(Current::new(credentials, authority)?);
        let live = Self { me, metrics, current, changing: Mutex::default(), turned_away: AtomicBool::default() };
        live.measure();
        Ok(Arc::new(live))
    }

    /// Notes whether the others turn this node away. Then its ledger may be too old to judge its certificate.
    pub fn set_turned_away(&self, turned_away: bool) {
        self.turned_away.store(turned_away, Ordering::Relaxed);
    }

    pub fn is_turned_away(&self) -> bool {
        self.turned_away.load(Ordering::Relaxed)
    }

    /// Returns what a connection that begins now must use.
    pub fn now(&self) -> Arc<Current> {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Shows another certificate from now on.
    pub fn renew(&self, credentials: Credentials) -> Result<(), TlsError> {
        self.change(|current| Current::new(credentials, current.authority.clone()))
    }

    /// Trusts the CAs of these organisations from now on: those of the registry in force. A CA that is invalid is left
    /// out and logged. The same holds for a CA that has the key or the subject of another organisation's CA, if that
    /// one had it first.
    pub fn set_authority<'a>(&self, organisations: impl IntoIterator<Item = &'a Organisation>) -> Result<(), TlsError> {
        self.change(|current| {
            let (mut ordered, mut changed): (Vec<_>, Vec<_>) =
                organisations.into_iter().partition(|organisation| current.authority.has(organisation));
            // No majority has approved the CA of a member that left its host.
            changed.sort_by_key(|one| one.hosting.as_ref().map(|hosting| hosting.requested));
            ordered.extend(changed);
            let (authority, bad) = Authority::of_those_that_hold(ordered);
            bad.iter().for_each(|bad| say(bad, &authority));
            Current::new(current.credentials.clone(), Arc::new(authority))
        })
    }

    fn change(&self, change: impl FnOnce(&Current) -> Result<Arc<Current>, TlsError>) -> Result<(), TlsError> {
        let _turn = self.changing.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = change(&self.now())?;
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = changed;
        self.measure();
        Ok(())
    }

    /// Returns the acceptor for the server of the API. OpenSSL calls the callback for each `ClientHello`, whether it
    /// names a server or not.
    pub fn acceptor(self: &Arc<Self>) -> Result<SslAcceptorBuilder, TlsError> {
        let (live, current) = (self.clone(), self.now());
        let mut acceptor = api_acceptor(&current.credentials, &current.authority)?;
        acceptor.set_client_hello_callback(move |ssl, _| {
            let current = live.now();
            ssl.set_ssl_context(&current.api)?;
            // `set_ssl_context` does not change this callback. The connection has a copy from the context that made it.
            ssl.set_verify_callback(API, verifying(&current.authority));
            Ok::<_, ErrorStack>(ClientHelloResponse::SUCCESS)
        });
        Ok(acceptor)
    }

    pub fn certificates(&self) -> Certificates {
        let current = self.now();
        let valid = |certificate: &X509Ref| Validity::of(certificate).ok();
        let ca = |which| {
            let mut cas = current.authority.of(&self.me.organisation);
            cas.find(|(found, _)| *found == which).and_then(|(_, ca)| valid(ca))
        };
        Certificates {
            own: current.certificate().and_then(valid),
            ca: ca(Which::Current),
            former_ca: ca(Which::Former),
        }
    }

    fn measure(&self) {
        let Certificates { own, ca, former_ca } = self.certificates();
        let all = [("own", own), (Which::Current.name(), ca), (Which::Former.name(), former_ca)];
        all.into_iter().for_each(|(which, validity)| certificate_gauge(&self.metrics, which, validity));
    }
}
