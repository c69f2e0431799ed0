//! The TLS certificate of a node or user, and its private key. They are in two files, which are
//! read and replaced together ([`TlsFiles::replace`]).
//!
//! Errors that cannot become right are refused: a key that does not belong to the certificate, a
//! subject of another member, and a start of validity in the future. Two others do not prevent a
//! node from starting: an expired certificate can be renewed while the node runs, and an unknown
//! issuer may be a newer CA on the ledger.

pub mod fitness;
mod replace;
mod validity;

use std::{
    fs,
    net::IpAddr,
    path::{Path, PathBuf},
};

use minidlt_protocol::types::Identity;
use openssl::{
    asn1::Asn1Time,
    hash::MessageDigest,
    pkey::{PKey, Private},
    x509::{GeneralName, X509, X509Ref},
};
use thiserror::Error;

pub use self::{
    replace::{ReplaceError, Turn, replace_key_file},
    validity::{ExpiryNotice, Validity, WARNING_DAYS},
};
use crate::{
    authority::{Authority, Chain, Purpose, Refusal, Which, subject},
    error::Problem,
    files::{MAX_FILE_BYTES, read, read_private},
    pkcs8::{self, PrivateKey},
    secrets::Secret,
    typed::typed,
};

/// The purposes of a node's certificate: it accepts and opens connections.
pub const NODE: &[Purpose] = &[Purpose::Server, Purpose::Client];
/// The purpose of a user's certificate.
pub const USER: &[Purpose] = &[Purpose::Client];

/// Most private keys that are read from a file. An interrupted renewal leaves two.
const MAX_KEYS: usize = 4;
/// Most directories in which an organisation's CA is looked for.
const MAX_DIRECTORIES: usize = 1_000;
/// Most attempts to read both files while a renewal changes them.
const READS: usize = 4;

/// The paths of a member's certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    pub identity: Identity,
    /// The directory with the member's settings.
    pub directory: PathBuf,
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// The contents of both files at one moment.
#[derive(Clone, PartialEq, Eq)]
pub struct TlsBytes {
    pub certificate: Vec<u8>,
    pub key: Vec<u8>,
}

/// A certificate with its private key.
pub struct Tls {
    pub certificate: X509,
    pub key: PKey<Private>,
    pub files: TlsFiles,
    pub intermediates: Vec<X509>,
    /// The passphrase of the key's file. A renewed key gets the same passphrase.
    pub passphrase: Option<Secret>,
}

/// A certificate or key that cannot be used.
#[derive(Debug, Error)]
#[error("{problem}")]
pub struct TlsFault {
    pub(crate) part: Part,
    pub problem: Problem,
}

/// The file that a problem is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Certificate,
    Key,
}

impl Part {
    /// The setting with the path of this file.
    pub(crate) fn key(self) -> &'static str {
        match self {
            Self::Certificate => "tls.certificate",
            Self::Key => "tls.key",
        }
    }

    fn fault(self) -> impl Fn(Problem) -> TlsFault {
        move |problem| TlsFault { part: self, problem }
    }
}

impl TlsFiles {
    /// Reads the certificate and its key. Checks that they belong together and to this member.
    pub fn read(&self) -> Result<Tls, TlsFault> {
        self.parse(&self.bytes()?)
    }

    /// Reads both files as they were at one moment. If the certificate is the same before and after
    /// the key was read, the key belongs to it, because [`TlsFiles::replace`] keeps both keys in
    /// the file while it changes the certificate.
    pub fn bytes(&self) -> Result<TlsBytes, TlsFault> {
        let certificate =
            || read(&self.certificate, MAX_FILE_BYTES).map_err(Part::Certificate.fault());
        let mut before = certificate()?;
        let mut key = Vec::new();
        for _ in 0..READS {
            key = read_private(&self.key).map_err(Part::Key.fault())?;
            let after = certificate()?;
            if after == before {
                break;
            }
            before = after;
        }
        Ok(TlsBytes { certificate: before, key })
    }

