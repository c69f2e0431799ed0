//! Copies the contents of private records, and the [`extracts`] of private books. The public tables
//! say which contents an organisation holds, so this module stores no position of its own. It
//! fetches the missing contents, and deletes the purged and expired ones.
//!
//! A *holding* is a content that the ledger gives to the organisation. A *gap* is a holding that
//! the copy lacks. It is *written off* if the nodes have given it up as lost. A record's *term* is
//! the time at which it expires.

mod repair;
mod search;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use minidlt_client_base::{ClientError, Progress, Session, counted, time::now};
use minidlt_protocol::{
    genesis::Lineage,
    private::PrivateContent,
    types::{Hash, Height, Name},
};
use serde_json::json;
use tokio::time::{Instant, sleep};

use self::{
    repair::{Pass, check_no_strays},
    search::Search,
};
use crate::{
    book_layout,
    database::{Database, literal},
    error::{Fault, MirrorError},
    extracts::{self, Accounts, Extracts},
    fetch::contents,
    gaps,
    holding::{Holding, PAGE, PrivateStorage},
    layout::{
        EXTRACTS, GAPS, HOLDERS, IS_COPIED, PRIVATE, PRIVATE_EXTRACTS, PRIVATE_KEYS_STEP,
        PRIVATE_LINKS_STEP, PRIVATE_POSTINGS, PRIVATE_STEP, PURGES,
    },
    private_keys::{KeyedType, RecordVersions, TYPE_COLUMNS, backfill},
    purges::{self, is_held},
    registry,
    row::{Cells, Place, SqlRow, cells_at, time_text},
    table::Table,
};

/// A node computes its extracts just after their block. So a query that follows a move waits for
/// them, so often and so long.
const EXTRACT_WAITS: (usize, Duration) = (10, Duration::from_millis(200));
/// Limit: how often the nodes are asked whether they have refuted a restatement.
const REFUTATIONS_EVERY: Duration = Duration::from_secs(10);
/// Limit: how often terms are looked at.
const EXPIRE_EVERY: Duration = Duration::from_secs(1);

pub struct Contents {
    own: Name,
    keeping: PrivateStorage,
    fetches: bool,
    records: Search,
    movements: Search,
    extracts: Extracts,
    /// The accounts for which an extract is missing, so that their later extracts must wait.
    stalled: BTreeSet<Accounts>,
    /// The table of gaps covers the blocks up to this one.
    gaps_height: u64,
    are_gaps_current: bool,
    /// Whether movements are being caught up or copied again. If so, a new extract counts as a gap
    /// at once. Otherwise it is requested first, or each decision would make queries fail for a
    /// moment.
    is_backfilling: bool,
    /// Whether the nodes must be asked which contents they have written off.
    needs_write_offs: bool,
    lacking: u64,
    expired_at: Option<Instant>,
    refutations_at: Option<Instant>,
    /// The books that its user was told to be partial.
    partial_books: Vec<Name>,
    /// Whether deleted rows may still be readable in the database's files.
    has_remains: bool,
    /// Whether it may have contents that the chain does not name, such as those of a replaced one.
    may_have_strays: bool,
}

/// Refuses a copy with another organisation's private records, because which of them are purged or
/// missing depends on the organisation. A sample of the records shows it.
pub async fn check_organisation(database: &Database, own: &Name) -> Result<(), MirrorError> {
    let select = format!(
        "select 1 from (select id from ledger_private limit {PAGE}) p
         join ledger_commitments c on c.id = p.id
         where not exists (select 1 from ledger_holders h
             where h.height >= c.height and h.record = c.id and h.organisation = {}) limit 1",
        literal(own.as_str())
    );
    if database.query(&select).await?.is_empty() {
        return Ok(());
    }
    Err(database.fault(Fault::Unfit(format!(
        "it has private records that {own} does not hold; use a user of the organisation that \
         copied them, or name another database, schema or file"
    ))))
}

