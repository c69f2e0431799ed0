//! The certificate authorities (CAs) of the organisations, and the check of members' certificates.
//! Nodes, clients, the API and `check-config` all use this check.
//!
//! The subject of a certificate names a member: exactly one `CN`, the member's name, and exactly
//! one `O`, its organisation. [`Authority::check`] accepts the certificate if it was issued by the
//! CA of this organisation, as the genesis or the ledger has it, or by the organisation's former
//! CA. The rules are:
//!
//! 1. A CA is marked as a CA, and shares its key with no other, unless it was reissued to last
//!    longer. It may be a company's intermediate CA: whoever is above it is not trusted. CAs of
//!    different organisations have different subjects; the two CAs of one organisation may have the
//!    same.
//! 2. The CA issued the certificate, directly or through the intermediate CAs that come with it.
//! 3. The certificate is valid now, and for its purpose: as a server for whoever accepts a
//!    connection, as a client for whoever opens it. Certificates of nodes are for both. Those of
//!    users are only for clients, so that no user can pretend to be a node.
//!
//! A hosted member has no CA. That of its host issues the certificates of its users.
//!
//! TLS makes a weaker check first: whether *any* organisation's CA issued the certificate
//! ([`Authority::store`]). If the two CAs of one organisation have the same subject, TLS may try
//! only the wrong one; [`Authority::overrules`] corrects this. What a member may do is not in its
//! certificate, but in the registry.

mod ca;
pub(crate) mod chain;
mod change;
pub mod delivery;

use std::{collections::BTreeMap, fmt};

use minidlt_protocol::{
    registry::{Organisation, Registry},
    types::{Identity, Name},
};
use openssl::{
    error::ErrorStack,
    nid::Nid,
    ssl::SslRef,
    stack::Stack,
    x509::{
        X509, X509Name, X509NameRef, X509Ref, X509StoreContextRef, X509VerifyResult,
        store::X509Store,
    },
};
use thiserror::Error;

use self::ca::{Ca, store};
pub use self::change::check_ca;
pub use self::{
    ca::{CaFault, sole_certificate},
    chain::{Chain, issued},
    change::{BadChange, check_change, check_root},
};

/// Most bytes of CA names that a server sends to clients. The TLS message has room for 64 KiB (RFC
/// 8446, 4.2.4), but some clients accept less.
pub const MAX_NAMES_BYTES: usize = 32 << 10;
/// OpenSSL's `X509_V_ERR_CERT_SIGNATURE_FAILURE`: the CA with the issuer's name did not sign the
/// certificate.
const NOT_SIGNED_BY_THAT_CA: i32 = 7;

/// The use of a certificate on a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// For the end that accepts the connection.
    Server,
    /// For the end that opens the connection.
    Client,
}

impl fmt::Display for Purpose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Server => "server",
            Self::Client => "client",
        })
    }
}

/// Why a certificate is refused. Counted in `connections_refused` and `sessions_ended`.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Refusal {
    /// A stranger showed no certificate.
    #[error("no certificate was presented")]
    NoCertificate,
    /// The certificate names no member. If it is a node of yours, it has the wrong certificate.
    #[error("the certificate's subject needs exactly one {0}, a name")]
    Subject(&'static str),
    /// The certificate names no organisation of this network. If it is a node of yours, it has the
    /// wrong certificate or genesis.
    #[error("the certificate is for organisation {0}, which is not a member of this network")]
    UnknownOrganisation(Name),
    /// The CA of the organisation that the certificate names did not issue it. Tell that
    /// organisation: somebody may be using its name.
    #[error(
        "the CA of {} does not vouch for the certificate of {identity} as a {purpose}: {reason}",
        identity.organisation
    )]
    OtherAuthority { identity: Identity, purpose: Purpose, reason: String },
    /// The certificate names no node in good standing. If it is yours, see
    /// `minidlt node show NAME@ORG`.
    #[error("the certificate is for {0}, which is not an enrolled node")]
    NotANode(Identity),
    /// Not counted: only the API refuses for this.
    #[error("the certificate is for {0}, who is not enrolled on this ledger")]
    NotAMember(Identity),
    /// The ledger has revoked the certificate. If the node is yours, renew it. Otherwise, tell its
    /// organisation.
    #[error("this certificate of {0} is revoked on the ledger; get a new one with minidlt renew")]
    Revoked(Identity),
}