    pub fn parse(&self, bytes: &TlsBytes) -> Result<Tls, TlsFault> {
        let of_certificate = Part::Certificate.fault();
        let of_key = Part::Key.fault();
        let path = || self.certificate.clone();
        let chain = Chain::from_pem(&bytes.certificate);
        let Chain { leaf: certificate, intermediates } =
            chain.ok_or_else(|| of_certificate(Problem::NotACertificate { path: path() }))?;
        let keys = private_keys(&bytes.key, &self.key).map_err(&of_key)?;
        if keys.is_empty() {
            return Err(of_key(Problem::NotATlsKey { path: self.key.clone() }));
        }
        let Some(PrivateKey { key, passphrase }) =
            keys.into_iter().find(|found| fits(&certificate, &found.key))
        else {
            return Err(of_key(Problem::NotAPair { key: self.key.clone(), certificate: path() }));
        };
        self.check_subject(&certificate).map_err(&of_certificate)?;
        let now = Asn1Time::days_from_now(0).map_err(|error| of_certificate(error.into()))?;
        if certificate.not_before() > now {
            let when = certificate.not_before().to_string();
            return Err(of_certificate(Problem::NotYetValid { path: path(), when }));
        }
        Ok(Tls { certificate, key, files: self.clone(), intermediates, passphrase })
    }

    /// The passphrase of the key's file, even if the certificate is unusable.
    pub fn passphrase(&self) -> Result<Option<Secret>, Problem> {
        let keys = private_keys(&read(&self.key, MAX_FILE_BYTES).unwrap_or_default(), &self.key)?;
        Ok(keys.into_iter().find_map(|key| key.passphrase))
    }

    fn check_subject(&self, certificate: &X509Ref) -> Result<(), Problem> {
        if subject(certificate).is_ok_and(|subject| subject == self.identity) {
            return Ok(());
        }
        let subject = format!("{:?}", certificate.subject_name());
        Err(Problem::WrongSubject {
            path: self.certificate.clone(),
            subject,
            identity: self.identity.clone(),
        })
    }

    /// The command that renews the certificate, for messages.
    pub fn renewal(&self) -> String {
        match self.authorities_beside().next() {
            Some(ca) => self.renewal_by(&ca),
            None => {
                let ca = "ORGANISATION";
                let organisation = &self.identity.organisation;
                format!(
                    "{}, where {ca} has the ca.crt and ca.key of {organisation}",
                    self.renewal_by(Path::new(ca))
                )
            }
        }
    }

    /// Returns the command that renews the certificate with the CA in the directory `ca`.
    pub fn renewal_by(&self, ca: &Path) -> String {
        format!("minidlt renew {} --ca {}", typed(&self.directory), typed(ca))
    }

    /// Returns the renewal command for a member who knows the CAs of its organisation. The
    /// directory that `init` made may still hold the previous CA.
    pub fn renewal_from(&self, authority: &Authority) -> String {
        let organisation = authority.host_of(&self.identity.organisation);
        let Some((_, ca)) = authority.of(organisation).next() else { return self.renewal() };
        self.renewal_with(ca, self.directories_of_cas(), &format!("{organisation}'s CA"))
    }

    /// Returns the renewal command with the directory that holds `ca`. If none of `directories`
    /// does, the text names the CA by `what` and its fingerprint.
    pub fn renewal_with(
        &self,
        ca: &X509Ref,
        mut directories: impl Iterator<Item = PathBuf>,
        what: &str,
    ) -> String {
        match directories.find(|directory| holds(directory, ca)) {
            Some(directory) => self.renewal_by(&directory),
            None => format!(
                "{}, where DIRECTORY has the ca.crt and ca.key of {what}; the SHA-256 fingerprint \
                 of its ca.crt is {}",
                self.renewal_by(Path::new("DIRECTORY")),
                fingerprint(ca)
            ),
        }
    }

