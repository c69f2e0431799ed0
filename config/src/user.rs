//! The settings of a user of the command line, in `users/NAME/user.yaml`.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::ErrorKind,
    mem,
    net::Ipv6Addr,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_protocol::{
    crypto::SecretKey,
    genesis::Genesis,
    registry::Organisation,
    types::{Hash, Identity, Name},
};
use openssl::x509::{X509, X509Ref};
use serde::{Deserialize, Serialize};

use crate::{
    authority::{Authority, CaFault, Which, delivery::read_pem, organisation_of},
    error::{ConfigError, Origin, Problem},
    files::{MAX_FILE_BYTES, parse_yaml, read_text},
    genesis::read_genesis,
    keys::{KeyFiles, check_apart, doubt_key},
    tls::{ExpiryNotice, Tls, TlsFiles, USER},
};

/// The name of the user file in the user's directory.
pub const USER_FILE: &str = "user.yaml";
/// In the directory of a user or a node, this certificate encrypts archives without being named.
pub const ARCHIVE_CERTIFICATE: &str = "archive.crt";
/// In the user's directory, this key opens an archive without being named.
pub const ARCHIVE_KEY: &str = "archive.key";

/// `users/NAME/user.yaml`. Paths are relative to the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserFile {
    /// The user's `name` and `organisation`.
    pub identity: Identity,
    /// For a hosted member: the organisation whose nodes get its private records, and whose CA
    /// issues its certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<Name>,
    /// The URLs of the nodes to use, as `https://host:port`, the preferred one first.
    pub nodes: Vec<String>,
    /// The network's genesis file.
    #[serde(default = "default_genesis")]
    pub genesis: PathBuf,
    /// A PEM file with CAs that the genesis does not have, because organisations joined later or
    /// replaced their CA. They are trusted in addition to those in the genesis. One whose subject
    /// (`O`) names your organisation, or one of the genesis, is trusted only for that
    /// organisation's nodes. `minidlt join` sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<PathBuf>,
    /// The signing key, in the same forms as for a node. Commands that only read do not need it.
    #[serde(default = "default_key")]
    pub key: PathBuf,
    #[serde(default)]
    pub tls: UserTls,
}

/// The paths of a user's certificate and of its key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UserTls {
    /// The client certificate, followed by any intermediate CAs.
    pub certificate: PathBuf,
    /// Its key.
    pub key: PathBuf,
}

impl Default for UserTls {
    fn default() -> Self {
        Self { certificate: "tls.crt".into(), key: "tls.key".into() }
    }
}

fn default_genesis() -> PathBuf {
    "../../genesis.yaml".into()
}

fn default_key() -> PathBuf {
    "user.key".into()
}

impl UserFile {
    /// The organisation whose nodes serve the user.
    fn home(&self) -> &Name {
        self.host.as_ref().unwrap_or(&self.identity.organisation)
    }

    pub fn new(identity: Identity, nodes: Vec<String>) -> Self {
        Self {
            identity,
            host: None,
            nodes,
            genesis: default_genesis(),
            ca: None,
            key: default_key(),
            tls: UserTls::default(),
        }
    }
}

/// Everything that a client command needs. Not `Debug`, because it contains private keys.
pub struct UserSettings {
    pub directory: PathBuf,
    pub identity: Identity,
    /// URLs of the form `https://host:port`. Never empty.
    pub nodes: Vec<String>,
    pub genesis: Genesis,
    pub genesis_path: PathBuf,
    /// The id of the network, computed from the genesis.
    pub network: Hash,
    /// The CAs of the organisations, from the genesis and from `ca`.
    pub authority: Arc<Authority>,
    /// The file with CAs that the genesis does not have.
    pub ca: Option<PathBuf>,
    /// The organisations of these CAs. Their nodes need not be in the genesis.
    pub later: BTreeSet<Name>,
    /// The file with these settings.
    pub file: PathBuf,
    /// The file with the signing key, which [`Self::signing_key`] reads.
    pub key: PathBuf,
    /// The setting, if it is a URI.
    pub uri: Option<KeyFiles>,
    pub tls: Tls,
    /// Problems that do not prevent the use. They are shown to the user.
    pub warnings: Vec<String>,
}

