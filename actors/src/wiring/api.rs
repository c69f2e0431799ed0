//! What answers the users: the API, the index that its queries need, and the health server.

use std::{fs, net::TcpListener, num::NonZeroUsize, path::PathBuf, sync::Arc};

use minidlt_api::{
    self as api, Api, BadBlock, ConsoleFiles, MempoolRecipients, NameLinks, ProposalLinks,
    SignInAddress, Verification,
    health::{self, Health, HealthServer, Reach},
    readiness::Readiness,
};
use minidlt_config::{Administrators, Endorse, Limits, PrivateReading, SignIn};
use minidlt_services::{logins::LoginStore, tls::Live};
use minidlt_storage::{
    index::{Index, Indexer, IndexerHandle},
    ledger::{
        reader::{ReadError, Reader},
        verify::{self, ScratchSpace, VerifyError},
    },
};
use openssl::ssl::SslAcceptorBuilder;
use tokio::sync::Notify;

use super::{Node, StartError, blocks::Blocks, network::Network};

pub struct Settings {
    pub socket: TcpListener,
    pub health_socket: TcpListener,
    pub health_public: bool,
    pub tls: Arc<Live>,
    pub acceptor: SslAcceptorBuilder,
    pub index: Index,
    pub follower: Indexer,
    pub administrators: Administrators,
    pub private: PrivateReading,
    pub endorse: Endorse,
    pub limits: Limits,
    pub origins: Vec<String>,
    pub display_names: NameLinks,
    pub console: ConsoleFiles,
    pub logins: Arc<LoginStore>,
    pub sign_in: Option<(SignIn, TcpListener)>,
}

pub struct Servers {
    pub server: api::Server,
    pub health: HealthServer,
    pub index: IndexerHandle,
    pub readiness: Readiness,
    /// Notified when an administrator asks the node to stop.
    pub stop: Arc<Notify>,
}

pub fn start(
    node: &Node,
    network: &Network,
    blocks: &Blocks,
    settings: Settings,
) -> Result<Servers, StartError> {
    let Settings {
        socket,
        health_socket,
        health_public,
        tls,
        acceptor,
        index,
        follower,
        administrators,
        private,
        endorse,
        limits,
        origins,
        display_names,
        console,
        logins,
        sign_in,
    } = settings;
    let stop = Arc::new(Notify::new());
    let api = Api {
        ledger: Arc::new(node.reader.clone()),
        vault: node.vault.clone(),
        administrators,
        private,
        endorse,
        index,
        members: node.members.clone(),
        tls: tls.clone(),
        genesis: node.genesis.clone(),
        me: node.me.clone(),
        mempool: MempoolRecipients {
            submit: blocks.mempool.clone().recipient(),
            find: blocks.mempool.clone().recipient(),
            status: blocks.mempool.clone().recipient(),
        },
        endorsement: blocks.endorsement.clone().recipient(),
        proposals: ProposalLinks {
            inbox: node.inbox.clone(),
            propose: blocks.proposals.clone().recipient(),
        },
        consensus: blocks.consensus.clone().recipient(),
        peers: network.listener.clone().recipient(),
        sync: blocks.sync.clone().recipient(),
        poll: blocks.sync.clone().recipient(),
        progress: blocks.progress.clone(),
        currency: blocks.currency.clone(),
        activity: node.data_dir.join("activity.json"),
        backups: node.data_dir.join("backups"),
        signer: network.signer.clone().recipient(),
        stop: stop.clone(),
        verify: verify_all(node.reader.clone(), node.data_dir.join(".verify")),
        metrics: node.metrics.clone(),
        limits: api::Limits::chosen(limits.requests, limits.subscribers),
        origins,
        display_names,
        console,
    };
    let signer = network.signer.clone().recipient();
    let mail = sign_in.as_ref().and_then(|(settings, _)| settings.mail.clone());
    let mailer = mail.map(|settings| api::Mailer::open(&settings, &node.data_dir)).transpose();
    let mailer = mailer.map_err(|error| StartError::Serve("mail", error))?;
    let sign_in = sign_in.map(|(settings, listener)| SignInAddress {
        settings,
        listener,
        logins,
        signer,
        mailer,
    });
    let server = api::start(api, socket, acceptor, sign_in)
        .map_err(|error| StartError::Serve("the API", error))?;
    let index = follower.start().map_err(StartError::Indexer)?;
    let readiness = Readiness {
        members: node.members.clone(),
        me: node.me.clone(),
        tls,
        peers: network.listener.clone().recipient(),
        sync: blocks.sync.clone().recipient(),
        consensus: blocks.consensus.clone().recipient(),
    };
    let health = Health { readiness: readiness.clone(), metrics: node.metrics.clone() };
    let health = health::start_for(Reach::of(health_public), health, health_socket)
        .map_err(|error| StartError::Serve("health", error))?;
    Ok(Servers { server, health, index, readiness, stop })
}

/// The check takes half of the cores, so that the node goes on working.
fn verify_all(reader: Reader, scratch: PathBuf) -> api::VerifyChain {
    // Left if the node ended during a check.
    let _usually_none = fs::remove_dir_all(&scratch);
    Arc::new(move || {
        let height = reader.head().height;
        let all = verify::Options::default();
        let threads = NonZeroUsize::new(all.threads.get() / 2).unwrap_or(NonZeroUsize::MIN);
        let options =
            verify::Options { threads, scratch: ScratchSpace::Temporary(scratch.clone()), ..all };
        let first_bad = match verify::verify_with(&reader, &options) {
            Ok(_) => None,
            Err(VerifyError::Bad(bad)) => Some(BadBlock { height: bad.height, reason: bad.what }),
            Err(error) => return Err(ReadError(error.to_string())),
        };
        Ok(Verification { ok: first_bad.is_none(), height, first_bad })
    })
}
