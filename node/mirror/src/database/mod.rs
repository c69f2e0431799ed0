//! PostgreSQL and SQLite behind one set of calls. Values go in and come out as text.

mod address;
mod connection;
mod postgres;
mod sqlite;

use std::{
    fmt::{self, Display},
    path::PathBuf,
    str::FromStr,
};

use serde_json::Value;

pub use self::sqlite::Sqlite;
use self::{address::Address, postgres::Postgres};
use crate::{
    error::{Fault, MirrorError},
    row::SqlRow,
    table::Table,
};

/// Where a copy is. It is shown without a password.
#[derive(Clone)]
pub enum Target {
    Postgres(Box<Address>),
    Sqlite(PathBuf),
}

impl FromStr for Target {
    type Err = MirrorError;

    /// A URL of PostgreSQL, which the variables `PG…` complete, or the path of a file.
    fn from_str(text: &str) -> Result<Self, MirrorError> {
        let refused = "specify postgresql://USER@HOST/DATABASE, or the path of an SQLite file";
        match text.split_once("://") {
            Some(("postgres" | "postgresql", rest)) => {
                let address = Address::parse(rest, |name| std::env::var(name).ok());
                Ok(Self::Postgres(address.map_err(MirrorError::Address)?.into()))
            }
            // Errors name a file, so it must not be a misspelt address with a password.
            None if !(text.is_empty()
                || text.contains('=')
                || (text.contains(':') && text.contains('@'))) =>
            {
                Ok(Self::Sqlite(text.into()))
            }
            _ => Err(MirrorError::Address(refused.into())),
        }
    }
}

impl Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Postgres(address) => f.write_str(&address.name),
            Self::Sqlite(path) => path.display().fmt(f),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Read,
    /// For one mirror at a time.
    Write,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    Postgres,
    Sqlite,
}

/// What SQLite has instead. With the last one, version 3.40 would read all revisions of a record to
/// find the next.
const SQLITE: [(&str, &str); 17] = [
    ("jsonb_array_elements", "json_each"),
    (
        "create or replace view ledger_private_revisions",
        "drop view ledger_private_revisions; create view ledger_private_revisions",
    ),
    (
        "create or replace view ledger_private_current",
        "drop view ledger_private_current; create view ledger_private_current",
    ),
    (
        "create or replace view ledger_private_links",
        "drop view ledger_private_links; create view ledger_private_links",
    ),
    ("create or replace view", "create view"),
    ("grant select on ledger_private_gaps to public;", ""),
    ("split_part(p.account, '/', 1)", "substr(p.account, 1, instr(p.account || '/', '/') - 1)"),
    (" at time zone 'UTC'", ""),
    (" as date)", " as text)"),
    (" date date", " date text"),
    (" jsonb", " text"),
    (" timestamptz", " text"),
    (" using hash", ""),
    (" with (security_invoker)", ""),
    ("alter table ledger_private enable row level security;", ""),
    ("alter table ledger_private_postings enable row level security;", ""),
    (" and n.revision > 1", ""),
];

impl Dialect {
    /// A step of the layout, which is written for PostgreSQL.
    pub fn of(self, step: &str) -> String {
        match self {
            Self::Postgres => step.into(),
            Self::Sqlite => {
                SQLITE.iter().fold(step.into(), |step, (from, to)| step.replace(from, to))
            }
        }
    }
}

/// A text within SQL. It must have no NUL.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// A name within SQL.
pub fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// One connection. After an error, drop it: that undoes an open transaction.
pub struct Database {
    name: String,
    engine: Engine,
}

enum Engine {
    Postgres(Postgres),
    Sqlite(Sqlite),
}

/// Makes the same call of either engine.
macro_rules! call {
    ($database:expr, $method:ident($($argument:expr),*)) => {
        match &$database.engine {
            Engine::Postgres(engine) => engine.run(engine.$method($($argument),*)).await,
            Engine::Sqlite(engine) => engine.$method($($argument),*),
        }
        .map_err(|fault| $database.fault(fault))
    };
}

impl Database {
    pub async fn open(target: &Target, access: Access) -> Result<Self, MirrorError> {
        let engine = match target {
            Target::Postgres(address) => {
                Postgres::open(address, access).await.map(Engine::Postgres)
            }
            Target::Sqlite(path) => Sqlite::open(path, access).map(Engine::Sqlite),
        };
        let database = target.to_string();
        match engine {
            Ok(engine) => Ok(Self { name: database, engine }),
            Err(fault) => Err(MirrorError::Database { database, fault }),
        }
    }

    pub fn fault(&self, fault: Fault) -> MirrorError {
        MirrorError::Database { database: self.name.clone(), fault }
    }

