//! Read-only queries of a copy of the ledger in SQLite.

mod arithmetic;
mod bounds;
mod comparison;
mod omissions;
mod sum;

use std::{collections::BTreeSet, path::Path, sync::Arc, thread};

use minidlt_protocol::types::Name;
use rusqlite::{
    Connection, Error, ErrorCode,
    hooks::{AuthAction, AuthContext, Authorization},
    types::ValueRef,
};
use serde_json::{Number, Value};
use tokio::sync::{mpsc, oneshot};

pub use self::omissions::Omissions;
use crate::{
    database::{Access, Database, Target},
    error::{Fault, MirrorError},
    extracts::Extracts,
    gaps::UNKNOWN_BALANCES,
    layout,
    views::is_keyword,
};

/// Limit: rows that wait for their reader. Then the query waits.
const WAITING_ROWS: usize = 64;
/// Limit: the memory of SQLite, also for sorting. It uses no temporary files, because rows may be
/// private.
const QUERY_BYTES: u64 = 4 << 30;

pub struct LocalCopy(pub(crate) Connection);

pub struct Answer {
    pub columns: Vec<String>,
    pub omissions: Omissions,
    rows: mpsc::Receiver<Result<Vec<Value>, MirrorError>>,
    mismatch: Arc<comparison::Mismatch>,
}

impl LocalCopy {
    /// Opens the copy as it is, without asking any node.
    pub async fn open(path: &Path) -> Result<Self, MirrorError> {
        let database = Database::open(&Target::Sqlite(path.into()), Access::Read).await?;
        if layout::version(&database).await? == 0 {
            return Err(database.fault(Fault::Empty));
        }
        let empty = database.fault(Fault::Empty);
        database.into_sqlite().map(Self).ok_or(empty)
    }

    /// The private books of which the copy has only the accounts of the reader `own`.
    pub async fn partial_books(path: &Path, own: &Name) -> Result<Vec<Name>, MirrorError> {
        let database = Database::open(&Target::Sqlite(path.into()), Access::Read).await?;
        if !database.has(layout::PRIVATE_POSTINGS.name).await? {
            return Ok(Vec::new());
        }
        Ok(Extracts::of(&database, own).await?.partial_for_reader())
    }

    /// Starts one query for a member of `own`, on its own thread. If the answer is dropped, the
    /// thread ends at the next row.
    pub async fn query(self, select: String, own: Name) -> Result<Answer, MirrorError> {
        let (to_begin, begun) = oneshot::channel();
        let (to_reader, rows) = mpsc::channel(WAITING_ROWS);
        let mismatch = Arc::new(comparison::Mismatch::new());
        let found = mismatch.clone();

        thread::spawn(move || {
            let Self(mut connection) = self;
            let mut to_begin = Some(to_begin);
            let mut begin = |columns, omissions| {
                if let Some(sender) = to_begin.take() {
                    drop(sender.send((columns, omissions)));
                }
            };
            let ended = prepare(&mut connection, &select, &own, found).and_then(|omissions| {
                run(
                    &connection,
                    &select,
                    |columns| begin(columns, omissions),
                    |row| to_reader.blocking_send(Ok(row)).is_ok(),
                )
            });

            let failure = ended.err().map(|error| explain(&connection, &error));
            // Close the connection first, so that SQLite cleans up its log before the program can
            // exit.
            drop((connection, to_begin));
            if let Some(failure) = failure {
                let _reader_has_left = to_reader.blocking_send(Err(failure));
            }
        });

        let (columns, omissions) = begun.await.unwrap_or_default();
        let mut answer = Answer { columns, omissions, rows, mismatch };
        if answer.columns.is_empty() {
            // The query has not started, and the channel of rows has the error.
            answer.next().await?;
        }
        Ok(answer)
    }
}

impl Answer {
    pub async fn next(&mut self) -> Result<Option<Vec<Value>>, MirrorError> {
        let row = self.rows.recv().await.transpose()?;
        match self.mismatch.get() {
            Some(reason) => Err(MirrorError::Query((*reason).into())),
            None => Ok(row),
        }
    }
}

/// Sets up the connection for a query: adds exact arithmetic and comparisons, and forbids writes.
/// Returns what the answer will omit.
fn prepare(
    connection: &mut Connection,
    select: &str,
    own: &Name,
    mismatch: Arc<comparison::Mismatch>,
) -> Result<Omissions, Error> {
    sum::add_to(connection)?;
    arithmetic::add_to(connection)?;
    comparison::add_to(connection, select, mismatch)?;

    connection.execute_batch(&format!(
        "pragma query_only = on; pragma hard_heap_limit = {QUERY_BYTES}"
    ))?;
    // A misspelt column in quotes would otherwise be taken for a text.
    connection.set_db_config(rusqlite::config::DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;

    let (to_sources, sources) = std::sync::mpsc::channel();
    // The authorizer also denies `attach` and `vacuum into`, which write other files.
    connection.authorizer(Some(move |context: AuthContext<'_>| match context.action {
        AuthAction::Select
        | AuthAction::Read { .. }
        | AuthAction::Function { .. }
        | AuthAction::Recursive => {
            let read = context.accessor.unwrap_or_default().to_ascii_lowercase();

            // Nobody listens once the query is prepared.
            if let AuthAction::Read { table_name, .. } = context.action {
                _ = to_sources.send(table_name.to_ascii_lowercase());
            }
            _ = to_sources.send(read);
            Authorization::Allow
        }
        AuthAction::Pragma { pragma_name: "table_info" | "table_list", .. } => Authorization::Allow,
        _ => Authorization::Deny,
    }))?;

    // Preparing the statement runs the authorizer, which reports the tables and views that it
    // reads.
    connection.prepare(select)?;
    let sources: BTreeSet<String> = sources.try_iter().collect();
    Omissions::of(connection, select, &sources, own)
}

