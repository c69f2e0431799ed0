//! Tells the signers of a type that moves a private book behind the back of that book's readers.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_client::{ClientError, Session};
use minidlt_protocol::{governance::Change, registry::KeyRules, types::Name};

/// Returns nothing if no node answers.
pub async fn describe(
    change: &Change,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Vec<String> {
    let mut changed = BTreeMap::new();
    for set in change.types_set() {
        let rules = set.keyed.as_ref();
        let moving = rules.filter(|rules| rules.private.is_some() && !rules.moves.is_empty());
        changed.extend(moving.map(|rules| (set.name.clone(), rules.clone())));
    }
    if changed.is_empty() {
        return Vec::new();
    }

    let Ok(mut types) = keyed_types(connect).await else { return Vec::new() };
    types.extend(changed.clone());

    let mut lines = Vec::new();
    for (name, rules) in &changed {
        for book in books(rules) {
            let moving = types.values().filter(|other| books(other).contains(book));
            let of_book: BTreeSet<_> = moving.flat_map(readers).collect();
            for reader in of_book.difference(&readers(rules)) {
                lines.push(format!(
                    "record type {name}: {reader} reads book {book}, but not this type; after its \
                     first record, {reader} checks only its own accounts. To prevent that, add it \
                     to `readers`"
                ));
            }
        }
    }
    lines
}

async fn keyed_types(
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Result<BTreeMap<Name, KeyRules>, ClientError> {
    let (node, _) = connect()?.first_alive().await?;
    let listed = node.record_types().await?.into_iter();
    Ok(listed.filter_map(|listed| Some((listed.name, listed.keyed?))).collect())
}

fn books(rules: &KeyRules) -> BTreeSet<&Name> {
    rules.moves.iter().map(|stated| &stated.book).collect()
}

fn readers(rules: &KeyRules) -> BTreeSet<&Name> {
    rules.private.iter().flat_map(|privacy| &privacy.readers).collect()
}