    /// All directories with a CA's key beside the one that `init` made, and that one first.
    fn directories_of_cas(&self) -> impl Iterator<Item = PathBuf> {
        let above = self.directory.ancestors().skip(1).take(2);
        let listed =
            above.filter_map(|above| fs::read_dir(above.join("organisations")).ok()).flatten();
        let others = listed.take(MAX_DIRECTORIES).filter_map(|entry| Some(entry.ok()?.path()));
        self.authorities_beside()
            .chain(others)
            .filter(|directory| directory.join("ca.key").exists())
    }

    /// The directories with a CA's key where `init` creates that of the organisation.
    pub fn authorities_beside(&self) -> impl Iterator<Item = PathBuf> {
        // A node's directory is in that of the network, a user's directory in its `users`.
        let above = self.directory.ancestors().skip(1).take(2);
        let cas = above
            .map(|above| above.join("organisations").join(self.identity.organisation.as_str()));
        cas.filter(|ca| ca.join("ca.key").exists())
    }
}

impl Tls {
    pub fn validity(&self) -> Result<Validity, Problem> {
        Ok(Validity::of_chain(&self.chain())?)
    }

    pub fn chain(&self) -> Chain {
        Chain { leaf: self.certificate.clone(), intermediates: self.intermediates.clone() }
    }

    /// When the first certificate of its chain expires.
    pub fn end(&self) -> String {
        let ends = self.intermediates.iter().map(|one| one.not_after());
        ends.fold(self.certificate.not_after(), |first, end| if end < first { end } else { first })
            .to_string()
    }

    /// The message about the end of validity, if it is near or past.
    pub fn lapse(&self) -> Result<Option<ExpiryNotice>, Problem> {
        self.lapse_with(&self.files.renewal())
    }

    /// Returns a notice if the certificate's expiry is near or past. It recommends the command
    /// `renewal`.
    pub(crate) fn lapse_with(&self, renewal: &str) -> Result<Option<ExpiryNotice>, Problem> {
        let path = || self.files.certificate.display();
        let when = self.end();
        let validity = self.validity()?;
        if validity.is_routine() {
            return Ok(None);
        }
        Ok(validity.lapse(|left| match left {
            Some(left) => format!("{} expires on {when}, in {left}; renew it: {renewal}", path()),
            None => format!("{} expired on {when}; renew it: {renewal}", path()),
        }))
    }

    /// A warning if a node's certificate names no host. Then no client can tell whom it has
    /// reached.
    pub fn without_hosts(&self) -> Option<String> {
        hosts(&self.certificate).is_empty().then(|| {
            format!(
                "{} names no host, so clients refuse this node; have one issued with the names and \
                 addresses at which they reach it",
                self.files.certificate.display()
            )
        })
    }

    /// Checks that the certificate has not expired, and that a CA in `authority` issued it for
    /// these purposes.
    pub fn check(&self, authority: &Authority, purposes: &[Purpose]) -> Result<(), TlsFault> {
        let fault = Part::Certificate.fault();
        if self.validity().map_err(&fault)?.is_over() {
            return Err(fault(self.expired(self.files.renewal())));
        }
        self.check_issuer(authority, purposes).map_err(fault)
    }

    pub(crate) fn expired(&self, renewal: String) -> Problem {
        let when = self.end();
        Problem::Expired { path: self.files.certificate.clone(), when, renewal }
    }

    /// The command that renews a user's certificate. If no CA of the user's files issued it, the
    /// ledger has another one.
    pub(crate) fn renewal_from(&self, authority: &Authority) -> String {
        let home = authority.host_of(&self.files.identity.organisation);
        if self.check_issuer(authority, USER).is_ok()
            && authority.issuer(self.chain()) == Some(home)
        {
            return self.files.renewal_from(authority);
        }
        let directory = Path::new("DIRECTORY");
        let organisation = &self.files.identity.organisation;
        format!(
            "{}, where DIRECTORY has the ca.crt and ca.key of the CA that the ledger has for \
             {organisation}",
            self.files.renewal_by(directory)
        )
    }

