//! Makes membership proofs: entries of organisations and nodes, proven by the head's header.

use std::sync::{Arc, Mutex, PoisonError};

use minidlt_protocol::{
    membership::{MAX_MEMBERSHIP_PROOF_BYTES, MEMBERSHIP_PROOF_VERSION, MembershipProof},
    registry::{EntryKey, Registry},
    types::{Height, Identity, Name},
};

use super::{ReadError, Reader};

/// Limit: most bytes of members and their proofs in a membership proof for a peer. Validators come
/// first. This is enough for the peer to connect and fetch the rest. A slow line transfers it in a
/// second.
const ANSWER_MEMBERS_BYTES: usize = 128 << 10;
/// Limit: the same limit for a file. As text the entries become longer, and the changes of
/// validators need space, too.
const MAX_MEMBERS_BYTES: usize = MAX_MEMBERSHIP_PROOF_BYTES / 4;

/// The last proof that was made for a file. Many callers may ask for the same one.
#[derive(Default)]
pub struct ProofCache(Mutex<Option<(Height, Arc<MembershipProof>)>>);

impl ProofCache {
    /// The lock is held only to look up and to store the proof. If two callers find none at the
    /// same time, both make it.
    pub fn get(
        &self,
        reader: &Reader,
        me: &Identity,
    ) -> Result<Option<Arc<MembershipProof>>, ReadError> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let head = reader.head().height;
        if let Some((_, made)) = lock().as_ref().filter(|(of, _)| *of == head) {
            return Ok(Some(made.clone()));
        }
        let made =
            reader.make_membership_proof(me, Height::GENESIS, MAX_MEMBERS_BYTES)?.map(Arc::new);
        *lock() = made.clone().map(|made| (head, made));
        Ok(made)
    }
}

impl Reader {
    /// The membership proof for a peer that knows the validator sets up to the one in force from
    /// height `from` on. `None` before the network's first block.
    pub fn membership_proof_since(
        &self,
        me: &Identity,
        from: Height,
    ) -> Result<Option<MembershipProof>, ReadError> {
        self.make_membership_proof(me, from, ANSWER_MEMBERS_BYTES)
    }

    /// Proves `me` and its organisation first, then the validators, then the others, as far as
    /// there is space.
    fn make_membership_proof(
        &self,
        me: &Identity,
        from: Height,
        most_bytes: usize,
    ) -> Result<Option<MembershipProof>, ReadError> {
        let head = self.head();
        let registry = self.registry();
        let header = self
            .certified_header(head.height)?
            .filter(|_| head.height > self.lineage().recovered_at());
        let Some(header) = header else { return Ok(None) };
        let mut members = Vec::new();
        let mut bytes = 0usize;
        for key in whom(&registry, me) {
            let proven = self.proven(&key.to_string(), head.certified_version)?;
            // The member was enrolled by the last block, or by one that was committed meanwhile.
            let Some(value) = &proven.value else { continue };
            bytes = bytes.saturating_add(value.0.len()).saturating_add(proven.proof.0.len());
            if bytes > most_bytes {
                break;
            }
            members.push(proven);
        }
        Ok(Some(MembershipProof {
            minidlt_introduction: MEMBERSHIP_PROOF_VERSION,
            network: self.network(),
            voter_changes: self.voter_changes_between(from, head.height)?,
            header,
            members,
        }))
    }
}

/// All nodes, each after the organisation whose CA issues its certificate. Inactive nodes come
/// last, so that peers that still trust them learn of it.
fn whom(registry: &Registry, me: &Identity) -> Vec<EntryKey> {
    let (active, others): (Vec<_>, Vec<_>) =
        registry.nodes.values().partition(|node| node.standing.is_active());
    let (validators, peers): (Vec<_>, Vec<_>) = active.into_iter().partition(|node| node.votes());
    let nodes = validators.into_iter().chain(peers).chain(others).map(|node| node.identity());
    let mut organisations: Vec<Name> = Vec::new();
    let mut keys = Vec::new();
    for node in std::iter::once(me.clone()).chain(nodes.filter(|node| node != me)) {
        if !organisations.contains(&node.organisation) {
            organisations.push(node.organisation.clone());
            keys.push(EntryKey::Organisation(node.organisation.clone()));
        }
        keys.push(EntryKey::Node(node));
    }
    keys
}
