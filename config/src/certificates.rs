//! X.509 certificates (RFC 5280): each organisation's CA, and what it issues. Keys are of P-256,
//! which every TLS 1.3 implementation and browser supports.

use std::{net::IpAddr, time::UNIX_EPOCH};

use minidlt_protocol::types::{Identity, Name};
use openssl::{
    asn1::{Asn1Integer, Asn1Time},
    bn::BigNum,
    ec::{EcGroup, EcKey},
    error::ErrorStack,
    hash::MessageDigest,
    nid::Nid,
    pkcs12::Pkcs12,
    pkey::{HasPublic, PKey, PKeyRef, Private, Public},
    rand::rand_bytes,
    stack::Stack,
    x509::{
        X509, X509Builder, X509Name, X509NameBuilder, X509NameRef, X509Ref, X509Req,
        X509ReqBuilder,
        extension::{
            AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage,
            SubjectAlternativeName, SubjectKeyIdentifier,
        },
    },
};

use crate::{
    authority::chain::{BACKDATED_SECONDS, Chain},
    tls::hosts,
};

const DAY_SECONDS: i64 = 24 * 3_600;
/// Ten years.
const AUTHORITY_DAYS: i64 = 3_650;
/// The longest validity that browsers accept.
pub const LEAF_DAYS: u16 = 825;

/// X.509 counts versions from 0.
const VERSION_3: i32 = 2;

/// An organisation's certificate authority.
pub struct Authority {
    organisation: Name,
    certificate: X509,
    /// The intermediate CAs above it.
    above: Vec<X509>,
    key: PKey<Private>,
}

/// A certificate with its key, and the CA that issued it, if this is known.
pub struct Credential {
    pub chain: Chain,
    key: PKey<Private>,
    authority: Option<X509>,
}

/// What a certificate is for.
pub enum Purpose<'a> {
    /// A node, reached at this host.
    Node {
        host: &'a str,
    },
    User,
}

impl Authority {
    pub fn new(organisation: &Name) -> Result<Self, ErrorStack> {
        let key = new_key()?;
        let name = subject("certificate authority", organisation)?;
        let mut builder = builder(&name, &name, &key, AUTHORITY_DAYS)?;
        builder.append_extension(BasicConstraints::new().critical().ca().pathlen(1).build()?)?;
        builder.append_extension(KeyUsage::new().critical().key_cert_sign().crl_sign().build()?)?;
        let identifier = SubjectKeyIdentifier::new().build(&builder.x509v3_context(None, None))?;
        builder.append_extension(identifier)?;
        builder.sign(&key, MessageDigest::sha256())?;
        Ok(Self {
            organisation: organisation.clone(),
            certificate: builder.build(),
            above: Vec::new(),
            key,
        })
    }

    pub fn organisation(&self) -> &Name {
        &self.organisation
    }

    pub fn certificate_pem(&self) -> Result<Vec<u8>, ErrorStack> {
        self.certificate.to_pem()
    }

    pub fn key_pem(&self) -> Result<Vec<u8>, ErrorStack> {
        self.key.private_key_to_pem_pkcs8()
    }

    /// A CA that exists already: its certificate and its key.
    pub fn of(organisation: Name, certificate: X509, key: PKey<Private>) -> Self {
        Self { organisation, certificate, above: Vec::new(), key }
    }

    pub fn below(self, above: Vec<X509>) -> Self {
        Self { above, ..self }
    }

    /// A certificate of this CA, with the intermediate CAs that must come with it.
    pub fn chain(&self, leaf: &X509) -> Chain {
        Chain::new([leaf, &self.certificate].into_iter().chain(&self.above).map(|one| &**one))
            .unwrap_or_else(|| leaf.into())
    }

    /// Issues a certificate with a new key.
    pub fn issue(
        &self,
        member: &Identity,
        purpose: &Purpose<'_>,
    ) -> Result<Credential, ErrorStack> {
        self.issue_for(member, purpose, LEAF_DAYS)
    }

    pub fn issue_for(
        &self,
        member: &Identity,
        purpose: &Purpose<'_>,
        days: u16,
    ) -> Result<Credential, ErrorStack> {
        let name = subject(member.name.as_str(), &member.organisation)?;
        let (names, is_server) = match purpose {
            Purpose::Node { host } => (Some(alternative_names(host)), true),
            Purpose::User => (None, false),
        };
        self.certify(&name, names, is_server, days)
    }

