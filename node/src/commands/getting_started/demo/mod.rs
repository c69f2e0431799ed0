//! `minidlt demo`: runs a whole network on this machine, commits records, and proves one of them by
//! its receipt.
//!
//! | module | holds |
//! |---|---|
//! | [`site`] | where the network is, and what to type to start and to stop it |
//! | [`network`] | the nodes, ports and users of the network that exists, compared with what was asked for |
//! | [`cluster`] | the nodes that this run has started: waits for them, watches them, ends them |
//! | [`process`] | the process of a node that any run has started, found by its `node.pid` |
//! | [`trades`] | the sample data |
//! | [`folder`] | the application: its files and commands |
//!
//! Only one run at a time can start a network. It locks the network's directory until all nodes are
//! started. From then on, another run finds the nodes themselves.

mod cluster;
mod error;
mod folder;
mod network;
mod process;
mod site;
mod trades;

use std::{
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_client::{
    ClientError, Session, block_on,
    proofs::receipts::{Expectation, ReceiptCounts, fetch},
    signer::Signer,
    submission::{Backlog, Options, Source, submit_all},
};
use minidlt_config::{
    load_genesis,
    network::{DEFAULT_BASE_PORT, Local, Network},
    typed,
};
use minidlt_import::{Format, RecordError, Records};
use minidlt_networks::{
    interrupt::{Interrupts, Signal},
    layout::LayoutError,
    nodes::{log_of, name_of},
};
use minidlt_protocol::{crypto::KeyKind, limits::MAX_VALIDATORS, types::Hash, vote::ConsensusMode};
use thiserror::Error;

use self::{
    cluster::Cluster,
    error::DemoError,
    folder::Folder,
    network::{GENESIS_FILE, RequestedNetwork, Users, check_free_for},
    site::Site,
};
use crate::{
    application::Example,
    commands::{
        audit::verify_receipt::verify,
        operation::init::{laid_out, lay_out_new},
        records::submit::outcome::{IDS_KEPT, conclude, print},
    },
    failure::Failure,
    flags::{input::checked, values::Consensus},
    output::write_file,
    progress::Meter,
    say::{self, note},
};

/// Run a local network with sample data
///
/// Creates a network, or reuses the one in --dir with its existing nodes, consensus mode and ports.
/// Each run submits the records again, as trader or else the first user allowed to, and saves one
/// receipt as DIR/receipt.json. Runs until Ctrl-C, then exits with 1 if any records were not
/// committed. To run a second network, use a different --dir and --base-port.
///
/// Each node logs to DIR/nodeI/node.log, and its process id is in DIR/nodeI/node.pid. `demo stop`
/// stops only nodes that demo started, and kills any that are still running after 30 s. If the
/// directory contains only some of the network's nodes, specify how many.
///
/// In a source checkout, `node/launch.sh 4` builds the program and runs this command in the
/// directory `network`. It accepts most of these flags, and submits records only with --data.
#[derive(Debug, clap::Args)]
pub struct Demo {
    /// Number of nodes (1 to 100, one per organisation), or `stop` to stop a detached network
    /// [default: 4, or the size of the existing network]
    #[arg(value_name = "N|stop", value_parser = what)]
    what: Option<What>,
    /// Submit this file instead of the sample trades: .json, .jsonl, .csv, .xlsx or .ods
    #[arg(long, value_name = "FILE", value_parser = data_file)]
    data: Option<PathBuf>,
    /// Run this example instead of the sample trades; its files are written to DIR/NAME
    #[arg(long, value_name = "NAME", conflicts_with_all = ["what", "data"])]
    example: Option<Example>,
    /// Run the application in this folder, and the commands in its commands.yaml; see `minidlt app`
    #[arg(long, value_name = "DIR", conflicts_with_all = ["what", "data", "example"])]
    app: Option<PathBuf>,
    /// Do not submit any records
    #[arg(long, conflicts_with = "data")]
    no_data: bool,
    /// The network directory; created if it does not exist
    #[arg(long, value_name = "DIR", default_value = "minidlt-demo")]
    dir: PathBuf,
    /// Consensus mode of a new network [default: bft]
    #[arg(long, value_name = "MODE")]
    consensus: Option<Consensus>,
    /// Signing key algorithm of a new network: secp256k1, ed25519 or p256 [default: ed25519 for
    /// users, secp256k1 for nodes]
    #[arg(long, value_name = "KIND")]
    keys: Option<KeyKind>,
    /// First port of a new network; each node is assigned ten [default: 3401]
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
    /// Leave the nodes running in the background until `minidlt demo stop`
    #[arg(long)]
    detach: bool,
    /// Name this script in messages, because the user stops the nodes with it, and fetch no receipt
    #[arg(long, value_name = "SCRIPT", hide = true)]
    run_by: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum What {
    Nodes(usize),
    Stop,
}

#[derive(Debug, Error)]
#[error("stop accepts only --dir; see minidlt demo --help")]
struct StopAlone;

const DEFAULT_NODES: usize = 4;
/// How long a transaction may wait for its commit.
const LIFETIME_MILLIS: u64 = 3_600_000;
/// In the network's directory.
const RECEIPT_FILE: &str = "receipt.json";
/// Time for the block after the transaction's, which a receipt needs.
const RECEIPT_PATIENCE: Duration = Duration::from_secs(60);

fn what(text: &str) -> Result<What, String> {
    if text == "stop" {
        return Ok(What::Stop);
    }
    let nodes = text.parse().ok().filter(|nodes| (1..=MAX_VALIDATORS).contains(nodes));
    nodes
        .map(What::Nodes)
        .ok_or_else(|| format!("neither a number of nodes from 1 to {MAX_VALIDATORS} nor stop"))
}

fn data_file(text: &str) -> Result<PathBuf, String> {
    let path = PathBuf::from(text);
    let format = path.extension().and_then(|extension| Format::of_extension(extension.to_str()?));
    format
        .map(|_| path)
        .ok_or_else(|| "its name must end in .json, .jsonl, .csv, .xlsx or .ods".into())
}

/// The name of the input in errors, and its records.
type Input = (String, Records);

impl Demo {
    pub fn run(self) -> Result<(), Failure> {
        if self.what == Some(What::Stop) {
            return self.stop();
        }

        // Reading a pipe may take long, so it happens before signals are caught: Ctrl-C must still
        // end it.
        let input = self.input().inspect_err(|error| {
            if let ClientError::Record(RecordError::Unclear { .. }) = error {
                note(
                    "minidlt submit has flags for this: start the network without the file, then \
                     submit it",
                );
            }
        })?;
        block_on(self.run_network(input))
    }

    fn stop(&self) -> Result<(), Failure> {
        let creates = self.consensus.is_some() || self.keys.is_some() || self.base_port.is_some();
        if creates || self.detach || self.data.is_some() || self.no_data {
            return Err(Failure::usage(StopAlone));
        }
        self.site()?.stop();
        Ok(())
    }

    fn site(&self) -> Result<Site, DemoError> {
        let command = self.run_by.as_deref().unwrap_or("minidlt demo");
        Site::new(&self.dir, command)
            .map_err(|reason| DemoError::File { path: self.dir.clone(), reason })
    }

    fn input(&self) -> Result<Option<Input>, ClientError> {
        Ok(match &self.data {
            _ if self.no_data || self.folder().is_some() => None,
            Some(file) => Some((file.display().to_string(), checked(file)?)),
            None => Some((trades::NAME.to_owned(), trades::open()?)),
        })
    }

    fn folder(&self) -> Option<Folder> {
        self.example.map(Folder::Example).or(self.app.clone().map(Folder::Own))
    }

    fn wish(&self) -> RequestedNetwork {
        let nodes = match self.what {
            Some(What::Nodes(nodes)) => Some(nodes),
            _ => None,
        };
        RequestedNetwork {
            nodes,
            consensus: self.consensus.map(ConsensusMode::from),
            keys: self.keys,
            base_port: self.base_port,
        }
    }

    async fn run_network(&self, input: Option<Input>) -> Result<(), Failure> {
        let mut interrupts = Interrupts::listen()?;
        self.lay_out(&mut interrupts).await?;
        if let Some(folder) = self.folder() {
            folder.hand_out(&self.site()?)?;
        }

        let mut cluster = Cluster::start(self.site()?, &self.wish())?;
        // The error is reported before the nodes are stopped.
        self.show(&mut cluster, input, &mut interrupts).await.map_err(Failure::tell_now)
    }

    /// Lays out the network, unless it exists.
    async fn lay_out(&self, interrupts: &mut Interrupts) -> Result<(), Failure> {
        let is_there = || self.dir.join(GENESIS_FILE).exists();
        if is_there() {
            if let Some(folder) = &self.app {
                note(format_args!(
                    "the network exists, and keeps its definitions; to change them: minidlt app \
                     apply {}",
                    typed(folder)
                ));
            }
            return Ok(());
        }

        let RequestedNetwork { nodes, consensus, keys, base_port } = self.wish();
        let base_port = base_port.unwrap_or(DEFAULT_BASE_PORT);
        let network = match self.folder() {
            Some(folder) => folder.network(consensus, base_port)?,
            None => Network::local(Local {
                nodes: nodes.unwrap_or(DEFAULT_NODES),
                consensus: consensus.unwrap_or(ConsensusMode::Bft),
                base_port,
            })?,
        };
        let network = Network { keys, ..network };

        check_free_for(&network)?;
        match lay_out_new(network, &self.dir, interrupts).await {
            Ok(genesis) => laid_out(&genesis, &fs::canonicalize(&self.dir)?).lines().for_each(note),
            // Another run was faster, and is starting the network now.
            Err(LayoutError::Exists(_)) if is_there() => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Waits until the nodes are ready, prints their addresses, and submits the records or runs the
    /// application's commands. Then detaches, or watches the nodes until interrupted.
    async fn show(
        &self,
        cluster: &mut Cluster,
        input: Option<Input>,
        interrupts: &mut Interrupts,
    ) -> Result<(), Failure> {
        interrupts.until_interrupted(cluster.ready()).await??;
        note(format_args!("{} nodes are ready", cluster.places.len()));

        let users = Users::of(&cluster.site)?;
        let printed = self.print_places(cluster, &users);
        // Detached nodes keep running, even if their addresses cannot be printed.
        if !self.detach {
            printed?;
        }

        let shortfall = match (input, self.folder()) {
            (Some(input), _) => self.submit(&cluster.site, input, interrupts).await?,
            (None, Some(folder)) if !self.no_data => interrupts
                .until_interrupted(folder.run(&cluster.site))
                .await?
                .err()
                .map(Failure::tell_now),
            (None, _) => None,
        };
        interrupts.until_interrupted(print_links(&users)).await?;

        if self.detach {
            cluster.leave();
            writeln!(say::out(), "left running; stop with: {}", cluster.site.stop_command())?;
            return shortfall.map_or(Ok(()), Err);
        }

        if let Some(failure) = &shortfall {
            let code = failure.code();
            let what = if self.run_by.is_some() {
                "not all records were committed"
            } else {
                "not all steps were completed"
            };
            note(format_args!("{what} (exit code {code}); the nodes are still running"));
        }

        writeln!(say::out(), "running; Ctrl-C stops all nodes")?;
        Err(match interrupts.until_interrupted(cluster.watch()).await {
            Ok(error) => error.into(),
            // Ctrl-C is the normal end here, so an earlier failure decides the exit code.
            Err(Signal::Interrupt) => shortfall.unwrap_or_else(|| Signal::Interrupt.into()),
            Err(signal) => signal.into(),
        })
    }

    /// Prints the URL and log file of each node, and sample commands that query a node's status.
    fn print_places(&self, cluster: &Cluster, users: &Users) -> io::Result<()> {
        let site = &cluster.site;
        let mut out = say::out();
        for place in &cluster.places {
            let name = name_of(&place.directory);
            let log = log_of(&place.directory);
            writeln!(out, "{name}  {}  log {}", place.url(), log.display())?;
        }

        let Some(first) = cluster.places.first() else { return Ok(()) };
        let admin = users.admin.as_ref();
        let submitter = users.submitter.as_ref();
        if let Some(user) = admin.or(submitter) {
            let ca = typed(&site.directory.join("ca.crt"));
            let [certificate, key] = ["tls.crt", "tls.key"].map(|name| typed(&user.join(name)));
            let url = typed(Path::new(&format!("{}/v1/status", first.url())));
            writeln!(out, "try:  curl --cacert {ca} --cert {certificate} --key {key} {url}")?;
        }
        if let Some(user) = submitter.or(admin).filter(|_| self.run_by.is_none()) {
            writeln!(out, "or:   minidlt status --as {}", typed(user))?;
        }
        Ok(())
    }

    /// Submits the records, and proves one that was committed. A failure is reported and returned
    /// as `Some`, because the nodes keep running.
    async fn submit(
        &self,
        site: &Site,
        input: Input,
        interrupts: &mut Interrupts,
    ) -> Result<Option<Failure>, Failure> {
        if self.run_by.is_none() {
            let columns = "height, hash, transactions, who proposed it, when";
            note(format_args!("submitting {}; each line is a block: {columns}", input.0));
        }
        let outcome = match commit(site, input, interrupts).await {
            Ok(Some(id)) if self.run_by.is_none() => {
                interrupts.until_interrupted(prove(site, &id)).await?
            }
            committed => committed.map(drop),
        };
        match outcome {
            Ok(()) => Ok(None),
            Err(failure) if failure.is_interruption() => Err(failure),
            Err(failure) => Ok(Some(failure.tell_now())),
        }
    }
}

/// Prints links that open the console. They come last, where people look.
async fn print_links(users: &Users) {
    let admin = users.admin.iter().filter(|admin| Some(*admin) != users.submitter.as_ref());
    for user in users.submitter.iter().chain(admin) {
        let link = async {
            let session = Session::open(user, None, &[], say::notices())?;
            Ok::<_, ClientError>((session.user.identity.clone(), session.console_link(true).await?))
        };
        match link.await {
            // If nobody reads the output, the next write fails, too.
            Ok((who, link)) => drop(writeln!(say::out(), "open the console as {who}:  {link}")),
            Err(error) => return note(format_args!("no link to the console: {error}")),
        }
    }
    note("each link works once; minidlt console --as USER prints another");
}

fn submitter(site: &Site) -> Result<Session, Failure> {
    let directory =
        Users::of(site)?.submitter.ok_or_else(|| DemoError::NoSubmitter(site.clone()))?;
    Ok(Session::open(&directory, None, &[], say::notices())?)
}

/// Commits all records, and shows each block. Returns the id of one of their transactions.
async fn commit(
    site: &Site,
    (file, records): Input,
    interrupts: &mut Interrupts,
) -> Result<Option<Hash>, Failure> {
    let session = submitter(site)?;
    let (_, status) = interrupts.until_interrupted(session.first_alive()).await??;

    let signer = Signer::new(&session.user, LIFETIME_MILLIS)?;
    let source = Source {
        records,
        journal: None,
        left: Backlog::default(),
        hider: None,
        signer,
        records_per_transaction: 1,
        record_type: None,
        private: None,
        documents: vec![],
        file,
    };

    let options = Options { wait: true, blocks: true, keep_ids: IDS_KEPT, attachments: &[] };
    let nodes = session.nodes;
    let mut progress = Meter::new("records");
    let outcome =
        submit_all(nodes, status.height, source.start(), options, interrupts.next(), &mut progress)
            .await;

    let id = outcome.ids.first().copied();
    // If nobody reads the output, the next write fails, too.
    let _unread = print(&outcome);
    conclude(outcome, interrupts.last(), options.wait, ReceiptCounts::default())?;
    Ok(id)
}

/// Fetches a receipt, and verifies it with only the genesis file, as anybody can who has both
/// files.
async fn prove(site: &Site, id: &Hash) -> Result<(), Failure> {
    let session = submitter(site)?;
    let (node, _) = session.first_alive().await?;
    let text =
        fetch(&node, id, &session.user.genesis, Expectation::Committed, RECEIPT_PATIENCE).await?;

    let [receipt, genesis] = [RECEIPT_FILE, GENESIS_FILE].map(|file| site.directory.join(file));
    write_file(&receipt, &text)?;
    let proven = verify(&receipt, &load_genesis(&genesis)?, false).map_err(Failure::failed)?;
    writeln!(say::out(), "receipt verified offline: {proven}; it is {}", receipt.display())?;
    Ok(())
}
