//! The tree over the state: a Jellyfish Merkle tree with SHA-256. Its roots and proofs are the same
//! as those of the crate `jmt`, so the same verifiers can check them.
//!
//! This implementation is faster: a changed key takes a third of the hashes, and the store never
//! has to sort the written entries.

mod encoding;
mod page;
mod proof;
mod records;
mod stale;

use self::{
    encoding::{LEVELS, branch, find_leaf, leaf_entry, page_entry, page_key, read_leaf, read_page},
    page::{Child, Page, Tree, leaf_hash},
};
pub use self::{
    page::NOTHING,
    proof::{proof_from, prove, siblings, specification},
    records::{RECORDS, RECORDS_ROOT, REVISIONS, RecordPath, is_of_records},
    stale::{Stale, stale, stale_with},
};
use super::{Empty, Entry, StateError, StateReader, Table, Writes, row};
use minidlt_core::types::Hash;

/// What a store must write to get to a new version of the state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StateUpdate {
    pub root: Hash,
    pub entries: Vec<(Table, Vec<u8>, Vec<u8>)>,
}

/// Computes `version` of the state, which follows the last one, by applying `writes`. Keys and
/// values must not be empty, because ICS-23 cannot prove such entries.
pub fn update(
    reader: &impl StateReader,
    version: u64,
    writes: &Writes,
) -> Result<StateUpdate, StateError> {
    update_replacing(reader, version, writes).map(|(update, _)| update)
}

/// Computes `version` of the state as [`update`] does. Also returns the keys of the pages that it
/// replaces in the tree of records, below the top one. See [`stale_with`].
pub fn update_replacing(
    reader: &impl StateReader,
    version: u64,
    writes: &Writes,
) -> Result<(StateUpdate, Vec<Vec<u8>>), StateError> {
    if writes.iter().any(|(key, value)| key.is_empty() || value.as_ref().is_some_and(Vec::is_empty))
    {
        return Err(StateError(format!("version {version}: an empty key or value is written")));
    }
    let mut growing = VersionBuilder {
        reader,
        version,
        entries: Vec::with_capacity(2 * writes.len()),
        replaced: Vec::new(),
    };
    let mut changes = Vec::new();
    let mut records = Vec::new();
    let mut paths = records::Paths::default();
    // The root of the records is computed, never taken.
    for (key, value) in writes.iter().filter(|(key, _)| *key != RECORDS_ROOT.as_bytes()) {
        if !is_of_records(key) {
            changes.push(growing.put(key, value.as_deref()));
            continue;
        }
        growing.entries.push((
            Table::Current,
            key.clone(),
            row::encode(key, version, value.as_deref()),
        ));
        if key.starts_with(RECORDS.as_bytes()) {
            let key = paths.of(key);
            let leaf = value.as_ref().map(|value| Child {
                hash: page::hash(value),
                version,
                key: Some(key),
            });
            records.push(Change { key, leaf });
        }
    }
    let before = version.checked_sub(1);
    if !records.is_empty() {
        let top = before
            .map_or(Ok(Page::new(Tree::Records)), |before| records::root_page(reader, before))?;
        let root = growing.root(top, records)?;
        changes.push(growing.put(RECORDS_ROOT.as_bytes(), Some(root.as_bytes())));
    }
    let top = before.map_or(Ok(Page::new(Tree::Main)), |before| {
        read_page(reader, Tree::Main, before, 0, &Hash::ZERO)
    })?;
    Ok((
        StateUpdate { root: growing.root(top, changes)?, entries: growing.entries },
        growing.replaced,
    ))
}

/// Version 0 of a main tree with these entries. Unlike [`update`], it takes the root of the records
/// as given.
pub(crate) fn main_tree(entries: Vec<Entry>) -> Result<StateUpdate, StateError> {
    let mut growing =
        VersionBuilder { reader: &Empty, version: 0, entries: Vec::new(), replaced: Vec::new() };
    let changes = entries.into_iter().map(|(key, value)| growing.put(&key, Some(&value))).collect();
    Ok(StateUpdate {
        root: growing.root(Page::new(Tree::Main), changes)?,
        entries: growing.entries,
    })
}

