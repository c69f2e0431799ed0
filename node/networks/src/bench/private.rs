//! Private records as the load of the bench. Only a node of the trader's organisation can tell
//! their tags.

use minidlt_client_base::{
    NodeClient,
    keyed::{Change, Holders},
    signer::Signer,
};
use minidlt_protocol::{
    keyed::Edit,
    limits::MAX_LIFETIME_MILLIS,
    rows::{Rows, SheetRow},
    types::Name,
};

use super::{error::BenchError, plan::TRADER, users::Users};

/// The trader's organisation and, if there is one, another that has a node: the keeper, which comes
/// last.
pub fn holders(users: &mut Users) -> Result<Vec<Name>, BenchError> {
    let trader = users.settings(TRADER)?;
    let own = &trader.identity.organisation;
    let other =
        trader.genesis.nodes.iter().map(|node| &node.organisation).find(|other| *other != own);
    Ok([own].into_iter().chain(other).cloned().collect())
}

pub async fn agree_on_secret(
    users: &mut Users,
    record_type: &Name,
    node: &NodeClient,
) -> Result<(), BenchError> {
    let mut holders = Holders { names: holders(users)?, attached: &[] };
    holders.names.sort();
    let signer = Signer::new(users.settings(TRADER)?, MAX_LIFETIME_MILLIS);
    Ok(holders.agree_on_secret(record_type, (node, std::slice::from_ref(node)), || signer).await?)
}

/// Completes new records of one type, so that they can be signed.
pub async fn changes(edits: Vec<Edit>, node: &NodeClient) -> Result<Vec<Change>, BenchError> {
    let Some(first) = edits.first() else { return Ok(vec![]) };
    let rows = edits.iter().filter_map(|edit| {
        Some(SheetRow { content: edit.content.clone()?, revision: None, owner: None })
    });
    let asked = Rows { rows: rows.collect(), private: true, accept_keys: true, ..Rows::default() };
    let verdicts = node.compare_all(&first.record_type, asked).await?;
    if let Some(refusal) = verdicts.iter().find_map(|verdict| verdict.refusal.as_ref()) {
        return Err(BenchError::Preparing {
            what: "a private record".into(),
            reason: refusal.detail.clone(),
        });
    }
    Ok(edits
        .into_iter()
        .zip(verdicts)
        .map(|(edit, verdict)| Change::new(0, edit, verdict))
        .collect())
}
