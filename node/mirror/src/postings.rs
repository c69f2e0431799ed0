//! Movements as rows. Each has the balance after it, so the table only grows, and no database has
//! to add decimals.
//!
//! A change of a credit limit is a row of the balance that it concerns, with an amount of zero.
//! Freezes have no asset.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    books::{Balance, BalanceId, Control, OUTSTANDING},
    day::Day,
    decimal::Decimal,
};
use serde_json::json;

use crate::{
    database::Database,
    error::{Fault, MirrorError},
    layout::POSTINGS,
    links::Referrer,
    row::{Cells, Place, SqlRow, cells_at},
    table::Table,
};

/// One movement in a public or a private book. It may be of a memo asset.
pub struct Posting<'a> {
    pub id: &'a BalanceId,
    pub counterparty: Option<&'a String>,
    pub change: Balance,
    pub date: Option<Day>,
    pub is_forced: bool,
}

/// What an account has of one asset after a row.
#[derive(Clone, Copy, Default)]
pub struct Totals {
    balance: Balance,
    /// The credit limit or, without an asset, the number of freezes.
    control: Decimal,
}

/// The totals that some postings change, by their [`row_id`].
pub struct Balances(BTreeMap<BalanceId, Totals>);

/// The rows of `ledger_public_postings`. The database must have the earlier ones.
pub async fn rows(database: &Database, referrers: &[Referrer]) -> Result<Vec<SqlRow>, MirrorError> {
    let mut sides = Vec::new();
    for of in referrers {
        let posted =
            of.transfers.iter().flat_map(|transfer| transfer.posted_sides(of.registry.rules));
        sides.extend(posted.filter(|side| side.id.account != OUTSTANDING).map(|side| (of, side)));
    }
    sides.sort_by_key(|(of, side)| (of.place, side.turn));
    let Some((first, _)) = sides.first() else { return Ok(Vec::new()) };
    let ids = sides.iter().map(|(_, side)| &side.id).collect();
    let mut balances = Balances::before(database, POSTINGS, first.place, ids).await?;
    let transactions = sides.chunk_by(|one, next| one.0.place == next.0.place);
    let mut rows = Vec::new();
    for (ordinal, (of, side)) in transactions.flat_map(|sides| sides.iter().enumerate()) {
        let posting = Posting {
            id: &side.id,
            counterparty: side.counterparty,
            change: side.change,
            date: side.transfer.date,
            is_forced: side.transfer.forced,
        };
        let allows_debts =
            of.registry.books.get(&side.id.book).and_then(|it| it.authority.as_ref()).is_some();
        let is_possible =
            |after: &Totals| allows_debts || after.balance.available() >= Decimal::ZERO;
        let edited = || {
            database.fault(Fault::Edited(format!("a balance does not match block {}", of.place.0)))
        };
        let after = balances.post(&posting).filter(is_possible).ok_or_else(edited)?;
        rows.push(posting.row(cells_at(of.place).plain(of.item).plain(ordinal), after));
    }
    Ok(rows)
}

/// The book, account and asset that the tables show.
fn row_id(id: &BalanceId) -> BalanceId {
    let asset = Control::of_asset(&id.asset)
        .map_or(id.asset.as_str(), |(_, asset)| asset.unwrap_or_default());
    BalanceId::new(&id.book, &id.account, asset)
}

impl Posting<'_> {
    fn effect(&self) -> Totals {
        match self.id.control() {
            Some(_) => Totals { control: self.change.balance, ..Totals::default() },
            None => Totals { balance: self.change, ..Totals::default() },
        }
    }

    /// Ends a row with the columns that public and private postings share.
    pub fn row(&self, cells: Cells, after: Totals) -> SqlRow {
        let BalanceId { book, account, asset } = row_id(self.id);
        let effect = self.effect();
        let is_freeze = self.id.control() == Some(Control::Freeze);
        let limit = if is_freeze { Decimal::ZERO } else { after.control };
        let available = after.balance.available().checked_add(limit).unwrap_or_default();
        let control = self.id.control().map(|_| if is_freeze { "freeze" } else { "limit" });

        let cells = cells.plain(book).plain(account).plain(asset).optional(self.counterparty);
        let cells = cells.plain(effect.balance.balance).plain(effect.balance.reserved);
        let cells =
            cells.plain(after.balance.balance).plain(after.balance.reserved).plain(available);
        let cells = cells.optional(self.date).flag(self.is_forced);
        cells.optional(control).plain(effect.control).plain(after.control).row()
    }
}

impl Balances {
    /// A copy that is being verified also has later rows.
    pub async fn before(
        database: &Database,
        table: Table,
        (height, position): Place,
        ids: BTreeSet<&BalanceId>,
    ) -> Result<Self, MirrorError> {
        let source = table.name;
        let latest = ["balance_after", "reserved_after", "control_after"].map(|column| {
            format!(
                "coalesce((select p.{column} from {source} p where (p.height, p.position) < ({height}, {position})
                 and p.book = w.value ->> 0 and p.account = w.value ->> 1 and p.asset = w.value ->> 2
                 order by p.height desc, p.position desc, p.ordinal desc limit 1), '0')"
            )
        });
        let select = format!("w.value ->> 0, w.value ->> 1, w.value ->> 2, {}", latest.join(", "));
        let wanted =
            ids.into_iter().map(row_id).map(|id| json!([id.book, id.account, id.asset])).collect();
        let mut balances = BTreeMap::new();
        for row in &database.look_up(&select, wanted, "(select 1) once").await? {
            let id = BalanceId {
                book: database.cell(row, 0)?,
                account: database.cell(row, 1)?,
                asset: database.cell(row, 2)?,
            };
            let balance =
                Balance { balance: database.cell(row, 3)?, reserved: database.cell(row, 4)? };
            balances.insert(id, Totals { balance, control: database.cell(row, 5)? });
        }
        Ok(Self(balances))
    }

    /// Returns the totals after it. `None` if one overflows.
    pub fn post(&mut self, posting: &Posting<'_>) -> Option<Totals> {
        let effect = posting.effect();
        let totals = self.0.entry(row_id(posting.id)).or_default();
        totals.balance = totals.balance.plus(effect.balance)?;
        totals.control = totals.control.checked_add(effect.control).ok()?;
        Some(*totals)
    }
}