    /// Issues a certificate with the same names, a new key and new dates. If `is_server`, it is
    /// also valid for a server.
    pub fn renew(
        &self,
        old: &X509Ref,
        is_server: bool,
        days: u16,
    ) -> Result<Credential, ErrorStack> {
        self.certify(old.subject_name(), names_of(old), is_server, days)
    }

    fn certify(
        &self,
        name: &X509NameRef,
        names: Option<SubjectAlternativeName>,
        is_server: bool,
        days: u16,
    ) -> Result<Credential, ErrorStack> {
        let key = new_key()?;
        Ok(Credential {
            chain: self.chain(&self.sign((name, &key), names, is_server, days)?),
            key,
            authority: Some(self.certificate.clone()),
        })
    }

    /// Issues a certificate for the key of a request: a node's if there are hosts, else a user's.
    pub fn answer(
        &self,
        name: &str,
        hosts: &[String],
        key: &PKey<Public>,
        days: u16,
    ) -> Result<Chain, ErrorStack> {
        let names = (!hosts.is_empty()).then(|| names(hosts.iter().map(String::as_str)));
        Ok(self.chain(&self.sign(
            (&*subject(name, &self.organisation)?, key),
            names,
            !hosts.is_empty(),
            days,
        )?))
    }

    fn sign(
        &self,
        (name, key): (&X509NameRef, &PKey<impl HasPublic>),
        names: Option<SubjectAlternativeName>,
        is_server: bool,
        days: u16,
    ) -> Result<X509, ErrorStack> {
        let mut builder = builder(name, self.certificate.subject_name(), key, i64::from(days))?;
        // Nobody trusts it after the end of its CA. So warnings before its end come in time for
        // that, too.
        let ends = Asn1Time::days_from_now(u32::from(days))?;
        if self.certificate.not_after() < ends {
            builder.set_not_after(self.certificate.not_after())?;
        }
        builder.append_extension(BasicConstraints::new().critical().build()?)?;
        builder.append_extension(KeyUsage::new().critical().digital_signature().build()?)?;
        let mut usage = ExtendedKeyUsage::new();
        usage.client_auth();
        if is_server {
            usage.server_auth();
        }
        builder.append_extension(usage.build()?)?;
        self.append_identifiers(&mut builder, &self.certificate)?;
        if let Some(names) = names {
            let names = names.build(&builder.x509v3_context(Some(&self.certificate), None))?;
            builder.append_extension(names)?;
        }
        builder.sign(&self.key, MessageDigest::sha256())?;
        Ok(builder.build())
    }

    fn append_identifiers(
        &self,
        builder: &mut X509Builder,
        issuer: &X509Ref,
    ) -> Result<(), ErrorStack> {
        let subject =
            SubjectKeyIdentifier::new().build(&builder.x509v3_context(Some(issuer), None))?;
        builder.append_extension(subject)?;
        let authority = AuthorityKeyIdentifier::new()
            .keyid(true)
            .build(&builder.x509v3_context(Some(issuer), None))?;
        builder.append_extension(authority)
    }
}

impl Credential {
    /// A certificate that was issued by other means.
    pub fn elsewhere(certificate: impl Into<Chain>, key: PKey<Private>) -> Self {
        Self { chain: certificate.into(), key, authority: None }
    }

    pub fn certificate(&self) -> &X509Ref {
        &self.chain.leaf
    }

    pub fn key(&self) -> &PKeyRef<Private> {
        &self.key
    }

    pub fn certificate_pem(&self) -> Result<Vec<u8>, ErrorStack> {
        self.chain.to_pem()
    }

    pub fn key_pem(&self) -> Result<Vec<u8>, ErrorStack> {
        self.key.private_key_to_pem_pkcs8()
    }

