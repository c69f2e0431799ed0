//! The contents of private records. The public tables say which ones an organisation holds, so this needs no position of its
//! own: it fetches what is missing, and deletes what must go.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures_util::{StreamExt as _, stream};
use minidlt_client_base::{ClientError, NodeClient, Progress, Session, counted, time::now, wire::ProblemKind};
use minidlt_protocol::{
    genesis::Lineage,
    private::PrivateContent,
    types::{Hash, Height, Name, Timestamp},
};
use serde_json::json;
use tokio::time::Instant;

use crate::{
    database::{Database, literal},
    error::MirrorError,
    layout::{HOLDERS, PRIVATE, PRIVATE_KEYS_STEP, PRIVATE_STEP, PURGES},
    private_keys::{KeyedType, TYPE_COLUMNS, backfill},
    row::{Cells, Place, SqlRow, cells_at, time_text},
    table::Table,
};

/// Limit: contents that are written together, and those of them that are asked for at the same time.
const PAGE: usize = 32;
const AT_ONCE: usize = 4;
/// Limit: the pause after nodes have failed, and the longest before contents that none of them had are asked for again.
const AFTER_FAILURE: Duration = Duration::from_secs(10);
const AFTER_LACK: Duration = Duration::from_secs(60);
/// A reader's node gets contents shortly after their block, so the pause starts short, and doubles.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// Limit: how often terms are looked at.
const EXPIRE_EVERY: Duration = Duration::from_secs(1);

/// Whether the purge `p` is of a revision of the same record as the commitment `c`.
const IS_OF_SERIES: &str = "p.tag = c.tag and p.type = c.type and p.holders = c.holders";

/// Where private records are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PrivateStorage {
    Database,
    /// Only with SQLite: in a table that ends with the connection. If the file has such a table, that one is used.
    Memory,
}

impl PrivateStorage {
    /// SQL that makes tables and views there.
    pub fn of(self, script: &str) -> String {
        match self {
            Self::Database => script.into(),
            Self::Memory => {
                script.replace("create table", "create temp table").replace("create view", "create temp view")
            }
        }
    }
}

/// A private record that the ledger gives to an organisation.
pub struct Holding {
    /// Of the transaction that does so.
    pub place: Place,
    pub id: Hash,
    /// The transaction that has it. Its id differs in a batch.
    transaction: Hash,
    keyed: Option<KeyedType>,
    root: Hash,
    until: Option<String>,
}

pub struct Contents {
    keeping: PrivateStorage,
    fetches: bool,
    /// Holdings up to here were asked for.
    asked: Place,
    /// Whether there may be later ones, and when they may be asked for.
    due: Option<Instant>,
    /// How many of them no node gave, and when and where it begins again for these.
    lack: Option<(u64, Instant, Place)>,
    pause: Duration,
    /// That count when all had been asked for.
    lacking: u64,
    expired_at: Option<Instant>,
    /// Whether rows were deleted that the files may still show.
    has_remains: bool,
}

impl Contents {
    /// `None` if the database has no private records, and is to get none.
    pub async fn open(
        database: &Database,
        lineage: &Lineage,
        wanted: Option<PrivateStorage>,
    ) -> Result<Option<Self>, MirrorError> {
        let keeping = match (database.has(PRIVATE.name).await?, wanted) {
            (true, _) => {
                // Release 0.3.0 missed purges under a role that did not own the table.
                database.delete(&format!("delete from ledger_private where {}", is_purged_from(0, 0))).await?;
                PrivateStorage::Database
            }
            (false, None) => return Ok(None),
            (false, Some(keeping)) => {
                if keeping == PrivateStorage::Database {
                    database.hide_files()?;
                }
                database.execute_atomically(&database.dialect().of(&keeping.of(PRIVATE_STEP))).await?;
                keeping
            }
        };
        if !database.has("ledger_private_by_key").await? {
            database.begin().await?;
            database.execute(&keeping.of(&database.dialect().of(PRIVATE_KEYS_STEP))).await?;
            backfill(database, lineage).await?;
            database.execute("commit").await?;
        }
        let (fetches, asked) = (wanted.is_some(), Place::default());
        let due = fetches.then(Instant::now);
        // A run that was killed may have left remains.
        Ok(Some(Self {
            keeping,
            fetches,
            asked,
            due,
            lack: None,
            pause: FIRST_PAUSE,
            lacking: 0,
            expired_at: None,
            has_remains: true,
        }))
    }

    pub fn keeping(&self) -> PrivateStorage {
        self.keeping
    }

    pub fn is_due(&self) -> bool {
        self.due.is_some_and(|due| due <= Instant::now())
    }

    pub fn is_complete(&self) -> bool {
        self.due.is_none()
    }

    pub fn lacking(&self) -> u64 {
        self.lacking
    }

