//! Checks a copy: reads the chain again from the genesis, and compares its rows with those that are there. It writes nothing,
//! and a mirror may run meanwhile.

use std::collections::BTreeMap;

use minidlt_client::{Progress, Session};
use minidlt_protocol::{genesis::Lineage, types::Height};

use crate::{
    batch::Place,
    database::{Access, Database, Target, literal},
    error::{Fault, MirrorError},
    feed::{Delivery, Feed, News},
    layout::{self, CHAIN, PRIVATE, REFERENCES, Table},
    links,
    private::{holdings, is_held, rows},
    row::Row,
};

/// Limit: most differences that are named. Then the check ends.
const MOST_NAMED: usize = 20;

#[derive(Debug, Default)]
pub struct Verdict {
    /// The last block of the copy.
    pub height: Height,
    /// How many were compared.
    pub rows: u64,
    /// Each names a row, and never shows a content.
    pub differences: Vec<String>,
    /// All rows before this block are right.
    pub redo_from: Option<Height>,
    /// Private records that were not compared: it was not asked for, or the copy or the nodes lack them.
    pub unchecked: u64,
}

/// With `private`, the contents of private records are fetched again, too.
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
    let mut check = Check { database, verdict: Verdict { height, ..Verdict::default() } };
    check.chain(session, progress).await?;
    if database.has(PRIVATE.name).await? && check.verdict.differences.is_empty() {
        match private {
            true => check.contents(session).await?,
            false => {
                check.verdict.unchecked = database.value("select count(*) from ledger_private").await?.unwrap_or(0)
            }
        }
    }
    Ok(check.verdict)
}

struct Check<'a> {
    database: &'a Database,
    verdict: Verdict,
}

impl Check<'_> {
    async fn chain(&mut self, session: &Session, progress: &mut dyn Progress) -> Result<(), MirrorError> {
        let (goal, mut reached) = (self.verdict.height, None);
        let mut feed = Feed::start(session, None, goal)?;
        while reached < Some(goal) && self.verdict.differences.len() < MOST_NAMED {
            let Delivery { mut batch, news, .. } = feed.next().await;
            if let Some(last) = batch.last.map(|last| last.height).filter(|_| !batch.is_empty()) {
                let from = reached.map_or("true".into(), |reached| format!("height > {reached}"));
                for table in CHAIN {
                    let rows = match table {
                        // They are found among rows that must be right.
                        REFERENCES if !self.verdict.differences.is_empty() => continue,
                        REFERENCES => links::rows(self.database, &batch.referrers).await?,
                        _ => batch.rows.remove(&table).unwrap_or_default(),
                    };
                    self.compare(table, rows, &format!("{from} and height <= {last}")).await?;
                }
                reached = Some(last);
                progress.update(last.get(), goal.get(), "compared");
            }
            match news {
                // The nodes have no more, so the rest of the copy is not the ledger's.
                Some(News::Current(_)) => break,
                Some(News::Trouble(error)) => return Err(error.into()),
                Some(News::Misfit(why)) => return Err(self.database.fault(Fault::Other(why))),
                Some(News::Recovery(_)) | None => {}
            }
        }
        for table in CHAIN {
            self.compare(table, Vec::new(), &format!("height > {}", reached.unwrap_or_default())).await?;
        }
        Ok(())
    }

    async fn contents(&mut self, session: &Session) -> Result<(), MirrorError> {
        let (database, own, mut after) = (self.database, &session.user.identity.organisation, Place::default());
        let held = format!(
            "select c.id from ledger_custody h join ledger_commitments c on c.id = h.record where {}",
            is_held(own)
        );
        self.compare(PRIVATE, Vec::new(), &format!("id in (select id from ledger_private except {held})")).await?;
        while self.verdict.differences.len() < MOST_NAMED {
            let page = holdings(database, own, after, "true").await?;
            let Some(last) = page.last() else { break };
            after = last.place;
            let (rows, failure) = rows(session, &page).await;
            failure.map_or(Ok(()), Err)?;
            self.verdict.unchecked += page.iter().filter(|holding| !rows.contains_key(&holding.id)).count() as u64;
            let ids: Vec<String> = rows.keys().map(|id| literal(&id.to_string())).chain(["null".into()]).collect();
            self.compare(PRIVATE, rows.into_values().collect(), &format!("id in ({})", ids.join(", "))).await?;
        }
        Ok(())
    }

    /// Compares these rows with all that meet a condition.
    async fn compare(&mut self, table: Table, mut rows: Vec<Row>, condition: &str) -> Result<(), MirrorError> {
        if self.verdict.differences.len() >= MOST_NAMED {
            return Ok(());
        }
        let Table { name, columns, key } = table;
        let (order, most) = (table.column_names().take(key).collect::<Vec<_>>().join(", "), rows.len() + MOST_NAMED);
        let select = format!("select {columns} from {name} where {condition} order by {order} limit {most}");
        self.database.normalise(table, &mut rows).await?;
        self.verdict.rows += rows.len() as u64;
        let mut expected: BTreeMap<&[Option<String>], &Row> = rows.iter().map(|row| (&row[..key], row)).collect();
        for found in self.database.query(&select).await? {
            match expected.remove(&found[..key]) {
                None => self.note(table, &found, "the ledger has no such row"),
                Some(row) if *row == found => {}
                Some(row) => {
                    let cells = table.column_names().zip(row.iter().zip(&found));
                    let other: Vec<&str> =
                        cells.filter(|(_, (one, other))| one != other).map(|(name, _)| name).collect();
                    self.note(table, row, &format!("differs in {}", other.join(", ")));
                }
            }
        }
        expected.into_values().for_each(|row| self.note(table, row, "is missing"));
        Ok(())
    }

    fn note(&mut self, table: Table, row: &Row, what: &str) {
        let Verdict { height, differences, redo_from, .. } = &mut self.verdict;
        // Any redo fetches all private records again.
        let of_row = row[0].as_deref().filter(|_| table != PRIVATE).map(|text| Height::new(text.parse().unwrap_or(0)));
        let of_row = of_row.unwrap_or(height.next());
        *redo_from = Some(redo_from.map_or(of_row, |earlier| earlier.min(of_row)));
        if differences.len() < MOST_NAMED {
            let cells = table.column_names().zip(row).take(table.key);
            let place: Vec<String> =
                cells.map(|(name, cell)| format!("{name} {}", cell.as_deref().unwrap_or("null"))).collect();
            differences.push(format!("{}, {}: {what}", table.name, place.join(", ")));
        }
    }
}
