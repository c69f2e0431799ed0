//! Merkle trees and inclusion proofs of RFC 6962, section 2.1.
//!
//! Leaves are hashed after a zero byte and inner nodes after a one, so a leaf cannot pass as an
//! inner node. The root of an empty tree is the hash of the empty string.

use crate::{sha256::sha256, types::Hash};

/// Limit: most hashes in an inclusion proof. Trees have at most 2^32 leaves.
pub const MAX_PATH: usize = 32;

/// The hash of a leaf with this content.
pub fn leaf_hash(bytes: &[u8]) -> Hash {
    sha256(&[&[0], bytes])
}

pub fn inner_hash(left: &Hash, right: &Hash) -> Hash {
    sha256(&[&[1], left.as_bytes(), right.as_bytes()])
}

/// The root of a tree over leaves that were hashed with [`leaf_hash`].
///
/// Each level pairs neighbours and moves an odd last node up. This gives the same tree as the
/// recursive split at the largest power of two in the RFC.
pub fn root(leaves: &[Hash]) -> Hash {
    if leaves.is_empty() {
        return sha256(&[]);
    }
    let mut level = leaves.to_vec();
    while level.len() > 1 {
        level = parents(&level);
    }
    level[0]
}

fn parents(level: &[Hash]) -> Vec<Hash> {
    level
        .chunks(2)
        .map(|pair| if let [left, right] = pair { inner_hash(left, right) } else { pair[0] })
        .collect()
}

/// The inclusion path of leaf `index`, from the bottom up. `None` if there is no such leaf.
pub fn path(leaves: &[Hash], index: usize) -> Option<Vec<Hash>> {
    if index >= leaves.len() {
        return None;
    }
    let mut level = leaves.to_vec();
    let mut at = index;
    let mut path = Vec::new();
    while level.len() > 1 {
        if let Some(sibling) = level.get(at ^ 1) {
            path.push(*sibling);
        }
        level = parents(&level);
        at /= 2;
    }
    Some(path)
}

/// Computes the root from the leaf at `index` of `count` leaves and its inclusion path. `None` if
/// the path does not have the length that this position needs (RFC 9162, section 2.1.3.2).
pub fn root_from_path(leaf: Hash, index: u64, count: u64, path: &[Hash]) -> Option<Hash> {
    if index >= count || path.len() > MAX_PATH {
        return None;
    }
    let mut at = index;
    let mut last = count - 1;
    let mut hash = leaf;
    let mut path = path.iter();
    while last > 0 {
        if at % 2 == 1 {
            hash = inner_hash(path.next()?, &hash);
        } else if at < last {
            hash = inner_hash(&hash, path.next()?);
        }
        at /= 2;
        last /= 2;
    }
    path.next().is_none().then_some(hash)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The recursive definition of the RFC.
    fn root_by_definition(leaves: &[Hash]) -> Hash {
        match leaves {
            [] => sha256(&[]),
            [leaf] => *leaf,
            _ => {
                let split = leaves.len().next_power_of_two() / 2;
                inner_hash(
                    &root_by_definition(&leaves[..split]),
                    &root_by_definition(&leaves[split..]),
                )
            }
        }
    }

    fn leaves(count: usize) -> Vec<Hash> {
        (0..count).map(|i| leaf_hash(&i.to_be_bytes())).collect()
    }

    proptest! {
        #[test]
        fn inclusion_proof_holds_for_its_leaf_only(count in 1usize..70, index in any::<prop::sample::Index>(), flip in any::<prop::sample::Index>()) {
            let leaves = leaves(count);
            let index = index.index(count);
            let root = root(&leaves);
            prop_assert_eq!(root, root_by_definition(&leaves));
            let path = path(&leaves, index).unwrap();
            let (at, of) = (index as u64, count as u64);
            prop_assert_eq!(root_from_path(leaves[index], at, of, &path), Some(root));
            prop_assert_ne!(root_from_path(leaf_hash(b"other"), at, of, &path), Some(root));
            for other in (0..of).filter(|other| *other != at) {
                prop_assert_ne!(root_from_path(leaves[index], other, of, &path), Some(root));
            }
            if !path.is_empty() {
                let mut wrong = path.clone();
                wrong[flip.index(path.len())] = Hash::ZERO;
                prop_assert_ne!(root_from_path(leaves[index], at, of, &wrong), Some(root));
                prop_assert_eq!(root_from_path(leaves[index], at, of, &path[1..]), None);
            }
            prop_assert_eq!(root_from_path(leaves[index], at, of, &[&path[..], &[root]].concat()), None);
        }
    }

    #[test]
    fn root_equals_known_values() {
        // The test tree of RFC 6962, as published with the reference code of Certificate
        // Transparency.
        let empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        assert_eq!(root(&[]).to_string(), empty);
        let one = "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d";
        assert_eq!(root(&[leaf_hash(b"")]).to_string(), one);
        assert_eq!(path(&[], 0), None);
        assert_eq!(root_from_path(Hash::ZERO, 0, 0, &[]), None);
    }
}
