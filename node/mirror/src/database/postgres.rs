//! A copy in PostgreSQL. It needs no right but that to make tables in its schema, the first of the `search_path`.

use std::{error::Error as _, pin::pin, time::Duration};

use bytes::Bytes;
use futures_util::SinkExt as _;
use minidlt_client::follower::Task;
use serde_json::json;
use tokio::time::timeout;
use tokio_postgres::{Client, Error, SimpleQueryMessage, error::SqlState, types::Type};

use super::{Access, address::Address, literal};
use crate::{error::Fault, layout::Table, row::Row};

/// Limit: the time for connecting and logging in.
const LOGIN_TIME: Duration = Duration::from_secs(30);
/// Limit: the time for one statement. Then the server counts as away.
const STATEMENT_TIME: Duration = Duration::from_secs(1_800);
/// So much of a `COPY` is sent at once.
const PIECE_BYTES: usize = 64 << 10;
const OLDEST: u32 = 15;
/// With the number of the schema, this names the lock of the writer: "mdlt".
const LOCK_CLASS: i32 = 0x6d64_6c74;
const SCHEMA: &str = "(select oid from pg_namespace where nspname = current_schema())";

/// Whatever the role's settings are. The server notices within a minute that a mirror's machine is gone, and frees its lock.
/// All our queries go by an index, but fresh tables have no statistics that would tell the planner so.
const SESSION: &str = "
    set standard_conforming_strings = on; set timezone = 'UTC'; set datestyle = iso; set client_min_messages = error;
    set statement_timeout = 0; set idle_session_timeout = 0; set idle_in_transaction_session_timeout = 0;
    set lock_timeout = '3s'; set tcp_keepalives_idle = 30; set tcp_keepalives_interval = 10; set tcp_keepalives_count = 3;
    set enable_seqscan = off; set enable_hashjoin = off; set enable_mergejoin = off; set jit = off";

pub struct Postgres {
    client: Client,
    _connection: Task<()>,
}

pub async fn in_time<T>(call: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
    timeout(STATEMENT_TIME, call).await.map_err(|_| late(STATEMENT_TIME))?
}

fn late(time: Duration) -> Fault {
    Fault::Away(format!("no answer within {} s", time.as_secs()))
}

impl Postgres {
    pub async fn open(address: &Address, access: Access) -> Result<Self, Fault> {
        let open = async {
            let (client, connection) = address.config.connect(address.tls.clone()).await?;
            // The next call tells of an error.
            let server = Self { client, _connection: Task::spawn(async { drop(connection.await) }) };
            server.check().await?;
            server.execute(SESSION).await?;
            if access == Access::Write {
                // It waits a moment: the server may not have noticed yet that the last mirror was killed.
                let locked = server.execute(&format!("select pg_advisory_lock({LOCK_CLASS}, {SCHEMA}::integer)")).await;
                locked.map_err(|fault| if matches!(fault, Fault::Locked(_)) { Fault::Occupied } else { fault })?;
            }
            Ok(server)
        };
        timeout(LOGIN_TIME, open).await.map_err(|_| late(LOGIN_TIME))?
    }

    async fn check(&self) -> Result<(), Fault> {
        let select =
            "select current_setting('server_version_num')::integer / 10000, getdatabaseencoding(), current_schema()";
        let row = self.query(select).await?.pop().unwrap_or_default();
        match &row[..] {
            [Some(version), ..] if version.parse().is_ok_and(|version: u32| version < OLDEST) => {
                Err(Fault::Unfit(format!("it is PostgreSQL {version}, and {OLDEST} or later is needed")))
            }
            [_, Some(encoding), _] if encoding != "UTF8" => Err(Fault::Unfit(format!(
                "its encoding is {encoding}, which cannot hold every text; use createdb --encoding UTF8 --template template0"
            ))),
            [_, _, None] => Err(Fault::Rights("no schema of its search_path is there".into())),
            _ => Ok(()),
        }
    }

    pub async fn execute(&self, script: &str) -> Result<(), Fault> {
        Ok(self.client.batch_execute(script).await?)
    }

    pub async fn query(&self, select: &str) -> Result<Vec<Row>, Fault> {
        let rows = self.client.simple_query(select).await?.into_iter().filter_map(|message| match message {
            SimpleQueryMessage::Row(row) => Some((0..row.len()).map(|at| row.get(at).map(Into::into)).collect()),
            _ => None,
        });
        Ok(rows.collect())
    }

    pub async fn delete(&self, statement: &str) -> Result<u64, Fault> {
        Ok(self.client.execute(statement, &[]).await?)
    }

    pub async fn insert(&self, table: Table, rows: &[Row]) -> Result<(), Fault> {
        let copy = format!("copy {} ({}) from stdin", table.name, table.columns);
        let (mut sink, mut text) = (pin!(self.client.copy_in::<_, Bytes>(&copy).await?), Vec::new());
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
        let select = format!("select 1 from pg_class where relname = {} and relnamespace = {SCHEMA}", literal(table));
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
    pub async fn normalise(&self, table: Table, rows: &mut [Row]) -> Result<(), Fault> {
        if rows.is_empty() {
            return Ok(());
        }
        let statement = self.client.prepare(&format!("select {} from {}", table.columns, table.name)).await?;
        for (at, column) in statement.columns().iter().enumerate() {
            if [Type::JSONB, Type::TIMESTAMPTZ, Type::BOOL].contains(column.type_()) {
                let cells = literal(&json!(Vec::from_iter(rows.iter().map(|row| &row[at]))).to_string());
                let select = format!("select value::{} from json_array_elements_text({cells})", column.type_());
                rows.iter_mut().zip(self.query(&select).await?).for_each(|(row, mut cell)| row[at] = cell.remove(0));
            }
        }
        Ok(())
    }
}

/// In the text format of `COPY`.
fn put_line(text: &mut Vec<u8>, row: &Row) {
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

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        let Some(refusal) = error.as_db_error() else {
            let said = error.source().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"));
            return match said {
                _ if said.contains("password") => Self::Login(said),
                _ if said.contains("TLS") => Self::Other(format!("{said}; look at sslmode and sslrootcert")),
                _ => Self::Away(said),
            };
        };
        // Its details may show a row.
        let said = refusal.message().to_owned();
        match refusal.code().clone() {
            SqlState::DISK_FULL => Self::Full(said),
            SqlState::READ_ONLY_SQL_TRANSACTION => Self::ReadOnly(said),
            SqlState::INSUFFICIENT_PRIVILEGE => Self::Rights(said),
            SqlState::LOCK_NOT_AVAILABLE => Self::Locked(said),
            SqlState::INVALID_PASSWORD | SqlState::INVALID_AUTHORIZATION_SPECIFICATION => Self::Login(said),
            SqlState::INVALID_CATALOG_NAME => Self::Other(format!("{said}; make it with createdb")),
            SqlState::UNIQUE_VIOLATION => Self::Edited(said),
            SqlState::UNDEFINED_TABLE | SqlState::UNDEFINED_COLUMN => Self::lost(&said),
            _ => Self::Other(said),
        }
    }
}
