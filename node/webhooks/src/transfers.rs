//! What an edit moved. The rules compute that from its block, and from proofs of what a block does not say.

use std::time::Duration;

use minidlt_client_base::{
    ClientError, Session,
    proofs::{records, state},
};
use minidlt_protocol::{
    books::{RecordTransfers, Transfer, organisation_of},
    keyed::{Edit, RecordId},
    registry::{Book, EntryKey, KeyRules, Registry},
    types::Name,
};

use super::status::{Reporter, TransientError, Work};

/// Limit: the time for a node to prove a record's history. Then the next one is asked.
const HISTORY_TIME: Duration = Duration::from_secs(60);

/// `registry` caches the books. Only their `assets` are used, which never change.
pub async fn of(
    (edit, rules, author): (&Edit, &KeyRules, &Name),
    registry: &mut Registry,
    Session { nodes, user, .. }: &Session,
    reporter: &Reporter,
) -> Vec<Transfer> {
    for name in rules.moves.iter().map(|one| &one.book) {
        if !registry.books.contains_key(name) {
            let key = EntryKey::Book(name.clone());
            let prove = async || Ok(state::entry_from_any::<Book>(nodes, &key, &user.genesis).await?);
            let book = reporter.insist(Work::Blocks, prove).await;
            registry.books.insert(name.clone(), book);
        }
    }
    let (registry, revision) = (&*registry, edit.replaces.unwrap_or(0) + 1);
    let compute = async || -> Result<RecordTransfers, TransientError> {
        let id = edit.id(rules, author).map_err(TransientError::of)?;
        let with = |links: [Vec<RecordId>; 2]| RecordTransfers::of((0, edit), (&id, rules), &links, registry);
        // Only an asset that is another record needs links.
        if let Ok(moved) = with([vec![], vec![]]) {
            return Ok(moved);
        }
        let mut failure = ClientError::no_node();
        for node in nodes {
            match node.within(HISTORY_TIME, records::links(node, &id, revision, &user.genesis)).await {
                Ok(links) => return with(links).map_err(TransientError::of),
                Err(error) => failure = error,
            }
        }
        Err(TransientError::of(format_args!("no node provides the history of {id}: {failure}")))
    };
    let mut transfers = reporter.insist(Work::Blocks, compute).await.transfers;
    // One who joins a private record lacks the old content, and knows only that it moved none of its own accounts.
    if edit.replaces.is_some() && edit.before.is_none() {
        let is_own = |account: &String| organisation_of(account).as_ref() == Some(&user.identity.organisation);
        transfers.retain(|transfer| transfer.from.iter().chain(&transfer.to).any(is_own));
    }
    transfers
}