impl Refusal {
    /// A stable name for counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::NoCertificate => "no-certificate",
            Self::Subject(_) => "bad-subject",
            Self::UnknownOrganisation(_) => "unknown-organisation",
            Self::OtherAuthority { .. } => "other-authority",
            Self::NotANode(_) => "not-a-node",
            Self::NotAMember(_) => "not-a-member",
            Self::Revoked(_) => "certificate-revoked",
        }
    }
}

/// An organisation's CA that cannot be used.
#[derive(Debug, Error)]
#[error("organisations: {organisation}: {which} {fault}")]
pub struct BadCa {
    pub organisation: Name,
    pub which: Which,
    pub fault: CaFault,
}

/// One of an organisation's two CAs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Which {
    Current,
    /// The CA before. It stays trusted while members renew their certificates.
    Former,
}

impl Which {
    /// Its name in the genesis, in the node's status and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Current => "ca",
            Self::Former => "former_ca",
        }
    }
}

impl fmt::Display for Which {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The CAs of all organisations.
pub struct Authority {
    cas: BTreeMap<Name, Cas>,
    /// The host of each hosted member.
    hosts: BTreeMap<Name, Name>,
    /// Only clients have these: see [`Self::unassigned`].
    unassigned: Vec<Ca>,
}

impl Authority {
    /// Reads the CAs of organisations in a genesis or a registry. Fails if one of them is bad.
    pub fn new<'a>(
        organisations: impl IntoIterator<Item = &'a Organisation>,
    ) -> Result<Self, BadCa> {
        let (authority, bad) = Self::of_those_that_hold(organisations);
        bad.into_iter().next().map_or(Ok(authority), Err)
    }

