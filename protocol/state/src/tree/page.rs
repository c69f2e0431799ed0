//! A page: four levels of the tree, with up to 16 children below them.
//!
//! ```text
//!                 the page's hash
//!            /                      \
//!        half                        half
//!       /    \                      /    \
//!  quarter  quarter            quarter  quarter     stored with the children
//!   /  \     /  \               /  \     /  \
//!  /\  /\   /\  /\             /\  /\   /\  /\      children 0 to f: leaves, and pages
//! ```
//!
//! [`NOTHING`] stands for an empty subtree, and a leaf for a subtree that contains nothing else.
//! The hashes of the quarters are stored, so a changed child takes 6 hashes and not 15.

use minidlt_core::{sha256::sha256, types::Hash};

pub const CHILDREN: usize = 16;
const QUARTER: usize = CHILDREN / 4;

/// The prefixes that are hashed before the content of leaves and inner nodes, and the hash of an
/// empty subtree. They are the same as in the crate `jmt`.
pub const LEAF: &[u8] = b"JMT::LeafNode";
pub const INNER: &[u8] = b"JMT::IntrnalNode";
pub const NOTHING: Hash = Hash::from_bytes(*b"SPARSE_MERKLE_PLACEHOLDER_HASH__");

const HASH_BYTES: usize = 32;
const VERSION_BYTES: usize = 8;
/// The most that a child adds to an encoded page: its two hashes, its version, and the hash of its
/// quarter.
const CHILD_BYTES: usize = 3 * HASH_BYTES + VERSION_BYTES;
/// The bit masks before the children, and the checksum after the page.
const FRAME_BYTES: usize = 8;

pub fn hash(bytes: &[u8]) -> Hash {
    sha256(&[bytes])
}

/// The hash of a leaf, from the hashes of its key and value.
pub fn leaf_hash(key: &Hash, value: &Hash) -> Hash {
    sha256(&[LEAF, key.as_bytes(), value.as_bytes()])
}

pub fn inner_hash(left: &Hash, right: &Hash) -> Hash {
    sha256(&[INNER, left.as_bytes(), right.as_bytes()])
}

/// The tree that a page belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tree {
    Main,
    Records,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Child {
    /// For a leaf in the tree of records, the hash of its value: proofs of absence need that, and
    /// no table has it.
    pub hash: Hash,
    /// The version that wrote it.
    pub version: u64,
    /// For a leaf, the hash of its key. `None` for a page.
    pub key: Option<Hash>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    pub tree: Tree,
    children: [Option<Child>; CHILDREN],
    /// `None` if a child has changed since, or if there is nothing to hash.
    quarters: [Option<Hash>; 4],
}

impl Page {
    pub fn new(tree: Tree) -> Self {
        Self { tree, children: [None; CHILDREN], quarters: [None; 4] }
    }

    pub fn child(&self, at: usize) -> Option<Child> {
        self.children[at]
    }

    pub fn set(&mut self, at: usize, child: Option<Child>) {
        self.children[at] = child;
        self.quarters[at / QUARTER] = None;
    }

    /// The hash over all children.
    pub fn hash(&self) -> Hash {
        self.hash_over(0, CHILDREN)
    }

    /// What represents `width` children without hashing: nothing, their only leaf or, if `width` is
    /// 1, the child itself. `None` if they must be hashed.
    fn plain(&self, start: usize, width: usize) -> Option<Option<Child>> {
        let mut children = self.children[start..start + width].iter().flatten();
        match (children.next(), children.next()) {
            (None, _) => Some(None),
            (Some(only), None) if width == 1 || only.key.is_some() => Some(Some(*only)),
            _ => None,
        }
    }

    /// What replaces this page in its parent if at most one leaf is left. `None` if the page is
    /// still needed.
    pub fn lone(&self) -> Option<Option<Child>> {
        self.plain(0, CHILDREN)
    }

    fn hash_over(&self, start: usize, width: usize) -> Hash {
        if let Some(only) = self.plain(start, width) {
            return only.map_or(NOTHING, |Child { hash, key, .. }| match (self.tree, key) {
                (Tree::Records, Some(key)) => leaf_hash(&key, &hash),
                _ => hash,
            });
        }
        let known = self.quarters[start / QUARTER].filter(|_| width == QUARTER);
        known.unwrap_or_else(|| {
            let half = width / 2;
            inner_hash(&self.hash_over(start, half), &self.hash_over(start + half, half))
        })
    }

    /// The way from the top towards child `at`: the hashes beside it, and where it ends. That is
    /// the child, a leaf that stands for its whole part of the page, or nothing.
    pub fn way(&self, at: usize) -> (Vec<Hash>, Option<Child>) {
        let mut start = 0;
        let mut width = CHILDREN;
        let mut beside = Vec::new();
        loop {
            if let Some(end) = self.plain(start, width) {
                return (beside, end);
            }
            width /= 2;
            let left = start;
            let right = start + width;
            start = if at < right { left } else { right };
            beside.push(self.hash_over(if at < right { right } else { left }, width));
        }
    }

    /// Encodes the page. It starts with two bit masks of 2 bytes: which children exist, and which
    /// of them are leaves. The first child has the lowest bit. Each child has its hash, its version
    /// (8 bytes, big-endian) and, if it is a leaf, the hash of its key. The hashes of the quarters
    /// that have one follow.
    pub fn encode(&mut self) -> Vec<u8> {
        let mut bytes =
            Vec::with_capacity(FRAME_BYTES + CHILD_BYTES * self.children.iter().flatten().count());
        let bits = |is: fn(&Child) -> bool| {
            let bit = |(child, at): (&Option<Child>, u16)| {
                u16::from(child.as_ref().is_some_and(is)) << at
            };
            self.children.iter().zip(0..).map(bit).sum::<u16>().to_be_bytes()
        };
        bytes.extend(bits(|_| true));
        bytes.extend(bits(|child| child.key.is_some()));
        for Child { hash, version, key } in self.children.iter().flatten() {
            bytes.extend(hash.as_bytes());
            bytes.extend(version.to_be_bytes());
            if let Some(key) = key {
                bytes.extend(key.as_bytes());
            }
        }
        for quarter in 0..self.quarters.len() {
            let start = quarter * QUARTER;
            if self.plain(start, QUARTER).is_none() {
                let hash = self.hash_over(start, QUARTER);
                self.quarters[quarter] = Some(hash);
                bytes.extend(hash.as_bytes());
            }
        }
        bytes
    }

    /// Decodes a page. `None` if the bytes are not valid.
    pub fn decode(tree: Tree, mut bytes: &[u8]) -> Option<Self> {
        let mut page = Self::new(tree);
        let there = u16::from_be_bytes(take(&mut bytes)?);
        let leaves = u16::from_be_bytes(take(&mut bytes)?);
        for at in (0..CHILDREN).filter(|at| there >> at & 1 == 1) {
            let hash = Hash::from_bytes(take(&mut bytes)?);
            let version = u64::from_be_bytes(take(&mut bytes)?);
            let key = if leaves >> at & 1 == 1 {
                Some(Hash::from_bytes(take(&mut bytes)?))
            } else {
                None
            };
            page.children[at] = Some(Child { hash, version, key });
        }
        for quarter in 0..page.quarters.len() {
            if page.plain(quarter * QUARTER, QUARTER).is_none() {
                page.quarters[quarter] = Some(Hash::from_bytes(take(&mut bytes)?));
            }
        }
        bytes.is_empty().then_some(page)
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (taken, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*taken)
}
