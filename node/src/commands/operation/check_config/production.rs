//! `minidlt check-config --production`: what a security review would find on a node.

use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_actors::{store::reader::Reader, vault::Vault};
use minidlt_client::{
    ClientError,
    archive::{Archive, PrivateReader},
    time::now,
};
use minidlt_config::{Settings, pkcs8::is_encrypted, typed, user};
use minidlt_protocol::{
    registry::{Registry, Role},
    types::Name,
};

use crate::{failure::Failure, local_ledger, say};

const DAY_MILLIS: u64 = 86_400_000;
const MAX_ENTRIES: usize = 1_000;

#[derive(Debug, Default, clap::Args)]
pub struct Production {
    /// Also list what a security review would find on this node, each with its remedy; exits with 1
    /// if there is any
    #[arg(long)]
    pub production: bool,
    /// Check that this archive is less than a day behind
    #[arg(long, value_name = "DIR", requires = "production")]
    archive: Option<PathBuf>,
}

/// What is wrong, and its remedy.
type Finding = (String, String);

fn finding(is_found: bool, what: impl Into<String>, remedy: impl Into<String>) -> Option<Finding> {
    is_found.then(|| (what.into(), remedy.into()))
}

impl Production {
    /// Prints each finding with its remedy, and fails if there is any.
    pub fn run(&self, node: &Settings) -> Result<(), Failure> {
        let ledger = local_ledger::open(node).map_err(Failure::failed)?;
        let registry = ledger
            .as_ref()
            .map_or_else(|| node.genesis.registry().into(), |ledger| ledger.registry());
        let nearby = nearby(node);

        let mut found = Vec::new();
        found.extend(members(node, &registry));
        found.extend(nearby.iter().filter_map(|directory| foreign_key(directory, &registry)));
        found.extend(nearby.iter().filter_map(|directory| archive_key(directory)));
        found.extend(self.archive_fault(node, ledger.as_ref()).map(|fault| {
            (
                format!("no recent archive: {fault}"),
                "run minidlt archive DIR --follow on another machine, and check it with --archive \
                 DIR"
                .into(),
            )
        }));
        found.extend(self.single_copy(node, &registry));
        found.extend(keys_at_rest(node));

        let printed = found.iter().try_for_each(|(what, remedy)| {
            writeln!(say::out(), "finding: {what}")
                .and_then(|()| writeln!(say::out(), "  remedy: {remedy}"))
        });
        match found.len() {
            0 => Ok(printed?),
            count => Err(Failure::failed(ClientError::Usage(format!(
                "{} is not ready for production; findings: {count}",
                node.identity
            )))),
        }
    }

    /// Returns a finding if this node may hold the only safe copy of its organisation's private
    /// records.
    fn single_copy(&self, node: &Settings, registry: &Registry) -> Option<Finding> {
        let own = &node.identity.organisation;
        let has_private_types =
            registry.record_types.keys().any(|name| registry.privacy(name).is_some());
        let may_hold =
            has_private_types || Vault::was_used(&node.data_dir, &node.wrapping).unwrap_or(false);
        // With another certificate than the node's, an archive gets neither the records of hosted
        // members nor the secrets that hide the keys of private records.
        let certificate = node.private.archive_to.as_ref();
        let is_archived =
            self.archive.as_ref().zip(certificate).is_some_and(|(archive, to)| {
                PrivateReader::exists_for(archive, own, &to.fingerprint)
            });

        finding(
            may_hold && registry.active_nodes_of(own) == 1 && !is_archived,
            format!("private records of {own} have a single safe copy, on this node"),
            "run minidlt archive with the certificate in private.archive_to, or add a second node",
        )
    }

    /// Returns the reason why `--archive` does not name a recent archive of this network, if any.
    /// Without a ledger, the archive's age is not checked.
    fn archive_fault(&self, node: &Settings, ledger: Option<&Reader>) -> Option<String> {
        let Some(directory) = &self.archive else { return Some("none was named".into()) };
        let next = match Archive::open(directory)
            .and_then(|archive| archive.check_network(&node.genesis).map(|()| archive.height()))
        {
            Ok(height) => height.next(),
            Err(error) => return Some(error.to_string()),
        };

        let created = match ledger?.certified_header(next) {
            Ok(missing) => missing?.header.created,
            Err(error) => return Some(error.to_string()),
        };
        (created.plus_millis(DAY_MILLIS) < now()).then(|| {
            format!("{} lacks block {next}, which is older than a day", directory.display())
        })
    }
}

