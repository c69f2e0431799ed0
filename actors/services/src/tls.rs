//! TLS 1.3 with certificates on both sides, for connections between nodes and for the API.
//!
//! The TLS handshake accepts a certificate from the CA of any organisation. After it,
//! [`Authority::identify`] tells whose certificate it is, and checks that the CA of that very
//! organisation issued it. Sessions are never resumed, so every connection shows its certificate.
//!
//! A connection uses the certificate and the trusted CAs of the moment in which it begins
//! ([`Live`]). Both can change while the node runs: its certificate is renewed ([`Renewal`]), and
//! CAs are replaced on the ledger.

mod command;
mod issuer;
mod live;
mod renewal;
mod rules;

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

pub use minidlt_config::authority::{Authority, Refusal as TlsRefusal};
use minidlt_config::{
    authority::{Purpose, subject},
    tls::Tls,
};
use minidlt_protocol::{
    crypto::{Domain, digest},
    types::Hash,
};
use openssl::{
    error::ErrorStack,
    ex_data::Index,
    pkey::{PKey, Private},
    ssl::{
        AlpnError, Ssl, SslAcceptor, SslAcceptorBuilder, SslContext, SslContextBuilder,
        SslContextRef, SslMethod, SslOptions, SslRef, SslSessionCacheMode, SslVerifyMode,
        SslVersion, select_next_proto,
    },
    x509::{X509, X509Ref, X509StoreContext, X509StoreContextRef},
};
use thiserror::Error;

pub use self::{
    command::RenewCommand,
    live::{Certificates, Current, Expiry, Live},
    renewal::{LOOK_EVERY, Renewal, RenewalOutcome},
    rules::known_to_both,
};

/// The label of `tls-exporter` channel bindings, whose context is empty (RFC 9266, section 4.2).
const EXPORTER_LABEL: &str = "EXPORTER-Channel-Binding";
/// The length of the binding, in bytes (RFC 9266, section 4.2).
const EXPORTER_BYTES: usize = 32;

/// Between nodes, both sides must show a certificate.
const BETWEEN_NODES: SslVerifyMode = SslVerifyMode::PEER.union(SslVerifyMode::FAIL_IF_NO_PEER_CERT);
/// The API asks for a certificate, but does not demand one: a browser shows none when it asks
/// whether a page of another site may use the API. Whoever shows none gets nothing else but help.
const API: SslVerifyMode = SslVerifyMode::PEER;
/// Limit: most characters that are shown of the subject of an untrusted certificate.
const MAX_SUBJECT_CHARS: usize = 200;

/// This node cannot use TLS at all.
#[derive(Debug, Error)]
#[error("TLS cannot be set up: {0}")]
pub struct TlsError(#[from] ErrorStack);

/// A certificate and its key.
#[derive(Clone)]
pub struct Credentials {
    /// The certificate, followed by the intermediate certificates that are sent with it.
    pub chain: Vec<X509>,
    pub key: PKey<Private>,
}

impl From<&Tls> for Credentials {
    fn from(tls: &Tls) -> Self {
        Self { chain: tls.chain().iter().cloned().collect(), key: tls.key.clone() }
    }
}

impl Credentials {
    fn install(&self, context: &mut SslContextBuilder) -> Result<(), ErrorStack> {
        let (own, beside) = self.chain.split_first().ok_or_else(ErrorStack::get)?;
        context.set_certificate(own)?;
        beside
            .iter()
            .try_for_each(|certificate| context.add_extra_chain_cert(certificate.clone()))?;
        context.set_private_key(&self.key)
    }
}

/// Makes the TLS context for connections between nodes, in both directions.
pub fn peer_context(
    credentials: &Credentials,
    authority: &Arc<Authority>,
) -> Result<SslContext, TlsError> {
    let mut context = SslContextBuilder::new(SslMethod::tls())?;
    harden(&mut context, BETWEEN_NODES, credentials, authority)?;
    rules::offer(&mut context)?;
    Ok(context.build())
}

/// Makes the TLS acceptor of the HTTP API. A client certificate must be from the CA of any
/// organisation. After the handshake, [`Authority::identify`] tells whose it is.
fn api_acceptor(
    credentials: &Credentials,
    authority: &Arc<Authority>,
) -> Result<SslAcceptorBuilder, TlsError> {
    let mut acceptor = SslAcceptor::mozilla_modern_v5(SslMethod::tls_server())?;
    harden(&mut acceptor, API, credentials, authority)?;
    // With these names, a browser that has several certificates knows which one to show. Nodes have
    // only one.
    if let Some(names) = authority.names()? {
        acceptor.set_client_ca_list(names);
    }
    offer_http_1(&mut acceptor);
    Ok(acceptor)
}

/// Makes the TLS acceptor of the address for signing in. It has TLS 1.2, too, for the proxies of
/// companies.
pub fn site_acceptor(credentials: &Credentials) -> Result<SslAcceptorBuilder, TlsError> {
    let mut acceptor = SslAcceptor::mozilla_intermediate_v5(SslMethod::tls_server())?;
    credentials.install(&mut acceptor)?;
    offer_http_1(&mut acceptor);
    Ok(acceptor)
}

/// HTTP/2 is not offered. actix-http uses h2 0.3 for it, which gets no more fixes
/// (RUSTSEC-2026-0258). Clients that offer both fall back to HTTP/1.1 by themselves.
fn offer_http_1(acceptor: &mut SslAcceptorBuilder) {
    acceptor.set_alpn_select_callback(|_, offered| {
        select_next_proto(b"\x08http/1.1", offered).ok_or(AlpnError::NOACK)
    });
}

fn harden(
    context: &mut SslContextBuilder,
    mode: SslVerifyMode,
    credentials: &Credentials,
    authority: &Arc<Authority>,
) -> Result<(), ErrorStack> {
    context.set_min_proto_version(Some(SslVersion::TLS1_3))?;
    context.set_max_proto_version(Some(SslVersion::TLS1_3))?;
    context.set_options(SslOptions::NO_TICKET);
    context.set_num_tickets(0)?;
    context.set_session_cache_mode(SslSessionCacheMode::OFF);
    // This reads the head and the body of a record in one system call.
    context.set_read_ahead(true);
    context.set_verify_callback(mode, verifying(authority));
    context.set_verify_cert_store(authority.store()?)?;
    credentials.install(context)
}

/// The callback for each certificate that the other side shows. OpenSSL calls it after its own
/// check.
fn verifying(
    authority: &Arc<Authority>,
) -> impl Fn(bool, &mut X509StoreContextRef) -> bool + Send + Sync + 'static {
    let authority = authority.clone();
    move |verified, chain| verified || believed(chain, &authority)
}

