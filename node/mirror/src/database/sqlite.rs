//! A copy in a file. Calls block: the process has nothing else to do meanwhile.

use std::{
    fs::{self, File, Permissions, TryLockError},
    io,
    os::unix::fs::PermissionsExt as _,
    path::{self, Path, PathBuf},
    time::Duration,
};

use rusqlite::{
    Connection, Error, ErrorCode, FileControl, MAIN_DB, OpenFlags, params_from_iter,
    types::ValueRef,
};

use super::{Access, literal};
use crate::{error::Fault, row::SqlRow, table::Table};

/// Limit: the wait for another program that writes to the file.
const BUSY_TIME: Duration = Duration::from_secs(5);

/// With a log, readers and the writer do not wait for each other. It is not synced at each commit:
/// what a power cut takes from its end is read from the ledger again. Temporary tables may have
/// private records.
const FOR_WRITING: &str = "
    pragma journal_mode = wal; pragma synchronous = normal; pragma journal_size_limit = 67108864;
    pragma cache_size = -32768; pragma secure_delete = on; pragma temp_store = memory; pragma temp.max_page_count = 262144";

pub struct Sqlite {
    pub(super) connection: Connection,
    path: PathBuf,
    /// A file of its own: closing a second handle of the database would release SQLite's locks.
    _lock: Option<File>,
}

impl Sqlite {
    pub(super) fn open(path: &Path, access: Access) -> Result<Self, Fault> {
        // So that no name has a special meaning, such as `:memory:`.
        let path = fs::canonicalize(path).or_else(|_| path::absolute(path)).map_err(of_file)?;
        let (lock, flags) = match access {
            Access::Read if !path.exists() => return Err(Fault::Empty),
            Access::Read => (None, OpenFlags::SQLITE_OPEN_READ_ONLY),
            Access::Write => (
                Some(lock(&path)?),
                OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_CREATE,
            ),
        };
        let connection = Connection::open_with_flags(&path, flags)?;
        connection.busy_timeout(BUSY_TIME)?;
        // A reader who cannot write to the directory needs the files `-wal` and `-shm`. The log is
        // still emptied on closing.
        connection.file_control(Some(MAIN_DB), FileControl::PersistWal(&mut 1))?;
        connection.execute_batch(if lock.is_some() {
            FOR_WRITING
        } else {
            "pragma temp_store = memory"
        })?;
        Ok(Self { connection, path, _lock: lock })
    }

    pub(super) fn execute(&self, script: &str) -> Result<(), Fault> {
        Ok(self.connection.execute_batch(script)?)
    }

    pub(super) fn query(&self, select: &str) -> Result<Vec<SqlRow>, Fault> {
        let mut statement = self.connection.prepare(select)?;
        let columns = statement.column_count();
        let rows = statement
            .query_map([], |row| (0..columns).map(|at| row.get_ref(at).map(text_of)).collect())?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub(super) fn delete(&self, statement: &str) -> Result<u64, Fault> {
        Ok(self.connection.execute(statement, [])? as u64)
    }

    pub(super) fn insert(&self, table: Table, rows: &[SqlRow]) -> Result<(), Fault> {
        let marks = table.column_names().map(|_| "?").collect::<Vec<_>>().join(", ");
        let insert = format!("insert into {} ({}) values ({marks})", table.name, table.columns);
        let mut statement = self.connection.prepare_cached(&insert)?;
        Ok(rows.iter().try_for_each(|row| statement.execute(params_from_iter(row)).map(drop))?)
    }

    pub(super) fn has(&self, name: &str) -> Result<bool, Fault> {
        Ok(!self
            .query(&format!(
                "select 1 from sqlite_schema where name = {} collate nocase",
                literal(name)
            ))?
            .is_empty())
    }

    pub(super) fn is_taken(&self, name: &str) -> Result<bool, Fault> {
        self.has(name)
    }

    /// It does not wait for readers that still need the log.
    pub(super) fn clear_log(&self) -> Result<bool, Fault> {
        self.connection.busy_timeout(Duration::ZERO)?;
        let is_busy =
            self.connection
                .query_row("pragma main.wal_checkpoint(truncate)", [], |row| row.get::<_, bool>(0));
        self.connection.busy_timeout(BUSY_TIME)?;
        Ok(!is_busy?)
    }

    pub(super) fn hide_files(&self) -> Result<(), Fault> {
        self.files()
            .try_for_each(|file| fs::set_permissions(file, Permissions::from_mode(0o600)))
            .map_err(of_file)
    }

    pub(super) fn is_world_readable(&self) -> bool {
        let mut found = self.files().filter_map(|file| fs::metadata(file).ok());
        found.any(|file| file.permissions().mode() & 0o004 != 0)
    }

    /// The files that have rows.
    fn files(&self) -> impl Iterator<Item = PathBuf> {
        let files = ["", "-wal"].map(|ending| beside(&self.path, ending));
        files.into_iter().filter(|file| file.exists())
    }
}

fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    name.into()
}

fn lock(path: &Path) -> Result<File, Fault> {
    if path.is_dir() {
        return Err(Fault::Unfit("it is a directory; name a file".into()));
    }
    let file =
        File::options().append(true).create(true).open(beside(path, "-lock")).map_err(of_file)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Fault::Occupied),
        Err(TryLockError::Error(error)) => Err(of_file(error)),
    }
}

fn text_of(value: ValueRef<'_>) -> Option<String> {
    match value {
        ValueRef::Null => None,
        ValueRef::Integer(number) => Some(number.to_string()),
        ValueRef::Real(number) => Some(format!("{number:?}")),
        ValueRef::Text(text) => Some(String::from_utf8_lossy(text).into()),
        ValueRef::Blob(bytes) => Some(format!("x'{}'", hex::encode(bytes))),
    }
}

fn of_file(error: io::Error) -> Fault {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Fault::Full(error.to_string()),
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem => {
            Fault::ReadOnly(error.to_string())
        }
        io::ErrorKind::NotFound => {
            Fault::Unfit("its directory does not exist; create it first".into())
        }
        _ => Fault::Other(error.to_string()),
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        // Without the statement, which may be long.
        let said = if let Error::SqlInputError { msg, .. } = &error {
            msg.clone()
        } else {
            error.to_string()
        };
        match error.sqlite_error_code() {
            Some(ErrorCode::DiskFull) => Self::Full(said),
            Some(ErrorCode::ReadOnly | ErrorCode::PermissionDenied | ErrorCode::CannotOpen) => {
                Self::ReadOnly(said)
            }
            Some(ErrorCode::DatabaseBusy | ErrorCode::DatabaseLocked) => Self::Locked(said),
            Some(ErrorCode::ConstraintViolation) => Self::Edited(said),
            Some(ErrorCode::NotADatabase) => {
                Self::Unfit("it is not an SQLite database; use another file".into())
            }
            Some(ErrorCode::DatabaseCorrupt) => {
                Self::Unfit(format!("{said}; remove the file to rebuild it"))
            }
            _ if said.starts_with("no such ") || said.contains(" has no column ") => {
                Self::lost(&said)
            }
            _ => Self::Other(said),
        }
    }
}
