//! Checks a copy: reads the chain again from the genesis, and compares the resulting rows with the
//! stored ones. It writes nothing, and a mirror may run meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_client_base::{Progress, Session, time::now};
use minidlt_protocol::{
    genesis::Lineage,
    types::{Height, Timestamp},
};

use crate::{
    database::{Access, Database, Dialect, Target, literal},
    error::{Fault, MirrorError},
    extracts::{self, Accounts, Extracts},
    feed::{Delivery, Feed, FeedEvent},
    gaps,
    holding::Holding,
    layout::{self, BLOCKS, CHAIN, GAPS, IS_COPIED, PRIVATE, PRIVATE_EXTRACTS, PRIVATE_POSTINGS},
    private::{holdings, rows},
    purges::is_held,
    purges::{KEPT, kept},
    row::{Place, SqlRow, time_text},
    table::Table,
};

/// Limit: most differences that are named. Then the check ends.
const MOST_NAMED: usize = 20;
/// A private record may be there for so long after its term, and an extract may take so long to
/// arrive.
const GRACE_MILLIS: u64 = 60_000;
/// A position after all transactions of a block.
const END: usize = i32::MAX as usize;

#[derive(Debug, Default)]
pub struct Verdict {
    /// The last block of the copy.
    pub height: Height,
    /// The number of rows that were compared.
    pub rows: u64,
    /// Each difference names a row, and never shows its content.
    pub differences: Vec<String>,
    /// All rows before this block are right.
    pub redo_from: Option<Height>,
    /// The number of private records and extracts (a keeper's lists of movements) that were not
    /// compared, because that was not requested, or because the copy or the nodes lack them.
    pub unchecked: u64,
    /// The number of further records that were not compared, because the nodes have written them
    /// off.
    pub written_off: u64,
}

/// Compares a copy with the ledger. With `private`, it also fetches and compares the contents of
/// private records.
pub async fn verify(
    session: &Session,
    target: &Target,
    private: bool,
    progress: &mut dyn Progress,
) -> Result<Verdict, MirrorError> {
    let database = &Database::open(target, Access::Read).await?;
    database.begin_snapshot().await?;
    layout::check_version(database).await?;
    layout::check_network(database, &Lineage::of(&session.user.genesis)).await?;

    let last = database.value::<u64>("select max(height) from ledger_blocks").await?;
    let height = Height::new(last.ok_or_else(|| database.fault(Fault::Empty))?);
    let mut check =
        Check { database, began: now(), verdict: Verdict { height, ..Verdict::default() } };
    check.chain(session, progress).await?;

    if database.has(PRIVATE.name).await? && check.verdict.differences.is_empty() {
        let is_filtered = "select 1 where row_security_active('ledger_private')";
        let may_hide_rows = database.dialect() == Dialect::Postgres
            && !database.query(is_filtered).await?.is_empty();
        if may_hide_rows {
            let warning = "row security may hide private records from this role; to check all, \
                           verify as the tables' owner";
            session.notices.warn(format_args!("{warning}"));
        }

        if private {
            check.contents(session, may_hide_rows).await?;
        } else {
            check.verdict.unchecked =
                database.value("select count(*) from ledger_private").await?.unwrap_or(0)
        }

        match (database.has(PRIVATE_POSTINGS.name).await?, private) {
            (false, _) => {}
            (true, true) => check.movements(session).await?,
            (true, false) => {
                check.verdict.unchecked += database
                    .value("select count(*) from ledger_private_extracts")
                    .await?
                    .unwrap_or(0)
            }
        }
    }

    Ok(check.verdict)
}

struct Check<'a> {
    database: &'a Database,
    began: Timestamp,
    verdict: Verdict,
}