    /// Certificate, key and CA in one file, as browsers import it. The algorithms are old, because
    /// Windows Server 2016 and macOS report a wrong password for those that OpenSSL chooses today.
    /// They do not protect the key, which is also beside this file without encryption. The file's
    /// mode does.
    pub fn pkcs12(&self, name: &str, password: &str) -> Result<Vec<u8>, ErrorStack> {
        let mut authorities = Stack::new()?;
        let root = self.authority.iter().filter(|_| self.chain.intermediates.is_empty());
        self.chain
            .intermediates
            .iter()
            .chain(root)
            .try_for_each(|authority| authorities.push(authority.clone()))?;
        let mut bundle = Pkcs12::builder();
        bundle.name(name).pkey(&self.key).cert(&self.chain.leaf).ca(authorities);
        bundle.key_algorithm(Nid::PBE_WITHSHA1AND3_KEY_TRIPLEDES_CBC);
        bundle
            .cert_algorithm(Nid::PBE_WITHSHA1AND3_KEY_TRIPLEDES_CBC)
            .mac_md(MessageDigest::sha1());
        bundle.build2(password)?.to_der()
    }
}

fn new_key() -> Result<PKey<Private>, ErrorStack> {
    PKey::from_ec_key(EcKey::generate(&*EcGroup::from_curve_name(Nid::X9_62_PRIME256V1)?)?)
}

fn subject(common_name: &str, organisation: &Name) -> Result<X509Name, ErrorStack> {
    let mut name = X509NameBuilder::new()?;
    name.append_entry_by_nid(Nid::ORGANIZATIONNAME, organisation.as_str())?;
    name.append_entry_by_nid(Nid::COMMONNAME, common_name)?;
    Ok(name.build())
}

fn builder(
    subject: &X509NameRef,
    issuer: &X509NameRef,
    key: &PKey<impl HasPublic>,
    days: i64,
) -> Result<X509Builder, ErrorStack> {
    // The time of issue, then 112 random bits: see `issued`.
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    let mut random = [0; 14];
    rand_bytes(&mut random)?;
    let serial = BigNum::from_slice(&[&now.as_millis().to_be_bytes()[..], &random].concat())?;
    let start = now.as_secs().cast_signed() - BACKDATED_SECONDS;
    let not_before = Asn1Time::from_unix(start)?;
    let not_after = Asn1Time::from_unix(start + days * DAY_SECONDS)?;
    let serial: Asn1Integer = serial.to_asn1_integer()?;
    let mut builder = X509::builder()?;
    builder.set_version(VERSION_3)?;
    builder.set_serial_number(&serial)?;
    builder.set_subject_name(subject)?;
    builder.set_issuer_name(issuer)?;
    builder.set_not_before(&not_before)?;
    builder.set_not_after(&not_after)?;
    builder.set_pubkey(key)?;
    Ok(builder)
}

/// The usual names of this machine, and the host by which others reach it.
fn alternative_names(host: &str) -> SubjectAlternativeName {
    const USUAL: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
    names(USUAL.into_iter().chain(Some(host).filter(|host| !USUAL.contains(host))))
}

/// The host names and addresses in a certificate.
fn names_of(certificate: &X509Ref) -> Option<SubjectAlternativeName> {
    let hosts = hosts(certificate);
    (!hosts.is_empty()).then(|| names(hosts.iter().map(String::as_str)))
}

fn names<'a>(hosts: impl Iterator<Item = &'a str>) -> SubjectAlternativeName {
    let mut names = SubjectAlternativeName::new();
    for host in hosts {
        match host.parse::<IpAddr>() {
            Ok(_) => names.ip(host),
            Err(_) => names.dns(host),
        };
    }
    names
}

/// A request to a CA that is elsewhere, for the certificate that [`Authority::renew`] would issue,
/// and its new key.
pub fn request(old: &X509Ref) -> Result<(X509Req, PKey<Private>), ErrorStack> {
    request_with(old.subject_name(), names_of(old))
}

/// A request for a certificate that matters only by its name. Nobody has its key.
pub fn request_named(name: &str, organisation: &Name) -> Result<X509Req, ErrorStack> {
    Ok(request_with(&*subject(name, organisation)?, None)?.0)
}

fn request_with(
    subject: &X509NameRef,
    names: Option<SubjectAlternativeName>,
) -> Result<(X509Req, PKey<Private>), ErrorStack> {
    let key = new_key()?;
    let mut builder: X509ReqBuilder = X509Req::builder()?;
    builder.set_version(0)?;
    builder.set_subject_name(subject)?;
    builder.set_pubkey(&key)?;
    if let Some(names) = names {
        let mut extensions = Stack::new()?;
        extensions.push(names.build(&builder.x509v3_context(None))?)?;
        builder.add_extensions(&extensions)?;
    }
    builder.sign(&key, MessageDigest::sha256())?;
    Ok((builder.build(), key))
}
