//! Finds the private records that were shared with an organisation. The state does not show shares,
//! so a node of another organisation must search its index for them.

use minidlt_protocol::{
    private::CustodyChange,
    transaction::Operation,
    types::{Hash, Height, Name},
};
use minidlt_storage::index::{
    Hit,
    query::{Attribute, Order, TransactionQuery},
};
use minidlt_wire::limits::PAGE_TRANSACTIONS;

use crate::{State, server::problem::Problem};

/// Whether a record for whose id `is_wanted` holds was shared with `own`, in the block `from` or
/// later. It reads one page of shares, and beyond that assumes so. It also does if the index lacks
/// the block `needed`.
pub fn may_have_share(
    state: &State,
    own: &Name,
    from: Height,
    needed: Height,
    is_wanted: impl Fn(&Hash) -> Result<bool, Problem>,
) -> Result<bool, Problem> {
    let shares = TransactionQuery {
        conditions: Vec::new(),
        traits: vec![
            (Attribute::Recipient, own.to_string()),
            (Attribute::Operation, "custody.share".into()),
        ],
        from,
        to: None,
        since: None,
        until: None,
        order: Order::OldestFirst,
    };
    let page = state.api.index.search(&shares, None, PAGE_TRANSACTIONS, None)?;

    for Hit { transaction, .. } in &page.hits {
        if let Operation::Custody(change) = &transaction.body.operation
            && let CustodyChange::Share(share) = &**change
            && is_wanted(&share.record)?
        {
            return Ok(true);
        }
    }
    Ok(page.next.is_some() || page.to < needed)
}
