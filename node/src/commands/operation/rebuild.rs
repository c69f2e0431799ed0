//! `minidlt rebuild`: the whole procedure for a lost or replaced disk. Each step is the command that
//! an operator would type, so any of them can be repeated by hand.

use std::{
    collections::BTreeSet,
    env,
    ffi::OsStr,
    fs,
    io::{self, Write as _},
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use minidlt_actors::{logins::LoginStore, restore::LEDGER, store::is_in_use};
use minidlt_client::{ClientError, NodeClient, Progress as _, block_on, time::now};
use minidlt_config::{Flags, RecipientKey, Settings, typed};
use minidlt_networks::nodes::{CtrlC, Node};
use minidlt_protocol::types::Height;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use thiserror::Error;

use crate::{
    failure::Failure,
    flags::connect::ConnectNode,
    from_archive::{Source, private::PrivateBackup},
    progress::PacedMeter,
    say,
};

/// Limit: how long a node may take to stop, or show no progress in catching up.
const PATIENCE: Duration = Duration::from_secs(120);
const ASK_EVERY: Duration = Duration::from_millis(200);
/// The directories with a node's former files begin so.
const REPLACED: &str = "replaced-";

/// Rebuild a node whose disk is lost or damaged
///
/// If the node still runs, this first updates the archive, checks that each private record has
/// another copy, and stops the node. It then sets the old files aside, restores the archive, runs
/// the node until it has fetched the rest, and checks that nothing is missing. It deletes nothing,
/// and leaves the node stopped. Run it as the node's system user, with an admin of its organisation.
#[derive(Debug, clap::Args)]
pub struct Rebuild {
    /// The node's directory, with its keys and settings
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Restore this archive first [default: fetch everything from the other nodes]
    #[arg(long, value_name = "ARCHIVE")]
    from: Option<PathBuf>,
    /// The key of the archive's private records; its certificate lies beside it, as .crt
    #[arg(long, value_name = "FILE", requires = "from")]
    private_key: Option<PathBuf>,
    #[command(flatten)]
    connect: ConnectNode,
}

#[derive(Debug, Error)]
enum Obstacle {
    #[error("{0}; the rebuild ends here")]
    Step(&'static str),
    #[error("the node does not stop; stop it yourself, and run this again")]
    StillRunning,
    #[error(
        "the node had {former} blocks, and has only {height} now; keep the old files, and start the \
         other nodes or name a newer archive"
    )]
    Shorter { former: Height, height: Height },
    #[error("the node has ended ({how}); see {}", log.display())]
    Ended { how: String, log: PathBuf },
    #[error(
        "the node makes no progress: {0}. Start the other nodes, and then this one as usual; if all \
         nodes are lost, see operate/recovery.md in the manual"
    )]
    Stalled(String),
}

/// The node while this command runs it.
struct TrialRun(Node);

impl Drop for TrialRun {
    fn drop(&mut self) {
        if self.0.end().is_none() {
            let _has_ended =
                kill(Pid::from_raw(self.0.process.id().cast_signed()), Signal::SIGTERM);
            let _reaped = self.0.process.wait();
        }
    }
}

