//! The tree of records. Its root is one entry of the main tree.
//!
//! It is apart for three reasons. Records keep their earlier revisions by themselves, so it needs
//! no leaves on disk. Its proofs show hashes only, so a proof of absence gives no other record
//! away. And keys that follow each other share their pages, so loading a sheet writes a few pages
//! where the main tree would write a few for each row.

use serde::{Deserialize, Serialize};

use super::{
    encoding::{LEVELS, branch, read_page},
    page::{self, Child, NOTHING, Page, Tree, inner_hash, leaf_hash},
};
use crate::{StateError, StateReader};
use minidlt_core::{sha256::sha256, types::Hash};

/// The key in the main tree whose value is the root. It is absent until there is a record.
pub const RECORDS_ROOT: &str = "records";
/// What the keys of this tree begin with. They have a zero byte, which no key of the main tree has.
pub const RECORDS: &str = "record/";
/// What the keys of replaced revisions and of postings begin with. They are in no tree: each
/// revision has the hash of the one before, and a tally those of its postings.
pub const REVISIONS: &str = "revision/";

/// Keys that differ only in so many bytes before their zero byte are neighbours.
const COUNTER_BYTES: usize = 2;
/// Neighbours have so many bytes of their paths in common.
const SHARED_BYTES: usize = 3;

/// Whether a key is that of a record, or of a replaced revision.
pub fn is_of_records(key: &[u8]) -> bool {
    key.starts_with(RECORDS.as_bytes()) || key.starts_with(REVISIONS.as_bytes())
}

/// The bits that lead to a key: its hash, with the first bytes taken from the hash of the key
/// without its counter.
fn path(key: &[u8]) -> Hash {
    Paths::default().of(key)
}

/// Computes the [`path`] of keys in their order, and hashes once what neighbours share.
#[derive(Default)]
pub(super) struct Paths<'a>(Option<([&'a [u8]; 2], Hash)>);

impl<'a> Paths<'a> {
    pub fn of(&mut self, key: &'a [u8]) -> Hash {
        let end = key.iter().position(|byte| *byte == 0).unwrap_or(key.len());
        let parts = [&key[..end.saturating_sub(COUNTER_BYTES)], &key[end..]];
        self.0.take_if(|(known, _)| *known != parts);
        let (_, stem) = self.0.get_or_insert_with(|| (parts, sha256(&parts)));
        let mut path = *page::hash(key).as_bytes();
        path[..SHARED_BYTES].copy_from_slice(&stem.as_bytes()[..SHARED_BYTES]);
        Hash::from_bytes(path)
    }
}

/// The top page in a version of the state.
pub(super) fn root_page(
    reader: &(impl StateReader + ?Sized),
    version: u64,
) -> Result<Page, StateError> {
    match super::leaf_version(reader, version, &page::hash(RECORDS_ROOT.as_bytes()))? {
        Some(written) => read_page(reader, Tree::Records, written, 0, &Hash::ZERO),
        None => Ok(Page::new(Tree::Records)),
    }
}

/// The way from the root of the tree of records to where a key is or would be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordPath {
    /// The hashes beside the way, from the top down.
    pub beside: Vec<Hash>,
    /// The path and the hash of the value of another key's leaf, if the way ends there.
    pub other: Option<[Hash; 2]>,
}

impl RecordPath {
    pub fn of(
        reader: &(impl StateReader + ?Sized),
        version: u64,
        key: &[u8],
    ) -> Result<Self, StateError> {
        let path = path(key);
        let mut page = root_page(reader, version)?;
        let mut beside = Vec::new();
        for depth in 0..LEVELS {
            let (hashes, end) = page.way(branch(&path, depth));
            beside.extend(hashes);
            match end {
                Some(Child { key: None, version, .. }) => {
                    page = read_page(reader, Tree::Records, version, depth + 1, &path)?;
                }
                leaf => {
                    let other = leaf.and_then(|leaf| {
                        Some([leaf.key.filter(|other| *other != path)?, leaf.hash])
                    });
                    return Ok(Self { beside, other });
                }
            }
        }
        Err(StateError(format!("the way to {path} does not end")))
    }