impl UserSettings {
    /// The organisation whose nodes serve the user: its own, or its host.
    pub fn home(&self) -> &Name {
        self.authority.host_of(&self.identity.organisation)
    }

    /// Reads the signing key, and returns a doubt about it, too. Only what signs needs it: a user
    /// whose key is in a token has no such file.
    pub fn signing_key(&self) -> Result<(SecretKey, Option<String>), ConfigError> {
        let wrong = |problem| ConfigError::key("key", Origin::File(self.file.clone()), problem);
        let files = self.uri.clone().unwrap_or_else(|| KeyFiles::new(self.key.clone()));
        let key = files.first().map_err(|problem| match problem {
            Problem::UnreadablePath { path, error } if error.kind() == ErrorKind::NotFound => {
                wrong(Problem::NoKey(path))
            }
            other => wrong(other),
        })?;
        check_apart(files.name(), &key, &self.tls.certificate).map_err(wrong)?;
        let enrolled = self.genesis.users.iter().find(|user| user.identity() == self.identity);
        let doubt = enrolled.and_then(|user| {
            doubt_key(files.name(), &self.identity, key.public_key(), user.public_key)
        });
        Ok((key, doubt))
    }

    /// A warning if the certificate comes from the organisation's former CA. Commands do not show
    /// it each time, because it is right while the organisation replaces its CA.
    pub fn former_issuer(&self) -> Option<String> {
        self.tls.of_former_ca(&self.authority)
    }
}

fn read_file(path: &Path) -> Result<(PathBuf, PathBuf, UserFile), ConfigError> {
    let file = if path.is_dir() { path.join(USER_FILE) } else { path.to_owned() };
    let raw = parse_yaml(&file, &read_text(&file, MAX_FILE_BYTES)?)?;
    let directory = file.parent().unwrap_or(Path::new("")).to_owned();
    Ok((file, directory, raw))
}

/// The paths of a user's certificate and its key. Does not check other settings, so that `renew`
/// works even if they are wrong.
pub fn tls_files(path: &Path) -> Result<TlsFiles, ConfigError> {
    let (_, directory, raw) = read_file(path)?;
    Ok(tls_files_of(directory, &raw))
}

/// The CAs in the files that a user's settings name. Does not check other settings, as
/// [`tls_files`].
pub fn authority_of(path: &Path) -> Result<Authority, ConfigError> {
    let (_, directory, raw) = read_file(path)?;
    let (genesis, authority) = read_genesis(&directory.join(&raw.genesis))?;
    let later = raw
        .ca
        .as_ref()
        .map(|path| with_later_cas(&genesis, raw.home(), &directory.join(path)))
        .transpose()?;
    Ok(later
        .map_or(authority, |(all, _)| all)
        .with_host(&raw.identity.organisation, raw.host.as_ref()))
}

fn tls_files_of(directory: PathBuf, raw: &UserFile) -> TlsFiles {
    let [certificate, key] = [&raw.tls.certificate, &raw.tls.key].map(|path| directory.join(path));
    TlsFiles { identity: raw.identity.clone(), directory, certificate, key }
}

