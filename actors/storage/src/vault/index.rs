//! The index of private records with a key: its entries, and how requests read it.
//! [`crate::index::PrivateIndexer`] writes it.
//!
//! | after the [`Partition`] | then | means |
//! |---|---|---|
//! | `k` | name, [`Location`] | a revision of this record is here |
//! | `v`, field, value | name | some revision has this value |
//! | `l`, field, key | name | some revision names this key |
//! | `wh` or `wr`, [`ContentId`] | [`Location`] | this revision is still to come, for a holder or a reader |
//! | `r` | | the record has entries |
//! | `p` | [`Location`] | the record was purged, and the entries of erased revisions are being removed |
//! | `c`, `v` or `l`, field | | this field's entries are complete |
//!
//! All but `c` end with the record's [`Trace`], so a purge needs no erased content. Readers check
//! each candidate against the ledger.
//!
//! After all partitions come the [scopes](purged_scope) in which a record was purged. They have
//! nothing that the ledger does not show.

use std::{
    cell::{Cell, OnceCell, RefCell},
    collections::BTreeMap,
    iter,
    path::Path,
    rc::Rc,
    sync::{Condvar, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use minidlt_logic::stores::{VaultNotes as _, VaultStore as _};
use minidlt_protocol::{
    codec,
    contract::SharedReader,
    inventory::Gap,
    private::{ContentId, PrivateContent, PrivateRefused},
    private_keyed::{Contents, HoldingsError, Location, Scope},
    state::StateError,
    types::{Hash, Height, Name},
};

use super::{
    Vault,
    rows::{HELD, LACKING},
    sorted_set::{MAX_ENTRY_BYTES, SetError, SortedSet},
    wrapping::Wrapping,
};

pub const KEYS: &[u8] = b"k";
pub const VALUES: &[u8] = b"v";
pub const LINKS: &[u8] = b"l";
pub(super) const AWAITED: &[u8] = b"w";
pub const AWAITED_AS_HOLDER: &[u8] = b"wh";
pub const AWAITED_AS_READER: &[u8] = b"wr";
pub const PRESENT: &[u8] = b"r";
pub const PURGED: &[u8] = b"p";
pub const COMPLETE: &[u8] = b"c";

/// Limit: how long a request waits for the index of private records. Beyond it: 503.
pub(super) const PRIVATE_INDEX_WAIT: Duration = Duration::from_secs(2);
/// Most new contents that are remembered for the indexer.
const MAX_ARRIVALS: usize = 1 << 16;

/// The beginning of a record's id in the state, which all members know.
pub type Trace = [u8; 16];

/// The entries of one type for one organisation. Those of a host's members are apart, so no count
/// or cursor mixes them.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Partition {
    pub record_type: Name,
    /// `None` for the node's own organisation.
    pub hosted: Option<Name>,
}

impl Partition {
    pub fn prefix(&self, parts: &[&[u8]]) -> Vec<u8> {
        let hosted =
            self.hosted.as_ref().map_or(["", ""], |name| ["@", name.as_str()]).map(str::as_bytes);
        let own = [self.record_type.as_str().as_bytes(), hosted[0], hosted[1], &[0]];
        let parts = own.iter().chain(parts);
        let mut prefix = Vec::with_capacity(parts.clone().map(|part| part.len()).sum());
        parts.for_each(|part| prefix.extend_from_slice(part));
        prefix
    }

    pub fn of_entry(entry: &[u8]) -> Option<Self> {
        let mut names = std::str::from_utf8(entry.split(|byte| *byte == 0).next()?)
            .ok()?
            .split('@')
            .map(str::parse);
        Some(Self { record_type: names.next()?.ok()?, hosted: names.next().transpose().ok()? })
    }
}

/// The entry which says that a record with these first holders was purged.
pub fn purged_scope(scope: &Scope) -> Vec<u8> {
    [purged_scopes_of(&scope.record_type), codec::encode(&scope.holders)].concat()
}

fn purged_scopes_of(record_type: &Name) -> Vec<u8> {
    format!("~{record_type}\0").into_bytes()
}

/// `kind` is [`VALUES`] or [`LINKS`].
pub fn subject(kind: &[u8], field: &str) -> Vec<u8> {
    [kind, field.as_bytes(), &[0]].concat()
}

/// What a reference has in common with the key of its target, whether or not it names an owner.
pub fn target(name: &str) -> Vec<u8> {
    name.bytes().take_while(|byte| *byte != b'@').chain([0]).collect()
}

/// A `name` is a key and its owner, with a zero byte between them. Its offset is stored, since
/// values differ in length.
pub fn entry(prefix: &[u8], name: &[u8], location: Option<&Location>, trace: &Trace) -> Vec<u8> {
    let location = location
        .map(|it| codec::encode(&(&it.owner, &it.first_holders, &it.tag)))
        .unwrap_or_default();
    [prefix, name, &[0], &location, &(prefix.len() as u16).to_be_bytes(), trace].concat()
}

/// The name and the encoded location in an entry.
pub fn parts(entry: &[u8]) -> Option<(&[u8], &[u8])> {
    let (rest, _): (_, &Trace) = entry.split_last_chunk()?;
    let (rest, offset) = rest.split_last_chunk()?;
    let rest = rest.get(usize::from(u16::from_be_bytes(*offset))..)?;
    let end = memchr::memchr_iter(0, rest).nth(1)?;
    Some((&rest[..end], &rest[end + 1..]))
}

pub fn location(entry: &[u8]) -> Option<Location> {
    let (owner, first_holders, tag) = codec::decode(parts(entry)?.1, MAX_ENTRY_BYTES).ok()?;
    Some(Location { owner, first_holders, tag })
}

/// What the indexer shares with the vault and with requests.
pub struct PrivateIndex {
    pub set: SortedSet,
    status: Mutex<Status>,
    changed: Condvar,
}

#[derive(Default)]
pub struct Status {
    /// `None` before an indexer is started, and `false` when it is to end.
    pub is_running: Option<bool>,
    /// Counts the calls for an update.
    pub requested: u64,
    /// The index has all that was committed or stored before this call.
    pub served: u64,
    /// New contents. `None` if they are not all known.
    pub arrivals: Option<Vec<ContentId>>,
    /// The end of a long update that is under way.
    pub building_to: Option<Height>,
    pub is_damaged: bool,
    /// How often it was cleared.
    pub generation: u64,
}

impl PrivateIndex {
    pub(super) fn open(data_dir: &Path, wrapping: &Wrapping) -> Result<Self, SetError> {
        let set = match SortedSet::open_wrapped(data_dir, wrapping.clone()) {
            Err(error) if error.is_damage() => {
                log::warn!(error:%; "the index of private records is damaged, and is rebuilt: \
                                     {error}");
                SortedSet::erase(data_dir)
                    .and_then(|()| SortedSet::open_wrapped(data_dir, wrapping.clone()))
            }
            opened => opened,
        };
        Ok(Self { set: set?, status: Mutex::default(), changed: Condvar::new() })
    }

    pub fn status(&self) -> MutexGuard<'_, Status> {
        self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn update<T>(&self, change: impl FnOnce(&mut Status) -> T) -> T {
        let result = change(&mut self.status());
        self.changed.notify_all();
        result
    }

    /// Returns whether the condition was met in time.
    pub fn wait(&self, timeout: Duration, is_met: impl Fn(&Status) -> bool) -> bool {
        let waited =
            self.changed.wait_timeout_while(self.status(), timeout, |status| !is_met(status));
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }

    /// Calls for an update, and returns the number of the call.
    pub fn wake(&self) -> u64 {
        self.update(|status| {
            status.requested += 1;
            status.requested
        })
    }

    pub(super) fn arrived(&self, ids: impl Iterator<Item = ContentId>) {
        self.update(|status| {
            status.arrivals.take_if(|all| all.len() >= MAX_ARRIVALS);
            if let Some(all) = &mut status.arrivals {
                all.extend(ids);
            }
            status.requested += 1;
        });
    }
}

/// The vault as one request reads it. It waits for the index at most once, so later blocks do not
/// delay it.
pub struct IndexedContents<'a> {
    pub(super) vault: &'a Vault,
    pub(super) organisation: &'a Name,
    pub(super) state: &'a SharedReader,
    generation: u64,
    is_current: OnceCell<bool>,
    /// The types that were read, and whether each has private records.
    types: RefCell<BTreeMap<Name, bool>>,
    /// Their missing revisions.
    pub(super) gaps: RefCell<BTreeMap<Hash, Gap>>,
    pub(super) missed: Cell<Option<Hash>>,
    unknown_keys: RefCell<BTreeMap<TypeAndOwner, Option<Hash>>>,
    /// A keeper asks for these with each new record.
    purged_scopes: RefCell<BTreeMap<Name, Rc<[Scope]>>>,
}

