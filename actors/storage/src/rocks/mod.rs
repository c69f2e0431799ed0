//! Opens every RocksDB database of a node.
//!
//! RocksDB takes a damaged or older manifest for the truth: it opens at an earlier state, and
//! deletes the tables that this state lacks. So a database is first opened for reading, which
//! changes no file, and is opened for writing only if it is whole.

mod manifest;
pub(crate) mod record;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use rocksdb::{ColumnFamilyDescriptor, DB, ErrorKind, Options};
use thiserror::Error;

/// The file with the name of the manifest. If it is missing, RocksDB creates an empty database.
pub const CURRENT_FILE: &str = "CURRENT";
/// The extensions of write-ahead logs and of tables.
const LOG: &str = "log";
const TABLE: &str = "sst";

/// The column families of a database. `Vec::new` stands for the default one alone.
pub type Families = fn() -> Vec<ColumnFamilyDescriptor>;

/// Why a database cannot be used.
#[derive(Debug, Error)]
pub enum StoreError {
    /// An error of the system, which may be temporary.
    #[error("{0}")]
    Io(String),
    #[error("damaged: {0}")]
    Damaged(String),
}

impl From<rocksdb::Error> for StoreError {
    fn from(error: rocksdb::Error) -> Self {
        let reason = error.to_string();
        match error.kind() {
            ErrorKind::Corruption | ErrorKind::NotSupported | ErrorKind::InvalidArgument => {
                Self::Damaged(reason)
            }
            _ if reason.contains("No such file or directory") => Self::Damaged(reason),
            _ => Self::Io(reason),
        }
    }
}

impl From<io::Error> for StoreError {
    fn from(error: io::Error) -> Self {
        Self::Io(error.to_string())
    }
}

/// Opens or creates a database. `accept` sees an existing one before any of its files is changed,
/// and may refuse it.
pub fn open<E>(
    directory: &Path,
    options: &Options,
    families: Families,
    failed: impl Fn(StoreError) -> E,
    accept: impl FnOnce(&DB) -> Result<(), E>,
) -> Result<DB, E> {
    check_manifest(directory).map_err(&failed)?;

    if directory.join(CURRENT_FILE).exists() {
        let db = read(directory, options, families).map_err(&failed)?;
        check_tables(directory, &db).map_err(&failed)?;
        accept(&db)?;
    }

    DB::open_cf_descriptors(options, directory, families()).map_err(|error| failed(error.into()))
}

/// Opens or creates a database that follows from other data, so that any earlier state will do.
pub fn open_derived(directory: &Path, options: &Options) -> Result<DB, StoreError> {
    open(directory, options, Vec::new, |error| error, |_| Ok(()))
}

/// Checks the files that RocksDB reads first. A process that was killed while it created a database
/// leaves neither tables nor logs.
pub fn check_manifest(directory: &Path) -> Result<(), StoreError> {
    if directory.join(CURRENT_FILE).exists() {
        return manifest::check(directory, CURRENT_FILE);
    }

    if has_log(directory)? || !numbered(directory, TABLE)?.is_empty() {
        return Err(StoreError::Damaged(format!("its file {CURRENT_FILE} is missing")));
    }
    Ok(())
}

/// Whether there is a write-ahead log, as in every database that has been opened for writing.
pub fn has_log(directory: &Path) -> Result<bool, StoreError> {
    Ok(!numbered(directory, LOG)?.is_empty())
}

/// The options with which a database is read. They check the logs that its manifest lists, if any.
/// RocksDB (11.8) crashes if it is told to ignore those while it only reads.
pub fn to_read(options: &Options) -> Options {
    let mut options = options.clone();
    options.set_track_and_verify_wals_in_manifest(true);
    options
}

/// Opens a database for reading, with those of the families that it has.
fn read(directory: &Path, options: &Options, families: Families) -> Result<DB, StoreError> {
    let names = DB::list_cf(options, directory)?;
    let mut families = families();
    families.retain(|family| names.iter().any(|name| name == family.name()));

    Ok(DB::open_cf_descriptors_read_only(&to_read(options), directory, families, false)?)
}

/// Checks that the manifest and the directory agree on the tables.
fn check_tables(directory: &Path, db: &DB) -> Result<(), StoreError> {
    let mut unlisted = numbered(directory, TABLE)?;
    let mut newest_known = manifest_number(directory)?;
    for table in db.live_files()? {
        let name = table.name.trim_start_matches('/');
        let number = number_of(Path::new(name));
        let path = number.and_then(|number| unlisted.remove(&number));
        let bytes = path.map(fs::metadata).transpose()?.map(|file| file.len());
        if bytes != Some(table.size as u64) {
            return Err(StoreError::Damaged(format!("its file {name} is missing or cut short")));
        }
        newest_known = newest_known.max(number);
    }

    // A crash also leaves tables that the manifest lacks, but their rows are still in a log or in
    // other tables. All files are numbered in the order of their creation, and a log is deleted only
    // once the manifest is newer than the next log, or lists a table that is.
    let oldest_log = numbered(directory, LOG)?.into_keys().next();
    if let Some(table) = unlisted.keys().next_back()
        && oldest_log > newest_known
    {
        let reason = format!("its manifest is older than its file {table:06}.{TABLE}");
        return Err(StoreError::Damaged(reason));
    }
    Ok(())
}

