//! Membership proofs that other nodes gave to this node while its own ledger is behind. The rest of
//! the node uses them through [`crate::members::Members`].
//!
//! For each member the newest proven entry counts, whoever proved it. So a proof with few or old
//! entries does not replace newer ones. An entry no longer counts when this node's own ledger has
//! reached its height.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use minidlt_protocol::{
    membership::ProvenMembers,
    registry::{Entry, EntryKey, MemberStatus, Registry},
    types::Height,
};
use tokio::sync::watch;

/// The proven entries, each with the height of the block after which the state contained it.
type Entries = BTreeMap<EntryKey, (Height, Entry)>;

/// A shared handle to the proofs, cheap to clone and to read.
#[derive(Clone)]
pub struct MemberOverlay {
    publisher: Arc<watch::Sender<Arc<Entries>>>,
    latest: watch::Receiver<Arc<Entries>>,
    /// The registry that was built last. It is kept because every message needs it.
    over: Arc<Mutex<Option<Overlaid>>>,
}

struct Overlaid {
    own: Arc<Registry>,
    entries: Arc<Entries>,
    registry: Arc<Registry>,
}

impl Default for MemberOverlay {
    fn default() -> Self {
        let (publisher, latest) = watch::channel(Arc::default());
        Self { publisher: Arc::new(publisher), latest, over: Arc::default() }
    }
}

impl MemberOverlay {
    /// Takes the entries of a proof, if they are newer than this node's head. Returns whether any
    /// entry has changed.
    pub fn take(&self, proven_members: &ProvenMembers, head: Height) -> bool {
        let height = proven_members.height();
        self.publisher.send_if_modified(|latest| {
            let mut changed = false;
            let latest = Arc::make_mut(latest);
            latest.retain(|_, (of, _)| *of > head);
            for entry in proven_members.entries().iter().filter(|_| height > head) {
                match latest.get(&entry.key()) {
                    Some((of, _)) if *of >= height => {}
                    known => {
                        changed |= known.is_none_or(|(_, known)| known != entry);
                        latest.insert(entry.key(), (height, entry.clone()));
                    }
                }
            }
            changed
        })
    }

    /// Returns the registry of peers: this node's own as of its head, with the newer proven
    /// entries.
    pub fn over(&self, own: Arc<Registry>, head: Height) -> Arc<Registry> {
        let entries = self.latest.borrow().clone();
        if !entries.values().any(|(of, _)| *of > head) {
            return own;
        }
        let lock = || self.over.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(over) = lock().as_ref()
            && Arc::ptr_eq(&over.own, &own)
            && Arc::ptr_eq(&over.entries, &entries)
        {
            return over.registry.clone();
        }
        let registry = Arc::new(put_over(&own, &entries, head));
        *lock() = Some(Overlaid { own, entries, registry: registry.clone() });
        registry
    }

    /// Waits for the next change. `None` means that there will be no more.
    pub async fn changed(&mut self) -> Option<()> {
        self.latest.changed().await.ok()
    }
}

fn put_over(own: &Registry, entries: &Entries, head: Height) -> Registry {
    let mut over = own.of_peers();
    // A node that was suspended at that height may be active again by now. If it were refused, it
    // could not prove that.
    let counts = |entry: &Entry| {
        !matches!(
            entry,
            Entry::Node(node) if node.standing == MemberStatus::Suspended
        )
    };
    let later = || {
        entries.values().filter(|(of, entry)| *of > head && counts(entry)).map(|(_, entry)| entry)
    };
    // Remove all old entries before adding the new ones: a key or an address may have moved from
    // one member to another.
    later().for_each(|entry| drop(over.take(&entry.key())));
    later().cloned().for_each(|entry| drop(over.put(entry)));
    over
}