    /// A warning if its organisation's former CA issued it. That is right only while the
    /// organisation replaces its CA.
    pub(crate) fn of_former_ca(&self, authority: &Authority) -> Option<String> {
        let organisation = &self.files.identity.organisation;
        let issuer = authority.of(organisation).find(|(_, ca)| self.chain().descends_from(ca));
        issuer.filter(|(which, _)| *which == Which::Former).map(|_| {
            format!(
                "{} is from the former CA of {organisation}: nodes refuse it as soon as the ledger \
                 has dropped this CA. Once the ledger has the newer one, and not before, {}",
                self.files.certificate.display(),
                self.renewal_from(authority)
            )
        })
    }

    /// Checks that the CA of its organisation issued it. Ignores the validity period.
    fn check_issuer(&self, authority: &Authority, purposes: &[Purpose]) -> Result<(), Problem> {
        for purpose in purposes {
            let checked = authority.check_undated(self.chain(), *purpose);
            checked.map_err(|refusal| Problem::Certificate {
                path: self.files.certificate.clone(),
                refusal,
            })?;
        }
        Ok(())
    }

    /// A warning if no CA of the genesis issued it. The ledger may have newer CAs. An organisation
    /// that is not in the genesis may have joined later, so there is no warning for it.
    pub(crate) fn doubts(&self, genesis: &Authority, purposes: &[Purpose]) -> Option<String> {
        let problem = self.check_issuer(genesis, purposes).err()?;
        if let Problem::Certificate { refusal: Refusal::UnknownOrganisation(_), .. } = &problem {
            return None;
        }
        let organisation = &self.files.identity.organisation;
        Some(format!(
            "{problem}; ignore this if the CA of {organisation} has changed since the genesis"
        ))
    }
}

fn holds(directory: &Path, ca: &X509Ref) -> bool {
    let found = fs::read(directory.join("ca.crt")).ok().and_then(|pem| X509::from_pem(&pem).ok());
    found.is_some_and(|found| *found == *ca)
}

/// As `openssl x509 -fingerprint -sha256` shows it.
fn fingerprint(certificate: &X509Ref) -> String {
    let digest = certificate.digest(MessageDigest::sha256());
    let pairs = digest.iter().flat_map(|digest| digest.iter()).map(|byte| format!("{byte:02X}"));
    pairs.collect::<Vec<_>>().join(":")
}

/// The host names and addresses in a certificate.
pub fn hosts(certificate: &X509Ref) -> Vec<String> {
    let host = |name: GeneralName| match name.dnsname() {
        Some(host) => Some(host.to_owned()),
        None => Some(address(name.ipaddress()?)?.to_string()),
    };
    certificate.subject_alt_names().into_iter().flatten().filter_map(host).collect()
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let four = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
    four.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

fn fits(certificate: &X509Ref, key: &PKey<Private>) -> bool {
    certificate.public_key().is_ok_and(|public| public.public_eq(key))
}

/// The private keys in a file: usually one, or two after an interrupted renewal.
pub(crate) fn private_keys(pem: &[u8], path: &Path) -> Result<Vec<PrivateKey>, Problem> {
    const BEGIN: &str = "-----BEGIN ";
    let text = String::from_utf8_lossy(pem);
    let starts = || text.match_indices(BEGIN).map(|(at, _)| at);
    let blocks =
        starts().zip(starts().skip(1).chain([text.len()])).map(|(from, to)| &text[from..to]);
    blocks
        .filter_map(|block| pkcs8::decode(block.as_bytes(), path).transpose())
        .take(MAX_KEYS)
        .collect()
}

#[cfg(test)]
mod tests;
