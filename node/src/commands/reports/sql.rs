//! `minidlt sql`: brings a local copy up to date, and queries it.

mod book_filter;

use std::{
    fs::DirBuilder,
    io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use minidlt_client::{ClientError, Progress as _, Session, block_on, export::Format};
use minidlt_mirror::{
    Fault, LocalCopy, Mirror, MirrorError, Omissions, PrivateStorage, Target, partial_book,
};
use minidlt_protocol::types::{Height, Name};
use minidlt_wire::ACCEPT_PARTIAL;

use crate::{
    failure::Failure,
    flags::{completeness::Completeness, connect::Connect, table::TableFlags},
    progress::PacedMeter,
    say, xdg,
};

/// Limit: the wait for another command that brings the same copy up to date.
const PATIENCE: Duration = Duration::from_secs(60);
/// Limit: the longest query on standard input.
const MAX_QUERY_BYTES: u64 = 1 << 20;

/// Query the ledger with SQL
///
/// Updates a local SQLite copy, verifying each block, and runs a read-only query on it. Each record
/// type has a view of its current records, such as lot. Types with a key also have a history view,
/// such as lot_history. "pragma table_info(lot)" lists the columns. Sums of decimals are exact, and
/// so are decimal_add, decimal_sub, decimal_mul and decimal_round.
#[derive(Debug, clap::Args)]
pub struct SqlCommand {
    /// One SQLite statement, or - to read it from standard input
    #[arg(value_name = "QUERY")]
    query: String,
    #[command(flatten)]
    connect: Connect,
    /// Connect to this node, https://HOST:PORT; may be repeated [default: all nodes in user.yaml]
    #[arg(long, value_name = "URL", help_heading = "Connection")]
    node: Vec<String>,
    /// Keep the copy in this file [default: one for each network in ~/.cache/minidlt/sql]
    #[arg(long, value_name = "FILE")]
    copy: Option<PathBuf>,
    /// Query the local copy without updating it
    #[arg(long, conflicts_with = "node")]
    offline: bool,
    /// Include your organisation's private records, in views such as invoice_private
    ///
    /// They are fetched for each query and kept only in memory. To store them on disk, create a
    /// file with `minidlt mirror --private` and pass it to --copy.
    #[arg(long, conflicts_with = "offline")]
    private: bool,
    /// Accept that views such as invoice, and balances without --private, leave out what is private
    #[arg(long)]
    public_only: bool,
    #[command(flatten)]
    table: TableFlags,
    #[command(flatten)]
    completeness: Completeness,
}

impl SqlCommand {
    pub fn run(self) -> Result<(), Failure> {
        let query = if self.query == "-" { read_query()? } else { self.query.clone() };
        if let Some(literal) = quoted_bound(&query) {
            return Err(MirrorError::Query(format!(
                "a computed value would be compared with '{literal}' as text; write a number without \
                 quotes, a time in UTC as in '2026-01-31 08:00:00.000', or cast('{literal}' as text)"
            ))
            .into());
        }

        block_on(async {
            let session = self.completeness.apply(self.connect.session(&self.node)?);
            let path = self.copy.clone().map_or_else(|| cache(&session), Ok)?;
            let own = session.user.identity.organisation.clone();
            let mut partial = Vec::new();
            let copy = if self.offline {
                partial = LocalCopy::partial_books(&path, &own).await?;
                LocalCopy::open(&path).await?
            } else {
                self.update(session, &path, &mut partial).await?
            };

            let mut answer = copy.query(query.clone(), own.clone()).await?;
            let mut omissions = std::mem::take(&mut answer.omissions);
            if let Some(selected) = book_filter::only_book(&query) {
                partial.retain(|book| book.as_str() == selected);
                omissions.books.retain(|book| book == selected);
            }
            self.check_private(&omissions, &own)?;

            if !omissions.reads_books {
                partial.clear();
            }
            let lacks: Vec<_> = partial.iter().map(|book| partial_book(book, &own)).collect();
            if let Some(lack) = lacks.first()
                && !self.completeness.partial
            {
                return Err(Failure::failed(ClientError::Usage(format!(
                    "{lack}; {ACCEPT_PARTIAL}"
                ))));
            }

            // Without --private, the copy has not asked any node for what it lacks.
            if !self.private && !omissions.gaps.is_complete() && !self.completeness.partial {
                return Err(Failure::failed(ClientError::Usage(format!(
                    "the copy lacks private records that the query would read; fetch them with \
                     --private; {ACCEPT_PARTIAL}"
                ))));
            }

            let mut report = self.completeness.report(self.table.format() == Some(Format::Jsonl));
            report.add(omissions.gaps)?;
            report.add_undelivered(omissions.undelivered);

            let headings = answer.columns.iter().map(|name| (name.clone(), false)).collect();
            self.table.write(headings, async || Ok(answer.next().await?)).await?;
            lacks.iter().for_each(say::note);
            report.finish();
            Ok(())
        })
    }

    /// Refuses a query that would leave out private records or books, unless its user means that.
    fn check_private(&self, omissions: &Omissions, own: &Name) -> Result<(), MirrorError> {
        if let Some(book) = &omissions.named_book {
            let what = format!("book {book} is private; query it with --private");
            return Err(MirrorError::Query(what));
        }
        if self.public_only {
            return Ok(());
        }

        let what = if let Some(view) = omissions.mixed_views.first() {
            format!(
                "{view} has only public records, but {own} has private ones of its type; query \
                 {view}_private too, with --private"
            )
        } else if !omissions.books.is_empty() {
            format!("private books are left out: {}; add --private", omissions.books.join(", "))
        } else {
            return Ok(());
        };
        Err(MirrorError::Query(format!("{what}, or add --public-only if you mean that")))
    }

    /// `partial` gets the private books that the user reads only in part.
    async fn update(
        &self,
        session: Session,
        path: &Path,
        partial: &mut Vec<Name>,
    ) -> Result<LocalCopy, Failure> {
        let mut mirror = Mirror::new(
            session,
            Target::Sqlite(path.into()),
            self.private.then_some(PrivateStorage::Memory),
        );
        let mut progress = PacedMeter::new("blocks");
        let began = Instant::now();
        let mut has_told = false;
        while mirror.coverage().complete_at.is_none() {
            match mirror.advance(&mut progress).await {
                Ok(()) => {}
                Err(MirrorError::Database { fault: Fault::Occupied, .. })
                    if began.elapsed() < PATIENCE =>
                {
                    if !std::mem::replace(&mut has_told, true) {
                        say::note(format_args!(
                            "waiting for another command that writes to {}; use --offline to skip \
                             the wait",
                            path.display()
                        ));
                    }
                }
                Err(MirrorError::OtherChain(_))
                    if self.copy.is_none() && mirror.coverage().height > Height::GENESIS =>
                {
                    progress.note("the chain was replaced, so the copy is being rebuilt");
                    mirror.redo_from(Height::GENESIS);
                }
                Err(error) => {
                    if matches!(&error, MirrorError::Follow(error) if error.may_pass()) {
                        let height = mirror.coverage().height;
                        say::note(format_args!(
                            "--offline queries the copy as it is, with the blocks up to {height}"
                        ));
                    }
                    return Err(error.into());
                }
            }
        }
        progress.finish();
        *partial = mirror.partial_books();
        match mirror.into_copy() {
            Some(copy) => Ok(copy),
            None => Ok(LocalCopy::open(path).await?),
        }
    }
}

fn read_query() -> Result<String, ClientError> {
    let unreadable = |reason| ClientError::Unreadable { path: "standard input".into(), reason };
    match io::read_to_string(io::Read::take(io::stdin(), MAX_QUERY_BYTES + 1))
        .map_err(unreadable)?
    {
        query if query.len() as u64 > MAX_QUERY_BYTES => {
            Err(ClientError::Usage("a query is limited to 1 MiB".into()))
        }
        query => Ok(query.trim_start_matches('\u{feff}').into()),
    }
}

/// The file for the user's network, which keeps its name across a recovery.
fn cache(session: &Session) -> Result<PathBuf, ClientError> {
    let directory = xdg::directory("XDG_CACHE_HOME", ".cache")
        .ok_or_else(|| ClientError::Usage("HOME is not set; name a file with --copy".into()))?
        .join("sql");
    let made = DirBuilder::new().recursive(true).mode(0o700).create(&directory);
    made.map_err(|reason| ClientError::File {
        path: directory.clone(),
        action: "be made",
        reason,
    })?;
    let founding = session.user.genesis.at(Height::GENESIS);
    Ok(directory.join(format!("{}-{}.sqlite", founding.network, &founding.id().to_string()[..16])))
}

/// A quoted number or time that bounds an aggregate, as in `sum(kg) > '100'`. SQLite knows only the
/// types of columns.
fn quoted_bound(query: &str) -> Option<&str> {
    let parts: Vec<&str> = query.split('\'').collect();
    let follows_aggregate = |before: &str| {
        let call = before
            .trim_end_matches([' ', '<', '>', '='])
            .strip_suffix(')')
            .and_then(|it| it.rsplit_once('('));
        call.is_some_and(|(name, _)| {
            ["sum", "avg", "count", "min", "max"].iter().any(|one| name.ends_with(one))
        })
    };
    let is_typed =
        |literal: &str| literal.parse::<f64>().is_ok() || literal.get(10..11) == Some("T");
    let (pairs, _) = parts.as_chunks();
    pairs
        .iter()
        .find(|[before, literal]| follows_aggregate(&before.to_lowercase()) && is_typed(literal))
        .map(|[_, literal]| *literal)
}
