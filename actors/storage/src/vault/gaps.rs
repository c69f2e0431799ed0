//! The contents that a request needs and the vault lacks.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use minidlt_logic::{
    custody::wholly_missing, reads::gaps::ARRIVAL_MILLIS, stores::VaultStore as _,
};
use minidlt_protocol::{
    inventory::Gap,
    keyed::Moment,
    private::ContentId,
    private_keyed::{HoldingsError, Scope, TagEntry, TagTable},
    state::StateError,
    types::{Hash, Name},
};

use super::{
    IndexedContents, MemberView, VaultError,
    index::{AWAITED, AWAITED_AS_HOLDER, AWAITED_AS_READER, PRIVATE_INDEX_WAIT, location},
};

/// Up to this number, the missing revisions of a type are counted.
const MAX_COUNTED: usize = 10_000;
/// The same for those of which the organisation is only a reader. Any member can cause these, and
/// each list of the type pays for those that it counts.
const MAX_UNDELIVERED: usize = 1_000;

/// A revision that the index waits for.
struct AwaitedRevision {
    id: ContentId,
    gap: Gap,
    entry: Vec<u8>,
}

impl MemberView<'_> {
    /// Describes a record that is not here.
    pub fn gap(&self, record: Hash, record_type: Option<&Name>) -> Result<Gap, VaultError> {
        Ok(Gap::new(
            record,
            record_type.cloned(),
            self.vault.is_written_off(&record, self.organisation)?,
        ))
    }
}