type TypeAndOwner = (Name, Option<Name>);

impl Vault {
    pub(crate) fn partition(&self, record_type: &Name, organisation: &Name) -> Partition {
        Partition {
            record_type: record_type.clone(),
            hosted: (*organisation != self.own).then(|| organisation.clone()),
        }
    }

    pub fn contents<'a>(
        &'a self,
        organisation: &'a Name,
        state: &'a SharedReader,
    ) -> IndexedContents<'a> {
        let generation = self.index.status().generation;
        IndexedContents {
            vault: self,
            organisation,
            state,
            generation,
            is_current: OnceCell::new(),
            types: RefCell::default(),
            gaps: RefCell::default(),
            missed: Cell::default(),
            unknown_keys: RefCell::default(),
            purged_scopes: RefCell::default(),
        }
    }

    /// Has all indexed that is here by now. Returns the number to give to [`Self::wait_for_index`].
    pub fn update_index(&self) -> u64 {
        self.index.wake()
    }

    /// Returns whether that update has ended in time, or has nothing to add.
    pub fn wait_for_index(&self, update: u64, timeout: Duration) -> bool {
        self.is_empty_at(Height::GENESIS)
            || self.index.wait(timeout, |status| status.served >= update)
    }

    /// Whether the blocks up to this one have nothing for this organisation.
    fn is_empty_at(&self, height: Height) -> bool {
        let searched = *self.searched.borrow();
        searched >= height
            && [LACKING, HELD].into_iter().all(|kind| self.rows(kind).next().is_none())
    }
}

