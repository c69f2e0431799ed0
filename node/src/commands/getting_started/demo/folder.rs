//! The application that a demo starts: an example or a user's folder, with the commands that load
//! its sheets.

use std::{
    env,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use actix_rt::{task::spawn_blocking, time::sleep};
use minidlt_application::{NETWORK_FILE, examples};
use minidlt_client::Session;
use minidlt_config::{
    ConfigError, Problem, load_genesis,
    network::{DEFAULT_BASE_PORT, Network, NetworkFile},
    read_file, typed, yaml,
};
use minidlt_networks::nodes::READY_WITHIN;
use minidlt_protocol::{types::Height, vote::ConsensusMode};
use minidlt_wire::PeerState;

use super::{error::DemoError, network::GENESIS_FILE, site::Site};
use crate::{
    application::{Example, first_registry},
    failure::Failure,
    say,
};

const COMMANDS_FILE: &str = "commands.yaml";

pub enum Folder {
    /// The user gets a copy, in the network's directory.
    Example(Example),
    Own(PathBuf),
}

/// Each command has a user, a label, and arguments that are split at spaces.
#[derive(Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Commands {
    run: Vec<[String; 3]>,
    /// The key of a record that is meant to stay unsettled. A command that lists it may exit
    /// with 1.
    shortfall: Option<String>,
    suggest: Vec<[String; 3]>,
}

impl Commands {
    fn read(folder: &Path) -> Result<Self, ConfigError> {
        let path = folder.join(COMMANDS_FILE);
        if !path.exists() {
            return Ok(Self::default());
        }
        yaml::from_str(&read_file(&path)?)
            .map_err(|error| ConfigError::file(path, Problem::Syntax(error.to_string())))
    }
}

impl Folder {
    /// The network, as `minidlt init --network` reads it from the files.
    pub fn network(
        &self,
        consensus: Option<ConsensusMode>,
        base_port: u16,
    ) -> Result<Network, Failure> {
        // The network's directory must be empty until it is laid out.
        let temporary = tempfile::tempdir()?;
        let folder = self.unpack(temporary.path())?;
        first_registry(&folder)?;
        Commands::read(&folder)?;
        Ok(Network::load(&folder.join(NETWORK_FILE), consensus, base_port)?)
    }

    /// Gives the user an example's files, if the network is that of this folder.
    pub fn hand_out(&self, site: &Site) -> Result<(), Failure> {
        let genesis = load_genesis(&site.directory.join(GENESIS_FILE))?;
        // Its types may be half edited, and an existing network does not need them.
        let temporary = tempfile::tempdir()?;
        let path = self.unpack(temporary.path())?.join(NETWORK_FILE);
        let own =
            NetworkFile::parse(&path, &read_file(&path)?)?.members(&path, DEFAULT_BASE_PORT)?;
        let shares_member =
            genesis.organisations.iter().any(|member| own.organisations.contains(&member.name));
        if genesis.network != own.name || !shares_member {
            return Err(DemoError::OtherExample(site.clone()).into());
        }
        self.unpack(&site.directory)?;
        Ok(())
    }

    /// Returns where its files are. Those of an example are written below this directory.
    fn unpack(&self, directory: &Path) -> Result<PathBuf, DemoError> {
        let name = match self {
            Self::Example(example) => example.name(),
            Self::Own(path) => return Ok(path.clone()),
        };
        let path = directory.join(&name);
        examples::files(&name)
            .write_missing(&path)
            .map_err(|reason| DemoError::File { path: path.clone(), reason })?;
        Ok(path)
    }

    /// Runs the commands, and prints the last line of each.
    pub async fn run(&self, site: &Site) -> Result<(), Failure> {
        let users = site.directory.join("users");
        let files = self.unpack(&site.directory)?;
        let commands = Commands::read(&files)?;
        let mut reached = Height::GENESIS;
        let mut first_height = None;
        for [user, label, arguments] in commands.run {
            let session = Session::open(&users.join(&user), None, &[], say::notices())?;
            let is_repeated = *first_height.get_or_insert(catch_up(site, &session, reached).await?)
                > Height::GENESIS;
            let what = format!("{} {label}", session.user.identity);
            match execute(&arguments, &users.join(&user), &files).await? {
                (Some(0), output) => {
                    writeln!(say::out(), "{what}: {}", output.lines().last().unwrap_or_default())?
                }
                (Some(1), output)
                    if commands.shortfall.as_ref().is_some_and(|key| output.contains(key)) =>
                {
                    writeln!(
                        say::lines(),
                        "{what}:\n  {}",
                        output.trim_end().replace('\n', "\n  ")
                    )?;
                }
                (Some(2), _) if is_repeated => {
                    say::note(format_args!("{what}: skipped; it no longer fits the ledger"))
                }
                (_, output) => {
                    output.lines().for_each(say::note);
                    return Err(DemoError::Command { arguments, user, directory: files }.into());
                }
            }
            reached = session.first_alive().await?.1.height;
        }
        writeln!(say::out(), "the types and sheets are in {}", files.display())?;
        for [user, label, arguments] in commands.suggest {
            writeln!(
                say::out(),
                "{label}:  minidlt {arguments} --as {}",
                typed(&users.join(user))
            )?;
        }
        Ok(())
    }
}

/// Waits until the user's node has this block and is connected to the site's others, which private
/// records need. Returns its height. After a timeout, the next command reports what is missing.
async fn catch_up(site: &Site, session: &Session, height: Height) -> Result<Height, Failure> {
    let began = Instant::now();
    loop {
        let (_, status) = session.first_alive().await?;
        let mut peers = status
            .peers
            .iter()
            .filter(|peer| site.directory.join(peer.identity.name.as_str()).is_dir());
        let is_ready =
            status.height >= height && peers.all(|peer| peer.state == PeerState::Connected);
        if is_ready || began.elapsed() > READY_WITHIN {
            return Ok(status.height);
        }
        sleep(Duration::from_millis(20)).await;
    }
}

/// Runs this program. Returns its exit code and all its output.
async fn execute(
    arguments: &str,
    user: &Path,
    directory: &Path,
) -> io::Result<(Option<i32>, String)> {
    let (reader, writer) = io::pipe()?;
    let mut command = Command::new(env::current_exe()?);
    command
        .args(arguments.split(' '))
        .arg("--as")
        .arg(user)
        .current_dir(directory)
        .stdin(Stdio::null());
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
