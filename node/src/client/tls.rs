//! TLS to a node: version 1.3, with the user's certificate, trusting only the nodes of the network.
//!
//! By default, the genesis decides. A node's certificate is trusted if the CA of its own organisation issued it and the
//! genesis lists the node ([`minidlt_config::authority`]). It must also name the host in the URL. It may be any of the
//! network's nodes, because no file of a user says which node answers at which address. The CAs of organisations that joined
//! later, or have another CA by now, are in a file that the user's settings name. Each is trusted for the nodes of its own
//! organisation.
//!
//! CAs from a file (`--ca`) replace the genesis. Any certificate that they issued is trusted, whatever name and
//! organisation it has. But private records go only to a node of a holder, and for that the CA must be the holder's own
//! ([`ownership`]).

use std::{
    collections::BTreeSet,
    fmt,
    net::Ipv6Addr,
    path::Path,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use awc::http::Uri;
use minidlt_config::{
    authority::{self, Authority, Purpose, Refusal},
    user::UserSettings,
};
use minidlt_protocol::{
    registry::Registry,
    types::{Identity, Name},
};
use openssl::{
    error::ErrorStack,
    pkey::{PKey, Private},
    ssl::{SslConnector, SslMethod, SslVerifyMode, SslVersion},
    x509::{
        X509, X509Ref, X509StoreContextRef, X509VerifyResult,
        store::{X509Store, X509StoreBuilder},
    },
};

use super::{
    error::ClientError,
    files::read,
    ownership::{self, Claim},
    url::NodeUrl,
};

/// Room for the CAs of some thousand organisations.
const MAX_CA_BYTES: usize = 16 << 20;
/// How much of a refused certificate's subject is shown.
const MAX_SUBJECT_CHARS: usize = 200;
/// OpenSSL's codes for a certificate that has expired (`X509_V_ERR_CERT_HAS_EXPIRED`), or does not have the requested
/// name (`X509_V_ERR_HOSTNAME_MISMATCH`) or address (`X509_V_ERR_IP_ADDRESS_MISMATCH`).
const EXPIRED: i32 = 10;
const HOSTNAME_MISMATCH: i32 = 62;
const ADDRESS_MISMATCH: i32 = 64;

/// TLS with the certificate of one user.
pub struct Tls {
    certificate: X509,
    key: PKey<Private>,
    trust: Trust,
    /// The CAs of the genesis and of the user's settings, whose organisations are known.
    known: Arc<Authority>,
    evident: BTreeSet<Claim>,
}

enum Trust {
    Genesis(Arc<Members>),
    File(Vec<X509>),
}

/// The network's nodes, and the CAs of their organisations.
struct Members {
    authority: Arc<Authority>,
    registry: Registry,
    /// The organisations whose CA the user's file names. Their nodes need not be in the genesis.
    later: BTreeSet<Name>,
}

/// A refused certificate: whom it names, why it was refused, and what to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Distrust {
    pub subject: String,
    pub reason: String,
    pub remedy: Remedy,
}

/// What makes a node trusted whose certificate was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// A certificate that is valid now.
    Renewal,
    /// A certificate for the host in the URL.
    OtherHost,
    /// The node may be newer than the genesis.
    LaterNode,
    /// Its organisation or its CA may be newer than the genesis.
    LaterCa,
    /// None: it names an organisation whose CA did not issue it.
    Report,
    /// A node of an organisation that holds the private records.
    OtherNode,
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Renewal => "the node's operator must renew its certificate",
            Self::OtherHost => {
                "use an address that its certificate names, or have the node's operator make one that names this address"
            }
            Self::LaterNode => {
                "if it was added later, name the ca.crt of its organisation as `ca` in your user.yaml, or give it with --ca"
            }
            Self::LaterCa => {
                "check the address and --as; if its organisation joined later or changed its CA, trust that as \
                 `ca` in your user.yaml, or with --ca"
            }
            Self::Report => "somebody answers at this address who should not: tell the node's operator",
            Self::OtherNode => "name a node of a holder with --node",
        })
    }
}

/// What the last handshake with a node said about its certificate. TLS itself reports only that a handshake failed.
#[derive(Clone, Default)]
pub struct Verdict(Arc<Mutex<Judged>>);

#[derive(Default)]
struct Judged {
    distrust: Option<Distrust>,
    /// The name in the accepted certificate, and the organisation whose CA issued it.
    node: Option<Identity>,
    /// The claims of all servers that have answered, because connections to them may still be open. `None` stands for a
    /// server whose certificate is not from the CA of the organisation that it names.
    met: BTreeSet<Option<Claim>>,
    /// The claims that are known to be true.
    proven: BTreeSet<Claim>,
    /// The organisations whose nodes may answer. `None`: all.
    only: Option<Vec<Name>>,
}

