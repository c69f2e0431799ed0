//! How pages and leaves are stored. Their keys begin with the version that wrote them. So new
//! entries come after all old ones, and the store never has to sort them in.

use super::{
    super::{
        StateError, StateReader, Table,
        checksum::{damaged, verify_checksum, with_checksum},
    },
    page::{CHILDREN, Page, Tree},
};
use minidlt_core::types::Hash;

/// Most levels of pages. Each level takes four bits of the hash of a key.
pub const LEVELS: usize = 64;
const LENGTH_BYTES: usize = 4;

/// The child of a page at this depth that leads to a key.
pub fn branch(key: &Hash, depth: usize) -> usize {
    let byte = usize::from(key.as_bytes()[depth / 2]);
    if depth.is_multiple_of(2) { byte / CHILDREN } else { byte % CHILDREN }
}

/// The key with another branch at this depth.
pub fn with_branch(key: &Hash, depth: usize, at: usize) -> Hash {
    let mut bytes = *key.as_bytes();
    let at = at as u8;
    let byte = &mut bytes[depth / 2];
    *byte = if depth.is_multiple_of(2) { at << 4 | *byte & 0x0f } else { *byte & 0xf0 | at };
    Hash::from_bytes(bytes)
}

/// The version (8 bytes, big-endian), the depth (1 byte; in the tree of records, 128 more), and the
/// bits that the hashes of all keys below have in common.
pub fn page_key(tree: Tree, version: u64, depth: usize, key: &Hash) -> Vec<u8> {
    let level = depth as u8 | if tree == Tree::Records { 0x80 } else { 0 };
    let mut bytes =
        [&version.to_be_bytes()[..], &[level], &key.as_bytes()[..depth.div_ceil(2)]].concat();
    if let (false, Some(last)) = (depth.is_multiple_of(2), bytes.last_mut()) {
        *last &= 0xf0;
    }
    bytes
}

/// Reads the page at this depth on the path to a key, as this version wrote it.
pub fn read_page(
    reader: &(impl StateReader + ?Sized),
    tree: Tree,
    version: u64,
    depth: usize,
    key: &Hash,
) -> Result<Page, StateError> {
    let row = page_key(tree, version, depth, key);
    let stored = reader.get(Table::Pages, &row)?;
    let stored = stored.ok_or_else(|| {
        StateError(format!("version {version} has no page {}", row.escape_ascii()))
    })?;
    Page::decode(tree, verify_checksum(&row, &stored)?).ok_or_else(|| damaged(&row))
}

pub fn page_entry(
    version: u64,
    depth: usize,
    key: &Hash,
    page: &mut Page,
) -> (Table, Vec<u8>, Vec<u8>) {
    let row = page_key(page.tree, version, depth, key);
    let page = with_checksum(&row, page.encode());
    (Table::Pages, row, page)
}

/// The version (8 bytes, big-endian) and the hash of the key.
fn leaf_key(version: u64, key: &Hash) -> Vec<u8> {
    [&version.to_be_bytes()[..], key.as_bytes()].concat()
}

/// The length of the key (4 bytes, big-endian), the key, the value.
pub fn leaf_entry(
    version: u64,
    hash: &Hash,
    key: &[u8],
    value: &[u8],
) -> (Table, Vec<u8>, Vec<u8>) {
    let row = leaf_key(version, hash);
    let leaf = with_checksum(&row, [&(key.len() as u32).to_be_bytes()[..], key, value].concat());
    (Table::Leaves, row, leaf)
}

/// The key and the value of a leaf.
type Leaf = (Vec<u8>, Vec<u8>);

/// Reads a leaf.
pub fn read_leaf(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    hash: &Hash,
) -> Result<Leaf, StateError> {
    find_leaf(reader, version, hash)?
        .ok_or_else(|| StateError(format!("version {version} has no leaf {hash}")))
}

/// Like [`read_leaf`]. `None` if this version wrote no such leaf.
pub fn find_leaf(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    hash: &Hash,
) -> Result<Option<Leaf>, StateError> {
    let row = leaf_key(version, hash);
    let Some(stored) = reader.get(Table::Leaves, &row)? else { return Ok(None) };
    let parts = verify_checksum(&row, &stored)?.split_first_chunk::<LENGTH_BYTES>();
    let parts = parts
        .and_then(|(length, rest)| rest.split_at_checked(u32::from_be_bytes(*length) as usize));
    parts.map(|(key, value)| Some((key.to_vec(), value.to_vec()))).ok_or_else(|| damaged(&row))
}