/// Returns the findings about admins and validators.
fn members(node: &Settings, registry: &Registry) -> impl Iterator<Item = Finding> {
    let own = &node.identity.organisation;
    let validators = registry.orderers();
    let count = validators.as_slice().len();
    let spare = validators.as_slice().len() - validators.quorum();
    let runs = |name: &&Name| {
        validators.as_slice().iter().filter(|one| one.identity.organisation == **name).count()
    };
    let largest = registry.active_organisations().max_by_key(runs).unwrap_or(own);

    [
        finding(
            registry.holders(own, Role::Admin.into()) == 1,
            format!("{own} has only one admin"),
            format!(
                "minidlt user enrol NAME@{own} --new DIR --roles admin --gateways {}",
                node.identity
            ),
        ),
        finding(
            spare == 0,
            format!("too few validators: the network needs all {count}, so one failure stops it"),
            "run four or more with consensus bft: minidlt node change NODE --roles peer,orderer",
        ),
        finding(
            spare > 0 && runs(&largest) > spare,
            format!(
                "{largest} runs {} of {count} validators, and can stop the network alone",
                runs(&largest)
            ),
            "add validators of other organisations",
        ),
    ]
    .into_iter()
    .flatten()
}

/// Returns the findings about the node's key files.
fn keys_at_rest(node: &Settings) -> impl Iterator<Item = Finding> {
    let files = [
        node.key_files.current().into(),
        node.key_files.next(),
        node.key_files.former(),
        node.tls.files.key.clone(),
    ];
    let is_plain =
        |pem: Vec<u8>| String::from_utf8_lossy(&pem).contains("-----BEGIN") && !is_encrypted(&pem);
    let plain = files
        .iter()
        .filter(|file| fs::read(file).is_ok_and(is_plain))
        .map(|file| typed(file).to_string())
        .collect::<Vec<_>>()
        .join(" ");
    let is_applied = Vault::check_wrapping(&node.data_dir, &node.wrapping).unwrap_or(false);

    [
        finding(
            !plain.is_empty(),
            "key files are not encrypted",
            format!("minidlt encrypt-key {plain}"),
        ),
        finding(
            node.wrapping.current.is_none() || !is_applied,
            "the keys of private records lie beside the data, or have a former wrapping key",
            "set private.wrapping_key, and restart the node",
        ),
    ]
    .into_iter()
    .flatten()
}

/// Returns the directories to search for keys: where `init` and `join` leave keys,
/// and the directories in and beside the node's own.
fn nearby(node: &Settings) -> Vec<PathBuf> {
    let network = node.genesis_path.with_file_name(".");
    let parents =
        [network.join("organisations"), network.join("users"), node.directory.join("."), network];
    let children = parents
        .iter()
        .filter_map(|parent| fs::read_dir(parent).ok())
        .flat_map(|all| all.take(MAX_ENTRIES).flatten());
    let mut all: Vec<_> = children
        .map(|entry| entry.path())
        .chain(parents.clone())
        .filter_map(|path| path.canonicalize().ok())
        .collect();
    all.sort();
    all.dedup();
    all
}

/// Returns a finding if the directory holds a CA's or an admin's key. With such a key, an intruder
/// on this machine would control more than the node.
fn foreign_key(directory: &Path, registry: &Registry) -> Option<Finding> {
    let [ca, signing] = ["ca.key", "user.key"].map(|name| directory.join(name));
    let is_admin = || {
        user::tls_files(directory)
            .is_ok_and(|user| registry.has_role(&user.identity, Role::Admin.into()))
    };
    finding(
        ca.exists(),
        format!("a CA key is on the node: {}", ca.display()),
        "move it to another machine, and set tls.renew_command",
    )
    .or_else(|| {
        finding(
            signing.exists() && is_admin(),
            format!("an admin's key is on the node: {}", signing.display()),
            "move that directory to the admin's machine",
        )
    })
}

/// Returns a finding if the directory holds the key of an archive, which a lost disk would take
/// with it.
fn archive_key(directory: &Path) -> Option<Finding> {
    let key = directory.join(user::ARCHIVE_KEY);
    finding(
        key.exists(),
        format!("the key of an archive is on the node: {}", key.display()),
        "move it to another machine",
    )
}