/// Runs a query. `begin` receives the column names. `give` receives each row, and returns whether
/// more rows are wanted.
fn run(
    connection: &Connection,
    select: &str,
    begin: impl FnOnce(Vec<String>),
    give: impl Fn(Vec<Value>) -> bool,
) -> Result<(), Error> {
    let mut statement = connection.prepare(select)?;
    let count = statement.column_count();
    if !statement.readonly() || count == 0 {
        return Err(Error::InvalidQuery);
    }

    begin(statement.column_names().map(Into::into).collect());
    let mut rows = statement.query([])?;
    while let Some(row) = rows.next()?
        && give((0..count).map(|at| row.get_ref(at).map(value_of)).collect::<Result<_, _>>()?)
    {}
    Ok(())
}

fn value_of(value: ValueRef<'_>) -> Value {
    match value {
        ValueRef::Null => Value::Null,
        ValueRef::Integer(number) => number.into(),
        // As PostgreSQL shows a sum of whole numbers.
        ValueRef::Real(number) if number.fract() == 0.0 && number.abs() < 1e15 => {
            (number as i64).into()
        }
        ValueRef::Real(number) => {
            Number::from_f64(number).map_or_else(|| number.to_string().into(), Value::Number)
        }
        ValueRef::Text(text) => String::from_utf8_lossy(text).into(),
        ValueRef::Blob(bytes) => hex::encode(bytes).into(),
    }
}

/// Returns the view with the private records of a type, if `missing` would have its public ones.
fn private_counterpart(connection: &Connection, missing: &str) -> Option<String> {
    let select = "select name || '_private' || substr(lower(?1), length(name) + 1) from ledger_views v
                  where lower(?1) in (name, name || '_history') and exists (select 1 from ledger_entries e
                      where e.kind = 'record-type' and e.name = v.type and e.entry -> '$.keyed.private' is not null)";
    connection.query_row(select, [missing], |row| row.get(0)).ok()
}

/// Turns an error of SQLite into a message that says what to do.
fn explain(connection: &Connection, error: &Error) -> MirrorError {
    let said =
        if let Error::SqlInputError { msg, .. } = error { msg.clone() } else { error.to_string() };
    let list = |select: &str| {
        connection
            .query_row(select, [], |row| row.get::<_, String>(0))
            .unwrap_or_else(|_| "none".into())
    };

    if let Some(at) = said.find(UNKNOWN_BALANCES) {
        return MirrorError::Query(format!(
            "{}, or select another book",
            said[at..].trim_end_matches('\'')
        ));
    }

    if let Some(view) = said.strip_prefix("no such table: ")
        && let Some(private) = private_counterpart(connection, view)
    {
        return MirrorError::Query(format!(
            "there is no view {view}, because its type is private; query {private} with --private"
        ));
    }

    let quoted = said.split('"').nth(1);
    let writes = matches!(error, Error::InvalidQuery)
        || said == "not authorized"
        || said.starts_with("cannot modify");
    MirrorError::Query(match error {
        _ if writes => "queries are read-only: begin with `select` or `with`".into(),
        Error::MultipleStatement => "give one statement at a time".into(),
        _ if said.starts_with("no such table") && said.contains("_private") => {
            format!("{said}; private records need --private")
        }
        _ if said.starts_with("no such table") => format!(
            "{said}; the views of record types are {}, and the tables are {}",
            list("select group_concat(name, ', ' order by name) from ledger_views"),
            list(
                "select group_concat(name, ', ' order by name) from sqlite_schema where type <> \
                 'index' and name glob 'ledger_*'"
            )
        ),
        _ if quoted.is_some_and(is_keyword) => {
            format!("{said}; as a name, a keyword has _ after it, such as from_")
        }
        _ if said.starts_with("no such column") || said.starts_with("near ") => {
            format!(
                "{said}; \"pragma table_list\" names the tables and views, and \"pragma \
                 table_info(NAME)\" the columns of one"
            )
        }
        _ if error.sqlite_error_code() == Some(ErrorCode::OutOfMemory) => {
            format!(
                "it needs more than {} GiB of memory; narrow it, or mirror to PostgreSQL",
                QUERY_BYTES >> 30
            )
        }
        _ => said,
    })
}
