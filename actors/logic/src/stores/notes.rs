//! Who gets, sees and keeps a committed content, by what a vault has noted of the [events](Event).

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    private::{ContentId, PrivateRecord},
    registry::Tenants,
    types::{Hash, Name, Timestamp},
};

use super::{error::VaultError, event::Event};

/// The kinds of [`Event`] that name organisations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Note {
    Granted,
    Shared,
    Claimed,
    PurgedBy,
}

pub trait VaultNotes {
    /// The organisation whose vault it is.
    fn own(&self) -> &Name;

    /// In order.
    fn noted(&self, record: &Hash, note: Note) -> Result<Vec<Name>, VaultError>;

    fn is_noted(&self, record: &Hash, note: Note, organisation: &Name) -> Result<bool, VaultError>;

    /// Whether all its holders have destroyed a record, or are about to.
    fn is_purged(&self, record: &Hash) -> Result<bool, VaultError>;

    fn is_lacking(&self, id: &ContentId) -> Result<bool, VaultError>;

    fn is_held_or_lacking(&self, id: &ContentId) -> Result<bool, VaultError>;

    /// The organisations that got a record by a share, or claim so.
    fn by_shares(&self, record: &Hash) -> Result<Vec<Name>, VaultError> {
        Ok([self.noted(record, Note::Shared)?, self.noted(record, Note::Claimed)?].concat())
    }

    /// Whether an organisation may no longer have a record. Its bytes may be here for another.
    fn is_purged_for(&self, record: &Hash, organisation: &Name) -> Result<bool, VaultError> {
        Ok(self.is_purged(record)? || self.is_noted(record, Note::PurgedBy, organisation)?)
    }

    fn is_purged_for_any(&self, record: &Hash) -> Result<bool, VaultError> {
        Ok(self.is_purged(record)? || !self.noted(record, Note::PurgedBy)?.is_empty())
    }

    /// Whether a committed record that does not name an organisation is here for it, if it is here
    /// at all. Earlier releases noted no grants, and had records only for the node's own
    /// organisation.
    fn is_granted(&self, record: &Hash, to: &Name) -> Result<bool, VaultError> {
        let all = self.noted(record, Note::Granted)?;
        Ok(all.contains(to) || (all.is_empty() && to == self.own()))
    }

    /// Whether an organisation gets a committed record that does not name it.
    fn is_shared(&self, id: &ContentId, with: &Name) -> Result<bool, VaultError> {
        Ok(self.is_held_or_lacking(id)? && self.is_granted(&id.record, with)?)
    }

    /// Whether an organisation gets a committed record, here or not.
    fn gives(&self, record: &Hash, private: &PrivateRecord, to: &Name) -> Result<bool, VaultError> {
        // The vault learns of a new block a moment after its readers.
        Ok(private.recipients().any(|name| name == to)
            || self.is_shared(&ContentId { record: *record, root: private.root }, to)?)
    }

    /// Whether the users of an organisation may see it now.
    fn shows(
        &self,
        record: &Hash,
        private: &PrivateRecord,
        to: &Name,
        now: Timestamp,
    ) -> Result<bool, VaultError> {
        Ok(!private.is_secret()
            && !private.has_expired(now)
            && self.gives(record, private, to)?
            && !self.is_purged_for(record, to)?)
    }

    /// All who got a committed record and have not purged it: its holders, those with whom it was
    /// shared, and its readers.
    fn recipients(&self, record: &Hash, private: &PrivateRecord) -> Result<Vec<Name>, VaultError> {
        let mut all = private.holders.clone();
        for other in self.by_shares(record)?.into_iter().chain(private.readers.iter().cloned()) {
            if !all.contains(&other) {
                all.push(other);
            }
        }
        let signers = self.noted(record, Note::PurgedBy)?;
        all.retain(|recipient| !signers.contains(recipient));
        Ok(all)
    }

    /// Whether a lacking record with these recipients is still to be fetched. Its member may have
    /// moved away.
    fn is_wanted(
        &self,
        record: &Hash,
        recipients: &[Name],
        served: Tenants<'_>,
    ) -> Result<bool, VaultError> {
        Ok(served.contains_any(recipients) || self.is_granted(record, self.own())?)
    }

    /// Whether another node, which serves these organisations, may have a committed record.
    fn may_send(
        &self,
        record: &Hash,
        private: &PrivateRecord,
        to: Tenants<'_>,
        now: Timestamp,
    ) -> Result<bool, VaultError> {
        // A copy that waits for its share can outlast the record's term.
        if private.has_expired(now) {
            return Ok(false);
        }
        // Nodes of this organisation may have what it holds, however it came to hold it.
        if to.host == self.own() {
            return Ok(true);
        }
        let shared = self.noted(record, Note::Shared)?;
        for recipient in private.recipients().chain(&shared) {
            if to.contains(recipient) && !self.is_purged_for(record, recipient)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The records of each [`Event::PurgedBy`] that nobody here keeps. The events are not noted
    /// yet.
    fn abandoned(&self, events: &[Event]) -> Result<BTreeSet<Hash>, VaultError> {
        let mut purged = BTreeMap::new();
        for event in events {
            if let Event::PurgedBy { record, signers } = event {
                purged.insert(*record, signers);
            }
        }
        for event in events {
            if let Event::Granted { record, to } = event
                && purged.get(record).is_some_and(|signers| !signers.contains(to))
            {
                purged.remove(record);
            }
        }
        let mut abandoned = BTreeSet::new();
        for (record, signers) in purged {
            let mut grantees = self.noted(&record, Note::Granted)?;
            // Earlier releases noted no grant for a share.
            grantees.extend(
                self.by_shares(&record)?.into_iter().filter(|recipient| recipient == self.own()),
            );
            if grantees.iter().all(|grantee| signers.contains(grantee)) {
                abandoned.insert(record);
            }
        }
        Ok(abandoned)
    }
}