impl IndexedContents<'_> {
    pub(crate) fn prefix(&self, record_type: &Name, parts: &[&[u8]]) -> Vec<u8> {
        self.vault.partition(record_type, self.organisation).prefix(parts)
    }

    /// Whether a type has entries. Call this before [`Self::scan`]: it waits until they are up to
    /// date.
    pub(crate) fn has(&self, record_type: &Name) -> Result<bool, HoldingsError> {
        if let Some(known) = self.types.borrow().get(record_type) {
            return Ok(*known);
        }
        let index = &self.vault.index;
        let mut has_entries = false;
        let Status { is_running, building_to, .. } = *index.status();
        let is_empty = is_running.is_none()
            || building_to.is_some_and(|height| self.vault.is_empty_at(height));
        if !is_empty && Scope::exists_for(self.state, record_type)? {
            let is_current = self.is_current.get_or_init(|| {
                let call = index.wake();
                index.wait(PRIVATE_INDEX_WAIT, |status| status.served >= call)
            });
            if !is_current {
                self.missed.set(None);
                return Err(PrivateRefused::NotHere.into());
            }
            // Counted first: what arrives during the request may be missed.
            self.note_awaited(record_type)?;
            has_entries =
                self.scan(&self.prefix(record_type, &[]), &[]).next().transpose()?.is_some();
        }
        self.types.borrow_mut().insert(record_type.clone(), has_entries);
        Ok(has_entries)
    }

    /// As [`SortedSet::scan`]. Damage starts a rebuild, and a rebuild ends the scan with an error.
    pub(crate) fn scan<'s>(
        &'s self,
        prefix: &[u8],
        from: &[u8],
    ) -> impl Iterator<Item = Result<Vec<u8>, HoldingsError>> + use<'s> {
        let index: &'s PrivateIndex = &self.vault.index;
        let generation = self.generation;
        let mut entries = index.set.scan(prefix, from);
        iter::from_fn(move || {
            let next = entries.next();
            if index.status().generation != generation {
                return Some(Err(PrivateRefused::NotHere.into()));
            }
            Some(next?.map_err(|error| {
                if !error.is_damage() {
                    return HoldingsError::State(StateError(error.to_string()));
                }
                index.status().is_damaged = true;
                index.wake();
                PrivateRefused::NotHere.into()
            }))
        })
    }
}