impl Contents {
    /// Creates or upgrades the private tables. Returns `None` if the database has no private
    /// records, and none are wanted.
    pub async fn open(
        database: &Database,
        (lineage, own): (&Lineage, &Name),
        wanted: Option<PrivateStorage>,
    ) -> Result<Option<Self>, MirrorError> {
        let keeping = match (database.has(PRIVATE.name).await?, wanted) {
            (true, _) => {
                check_organisation(database, own).await?;
                PrivateStorage::Database
            }
            (false, None) => return Ok(None),
            (false, Some(keeping)) => {
                if keeping == PrivateStorage::Database {
                    database.hide_files()?;
                }
                database
                    .execute_atomically(&database.dialect().of(&keeping.of(PRIVATE_STEP)))
                    .await?;
                keeping
            }
        };

        // Apply all purges again: earlier runs may have had no private records, and release 0.3.0
        // missed purges under a role that did not own the table.
        database.begin().await?;
        purges::apply(database, keeping, own, Place::default()).await?;
        database.execute("commit").await?;

        if !database.has("ledger_private_by_key").await? {
            database.begin().await?;
            for step in [PRIVATE_KEYS_STEP, PRIVATE_LINKS_STEP] {
                database.execute(&keeping.of(&database.dialect().of(step))).await?;
            }
            backfill(database, lineage).await?;
            database.execute("commit").await?;
        }
        if !database.has(PRIVATE_POSTINGS.name).await? {
            book_layout::add_private(database, keeping).await?;
        }

        let extracts = Extracts::of(database, own).await?;
        gaps::add_extracts(database, &extracts.is_wanted(), 0).await?;
        if keeping == PrivateStorage::Database {
            gaps::add_records(database, own, 0).await?;
        }

        let fetches = wanted.is_some();
        // `has_remains` starts as true, because a killed run may have left deleted rows in the
        // files.
        Ok(Some(Self {
            own: own.clone(),
            keeping,
            fetches,
            records: Search::new(fetches),
            movements: Search::new(fetches),
            extracts,
            stalled: BTreeSet::new(),
            gaps_height: 0,
            are_gaps_current: false,
            is_backfilling: true,
            needs_write_offs: fetches,
            lacking: 0,
            expired_at: None,
            refutations_at: None,
            partial_books: Vec::new(),
            has_remains: true,
            may_have_strays: keeping == PrivateStorage::Database,
        }))
    }

    pub fn keeping(&self) -> PrivateStorage {
        self.keeping
    }

    pub fn is_due(&self) -> bool {
        self.records.is_due() || self.movements.is_due()
    }

    pub fn is_complete(&self) -> bool {
        self.records.due.is_none() && self.movements.due.is_none()
    }

    pub fn lacking(&self) -> u64 {
        self.lacking
    }

    /// Updates the table of gaps, once all contents have been requested or the nodes have failed.
    pub async fn note_gaps(
        &mut self,
        database: &Database,
        session: &Session,
    ) -> Result<(), MirrorError> {
        if self.are_gaps_current || self.is_due() {
            return Ok(());
        }

        let own = &session.user.identity.organisation;
        self.gaps_height =
            gaps::update(database, own, &self.extracts.is_wanted(), self.gaps_height).await?;
        if std::mem::take(&mut self.needs_write_offs) {
            gaps::note_write_offs(database, session).await?;
        }

        self.lacking = gaps::count(database).await?;
        self.are_gaps_current = true;
        self.is_backfilling = !self.fetches;
        Ok(())
    }

    /// Takes over what the nodes say of the books: which are refuted. Also tells a reader which it
    /// has only in part.
    pub async fn note_verdicts(
        &mut self,
        database: &Database,
        session: &Session,
    ) -> Result<(), MirrorError> {
        let is_recent = self.refutations_at.is_some_and(|at| at.elapsed() < REFUTATIONS_EVERY);
        if !self.fetches || is_recent {
            return Ok(());
        }
        self.refutations_at = Some(Instant::now());

        for difference in gaps::note_refutations(database, session).await? {
            session.notices.warn(format_args!(
                "a restatement is false, so the balances of its book are unknown until the keeper \
                 corrects it: {difference}"
            ));
        }
        // Until then, the gaps include records that have not been requested yet.
        if self.are_gaps_current {
            self.lacking = gaps::count(database).await?;
        }

        // A query reports only the books that concern it.
        if self.keeping == PrivateStorage::Database {
            let partial = self.extracts.partial_for_reader();
            for book in partial.iter().filter(|book| !self.partial_books.contains(book)) {
                session.notices.warn(format_args!("{}", partial_book(book, &self.own)));
            }
            self.partial_books = partial;
        }
        Ok(())
    }