impl Check<'_> {
    /// Compares the public tables with the chain, one batch at a time.
    async fn chain(
        &mut self,
        session: &Session,
        progress: &mut dyn Progress,
    ) -> Result<(), MirrorError> {
        let database = self.database;
        let goal = self.verdict.height;
        let mut feed = Feed::start(session, None, goal)?;
        let mut reached = None;
        while reached < Some((goal, END)) {
            let Delivery { mut batch, news, .. } =
                feed.next().await.map_err(|fault| database.fault(fault))?;
            let last = batch.last.map_or(Height::GENESIS, |last| last.height);
            let end = batch.partial.unwrap_or((last, END));
            for table in CHAIN {
                let condition = between(table, reached, Some(end));
                match batch.take(table, database).await {
                    // These rows are derived from other tables, in which differences were already
                    // found.
                    Err(_) if self.verdict.redo_from.is_some() => {
                        self.doubt(reached.unwrap_or_default().0)
                    }
                    rows => self.compare(table, rows?, &condition).await?,
                }
            }

            reached = Some(end);
            progress.update(last.get(), goal.get(), "compared");
            match news {
                _ if self.verdict.differences.len() >= MOST_NAMED => return Ok(()),
                Some(FeedEvent::Current(_)) if last < goal => {
                    return self
                        .verdict
                        .redo_from
                        .map(drop)
                        .ok_or(MirrorError::Ahead { copy: goal, nodes: last });
                }
                Some(FeedEvent::Failure(error)) => return Err(error.into()),
                _ => {}
            }
        }

        // No table may have rows after the last block.
        for table in CHAIN {
            self.compare(table, Vec::new(), &between(table, reached, None)).await?;
        }
        Ok(())
    }

    /// Compares the stored private records with the nodes' contents, and reports records that the
    /// copy should not have, or has lost.
    async fn contents(
        &mut self,
        session: &Session,
        may_hide_rows: bool,
    ) -> Result<(), MirrorError> {
        let database = self.database;
        let own = &session.user.identity.organisation;
        let mut after = Place::default();
        if database.has(KEPT.name).await? {
            self.compare(KEPT, kept(database, own, Place::default()).await?, "true").await?;
        }

        let is_held = is_held(
            database,
            own,
            Timestamp::from_millis(self.began.millis().saturating_sub(GRACE_MILLIS)),
        )
        .await?;
        let held = format!(
            "select c.id from ledger_holders h join ledger_commitments c on c.id = h.record where \
             {is_held}"
        );
        self.compare(
            PRIVATE,
            Vec::new(),
            &format!("id in (select id from ledger_private except {held})"),
        )
        .await?;

        // A mirror lists each record as a gap until it has fetched it. Any other must be there.
        let is_excused =
            if may_hide_rows { "true".into() } else { gaps::is_listed(database, "c.id").await? };
        let is_expected = format!(
            "(exists (select 1 from ledger_private p where p.id = c.id) or not {is_excused})"
        );
        let mut awaited = format!("{held} and not {is_expected}");
        if is_excused != "true" {
            awaited += &format!(
                " and not {} and c.id not in (select id from {GAPS} where written_off)",
                gaps::names_reader(own)
            );
        }
        self.verdict.unchecked =
            database.value(&format!("select count(*) from ({awaited}) m")).await?.unwrap_or(0);

        let mut absent = BTreeSet::new();
        while self.verdict.differences.len() < MOST_NAMED {
            let page = holdings(database, session, after, &is_expected).await?;
            let Some(last) = page.last() else { break };
            after = last.place;

            let (rows, failure) = rows(session, &page).await;
            failure.map_or(Ok(()), Err)?;
            absent.extend(page.iter().map(|one| one.id).filter(|id| !rows.contains_key(id)));

            let ids: Vec<String> =
                rows.keys().map(|id| literal(&id.to_string())).chain(["null".into()]).collect();
            self.compare(
                PRIVATE,
                rows.into_values().collect(),
                &format!("id in ({})", ids.join(", ")),
            )
            .await?;
        }

        let written_off = gaps::written_off(session, &absent).await.len();
        self.verdict.written_off = written_off as u64;
        self.verdict.unchecked += (absent.len() - written_off) as u64;
        Ok(())
    }

    /// Compares the stored postings of private books with the nodes' extracts.
    async fn movements(&mut self, session: &Session) -> Result<(), MirrorError> {
        let database = self.database;
        let mut after = Place::default();
        let extracts = Extracts::of(database, &session.user.identity.organisation).await?;
        let wanted = format!("select e.id from ledger_extracts e where {}", extracts.is_wanted());
        self.compare(
            PRIVATE_POSTINGS,
            Vec::new(),
            &format!("extract_id not in ({wanted} and {IS_COPIED})"),
        )
        .await?;

        self.removed_extracts(&wanted).await?;

        let missing = format!("select count(*) from ({wanted} and not {IS_COPIED}) m");
        self.verdict.unchecked += database.value(&missing).await?.unwrap_or(0);

        while self.verdict.differences.len() < MOST_NAMED {
            let (page, accounts) = extracts.page(database, after, IS_COPIED).await?;
            let mut found = BTreeMap::new();
            let Some(last) = page.last() else { break };
            after = last.place;

            extracts.fetch(session, (&page, &accounts), &mut found).await?;
            for extract @ (holding, _) in page.iter().zip(&accounts) {
                let Some(content) = found.get(&holding.id) else {
                    if !is_rightly_empty(database, extract).await? {
                        self.verdict.unchecked += 1;
                    }
                    continue;
                };
                let rows = extracts::rows(database, extract, content).await?.unwrap_or_default();
                self.compare(PRIVATE_POSTINGS, rows, &format!("extract_id = '{}'", holding.id))
                    .await?;
            }
        }
        Ok(())
    }

    /// Reports the `wanted` extracts that the copy neither has nor lists as gaps. A running mirror
    /// asks for a new one before it lists it, and copies those of the same accounts in order.
    async fn removed_extracts(&mut self, wanted: &str) -> Result<(), MirrorError> {
        let is_listed = gaps::is_listed(self.database, "e.id").await?;
        let due = Timestamp::from_millis(self.began.millis().saturating_sub(GRACE_MILLIS));
        let select = format!(
            "{wanted} and not {IS_COPIED} and not {is_listed} and (
                exists (select 1 from ledger_blocks b where b.height = e.height and b.created < {})
                or exists (select 1 from ledger_extracts later join ledger_private_extracts y on y.id = later.id
                    where later.book = e.book and later.organisation = e.organisation and later.height > e.height))
             order by e.height limit {MOST_NAMED}",
            literal(&time_text(due))
        );

        for row in self.database.query(&select).await? {
            self.note(PRIVATE_EXTRACTS, &row, "is missing");
        }
        Ok(())
    }

    /// Compares the expected `rows` with the stored rows that meet an SQL condition.
    async fn compare(
        &mut self,
        table: Table,
        mut rows: Vec<SqlRow>,
        condition: &str,
    ) -> Result<(), MirrorError> {
        let Table { name, columns, key } = table;
        let order = table.column_names().take(key).collect::<Vec<_>>().join(", ");
        let most = rows.len() + MOST_NAMED;
        let select =
            format!("select {columns} from {name} where {condition} order by {order} limit {most}");
        self.database.normalise(table, &mut rows).await?;
        self.verdict.rows += rows.len() as u64;

        let mut expected: BTreeMap<&[Option<String>], &SqlRow> =
            rows.iter().map(|row| (&row[..key], row)).collect();
        for found in self.database.query(&select).await? {
            match expected.remove(&found[..key]) {
                None => self.note(table, &found, "the ledger has no such row"),
                Some(row) if *row == found => {}
                Some(row) => {
                    let cells = table.column_names().zip(row.iter().zip(&found));
                    let other: Vec<&str> = cells
                        .filter(|(_, (one, other))| one != other)
                        .map(|(name, _)| name)
                        .collect();
                    self.note(table, row, &format!("differs in {}", other.join(", ")));
                }
            }
        }
        expected.into_values().for_each(|row| self.note(table, row, "is missing"));
        Ok(())
    }

    /// Records that the copy must be redone from this block, or an earlier one.
    fn doubt(&mut self, from: Height) {
        self.verdict.redo_from =
            Some(self.verdict.redo_from.map_or(from, |earlier| earlier.min(from)));
    }

    fn note(&mut self, table: Table, row: &SqlRow, what: &str) {
        // A private row needs no block redone, because any redo fetches all private records again.
        let height = row[0]
            .as_deref()
            .filter(|_| CHAIN.contains(&table))
            .map(|text| Height::new(text.parse().unwrap_or(0)));
        self.doubt(height.unwrap_or(self.verdict.height.next()));

        let differences = &mut self.verdict.differences;
        if differences.len() < MOST_NAMED {
            let cells = table.column_names().zip(row).take(table.key);
            let place: Vec<String> = cells
                .map(|(name, cell)| format!("{name} {}", cell.as_deref().unwrap_or("null")))
                .collect();
            differences.push(format!("{}, {}: {what}", table.name, place.join(", ")));
        }
    }
}

/// Whether the copy has no postings of an extract that its decision marks as empty. No node needs to
/// have such an extract.
async fn is_rightly_empty(
    database: &Database,
    (holding, accounts): (&Holding, &Accounts),
) -> Result<bool, MirrorError> {
    if !extracts::is_marked(database, holding.place, accounts).await? {
        return Ok(false);
    }
    let postings = PRIVATE_POSTINGS.name;
    let select = format!("select 1 from {postings} where extract_id = '{}' limit 1", holding.id);
    Ok(database.query(&select).await?.is_empty())
}

/// Returns the SQL condition for the rows after `after`, up to and including `last`. A block's own
/// row comes after its transactions.
fn between(table: Table, after: Option<Place>, last: Option<Place>) -> String {
    let bound = |(place, sign): (Option<Place>, &str)| {
        place.map(|(height, position)| match table {
            BLOCKS => format!("height {sign} {}", height.get() - u64::from(position < END)),
            _ => format!("(height, position) {sign} ({height}, {position})"),
        })
    };
    [(after, ">"), (last, "<=")].into_iter().filter_map(bound).collect::<Vec<_>>().join(" and ")
}
