//! A copy in PostgreSQL. It needs no right but that to make tables in its schema, the first of the
//! `search_path`.
//!
//! A pooler such as PgBouncer may give the server's connection to another client after each
//! transaction. So every statement runs in a transaction, and settings and prepared statements end
//! with it.

use std::{
    pin::pin,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
    time::Duration,
};

use bytes::Bytes;
use futures_util::SinkExt as _;
use serde_json::json;
use tokio::time::timeout;
use tokio_postgres::types::Type;

use super::{
    Access,
    address::{Address, Role, Server},
    connection::{Connection, LOGIN_TIME, in_time},
    literal,
};
use crate::{error::Fault, row::SqlRow, table::Table};

/// Limit: the time for one statement. Then the server counts as away.
const STATEMENT_TIME: Duration = Duration::from_secs(1_800);
/// So much of a `COPY` is sent at once.
const PIECE_BYTES: usize = 64 << 10;
const OLDEST: u32 = 15;
/// With the number of the schema, this names the lock of the writer: "mdlt".
const LOCK_CLASS: i32 = 0x6d64_6c74;
const SCHEMA: &str = "(select oid from pg_namespace where nspname = current_schema())";

/// Whatever the role's settings are. All our queries go by an index, but fresh tables have no
/// statistics that would tell the planner so. Servers before version 17 have no
/// `transaction_timeout`.
const SETTINGS: &str = "
    set local standard_conforming_strings = on; set local timezone = 'UTC'; set local datestyle = iso;
    set local client_min_messages = error; set local lock_timeout = '3s';
    set local statement_timeout = 0; set local idle_in_transaction_session_timeout = 0;
    set local enable_seqscan = off; set local enable_hashjoin = off; set local enable_mergejoin = off; set local jit = off;
    select set_config('transaction_timeout', '0', true) where current_setting('transaction_timeout', true) <> '0'";
/// Makes a statement fail if a policy could hide rows from it. Otherwise a purge would silently
/// delete nothing.
const FOR_WRITING: &str = "set local row_security = off";
/// Only without a pooler. The server notices within a minute that a mirror's machine is gone, and
/// frees its lock.
const SESSION: &str = "
    set idle_session_timeout = 0; set tcp_keepalives_idle = 30; set tcp_keepalives_interval = 10; set tcp_keepalives_count = 3";

pub struct Postgres {
    connection: Connection,
    /// Behind a pooler, the writer's lock belongs to a transaction that stays open on this second
    /// connection. That transaction has no id and keeps no snapshot, so it does not hold back
    /// `VACUUM`.
    lock: Option<Connection>,
    access: Access,
    is_in_transaction: AtomicBool,
}

impl Postgres {
    pub async fn open(address: &Address, access: Access) -> Result<Self, Fault> {
        let (connection, server) = Connection::to_any(address).await?;
        let mut database =
            Self { connection, lock: None, access, is_in_transaction: AtomicBool::new(false) };
        in_time(LOGIN_TIME, database.set_up(server)).await?;
        if database.lock.is_some() {
            let said = "the pooler has no second connection free, and a mirror needs two; raise \
                        its pool_size";
            timeout(LOGIN_TIME, database.execute("select 1"))
                .await
                .map_err(|_| Fault::Other(said.into()))??;
        }
        Ok(database)
    }

    async fn set_up(&mut self, server: &Server) -> Result<(), Fault> {
        self.check().await?;
        let is_pooled = self.is_pooled(server).await?;
        if !is_pooled {
            self.execute(SESSION).await?;
        }
        // It waits a moment for the lock: the server may not have noticed yet that the last mirror
        // was killed.
        let key = format!("{LOCK_CLASS}, {SCHEMA}::integer");
        let locked = match self.access {
            Access::Read => Ok(()),
            Access::Write if is_pooled => {
                let script = format!(
                    "begin isolation level read committed; {SETTINGS}; select \
                     pg_advisory_xact_lock({key})"
                );
                self.lock.insert(Connection::to(server, Role::Any).await?).execute(&script).await
            }
            Access::Write => {
                self.run(self.execute(&format!("select pg_advisory_lock({key})"))).await
            }
        };
        locked.map_err(
            |fault| if matches!(fault, Fault::Locked(_)) { Fault::Occupied } else { fault },
        )
    }

    /// A pooler logs in by itself, so the session did not begin with our `application_name`.
    async fn is_pooled(&self, server: &Server) -> Result<bool, Fault> {
        let first =
            self.query("select reset_val from pg_settings where name = 'application_name'").await?;
        Ok(first.first().and_then(|row| row[0].as_deref()) != server.config.get_application_name())
    }

    /// `begin` is the statement that begins it.
    pub async fn begin(&self, begin: &str) -> Result<(), Fault> {
        if let Some(lock) = &self.lock {
            // Fails if the lock was lost with its connection.
            in_time(STATEMENT_TIME, lock.execute("select 1")).await?;
        }
        self.is_in_transaction.store(true, Relaxed);
        let more = if self.access == Access::Write { FOR_WRITING } else { "" };
        in_time(STATEMENT_TIME, self.execute(&format!("{begin}; {SETTINGS}; {more}"))).await
    }

