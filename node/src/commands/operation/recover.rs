//! `minidlt recover`: makes a recovery genesis, offline, for a network that can no longer decide
//! blocks. It is made from a copy of the chain and signed by members. Then it replaces the genesis
//! file. In the program, it is called the *successor* of that genesis.
//!
//! A *restart* is an older form of recovery genesis. It contains the state and begins a new chain,
//! instead of continuing the old one.

use std::{
    cmp::Ordering,
    collections::BTreeSet,
    fmt::Display,
    fs::{self, File, TryLockError},
    io::{self, Write},
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use clap::{Args, Subcommand};
use minidlt_actors::{
    clock,
    fork::FORK_FILE,
    store::{
        OpenError, open_copy,
        reader::ReadError,
        verify::{Options, Summary, VerifyError, verify_directory_with},
    },
};
use minidlt_client::{archive::Archive, time::rfc3339};
use minidlt_config::{
    load_genesis, load_unsigned_genesis,
    user::{self, UserSettings},
};
use minidlt_protocol::{
    genesis::{
        self, Consent, Genesis, GenesisError, Predecessor, RecoveryGenesisError,
        make_recovery_genesis,
    },
    limits::{CLOCK_WINDOW_MILLIS, MAX_GENESIS_BYTES},
    types::{Hash, Height, Identity, Timestamp},
};
use thiserror::Error;

use crate::{
    check,
    failure::Failure,
    flags::{keys::signing_key, user::UserFlag},
    output::write_file,
    say,
};

/// How long to wait while others sign the same file, and the pause between two tries.
const PATIENCE: Duration = Duration::from_secs(60);
const PAUSE: Duration = Duration::from_millis(100);

/// Recover a network that has permanently lost its quorum
///
/// Members create and sign a recovery genesis, which continues the ledger without the lost nodes.
#[derive(Debug, Args)]
pub struct Recover {
    #[command(subcommand)]
    step: Step,
}

#[derive(Debug, Subcommand)]
enum Step {
    Create(Create),
    Sign(Sign),
}

/// Create a recovery genesis that continues from a copy of the chain
///
/// Members must sign it before nodes accept it.
#[derive(Debug, Args)]
struct Create {
    /// The longest available copy of the chain: a backup, or a stopped node's ledger, such as
    /// network/node0/data/ledger
    #[arg(long, value_name = "COPY")]
    from: PathBuf,
    /// The network's current genesis file
    #[arg(long, value_name = "FILE")]
    genesis: PathBuf,
    /// Exclude these permanently lost nodes from voting
    #[arg(long, value_name = "NODE@ORG,…", value_delimiter = ',')]
    without: Vec<Identity>,
    /// Write to this file, which must not exist
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

/// Check a recovery genesis against your copy of the chain, and sign it
///
/// Shows its contents and adds your signature to the file. A user can sign only one for each
/// network.
#[derive(Debug, Args)]
struct Sign {
    /// The recovery genesis file
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    user: UserFlag,
    /// A copy of the chain up to the file's last block: your node's ledger, or a backup
    #[arg(long, value_name = "COPY")]
    from: PathBuf,
}

/// Why a successor was not made or signed.
#[derive(Debug, Error)]
enum RecoverError {
    #[error("{}: the file already exists; choose another name", .0.display())]
    Exists(PathBuf),
    #[error("{0}; stop its node, or take a backup")]
    InUse(OpenError),
    #[error(transparent)]
    Open(OpenError),
    #[error(
        "{} is an archive; restore a node from it, and give that node's data/ledger",
        .0.display()
    )]
    Archive(PathBuf),
    #[error("{}: {error}", path.display())]
    Copy { path: PathBuf, error: VerifyError },
    #[error("{}: {error}", path.display())]
    Read { path: PathBuf, error: ReadError },
    #[error(
        "{}: it has no committed blocks, so there is nothing to recover: create a new network",
        .0.display()
    )]
    NoBlock(PathBuf),
    #[error("this network cannot be recovered in this way: {0}")]
    RecoveryGenesis(#[from] RecoveryGenesisError),
    #[error("the recovery genesis has {0} bytes, and the limit is {MAX_GENESIS_BYTES}")]
    TooLarge(usize),
    #[error("cannot be written as YAML: {0}")]
    Yaml(#[from] yaml_serde::Error),
    #[error("{}: not a recovery genesis, so it needs no signatures", .0.display())]
    NoSuccessor(PathBuf),
    #[error("{user} belongs to network {found}, but the recovery genesis continues {expected}")]
    OtherNetwork { user: Identity, found: Hash, expected: Hash },
    #[error(
        "{}: it has block {found}, and the recovery genesis would discard all blocks after {last}: \
         do not sign; create a new one from this copy", path.display()
    )]
    Longer { path: PathBuf, found: Height, last: Height },
    #[error(
        "{}: it ends at block {found}, so the recovery genesis cannot be checked against it; give \
         --from a copy with block {last}, such as that of the member who created the file",
        path.display()
    )]
    Shorter { path: PathBuf, found: Height, last: Height },
    #[error(
        "{}: release 0.2.0 or earlier created it, and it would begin a new chain; create a new one \
         with minidlt recover create",
        .0.display()
    )]
    Restart(PathBuf),
    #[error(
        "{user} has already signed recovery genesis {earlier}, and two valid ones would split the \
         network; if that one has not been used and all its copies are destroyed, remove {}, and \
         sign again",
        marker.display()
    )]
    SecondSignature { user: Identity, earlier: String, marker: PathBuf },
    #[error("{}: its block {height} differs from the one in the recovery genesis: do not sign; \
             find out who signed both blocks", path.display())]
    Fork { path: PathBuf, height: Height },
    #[error("{}: the recovery genesis does not match this chain ({error}): do not sign; create a \
             new one from this copy", path.display())]
    Untrue { path: PathBuf, error: Box<RecoveryGenesisError> },
    #[error(
        "{}: created {}, more than {} s ahead of this machine's clock ({}): do not sign until both \
         clocks are correct",
        path.display(), rfc3339(*created), CLOCK_WINDOW_MILLIS / 1000, rfc3339(*now)
    )]
    Ahead { path: PathBuf, created: Timestamp, now: Timestamp },
    #[error("{}: the file was replaced by another recovery genesis during the check: review it, \
             and sign again", .0.display())]
    Replaced(PathBuf),
    #[error("{}: it cannot be signed while another program has locked its directory: {error}; try \
             again", path.display())]
    Busy { path: PathBuf, error: io::Error },
    #[error("the signature of {user} is refused: {error}")]
    Refused { user: Identity, error: GenesisError },
}