    pub fn partial_books(&self) -> Vec<Name> {
        self.extracts.partial_for_reader()
    }

    /// Reacts to new rows of a public table. It is called within the database transaction that
    /// writes them, so a purge is never visible without its effect.
    pub async fn heed(
        &mut self,
        database: &Database,
        table: Table,
        rows: &[SqlRow],
    ) -> Result<(), MirrorError> {
        self.are_gaps_current &= ![HOLDERS, EXTRACTS, PURGES].contains(&table);
        if table == HOLDERS && self.fetches {
            self.records.due.get_or_insert_with(Instant::now);
        }
        // A record is a gap until it is stored, so that a check can tell it from a deleted one.
        if table == HOLDERS
            && self.keeping == PrivateStorage::Database
            && let Some(first) = rows.first()
        {
            gaps::add_records(database, &self.own, database.cell(first, 0)?).await?;
        }
        if table == EXTRACTS {
            self.heed_extracts(database, rows).await?;
        }
        if let Some(first) = rows.first().filter(|_| table == PURGES) {
            let from = (Height::new(database.cell(first, 0)?), database.cell(first, 1)?);
            self.has_remains |= purges::apply(database, self.keeping, &self.own, from).await?;
        }
        Ok(())
    }

    async fn heed_extracts(
        &mut self,
        database: &Database,
        rows: &[SqlRow],
    ) -> Result<(), MirrorError> {
        let mut from = rows.first().map_or(Ok(0), |first| database.cell(first, 0))?;
        if self.extracts.restate(database, rows).await? {
            let pass = self.movements.pass;
            self.movements = Search::new(self.fetches);
            self.movements.pass = pass;
            self.stalled.clear();
            self.is_backfilling = true;
            from = 0;
        }
        if self.extracts.heed(database, rows).await? && self.fetches {
            self.movements.due.get_or_insert_with(Instant::now);
        }
        if self.is_backfilling {
            gaps::add_extracts(database, &self.extracts.is_wanted(), from).await?;
        }
        Ok(())
    }

    /// Deletes the expired records, and tries to clear deleted rows from the database's log.
    pub async fn expire(&mut self, database: &Database) -> Result<(), MirrorError> {
        if self.expired_at.is_none_or(|last| last.elapsed() >= EXPIRE_EVERY) {
            self.expired_at = Some(Instant::now());
            self.delete(database, &format!("until <= {}", literal(&time_text(now())))).await?;
        }
        self.has_remains = self.has_remains && !database.clear_log().await?;
        Ok(())
    }

    async fn delete(&mut self, database: &Database, condition: &str) -> Result<(), MirrorError> {
        self.has_remains |=
            database.delete(&format!("delete from ledger_private where {condition}")).await? > 0;
        Ok(())
    }

    /// Fetches the next page of missing records and of missing extracts, if they are due.
    pub async fn fetch(
        &mut self,
        database: &Database,
        session: &Session,
        progress: &mut dyn Progress,
    ) -> Result<(), MirrorError> {
        if self.may_have_strays {
            check_no_strays(database).await?;
            self.may_have_strays = false;
        }

        self.needs_write_offs |= self.records.retry();
        if self.movements.retry() {
            self.stalled.clear();
        }
        self.are_gaps_current &= !self.is_due();

        // Records first, so that a new movement has its key.
        let mut reached = None;
        if self.records.is_due() {
            self.fetch_records(database, session).await?;
            reached = self.records.due.map(|_| self.records.asked.0);
        }
        if self.movements.is_due() {
            self.fetch_movements(database, session).await?;
            reached = reached.or(self.movements.due.map(|_| self.movements.asked.0));
        }

        if let Some(reached) = reached {
            let last =
                database.value("select max(height) from ledger_holders").await?.unwrap_or_default();
            progress.update(reached.get(), last, "searched for private records");
        }
        Ok(())
    }

