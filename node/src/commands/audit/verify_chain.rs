//! Checks the whole ledger of a stopped node, or an archive, offline.

use std::{
    io::Write,
    path::{Path, PathBuf},
};

use minidlt_actors::store::{
    OpenError, network_of,
    verify::{Options, ScratchSpace, VerifyError, verify_directory_with},
};
use minidlt_client::{ClientError, archive::Archive, files::read_text};
use minidlt_config::{NODE_FILE, RecipientKey, load_genesis, raw::Defaults};
use minidlt_protocol::{
    genesis::{Genesis, Lineage},
    receipt::CertifiedHeader,
    types::Height,
};
use serde::Deserialize;
use thiserror::Error;
use yaml_serde::{Mapping, Value};

use super::verify_store::verify_store;
use crate::{
    check,
    failure::Failure,
    from_archive::{
        Source, documents,
        private::{self, NoArchive},
    },
    say,
};

/// Where the chain is. The flags of `verify` describe each field.
pub struct ChainCheck {
    pub node: Option<PathBuf>,
    pub genesis: Option<PathBuf>,
    pub data: Option<PathBuf>,
    pub checkpoint: Option<PathBuf>,
    pub private_key: Option<PathBuf>,
}

#[derive(Debug, Error)]
enum NoLedger {
    #[error("--data {}: there is no such directory; specify a ledger directory, such as \
             network/node0/data/ledger", .0.display())]
    Flag(PathBuf),
    #[error(
        "{} (data_dir in {}) does not exist; start the node once, or specify its ledger with \
         --data",
        ledger.display(), file.display()
    )]
    ByFile { ledger: PathBuf, file: PathBuf },
    #[error(
        "neither {} nor {} exists; specify a node's directory, such as network/node0, or its \
         ledger with --data",
        file.display(), ledger.display()
    )]
    Neither { ledger: PathBuf, file: PathBuf },
}

impl ChainCheck {
    /// Prints one line. A bad chain is a failure that names the first bad height.
    pub fn run(self) -> Result<(), Failure> {
        let scratch = self
            .checkpoint
            .clone()
            .map_or_else(|| Options::default().scratch, ScratchSpace::Checkpoint);
        if let Some(archive) =
            self.data.as_ref().or(self.node.as_ref()).filter(|path| Archive::is_at(path))
        {
            return self.verify_archive(archive, scratch);
        }
        if self.private_key.is_some() {
            return Err(Failure::usage(NoArchive));
        }
        let node = self.node.clone().filter(|_node| self.data.is_none());
        let (genesis, ledger) = self.places()?;
        let genesis = load_genesis(&genesis)?;
        let (lineage, last) = of_its_network(&genesis, &ledger);
        let own = lineage.genesis();
        let summary =
            check::run(scratch, |options| verify_directory_with(&ledger, own, options), failure)?;
        let former = last.map_or_else(String::new, |CertifiedHeader { header, hash, .. }| {
            format!(
                "; a former chain, which the network carried on after block {}, {hash}",
                header.height
            )
        });
        let unchecked = later_recovery(&lineage, summary.head.height);
        writeln!(say::out(), "ok: {summary}{former}{unchecked}")?;
        node.map_or(Ok(()), |node| verify_store(&node, ledger.parent().unwrap_or(&node)))
    }

    fn verify_archive(&self, archive: &Path, scratch: ScratchSpace) -> Result<(), Failure> {
        let key = self.private_key.as_deref().map(RecipientKey::load).transpose()?;
        let source = Source::open(archive)?;
        let given = self.genesis.as_deref().map(load_genesis).transpose()?;
        let genesis = given.as_ref().unwrap_or(source.0.genesis());
        let summary = source.verify(genesis, scratch, failure)?;
        let unchecked = later_recovery(&Lineage::of(genesis), summary.head.height);
        writeln!(say::out(), "ok: {summary}; an archive of network {}{unchecked}", genesis.id())?;
        let documents = documents::verify(&source.0);
        key.map_or(Ok(()), |key| private::verify(archive, &source.0, &key)).and(documents)
    }

    /// The genesis file and the ledger. The node's `config.yaml` is read only if one of the two
    /// flags is missing.
    fn places(self) -> Result<(PathBuf, PathBuf), Failure> {
        let data = self.data.map(given).transpose()?;
        if let (Some(genesis), Some(data)) = (&self.genesis, &data) {
            return Ok((genesis.clone(), data.clone()));
        }
        // clap requires the node if one of the two flags is missing.
        let places = NodePlaces::read(&self.node.unwrap_or_default())?;
        let ledger = data.map_or_else(|| places.ledger(), Ok)?;
        Ok((self.genesis.unwrap_or(places.genesis), ledger))
    }
}

/// The networks by which a ledger is checked: the chain before a restart has its own. For the
/// ledger of a former network, also returns its last block that was carried on.
fn of_its_network<'a>(
    genesis: &'a Genesis,
    ledger: &Path,
) -> (Lineage, Option<&'a CertifiedHeader>) {
    let network = genesis.predecessor.as_ref().and_then(|_| network_of(ledger).ok());
    let (own, last) =
        network.and_then(|network| genesis.of_network(&network)).unwrap_or((genesis, None));
    let lineage = Lineage::of(genesis);
    (if lineage.has_been(&own.id()) { lineage } else { Lineage::of(own) }, last)
}

/// Names a recovery that the verdict does not cover. Only the chain up to it shows that its genesis
/// names the true members.
fn later_recovery(lineage: &Lineage, end: Height) -> String {
    let Some(later) = lineage.recoveries().iter().find(|recovery| recovery.height > end) else {
        return String::new();
    };
    format!("; it ends before the recovery after block {}, which was not checked", later.height)
}