impl Judged {
    fn is_among(&self, claim: Option<&Claim>, organisations: &[Name]) -> bool {
        claim.is_some_and(|claim| self.proven.contains(claim) && organisations.contains(&claim.organisation))
    }
}

impl Verdict {
    fn lock(&self) -> MutexGuard<'_, Judged> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why a certificate was refused. Returns each reason once.
    pub fn take(&self) -> Option<Distrust> {
        self.lock().distrust.take()
    }

    /// From now on, refuses nodes of other organisations. Returns whether all that have answered are of these, or `None`
    /// if none has.
    pub fn accept_only(&self, organisations: &[Name]) -> Option<bool> {
        self.lock().only = Some(organisations.to_vec());
        self.is_of(organisations)
    }

    /// Whether all nodes that have answered are of these organisations, or `None` if none has.
    pub fn is_of(&self, organisations: &[Name]) -> Option<bool> {
        let judged = self.lock();
        (!judged.met.is_empty()).then(|| judged.met.iter().all(|met| judged.is_among(met.as_ref(), organisations)))
    }

    /// Whether a node has answered for which only a file says that its CA is that of this organisation.
    pub fn doubts(&self, organisation: &Name) -> bool {
        let judged = self.lock();
        judged.met.iter().flatten().any(|met| met.organisation == *organisation && !judged.proven.contains(met))
    }

    pub fn believe(&self, claims: impl IntoIterator<Item = Claim>) {
        self.lock().proven.extend(claims);
    }

    /// Notes whose an accepted certificate is. Returns the reason if this node may not answer.
    fn meet(&self, context: &X509StoreContextRef, known: &Authority) -> Option<(String, Remedy)> {
        let leaf = context.current_cert().filter(|_| context.error_depth() == 0)?;
        let (named, issuer) = (authority::subject(leaf).ok(), issuer_of(leaf, context, known));
        let claim = named.as_ref().and_then(|named| claim_of(leaf, &named.organisation, context, known));
        let mut judged = self.lock();
        if judged.only.as_ref().is_some_and(|only| !judged.is_among(claim.as_ref(), only)) {
            return Some(("it is not from a proven CA of a holder of the private records".into(), Remedy::OtherNode));
        }
        judged.met.insert(claim);
        judged.node = named.zip(issuer).map(|(named, issuer)| Identity::new(named.name, issuer));
        None
    }

    /// The node that answers, as its certificate says.
    pub fn node(&self) -> Option<Identity> {
        self.lock().node.clone()
    }
}

/// What a trusted certificate claims by naming an organisation, if a trusted CA itself issued it.
fn claim_of(leaf: &X509Ref, named: &Name, context: &X509StoreContextRef, known: &Authority) -> Option<Claim> {
    // Of two CAs with one subject, the chain may have the wrong one.
    let top = context.chain().filter(|chain| chain.len() == 2).and_then(|chain| chain.get(1));
    let mut cas = known.of(named).map(|(_, ca)| ca).chain(top);
    Claim::new(named, cas.find(|ca| ownership::is_signed(leaf, ca))?)
}

/// The organisation whose CA itself issued a trusted certificate. A CA that only `--ca` names is that of the organisation
/// in its subject.
fn issuer_of(leaf: &X509Ref, context: &X509StoreContextRef, known: &Authority) -> Option<Name> {
    let given = || authority::organisation_of(context.chain().filter(|chain| chain.len() == 2)?.get(1)?);
    known.issuer(leaf).cloned().or_else(given)
}

impl Tls {
    /// `ca` is a PEM file of CAs to trust in place of the genesis.
    pub fn new(user: &UserSettings, ca: Option<&Path>) -> Result<Self, ClientError> {
        let trust = match ca {
            None => {
                let (authority, registry) = (user.authority.clone(), user.genesis.registry());
                Trust::Genesis(Arc::new(Members { authority, registry, later: user.later.clone() }))
            }
            Some(path) => Trust::File(authorities(path)?),
        };
        let evident = match &trust {
            Trust::Genesis(_) => ownership::evident(user, &[]),
            Trust::File(given) => ownership::evident(user, given),
        };
        Ok(Self {
            certificate: user.tls.certificate.clone(),
            key: user.tls.key.clone(),
            trust,
            known: user.authority.clone(),
            evident,
        })
    }