    async fn fetch_records(
        &mut self,
        database: &Database,
        session: &Session,
    ) -> Result<(), MirrorError> {
        let missing = "not exists (select 1 from ledger_private p where p.id = c.id)";
        let pass = self.records.pass;
        let page = holdings(database, session, self.records.asked, pass.wanted(missing)).await?;
        let (rows, failure) = rows(session, &page).await;
        let fetched: Vec<_> = rows.keys().copied().collect();

        database.begin().await?;
        let mut stored = pass.stored(database, PRIVATE, &page).await?;
        if pass == Pass::Repair {
            self.delete(database, &gaps::is_among(&fetched)).await?;
        }
        database.insert(PRIVATE, &rows.values().cloned().collect::<Vec<_>>()).await?;
        gaps::close(database, &fetched).await?;
        database.execute("commit").await?;
        failure.map_or(Ok(()), |error| Err(self.records.fail(error)))?;

        stored.extend(fetched);
        let lacks = page.iter().filter(|holding| !stored.contains(&holding.id)).count();
        // Storage in memory serves a query, which reports only the gaps that concern it.
        if let Some(lacking) = self.records.advance(&page, lacks)
            && self.keeping == PrivateStorage::Database
        {
            let count = counted(lacking, "private record");
            session.notices.warn(format_args!(
                "none of your nodes has the content of {count}; they will be requested again, and \
                 are listed in {}",
                GAPS
            ));
        }
        Ok(())
    }

    /// Fetches the next page of extracts, and stores their postings. A missing or invalid extract
    /// stalls its accounts.
    async fn fetch_movements(
        &mut self,
        database: &Database,
        session: &Session,
    ) -> Result<(), MirrorError> {
        let pass = self.movements.pass;
        let missing = format!("not {IS_COPIED}");
        let (page, accounts) =
            self.extracts.page(database, self.movements.asked, pass.wanted(&missing)).await?;
        let stored = pass.stored(database, PRIVATE_EXTRACTS, &page).await?;

        let mut found = BTreeMap::new();
        let mut lacks = 0;
        let waits = if self.stalled.is_empty() && self.movements.lacking == 0 {
            EXTRACT_WAITS.0
        } else {
            0
        };
        for left in (0..=waits).rev() {
            self.extracts
                .fetch(session, (&page, &accounts), &mut found)
                .await
                .map_err(|error| self.movements.fail(error))?;
            let is_here = |one: &Holding| found.contains_key(&one.id) || stored.contains(&one.id);
            if page.iter().all(is_here) || left == 0 {
                break;
            }
            sleep(EXTRACT_WAITS.1).await;
        }

        // A missing extract is not needed if its decision marks it as empty.
        let may_have_marks = found.len() < page.len()
            && registry::load(database, &Lineage::of(&session.user.genesis))
                .await?
                .rules
                .has_restatements();

        let mut copied = Vec::new();
        database.begin().await?;
        for (holding, accounts) in page.iter().zip(accounts) {
            let rows = match found.get(&holding.id) {
                _ if self.stalled.contains(&accounts) => None,
                Some(content) => extracts::rows(database, (holding, &accounts), content).await?,
                None if stored.contains(&holding.id) => None,
                None if may_have_marks => {
                    extracts::is_marked(database, holding.place, &accounts).await?.then(Vec::new)
                }
                None => None,
            };
            if let Some(rows) = rows {
                if pass == Pass::Repair {
                    extracts::delete_one(database, &holding.id).await?;
                }
                database.insert(PRIVATE_POSTINGS, &rows).await?;
                database
                    .insert(PRIVATE_EXTRACTS, &[Cells::default().plain(holding.id).row()])
                    .await?;
                copied.push(holding.id);
            } else if !stored.contains(&holding.id) {
                self.stalled.insert(accounts);
                lacks += 1;
            }
        }
        gaps::close(database, &copied).await?;
        database.execute("commit").await?;

        if self.movements.advance(&page, lacks).is_some() {
            let books: Vec<_> = self
                .stalled
                .iter()
                .map(|(book, _)| book.as_str())
                .collect::<BTreeSet<_>>()
                .into_iter()
                .collect();
            session.notices.warn(format_args!(
                "balances in {} are unknown: none of your nodes has a valid extract of a keeper's \
                 decision; it will be requested again, and minidlt status shows the state of the \
                 books",
                books.join(", ")
            ));
        }
        Ok(())
    }
}

