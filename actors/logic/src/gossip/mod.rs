//! Keeps data the same at several nodes. They announce a hash of each part of it, and transfer the
//! parts that differ: display names on request, and logins unasked.
//!
//! Messages only note what is to be done. That is done in rounds, so no peer can make this node
//! work more by sending more.

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use minidlt_protocol::types::{Hash, Identity};

/// The hash of each part, by its key.
pub type Hashes<K> = BTreeMap<K, Hash>;

pub struct Gossip<K> {
    pub peers: BTreeMap<Identity, Peer<K>>,
    /// Whether there is something for the next round.
    pub is_due: bool,
}

pub struct Peer<K> {
    /// What this node announced to the peer last.
    announced: Hashes<K>,
    has: Hashes<K>,
    is_asked: bool,
    wants: BTreeSet<K>,
}

impl<K> Default for Gossip<K> {
    fn default() -> Self {
        Self { peers: BTreeMap::new(), is_due: false }
    }
}

impl<K> Gossip<K> {
    /// Returns the state of a connected peer that has sent something, and makes a round due.
    pub fn sender(&mut self, peer: Identity) -> &mut Peer<K> {
        self.is_due = true;
        self.peers.entry(peer).or_insert(Peer {
            announced: Hashes::new(),
            has: Hashes::new(),
            is_asked: false,
            wants: BTreeSet::new(),
        })
    }

    pub fn set_connected(&mut self, peer: Identity, connected: bool) {
        if connected {
            self.sender(peer).announced.clear();
        } else {
            self.peers.remove(&peer);
        }
    }

    /// Makes up for lost messages.
    pub fn announce_again(&mut self) {
        self.peers.values_mut().for_each(|peer| peer.announced.clear());
        self.is_due = true;
    }

    pub fn ask_again(&mut self) {
        self.peers.values_mut().for_each(|peer| peer.is_asked = false);
        self.is_due = true;
    }

    /// Returns `false` if there is nothing to do.
    pub fn begin_round(&mut self) -> bool {
        mem::take(&mut self.is_due) || self.peers.values().any(|peer| !peer.wants.is_empty())
    }
}

impl<K: Ord + Clone> Peer<K> {
    pub fn on_have(&mut self, hashes: Hashes<K>) {
        self.has = hashes;
        self.is_asked = false;
    }

    pub fn on_get(&mut self, keys: Vec<K>) {
        self.wants = keys.into_iter().collect();
    }

    /// The hashes to announce, if they have changed.
    pub fn announce(&mut self, own: &Hashes<K>) -> Option<Hashes<K>> {
        if self.announced == *own {
            return None;
        }
        self.announced.clone_from(own);
        Some(own.clone())
    }

    /// The parts to request, once for each announcement.
    pub fn ask(&mut self, own: &Hashes<K>) -> Option<Vec<K>> {
        if mem::replace(&mut self.is_asked, true) {
            return None;
        }
        Some(self.differing(own)).filter(|keys| !keys.is_empty())
    }

    /// The items of the requested parts. After `limit` items, further parts wait for the next round.
    pub fn answer<T>(&mut self, limit: usize, part: impl Fn(&K) -> Vec<T>) -> Option<Vec<T>> {
        let mut items = Vec::new();
        while items.len() < limit
            && let Some(key) = self.wants.pop_first()
        {
            items.extend(part(&key));
        }
        (!items.is_empty()).then_some(items)
    }

    /// The parts to send unasked. Until the peer announces again, it is taken to have them.
    pub fn push(&mut self, own: &Hashes<K>) -> Vec<K> {
        let keys = self.differing(own);
        if !keys.is_empty() {
            self.has.clone_from(own);
        }
        keys
    }

    fn differing(&self, own: &Hashes<K>) -> Vec<K> {
        let differing = self.has.iter().filter(|(key, hash)| own.get(key) != Some(hash));
        differing.map(|(key, _)| key.clone()).collect()
    }
}