/// Reads a user's settings. `path` is its directory or its user file.
pub fn load(path: &Path) -> Result<UserSettings, ConfigError> {
    let (file, directory, raw) = read_file(path)?;
    let wrong = |key: &str, problem| ConfigError::key(key, Origin::File(file.clone()), problem);
    if raw.nodes.is_empty() {
        return Err(wrong("nodes", Problem::Missing));
    }
    if let Some(url) = raw.nodes.iter().find(|url| !is_node_url(url)) {
        return Err(wrong("nodes", Problem::Url(url.clone())));
    }
    let genesis_path = directory.join(&raw.genesis);
    let (genesis, authority) = read_genesis(&genesis_path)?;
    let ca = raw.ca.as_ref().map(|path| directory.join(path));
    let (authority, later) = match &ca {
        Some(path) => with_later_cas(&genesis, raw.home(), path)?,
        None => (authority, BTreeSet::new()),
    };
    let authority = authority.with_host(&raw.identity.organisation, raw.host.as_ref());
    let tls = tls_files_of(directory.clone(), &raw)
        .read()
        .map_err(|fault| wrong(fault.part.key(), fault.problem))?;
    let mut renewal = tls.renewal_from(&authority);
    if tls.of_former_ca(&authority).is_some() {
        renewal.push_str(", once the ledger has that CA; until then, with the previous one");
    }
    let lapse = match tls
        .lapse_with(&renewal)
        .map_err(|problem| wrong("tls.certificate", problem))?
    {
        // A node waits for a renewed certificate. A client can do nothing without a valid one.
        Some(ExpiryNotice::Over(_)) => return Err(wrong("tls.certificate", tls.expired(renewal))),
        Some(ExpiryNotice::Soon(warning)) => Some(warning),
        None => None,
    };
    let warnings = lapse.into_iter().chain(tls.doubts(&authority, USER)).collect();
    let key = KeyFiles::of_setting(
        &raw.key.to_string_lossy(),
        directory.join(&raw.key),
        directory.join(default_key()),
    );
    Ok(UserSettings {
        key: key.current().into(),
        uri: Some(key).filter(|key| key.name() != key.current()),
        directory,
        identity: raw.identity,
        nodes: raw.nodes.iter().map(|url| url.trim_end_matches('/').to_owned()).collect(),
        network: genesis.id(),
        genesis,
        genesis_path,
        authority: Arc::new(authority),
        ca,
        later,
        file,
        tls,
        warnings,
    })
}

/// The CAs of the genesis and those in a file, and the organisations of the latter. Each belongs to
/// the organisation in its subject. A single one is that of the user's own organisation if it names
/// none, or if the genesis does not have this organisation. The last one of an organisation is its
/// current CA, and the one before is its former CA.
///
/// A subject that names no known organisation may have a company's legal name, so such a CA is also
/// [unassigned](Authority::unassigned).
fn with_later_cas(
    genesis: &Genesis,
    own: &Name,
    path: &Path,
) -> Result<(Authority, BTreeSet<Name>), ConfigError> {
    let wrong = |fault| ConfigError::file(path, Problem::OwnCa(fault));
    let found = read_pem(read_text(path, MAX_FILE_BYTES)?.as_bytes());
    if found.is_empty() {
        return Err(wrong(CaFault::None));
    }
    let active =
        genesis.organisations.iter().filter(|one| one.standing.is_active() && one.host().is_none());
    let mut organisations: BTreeMap<Name, Organisation> =
        active.map(|one| (one.name.clone(), one.clone())).collect();
    let is_single = found.len() == 1;
    let mut later = BTreeSet::new();
    let founders = organisations.clone();
    let mut unassigned = Vec::new();
    for certificate in found {
        let ca = certificate.to_pem().map_err(|error| wrong(error.into()))?;
        let ca = String::from_utf8_lossy(&ca).into_owned();
        let founder = founders.values().find(|founder| has_subject_of(&certificate, founder));
        let founder = founder.map(|founder| founder.name.clone());
        let in_subject = organisation_of(&certificate);
        let is_known = |name: &Name| {
            name == own || genesis.organisations.iter().any(|known| known.name == *name)
        };
        if founder.is_none() && !in_subject.as_ref().is_some_and(is_known) {
            unassigned.push(ca.clone());
        }
        let own_if_single = is_single.then(|| own.clone());
        let joined = own_if_single.clone().filter(|own| !founders.contains_key(own));
        let Some(named) = founder.or(joined).or(in_subject).or(own_if_single) else { continue };
        match organisations.get_mut(&named) {
            Some(known) if is_ca_of(&certificate, known) => {}
            Some(known) => known.former_ca = Some(mem::replace(&mut known.ca, ca)),
            None => drop(organisations.insert(named.clone(), Organisation::new(named.clone(), ca))),
        }
        later.insert(named);
    }
    // If two conflict, the first one is used. So the genesis comes first, and the file is wrong.
    let (ours, others): (Vec<_>, Vec<_>) =
        organisations.values().partition(|one| later.contains(&one.name));
    let (mut authority, bad) = Authority::of_those_that_hold(others.into_iter().chain(ours));
    unassigned.iter().try_for_each(|ca| authority.add_unassigned(ca)).map_err(wrong)?;
    match bad
        .into_iter()
        .find(|bad| later.contains(&bad.organisation) && bad.which == Which::Current)
    {
        Some(bad) => Err(wrong(bad.fault)),
        None => Ok((authority, later)),
    }
}

