//! ICS-23 proofs that a key is in the tree, or that it is not.

use ics23::{
    CommitmentProof, ExistenceProof, HashOp, InnerOp, InnerSpec, LeafOp, LengthOp,
    NonExistenceProof, ProofSpec, commitment_proof::Proof,
};
use prost::Message as _;

use super::{
    super::{StateError, StateReader},
    descend,
    encoding::{LEVELS, branch, read_leaf, read_page, with_branch},
    page::{self, CHILDREN, Child, INNER, LEAF, NOTHING, Page, Tree},
};
use minidlt_core::types::Hash;

/// The ICS-23 specification that verifiers need for these proofs.
pub fn specification() -> ProofSpec {
    ProofSpec {
        leaf_spec: Some(leaf()),
        inner_spec: Some(InnerSpec {
            child_order: vec![0, 1],
            child_size: size_of::<Hash>() as i32,
            min_prefix_length: INNER.len() as i32,
            max_prefix_length: INNER.len() as i32,
            empty_child: NOTHING.as_bytes().to_vec(),
            hash: HashOp::Sha256.into(),
        }),
        max_depth: LEVELS as i32,
        min_depth: 0,
        prehash_key_before_comparison: true,
    }
}

fn leaf() -> LeafOp {
    LeafOp {
        hash: HashOp::Sha256.into(),
        prehash_key: HashOp::Sha256.into(),
        prehash_value: HashOp::Sha256.into(),
        length: LengthOp::NoPrefix.into(),
        prefix: LEAF.to_vec(),
    }
}

/// Reads a value of the state and its proof, encoded as protobuf. If there is no value, the proof
/// is one of absence.
pub fn prove(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    key: &[u8],
) -> Result<(Option<Vec<u8>>, Vec<u8>), StateError> {
    let tree = Prover { reader, root: read_page(reader, Tree::Main, version, 0, &Hash::ZERO)? };
    let hash = page::hash(key);
    let way = tree.way(&hash)?;
    let (value, proof) = if way.leaf.is_some_and(|leaf| leaf.key == Some(hash)) {
        let proof = tree.existence(way)?;
        (Some(proof.value.clone()), Proof::Exist(proof))
    } else {
        let neighbour = |side| match tree.nearest(&tree.root, 0, &hash, side)? {
            Some(leaf) => tree.existence(tree.way(&leaf)?).map(Some),
            None => Ok(None),
        };
        let left = neighbour(Side::Before)?;
        let right = neighbour(Side::After)?;
        (None, Proof::Nonexist(NonExistenceProof { key: key.to_vec(), left, right }))
    };
    Ok((value, CommitmentProof { proof: Some(proof) }.encode_to_vec()))
}

/// The hashes beside the way to a key, from the top down. `None` if the key has no value.
pub fn siblings(
    reader: &(impl StateReader + ?Sized),
    version: u64,
    key: &[u8],
) -> Result<Option<Vec<Hash>>, StateError> {
    let tree = Prover { reader, root: read_page(reader, Tree::Main, version, 0, &Hash::ZERO)? };
    let hash = page::hash(key);
    let MerklePath { leaf, beside } = tree.way(&hash)?;
    Ok(leaf.is_some_and(|leaf| leaf.key == Some(hash)).then_some(beside))
}

/// The proof that [`prove`] makes for a key with this value and these [`siblings`].
pub fn proof_from(key: &[u8], value: &[u8], siblings: &[Hash]) -> Vec<u8> {
    CommitmentProof { proof: Some(Proof::Exist(existence(key.to_vec(), value.to_vec(), siblings))) }
        .encode_to_vec()
}

fn existence(key: Vec<u8>, value: Vec<u8>, beside: &[Hash]) -> ExistenceProof {
    let hash = page::hash(&key);
    let is_right = |depth: usize| {
        hash.as_bytes().get(depth / 8).is_some_and(|byte| byte >> (7 - depth % 8) & 1 == 1)
    };
    let step = |(depth, beside): (usize, &Hash)| {
        let beside = beside.as_bytes();
        let (prefix, suffix) = if is_right(depth) {
            ([INNER, beside].concat(), vec![])
        } else {
            (INNER.to_vec(), beside.to_vec())
        };
        InnerOp { hash: HashOp::Sha256.into(), prefix, suffix }
    };
    let path = beside.iter().enumerate().rev().map(step).collect();
    ExistenceProof { key, value, leaf: Some(leaf()), path }
}

struct Prover<'a, R: ?Sized> {
    reader: &'a R,
    root: Page,
}

/// The path from the root to a key.
struct MerklePath {
    /// The leaf at its end. If the key is absent, this is the leaf of another key, or `None`.
    leaf: Option<Child>,
    /// The sibling hashes, from the top down.
    beside: Vec<Hash>,
}

#[derive(Clone, Copy)]
enum Side {
    Before,
    After,
}

impl<R: StateReader + ?Sized> Prover<'_, R> {
    fn way(&self, key: &Hash) -> Result<MerklePath, StateError> {
        let mut beside = Vec::new();
        let leaf =
            descend(self.reader, self.root.clone(), key, |page, at| beside.extend(page.way(at).0))?;
        Ok(MerklePath { leaf, beside })
    }

    /// The existence proof of the leaf at the end of a path.
    fn existence(
        &self,
        MerklePath { leaf: found, beside }: MerklePath,
    ) -> Result<ExistenceProof, StateError> {
        let Some(Child { key: Some(hash), version, .. }) = found else {
            return Err(StateError("a way to a leaf ends without one".to_owned()));
        };
        let (key, value) = read_leaf(self.reader, version, &hash)?;
        Ok(existence(key, value, &beside))
    }

    /// Finds the leaf on this side of `key` that is closest to it, or the leaf of `key` itself.
    /// Returns the hash of its key.
    fn nearest(
        &self,
        page: &Page,
        depth: usize,
        key: &Hash,
        side: Side,
    ) -> Result<Option<Hash>, StateError> {
        let mut bound = *key;
        let mut at = branch(key, depth);
        loop {
            let found = match page.child(at) {
                Some(Child { key: Some(leaf), .. }) => Some(leaf).filter(|leaf| match side {
                    Side::Before => *leaf <= bound,
                    Side::After => *leaf >= bound,
                }),
                Some(Child { version, .. }) => {
                    let below = read_page(self.reader, Tree::Main, version, depth + 1, &bound)?;
                    self.nearest(&below, depth + 1, &bound, side)?
                }
                None => None,
            };
            at = match side {
                _ if found.is_some() => return Ok(found),
                Side::Before if at > 0 => at - 1,
                Side::After if at < CHILDREN - 1 => at + 1,
                _ => return Ok(None),
            };
            bound = outermost(&bound, depth, at, side);
        }
    }
}

/// The largest possible key hash below child `at` for `Side::Before`, the smallest for
/// `Side::After`. `key` gives the path to the page.
fn outermost(key: &Hash, depth: usize, at: usize, side: Side) -> Hash {
    let mut bytes = match side {
        Side::Before => [0xff; _],
        Side::After => [0; _],
    };
    bytes[..depth.div_ceil(2)].copy_from_slice(&key.as_bytes()[..depth.div_ceil(2)]);
    with_branch(&Hash::from_bytes(bytes), depth, at)
}