    /// Reads the CAs of organisations on a ledger. Skips bad ones, and returns them as errors. So
    /// if an organisation replaced its CA by a bad one, the former CA still works, and nobody is
    /// locked out. If CAs of two organisations conflict, the first one is used.
    pub fn of_those_that_hold<'a>(
        organisations: impl IntoIterator<Item = &'a Organisation>,
    ) -> (Self, Vec<BadCa>) {
        let mut taken = CaOwners::default();
        let mut cas = BTreeMap::new();
        let mut bad = Vec::new();
        let mut hosts = BTreeMap::new();
        for organisation in organisations {
            if let Some(host) = organisation.host() {
                hosts.insert(organisation.name.clone(), host.clone());
            } else if let Some(read) = Cas::read(organisation, &mut taken, &mut bad) {
                cas.insert(organisation.name.clone(), read);
            }
        }
        (Self { cas, hosts, unassigned: Vec::new() }, bad)
    }

    /// Sets or clears the host of the organisation `own`, as a user's settings name it. The
    /// settings are newer than the genesis.
    pub(crate) fn with_host(mut self, own: &Name, host: Option<&Name>) -> Self {
        self.hosts.remove(own);
        self.hosts.extend(host.map(|host| (own.clone(), host.clone())));
        self
    }

    pub(crate) fn add_unassigned(&mut self, pem: &str) -> Result<(), CaFault> {
        self.unassigned.push(Ca::read(pem)?);
        Ok(())
    }

    /// The CAs that a user has added, and whose subjects name no organisation that it knows. Only
    /// the ledger says whose they are, so their certificates may name any organisation. That is a
    /// claim, which private records need proof of.
    pub fn unassigned(&self) -> impl Iterator<Item = &X509Ref> {
        self.unassigned.iter().map(|ca| &*ca.certificate)
    }

    pub fn is_from_unassigned(&self, certificate: &Chain) -> bool {
        self.unassigned.iter().any(|ca| ca.signed(certificate))
    }

    /// The organisation whose CA issues the certificates of this one.
    pub fn host_of<'a>(&'a self, organisation: &'a Name) -> &'a Name {
        self.hosts.get(organisation).unwrap_or(organisation)
    }

    /// Whether the CAs in use for this organisation are exactly those that it has now.
    pub fn has(&self, organisation: &Organisation) -> bool {
        let found = || Cas::read(organisation, &mut CaOwners::default(), &mut Vec::new());
        self.cas
            .get(&organisation.name)
            .is_some_and(|cas| found().is_some_and(|found| cas.same_as(&found)))
    }

    /// Identifies the other end of a connection by its certificate. Its purpose is client if this
    /// end accepted the connection, and server if this end opened it.
    pub fn identify(&self, ssl: &SslRef) -> Result<Identity, Refusal> {
        let certificate = Chain::of_peer(ssl).ok_or(Refusal::NoCertificate)?;
        let purpose = if ssl.is_server() { Purpose::Client } else { Purpose::Server };
        self.check(&certificate, purpose)
    }

    /// Checks a certificate for a purpose, and returns the member that it names.
    pub fn check(
        &self,
        certificate: impl Into<Chain>,
        purpose: Purpose,
    ) -> Result<Identity, Refusal> {
        self.check_by(&certificate.into(), purpose, Ca::objection)
    }

    /// As [`Self::check`], but ignores the validity period. For callers that report expired
    /// certificates themselves.
    pub fn check_undated(
        &self,
        certificate: impl Into<Chain>,
        purpose: Purpose,
    ) -> Result<Identity, Refusal> {
        self.check_by(&certificate.into(), purpose, Ca::undated_objection)
    }

    fn check_by(
        &self,
        certificate: &Chain,
        purpose: Purpose,
        objection: impl Fn(&Ca, &Chain, Purpose) -> Option<String>,
    ) -> Result<Identity, Refusal> {
        let identity = subject(&certificate.leaf)?;
        if self
            .unassigned
            .iter()
            .any(|ca| ca.signed(certificate) && objection(ca, certificate, purpose).is_none())
        {
            return Ok(identity);
        }
        let issuer = if purpose == Purpose::Client {
            self.host_of(&identity.organisation)
        } else {
            &identity.organisation
        };
        let Some(cas) = self.cas.get(issuer) else {
            return Err(Refusal::UnknownOrganisation(identity.organisation));
        };
        let objection = objection(cas.issuer_of(certificate), certificate, purpose);
        // OpenSSL keeps errors in a queue for each thread. If they stayed there, the next
        // connection on this thread would appear to have failed.
        drop(ErrorStack::get());
        match objection {
            None => Ok(identity),
            Some(reason) if *issuer != identity.organisation => {
                let reason = format!(
                    "it is hosted by {issuer} now, whose CA must issue its certificates ({reason})"
                );
                Err(Refusal::OtherAuthority { identity, purpose, reason })
            }
            Some(reason) => Err(Refusal::OtherAuthority { identity, purpose, reason }),
        }
    }

    /// The organisation whose CA issued the certificate, if it is one of these.
    pub fn issuer(&self, certificate: impl Into<Chain>) -> Option<&Name> {
        let chain = certificate.into();
        // One organisation's CA may be below another's.
        let named = organisation_of(&chain.leaf)
            .and_then(|named| self.cas.get_key_value(self.host_of(&named)));
        named
            .into_iter()
            .chain(&self.cas)
            .find(|(_, cas)| cas.signed(&chain))
            .map(|(organisation, _)| organisation)
    }

    /// Whether TLS has built the chain to the CA of another organisation than the certificate
    /// names. That one may imitate an intermediate CA, so its failure proves nothing.
    pub fn is_misled(&self, context: &X509StoreContextRef) -> bool {
        let chain: Vec<_> = context.chain().into_iter().flatten().collect();
        let [leaf, .., top] = chain[..] else { return false };
        let owner = self.every().find(|(_, _, ca)| *ca == top).map(|(owner, ..)| owner);
        owner.zip(organisation_of(leaf)).is_some_and(|(owner, named)| owner != self.host_of(&named))
    }

    /// Decides in TLS' verify callback whether to accept a certificate although OpenSSL refused it.
    /// The two CAs of an organisation may have the same subject. If a certificate does not identify
    /// the key of its issuer (`authorityKeyIdentifier`), OpenSSL tries only one of them.
    pub fn overrules(&self, context: &mut X509StoreContextRef, purpose: Purpose) -> bool {
        if context.error().as_raw() != NOT_SIGNED_BY_THAT_CA {
            return false;
        }
        let believed = context
            .chain()
            .and_then(Chain::new)
            .is_some_and(|chain| self.check(chain, purpose).is_ok());
        if believed {
            context.set_error(X509VerifyResult::OK);
        }
        believed
    }

    /// The CAs of an organisation: the current one, and the former one while it is trusted.
    pub fn of(&self, organisation: &Name) -> impl Iterator<Item = (Which, &X509Ref)> {
        self.cas.get(organisation).into_iter().flat_map(Cas::both)
    }

    /// All CAs, for the first check by TLS. [`Self::check`] must follow.
    pub fn store(&self) -> Result<X509Store, ErrorStack> {
        Ok(store(self.all())?.build())
    }

    fn all(&self) -> impl Iterator<Item = &X509Ref> {
        self.every().map(|(_, _, ca)| ca).chain(self.unassigned())
    }

    /// All CAs, each with its organisation.
    pub fn every(&self) -> impl Iterator<Item = (&Name, Which, &X509Ref)> {
        self.cas.iter().flat_map(|(name, cas)| cas.both().map(move |(which, ca)| (name, which, ca)))
    }

    /// The names of all CAs. They tell a client with several certificates which one to send. `None`
    /// if they exceed [`MAX_NAMES_BYTES`]; the client must then choose by itself.
    pub fn names(&self) -> Result<Option<Stack<X509Name>>, ErrorStack> {
        let mut names = Stack::<X509Name>::new()?;
        let mut bytes = 0;
        for ca in self.all() {
            let name = ca.subject_name();
            bytes += name.to_der()?.len();
            names.push(name.to_owned()?)?;
        }
        Ok((bytes <= MAX_NAMES_BYTES).then_some(names))
    }
}