    /// Is called within the transaction that writes these rows, so a purge is never there without its effect.
    pub async fn heed(&mut self, database: &Database, table: Table, rows: &[SqlRow]) -> Result<(), MirrorError> {
        if table == HOLDERS && self.fetches {
            self.due.get_or_insert_with(Instant::now);
        }
        if let Some(first) = rows.first().filter(|_| table == PURGES) {
            self.delete(database, &is_purged_from(database.cell(first, 0)?, database.cell(first, 1)?)).await?;
        }
        Ok(())
    }

    /// Deletes what has reached its term.
    pub async fn expire(&mut self, database: &Database) -> Result<(), MirrorError> {
        if self.expired_at.is_none_or(|last| last.elapsed() >= EXPIRE_EVERY) {
            self.expired_at = Some(Instant::now());
            self.delete(database, &format!("until <= {}", literal(&time_text(now())))).await?;
        }
        self.has_remains = self.has_remains && !database.clear_log().await?;
        Ok(())
    }

    async fn delete(&mut self, database: &Database, condition: &str) -> Result<(), MirrorError> {
        self.has_remains |= database.delete(&format!("delete from ledger_private where {condition}")).await? > 0;
        Ok(())
    }

    /// Fetches the next page of those that are missing, if that is due.
    pub async fn fetch(
        &mut self,
        database: &Database,
        session: &Session,
        progress: &mut dyn Progress,
    ) -> Result<(), MirrorError> {
        if self.due.is_none()
            && let Some((.., from)) = self.lack.take_if(|(_, again, _)| *again <= Instant::now())
        {
            self.pause = (self.pause * 2).min(AFTER_LACK);
            (self.asked, self.due) = (from, Some(Instant::now()));
        }
        if !self.is_due() {
            return Ok(());
        }
        let missing = "not exists (select 1 from ledger_private p where p.id = c.id)";
        let page = holdings(database, session, self.asked, missing).await?;
        let (rows, failure) = rows(session, &page).await;
        database.begin().await?;
        database.insert(PRIVATE, &Vec::from_iter(rows.values().cloned())).await?;
        database.execute("commit").await?;
        if let Some(error) = failure {
            self.due = Some(Instant::now() + AFTER_FAILURE);
            return Err(error.into());
        }
        let lacks = page.iter().filter(|holding| !rows.contains_key(&holding.id)).count() as u64;
        if lacks > 0 {
            self.lack.get_or_insert((0, Instant::now() + self.pause, self.asked)).0 += lacks;
        }
        self.asked = page.last().map_or(self.asked, |last| last.place);
        if page.len() >= PAGE {
            let last = database.value("select max(height) from ledger_holders").await?.unwrap_or_default();
            progress.update(self.asked.0.get(), last, "searched for private records");
            return Ok(());
        }
        let lacking = self.lack.map_or(0, |(count, ..)| count);
        if lacking == 0 {
            self.pause = FIRST_PAUSE;
        }
        if lacking > self.lacking {
            let count = counted(lacking, "private record");
            session
                .notices
                .warn(format_args!("none of your nodes has the content of {count}; they will be requested again"));
        }
        (self.due, self.lacking) = (None, lacking);
        Ok(())
    }
}

/// Whether a row of `ledger_private` is purged by this transaction or a later one.
fn is_purged_from(height: u64, position: u64) -> String {
    let new = format!("ledger_purges where (height, position) >= ({height}, {position})");
    format!(
        "id in (select record from {new} union all
         select c.id from (select distinct tag, type, holders from {new}) p cross join ledger_commitments c
         where {IS_OF_SERIES})"
    )
}

/// The rows of `ledger_purges`. The database must have the commitments that they name.
pub async fn purges(database: &Database, purges: &[(Place, Hash)]) -> Result<Vec<SqlRow>, MirrorError> {
    let records: BTreeSet<&Hash> = purges.iter().map(|(_, record)| record).collect();
    let (wanted, found) =
        (records.iter().map(|one| json!([one])).collect(), "ledger_commitments c where c.id = w.value ->> 0");
    let named = database.look_up("c.id, c.type, c.holders, c.tag", wanted, found).await?;
    let named: BTreeMap<_, _> = named.iter().map(|row| (row[0].clone(), &row[1..])).collect();
    let row = |(place, record): &(Place, Hash)| {
        let series = named.get(&Some(record.to_string())).copied().unwrap_or(&[None, None, None]);
        [&cells_at(*place).plain(record).row(), series].concat()
    };
    Ok(purges.iter().map(row).collect())
}