fn manifest_number(directory: &Path) -> io::Result<Option<u64>> {
    let name = fs::read_to_string(directory.join(CURRENT_FILE))?;
    Ok(name.trim_end().rsplit_once('-').and_then(|(_, number)| number.parse().ok()))
}

/// RocksDB's files with this extension, by their numbers. The directory need not exist.
fn numbered(directory: &Path, extension: &str) -> io::Result<BTreeMap<u64, PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
        entries => entries?,
    };

    let mut files = BTreeMap::new();
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_some_and(|found| found == extension)
            && let Some(number) = number_of(&path)
        {
            files.insert(number, path);
        }
    }
    Ok(files)
}

fn number_of(path: &Path) -> Option<u64> {
    path.file_stem()?.to_str()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use tempfile::{TempDir, tempdir};

    use super::*;

    fn open_in(directory: &TempDir) -> Result<DB, StoreError> {
        let mut options = Options::default();
        options.create_if_missing(true);
        open_derived(directory.path(), &options)
    }

    fn files(directory: &TempDir) -> BTreeMap<PathBuf, Vec<u8>> {
        let paths = fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path());
        paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
    }

    fn manifest_of(directory: &TempDir) -> PathBuf {
        let name = fs::read_to_string(directory.path().join(CURRENT_FILE)).unwrap();
        directory.path().join(name.trim_end())
    }

    /// Two rows in tables, and one in the log. Also returns the manifest before the second table.
    fn database() -> (TempDir, Vec<u8>) {
        let directory = tempdir().unwrap();
        let db = open_in(&directory).unwrap();

        db.put("first", []).and_then(|()| db.flush()).unwrap();
        let older = fs::read(manifest_of(&directory)).unwrap();
        db.put("second", []).and_then(|()| db.flush()).unwrap();
        db.put("third", []).unwrap();

        drop(db);
        (directory, older)
    }

    #[track_caller]
    fn assert_refused_and_unchanged(directory: &TempDir, case: &str) {
        let before = files(directory);
        let opened = open_in(directory).map(drop);
        assert!(matches!(opened, Err(StoreError::Damaged(_))), "{case}: {opened:?}");
        assert!(files(directory) == before, "{case}: a file was changed");
    }

    #[test]
    fn flipped_bit_in_the_last_records_of_a_manifest_deletes_no_table() {
        let (directory, older) = database();
        let path = manifest_of(&directory);
        let sound = fs::read(&path).unwrap();

        for bit in 8 * older.len()..8 * (older.len() + record::HEAD_BYTES + 1) {
            let mut flipped = sound.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            fs::write(&path, flipped).unwrap();
            assert_refused_and_unchanged(&directory, &format!("bit {bit}"));
        }

        fs::write(&path, sound).unwrap();
        assert!(open_in(&directory).unwrap().get("second").unwrap().is_some());
    }

    #[test]
    fn older_manifest_is_refused() {
        let (directory, older) = database();
        fs::write(manifest_of(&directory), older).unwrap();
        assert_refused_and_unchanged(&directory, "an older manifest");

        // As after an orderly stop.
        for log in numbered(directory.path(), LOG).unwrap().values() {
            fs::write(log, "").unwrap();
        }
        assert_refused_and_unchanged(&directory, "an older manifest, and an empty log");
    }

    #[test]
    fn missing_table_or_name_of_the_manifest_is_refused() {
        for name in [Some(CURRENT_FILE), None] {
            let (directory, _) = database();
            let table = numbered(directory.path(), TABLE).unwrap().into_values().next().unwrap();
            let path = name.map_or(table, |name| directory.path().join(name));

            fs::remove_file(&path).unwrap();
            assert_refused_and_unchanged(&directory, &path.display().to_string());
        }
    }

    #[test]
    fn table_that_a_crash_has_left_is_no_damage() {
        let (directory, _) = database();

        // The first log was begun by a flush, and the second by a start.
        for table in ["000099.sst", "000199.sst"] {
            fs::write(directory.path().join(table), "unfinished").unwrap();
            let db = open_in(&directory).unwrap();
            assert!(["first", "second", "third"].iter().all(|key| db.get(key).unwrap().is_some()));
        }
    }
}
