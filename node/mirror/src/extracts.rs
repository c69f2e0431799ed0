//! Copies the movements in private books. They come from *extracts*: with each decision on
//! transactions, the keeper of a book lists the movements in an organisation's accounts. Extracts
//! outlive a purge of the records.
//!
//! A balance is correct only after all earlier extracts of its book and organisation, so extracts
//! are copied in order. Extracts of other organisations are copied only while the copy's own
//! organisation receives every extract of the book.
//!
//! The keeper can replace lost extracts with a *restatement*. Such a restatement has one row in
//! `ledger_extracts`, with its transaction's id and a root of zeros. Its contents are copied under
//! the ids of the extracts that they replace.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_client_base::{ClientError, Session};
use minidlt_protocol::{
    bookkeeping::Extract,
    books::{BalanceId, organisation_of},
    decimal::Decimal,
    private::{ContentId, PrivateContent, private_id},
    transaction::Operation,
    types::{Hash, Height, Name},
};
use serde_json::json;

use crate::{
    database::{Database, literal},
    error::MirrorError,
    fetch::contents,
    holding::{Holding, PAGE},
    layout::{PRIVATE_EXTRACTS, PRIVATE_POSTINGS},
    postings::{Balances, Posting},
    row::{Cells, Place, SqlRow},
};

/// A book, and the organisation whose accounts an extract has.
pub type Accounts = (Name, Name);

/// Which extracts belong in an organisation's copy.
pub struct Extracts {
    own: Name,
    /// The books with an extract that this organisation does not receive.
    partial: BTreeSet<String>,
    /// The books in which it receives an extract as a reader.
    read: BTreeSet<String>,
    /// The latest replacement of each restated extract.
    replacements: BTreeMap<(Accounts, Hash), ContentId>,
    /// The copy's movements already follow the restatements up to this block.
    pub restated_up_to: Height,
}

impl Extracts {
    pub async fn of(database: &Database, own: &Name) -> Result<Self, MirrorError> {
        let mut extracts = Self {
            own: own.clone(),
            partial: BTreeSet::new(),
            read: BTreeSet::new(),
            replacements: BTreeMap::new(),
            restated_up_to: Height::GENESIS,
        };
        let all = database
            .query("select distinct book, organisation, keeper, readers from ledger_extracts")
            .await?;
        all.iter().for_each(|row| _ = extracts.note(row));
        extracts.read_restatements(database, 0).await?;
        Ok(extracts)
    }

    /// Records the replacements of all restatements from this block on. Returns the restated
    /// accounts, each with the block of its last restatement.
    async fn read_restatements(
        &mut self,
        database: &Database,
        height: u64,
    ) -> Result<BTreeMap<Accounts, Height>, MirrorError> {
        let select = format!(
            "select t.id, e.keeper, cast(t.details as text), e.height
             from ledger_extracts e cross join ledger_transactions t
             where e.height >= {height} and e.root = '{}' and t.height = e.height and t.position = e.position
             order by e.height, e.position",
            Hash::ZERO
        );

        let mut restated = BTreeMap::new();
        for row in &database.query(&select).await? {
            let Ok(Operation::Decide(decision)) = serde_json::from_value(database.cell(row, 2)?)
            else {
                continue;
            };
            let Some(restatement) = decision.restatement() else { continue };

            let accounts = (restatement.book.clone(), restatement.organisation.clone());
            let keeper: Name = database.cell(row, 1)?;
            for (lost, (record, private)) in
                restatement.replaced().zip(decision.records(database.cell(row, 0)?, &keeper))
            {
                self.replacements
                    .insert((accounts.clone(), lost), ContentId { record, root: private.root });
            }
            restated.insert(accounts, Height::new(database.cell(row, 3)?));
        }
        Ok(restated)
    }

    /// Takes new rows of `ledger_extracts`, and deletes the movements of the accounts that they
    /// restate. Returns whether there was a restatement, in which case the movements must be copied
    /// again.
    pub async fn restate(
        &mut self,
        database: &Database,
        rows: &[SqlRow],
    ) -> Result<bool, MirrorError> {
        let zeros = Some(Hash::ZERO.to_string());
        let Some(first) = rows.iter().find(|row| row.last() == Some(&zeros)) else {
            return Ok(false);
        };

        let restated = self.read_restatements(database, database.cell(first, 0)?).await?;
        for ((book, organisation), height) in restated {
            if height <= self.restated_up_to {
                continue;
            }

            let [book, organisation] = [book, organisation].map(|name| literal(name.as_str()));
            delete(database, &format!("e.book = {book} and e.organisation = {organisation}"))
                .await?;
        }
        Ok(true)
    }