impl From<RecoverError> for Failure {
    fn from(error: RecoverError) -> Self {
        match error {
            RecoverError::Exists(_)
            | RecoverError::InUse(_)
            | RecoverError::Archive(_)
            | RecoverError::NoBlock(_)
            | RecoverError::NoSuccessor(_)
            | RecoverError::OtherNetwork { .. } => Self::usage(error),
            _ => Self::failed(error),
        }
    }
}

impl Recover {
    pub fn run(self) -> Result<(), Failure> {
        match self.step {
            Step::Create(make) => make.run(),
            Step::Sign(sign) => sign.run(),
        }
    }
}

impl Create {
    fn run(self) -> Result<(), Failure> {
        if self.out.exists() {
            return Err(RecoverError::Exists(self.out).into());
        }

        let genesis = load_genesis(&self.genesis)?;
        let from = || self.from.clone();
        verify(&self.from, &genesis)?;
        let reader = open_copy(&self.from, genesis.clone().into())
            .map_err(|error| copy(&self.from, error.into()))?;
        let end = reader.end().map_err(|error| RecoverError::Read { path: from(), error })?;
        let end = end.ok_or_else(|| RecoverError::NoBlock(from()))?;

        let without: BTreeSet<Identity> = self.without.into_iter().collect();
        let successor = make_recovery_genesis(&genesis, end, without, clock::now())
            .map_err(RecoverError::from)?;
        write(&self.out, &successor)?;
        show(&self.out, &successor)
    }
}