fn is_ca_of(certificate: &X509Ref, organisation: &Organisation) -> bool {
    cas_of(organisation).any(|ca| *ca == *certificate)
}

/// CAs of different organisations never have the same subject.
fn has_subject_of(certificate: &X509Ref, organisation: &Organisation) -> bool {
    cas_of(organisation)
        .any(|ca| ca.subject_name().to_der().ok() == certificate.subject_name().to_der().ok())
}

fn cas_of(organisation: &Organisation) -> impl Iterator<Item = X509> {
    let cas = [Some(&organisation.ca), organisation.former_ca.as_ref()].into_iter().flatten();
    cas.filter_map(|pem| X509::from_pem(pem.as_bytes()).ok())
}

/// Whether the text is a URL of the form `https://host:port`. A slash at the end is allowed.
pub fn is_node_url(url: &str) -> bool {
    let authority = url.strip_prefix("https://").map(|rest| rest.strip_suffix('/').unwrap_or(rest));
    let parts = authority.and_then(|authority| authority.rsplit_once(':'));
    parts.is_some_and(|(host, port)| {
        let ipv6 = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
        let clean = match ipv6 {
            Some(address) => address.parse::<Ipv6Addr>().is_ok(),
            None => {
                !host.is_empty()
                    && !host.contains(|c: char| c.is_whitespace() || "/?#@:[]".contains(c))
            }
        };
        clean && port.parse::<u16>().is_ok_and(|port| port != 0)
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::{
        fixture::{Fixture, Kind, USER_FILE},
        generate_key,
    };

    #[test]
    fn renewal_by_a_newer_ca_is_advised_only_once_the_ledger_has_it() {
        let fixture = Fixture::new();
        fixture.write("users/admin/user.yaml", format!("{USER_FILE}ca: later.crt\n"));
        fixture.write(
            "users/admin/later.crt",
            crate::fixture::Authority::new("Org01").certificate.to_pem().unwrap(),
        );
        fixture.issue("users/admin", Kind { name: "admin", from: -9, to: 10, ..Kind::default() });
        let warnings = load(&fixture.path("users/admin")).unwrap().warnings;
        assert!(warnings[0].contains(", once the ledger has that CA"), "{warnings:?}");
    }

    #[test]
    fn user_settings_errors_name_the_key() {
        let fixture = Fixture::new();
        let at = fixture.path("users/admin");
        let user = load(&at).unwrap();
        assert_eq!(
            (user.identity.to_string().as_str(), user.network),
            ("admin@Org01", fixture.genesis.id())
        );
        let line = |text: String| {
            fixture.write("users/admin/user.yaml", text);
            let said = load(&at).err().expect("it must be refused").to_string();
            said.replace(fixture.directory.path().to_str().unwrap(), "D")
        };
        assert_eq!(
            line(USER_FILE.replace("https", "http")),
            "nodes in D/users/admin/user.yaml: \"http://127.0.0.1:3401\" is not the URL of a node; \
             write one such as https://127.0.0.1:3401"
        );
        assert_eq!(
            line(USER_FILE.replace("'https://127.0.0.1:3401'", "")),
            "nodes in D/users/admin/user.yaml: is missing; add it"
        );
        assert!(line(format!("{USER_FILE}colour: red\n")).contains("unknown field `colour`"));
        assert_eq!(
            line(
                USER_FILE.replace(
                    "identity: {name: admin, organisation: Org01}",
                    "identity.name: admin"
                )
            ),
            "identity.name in D/users/admin/user.yaml: is not known with a dot; write it as \
             `identity:` and, indented below it, `name:`"
        );
        let no_ca = line(format!("{USER_FILE}ca: user.key\n"));
        assert!(
            no_ca.contains("users/admin/user.key") && no_ca.contains("your organisation's CA"),
            "{no_ca}"
        );
        assert!(line(format!("{USER_FILE}ca: ca.crt\n")).contains("users/admin/ca.crt"));
        fixture.write("users/admin/user.yaml", USER_FILE);
        let admin = Kind { name: "admin", from: -9, ..Kind::default() };
        fixture.issue("users/admin", Kind { to: 10, ..admin });
        let [warning] = &load(&at).unwrap().warnings[..] else { panic!("one warning") };
        assert!(
            warning.contains("tls.crt expires on ") && warning.contains("minidlt renew "),
            "{warning}"
        );
        fixture.issue("users/admin", Kind { to: -1, ..admin });
        let said = load(&at).err().expect("it can do nothing").to_string();
        assert!(
            said.contains("tls.crt expired on ") && said.contains("; renew it: minidlt renew "),
            "{said}"
        );
        fixture.write_private("users/admin/user.key", generate_key().unwrap().pem);
        fixture.issue("users/admin", admin);
        let (_, doubt) =
            load(&at).unwrap().signing_key().expect("it may have been replaced on the ledger");
        let doubt = doubt.expect("a doubt");
        assert!(doubt.contains("but the genesis gives admin@Org01 the key"), "{doubt}");
    }

    #[test]
    fn added_ca_belongs_to_the_organisation_in_its_subject_if_that_names_one() {
        let fixture = Fixture::new();
        let ca = |organisation: &&str| {
            crate::fixture::Authority::new(organisation).certificate.to_pem().unwrap()
        };
        fixture.write("users/admin/user.yaml", format!("{USER_FILE}ca: later.crt\n"));
        for (subjects, owner) in [
            (vec!["Org05"], "Org05"),
            (vec!["Org01"], "Org01"),
            (vec!["Example AG"], "Org01"),
            (vec!["Org05", "Example AG"], "Org05"),
        ] {
            fixture
                .write("users/admin/later.crt", subjects.iter().flat_map(ca).collect::<Vec<u8>>());
            let user = load(&fixture.path("users/admin")).unwrap();
            assert_eq!(user.later, BTreeSet::from([owner.parse().unwrap()]), "{subjects:?}");
        }
    }

    #[test]
    fn signing_key_is_read_only_to_sign() {
        let fixture = Fixture::new();
        fs::remove_file(fixture.path("users/admin/user.key")).unwrap();
        let user = load(&fixture.path("users/admin")).expect("it can read the ledger");
        let said = user.signing_key().err().expect("it cannot sign").to_string();
        assert!(
            said.contains("users/admin/user.key does not exist; put the signing key"),
            "{said}"
        );
        fixture.write("users/admin/user.key", "none");
        let said = user.signing_key().err().expect("others can read it").to_string();
        assert!(said.contains("chmod 600"), "{said}");
    }

    #[test]
    fn node_url_needs_https_host_and_port() {
        for good in ["https://127.0.0.1:3401", "https://a.example:1/", "https://[::1]:3401"] {
            assert!(is_node_url(good), "{good}");
        }
        for bad in ["https://::1:3401", "https://[::1]", "https://[a]:1", "https://[127.0.0.1]:1"] {
            assert!(!is_node_url(bad), "{bad}");
        }
        for bad in [
            "http://a:1",
            "https://a",
            "https://:1",
            "https://a:0",
            "https://a:1/v1",
            "https://u@a:1",
        ] {
            assert!(!is_node_url(bad), "{bad}");
        }
    }
}
