//! Pledges of records with a key, such as invoices: the owner pledges each to one lender, and only
//! once.
//!
//! | key | value |
//! |---|---|
//! | `pledge/TYPE/KEY/OWNER` | the lender, and the revision that was pledged |

use minidlt_contract::prelude::*;

object! {
    pub struct Offer { record: RecordId, lender: String }

    pub struct Pledge { lender: String, revision: u64 }

    pub struct Collateral { pledge: Option<Pledge>, current: KeyedRecord }
}

export!(pledge, find);

fn pledge(Offer { record, lender }: Offer) -> Result<()> {
    let Collateral { pledge, current } = find(record.clone())?;
    ensure!(caller()?.author.organisation == current.owner, "only {} can pledge it", current.owner);
    ensure!(!current.cancelled, "it is cancelled");
    ensure!(pledge.is_none(), "it is pledged already");
    state::store(&place(&record, &current), &Pledge { lender, revision: current.revision });
    Ok(())
}

/// The pledge beside the record as it is now, so that the lender sees whether it was amended since.
fn find(record: RecordId) -> Result<Collateral> {
    let current = keyed_record(&record)?.ok_or_else(|| Failure::from("there is no such record"))?;
    Ok(Collateral { pledge: state::load(&place(&record, &current))?, current })
}

fn place(record: &RecordId, current: &KeyedRecord) -> String {
    key(&["pledge", &record.record_type, &record.key, &current.owner])
}
