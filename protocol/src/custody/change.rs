//! What a gateway checks of a share or a purge. Without this, anybody who may submit there could
//! have a content sent to their own organisation.

use super::notes::{Note, VaultNotes};
use crate::{
    keyed::Moment,
    private::{CustodyChange, PrivateRecord, PrivateRefused, Share},
    private_keyed::TagTable,
    registry::Registry,
    state::{StateError, StateReader},
    types::{Identity, Timestamp},
};

const DESTROYED: &str = "the record was destroyed";

pub struct ChangeCheck<'a> {
    pub change: &'a CustodyChange,
    pub author: &'a Identity,
    /// Whether this node shows private records to the author.
    pub may_read: bool,
    /// The record that the change names, if that is committed.
    pub private: Option<&'a PrivateRecord>,
    pub state: &'a dyn StateReader,
    pub registry: &'a Registry,
    pub now: Timestamp,
}

impl ChangeCheck<'_> {
    /// Checks all that needs no content.
    pub fn run(&self, vault: &impl VaultNotes) -> Result<Result<(), PrivateRefused>, StateError> {
        let Self { change, author, private, .. } = *self;
        let table = TagTable::at(self.state, Moment::LATEST);
        let current = private
            .map(|private| table.holders_for(change, private))
            .transpose()?
            .unwrap_or_default();
        if let Err(reason) = change.check_record(private, &current, author) {
            return Ok(refused(reason));
        }
        let purges = private.map(|private| table.partial_purges_of(private)).transpose()?.flatten();
        let is_destroyed = match (purges, change) {
            (None, _) => vault.is_purged(change.record()).map_err(unreadable)?,
            (Some(purges), CustodyChange::Share(share)) if purges.binds(&share.with) => {
                return Ok(refused("that organisation has purged the record"));
            }
            (Some(purges), CustodyChange::Share(_)) => purges.binds(&author.organisation),
            (Some(before), CustodyChange::Purge(purge)) => {
                let mut after = before.clone();
                after.add(purge, self.registry);
                after == before
            }
        };
        match change {
            _ if is_destroyed => Ok(refused(DESTROYED)),
            CustodyChange::Share(share) => self.check_share(share, vault),
            CustodyChange::Purge(_) => Ok(Ok(())),
        }
    }

    fn check_share(
        &self,
        share: &Share,
        vault: &impl VaultNotes,
    ) -> Result<Result<(), PrivateRefused>, StateError> {
        let organisation = &self.author.organisation;
        Ok(if self.private.is_some_and(|private| private.has_expired(self.now)) {
            // Its term is over, also if this node has not destroyed it yet.
            refused(DESTROYED)
        } else if self.registry.host_of(organisation) != vault.own() {
            Err(PrivateRefused::ShareGateway(organisation.clone()))
        } else if !self.may_read {
            refused("its author may not read the record")
        } else if vault.is_noted(&share.record, Note::Shared, &share.with).map_err(unreadable)? {
            refused("the organisation holds the record already")
        } else {
            Ok(())
        })
    }
}

fn refused(reason: &'static str) -> Result<(), PrivateRefused> {
    Err(PrivateRefused::Custody(reason))
}

fn unreadable(error: impl ToString) -> StateError {
    StateError(error.to_string())
}