/// Says that a reader's copy lacks the other accounts of a book.
pub fn partial_book(book: &Name, own: &Name) -> String {
    format!(
        "book {book} has moves of a type that {own} does not read, so this copy has only the \
         accounts of {own}"
    )
}

/// The rows of `ledger_purges`. The database must have the commitments that they name.
pub async fn purges(
    database: &Database,
    purges: &[(Place, Hash)],
) -> Result<Vec<SqlRow>, MirrorError> {
    let records: BTreeSet<&Hash> = purges.iter().map(|(_, record)| record).collect();
    let wanted = records.iter().map(|one| json!([one])).collect();
    let found = "ledger_commitments c where c.id = w.value ->> 0";
    let named = database.look_up("c.id, c.type, c.holders, c.tag", wanted, found).await?;
    let named: BTreeMap<_, _> = named.iter().map(|row| (row[0].clone(), &row[1..])).collect();

    let row = |(place, record): &(Place, Hash)| {
        let series = named.get(&Some(record.to_string())).copied().unwrap_or(&[None, None, None]);
        [&cells_at(*place).plain(record).row(), series].concat()
    };
    Ok(purges.iter().map(row).collect())
}

/// Returns the next page of the organisation's holdings that meet an SQL condition. A page never
/// ends within a transaction.
pub async fn holdings(
    database: &Database,
    session: &Session,
    (height, position): Place,
    condition: &str,
) -> Result<Vec<Holding>, MirrorError> {
    let from = format!(
        "from ledger_holders h cross join ledger_commitments c
         where c.id = h.record and (h.height, h.position) > ({height}, {position}) and {} and {condition}",
        is_held(database, &session.user.identity.organisation, now()).await?
    );
    let places = database
        .query(&format!("select h.height, h.position {from} order by 1, 2 limit {PAGE}"))
        .await?;
    let Some(end) = places.last() else { return Ok(Vec::new()) };
    let height: u64 = database.cell(end, 0)?;
    let position: u64 = database.cell(end, 1)?;

    let select = format!(
        "select {TYPE_COLUMNS}, h.height, h.position, c.id, c.root, c.until,
         (select t.id from ledger_transactions t where t.height = c.height and t.position = c.position)
         {from} and (h.height, h.position) <= ({height}, {position}) order by h.height, h.position"
    );

    let lineage = Lineage::of(&session.user.genesis);
    let mut page = Vec::new();
    let mut last = None;
    let mut versions = RecordVersions::default();
    for row in &database.query(&select).await? {
        let mut keyed = KeyedType::of(database, &lineage, row, &mut last).await?;
        let place = (Height::new(database.cell(row, 2)?), database.cell(row, 3)?);
        let id = database.cell(row, 4)?;
        let root = database.cell(row, 5)?;
        let transaction = database.cell(row, 7)?;
        if let Some(keyed) = &mut keyed {
            versions.apply(keyed, database, transaction, &root).await?;
        }
        page.push(Holding { place, id, transaction, keyed, root, until: row[6].clone() });
    }
    Ok(page)
}

/// Fetches these holdings, and returns rows for the contents that the organisation's nodes supply.
/// If some are missing because a node failed, also returns that node's error.
pub async fn rows(
    session: &Session,
    holdings: &[Holding],
) -> (BTreeMap<Hash, SqlRow>, Option<ClientError>) {
    let mut found = BTreeMap::new();
    let failure = contents(session, holdings, &mut found).await.err();
    (
        holdings
            .iter()
            .filter_map(|one| Some((one.id, row(one, &found.remove(&one.id)?))))
            .collect(),
        failure,
    )
}

fn row(holding: &Holding, PrivateContent { record, attachments, .. }: &PrivateContent) -> SqlRow {
    let cells = Cells::default()
        .plain(holding.id)
        .optional(holding.until.as_ref())
        .json("content", Some(record));
    let (key, mentions) = holding.keyed.as_ref().and_then(|keyed| keyed.cells(record)).unzip();
    let cells = cells.json("attachments", Some(attachments).filter(|files| !files.is_empty()));
    cells.optional(key).optional(mentions).with_original()
}
