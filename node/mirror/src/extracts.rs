//! The movements in private books. They come from the keeper's extracts, which outlive a purge of the records.
//!
//! A balance is right only after all earlier extracts of its book and organisation. So those are copied in order, and
//! the extracts of other organisations only while the copy's own gets every extract of the book.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    bookkeeping::Extract,
    books::{Balance, BalanceId, organisation_of},
    private::{PrivateContent, private_id},
    types::{Hash, Height, Name},
};
use serde_json::json;

use crate::{
    database::{Database, Dialect, literal},
    error::MirrorError,
    holding::{Holding, PAGE, PrivateStorage},
    layout::{BALANCES_VIEW, PRIVATE_BOOKS_STEP, PRIVATE_EXTRACTS, PRIVATE_POSTINGS},
    postings::{self, balances_before},
    row::{Cells, Place, SqlRow},
};

/// Whether the copy has the extract `e`.
pub const IS_COPIED: &str = "exists (select 1 from ledger_private_extracts x where x.id = e.id)";

/// A book, and the organisation whose accounts an extract has.
pub type Accounts = (Name, Name);

/// Which extracts belong in an organisation's copy.
pub struct Extracts {
    own: Name,
    /// The books with an extract that it does not get.
    partial: BTreeSet<String>,
}

/// Adds the tables, and extends the views of books.
pub async fn create(database: &Database, keeping: PrivateStorage) -> Result<(), MirrorError> {
    let anew = PRIVATE_BOOKS_STEP.replace("create or replace view", "create view");
    let script = match (database.dialect(), keeping) {
        (Dialect::Postgres, _) => PRIVATE_BOOKS_STEP.into(),
        (_, PrivateStorage::Database) => format!("drop view ledger_postings; drop view ledger_movements; {anew}"),
        // Temporary views hide the stored ones, which cannot read them.
        (_, PrivateStorage::Memory) => anew + BALANCES_VIEW,
    };
    database.execute_atomically(&keeping.of(&database.dialect().of(&script))).await
}

impl Extracts {
    pub async fn of(database: &Database, own: &Name) -> Result<Self, MirrorError> {
        let mut extracts = Self { own: own.clone(), partial: BTreeSet::new() };
        let all = database.query("select distinct book, organisation, keeper, readers from ledger_extracts").await?;
        all.iter().for_each(|row| _ = extracts.note(row));
        Ok(extracts)
    }

    /// `cells` are book, organisation, keeper and readers. Returns whether the organisation gets that extract.
    fn note(&mut self, cells: &[Option<String>]) -> bool {
        let gets = cells[1..4].iter().flatten().flat_map(|names| names.split(',')).any(|it| it == self.own.as_str());
        self.partial.extend(cells[0].clone().filter(|_| !gets));
        gets
    }

    /// Whether the extract `e` belongs in the copy.
    pub fn is_wanted(&self) -> String {
        let partial: String = self.partial.iter().map(|book| format!(", {}", literal(book))).collect();
        format!("(e.organisation = {} or e.book not in (''{partial}))", literal(self.own.as_str()))
    }

    /// Takes new rows of `ledger_extracts`, and deletes the balances that can no longer be kept up. Returns whether
    /// there may be something to fetch.
    pub async fn heed(&mut self, database: &Database, rows: &[SqlRow]) -> Result<bool, MirrorError> {
        let known = self.partial.len();
        let given = rows.iter().filter(|row| self.note(&row[2..])).count();
        if self.partial.len() > known {
            let unwanted = format!("(select e.id from ledger_extracts e where not {})", self.is_wanted());
            for (table, id) in [(PRIVATE_POSTINGS, "extract_id"), (PRIVATE_EXTRACTS, "id")] {
                database.delete(&format!("delete from {} where {id} in {unwanted}", table.name)).await?;
            }
        }
        Ok(given > 0)
    }

    /// The next page of those that are wanted and meet a condition. It ends with a whole decision.
    pub async fn page(
        &self,
        database: &Database,
        (height, position): Place,
        condition: &str,
    ) -> Result<(Vec<Holding>, Vec<Accounts>), MirrorError> {
        let from = format!(
            "from ledger_extracts e where (height, position) > ({height}, {position}) and {} and {condition}",
            self.is_wanted()
        );
        let places = database.query(&format!("select height, position {from} order by 1, 2 limit {PAGE}")).await?;
        let Some(end) = places.last() else { return Ok(Default::default()) };
        let (height, position): (u64, u64) = (database.cell(end, 0)?, database.cell(end, 1)?);
        let select = format!(
            "select height, position, book, organisation, id, root {from}
             and (height, position) <= ({height}, {position}) order by 1, 2, 3, 4"
        );
        let read = |row: &SqlRow| {
            let place = (Height::new(database.cell(row, 0)?), database.cell(row, 1)?);
            let holding = Holding::alone(place, database.cell(row, 4)?, database.cell(row, 5)?);
            Ok((holding, (database.cell(row, 2)?, database.cell(row, 3)?)))
        };
        database.query(&select).await?.iter().map(read).collect()
    }
}

/// The postings of one extract. The database must have the earlier ones. `None` if no honest keeper wrote it.
pub async fn rows(
    database: &Database,
    (holding, (book, organisation)): (&Holding, &Accounts),
    content: &PrivateContent,
) -> Result<Option<Vec<SqlRow>>, MirrorError> {
    let Some(Extract { lines, .. }) = Extract::of(content) else { return Ok(None) };
    // The keeper's extract also has the amounts outstanding.
    let lines = lines.iter().enumerate().filter(|(_, it)| organisation_of(&it.account).as_ref() == Some(organisation));
    let lines = Vec::from_iter(lines.map(|(at, it)| (at, BalanceId::new(book, &it.account, &it.asset), &it.movement)));
    if lines
        .iter()
        .any(|(_, id, it)| it.counterparty.iter().chain([&id.account, &id.asset]).any(|it| it.contains('\0')))
    {
        return Ok(None);
    }
    let (height, ids) = (holding.place.0, lines.iter().map(|(_, id, _)| id).collect());
    let mut balances = balances_before(database, PRIVATE_POSTINGS, holding.place, ids).await?;
    let wanted = BTreeSet::from_iter(lines.iter().map(|(.., movement)| movement.transaction));
    let found = format!("ledger_transactions t where t.id = w.value ->> 0 and t.height = {height}");
    let mut positions = BTreeMap::<Hash, usize>::new();
    for row in &database.look_up("t.id, t.position", wanted.iter().map(|id| json!([id])).collect(), &found).await? {
        positions.insert(database.cell(row, 0)?, database.cell(row, 1)?);
    }
    let rows = lines.iter().map(|(ordinal, id, movement)| {
        let (record, position) = (movement.key.parse::<Hash>().ok()?, positions.get(&movement.transaction)?);
        let is_record = |item: Option<u16>| private_id(&movement.transaction, item) == record;
        let item = if is_record(None) { 0 } else { (0..u16::MAX).find(|item| is_record(Some(*item)))? };
        let (change, after) = (
            Balance { balance: movement.amount, reserved: movement.reserved },
            balances.entry(id.clone()).or_default(),
        );
        *after = after.plus(change)?;
        let cells = Cells::default().plain(holding.id).plain(ordinal).plain(height).plain(position).plain(item);
        Some(postings::row(cells.plain(record), id, movement.counterparty.as_ref(), change, *after))
    });
    Ok(rows.collect())
}
