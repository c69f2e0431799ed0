//! TLS to a node: version 1.3, with the user's certificate, trusting only the nodes of the network.
//!
//! By default, the genesis decides. A node's certificate is trusted if the CA of its own
//! organisation issued it and the genesis lists the node ([`minidlt_config::authority`]). It must
//! also name the host in the URL. It may be any of the network's nodes, because no file of a user
//! says which node answers at which address. The CAs of organisations that joined later, or have
//! another CA by now, are in a file that the user's settings name. Each is trusted for the nodes of
//! its own organisation, unless only the ledger says whose it is ([`Authority::unassigned`]).
//!
//! CAs from a file (`--ca`) replace the genesis. Any certificate that they issued is trusted,
//! whatever name and organisation it has. But private records go only to a node of a holder, and
//! for that the CA must be the holder's own ([`claims`]).

use std::{collections::BTreeSet, net::Ipv6Addr, path::Path, sync::Arc};

use awc::http::Uri;
use minidlt_config::{
    authority::{Authority, Chain, Purpose, Refusal, delivery::read_pem},
    user::UserSettings,
};
use minidlt_protocol::{registry::Registry, types::Name};
use minidlt_proxy::TlsConnector;
use openssl::{
    error::ErrorStack,
    pkey::{PKey, Private},
    ssl::{SslVerifyMode, SslVersion},
    x509::{
        X509, X509StoreContextRef, X509VerifyResult,
        store::{X509Store, X509StoreBuilder},
        verify::X509VerifyFlags,
    },
};

use super::{
    claims::{self, Claim},
    url::NodeUrl,
    verdict::{RejectedCertificate, Verdict},
};
use crate::{
    error::{ClientError, Remedy},
    files::read,
};

/// Room for the CAs of some thousand organisations.
const MAX_CA_BYTES: usize = 16 << 20;
/// How much of a refused certificate's subject is shown.
const MAX_SUBJECT_CHARS: usize = 200;
/// OpenSSL's codes for a certificate that has expired (`X509_V_ERR_CERT_HAS_EXPIRED`), or does not
/// have the requested name (`X509_V_ERR_HOSTNAME_MISMATCH`) or address
/// (`X509_V_ERR_IP_ADDRESS_MISMATCH`).
const EXPIRED: i32 = 10;
const HOSTNAME_MISMATCH: i32 = 62;
const ADDRESS_MISMATCH: i32 = 64;

/// TLS with the certificate of one user.
pub struct Tls {
    certificate: Chain,
    key: PKey<Private>,
    trust: Trust,
    /// The CAs of the genesis and of the user's settings, whose organisations are known.
    known: Arc<Authority>,
    /// The CAs whose organisation needs no proof from the ledger.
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
    /// The user's organisation, or its host. It may have added nodes, too.
    home: Name,
}

impl Tls {
    /// Prepares TLS for a user. `ca` is a PEM file of CAs to trust in place of the genesis.
    pub fn new(user: &UserSettings, ca: Option<&Path>) -> Result<Self, ClientError> {
        let trust = match ca {
            None => {
                let authority = user.authority.clone();
                let registry = user.genesis.registry();
                Trust::Genesis(Arc::new(Members {
                    authority,
                    registry,
                    later: user.later.clone(),
                    home: user.home().clone(),
                }))
            }
            Some(path) => Trust::File(authorities(path)?),
        };
        let evident = match &trust {
            Trust::Genesis(_) => claims::evident(user, &[]),
            Trust::File(given) => claims::evident(user, given),
        };

        Ok(Self {
            certificate: user.tls.chain(),
            key: user.tls.key.clone(),
            trust,
            known: user.authority.clone(),
            evident,
        })
    }

    /// A connector for the node at this URL. `verdict` receives the reason if a handshake fails
    /// because of the node's certificate.
    pub fn connector(&self, url: &NodeUrl, verdict: Verdict) -> Result<TlsConnector, ErrorStack> {
        let mut builder = TlsConnector::builder()?;
        builder.set_min_proto_version(Some(SslVersion::TLS1_3))?;
        builder.set_certificate(&self.certificate.leaf)?;
        self.certificate
            .intermediates
            .iter()
            .try_for_each(|one| builder.add_extra_chain_cert(one.clone()))?;
        builder.set_private_key(&self.key)?;
        builder.set_cert_store(self.trust.store()?);

        // The HTTP client passes an IPv6 address as a host name in brackets, which no certificate
        // has.
        let address = ipv6_of(url);
        if let Some(address) = address {
            builder.verify_param_mut().set_ip(address.into())?;
        }

        verdict.believe(self.evident.iter().cloned());
        let members = self.trust.members();
        let known = self.known.clone();
        builder.set_verify_callback(SslVerifyMode::PEER, move |verified, context| {
            if !verified && address.is_some() && context.error().as_raw() == HOSTNAME_MISMATCH {
                context.set_error(X509VerifyResult::OK);
                return true;
            }

            let objection = objection(verified, context, members.as_deref());
            let Some((reason, remedy)) = objection.or_else(|| verdict.meet(context, &known)) else {
                return true;
            };

            verdict.refuse(RejectedCertificate { subject: subject(context), reason, remedy });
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
                store.set_flags(X509VerifyFlags::PARTIAL_CHAIN)?;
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
    /// Checks that a certificate is valid and may belong to a node of the network.
    fn check(&self, certificate: Chain) -> Result<(), Refusal> {
        let identity = self.authority.check(&certificate, Purpose::Server)?;
        let is_later = self.later.contains(&identity.organisation)
            || self.authority.is_from_unassigned(&certificate);
        let is_added =
            identity.organisation == self.home && !self.registry.users.contains_key(&identity);
        if is_added || is_later || self.registry.active_node(&identity).is_some() {
            return Ok(());
        }
        Err(Refusal::NotANode(identity))
    }
}

/// The reason to refuse a node's certificate, if there is one, and what to do. This is called for
/// each certificate of the chain, from the top. The node's own comes last. By then OpenSSL has made
/// all its checks, including that of the host.
fn objection(
    verified: bool,
    context: &mut X509StoreContextRef,
    members: Option<&Members>,
) -> Option<(String, Remedy)> {
    if !verified
        && !members.is_some_and(|members| members.authority.overrules(context, Purpose::Server))
    {
        let remedy = match (context.error().as_raw(), context.error_depth()) {
            (EXPIRED, 0) => Remedy::Renewal,
            (HOSTNAME_MISMATCH | ADDRESS_MISMATCH, _) => Remedy::OtherHost,
            _ => Remedy::LaterCa,
        };
        return Some((context.error().error_string().to_owned(), remedy));
    }

    let members = members.filter(|_| context.error_depth() == 0)?;
    let checked = context
        .chain()
        .and_then(Chain::new)
        .ok_or(Refusal::NoCertificate)
        .and_then(|chain| members.check(chain));

    checked.err().map(|refusal| match refusal {
        Refusal::NotANode(node) => {
            (format!("{node} is not a node in your genesis file"), Remedy::LaterNode)
        }
        // TLS has already verified that the CA of some organisation issued the certificate.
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
    let authorities = read_pem(&read(path, MAX_CA_BYTES)?);
    if authorities.is_empty() {
        let what = "holds no PEM certificate; specify the network's CA certificates".into();
        return Err(ClientError::Content { path: path.into(), what });
    }
    Ok(authorities)
}

#[cfg(test)]
mod tests;