/// Whether to trust a certificate that OpenSSL refused. If not, its subject is kept, so that it can
/// be logged.
fn believed(chain: &mut X509StoreContextRef, authority: &Authority) -> bool {
    let connection = X509StoreContext::ssl_idx().ok();
    let is_server =
        connection.and_then(|index| chain.ex_data(index)).is_some_and(|ssl| ssl.is_server());
    // `Authority::identify` checks the whole chain again after the handshake.
    if authority.is_misled(chain)
        || authority.overrules(chain, if is_server { Purpose::Client } else { Purpose::Server })
    {
        return true;
    }
    let shown = chain.chain().and_then(|chain| chain.get(0)).map(named);
    let kept = connection.and_then(|index| chain.ex_data(index)?.ex_data(refused().ok()?));
    if let (Some(kept), Some(shown)) = (kept, shown) {
        kept.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(shown);
    }
    false
}

/// The subject that a certificate claims, which may be false.
fn named(certificate: &X509Ref) -> String {
    let named = subject(certificate).map(|identity| identity.to_string());
    let named = named.unwrap_or_else(|_| format!("{:?}", certificate.subject_name()));
    named.chars().take(MAX_SUBJECT_CHARS).collect()
}

/// The subject of the certificate that a connection refused.
type RefusedSubject = Mutex<Option<String>>;

/// The place where OpenSSL keeps it for each connection.
fn refused() -> Result<Index<Ssl, RefusedSubject>, ErrorStack> {
    static INDEX: OnceLock<Index<Ssl, RefusedSubject>> = OnceLock::new();
    match INDEX.get() {
        Some(index) => Ok(*index),
        None => Ssl::new_ex_index().map(|index| *INDEX.get_or_init(|| index)),
    }
}

/// Makes a connection that remembers the subject of a certificate that it refuses.
pub fn connection(context: &SslContextRef) -> Result<Ssl, ErrorStack> {
    let mut ssl = Ssl::new(context)?;
    ssl.set_ex_data(refused()?, RefusedSubject::default());
    Ok(ssl)
}

/// The subject of the certificate that a connection refused. It is only claimed, not verified.
pub fn refused_subject(ssl: &SslRef) -> Option<String> {
    let kept = ssl.ex_data(refused().ok()?)?;
    kept.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The channel binding for `Alive.binding` (RFC 9266). It is the same at both ends of a connection,
/// and different for every other connection.
pub fn binding(ssl: &SslRef, network: &Hash) -> Result<Hash, ErrorStack> {
    let mut exported = [0; EXPORTER_BYTES];
    ssl.export_keying_material(&mut exported, EXPORTER_LABEL, Some(&[]))?;
    Ok(digest(Domain::Alive, network, &[&exported]))
}
