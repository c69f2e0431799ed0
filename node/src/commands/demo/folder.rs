//! The examples. Each is a folder of `node/samples` with a network, record types, sheets, and the commands that load
//! them. The files are part of the program, and the user gets a copy.

use std::{
    env, fs,
    io::{self, Write as _},
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use actix_rt::{task::spawn_blocking, time::sleep};
use minidlt_client::Session;
use minidlt_config::{Administrators, load_genesis, network::Network, typed};
use minidlt_networks::nodes::READY_WITHIN;
use minidlt_protocol::{types::Height, vote::ConsensusMode};
use minidlt_wire::PeerState;

use super::{error::DemoError, network::GENESIS_FILE, site::Site};
use crate::{failure::Failure, say};

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Example {
    /// A farm, a mill, a bakery and a shop, with lots and shipments
    Food,
    /// A supplier, a buyer, two banks and a registry, with private invoices that are financed only once
    Invoices,
    /// A depository, a regulator and seven firms, who match and settle the sample trades in private
    Securities,
    /// The food chain with balances: nobody ships, mills or delivers more than they have
    MassBalance,
    /// Three companies and a clearing centre, with credit limits, freezes, value dates and netting in private
    Clearing,
}

pub struct Folder {
    /// Also the name of its network.
    name: &'static str,
    commands: &'static str,
    files: &'static [(&'static str, &'static str)],
}

/// `commands.yaml`. Each command has a user, a label, and arguments that are split at spaces.
#[derive(serde::Deserialize)]
struct Commands {
    run: Vec<[String; 3]>,
    /// The key of a record that is meant to stay unsettled. A command that lists it may exit with 1.
    shortfall: Option<String>,
    suggest: Vec<[String; 3]>,
}

macro_rules! folder {
    ($name:literal: $($file:literal),+) => {
        Folder {
            name: $name,
            commands: include_str!(concat!("../../../samples/", $name, "/commands.yaml")),
            files: &[$(($file, include_str!(concat!("../../../samples/", $name, "/", $file)))),+],
        }
    };
}

impl Example {
    pub fn folder(self) -> Folder {
        match self {
            Self::Food => folder!("food": "network.yaml", "lot.yaml", "shipment.yaml", "shipment.schema.json",
                "farm-lots.csv", "farm-lots-week-2.csv", "farm-shipments.csv", "mill-lots.csv", "mill-shipments.csv",
                "bakery-lots.csv", "bakery-shipments.csv"),
            Self::Invoices => folder!("invoices": "network.yaml", "order.yaml", "invoice.yaml", "en16931.yaml",
                "ordered.yaml", "claims.yaml", "delivery.yaml", "financing.yaml", "orders.csv", "deliveries.csv",
                "invoices.csv", "approvals.csv", "payments.csv", "offers.csv", "wrong-total.csv"),
            Self::Securities => folder!("securities": "network.yaml", "shares.yaml", "cash.yaml", "issue.yaml",
                "deposit.yaml", "trade.yaml", "issues.csv", "deposits.csv", "top-up.csv", "baltic.csv", "fjord.csv",
                "harbour.csv", "larkspur.csv", "meridian.csv", "northwind.csv", "quayside.csv"),
            Self::MassBalance => folder!("mass-balance": "network.yaml", "stock.yaml", "ordered.yaml", "lot.yaml",
                "shipment.yaml", "order.yaml", "delivery.yaml", "harvest.csv", "farm-shipments.csv", "milling.csv",
                "mill-shipments.csv", "baking.csv", "orders.csv", "deliveries.csv"),
            Self::Clearing => folder!("clearing": "network.yaml", "clearing.yaml", "notice.yaml", "charge.yaml",
                "limits.csv", "freeze.csv", "levy.csv", "alder.csv", "birch.csv", "cedar.csv", "late.csv"),
        }
    }
}

impl Folder {
    /// The network, as `minidlt init --network` reads it from the files.
    pub fn network(&self, consensus: Option<ConsensusMode>, base_port: u16) -> Result<Network, Failure> {
        // The network's directory must be empty until it is laid out.
        let directory = tempfile::tempdir()?;
        self.write_files(directory.path())?;
        let network = Network::load(&directory.path().join("network.yaml"), consensus, base_port)?;
        Ok(Network { administrators: Administrators::All, ..network })
    }

    /// Gives the user the files, if the network is that of the example.
    pub fn hand_out(&self, site: &Site) -> Result<(), DemoError> {
        if load_genesis(&site.directory.join(GENESIS_FILE))?.network.as_str() != self.name {
            return Err(DemoError::OtherExample(site.clone()));
        }
        self.write_files(&site.directory.join(self.name))
    }

    /// Files that are there stay: the user may have edited them.
    fn write_files(&self, directory: &Path) -> Result<(), DemoError> {
        let mut missing = self.files.iter().filter(|(name, _)| !directory.join(name).exists());
        fs::create_dir_all(directory)
            .and_then(|()| missing.try_for_each(|(name, text)| fs::write(directory.join(name), text)))
            .map_err(|reason| DemoError::File { path: directory.into(), reason })
    }

    /// Runs the commands, and prints the last line of each.
    pub async fn run(&self, site: &Site) -> Result<(), Failure> {
        let (users, files) = (site.directory.join("users"), site.directory.join(self.name));
        let commands: Commands = yaml_serde::from_str(self.commands).map_err(Failure::failed)?;
        let (mut reached, mut first_height) = (Height::GENESIS, None);
        for [user, label, arguments] in commands.run {
            let session = Session::open(&users.join(&user), None, &[], say::notices())?;
            let is_repeated = *first_height.get_or_insert(catch_up(site, &session, reached).await?) > Height::GENESIS;
            let what = format!("{} {label}", session.user.identity);
            match execute(&arguments, &users.join(&user), &files).await? {
                (Some(0), output) => writeln!(say::out(), "{what}: {}", output.lines().last().unwrap_or_default())?,
                (Some(1), output) if commands.shortfall.as_ref().is_some_and(|key| output.contains(key)) => {
                    writeln!(say::lines(), "{what}:\n  {}", output.trim_end().replace('\n', "\n  "))?;
                }
                (Some(2), _) if is_repeated => say::note(format_args!("{what}: skipped; it no longer fits the ledger")),
                (_, output) => {
                    output.lines().for_each(say::note);
                    return Err(DemoError::Command { arguments, user, directory: files }.into());
                }
            }
            reached = session.first_alive().await?.1.height;
        }
        writeln!(say::out(), "the types and sheets are in {}", files.display())?;
        for [user, label, arguments] in commands.suggest {
            writeln!(say::out(), "{label}:  minidlt {arguments} --as {}", typed(&users.join(user)))?;
        }
        Ok(())
    }
}

/// Waits until the user's node has this block and is connected to the site's others, which private records need.
/// Returns its height. After a timeout, the next command reports what is missing.
async fn catch_up(site: &Site, session: &Session, height: Height) -> Result<Height, Failure> {
    let began = Instant::now();
    loop {
        let (_, status) = session.first_alive().await?;
        let mut peers = status.peers.iter().filter(|peer| site.directory.join(peer.identity.name.as_str()).is_dir());
        let is_ready = status.height >= height && peers.all(|peer| peer.state == PeerState::Connected);
        if is_ready || began.elapsed() > READY_WITHIN {
            return Ok(status.height);
        }
        sleep(Duration::from_millis(20)).await;
    }
}

/// Runs this program. Returns its exit code and all its output.
async fn execute(arguments: &str, user: &Path, directory: &Path) -> io::Result<(Option<i32>, String)> {
    let ((reader, writer), mut command) = (io::pipe()?, Command::new(env::current_exe()?));
    command.args(arguments.split(' ')).arg("--as").arg(user).current_dir(directory).stdin(Stdio::null());
    let mut child = KillOnDrop(command.stdout(writer.try_clone()?).stderr(writer).spawn()?);
    // It holds the pipe open.
    drop(command);
    let output = spawn_blocking(move || io::read_to_string(reader)).await??;
    Ok((child.0.wait()?.code(), output))
}

/// A signal that ends the demo must end its command, too.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ended_already = self.0.kill().and_then(|()| self.0.wait());
    }
}
