//! Files that are written once.

use std::{
    fs::{self, Permissions},
    io::{self, ErrorKind, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use minidlt_client_base::{ClientError, files};
use minidlt_config::sync_parent;
use tempfile::NamedTempFile;

use super::ArchiveError;

/// How the name of a file begins until it is whole.
pub const UNFINISHED: &str = ".unfinished-";
/// An unfinished file of this age was left by a run that was killed.
const ABANDONED: Duration = Duration::from_secs(3_600);
/// Limit: the size of a file of an archive. The certificates of a segment with the most validators
/// take half of it.
const MAX_FILE_BYTES: usize = 512 << 20;

/// A file that gets its name with [`Self::finish`], and is removed if it is dropped before.
pub struct NewFile {
    file: NamedTempFile,
    path: PathBuf,
}

impl NewFile {
    /// Makes its directory, too.
    pub fn create(path: &Path) -> io::Result<Self> {
        let directory = path.parent().ok_or(ErrorKind::InvalidFilename)?;
        make_directory(directory)?;
        let mut builder = tempfile::Builder::new();
        let file = builder
            .prefix(UNFINISHED)
            .permissions(Permissions::from_mode(0o444))
            .tempfile_in(directory)?;
        Ok(Self { file, path: path.into() })
    }

    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.as_file_mut().write_all(bytes)
    }

    /// It is on disk when this returns. A file that has the name already stays as it is.
    pub fn finish(self) -> io::Result<()> {
        self.file.as_file().sync_all()?;
        match files::persist_new(self.file, &self.path) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
            _ => sync_parent(&self.path),
        }
    }
}

impl io::Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.append(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

pub fn write_once(path: &Path, bytes: &[u8]) -> Result<(), ArchiveError> {
    let written =
        NewFile::create(path).and_then(|mut file| file.append(bytes).and_then(|()| file.finish()));
    written.map_err(ArchiveError::io(path))
}

pub fn make_directory(path: &Path) -> io::Result<()> {
    if path.as_os_str().is_empty() || path.is_dir() {
        return Ok(());
    }
    path.parent().map_or(Ok(()), make_directory)?;
    fs::create_dir_all(path)?;
    sync_parent(path)
}

pub fn read(path: &Path) -> Result<Vec<u8>, ArchiveError> {
    files::read(path, MAX_FILE_BYTES).map_err(|error| match error {
        ClientError::Unreadable { path, reason } => ArchiveError::Io { path, reason },
        _ => ArchiveError::damaged(path, "it is too large"),
    })
}

/// The names in a directory, which need not exist.
pub fn names(directory: &Path) -> Result<Vec<String>, ArchiveError> {
    let name =
        |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
    match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        entries => entries
            .and_then(|entries| entries.map(name).collect())
            .map_err(ArchiveError::io(directory)),
    }
}

/// Removes what killed runs have left, and the files that `is_spare` names. Write-once storage
/// refuses this, and they do no harm.
pub fn tidy(directory: &Path, is_spare: impl Fn(&str) -> bool) {
    let is_old =
        |path: &Path| Some(path.metadata().ok()?.modified().ok()?.elapsed().ok()? > ABANDONED);
    for name in names(directory).unwrap_or_default() {
        let path = directory.join(&name);
        if is_spare(&name) || (name.starts_with(UNFINISHED) && is_old(&path) == Some(true)) {
            let _stays = fs::remove_file(path);
        }
    }
}
