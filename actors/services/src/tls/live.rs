//! The certificate that this node shows and the CAs that it trusts, as they are now.
//!
//! Each new connection takes both when it begins ([`Live::now`]). A change does not end existing
//! connections. But the API checks the certificates of its callers again when other CAs are
//! trusted.
//!
//! The server of the API has only one acceptor, made at the start. So each of its handshakes
//! switches to the current context when the client's first message (`ClientHello`) arrives.

use std::sync::{
    Arc, Mutex, PoisonError, RwLock,
    atomic::{AtomicBool, Ordering},
};

use minidlt_config::{
    authority::{BadCa, Chain, Refusal, Which, check_revocation},
    tls::{NODE, Validity},
};
use minidlt_protocol::{
    registry::{Organisation, Registry},
    types::Identity,
};
use minidlt_wire::RenewalStatus;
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

    pub fn chain(&self) -> Option<Chain> {
        Chain::new(self.credentials.chain.iter().map(|one| &**one))
    }

    /// Why that certificate is invalid now, by this node's own ledger and clock.
    pub fn refusal(&self) -> Option<Refusal> {
        let own = self.chain()?;
        NODE.iter().find_map(|purpose| self.authority.check(&own, *purpose).err())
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

/// The life of a certificate in the network, and whose it is, in words.
pub struct Expiry {
    pub of: String,
    pub validity: Validity,
}

/// What the Listener has seen last.
#[derive(Default)]
struct Peers {
    registry: Option<Arc<Registry>>,
    certificates: Vec<(Identity, Validity)>,
}

fn say(bad: &BadCa, authority: &Authority) {
    let organisation = &bad.organisation;
    match authority.of(organisation).next() {
        Some((other, _)) => log::error!(
            organisation:%; "{bad}; members of {organisation} are trusted only through its {other}"
        ),
        None => log::error!(
            organisation:%; "{bad}; nobody of {organisation} is trusted until its CA is replaced \
                             on the ledger"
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
    peers: Mutex<Peers>,
    renewal: Mutex<Option<RenewalStatus>>,
}

impl Live {
    pub fn new(
        me: Identity,
        credentials: Credentials,
        authority: Arc<Authority>,
        metrics: Arc<Metrics>,
    ) -> Result<Arc<Self>, TlsError> {
        let current = RwLock::new(Current::new(credentials, authority)?);
        let (changing, turned_away, peers, renewal) = Default::default();
        let live = Self { me, metrics, current, changing, turned_away, peers, renewal };
        live.measure();
        Ok(Arc::new(live))
    }

    /// Notes whether the others turn this node away. Then its ledger may be too old to judge its
    /// certificate.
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

    /// Trusts the CAs of these organisations from now on: those of the registry in force. A CA that
    /// is invalid is left out and logged. The same holds for a CA that has the key or the subject
    /// of another organisation's CA, if that one had it first.
    pub fn set_authority<'a>(
        &self,
        organisations: impl IntoIterator<Item = &'a Organisation>,
    ) -> Result<(), TlsError> {
        self.change(|current| {
            let (mut ordered, mut changed): (Vec<_>, Vec<_>) = organisations
                .into_iter()
                .partition(|organisation| current.authority.has(organisation));
            // No majority has approved the CA of a member that left its host.
            changed.sort_by_key(|one| one.hosting.as_ref().map(|hosting| hosting.requested));
            ordered.extend(changed);
            let (authority, bad) = Authority::of_those_that_hold(ordered);
            bad.iter().for_each(|bad| say(bad, &authority));
            Current::new(current.credentials.clone(), Arc::new(authority))
        })
    }

    fn change(
        &self,
        change: impl FnOnce(&Current) -> Result<Arc<Current>, TlsError>,
    ) -> Result<(), TlsError> {
        let _turn = self.changing.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = change(&self.now())?;
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = changed;
        self.measure();
        Ok(())
    }

    /// Returns the acceptor for the server of the API. OpenSSL calls the callback for each
    /// `ClientHello`, whether it names a server or not.
    pub fn acceptor(self: &Arc<Self>) -> Result<SslAcceptorBuilder, TlsError> {
        let live = self.clone();
        let current = self.now();
        let mut acceptor = api_acceptor(&current.credentials, &current.authority)?;
        acceptor.set_client_hello_callback(move |ssl, _| {
            let current = live.now();
            ssl.set_ssl_context(&current.api)?;
            // `set_ssl_context` does not change this callback. The connection has a copy from the
            // context that made it.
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
            own: current.chain().and_then(|own| Validity::of_chain(&own).ok()),
            ca: ca(Which::Current),
            former_ca: ca(Which::Former),
        }
    }

    /// Takes the members, and the last certificate that each other node has shown.
    pub fn observe(&self, registry: Arc<Registry>, certificates: Vec<(Identity, Validity)>) {
        *self.peers.lock().unwrap_or_else(PoisonError::into_inner) =
            Peers { registry: Some(registry), certificates };
        let all = self.expiries();
        self.metrics
            .next_expiry_seconds
            .set(all.iter().map(|one| one.validity.seconds()).min().unwrap_or_default());
        self.metrics
            .certificates_expiring
            .set(all.iter().filter(|one| one.validity.is_urgent()).count() as i64);
    }

    /// All nodes and CAs by their expiry, but the urgent ones first: a short-lived certificate must
    /// not hide them.
    pub fn expiries(&self) -> Vec<Expiry> {
        let current = self.now();
        let peers = self.peers.lock().unwrap_or_else(PoisonError::into_inner).certificates.clone();
        let nodes =
            self.certificates().own.map(|own| (self.me.clone(), own)).into_iter().chain(peers);
        let nodes = nodes
            .map(|(node, validity)| Expiry { of: format!("the certificate of {node}"), validity });
        let cas = current.authority.every().filter_map(|(organisation, which, ca)| {
            let former = if which == Which::Former { "former " } else { "" };
            Some(Expiry {
                of: format!("the {former}CA of {organisation}"),
                validity: Validity::of(ca).ok()?,
            })
        });
        let mut all: Vec<_> = nodes.chain(cas).collect();
        all.sort_by_cached_key(|one| (!one.validity.is_urgent(), one.validity));
        all
    }

    /// The refusal if the ledger has revoked this certificate of this node.
    pub fn revocation(&self, own: &Chain) -> Option<Refusal> {
        check_revocation(
            own,
            &self.me,
            self.peers.lock().unwrap_or_else(PoisonError::into_inner).registry.as_ref()?,
        )
        .err()
    }

    /// Returns the refusal if the ledger has revoked the certificate that this node uses now.
    pub fn own_revocation(&self) -> Option<Refusal> {
        self.revocation(&self.now().chain()?)
    }

    /// `None` unless this node renews its certificate automatically.
    pub fn renewal(&self) -> Option<RenewalStatus> {
        self.renewal.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn set_renewal(&self, status: RenewalStatus) {
        self.metrics.renewal_automatic.set(1);
        self.metrics.renewal_failing.set(status.error.is_some().into());
        *self.renewal.lock().unwrap_or_else(PoisonError::into_inner) = Some(status);
    }

    fn measure(&self) {
        let Certificates { own, ca, former_ca } = self.certificates();
        let all = [("own", own), (Which::Current.name(), ca), (Which::Former.name(), former_ca)];
        all.into_iter()
            .for_each(|(which, validity)| certificate_gauge(&self.metrics, which, validity));
    }
}