impl Sign {
    fn run(self) -> Result<(), Failure> {
        let successor = load_unsigned_genesis(&self.file)?;
        let no_successor = || RecoverError::NoSuccessor(self.file.clone());
        let predecessor = successor.predecessor.as_deref().ok_or_else(no_successor)?;
        if successor.restarted().is_some() {
            return Err(RecoverError::Restart(self.file).into());
        }

        let created = successor.created;
        let now = clock::now();
        // The successor cannot begin before the last block, whose time is in the future if all
        // clocks were ahead.
        if created > now.max(predecessor.last.header.created).plus_millis(CLOCK_WINDOW_MILLIS) {
            return Err(RecoverError::Ahead { path: self.file, created, now }.into());
        }

        let user = user::load(&self.user.directory()?)?;
        let found = user.network;
        let expected = predecessor.genesis.id();
        if found != expected {
            return Err(RecoverError::OtherNetwork { user: user.identity, found, expected }.into());
        }

        self.compare(&successor, predecessor)?;
        let signed = self.add_signature(&successor.id(), &user)?;
        show(&self.file, &signed)
    }

    /// Signs the successor as the file has it now: during the comparison, which may take long,
    /// others may have signed it.
    fn add_signature(&self, compared: &Hash, user: &UserSettings) -> Result<Genesis, Failure> {
        let _turn = take_turn(&self.file)?;
        let mut successor = load_unsigned_genesis(&self.file)?;
        if successor.id() != *compared {
            return Err(RecoverError::Replaced(self.file.clone()).into());
        }

        if let Some(statement) = successor.consent_statement() {
            let signature = signing_key(user)?.try_sign(&statement).map_err(Failure::failed)?;
            successor.add_consent(Consent { user: user.identity.clone(), signature });
        }
        let taken = genesis::check_unsigned(&successor);
        taken.map_err(|error| RecoverError::Refused { user: user.identity.clone(), error })?;

        record_signature(user, compared)?;
        write(&self.file, &successor)?;
        Ok(successor)
    }

    /// Checks that the signer's copy of the chain ends with the last block that the successor
    /// names, and leads to the members that it lists.
    fn compare(&self, successor: &Genesis, predecessor: &Predecessor) -> Result<(), Failure> {
        let path = || self.from.clone();
        let summary = verify(&self.from, &predecessor.genesis)?;
        let head = summary.head;
        let last = &predecessor.last;

        if let Some(fork) =
            self.from.parent().map(|data| data.join(FORK_FILE)).filter(|fork| fork.exists())
        {
            say::warn(format_args!(
                "{} proves that the chain forked: agree with the others which branch to continue \
                 before you sign",
                fork.display()
            ));
        }

        match head.height.cmp(&last.header.height) {
            Ordering::Greater => Err(RecoverError::Longer {
                path: path(),
                found: head.height,
                last: last.header.height,
            }
            .into()),
            Ordering::Equal if head.hash != last.hash => {
                Err(RecoverError::Fork { path: path(), height: head.height }.into())
            }
            Ordering::Equal => {
                let genesis = Arc::from(predecessor.genesis.clone());
                let reader = open_copy(&self.from, genesis)
                    .map_err(|error| copy(&self.from, error.into()))?;
                let fits = genesis::succeed(successor, &head, &reader.registry()).map(drop);
                Ok(fits
                    .map_err(|error| RecoverError::Untrue { path: path(), error: error.into() })?)
            }
            Ordering::Less => Err(RecoverError::Shorter {
                path: path(),
                found: head.height,
                last: last.header.height,
            }
            .into()),
        }
    }
}