impl Rebuild {
    pub fn run(self) -> Result<(), Failure> {
        let node = minidlt_config::load(&self.directory, Flags::default())?;
        self.check_arguments()?;

        let mut former_height = None;
        if is_in_use(&node.data_dir.join(LEDGER)) {
            say::note("step 1 of 5: checking that the running node has no only copies");
            let url = block_on(async { self.find(&node).await.map(|it| it.url().to_string()) })?;
            self.check_copies(&url)?;
            former_height = Some(self.height(&node)?);
            self.stop(&node)?;
        }

        say::note("step 2 of 5: setting the old files aside");
        let replaced = set_aside(&node.data_dir)?;
        if let Some(replaced) = &replaced {
            say::note(format_args!("they are in {}", replaced.display()));
        }

        if let Some(archive) = &self.from {
            say::note("step 3 of 5: restoring the archive");
            let mut restore = program(["restore"])?;
            restore.arg(&self.directory).arg("--from").arg(archive).stdout(Stdio::null());
            restore.args(flag("--private-key", &self.private_key));
            step(&mut restore, "the archive was not restored")?;
        }

        say::note("step 4 of 5: running the node until it has fetched the rest");
        let started =
            Node::start(None, &self.directory, node.health_listen, [], CtrlC::ReachesNodes);
        let mut trial = TrialRun(started.map_err(Failure::failed)?);
        let url = self.await_recovery(&node, &mut trial.0)?;

        say::note("step 5 of 5: checking that nothing is missing");
        let height = self.height(&node)?;
        if let Some(former) = former_height.filter(|former| *former > height) {
            return Err(Failure::failed(Obstacle::Shorter { former, height }));
        }
        let mut missing = self.as_admin(["private", "missing"], &url)?;
        step(&mut missing, "private records are missing, so keep the old files; the node can run")?;
        drop(trial);

        writeln!(say::out(), "rebuilt {}; start it as usual:", node.identity)?;
        writeln!(say::out(), "  minidlt start {}", typed(&self.directory))?;
        say::note(
            "a validator is ready again once the others have decided two more blocks, so submit any \
             records if the network is idle; if they cannot without it, see --vote-from in operate/recovery.md",
        );
        let Some(replaced) = replaced else { return Ok(()) };
        let place = replaced.display();
        if former_height.is_none() {
            say::note(format_args!("keep {place}: it was not searched for only copies"));
        } else if lacks_logins(&node.data_dir, &replaced) {
            say::warn(format_args!("keep {place}: it has logins that were not restored"));
        } else {
            say::note(format_args!("you can delete {place}"));
        }
        Ok(())
    }

    /// A wrong user, archive or key must show before anything is stopped or moved.
    fn check_arguments(&self) -> Result<(), Failure> {
        block_on(async { self.connect.session().map(drop) })?;
        let Some(archive) = &self.from else { return Ok(()) };
        Source::open(archive)?;
        if let Some(key) = &self.private_key {
            PrivateBackup::unread(archive, &RecipientKey::load(key)?)?;
        }
        Ok(())
    }

    fn height(&self, node: &Settings) -> Result<Height, ClientError> {
        block_on(async { Ok(self.find(node).await?.status().await?.height) })
    }

    fn check_copies(&self, url: &str) -> Result<(), Failure> {
        if let Some(archive) = &self.from {
            let certificate = self.private_key.as_ref().map(|key| key.with_extension("crt"));
            let certificate = certificate.filter(|file| file.exists());
            let mut update = self.as_admin(["archive"], url)?;
            update.arg(archive).args(flag("--private", &certificate));
            step(&mut update, "the archive was not updated, and the node runs on")?;
        }

        let mut check = self.as_admin(["private", "check-copies"], url)?;
        if let Some((archive, key)) = self.from.as_ref().zip(self.private_key.as_ref()) {
            check.arg("--archive").arg(archive).arg("--private-key").arg(key);
        }
        step(&mut check, "something would be lost, so the node runs on")
    }

    fn stop(&self, node: &Settings) -> Result<(), Failure> {
        block_on(async { self.find(node).await?.stop().await })?;
        let began = Instant::now();
        while is_in_use(&node.data_dir.join(LEDGER))
            || TcpStream::connect(node.health_listen).is_ok()
        {
            if began.elapsed() > PATIENCE {
                return Err(Failure::failed(Obstacle::StillRunning));
            }
            thread::sleep(ASK_EVERY);
        }
        Ok(())
    }

