//! Checks the entries about the ledger itself: schema, network, node and head.

use minidlt_protocol::{
    block::Head,
    genesis::Lineage,
    types::{Hash, Height, Identity, RulesVersion},
};
use serde::{Serialize, de::DeserializeOwned};

use super::{
    super::{
        pruned::Position,
        schema::{Family, meta, rules_of, unseal},
    },
    FirstBad, bad,
    rows::{Rows, unreadable},
};

/// What the ledger says about itself.
pub struct Meta {
    pub head: Head,
    pub node: Identity,
    pub pruned: Position,
    /// The rules that go with the schema.
    pub rules: RulesVersion,
}

/// Checks and returns the whole column family.
pub fn check(rows: &Rows<'_>, lineage: &Lineage) -> Result<Meta, FirstBad> {
    for row in rows.all(Family::Meta) {
        let (key, _) = row.map_err(|error| unreadable(Height::GENESIS, Family::Meta, &error))?;
        if !meta::ALL.contains(&&*key) {
            return Err(wrong(&key, "is one too many"));
        }
    }
    let schema = entry::<u32>(rows, meta::SCHEMA)?;
    let network = entry::<Hash>(rows, meta::NETWORK)?;
    let expected = lineage.network();
    // A ledger from before a recovery is the beginning of the same chain.
    if !lineage.has_been(&network) {
        return Err(wrong(
            meta::NETWORK,
            format_args!("is {network}; the genesis file's is {expected}"),
        ));
    }
    // Any identity is accepted. The contents of a ledger do not depend on its node, which may not
    // be in the genesis.
    let node = entry(rows, meta::NODE)?;
    let is_pruned = rows.get(Family::Meta, meta::PRUNED, Height::GENESIS)?.is_some();
    let pruned = if is_pruned { entry(rows, meta::PRUNED)? } else { Position::default() };
    Ok(Meta { pruned, head: entry(rows, meta::HEAD)?, node, rules: rules_of(schema) })
}

fn entry<T: DeserializeOwned + Serialize>(rows: &Rows<'_>, key: &[u8]) -> Result<T, FirstBad> {
    let bytes =
        rows.get(Family::Meta, key, Height::GENESIS)?.ok_or_else(|| wrong(key, "is missing"))?;
    unseal(&bytes).map_err(|reason| wrong(key, format_args!("cannot be right: {reason}")))
}

fn wrong(key: &[u8], what: impl std::fmt::Display) -> FirstBad {
    bad(Height::GENESIS, format_args!("the entry '{}' {what}", key.escape_ascii()))
}