    /// Makes one of the calls below: in the open transaction, or else in one of its own.
    pub async fn run<T>(&self, call: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
        if self.is_in_transaction.load(Relaxed) {
            return in_time(STATEMENT_TIME, call).await;
        }
        self.begin("begin").await?;
        let result = in_time(STATEMENT_TIME, call).await?;
        in_time(STATEMENT_TIME, self.execute("commit")).await.map(|()| result)
    }

    async fn check(&self) -> Result<(), Fault> {
        let select = "select current_setting('server_version_num')::integer / 10000, \
                      getdatabaseencoding(), current_schema()";
        let row = self.query(select).await?.pop().unwrap_or_default();
        match &row[..] {
            [Some(version), ..] if version.parse().is_ok_and(|version: u32| version < OLDEST) => {
                Err(Fault::Unfit(format!(
                    "it is PostgreSQL {version}, and {OLDEST} or later is needed"
                )))
            }
            [_, Some(encoding), _] if encoding != "UTF8" => Err(Fault::Unfit(format!(
                "its encoding is {encoding}, which cannot hold every text; use createdb --encoding \
                 UTF8 --template template0"
            ))),
            [_, _, None] => Err(Fault::Rights("no schema in its search_path exists".into())),
            _ => Ok(()),
        }
    }

    pub async fn execute(&self, script: &str) -> Result<(), Fault> {
        if matches!(script, "commit" | "rollback") {
            self.is_in_transaction.store(false, Relaxed);
        }
        self.connection.execute(script).await
    }

    pub async fn query(&self, select: &str) -> Result<Vec<SqlRow>, Fault> {
        self.connection.query(select).await
    }

    pub async fn delete(&self, statement: &str) -> Result<u64, Fault> {
        Ok(self.connection.client.execute(statement, &[]).await?)
    }

    pub async fn insert(&self, table: Table, rows: &[SqlRow]) -> Result<(), Fault> {
        let copy = format!("copy {} ({}) from stdin", table.name, table.columns);
        let mut sink = pin!(self.connection.client.copy_in::<_, Bytes>(&copy).await?);
        let mut text = Vec::new();
        for row in rows {
            put_line(&mut text, row);
            if text.len() >= PIECE_BYTES {
                sink.send(Bytes::copy_from_slice(&text)).await?;
                text.clear();
            }
        }
        sink.feed(text.into()).await?;
        Ok(sink.finish().await.map(drop)?)
    }

    pub async fn has(&self, table: &str) -> Result<bool, Fault> {
        let select = format!(
            "select 1 from pg_class where relname = {} and relnamespace = {SCHEMA}",
            literal(table)
        );
        Ok(!self.query(&select).await?.is_empty())
    }

    /// A view brings a type with its name.
    pub async fn is_taken(&self, name: &str) -> Result<bool, Fault> {
        let name = literal(name);
        let select = format!(
            "select 1 where to_regclass(quote_ident({name})) is not null
             or exists (select from pg_type where typname = {name} and typnamespace = {SCHEMA})"
        );
        Ok(!self.query(&select).await?.is_empty())
    }

    /// The server writes JSON, times and truth values in its own way.
    pub async fn normalise(&self, table: Table, rows: &mut [SqlRow]) -> Result<(), Fault> {
        if rows.is_empty() {
            return Ok(());
        }
        let statement = self
            .connection
            .client
            .prepare(&format!("select {} from {}", table.columns, table.name))
            .await?;
        for (at, column) in statement.columns().iter().enumerate() {
            if [Type::JSONB, Type::TIMESTAMPTZ, Type::BOOL].contains(column.type_()) {
                let cells = literal(
                    &json!(rows.iter().map(|row| &row[at]).collect::<Vec<_>>()).to_string(),
                );
                let select = format!(
                    "select value::{} from json_array_elements_text({cells})",
                    column.type_()
                );
                rows.iter_mut()
                    .zip(self.query(&select).await?)
                    .for_each(|(row, mut cell)| row[at] = cell.remove(0));
            }
        }
        Ok(())
    }
}

/// In the text format of `COPY`.
fn put_line(text: &mut Vec<u8>, row: &SqlRow) {
    for (at, cell) in row.iter().enumerate() {
        text.extend((at > 0).then_some(b'\t'));
        match cell {
            None => text.extend_from_slice(br"\N"),
            Some(cell) => cell.bytes().for_each(|byte| match byte {
                b'\\' => text.extend_from_slice(br"\\"),
                b'\t' => text.extend_from_slice(br"\t"),
                b'\n' => text.extend_from_slice(br"\n"),
                b'\r' => text.extend_from_slice(br"\r"),
                _ => text.push(byte),
            }),
        }
    }
    text.push(b'\n');
}
