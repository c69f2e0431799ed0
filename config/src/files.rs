//! Reads files up to a size limit, parses YAML, and syncs directories.

use std::{
    fs::{File, Metadata},
    io::{self, Read},
    os::unix::fs::MetadataExt,
    path::Path,
};

use minidlt_parse::{unicode::as_utf_8, yaml};
use minidlt_protocol::crypto::may_be_secret;
use serde::de::DeserializeOwned;

use crate::error::{ConfigError, Origin, Problem, one_line};

/// Largest node file, user file, network file, key or certificate, in bytes.
pub(crate) const MAX_FILE_BYTES: usize = 1 << 20;

/// Reads a file of at most `limit` bytes.
pub(crate) fn read(path: &Path, limit: usize) -> Result<Vec<u8>, Problem> {
    let unreadable = |error: io::Error| Problem::UnreadablePath { path: path.to_owned(), error };
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(unreadable)?;
    file.take(limit as u64 + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() > limit { Err(Problem::TooLarge { limit }) } else { Ok(bytes) }
}

const ROOT: u32 = 0;
const GROUP_READS: u32 = 0o040;
const GROUP_READS_AND_WRITES: u32 = 0o060;
const NOT_ITS_OWNER: u32 = 0o077;
/// Set-group-ID, and all permissions for the group.
const GROUP_DIRECTORY: u32 = 0o2070;

/// Whether the file belongs to root, and only root and the file's group may read it. Secrets are
/// mounted like this for programs that run as another user. The members of the group can read the
/// file, but not change it.
pub(crate) fn is_shared_by_root(file: &Metadata) -> bool {
    file.uid() == ROOT && file.mode() & NOT_ITS_OWNER == GROUP_READS
}

/// Whether the file's directory was handed over to the file's group, as Kubernetes' `fsGroup` does
/// at every mount of a volume. The group can replace the settings and keys there, whatever their
/// modes are.
pub(crate) fn is_in_group_directory(path: &Path, file: &Metadata) -> bool {
    let directory = path.canonicalize().ok().and_then(|path| path.parent()?.metadata().ok());
    directory.is_some_and(|directory| {
        directory.gid() == file.gid() && directory.mode() & GROUP_DIRECTORY == GROUP_DIRECTORY
    })
}

pub(crate) fn is_private(path: &Path, file: &Metadata) -> bool {
    match file.mode() & NOT_ITS_OWNER {
        0 => true,
        GROUP_READS_AND_WRITES => is_in_group_directory(path, file),
        _ => is_shared_by_root(file),
    }
}

/// Reads a private key. Refuses a file that others than its owner can read, except as in
/// [`is_shared_by_root`] and [`is_in_group_directory`].
pub fn read_private(path: &Path) -> Result<Vec<u8>, Problem> {
    let file = path.metadata().map_err(|error| {
        if is_key_itself(path) {
            Problem::KeyItself
        } else {
            Problem::UnreadablePath { path: path.to_owned(), error }
        }
    })?;
    if !is_private(path, &file) {
        return Err(Problem::Exposed { path: path.to_owned(), mode: file.mode() & 0o7777 });
    }
    read(path, MAX_FILE_BYTES)
}

/// Whether somebody gave a private key where the path of its file belongs.
fn is_key_itself(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default();
    [path.as_os_str(), name].iter().any(|text| may_be_secret(&text.to_string_lossy()))
}

/// Reads a text file. Accepts a byte order mark and UTF-16, because some editors write them.
pub(crate) fn read_text(path: &Path, limit: usize) -> Result<String, ConfigError> {
    let bytes = read(path, limit).map_err(|problem| match problem {
        Problem::UnreadablePath { error, .. } => {
            ConfigError::file(path, Problem::Unreadable(error))
        }
        other => ConfigError::file(path, other),
    })?;
    String::from_utf8(as_utf_8(&bytes).into_owned())
        .map_err(|_| ConfigError::file(path, Problem::NotText))
}

/// Reads a file of settings or definitions, as text.
pub fn read_file(path: &Path) -> Result<String, ConfigError> {
    read_text(path, MAX_FILE_BYTES)
}

/// Parses YAML. `yaml_serde` refuses repeated keys, and its errors name the key or the line.
pub(crate) fn parse_yaml<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, ConfigError> {
    yaml::from_str(text).map_err(|error| match dotted_key(text) {
        Some(key) => ConfigError::dotted(&key, Origin::File(path.to_owned())),
        None => ConfigError::file(path, Problem::Syntax(one_line(&error.to_string()))),
    })
}

/// A key with a dot at the top level, where no file has one.
fn dotted_key(text: &str) -> Option<String> {
    let keys = yaml::from_str::<yaml_serde::Mapping>(text).ok()?.into_iter();
    keys.filter_map(|(key, _)| Some(key.as_str()?.to_owned())).find(|key| key.contains('.'))
}

/// Syncs the directory of a new file, so that the file's name is on disk.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
}

pub(crate) fn read_secret(file: &Path) -> Result<String, Problem> {
    Ok(String::from_utf8(read_private(file)?).map_err(|_| Problem::NotText)?.trim().to_owned())
}