/// Reads a value from any version of the main tree.
pub fn value(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    key: &[u8],
) -> Result<Option<Vec<u8>>, StateError> {
    let hash = page::hash(key);
    let read = |written| read_leaf(reader, written, &hash).map(|(_, value)| value);
    reader.leaf_version(version, &hash)?.map(read).transpose()
}

/// The version that wrote the leaf which a key, given by its hash, has in a version of the main
/// tree.
pub fn leaf_version(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    key: &Hash,
) -> Result<Option<u64>, StateError> {
    let leaf = descend(reader, read_page(reader, Tree::Main, version, 0, key)?, key, |_, _| ())?;
    Ok(leaf.filter(|leaf| leaf.key == Some(*key)).map(|leaf| leaf.version))
}

/// The row of [`Table::Current`] that `version` wrote for this key, made from its leaf. The version
/// must have written or removed the key.
pub fn written(reader: &impl StateReader, version: u64, key: &[u8]) -> Result<Vec<u8>, StateError> {
    let leaf = find_leaf(reader, version, &page::hash(key))?;
    Ok(row::encode(key, version, leaf.as_ref().map(|(_, value)| value.as_slice())))
}

/// Follows the path from the root to a key, given by its hash. Calls `passing` with each page and
/// the position of the child taken. Returns the leaf at the end, which may belong to another key.
fn descend(
    reader: &(impl StateReader + ?Sized),
    root: Page,
    key: &Hash,
    mut passing: impl FnMut(&Page, usize),
) -> Result<Option<Child>, StateError> {
    let mut page = root;
    for depth in 0..LEVELS {
        let at = branch(key, depth);
        passing(&page, at);
        match page.child(at) {
            Some(Child { key: None, version, .. }) => {
                page = read_page(reader, page.tree, version, depth + 1, key)?
            }
            leaf => return Ok(leaf),
        }
    }
    Err(StateError(format!("the way to {key} does not end")))
}

/// The change of one key: its new leaf, or `None` if it was removed.
#[derive(Clone, Copy)]
struct Change {
    /// The hash of the key.
    key: Hash,
    leaf: Option<Child>,
}

/// A new version while it is computed.
struct VersionBuilder<'a, R> {
    reader: &'a R,
    version: u64,
    entries: Vec<(Table, Vec<u8>, Vec<u8>)>,
    replaced: Vec<Vec<u8>>,
}

impl<R: StateReader> VersionBuilder<'_, R> {
    /// Writes the rows of an entry of the main tree.
    fn put(&mut self, key: &[u8], value: Option<&[u8]>) -> Change {
        let hash = page::hash(key);
        let version = self.version;
        let leaf = value.map(|value| {
            self.entries.push(leaf_entry(version, &hash, key, value));
            Child { hash: leaf_hash(&hash, &page::hash(value)), version, key: Some(hash) }
        });
        self.entries.push((Table::Current, key.to_vec(), row::encode(key, version, value)));
        Change { key: hash, leaf }
    }

    /// Applies changes to the tree with this top page, and returns its root.
    fn root(&mut self, top: Page, mut changes: Vec<Change>) -> Result<Hash, StateError> {
        changes.sort_unstable_by_key(|change| change.key);
        let mut top = self.change(top, 0, &changes)?;
        self.entries.push(page_entry(self.version, 0, &Hash::ZERO, &mut top));
        Ok(top.hash())
    }

    /// Applies changes to a page at this depth. The changes must be below this page, in the order
    /// of their keys.
    fn change(
        &mut self,
        mut page: Page,
        depth: usize,
        changes: &[Change],
    ) -> Result<Page, StateError> {
        for below in
            changes.chunk_by(|one, next| branch(&one.key, depth) == branch(&next.key, depth))
        {
            let at = branch(&below[0].key, depth);
            let child = match page.child(at) {
                None => self.grow(page.tree, depth + 1, below)?,
                Some(leaf @ Child { key: Some(key), .. }) => {
                    let mut below = below.to_vec();
                    if let Err(place) = below.binary_search_by_key(&key, |change| change.key) {
                        below.insert(place, Change { key, leaf: Some(leaf) });
                    }
                    self.grow(page.tree, depth + 1, &below)?
                }
                Some(Child { version, .. }) => {
                    let page =
                        read_page(self.reader, page.tree, version, depth + 1, &below[0].key)?;
                    if page.tree == Tree::Records {
                        self.replaced.push(page_key(page.tree, version, depth + 1, &below[0].key));
                    }
                    self.store(page, depth + 1, below)?
                }
            };
            page.set(at, child);
        }
        Ok(page)
    }

    /// Builds a subtree from these changes alone. It needs a page only if it has at least two
    /// leaves.
    fn grow(
        &mut self,
        tree: Tree,
        depth: usize,
        changes: &[Change],
    ) -> Result<Option<Child>, StateError> {
        let mut leaves = changes.iter().filter_map(|change| change.leaf);
        match (leaves.next(), leaves.next()) {
            (_, Some(_)) => self.store(Page::new(tree), depth, changes),
            (only, None) => Ok(only),
        }
    }

    /// Applies changes to a page and stores it, unless at most one leaf is left.
    fn store(
        &mut self,
        page: Page,
        depth: usize,
        changes: &[Change],
    ) -> Result<Option<Child>, StateError> {
        let mut page = self.change(page, depth, changes)?;
        if let Some(lone) = page.lone() {
            return Ok(lone);
        }
        self.entries.push(page_entry(self.version, depth, &changes[0].key, &mut page));
        Ok(Some(Child { hash: page.hash(), version: self.version, key: None }))
    }
}

