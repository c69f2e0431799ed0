//! Copies a ledger and makes the copy the ledger of another node. Only the copy is written to.
//!
//! The contents of a ledger are the same on every node, and proven from genesis. Only two things
//! belong to a node: its identity in the `meta` entries, and the write mark. The mark must be
//! secret (`mark.rs`), but whoever made the copy knows it. So both are replaced.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs::{self, DirBuilder, File, Metadata},
    io,
    os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use minidlt_protocol::types::Identity;
use rocksdb::{BottommostLevelCompaction, CompactOptions, DB, FlushOptions, WriteBatch};
use thiserror::Error;

use super::{
    database::handle,
    mark::Mark,
    open::{
        LOCK_FILE, OpenError, check_begins, cut_torn_write, lock_to_read, open_to_write, refused,
    },
    schema::{Family, meta, seal},
    verify::{Options, Progress, Stage},
    writer::synced,
};

/// Only the owner may read a ledger.
const DIRECTORY_MODE: u32 = 0o700;
const FILE_MODE: u32 = 0o600;
/// RocksDB's lock file and the node's. RocksDB's text logs, whose names begin with `INFO_LOG`, are
/// not copied either: they contain no data.
const NOT_COPIED: [&str; 2] = ["LOCK", LOCK_FILE];
const INFO_LOG: &str = "LOG";

/// Why a ledger was not copied.
#[derive(Debug, Error)]
pub enum CopyError {
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error("{}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error("interrupted before all its files were copied")]
    Interrupted,
}

fn failed(path: &Path) -> impl Fn(io::Error) -> CopyError {
    move |error| CopyError::Io { path: path.to_owned(), error }
}

/// Copies the files of a backup, or of a ledger that no node is using, into the new directory `to`,
/// and makes them the ledger of `node`. When this returns, all of it is on disk, except for the
/// name of `to`.
pub fn copy_as(
    from: &Path,
    to: &Path,
    node: &Identity,
    options: &Options<'_>,
) -> Result<(), CopyError> {
    let _until_copied = lock_to_read(from)?;
    let files = files(from)?;
    DirBuilder::new().mode(DIRECTORY_MODE).create(to).map_err(failed(to))?;
    let mut done = 0;
    let total = files.values().map(Metadata::len).sum();
    for (name, metadata) in files {
        options.tell(Progress::of(Stage::Copy, done, total)).map_err(|_| CopyError::Interrupted)?;
        copy_file(&from.join(&name), &to.join(&name)).map_err(failed(&from.join(&name)))?;
        done += metadata.len();
    }
    adopt(to, node)?;
    File::open(to).and_then(|directory| directory.sync_all()).map_err(failed(to))
}

/// The names, sizes and times of the files that [`copy_as`] would copy. They tell whether it is
/// still the same ledger.
pub fn describe_copy(from: &Path) -> Result<String, CopyError> {
    let _until_listed = lock_to_read(from)?;
    let line = |(name, file): (OsString, Metadata)| {
        format!("{} {} {}.{:09}\n", name.display(), file.len(), file.mtime(), file.mtime_nsec())
    };
    Ok(files(from)?.into_iter().map(line).collect())
}

fn files(from: &Path) -> Result<BTreeMap<OsString, Metadata>, CopyError> {
    check_begins(from)?;
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(from).map_err(failed(from))? {
        let entry = entry.map_err(failed(from))?;
        let name = entry.file_name();
        let beside = NOT_COPIED.iter().any(|other| name == *other)
            || name.to_string_lossy().starts_with(INFO_LOG);
        // A ledger contains no directories.
        files.extend(
            entry
                .path()
                .metadata()
                .ok()
                .filter(|file| !beside && file.is_file())
                .map(|file| (name, file)),
        );
    }
    Ok(files)
}

fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut copy = fs::OpenOptions::new().write(true).create_new(true).mode(FILE_MODE).open(to)?;
    io::copy(&mut File::open(from)?, &mut copy)?;
    copy.sync_all()
}

/// Makes the copy the ledger of `node`. Data that is only in the log, under the old mark, is first
/// written to tables.
fn adopt(directory: &Path, node: &Identity) -> Result<(), CopyError> {
    cut_torn_write(directory)?;
    flush(directory, &open_to_write(directory)?)?;
    let mark = Mark::make(directory).map_err(failed(directory))?;
    let db = open_to_write(directory)?;
    let mut batch = WriteBatch::default();
    batch.put_log_data(&mark);
    batch.put_cf(handle(&db, Family::Meta), meta::NODE, seal(node));
    db.write_opt(batch, &synced()).map_err(|error| refused(directory, &error))?;
    flush(directory, &db)
}

/// Writes the tables of a verified copy anew. The check has read their rows, but not their Bloom
/// filters, with which whoever made the copy could hide a row from this node alone.
pub fn renew_filters(directory: &Path) -> Result<(), CopyError> {
    let db = open_to_write(directory)?;
    let mut options = CompactOptions::default();
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    for family in Family::WITH_FILTER {
        db.compact_range_cf_opt(handle(&db, family), None::<&[u8]>, None::<&[u8]>, &options);
    }
    // A compaction returns no error, but the next write to the database does.
    flush(directory, &db)
}

fn flush(directory: &Path, db: &DB) -> Result<(), CopyError> {
    let families = Family::ALL.map(|family| handle(db, family));
    let flushed = db.flush_cfs_opt(&families, &FlushOptions::default());
    Ok(flushed.map_err(|error| refused(directory, &error))?)
}