/// Notes in the user's directory which successor the user signs, and refuses a second one.
fn record_signature(user: &UserSettings, successor: &Hash) -> Result<(), Failure> {
    let marker = user.directory.join(format!("recovery-of-{}.signed", user.network));
    let successor = successor.to_string();
    if !marker.exists() {
        return Ok(write_file(&marker, successor)?);
    }

    let earlier = fs::read_to_string(&marker)?;
    if earlier != successor {
        let user = user.identity.clone();
        return Err(RecoverError::SecondSignature { user, earlier, marker }.into());
    }
    Ok(())
}

/// Locks the directory of a file that several users may sign at the same time. Waits for the lock,
/// because each signer holds it only for a moment.
fn take_turn(file: &Path) -> Result<File, RecoverError> {
    let busy = |error| RecoverError::Busy { path: file.to_owned(), error };
    let parent = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    let directory = File::open(parent.unwrap_or(Path::new("."))).map_err(busy)?;
    let began = Instant::now();
    loop {
        match directory.try_lock() {
            Err(TryLockError::WouldBlock) if began.elapsed() < PATIENCE => thread::sleep(PAUSE),
            Err(error @ TryLockError::WouldBlock) => return Err(busy(error.into())),
            // Some file systems have no locks.
            Ok(()) | Err(TryLockError::Error(_)) => return Ok(directory),
        }
    }
}

fn verify(from: &Path, genesis: &Genesis) -> Result<Summary, Failure> {
    let work = |options: &Options<'_>| verify_directory_with(from, genesis, options);
    check::run(Options::default().scratch, work, |error| copy(from, error).into())
}

/// Converts an error from opening or verifying the copy of the chain at `path`.
fn copy(path: &Path, error: VerifyError) -> RecoverError {
    let path = path.to_owned();
    match error {
        VerifyError::Open(error @ OpenError::Locked(_)) => RecoverError::InUse(error),
        VerifyError::Open(OpenError::Missing(_)) if Archive::is_at(&path) => {
            RecoverError::Archive(path)
        }
        VerifyError::Open(error) => RecoverError::Open(error),
        error => RecoverError::Copy { path, error },
    }
}

fn write(path: &Path, successor: &Genesis) -> Result<(), Failure> {
    let head =
        "# A recovery genesis. The network's id is the hash of everything except the signatures.\n";
    let text = [head, &yaml_serde::to_string(successor).map_err(RecoverError::from)?].concat();
    if text.len() > MAX_GENESIS_BYTES {
        return Err(RecoverError::TooLarge(text.len()).into());
    }
    Ok(write_file(path, &text)?)
}

/// Prints a summary of the successor, and whether it has enough signatures.
fn show(path: &Path, successor: &Genesis) -> Result<(), Failure> {
    let Some(predecessor) = &successor.predecessor else { return Ok(()) };
    let origin = predecessor.origin();

    let mut out = say::out();
    writeln!(out, "successor  {}", successor.id())?;
    writeln!(out, "of         {} after block {}, {}", origin.network, origin.height, origin.block)?;
    writeln!(out, "created    {}", rfc3339(successor.created))?;
    writeln!(out, "without    {}", list(&predecessor.without))?;
    let validators = successor.registry().orderers();
    writeln!(
        out,
        "validators {}",
        list(validators.as_slice().iter().map(|voter| &voter.identity))
    )?;
    writeln!(
        out,
        "signed by  {}",
        list(predecessor.signatures.iter().map(|consent| &consent.user))
    )?;

    match genesis::check(successor) {
        Ok(()) => writeln!(out, "{} may take the place of the genesis file", path.display())?,
        Err(error) => writeln!(out, "not enough yet: {error}")?,
    }
    Ok(())
}

fn list(of: impl IntoIterator<Item = impl Display>) -> String {
    let all: Vec<String> = of.into_iter().map(|one| one.to_string()).collect();
    if all.is_empty() { "nobody".to_owned() } else { all.join(", ") }
}