    /// Fetches the extracts of a page that are not in `found` yet, and adds them. For a restated
    /// extract, it fetches the replacement.
    pub async fn fetch(
        &self,
        session: &Session,
        (page, accounts): (&[Holding], &[Accounts]),
        found: &mut BTreeMap<Hash, PrivateContent>,
    ) -> Result<(), ClientError> {
        let mut ids = Vec::new();
        let mut sources = Vec::new();
        for (holding, accounts) in
            page.iter().zip(accounts).filter(|(holding, _)| !found.contains_key(&holding.id))
        {
            let original = ContentId { record: holding.id, root: holding.root };
            let source =
                self.replacements.get(&(accounts.clone(), holding.id)).unwrap_or(&original);
            ids.push(holding.id);
            sources.push(Holding::alone(holding.place, source.record, source.root));
        }

        let mut fetched = BTreeMap::new();
        contents(session, &sources, &mut fetched).await?;
        found.extend(
            ids.into_iter()
                .zip(&sources)
                .filter_map(|(id, source)| Some((id, fetched.remove(&source.id)?))),
        );
        Ok(())
    }

    /// Returns whether the organisation receives an extract, and marks the book as partial if not.
    /// `cells` are the extract's book, organisation, keeper and readers.
    fn note(&mut self, cells: &[Option<String>]) -> bool {
        let gets = cells[1..4]
            .iter()
            .flatten()
            .flat_map(|names| names.split(','))
            .any(|it| it == self.own.as_str());
        let mut readers = cells[3].iter().flat_map(|names| names.split(','));
        if readers.any(|reader| reader == self.own.as_str()) {
            self.read.extend(cells[0].clone());
        }
        if !gets {
            self.partial.extend(cells[0].clone());
        }
        gets
    }

    /// The books of which a reader would expect all accounts, and has only its own.
    pub fn partial_for_reader(&self) -> Vec<Name> {
        self.read.intersection(&self.partial).filter_map(|book| book.parse().ok()).collect()
    }

    /// Returns the SQL condition that the extract `e` belongs in the copy.
    pub fn is_wanted(&self) -> String {
        let partial: String =
            self.partial.iter().map(|book| format!(", {}", literal(book))).collect();
        let own = literal(self.own.as_str());
        format!(
            "(e.root != '{}' and (e.organisation = {own} or e.book not in (''{partial})))",
            Hash::ZERO
        )
    }

    /// Takes new rows of `ledger_extracts`, and deletes the balances that can no longer be kept up
    /// to date. Returns whether there may be extracts to fetch.
    pub async fn heed(
        &mut self,
        database: &Database,
        rows: &[SqlRow],
    ) -> Result<bool, MirrorError> {
        let known = self.partial.len();
        let given = rows.iter().filter(|row| self.note(&row[2..])).count();
        if self.partial.len() > known {
            delete(database, &format!("not {}", self.is_wanted())).await?;
        }
        Ok(given > 0)
    }

