//! A directory that appears complete or not at all, and files with the modes that they need.

use std::{
    fs::{self, DirBuilder, File, OpenOptions, Permissions},
    io::{self, Write},
    os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use super::error::LayoutError;
use crate::interrupt::Signal;

const PRIVATE_FILE: u32 = 0o600;
const PUBLIC_FILE: u32 = 0o644;
pub const PRIVATE_DIRECTORY: u32 = 0o700;
const PUBLIC_DIRECTORY: u32 = 0o755;

/// Tells a [`StagingDirectory`], from another thread, to write nothing more.
#[derive(Debug, Clone, Default)]
pub struct Stop(Arc<OnceLock<Signal>>);

impl Stop {
    /// Only the first signal counts.
    pub fn set(&self, signal: Signal) {
        let _ = self.0.set(signal);
    }

    fn check(&self) -> Result<(), LayoutError> {
        self.0.get().map_or(Ok(()), |signal| Err(LayoutError::Stopped(*signal)))
    }
}

/// Collects files until [`StagingDirectory::publish`]. If it is dropped before that, they are
/// removed.
pub struct StagingDirectory {
    at: PathBuf,
    target: PathBuf,
    /// The mode of the empty directory that this one will replace.
    mode: Option<Permissions>,
    stop: Stop,
}

impl StagingDirectory {
    pub fn new(target: &Path, stop: Stop) -> Result<Self, LayoutError> {
        let mode = replaceable(target)?;
        let prefix =
            staging_prefix(target).ok_or_else(|| LayoutError::NoName(target.to_owned()))?;
        if let Some(left) = leftovers(target).pop() {
            return Err(LayoutError::Leftover(left));
        }

        let parent = parent_of(target);
        fs::create_dir_all(parent)
            .map_err(|error| LayoutError::Io { path: parent.to_owned(), error })?;
        let at = parent.join(format!("{prefix}{}", std::process::id()));
        match DirBuilder::new().mode(PUBLIC_DIRECTORY).create(&at) {
            Ok(()) => Ok(Self { at, target: target.to_owned(), mode, stop }),
            // Process ids are reused. In containers, the id is usually the same in each run.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                Err(LayoutError::Leftover(at))
            }
            Err(error) => Err(LayoutError::Io { path: at, error }),
        }
    }

    /// Lets only the owner enter the published directory.
    pub fn private_itself(mut self) -> Self {
        self.mode = Some(Permissions::from_mode(PRIVATE_DIRECTORY));
        self
    }

    /// The directory in which files are collected, beside their final place.
    pub fn at(&self) -> &Path {
        &self.at
    }

    /// Makes a directory for private files, and its parents.
    pub fn private_directory(&self, path: &str) -> Result<(), LayoutError> {
        self.stop.check()?;
        let path = self.at.join(path);
        let made = match path.parent() {
            Some(parent) => DirBuilder::new().recursive(true).mode(PUBLIC_DIRECTORY).create(parent),
            None => Ok(()),
        };
        made.and_then(|()| DirBuilder::new().mode(PRIVATE_DIRECTORY).create(&path))
            .map_err(|error| LayoutError::Io { path, error })
    }

    pub fn private(&self, path: &str, bytes: &[u8]) -> Result<(), LayoutError> {
        self.stop.check()?;
        let path = self.at.join(path);
        write_private(&path, bytes).map_err(|error| LayoutError::Io { path, error })
    }

    pub fn public(&self, path: &str, bytes: &[u8]) -> Result<(), LayoutError> {
        self.stop.check()?;
        let path = self.at.join(path);
        write_public(&path, bytes).map_err(|error| LayoutError::Io { path, error })
    }

    /// Moves everything to its place, in one step that a crash of the machine does not undo.
    pub fn publish(self) -> Result<(), LayoutError> {
        let io = |path: &Path, error| LayoutError::Io { path: path.to_owned(), error };
        sync_directories(&self.at).map_err(|error| io(&self.at, error))?;
        if let Some(mode) = &self.mode {
            fs::set_permissions(&self.at, mode.clone()).map_err(|error| io(&self.at, error))?;
        }
        self.stop.check()?;
        fs::rename(&self.at, &self.target).map_err(|error| match error.kind() {
            io::ErrorKind::DirectoryNotEmpty | io::ErrorKind::AlreadyExists => {
                LayoutError::Exists(self.target.clone())
            }
            // It may be a mount point that looks like a directory of its parent's file system.
            io::ErrorKind::ResourceBusy => LayoutError::NotReplaceable(self.target.clone()),
            _ => io(&self.target, error),
        })?;
        let parent = parent_of(&self.target);
        sync_directory(parent).map_err(|error| io(parent, error))
    }
}