impl Contents for IndexedContents<'_> {
    fn content(&self, id: &ContentId) -> Result<Option<PrivateContent>, StateError> {
        let content = self.vault.get(id)?;
        if content.is_none() {
            self.missed.set(Some(id.record));
        }
        Ok(content)
    }

    fn has_unknown_key(
        &self,
        record_type: &Name,
        owner: Option<&Name>,
    ) -> Result<bool, HoldingsError> {
        let subject = (record_type.clone(), owner.cloned());
        let known = self.unknown_keys.borrow().get(&subject).copied();
        let found = known.map_or_else(|| self.find_unknown_key(record_type, owner), Ok)?;
        self.unknown_keys.borrow_mut().insert(subject, found);
        self.missed.set(found);
        Ok(found.is_some())
    }

    fn late_revisions(
        &self,
        record_type: &Name,
        limit: usize,
    ) -> Result<Vec<ContentId>, HoldingsError> {
        self.first_awaited(record_type, limit)
    }

    fn is_written_off(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.vault.is_written_off(&id.record, self.organisation)?)
    }

    fn is_shared(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.vault.is_shared(id, self.organisation)?)
    }

    fn lacks_share(&self, id: &ContentId) -> Result<bool, StateError> {
        Ok(self.vault.is_lacking(id)? && self.is_shared(id)?)
    }

    fn awaits_any(&self, record_type: &Name) -> Result<bool, HoldingsError> {
        self.has(record_type)?;
        Ok(self
            .gaps
            .borrow()
            .values()
            .any(|gap| gap.record_type.as_ref() == Some(record_type) && !gap.written_off))
    }

    fn purged_scopes(&self, record_type: &Name) -> Result<Rc<[Scope]>, HoldingsError> {
        if let Some(known) = self.purged_scopes.borrow().get(record_type) {
            return Ok(known.clone());
        }
        // It waits for the index. The type may have no other entries left.
        self.has(record_type)?;
        let prefix = purged_scopes_of(record_type);
        let mut scopes = Vec::new();
        for entry in self.scan(&prefix, &[]) {
            let holders = codec::decode(&entry?[prefix.len()..], MAX_ENTRY_BYTES).ok();
            scopes
                .extend(holders.map(|holders| Scope { record_type: record_type.clone(), holders }));
        }
        let scopes = Rc::<[Scope]>::from(scopes);
        self.purged_scopes.borrow_mut().insert(record_type.clone(), scopes.clone());
        Ok(scopes)
    }

    fn locate(&self, record_type: &Name, key: &str) -> Result<Vec<Location>, HoldingsError> {
        if !self.has(record_type)? {
            return Ok(vec![]);
        }
        let entries = self.scan(&self.prefix(record_type, &[KEYS, key.as_bytes(), &[0]]), &[]);
        entries.filter_map(|entry| entry.map(|entry| location(&entry)).transpose()).collect()
    }
}
