//! A connection to one of the servers of a PostgreSQL address, and what its errors mean.

use std::{error::Error as _, time::Duration};

use minidlt_client_base::follower::Task;
use tokio::time::timeout;
use tokio_postgres::{Client, Error, SimpleQueryMessage, error::SqlState};

use super::address::{Address, Role, Server};
use crate::{error::Fault, row::SqlRow};

/// Limit: the time for connecting and logging in, for each host.
pub const LOGIN_TIME: Duration = Duration::from_secs(30);

pub struct Connection {
    pub client: Client,
    _driver: Task<()>,
}

pub async fn in_time<T>(
    time: Duration,
    call: impl Future<Output = Result<T, Fault>>,
) -> Result<T, Fault> {
    timeout(time, call)
        .await
        .map_err(|_| Fault::Away(format!("no answer within {} s", time.as_secs())))?
}

impl Connection {
    /// To the first server that lets it in, and has the role that the address asks for.
    pub async fn to_any(address: &Address) -> Result<(Self, &Server), Fault> {
        let mut failure = Fault::Away("no host is named".into());
        for (server, role) in address.attempts() {
            match in_time(LOGIN_TIME, Self::to(server, role)).await {
                Ok(connection) => return Ok((connection, server)),
                // A refusal says more than a host that is down.
                Err(fault) if matches!(failure, Fault::Away(_)) => failure = fault,
                Err(_) => {}
            }
        }
        Err(failure)
    }

    pub async fn to(server: &Server, role: Role) -> Result<Self, Fault> {
        let (client, driver) = server.config.connect(server.tls.clone()).await?;
        // The next call tells of an error.
        let connection = Self { client, _driver: Task::spawn(async { drop(driver.await) }) };
        let (select, name) = match role {
            Role::Any => return Ok(connection),
            Role::Primary => ("select 1 where not pg_is_in_recovery()", "primary"),
            Role::Standby => ("select 1 where pg_is_in_recovery()", "standby"),
        };
        if connection.query(select).await?.is_empty() {
            return Err(Fault::Away(format!(
                "target_session_attrs asks for a {name}, and none was reached"
            )));
        }
        Ok(connection)
    }

    pub async fn execute(&self, script: &str) -> Result<(), Fault> {
        Ok(self.client.batch_execute(script).await?)
    }

    pub async fn query(&self, select: &str) -> Result<Vec<SqlRow>, Fault> {
        let rows =
            self.client.simple_query(select).await?.into_iter().filter_map(
                |message| match message {
                    SimpleQueryMessage::Row(row) => {
                        Some((0..row.len()).map(|at| row.get(at).map(Into::into)).collect())
                    }
                    _ => None,
                },
            );
        Ok(rows.collect())
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        let Some(refusal) = error.as_db_error() else {
            let said = error
                .source()
                .map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"));
            return match said {
                _ if said.contains("password") => Self::Login(said),
                _ if said.contains("TLS") => {
                    Self::Other(format!("{said}; check sslmode and sslrootcert"))
                }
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
            SqlState::INVALID_PASSWORD | SqlState::INVALID_AUTHORIZATION_SPECIFICATION => {
                Self::Login(said)
            }
            SqlState::INVALID_CATALOG_NAME => {
                Self::Other(format!("{said}; create it with createdb"))
            }
            SqlState::UNIQUE_VIOLATION => Self::Edited(said),
            SqlState::UNDEFINED_TABLE | SqlState::UNDEFINED_COLUMN => Self::lost(&said),
            _ => Self::Other(said),
        }
    }
}
