//! What an edit moved. The rules compute that from its block, and from proofs of what a block does
//! not say.

use std::{collections::BTreeMap, rc::Rc, time::Duration};

use minidlt_client_base::{
    ClientError, Session,
    proofs::{records, state},
};
use minidlt_protocol::{
    books::{Moves, RecordTransfers, Transfer, organisation_of},
    keyed::{Edit, EditConsent, RecordId},
    registry::{Book, EntryKey, KeyRules, Registry},
    transaction::Content,
    types::Name,
};

use super::status::{Reporter, TransientError, Work};

/// Limit: the time for a node to prove a record's history. Then the next one is asked.
const HISTORY_TIME: Duration = Duration::from_secs(60);

/// The proven definitions that moves depend on. What is used of them never changes.
pub struct Definitions {
    /// Only for the `assets` of its books.
    registry: Registry,
    versions: BTreeMap<(Name, u64), Rc<KeyRules>>,
}

impl Definitions {
    pub fn new(registry: Registry) -> Self {
        Self { registry, versions: BTreeMap::new() }
    }

    async fn rules(
        &mut self,
        name: &Name,
        version: u64,
        session: &Session,
        reporter: &Reporter,
    ) -> Rc<KeyRules> {
        let key = (name.clone(), version);
        if let Some(known) = self.versions.get(&key) {
            return known.clone();
        }
        let prove = async || {
            let mut failure = ClientError::no_node();
            for node in &session.nodes {
                match state::type_version(node, name, version, &session.user.genesis).await {
                    Ok(found) => return Ok(found.keyed.unwrap_or_default()),
                    Err(error) => failure = error,
                }
            }
            Err(failure.into())
        };
        let rules = Rc::new(reporter.insist(Work::Blocks, prove).await);
        self.versions.insert(key, rules.clone());
        rules
    }
}

/// They include controls, and have the dates that the record states.
pub async fn of(
    edit: &Edit,
    author: &Name,
    definitions: &mut Definitions,
    session @ Session { nodes, user, .. }: &Session,
    reporter: &Reporter,
) -> Vec<Transfer> {
    let Some(EditConsent { before, after }) = edit.consent.as_deref() else { return Vec::new() };
    let earlier = definitions
        .rules(&edit.record_type, before.as_ref().unwrap_or(after).terms, session, reporter)
        .await;
    let rules = &*definitions.rules(&edit.record_type, after.terms, session, reporter).await;
    let registry = &mut definitions.registry;
    for name in earlier.moves.iter().chain(&rules.moves).map(|one| &one.book) {
        if !registry.books.contains_key(name) {
            let key = EntryKey::Book(name.clone());
            let prove =
                async || Ok(state::entry_from_any::<Book>(nodes, &key, &user.genesis).await?);
            let book = reporter.insist(Work::Blocks, prove).await;
            // Today's closed day must not defer the transfers of an earlier block.
            registry
                .books
                .insert(name.clone(), Book { assets: book.assets, ..Book::new(book.decimals) });
        }
    }
    let registry = &*registry;
    let revision = edit.replaces.unwrap_or(0) + 1;
    let compute = async || -> Result<RecordTransfers, TransientError> {
        let id = edit.id(rules, author).map_err(TransientError::of)?;
        let moves = |rules: &KeyRules, content: Option<&Content>| {
            content.map_or(Ok(Moves::default()), |content| Moves::of(rules, &id, content))
        };
        let with = |links: [Vec<RecordId>; 2]| {
            let moves =
                [moves(&earlier, edit.before.as_ref())?, moves(rules, edit.content.as_ref())?];
            RecordTransfers::between(moves, (0, edit), (&id, rules), &links, registry)
        };
        // Only an asset that is another record needs links.
        if let Ok(moved) = with([vec![], vec![]]) {
            return Ok(moved);
        }
        let mut failure = ClientError::no_node();
        for node in nodes {
            match node
                .within(HISTORY_TIME, records::links(node, &id, revision, &user.genesis))
                .await
            {
                Ok(links) => return with(links).map_err(TransientError::of),
                Err(error) => failure = error,
            }
        }
        Err(TransientError::of(format_args!("no node provides the history of {id}: {failure}")))
    };
    let mut transfers = reporter.insist(Work::Blocks, compute).await.transfers;
    // One who joins a private record lacks the old content, and knows only that it moved none of
    // its own accounts.
    if edit.replaces.is_some() && edit.before.is_none() {
        let is_own = |account: &String| {
            organisation_of(account).as_ref() == Some(&user.identity.organisation)
        };
        transfers.retain(|transfer| transfer.from.iter().chain(&transfer.to).any(is_own));
    }
    transfers
}