impl IndexedContents<'_> {
    /// The missing revisions of the types that were read.
    pub fn all_gaps(&self) -> Vec<Gap> {
        self.gaps.borrow().values().cloned().collect()
    }

    /// How many of them are not written off.
    pub fn lacking(&self) -> usize {
        self.gaps.borrow().values().filter(|gap| !gap.written_off).count()
    }

    /// Whether this organisation holds one of those. What it only reads, others can withhold for
    /// ever.
    pub fn lacks_held(&self, record_type: &Name) -> Result<bool, HoldingsError> {
        Ok(self.lacking() > 0 && self.awaited_as_holder(record_type).next().transpose()?.is_some())
    }

    /// The missing revisions and secrets without which this organisation cannot check some edits of
    /// a type.
    pub fn gaps_of_holder(&self, record_type: &Name) -> Result<Vec<Gap>, HoldingsError> {
        let mut gaps = Vec::new();
        if self.has(record_type)? {
            for awaited in self.awaited_as_holder(record_type).take(MAX_COUNTED) {
                gaps.push(awaited?.gap);
            }
        }
        for scope in Scope::all(self.state, record_type, self.organisation)? {
            let secret = TagTable::at(self.state, Moment::LATEST).get(&scope, None, 1)?;
            if let Some(id) = secret.map(|secret| secret.content())
                && self.vault.is_lacking(&id).map_err(StateError::from)?
            {
                gaps.push(self.gap(id.record, record_type)?);
            }
        }
        Ok(gaps)
    }

    /// The content that was last needed in vain. After `NotHere`, `None` means that the index is
    /// not ready.
    pub fn take_missed(&self) -> Option<Hash> {
        self.missed.take()
    }

    /// Adds that content to the gaps. Returns whether there was one.
    pub(crate) fn note_missed(&self, record_type: &Name) -> Result<bool, StateError> {
        let Some(record) = self.take_missed() else { return Ok(false) };
        let gap = self.gap(record, record_type)?;
        self.gaps.borrow_mut().insert(record, gap);
        Ok(true)
    }

    pub(super) fn note_awaited(&self, record_type: &Name) -> Result<(), HoldingsError> {
        self.note_list(record_type, AWAITED_AS_HOLDER, MAX_COUNTED)?;
        self.note_list(record_type, AWAITED_AS_READER, MAX_UNDELIVERED)
    }

    fn note_list(
        &self,
        record_type: &Name,
        list: &[u8],
        limit: usize,
    ) -> Result<(), HoldingsError> {
        let mut missing = 0;
        for (at, awaited) in self.awaited(record_type, list).enumerate() {
            let gap = awaited?.gap;
            missing += usize::from(!gap.written_off);
            if !gap.written_off || at < limit {
                self.gaps.borrow_mut().insert(gap.private_id, gap);
            }
            if missing == limit {
                break;
            }
        }
        Ok(())
    }

    pub(super) fn first_awaited(
        &self,
        record_type: &Name,
        limit: usize,
    ) -> Result<Vec<ContentId>, HoldingsError> {
        if !self.has(record_type)? {
            return Ok(vec![]);
        }
        self.awaited(record_type, AWAITED).take(limit).map(|awaited| Ok(awaited?.id)).collect()
    }

    /// A missing revision of a record whose key this organisation cannot tell.
    pub(super) fn find_unknown_key(
        &self,
        record_type: &Name,
        owner: Option<&Name>,
    ) -> Result<Option<Hash>, HoldingsError> {
        if !self.has(record_type)? || self.lacking() == 0 {
            return Ok(None);
        }
        let deadline = Instant::now() + PRIVATE_INDEX_WAIT;
        let is_awaited = |id: &ContentId| self.is_awaited(record_type, id);
        for awaited in self.awaited_as_holder(record_type) {
            let AwaitedRevision { gap, entry, .. } = awaited?;
            if let Some(location) = location(&entry)
                && owner.is_none_or(|owner| *owner == location.owner)
                && let Some(last) = wholly_missing(
                    self.state,
                    self.organisation,
                    record_type,
                    location,
                    is_awaited,
                )?
                && !(is_recent(&last) && self.arrives(&entry, deadline)?)
            {
                return Ok(Some(gap.private_id));
            }
        }
        Ok(None)
    }

    fn is_awaited(&self, record_type: &Name, id: &ContentId) -> Result<bool, HoldingsError> {
        let awaited = self.prefix(record_type, &[AWAITED_AS_HOLDER, &id.to_bytes()]);
        Ok(self.scan(&awaited, &[]).next().transpose()?.is_some())
    }

    /// Waits until the index no longer awaits a revision. Otherwise a load at one node would stop
    /// those at its siblings.
    fn arrives(&self, entry: &[u8], deadline: Instant) -> Result<bool, HoldingsError> {
        let index = &self.vault.index;
        loop {
            let served = index.status().served;
            if self.scan(entry, &[]).next().transpose()?.is_none() {
                return Ok(true);
            }
            let Some(left) = deadline.checked_duration_since(Instant::now()) else {
                return Ok(false);
            };
            index.wait(left, |status| status.served > served);
        }
    }

    fn gap(&self, record: Hash, record_type: &Name) -> Result<Gap, StateError> {
        let written_off = self.vault.is_written_off(&record, self.organisation)?;
        Ok(Gap::new(record, Some(record_type.clone()), written_off))
    }

    /// Except those that are written off.
    fn awaited_as_holder(
        &self,
        record_type: &Name,
    ) -> impl Iterator<Item = Result<AwaitedRevision, HoldingsError>> {
        let all = self.awaited(record_type, AWAITED_AS_HOLDER);
        all.filter(|awaited| !awaited.as_ref().is_ok_and(|awaited| awaited.gap.written_off))
    }

    fn awaited(
        &self,
        record_type: &Name,
        list: &[u8],
    ) -> impl Iterator<Item = Result<AwaitedRevision, HoldingsError>> {
        let start = self.prefix(record_type, &[AWAITED_AS_HOLDER]).len();
        self.scan(&self.prefix(record_type, &[list]), &[]).map(move |entry| {
            let entry = entry?;
            let id =
                entry.get(start..start + size_of::<ContentId>()).and_then(ContentId::from_bytes);
            let id = id.ok_or_else(|| {
                StateError("the index of private records has a malformed entry".into())
            })?;
            Ok(AwaitedRevision { id, gap: self.gap(id.record, record_type)?, entry })
        })
    }
}

fn is_recent(entry: &TagEntry) -> bool {
    SystemTime::now()
        < UNIX_EPOCH + Duration::from_millis(entry.created.plus_millis(ARRIVAL_MILLIS).millis())
}
