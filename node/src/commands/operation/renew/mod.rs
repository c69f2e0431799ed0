//! `minidlt renew`: gives a node or user a new certificate with a new key, before or after the old
//! one expires. A running node changes to it by itself.

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    thread,
};

use clap::{ArgGroup, Args, value_parser};
use minidlt_actors::tls::LOOK_EVERY;
use minidlt_config::{
    Problem,
    authority::{Authority, BadCa, Chain, Purpose, delivery},
    authority_of,
    certificates::{self, Credential, LEAF_DAYS},
    pkcs8, read_private,
    tls::{
        NODE, ReplaceError, Tls, TlsFault, TlsFiles, Turn, USER,
        fitness::{self, Unfit},
        hosts,
    },
    typed,
    user::{self, USER_FILE},
};
use minidlt_networks::layout::P12_PASSWORD;
use minidlt_protocol::{
    registry::Organisation,
    types::{Identity, Name},
};
use openssl::{
    error::ErrorStack,
    x509::{X509, X509Req},
};
use thiserror::Error;

use crate::{failure::Failure, flags::settings::NodeFlags, local_ledger, say};

/// A user's certificate and key for browsers.
const P12_FILE: &str = "tls.p12";

/// Renew the TLS certificate and key of a node or user
///
/// Also creates a new user's first certificate. A running node loads the new certificate
/// automatically.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("how").required(true).args(["ca", "csr", "issued"])))]
pub struct Renew {
    /// The node or user directory, such as network/node0 or network/users/admin
    #[arg(value_name = "DIR")]
    path: PathBuf,
    /// Issue the certificate with the ca.crt and ca.key in this directory, such as
    /// network/organisations/Org01
    #[arg(long, value_name = "ORG_DIR")]
    ca: Option<PathBuf>,
    /// Answer this member's signing request, which is given instead of DIR (- for standard input),
    /// and print the certificate
    #[arg(long = "for", value_name = "NAME@ORGANISATION", requires = "ca")]
    user: Option<Identity>,
    /// With --for a node: its host names and IP addresses
    #[arg(long, value_name = "HOST,…", value_delimiter = ',', requires = "user")]
    hosts: Vec<String>,
    /// Validity period in days
    #[arg(long, value_name = "N", default_value_t = LEAF_DAYS, requires = "ca",
        value_parser = value_parser!(u16).range(1..=i64::from(LEAF_DAYS)))]
    days: u16,
    /// Write a certificate signing request (PKCS#10, PEM) for an external CA to this file, and keep
    /// its key
    #[arg(long, value_name = "FILE")]
    csr: Option<PathBuf>,
    /// Install this certificate, issued for the latest request, with any intermediate CAs (PEM, DER
    /// or PKCS#7)
    #[arg(long, value_name = "FILE")]
    issued: Option<PathBuf>,
}