/// Refuses a member's certificate if the ledger has revoked it.
pub fn check_revocation(
    chain: &Chain,
    member: &Identity,
    registry: &Registry,
) -> Result<(), Refusal> {
    let is_revoked = registry.revocations(member).is_some_and(|revoked| chain.is_revoked(revoked));
    if is_revoked { Err(Refusal::Revoked(member.clone())) } else { Ok(()) }
}

/// Why a certificate cannot be used for a purpose, whichever CA issued it. Ignores the validity
/// period.
pub fn unfit_for(certificate: &X509Ref, purpose: Purpose) -> Option<String> {
    let objection = ca::own_objection(certificate, purpose);
    drop(ErrorStack::get());
    objection
}

/// The member that a certificate names. Each part must occur once: other programs could read
/// another one of several.
pub fn subject(certificate: &X509Ref) -> Result<Identity, Refusal> {
    let subject = certificate.subject_name();
    let name = only(subject, Nid::COMMONNAME).ok_or(Refusal::Subject("CN"))?;
    let organisation = organisation_of(certificate).ok_or(Refusal::Subject("O"))?;
    Ok(Identity::new(name, organisation))
}

/// The organisation that a certificate names.
pub fn organisation_of(certificate: &X509Ref) -> Option<Name> {
    only(certificate.subject_name(), Nid::ORGANIZATIONNAME)
}

fn only(subject: &X509NameRef, kind: Nid) -> Option<Name> {
    let mut entries = subject.entries_by_nid(kind);
    let name = entries.next()?.data().to_string().ok()?.parse().ok()?;
    entries.next().is_none().then_some(name)
}