    /// Whether the tree with this root has this value under the key, or none.
    pub fn leads(&self, key: &[u8], value: Option<&[u8]>, root: &Hash) -> bool {
        self.root(key, value) == Some(*root)
    }

    /// The root of a tree in which the key has this value, or none. `None` if no tree has such a
    /// path.
    pub fn root(&self, key: &[u8], value: Option<&[u8]>) -> Option<Hash> {
        let path = path(key);
        let end = match (value, self.other) {
            (Some(value), None) => leaf_hash(&path, &page::hash(value)),
            (None, None) => NOTHING,
            (None, Some([other, value])) if other != path => leaf_hash(&other, &value),
            _ => return None,
        };
        self.beside.iter().enumerate().rev().try_fold(end, |below, (depth, beside)| {
            let is_right = path.as_bytes().get(depth / 8)? >> (7 - depth % 8) & 1 == 1;
            Some(if is_right { inner_hash(beside, &below) } else { inner_hash(&below, beside) })
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection, prelude::*};

    use super::*;
    use crate::{Empty, Memory, Table, Writes, update, value};

    fn key(number: u32) -> Vec<u8> {
        format!("{RECORDS}lot/L-{number:05}\0Farm").into_bytes()
    }

    fn writes(records: impl IntoIterator<Item = (u32, u8)>) -> Writes {
        records.into_iter().map(|(number, value)| (key(number), Some(vec![value]))).collect()
    }

    proptest! {
        #[test]
        #[ignore = "ci"]
        fn each_version_proves_its_records_and_nothing_else(
            versions in collection::vec(collection::btree_map(0_u32..400, 0_u8..4, 0..60), 1..5),
        ) {
            let (mut rows, mut all, mut past) = (Vec::new(), Writes::new(), Vec::new());
            for (records, version) in versions.into_iter().zip(0..) {
                let mut new = writes(records);
                new.insert(b"network".to_vec(), Some(vec![version as u8]));
                let made = update(&Memory::of(rows.clone()), version, &new).unwrap();
                all.extend(new);
                prop_assert_eq!(made.root, update(&Empty, 0, &all).unwrap().root, "the order of writing counts");
                rows.extend(made.entries);
                past.push(all.clone());
            }
            let state = Memory::of(rows);
            for (version, known) in (0..).zip(&past) {
                let root = value(&state, version, RECORDS_ROOT.as_bytes()).unwrap();
                let root = root.map_or(NOTHING, |root| Hash::from_bytes(root.try_into().unwrap()));
                for key in (0..450).step_by(7).map(key) {
                    let (path, found) = (RecordPath::of(&state, version, &key).unwrap(), known.get(&key).cloned().flatten());
                    prop_assert_eq!(path.root(&key, found.as_deref()), Some(root));
                    prop_assert_ne!(path.root(&key, Some(&[9])), Some(root));
                    if let Some(found) = found {
                        let own = RecordPath { other: Some([super::path(&key), page::hash(&found)]), ..path.clone() };
                        prop_assert_ne!(path.root(&key, None), Some(root));
                        prop_assert_eq!(own.root(&key, None), None, "its own leaf does not prove its absence");
                    }
                }
            }
        }
    }

    #[test]
    fn keys_that_follow_each_other_share_their_pages() {
        let first = update(&Empty, 0, &writes((0..50_000).map(|number| (number, 1)))).unwrap();
        let next = update(
            &Memory::of(first.entries),
            1,
            &writes((50_000..51_000).map(|number| (number, 1))),
        )
        .unwrap();
        let pages = next.entries.iter().filter(|(table, ..)| *table == Table::Pages);
        let bytes: usize = pages.map(|(_, key, page)| key.len() + page.len()).sum();
        assert!(bytes < 250 * 1_000, "{bytes} bytes for 1,000 records");
    }

    #[test]
    fn root_of_records_cannot_be_claimed_without_them() {
        let whole = update(&Empty, 0, &writes([(1, 1)])).unwrap();
        let root = value(&Memory::of(whole.entries), 0, RECORDS_ROOT.as_bytes()).unwrap();
        let claimed = update(&Empty, 0, &Writes::from([(RECORDS_ROOT.into(), root)])).unwrap();
        assert_ne!(claimed.root, whole.root);
    }
}