    /// Returns the node's URL.
    fn await_recovery(&self, node: &Settings, trial: &mut Node) -> Result<String, Failure> {
        let mut meter = PacedMeter::new("blocks");
        let mut last = String::new();
        let mut changed = Instant::now();
        loop {
            if let Some(how) = trial.end() {
                return Err(Failure::failed(Obstacle::Ended { how, log: trial.log() }));
            }

            let asked: Result<_, ClientError> = block_on(async {
                let client = self.find(node).await?;
                let status = client.status().await?;
                Ok((client.url().to_string(), status, client.missing_contents(None).await?))
            });
            let stage = match asked {
                Ok((url, status, page)) => {
                    let Some(stage) = page.recovering else {
                        meter.finish();
                        return Ok(url);
                    };
                    let head = status.peers.iter().filter_map(|peer| peer.height).max();
                    meter.update(status.height.get(), head.unwrap_or_default().get(), &stage);
                    format!("at block {}, {stage}", status.height)
                }
                Err(error) => error.to_string(),
            };

            if stage != last {
                last = stage;
                changed = Instant::now();
            } else if changed.elapsed() > PATIENCE {
                return Err(Failure::failed(Obstacle::Stalled(last)));
            }
            thread::sleep(ASK_EVERY);
        }
    }

    /// The user's connection to exactly this node.
    async fn find(&self, node: &Settings) -> Result<NodeClient, ClientError> {
        let mut failure = ClientError::Usage(format!(
            "user.yaml has no address of {}; name it with --node",
            node.identity
        ));
        for client in self.connect.session()?.nodes {
            match client.status().await {
                Ok(status) if status.node == node.identity => return Ok(client),
                Ok(_) => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    fn as_admin<const N: usize>(&self, words: [&str; N], url: &str) -> Result<Command, Failure> {
        let connect = &self.connect.connect;
        let mut command = program(words)?;
        command.arg("--as").arg(connect.user.directory()?).arg("--node").arg(url);
        command.args(flag("--ca", &connect.ca));
        Ok(command)
    }
}

fn program<const N: usize>(words: [&str; N]) -> io::Result<Command> {
    let mut command = Command::new(env::current_exe()?);
    command.args(words);
    Ok(command)
}

fn flag<'a>(name: &'a str, value: &'a Option<PathBuf>) -> impl Iterator<Item = &'a OsStr> {
    value.iter().flat_map(move |value| [name.as_ref(), value.as_os_str()])
}

/// The command tells its own cause.
fn step(command: &mut Command, consequence: &'static str) -> Result<(), Failure> {
    if command.status()?.success() {
        Ok(())
    } else {
        Err(Failure::failed(Obstacle::Step(consequence)))
    }
}

fn lacks_logins(data_dir: &Path, replaced: &Path) -> bool {
    let ids = |directory| {
        let logins = LoginStore::open(directory).ok()?.now();
        Some(logins.logins.iter().map(|login| login.id.clone()).collect::<BTreeSet<_>>())
    };
    ids(replaced).zip(ids(data_dir)).is_none_or(|(former, restored)| !former.is_subset(&restored))
}

/// Moves the files into a directory within, because `data_dir` may be a mount point.
fn set_aside(data_dir: &Path) -> io::Result<Option<PathBuf>> {
    let entries = match fs::read_dir(data_dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        entries => entries?.collect::<io::Result<Vec<_>>>()?,
    };
    let mut names: Vec<_> = entries.iter().map(fs::DirEntry::file_name).collect();
    // The proof of a fork must keep the node from voting, and backups may be the source.
    let stays = ["lost+found", "fork.json", "backups", "predecessors"];
    names.retain(|name| {
        !stays.iter().any(|kept| name == kept) && !name.to_string_lossy().starts_with(REPLACED)
    });
    if names.is_empty() {
        return Ok(None);
    }

    let replaced = data_dir.join(format!("{REPLACED}{}", now().millis()));
    fs::create_dir(&replaced)?;
    for name in names {
        fs::rename(data_dir.join(&name), replaced.join(&name))?;
    }
    Ok(Some(replaced))
}