/// The keys and subjects of all CAs read so far, with their owners.
#[derive(Default)]
struct CaOwners {
    keys: BTreeMap<Vec<u8>, (Name, Which, X509)>,
    subjects: BTreeMap<Vec<u8>, (Name, Which)>,
}

impl CaOwners {
    /// Reads a CA. Its key must be new unless it was reissued, and its subject
    /// must not be that of another organisation's CA.
    fn read(&mut self, organisation: &Name, which: Which, pem: &str) -> Result<Ca, BadCa> {
        let wrong = |fault| BadCa { organisation: organisation.clone(), which, fault };
        let ca = Ca::read(pem).map_err(wrong)?;
        let key = ca.key().map_err(wrong)?;
        let subject = ca.subject().map_err(wrong)?;
        if let Some((owner, place, known)) = self.keys.get(&key) {
            let is_reissued = match which {
                Which::Current => extends(&ca.certificate, known),
                Which::Former => extends(known, &ca.certificate),
            };
            if owner != organisation || !is_reissued {
                return Err(wrong(CaFault::KeyOf(owner.clone(), *place)));
            }
        }
        if let Some((other, which)) =
            self.subjects.get(&subject).filter(|(other, _)| other != organisation)
        {
            return Err(wrong(CaFault::SubjectOf(other.clone(), *which)));
        }
        self.keys.insert(key, (organisation.clone(), which, ca.certificate.clone()));
        self.subjects.insert(subject, (organisation.clone(), which));
        Ok(ca)
    }
}

/// Whether `new` has the subject of `old`, and lasts at least a day longer. There is no other
/// reason to keep a CA's key.
fn extends(new: &X509Ref, old: &X509Ref) -> bool {
    let has_same_subject =
        new.subject_name().try_cmp(old.subject_name()).is_ok_and(|order| order.is_eq());
    has_same_subject && old.not_after().diff(new.not_after()).is_ok_and(|gain| gain.days > 0)
}

/// The CAs of one organisation, at least one. The current one is first, unless it is bad.
struct Cas {
    first: (Which, Ca),
    former: Option<Ca>,
}

impl Cas {
    /// Returns `None` if no CA is usable. Adds errors to `bad`.
    fn read(
        organisation: &Organisation,
        taken: &mut CaOwners,
        bad: &mut Vec<BadCa>,
    ) -> Option<Self> {
        let Organisation { name, ca, former_ca, .. } = organisation;
        let mut read =
            |which, pem| taken.read(name, which, pem).map_err(|fault| bad.push(fault)).ok();
        let current = read(Which::Current, ca);
        let former = former_ca.as_ref().and_then(|ca| read(Which::Former, ca));
        match current {
            Some(current) => Some(Self { first: (Which::Current, current), former }),
            None => former.map(|former| Self { first: (Which::Former, former), former: None }),
        }
    }

    fn same_as(&self, other: &Self) -> bool {
        let der = |cas: &Self| -> Option<Vec<_>> {
            cas.both().map(|(which, ca)| Some((which, ca.to_der().ok()?))).collect()
        };
        der(self).is_some_and(|own| der(other) == Some(own))
    }

    /// The CA that issued the certificate. If neither did, the first one, which then gives the
    /// reason for refusing it.
    fn issuer_of(&self, certificate: &Chain) -> &Ca {
        let former = self
            .former
            .as_ref()
            .filter(|former| former.signed(certificate) && !self.first.1.signed(certificate));
        former.unwrap_or(&self.first.1)
    }

    fn signed(&self, certificate: &Chain) -> bool {
        self.first.1.signed(certificate)
            || self.former.as_ref().is_some_and(|former| former.signed(certificate))
    }

    fn both(&self) -> impl Iterator<Item = (Which, &X509Ref)> {
        let (which, first) = &self.first;
        let former = self.former.as_ref().map(|former| (Which::Former, &*former.certificate));
        [(*which, &*first.certificate)].into_iter().chain(former)
    }
}

#[cfg(test)]
mod tests;