/// Why nothing was renewed.
#[derive(Debug, Error)]
pub enum RenewError {
    #[error("{} cannot be read: {error}", path.display())]
    Unreadable { path: PathBuf, error: io::Error },
    #[error("{0}")]
    Key(Problem),
    #[error("{} {what}", path.display())]
    NotACa { path: PathBuf, what: &'static str },
    #[error("{}: {error}", dir.display())]
    BadCa { dir: PathBuf, error: BadCa },
    #[error("the certificate issued by the CA in {} is unusable: {unfit}", dir.display())]
    Useless { dir: PathBuf, unfit: Unfit },
    #[error(
        "the CA in {} has been replaced on the ledger, so peers would refuse its certificates; \
         name the current one with --ca",
        .0.display()
    )]
    DroppedCa(PathBuf),
    #[error("{} is not installed: {unfit}", path.display())]
    Unfit { path: PathBuf, unfit: Unfit },
    #[error("{} holds no certificate to copy the subject and names from; have one issued by other \
             means", .0.display())]
    NoCertificate(PathBuf),
    #[error("{0}")]
    Credential(#[from] TlsFault),
    #[error(
        "there is no pending certificate request: {} is missing; create one with --csr",
        .0.display()
    )]
    NoRequest(PathBuf),
    #[error(
        "{} is not a valid signing request; the user makes one with minidlt renew DIR --csr FILE",
        .0.display()
    )]
    BadRequest(PathBuf),
    #[error(transparent)]
    Replace(#[from] ReplaceError),
    #[error("OpenSSL failed: {0}")]
    Openssl(#[from] ErrorStack),
}

impl From<RenewError> for Failure {
    fn from(error: RenewError) -> Self {
        match error {
            RenewError::Replace(_) | RenewError::Openssl(_) => Self::failed(error),
            _ => Self::usage(error),
        }
    }
}

/// The node or user whose certificate is renewed.
struct Member {
    path: PathBuf,
    files: TlsFiles,
    is_node: bool,
    is_first: bool,
    old: Chain,
    /// The CAs in the genesis and in the user's `ca`, if they can be read.
    genesis: Option<Authority>,
}

impl Renew {
    /// Answers or writes a signing request, or installs a new certificate, as the flags specify.
    pub fn run(self) -> Result<(), Failure> {
        // The name comes from the operator's `--for`, because a request could name anybody.
        if let Some((user, ca)) = self.user.as_ref().zip(self.ca.as_ref()) {
            return Ok(say::lines().write_all(&answer(
                &self.path,
                user,
                &self.hosts,
                ca,
                self.days,
            )?)?);
        }

        let member = Member::of(&self.path)?;
        let certificate = match (self.ca, self.csr, self.issued) {
            (Some(ca), _, _) => member.renew(&ca, self.days)?,
            (_, Some(request), _) => return Ok(member.request(&request)?),
            (_, _, Some(issued)) => member.take(issued)?,
            // clap refuses this.
            (None, None, None) => return Ok(()),
        };

        member.say_warnings(&self.path);
        let path = member.files.certificate.display();
        let until = certificate.not_after();
        let mut out = say::out();
        let what = if member.is_first { "issued" } else { "renewed" };
        writeln!(out, "{what}: {path} of {}, until {until}", member.files.identity)?;
        if member.is_node {
            let seconds = LOOK_EVERY.as_secs();
            writeln!(
                out,
                "the node takes it up within {seconds} seconds, if it runs, and at once on SIGHUP"
            )?;
        }

        if !member.is_first {
            let kind = if member.is_node { "node" } else { "user" };
            let who = &member.files.identity;
            let file = typed(&member.files.certificate);
            say::note(format_args!(
                "the old certificate stays valid; to revoke it: minidlt {kind} revoke-certificates \
                 {who} --older-than {file}"
            ));
        }
        Ok(())
    }
}

/// Writes a signing request for the user in this directory.
pub fn write_request(user: &Path, to: &Path) -> Result<(), Failure> {
    Ok(Member::of(user)?.write_request(to)?)
}

/// Issues a certificate to `user` for the key in the signing request at `path`, and returns it in
/// PEM.
fn answer(
    path: &Path,
    user: &Identity,
    hosts: &[String],
    ca: &Path,
    days: u16,
) -> Result<Vec<u8>, RenewError> {
    let path = if path == "-" { Path::new("/dev/stdin") } else { path };
    let signed_key = |request: X509Req| {
        request.public_key().ok().filter(|key| request.verify(key).unwrap_or(false))
    };
    let key = X509Req::from_pem(&read(path)?)
        .ok()
        .and_then(signed_key)
        .ok_or_else(|| RenewError::BadRequest(path.into()))?;

    Ok(read_ca(ca, &user.organisation)?
        .0
        .answer(user.name.as_str(), hosts, &key, days)?
        .to_pem()?)
}

/// The CA in a directory, and its certificate in PEM. In `ca.crt`, the intermediate CAs above it
/// may follow.
pub fn read_ca(
    dir: &Path,
    organisation: &Name,
) -> Result<(certificates::Authority, String), RenewError> {
    let [certificate_path, key_path] = ["ca.crt", "ca.key"].map(|name| dir.join(name));
    let pem = read(&certificate_path)?;
    let key = read_private(&key_path).map_err(RenewError::Key)?;

    let not_a_ca = |path: &Path, what| RenewError::NotACa { path: path.to_owned(), what };
    let chain = Chain::from_pem(&pem)
        .ok_or_else(|| not_a_ca(&certificate_path, "holds no certificate in PEM"))?;
    let certificate = chain.leaf;
    let key = pkcs8::decode(&key, &key_path).map_err(RenewError::Key)?;
    let key = key.ok_or_else(|| not_a_ca(&key_path, "holds no private key in PEM"))?.key;
    if !certificate.public_key()?.public_eq(&key) {
        return Err(not_a_ca(&key_path, "is not the key of the ca.crt beside it"));
    }

    let pem = String::from_utf8_lossy(&certificate.to_pem()?).into_owned();
    Ok((
        certificates::Authority::of(organisation.clone(), certificate, key)
            .below(chain.intermediates),
        pem,
    ))
}

impl Member {
    fn of(path: &Path) -> Result<Self, Failure> {
        let is_node = !path.join(USER_FILE).exists();
        let files = if is_node { minidlt_config::tls_files(path)? } else { user::tls_files(path)? };

        // A new user has no certificate yet. A temporary one stands in for it, because the new one
        // needs only the user's own name.
        let is_first = !is_node && !files.certificate.exists();
        let old = if is_first {
            certificates::Authority::new(&files.identity.organisation)
                .and_then(|stand_in| stand_in.issue(&files.identity, &certificates::Purpose::User))
                .map_err(RenewError::from)?
                .chain
        } else {
            Chain::from_pem(&read(&files.certificate)?)
                .ok_or_else(|| RenewError::NoCertificate(files.certificate.clone()))?
        };

        let genesis = if is_node { authority_of(path) } else { user::authority_of(path) }.ok();
        Ok(Self { path: path.into(), files, is_node, is_first, old, genesis })
    }

    /// Issues a certificate with the CA in the directory `ca`, and installs it.
    fn renew(&self, ca: &Path, days: u16) -> Result<X509, RenewError> {
        let turn = self.files.turn()?;
        let issued = self.issue(ca, days)?;

        if self.is_from_dropped_ca(&issued.chain) {
            return Err(RenewError::DroppedCa(ca.to_owned()));
        }

        self.install(&turn, &issued)
    }

    /// Whether the certificate comes from a CA of the genesis that the node's ledger no longer has.
    fn is_from_dropped_ca(&self, new: &Chain) -> bool {
        let is_in_genesis = self.genesis.as_ref().is_some_and(|cas| cas.issuer(new).is_some());
        is_in_genesis && self.ledger_cas().is_some_and(|cas| cas.issuer(new).is_none())
    }

    /// The CAs on a node's ledger. A ledger that cannot be read must not prevent a renewal.
    fn ledger_cas(&self) -> Option<Authority> {
        let node = minidlt_config::load(&self.path, NodeFlags::default().into()).ok()?;
        let ledger = local_ledger::open(&node).ok()??;
        Some(Authority::of_those_that_hold(ledger.registry().organisations.values()).0)
    }

    fn install(&self, turn: &Turn, issued: &Credential) -> Result<X509, RenewError> {
        self.files.replace(turn, &issued.chain, issued.key())?;
        let p12 = self.files.directory.join(P12_FILE);
        // The password of the PKCS#12 file is public, so the file would expose a key that has a
        // passphrase.
        if (self.is_first || p12.exists())
            && self.files.passphrase().map_err(RenewError::Key)?.is_none()
        {
            let name = self.files.identity.to_string();
            self.files.replace_private(turn, &p12, issued.pkcs12(&name, P12_PASSWORD)?)?;
        }
        Ok(issued.certificate().to_owned())
    }

    /// Issues a certificate, and checks it against its own CA, so that a useless one replaces
    /// nothing.
    fn issue(&self, dir: &Path, days: u16) -> Result<Credential, RenewError> {
        let identity = &self.files.identity;
        let (authority, ca) = read_ca(dir, &identity.organisation)?;
        let issued = authority.renew(&self.old.leaf, self.is_node, days)?;

        let organisation = Organisation::new(identity.organisation.clone(), ca);
        let authority = Authority::new([&organisation])
            .map_err(|error| RenewError::BadCa { dir: dir.to_owned(), error })?;
        let checked = self.purposes().iter().try_for_each(|purpose| {
            authority.check(&issued.chain, *purpose)?;
            Ok(())
        });
        let checked = checked.and_then(|()| self.check_issuer(&issued.chain));
        let checked =
            checked.and_then(|()| self.check_complete(&issued.chain, &dir.join("ca.crt")));
        checked.map_err(|unfit| RenewError::Useless { dir: dir.to_owned(), unfit })?;
        Ok(issued)
    }

    fn purposes(&self) -> &'static [Purpose] {
        if self.is_node { NODE } else { USER }
    }

    fn check_issuer(&self, certificate: &Chain) -> Result<(), Unfit> {
        let genesis = self.genesis.as_ref();
        genesis.map_or(Ok(()), |genesis| {
            fitness::check_issuer(certificate, genesis, &self.files.identity)
        })
    }

    /// Writes a signing request for a new key, and stores the key until the certificate is issued.
    fn write_request(&self, to: &Path) -> Result<(), RenewError> {
        let turn = self.files.turn()?;
        let (request, key) = certificates::request(&self.old.leaf)?;
        let write_error = |error| ReplaceError::Io { path: to.to_owned(), error };
        fs::write(to, request.to_pem()?).map_err(write_error)?;

        // This replaces the key of an earlier request, whose certificate is then refused. So it
        // comes last.
        self.files.replace_private(
            &turn,
            &self.next_key(),
            pkcs8::encode(&key, self.files.passphrase().map_err(RenewError::Key)?.as_ref())?,
        )?;
        Ok(())
    }

    /// Writes a signing request, and says where to send it.
    fn request(&self, to: &Path) -> Result<(), RenewError> {
        self.write_request(to)?;

        let user = &self.files.identity;
        let own = &self.files.identity.organisation;
        let issuer =
            match self.genesis.as_ref().map(|known| known.host_of(own)).filter(|host| *host != own)
            {
                Some(host) => {
                    format!("{host}, which runs minidlt renew FILE --for {user} --ca ORG_DIR")
                }
                None => own.to_string(),
            };
        say::note(format_args!(
            "send {} to the CA of {issuer}; when it has issued a certificate: minidlt renew {} \
             --issued FILE",
            to.display(),
            typed(&self.files.directory)
        ));
        Ok(())
    }

    /// Installs a certificate that was issued elsewhere for the last request.
    fn take(&self, path: PathBuf) -> Result<X509, RenewError> {
        let turn = self.files.turn()?;
        let key = self.next_key();
        if !key.exists() {
            return Err(RenewError::NoRequest(key));
        }

        let files = TlsFiles { certificate: path.clone(), key: key.clone(), ..self.files.clone() };
        let mut bytes = files.bytes()?;
        bytes.certificate = delivery::to_pem(&bytes.certificate);
        thread::sleep(delivery::time_until_valid(&bytes.certificate));
        let new = files.parse(&bytes)?;

        self.check(&new).map_err(|unfit| RenewError::Unfit { path, unfit })?;

        let certificate = self.install(&turn, &Credential::elsewhere(new.chain(), new.key))?;
        fs::remove_file(&key).map_err(|error| ReplaceError::Io { path: key, error })?;
        Ok(certificate)
    }

    /// Checks a certificate that was issued elsewhere.
    fn check(&self, new: &Tls) -> Result<(), Unfit> {
        self.check_issuer(&new.chain())?;
        self.check_complete(&new.chain(), &new.files.certificate)?;

        fitness::check_use(new, self.purposes())?;
        if self.is_node {
            fitness::check_hosts(hosts(&self.old.leaf), &hosts(&new.certificate))?;
        }
        Ok(())
    }

    /// Checks that the new chain leads to a CA that the member knows. The ledger may have a newer
    /// CA, so a root in `file` is also accepted, as is the issuer of the old chain.
    fn check_complete(&self, new: &Chain, file: &Path) -> Result<(), Unfit> {
        let Some(genesis) = &self.genesis else { return Ok(()) };
        let check = |cas: &Authority| {
            let is_known = cas.issuer(new).is_some() || cas.is_from_unassigned(new);
            is_known.then(|| cas.check_undated(new, Purpose::Client))
        };
        let by_ledger = || check(&self.ledger_cas()?);
        if let Some(checked) = check(genesis).or_else(by_ledger) {
            // Without intermediate CAs, only the certificate's uses can be wrong, and their check
            // has its own message.
            return if new.intermediates.is_empty() { Ok(()) } else { Ok(checked.map(drop)?) };
        }

        let issuer = |chain: &Chain| {
            format!("{:?}", chain.intermediates.last().unwrap_or(&chain.leaf).issuer_name())
        };
        let in_file = X509::stack_from_pem(&delivery::to_pem(&fs::read(file).unwrap_or_default()))
            .unwrap_or_default();
        let has_root = in_file
            .iter()
            .any(|root| Chain::from(root).descends_from(root) && new.descends_from(root));
        if has_root || issuer(new) == issuer(&self.old) {
            Ok(())
        } else {
            Err(Unfit::Incomplete(issuer(new)))
        }
    }

    /// The key of the last request, until its certificate is installed.
    fn next_key(&self) -> PathBuf {
        let mut path = self.files.key.clone().into_os_string();
        path.push(".next");
        path.into()
    }

    /// Warns if the certificate does not fit the genesis, or the rest of the directory cannot be
    /// read. The renewal stands all the same.
    fn say_warnings(&self, path: &Path) {
        let warnings = if self.is_node {
            minidlt_config::load(path, NodeFlags::default().into())
                .map(|node| node.warnings.into_iter().chain(node.tls.without_hosts()).collect())
        } else {
            user::load(path).map(|user| {
                user.former_issuer().into_iter().chain(user.warnings).collect::<Vec<_>>()
            })
        };
        warnings.unwrap_or_else(|error| vec![error.to_string()]).iter().for_each(say::warn);
    }
}

fn read(path: &Path) -> Result<Vec<u8>, RenewError> {
    fs::read(path).map_err(|error| RenewError::Unreadable { path: path.to_owned(), error })
}

#[cfg(test)]
mod tests;