/// The node is running, so nothing was verified. Nothing is known to be wrong with the ledger.
#[derive(Debug, Error)]
#[error("{0}; stop the node, or verify a copy with --data")]
struct InUse(OpenError);

/// A ledger that cannot be opened for another reason may be damaged, so the check has failed.
fn failure(error: VerifyError) -> Failure {
    match error {
        VerifyError::Open(error @ OpenError::Locked(_)) => Failure::usage(InUse(error)),
        VerifyError::Checkpoint { .. } | VerifyError::Scratch { .. } => Failure::usage(error),
        error => Failure::failed(error),
    }
}

fn given(data: PathBuf) -> Result<PathBuf, Failure> {
    if data.is_dir() { Ok(data) } else { Err(Failure::usage(NoLedger::Flag(data))) }
}

/// The settings of a node's file that are needed here. No others are read: a backup may lack the
/// private keys that they name, and another machine may have other ports.
#[derive(Debug, PartialEq, Eq, Deserialize)]
struct NodeKeys {
    genesis: PathBuf,
    data_dir: PathBuf,
}

/// Where a node keeps its genesis and its ledger: as its file says or, without a file, by default.
struct NodePlaces {
    file: PathBuf,
    genesis: PathBuf,
    ledger: PathBuf,
}

/// Much more than a node's file needs. `minidlt_config` has the same limit.
const MAX_FILE_BYTES: usize = 1 << 20;

impl NodePlaces {
    /// `node` is its directory or its file.
    fn read(node: &Path) -> Result<Self, Failure> {
        let file = if node.is_file() { node.to_owned() } else { node.join(NODE_FILE) };
        let text = if file.exists() { read_text(&file, MAX_FILE_BYTES)? } else { String::new() };
        let keys = node_keys(&text).map_err(|error| {
            let what = format!(
                "{error}; correct the YAML, or specify the paths with --genesis and --data"
            );
            ClientError::Content { path: file.clone(), what }
        })?;
        let directory = file.parent().unwrap_or(Path::new(""));
        let genesis = directory.join(keys.genesis);
        let ledger = directory.join(keys.data_dir).join("ledger");
        Ok(Self { genesis, ledger, file })
    }

    fn ledger(&self) -> Result<PathBuf, Failure> {
        if self.ledger.is_dir() {
            return Ok(self.ledger.clone());
        }
        let ledger = self.ledger.clone();
        let file = self.file.clone();
        let known = file.exists();
        Err(Failure::usage(if known {
            NoLedger::ByFile { ledger, file }
        } else {
            NoLedger::Neither { ledger, file }
        }))
    }
}

/// Settings that the file leaves out have the same defaults as in a node that starts.
fn node_keys(text: &str) -> Result<NodeKeys, yaml_serde::Error> {
    let mut keys: Mapping = yaml_serde::from_value(yaml_serde::to_value(Defaults::default())?)?;
    if !text.trim().is_empty() {
        keys.extend(minidlt_config::yaml::from_str::<Mapping>(text)?);
    }
    yaml_serde::from_value(Value::Mapping(keys))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn verify(node: &Path) -> ChainCheck {
        ChainCheck {
            node: Some(node.into()),
            genesis: None,
            data: None,
            checkpoint: None,
            private_key: None,
        }
    }

    #[test]
    fn ledger_to_verify_is_found_without_the_keys_of_the_node() {
        let directory = tempfile::tempdir().unwrap();
        let node = directory.path().join("node0");
        fs::create_dir_all(node.join("disk/ledger")).unwrap();
        let text = "identity: {name: node0, organisation: Org01}\nkey: gone.key\ndata_dir: disk\n\
                    api_listen: nowhere\n";
        fs::write(node.join(NODE_FILE), text).unwrap();
        let expected = (node.join("../genesis.yaml"), node.join("disk/ledger"));
        assert_eq!(verify(&node).places().unwrap(), expected);
        assert_eq!(
            verify(&node.join(NODE_FILE)).places().unwrap(),
            expected,
            "the file does as well"
        );

        let backup = directory.path().join("backup");
        fs::create_dir(&backup).unwrap();
        let genesis = Some(PathBuf::from("g.yaml"));
        let data = Some(backup.clone());
        let with_data = ChainCheck { data: data.clone(), ..verify(&node) };
        assert_eq!(with_data.places().unwrap(), (node.join("../genesis.yaml"), backup.clone()));
        let without_node =
            ChainCheck { node: None, genesis, data, checkpoint: None, private_key: None };
        assert_eq!(without_node.places().unwrap(), (PathBuf::from("g.yaml"), backup));
    }

    #[test]
    fn ledger_to_verify_is_searched_in_the_default_place() {
        let directory = tempfile::tempdir().unwrap();
        let node = directory.path().join("node0");
        let said = |verify: ChainCheck| verify.places().unwrap_err().to_string();
        let neither = said(verify(&node));
        assert!(
            neither.contains("node0/config.yaml") && neither.contains("node0/data/ledger"),
            "{neither}"
        );
        fs::create_dir_all(node.join("data/ledger")).unwrap();
        assert_eq!(verify(&node).places().unwrap().1, node.join("data/ledger"));

        fs::write(node.join(NODE_FILE), "data_dir: disk\n").unwrap();
        let by_file = said(verify(&node));
        assert!(
            by_file.contains("node0/disk/ledger (data_dir in ") && by_file.contains("config.yaml"),
            "{by_file}"
        );
        let flag = said(ChainCheck { data: Some("nowhere".into()), ..verify(&node) });
        assert!(flag.starts_with("--data nowhere: "), "{flag}");
        fs::write(node.join(NODE_FILE), "data_dir: [1]\n").unwrap();
        assert!(said(verify(&node)).contains("config.yaml"));
    }
}
