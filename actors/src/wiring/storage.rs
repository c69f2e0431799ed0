//! What a node opens before it starts any actor: the ledger, its ports and the index.

use std::{
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    sync::Arc,
};

use log::warn;
use minidlt_config::{PrivateLimits, WrappingKeys};
use minidlt_protocol::{
    genesis::Genesis,
    membership::MembershipProof,
    types::{Hash, Identity, RulesVersion, Timestamp},
};
use minidlt_services::{clock, members::Members, metrics::Metrics, proposals::Inbox};
use minidlt_storage::{
    fatal,
    index::{self, Index, Indexer, PrivateIndexer},
    ledger::{self, Writer},
    proposals::ProposalStore,
    restore,
};

use super::{Node, StartError};
use crate::{custody::VaultSettings, listen::listen};

pub struct Settings {
    pub me: Identity,
    pub network: Hash,
    pub genesis: Arc<Genesis>,
    /// A proof of newer members, for a node whose ledger knows only former ones.
    pub introduction: Option<MembershipProof>,
    pub data_dir: PathBuf,
    /// The fields of records for which an index is kept.
    pub indexes: Vec<String>,
    pub private: PrivateLimits,
    pub wrapping: WrappingKeys,
    pub ports: Ports<SocketAddr>,
}

/// The addresses on which a node listens, or the sockets there.
pub struct Ports<T> {
    pub api: T,
    pub peers: T,
    pub health: T,
    pub sign_in: Option<T>,
}

pub struct Storage {
    pub writer: Writer,
    pub index: Index,
    /// Not started yet.
    pub follower: Indexer,
    pub private_indexer: PrivateIndexer,
    pub ports: Ports<TcpListener>,
}

/// Opens the node's stores and binds its ports. The ledger comes first, because its lock shows
/// whether another process runs this node.
pub fn open(settings: Settings) -> Result<(Node, Storage), StartError> {
    let Settings {
        me,
        network,
        genesis,
        introduction,
        data_dir,
        indexes,
        private,
        wrapping,
        ports,
    } = settings;

    let metrics = Arc::new(Metrics::new());
    let (writer, reader) = ledger::open(ledger::Settings {
        directory: data_dir.join(restore::LEDGER),
        genesis: genesis.clone(),
        node: me.clone(),
        contracts: Some(data_dir.join("contracts")),
        observer: metrics.clone(),
    })?;

    let bind =
        |key, address| listen(address).map_err(|reason| StartError::port(key, address, reason));
    let ports = Ports {
        api: bind("api_listen", ports.api)?,
        peers: bind("peers_listen", ports.peers)?,
        health: bind("health_listen", ports.health)?,
        sign_in: ports.sign_in.map(|address| bind("sign_in.address", address)).transpose()?,
    };

    let members = Members::of(&reader);
    let (known_height, known_registry) = members.newest();
    // Use the introduction only if it is newer than the known members. An older proof adds nothing,
    // and the ledger may have forgotten the validators that signed it.
    if let Some(introduction) = introduction.filter(|one| one.header.header.height > known_height) {
        // So far, the proof was checked only against the genesis. Check it again, because the
        // ledger may know newer validators.
        members.introduce(&introduction.verify(&network, &known_registry)?);
    }

    let index_settings =
        index::Settings { directory: data_dir.join(index::DIRECTORY), fields: indexes };
    let (index, follower) =
        index::open(&index_settings, Arc::new(reader.clone()), metrics.clone())?;

    let vault = VaultSettings {
        data_dir: data_dir.clone(),
        organisation: me.organisation.clone(),
        limits: private,
        wrapping: wrapping.clone(),
    };
    let vault = vault.open(&reader)?;
    let private_indexer =
        PrivateIndexer::start(vault.clone(), reader.clone()).map_err(StartError::Indexer)?;

    let inbox = Arc::new(Inbox {
        me: me.clone(),
        network,
        members: members.clone(),
        store: ProposalStore::open(
            &data_dir,
            &network,
            &reader.registry(),
            clock::now(),
            &wrapping,
        )?
        .into(),
        vault: vault.clone(),
        ledger: Arc::new(reader.clone()),
    });

    // Forget proposals whose private content is gone before other nodes announce theirs, so that
    // pending ones are fetched again. At time zero, no private record counts as expired.
    inbox.local().forget_orphans(Timestamp::default()).unwrap_or_else(|error| fatal::stop(error));

    let rules = reader.registry().rules;
    if rules.is_retired() {
        warn!(
            "as of block {}, this ledger is under version {rules} of the rules, and takes no \
             records. Unless the network has newer ones already, follow operate/earlier-rules.md \
             in the manual, and run: minidlt rules adopt {} --propose",
            reader.head().height,
            RulesVersion::LATEST
        );
    }

    let node = Node { me, network, genesis, data_dir, reader, vault, inbox, members, metrics };
    Ok((node, Storage { writer, index, follower, private_indexer, ports }))
}
