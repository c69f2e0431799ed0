//! `minidlt rebuild`: the whole procedure for a lost or replaced disk. Each step is the command
//! that an operator would type, so any of them can be repeated by hand.

mod old_files;

use std::{
    env,
    ffi::OsStr,
    io::{self, Write as _},
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use minidlt_actors::{
    recovery::RecoveryStage,
    restore::LEDGER,
    store::{is_in_use, open_copy, verify::Options},
};
use minidlt_client::{ClientError, NodeClient, Progress as _, archive::PrivateReader, block_on};
use minidlt_config::{Flags, Recipient, RecipientKey, Settings, typed, user::ARCHIVE_CERTIFICATE};
use minidlt_networks::nodes::{CtrlC, Node};
use minidlt_protocol::types::Height;
use minidlt_wire::{InventoryPage, Peer, PeerState, Status};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use thiserror::Error;

use self::old_files::{Tip, only_copies, set_aside};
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
/// Limit: how often a rebuild updates the archive of the only validator, while blocks arrive.
const UPDATES: usize = 3;

/// Rebuild a node whose disk is lost or damaged
///
/// If the node still runs, this first updates its own archive, checks that each private record has
/// another copy, and stops the node. It then sets the old files aside, restores the archive, runs
/// the node until it has fetched the rest, and checks that nothing is missing. It deletes nothing,
/// and leaves the node stopped. Run it as the node's system user, with an admin of its
/// organisation.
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
    /// Do not require copies of the records of hosted members that have moved away
    #[arg(long)]
    ignore_former_members: bool,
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
        "{} has block {height}, which no archive named with --from has, and there is no other \
         validator; no file was moved. Run this while the node runs and nobody submits, with the \
         node's own archive; if it cannot start, see operate/recovery.md#damaged-files",
        place.display()
    )]
    OnlyBlocks { place: PathBuf, height: Height },
    #[error(
        "too few validators are connected to give the node its chain back, so it runs on; start \
         the other nodes, and run this again"
    )]
    TooFewValidators,
    #[error(
        "{} has a block {height} that the rebuilt node lacks; keep those files, and start the \
         other nodes or name a newer archive",
        place.display()
    )]
    Shorter { place: PathBuf, height: Height },
    #[error("the node has ended ({how}); see {}", log.display())]
    Ended { how: String, log: PathBuf },
    #[error(
        "the node makes no progress: {0}. Keep the old files. Start the other nodes, and then this \
         one as usual; if all nodes are lost, see operate/recovery.md in the manual"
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
        self.check_arguments(&node)?;

        let was_running = is_in_use(&node.data_dir.join(LEDGER));
        if was_running {
            say::note("step 1 of 5: checking that the running node has no only copies");
            self.check_running(&node)?;
            self.stop(&node)?;
        }
        // Only now can no block arrive.
        let former = Tip::highest(&node)?;
        self.check_blocks(&node, former.as_ref())?;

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
            // The last step finds what is missing without the key.
            restore.args(self.private_key.is_none().then_some("--public-only"));
            step(&mut restore, "the archive was not restored")?;
        }

        say::note("step 4 of 5: running the node until it has fetched the rest");
        let started =
            Node::start(None, &self.directory, node.health_listen, [], CtrlC::ReachesNodes);
        let mut trial = TrialRun(started.map_err(Failure::failed)?);
        let url = self.await_recovery(&node, &mut trial.0, former.as_ref())?;

        say::note("step 5 of 5: checking that nothing is missing");
        if block_on(self.lacks_contents(&node))? {
            // It lists them.
            self.as_admin(["private", "missing"], &url)?.status()?;
            let consequence =
                "private records are missing, so keep the old files; the node can run";
            return Err(Failure::failed(Obstacle::Step(consequence)));
        }
        drop(trial);

        let ledger = open_copy(&node.data_dir.join(LEDGER), node.genesis.clone().into());
        let ledger = ledger.map_err(Failure::failed)?;
        if let Some(former) = &former
            && !former.is_in_ledger(&ledger)?
        {
            // The ledger that was in use is among the old files by now.
            let is_moved = former.place == node.data_dir;
            let place = replaced.filter(|_| is_moved).unwrap_or_else(|| former.place.clone());
            return Err(Failure::failed(Obstacle::Shorter { place, height: former.height }));
        }
        self.tell_start(&node)?;

        let Some(replaced) = replaced else { return Ok(()) };
        let place = replaced.display();
        if !was_running {
            say::note(format_args!("keep {place}: it was not searched for only copies"));
        } else if let Some(what) = only_copies(&node.data_dir, &replaced)? {
            say::warn(format_args!("keep {place}: it has {what}"));
        } else {
            say::note(format_args!("you can delete {place}"));
        }
        Ok(())
    }

    fn tell_start(&self, node: &Settings) -> io::Result<()> {
        let start = format!("  minidlt start {}", typed(&self.directory));
        let tip = Tip::read(&node.data_dir, node);
        if let Some(Tip { height, .. }) = tip.filter(|tip| tip.is_decided_by(&node.identity)) {
            let me = &node.identity;
            writeln!(
                say::out(),
                "rebuilt {me}, the only validator; if nobody has a block after {height}:"
            )?;
            return writeln!(say::out(), "{start} --vote-from {}", height.next());
        }

        writeln!(say::out(), "rebuilt {}; start it as usual:", node.identity)?;
        writeln!(say::out(), "{start}")?;
        say::note(
            "a validator is ready again once the others have decided two more blocks, so submit \
             any records if the network is idle; if they cannot without it, see --vote-from in \
             operate/recovery.md",
        );
        Ok(())
    }

    /// A wrong user or key, or a damaged archive, must show before anything is stopped or moved.
    fn check_arguments(&self, node: &Settings) -> Result<(), Failure> {
        block_on(async { self.connect.session().map(drop) })?;
        let Some(archive) = &self.from else { return Ok(()) };
        let source = Source::open(archive)?;
        if let Some(key) = &self.private_key {
            let key = RecipientKey::load(key)?;
            let own = &node.identity.organisation;
            PrivateBackup::open(archive, &source.0, &key, own, None, false)?;
        }
        source.verify(&node.genesis, Options::default().scratch, Failure::failed)?;
        Ok(())
    }

    fn check_running(&self, node: &Settings) -> Result<(), Failure> {
        let url = block_on(async { self.find(node).await.map(|it| it.url().to_string()) })?;
        let status = block_on(async { self.find(node).await?.status().await })?;
        let tip = Tip::read(&node.data_dir, node);
        if tip.is_some_and(|tip| !reaches_quorum(&status, &tip)) {
            return Err(Failure::failed(Obstacle::TooFewValidators));
        }

        let mut update = self.update(node, &url)?;
        let mut checked = Ok(());
        for _ in 0..UPDATES {
            if let Some(update) = &mut update {
                step(update, "the archive was not updated, and the node runs on")?;
            }
            self.check_copies(&url)?;
            checked = self.check_blocks(node, Tip::highest(node)?.as_ref());
            if checked.is_ok() || update.is_none() {
                break;
            }
        }
        checked
    }

    /// The command that updates the archive, if that is the node's own.
    fn update(&self, node: &Settings, url: &str) -> Result<Option<Command>, Failure> {
        let Some(archive) = &self.from else { return Ok(None) };
        let usual = self.connect.connect.user.directory()?.join(ARCHIVE_CERTIFICATE);
        let certificate = self.private_key.as_ref().and_then(|key| {
            [key.with_extension("crt"), usual].into_iter().find(|file| file.exists())
        });
        if !is_own_archive(node, archive, certificate.as_deref())? {
            say::note(format_args!(
                "{} is not updated: it is not known to be this node's own archive",
                archive.display()
            ));
            return Ok(None);
        }

        let mut update = self.as_admin(["archive"], url)?;
        update.arg(archive).args(flag("--private", &certificate));
        // The check of copies follows, so no private record is lost by this.
        update.args(certificate.is_none().then_some("--public-only"));
        Ok(Some(update))
    }

    fn check_copies(&self, url: &str) -> Result<(), Failure> {
        let mut check = self.as_admin(["private", "check-copies"], url)?;
        if let Some((archive, key)) = self.from.as_ref().zip(self.private_key.as_ref()) {
            check.arg("--archive").arg(archive).arg("--private-key").arg(key);
        }
        check.args(self.ignore_former_members.then_some("--ignore-former-members"));
        step(&mut check, "something would be lost, so the node runs on")
    }

    /// Other validators have the blocks that they have decided. Without any, the archive must.
    fn check_blocks(&self, node: &Settings, tip: Option<&Tip>) -> Result<(), Failure> {
        let Some(tip) = tip.filter(|tip| tip.is_decided_by(&node.identity)) else { return Ok(()) };
        if tip.is_in_archive(self.from.as_deref())? {
            return Ok(());
        }
        Err(Failure::failed(Obstacle::OnlyBlocks { place: tip.place.clone(), height: tip.height }))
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
    fn await_recovery(
        &self,
        node: &Settings,
        trial: &mut Node,
        former: Option<&Tip>,
    ) -> Result<String, Failure> {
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
                    let Some(stage) = awaited(node, &status, page, former) else {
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

    /// Whether the node lacks something that is not written off.
    async fn lacks_contents(&self, node: &Settings) -> Result<bool, ClientError> {
        let client = self.find(node).await?;
        let mut page = client.missing_contents(None).await?;
        while page.items.iter().all(|item| item.written_off) {
            let Some(next) = page.next else { return Ok(false) };
            page = client.missing_contents(Some(next)).await?;
        }
        Ok(true)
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

/// Whether the operator has chosen this archive for the node's records. Others may know the key of
/// one that was handed over, so `private.archive_to` counts before what the archive has.
fn is_own_archive(
    node: &Settings,
    archive: &Path,
    certificate: Option<&Path>,
) -> Result<bool, Failure> {
    let own = &node.identity.organisation;
    let Some(certificate) = certificate else {
        return Ok(PrivateReader::exists(archive, own)? || !archive.join("private").exists());
    };

    let fingerprint = Recipient::load(certificate)?.fingerprint;
    if let Some(chosen) = &node.private.archive_to {
        return Ok(chosen.fingerprint == fingerprint);
    }
    Ok(PrivateReader::exists_for(archive, own, &fingerprint))
}

/// Whether the node and the validators that it is connected to are enough to confirm a block.
fn reaches_quorum(status: &Status, tip: &Tip) -> bool {
    let connected = status.peers.iter().filter(|peer| peer.state == PeerState::Connected);
    let nodes = connected.map(|peer| &peer.identity).chain([&status.node]);
    nodes.filter(|node| tip.validators.get(node).is_some()).count() >= tip.validators.quorum()
}

/// What the node is still doing. `None` once it has all that it can get.
fn awaited(
    node: &Settings,
    status: &Status,
    page: InventoryPage,
    former: Option<&Tip>,
) -> Option<String> {
    if let Some(former) = former.filter(|former| former.height > page.height) {
        let stage = format!("waiting for block {}, which its old files have", former.height);
        return Some(page.recovering.unwrap_or(stage));
    }

    let stage = page.recovering?;
    if stage != RecoveryStage::Isolated.to_string() {
        return Some(stage);
    }

    // Nobody confirms the last block of the only validator. Its old ledger, or else all other
    // nodes, must show that there is no later one.
    let is_alone =
        Tip::read(&node.data_dir, node).is_some_and(|tip| tip.is_decided_by(&node.identity));
    let knows_end = former.is_some_and(|former| former.height > Height::GENESIS);
    let has_no_more = |peer: &Peer| peer.height.map_or(knows_end, |height| height <= page.height);
    if is_alone && status.peers.iter().all(has_no_more) { None } else { Some(stage) }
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