    /// Returns the next page of extracts that belong in the copy and meet an SQL condition. A page
    /// never ends within a decision.
    pub async fn page(
        &self,
        database: &Database,
        (height, position): Place,
        condition: &str,
    ) -> Result<(Vec<Holding>, Vec<Accounts>), MirrorError> {
        let from = format!(
            "from ledger_extracts e where (height, position) > ({height}, {position}) and {} and \
             {condition}",
            self.is_wanted()
        );
        let places = database
            .query(&format!("select height, position {from} order by 1, 2 limit {PAGE}"))
            .await?;
        let Some(end) = places.last() else { return Ok(Default::default()) };
        let height: u64 = database.cell(end, 0)?;
        let position: u64 = database.cell(end, 1)?;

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

/// Deletes the copies of each extract `e` that meets a condition.
async fn delete(database: &Database, condition: &str) -> Result<(), MirrorError> {
    let extracts = format!("(select e.id from ledger_extracts e where {condition})");
    for (table, id) in [(PRIVATE_POSTINGS, "extract_id"), (PRIVATE_EXTRACTS, "id")] {
        database.delete(&format!("delete from {} where {id} in {extracts}", table.name)).await?;
    }
    Ok(())
}

/// Deletes the copy of one extract, within the transaction that replaces it.
pub async fn delete_one(database: &Database, extract: &Hash) -> Result<(), MirrorError> {
    for (table, id) in [(PRIVATE_POSTINGS, "extract_id"), (PRIVATE_EXTRACTS, "id")] {
        database.delete(&format!("delete from {} where {id} = '{extract}'", table.name)).await?;
    }
    Ok(())
}

/// Whether the decision at this place repeats the previous root of these accounts' balances. A
/// repeated root marks their extract as empty.
pub async fn is_marked(
    database: &Database,
    (height, position): Place,
    (book, organisation): &Accounts,
) -> Result<bool, MirrorError> {
    let select = format!(
        "select t.id, cast(t.details as text) from ledger_extracts e cross join ledger_transactions t
         where e.book = {} and e.organisation = {} and (e.height, e.position) <= ({height}, {position})
         and t.height = e.height and t.position = e.position order by e.height desc, e.position desc limit 2",
        literal(book.as_str()),
        literal(organisation.as_str())
    );

    let mut roots = Vec::<Hash>::new();
    for row in &database.query(&select).await? {
        let Ok(Operation::Decide(decision)) = serde_json::from_value(database.cell(row, 1)?) else {
            continue;
        };
        if decision.restatement().is_some() {
            // A restatement has no root of balances, so its transaction's id stands for one.
            roots.push(database.cell(row, 0)?);
        } else {
            let own = decision
                .extracts
                .iter()
                .find(|roots| roots.book == *book && roots.organisation == *organisation);
            roots.extend(own.map(|roots| roots.balances));
        }
    }

    Ok(matches!(roots[..], [root, previous] if root == previous))
}

/// Returns the postings of one extract. The database must have the earlier postings. Returns `None`
/// if no honest keeper could have written the extract.
pub async fn rows(
    database: &Database,
    (holding, (book, organisation)): (&Holding, &Accounts),
    content: &PrivateContent,
) -> Result<Option<Vec<SqlRow>>, MirrorError> {
    let Some(Extract { lines, .. }) = Extract::of(content) else { return Ok(None) };

    // The keeper's extract also has the amounts outstanding.
    let lines = lines
        .iter()
        .enumerate()
        .filter(|(_, it)| organisation_of(&it.account).as_ref() == Some(organisation));
    let lines: Vec<_> = lines
        .map(|(at, it)| (at, BalanceId::new(book, &it.account, &it.asset), &it.movement))
        .collect();
    if lines.iter().any(|(_, id, it)| {
        it.counterparty.iter().chain([&id.account, &id.asset]).any(|it| it.contains('\0'))
    }) {
        return Ok(None);
    }

    let height = holding.place.0;
    let ids = lines.iter().map(|(_, id, _)| id).collect();
    let mut balances = Balances::before(database, PRIVATE_POSTINGS, holding.place, ids).await?;

    let wanted: BTreeSet<_> = lines.iter().map(|(.., movement)| movement.transaction).collect();
    let found = format!("ledger_transactions t where t.id = w.value ->> 0 and t.height = {height}");
    let mut positions = BTreeMap::<Hash, usize>::new();
    for row in &database
        .look_up("t.id, t.position", wanted.iter().map(|id| json!([id])).collect(), &found)
        .await?
    {
        positions.insert(database.cell(row, 0)?, database.cell(row, 1)?);
    }

    let rows = lines.iter().map(|(ordinal, id, movement)| {
        let record = movement.key.parse::<Hash>().ok()?;
        // The release of a reservation or a control names a record of an earlier block.
        let release = (movement.amount == Decimal::ZERO || id.control().is_some())
            .then_some(&holding.place.1);
        let position = positions.get(&movement.transaction).or(release)?;
        let is_record = |item: Option<u16>| private_id(&movement.transaction, item) == record;
        let item =
            if is_record(None) { 0 } else { (0..u16::MAX).find(|item| is_record(Some(*item)))? };

        let posting = Posting {
            id,
            counterparty: movement.counterparty.as_ref(),
            change: movement.change(),
            date: movement.date,
            is_forced: movement.forced,
        };
        let after = balances.post(&posting)?;
        let cells = Cells::default()
            .plain(holding.id)
            .plain(ordinal)
            .plain(height)
            .plain(position)
            .plain(item);
        Some(posting.row(cells.plain(record), after))
    });
    Ok(rows.collect())
}