    /// A connector for the node at this URL. `verdict` receives the reason if a handshake fails because of the node's
    /// certificate.
    pub fn connector(&self, url: &NodeUrl, verdict: Verdict) -> Result<SslConnector, ErrorStack> {
        let mut builder = SslConnector::builder(SslMethod::tls_client())?;
        builder.set_min_proto_version(Some(SslVersion::TLS1_3))?;
        builder.set_certificate(&self.certificate)?;
        builder.set_private_key(&self.key)?;
        // Replaces the system's CAs, which a new builder trusts.
        builder.set_cert_store(self.trust.store()?);
        // The HTTP client passes an IPv6 address as a host name in brackets, which no certificate has.
        let address = ipv6_of(url);
        if let Some(address) = address {
            builder.verify_param_mut().set_ip(address.into())?;
        }
        verdict.believe(self.evident.iter().cloned());
        let (members, known) = (self.trust.members(), self.known.clone());
        builder.set_verify_callback(SslVerifyMode::PEER, move |verified, context| {
            if !verified && address.is_some() && context.error().as_raw() == HOSTNAME_MISMATCH {
                context.set_error(X509VerifyResult::OK);
                return true;
            }
            let objection = objection(verified, context, members.as_deref());
            let Some((reason, remedy)) = objection.or_else(|| verdict.meet(context, &known)) else { return true };
            verdict.lock().distrust = Some(Distrust { subject: subject(context), reason, remedy });
            if verified {
                context.set_error(X509VerifyResult::APPLICATION_VERIFICATION);
            }
            false
        });
        Ok(builder.build())
    }
}

impl Trust {
    fn store(&self) -> Result<X509Store, ErrorStack> {
        match self {
            Self::Genesis(members) => members.authority.store(),
            Self::File(authorities) => {
                let mut store = X509StoreBuilder::new()?;
                authorities.iter().try_for_each(|authority| store.add_cert(authority.clone()))?;
                Ok(store.build())
            }
        }
    }

    fn members(&self) -> Option<Arc<Members>> {
        match self {
            Self::Genesis(members) => Some(members.clone()),
            Self::File(_) => None,
        }
    }
}

impl Members {
    fn check(&self, certificate: &X509Ref) -> Result<(), Refusal> {
        let identity = self.authority.check(certificate, Purpose::Server)?;
        if self.later.contains(&identity.organisation) || self.registry.active_node(&identity).is_some() {
            return Ok(());
        }
        Err(Refusal::NotANode(identity))
    }
}

/// The reason to refuse a node's certificate, if there is one, and what to do. This is called for each certificate of
/// the chain, from the top. The node's own comes last. By then OpenSSL has made all its checks, including that of the
/// host.
fn objection(verified: bool, context: &mut X509StoreContextRef, members: Option<&Members>) -> Option<(String, Remedy)> {
    if !verified && !members.is_some_and(|members| members.authority.overrules(context, Purpose::Server)) {
        let remedy = match (context.error().as_raw(), context.error_depth()) {
            (EXPIRED, 0) => Remedy::Renewal,
            (HOSTNAME_MISMATCH | ADDRESS_MISMATCH, _) => Remedy::OtherHost,
            _ => Remedy::LaterCa,
        };
        return Some((context.error().error_string().to_owned(), remedy));
    }
    let members = members.filter(|_| context.error_depth() == 0)?;
    let checked = context.current_cert().ok_or(Refusal::NoCertificate).and_then(|leaf| members.check(leaf));
    checked.err().map(|refusal| match refusal {
        Refusal::NotANode(node) => (format!("{node} is no node of your genesis file"), Remedy::LaterNode),
        // TLS has found that the CA of some organisation stands behind it.
        forged @ (Refusal::OtherAuthority { .. } | Refusal::UnknownOrganisation(_)) => {
            (forged.to_string(), Remedy::Report)
        }
        other => (other.to_string(), Remedy::LaterCa),
    })
}

/// The subject of the node's certificate, which may be false.
fn subject(context: &X509StoreContextRef) -> String {
    let leaf = context.chain().and_then(|chain| chain.get(0));
    let subject = leaf.map(|leaf| format!("{:?}", leaf.subject_name())).unwrap_or_default();
    subject.chars().take(MAX_SUBJECT_CHARS).collect()
}

fn ipv6_of(url: &NodeUrl) -> Option<Ipv6Addr> {
    let uri: Uri = url.to_string().parse().ok()?;
    uri.host()?.strip_prefix('[')?.strip_suffix(']')?.parse().ok()
}

fn authorities(path: &Path) -> Result<Vec<X509>, ClientError> {
    let authorities = X509::stack_from_pem(&read(path, MAX_CA_BYTES)?).unwrap_or_default();
    if authorities.is_empty() {
        let what = "holds no PEM certificate; give the network's authorities".into();
        return Err(ClientError::Content { path: path.into(), what });
    }
    Ok(authorities)
}

#[cfg(test)]
mod tests;