impl Drop for StagingDirectory {
    fn drop(&mut self) {
        // Nothing is left here after publishing. If something cannot be removed, there is nothing
        // more to do.
        let _ = fs::remove_dir_all(&self.at);
    }
}

/// Whether a directory can be renamed to `target`. If there is an empty directory, its mode is
/// returned.
fn replaceable(target: &Path) -> Result<Option<Permissions>, LayoutError> {
    let Ok(found) = target.symlink_metadata() else { return Ok(None) };
    if !target.read_dir().is_ok_and(|mut entries| entries.next().is_none()) {
        return Err(LayoutError::Exists(target.to_owned()));
    }
    if target.file_name().is_none() {
        return Err(LayoutError::NoName(target.to_owned()));
    }
    let mounted = parent_of(target).metadata().is_ok_and(|parent| parent.dev() != found.dev());
    if mounted || found.is_symlink() {
        return Err(LayoutError::NotReplaceable(target.to_owned()));
    }
    Ok(Some(found.permissions()))
}

/// Directories that killed runs have left beside `target`, with private keys in them. Those of
/// running processes are left out, because they may still be written to.
fn leftovers(target: &Path) -> Vec<PathBuf> {
    let Some(prefix) = staging_prefix(target) else { return Vec::new() };
    let is_left = |path: &PathBuf| {
        let pid = path
            .file_name()
            .and_then(|name| name.to_str()?.strip_prefix(&prefix)?.parse::<u32>().ok());
        let has_ended = pid.is_some_and(|pid| !Path::new("/proc").join(pid.to_string()).exists());
        // A run that has just ended has taken its directory away.
        has_ended && path.exists()
    };
    let entries = parent_of(target).read_dir().into_iter().flatten();
    let mut found: Vec<PathBuf> =
        entries.filter_map(|entry| Some(entry.ok()?.path())).filter(is_left).collect();
    found.sort();
    found
}

/// The name of the staging directory without the process id.
fn staging_prefix(target: &Path) -> Option<String> {
    Some(format!(".{}.init-", target.file_name()?.to_string_lossy()))
}

fn parent_of(target: &Path) -> &Path {
    match target.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    }
}

/// Syncs the names in `at` and below. The files themselves are on disk already.
fn sync_directories(at: &Path) -> io::Result<()> {
    for entry in at.read_dir()? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            sync_directories(&entry.path())?;
        }
    }
    sync_directory(at)
}

fn sync_directory(at: &Path) -> io::Result<()> {
    File::open(at)?.sync_all()
}

/// Writes a new file that only its owner can read.
fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_new(path, bytes, PRIVATE_FILE)
}

/// Writes a new file that everybody can read.
pub fn write_public(path: &Path, bytes: &[u8]) -> io::Result<()> {
    write_new(path, bytes, PUBLIC_FILE)
}

fn write_new(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
    file.write_all(bytes).and_then(|()| file.sync_all()).inspect_err(|_| {
        // Half a file is of no use, and would stop the next run. The first error is the one to
        // report.
        let _ = fs::remove_file(path);
    })
}