/// Whether an organisation holds the commitment `c` at a time, if the row `h` of `ledger_holders` is about it.
pub fn is_held(organisation: &Name, time: Timestamp) -> String {
    format!(
        "h.organisation = {} and (c.until is null or c.until > {})
         and not exists (select 1 from ledger_purges p where p.record = c.id)
         and not exists (select 1 from ledger_purges p where {IS_OF_SERIES})",
        literal(organisation.as_str()),
        literal(&time_text(time))
    )
}

/// The next page of what an organisation holds, as far as it meets a condition. It ends with a whole transaction.
pub async fn holdings(
    database: &Database,
    session: &Session,
    (height, position): Place,
    condition: &str,
) -> Result<Vec<Holding>, MirrorError> {
    let from = format!(
        "from ledger_holders h cross join ledger_commitments c
         where c.id = h.record and (h.height, h.position) > ({height}, {position}) and {} and {condition}",
        is_held(&session.user.identity.organisation, now())
    );
    let places = database.query(&format!("select h.height, h.position {from} order by 1, 2 limit {PAGE}")).await?;
    let Some(end) = places.last() else { return Ok(Vec::new()) };
    let (height, position): (u64, u64) = (database.cell(end, 0)?, database.cell(end, 1)?);
    let select = format!(
        "select {TYPE_COLUMNS}, h.height, h.position, c.id, c.root, c.until,
         (select t.id from ledger_transactions t where t.height = c.height and t.position = c.position)
         {from} and (h.height, h.position) <= ({height}, {position}) order by h.height, h.position"
    );
    let (lineage, mut page, mut last) = (Lineage::of(&session.user.genesis), Vec::new(), None);
    for row in &database.query(&select).await? {
        let keyed = KeyedType::of(database, &lineage, row, &mut last).await?;
        let place = (Height::new(database.cell(row, 2)?), database.cell(row, 3)?);
        let (id, root, transaction) = (database.cell(row, 4)?, database.cell(row, 5)?, database.cell(row, 7)?);
        page.push(Holding { place, id, transaction, keyed, root, until: row[6].clone() });
    }
    Ok(page)
}

/// The rows of those that the organisation's nodes give. If some are missing because a node has failed, also its error.
pub async fn rows(session: &Session, holdings: &[Holding]) -> (BTreeMap<Hash, SqlRow>, Option<ClientError>) {
    let (mut rows, mut failure, mut has_answer) = (BTreeMap::new(), None, false);
    for node in &session.nodes {
        if holdings.iter().all(|holding| rows.contains_key(&holding.id)) {
            return (rows, None);
        }
        match ask(node, holdings, &mut rows).await {
            Ok(is_own) => has_answer |= is_own,
            Err(error) => failure = Some(error),
        }
    }
    let own = &session.user.identity.organisation;
    let none = || {
        ClientError::Usage(format!(
            "--private: only nodes of {own} can provide private records; specify one with --node"
        ))
    };
    (rows, (!has_answer).then(|| failure.unwrap_or_else(none)))
}

/// Returns whether this is a node of the user's organisation.
async fn ask(node: &NodeClient, holdings: &[Holding], rows: &mut BTreeMap<Hash, SqlRow>) -> Result<bool, ClientError> {
    if !node.is_own().await? {
        return Ok(false);
    }
    node.height_from(holdings.last().map_or(Height::GENESIS, |last| last.place.0)).await?;
    let missing = holdings.iter().filter(|holding| !rows.contains_key(&holding.id));
    let (wanted, batched): (Vec<&Holding>, Vec<&Holding>) = missing.partition(|one| one.id == one.transaction);
    for batch in batched.chunk_by(|one, next| one.transaction == next.transaction) {
        let by_id: BTreeMap<Hash, &Holding> = batch.iter().map(|one| (one.id, *one)).collect();
        let found = node.private_contents(&batch[0].transaction, false, |id| by_id.get(id).map(|one| one.root)).await?;
        rows.extend(found.records.iter().map(|held| (held.private_id, row(by_id[&held.private_id], &held.content))));
    }
    let contents = stream::iter(&wanted).map(|one| node.checked_private(&one.id, &one.root)).buffered(AT_ONCE);
    let mut contents = std::pin::pin!(contents.zip(stream::iter(&wanted)));
    while let Some((content, holding)) = contents.next().await {
        match content {
            Ok(content) => drop(rows.insert(holding.id, row(holding, &content))),
            Err(error) if error.is(ProblemKind::NotFound) || error.is(ProblemKind::NotReady) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(true)
}

fn row(holding: &Holding, PrivateContent { record, attachments, .. }: &PrivateContent) -> SqlRow {
    let cells = Cells::default().plain(holding.id).optional(holding.until.as_ref()).json("content", Some(record));
    let (key, mentions) = holding.keyed.as_ref().and_then(|keyed| keyed.cells(record)).unzip();
    let cells = cells.json("attachments", Some(attachments).filter(|files| !files.is_empty()));
    cells.optional(key).optional(mentions).with_original()
}