#[cfg(test)]
mod tests {
    use jmt::{KeyHash, Sha256Jmt, mock::MockTreeStore};
    use proptest::{collection, option, prelude::*};
    use sha2::Sha256;

    use super::*;
    use crate::Memory;

    /// Few different keys, so that many are removed again.
    fn versions() -> impl Strategy<Value = Vec<Writes>> {
        let writes = collection::btree_map(0_u8..60, option::weighted(0.6, 1_u8..=9), 1..40);
        let writes = writes.prop_map(|writes| {
            writes
                .into_iter()
                .map(|(key, value)| (vec![b'k', key], value.map(|value| vec![value])))
                .collect()
        });
        collection::vec(writes, 1..6)
    }

    proptest! {
        #[test]
        #[ignore = "ci"]
        fn roots_and_proofs_equal_those_of_jmt(versions in versions()) {
            let (known, mut entries, mut keys) = (MockTreeStore::default(), Vec::new(), Writes::new());
            for (mut writes, version) in versions.into_iter().zip(0..) {
                // `jmt` cannot prove anything about an empty state.
                writes.insert(b"network".to_vec(), Some(vec![0]));
                let tree = Sha256Jmt::new(&known);
                let hashed = writes.iter().map(|(key, value)| (KeyHash::with::<Sha256>(key), value.clone()));
                let (root, batch) = tree.put_value_set(hashed, version).unwrap();
                known.write_tree_update_batch(batch).unwrap();
                let update = update(&Memory::of(entries.clone()), version, &writes).unwrap();
                prop_assert_eq!(update.root.as_bytes(), &root.0);
                entries.extend(update.entries);
                keys.extend(writes);
                let state = Memory::of(entries.clone());
                for (key, expected) in &keys {
                    known.put_key_preimage(KeyHash::with::<Sha256>(key), key);
                    prop_assert_eq!(&value(&state, version, key).unwrap(), expected);
                }
                for key in keys.keys().cloned().chain((60..90).map(|key| vec![b'k', key])) {
                    let (value, proof) = prove(&state, version, &key).unwrap();
                    let again = value.as_ref().zip(siblings(&state, version, &key).unwrap());
                    let again = again.map(|(value, siblings)| proof_from(&key, value, &siblings));
                    prop_assert_eq!(again.as_ref(), value.as_ref().map(|_| &proof));
                    let theirs = tree.get_with_ics23_proof(key, version).unwrap();
                    prop_assert_eq!((value, proof), (theirs.0, prost::Message::encode_to_vec(&theirs.1)));
                }
            }
        }
    }
}
