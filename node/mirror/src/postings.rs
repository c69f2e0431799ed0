//! Movements as rows. Each has the balance after it, so the table only grows, and no database has to add decimals.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::books::{Balance, BalanceId, OUTSTANDING, Side};
use serde_json::json;

use crate::{
    database::Database,
    error::{Fault, MirrorError},
    layout::POSTINGS,
    links::Referrer,
    row::{Cells, Place, SqlRow, cells_at},
    table::Table,
};

/// The rows of `ledger_public_postings`. The database must have the earlier ones.
pub async fn rows(database: &Database, referrers: &[Referrer]) -> Result<Vec<SqlRow>, MirrorError> {
    let mut sides = Vec::new();
    for of in referrers {
        let posted = of.transfers.iter().flat_map(|transfer| transfer.posted_sides(of.registry.rules));
        sides.extend(posted.filter(|side| side.id.account != OUTSTANDING).map(|side| (of, side)));
    }
    sides.sort_by_key(|(of, side)| (of.place, side.turn));
    let Some((first, _)) = sides.first() else { return Ok(Vec::new()) };
    let ids = sides.iter().map(|(_, side)| &side.id).collect();
    let mut balances = balances_before(database, POSTINGS, first.place, ids).await?;
    let (transactions, mut rows) = (sides.chunk_by(|one, next| one.0.place == next.0.place), Vec::new());
    for (ordinal, (of, side)) in transactions.flat_map(|sides| sides.iter().enumerate()) {
        let Side { id, change, counterparty, .. } = side;
        let after = balances.entry(id.clone()).or_default();
        let edited = || database.fault(Fault::Edited(format!("a balance does not match block {}", of.place.0)));
        *after = after.plus(*change).filter(|sum| sum.balance >= sum.reserved).ok_or_else(edited)?;
        rows.push(row(cells_at(of.place).plain(of.item).plain(ordinal), id, *counterparty, *change, *after));
    }
    Ok(rows)
}

/// Ends a row with the columns that public and private postings share.
pub fn row(cells: Cells, id: &BalanceId, counterparty: Option<&String>, change: Balance, after: Balance) -> SqlRow {
    let cells = cells.plain(&id.book).plain(&id.account).plain(&id.asset).optional(counterparty);
    let cells = cells.plain(change.balance).plain(change.reserved);
    cells.plain(after.balance).plain(after.reserved).plain(after.available()).row()
}

/// A copy that is being verified also has later rows.
pub async fn balances_before(
    database: &Database,
    Table { name, .. }: Table,
    (height, position): Place,
    ids: BTreeSet<&BalanceId>,
) -> Result<BTreeMap<BalanceId, Balance>, MirrorError> {
    let [balance, reserved] = ["balance_after", "reserved_after"].map(|column| {
        format!(
            "coalesce((select p.{column} from {name} p where (p.height, p.position) < ({height}, {position})
             and p.book = w.value ->> 0 and p.account = w.value ->> 1 and p.asset = w.value ->> 2
             order by p.height desc, p.position desc, p.ordinal desc limit 1), '0')"
        )
    });
    let select = format!("w.value ->> 0, w.value ->> 1, w.value ->> 2, {balance}, {reserved}");
    let wanted = ids.iter().map(|id| json!([id.book, id.account, id.asset])).collect();
    let mut balances = BTreeMap::new();
    for row in &database.look_up(&select, wanted, "(select 1) once").await? {
        let (book, account, asset) = (database.cell(row, 0)?, database.cell(row, 1)?, database.cell(row, 2)?);
        let balance = Balance { balance: database.cell(row, 3)?, reserved: database.cell(row, 4)? };
        balances.insert(BalanceId { book, account, asset }, balance);
    }
    Ok(balances)
}