    pub fn dialect(&self) -> Dialect {
        match self.engine {
            Engine::Postgres(_) => Dialect::Postgres,
            Engine::Sqlite(_) => Dialect::Sqlite,
        }
    }

    pub async fn execute(&self, script: &str) -> Result<(), MirrorError> {
        call!(self, execute(script))
    }

    pub async fn query(&self, select: &str) -> Result<Vec<SqlRow>, MirrorError> {
        call!(self, query(select))
    }

    /// Returns the number of rows.
    pub async fn delete(&self, statement: &str) -> Result<u64, MirrorError> {
        call!(self, delete(statement))
    }

    pub async fn insert(&self, table: Table, rows: &[SqlRow]) -> Result<(), MirrorError> {
        if rows.is_empty() { Ok(()) } else { call!(self, insert(table, rows)) }
    }

    /// Whether one of our tables is there.
    pub async fn has(&self, table: &str) -> Result<bool, MirrorError> {
        call!(self, has(table))
    }

    /// Whether a view with this name would fail, or hide something.
    pub async fn is_taken(&self, name: &str) -> Result<bool, MirrorError> {
        call!(self, is_taken(name))
    }

    /// Takes deleted rows out of the database's log, where that is possible. `false` if it must be
    /// tried again.
    pub async fn clear_log(&self) -> Result<bool, MirrorError> {
        self.sqlite().map_or(Ok(true), Sqlite::clear_log).map_err(|fault| self.fault(fault))
    }

    /// Lets only their owner read the files of SQLite.
    pub fn hide_files(&self) -> Result<(), MirrorError> {
        self.sqlite().map_or(Ok(()), Sqlite::hide_files).map_err(|fault| self.fault(fault))
    }

    /// Whether all users of the machine may read a file of SQLite.
    pub fn is_world_readable(&self) -> bool {
        self.sqlite().is_some_and(Sqlite::is_world_readable)
    }

    /// Writes the cells as the database would give them back.
    pub async fn normalise(&self, table: Table, rows: &mut [SqlRow]) -> Result<(), MirrorError> {
        let Engine::Postgres(engine) = &self.engine else { return Ok(()) };
        engine.run(engine.normalise(table, rows)).await.map_err(|fault| self.fault(fault))
    }

    /// The transaction ends when `commit` or `rollback` is executed, as a script of its own.
    pub async fn begin(&self) -> Result<(), MirrorError> {
        self.begin_by(if self.sqlite().is_some() { "begin immediate" } else { "begin" }).await
    }

    /// From here on, it sees no more of what others write.
    pub async fn begin_snapshot(&self) -> Result<(), MirrorError> {
        self.begin_by(if self.sqlite().is_some() {
            "begin"
        } else {
            "begin isolation level repeatable read"
        })
        .await
    }

    async fn begin_by(&self, statement: &str) -> Result<(), MirrorError> {
        let Engine::Postgres(engine) = &self.engine else { return self.execute(statement).await };
        engine.begin(statement).await.map_err(|fault| self.fault(fault))
    }

    pub async fn execute_atomically(&self, script: &str) -> Result<(), MirrorError> {
        self.begin().await?;
        self.execute(script).await?;
        self.execute("commit").await
    }

    /// The first cell of the first row, unless that is null or missing.
    pub async fn value<T: FromStr>(&self, select: &str) -> Result<Option<T>, MirrorError> {
        let rows = self.query(select).await?;
        rows.first().filter(|row| row[0].is_some()).map(|row| self.cell(row, 0)).transpose()
    }

    /// Selects from `found` for each of the `wanted`, which is `w.value` there.
    pub async fn look_up(
        &self,
        select: &str,
        wanted: Vec<Value>,
        found: &str,
    ) -> Result<Vec<SqlRow>, MirrorError> {
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let items = if self.sqlite().is_some() { "json_each" } else { "jsonb_array_elements" };
        let wanted = literal(&Value::from(wanted).to_string());
        self.query(&format!("select {select} from {items}({wanted}) w cross join {found}")).await
    }

    /// A cell that a mirror has written.
    pub fn cell<T: FromStr>(&self, row: &SqlRow, column: usize) -> Result<T, MirrorError> {
        let value = row[column].as_deref().and_then(|text| text.parse().ok());
        value.ok_or_else(|| self.fault(Fault::Edited("a value cannot be read".into())))
    }

    fn sqlite(&self) -> Option<&Sqlite> {
        if let Engine::Sqlite(engine) = &self.engine { Some(engine) } else { None }
    }

    /// Lets another mirror write again.
    pub fn into_sqlite(self) -> Option<rusqlite::Connection> {
        if let Engine::Sqlite(engine) = self.engine { Some(engine.connection) } else { None }
    }
}
